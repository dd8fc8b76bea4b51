//! The [stored messages](super::store): the end of each busy room in memory, the rest as blocks in the [store](crate::storage::history).
//!
//! ```text
//!   state and snapshot   lobby: [5f1c…, entries 12 to 310] [88a1…, 311 to 590]   tail: 591 592 …
//!   store                       5f1c… ⇒ compressed rows     88a1… ⇒ compressed rows
//! ```
//!
//! When the tail of a room reaches [`BLOCK_BYTES`], applying the entry cuts it off as a block. So all servers have the same blocks, with
//! the same hashes. A deletion makes the block of its message anew; the former one leaves the store with the last snapshot that names it.
//! An edit, a reaction and a reply do [the same](details).
//!
//! Why blocks, and not a row of SQL for each message: the hashes in a snapshot prove the whole history, a server fetches only the blocks
//! that it lacks, from any other one, and 250 messages cost one insertion and compress together. Price: an entry that changes an old block
//! is applied only when that block has been read, and the later entries wait for it.
//!
//! **Conversion.** Version 0.2 has all messages in each snapshot. Until the leader appends the first [`Conversion`], this one does the same,
//! and its blocks are its own. Each such entry cuts a part of the history into shared blocks.
//!
//! | part | what it does |
//! |---|---|
//! | `block`, `room` | consecutive entries with their numbers, and the blocks of a room |
//! | `parking` | moves the tails of quiet rooms to the store |
//! | `cache` | the blocks that were read lately |
//! | `times` | from a time to an index, over all rooms |
//! | `whole` | the lines of a snapshot |

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use block::{Amount, Block, entry_of};
use times::Times;

use self::details::Details;
use super::SharedMap;
use super::store::{
    Count, End, Following, Item, Key, MessageStore, Needs, Oldest, Read, RoomSummary, Seek,
    WhichRooms,
};
use crate::domain::ids::{partner, partners};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::Message;
use crate::protocol::content::Cause;
use crate::server::packed::Row;
use crate::storage::history::{self, BlockId};

mod block;
mod cache;
mod deletion;
pub(super) mod details;
pub(crate) mod dropped;
pub(crate) mod parking;
pub(crate) mod pins;
pub(crate) mod posting;
mod questions;
pub(crate) mod revisions;
mod room;
pub(super) mod times;
mod whole;

pub(crate) use cache::{BLOCKS_LEAST, CACHE_BYTES, Cache};
#[doc(hidden)]
pub use room::Room;
pub(super) use times::SavedMarks;
pub(super) use whole::{FrozenRooms, Loader, Saved, SavedHistory};

/// The default size at which the tail of a room becomes a block, in bytes. Larger blocks compress better, and need fewer lines in a
/// snapshot. But each busy room keeps half a block in memory, and reading a message costs a whole one.
pub(crate) const BLOCK_BYTES: usize = 32 * 1024;
/// The least such size.
const BLOCK_BYTES_LEAST: usize = 64;
/// One [`Conversion`] cuts messages of this many times the size of a block, which takes some milliseconds.
const CONVERTED_BLOCKS: usize = 128;

/// The NOOP that converts the next part of the history. Its id says so, such as `blocks-32768`, because consensus writes its content.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conversion {
    /// The size of the blocks from now on, in bytes. Only the first entry decides it.
    pub(crate) block_bytes: usize,
}

impl Conversion {
    const PREFIX: &str = "blocks-";

    /// The conversion that the NOOP `entry` is, if any.
    pub(super) fn of(entry: &Message) -> Option<Self> {
        Some(Self { block_bytes: entry.message_id.strip_prefix(Self::PREFIX)?.parse().ok()? })
    }

    /// The id of its entry.
    pub(crate) fn id(self) -> String {
        format!("{}{}", Self::PREFIX, self.block_bytes)
    }
}

/// The size of a short message without its text in the log, in bytes.
const ROW_BYTES: u64 = 200;

/// The memory of a room or a conversation without its messages, in bytes.
const ROOM_BYTES: u64 = 2048;

/// The approximate size of `msg` on disk, in bytes.
fn size_of(msg: &Message) -> u64 {
    ROW_BYTES + msg.content.text().len() as u64
}

