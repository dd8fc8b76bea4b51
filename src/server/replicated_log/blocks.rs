//! The way of the [history's blocks](crate::server::chat_state::messages) between the state and the [store](crate::storage::history).
//!
//! ```text
//!   applied ─▶ a tail is cut ─▶ unsaved ── Write ──▶ saved: only its numbers stay in memory, and snapshots only name it
//!   request ─▶ Miss ── Read ──▶ cache ─▶ the request, the replay or the entry goes on
//!                        └─ missing or damaged ─▶ fetched from another server ── Write ──▶ …
//!   snapshot saved ── KeepOnly ──▶ the blocks that neither the state nor the last two snapshots name leave the disk
//! ```
//!
//! Promise: a snapshot names only blocks that are durable, and contains the others. So a store that is slow or full loses nothing. It costs
//! memory, until `--history-memory-max` refuses messages.
//!
//! | part | what it does |
//! |---|---|
//! | `keeping` | which blocks the disk must have, and the daily check that it has them |
//! | `fetching` | gets blocks from other servers, and gives them |
//! | `skipping` | gets a snapshot if no server has a block any more |

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use super::upkeep::Upkeep;
use super::{LogEngine, LogReplica, ReplicatedStorage};
use crate::domain::NodeId;
use crate::network::ConnId;
use crate::protocol::{Refusal, Wait};
use crate::server::chat_state::messages::{BLOCKS_LEAST, Cache};
use crate::server::chat_state::store::{Count, MessageStore};
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::{Core, Incoming};
use crate::server::step::Step;
use crate::storage::history::{Block, BlockId, BlockStore, Done, Job, MemoryStore};

mod fetching;
mod keeping;
mod skipping;

/// The size of one transaction, in bytes. The sync of a larger one would delay that of the log.
const WRITTEN_BYTES: u64 = 1 << 20;
/// How long fewer bytes wait. Meanwhile the log has them, and a block that changes again is written only once.
const WRITE_AFTER: Duration = Duration::from_secs(1);
/// The pause after the store has failed.
const RETRY_AFTER: Duration = Duration::from_secs(2);
/// The size of one read for the cache, in bytes. It is decompressed under the node's lock.
const READ_BYTES: usize = 512 << 10;

/// What the engine has asked of the store.
#[derive(Debug, Default)]
pub(super) struct Blocks {
    /// Takes the blocks of other servers if the log has no store.
    stand_in: MemoryStore,
    /// The number of jobs without an answer.
    pending: usize,
    /// Why each of the pending reads was asked for.
    reads: VecDeque<Purpose>,
    /// The blocks that were missed, and are not being read yet.
    wanted: BTreeSet<BlockId>,
    /// The connections whose request waits for a block.
    waiting: BTreeSet<ConnId>,
    /// How often the present request of each of them has missed a block.
    misses: BTreeMap<ConnId, usize>,
    /// The block that the next committed entry waits for.
    pub(super) awaited: Option<BlockId>,
    is_writing: bool,
    /// When to write next, however few blocks wait.
    write_at: Option<Instant>,
    /// Why the store has failed the last time, and when to try again.
    fault: Option<(String, Instant)>,
    keeping: keeping::Keeping,
    fetching: fetching::Fetching,
    skipping: skipping::Skipping,
}

/// Why blocks are read.
#[derive(Debug, PartialEq, Eq)]
enum Purpose {
    Cache,
    /// To see that they are sound.
    Check,
    /// They count as missing, perhaps only because the system has failed to read them.
    Again,
    /// Another server has asked for them.
    Peer(NodeId, fetching::Asked),
}

impl Blocks {
    fn store<'a>(&'a self, step: &Step<'a>) -> &'a dyn BlockStore {
        step.log.history().unwrap_or(&self.stand_in)
    }

    fn submit(&mut self, job: Job, step: &Step) {
        self.pending += 1;
        self.store(step).submit(job);
    }

    fn read(&mut self, ids: Vec<BlockId>, bytes_max: usize, purpose: Purpose, step: &Step) {
        self.reads.push_back(purpose);
        self.submit(Job::Read(ids, bytes_max), step);
    }

