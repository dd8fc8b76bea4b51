//! The audit trail: who has changed accounts, rights and members, or has used the powers of a moderator or an admin.
//!
//! Most records follow from entries that exist anyway, and no entry's effect depends on a record. So the trail needs no
//! [UPGRADE](super::upgrade): an older server ignores it in a snapshot, and lacks the records of its time. What has no entry with a time
//! of its own gets an AUDIT entry.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::rooms::Rooms;
use super::{Effect, Now, People, ReplicatedStorage};
use crate::domain::content::audit::Record;
use crate::domain::{Index, Kind, Message};

mod acts;

/// The most records in each list of a [`Trail`].
const RECORDS_MAX: usize = 5000;
/// An admin's visits to one room within this time are one record, in milliseconds.
const VISIT_MS: u64 = 60 * 60 * 1000;
const VISIT: &str = "read the private room {room} as an admin";
/// What stands for an erased account. No user can have this name.
const ERASED: &str = "(erased)";

/// The records, oldest first. There are two lists, so that ordinary users cannot push out what admins have done.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Trail {
    of_admins: VecDeque<Arc<Record>>,
    of_others: VecDeque<Arc<Record>>,
}

impl Trail {
    pub(crate) fn is_empty(&self) -> bool {
        self.of_admins.is_empty() && self.of_others.is_empty()
    }

    /// Applies an AUDIT.
    pub(crate) fn note_record(&mut self, people: &People, now: Now, entry: &Message) -> Effect {
        let Ok(record) = entry.content.parse::<Record>() else { return Effect::Nothing };
        if record.act != VISIT || !self.has_visited(&record.by, &record.room, now.ms) {
            self.add_record(people, now, record, true);
        }
        Effect::Noted
    }

    /// Adds the record of the entry that is being applied.
    pub(crate) fn add_record(
        &mut self,
        people: &People,
        now: Now,
        record: Record,
        is_of_admin: bool,
    ) {
        let is_of_admin = is_of_admin || record.by.is_empty() || people.has_admin(&record.by);
        let Trail { of_admins, of_others } = self;
        let list = if is_of_admin { of_admins } else { of_others };
        if list.len() >= RECORDS_MAX {
            list.pop_front();
        }
        list.push_back(Record { index: now.index, ms: now.ms, ..record }.into());
    }

    /// The record to add if `user` reads `room_id` at `now_ms`, and may do so only as an admin.
    pub(crate) fn visit(
        &self,
        people: &People,
        rooms: &Rooms,
        user: &str,
        room_id: &str,
        now_ms: u64,
    ) -> Option<Record> {
        rooms
            .access()
            .get(room_id)
            .filter(|it| it.is_private && !it.is_group && !it.invited.contains(user))?;
        (people.has_admin(user) && !self.has_visited(user, room_id, now_ms))
            .then(|| Record { by: user.into(), ..Record::new(VISIT, "", room_id) })
    }

    pub(crate) fn has_visited(&self, user: &str, room_id: &str, now_ms: u64) -> bool {
        let mut recent = self.of_admins.iter().rev().take_while(|it| it.ms + VISIT_MS > now_ms);
        recent.any(|it| it.room == room_id && it.by == user && it.act == VISIT)
    }

    /// What was done to `user` loses the name. What it has done keeps it, or an admin could hide behind a second account.
    pub(crate) fn erase_from_trail(&mut self, user: &str) {
        let Trail { of_admins, of_others } = self;
        for record in of_admins.iter_mut().chain(of_others).filter(|it| it.user == user) {
            Arc::make_mut(record).user = ERASED.into();
        }
    }

    /// The last `most` records `before` an index that are `wanted`, the newest first.
    pub(crate) fn records(
        &self,
        before: Index,
        most: usize,
        wanted: impl Fn(&Record) -> bool,
    ) -> Vec<Record> {
        let Trail { of_admins, of_others } = self;
        let mut found = Vec::new();
        for list in [of_admins, of_others] {
            let earlier = list.iter().rev().filter(|it| it.index < before && wanted(it));
            found.extend(earlier.take(most).map(|it| Record::clone(it)));
        }
        found.sort_by_key(|it| std::cmp::Reverse(it.index));
        found.truncate(most);
        found
    }
}

impl ReplicatedStorage {
    /// Records `entry`, which has just had its `effect`.
    pub(crate) fn audit(&mut self, entry: &Message, effect: Effect) {
        let by = &entry.sender_id;
        let record = match (entry.kind(), effect) {
            (_, Effect::Refused(_)) => None,
            (Kind::JoinRoom | Kind::Chat, _) => {
                self.trail.visit(&self.people, &self.rooms, by, &entry.room_id, self.now.ms)
            }
            (_, Effect::Managed | Effect::Noted) => acts::of(self, entry),
            _ => None,
        };
        let Some(record) = record else { return };
        if record.act == acts::ERASURE {
            self.trail.erase_from_trail(&record.user);
        }
        // An admin may just have given up the role.
        let is_of_admin = entry.kind() == Kind::Account && record.room.is_empty();
        self.trail.add_record(
            &self.people,
            self.now,
            Record { by: by.clone(), ..record },
            is_of_admin,
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_member_pushes_out_no_record_of_an_operator_and_pages_miss_none() {
        let mut state = ReplicatedStorage::new();
        for index in 1..=RECORDS_MAX as Index + 10 {
            state.now.index = index;
            let by = if index == 1 { "" } else { "bob" }.into();
            state.trail.add_record(
                &state.people,
                state.now,
                Record { by, ..Record::default() },
                false,
            );
        }
        let state = ReplicatedStorage::from_snapshot(&state.to_snapshot()[..]).unwrap();
        let mut seen = vec![Index::MAX];
        for _ in 0..6 {
            seen.extend(
                state.trail.records(seen[seen.len() - 1], 1000, |_| true).iter().map(|it| it.index),
            );
        }
        assert!(seen[1..].iter().copied().eq((11..=state.now.index).rev().chain([1])));
    }
}
