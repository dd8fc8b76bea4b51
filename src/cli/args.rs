//! The arguments of the command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::BoolishValueParser;
use clap::{Args, Parser, ValueEnum};

use super::command::duration_ms;
use crate::config::key_file::given_key;
use crate::config::{self, Settings, listed_addresses};
use crate::domain::content::Role;
use crate::domain::ids::Name;
use crate::domain::{Address, ClusterName, Key, NodeId};
use crate::error::StartError;
use crate::network::tls::{ClientTls, Trust};

const EXAMPLES: &str = "\
Examples:
  roundtable server --id n1                                start a server; others find it by broadcast
  roundtable client --name alice                           chat in the lobby
  roundtable status                                        show the status of the cluster
  roundtable explain                                       diagnose the cluster

Most options can also be set in the environment: --listen is ROUNDTABLE_LISTEN.
Exit codes: 0 done, 1 failed while running, 2 wrong usage.";

const SERVER_EXAMPLES: &str = "\
Examples:
  roundtable server --id n1 --listen 127.0.0.1:7001
  roundtable server --id n2 --listen 127.0.0.1:7002 --peers 127.0.0.1:7001 --no-discovery
  roundtable server --config n3.json                       {\"id\": \"n3\", \"listen\": \"0.0.0.0:7001\"}

Precedence: flags, environment (ROUNDTABLE_LISTEN, …), settings file, defaults.";

const CLIENT_EXAMPLES: &str = "\
On a terminal: type to send a message; /help lists the commands.
In a pipe: each input line is sent as a message (also one that starts with /), and each output
line is a delivered message. Notices go to standard error. At the end of input, the client waits
for acknowledgements.

Examples:
  roundtable client --name alice --room lobby
  date | roundtable client --name clock --connect 127.0.0.1:7001,127.0.0.1:7002
  roundtable client --name log --format json --expect 100 --linger-ms 60000 </dev/null";

const STATUS_EXAMPLES: &str = "\
Examples:
  roundtable status --connect 127.0.0.1:7001
  roundtable status --format json | jq .leader
  roundtable status --check ready --connect 127.0.0.1:7001 for scripts and container probes";

const EXPLAIN_EXAMPLES: &str = "\
Queries every server that it can find. Exit code 1 if none answers.

Examples:
  roundtable explain --connect 127.0.0.1:7001
  roundtable explain --format json | jq '.[0].what'";

const MEMBER_EXAMPLES: &str = "\
Examples, with any server of the cluster for --connect:
  roundtable member list --connect 127.0.0.1:7001
  roundtable member add n4                  n4 runs and is connected to the others
  roundtable member add n4 10.0.0.4:7001    n4 runs but is not connected yet
  roundtable member remove n1               then stop n1

A server that is added gets the log first, and votes when it has caught up. The design ring
has no voters.";

const USER_EXAMPLES: &str = "\
Accounts exist in the designs sequencer and raft. A password is read from the terminal, from
--new-password-file, or from standard input. Without a key, run this on a server's machine.

Examples, with any server of the cluster for --connect:
  roundtable user add alice --role admin                   asks for her password
  roundtable user add bob --invite                         prints an invitation for bob
  roundtable user passwd bob --invite                      he has forgotten his password
  roundtable user token bot --for 90d                      prints a token that logs in as bot
  roundtable user revoke bot                               ends all sessions that use a token";
const INVITE_EXAMPLES: &str = "\
The line names the servers, and the fingerprint by which a client recognises them. It is not secret.

Example:
  roundtable invite --key-file cluster.key --connect 10.0.0.1:7001";

const BACKUP_EXAMPLES: &str = "\
Run it on the machine of the server. A second backup to the same folder copies only what is new.
The copy is verified. It contains private messages: only its owner can read it.

Example:
  roundtable backup data/n1 /backup/n1 --key-file cluster.key";

const KEY_EXAMPLES: &str = "\
Servers on several machines need the same key. Anyone with the key can act as a server. Without it, nobody can
change a server's log unnoticed.

Examples:
  roundtable key create cluster.key                        then copy the file to all machines
  roundtable server --id n1 --listen 0.0.0.0:7001 --key-file cluster.key
  roundtable key create                                    print it, for ROUNDTABLE_KEY
  roundtable key seal data/n1 --key-file new.key --old-key-file cluster.key";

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
    #[command(after_help = SERVER_EXAMPLES)]
    Server(Box<Settings>),
    /// Chat, or pipe messages in and out
    #[command(after_help = CLIENT_EXAMPLES)]
    Client(ClientArgs),
    /// Show the status of the cluster
    #[command(after_help = STATUS_EXAMPLES)]
    Status(StatusArgs),
    /// Diagnose the cluster: can clients write, and if not, why
    #[command(after_help = EXPLAIN_EXAMPLES)]
    Explain(ExplainArgs),
    /// Watch the servers: a table that is renewed every second
    Top(ConnectArgs),
    /// List, add or remove members of the cluster
    #[command(after_help = MEMBER_EXAMPLES)]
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
    #[command(after_help = USER_EXAMPLES)]
    User(UserArgs),
    /// Print the command with which others join the chat
    #[cfg(feature = "tls")]
    #[command(after_help = INVITE_EXAMPLES)]
    Invite(super::invite::InviteArgs),
    /// Copy the data folder of a server while it runs
    #[command(after_help = BACKUP_EXAMPLES)]
    Backup(BackupArgs),
    /// Make a new data folder from a backup, as the cluster was at some time
    #[cfg(feature = "replicated-log")]
    #[command(after_help = super::restore::RESTORE_EXAMPLES)]
    Restore(super::restore::RestoreArgs),
    /// Print everything that a data folder has about one account, as JSON lines
    #[cfg(feature = "replicated-log")]
    Export(super::restore::ExportArgs),
    /// Check that a data folder is as its server wrote it
    ///
    /// The server may be running. With the key of the cluster, changes on purpose are found too. Lines that are missing at the end are
    /// not: the other servers notice them when this one starts.
    Verify(VerifyArgs),
    /// Create the secret key of a cluster
    #[command(after_help = KEY_EXAMPLES)]
    #[command(subcommand_required = true, disable_help_subcommand = true)]
    Key {
        /// What to do with it.
        #[command(subcommand)]
        what: KeyCommand,
    },
}