/// All messages, by room, by index and by id.
#[derive(Clone, Debug, Default)]
pub(crate) struct MessageStorage {
    rooms: SharedMap<RoomId, Room>,
    /// The names of the rooms that are no conversations. There can be many more conversations.
    public: BTreeSet<RoomId>,
    /// All rooms and conversations, by the last index in each.
    latest: BTreeMap<Index, RoomId>,
    /// For each user the rooms of the user's conversations, by the last index in each.
    conversations: BTreeMap<UserId, BTreeMap<Index, RoomId>>,
    /// The times of the messages of all rooms.
    times: Times,
    /// The total of all rooms.
    amount: Amount,
    /// The size of shared blocks; `None` before the first [`Conversion`].
    block_bytes: Option<usize>,
    /// The rooms that the conversion has not finished, once it has begun.
    unconverted: BTreeSet<RoomId>,
    /// The rooms that have a tail, by its first index.
    tails: BTreeSet<(Index, RoomId)>,
    /// The rooms with blocks that wait for the store.
    unsaved: BTreeSet<RoomId>,
    cache: Arc<Cache>,
    pins: pins::Pins,
    /// The time of the last message that was dropped, in milliseconds since 1970.
    forgotten_ms: u64,
}

impl MessageStore for MessageStorage {
    fn prepare(&self, only: Option<&str>, needs: Needs) -> Read<()> {
        let ids: BTreeSet<BlockId> =
            self.some_rooms(only).flat_map(|(_, it)| it.needs(needs)).collect();
        self.pin(&ids)
    }

    fn store_with(&mut self, seq: Index, msg: &Message, ms: u64, details: &Details) {
        self.times.push(ms, seq, size_of(msg));
        let (said, block_bytes) = (Some((msg, Some(ms))), self.block_bytes.unwrap_or(BLOCK_BYTES));
        self.change(&msg.room_id, |room| {
            room.append(Item::Message(seq), said, details, block_bytes);
        });
    }

    fn revise(&mut self, msg: &Message, details: &Details) {
        let block_bytes = self.block_bytes.unwrap_or(BLOCK_BYTES);
        self.change(&msg.room_id, |room| room.revise(msg, details, None, block_bytes));
    }

    fn note_change(&mut self, room_id: &str, of: Index, seq: Index, cause: Cause) {
        self.append_change(room_id, of, seq, &Details { cause: Some(cause), ..Details::default() });
    }

    fn details(&self, room_id: &str, seq: Index) -> Read<Details> {
        self.ask(room_id, |room| room.details(seq))
    }

    fn delete(&mut self, room_id: &str, of: Index, seq: Index) -> bool {
        let block_bytes = self.block_bytes.unwrap_or(BLOCK_BYTES);
        self.rooms.contains_key(room_id)
            && self.change(room_id, |it| it.delete(of, seq, block_bytes))
    }

