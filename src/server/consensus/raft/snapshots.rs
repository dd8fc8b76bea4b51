//! The snapshots of one server: the latest one, one that it receives, and one on its way to the disk.
//!
//! ```text
//!   make ─────────────────────────────────────▶ saving ── durable ──▶ latest
//!   receive ──▶ incoming ── whole, and released ──┘
//! ```
//!
//! What a snapshot does to the log is in `compaction`, `install` and `recovery`.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::Step;
use super::origin::Origin;
use crate::domain::checked::from_json;
use crate::domain::{Index, NodeId, Term};
use crate::protocol::content::raft::{Configuration, SnapshotHead};
use crate::server::consensus::{CheckState, MakeState, SNAPSHOT_INDEX_MAX};
use crate::storage::snapshot::{BYTES_MAX, Contents};
use crate::storage::{LogEvent, PackedBytes};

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
            .ok_or_else(|| "its state does not match its first line".into())
    }

    /// Whether the state has the length and checksum that the head gives.
    fn is_whole(&self) -> bool {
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
struct Saving {
    seq: Index,
    /// Set as soon as the snapshot is made, before it is saved.
    snapshot: Arc<OnceLock<Snapshot>>,
    /// Whether it was saved; `None` while that is unknown.
    saved: Option<bool>,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    latest: Option<Snapshot>,
    /// The leader's snapshot, as far as it was received, until it is installed.
    incoming: Option<Snapshot>,
    /// Whether the layer above has all else that the incoming one needs.
    is_released: bool,
    /// The last applied index, if the layer above cannot apply the next entry. Any later snapshot then helps.
    pub(super) stuck_at: Option<Index>,
    /// The last snapshot that was refused, and its sender.
    refused: Option<(NodeId, SnapshotHead)>,
    saving: Option<Saving>,
    /// When to save the leader's snapshot, after the disk was full.
    no_saving_before: Option<Instant>,
    /// Whether the layer above must load the latest one before it applies entries.
    load_due: bool,
    /// Whether the journal still lacks the record that the log begins after the latest one.
    marker_due: bool,
}

impl Snapshots {
    /// The latest durable one.
    pub(super) fn latest(&self) -> Option<&Snapshot> {
        self.latest.as_ref()
    }

    /// The last index that the latest one replaces; 0 without one.
    pub(super) fn replaced(&self) -> Index {
        self.latest().map_or(0, Snapshot::seq)
    }

    /// `snapshot` is the latest one now. Returns the one before.
    pub(super) fn replace(&mut self, snapshot: Snapshot) -> Option<Snapshot> {
        self.latest.replace(snapshot)
    }

    /// Whether none is being saved, or waits for the layer above.
    pub(super) fn is_idle(&self) -> bool {
        self.saving.is_none() && !self.load_due
    }

    pub(super) fn must_load(&mut self) {
        self.load_due = true;
    }

    pub(super) fn take_to_load(&mut self) -> Option<Snapshot> {
        if std::mem::take(&mut self.load_due) { self.latest.clone() } else { None }
    }

    pub(super) fn must_mark(&mut self) {
        self.marker_due = true;
    }

    pub(super) fn take_to_mark(&mut self) -> Option<SnapshotHead> {
        if std::mem::take(&mut self.marker_due) { Some(self.latest()?.head.clone()) } else { None }
    }

    /// Begins to make and save a snapshot, whose last entry has this index, term and configuration.
    pub(super) fn make(
        &mut self,
        (seq, last_included_term, configuration): (Index, Option<Term>, Configuration),
        make: MakeState,
        origin: Option<Origin>,
        step: &Step,
    ) {
        let snapshot = Arc::new(OnceLock::new());
        let made = snapshot.clone();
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
    }

    /// Takes the `data` at `offset` of a leader's snapshot. Returns how many bytes of it are here now.
    pub(super) fn receive(
        &mut self,
        from: &NodeId,
        head: SnapshotHead,
        (offset, data): (u64, &[u8]),
        check: CheckState,
    ) -> u64 {
        let (seq, total) = (head.last_included_index, head.total);
        let is_refused = self.refused.as_ref().is_some_and(|(by, of)| by == from && *of == head);
        if is_refused || seq > SNAPSHOT_INDEX_MAX {
            return 0;
        }
        if total > BYTES_MAX {
            log::error!(
                "{from} sends a snapshot of {total} bytes that is refused: the limit is {BYTES_MAX}"
            );
            self.refused = Some((from.clone(), head));
            return 0;
        }
        self.incoming.take_if(|incoming| incoming.head != head);
        self.is_released &= self.incoming.is_some();
        let incoming =
            self.incoming.get_or_insert_with(|| Snapshot { head, state: Arc::default() });
        let here = incoming.state.len() as u64;
        if here >= total && total > 0 {
            return total;
        }
        if offset == here {
            Arc::make_mut(&mut incoming.state).push(data);
        }
        let here = incoming.state.len() as u64;
        if here < total {
            return here;
        }
        if !incoming.is_whole() {
            log::warn!("the leader's snapshot of entry {seq} arrived damaged: asking for it again");
            self.incoming = None;
            return 0;
        }
        if let Err(fault) = check(&incoming.state, seq) {
            log::error!("{from} sent a snapshot of entry {seq} that is refused: {fault}");
            self.refused = self.incoming.take().map(|incoming| (from.clone(), incoming.head));
            return 0;
        }
        total
    }

    /// The leader's snapshot, if it is complete and not [released](Self::release) yet.
    pub(super) fn held(&self) -> Option<&Snapshot> {
        self.incoming.as_ref().filter(|incoming| !self.is_released && incoming.is_whole())
    }

    pub(super) fn release(&mut self) {
        self.is_released = true;
    }

    /// Saves the leader's snapshot once it is released and no other one is being saved. It replaces the log once it is
    /// durable. It is unnecessary if the entries are `known` up to its index.
    pub(super) fn save_incoming(&mut self, known: Index, origin: Option<Origin>, step: &Step) {
        self.incoming.take_if(|incoming| incoming.seq() <= known);
        if self.saving.is_some() || self.no_saving_before.is_some_and(|at| step.now < at) {
            return;
        }
        if let Some(snapshot) = self.incoming.as_ref().filter(|_| self.is_released).cloned() {
            step.log.save_snapshot(snapshot.seq(), snapshot.contents(origin));
            let seq = snapshot.seq();
            let snapshot = Arc::new(OnceLock::from(snapshot));
            self.saving = Some(Saving { seq, snapshot, saved: None });
        }
    }

    /// Notes whether a snapshot was saved.
    pub(super) fn on_log_event(&mut self, event: &LogEvent) {
        let (seq, saved) = match event {
            LogEvent::SnapshotSaved(seq) => (*seq, true),
            LogEvent::SnapshotNotSaved { seq, .. } => (*seq, false),
            _ => return,
        };
        if let Some(saving) = self.saving.as_mut().filter(|saving| saving.seq == seq) {
            saving.saved = Some(saved);
        }
    }

    /// The snapshot that has become durable since the last call.
    pub(super) fn take_saved(&mut self, now: Instant) -> Option<Snapshot> {
        let saving = self.saving.take_if(|saving| saving.saved.is_some())?;
        let saved = saving.snapshot.get().filter(|_| saving.saved == Some(true));
        if saved.is_none() {
            // The layer above asks again for one of our own.
            self.no_saving_before = Some(now + SAVE_AGAIN);
        }
        saved.cloned()
    }
}
