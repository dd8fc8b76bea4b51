//! One room: its entries, by log index.
//!
//! ```text
//!   places      12   15   16   20   21   ‥       log indexes in order, 1 to 2 bytes each
//!   deletions                  20 ⇒ 16            the few entries that are deletions
//!   gone                  16 ⇒ 20                 the few messages whose text is gone
//!   changed                1    1                 a bit for each entry: tombstones and deletions
//!   messages    [12   15   16 │ 21  ‥            packed, without the deletions
//! ```
//!
//! The kind of an entry, the number of entries, and the start of the last hundred messages can be found without
//! decompressing any.

#[expect(
    clippy::disallowed_types,
    reason = "asked for one sender at a time, and for how many there are"
)]
use std::collections::HashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::ids::Ids;
use super::{Key, RoomEntry, RoomSummary, Seek};
use crate::domain::columns::ascending::Ascending;
use crate::domain::columns::marks::Marks;
use crate::domain::{Content, Index, Message, MessageType};
use crate::server::packed::{Packed, Reader, Row};

/// The memory of an entry in the columns, in bytes.
const ENTRY_BYTES: usize = 32;
/// The memory of a deletion in the two maps, in bytes.
const DELETION_BYTES: usize = 96;
/// How often a row may be in memory: in the room, in the copy of the state that is being saved, and in two snapshots.
const COPIES: usize = 4;

/// An escaped character takes up to six bytes in each of two snapshots. These may not compress, even if the rows do.
const ESCAPE_BYTES: usize = 12;

/// The number of characters in `text` that JSON escapes.
fn count_escapes(text: &str) -> usize {
    text.bytes().filter(|byte| matches!(byte, ..b' ' | b'"' | b'\\')).count()
}

/// One room; see the module.
#[derive(Clone, Debug, Default)]
#[expect(clippy::disallowed_types, reason = "as above")]
pub struct Room {
    places: Ascending,
    /// The positions of tombstones and deletions. Without them, a client that joins would have to read each deletion in
    /// the room.
    changed: Marks,
    /// The positions of tombstones only.
    gone: Marks,
    history: RoomHistory,
    ids: Ids,
    messages: u64,
    /// The total size of their texts.
    bytes: u64,
    /// The number of characters in them that JSON escapes.
    escapes: usize,
    /// The number of messages of each sender.
    senders: HashMap<Box<str>, u64>,
    last_ms: Option<u64>,
    /// The last index that was discarded; 0 if none was.
    forgotten: Index,
}

/// The part of a room that is saved in a snapshot. Copies share it.
#[derive(Clone, Debug, Default)]
pub(in crate::server::chat_state) struct RoomHistory {
    messages: Packed,
    /// From the index of each tombstone to that of its deletion.
    gone: Arc<BTreeMap<Index, Index>>,
    /// From the index of each deletion to that of the deleted message.
    deletions: Arc<BTreeMap<Index, Index>>,
}

impl RoomHistory {
    /// Calls `visit` for each entry, in order, with its message or tombstone.
    pub(in crate::server::chat_state) fn visit(
        &self,
        mut visit: impl FnMut(RoomEntry, Option<Message>),
    ) {
        let mut deletions = self.deletions.iter().map(|(seq, of)| (*seq, *of)).peekable();
        self.messages.visit_from(0, |row| {
            while let Some((seq, of)) = deletions.next_if(|(seq, _)| *seq < row.seq) {
                visit(RoomEntry::Deletion { seq, of }, None);
            }
            visit(self.place(row.seq), row.to_message());
            true
        });
        deletions.for_each(|(seq, of)| visit(RoomEntry::Deletion { seq, of }, None));
    }

    fn place(&self, seq: Index) -> RoomEntry {
        match (self.deletions.get(&seq), self.gone.get(&seq)) {
            (Some(of), _) => RoomEntry::Deletion { seq, of: *of },
            (None, Some(by)) => RoomEntry::Tombstone { seq, by: *by },
            (None, None) => RoomEntry::Message(seq),
        }
    }
}

impl Room {
    /// The number of entries.
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// The total size of their texts, in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The most memory that the room needs, in bytes.
    pub(super) fn memory_bytes(&self) -> u64 {
        let columns = self.len() * ENTRY_BYTES + self.history.gone.len() * DELETION_BYTES;
        (columns + COPIES * self.history.messages.bytes() + self.escapes * ESCAPE_BYTES) as u64
    }

    /// The last index that was discarded; 0 if none was.
    pub fn forgotten(&self) -> Index {
        self.forgotten
    }

    /// The senders of the messages that are not deleted.
    pub(super) fn senders(&self) -> impl Iterator<Item = &str> {
        self.senders.keys().map(|name| &**name)
    }

    /// Whether `user` is one of them.
    pub(super) fn has_sender(&self, user: &str) -> bool {
        self.senders.contains_key(user)
    }

    /// The entry at this position in the room, from 0.
    pub fn place(&self, index: usize) -> Option<RoomEntry> {
        self.places.get(index).map(|seq| self.history.place(seq))
    }

