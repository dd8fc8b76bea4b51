//! Snapshots keep the log from growing for ever, and bring followers up to date that are far behind (section 7, Figure
//! 13; thesis 5).
//!
//! ```text
//!   in memory   1 … 100 101 … 119 120 │ 121           committed and applied up to 120, a snapshot of 80 on the disk
//!   compact(120): a copy of the state is serialized on another thread; the log goes on
//!        make ─▶ save ─▶ SnapshotSaved(120)            durable: only now are entries discarded
//!   in memory   101 … 120 │ 121 122 …                 some entries before it stay, for followers that lag a little
//!   on disk     snapshots of 80 and 120, and the log from 80 on
//! ```
//!
//! To Raft the state is opaque bytes: the layer above makes and loads them. A snapshot also has the index, term and
//! configuration of the last entry that it replaces.
//!
//! Promise: entries are discarded only after the snapshot that replaces them would survive a power cut. The disk has
//! two snapshots, and the log from the older one on. If the newer one is damaged, the older one and the log give the
//! same state. If the disk is full, the log stays until there is room for a snapshot.
//!
//! Price: the newest snapshot stays in memory for followers that need it, [compressed](crate::storage::packed_bytes),
//! beside the state itself. Making it takes time proportional to the size of the state, on a thread of its own (see
//! [`Storage::make_snapshot`](crate::storage::Storage::make_snapshot)). It is compressed while it is made, and
//! decompressed piece by piece when it is saved, sent or loaded. So memory holds at most two snapshots, both
//! compressed. Only one at a time is written to disk. The remaining entries before it are
//! [packed](crate::server::consensus::EntryLog::pack) once they are applied.
//!
//! `install` transfers snapshots to followers, `recovery` loads them at a start.

use super::{RaftNode, Snapshot, Step};
use crate::domain::Index;
use crate::server::consensus::MakeState;
use crate::storage::{LogEvent, LogIndex};

impl RaftNode {
    /// Whether [`compact`](Self::compact) can begin: no snapshot is being saved, or waits for the layer above.
    pub(crate) fn may_compact(&self) -> bool {
        self.snapshots.is_idle()
    }

    /// Begins to replace the log up to `seq` by a snapshot. `make` serializes the state after the entry at `seq`, later
    /// and on another thread. Returns false, and does nothing, if that entry was not applied yet
    /// ([`take_committed`](RaftNode::take_committed)), if a snapshot already replaces
    /// it, or if another one is being saved.
    pub fn compact(&mut self, seq: Index, make: MakeState, step: &Step) -> bool {
        if seq > self.last_applied || seq <= self.snapshots.replaced() || !self.may_compact() {
            return false;
        }
        let Some(term) = self.log.term_at(seq) else { return false };
        let last = (seq, term.cloned(), self.configurations.at(seq).clone());
        self.snapshots.make(last, make, self.origins.own(), step);
        true
    }

    /// The snapshot that the layer above must load before it applies more entries: after a start from a snapshot, and
    /// after the leader's was installed.
    pub fn take_snapshot(&mut self) -> Option<Snapshot> {
        self.snapshots.take_to_load()
    }

    /// The leader's snapshot, if it has arrived and waits for [`release_snapshot`](Self::release_snapshot).
    pub(in crate::server) fn held_snapshot(&self) -> Option<&Snapshot> {
        self.snapshots.held()
    }

    /// The layer above has made durable all data that the held snapshot only names. So the snapshot may be saved.
    pub(in crate::server) fn release_snapshot(&mut self) {
        self.snapshots.release();
    }

    /// Notes whether a snapshot was saved. The next [`settle`](RaftNode::settle) acts
    /// on it.
    pub fn on_log_event(&mut self, event: &LogEvent) {
        self.snapshots.on_log_event(event);
    }

    /// Acts on the result of saving a snapshot.
    pub(super) fn finish_saving(&mut self, step: &Step) {
        if let Some(snapshot) = self.snapshots.take_saved(step.now) {
            self.saved(snapshot);
        }
        if !self.tuning.machine.completes_snapshots && self.snapshots.held().is_some() {
            self.snapshots.release();
        }
        let latest = self.snapshots.replaced();
        if self.snapshots.stuck_at.take_if(|applied| *applied < latest).is_some() {
            self.last_applied = self.last_applied.max(latest);
            self.snapshots.must_load();
        }
        let known = self.snapshots.stuck_at.unwrap_or(self.commit_index);
        self.snapshots.save_incoming(known, self.origins.own(), step);
    }

    /// `snapshot` is durable: it may replace the entries before it.
    fn saved(&mut self, snapshot: Snapshot) {
        if snapshot.seq() > self.commit_index {
            self.install(&snapshot);
        }
        let seq = snapshot.seq();
        self.configurations.starts_at(seq, snapshot.head.configuration.clone());
        let older = self.snapshots.replace(snapshot);
        self.forget_entries();
        // With a single snapshot, only the whole log could replace it if it were damaged.
        if let Some(older) = older {
            // However few entries followed it: those before it may hold data that the state dropped long ago.
            self.log.forget_up_to(older.seq().min(self.last_applied));
            self.journal.release_before(older.seq().min(self.log.base()));
        }
    }

    /// Removes the entries from memory that the snapshot replaces, except some for followers that lag a little.
    pub(super) fn forget_entries(&mut self) {
        let up_to = self.snapshots.replaced().saturating_sub(self.tuning.entries_kept);
        self.log.forget_up_to(up_to.min(self.last_applied));
    }

    /// Called once after a snapshot was saved: appends a fresh copy of the record of term and vote, which must survive
    /// when old records are removed. Returns the first record of the journal that is still needed. It holds the last
    /// entry before those that are kept.
    pub(crate) fn renew_journal(&mut self, step: &Step) -> Option<LogIndex> {
        let first = self.journal.take_first_needed()?;
        // Messages that wait for the first copy of a record still wait for that one: it stays on disk until these
        // copies are synced.
        step.log.append(&self.vote_record());
        Some(first)
    }
}
