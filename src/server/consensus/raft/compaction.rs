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

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Origin, RaftNode, Step};
use crate::domain::checked::from_json;
use crate::domain::raft_content::SnapshotHead;
use crate::domain::{Index, Term};
use crate::server::consensus::MakeState;
use crate::storage::snapshot::Contents;
use crate::storage::{LogEvent, LogIndex, PackedBytes};

/// How long a follower waits before it retries to save a snapshot for which the disk had no room.
const SAVE_AGAIN: Duration = Duration::from_secs(5);

/// A snapshot: the state that replaces the log up to an index.
#[derive(Clone, Debug, PartialEq)]
pub struct Snapshot {
    pub(super) head: SnapshotHead,
    pub(super) state: Arc<PackedBytes>,
}

/// The first line of a saved snapshot.
#[derive(Serialize, Deserialize)]
struct SavedHead {
    #[serde(flatten)]
    head: SnapshotHead,
    /// The cluster of the server that saved it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<Origin>,
}

impl Snapshot {
    /// Reads a saved snapshot, and its cluster. The error says what is wrong with it.
    pub(super) fn read(saved: &Contents) -> Result<(Self, Option<Origin>), String> {
        let SavedHead { head, origin } =
            from_json(&saved.head).map_err(|error| error.to_string())?;
        let snapshot = Self { head, state: saved.state.clone() };
        let is_whole = snapshot.is_whole();
        is_whole
            .then_some((snapshot, origin))
            .ok_or_else(|| "its state is not the one that its first line tells of".into())
    }

    /// Whether the state has the length and checksum that the head gives.
    pub(super) fn is_whole(&self) -> bool {
        self.state.len() as u64 == self.head.total && self.state.crc() == self.head.checksum
    }

    /// The index of the last entry that it replaces.
    pub fn seq(&self) -> Index {
        self.head.last_included_index
    }

    /// The term of that entry.
    pub fn term(&self) -> Option<&Term> {
        self.head.last_included_term.as_ref()
    }

    /// The state after that entry, as the layer above serialized it.
    pub fn state(&self) -> &Arc<PackedBytes> {
        &self.state
    }

    /// The snapshot as a server of the cluster `origin` saves it.
    fn contents(&self, origin: Option<Origin>) -> Contents {
        let head = SavedHead { head: self.head.clone(), origin };
        let head = serde_json::to_vec(&head).expect("a head serialises");
        Contents { head, state: self.state.clone() }
    }
}

/// A snapshot that is being saved.
#[derive(Debug)]
pub(super) struct Saving {
    seq: Index,
    /// Set as soon as the snapshot is made, before it is saved.
    snapshot: Arc<OnceLock<Snapshot>>,
    /// Whether it was saved; `None` while that is unknown.
    saved: Option<bool>,
}

impl RaftNode {
    /// Whether [`compact`](Self::compact) can begin: no snapshot is being saved, or waits for the layer above.
    pub fn may_compact(&self) -> bool {
        self.saving.is_none() && !self.snapshot_due
    }

    /// Begins to replace the log up to `seq` by a snapshot. `make` serializes the state after the entry at `seq`, later
    /// and on another thread. Returns false, and does nothing, if that entry was not applied yet
    /// ([`take_committed`](RaftNode::take_committed)), if a snapshot already replaces
    /// it, or if another one is being saved.
    pub fn compact(&mut self, seq: Index, make: MakeState, step: &Step) -> bool {
        let replaced = self.snapshot.as_ref().map_or(0, Snapshot::seq);
        if seq > self.last_applied || seq <= replaced || !self.may_compact() {
            return false;
        }
        let Some(last_included_term) = self.log.term_at(seq).map(Option::<&Term>::cloned) else {
            return false;
        };
        let configuration = self.configurations.at(seq).clone();
        let snapshot = Arc::new(OnceLock::new());
        let (made, origin) = (snapshot.clone(), self.origin);
        let make = move || {
            let state = make();
            let head = SnapshotHead {
                last_included_index: seq,
                last_included_term,
                configuration,
                total: state.len() as u64,
                checksum: state.crc(),
            };
            made.get_or_init(|| Snapshot { head, state: state.into() }).contents(origin)
        };
        step.log.make_snapshot(seq, Box::new(make));
        self.saving = Some(Saving { seq, snapshot, saved: None });
        true
    }

