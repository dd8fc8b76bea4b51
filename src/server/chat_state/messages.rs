//! The [stored messages](super::store) in memory.
//!
//! The messages are not kept as [`Message`]s. A room's messages are rows in blocks, the old ones
//! compressed, beside columns of numbers (`packed`, `room`, `ids`, `times`). A [`Message`] is built from its row on
//! demand. `docs/performance.md` has the memory that a message takes.
//!
//! Leaves out: messages that are only on disk. The end of a room, which is read often, is not compressed. The rest is
//! decompressed a block at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};

use times::Times;

pub use super::store::RoomEntry;
use super::store::{Count, End, Key, MessageStore, Oldest, RoomSummary, Rooms, Seek};
use crate::domain::ids::partners;
use crate::domain::{Index, Message};
use crate::server::packed::Reader;

mod ids;
mod old_methods;
mod room;
mod times;
mod whole;

#[doc(hidden)]
pub use room::Room;
pub(super) use room::RoomHistory;
pub(super) use whole::time_and_size;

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
pub struct MessageStorage {
    rooms: BTreeMap<String, Room>,
    /// The names of the rooms that are no conversations. There can be many more conversations.
    public: BTreeSet<String>,
    /// All rooms and conversations, by the last index in each.
    latest: BTreeMap<Index, String>,
    /// For each user the rooms of the user's conversations, by the last index in each.
    conversations: BTreeMap<String, BTreeMap<Index, String>>,
    /// The times of the messages of all rooms.
    times: Times,
    /// How many messages and tombstones are kept.
    len: u64,
    deleted: u64,
    /// The total size of the texts, in bytes.
    bytes: u64,
    /// See [`Count::MemoryBytes`].
    memory_bytes: u64,
}

/// Caches what the store has read around the last message: its decompressed block.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cursor(Reader);

impl MessageStore for MessageStorage {
    fn store(&mut self, seq: Index, msg: &Message, ms: u64) {
        self.times.push(ms, seq, size_of(msg));
        self.len += 1;
        self.change(&msg.room_id, |room| room.store(seq, msg, Some(ms)));
    }

    fn delete(&mut self, room_id: &str, of: Index, seq: Index) -> bool {
        let deleted =
            self.rooms.contains_key(room_id) && self.change(room_id, |room| room.delete(of, seq));
        self.deleted += u64::from(deleted);
        deleted
    }

    fn forget(&mut self, only: Option<&str>, seq: Index) {
        let rooms = self.rooms.keys().filter(|id| only.is_none_or(|only| only == *id));
        for room_id in rooms.cloned().collect::<Vec<_>>() {
            let (messages, tombstones) = self.change(&room_id, |room| room.forget_up_to(seq));
            self.len -= messages + tombstones;
            self.deleted -= tombstones;
        }
        if only.is_none() {
            self.times.forget_up_to(seq);
        }
    }

    fn find(&self, room_id: &str, key: Key, cursor: &mut Cursor) -> Vec<Message> {
        self.rooms.get(room_id).map(|room| room.find(key, &mut cursor.0)).unwrap_or_default()
    }

    fn page(&self, room_id: &str, after: Index, take: impl FnMut(Index, Option<Message>) -> bool) {
        if let Some(room) = self.rooms.get(room_id) {
            room.visit_after(after, take);
        }
    }

    fn seek(&self, room_id: &str, seek: Seek) -> Option<RoomEntry> {
        self.rooms.get(room_id)?.seek(seek)
    }

    fn oldest(&self, end: End) -> Oldest {
        let up_to = match end {
            End::BeforeMs(ms) => self.times.last_before(ms),
            End::BeforeBytes(bytes) => self.times.last_before_newest(bytes),
        };
        Oldest { up_to, until_ms: self.times.time_of(up_to), bytes: self.times.bytes_up_to(up_to) }
    }

    fn count(&self, count: Count) -> u64 {
        let in_room = |room_id, after, from: fn(&Room, usize) -> usize| {
            self.rooms.get::<str>(room_id).map_or(0, |it| from(it, it.first_after(after)) as u64)
        };
        match count {
            Count::Entries(room_id, after) => in_room(room_id, after, |room, at| room.len() - at),
            Count::Messages(room_id, after) => in_room(room_id, after, Room::count_messages_from),
            Count::News(room_id, after) => in_room(room_id, after, Room::count_news_from),
            Count::Kept => self.len,
            Count::Tombstones => self.deleted,
            Count::TextBytes => self.bytes,
            Count::DiskBytes => self.times.bytes_up_to(Index::MAX),
            Count::MemoryBytes => self.memory_bytes,
        }
    }

    fn rooms(&self, rooms: Rooms) -> Box<dyn Iterator<Item = &String> + '_> {
        match rooms {
            Rooms::All => Box::new(self.rooms.keys()),
            Rooms::Public(names) => Box::new(self.public.range::<str, _>(names)),
            Rooms::Conversations { user, after } => {
                let of_user = self.conversations.get(user).into_iter();
                let later = of_user.flat_map(move |rooms| rooms.range(after.saturating_add(1)..));
                Box::new(later.map(|(_, room_id)| room_id))
            }
            Rooms::Changed { after } => {
                Box::new(self.latest.range(after.saturating_add(1)..).map(|(_, room_id)| room_id))
            }
            Rooms::FirstOf { user, from } => {
                let mut rooms = self.rooms.range::<str, _>((Included(from), Unbounded));
                Box::new(rooms.find(|(_, room)| room.has_sender(user)).map(|it| it.0).into_iter())
            }
        }
    }

    fn summary(&self, room_id: &str) -> Option<RoomSummary> {
        self.rooms.get(room_id).map(Room::summary)
    }
}

impl MessageStorage {
    /// Changes the room `room_id`, which is created if there is none. Keeps the totals, `latest` and `conversations` up to date.
    fn change<T>(&mut self, room_id: &str, change: impl FnOnce(&mut Room) -> T) -> T {
        if !self.rooms.contains_key(room_id) {
            self.rooms.insert(room_id.into(), Room::default());
            self.memory_bytes += ROOM_BYTES;
            self.public.extend(partners(room_id).is_none().then(|| room_id.to_string()));
        }
        let room = self.rooms.get_mut(room_id).expect("it is there, since above at the latest");
        let (bytes, memory_bytes, before) = (room.bytes(), room.memory_bytes(), room.last());
        let changed = change(room);
        self.bytes = self.bytes + room.bytes() - bytes;
        self.memory_bytes = self.memory_bytes + room.memory_bytes() - memory_bytes;
        let now = room.last();
        if now != before {
            let move_up = |rooms: &mut BTreeMap<Index, String>| {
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