/// How output looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people.
    #[default]
    Text,
    /// For programs: one JSON object a line.
    Json,
}

/// The cluster, and how to connect to its servers.
#[derive(Args, Clone, Debug)]
pub struct ConnectArgs {
    /// Servers to try in turn [default: discover one by UDP]
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', global = true)]
    pub connect: Vec<String>,
    /// Name of the cluster to discover or to change
    #[arg(long, value_name = "NAME", default_value = config::CLUSTER, global = true)]
    pub cluster: ClusterName,
    /// UDP port for discovery
    #[arg(long, value_name = "PORT", default_value_t = config::DISCOVERY_PORT, global = true)]
    pub discovery_port: u16,
    /// Use TLS, and accept only servers with this fingerprint (see `roundtable invite`), or with public certificates: public
    #[arg(long, value_name = "FINGERPRINT", global = true)]
    pub tls: Option<Trust>,
    /// File with the cluster key, for operators: to see rooms, and to change members and accounts. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE", global = true)]
    pub key_file: Option<PathBuf>,
}

impl ConnectArgs {
    /// The addresses given by `--connect`. If there are none, the client must discover a server.
    pub fn addresses(&self) -> Result<Vec<String>, StartError> {
        listed_addresses("--connect", &self.connect)
    }

    /// The key from the file or the environment, if there is one.
    pub fn key(&self) -> Result<Option<Key>, StartError> {
        given_key(self.key_file.as_deref())
    }

