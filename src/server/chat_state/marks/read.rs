//! READ: the marker of how far a user has read a room.
//!
//! A marker names an index, because many messages can share a timestamp: after a fast clock is corrected, all messages of some minutes do.
//! It also keeps a time for released clients and for IRC. Before the rules of 0.9, a marker has only that time.

use std::collections::BTreeMap;

use super::Marks;
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::Message;
use crate::protocol::content::{InboxItem, ReadPosition, Reason};
use crate::server::chat_state::store::{MessageStore, Read, Seek};
use crate::server::chat_state::upgrade::RulesVersion::{V0_9, V0_10};
use crate::server::chat_state::{MarkEditor, MessageStorage, Overview};
use crate::server::planted::ChatFault;

/// Beyond this number of read markers, a user loses the oldest one. Under the rules of 0.10 it is one that decides no count.
const MARKERS_MAX: usize = 1000;
/// The most entries that are looked at to find the message that a time means, because the node is locked meanwhile.
const COPIES_MAX: usize = 200;

impl ReadPosition {
    /// Whether this marker includes the message with `index` and the timestamp `ms`.
    pub(crate) fn covers(self, index: Index, ms: u64) -> bool {
        self.up_to.map_or(ms <= self.until, |up_to| index <= up_to)
    }

    /// The index after which the messages of `room_id` are unread.
    ///
    /// An import or a second copy from another site stores old messages at new indexes. The time of the marker covers those.
    pub(crate) fn last_read(self, messages: &MessageStorage, room_id: &str) -> Read<Index> {
        let last = messages.summary(room_id).map_or(0, |room| room.last);
        if let Some(up_to) = self.up_to.filter(|up_to| *up_to >= last) {
            return Ok(up_to);
        }
        let by_time = messages.history().last_before(room_id, self.until.saturating_add(1))?;
        match self.up_to {
            None => Ok(by_time),
            Some(up_to) if by_time <= up_to => Ok(up_to),
            Some(up_to) => Ok(by_time.min(messages.last_quiet(room_id, up_to)?)),
        }
    }

    /// This marker, after the user has also read up to `new`. Neither the time nor the index goes back.
    fn advanced(self, new: Self) -> Self {
        let until = self.until.max(new.until);
        match (self.up_to, new.up_to) {
            (Some(old), Some(new)) => Self { until, up_to: Some(old.max(new)) },
            (None, Some(_)) if new.until == until => new,
            (Some(_), None) if new.until > self.until => new,
            _ => Self { until, ..self },
        }
    }
}

impl Marks {
    /// The marker of `user` in `room_id`.
    pub(crate) fn read_marker(&self, user: &str, room_id: &str) -> Option<ReadPosition> {
        let notes = self.notes.get(user)?;
        let until = *notes.released.read.get(room_id)?;
        Some(ReadPosition { until, up_to: notes.read_up_to.get(room_id).copied() })
    }

    /// All markers of `user`, by room.
    pub(crate) fn read_markers(&self, user: &str) -> BTreeMap<RoomId, ReadPosition> {
        let rooms = self.user_notes(user).into_iter().flat_map(|notes| notes.read.keys());
        rooms.filter_map(|room| Some((room.clone(), self.read_marker(user, room)?))).collect()
    }

    /// Only a marker whose room `is_spare` makes room for the new one.
    fn put_read_marker(
        &mut self,
        user: &str,
        room_id: &str,
        marker: ReadPosition,
        is_spare: impl Fn(&Self, &str) -> bool,
    ) {
        self.change_notes(user, |notes| {
            let times = &mut notes.released.read;
            times.insert(room_id.into(), marker.until);
            match marker.up_to {
                Some(index) => notes.read_up_to.insert(room_id.into(), index),
                None => notes.read_up_to.remove(room_id),
            };
        });
        let notes = self.user_notes(user).filter(|notes| notes.read.len() > MARKERS_MAX);
        let spare = notes.into_iter().flat_map(|notes| &notes.read);
        let oldest =
            spare.filter(|(room, _)| is_spare(self, room)).min_by_key(|(_, until)| **until);
        if let Some(oldest) = oldest.map(|(room, _)| room.clone()) {
            self.change_notes(user, |notes| {
                notes.released.read.remove(&oldest);
                notes.read_up_to.remove(&oldest);
            });
        }
    }
}

