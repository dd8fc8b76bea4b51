//! Reads the entries that a session is sent of the [history](super::feeds), in the order of the log.

use std::collections::BTreeMap;
use std::mem;

use crate::domain::stamped_chat::{deleted, shown_entry};
use crate::domain::{Frame, Index};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::messages::Cursor;
use crate::server::chat_state::store::{Count, Key, MessageStore, RoomEntry, Seek};

/// To tell of a deletion, a block is decompressed. That costs as much as sending this many bytes.
const DELETION_BYTES: usize = 16 * 1024;

/// A session that is being sent the history of a room.
#[derive(Clone, Debug)]
pub(crate) struct OrderedReplay {
    /// The index of the last entry that was read.
    pub(super) read: Index,
    /// The session already has everything up to this index.
    after: Index,
    /// The last applied index when the session was told how many messages follow.
    known: Index,
    /// The cursor of the room with the next entry.
    cursor: Cursor,
    /// Whether long messages were sent, or many conversations looked at: the rest then waits for the connection's rate
    /// limit.
    pub(super) is_long: bool,
}

/// The entries that a replay still has to read: of a room, or of all conversations of a user.
#[derive(Debug)]
pub(crate) struct Entries<'a> {
    storage: &'a ReplicatedStorage,
    /// The next entry of each room by its index, with the room's name and cursor.
    next: BTreeMap<Index, (RoomEntry, &'a str, Cursor)>,
    /// What the last entry cost besides its frame, in bytes.
    pub(super) unpacked_bytes: usize,
}

impl<'a> Entries<'a> {
    pub(crate) fn new(
        storage: &'a ReplicatedStorage,
        rooms: impl Iterator<Item = &'a String>,
        replay: &mut OrderedReplay,
    ) -> Self {
        let mut entries = Self { storage, next: BTreeMap::new(), unpacked_bytes: 0 };
        rooms.for_each(|room_id| entries.push(room_id, Cursor::default(), replay));
        if let Some(mut first) = entries.next.first_entry() {
            first.get_mut().2 = mem::take(&mut replay.cursor);
        }
        entries
    }

    /// The number of rooms that have an entry left.
    pub(crate) fn rooms(&self) -> usize {
        self.next.len()
    }

    /// Adds the first entry of `room_id` that `replay` has not read.
    fn push(&mut self, room_id: &'a str, cursor: Cursor, replay: &OrderedReplay) {
        let (store, after) = (self.storage.history(), replay.read);
        let mut next = store.seek(room_id, Seek::Entry { after });
        if !matches!(next, None | Some(RoomEntry::Message(_)))
            && replay.after == 0
            && store.summary(room_id).is_some_and(|room| room.last_deletion <= replay.known)
        {
            // A new client is told of no earlier deletion. They are skipped at once, however many there are.
            next = store.seek(room_id, Seek::Message { after });
        }
        self.next.extend(next.map(|entry| (entry.seq(), (entry, room_id, cursor))));
    }

    /// Reads the next entry. Returns `Some(None)` if the session is not sent this one.
    #[expect(clippy::option_option, reason = "the end differs from an entry that is not sent")]
    pub(crate) fn read(&mut self, replay: &mut OrderedReplay) -> Option<Option<Frame>> {
        let (seq, (entry, room_id, mut cursor)) = self.next.pop_first()?;
        replay.read = seq;
        let mut find = || self.storage.history().find(room_id, Key::Index(seq), &mut cursor).pop();
        let notice = |gone| deleted(&gone, Some(seq));
        let frame = match entry {
            _ if !replay.tells(entry) => None,
            RoomEntry::Message(_) => find().map(|it| shown_entry(&it, it.timestamp)),
            RoomEntry::Tombstone { .. } => find().map(notice),
            RoomEntry::Deletion { of, .. } => {
                // The deleted message is far from the ones around this entry.
                self.unpacked_bytes = DELETION_BYTES;
                self.storage.message(room_id, of).map(notice)
            }
        };
        self.push(room_id, cursor, replay);
        Some(frame)
    }

    /// Ends this step's part of `replay`. Returns whether entries are left.
    pub(crate) fn pause(mut self, replay: &mut OrderedReplay) -> bool {
        self.next.pop_first().map(|(_, (.., cursor))| replay.cursor = cursor).is_some()
    }
}

impl OrderedReplay {
    /// A replay of the entries after the index `read`, for a session that has everything up to `after`.
    pub(crate) fn new(read: Index, after: Index, known: Index) -> Self {
        Self { read, after, known, cursor: Cursor::default(), is_long: false }
    }

    /// Whether a session is sent `place`: each message, and the deletion of each message that it may have.
    fn tells(&self, place: RoomEntry) -> bool {
        match place {
            RoomEntry::Message(_) => true,
            // It was counted as a message, and deleted before it was sent.
            RoomEntry::Tombstone { by, .. } => by > self.known,
            RoomEntry::Deletion { seq, of } => seq > self.known || of <= self.after,
        }
    }

    /// How many entries of `room_id` will be sent as far as is known, and how many are read for that.
    pub(crate) fn count(&self, store: &impl MessageStore, room_id: &str) -> (usize, usize) {
        let count = |count| store.count(count) as usize;
        if self.after == 0 {
            let messages = count(Count::Messages(room_id, self.read));
            return (messages, messages);
        }
        (count(Count::News(room_id, self.read)), count(Count::Entries(room_id, self.read)))
    }
}
