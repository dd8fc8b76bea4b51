//! The methods of the library's earlier releases that [`MessageStore`] replaces. They wait for the disk. New code uses none of this.

#![allow(missing_docs, reason = "the methods that they stand for have it")]

use std::ops::Bound;

use super::{
    Count, Item, Key, MessageStorage, MessageStore, Room, Seek, WhichRooms, as_page, entry_of,
};
use crate::domain::content::RoomStatistics;
use crate::domain::{Index, Message};
use crate::server::chat_state::ReplicatedStorage;

/// An entry of a room, other than an edit or a reaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomEntry {
    Message(Index),
    Tombstone { seq: Index, by: Index },
    Deletion { seq: Index, of: Index },
}

impl RoomEntry {
    pub fn seq(self) -> Index {
        match self {
            Self::Message(seq) | Self::Tombstone { seq, .. } | Self::Deletion { seq, .. } => seq,
        }
    }

    fn of(item: Item) -> Option<Self> {
        Some(match item {
            Item::Message(seq) => Self::Message(seq),
            Item::Tombstone { seq, by } => Self::Tombstone { seq, by },
            Item::Deletion { seq, of } => Self::Deletion { seq, of },
            Item::Change { .. } => return None,
        })
    }
}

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
        let (after, names) = self.rights().readable_conversations(session, after);
        (after, names.filter_map(|name| self.messages.rooms.get_key_value(name)))
    }
}

#[doc(hidden)]
impl MessageStorage {
    pub fn last_before(&self, since_ms: u64) -> Index {
        let least = self.times.before(since_ms).up_to;
        let of_room =
            |room: &Room| room.patiently(|| room.last_before(since_ms, least, &self.times));
        self.rooms.values().map(of_room).fold(least, Index::max)
    }

    pub fn last_before_newest(&self, bytes: u64) -> Index {
        self.times.before_newest(bytes).up_to
    }

    pub fn bytes_up_to(&self, seq: Index) -> u64 {
        self.times.up_to(seq).bytes
    }

    pub fn time_of(&self, seq: Index) -> u64 {
        self.times.time_of(seq)
    }

    pub fn len(&self) -> u64 {
        MessageStore::count(self, Count::Kept)
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn deleted(&self) -> u64 {
        self.amount.tombstones
    }

    pub fn bytes(&self) -> u64 {
        self.amount.text_bytes
    }

    pub fn memory_bytes(&self) -> u64 {
        MessageStore::count(self, Count::MemoryBytes)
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
        if let Some(room) = self.room(room_id) {
            let earlier = room.patiently(|| MessageStore::last_before(self, room_id, since_ms));
            room.visit_after(after.max(earlier), visit);
        }
    }

    pub fn first_room_of(&self, user: &str, from: &str) -> Option<(&String, &Room)> {
        self.rooms
            .get_key_value(MessageStore::rooms(self, WhichRooms::FirstOf { user, from }).next()?)
    }

    pub fn rooms_in(&self, names: (Bound<&str>, Bound<&str>)) -> impl Iterator<Item = &String> {
        MessageStore::rooms(self, WhichRooms::Public(names))
    }

    pub fn conversations_of(
        &self,
        user: &str,
        after: Index,
    ) -> impl Iterator<Item = (&String, &Room)> {
        let names = MessageStore::rooms(self, WhichRooms::Conversations { user, after });
        names.filter_map(|name| self.rooms.get_key_value(name))
    }
}

#[doc(hidden)]
impl Room {
    pub fn len(&self) -> usize {
        (self.amount().entries() - self.amount().changes) as usize
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn forgotten(&self) -> Index {
        self.forgotten
    }

    pub fn place(&self, index: usize) -> Option<RoomEntry> {
        let (mut left, mut after, mut found) = (index as u64, 0, None);
        for block in self.blocks() {
            let Some(rest) = left.checked_sub(block.amount().entries() - block.amount().changes)
            else {
                break;
            };
            (left, after) = (rest, block.head.last);
        }
        self.visit_patiently(after, |row| {
            let Some(entry) = RoomEntry::of(entry_of(&row)) else { return true };
            found = (left == 0).then_some(entry);
            left = left.saturating_sub(1);
            found.is_none()
        });
        found
    }

    pub fn places(&self) -> impl Iterator<Item = RoomEntry> {
        let next = |after| self.patiently(|| self.seek(Seek::Entry { after }));
        std::iter::successors(next(0), move |entry| next(entry.seq())).filter_map(RoomEntry::of)
    }

    pub fn first_after(&self, seq: Index) -> usize {
        let rest = self.patiently(|| self.following(seq));
        self.len().saturating_sub((rest.entries - rest.changes) as usize)
    }

    /// The log index after which the entries from the position `index` on follow.
    fn before_place(&self, index: usize) -> Index {
        self.place(index).map_or(Index::MAX, |entry| entry.seq() - 1)
    }

    pub fn next_message(&self, index: usize) -> usize {
        let next = self.patiently(|| self.seek(Seek::Message { after: self.before_place(index) }));
        next.map_or(self.len().max(index), |next| self.first_after(next.seq() - 1))
    }

    pub fn count_messages_from(&self, index: usize) -> usize {
        self.patiently(|| self.following(self.before_place(index))).messages as usize
    }

    pub fn count_news_from(&self, index: usize) -> usize {
        self.patiently(|| self.following(self.before_place(index))).news as usize
    }

    pub fn visit_after(&self, after: Index, mut visit: impl FnMut(Index, Option<Message>) -> bool) {
        self.visit_patiently(after, |row| as_page(row, &mut visit));
    }

    pub fn messages(&self) -> u64 {
        self.summary().messages
    }

    pub fn first_of_last(&self, limit: usize) -> usize {
        let first = self.first_of_last_before(Index::MAX, limit);
        first.checked_sub(1).map_or(self.len(), |before| self.first_after(before))
    }

    pub fn first_of_last_before(&self, before: Index, limit: usize) -> Index {
        self.patiently(|| self.seek(Seek::Last { count: limit, before })).map_or(0, Item::seq)
    }

    pub fn has_deletion_after(&self, seq: Index) -> bool {
        self.summary().last_deletion > seq
    }

    pub fn at(&self, seq: Index) -> Option<Message> {
        self.patiently(|| self.find(Key::Index(seq))).pop()
    }

    pub fn without_text(&self, seq: Index) -> Option<Message> {
        self.patiently(|| self.find(Key::WithoutText(seq))).pop()
    }

    pub fn with_id(&self, user: &str, message_id: &str) -> Vec<Message> {
        let mut found = self.patiently(|| self.find(Key::Id { user, message_id }));
        let mut before = Index::MAX;
        while let Some(older) = self.patiently(|| self.find_older((user, message_id), &mut before))
        {
            found.splice(..0, older);
        }
        found
    }
}
