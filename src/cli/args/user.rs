//! The options of the commands for accounts.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;

use super::{ConnectArgs, Format};
use crate::cli::warn;
use crate::domain::content::Role;
use crate::domain::ids::Name;
use crate::input::options::{Keyword, choice};
use crate::input::{duration, has_unit_m, name};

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

/// A duration such as `30d`, in milliseconds.
fn lasting(text: &str) -> Result<u64, String> {
    let lasts = duration(text)?;
    if has_unit_m(text) {
        warn(&format!("--for {text} means minutes; write min for minutes, or mo for months"));
    }
    Ok(lasts.as_millis() as u64)
}
