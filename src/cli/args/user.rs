//! The options of the commands for accounts.

use std::path::PathBuf;
use std::str::FromStr;

use clap::{Arg, ArgMatches, Args};

use super::{ConnectArgs, Format};
use crate::cli::consequences::Consent;
use crate::cli::user::naming;
use crate::cli::warn;
use crate::config::options::{Keyword, choice};
use crate::domain::email::Email;
use crate::domain::ids::Name;
use crate::domain::input::{duration, has_unit_m, keyword, name};
use crate::protocol::content::Role;

/// The options of `roundtable user`.
#[derive(Args, Clone, Debug)]
#[command(subcommand_required = true)]
#[command(mut_subcommands = super::with_consent)]
pub(crate) struct UserOptions {
    /// Where the servers are.
    #[command(flatten)]
    pub(crate) connect: ConnectArgs,
    /// Read the new password from the first line of FILE
    #[arg(long, value_name = "FILE", global = true)]
    pub(crate) new_password_file: Option<PathBuf>,
    /// Output format of the list: text or json
    #[arg(long, value_enum, value_parser = choice::<Format>(), default_value_t, hide_possible_values = true, global = true)]
    pub(crate) format: Format,
    /// What to do.
    #[command(subcommand)]
    pub(crate) what: AccountCommand<AddOptions>,
    /// Address of the chat page in invitations and webhooks, such as that of a proxy [default: the servers' --chat-url, or a server's]
    #[arg(long, value_name = "URL", value_parser = crate::cli::page_link::page_url, global = true)]
    pub(crate) page_url: Option<String>,
    /// With add or passwd: mail an invitation to this address
    #[arg(long, value_name = "ADDRESS", value_parser = Email::parse, global = true)]
    pub(crate) mail: Option<Email>,
    /// Whether the role was given as [`RESTRICTED`].
    #[arg(skip)]
    pub(crate) is_restricted: bool,
    /// The [account](AccountCommand::account) as it was typed.
    #[arg(skip)]
    pub(crate) typed: String,
    #[arg(skip)]
    pub(crate) consent: Consent,
}

/// What people call the role `guest` with the flag that restricts it.
pub(crate) const RESTRICTED: &str = "restricted";

fn role(text: &str) -> Result<Role, String> {
    if text == RESTRICTED {
        return Ok(Role::Guest);
    }
    Role::from_str(text).map_err(|choices| format!("{choices}, or {RESTRICTED}"))
}

/// The command `user` with the names of the roles, for completion in a shell.
pub(in crate::cli) fn with_role_names(user: clap::Command) -> clap::Command {
    let names = [RESTRICTED, "guest", "member", "moderator", "admin"];
    user.mut_subcommands(|action| {
        action.mut_args(|arg| if arg.get_id() == "role" { arg.value_parser(names) } else { arg })
    })
}

/// Whether the [`AccountCommand`] in `given` has the role [`RESTRICTED`].
pub(crate) fn is_restricted(given: &ArgMatches) -> bool {
    let mut roles = given.try_get_raw("role").ok().flatten().into_iter().flatten();
    roles.any(|role| keyword(&role.to_string_lossy()) == RESTRICTED)
}

/// What `roundtable user` can do, and `/user` in the chat. `A` has the options of `add` that only one of them takes.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum AccountCommand<A: Args> {
    /// List the accounts
    List,
    /// Create an account
    Add {
        /// The user name
        #[arg(value_parser = name::new_user)]
        name: Name,
        /// restricted, guest, member, moderator or admin
        #[arg(long, default_value_t, value_parser = Keyword(role))]
        role: Role,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
        #[command(flatten)]
        options: A,
    },
    /// Replace a password, and end the sessions that used it
    Passwd {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
        /// Print an invitation with which the user chooses a password
        #[arg(long)]
        invite: bool,
    },
    /// Change the role of an account
    Role {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
        /// restricted, guest, member, moderator or admin
        #[arg(value_parser = Keyword(role))]
        role: Role,
    },
    /// Refuse logins, and end all sessions
    Disable {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
    },
    /// Allow logins again
    Enable {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
    },
    /// Delete an account, and end its sessions
    Remove {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
        /// Also delete its messages and reactions, even if the account was removed earlier
        #[arg(long)]
        messages: bool,
        /// With --messages, if a removed account had the same name: which of the two is meant. `former` leaves the present account as it is
        #[arg(long, value_enum, requires = "messages")]
        owner: Option<Owner>,
    },
    /// Print a new token for a bot. Only an operator can make one for a person; it ends with that person's password
    Token {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
        /// How long it is valid, such as 12h, 30d or 6mo [default: until it is revoked]
        #[arg(long = "for", value_name = "TIME", value_parser = lasting)]
        lasts_ms: Option<u64>,
    },
    /// Delete tokens, and end the sessions that used them
    Revoke {
        /// The user name, or the display name
        #[arg(value_parser = name::user)]
        name: Name,
        /// The first digits of the token in the list [default: all tokens]
        token: Option<String>,
    },
    /// Make another site the home of accounts, with their logins and conversations
    Move {
        /// The user names, or the display names
        #[arg(value_name = "NAME", required = true)]
        names: Vec<String>,
        /// The new home site. To cancel a move, name the current site
        #[arg(long, value_name = "SITE", value_parser = name::new_user)]
        to: Name,
    },
}

impl<A: Args> AccountCommand<A> {
    /// The existing account that it changes.
    pub(crate) fn account(&mut self) -> Option<&mut Name> {
        match self {
            Self::List | Self::Add { .. } | Self::Move { .. } => None,
            Self::Passwd { name, .. }
            | Self::Role { name, .. }
            | Self::Disable { name }
            | Self::Enable { name }
            | Self::Remove { name, .. }
            | Self::Token { name, .. }
            | Self::Revoke { name, .. } => Some(name),
        }
    }
}

/// One of two accounts that have had the same user name. Only older versions have given a name out twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Owner {
    Present,
    Former,
}

/// The options of `user add` that the chat lacks.
#[derive(Args, Clone, Debug, Default)]
#[command(mut_arg("name", full_name))]
pub(crate) struct AddOptions {
    /// The user name [default: NAME, or a readable form of it]
    #[arg(long, value_name = "NAME", value_parser = name::new_user)]
    pub(crate) user_name: Option<Name>,
    /// The name that others see, in any script [default: NAME, unless that is the user name]
    #[arg(long, value_name = "TEXT", value_parser = naming::display_name)]
    pub(crate) display_name: Option<String>,
    /// Print a token for a program, instead of asking for a password
    #[arg(long, conflicts_with = "invite")]
    pub(crate) bot: bool,
    /// Print the address of an incoming webhook that posts into ROOM as NAME, in Slack's format. NAME may have several webhooks
    #[arg(long, value_name = "ROOM", value_parser = name::room)]
    #[arg(conflicts_with_all = ["invite", "bot", "role"])]
    pub(crate) webhook: Option<Name>,
    /// ROOM as it was typed.
    #[arg(skip)]
    pub(crate) typed_room: String,
    /// NAME as it was typed.
    #[arg(skip)]
    pub(crate) typed: String,
}

/// Lets the argument `name` take a full name.
pub(crate) fn full_name(name: Arg) -> Arg {
    name.value_parser(naming::user_name).help("The user name, or a full name in any script")
}

/// A duration such as `30d`, in milliseconds.
pub(crate) fn lasting(text: &str) -> Result<u64, String> {
    let lasts = duration(text)?;
    if has_unit_m(text) {
        warn(&format!("--for {text} means minutes; write min for minutes, or mo for months"));
    }
    Ok(lasts.as_millis() as u64)
}