impl Overview<'_> {
    /// The index up to which the marker of `user` has read `room_id`; 0 without a marker.
    pub(crate) fn last_read(self, user: &str, room_id: &str) -> Read<Index> {
        let marker = self.0.marks.read_marker(user, room_id);
        marker.map_or(Ok(0), |marker| marker.last_read(&self.0.messages, room_id))
    }

    /// Adds the index to a READ that has only a time, or the time to one that has only an index.
    ///
    /// The requester's server does this, so that applying the entry reads no block. If the time is later than all that this server has
    /// applied, the index stays open until the entry is applied.
    pub(crate) fn complete_read(self, room_id: &str, asked: ReadPosition) -> Read<ReadPosition> {
        let messages = &self.0.messages;
        let last_ms = messages.summary(room_id).and_then(|room| room.last_ms);
        match asked.up_to {
            Some(index) if asked.until == 0 => {
                let named = messages.message(room_id, index)?.and_then(|said| said.timestamp);
                Ok(ReadPosition { until: named.unwrap_or(0), ..asked })
            }
            None if asked.until <= self.0.log_time_ms() || Some(asked.until) < last_ms => {
                let mut up_to = asked.last_read(messages, room_id)?;
                // A search by time stops before copies that were stored after a later message, even if that one is gone.
                for _ in 0..COPIES_MAX {
                    let Some(next) = messages.seek(room_id, Seek::Entry { after: up_to })? else {
                        break;
                    };
                    let said = messages.message(room_id, next.seq())?.filter(|_| next.is_message());
                    if said.is_some_and(|said| said.timestamp > Some(asked.until)) {
                        break;
                    }
                    up_to = next.seq();
                }
                Ok(ReadPosition { up_to: Some(up_to), ..asked })
            }
            _ => Ok(asked),
        }
    }
}

impl MarkEditor<'_> {
    /// Applies a READ. Returns whether the marker has moved.
    pub(crate) fn set_read(&mut self, entry: &Message, asked: ReadPosition) -> bool {
        let (user, room_id) = (&*entry.sender_id, &*entry.room_id);
        self.end_unread_mark(user, room_id);
        let read = self.within_room(room_id, asked);
        let is_covered = |item: &InboxItem| match item.reason {
            // An invitation is no entry of its room.
            Reason::Invitation => item.ms <= read.until,
            _ => read.covers(item.index, item.ms),
        };
        self.marks.mark_read(user, |item| {
            item.room_id == room_id && item.thread.is_none() && is_covered(item)
        });
        let known = self.marks.read_marker(user, room_id);
        let marker = known.map_or(read, |known| known.advanced(read));
        if known != Some(marker) {
            if self.marks.has_unread_announcement(user, room_id) {
                self.marks.note_changed(user);
            }
            let (messages, keeps_counts) = (self.messages, self.now.has_rules(V0_10));
            self.marks.put_read_marker(user, room_id, marker, |marks, room_id| {
                let is_listed = partners(room_id).is_some() || marks.follows(user, room_id);
                !(keeps_counts && is_listed && messages.has_room(room_id))
            });
        }
        known != Some(marker)
    }

    /// The message of `item` was just imported. In the other chat, it was the `first` that some accounts had not read in its room, and
    /// it was unread in some `inboxes`.
    pub(crate) fn import_unread(
        &mut self,
        first: &[UserId],
        inboxes: &[(UserId, Reason)],
        item: &InboxItem,
    ) {
        if !self.now.has_rules(V0_9) {
            return;
        }
        for user in first {
            if self.people.has_account(user)
                && self.sites.has_inbox_of(user)
                && self.rights().is_reader(user, &item.room_id)
                && let Ok(followed) = self.listed(user, &item.room_id)
            {
                followed.unread_from.get_or_insert(item.index);
            }
        }
        for (user, reason) in inboxes {
            self.add_to_inbox(user, &InboxItem { reason: *reason, ..item.clone() });
        }
    }

    /// Limits `asked` to the messages that exist now. Otherwise later messages would never count as unread.
    fn within_room(&self, room_id: &str, asked: ReadPosition) -> ReadPosition {
        let room = self.messages.summary(room_id).unwrap_or_default();
        // A time before the last message is exact without an index, because later messages are no older than that one.
        let whole_room = (Some(asked.until) >= room.last_ms).then_some(room.last);
        let up_to = asked.up_to.or(whole_room).map(|index| index.min(room.last));
        ReadPosition {
            until: asked.until.min(self.now.ms),
            up_to: up_to
                .filter(|_| self.now.has_rules(V0_9) && !ChatFault::MarkerIsTime.is_planted()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_never_goes_back_and_a_later_time_alone_replaces_an_index() {
        let at = |until, up_to| ReadPosition { until, up_to };
        let cases = [
            (at(50, Some(7)), at(50, Some(9)), at(50, Some(9))),
            (at(50, Some(7)), at(40, Some(9)), at(50, Some(9))),
            (at(50, Some(7)), at(40, Some(3)), at(50, Some(7))),
            (at(50, Some(7)), at(50, None), at(50, Some(7))),
            (at(50, Some(7)), at(60, None), at(60, None)),
            (at(50, None), at(40, Some(3)), at(50, None)),
            (at(50, None), at(50, Some(9)), at(50, Some(9))),
            (at(50, None), at(60, None), at(60, None)),
        ];
        for (known, new, wanted) in cases {
            assert_eq!(known.advanced(new), wanted, "{known:?} and {new:?}");
        }
    }
}
