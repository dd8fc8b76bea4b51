//! The commands. Their options are in one file for each group of commands; those of a server are [`Settings`].

use clap::{Parser, ValueEnum};

use crate::config::Settings;

mod client;
mod cluster;
mod connect;
mod examples;
mod files;
mod more;
mod user;

pub use client::ClientArgs;
pub use cluster::{Check, ExplainArgs, MemberArgs, MemberCommand, StatusArgs};
pub use connect::ConnectArgs;
pub use files::{BackupArgs, KeyCommand, VerifyArgs};
#[cfg(feature = "replicated-log")]
pub(crate) use more::MoreExportArgs;
pub use more::{CommandLine, More};
pub(crate) use more::{MoreAddArgs, MoreClientArgs, MoreUserArgs};
pub use user::{UserArgs, UserCommand};

/// A fault-tolerant distributed chat.
#[derive(Debug, Parser)]
#[command(name = "roundtable", version, about, after_help = examples::EXAMPLES)]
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
    Invite(super::invite::InviteArgs),
    /// Copy the data folder of a server while it runs
    #[command(after_help = examples::BACKUP_EXAMPLES)]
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
    #[command(after_help = examples::KEY_EXAMPLES)]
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
