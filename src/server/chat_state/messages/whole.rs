//! Work on all messages at once: saving and loading them for a [snapshot](super::super::snapshot), and loading them under other names.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::block::{Block, Head, Part, entry_of};
use super::room::RoomNotes;
use super::times::{SavedMarks, Times};
use super::{BLOCK_BYTES, BLOCK_BYTES_LEAST, Cache, Details, Item, MessageStorage, Room, size_of};
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId};
use crate::protocol::{Message, RecordType};
use crate::server::chat_state::SharedMap;
use crate::server::packed::{Row, Rows};
use crate::storage::history::{BlockId, BlockIds};

/// What a snapshot says about all rooms, from the first conversion on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in super::super) struct SavedHistory {
    block_bytes: usize,
    times: Times,
}

/// A line of a snapshot about one room. Before the first conversion there are only entries.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in super::super) enum Saved {
    /// A message.
    Said(Message),
    /// A tombstone, with the index of its deletion.
    Gone { entry: Message, by: Index },
    /// A deletion.
    Deletion { seq: Index, of: Index },
    /// An edit or a reaction.
    Change { seq: Index, of: Index },
    /// One of these with its details.
    With(Box<Details>, Box<Saved>),
    /// A block in the store.
    Block(BlockId, Head),
    /// The entries since the last block are a block that is still in memory.
    Cut { is_shared: bool },
    /// The last line of a room.
    Notes(RoomNotes),
}

impl Saved {
    /// Returns `None` if the row needs a message and has none.
    fn of(row: Row) -> Option<Self> {
        let saved = match entry_of(&row) {
            Item::Message(_) => Self::Said(row.to_message()?),
            Item::Tombstone { by, .. } => Self::Gone { entry: row.to_message()?, by },
            Item::Deletion { seq, of } => Self::Deletion { seq, of },
            Item::Change { seq, of } => Self::Change { seq, of },
        };
        Some(match row.details {
            [] => saved,
            details => Self::With(Details::of_bytes(details).into(), saved.into()),
        })
    }
}

/// An immutable copy of all rooms, which shares their rows.
#[derive(Debug)]
pub(in super::super) struct FrozenRooms {
    /// For the first line of the snapshot.
    pub(in super::super) history: Option<SavedHistory>,
    has_blocks: bool,
    rooms: SharedMap<RoomId, Room>,
}

impl FrozenRooms {
    /// The rooms with discarded entries, each with the last index of those.
    pub(in super::super) fn forgotten(&self) -> impl Iterator<Item = (&RoomId, Index)> {
        self.rooms.iter().map(|(id, room)| (id, room.forgotten)).filter(|(_, seq)| *seq > 0)
    }

    /// Passes `write` the lines of each room, in order.
    pub(in super::super) fn visit(&self, mut write: impl FnMut(&str, Saved)) {
        fn entries(rows: &Rows) -> impl Iterator<Item = Saved> {
            rows.iter_from(0).filter_map(Saved::of)
        }
        let has_blocks = self.has_blocks;
        for (room_id, room) in self.rooms.iter() {
            let mut write = |line| write(room_id, line);
            for block in room.blocks() {
                let Some(packed) = block.packed() else {
                    write(Saved::Block(block.id, block.head));
                    continue;
                };
                entries(&Rows::of_bytes(packed.unpack())).for_each(&mut write);
                has_blocks.then(|| write(Saved::Cut { is_shared: block.is_shared() }));
            }
            entries(&room.tail().rows).for_each(&mut write);
            has_blocks.then(|| write(Saved::Notes(room.notes.clone())));
        }
    }
}

/// Builds the messages of a snapshot, line by line. Errors say why a line is invalid.
pub(in super::super) struct Loader {
    messages: MessageStorage,
    /// Before the first conversion: each index, with the time and the size of its message.
    places: Vec<(Index, Option<(u64, u64)>)>,
    /// Also then: the tombstones whose deletion has not come yet, each with its room and the index of that.
    gone: BTreeMap<Index, (RoomId, Index)>,
}

impl Loader {
    pub(in super::super) fn new(history: Option<SavedHistory>, cache: Arc<Cache>) -> Self {
        let block_bytes = history.as_ref().map(|it| it.block_bytes.max(BLOCK_BYTES_LEAST));
        let times = history.map_or_default(|it| it.times);
        let messages = MessageStorage { times, block_bytes, cache, ..MessageStorage::default() };
        Self { messages, places: Vec::new(), gone: BTreeMap::new() }
    }

    /// The entries of `room_id` up to `seq` were discarded.
    pub(in super::super) fn forgotten(&mut self, room_id: &str, seq: Index) {
        self.messages.change(room_id, |room| room.forgotten = seq);
    }

