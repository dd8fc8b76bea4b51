//! Gets missing blocks from the other servers: those of the leader's snapshot, and those that this disk has lost.
//!
//! ```text
//!   n3 ── SYNC want 5f1c… 88a1… 07be… ──▶ n1
//!      ◀─ SYNC 5f1c…: bytes, 88a1…: missing here, 07be…: the first 200 kB of 900 ──     n3 asks another server for 88a1…
//! ```
//!
//! Any server may answer, because the hash proves a block. One request is under way at a time, so heartbeats wait for one answer at most.
//! What is saved stays saved, so a transfer resumes after a restart, and a follower that lags fetches only the new blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::{Core, Keeper, Purpose, Step};
use crate::domain::NodeId;
use crate::protocol::PeerMessage;
use crate::protocol::content::raft::HexBytes;
pub(crate) use crate::protocol::peer::contents::{Asked, Piece, Transfer};
use crate::storage::history::{BLOCK_BYTES_MAX, Block, BlockId};

/// The most blocks in a request.
const ASKED_MAX: usize = 16;
/// The most bytes of blocks in an answer: half a megabyte in hex digits, like a chunk of a snapshot.
const ANSWER_BYTES: usize = 256 << 10;
/// No more is asked for while so many bytes wait for the store.
const RECEIVED_BYTES_MAX: usize = 4 << 20;
/// The most requests of other servers that wait for the store. Others are dropped, and repeated.
const SERVED_MAX: usize = 16;
/// How long to wait for an answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);
/// The pause after an answer without a block.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Fetching {
    /// The blocks that the store should have, and has not.
    missing: BTreeSet<BlockId>,
    /// Those of them that a reader waits for.
    urgent: BTreeSet<BlockId>,
    /// Those of them that have arrived.
    received: BTreeMap<BlockId, Block>,
    /// The beginning of a long one.
    partial: Option<(BlockId, Vec<u8>)>,
    /// The next request begins after this block, so that one that nobody has delays no others.
    last: BlockId,
    /// The same for the next read of the own store.
    last_read: BlockId,
    /// The server that is asked, as long as it has what is asked for.
    peer: Option<NodeId>,
    /// When to ask next, and whether an answer is missing then.
    ask_at: Option<(Instant, bool)>,
    /// Counts the changes of `peer`, to choose the next one.
    turns: u64,
}

impl Fetching {
    /// The number of blocks that the store lacks.
    pub(super) fn count_missing(&self) -> usize {
        self.missing.len()
    }

    /// Whether the store lacks one of `ids`.
    pub(super) fn lacks_any(&self, ids: &[BlockId]) -> bool {
        !self.missing.is_empty() && ids.iter().any(|id| self.missing.contains(id))
    }

    /// Whether the store lacks a block besides `ids`, which are in ascending order.
    pub(super) fn lacks_others(&self, ids: &[BlockId]) -> bool {
        self.missing.iter().any(|id| ids.binary_search(id).is_err())
    }

    pub(super) fn note_missing(&mut self, ids: Vec<BlockId>) {
        if self.missing.is_empty() && !ids.is_empty() {
            log::warn!(
                "lacks {} blocks of the history: fetching them from other servers; if none has them, restore a backup, or \
                 start a server that has no others with --repair to go on without their messages",
                ids.len()
            );
        }
        self.missing.extend(ids);
    }

    /// A reader waits for the block `id`. Returns whether it has to be fetched.
    pub(super) fn hurry(&mut self, id: BlockId) -> bool {
        let is_missing = self.missing.contains(&id);
        self.urgent.extend(is_missing.then_some(id));
        is_missing
    }

    /// The blocks that have arrived, and wait for the store.
    pub(super) fn received(&self) -> impl Iterator<Item = &Block> {
        self.received.values()
    }

    /// The store has `blocks` now. Returns whether they were the last ones that it lacked.
    pub(super) fn note_saved(&mut self, blocks: &[Block]) -> bool {
        let lacked = !self.missing.is_empty();
        for id in blocks.iter().map(Block::id) {
            self.missing.remove(&id);
            self.urgent.remove(&id);
            self.received.remove(&id);
        }
        if lacked && self.missing.is_empty() {
            log::info!("has all blocks of the history");
        }
        lacked && self.missing.is_empty()
    }

