//! Moves the chat into and out of Raft's snapshot.

use super::Node;
use crate::message_storage::MessageStorage;

impl<C> Node<C> {
    /// Takes over a snapshot that the leader has sent.
    pub(super) fn load_newer_snapshot(&mut self) {
        let snapshot = self.raft.durable.snapshot();
        if snapshot.last_index > self.last_applied {
            self.storage = MessageStorage::restore(snapshot);
            self.last_applied = snapshot.last_index;
        }
    }

    /// Shortens the chat, and takes a snapshot when `keep` applied entries follow the last one.
    pub(super) fn compact(&mut self) {
        let Some(keep) = self.keep else { return };
        self.storage.keep_latest(keep);
        let (durable, index) = (&self.raft.durable, self.last_applied);
        if index - durable.snapshot().last_index >= keep
            && let Some(term) = durable.term_at(index)
        {
            let snapshot = self.storage.snapshot(index, term);
            // That drops the numbers of each client's earlier messages.
            self.storage = MessageStorage::restore(&snapshot);
            self.raft.compact(snapshot);
        }
    }
}