    fn forget(&mut self, only: Option<&str>, seq: Index) {
        for room_id in self.some_rooms(only).map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.change(&room_id, |room| room.forget_up_to(seq));
        }
        if only.is_none() {
            self.times.forget_up_to(seq);
        }
        self.cache.pin(BTreeSet::new());
    }

    fn would_discard(&self, room_id: &str, after: Index, up_to: Index) -> bool {
        self.rooms.get(room_id).is_some_and(|room| room.would_discard(after, up_to))
    }

    fn find(&self, room_id: &str, key: Key) -> Read<Vec<Message>> {
        self.ask(room_id, |room| room.find(key))
    }

    fn find_older(
        &self,
        room_id: &str,
        id: (&str, &str),
        before: &mut Index,
    ) -> Read<Option<Vec<Message>>> {
        self.ask(room_id, |room| room.find_older(id, before))
    }

    fn page(
        &self,
        room_id: &str,
        after: Index,
        mut take: impl FnMut(Index, Option<Message>) -> bool,
    ) -> Read<()> {
        self.ask(room_id, |room| room.visit_messages((after, false), |row| as_page(row, &mut take)))
    }

    fn seek(&self, room_id: &str, seek: Seek) -> Read<Option<Item>> {
        self.ask(room_id, |room| room.seek(seek))
    }

    fn last_before(&self, room_id: &str, ms: u64) -> Read<Index> {
        let least = self.times.before(ms).up_to;
        let room = self.rooms.get(room_id).filter(|_| ms > 0);
        room.map_or(Ok(least), |room| room.last_before(ms, least, &self.times))
    }

    fn following(&self, room_id: &str, after: Index) -> Read<Following> {
        self.ask(room_id, |room| room.following(after))
    }

    fn oldest(&self, end: End) -> Oldest {
        match end {
            End::BeforeMs(ms) => self.times.before(ms),
            End::FirstStampedSince(ms) => self.times.before_first_stamped_since(ms),
            End::LastStampedBefore(ms) => self.times.up_to_last_stamped_before(ms),
            End::BeforeBytes(bytes) => self.times.before_newest(bytes),
        }
    }

    fn count(&self, count: Count) -> u64 {
        match count {
            Count::Kept => self.amount.messages + self.amount.tombstones,
            Count::Tombstones => self.amount.tombstones,
            Count::TextBytes => self.amount.text_bytes,
            Count::DiskBytes => self.times.bytes(),
            Count::MemoryBytes => self.amount.memory_bytes + self.rooms.len() as u64 * ROOM_BYTES,
            Count::UnsavedBytes => self.amount.unsaved_bytes,
        }
    }

    fn rooms(&self, rooms: WhichRooms) -> Box<dyn Iterator<Item = &RoomId> + '_> {
        match rooms {
            WhichRooms::All => Box::new(self.rooms.keys()),
            WhichRooms::Public(names) => Box::new(self.public.range::<str, _>(names)),
            WhichRooms::Conversations { user, after } => {
                let of_user = self.conversations.get(user).into_iter();
                let later = of_user.flat_map(move |rooms| rooms.range(after.saturating_add(1)..));
                Box::new(later.map(|(_, room_id)| room_id))
            }
            WhichRooms::Changed { after } => {
                Box::new(self.latest.range(after.saturating_add(1)..).map(|(_, room_id)| room_id))
            }
            WhichRooms::FirstOf { user, from } => {
                let mut rooms = self.rooms.range::<str, _>((Included(from), Unbounded));
                Box::new(rooms.find(|(_, room)| room.has_sender(user)).map(|it| it.0).into_iter())
            }
        }
    }

    fn summary(&self, room_id: &str) -> Option<RoomSummary> {
        self.rooms.get(room_id).map(Room::summary)
    }
}

/// Passes `row` to the `take` of a [page](MessageStore::page), unless it is a deletion or a change. Returns whether the page goes on.
fn as_page(row: Row, take: &mut impl FnMut(Index, Option<Message>) -> bool) -> bool {
    match entry_of(&row) {
        Item::Message(seq) => take(seq, row.to_message()),
        Item::Tombstone { seq, .. } => take(seq, None),
        Item::Deletion { .. } | Item::Change { .. } => true,
    }
}

/// The notes of changes, and the reactions of [removed accounts](super::people::former).
impl MessageStorage {
    /// Appends at `seq` that the message at `of` was revised. The `details` are not empty.
    pub(super) fn append_change(
        &mut self,
        room_id: &str,
        of: Index,
        seq: Index,
        details: &Details,
    ) {
        self.append_link(room_id, Item::Change { seq, of }, details);
    }

    /// Appends a change or a deletion, and leaves its target as it is.
    pub(super) fn append_link(&mut self, room_id: &str, item: Item, details: &Details) {
        let block_bytes = self.block_bytes.unwrap_or(BLOCK_BYTES);
        self.change(room_id, |room| room.append(item, None, details, block_bytes));
    }

    /// Appends the tombstone of a message that was never here. Its time is not before that of the last one.
    pub(super) fn append_tombstone(&mut self, gone: &Message, details: &Details) {
        let (seq, block_bytes) =
            (gone.seq.unwrap_or_default(), self.block_bytes.unwrap_or(BLOCK_BYTES));
        self.change(&gone.room_id, |room| {
            let ms = gone.timestamp.max(room.summary().last_ms);
            room.append(Item::Tombstone { seq, by: seq }, Some((gone, ms)), details, block_bytes);
        });
    }

    /// Replaces the details of the change at `seq`.
    pub(super) fn revise_change(&mut self, room_id: &str, seq: Index, details: &Details) {
        self.change(room_id, |room| room.revise_change(seq, details));
    }

