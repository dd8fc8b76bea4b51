//! Entries about accounts and logins, and the record of an account.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;
use crate::domain::keyed_id::KeyedId;
use crate::domain::provider::{Identity, Subject};
use crate::domain::{Index, SecretText, TokenId};
use crate::protocol::content::bots::Delivery;
use crate::protocol::content::home::Card;
use crate::protocol::content::login::{FactorSecret, Meaning};
use crate::protocol::content::personal::{Section, TimedStatus};
use crate::protocol::content::webhook::Webhook;
use crate::protocol::content::{AccountContent, Registration, Role};
use crate::protocol::entry::mail::Mailbox;

/// What the entry of a login says about the second factor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FactorProof {
    pub(crate) code: Option<Code>,
    /// Whether `new` replaces the factor. That ends the other logins.
    pub(crate) replaces: bool,
    pub(crate) new: Option<Box<Factor>>,
}

/// What a server has found a code to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Code {
    Step(u64),
    Recovery(TokenId),
    Wrong,
}

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Factor {
    pub(crate) secret: FactorSecret,
    /// The hashes of the unused recovery codes.
    pub(crate) recovery: BTreeSet<TokenId>,
    /// The time step of the last code that was used.
    pub(crate) step: u64,
    pub(crate) wrong: u32,
    /// The log time until which only recovery codes count.
    pub(crate) paused_until_ms: u64,
}

/// An ACCOUNT entry. That of a lasting login names its device, and that of a webhook its room.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct AccountEntry {
    #[serde(flatten)]
    pub(crate) change: AccountContent,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) device: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) webhook: Option<Webhook>,
    /// Beside the role `guest`: whether the account is a restricted guest.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) restricted: bool,
}

impl From<AccountContent> for AccountEntry {
    fn from(change: AccountContent) -> Self {
        Self { change, device: String::new(), webhook: None, restricted: false }
    }
}

/// A LOGIN entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum LoginEntry {
    SignedOn(SignedOn),
    Token {
        token: TokenId,
        device: String,
    },
    Require {
        name: Name,
        required: bool,
    },
    Reset {
        name: Name,
    },
    /// See `before_0_6`.
    Settle {
        name: Option<Name>,
        meaning: Meaning,
    },
    /// From a server, for a browser that has followed its account from another site: the token `old` ends, and `new` takes its place.
    Exchange {
        name: Name,
        old: TokenId,
        new: Option<TokenId>,
    },
    /// In place of an operator's request that came after a later change.
    Outdated,
}

/// A sign-on that a server has verified.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SignedOn {
    pub(crate) identity: Identity,
    pub(crate) token: TokenId,
    pub(crate) source: Source,
    pub(crate) device: String,
    /// The account to link, and the token that proves the right to.
    pub(crate) link: Option<(Name, TokenId)>,
}

/// Where a token comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Source {
    Browser,
    Jwt,
    /// The owner has made it for IRC or the terminal.
    Owner,
}

/// A user name with a password or tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the disk")]
pub struct Account {
    /// The hash that a password is checked against; absent while an invitation waits to be used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verifier: Option<SecretText>,
    /// The index of the entry that created it. Later messages under this name belong to the account.
    pub since: Index,
    /// What it may do. Accounts of version 0.1 are members.
    #[serde(default)]
    pub role: Role,
    /// Whether it is a guest that reads only the rooms to which it is invited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_restricted: bool,
    /// Whether logins are refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_disabled: bool,
    /// A login with a password counts only if it was checked at this index or later.
    #[serde(default)]
    pub(crate) password_since: Index,
    /// Boxed, because a map with one entry has space for eleven.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) tokens: BTreeMap<TokenId, Box<KnownToken>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) card: Option<Arc<Card>>,
    /// It takes the place of the status in the `card`. [`Self::card_at`] says whether it has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) timed_status: Option<Box<TimedStatus>>,
    /// A snapshot shares them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) sections: Option<Arc<[Section]>>,
    /// How its owner is shown; empty for the user name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) display_name: String,
    /// The tag of the language that its owner has chosen, or an empty text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) language: String,
    /// The same for the language that its owner's last browser prefers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) browser_language: String,
    #[serde(default, skip_serializing_if = "Keys::is_empty")]
    pub(crate) keys: Keys,
    /// Its subject at the identity provider. Then it has no password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) linked: Option<Box<Linked>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) factor: Option<Box<Factor>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) mail: Option<Box<Mailbox>>,
    /// Whether an admin requires a second factor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) needs_factor: bool,
    /// Whether an import has brought it as a bot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) came_as_bot: bool,
    /// Whether it has moved to another site, so that its tokens do not count here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_moved: bool,
    /// How far its bot has handled the events of Socket Mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delivery: Option<Box<Delivery>>,
    /// Present if programs could use it before version 0.6: the tokens that it had then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tokens_before_0_6: Option<Box<[TokenId]>>,
    /// The meaning that an operator has chosen for these tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) settled_as: Option<Meaning>,
    /// Present if programs may have used it before version 0.8: the tokens that it had when the rules of 0.9 began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tokens_before_0_8: Option<Box<[TokenId]>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownToken {
    /// In milliseconds of log time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) expires_ms: Option<u64>,
    /// Whether it is an invitation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) invites: bool,
    /// For a lasting login: what its client has called it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) device: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) webhook: Option<Webhook>,
    /// Present if a LOGIN has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<Source>,
}

/// Each key with the index and the log time of its message, the oldest first. Shared with a snapshot while that is written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Keys(pub(crate) Arc<VecDeque<(KeyedId, Index, u64)>>);

/// The answer to `OwnLogin::Own`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename = "own")]
pub(crate) struct Own {
    pub(crate) name: Name,
    pub(crate) role: Role,
}

/// The request for a `token` with which the account can be linked to the identity provider, within the next minutes.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum LinkRequest {
    Link { token: TokenId },
}

/// The content of a CLIENT_JOIN entry.
#[derive(Serialize)]
pub(crate) struct WithFactor {
    #[serde(flatten)]
    pub(crate) registration: Registration,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) factor: Option<FactorProof>,
}

/// What ties an account to the provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Linked {
    pub(crate) subject: Subject,
    /// Random, and the same for all its JWTs. The HTTP API hashes it into its keys.
    pub(crate) salt: TokenId,
    /// The log time at which its last sign-on in a browser ends.
    pub(crate) until_ms: u64,
}