    /// Whether the store may be changed, because it has not failed just now.
    fn may_change(&self, now: Instant) -> bool {
        self.fault.as_ref().is_none_or(|(_, retry_at)| now >= *retry_at)
    }

    /// Notes whether a change of the store has worked.
    fn note_change(&mut self, fault: Option<String>, now: Instant) {
        match (&self.fault, &fault) {
            (None, Some(reason)) => log::error!(
                "cannot change the store of the history: {reason}; new messages stay in the log and in memory; check the disk"
            ),
            (Some(_), None) => log::info!("the store of the history can be changed again"),
            _ => {}
        }
        self.fault = fault.map(|reason| (reason, now + RETRY_AFTER));
    }

    /// Makes `request` wait until blocks have been read. It is then handled again.
    pub(super) fn wait(&mut self, request: Incoming) -> Refusal {
        self.wait_on(request.conn)
    }

    /// The same for the request `message_id` of `conn`.
    pub(super) fn wait_on(&mut self, conn: ConnId) -> Refusal {
        self.waiting.insert(conn);
        let reason = "old messages cannot be read from this server's disk now";
        Refusal::not_ready(reason).after(Wait::Answer(WAIT_MAX))
    }

    /// Notes whether the request of `conn` has just missed a block, and returns that. The `cache` is stretched while a request misses many.
    pub(super) fn count_miss(&mut self, conn: ConnId, is_refused: bool, cache: &Cache) -> bool {
        let has_missed = is_refused && self.waiting.contains(&conn);
        let count = if has_missed {
            *self.misses.entry(conn).and_modify(|count| *count += 1).or_insert(1)
        } else {
            self.misses.remove(&conn).unwrap_or(0)
        };
        if count >= BLOCKS_LEAST {
            cache.stretch(self.misses.values().any(|count| *count >= BLOCKS_LEAST));
        }
        has_missed
    }

    /// Says so if the next entry waits for a block that this server lacks.
    pub(super) fn waits_for_block(&self) -> Option<String> {
        let id = self.awaited.filter(|id| self.fetching.lacks_any(&[*id]))?;
        Some(format!(
            "the next entry changes old messages whose block {id} is missing or damaged; start another server that has it, or \
             restore a backup; a server without others goes on without these messages with --repair"
        ))
    }

    /// `conn` has ended.
    pub(super) fn forget(&mut self, conn: ConnId, cache: &Cache) {
        self.count_miss(conn, false, cache);
        self.waiting.remove(&conn);
    }

    /// Whether the stand-in has an answer, for which no thread makes a step.
    pub(super) fn is_due(&self) -> bool {
        self.pending > 0 && self.stand_in.has_done()
    }
}

/// Moves the blocks. It borrows the few parts of the engine that this needs.
pub(super) struct Keeper<'a> {
    blocks: &'a mut Blocks,
    storage: &'a mut ReplicatedStorage,
    log: &'a mut LogReplica,
    upkeep: &'a mut Upkeep,
}

impl LogEngine {
    pub(super) fn keeper(&mut self) -> Keeper<'_> {
        let Self { blocks, storage, log, upkeep, .. } = self;
        Keeper { blocks, storage, log, upkeep }
    }

    /// The number of blocks of the history that this server lacks, and tries to fetch.
    pub fn count_missing_blocks(&self) -> usize {
        self.blocks.fetching.count_missing()
    }

    /// See [`ServerNode::tune_history`](crate::server::ServerNode::tune_history).
    pub(in crate::server) fn tune_history(&mut self, block_bytes: usize, cache_bytes: usize) {
        self.pipeline.appender.block_bytes = Some(block_bytes);
        self.upkeep.parker.cache_bytes = Some(cache_bytes);
        self.storage.messages.cache().set_bytes_max(cache_bytes);
    }
}

