//! Which blocks the disk must have: those of the state, of the last two snapshots, and of a snapshot that the leader sends.
//!
//! All others are removed whenever a snapshot has been saved. So a deleted text leaves the store together with the last snapshot that had it.
//!
//! A start, each snapshot and a read that fails check which blocks are missing. After a start all are read, a few at a time, and again
//! each day: a disk may damage what nobody reads, and the other servers must still have it when that is noticed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::{Keeper, Purpose, Step};
use crate::domain::Index;
use crate::server::chat_state::ReplicatedStorage;
use crate::storage::history::{BlockId, BlockIds, Job, union};

/// The pause between two rounds of reading all blocks.
const CHECK_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// So many blocks are read at a tick: ten million messages take some ten minutes.
const CHECKED_MAX: usize = 4;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Keeping {
    /// The blocks that snapshots name, by their index: the last two, and those that are being saved.
    named: BTreeMap<Index, Vec<BlockIds>>,
    /// The index of the latest snapshot on the disk.
    latest: Index,
    /// The leader's snapshot that waits for its blocks: its index and checksum, and those.
    incoming: Option<((Index, u32), BlockIds)>,
    /// The number of checks that the store has not answered.
    checks: usize,
    /// Whether the store may have blocks that are not needed any more.
    pub(super) must_remove: bool,
    /// The blocks that this round has not read yet, and when the next round begins.
    unread: Vec<BlockId>,
    read_at: Option<Instant>,
}

