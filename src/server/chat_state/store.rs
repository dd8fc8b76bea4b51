//! The interface to the stored messages.
//!
//! ```text
//!   lobby:  12 message   15 message   16 tombstone   20 deletion of 16   21 message
//!                                     └─ index and sender stay, the text is gone
//! ```
//!
//! An entry of a room is discarded only together with all earlier ones, so positions that clients have stay valid. A
//! deletion is an entry of its own: a returning client is sent the deletions that it missed, like the messages.
//!
//! The interface speaks of room names, log indexes and times, and returns copies of messages. Old messages are on disk, and no caller
//! waits for that under the node's lock. So a question may end with a [`Miss`], and is then asked again when the block is there.
//! [`messages`](super::messages) implements the interface.
//!
//! Leaves out: saving, loading and renaming all messages at once, which depend on how they are stored.

use std::ops::Bound;

use super::messages::details::Details;
use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::protocol::content::{Cause, RoomStatistics};
use crate::storage::history::BlockId;

/// The answer needs this block, which is not in memory. It is [wanted](super::messages::Cache::take_wanted) now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Miss(pub(crate) BlockId);

/// An answer that may need a block from the disk.
pub(crate) type Read<T> = Result<T, Miss>;

/// The messages of all rooms. A room that is unknown has no entries.
pub(crate) trait MessageStore {
    /// Makes sure that a change in the room `only`, or in all rooms, finds in memory what it `needs`. Each change needs this first.
    fn prepare(&self, only: Option<&str>, needs: Needs) -> Read<()>;

    /// Appends `msg`, a CHAT, to its room, with the timestamp `ms`. Needs nothing.
    fn store(&mut self, seq: Index, msg: &Message, ms: u64) {
        self.store_with(seq, msg, ms, &Details::default());
    }

    /// The same with `details`.
    fn store_with(&mut self, seq: Index, msg: &Message, ms: u64, details: &Details);

    /// Replaces the message or tombstone that has the room and the index of `msg` by that, with `details`.
    fn revise(&mut self, msg: &Message, details: &Details);

    /// Appends at `seq` that the message at `of` was revised. Needs nothing.
    fn note_change(&mut self, room_id: &str, of: Index, seq: Index, cause: Cause);

    /// The details of the entry at the index `seq`.
    fn details(&self, room_id: &str, seq: Index) -> Read<Details>;

    /// Replaces the message at `of` by a tombstone, and appends the deletion at `seq`. Returns false if there is no such message.
    fn delete(&mut self, room_id: &str, of: Index, seq: Index) -> bool;

    /// Discards the entries up to `seq`, and later deletions of those messages: in the room `only`, or in all rooms.
    fn forget(&mut self, only: Option<&str>, seq: Index);

    /// Whether [forgetting](Self::forget) up to `up_to` would discard an entry after the index `after`. Is exact if that is prepared.
    fn would_discard(&self, room_id: &str, after: Index, up_to: Index) -> bool;

    /// The messages and tombstones with this `key`, in order.
    fn find(&self, room_id: &str, key: Key) -> Read<Vec<Message>>;

    /// Goes on where [`Key::Id`] ends: looks for a user and an id in the last block that begins `before` an index, and moves that index to
    /// the block. `None` if there is no such block.
    fn find_older(
        &self,
        room_id: &str,
        id: (&str, &str),
        before: &mut Index,
    ) -> Read<Option<Vec<Message>>>;

    /// Passes `take` the messages after the index `after`, in order, and `None` for each tombstone. The page ends when `take` returns
    /// false, or at a miss. A caller that holds the node's lock bounds it by entries and by bytes.
    fn page(
        &self,
        room_id: &str,
        after: Index,
        take: impl FnMut(Index, Option<Message>) -> bool,
    ) -> Read<()>;

    /// Finds an entry.
    fn seek(&self, room_id: &str, seek: Seek) -> Read<Option<Item>>;

    /// An index up to which the messages of the room are before the time `ms`, and after which they are not.
    fn last_before(&self, room_id: &str, ms: u64) -> Read<Index>;

    /// Counts the entries of a room after an index.
    fn following(&self, room_id: &str, after: Index) -> Read<Following>;

    /// The oldest messages of all rooms, up to `end`.
    fn oldest(&self, end: End) -> Oldest;

    /// A total of all rooms.
    fn count(&self, count: Count) -> u64;

    /// The names of rooms that have or had messages.
    fn rooms(&self, rooms: WhichRooms) -> Box<dyn Iterator<Item = &RoomId> + '_>;

    /// The numbers of a room; `None` if it never had a message.
    fn summary(&self, room_id: &str) -> Option<RoomSummary>;
}

/// An entry of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Item {
    /// A message.
    Message(Index),
    /// The tombstone of a deleted message, with sender and time. It has the type of a deletion, and no content.
    Tombstone {
        /// The index of this entry.
        seq: Index,
        /// The index of the deletion.
        by: Index,
    },
    /// The deletion of an earlier message.
    Deletion {
        /// The index of this entry.
        seq: Index,
        /// The index of the deleted message.
        of: Index,
    },
    /// An edit of the earlier message at `of`, or a reaction to it.
    Change { seq: Index, of: Index },
}

impl Item {
    /// The index of this entry.
    pub(crate) fn seq(self) -> Index {
        match self {
            Self::Message(seq)
            | Self::Tombstone { seq, .. }
            | Self::Deletion { seq, .. }
            | Self::Change { seq, .. } => seq,
        }
    }

