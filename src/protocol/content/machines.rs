//! The record that lets a data folder form its cluster again, without the machine's settings file.
//!
//! Each server writes this record into its own log. The record is no replicated entry, for two reasons. A starting server needs the addresses
//! before a majority can commit anything. And earlier versions skip the record, so an upgraded cluster can still go back.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::settings::Values;
use crate::domain::{Address, NodeId};
use crate::protocol::{Message, RecordType};

/// MEMBERS without an index. The last such record in a log counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Machines {
    /// The address of each member. A founder that has never moved is left out, because the record of the first members has its address.
    pub(crate) addresses: BTreeMap<NodeId, Address>,
    /// This machine's [chat-wide flags](super::settings::is_chat_wide_flag), and its `retain-room`. A data folder is not encrypted, so secrets are left out.
    pub(crate) flags: Values,
    /// Whether an earlier record had the flag `backup-to`, and this one does not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) had_backups: bool,
}

impl Machines {
    pub(crate) fn of_record(record: &Message) -> Option<Self> {
        (record.record_type() == RecordType::Members && record.seq.is_none())
            .then(|| record.content.parse().ok())?
    }

    pub(crate) fn to_record(&self) -> Message {
        Message::of(RecordType::Members, "").with_content(self)
    }

    /// The record that counts among the `records` of a log.
    pub(crate) fn latest(records: &[Message]) -> Self {
        records.iter().rev().find_map(Self::of_record).unwrap_or_default()
    }
}
