//! The released options of the commands that have gained others, and the functions that take them.

use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, Command};

use crate::cli::args::client::{default_name, room, user};
use crate::cli::args::user::lasting;
use crate::cli::args::{
    AccountCommand, AddOptions, ClientOptions, ConnectArgs, Format, UserOptions,
};
#[cfg(feature = "replicated-log")]
use crate::cli::restore::ExportOptions;
use crate::cli::{self, Outcome};
use crate::client::ChatClient;
use crate::config;
use crate::config::options::{Keyword, bytes, choice, millis, number};
use crate::domain::content::Role;
use crate::domain::ids::Name;
use crate::domain::input::{name, yes_or_no};
use crate::error::StartError;

/// The options `T` with their defaults, whatever the environment has. `required` gives those without one.
pub(super) fn defaults<T: Args>(required: &[&str]) -> T {
    let command = T::augment_args(Command::new("")).no_binary_name(true);
    let matches = command.mut_args(|arg| arg.env(None)).try_get_matches_from(required);
    matches.and_then(|it| T::from_arg_matches(&it)).expect("a new option has a default")
}

/// The options of `roundtable client`.
#[derive(Args, Clone, Debug)]
pub struct ClientArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Your name, unique in the cluster [default: login name and terminal number]
    #[arg(long, default_value_t = default_name(), hide_default_value = true, value_parser = user)]
    pub name: Name,
    /// Room to join
    #[arg(long, default_value = "lobby", value_parser = room)]
    pub room: Name,
    /// Number of earlier messages to show first [default: 50]
    #[arg(long, value_name = "N", value_parser = number::<u32>(0))]
    pub history: Option<u32>,
    /// Read your password or token from the first line of FILE, or set `ROUNDTABLE_PASSWORD` [default: ask on the terminal]
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
    /// Connect to servers on other machines without encryption, if they have no key
    #[arg(long, env = "ROUNDTABLE_INSECURE", hide_env = true, value_parser = yes_or_no)]
    pub insecure: bool,
    /// Maximum size of a message, as set on the servers
    #[arg(long, value_name = "BYTES", default_value_t = config::FRAME_BYTES_MAX, value_parser = bytes::<usize>(0))]
    pub frame_bytes_max: usize,
    /// Output format: text, or json with one object per line
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    #[arg(help_heading = "With a pipe")]
    pub format: Format,
    /// Maximum wait for acknowledgements after the end of input; 0: do not wait
    #[arg(long, value_name = "MS", value_parser = millis(0), default_value_t = 30_000, help_heading = "With a pipe")]
    pub wait_ms: u64,
    /// Continue to print messages for this long after the last acknowledgement
    #[arg(long, value_name = "MS", value_parser = millis(0), help_heading = "With a pipe")]
    pub linger_ms: Option<u64>,
    /// Exit after this many printed messages, including history and your own; fail if fewer arrive within --linger-ms, or else --wait-ms
    #[arg(long, value_name = "COUNT", value_parser = number::<u64>(0), help_heading = "With a pipe")]
    pub expect: Option<u64>,
}

impl ClientArgs {
    /// How long to continue after the last acknowledgement.
    pub fn linger(&self) -> Option<Duration> {
        self.linger_ms.map(Duration::from_millis).filter(|linger| !linger.is_zero())
    }

    /// These options, and the others from `rest`, or else with their defaults.
    pub(super) fn with(self, rest: Option<ClientOptions>) -> ClientOptions {
        ClientOptions {
            connect: self.connect,
            name: self.name,
            room: self.room,
            history: self.history,
            password_file: self.password_file,
            insecure: self.insecure,
            frame_bytes_max: self.frame_bytes_max,
            format: self.format,
            wait_ms: self.wait_ms,
            linger_ms: self.linger_ms,
            expect: self.expect,
            ..rest.unwrap_or_else(|| defaults(&[]))
        }
    }
}

/// Connects standard input and output to a room until the input ends or a signal arrives.
pub fn run_filter(client: Arc<ChatClient>, options: ClientArgs) -> Result<Outcome, StartError> {
    client.hand_over()?;
    cli::filter::pipe(client, options.with(None))
}

