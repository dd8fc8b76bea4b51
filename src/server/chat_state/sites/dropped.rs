//! Clients' positions in a private room that this site has dropped.
//!
//! If the site copies the room again, the messages get new indexes. A client that was offline meanwhile returns with an index of the former
//! copy, and would receive every message a second time. So the site remembers the stamps of the last dropped messages, and translates.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Stamp;
use super::views::Stamps;
use crate::domain::{Index, RoomId};
pub(crate) use crate::protocol::sites::changes::Tail;
use crate::server::chat_state::store::{MessageStore, Read, Seek};

/// How many messages of a room are remembered. A client that is further behind continues with the first of them.
const MESSAGES_MAX: usize = 200;

/// For each room: the index of the entry that has dropped it last, and its messages before that entry.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct DroppedCopies(BTreeMap<RoomId, (Index, Tail)>);

impl DroppedCopies {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn note(&mut self, room_id: &str, dropped_at: Index, tail: Tail) {
        let (end, known) = self.0.entry(room_id.into()).or_default();
        *end = dropped_at;
        known.extend(tail);
        known.drain(..known.len().saturating_sub(MESSAGES_MAX));
    }

    /// The stamp up to which a client at `position` has `room_id`. `None` unless the position is in a dropped copy.
    fn stamp_at(&self, room_id: &str, position: Index) -> Option<Stamp> {
        let (_, tail) = self.0.get(room_id).filter(|(end, _)| (1..=*end).contains(&position))?;
        match tail.iter().rfind(|(index, _)| *index <= position) {
            Some((_, stamp)) => Some(*stamp),
            None => tail.first().map(|(_, stamp)| stamp.saturating_sub(1)),
        }
    }
}

impl Stamps<'_> {
    /// The last messages of `room_id`, which is about to be dropped.
    pub(crate) fn tail(self, room_id: &str) -> Read<Tail> {
        let last = Seek::Last { count: MESSAGES_MAX, before: Index::MAX };
        let (mut next, mut tail) = (self.messages.seek(room_id, last)?, Tail::new());
        while let Some(item) = next {
            tail.push((item.seq(), self.stamp_at(room_id, item.seq())?));
            next = self.messages.seek(room_id, Seek::Message { after: item.seq() })?;
        }
        Ok(tail)
    }

    /// The index of the present copy of `room_id` that corresponds to a client's `position`.
    pub(crate) fn in_present_copy(self, room_id: &str, position: Index) -> Read<Index> {
        let stamp = self.sites.dropped.stamp_at(room_id, position);
        Ok(stamp.map_or(Ok(0), |stamp| self.index_up_to(room_id, stamp))?.max(position))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_position_in_any_dropped_copy_has_the_stamp_of_its_last_message() {
        let mut dropped = DroppedCopies::default();
        dropped.note("plans", 20, vec![(10, 100), (12, 105)]);
        dropped.note("plans", 40, vec![(30, 100), (31, 105), (35, 110)]);
        let stamps = [0, 9, 11, 19, 32, 40, 41].map(|position| dropped.stamp_at("plans", position));
        assert_eq!(stamps, [None, Some(99), Some(100), Some(105), Some(105), Some(110), None]);
    }
}