    /// The index of the message that this entry is, was, or has changed.
    pub(crate) fn about(self) -> Index {
        if let Self::Deletion { of, .. } | Self::Change { of, .. } = self { of } else { self.seq() }
    }

    /// Whether this is a message.
    pub(crate) fn is_message(self) -> bool {
        matches!(self, Self::Message(_))
    }
}

/// What a change reads; see [`MessageStore::prepare`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum Needs {
    /// The entry at this index, and the root of its thread.
    Entry(Index),
    /// What stays beside the entries that are forgotten up to this index.
    Forgetting(Index),
}

/// What to [find](MessageStore::find).
#[derive(Clone, Copy, Debug)]
pub(crate) enum Key<'a> {
    /// The message at this index.
    Index(Index),
    /// The same with an empty text. Anybody may ask for the same long message again and again.
    WithoutText(Index),
    /// The last few messages of a user with this id, with empty texts, except those in blocks for the store. Never misses.
    Id { user: &'a str, message_id: &'a str },
}

/// What to [seek](MessageStore::seek).
#[derive(Clone, Copy, Debug)]
pub(crate) enum Seek {
    /// The first entry after an index.
    Entry { after: Index },
    /// The first message after an index. Tombstones and deletions are skipped.
    Message { after: Index },
    /// The first of the last `count` messages before an index; the room's first entry if there are fewer.
    Last { count: usize, before: Index },
}

/// Where the [oldest](MessageStore::oldest) messages end.
#[derive(Clone, Copy, Debug)]
pub(crate) enum End {
    /// Before this time, in milliseconds since 1970. A wrong timestamp [counts as another time](super::messages::times).
    BeforeMs(u64),
    /// Before the first message whose own timestamp is this time, or later.
    FirstStampedSince(u64),
    /// At the last message whose own timestamp is before this time.
    LastStampedBefore(u64),
    /// Where at least this many [bytes on disk](Count::DiskBytes) follow.
    BeforeBytes(u64),
}

/// The oldest messages of all rooms.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Oldest {
    /// The index of the last one; 0 if there is none.
    pub(crate) up_to: Index,
    /// Its time, in milliseconds since 1970.
    pub(crate) until_ms: u64,
    /// Their [bytes on disk](Count::DiskBytes).
    pub(crate) bytes: u64,
    /// In a long history a few more may be as old, but none from this index on.
    pub(crate) next: Index,
}

/// The entries of a room after an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Following {
    /// Their number.
    pub(crate) entries: u64,
    /// The edits and reactions among them.
    pub(crate) changes: u64,
    /// The messages among them.
    pub(crate) messages: u64,
    /// These messages without replies and imported ones.
    pub(crate) unread: u64,
    /// These messages, and the deletions of messages up to the index.
    pub(crate) news: u64,
}

/// What to [count](MessageStore::count).
#[derive(Clone, Copy, Debug)]
pub(crate) enum Count {
    /// The messages and tombstones of all rooms.
    Kept,
    /// The tombstones of all rooms.
    Tombstones,
    /// The bytes of all texts.
    TextBytes,
    /// The approximate size of all messages on disk. What only one room has discarded may still count.
    DiskBytes,
    /// The most memory that the messages need, with their copies in snapshots.
    MemoryBytes,
    /// The size of the blocks that wait for the store.
    UnsavedBytes,
}

/// Which [rooms](MessageStore::rooms) to list.
#[derive(Clone, Copy, Debug)]
pub(crate) enum WhichRooms<'a> {
    /// All rooms and conversations, by name.
    All,
    /// The rooms in a range of names, by name, without conversations.
    Public((Bound<&'a str>, Bound<&'a str>)),
    /// The conversations of a user with an entry after an index, which may be discarded. Others cost nothing.
    Conversations { user: &'a str, after: Index },
    /// All rooms and conversations whose [last](RoomSummary::last) index is after an index, in the order of those. Others cost nothing.
    Changed { after: Index },
    /// The first room or conversation with a message of a user, among those whose names are not before `from`.
    FirstOf { user: &'a str, from: &'a str },
}

/// The numbers of a room.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RoomSummary {
    /// The number of messages, without deleted ones.
    pub(crate) messages: u64,
    /// The bytes of their texts.
    pub(crate) bytes: u64,
    /// The number of entries.
    pub(crate) entries: u64,
    /// The number of senders of the messages.
    pub(crate) senders: u64,
    /// The time of the last message or tombstone, in milliseconds since 1970.
    pub(crate) last_ms: Option<u64>,
    /// The index of the last entry, or else of the last one that was discarded.
    pub(crate) last: Index,
    /// The index of the last deletion or change; 0 if there is none.
    pub(crate) last_deletion: Index,
    /// The last index that was discarded; 0 if none was.
    pub(crate) forgotten: Index,
}

impl RoomSummary {
    /// Whether an entry after the index `after` is kept.
    pub(crate) fn has_entry_after(self, after: Index) -> bool {
        self.entries > 0 && self.last > after
    }

    /// The part of the statistics of `room_id` that depends on its messages.
    pub(crate) fn statistics(self, room_id: &str) -> RoomStatistics {
        let Self { messages, bytes, senders, last_ms, .. } = self;
        let room_id = room_id.into();
        RoomStatistics { room_id, messages, bytes, senders, last_ms, ..RoomStatistics::default() }
    }
}
