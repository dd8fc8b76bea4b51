//! Work on all messages at once: saving and loading them for a [snapshot](super::super::snapshot), and loading them under other names.

use std::collections::BTreeMap;

use super::{MessageStorage, Room, RoomEntry, size_of};
use crate::domain::ids::Name;
use crate::domain::{Entry, Index, Message};
use crate::server::packed::Reader;

/// The time of a message in a snapshot, in milliseconds since 1970, and its size in bytes.
pub(in super::super) fn time_and_size(msg: &Message) -> Option<(u64, u64)> {
    msg.timestamp.map(|ms| (ms, size_of(msg)))
}

impl MessageStorage {
    /// Loads from a snapshot that the entries of `room_id` up to `seq` were discarded.
    pub(in super::super) fn restore_forgotten(&mut self, room_id: &str, seq: Index) {
        self.change(room_id, |room| room.restore_forgotten(seq));
    }

    /// Loads a room's next entry from a snapshot. `msg` is its message or its tombstone. The error says why the entry
    /// is invalid.
    pub(in super::super) fn restore(
        &mut self,
        room_id: &str,
        place: RoomEntry,
        msg: Option<&Message>,
    ) -> Result<(), String> {
        self.change(room_id, |room| room.restore(room_id, place, msg))?;
        self.deleted += u64::from(matches!(place, RoomEntry::Tombstone { .. }));
        self.len += u64::from(msg.is_some());
        Ok(())
    }

    /// Loads the [times and sizes](time_and_size) of the messages, after all entries of a snapshot. Fails if two rooms
    /// have the same index, because renaming may merge them, and if a deletion is missing.
    pub(in super::super) fn restore_times(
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
    pub(in super::super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.rooms.values().flat_map(Room::senders)
    }

    /// Returns the same messages with other names. Rooms that get the same name are merged in order.
    pub(in super::super) fn renamed(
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

    /// The rooms with messages, by name.
    #[doc(hidden)]
    pub fn rooms(&self) -> impl Iterator<Item = (&String, &Room)> {
        self.rooms.iter()
    }
}