impl Keeper<'_> {
    /// The lists of the blocks that must be kept, `with_unsaved` ones or without.
    fn kept_blocks(&self, with_unsaved: bool) -> Vec<BlockIds> {
        let Keeping { named, incoming, .. } = &self.blocks.keeping;
        let lists = named.values().flatten().chain(incoming.iter().map(|(_, ids)| ids)).cloned();
        lists.chain([self.storage.messages.block_ids(with_unsaved)]).collect()
    }

    /// Makes new snapshots while a missing block is named only by old ones. No other server may have it any more, and a follower could never
    /// complete such a snapshot.
    pub(in super::super) fn outlive_broken_snapshots(&mut self) {
        if self.blocks.fetching.count_missing() > 0 {
            let incoming = self.blocks.keeping.incoming.iter().map(|(_, ids)| ids.clone());
            let needed: Vec<BlockIds> =
                incoming.chain([self.storage.messages.block_ids(true)]).collect();
            if self.blocks.fetching.lacks_others(&union(&needed)) {
                self.upkeep.must_compact();
            }
        }
    }

    /// The store has all blocks again. If it had lost some, the older snapshot may name others, which this incarnation does not know. The
    /// next snapshot removes it, so that the folder can be verified and backed up.
    pub(super) fn note_whole(&mut self) {
        if self.blocks.keeping.incoming.is_none() {
            self.upkeep.must_compact();
        }
    }

    /// A snapshot of the present state is being made.
    pub(in super::super) fn name_blocks(&mut self) {
        let named = self.blocks.keeping.named.entry(self.storage.applied()).or_default();
        named.push(self.storage.messages.block_ids(false));
    }

    /// The state is that of the snapshot that a start has found.
    pub(in super::super) fn recover_blocks(&mut self, step: &Step) {
        self.name_blocks();
        self.blocks.keeping.latest = self.storage.applied();
        self.check_blocks(self.storage.messages.block_ids(false), step);
    }

    /// The snapshot of the entry `seq` is on the disk, and all but the one before it are removed.
    pub(in super::super) fn note_snapshot_saved(&mut self, seq: Index) {
        let keeping = &mut self.blocks.keeping;
        if seq > keeping.latest {
            let older = std::mem::replace(&mut keeping.latest, seq);
            keeping.named.retain(|named, _| *named == older || *named >= seq);
            keeping.must_remove = true;
        }
    }

    pub(super) fn remove_others(&mut self, step: &Step) {
        if std::mem::take(&mut self.blocks.keeping.must_remove) {
            self.blocks.submit(Job::KeepOnly(self.kept_blocks(true)), step);
            self.drop_unneeded();
            self.check_blocks(self.storage.messages.block_ids(false), step);
        }
    }

    /// A read has not found the blocks `ids`. If that is news, the store may have lost others with them.
    pub(super) fn note_unreadable(&mut self, ids: Vec<BlockId>, step: &Step) {
        let was_whole = self.blocks.fetching.count_missing() == 0;
        self.note_missing(ids);
        if was_whole && self.blocks.fetching.count_missing() > 0 {
            self.check_blocks(self.storage.messages.block_ids(false), step);
        }
    }

    /// Stops fetching the blocks that are not kept any more.
    fn drop_unneeded(&mut self) {
        if self.blocks.fetching.count_missing() > 0 {
            self.blocks.fetching.keep_only(&union(&self.kept_blocks(false)));
        }
    }

    fn check_blocks(&mut self, ids: BlockIds, step: &Step) {
        if !ids.is_empty() {
            self.blocks.keeping.checks += 1;
            self.blocks.submit(Job::Check(vec![ids]), step);
        }
    }

    pub(super) fn note_checked(&mut self, missing: Vec<BlockId>) {
        self.blocks.keeping.checks -= 1;
        self.note_missing(missing);
    }

    /// The store has not found the blocks `ids`. Fetches those that it should have.
    fn note_missing(&mut self, mut ids: Vec<BlockId>) {
        if !ids.is_empty() {
            let kept = union(&self.kept_blocks(false));
            ids.retain(|id| kept.binary_search(id).is_ok());
            self.blocks.fetching.note_missing(ids);
        }
    }

    /// Lets the log save the leader's snapshot once the store has all blocks that it names. Until then this server does not have the
    /// entries that it replaces, and does not say so.
    pub(super) fn complete_snapshot(&mut self, step: &Step) {
        let applied = self.storage.applied();
        self.blocks.keeping.incoming.take_if(|((seq, _), _)| *seq <= applied);
        let Some(snapshot) = self.log.held_snapshot() else { return };
        let key = (snapshot.seq(), snapshot.state().crc());
        if self.blocks.keeping.incoming.as_ref().is_none_or(|(known, _)| *known != key) {
            let ids = ReplicatedStorage::blocks_named_by(snapshot.state());
            self.blocks.keeping.incoming = Some((key, ids.clone()));
            self.drop_unneeded();
            self.check_blocks(ids, step);
        }
        let super::Blocks { keeping, fetching, .. } = &mut *self.blocks;
        let is_whole = keeping.checks == 0;
        if let Some(((seq, _), ids)) =
            keeping.incoming.take_if(|it| is_whole && !fetching.lacks_any(&it.1))
        {
            keeping.named.entry(seq).or_default().push(ids);
            self.log.release_snapshot();
        }
    }

    /// Reads the next blocks of this day's round. After an error of the system it also tries the missing ones again.
    pub(in super::super) fn read_next_blocks(&mut self, step: &Step) {
        let is_idle = self.blocks.pending == 0;
        if is_idle
            && self.blocks.fetching.count_missing() > 0
            && self.blocks.store(step).has_failed()
        {
            let ids = self.blocks.fetching.next_to_read_again();
            self.blocks.read(ids, super::READ_BYTES, Purpose::Again, step);
        }
        let keeping = &self.blocks.keeping;
        if keeping.unread.is_empty() && keeping.read_at.is_none_or(|at| step.now >= at) {
            let unread = union(&self.kept_blocks(false));
            // A snapshot may not be loaded yet.
            let pause = if unread.is_empty() { super::WRITE_AFTER } else { CHECK_INTERVAL };
            (self.blocks.keeping.unread, self.blocks.keeping.read_at) =
                (unread, Some(step.now + pause));
        }
        let unread = &mut self.blocks.keeping.unread;
        if !unread.is_empty() && is_idle {
            let ids = unread.split_off(unread.len().saturating_sub(CHECKED_MAX));
            self.blocks.read(ids, usize::MAX, Purpose::Check, step);
        }
    }
}