    /// Takes the next line of `room_id`. Returns the last index of the room.
    pub(in super::super) fn line(&mut self, room_id: &str, line: Saved) -> Result<Index, String> {
        let index_of = |msg: &Message| msg.seq.unwrap_or_default();
        let (details, line) = match line {
            Saved::With(details, line) if self.messages.has_shared_blocks() => (*details, *line),
            line => (Details::default(), line),
        };
        let mut take =
            |entry, msg: Option<&Message>| self.entry_with(room_id, entry, msg, &details);
        match line {
            Saved::Said(msg) => take(Item::Message(index_of(&msg)), Some(&msg))?,
            Saved::Gone { entry, by } => {
                take(Item::Tombstone { seq: index_of(&entry), by }, Some(&entry))?;
            }
            Saved::Deletion { seq, of } => take(Item::Deletion { seq, of }, None)?,
            Saved::Change { seq, of } => take(Item::Change { seq, of }, None)?,
            Saved::With(..) => return Err("these details belong to no entry".into()),
            _ if self.messages.block_bytes.is_none() => {
                return Err("this version has no blocks".into());
            }
            Saved::Block(id, head) => self.messages.change(room_id, |room| {
                let fits = room.tail().rows.is_empty()
                    && (room.last() + 1..=head.last).contains(&head.first);
                let fault = || format!("the block {id} does not continue {room_id}");
                fits.then(|| room.push_block(Block::saved(head, id))).ok_or_else(fault)
            })?,
            Saved::Cut { is_shared } => self.messages.change(room_id, |room| room.cut(is_shared)),
            Saved::Notes(notes) => self.messages.change(room_id, |room| room.notes = notes),
        }
        Ok(self.messages.rooms.get(room_id).map_or(0, Room::last))
    }

    /// Takes the next `entry` of `room_id`, with its message or tombstone.
    pub(super) fn entry(
        &mut self,
        room_id: &str,
        entry: Item,
        msg: Option<&Message>,
    ) -> Result<(), String> {
        self.entry_with(room_id, entry, msg, &Details::default())
    }

    fn entry_with(
        &mut self,
        room_id: &str,
        entry: Item,
        msg: Option<&Message>,
        details: &Details,
    ) -> Result<(), String> {
        let (seq, last) = (entry.seq(), self.messages.rooms.get(room_id).map_or(0, Room::last));
        if seq <= last {
            return Err(format!("the place {seq} of {room_id} stands behind {last}"));
        }
        let has_blocks = self.messages.block_bytes.is_some();
        let is_a = |kind| msg.is_some_and(|it| it.record_type() == kind && it.room_id == room_id);
        let is_valid = match entry {
            Item::Message(_) => is_a(RecordType::Chat),
            Item::Tombstone { by, .. } => {
                self.gone.extend((!has_blocks).then(|| (seq, (room_id.into(), by))));
                is_a(RecordType::Delete)
            }
            Item::Change { of, .. } => {
                (details.cause.is_some() || details.is_erased) && (1..seq).contains(&of)
            }
            Item::Deletion { .. } if !details.is_empty() => false,
            // With blocks its tombstone may be in the store.
            Item::Deletion { of, .. } if has_blocks => (1..seq).contains(&of),
            Item::Deletion { of, .. } => self.gone.remove(&of) == Some((room_id.into(), seq)),
        };
        if !is_valid {
            return Err(format!("the place {seq} of {room_id} has not what belongs there"));
        }
        let time_and_size = msg.and_then(|msg| Some((msg.timestamp?, size_of(msg))));
        self.places.extend((!has_blocks).then_some((seq, time_and_size)));
        let block_bytes = if has_blocks { usize::MAX } else { BLOCK_BYTES };
        let msg = msg.map(|msg| (msg, msg.timestamp));
        self.messages.change(room_id, |room| room.append(entry, msg, details, block_bytes));
        Ok(())
    }

    /// Fails if two rooms have the same index, because renaming may merge them, and if a deletion is missing.
    pub(in super::super) fn finish(self) -> Result<MessageStorage, String> {
        let Self { mut messages, mut places, gone } = self;
        places.sort_unstable();
        if let Some(pair) = places.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(format!("two rooms have the place {}", pair[0].0));
        }
        if let Some((room_id, _)) = gone.values().next() {
            return Err(format!("a deletion is missing in {room_id}"));
        }
        for (seq, (ms, bytes)) in places.into_iter().filter_map(|(seq, it)| Some((seq, it?))) {
            messages.times.push(ms, seq, bytes);
        }
        messages.find_unconverted();
        Ok(messages)
    }
}

impl MessageStorage {
    /// Returns an immutable copy.
    pub(in super::super) fn freeze(&self) -> FrozenRooms {
        let saved = |block_bytes| SavedHistory { block_bytes, times: self.times.clone() };
        FrozenRooms {
            history: self.block_bytes.map(saved),
            has_blocks: self.has_shared_blocks(),
            rooms: self.rooms.clone(),
        }
    }

    /// The marks with their timestamps, if one of those is wrong.
    pub(in super::super) fn saved_marks(&self) -> Option<SavedMarks> {
        self.times.has_wrong_timestamps().then(|| self.times.to_saved())
    }