    /// The first room from the name `from` on in which `user` may have reacted.
    pub(crate) fn first_with_reactions(&self, user: &str, from: &str) -> Option<&RoomId> {
        let rooms = self.rooms.range::<str, _>((Included(from), Unbounded));
        let mut open =
            rooms.filter(|(id, _)| partners(id).is_none() || partner(id, user).is_some());
        open.find(|(_, room)| room.amount().may_have_reactions()).map(|(room_id, _)| room_id)
    }

    /// The next entries after the index `after` with a reaction of `user`, and the index up to which it has looked. Reads one block. `None`
    /// at the end of the room. Each message with such a reaction is among them, or is what one of them [is about](Item::about).
    pub(crate) fn next_reactions(
        &self,
        room_id: &str,
        user: &str,
        after: Index,
    ) -> Read<Option<(Vec<Item>, Index)>> {
        self.ask(room_id, |room| room.next_reactions(user, after))
    }
}

/// [Imported](super::imports) messages.
impl MessageStorage {
    /// Appends `msg` with its original time `ms`. For [`oldest`](MessageStore::oldest) it has the time `now_ms`.
    pub(super) fn store_imported(
        &mut self,
        seq: Index,
        msg: &Message,
        (ms, now_ms): (u64, u64),
        details: &Details,
    ) {
        self.times.push(now_ms, seq, size_of(msg));
        let block_bytes = self.block_bytes.unwrap_or(BLOCK_BYTES);
        self.change(&msg.room_id, |room| room.append_imported(msg, ms, details, block_bytes));
    }

    /// Calls `visit` for the messages in the tail of a room, and in its last `blocks`.
    pub(in crate::server) fn visit_end(
        &self,
        room_id: &str,
        blocks: usize,
        visit: impl FnMut(Row, Details),
    ) -> Read<()> {
        self.ask(room_id, |room| room.visit_end(blocks, visit))
    }

    /// How many messages after the index `after` can be unread. Unlike [`following`](MessageStore::following), it reads no parked block.
    pub(super) fn count_unread(&self, room_id: &str, after: Index) -> Read<u64> {
        self.ask(room_id, |room| room.count_unread(after))
    }

    /// The index after which the unread messages begin, for a user who has read up to `after`.
    pub(super) fn last_quiet(&self, room_id: &str, after: Index) -> Read<Index> {
        self.ask(room_id, |room| room.last_quiet(after))
    }

    /// How many messages after the index `after` seem unread only because `user` has written them [without reading](super::marks::writing).
    pub(super) fn count_own(&self, room_id: &str, user: &str, after: Index) -> Read<u64> {
        self.ask(room_id, |room| room.count_own(user, after))
    }

    /// How many messages after the index `after` were imported or copied from another site. Replies do not count, nor do the messages of `user`.
    pub(crate) fn count_imported(&self, room_id: &str, user: &str, after: Index) -> Read<u64> {
        self.ask(room_id, |room| room.count_imported(user, after))
    }

    /// The index of the last message of `room_id`, without later edits and reactions. It reads no block.
    pub(crate) fn last_message(&self, room_id: &str) -> Index {
        self.rooms.get(room_id).map_or(0, Room::last_message)
    }

    /// The index of the message or tombstone with the time `ms` and this id.
    pub(super) fn find_at_time(&self, room_id: &str, ms: u64, id: &str) -> Read<Option<Index>> {
        self.ask(room_id, |room| room.find_at_time(ms, id))
    }
}

/// The way of the blocks to the store.
impl MessageStorage {
    /// The blocks that were read lately.
    pub(crate) fn cache(&self) -> &Arc<Cache> {
        &self.cache
    }

    /// Whether the first [`Conversion`] was applied.
    pub(crate) fn has_shared_blocks(&self) -> bool {
        self.block_bytes.is_some()
    }

    /// Whether a conversion is under way, or a first one would make a block of `block_bytes`.
    pub(crate) fn needs_conversion(&self, block_bytes: usize) -> bool {
        let is_long =
            |room: &Room| room.blocks().next().is_some() || room.tail().rows.bytes() >= block_bytes;
        !self.unconverted.is_empty()
            || self.block_bytes.is_none() && self.rooms.values().any(is_long)
    }