impl Keeper<'_> {
    /// Lets those that may wait read the store themselves.
    pub(super) fn attach_store(&self, step: &Step) {
        self.storage.messages.cache().set_source(self.blocks.store(step).source());
    }

    /// Handles the answers of the store.
    pub(super) fn hear_store(&mut self, core: &Core, step: &Step) {
        while self.blocks.pending > 0
            && let Some(done) = self.blocks.store(step).take_done()
        {
            self.blocks.pending -= 1;
            match done {
                Done::Read(found) => self.take_read(core, found, step),
                Done::Written(written) => {
                    self.blocks.is_writing = false;
                    self.blocks.note_change(written.as_ref().err().cloned(), step.now);
                    if let Ok(blocks) = written {
                        self.storage.messages.note_saved(&blocks);
                        if self.blocks.fetching.note_saved(&blocks) {
                            self.note_whole();
                        }
                    }
                }
                Done::Checked(missing) => self.note_checked(missing),
                Done::Removed(removed) => {
                    self.blocks.keeping.must_remove |= removed.is_err();
                    self.blocks.note_change(removed.err(), step.now);
                }
            }
        }
        self.complete_snapshot(step);
    }

    fn take_read(&mut self, core: &Core, found: Vec<(BlockId, Option<Block>)>, step: &Step) {
        let purpose = self.blocks.reads.pop_front();
        if purpose != Some(Purpose::Again) {
            let missing = found.iter().filter(|(_, block)| block.is_none());
            self.note_unreadable(missing.map(|(id, _)| *id).collect(), step);
        }
        match purpose {
            Some(Purpose::Again) => {
                let read: Vec<Block> = found.into_iter().filter_map(|(_, block)| block).collect();
                self.blocks.fetching.note_saved(&read);
                self.take_wanted(read.into_iter(), step);
            }
            Some(Purpose::Cache) => {
                let (read, missing): (Vec<_>, Vec<_>) =
                    found.into_iter().partition(|it| it.1.is_some());
                for (id, _) in missing {
                    self.blocks.wanted.remove(&id);
                    self.blocks.fetching.hurry(id);
                }
                self.take_wanted(read.into_iter().filter_map(|(_, block)| block), step);
            }
            Some(Purpose::Peer(peer, asked)) => self.give_blocks(core, (&peer, asked), found, step),
            Some(Purpose::Check) | None => {}
        }
    }

    /// Puts `blocks` into the cache, and resumes the requests that wait.
    fn take_wanted(&mut self, blocks: impl Iterator<Item = Block>, step: &Step) {
        for block in blocks {
            self.blocks.wanted.remove(&block.id());
            self.storage.messages.cache().put(&block);
            std::mem::take(&mut self.blocks.waiting).into_iter().for_each(|it| step.cm.resume(it));
        }
    }

    /// Gives the store its next jobs.
    pub(super) fn ask_store(&mut self, core: &Core, step: &Step) {
        let blocks = &mut *self.blocks;
        for id in self.storage.messages.cache().take_wanted() {
            if !blocks.fetching.hurry(id) {
                blocks.wanted.insert(id);
            }
        }
        if !blocks.wanted.is_empty() && !blocks.reads.contains(&Purpose::Cache) {
            blocks.read(blocks.wanted.iter().copied().collect(), READ_BYTES, Purpose::Cache, step);
        }
        if blocks.may_change(step.now) {
            self.write_blocks(step);
            self.remove_others(step);
        }
        self.fetch_blocks(core, step);
        self.note_stuck();
    }

    /// Writes the blocks that were fetched, or else the next unsaved ones if they are due.
    fn write_blocks(&mut self, step: &Step) {
        let (blocks, unsaved) =
            (&mut *self.blocks, self.storage.messages.history().count(Count::UnsavedBytes));
        if blocks.is_writing {
            return;
        }
        let is_due = unsaved > 0
            && step.log.history().is_some()
            && (step.now >= *blocks.write_at.get_or_insert(step.now + WRITE_AFTER)
                || unsaved >= WRITTEN_BYTES);
        let own = is_due.then(|| self.storage.messages.unsaved()).into_iter().flatten();
        let mut bytes = 0;
        let fits = |block: &&Block| {
            let next = bytes + block.packed().len() as u64;
            std::mem::replace(&mut bytes, next) < WRITTEN_BYTES
        };
        let batch: Vec<Block> =
            blocks.fetching.received().chain(own).take_while(fits).cloned().collect();
        if !batch.is_empty() {
            (blocks.is_writing, blocks.write_at) = (true, None);
            blocks.submit(Job::Write(batch), step);
        }
    }
}