/// Runs the client until the user leaves.
pub fn run_interactive(client: Arc<ChatClient>, args: &ClientArgs) -> Result<Outcome, StartError> {
    client.hand_over()?;
    cli::interactive::chat(client, &args.clone().with(None))
}

/// The options of `roundtable user`.
#[derive(Args, Clone, Debug)]
#[command(subcommand_required = true, disable_help_subcommand = true)]
pub struct UserArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Read the new password from the first line of FILE
    #[arg(long, value_name = "FILE", global = true)]
    pub new_password_file: Option<PathBuf>,
    /// Output format of the list: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true, global = true)]
    pub format: Format,
    /// What to do.
    #[command(subcommand)]
    pub what: UserCommand,
}

/// What `roundtable user` can do, and `/user` in the chat.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum UserCommand {
    /// List the accounts
    List,
    /// Create an account
    Add {
        /// The user name
        #[arg(value_parser = name::new_user)]
        name: Name,
        /// guest, member, moderator or admin
        #[arg(long, default_value_t, value_parser = Keyword(Role::from_str))]
        role: Role,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
    },
    /// Replace a password, and end the sessions that used it
    Passwd {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
    },
    /// Change what an account may do
    Role {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
        /// guest, member, moderator or admin
        #[arg(value_parser = Keyword(Role::from_str))]
        role: Role,
    },
    /// Refuse logins, and end all sessions
    Disable {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
    },
    /// Allow logins again
    Enable {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
    },
    /// Delete an account, and end its sessions
    Remove {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
        /// Also delete its messages and reactions, even if the account was removed earlier
        #[arg(long)]
        messages: bool,
    },
    /// Print a new token that logs in like the password, for a bot
    Token {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
        /// How long it is valid, such as 12h, 30d or 6mo [default: until it is revoked]
        #[arg(long = "for", value_name = "TIME", value_parser = lasting)]
        lasts_ms: Option<u64>,
    },
    /// Delete tokens, and end the sessions that used them
    Revoke {
        /// The user name
        #[arg(value_parser = name::user)]
        name: Name,
        /// The first digits of the token in the list [default: all tokens]
        token: Option<String>,
    },
}

impl UserArgs {
    /// These options, and the others from `rest`, or else with their defaults.
    pub(super) fn with(self, rest: Option<UserOptions>) -> UserOptions {
        use {AccountCommand as New, UserCommand as Old};
        let rest = rest.unwrap_or_else(|| defaults(&["list"]));
        let Self { connect, new_password_file, format, what } = self;
        let what = match what {
            Old::List => New::List,
            Old::Add { name, role, invite } => {
                let options = match rest.what {
                    New::Add { options, .. } => options,
                    _ => AddOptions::default(),
                };
                New::Add { name, role, invite, options }
            }
            Old::Passwd { name, invite } => New::Passwd { name, invite },
            Old::Role { name, role } => New::Role { name, role },
            Old::Disable { name } => New::Disable { name },
            Old::Enable { name } => New::Enable { name },
            Old::Remove { name, messages } => New::Remove { name, messages },
            Old::Token { name, lasts_ms } => New::Token { name, lasts_ms },
            Old::Revoke { name, token } => New::Revoke { name, token },
        };
        UserOptions { connect, new_password_file, format, what, ..rest }
    }
}

/// Executes the command.
pub fn run_user(args: &UserArgs) -> Result<Outcome, StartError> {
    cli::user::manage(args.clone().with(None))
}

/// The options of `roundtable export`.
#[cfg(feature = "replicated-log")]
#[derive(Args, Clone, Debug)]
pub struct ExportArgs {
    /// Data folder of a server, which may be running, or a backup of it
    pub folder: PathBuf,
    /// The account
    #[arg(value_parser = name::user)]
    pub name: Name,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

#[cfg(feature = "replicated-log")]
impl ExportArgs {
    /// These options, and the others from `rest`, or else with their defaults.
    pub(super) fn with(self, rest: Option<ExportOptions>) -> ExportOptions {
        let Self { folder, name, key_file } = self;
        ExportOptions {
            folder,
            name: Some(name),
            key_file,
            ..rest.unwrap_or_else(|| defaults(&[".", "any"]))
        }
    }
}
