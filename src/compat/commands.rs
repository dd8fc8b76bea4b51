//! The released tree of commands, which other programs include in their own. The program has [`Command`].

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser};

use super::options::{ClientArgs, UserArgs};
use super::settings::Settings;
use crate::cli::args::offline::SourceOptions;
use crate::cli::args::user::full_name;
use crate::cli::args::{
    BackupArgs, Command, ConnectArgs, ExplainArgs, KeyCommand, MemberArgs, MemberCommand,
    StatusArgs, VerifyArgs, definition, examples,
};
use crate::cli::consequences::Consent;
use crate::cli::{self, Outcome};
use crate::config::old;
use crate::error::StartError;

/// The released tree has no `init`.
const EXAMPLES: &str = "\
Examples:
  roundtable server --id n1         start a server; others find it by broadcast
  roundtable client --name alice    chat in the lobby
  roundtable status                 show the status of the cluster
  roundtable explain                diagnose the cluster

Most options can also be set in the environment: --listen is ROUNDTABLE_LISTEN.
Exit codes: 0 done, 1 failed while running, 2 wrong usage.
Demos, simulations and benchmarks are in the program roundtable-lab.
The manual is in docs/; when something fails, see docs/troubleshooting.md.";

/// A fault-tolerant distributed chat.
#[derive(Debug, Parser)]
#[command(name = "roundtable", version, about, after_help = EXAMPLES)]
#[command(
    disable_help_subcommand = true,
    subcommand_required = true,
    arg_required_else_help = true
)]
pub struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub command: Subcommand,
}

/// What the program can do.
#[derive(Debug, clap::Subcommand)]
pub enum Subcommand {
    /// Run one server of a cluster
    #[command(after_help = examples::SERVER_EXAMPLES)]
    Server(Box<Settings>),
    /// Chat, or pipe messages in and out
    #[command(after_help = examples::CLIENT_EXAMPLES)]
    Client(ClientArgs),
    /// Show the status of the cluster
    #[command(after_help = examples::STATUS_EXAMPLES)]
    Status(StatusArgs),
    /// Diagnose the cluster: can clients write, and if not, why
    #[command(after_help = examples::EXPLAIN_EXAMPLES)]
    Explain(ExplainArgs),
    /// Watch the servers: a table that is renewed every second
    Top(ConnectArgs),
    /// List, add or remove members of the cluster
    #[command(after_help = examples::MEMBER_EXAMPLES)]
    #[command(subcommand_required = true, disable_help_subcommand = true)]
    Member {
        /// Which of these.
        #[command(subcommand)]
        what: MemberCommand,
        /// What all of them have.
        #[command(flatten)]
        args: MemberArgs,
    },
    /// Manage accounts and their tokens
    #[command(after_help = examples::USER_EXAMPLES)]
    User(UserArgs),
    /// Print the command with which others join the chat
    #[cfg(feature = "tls")]
    #[command(after_help = examples::INVITE_EXAMPLES)]
    Invite(cli::invite::InviteArgs),
    /// Copy the data folder of a server while it runs
    #[command(after_help = examples::BACKUP_EXAMPLES)]
    Backup(BackupArgs),
    /// Make a new data folder from a backup, as the cluster was at some time
    #[cfg(feature = "replicated-log")]
    #[command(after_help = cli::restore::RESTORE_EXAMPLES)]
    Restore(cli::restore::RestoreArgs),
    /// Print everything that a data folder has about one account, as JSON lines
    #[cfg(feature = "replicated-log")]
    Export(cli::restore::ExportArgs),
    /// Check that a data folder is as its server wrote it
    ///
    /// The server may be running. With the key of the cluster, changes on purpose are found too. Lines that are missing at the end are
    /// not: the other servers notice them when this one starts.
    Verify(VerifyArgs),
    /// Create the secret key of a cluster
    #[command(after_help = examples::KEY_EXAMPLES)]
    #[command(subcommand_required = true, disable_help_subcommand = true)]
    Key {
        /// What to do with it.
        #[command(subcommand)]
        what: KeyCommand,
    },
}

/// The whole command line: the commands of `C`, among which are those of [`Subcommand`], and their further options.
#[derive(Debug)]
pub struct CommandLine<C> {
    /// The command.
    pub cli: C,
    /// Its further options.
    pub more: More,
}

/// The further options of all commands.
#[derive(Clone, Debug, Default)]
pub struct More(Option<Command>);

/// The commands that have further options.
const GROWN: [&str; 7] = ["server", "client", "user", "export", "explain", "restore", "verify"];

/// Adds to `command` the options that only its namesake below `parent` has.
fn with_options(mut command: clap::Command, parent: &clap::Command) -> clap::Command {
    let Some(current) = parent.find_subcommand(command.get_name()) else { return command };
    command = match command.get_name() {
        "add" => command.mut_arg("name", full_name),
        _ => old::add_options(command),
    };
    for arg in current.get_arguments() {
        if command.get_arguments().all(|it| it.get_id() != arg.get_id()) {
            command = command.arg(arg);
        }
    }
    command.mut_subcommands(|below| with_options(below, current))
}

