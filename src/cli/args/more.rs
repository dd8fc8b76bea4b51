//! Options that the public structs of options have no field for.
//!
//! A program may build or match those structs field by field, so they cannot grow. [`More`] can.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, CommandFactory, FromArgMatches, Parser};

use crate::cli::user::naming;
use crate::config::{MoreSettings, old};
use crate::domain::ids::Name;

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
    /// Ask for your password and a new one, change it, and then chat. This ends your other logins
    #[arg(long, conflicts_with = "outbox")]
    pub(crate) change_password: bool,
    /// Send all input as one message, when it ends
    #[arg(long, help_heading = "With a pipe")]
    pub(crate) one_message: bool,
    /// `--name` and `--room` with their capital letters, which a `Name` drops.
    #[arg(skip)]
    pub(crate) typed_name: String,
    #[arg(skip)]
    pub(crate) typed_room: String,
}

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = None::<&str>)]
pub(crate) struct MoreUserArgs {
    /// Address of the chat page in invitations and webhooks, such as that of a proxy [default: the server's]
    #[arg(long, value_name = "URL", value_parser = crate::cli::page_link::page_url, global = true)]
    pub(crate) page_url: Option<String>,
    #[arg(skip)]
    pub(crate) add: MoreAddArgs,
}

#[derive(Args, Clone, Debug, Default)]
pub(crate) struct MoreAddArgs {
    /// The user name [default: NAME, or a readable form of it]
    #[arg(long, value_name = "NAME", value_parser = crate::input::name::new_user)]
    pub(crate) user_name: Option<Name>,
    /// The name that others see, in any script [default: NAME, unless that is the user name]
    #[arg(long, value_name = "TEXT", value_parser = naming::display_name)]
    pub(crate) display_name: Option<String>,
    /// Print a token for a program, instead of asking for a password
    #[arg(long, conflicts_with = "invite")]
    pub(crate) bot: bool,
    /// Print the address of an incoming webhook that posts into ROOM as NAME, in Slack's format. NAME may have others already
    #[arg(long, value_name = "ROOM", value_parser = crate::input::name::room)]
    #[arg(conflicts_with_all = ["invite", "bot", "role"])]
    pub(crate) webhook: Option<Name>,
    /// NAME as it was typed.
    #[arg(skip)]
    pub(crate) typed: String,
}

/// Lets `user add` take a full name.
fn with_full_names(user: Command) -> Command {
    user.mut_subcommands(|command| match command.get_name() {
        "add" => MoreAddArgs::augment_args(command).mut_arg("name", |name| {
            name.value_parser(naming::user_name).help("The user name, or a full name in any script")
        }),
        _ => command,
    })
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
            "user" => with_full_names(MoreUserArgs::augment_args(command)),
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
        let agreement = matches.subcommand_matches("server").map_or(Ok(Vec::new()), old::check);
        let warnings =
            agreement.map_err(|problem| clap::Error::raw(ErrorKind::ArgumentConflict, problem))?;
        warnings.iter().for_each(|warning| crate::cli::warn(warning));
        let (client, user) =
            (matches.subcommand_matches("client"), matches.subcommand_matches("user"));
        let add = MoreAddArgs {
            typed: typed(user.and_then(|user| user.subcommand_matches("add")), "name"),
            ..user.map(|user| options_of(user, "add")).transpose()?.unwrap_or_default()
        };
        let more = More {
            server: options_of(matches, "server")?,
            client: MoreClientArgs {
                typed_name: typed(client, "name"),
                typed_room: typed(client, "room"),
                ..options_of(matches, "client")?
            },
            user: MoreUserArgs { add, ..options_of(matches, "user")? },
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

/// The value of the option `id` as it was typed; empty if there is none.
fn typed(matches: Option<&ArgMatches>, id: &str) -> String {
    let text = matches.and_then(|matches| matches.try_get_raw(id).ok()??.next());
    text.map(|text| text.to_string_lossy().into_owned()).unwrap_or_default()
}

/// The options of `command`, or their defaults if another command is given.
fn options_of<T: FromArgMatches + Default>(
    matches: &ArgMatches,
    command: &str,
) -> Result<T, clap::Error> {
    matches.subcommand_matches(command).map_or_else(|| Ok(T::default()), T::from_arg_matches)
}