    /// Gives up all blocks but `kept`, which are in ascending order.
    pub(super) fn keep_only(&mut self, kept: &[BlockId]) {
        self.missing.retain(|id| kept.binary_search(id).is_ok());
        self.urgent.retain(|id| self.missing.contains(id));
        self.received.retain(|id, _| self.missing.contains(id));
    }

    /// All missing blocks, beginning after `last`.
    fn missing_after(&self, last: BlockId) -> impl Iterator<Item = &BlockId> {
        let later = self.missing.range(last..).filter(move |id| **id != last);
        later.chain(self.missing.range(..=last))
    }

    /// The next missing blocks to look for in the own store, first those that a reader waits for.
    pub(super) fn next_to_read_again(&mut self) -> Vec<BlockId> {
        let others = self.missing_after(self.last_read).filter(|id| !self.urgent.contains(id));
        let ids: Vec<BlockId> =
            self.urgent.iter().take(ASKED_MAX / 2).chain(others).take(ASKED_MAX).copied().collect();
        self.last_read = ids.last().copied().unwrap_or_default();
        ids
    }

    /// The blocks of the next request, and how much of the first one is here.
    fn next_ids(&mut self) -> (Vec<BlockId>, usize) {
        self.partial.take_if(|(id, _)| !self.missing.contains(id));
        let in_turn = self.missing_after(self.last);
        let first =
            self.partial.iter().map(|(id, _)| id).chain(self.urgent.iter().take(ASKED_MAX / 2));
        let mut ids = Vec::new();
        for id in first.chain(in_turn).filter(|id| !self.received.contains_key(id)) {
            ids.extend((!ids.contains(id)).then_some(*id));
            if ids.len() == ASKED_MAX {
                break;
            }
        }
        (ids, self.partial.as_ref().map_or(0, |(_, bytes)| bytes.len()))
    }

    /// Takes `data` at `offset` of the block `id`, which has `total` bytes. Returns the block if it is whole now. Fails if it is not that
    /// block.
    fn take(
        &mut self,
        id: BlockId,
        (offset, total): (usize, usize),
        data: &[u8],
    ) -> Result<Option<Block>, ()> {
        let before = self.partial.take().filter(|(of, _)| *of == id && offset > 0);
        let mut bytes = before.map_or_default(|(_, bytes)| bytes);
        if bytes.len() != offset || data.is_empty() || total > BLOCK_BYTES_MAX {
            return Err(());
        }
        bytes.extend_from_slice(data);
        if bytes.len() < total {
            self.partial = Some((id, bytes));
            return Ok(None);
        }
        let block = Block::checked(id, &bytes).ok_or(())?;
        self.received.insert(id, block.clone());
        Ok(Some(block))
    }
}

