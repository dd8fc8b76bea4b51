//! Reads the entries that a session is sent of the [history](super::feeds), in the order of the log.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use crate::domain::{Index, RoomId};
use crate::protocol::content::Cause;
use crate::protocol::stamped_chat::{deleted, replayed};
use crate::protocol::{Frame, Message};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::store::{Item, MessageStore, Read, Seek};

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
    /// For conversations: the index of the next entry, once it was looked up. That may need a block, and a user may have more conversations
    /// than the cache has blocks.
    ahead: BTreeMap<RoomId, Index>,
    /// Since when the next entry waits for a block.
    pub(super) waits_since: Option<Instant>,
    /// Whether long messages were sent, or many conversations looked at: the rest then waits for the connection's rate
    /// limit.
    pub(super) is_long: bool,
    /// Whether the session is also told of the changes that the messages of this replay already show.
    pub(super) has_all_changes: bool,
    /// If the session wants the details of each message once: the last applied index when it was sent those.
    pub(super) described: Option<BTreeMap<Index, Index>>,
}

/// The entries that a replay still has to read: of a room, or of all conversations of a user.
#[derive(Debug)]
pub(crate) struct Entries<'a> {
    storage: &'a ReplicatedStorage,
    /// The rooms with an entry left, each with the least index that this may have.
    next: BTreeSet<(Index, &'a str)>,
    /// What the last entry cost besides its frame, in bytes.
    pub(super) unpacked_bytes: usize,
    /// Whether the next entry waits for a block.
    pub(super) has_missed: bool,
    /// Whether the client accepts UPDATE.
    has_updates: bool,
}

impl<'a> Entries<'a> {
    pub(crate) fn new(
        storage: &'a ReplicatedStorage,
        rooms: impl Iterator<Item = &'a RoomId>,
        replay: &OrderedReplay,
        has_updates: bool,
    ) -> Self {
        let mut entries = Self {
            storage,
            next: BTreeSet::new(),
            unpacked_bytes: 0,
            has_missed: false,
            has_updates,
        };
        rooms.for_each(|room_id| entries.push(room_id, replay));
        entries
    }

    /// The number of rooms that have an entry left.
    pub(crate) fn rooms(&self) -> usize {
        self.next.len()
    }

    /// Adds `room_id`, if it has an entry that `replay` has not read.
    fn push(&mut self, room_id: &'a str, replay: &OrderedReplay) {
        let Some(room) = self.storage.messages.summary(room_id) else { return };
        let has_none_to_tell = room.messages == 0 && replay.skips_deletions(room.last_deletion);
        if room.has_entry_after(replay.read) && !has_none_to_tell {
            let known = replay.ahead.get(room_id).copied().unwrap_or(0);
            self.next.insert((known.max(replay.read + 1), room_id));
        }
    }

    /// Reads the next entry. Returns what the session is sent for it, which may be nothing; `None` at the end, or if a block is missed.
    pub(crate) fn read(&mut self, replay: &mut OrderedReplay) -> Option<Vec<Frame>> {
        let read = self.try_read(replay);
        self.has_missed = read.is_err();
        read.ok()?
    }

    fn try_read(&mut self, replay: &mut OrderedReplay) -> Read<Option<Vec<Frame>>> {
        let store = self.storage.messages.history();
        while let Some(&(least, room_id)) = self.next.first() {
            // Skipped deletions cost nothing, however many there are.
            let skips =
                store.summary(room_id).is_some_and(|it| replay.skips_deletions(it.last_deletion));
            let after = least - 1;
            let entry = store.seek(
                room_id,
                if skips { Seek::Message { after } } else { Seek::Entry { after } },
            )?;
            let other = self.next.iter().nth(1).map_or(Index::MAX, |(least, _)| *least);
            match entry {
                Some(entry) if entry.seq() <= other => {
                    let frame = self.frame_of(room_id, entry, replay)?;
                    (replay.read, replay.waits_since) = (entry.seq(), None);
                    self.next.pop_first();
                    self.push(room_id, replay);
                    return Ok(Some(frame));
                }
                Some(entry) => {
                    self.next.pop_first();
                    self.next.insert((entry.seq(), room_id));
                    replay.ahead.insert(room_id.into(), entry.seq());
                }
                None => _ = self.next.pop_first(),
            }
        }
        Ok(None)
    }

