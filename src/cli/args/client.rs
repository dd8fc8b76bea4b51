//! The options of the terminal client.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::parser::ValueSource;

use super::{ConnectArgs, Format};
use crate::cli::warn;
use crate::config;
use crate::config::options::{bytes, choice, millis, number};
use crate::domain::email::Email;
use crate::domain::ids::{LOBBY, Name, NameFault};
use crate::domain::input::{name, yes_or_no};

/// The login name, and the number of the terminal: two terminals of one user get two names.
pub(crate) fn default_name() -> Name {
    let user = ["USER", "LOGNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    let terminal = rustix::termios::ttyname(std::io::stdin(), Vec::new()).ok();
    let terminal = terminal.and_then(|path| path.into_string().ok()).unwrap_or_default();
    let number = terminal.trim_start_matches(|c: char| !c.is_ascii_digit());
    Name::resembling(&format!("{}-{number}", user.as_deref().unwrap_or("guest")))
}

pub(crate) fn user(text: &str) -> Result<Name, NameFault> {
    name::user(text).inspect(|name| warn_if_converted(text, name))
}

/// The same for a login. The servers say which account an e-mail address means.
fn user_or_address(text: &str) -> Result<Name, NameFault> {
    if Email::parse(text).is_ok() { name::user(text) } else { user(text) }
}

pub(crate) fn warn_if_converted(text: &str, name: &Name) {
    if name::is_converted(text, name) {
        warn(&format!("{text:?} is called {name}"));
    }
}

/// The options of `roundtable client`.
#[derive(Args, Clone, Debug)]
pub(crate) struct ClientOptions {
    /// Where the servers are.
    #[command(flatten)]
    pub(crate) connect: ConnectArgs,
    /// Your name, unique in the cluster, or the e-mail address of your account [default: login name and terminal number]
    #[arg(long, default_value_t = default_name(), hide_default_value = true, value_parser = user_or_address)]
    pub(crate) name: Name,
    /// Room to join, by its name or title; id:NAME means only the name
    #[arg(long, default_value = LOBBY, value_parser = name::room)]
    pub(crate) room: Name,
    /// Number of earlier messages to show first [default: 50]
    #[arg(long, value_name = "N", value_parser = number::<u32>(0))]
    pub(crate) history: Option<u32>,
    /// Read your password or token from the first line of FILE, or set `ROUNDTABLE_PASSWORD` [default: ask on the terminal]
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
    /// Connect to servers on other machines without encryption, if they have no key
    #[arg(long, env = "ROUNDTABLE_INSECURE", hide_env = true, value_parser = yes_or_no)]
    pub(crate) insecure: bool,
    /// Maximum size of a message, as set on the servers
    #[arg(long, value_name = "BYTES", default_value_t = config::FRAME_BYTES_MAX, value_parser = bytes::<usize>(0))]
    pub(crate) frame_bytes_max: usize,
    /// Keep unacknowledged messages in FILE, and send them at the next start
    #[arg(long, value_name = "FILE")]
    pub(crate) outbox: Option<PathBuf>,
    /// Ask for your password and a new one, change it, and then chat. This ends your other logins
    #[arg(long, conflicts_with = "outbox")]
    pub(crate) change_password: bool,
    /// Output format: text, or json with one object per line
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true)]
    #[arg(help_heading = "With a pipe")]
    pub(crate) format: Format,
    /// Maximum wait for acknowledgements after the end of input; 0: do not wait
    #[arg(long, value_name = "MS", value_parser = millis(0), default_value_t = 30_000, help_heading = "With a pipe")]
    pub(crate) wait_ms: u64,
    /// Continue to print messages for this long after the last acknowledgement
    #[arg(long, value_name = "MS", value_parser = millis(0), help_heading = "With a pipe")]
    pub(crate) linger_ms: Option<u64>,
    /// Exit after this many printed messages, including history and your own; fail if fewer arrive within --linger-ms, or else --wait-ms
    #[arg(long, value_name = "COUNT", value_parser = number::<u64>(0), help_heading = "With a pipe")]
    pub(crate) expect: Option<u64>,
    /// Send all input as one message, when it ends
    #[arg(long, help_heading = "With a pipe")]
    pub(crate) one_message: bool,
    /// `--name` and `--room` with their capital letters, which a `Name` drops.
    #[arg(skip)]
    pub(crate) typed_name: String,
    #[arg(skip)]
    pub(crate) typed_room: String,
    #[arg(skip)]
    pub(crate) room_source: Option<ValueSource>,
}

impl ClientOptions {
    /// Whether the user has left the choice of the room to the client.
    pub(crate) fn takes_any_room(&self) -> bool {
        self.room_source == Some(ValueSource::DefaultValue) && self.room.as_str() == LOBBY
    }

    /// How long to continue after the last acknowledgement.
    pub(crate) fn linger(&self) -> Option<Duration> {
        self.linger_ms.map(Duration::from_millis).filter(|linger| !linger.is_zero())
    }
}