    /// How to connect: with TLS if there is a key or a fingerprint.
    pub fn tls(&self) -> Result<Option<ClientTls>, StartError> {
        let key = self.key()?;
        let tls = key.as_ref().map(ClientTls::with_key).or_else(|| self.tls.map(ClientTls::new));
        tls.transpose().map_err(|error| StartError::Other(format!("cannot use TLS: {error}")))
    }
}

/// The login name, and the number of the terminal: two terminals of one user get two names.
fn default_name() -> Name {
    let user = ["USER", "LOGNAME"].into_iter().find_map(|name| std::env::var(name).ok());
    let terminal = rustix::termios::ttyname(std::io::stdin(), Vec::new()).ok();
    let terminal = terminal.and_then(|path| path.into_string().ok()).unwrap_or_default();
    let number = terminal.trim_start_matches(|c: char| !c.is_ascii_digit());
    Name::resembling(&format!("{}-{number}", user.as_deref().unwrap_or("guest")))
}

/// The options of `roundtable client`.
#[derive(Args, Clone, Debug)]
pub struct ClientArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Your name, unique in the cluster [default: login name and terminal number]
    #[arg(long, default_value_t = default_name(), hide_default_value = true)]
    pub name: Name,
    /// Room to join
    #[arg(long, default_value = "lobby")]
    pub room: Name,
    /// Number of earlier messages to show first [default: 50]
    #[arg(long, value_name = "N")]
    pub history: Option<u32>,
    /// Read your password or token from the first line of FILE, or set `ROUNDTABLE_PASSWORD` (designs sequencer and
    /// raft) [default: ask on the terminal]
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
    /// Connect to servers on other machines without encryption, if they have no key
    #[arg(long, env = "ROUNDTABLE_INSECURE", hide_env = true, value_parser = BoolishValueParser::new())]
    pub insecure: bool,
    /// Maximum size of a message, as set on the servers
    #[arg(long, value_name = "BYTES", default_value_t = config::FRAME_BYTES_MAX)]
    pub frame_bytes_max: usize,
    /// Output format: text, or json with one object per line
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    #[arg(help_heading = "With a pipe")]
    pub format: Format,
    /// Maximum wait for acknowledgements after the end of input
    #[arg(long, value_name = "MS", default_value_t = 30_000, help_heading = "With a pipe")]
    pub wait_ms: u64,
    /// Continue to print messages for this long after the last acknowledgement
    #[arg(long, value_name = "MS", help_heading = "With a pipe")]
    pub linger_ms: Option<u64>,
    /// Exit after this many printed messages, including history and your own; fail if fewer arrive within --linger-ms, or else --wait-ms
    #[arg(long, value_name = "COUNT", help_heading = "With a pipe")]
    pub expect: Option<u64>,
}

impl ClientArgs {
    /// How long to continue after the last acknowledgement.
    pub fn linger(&self) -> Option<Duration> {
        self.linger_ms.map(Duration::from_millis).filter(|linger| !linger.is_zero())
    }
}

/// The options of `roundtable status`.
#[derive(Args, Clone, Debug)]
pub struct StatusArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
    /// Show the rooms after NAME; a status lists at most 100
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    pub after: String,
    /// Print one line; exit with 0 if a server answers (alive) or accepts clients (ready), else with 1
    #[arg(long, value_enum, value_name = "WHAT", hide_possible_values = true)]
    #[arg(conflicts_with = "format")]
    pub check: Option<Check>,
}

/// What `roundtable status --check` wants of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Check {
    /// It answers. One that waits for a majority does, too: starting it again would not help.
    Alive,
    /// It takes clients.
    Ready,
}

/// The options of `roundtable explain`.
#[derive(Args, Clone, Debug)]
pub struct ExplainArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
}