    /// All entries, in order.
    pub fn places(&self) -> impl Iterator<Item = RoomEntry> {
        self.places.iter_from(0).map(|seq| self.history.place(seq))
    }

    /// The position of the first entry after the log index `seq`.
    pub fn first_after(&self, seq: Index) -> usize {
        self.places.rank(seq.saturating_add(1))
    }

    /// The position of the first message from `index` on; that after the last entry if there is none.
    pub fn next_message(&self, index: usize) -> usize {
        self.changed.next_free(index)
    }

    /// The number of messages from the position `index` on.
    pub fn count_messages_from(&self, index: usize) -> usize {
        self.len() - index - self.changed.count_from(index)
    }

    /// The same, plus the deletions there of messages before `index`.
    pub fn count_news_from(&self, index: usize) -> usize {
        // Each tombstone is followed by its deletion: neither is news.
        self.len() - index - 2 * self.gone.count_from(index)
    }

    /// See [`MessageStore::seek`](super::MessageStore::seek).
    pub(super) fn seek(&self, seek: Seek) -> Option<RoomEntry> {
        self.place(match seek {
            Seek::Entry { after } => self.first_after(after),
            Seek::Message { after } => self.next_message(self.first_after(after)),
            Seek::Last { count, before } => self.changed.last_free(self.places.rank(before), count),
            Seek::Discarded { after, up_to } => {
                let mut deletions = self.history.deletions.range(after.saturating_add(1)..);
                let next = Some(self.first_after(after)).filter(|at| *at < self.first_after(up_to));
                next.or_else(|| {
                    Some(self.places.rank(*deletions.find(|(_, of)| **of <= up_to)?.0))
                })?
            }
        })
    }

    /// The message at the log index `seq`, or its tombstone.
    pub(super) fn read(&self, seq: Index, reader: &mut Reader) -> Option<Message> {
        self.history.messages.get(seq, reader)?.to_message()
    }

    /// See [`MessageStore::find`](super::MessageStore::find).
    pub(super) fn find(&self, key: Key, reader: &mut Reader) -> Vec<Message> {
        let mut without_text = |seq| self.history.messages.get(seq, reader)?.without_text();
        match key {
            Key::Index(seq) => Vec::from_iter(self.read(seq, reader)),
            Key::WithoutText(seq) => Vec::from_iter(without_text(seq)),
            Key::Id { user, message_id } => {
                let read =
                    self.ids.candidates(user, message_id).into_iter().filter_map(without_text);
                read.filter(|msg| msg.message_id == message_id && msg.sender_id == user).collect()
            }
        }
    }

    /// Calls `visit` for the messages after `after`, in order, until it returns false. A deleted message is passed as
    /// `None`.
    pub fn visit_after(&self, after: Index, mut visit: impl FnMut(Index, Option<Message>) -> bool) {
        self.history.messages.visit_from(after.saturating_add(1), |row| {
            let is_gone = self.history.gone.contains_key(&row.seq);
            visit(row.seq, if is_gone { None } else { row.to_message() })
        });
    }

    /// Appends `msg`, a CHAT, with the timestamp `ms` instead of its own.
    pub(super) fn store(&mut self, seq: Index, msg: &Message, ms: Option<u64>) {
        self.messages += 1;
        self.bytes += msg.content.text().len() as u64;
        self.escapes += count_escapes(msg.content.text());
        match self.senders.get_mut(msg.sender_id.as_str()) {
            Some(count) => *count += 1,
            None => {
                self.senders.insert(msg.sender_id.as_str().into(), 1);
            }
        }
        self.append(seq, msg, ms);
    }

    fn append(&mut self, seq: Index, msg: &Message, ms: Option<u64>) {
        self.last_ms = ms;
        self.places.push(seq);
        self.ids.push(&msg.sender_id, &msg.message_id, seq);
        self.history.messages.push(seq, msg, ms);
    }

    /// Appends an entry of a snapshot to this room, `room_id`. The error says why the entry is invalid.
    pub(super) fn restore(
        &mut self,
        room_id: &str,
        place: RoomEntry,
        msg: Option<&Message>,
    ) -> Result<(), String> {
        let is_one = |msg: &Message, kind| msg.message_type == kind && msg.room_id == room_id;
        let (seq, last) = (place.seq(), self.last());
        match (place, msg) {
            _ if seq <= last => {
                return Err(format!("the place {seq} of {room_id} stands behind {last}"));
            }
            (RoomEntry::Deletion { of, .. }, _) if self.history.gone.get(&of) == Some(&seq) => {
                self.append_deletion(seq, of);
            }
            (RoomEntry::Message(_), Some(msg)) if is_one(msg, MessageType::Chat) => {
                self.store(seq, msg, msg.timestamp);
            }
            (RoomEntry::Tombstone { by, .. }, Some(msg)) if is_one(msg, MessageType::Delete) => {
                self.append(seq, msg, msg.timestamp);
                self.mark_gone(seq, by);
            }
            _ => return Err(format!("the place {seq} of {room_id} has not what belongs there")),
        }
        Ok(())
    }

