//! Entries about e-mail.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::domain::email::Email;
use crate::domain::{Secret, TokenId, UserId};
use crate::protocol::content::mail::OwnAddress;

/// A MAIL entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", content = "change", rename_all = "snake_case")]
pub(crate) enum MailEntry {
    /// It is appended also for an unknown address, so that the answer takes the same time.
    Forgot { email: Email },
    /// A change of the account with this name.
    Of(UserId, Change),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Change {
    Set {
        email: Email,
    },
    Remove,
    Collect(bool),
    Test,
    Invite {
        email: Email,
    },
    Confirm(TokenId),
    /// From the leader, with the hash of the link.
    Begin(Letter, Option<TokenId>),
    /// From the leader, with the reason if it has given up.
    End(Letter, Option<String>),
    /// From the leader, with the reply to a mail that stays queued.
    Refused(Letter, String),
}

/// A mail that is owed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Letter {
    pub(crate) purpose: Purpose,
    /// The log time at which it was asked for. A collected mail has the messages before that.
    pub(crate) ms: u64,
    /// Random. `None` before its `begin`.
    #[serde(rename = "secret")]
    pub(crate) salt: Option<Secret>,
}

/// What a mail is for, from the most urgent one.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display,
)]
#[strum(serialize_all = "snake_case")]
#[serde(rename_all = "snake_case")]
pub(crate) enum Purpose {
    Reset,
    Confirmation,
    Test,
    Invitation,
    Unread,
    /// Tells the former address that it was replaced or removed.
    Notice,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Mailbox {
    pub(crate) own: Option<OwnAddress>,
    pub(crate) owed: BTreeMap<Purpose, Letter>,
    /// The hash of the last link that was mailed, and when that expires.
    pub(crate) link: Option<(TokenId, u64)>,
    /// It makes the link that ends the collected mails, which is the same in all of them.
    #[serde(rename = "secret")]
    pub(crate) stop: Option<Secret>,
    /// Messages before this log time are not mailed.
    pub(crate) told_ms: u64,
    /// When the recent confirmations and tests were asked for, and the last reset.
    pub(crate) asked_ms: Vec<u64>,
    pub(crate) reset_ms: Option<u64>,
    /// Whether the address was set with the password, or has brought the link for one. In version 0.5 a session was enough.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_proven: bool,
    /// The former address, and the [`Purpose::Notice`] for it. It is not in `owed`, which version 0.5 must be able to read at another site.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) notice: Option<(Email, Letter)>,
    /// The last confirmed address. It still names the account at a login until the new address is confirmed, but gets no links.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) former: Option<Email>,
}
