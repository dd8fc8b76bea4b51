//! AUDIT: who has changed accounts, rights and members.

mod act;

use std::collections::BTreeMap;
use std::fmt::Display;

use serde::{Deserialize, Serialize};

pub(crate) use self::act::Act;
use crate::domain::{Index, RoomId, UserId};

/// AUDIT from an admin or an operator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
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
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct AuditPage {
    pub(crate) records: Vec<Record>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<Index>,
}

/// One act. It never has a text that a user has written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "AuditRecord"))]
#[serde(default)]
pub(crate) struct Record {
    /// The index of its entry.
    pub(crate) index: Index,
    /// The log time, in milliseconds since 1970. In the entry of [`Act::ConfirmedTime`], the time that the operator has seen.
    pub(crate) ms: u64,
    /// The user who has acted; empty for an operator.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub(crate) by: UserId,
    /// A phrase in which `{user}` and `{room}` stand for the fields of these names.
    pub(crate) act: String,
    /// The key of each [`Act`] in the phrase. Empty before the rules of version 0.9.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) keys: Vec<String>,
    /// The other values in the phrase, by name. Empty before the rules of version 0.9.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) values: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub(crate) user: UserId,
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub(crate) room: RoomId,
    /// The number of messages that retention has deleted.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub(crate) deleted: u64,
}

impl Act {
    /// The record of this act, whose phrase has these `values`.
    pub(crate) fn with(self, values: &[(&str, &dyn Display)]) -> Record {
        let values: BTreeMap<String, String> =
            values.iter().map(|(name, value)| ((*name).into(), value.to_string())).collect();
        let is_one = values.get("count").is_some_and(|count| count == "1");
        let template = self.template().replace("(s)", if is_one { "" } else { "s" });
        // A value is never searched for names in braces.
        let parts = template.split_inclusive('}').map(|part| {
            let named = part.strip_suffix('}').and_then(|part| part.split_once('{'));
            let filled = named.and_then(|(text, name)| Some([text, values.get(name)?].concat()));
            filled.unwrap_or_else(|| part.into())
        });
        let (act, keys) = (parts.collect(), vec![<&str>::from(self).into()]);
        Record { act, keys, values, ..Record::default() }
    }
}

impl From<Act> for Record {
    fn from(act: Act) -> Self {
        act.with(&[])
    }
}

impl Record {
    pub(crate) fn new(act: impl Into<Self>, user: &str, room: &str) -> Self {
        Self { user: user.into(), room: room.into(), ..act.into() }
    }

    /// Whether this is a record of `act`, which has no values. That also works for old records.
    pub(crate) fn is(&self, act: Act) -> bool {
        self.act == act.template()
    }

    pub(crate) fn phrase(&self) -> String {
        self.act.replace("{room}", &format!("#{}", self.room)).replace("{user}", &self.user)
    }
}