    /// Appends the deletion of `of` at `seq`.
    fn append_deletion(&mut self, seq: Index, of: Index) {
        Arc::make_mut(&mut self.history.deletions).insert(seq, of);
        self.changed.set(self.places.len());
        self.places.push(seq);
    }

    /// Marks the message at `place` as deleted by the deletion at `by`.
    fn mark_gone(&mut self, place: Index, by: Index) {
        Arc::make_mut(&mut self.history.gone).insert(place, by);
        let index = self.places.rank(place);
        self.gone.set(index);
        self.changed.set(index);
    }

    /// Whether each tombstone has its deletion.
    pub(super) fn has_all_deletions(&self) -> bool {
        self.history.gone.len() == self.history.deletions.len()
    }

    /// Deletes the message at `place`, by the deletion at `seq`. Returns false if there is none, or if it is already
    /// deleted.
    ///
    /// The block with the text is rewritten without it at once, so that no later code has to hide it.
    pub(super) fn delete(&mut self, place: Index, seq: Index) -> bool {
        let found = self.read(place, &mut Reader::default());
        let Some(mut msg) = found.filter(|it| it.message_type == MessageType::Chat) else {
            return false;
        };
        self.uncount(&msg.sender_id, msg.content.text());
        (msg.message_type, msg.content) = (MessageType::Delete, Content::Empty);
        self.history.messages.replace(place, &msg);
        self.mark_gone(place, seq);
        self.append_deletion(seq, place);
        true
    }

    /// Subtracts a message of this sender, with this `text`, from the counts.
    fn uncount(&mut self, sender_id: &str, text: &str) {
        self.messages -= 1;
        self.bytes -= text.len() as u64;
        self.escapes -= count_escapes(text);
        if let Some(count) = self.senders.get_mut(sender_id) {
            *count -= 1;
            if *count == 0 {
                self.senders.remove(sender_id);
            }
        }
    }

    /// Discards the entries up to `seq`, and later deletions of those messages. Returns how many messages and
    /// tombstones were discarded.
    pub(super) fn forget_up_to(&mut self, seq: Index) -> (u64, u64) {
        let Some(last) = self.first_after(seq).checked_sub(1) else { return (0, 0) };
        let forgotten = self.uncount_up_to(seq);
        self.forgotten = self.places.get(last).unwrap_or(self.forgotten);
        let history = &mut self.history;
        history.messages.forget_up_to(self.forgotten);
        self.ids.forget_up_to(seq);
        if history.gone.range(..=seq).next().is_some() {
            let gone = Arc::make_mut(&mut history.gone);
            *gone = gone.split_off(&(seq + 1));
        }
        // A deletion is discarded with the message that it deleted.
        let undone: BTreeSet<Index> =
            history.deletions.iter().filter(|(_, of)| **of <= seq).map(|(at, _)| *at).collect();
        self.places.retain(|at| at > seq && !undone.contains(&at));
        if !undone.is_empty() {
            Arc::make_mut(&mut history.deletions).retain(|at, _| !undone.contains(at));
        }
        let index_of = |seq: &Index| self.places.rank(*seq);
        self.gone = self.history.gone.keys().map(index_of).collect();
        let changed = self.history.gone.keys().chain(self.history.deletions.keys());
        self.changed = changed.map(index_of).collect();
        forgotten
    }

    /// Subtracts the messages up to `seq` from the counts. Returns how many messages and tombstones there are up to
    /// `seq`.
    fn uncount_up_to(&mut self, seq: Index) -> (u64, u64) {
        let (mut messages, mut tombstones) = (0, 0);
        let (history, gone) = (self.history.messages.clone(), self.history.gone.clone());
        history.visit_from(0, |row| {
            let is_due = row.seq <= seq;
            if is_due && gone.contains_key(&row.seq) {
                tombstones += 1;
            } else if is_due {
                messages += 1;
                self.uncount_row(row);
            }
            is_due
        });
        (messages, tombstones)
    }

    fn uncount_row(&mut self, row: Row) {
        if let Some([.., sender_id, text]) = row.texts() {
            self.uncount(sender_id, text);
        } else if let Some(msg) = row.to_message() {
            self.uncount(&msg.sender_id, msg.content.text());
        }
    }

    /// Loads from a snapshot that the entries up to `seq` were discarded.
    pub(super) fn restore_forgotten(&mut self, seq: Index) {
        self.forgotten = seq;
    }

    /// The index of the last entry, or of the last discarded one if there are no others; 0 if there never was one.
    pub(super) fn last(&self) -> Index {
        self.places.last().unwrap_or(self.forgotten)
    }

    /// The part of the room that is saved in a snapshot.
    pub(in crate::server::chat_state) fn history(&self) -> &RoomHistory {
        &self.history
    }

    /// The numbers of the room.
    pub(super) fn summary(&self) -> RoomSummary {
        let Self { messages, bytes, last_ms, forgotten, .. } = *self;
        let senders = self.senders.len() as u64;
        let last_deletion = self.history.deletions.last_key_value().map_or(0, |(seq, _)| *seq);
        RoomSummary {
            messages,
            bytes,
            senders,
            last_ms,
            last: self.last(),
            last_deletion,
            forgotten,
        }
    }
}
