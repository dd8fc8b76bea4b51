//! One room: its entries in blocks, and how they change.
//!
//! ```text
//!   blocks   [12 15 16 … 310] [311 … 590] [591 … 902]      tail  903 ‥ 950
//!             in the store     in the store  unsaved             in memory, not compressed
//! ```
//!
//! Each change depends on the entries alone, never on which blocks are in memory. A change that reads a block in the store is called only
//! after [`Room::needs`] has found that block in the cache.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::outline::Outline;
use super::block::{Amount, Block, Head, Part, entry_of};
use super::{Cache, Details, Item, Needs, Read, RoomSummary};
use crate::domain::{Index, UserId};
use crate::protocol::{Content, Message, RecordType};
use crate::server::packed::{Row, Rows};
use crate::storage::history::{self, BlockId};

mod outline;
mod reading;

/// The memory of a sender's numbers, with their copies, in bytes.
const SENDER_BYTES: u64 = 200;

/// One room; see the module. The *parts* of a room are its blocks, and then its tail.
#[derive(Clone, Debug, Default)]
pub struct Room {
    blocks: VecDeque<Block>,
    /// The total of the blocks.
    sealed: Amount,
    tail: Part,
    pub(super) notes: RoomNotes,
    /// The last index that was discarded; 0 if none was.
    pub(super) forgotten: Index,
    /// The index of the last deletion or change; 0 if there is none.
    last_deletion: Index,
    cache: Arc<Cache>,
}

/// What cannot be told from the numbers of a room's blocks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::server::chat_state) struct RoomNotes {
    /// Whether its blocks are cut as on all other servers.
    pub(super) is_converted: bool,
    /// The time of the last message or tombstone, in milliseconds since 1970.
    last_ms: Option<u64>,
    /// The imported messages that follow later ones: from each index on, a search by time takes all messages to be at least this late.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    floors: Vec<(Index, u64)>,
    /// For each sender the number of messages, and the index of the last one. Blocks in the store are discarded unread, so the number may
    /// be too high.
    senders: Arc<BTreeMap<UserId, (u64, Index)>>,
    /// That of the last block, if it was [parked](super::parking).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    outline: Option<Outline>,
}

impl Room {
    /// A room without entries.
    pub(super) fn new(cache: Arc<Cache>, is_converted: bool) -> Self {
        let notes = RoomNotes { is_converted, ..RoomNotes::default() };
        Self { notes, cache, ..Self::default() }
    }

    pub(super) fn amount(&self) -> Amount {
        let memory_bytes = self.notes.senders.len() as u64 * SENDER_BYTES;
        let own =
            Amount { memory_bytes, shortened: (self.forgotten > 0).into(), ..Amount::default() };
        self.sealed.plus(self.tail.amount()).plus(own)
    }

    /// The index of the last entry, or of the last discarded one if there are no others; 0 if there never was one.
    pub(super) fn last(&self) -> Index {
        let sealed = self.blocks.back().map_or(self.forgotten, |block| block.head.last);
        self.tail.head.last.max(sealed)
    }

    /// The numbers of the room.
    pub(super) fn summary(&self) -> RoomSummary {
        let Amount { messages, text_bytes: bytes, .. } = self.amount();
        RoomSummary {
            messages,
            bytes,
            entries: self.amount().entries(),
            senders: self.notes.senders.len() as u64,
            last_ms: self.notes.last_ms,
            last: self.last(),
            last_deletion: self.last_deletion,
            forgotten: self.forgotten,
        }
    }

    /// The number of messages of `user`. It may include some that were dropped.
    pub(super) fn count_sent_by(&self, user: &str) -> u64 {
        self.notes.senders.get(user).map_or(0, |(count, _)| *count)
    }

    /// The index of the last message; 0 if there is none. That message may be deleted.
    pub(super) fn last_message(&self) -> Index {
        self.notes.senders.values().map(|(_, last)| *last).max().unwrap_or(0)
    }

    /// The senders of the messages that are not deleted.
    pub(super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.notes.senders.keys().map(|name| &**name)
    }

    /// Whether `user` is one of them.
    pub(super) fn has_sender(&self, user: &str) -> bool {
        self.notes.senders.contains_key(user)
    }

