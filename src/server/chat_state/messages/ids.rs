//! Finds the messages of a user by message id. Only deletions need this.
//!
//! ```text
//!   hash of user and id ──▶ each segment's table ──▶ indexes with that hash: the caller compares the ids there
//! ```
//!
//! A segment holds a quarter of a million messages. So no table is ever copied to grow, and old messages are forgotten
//! by removing the first segment. A look-up checks each segment: with ten million messages that is forty tables. Price:
//! 16 to 20 bytes per message.

use std::collections::VecDeque;

use crate::domain::Index;
use crate::domain::columns::ascending::Ascending;
use crate::domain::columns::keys::{Keys, hash_of};

/// At most this many messages of one user with the same id, from different sessions, are found: the latest. Each may
/// have to be decompressed, on every server.
const SAME_ID_MAX: usize = 8;

/// The number of messages in a segment.
const SEGMENT_MAX: usize = 1 << 18;

/// The indexes of message ids; see the module.
#[derive(Clone, Debug, Default)]
pub(super) struct Ids {
    segments: VecDeque<Segment>,
}

#[derive(Clone, Debug, Default)]
struct Segment {
    places: Ascending,
    /// The hash of the id at each index.
    hashes: Vec<u64>,
    /// Finds positions in `places` by hash.
    keys: Keys,
}

impl Ids {
    /// Adds the message at `seq`, after all others.
    pub(super) fn push(&mut self, user: &str, message_id: &str, seq: Index) {
        if self.segments.back().is_none_or(|segment| segment.places.len() >= SEGMENT_MAX) {
            self.segments.push_back(Segment::default());
        }
        if let Some(segment) = self.segments.back_mut() {
            let hash = hash_of(user, message_id);
            // Equal hashes would make each insertion and each look-up slower.
            let same = || segment.keys.with_hash(hash, &segment.hashes);
            if same().count() >= SAME_ID_MAX
                && let Some(oldest) = same().min()
            {
                segment.keys.remove(oldest, &segment.hashes);
            }
            segment.places.push(seq);
            segment.hashes.push(hash);
            // Fits: a segment has fewer entries.
            segment.keys.insert((segment.hashes.len() - 1) as u32, &segment.hashes);
        }
    }

    /// The last indexes at which a message of `user` with this id may be, in order. Some of them may be discarded.
    pub(super) fn candidates(&self, user: &str, message_id: &str) -> Vec<Index> {
        let hash = hash_of(user, message_id);
        let found = self.segments.iter().flat_map(|segment| {
            let indexes = segment.keys.with_hash(hash, &segment.hashes);
            indexes.filter_map(|index| segment.places.get(index))
        });
        let mut found: Vec<Index> = found.collect();
        found.sort_unstable();
        found.split_off(found.len().saturating_sub(SAME_ID_MAX))
    }

    /// Removes the segments that end at or before `seq`.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        while self.segments.pop_front_if(|segment| segment.places.last() <= Some(seq)).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_found_in_all_segments_until_their_segment_is_forgotten() {
        let mut ids = Ids::default();
        let last = 2 * SEGMENT_MAX as Index + 10;
        for seq in 1..=last {
            let id = if seq % 100_000 == 0 { "often".into() } else { format!("id-{seq}") };
            ids.push("alice", &id, 2 * seq);
        }
        assert_eq!(ids.segments.len(), 3);
        assert_eq!(
            ids.candidates("alice", "often"),
            [200_000, 400_000, 600_000, 800_000, 1_000_000]
        );
        assert_eq!(ids.candidates("alice", "id-7"), [14]);
        assert_eq!(ids.candidates("alice", "id-0"), [0; 0]);
        ids.forget_up_to(2 * SEGMENT_MAX as Index);
        assert_eq!(ids.candidates("alice", "often"), [600_000, 800_000, 1_000_000]);
        assert_eq!(ids.candidates("alice", "id-7"), [0; 0]);
        ids.forget_up_to(2 * last);
        assert!(ids.segments.is_empty());
    }

    #[test]
    fn of_a_users_messages_with_one_id_the_last_are_found_whatever_others_say() {
        let mut ids = Ids::default();
        (1..=100).for_each(|seq| ids.push("alice", "a", seq));
        (101..=200).for_each(|seq| ids.push("eve", "a", seq));
        assert_eq!(ids.candidates("alice", "a"), [93, 94, 95, 96, 97, 98, 99, 100]);
    }

    #[test]
    fn one_id_takes_few_places_in_a_table() {
        let mut ids = Ids::default();
        (1..=1000).for_each(|seq| ids.push("alice", "same", seq));
        assert_eq!(ids.segments[0].keys.len(), SAME_ID_MAX);
        assert!(ids.candidates("alice", "same").into_iter().eq(993..=1000));
    }
}