impl<C: CommandFactory> CommandFactory for CommandLine<C> {
    fn command() -> clap::Command {
        let program = definition();
        C::command().mut_subcommands(|it| {
            if GROWN.contains(&it.get_name()) { with_options(it, &program) } else { it }
        })
    }

    fn command_for_update() -> clap::Command {
        Self::command()
    }
}

impl<C: FromArgMatches> FromArgMatches for CommandLine<C> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let grown = matches.subcommand_name().filter(|name| GROWN.contains(name));
        let more = More(grown.map(|_| Command::read(matches)).transpose()?);
        Ok(Self { cli: C::from_arg_matches(matches)?, more })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl<C: Parser> Parser for CommandLine<C> {}

/// Parses `words` as `C`, passes the result to `dispatch`, and returns the exit code. Errors are printed.
///
/// Each option that takes a value can also be set in the environment: `--listen` as `ROUNDTABLE_LISTEN`.
pub fn run<C: Parser>(
    words: impl IntoIterator<Item = OsString>,
    dispatch: impl FnOnce(C) -> Result<Outcome, StartError>,
) -> ExitCode {
    cli::run_parsed(words, C::command(), C::from_arg_matches, dispatch)
}

/// Runs `command`.
pub fn dispatch(command: Subcommand) -> Result<Outcome, StartError> {
    dispatch_with(command, More::default())
}

/// Runs `command` with the further options of its [`CommandLine`].
pub fn dispatch_with(command: Subcommand, more: More) -> Result<Outcome, StartError> {
    cli::execute(command.with(more))
}

impl Subcommand {
    fn with(self, more: More) -> Command {
        match (self, more.0) {
            (Self::Server(it), Some(Command::Server(rest))) => {
                Command::Server(it.with(Some(*rest)).into())
            }
            (Self::Server(it), _) => Command::Server(it.with(None).into()),
            (Self::Client(it), Some(Command::Client(rest))) => Command::Client(it.with(Some(rest))),
            (Self::Client(it), _) => Command::Client(it.with(None)),
            (Self::User(it), Some(Command::User(rest))) => Command::User(it.with(Some(rest))),
            (Self::User(it), _) => Command::User(it.with(None)),
            #[cfg(feature = "replicated-log")]
            (Self::Export(it), Some(Command::Export(rest))) => Command::Export(it.with(Some(rest))),
            #[cfg(feature = "replicated-log")]
            (Self::Export(it), _) => Command::Export(it.with(None)),
            (Self::Status(it), _) => Command::Status(it),
            (Self::Explain(args), rest) => Command::Explain {
                args,
                check: matches!(rest, Some(Command::Explain { check: true, .. })),
            },
            (Self::Top(it), _) => Command::Top(it),
            (Self::Member { what, args }, _) => {
                Command::Member { what, args, consent: Consent::default() }
            }
            #[cfg(feature = "tls")]
            (Self::Invite(it), _) => Command::Invite(it),
            (Self::Backup(it), _) => Command::Backup(it),
            #[cfg(feature = "replicated-log")]
            (Self::Restore(args), Some(Command::Restore { source, .. })) => {
                Command::Restore { args, source }
            }
            #[cfg(feature = "replicated-log")]
            (Self::Restore(args), _) => Command::Restore { args, source: SourceOptions::default() },
            (Self::Verify(args), Some(Command::Verify { source, .. })) => {
                Command::Verify { args, source }
            }
            (Self::Verify(args), _) => Command::Verify { args, source: SourceOptions::default() },
            (Self::Key { what }, _) => Command::Key { what },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> impl Iterator<Item = &str> {
        ["roundtable"].into_iter().chain(line.split(' '))
    }

    fn assert_means(line: &str, converted: &Command) {
        let own = Command::read(&definition().get_matches_from(words(line))).unwrap();
        assert_eq!(format!("{converted:?}"), format!("{own:?}"));
    }

    #[test]
    fn a_released_command_has_the_defaults_of_the_program() {
        for line in [
            "server --id n1",
            "client",
            "user add bob",
            "user token bot --for 1d",
            "export data bob",
        ] {
            let converted = Cli::parse_from(words(line)).command.with(More::default());
            assert_eq!(format!("{converted:?}"), format!("{:?}", Command::parse_from(words(line))));
        }
    }

    #[test]
    fn a_released_command_line_has_all_options_of_the_program() {
        CommandLine::<Cli>::command().debug_assert();
        for line in [
            "server --id n1 --registration open --auth required --profile document",
            "client --name Bob --room Ops --one-message",
            "user add José --bot --page-url https://chat.example",
            "export data bob --files-to files",
        ] {
            let CommandLine::<Cli> { cli, more } = CommandLine::parse_from(words(line));
            assert_means(line, &cli.command.with(more));
        }
    }

    #[test]
    fn a_field_that_a_program_sets_wins_over_the_command_line() {
        let CommandLine::<Cli> { cli, more } =
            CommandLine::parse_from(words("server --id n1 --file-quota 1GiB"));
        let Subcommand::Server(mut settings) = cli.command else { panic!("{cli:?}") };
        settings.id = "n2".into();
        assert_eq!(settings.clone().resolve().unwrap().data(), std::path::Path::new("data/n2"));
        assert_means("server --id n2 --file-quota 1GiB", &Subcommand::Server(settings).with(more));
    }
}
