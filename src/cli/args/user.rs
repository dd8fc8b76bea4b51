//! The options of the commands for accounts.

use std::path::PathBuf;

use clap::Args;

use super::{ConnectArgs, Format};
use crate::cli::command::duration_ms;
use crate::domain::content::Role;
use crate::domain::ids::Name;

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