    /// Takes the `saved` marks of a snapshot with the log time `now_ms`. Without any, repairs the marks that an older version has made.
    pub(in super::super) fn restore_marks(
        &mut self,
        saved: Option<SavedMarks>,
        now_ms: u64,
        latest_ms: u64,
    ) {
        if let Some(saved) = saved {
            self.times = saved.into();
            return;
        }
        let known = self.rooms.values().flat_map(|room| {
            let blocks = room.blocks().map(|block| (block.head.last, block.head.ms.1));
            let tail = room.tail().rows.iter_from(0).filter(|row| row.link.is_none());
            blocks.chain(tail.map(|row| (row.seq, row.ms)))
        });
        self.times.repair(known, now_ms, latest_ms);
    }

    /// The number of lines that the [copy](Self::freeze) passes on.
    pub(crate) fn count_lines(&self) -> u64 {
        let further = self.amount.blocks + self.rooms.len() as u64;
        self.amount.in_memory + if self.has_shared_blocks() { further } else { 0 }
    }

    /// The number of rooms that have discarded entries.
    pub(in super::super) fn count_shortened(&self) -> u64 {
        self.amount.shortened
    }

    /// The ids of the blocks in the store, and `with_unsaved` also of those that are on their way there.
    pub(crate) fn block_ids(&self, with_unsaved: bool) -> BlockIds {
        let blocks = self.rooms.values().flat_map(Room::blocks);
        let is_wanted = |it: &&Block| it.packed().is_none() || with_unsaved && it.is_shared();
        blocks.filter(is_wanted).map(|block| block.id).collect()
    }

    /// The names of all senders; a name may appear several times.
    pub(in super::super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.rooms.values().flat_map(Room::senders)
    }

    /// Returns the same messages with other names. Rooms that get the same name are merged in order.
    pub(in super::super) fn renamed(
        &self,
        mut user: impl FnMut(&str) -> Name,
        mut room: impl FnMut(&str) -> Name,
    ) -> Self {
        let mut merged: BTreeMap<Name, Vec<&Room>> = BTreeMap::new();
        for (old, part) in self.rooms.iter() {
            merged.entry(room(old)).or_default().push(part);
        }
        let mut loader = Loader::new(None, self.cache.clone());
        for (name, rooms) in merged {
            let forgotten = rooms.iter().map(|room| room.forgotten).max().unwrap_or_default();
            if forgotten > 0 {
                loader.forgotten(&name, forgotten);
            }
            let parts: Vec<Part> = rooms.into_iter().map(as_one_part).collect();
            let mut rows: Vec<_> = parts.iter().flat_map(|part| part.rows.iter_from(0)).collect();
            rows.sort_by_key(|row| row.seq);
            for row in rows {
                let msg = row.to_message().map(|old| {
                    let sender_id = user(&old.sender_id).into();
                    Message { sender_id, room_id: RoomId::from(&name), ..old }
                });
                // The indexes are in order, and each entry has its message.
                let restored = loader.entry(&name, entry_of(&row), msg.as_ref());
                debug_assert_eq!(restored, Ok(()));
            }
        }
        loader.gone.clear();
        loader.finish().unwrap_or_else(|_| self.clone())
    }

    /// All messages, in order, with the tombstones of deleted ones. Returns all at once and waits for the disk, so use it only for small
    /// histories.
    #[cfg(test)]
    pub(crate) fn all(&self) -> Vec<crate::protocol::Entry> {
        let mut all = Vec::new();
        for room in self.rooms.values() {
            room.visit_patiently(0, |row| {
                all.extend(row.to_message().map(crate::protocol::Entry::from));
                true
            });
        }
        all.sort_by_key(|entry| entry.seq);
        all
    }

    /// Whether `other` has the same messages. Blocks with the same hash are not read.
    pub(in super::super) fn has_same_messages(&self, other: &Self) -> bool {
        let in_use = |(_, room): &(&RoomId, &Room)| room.amount().entries() > 0;
        let (own, others) =
            (|| self.rooms.iter().filter(in_use), || other.rooms.iter().filter(in_use));
        own().map(|(id, _)| id).eq(others().map(|(id, _)| id))
            && own().zip(others()).all(|((_, own), (_, other))| {
                let same = own.blocks().zip(other.blocks()).take_while(|(a, b)| a.id == b.id);
                let after = same.last().map_or(0, |(block, _)| block.head.last);
                said_after(own, after) == said_after(other, after)
            })
    }

    /// The rooms with messages, by name.
    #[doc(hidden)]
    #[cfg(test)]
    pub(crate) fn rooms(&self) -> impl Iterator<Item = (&RoomId, &Room)> {
        self.rooms.iter()
    }
}

/// All entries of `room`, not compressed.
fn as_one_part(room: &Room) -> Part {
    let mut part = Part::default();
    room.visit_patiently(0, |row| {
        part.push_row(row);
        true
    });
    part
}

/// A hash of the index, time, sender, text and details of each message of `room` after the index `after`.
fn said_after(room: &Room, after: Index) -> impl PartialEq + use<> {
    let mut hash = crate::domain::hash::Hash::new();
    room.visit_patiently(after, |row| {
        if let Some(msg) = row.to_message() {
            let said = (msg.seq, msg.timestamp, &msg.sender_id, msg.content.text_or_json());
            hash.update(serde_json::to_vec(&said).unwrap_or_default());
            hash.update(row.details);
        }
        true
    });
    hash.finalize()
}
