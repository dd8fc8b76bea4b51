//! Options that the public structs of options have no field for.
//!
//! A program may build or match those structs field by field, so they cannot grow. [`More`] can.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, CommandFactory, FromArgMatches, Parser};

use crate::config::{MoreSettings, old};

/// The whole command line: the commands of `C`, among which are those of [`Subcommand`](super::Subcommand), and their further options.
#[derive(Debug)]
pub struct CommandLine<C> {
    /// The command.
    pub cli: C,
    /// Its further options.
    pub more: More,
}

/// The further options of all commands.
#[derive(Clone, Debug, Default)]
pub struct More {
    pub(crate) server: MoreSettings,
    pub(crate) client: MoreClientArgs,
    pub(crate) user: MoreUserArgs,
    #[cfg(feature = "replicated-log")]
    pub(crate) export: MoreExportArgs,
}

// A doc comment on the struct would replace the description of the command.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
pub(crate) struct MoreClientArgs {
    /// Keep unacknowledged messages in FILE, and send them at the next start
    #[arg(long, value_name = "FILE")]
    pub(crate) outbox: Option<PathBuf>,
    /// `--name` and `--room` with their capital letters, which a `Name` drops.
    #[arg(skip)]
    pub(crate) typed_name: String,
    #[arg(skip)]
    pub(crate) typed_room: String,
}

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
pub(crate) struct MoreUserArgs {
    /// Address of the chat page in invitations, such as that of a proxy [default: the server's]
    #[arg(long, value_name = "URL", value_parser = crate::cli::page_link::page_url, global = true)]
    pub(crate) page_url: Option<String>,
}

#[cfg(feature = "replicated-log")]
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
pub(crate) struct MoreExportArgs {
    /// Also copy the account's files to this folder, under the names in `stored_as`
    #[arg(long, value_name = "FOLDER")]
    pub(crate) files_to: Option<PathBuf>,
}

impl<C: CommandFactory> CommandFactory for CommandLine<C> {
    fn command() -> Command {
        C::command().mut_subcommands(|command| match command.get_name() {
            "server" => old::add_options(MoreSettings::augment_args(command)),
            "client" => MoreClientArgs::augment_args(command),
            "user" => MoreUserArgs::augment_args(command),
            #[cfg(feature = "replicated-log")]
            "export" => MoreExportArgs::augment_args(command),
            _ => command,
        })
    }

    fn command_for_update() -> Command {
        Self::command()
    }
}

impl<C: FromArgMatches> FromArgMatches for CommandLine<C> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let agreement = matches.subcommand_matches("server").map_or(Ok(()), old::check);
        agreement.map_err(|problem| clap::Error::raw(ErrorKind::ArgumentConflict, problem))?;
        let typed = |id| {
            let text = matches.subcommand_matches("client")?.try_get_raw(id).ok()??.next()?;
            Some(text.to_string_lossy().into_owned())
        };
        let more = More {
            server: options_of(matches, "server")?,
            client: MoreClientArgs {
                typed_name: typed("name").unwrap_or_default(),
                typed_room: typed("room").unwrap_or_default(),
                ..options_of(matches, "client")?
            },
            user: options_of(matches, "user")?,
            #[cfg(feature = "replicated-log")]
            export: options_of(matches, "export")?,
        };
        Ok(Self { cli: C::from_arg_matches(matches)?, more })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl<C: Parser> Parser for CommandLine<C> {}

/// The options of `command`, or their defaults if another command is given.
fn options_of<T: FromArgMatches + Default>(
    matches: &ArgMatches,
    command: &str,
) -> Result<T, clap::Error> {
    matches.subcommand_matches(command).map_or_else(|| Ok(T::default()), T::from_arg_matches)
}
