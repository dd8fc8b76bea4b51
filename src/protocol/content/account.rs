//! Contents about accounts, their tokens, and the access lists of rooms.
//!
//! For examples see `docs/reference/messages.md`.

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;
use crate::domain::{SecretText, TokenId, UserId};

/// ACCOUNT: a request of an admin or an operator, and its answer. A change is also an entry of the log.
///
/// It never contains a password or a token, only what recognises them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum AccountContent {
    /// Lists accounts by name.
    List {
        /// Only those after this name: `next` of the previous answer.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<Name>,
    },
    /// Creates an account.
    Add {
        /// Its user name.
        name: Name,
        /// What it may do.
        role: Role,
        /// How its owner logs in.
        login: NewLogin,
    },
    /// Replaces the password, and ends the sessions that used the former one.
    Reset {
        /// The account.
        name: Name,
        /// How its owner logs in.
        login: NewLogin,
    },
    /// Changes the role.
    Role {
        /// The account.
        name: Name,
        /// What it may do from now on.
        role: Role,
    },
    /// Refuses logins to the account and ends its sessions, or allows logins again.
    Disable {
        /// The account.
        name: Name,
        /// False to allow logins again.
        disabled: bool,
    },
    /// Deletes the account and ends its sessions. Its messages stay.
    Remove {
        /// The account.
        name: Name,
    },
    /// Like `remove`, and deletes its messages, too. Since version 0.2: earlier ones refuse it.
    Erase {
        /// The account.
        name: Name,
    },
    /// Deletes the messages of the removed account that had the name of a present one. Needs the rules of 0.10.
    EraseFormer {
        /// The name of both accounts.
        name: Name,
    },
    /// Deletes a room for good. Needs the rules of 0.10.
    DeleteRoom {
        /// Its id.
        room: Name,
    },
    /// Adds a token that logs in like the password.
    Token {
        /// The account.
        name: Name,
        /// The token.
        token: NewToken,
    },
    /// Deletes tokens, and ends the sessions that used them.
    Revoke {
        /// The account.
        name: Name,
        /// The first digits of a token's id. All tokens if it is absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<String>,
    },
    /// Changes who may read and write in a room. A moderator may do this, too.
    Access {
        /// The room.
        room: Name,
        /// The change.
        change: AccessChange,
    },
    /// The answer to `list`.
    Listed {
        /// The accounts, by name.
        accounts: Vec<AccountStatus>,
        /// Present if there are more accounts: send it back as `after`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        next: Option<Name>,
    },
    /// The answer to a change: it is committed.
    Done,
}

/// A change of a room's access list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum AccessChange {
    /// Everybody may read the room.
    Public,
    /// Only invited accounts and admins may read it. It is hidden from others.
    Private,
    /// Everybody who may read it may write.
    Open,
    /// Only invited accounts and moderators may write.
    ReadOnly,
    /// Nobody may write.
    Archived,
    /// Invites an account.
    Invite(Name),
    /// Takes the invitation back.
    Exclude(Name),
}

/// How the owner of an account logs in after an operator's change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum NewLogin {
    /// With the password that has this hash, an Argon2id string.
    Verifier(SecretText),
    /// With an invitation: a token that works once, to choose a password.
    Invitation(NewToken),
}

/// A token to be added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NewToken {
    /// Its id.
    pub id: TokenId,
    /// How long it is valid, in milliseconds of log time. Without an end if it is absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts_ms: Option<u64>,
}

/// An account in the answer to a `list`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct AccountStatus {
    /// The user name.
    pub name: UserId,
    /// What it may do.
    pub role: Role,
    /// Whether logins are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Whether it has a password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_password: bool,
    /// Its tokens, invitations included.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tokens: Vec<TokenStatus>,
}

/// A token in [`AccountStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct TokenStatus {
    /// Its id.
    pub id: TokenId,
    /// When it expires, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<u64>,
    /// Whether it is an invitation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub invites: bool,
}

/// What an account may do. Each role may do what the one before it may.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case", parse_err_ty = String, parse_err_fn = unknown_role)]
pub enum Role {
    /// Talk in public rooms, like a user without an account.
    Guest,
    /// Also be invited to private rooms.
    #[default]
    Member,
    /// Also set who may read and write in the rooms that it may read.
    Moderator,
    /// Also manage accounts, and read all rooms.
    Admin,
}

fn unknown_role(_text: &str) -> String {
    "choose guest, member, moderator or admin".into()
}