    /// The blocks, the oldest first.
    pub(super) fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.blocks.iter()
    }

    /// The entries after the blocks.
    pub(super) fn tail(&self) -> &Part {
        &self.tail
    }

    fn head(&self, at: usize) -> &Head {
        self.blocks.get(at).map_or(&self.tail.head, |block| &block.head)
    }

    /// The position of the first part with an entry after the index `after`; that of the tail if there is none.
    fn part_after(&self, after: Index) -> usize {
        self.blocks.partition_point(|block| block.head.last <= after)
    }

    /// The position of the part that has the index `seq` between its ends.
    fn part_of(&self, seq: Index) -> Option<usize> {
        let at = self.part_after(seq.checked_sub(1)?);
        (self.head(at).first..=self.head(at).last).contains(&seq).then_some(at)
    }

    /// The rows of the part at `at`.
    fn rows(&self, at: usize) -> Read<Arc<Rows>> {
        let Some(block) = self.blocks.get(at) else { return Ok(self.tail.rows.clone()) };
        match block.packed() {
            Some(packed) => Ok(self.cache.peek(block.id).unwrap_or_else(|| self.cache.put(packed))),
            None => self.cache.get(block.id),
        }
    }

    /// The blocks in the store that a change reads.
    pub(super) fn needs(&self, needs: Needs) -> Vec<BlockId> {
        let is_saved = |block: &&Block| block.packed().is_none();
        let blocks = match needs {
            Needs::Entry(seq) => {
                // The root is known once the entry is read.
                let root = self.details(seq).ok().and_then(|it| it.thread);
                let parts = [seq].into_iter().chain(root).filter_map(|seq| self.part_of(seq));
                parts.filter_map(|at| self.blocks.get(at)).collect::<Vec<_>>()
            }
            Needs::Forgetting(seq) => {
                let read = self.blocks().skip_while(|it| it.head.last <= seq && it.is_shared());
                read.filter(|it| it.head.loses(seq)).collect()
            }
        };
        blocks.into_iter().filter(is_saved).map(|block| block.id).collect()
    }

    /// Appends `entry`, with its message or tombstone and the time of that. The tail becomes a block at `block_bytes`.
    pub(super) fn append(
        &mut self,
        entry: Item,
        msg: Option<(&Message, Option<u64>)>,
        details: &Details,
        block_bytes: usize,
    ) {
        match (entry, msg) {
            (Item::Message(seq), Some((msg, _))) => self.count_sender(&msg.sender_id, seq),
            (Item::Deletion { seq, .. } | Item::Change { seq, .. }, _) => self.last_deletion = seq,
            _ => {}
        }
        self.notes.last_ms = msg.map_or(self.notes.last_ms, |(_, ms)| ms);
        let text_bytes = msg.map_or(0, |(msg, _)| msg.content.text().len());
        self.grow(text_bytes, block_bytes, |tail| tail.push(entry, msg, details));
    }

    /// Appends the imported `msg`, whose time `ms` may be before that of the last one.
    pub(super) fn append_imported(
        &mut self,
        msg: &Message,
        ms: u64,
        details: &Details,
        block_bytes: usize,
    ) {
        let (seq, latest) = (msg.seq.unwrap_or_default(), self.notes.last_ms.unwrap_or(0));
        if ms < latest && self.notes.floors.last().is_none_or(|(_, floor)| *floor < latest) {
            self.notes.floors.push((seq, latest));
        }
        self.append(Item::Message(seq), Some((msg, Some(ms))), details, block_bytes);
        self.notes.last_ms = Some(ms.max(latest));
    }

    /// Lets `push` add a row with a text of `text_bytes` to the tail. A long text gets its own block, so that reading others is cheap.
    fn grow(&mut self, text_bytes: usize, block_bytes: usize, push: impl FnOnce(&mut Part)) {
        if text_bytes > block_bytes {
            self.cut(self.notes.is_converted);
        }
        push(&mut self.tail);
        if self.tail.rows.bytes() >= block_bytes {
            self.cut(self.notes.is_converted);
        }
    }

    /// Makes a block of the tail, unless that is empty.
    pub(super) fn cut(&mut self, is_shared: bool) {
        if !self.tail.rows.is_empty() {
            let block = std::mem::take(&mut self.tail).seal(is_shared);
            self.push_block(block);
        }
    }

    /// The last block, if it is less than half of `block_bytes`, and so can take the tail.
    pub(super) fn short_block(&self, block_bytes: usize) -> Option<&Block> {
        self.blocks.back().filter(|block| {
            let amount = block.head.amount();
            amount.text_bytes + amount.entries() * super::ROW_BYTES < block_bytes as u64 / 2
        })
    }

    /// Moves the tail into a new block, or into the last one if it `merges`. That block must be in memory.
    pub(super) fn park(&mut self, merges: bool) {
        let mut part = std::mem::take(&mut self.tail);
        if let Some(at) = self.blocks.len().checked_sub(1).filter(|_| merges) {
            let earlier = self.rows(at).expect("the change was prepared");
            let tail = std::mem::take(&mut part);
            earlier.iter_from(0).chain(tail.rows.iter_from(0)).for_each(|row| part.push_row(row));
            self.set_block(at, None);
        }
        let outline = Outline::of(&part);
        self.push_block(part.seal(true));
        self.notes.outline = outline;
    }

    /// Appends `block`. The tail is empty.
    pub(super) fn push_block(&mut self, block: Block) {
        self.notes.outline = None;
        // Most conversations never get a second block.
        self.blocks.reserve_exact(usize::from(self.blocks.is_empty()));
        self.sealed = self.sealed.plus(block.amount());
        self.last_deletion = self.last_deletion.max(block.head.last_deletion);
        self.blocks.push_back(block);
    }

    /// Replaces the block at `at`, or removes it.
    fn set_block(&mut self, at: usize, block: Option<Block>) {
        if block.is_none() && at + 1 == self.blocks.len() {
            self.notes.outline = None;
        }
        let added = block.as_ref().map_or_default(Block::amount);
        let old = match block {
            Some(block) => self.blocks.get_mut(at).map(|old| std::mem::replace(old, block)),
            None => self.blocks.remove(at),
        };
        self.sealed = self.sealed.plus(added).minus(old.map_or_default(|it| it.amount()));
    }

    /// Makes the part at `at` anew, from what `copy` pushes for each of its rows. It is split where it has grown to `bytes_max`. The old rows
    /// survive only in copies of the room.
    fn rewrite(
        &mut self,
        at: usize,
        bytes_max: usize,
        mut copy: impl FnMut(&mut Self, &mut Part, Row),
    ) {
        let (rows, mut part) = (self.rows(at).expect("the change was prepared"), Part::default());
        let is_shared = self.blocks.get(at).map_or(self.notes.is_converted, Block::is_shared);
        let (first, mut at) = (at, at);
        for row in rows.iter_from(0) {
            if part.rows.bytes() >= bytes_max {
                let block = std::mem::take(&mut part).seal(is_shared);
                self.sealed = self.sealed.plus(block.amount());
                self.blocks.insert(at, block);
                at += 1;
            }
            copy(self, &mut part, row);
        }
        if at + 1 == self.blocks.len() && self.notes.outline.is_some() {
            self.notes.outline = Outline::of(&part);
        }
        if at < self.blocks.len() {
            self.set_block(at, (!part.rows.is_empty()).then(|| part.seal(is_shared)));
        } else {
            // A block that was split off the tail is the last one now.
            self.notes.outline.take_if(|_| at > first);
            self.tail = part;
        }
    }

    /// Replaces the row with the index of `msg` by that, with `details`. It becomes a tombstone if it is deleted `by` an entry.
    pub(super) fn revise(
        &mut self,
        msg: &Message,
        details: &Details,
        by: Option<Index>,
        block_bytes: usize,
    ) {
        let seq = msg.seq.unwrap_or_default();
        let Some(at) = self.part_of(seq) else { return };
        self.rewrite(at, block_bytes.saturating_mul(2), |_, part, row| {
            if row.seq == seq {
                let entry = by.map_or(entry_of(&row), |by| Item::Tombstone { seq, by });
                part.push(entry, Some((msg, msg.timestamp)), details);
            } else {
                part.push_row(row);
            }
        });
    }

    /// Replaces the details of the change at `seq`.
    pub(super) fn revise_change(&mut self, seq: Index, details: &Details) {
        let Some(at) = self.part_of(seq) else { return };
        self.rewrite(at, usize::MAX, |_, part, row| {
            if row.seq == seq {
                part.push(entry_of(&row), None, details);
            } else {
                part.push_row(row);
            }
        });
    }

    /// Replaces the message at `of` by a tombstone, and appends the deletion at `seq`. Returns false if there is no such message.
    pub(super) fn delete(&mut self, of: Index, seq: Index, block_bytes: usize) -> bool {
        const PREPARED: &str = "the change was prepared";
        let found = self.without_text_at(of).expect(PREPARED);
        let Some(mut gone) = found.filter(Message::is_chat) else {
            return false;
        };
        gone.content = Content::empty(RecordType::Delete);
        self.uncount_sender(&gone.sender_id);
        let details = self.details(of).expect(PREPARED).of_tombstone();
        self.revise(&gone, &details, Some(seq), usize::MAX);
        if let Some(root) = details.thread
            && let Some(said) = self.at_index(root, true).expect(PREPARED)
        {
            let mut thread = self.details(root).expect(PREPARED);
            thread.remove_reply(of);
            self.revise(&said, &thread, None, usize::MAX);
        }
        self.append(Item::Deletion { seq, of }, None, &Details::default(), block_bytes);
        true
    }

    /// Discards the entries up to `seq`, and later deletions of those messages.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        let before = self.amount().entries();
        while let Some(block) =
            self.blocks.front().filter(|it| it.head.last <= seq && it.is_shared())
        {
            self.forgotten = block.head.last;
            self.set_block(0, None);
        }
        // From the end, because a block may be removed.
        for at in (0..=self.blocks.len()).rev() {
            if self.head(at).loses(seq) {
                self.rewrite(at, usize::MAX, |room, part, row| {
                    room.keep_unless_forgotten(seq, part, row);
                });
            }
        }
        if self.amount().entries() != before {
            Arc::make_mut(&mut self.notes.senders).retain(|_, (_, last)| *last > seq);
            self.find_last_deletion();
        }
    }

    /// Copies `row` to `part`, unless it is discarded with the entries up to `seq`.
    fn keep_unless_forgotten(&mut self, seq: Index, part: &mut Part, row: Row) {
        match entry_of(&row) {
            Item::Message(at) if at <= seq => {
                self.uncount_sender(&row.said().unwrap_or_default().0);
            }
            entry if entry.about() > seq => part.push_row(row),
            _ => {}
        }
        if row.seq <= seq {
            self.forgotten = self.forgotten.max(row.seq);
        }
    }

    fn find_last_deletion(&mut self) {
        let all = (0..=self.blocks.len()).map(|at| self.head(at).last_deletion);
        self.last_deletion = all.max().unwrap_or(0);
    }

    fn count_sender(&mut self, user: &str, seq: Index) {
        let senders = Arc::make_mut(&mut self.notes.senders);
        match senders.get_mut(user) {
            Some((count, last)) => (*count, *last) = (*count + 1, seq),
            None => _ = senders.insert(user.into(), (1, seq)),
        }
    }

    fn uncount_sender(&mut self, user: &str) {
        let senders = Arc::make_mut(&mut self.notes.senders);
        match senders.get_mut(user) {
            Some((count @ 2.., _)) => *count -= 1,
            _ => _ = senders.remove(user),
        }
    }

    /// Cuts the next entries into shared blocks of `block_bytes`, until their size has used up the `budget`, in bytes. The result does not
    /// depend on how this server had cut them. Returns whether the room is finished.
    pub(super) fn convert(&mut self, block_bytes: usize, budget: &mut usize) -> bool {
        self.cut(false);
        let own = self.blocks.split_off(self.blocks.partition_point(Block::is_shared));
        self.sealed = own.iter().fold(self.sealed, |sealed, block| sealed.minus(block.amount()));
        self.notes.is_converted = true;
        for block in own {
            let Some(packed) = block.packed().filter(|_| self.notes.is_converted) else {
                self.cut(false);
                self.push_block(block);
                continue;
            };
            for row in Rows::of_bytes(packed.unpack()).iter_from(0) {
                self.notes.is_converted &= *budget > 0 || !self.tail.rows.is_empty();
                let text_bytes = row.said().map_or(0, |(_, text)| text.len());
                *budget = budget.saturating_sub(text_bytes + super::ROW_BYTES as usize);
                self.grow(text_bytes, block_bytes, |tail| tail.push_row(row));
            }
        }
        self.notes.is_converted
    }

    /// The store has these `blocks` now, so their rows leave the memory.
    pub(super) fn note_saved(&mut self, blocks: &[history::Block]) {
        for at in 0..self.blocks.len() {
            let block = &self.blocks[at];
            // An equal block that was made later does not count: the store may have removed this one meanwhile.
            if block.unsaved().is_some_and(|own| blocks.iter().any(|saved| saved.is(own))) {
                self.set_block(at, Some(Block::saved(block.head, block.id)));
            }
        }
    }

    /// Goes on without the blocks in the store that are lost. Returns the number of their messages.
    pub(super) fn abandon(&mut self, is_lost: impl Fn(BlockId) -> bool) -> u64 {
        let (before, last) = (self.sealed.messages, self.last());
        for at in (0..self.blocks.len()).rev() {
            if self.blocks[at].packed().is_none() && is_lost(self.blocks[at].id) {
                self.set_block(at, None);
            }
        }
        if self.amount().entries() == 0 {
            self.forgotten = last;
        }
        self.find_last_deletion();
        before - self.sealed.messages
    }
}