impl Keeper<'_> {
    /// Sends the next request, if one is due.
    pub(super) fn fetch_blocks(&mut self, core: &Core, step: &Step) {
        let fetching = &mut self.blocks.fetching;
        if fetching.missing.is_empty() {
            return;
        }
        let wanted: Vec<Block> =
            fetching.urgent.iter().filter_map(|id| fetching.received.get(id)).cloned().collect();
        wanted.iter().for_each(|block| _ = fetching.urgent.remove(&block.id()));
        self.take_wanted(wanted.into_iter(), step);
        let fetching = &mut self.blocks.fetching;
        if fetching.ask_at.is_some_and(|(at, _)| step.now < at)
            || fetching.received().map(|it| it.packed().len()).sum::<usize>() >= RECEIVED_BYTES_MAX
        {
            return;
        }
        let has_timed_out = fetching.ask_at.take().is_some_and(|(_, is_asked)| is_asked);
        let peers: Vec<&NodeId> =
            core.servers.iter().filter(|(_, it)| it.conn.is_some()).map(|it| it.0).collect();
        let known = fetching.peer.take().filter(|peer| !has_timed_out && peers.contains(&peer));
        fetching.turns += u64::from(known.is_none());
        // Not in turn: the blocks are, and each has to meet each server.
        fetching.peer =
            known.or_else(|| fastrand::Rng::with_seed(fetching.turns).choice(peers).cloned());
        let ((ids, offset), applied) = (fetching.next_ids(), self.storage.applied());
        match &fetching.peer {
            _ if ids.is_empty() => {}
            Some(peer) => {
                send(core, peer, Transfer::Want(ids, Asked { offset, applied }), step);
                fetching.ask_at = Some((step.now + ANSWER_LIMIT, true));
            }
            None => self.go_on_without_blocks(core, step),
        }
    }

    /// With `--repair`, a server that has no others gives up the messages whose blocks are certainly lost.
    fn go_on_without_blocks(&mut self, core: &Core, step: &Step) {
        if self.log.may_repair
            && !self.blocks.store(step).has_failed()
            && self.log.members().0.iter().all(|it| it.id == core.server_id)
        {
            let lost =
                self.storage.messages.abandon(&std::mem::take(&mut self.blocks.fetching.missing));
            self.blocks.fetching.keep_only(&[]);
            self.upkeep.must_compact();
            log::warn!(
                "--repair: goes on without {lost} old messages, whose blocks are missing or damaged"
            );
        }
    }

    /// Handles SYNC.
    pub(in super::super) fn handle_transfer(
        &mut self,
        core: &Core,
        from: &NodeId,
        transfer: Transfer,
        step: &Step,
    ) {
        match transfer {
            Transfer::Want(mut ids, asked) if self.blocks.reads.len() < SERVED_MAX => {
                ids.truncate(ASKED_MAX);
                self.blocks.read(ids, ANSWER_BYTES, Purpose::Peer(from.clone(), asked), step);
            }
            Transfer::Want(..) => {}
            Transfer::Blocks(pieces) => {
                let is_needed = |id: &BlockId| self.blocks.awaited == Some(*id);
                if pieces
                    .iter()
                    .any(|(id, piece)| matches!(piece, Piece::Replaced) && is_needed(id))
                {
                    self.ask_for_snapshot(core, from, step);
                }
                self.take_blocks(pieces, step);
            }
            Transfer::WantSnapshot(offset) => self.give_chunk(core, from, offset, step),
            Transfer::Snapshot(head, offset, data) => {
                self.take_chunk(core, from, (head, offset, data), step);
            }
        }
    }

    /// Answers `peer` with what the store has `found`.
    pub(super) fn give_blocks(
        &self,
        core: &Core,
        (peer, asked): (&NodeId, Asked),
        found: Vec<(BlockId, Option<Block>)>,
        step: &Step,
    ) {
        let is_ahead =
            self.storage.applied() > asked.applied && found.iter().any(|it| it.1.is_none());
        let current = is_ahead.then(|| self.storage.messages.block_ids(true));
        let (mut offset, mut left) = (asked.offset, ANSWER_BYTES);
        let pieces = found.into_iter().map_while(|(id, block)| {
            let offset = std::mem::take(&mut offset);
            let Some(block) = block else {
                let is_replaced = current.as_ref().is_some_and(|ids| !ids.contains(&id));
                return Some((id, if is_replaced { Piece::Replaced } else { Piece::Missing }));
            };
            let rest = block.packed().get(offset..).unwrap_or_default();
            // Only the first block is ever divided.
            let bytes = if left == ANSWER_BYTES { rest.len().min(left) } else { rest.len() };
            left = left.checked_sub(bytes)?;
            let data = HexBytes(rest[..bytes].into());
            Some((id, Piece::Bytes { offset, total: block.packed().len(), data }))
        });
        send(core, peer, Transfer::Blocks(pieces.collect()), step);
    }

    fn take_blocks(&mut self, pieces: Vec<(BlockId, Piece)>, step: &Step) {
        let (fetching, mut has_progress) = (&mut self.blocks.fetching, false);
        for (id, piece) in pieces {
            if !fetching.missing.contains(&id) {
                continue;
            }
            if !fetching.urgent.contains(&id) {
                fetching.last = id;
            }
            let taken = match piece {
                Piece::Bytes { offset, total, data } => fetching.take(id, (offset, total), &data.0),
                Piece::Missing | Piece::Replaced => Err(()),
            };
            has_progress |= taken.is_ok();
            fetching.peer.take_if(|_| taken.is_err());
        }
        fetching.ask_at = (!has_progress).then(|| (step.now + ASK_AGAIN, false));
    }
}

pub(super) fn send(core: &Core, peer: &NodeId, transfer: Transfer, step: &Step) {
    step.cm.send_to_node(peer, &core.to_peer(PeerMessage::Transfer(transfer)));
}