    /// Saves the leader's snapshot once it is complete and no other one is being saved. It replaces the log once it is
    /// durable. Entries that arrive before that may make it unnecessary.
    fn save_incoming(&mut self, step: &Step) {
        self.incoming.take_if(|incoming| incoming.seq() <= self.commit_index);
        if self.saving.is_some() || self.no_saving_before.is_some_and(|at| step.now < at) {
            return;
        }
        if let Some(snapshot) = self.incoming.as_ref().filter(|it| it.is_whole()).cloned() {
            step.log.save_snapshot(snapshot.seq(), snapshot.contents(self.origin));
            let seq = snapshot.seq();
            let snapshot = Arc::new(OnceLock::from(snapshot));
            self.saving = Some(Saving { seq, snapshot, saved: None });
        }
    }

    /// The snapshot that the layer above must load before it applies more entries: after a start from a snapshot, and
    /// after the leader's was installed.
    pub fn take_snapshot(&mut self) -> Option<Snapshot> {
        if std::mem::take(&mut self.snapshot_due) { self.snapshot.clone() } else { None }
    }

    /// Notes whether a snapshot was saved. The next [`settle`](RaftNode::settle) acts
    /// on it.
    pub fn on_log_event(&mut self, event: &LogEvent) {
        let (seq, saved) = match event {
            LogEvent::SnapshotSaved(seq) => (*seq, true),
            LogEvent::SnapshotNotSaved { seq, .. } => (*seq, false),
            _ => return,
        };
        if let Some(saving) = self.saving.as_mut().filter(|saving| saving.seq == seq) {
            saving.saved = Some(saved);
        }
    }

    /// Acts on the result of saving a snapshot.
    pub(super) fn finish_saving(&mut self, step: &Step) {
        if let Some(saving) = self.saving.take_if(|saving| saving.saved.is_some()) {
            match saving.snapshot.get().cloned() {
                Some(snapshot) if saving.saved == Some(true) => self.saved(snapshot),
                // The layer above asks again for one of our own.
                _ => self.no_saving_before = Some(step.now + SAVE_AGAIN),
            }
        }
        self.save_incoming(step);
    }

    /// `snapshot` is durable: it may replace the entries before it.
    fn saved(&mut self, snapshot: Snapshot) {
        if snapshot.seq() > self.commit_index {
            self.install(&snapshot);
        }
        let seq = snapshot.seq();
        self.configurations.starts_at(seq, snapshot.head.configuration.clone());
        let older = self.snapshot.replace(snapshot);
        self.forget_entries();
        // With a single snapshot, only the whole log could replace it if it were damaged.
        if let Some(older) = older {
            // However few entries followed it: those before it may hold data that the state dropped long ago.
            self.log.forget_up_to(older.seq().min(self.last_applied));
            let first = older.seq().min(self.log.base());
            self.forgettable = self.journal.records.record_of(first);
            self.journal.records.forget_up_to(first.saturating_sub(1));
        }
    }

    /// Removes the entries from memory that the snapshot replaces, except some for followers that lag a little.
    pub(super) fn forget_entries(&mut self) {
        let replaced = self.snapshot.as_ref().map_or(0, Snapshot::seq);
        let up_to = replaced.saturating_sub(self.entries_kept).min(self.last_applied);
        self.log.forget_up_to(up_to);
    }

    /// Called once after a snapshot was saved: appends a fresh copy of the record of term and vote, which must survive
    /// when old records are removed. Returns the first record of the journal that is still needed. It holds the last
    /// entry before those that are kept.
    pub fn renew_journal(&mut self, step: &Step) -> Option<LogIndex> {
        let first = self.forgettable.take()?;
        // Messages that wait for the first copy of a record still wait for that one: it stays on disk until these
        // copies are synced.
        step.log.append(&self.vote_record());
        Some(first)
    }
}
