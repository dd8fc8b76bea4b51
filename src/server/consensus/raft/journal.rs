//! Tracks which part of this server's state is on disk, and holds back the messages that depend on the rest.
//!
//! ```text
//!   append ─▶ 17 Voted  18 entry 5  19 entry 6 │ on_synced(18) ─▶ the vote may be sent, entry 5 acknowledged
//! ```
//!
//! "Updated on stable storage before responding to RPCs" (Figure 2): here the step does not wait for the disk, but its
//! messages do.

use std::collections::VecDeque;

use crate::domain::{Index, NodeId};
use crate::protocol::{Message, PeerMessage};
use crate::server::consensus::record_index::RecordIndex;
use crate::server::planted;
use crate::storage::LogIndex;

/// The state of the journal.
#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Records up to this one are on disk.
    synced: LogIndex,
    /// The index of the last record of term and vote.
    vote: LogIndex,
    /// The record of each entry, for the entries that are kept.
    pub(super) records: RecordIndex,
    /// Messages that must not be sent before a record of term and vote is synced, in the order of records.
    waiting: VecDeque<(LogIndex, NodeId, Message<PeerMessage>)>,
    /// The first record still needed after a snapshot was saved, until the others are removed.
    first_needed: Option<LogIndex>,
    /// Why this server cannot continue with its log: what is missing on disk, or how the leader's log differs.
    lost: Option<String>,
}

impl Journal {
    pub(super) fn on_synced(&mut self, record: LogIndex) {
        self.synced = self.synced.max(record);
    }

    /// Counts a record that is replayed, and therefore on disk. Returns its index.
    pub(super) fn replay(&mut self) -> LogIndex {
        self.synced += 1;
        self.synced
    }

    pub(super) fn wrote_vote(&mut self, record: LogIndex) {
        self.vote = record;
    }

    /// The records before that of the entry `first` are no longer needed.
    pub(super) fn release_before(&mut self, first: Index) {
        self.first_needed = self.records.record_of(first);
        self.records.forget_up_to(first.saturating_sub(1));
    }

    /// The first record that is still needed, once after each [release](Self::release_before).
    pub(super) fn take_first_needed(&mut self) -> Option<LogIndex> {
        self.first_needed.take()
    }

    /// Only the first reason is kept.
    pub(super) fn mark_lost(&mut self, reason: String) {
        self.lost.get_or_insert(reason);
    }

    pub(super) fn lost(&self) -> Option<&str> {
        self.lost.as_deref()
    }

    /// The last index up to which the log is on disk.
    pub(super) fn durable(&self) -> Index {
        self.records.last_in(self.synced)
    }

    /// Whether the current term and vote are on disk.
    pub(super) fn vote_is_durable(&self) -> bool {
        self.vote <= self.synced || planted::vote_before_sync()
    }

    /// Queues `msg` until the current term and vote are on disk.
    pub(super) fn send_when_durable(&mut self, to: &NodeId, msg: Message<PeerMessage>) {
        self.waiting.push_back((self.vote, to.clone(), msg));
    }

    /// The next message that may be sent.
    pub(super) fn pop_ready(&mut self) -> Option<(NodeId, Message<PeerMessage>)> {
        let is_ready = |record| record <= self.synced || planted::vote_before_sync();
        self.waiting.pop_front_if(|(record, ..)| is_ready(*record)).map(|(_, to, msg)| (to, msg))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_that_was_cut_does_not_count_when_its_record_is_synced() {
        let mut journal = Journal::default();
        journal.records.wrote(1, 1);
        journal.records.wrote(2, 2);
        journal.records.cut_after(1);
        journal.records.wrote(2, 3);
        journal.synced = 2;
        assert_eq!(journal.durable(), 1, "record 2 held another entry");
        journal.synced = 3;
        assert_eq!(journal.durable(), 2);
    }

    #[test]
    fn a_promise_waits_for_its_record() {
        let mut journal = Journal::default();
        let msg = Message::new("n1", PeerMessage::Pulse);
        let ready =
            |journal: &mut Journal| journal.pop_ready().map(|(to, msg)| (to, msg.to_envelope()));
        let sent = Some(("n2".into(), msg.to_envelope()));
        journal.send_when_durable(&"n2".into(), msg.clone());
        assert_eq!(ready(&mut journal), sent, "nothing was promised");
        journal.vote = 1;
        journal.send_when_durable(&"n2".into(), msg);
        assert_eq!(ready(&mut journal), None);
        assert!(!journal.vote_is_durable());
        journal.synced = 1;
        assert_eq!(ready(&mut journal), sent);
    }
}
