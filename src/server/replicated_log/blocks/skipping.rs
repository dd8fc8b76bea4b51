//! The way on for a server whose next entry needs a lost block that the others have replaced and removed long ago.
//!
//! It can never apply that entry. So it asks one of them for its snapshot, which is past it, and saves and loads that like the leader's. Its
//! log and its vote stay.

use std::time::{Duration, Instant};

use super::fetching::{Transfer, send};
use super::{Core, Keeper, Step};
use crate::domain::NodeId;
use crate::protocol::content::raft::{HexBytes, SnapshotHead};

/// The pause after the last chunk before a snapshot is asked for again.
const ASK_AGAIN: Duration = Duration::from_secs(2);

/// When a chunk was asked for or taken last.
#[derive(Debug, Default)]
pub(super) struct Skipping(Option<Instant>);

impl Keeper<'_> {
    /// Tells the log whether the next entry waits for a block that this server lacks.
    pub(super) fn note_stuck(&mut self) {
        let is_stuck = self.blocks.awaited.is_some_and(|id| self.blocks.fetching.lacks_any(&[id]));
        self.log.set_stuck(is_stuck.then_some(self.storage.applied()));
    }

    /// `peer` has replaced the block that the next entry waits for.
    pub(super) fn ask_for_snapshot(&mut self, core: &Core, peer: &NodeId, step: &Step) {
        if self.blocks.skipping.0.is_none_or(|at| step.now >= at + ASK_AGAIN) {
            self.blocks.skipping.0 = Some(step.now);
            send(core, peer, Transfer::WantSnapshot(0), step);
        }
    }

    pub(super) fn give_chunk(&self, core: &Core, peer: &NodeId, offset: u64, step: &Step) {
        if let Some((head, data)) = self.log.chunk_of_snapshot(offset) {
            send(core, peer, Transfer::Snapshot(head, offset, HexBytes(data)), step);
        }
    }

    pub(super) fn take_chunk(
        &mut self,
        core: &Core,
        peer: &NodeId,
        chunk: (SnapshotHead, u64, HexBytes),
        step: &Step,
    ) {
        let (head, offset, HexBytes(data)) = chunk;
        let total = head.total;
        let here = self.log.take_chunk_when_stuck(peer, head, (offset, &data));
        if let Some(here) = here.filter(|here| *here != offset && *here < total) {
            self.blocks.skipping.0 = Some(step.now);
            send(core, peer, Transfer::WantSnapshot(here), step);
        }
    }
}
