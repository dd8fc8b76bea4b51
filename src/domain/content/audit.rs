//! AUDIT: who has changed accounts, rights and members.

use serde::{Deserialize, Serialize};

use crate::domain::Index;

/// The act of `roundtable confirm-time`. In its entry, [`Record::ms`] is the time that the operator has seen.
pub(crate) const TIME_CONFIRMED: &str = "confirmed the time after a jump of the clock";

/// AUDIT from an admin or an operator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AuditRequest {
    /// `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) before: Option<Index>,
    /// Only the records that name this user or room.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) name: String,
    /// From an operator: a consequence of a command that the operator has accepted. The server records it, and answers with an empty page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) accepted: String,
    /// From an operator: this time, in milliseconds since 1970, is right. Work that waits after a jump of the clock then goes on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) confirmed_ms: Option<u64>,
}

/// AUDIT, the answer: the newest record first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AuditPage {
    pub(crate) records: Vec<Record>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<Index>,
}

/// One act. It never has a text that a user has written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    /// The index of its entry.
    pub(crate) index: Index,
    /// The log time, in milliseconds since 1970.
    pub(crate) ms: u64,
    /// The user who has acted; empty for an operator.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) by: String,
    /// A phrase in which `{user}` and `{room}` stand for the next two fields.
    pub(crate) act: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) user: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) room: String,
    /// The number of messages that retention has deleted.
    #[serde(skip_serializing_if = "super::is_zero")]
    pub(crate) deleted: u64,
}

impl Record {
    pub(crate) fn new(act: impl Into<String>, user: &str, room: &str) -> Self {
        Self { act: act.into(), user: user.into(), room: room.into(), ..Self::default() }
    }

    pub(crate) fn phrase(&self) -> String {
        self.act.replace("{room}", &format!("#{}", self.room)).replace("{user}", &self.user)
    }
}