    /// What the session of `replay` is sent for `entry` of `room_id`.
    fn frame_of(
        &mut self,
        room_id: &str,
        entry: Item,
        replay: &mut OrderedReplay,
    ) -> Read<Vec<Frame>> {
        let (storage, about) = (self.storage, entry.about());
        if !replay.tells(entry)
            && self.has_updates
            && let Item::Deletion { of, .. } = entry
            && storage.messages.details(room_id, of)?.thread.is_some_and(|it| it <= replay.after)
        {
            // The client never got this reply, but the details that came with its root may have counted it.
            return Ok(storage
                .messages
                .updates_before(room_id, of)?
                .iter()
                .map(Message::to_frame)
                .collect());
        }
        if !replay.tells(entry) || !self.has_updates && matches!(entry, Item::Change { .. }) {
            return Ok(Vec::new());
        }
        if let Item::Change { seq, of } = entry
            && replay.has_described(of, seq)
            // The details lack the text of an edit.
            && storage.messages.details(room_id, seq)?.cause.is_some_and(|cause| cause != Cause::Edit)
        {
            return Ok(Vec::new());
        }
        if about != entry.seq() {
            // The changed message is far from the ones around this entry.
            self.unpacked_bytes = DELETION_BYTES;
        }
        if let Item::Change { seq, of } = entry {
            let update = storage.messages.update_by(room_id, of, seq)?;
            replay.note_described(Some(of), storage.applied());
            return Ok(update.iter().map(Message::to_frame).collect());
        }
        let details = replay.described.is_some().then(|| storage.messages.details(room_id, about));
        let root = details.transpose()?.and_then(|details| details.thread);
        let updates = match root {
            _ if !self.has_updates => Vec::new(),
            Some(root) if replay.has_described(root, entry.seq()) => {
                Vec::from_iter(storage.messages.update_of(room_id, about)?)
            }
            _ => storage.messages.updates_before(room_id, about)?,
        };
        let own = storage.messages.message(room_id, about)?.map(|it| {
            if entry.is_message() {
                replayed(&it).to_frame()
            } else {
                deleted(&it, Some(entry.seq())).to_frame()
            }
        });
        replay.note_described(root, storage.applied());
        Ok(updates.iter().map(Message::to_frame).chain(own).collect())
    }
}

impl OrderedReplay {
    /// A replay of the entries after the index `read`, for a session that has everything up to `after`.
    pub(crate) fn new(read: Index, after: Index, known: Index) -> Self {
        Self {
            read,
            after,
            known,
            ahead: BTreeMap::new(),
            waits_since: None,
            is_long: false,
            has_all_changes: false,
            described: None,
        }
    }

    /// Whether the session has got details of the message at `index` that include the entry at `seq`.
    fn has_described(&self, index: Index, seq: Index) -> bool {
        self.described.as_ref().is_some_and(|described| described.get(&index) >= Some(&seq))
    }

    fn note_described(&mut self, index: Option<Index>, applied: Index) {
        if let Some((described, index)) = self.described.as_mut().zip(index) {
            described.insert(index, applied);
        }
    }

    /// Whether the session is told of no deletion up to the index `last`: it is new, and they are older.
    fn skips_deletions(&self, last: Index) -> bool {
        self.after == 0 && last <= self.known && !self.has_all_changes
    }

    /// Whether a session is sent `place`: each message, and each deletion or change of a message that it may have.
    fn tells(&self, place: Item) -> bool {
        match place {
            Item::Message(_) => true,
            Item::Change { .. } if self.has_all_changes => true,
            // It was counted as a message, and deleted before it was sent.
            Item::Tombstone { by, .. } => by > self.known,
            Item::Deletion { seq, of } | Item::Change { seq, of } => {
                seq > self.known || of <= self.after
            }
        }
    }

    /// How many entries of `room_id` will be sent as far as is known, and how many are read for that.
    pub(crate) fn count(&self, store: &impl MessageStore, room_id: &str) -> Read<(usize, usize)> {
        let rest = store.following(room_id, self.read)?;
        let (sent, read) = if self.after == 0 {
            (rest.messages, rest.messages)
        } else {
            (rest.news, rest.entries)
        };
        Ok((sent as usize, read as usize))
    }
}