/// The options of `roundtable backup`.
#[derive(Args, Clone, Debug)]
pub struct BackupArgs {
    /// Data folder of the server (its --data)
    pub from: PathBuf,
    /// Folder for the copy
    pub to: PathBuf,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

/// The options of `roundtable verify`.
#[derive(Args, Clone, Debug)]
pub struct VerifyArgs {
    /// Data folder of the server (its --data), or a backup of it
    pub folder: PathBuf,
    /// Also prove that it has the entries up to this head, which `status` or an earlier `verify` has printed
    #[cfg(feature = "replicated-log")]
    #[arg(long, value_name = "INDEX:HASH")]
    pub head: Option<crate::domain::ChainHead>,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

/// What `roundtable key` can do.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum KeyCommand {
    /// Write a new random key to a file that only you can read
    Create {
        /// New file for the key [default: print the key]
        file: Option<PathBuf>,
    },
    /// Let a stopped server go on with a new key, or with its first one
    ///
    /// With a key, a server refuses a log that somebody without the key has written or changed. This command trusts the log as it
    /// is now, unless it needs the old key.
    Seal {
        /// Data folder of the server (its --data)
        data: PathBuf,
        /// File with the new key. Or set `ROUNDTABLE_KEY`. Without a key, the server can only listen on this machine
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        /// File with the key so far, if there was one
        #[arg(long, value_name = "FILE")]
        old_key_file: Option<PathBuf>,
        /// The key so far is lost: trust the log without checking who has written it
        #[arg(long, conflicts_with = "old_key_file")]
        old_key_lost: bool,
    },
}

/// What `roundtable member` can do.
#[derive(Clone, Debug, clap::Subcommand)]
pub enum MemberCommand {
    /// Add a server; it becomes a voter when it has caught up
    Add {
        /// The server's id
        id: NodeId,
        /// Its address, if the others are not connected to it
        #[arg(value_name = "HOST:PORT")]
        address: Option<Address>,
    },
    /// Remove a voter or learner, even the leader
    Remove {
        /// The server's id
        id: NodeId,
    },
    /// List voters and learners, and how far each lags
    List,
}

/// The options of `roundtable member`.
#[derive(Args, Clone, Debug)]
pub struct MemberArgs {
    /// Where the servers are.
    #[command(flatten)]
    pub connect: ConnectArgs,
    /// Maximum wait until the change is committed; 0: do not wait
    #[arg(long, value_name = "MS", default_value_t = 30_000, global = true)]
    pub wait_ms: u64,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true, global = true)]
    pub format: Format,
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
    #[arg(long, value_enum, default_value_t, hide_possible_values = true, global = true)]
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
        name: Name,
        /// guest, member, moderator or admin
        #[arg(long, default_value_t)]
        role: Role,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
    },
    /// Replace a password, and end the sessions that used it
    Passwd {
        /// The user name
        name: Name,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
    },
    /// Change what an account may do
    Role {
        /// The user name
        name: Name,
        /// guest, member, moderator or admin
        role: Role,
    },
    /// Refuse logins, and end all sessions
    Disable {
        /// The user name
        name: Name,
    },
    /// Allow logins again
    Enable {
        /// The user name
        name: Name,
    },
    /// Delete an account, and end its sessions
    Remove {
        /// The user name
        name: Name,
        /// Also delete all messages that the account has sent
        #[arg(long)]
        messages: bool,
    },
    /// Print a new token that logs in like the password, for a bot
    Token {
        /// The user name
        name: Name,
        /// How long it is valid, such as 30d or 12h [default: until it is revoked]
        #[arg(long = "for", value_name = "TIME", value_parser = lasting)]
        lasts_ms: Option<u64>,
    },
    /// Delete tokens, and end the sessions that used them
    Revoke {
        /// The user name
        name: Name,
        /// The first digits of the token in the list [default: all tokens]
        token: Option<String>,
    },
}

/// A duration such as `30d`, in milliseconds.
fn lasting(text: &str) -> Result<u64, String> {
    duration_ms(text).ok_or_else(|| "give a time such as 30d or 12h".into())
}
