//! The messages of all rooms, in order.
//!
//! ```text
//!   lobby:  12 message   15 message   16 deleted   20 deletion of 16   21 message
//!                                     └─ a tombstone: index and sender stay, the text is gone
//! ```
//!
//! An entry of a room is discarded only together with all earlier ones, so positions that clients have stay valid. A
//! deletion is an entry of its own: a returning client is sent the deletions that it missed, like the messages.
//!
//! **Memory.** All messages are in memory, but not as [`Message`]s. A room's messages are rows in blocks, the old ones
//! compressed, beside columns of numbers (`packed`, `room`, `ids`, `times`). A [`Message`] is built from its row on
//! demand. `docs/performance.md` has the memory that a message takes.
//!
//! Leaves out: messages that are only on disk. The end of a room, which is read often, is not compressed. The rest is
//! decompressed a block at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use times::Times;

use crate::domain::content::RoomStatistics;
use crate::domain::ids::{Name, partners};
use crate::domain::{Entry, Index, Message, MessageType};
use crate::server::packed::Reader;

mod ids;
mod room;
mod times;

pub(super) use room::RoomHistory;
pub use room::{Room, RoomEntry};

/// The size of a short message without its text in the log, in bytes.
const ROW_BYTES: u64 = 200;

/// The memory of a room or a conversation without its messages, in bytes.
const ROOM_BYTES: u64 = 2048;

/// The approximate size of `msg` on disk, in bytes.
fn size_of(msg: &Message) -> u64 {
    ROW_BYTES + msg.content.text().len() as u64
}

/// The time of a message in a snapshot, in milliseconds since 1970, and its size in bytes.
pub(super) fn time_and_size(msg: &Message) -> Option<(u64, u64)> {
    msg.timestamp.map(|ms| (ms, size_of(msg)))
}

/// All messages, by room, by index and by id.
#[derive(Clone, Debug, Default)]
pub struct MessageStorage {
    rooms: BTreeMap<String, Room>,
    /// The names of the rooms that are no conversations. There can be many more conversations.
    public: BTreeSet<String>,
    /// For each user the rooms of the user's conversations, by the last index in each.
    conversations: BTreeMap<String, BTreeMap<Index, String>>,
    /// The times of the messages of all rooms.
    times: Times,
    /// How many messages and tombstones are kept.
    len: u64,
    deleted: u64,
    /// The total size of the texts, in bytes.
    bytes: u64,
    /// See [`memory_bytes`](Self::memory_bytes).
    memory_bytes: u64,
}

impl MessageStorage {
    /// Stores `msg`, a CHAT, at the end of its room, with the timestamp `ms`.
    pub(super) fn store(&mut self, seq: Index, msg: &Message, ms: u64) {
        self.times.push(ms, seq, size_of(msg));
        self.len += 1;
        self.change(&msg.room_id, |room| room.store(seq, msg, Some(ms)));
    }

