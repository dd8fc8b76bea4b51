//! Reads the entries that a session is sent of the [history](super::history), in the order of the log.

use std::collections::BTreeMap;
use std::mem;

use super::history::deleted;
use crate::domain::stamped_chat::shown_entry;
use crate::domain::{Frame, Index};
use crate::server::chat_state::{Room, RoomEntry};
use crate::server::packed::Reader;

/// To tell of a deletion, a block is decompressed. That costs as much as sending this many bytes.
const DELETION_BYTES: usize = 16 * 1024;

/// A session that is being sent the history of a room.
#[derive(Clone, Debug)]
pub(in crate::server) struct OrderedReplay {
    /// The index of the last entry that was read.
    pub(super) read: Index,
    /// The session already has everything up to this index.
    after: Index,
    /// The last applied index when the session was told how many messages follow.
    known: Index,
    /// Caches the decompressed block of the next entry.
    pub(super) reader: Reader,
    /// Whether long messages were sent, or many conversations looked at: the rest then waits for the connection's rate
    /// limit.
    pub(super) is_long: bool,
}

/// The entries that a replay still has to read: of a room, or of all conversations of a user.
#[derive(Debug, Default)]
pub(super) struct Entries<'a> {
    /// The next entry of each room by its index, with its position in the room and the last decompressed block.
    pub(super) next: BTreeMap<Index, (&'a Room, usize, Reader)>,
    /// What the last entry cost besides its frame, in bytes.
    pub(super) unpacked_bytes: usize,
}

impl<'a> Entries<'a> {
    pub(super) fn new(rooms: impl Iterator<Item = &'a Room>, replay: &mut OrderedReplay) -> Self {
        let mut entries = Self::default();
        for room in rooms {
            entries.push(room, room.first_after(replay.read), Reader::default(), replay);
        }
        if let Some(mut first) = entries.next.first_entry() {
            first.get_mut().2 = mem::take(&mut replay.reader);
        }
        entries
    }

    /// Adds the next entry of `room`, from the position `at` on.
    fn push(&mut self, room: &'a Room, mut at: usize, reader: Reader, replay: &OrderedReplay) {
        if replay.after == 0 && !room.has_deletion_after(replay.known) {
            // A new client is told of no earlier deletion. They are skipped at once, however many there are.
            at = room.next_message(at);
        }
        if let Some(place) = room.place(at) {
            self.next.insert(place.seq(), (room, at, reader));
        }
    }

    /// Reads the next entry. Returns `Some(None)` if the session is not sent this one.
    #[expect(clippy::option_option, reason = "the end differs from an entry that is not sent")]
    pub(super) fn read(&mut self, replay: &mut OrderedReplay) -> Option<Option<Frame>> {
        let (seq, (room, at, mut reader)) = self.next.pop_first()?;
        replay.read = seq;
        let place = room.place(at).filter(|place| replay.tells(*place));
        if let Some(RoomEntry::Deletion { .. }) = place {
            self.unpacked_bytes = DELETION_BYTES;
        }
        let frame = place.and_then(|place| frame_of(place, room, &mut reader));
        self.push(room, at + 1, reader, replay);
        Some(frame)
    }
}

impl OrderedReplay {
    /// A replay of the entries after the index `read`, for a session that has everything up to `after`.
    pub(super) fn new(read: Index, after: Index, known: Index) -> Self {
        Self { read, after, known, reader: Reader::default(), is_long: false }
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

    /// How many entries of `room` will be sent as far as is known, and how many are read for that.
    pub(super) fn count(&self, room: &Room) -> (usize, usize) {
        let next = room.first_after(self.read);
        if self.after == 0 {
            let messages = room.count_messages_from(next);
            return (messages, messages);
        }
        (room.count_news_from(next), room.len() - next)
    }
}

fn frame_of(place: RoomEntry, room: &Room, reader: &mut Reader) -> Option<Frame> {
    match place {
        RoomEntry::Message(seq) => {
            room.read(seq, reader).map(|said| shown_entry(&said, said.timestamp))
        }
        RoomEntry::Tombstone { seq, .. } => {
            room.read(seq, reader).map(|gone| deleted(&gone, Some(seq)))
        }
        // The deleted message is far from the ones around this entry.
        RoomEntry::Deletion { seq, of } => room.at(of).map(|gone| deleted(&gone, Some(seq))),
    }
}