    /// Applies a conversion.
    pub(super) fn convert(&mut self, conversion: Conversion) {
        let wanted = conversion.block_bytes.clamp(BLOCK_BYTES_LEAST, BLOCK_BYTES);
        let block_bytes = *self.block_bytes.get_or_insert(wanted);
        self.find_unconverted();
        let mut budget = block_bytes.saturating_mul(CONVERTED_BLOCKS);
        while let Some(room_id) = self.unconverted.first().filter(|_| budget > 0).cloned() {
            if self.change(&room_id, |room| room.convert(block_bytes, &mut budget)) {
                self.unconverted.pop_first();
            }
        }
    }

    fn find_unconverted(&mut self) {
        let rooms = self.rooms.iter().filter(|_| self.block_bytes.is_some());
        let rooms = rooms.filter(|(_, room)| !room.notes.is_converted);
        self.unconverted = rooms.map(|(room_id, _)| room_id.clone()).collect();
    }

    /// The blocks that wait for the store.
    pub(crate) fn unsaved(&self) -> impl Iterator<Item = &history::Block> {
        let rooms = self.unsaved.iter().filter_map(|room_id| self.rooms.get(room_id));
        rooms.flat_map(Room::blocks).filter_map(Block::unsaved)
    }

    /// The store has these `blocks` now, which are some of the [unsaved](Self::unsaved) ones.
    pub(crate) fn note_saved(&mut self, blocks: &[history::Block]) {
        for room_id in self.unsaved.clone() {
            self.change(&room_id, |room| room.note_saved(blocks));
        }
    }

    /// Goes on without the blocks that are `lost`, unlike any other server. Returns the number of their messages.
    pub(crate) fn abandon(&mut self, lost: &BTreeSet<BlockId>) -> u64 {
        let rooms: Vec<RoomId> = self.rooms.keys().cloned().collect();
        rooms.iter().map(|id| self.change(id, |room| room.abandon(|id| lost.contains(&id)))).sum()
    }

    /// Keeps the blocks `ids` in the cache for the next entry. All that are missing are wanted at once.
    fn pin(&self, ids: &BTreeSet<BlockId>) -> Read<()> {
        self.cache.pin(ids.clone());
        ids.iter().map(|id| self.cache.get(*id).map(drop)).fold(Ok(()), Result::and)
    }

    /// The answer of the room `room_id` to `question`; the default if there is no such room.
    fn ask<T: Default>(&self, room_id: &str, question: impl FnOnce(&Room) -> Read<T>) -> Read<T> {
        self.rooms.get(room_id).map_or_else(|| Ok(T::default()), question)
    }

    /// The room `only`, or all rooms.
    fn some_rooms(&self, only: Option<&str>) -> impl Iterator<Item = (&RoomId, &Room)> {
        self.rooms
            .range::<str, _>(only.map_or((Unbounded, Unbounded), |it| (Included(it), Included(it))))
    }

    /// Changes the room `room_id`, which is created if there is none. Keeps the totals and the lists of rooms up to date.
    fn change<T>(&mut self, room_id: &str, change: impl FnOnce(&mut Room) -> T) -> T {
        if !self.rooms.contains_key(room_id) {
            let room = Room::new(self.cache.clone(), self.block_bytes.is_some());
            self.rooms.insert(room_id.into(), room);
            self.public.extend(partners(room_id).is_none().then(|| room_id.into()));
        }
        let room = self.rooms.get_mut(room_id).expect("it is there, since above at the latest");
        let (amount, before, old_tail) = (room.amount(), room.last(), room.tail().head.first);
        let changed = change(room);
        let (new, now, tail) = (room.amount(), room.last(), room.tail().head.first);
        if tail != old_tail {
            self.tails.remove(&(old_tail, room_id.into()));
            self.tails.extend((tail > 0).then(|| (tail, room_id.into())));
        }
        self.amount = self.amount.plus(new).minus(amount);
        match (amount.unsaved_bytes, new.unsaved_bytes) {
            (0, 1..) => _ = self.unsaved.insert(room_id.into()),
            (1.., 0) => _ = self.unsaved.remove(room_id),
            _ => {}
        }
        if now != before {
            let move_up = |rooms: &mut BTreeMap<Index, RoomId>| {
                let known = rooms.remove(&before);
                rooms.insert(now, known.unwrap_or_else(|| room_id.into()));
            };
            move_up(&mut self.latest);
            for user in partners(room_id).into_iter().flat_map(<[&str; 2]>::from) {
                move_up(self.conversations.entry(user.into()).or_default());
            }
        }
        changed
    }
}

#[cfg(test)]
mod tests;
