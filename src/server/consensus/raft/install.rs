//! The transfer of a snapshot from the leader to a follower (Figure 13).
//!
//! ```text
//!   leader ── chunk 0 ▶ ◀ 4096 here ── chunk 1 ▶ … ◀ all here, checksum correct ── saved ── marker synced ▶ accepted
//!                                               └ checksum wrong: 0 here, from the start once more
//! ```
//!
//! The follower keeps its state until the snapshot is durable. Then it journals a marker, which says that its log
//! begins after the snapshot, and loads the state. A new leader with the same snapshot continues the transfer; one with
//! another snapshot starts a new transfer. A follower that has the snapshot's last entry, with the same term, has all
//! entries before it (log matching). It needs no snapshot, only the commit index.

use super::progress::Flow;
use super::{RaftNode, Snapshot, Step};
use crate::domain::{Index, NodeId};
use crate::protocol::content::raft::{HexBytes, InstallSnapshot, SnapshotHead};
use crate::protocol::{PeerMessage, RecordType};

/// Size of a chunk, in bytes: half a megabyte in hex digits, below the limit of a frame.
pub(super) const CHUNK_BYTES: usize = 256 * 1024;

impl RaftNode {
    /// Leader: sends `node_id` the next chunk.
    pub(super) fn send_chunk(&self, node_id: &NodeId, flow: &Flow, step: &Step) {
        let Flow::Snapshot { snapshot, offset, .. } = flow else { return };
        let content = InstallSnapshot::Request {
            term: self.current_term,
            leader: self.incarnation.clone(),
            head: snapshot.head.clone(),
            offset: *offset as u64,
            data: HexBytes(snapshot.state.get(*offset, self.tuning.chunk_bytes)),
        };
        step.cm.send_to_node(node_id, &self.message(PeerMessage::InstallSnapshot(content)));
    }

    pub(super) fn handle_install_snapshot(
        &mut self,
        from: &NodeId,
        content: InstallSnapshot,
        step: &Step,
    ) {
        match content {
            InstallSnapshot::Request { term, leader, head, offset, data } => {
                if self.is_contradicted_by_snapshot(from, &head) {
                    return;
                }
                let last_included_index = head.last_included_index;
                let here = if self.hear_leader(from, term, &leader, step) {
                    self.take_chunk(from, head, offset, &data.0)
                } else {
                    0
                };
                let content = InstallSnapshot::Answer {
                    term: self.current_term,
                    last_included_index,
                    offset: here,
                    disk: self.disk.clone(),
                };
                self.send_when_durable(from, PeerMessage::InstallSnapshot(content));
            }
            InstallSnapshot::Answer { term, last_included_index, offset, disk } => {
                if !self.is_current(term, step) {
                    return;
                }
                let round = self.round();
                let Some(progress) = self.answered(from, &disk, 0, step.now) else { return };
                if let Flow::Snapshot { snapshot, offset: next, asked } = &mut progress.flow
                    && snapshot.seq() == last_included_index
                {
                    let here = usize::try_from(offset).unwrap_or(0);
                    // An answer without progress is one to a repeated request. Sending the next chunk for each of them
                    // would double the traffic with every repetition.
                    if here != *next {
                        *next = here;
                        // Once the follower has everything, its acknowledgement follows when the snapshot is on its
                        // disk.
                        *asked = (here == snapshot.state.len()).then_some(round);
                    }
                }
            }
            // Only a record of the journal, never sent.
            InstallSnapshot::Installed { .. } => {}
        }
    }

    /// Takes a chunk. Returns how many bytes of the snapshot this server has now.
    fn take_chunk(&mut self, from: &NodeId, head: SnapshotHead, offset: u64, data: &[u8]) -> u64 {
        let (seq, total) = (head.last_included_index, head.total);
        if seq <= self.commit_index || self.has_last_of(&head) {
            self.commit_index = self.commit_index.max(seq);
            self.following.matched = self.following.matched.max(seq);
            self.following.answer_due = true;
            return total;
        }
        self.snapshots.receive(from, head, (offset, data), self.tuning.machine.check_snapshot)
    }

    /// The layer above has `applied` the entries up to this index, and cannot apply the next one; `None` if it can.
    pub(in crate::server) fn set_stuck(&mut self, applied: Option<Index>) {
        self.snapshots.stuck_at = applied;
    }

    /// The head of the latest snapshot and its chunk at `offset`, for a server that is stuck. Any server may send it, because it is committed.
    pub(in crate::server) fn chunk_of_snapshot(
        &self,
        offset: u64,
    ) -> Option<(SnapshotHead, Vec<u8>)> {
        let Snapshot { head, state } = self.snapshots.latest()?;
        Some((head.clone(), state.get(usize::try_from(offset).ok()?, self.tuning.chunk_bytes)))
    }

    /// Takes such a chunk, if this server is [stuck](Self::set_stuck) before its snapshot, and has committed all its entries. Returns how many
    /// bytes of the snapshot are here now.
    pub(in crate::server) fn take_chunk_when_stuck(
        &mut self,
        from: &NodeId,
        head: SnapshotHead,
        chunk: (u64, &[u8]),
    ) -> Option<u64> {
        let helps =
            (self.snapshots.stuck_at? + 1..=self.commit_index).contains(&head.last_included_index);
        (helps && self.has_last_of(&head))
            .then(|| self.snapshots.receive(from, head, chunk, self.tuning.machine.check_snapshot))
    }

    /// Whether the log has the last entry that the snapshot replaces, and so all of them.
    pub(super) fn has_last_of(&self, head: &SnapshotHead) -> bool {
        self.log.term_at(head.last_included_index) == Some(head.last_included_term.as_ref())
    }

    /// Installs the leader's `snapshot`, which is durable now and ends after this server's commit index. It replaces
    /// the log. Entries after it stay only if the log has the snapshot's last entry.
    pub(super) fn install(&mut self, snapshot: &Snapshot) {
        let seq = snapshot.seq();
        if !self.has_last_of(&snapshot.head) {
            // On disk, entries after the commit index belong to the discarded log.
            self.restart_log_at(snapshot, self.commit_index);
            self.configurations.cut_after(self.commit_index);
            self.last_applied = seq;
            self.snapshots.must_load();
        }
        self.commit_index = seq;
        // The snapshot is committed, so every later leader's log has its entries.
        self.following.matched = self.following.matched.max(seq);
    }

    /// Discards the log, which begins after `snapshot` now. Of the journal only the entries up to `valid` still count.
    pub(super) fn restart_log_at(&mut self, snapshot: &Snapshot, valid: Index) {
        self.journal.records.cut_after(valid);
        self.log.reset_to(snapshot.seq(), snapshot.term().cloned());
        self.snapshots.must_mark();
    }

    /// Journals that the log begins after the snapshot: the earlier records do not connect to the entries that follow.
    /// Once this record is synced, the log is on disk up to the snapshot.
    pub(super) fn write_due_marker(&mut self, step: &Step) {
        let Some(head) = self.snapshots.take_to_mark() else { return };
        let seq = head.last_included_index;
        let record = self.record(RecordType::InstallSnapshot, &InstallSnapshot::Installed { head });
        self.journal.records.wrote(seq, step.log.append(&record));
    }
}