    /// Changes the room `room_id`, which is created if there is none. Keeps the totals and `conversations` up to date.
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
        if let Some((first, last)) = partners(room_id).filter(|_| now != before) {
            for user in [first, last] {
                let rooms = self.conversations.entry(user.into()).or_default();
                let known = rooms.remove(&before);
                rooms.insert(now, known.unwrap_or_else(|| room_id.into()));
            }
        }
        changed
    }

    /// Deletes the message at the index `place` of `room_id`, by the deletion at `seq`. Returns false if it is already
    /// deleted.
    pub(super) fn delete(&mut self, room_id: &str, place: Index, seq: Index) -> bool {
        let deleted = self.rooms.contains_key(room_id)
            && self.change(room_id, |room| room.delete(place, seq));
        self.deleted += u64::from(deleted);
        deleted
    }

    /// Discards the entries up to `seq`, and later deletions of those messages: in the room `only`, or in all rooms. The sizes of
    /// messages that only one room has discarded still count in [`bytes_up_to`](Self::bytes_up_to), until a snapshot is loaded.
    pub(super) fn forget_up_to(&mut self, only: Option<&str>, seq: Index) {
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

    /// Loads from a snapshot that the entries of `room_id` up to `seq` were discarded.
    pub(super) fn restore_forgotten(&mut self, room_id: &str, seq: Index) {
        self.change(room_id, |room| room.restore_forgotten(seq));
    }

    /// The index of the last message before `since_ms`; 0 if there is none.
    pub fn last_before(&self, since_ms: u64) -> Index {
        self.times.last_before(since_ms)
    }

    /// The last index after which there are at least `bytes` of messages; 0 if there is none.
    pub fn last_before_newest(&self, bytes: u64) -> Index {
        self.times.last_before_newest(bytes)
    }

    /// The approximate size of the messages up to `seq`, in bytes, as they are stored on disk.
    pub fn bytes_up_to(&self, seq: Index) -> u64 {
        self.times.bytes_up_to(seq)
    }

    /// The time of the message at `seq`, in milliseconds since 1970.
    pub fn time_of(&self, seq: Index) -> u64 {
        self.times.time_of(seq)
    }

    /// Loads a room's next entry from a snapshot. `msg` is its message or its tombstone. The error says why the entry
    /// is invalid.
    pub(super) fn restore(
        &mut self,
        room_id: &str,
        place: RoomEntry,
        msg: Option<&Message>,
    ) -> Result<(), String> {
        let is_one = |msg: &Message, kind| msg.message_type == kind && msg.room_id == room_id;
        self.change(room_id, |room| {
            let (seq, last) = (place.seq(), room.last());
            match (place, msg) {
                _ if seq <= last => {
                    return Err(format!("the place {seq} of {room_id} stands behind {last}"));
                }
                (RoomEntry::Deletion { of, .. }, _) if room.is_deleted_by(of, seq) => {
                    room.restore_deletion(seq, of);
                }
                (RoomEntry::Message(_), Some(msg)) if is_one(msg, MessageType::Chat) => {
                    room.store(seq, msg, msg.timestamp);
                }
                (RoomEntry::Tombstone { by, .. }, Some(msg))
                    if is_one(msg, MessageType::Delete) =>
                {
                    room.restore_gone(seq, by, msg);
                }
                _ => {
                    return Err(format!("the place {seq} of {room_id} has not what belongs there"));
                }
            }
            Ok(())
        })?;
        self.deleted += u64::from(matches!(place, RoomEntry::Tombstone { .. }));
        self.len += u64::from(msg.is_some());
        Ok(())
    }

    /// Loads the [times and sizes](time_and_size) of the messages, after all entries of a snapshot. Fails if two rooms
    /// have the same index, because renaming may merge them, and if a deletion is missing.
    pub(super) fn restore_times(
        &mut self,
        mut places: Vec<(Index, Option<(u64, u64)>)>,
    ) -> Result<(), String> {
        places.sort_unstable();
        if let Some(pair) = places.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(format!("two rooms have the place {}", pair[0].0));
        }
        if let Some((room_id, _)) = self.rooms.iter().find(|(_, room)| !room.has_all_deletions()) {
            return Err(format!("a deletion is missing in {room_id}"));
        }
        for (seq, message) in places {
            if let Some((ms, bytes)) = message {
                self.times.push(ms, seq, bytes);
            }
        }
        Ok(())
    }

    /// The names of all senders; a name may appear several times.
    pub(super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.rooms.values().flat_map(Room::senders)
    }

    /// Returns the same messages with other names. Rooms that get the same name are merged in order.
    pub(super) fn renamed(
        &self,
        mut user: impl FnMut(&str) -> Name,
        mut room: impl FnMut(&str) -> Name,
    ) -> Self {
        let mut parts: BTreeMap<Name, Vec<&Room>> = BTreeMap::new();
        for (old, part) in &self.rooms {
            parts.entry(room(old)).or_default().push(part);
        }
        let (mut renamed, mut times) = (Self::default(), Vec::new());
        for (name, parts) in parts {
            let forgotten = parts.iter().map(|part| part.forgotten()).max().unwrap_or_default();
            if forgotten > 0 {
                renamed.restore_forgotten(&name, forgotten);
            }
            let mut places: Vec<(RoomEntry, usize)> = Vec::new();
            for (number, part) in parts.iter().enumerate() {
                places.extend(part.places().map(|place| (place, number)));
            }
            places.sort_unstable_by_key(|(place, _)| place.seq());
            let mut readers = vec![Reader::default(); parts.len()];
            for (place, number) in places {
                let is_message = !matches!(place, RoomEntry::Deletion { .. });
                let old = is_message.then(|| parts[number].read(place.seq(), &mut readers[number]));
                let msg = old.flatten().map(|old| {
                    let sender_id = user(&old.sender_id).into();
                    Message { sender_id, room_id: name.to_string(), ..old }
                });
                times.push((place.seq(), msg.as_ref().and_then(time_and_size)));
                // The indexes are in order, and each entry has its message.
                let restored = renamed.restore(&name, place, msg.as_ref());
                debug_assert_eq!(restored, Ok(()));
            }
        }
        let restored = renamed.restore_times(times);
        debug_assert_eq!(restored, Ok(()));
        renamed
    }

    /// All messages, in order, with the tombstones of deleted ones. Returns all at once, so use it only for small
    /// histories.
    pub fn all(&self) -> Vec<Entry> {
        let mut all = Vec::new();
        for room in self.rooms.values() {
            room.history().visit(|_, msg| all.extend(msg.map(Entry::from)));
        }
        all.sort_by_key(|entry| entry.seq);
        all
    }

    /// The number of messages, including tombstones.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// The most memory that the messages need, in bytes. It includes their copies in snapshots.
    pub fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }

    /// Whether there are no messages.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The room `room_id`, if it has messages.
    pub fn room(&self, room_id: &str) -> Option<&Room> {
        self.rooms.get(room_id)
    }

    /// Calls `visit` for the messages of `room_id` from `since_ms` on and after the index `after`, in order, until it
    /// returns false. A deleted message is passed as `None`.
    pub fn visit_since(
        &self,
        room_id: &str,
        since_ms: u64,
        after: Index,
        visit: impl FnMut(Index, Option<Message>) -> bool,
    ) {
        if let Some(room) = self.room(room_id) {
            room.visit_after(after.max(self.last_before(since_ms)), visit);
        }
    }

    /// The number of messages in `room_id`, without deleted ones.
    pub fn count(&self, room_id: &str) -> u64 {
        self.rooms.get(room_id).map_or(0, Room::messages)
    }

    /// The number of tombstones.
    pub fn deleted(&self) -> u64 {
        self.deleted
    }

    /// The rooms with messages, by name.
    pub fn rooms(&self) -> impl Iterator<Item = (&String, &Room)> {
        self.rooms.iter()
    }

    /// The first room or conversation with a message of `user`, among those whose names are not before `from`.
    pub fn first_room_of(&self, user: &str, from: &str) -> Option<(&String, &Room)> {
        let mut rooms = self.rooms.range::<str, _>((Bound::Included(from), Bound::Unbounded));
        rooms.find(|(_, room)| room.has_sender(user))
    }

    /// The names of the rooms with messages that are in `names`, in order. Conversations are left out.
    pub fn rooms_in(&self, names: (Bound<&str>, Bound<&str>)) -> impl Iterator<Item = &String> {
        self.public.range::<str, _>(names)
    }

    /// The conversations of `user` with an entry after the index `after`, which may be discarded. Others cost nothing.
    pub fn conversations_of(
        &self,
        user: &str,
        after: Index,
    ) -> impl Iterator<Item = (&String, &Room)> {
        let of_user = self.conversations.get(user).into_iter();
        let later = of_user.flat_map(move |rooms| rooms.range(after.saturating_add(1)..));
        later.filter_map(|(_, room_id)| self.rooms.get_key_value(room_id))
    }

    /// The total size of the texts, in bytes, without deleted messages.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The statistics of `room_id`.
    pub fn room_statistics(&self, room_id: &str) -> RoomStatistics {
        self.rooms.get(room_id).map_or_else(
            || RoomStatistics { room_id: room_id.into(), ..RoomStatistics::default() },
            |room| room.statistics(room_id),
        )
    }
}

#[cfg(test)]
mod tests;
