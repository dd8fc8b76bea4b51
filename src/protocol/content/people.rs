//! Contents about the people behind accounts: their display names, and the devices on which they are logged in.

use serde::{Deserialize, Serialize};

use super::Role;
use crate::domain::ids::Name;
use crate::domain::{TokenId, UserId};

/// PERSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Naming {
    /// The account. Default: that of the sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<Name>,
    /// Any text of one line; empty to have none.
    pub display_name: String,
}

/// PEOPLE from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct PeopleRequest {
    /// Asks for these accounts only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<UserId>>,
    /// Asks for the accounts after this name: `next` of the previous answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

/// PEOPLE, the answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct People {
    /// The accounts, by name.
    pub people: Vec<Person>,
    /// On the first page of a ROSTER: some users who are in the room now, and are no members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<UserId>,
    /// On that page: the moderators of the room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moderators: Vec<UserId>,
    /// Present if there are more: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// An account in [`People`]. A guest is told only the two names, and whether it is a bot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub struct Person {
    /// The user name.
    pub name: UserId,
    /// The display name; empty if there is none. Several accounts may have the same.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub display_name: String,
    /// What its owner is doing.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) status: String,
    /// What it may do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// Whether it is a guest that knows only the rooms to which it was invited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restricted: bool,
    /// Whether logins are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Whether only programs use it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) bot: bool,
    /// If an earlier account had its name: the index of the entry that has made this one. Earlier messages are not its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) since: Option<crate::domain::Index>,
    /// Whether it has a connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub online: bool,
}

/// ACCOUNT of a client about its own logins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum OwnLogin {
    /// Asks for the name and the role of the account.
    Own,
    /// After a login with the password: lets `token` log in from now on. After a login with such a token: renews it.
    Remember {
        /// The id of the new token.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<TokenId>,
        /// How the list of devices names it.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        device: String,
    },
    /// Asks for the lasting logins.
    Devices,
    /// Ends a lasting login.
    Forget {
        /// Default: the token with which the session has logged in.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<TokenId>,
    },
}

/// The answer to [`OwnLogin::Devices`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename = "devices")]
pub(crate) struct Devices {
    /// The lasting logins.
    pub devices: Vec<Device>,
}

/// A lasting login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[expect(clippy::struct_field_names, reason = "the name on the wire")]
pub(crate) struct Device {
    /// The id of its token.
    pub token: TokenId,
    /// What its client has called it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub device: String,
    /// When it expires unless it is used, in milliseconds since 1970.
    pub expires_ms: u64,
    /// Whether the requester has logged in with it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_this: bool,
    /// Whether an operator or an admin has made the token.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_given: bool,
}
