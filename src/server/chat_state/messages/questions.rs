//! Small questions about the stored messages.

use std::collections::{BTreeMap, BTreeSet};

use super::MessageStorage;
use super::times::Times;
use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::protocol::content::bots::Moment;
use crate::protocol::content::{HistoryRequest, HistoryStart};
use crate::server::chat_state::store::{Item, Key, MessageStore, Read, Seek};
use crate::server::packed::Row;

impl MessageStorage {
    /// The interface alone.  
    pub(crate) fn history(&self) -> &impl MessageStore {
        self
    }

    /// The message at the index `seq` of `room_id`, or its tombstone.
    pub(crate) fn message(&self, room_id: &str, seq: Index) -> Read<Option<Message>> {
        Ok(self.find(room_id, Key::Index(seq))?.pop())
    }

    /// The indexes of the messages and tombstones with the time `ms`, in order.
    pub(crate) fn indexes_at(&self, room_id: &str, ms: u64) -> Read<Vec<Index>> {
        self.ask(room_id, |room| room.indexes_at(ms))
    }

    /// The moments of the messages and tombstones at these `indexes`. It reads each block once.
    pub(crate) fn moments_of(
        &self,
        room_id: &str,
        indexes: &BTreeSet<Index>,
    ) -> Read<BTreeMap<Index, Moment>> {
        self.ask(room_id, |room| room.moments_of(indexes))
    }

    /// The index of the message or tombstone with this moment.
    pub(crate) fn index_at(&self, room_id: &str, Moment(ms, rank): Moment) -> Read<Option<Index>> {
        Ok(self.indexes_at(room_id, ms)?.get(rank as usize).copied())
    }

    /// Whether `room_id` has or had messages.
    pub(crate) fn has_room(&self, room_id: &str) -> bool {
        self.summary(room_id).is_some()
    }

    /// The number of rooms and conversations that have or had messages.
    pub(crate) fn count_rooms(&self) -> usize {
        self.rooms.len()
    }

    /// The number of messages in all rooms, without deleted ones.
    pub(crate) fn count_messages(&self) -> u64 {
        self.amount.messages
    }

    /// The time that counts for the entry at `seq`, if its timestamp is wrong.
    pub(in crate::server::chat_state) fn corrected_time_of(&self, seq: Index) -> Option<u64> {
        self.times.corrected_time_of(seq)
    }

    /// At most this many messages of `room_id` count as posted before `ms`. Reads no block.
    pub(crate) fn count_at_most_before(&self, room_id: &str, ms: u64) -> u64 {
        let Some(room) = self.rooms.get(room_id) else { return 0 };
        let is_old =
            |seq: Index, stamp: u64| self.times.corrected_time_of(seq).unwrap_or(stamp) < ms;
        let blocks =
            room.blocks().map(|block| block.head).filter(|head| is_old(head.first, head.ms.0));
        let tail = room
            .tail()
            .rows
            .iter_from(0)
            .filter(|row| row.link.is_none() && is_old(row.seq, row.ms));
        blocks.map(|head| u64::from(head.messages)).sum::<u64>() + tail.count() as u64
    }

    pub(in crate::server::chat_state) fn times_mut(&mut self) -> &mut Times {
        &mut self.times
    }

    /// The number of messages of `user` in the rooms whose id `is_counted`. It may include some that were dropped.
    pub(crate) fn count_sent_by(&self, user: &str, is_counted: impl Fn(&str) -> bool) -> u64 {
        let counts = self.rooms.iter().map(|(id, room)| (id, room.count_sent_by(user)));
        counts.filter(|(id, count)| *count > 0 && is_counted(id)).map(|(_, count)| count).sum()
    }

    /// The time of the last message that was dropped, in milliseconds since 1970.
    pub(crate) fn forgotten_ms(&self) -> u64 {
        self.forgotten_ms
    }

    /// Calls `visit` for the messages of `room_id` after the index `after`, and waits for the disk. See [`fault`](crate::server::chat_state::ReplicatedStorage::fault).
    pub(crate) fn visit_messages(
        &self,
        room_id: &str,
        mut after: Index,
        mut visit: impl FnMut(Message),
    ) {
        let _ = self.cache().patiently(|| {
            self.page(room_id, after, |seq, msg| {
                after = seq;
                msg.into_iter().for_each(&mut visit);
                true
            })
        });
    }

    /// Where the history of `rooms` begins, if entries after the index `read` were dropped.
    pub(crate) fn history_start<'a>(
        &self,
        rooms: impl IntoIterator<Item = &'a RoomId>,
        read: Index,
    ) -> Option<HistoryStart> {
        let rooms = rooms.into_iter().filter_map(|room_id| self.summary(room_id));
        let after = rooms.map(|room| room.forgotten).max().filter(|after| *after > read)?;
        Some(HistoryStart { after, until: self.forgotten_ms() })
    }

    /// The index at which the last `count` messages of `room_id` before the index `before` begin, without the replies that only their
    /// threads show. Also returns whether the search has ended early, because it reads only a few blocks.
    pub(crate) fn last_without_replies(
        &self,
        room_id: &str,
        count: usize,
        before: Index,
    ) -> Read<(Index, bool)> {
        self.ask(room_id, |room| room.last_without_replies(count, before))
    }

    /// Like [`page`](MessageStore::page), for the answer to `asked`, and only after the index `least`. Returns the answer's
    /// [`earlier`](crate::protocol::content::HistoryPage::earlier).
    pub(crate) fn history_page(
        &self,
        room_id: &str,
        asked: &HistoryRequest,
        least: Index,
        mut take: impl FnMut(Index, Option<Message>) -> bool,
    ) -> Read<Option<Index>> {
        let (history, before) = (self.history(), asked.before.unwrap_or(Index::MAX));
        let (first, has_ended_early) = match asked.last.map(|count| count as usize) {
            Some(count) if asked.without_replies => {
                self.last_without_replies(room_id, count, before)?
            }
            Some(count) => {
                (history.seek(room_id, Seek::Last { count, before })?.map_or(0, Item::seq), false)
            }
            None => (0, false),
        };
        let earlier = history.last_before(room_id, asked.since)?;
        let after = asked.after.unwrap_or(0).max(first.saturating_sub(1)).max(least);
        let mut goes_on = true;
        for ahead in self.times.stamped_ahead(asked.since, after..earlier) {
            self.page(room_id, ahead.start, |seq, said| {
                let is_wanted =
                    said.as_ref().is_none_or(|said| said.timestamp >= Some(asked.since));
                goes_on = goes_on && (seq > ahead.end || !is_wanted || take(seq, said));
                goes_on && seq < ahead.end
            })?;
        }
        if goes_on {
            let (from, visit) = (after.max(earlier), |row: Row| super::as_page(row, &mut take));
            self.ask(room_id, |room| room.visit_messages((from, asked.without_replies), visit))?;
        }
        Ok((has_ended_early && first > least.max(earlier)).then_some(first))
    }

    /// The same without waiting.
    pub(crate) fn count_later(&self, room_id: &str, ms: u64) -> Read<u64> {
        let read = self.history().last_before(room_id, ms.saturating_add(1))?;
        Ok(self.following(room_id, read)?.messages)
    }
}
