//! The methods of the library's earlier releases that [`MessageStore`] replaces. New code uses none of this.

#![allow(missing_docs, reason = "the methods that they stand for have it")]

use std::ops::Bound;

use super::{Key, MessageStorage, MessageStore, Room, RoomEntry, Rooms, Seek};
use crate::domain::content::RoomStatistics;
use crate::domain::{Index, Message};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::packed::Reader;

#[doc(hidden)]
impl ReplicatedStorage {
    pub fn message_storage(&self) -> &MessageStorage {
        &self.messages
    }

    pub fn room(&self, room_id: &str) -> Option<&Room> {
        self.messages.room(room_id)
    }

    pub fn conversations(
        &self,
        session: &str,
        after: Index,
    ) -> (Index, impl Iterator<Item = (&String, &Room)>) {
        let (after, names) = self.readable_conversations(session, after);
        (after, names.filter_map(|name| self.messages.rooms.get_key_value(name)))
    }
}

#[doc(hidden)]
impl MessageStorage {
    pub fn last_before(&self, since_ms: u64) -> Index {
        self.times.last_before(since_ms)
    }

    pub fn last_before_newest(&self, bytes: u64) -> Index {
        self.times.last_before_newest(bytes)
    }

    pub fn bytes_up_to(&self, seq: Index) -> u64 {
        self.times.bytes_up_to(seq)
    }

    pub fn time_of(&self, seq: Index) -> u64 {
        self.times.time_of(seq)
    }

    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn deleted(&self) -> u64 {
        self.deleted
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub fn memory_bytes(&self) -> u64 {
        self.memory_bytes
    }

    pub fn room(&self, room_id: &str) -> Option<&Room> {
        self.rooms.get(room_id)
    }

    pub fn count(&self, room_id: &str) -> u64 {
        self.room(room_id).map_or(0, Room::messages)
    }

    pub fn room_statistics(&self, room_id: &str) -> RoomStatistics {
        self.summary(room_id).unwrap_or_default().statistics(room_id)
    }

    pub fn visit_since(
        &self,
        room_id: &str,
        since_ms: u64,
        after: Index,
        visit: impl FnMut(Index, Option<Message>) -> bool,
    ) {
        self.page(room_id, after.max(self.last_before(since_ms)), visit);
    }

    pub fn first_room_of(&self, user: &str, from: &str) -> Option<(&String, &Room)> {
        self.rooms.get_key_value(MessageStore::rooms(self, Rooms::FirstOf { user, from }).next()?)
    }

    pub fn rooms_in(&self, names: (Bound<&str>, Bound<&str>)) -> impl Iterator<Item = &String> {
        MessageStore::rooms(self, Rooms::Public(names))
    }

    pub fn conversations_of(
        &self,
        user: &str,
        after: Index,
    ) -> impl Iterator<Item = (&String, &Room)> {
        let names = MessageStore::rooms(self, Rooms::Conversations { user, after });
        names.filter_map(|name| self.rooms.get_key_value(name))
    }
}

#[doc(hidden)]
impl Room {
    pub fn is_empty(&self) -> bool {
        self.place(0).is_none()
    }

    pub fn messages(&self) -> u64 {
        self.summary().messages
    }

    pub fn first_of_last(&self, limit: usize) -> usize {
        let first = self.first_of_last_before(Index::MAX, limit);
        first.checked_sub(1).map_or(self.len(), |before| self.first_after(before))
    }

    pub fn first_of_last_before(&self, before: Index, limit: usize) -> Index {
        self.seek(Seek::Last { count: limit, before }).map_or(0, RoomEntry::seq)
    }

    pub fn has_deletion_after(&self, seq: Index) -> bool {
        self.summary().last_deletion > seq
    }

    pub fn at(&self, seq: Index) -> Option<Message> {
        self.read(seq, &mut Reader::default())
    }

    pub fn without_text(&self, seq: Index) -> Option<Message> {
        self.find(Key::WithoutText(seq), &mut Reader::default()).pop()
    }

    pub fn with_id(&self, user: &str, message_id: &str) -> Vec<Message> {
        self.find(Key::Id { user, message_id }, &mut Reader::default())
    }
}
