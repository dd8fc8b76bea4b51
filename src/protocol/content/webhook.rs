//! Incoming webhooks: tokens that nobody holds.
//!
//! ```text
//!   secret    in the address /hooks/NAME/SECRET, and on no server
//!   salt      on the servers, with the room, and in no address
//!     │ SHA-256 of both
//!     ▼
//!   token     an ordinary token of the account NAME
//! ```
//!
//! Only a server that gets a request has both halves. It logs in with the token, and posts into the room. So the address can do nothing
//! else, and logins need no rule for webhooks. The creator draws both halves, and sends the salt and the id of the token.

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;
use crate::domain::{Token, TokenId, UserId};
use crate::protocol::content::{AccountContent, AccountStatus, NewToken};
use crate::protocol::entry::accounts::AccountEntry;

/// How the path of each webhook begins.
pub(crate) const PREFIX: &str = "/hooks/";

/// What the servers keep beside the id of a webhook's token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Webhook {
    pub(crate) room: Name,
    #[serde(with = "hex")]
    #[cfg_attr(test, ts(type = "string"))]
    pub(crate) salt: [u8; 16],
}

impl Webhook {
    /// The request that adds it to the account `name`, with `secret` in its address.
    pub(crate) fn added_to(self, name: Name, secret: &Token) -> AccountEntry {
        let token = NewToken { id: secret.salted(&self.salt).id(), lasts_ms: None };
        AccountEntry { webhook: Some(self), ..AccountContent::Token { name, token }.into() }
    }
}

/// A webhook as an admin sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct WebhookStatus {
    pub(crate) name: UserId,
    pub(crate) room: Name,
    /// The id of its token.
    pub(crate) id: TokenId,
}

/// [`AccountContent::Listed`], with the webhooks of these accounts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename = "listed")]
pub(crate) struct Listed {
    pub(crate) accounts: Vec<AccountStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<Name>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) webhooks: Vec<WebhookStatus>,
    /// The restricted guests among them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) restricted: Vec<UserId>,
    /// How those log in for which it is not just a password: `sign-on` or `password+code`.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub(crate) logins: std::collections::BTreeMap<UserId, String>,
}
