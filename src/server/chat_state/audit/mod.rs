//! The audit trail: who has changed accounts, rights and members, or has used the powers of a moderator or an admin.
//!
//! A record is written where the state changes, and no entry's effect depends on a record. So the trail needs no
//! [UPGRADE](super::upgrade): an older server ignores it in a snapshot, and lacks the records of its time. What has no entry with a time
//! of its own gets an AUDIT entry.

use std::collections::VecDeque;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::upgrade::RulesVersion::V0_9;
use super::{Effect, Now, People, Rights};
use crate::domain::{Index, UserId};
use crate::protocol::content::Role;
use crate::protocol::content::audit::{Act, Record};

pub(crate) mod acts;

/// The most records in each list of a [`Trail`].
const RECORDS_MAX: usize = 5000;
/// An admin's visits to one room within this time are one record, in milliseconds.
const VISIT_MS: u64 = 60 * 60 * 1000;
/// What retention deletes in one room within a day is one record.
const DAY_MS: u64 = 24 * VISIT_MS;
/// What stands for an erased account. No user can have this name.
const ERASED: &str = "(erased)";

/// The records, oldest first. There are three lists, so that ordinary users and retention cannot push out what admins have done.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Trail {
    of_admins: VecDeque<Arc<Record>>,
    of_others: VecDeque<Arc<Record>>,
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    of_retention: VecDeque<Arc<Record>>,
    #[serde(skip)]
    actor: Actor,
    #[serde(skip)]
    now: Now,
}

/// The user who has sent the entry that is being applied.
#[derive(Clone, Debug, Default)]
struct Actor {
    /// Empty for an operator.
    name: UserId,
    /// Whether it was an operator or an admin before the entry.
    is_admin: bool,
    /// False for an import, whose records would push out all others, and for what another site has recorded.
    is_recorded: bool,
}

/// `record` as the log and the trail store it: before the rules of version 0.9, without keys and values.
pub(crate) fn storable(mut record: Record, now: Now) -> Record {
    if !now.has_rules(V0_9) {
        (record.keys, record.values) = Default::default();
    }
    record
}

impl Trail {
    pub(crate) fn is_empty(&self) -> bool {
        self.of_admins.is_empty() && self.of_others.is_empty() && self.of_retention.is_empty()
    }

    /// The next entry is applied. Its changes are not recorded until somebody [acts](Self::act_as).
    pub(crate) fn advance(&mut self, now: Now) {
        self.actor.name = UserId::default();
        (self.now, self.actor.is_admin, self.actor.is_recorded) = (now, true, false);
    }

    /// The next changes are those of `user`, or of an operator without a name.
    pub(super) fn act_as(&mut self, people: &People, user: &str) {
        self.actor.name = user.into();
        self.actor.is_admin = user.is_empty() || people.active_role(user) == Some(Role::Admin);
        self.actor.is_recorded = true;
    }

    /// Records a change that is being made.
    pub(crate) fn note(&mut self, record: impl Into<Option<Record>>) {
        if let Some(record) = record.into().filter(|_| self.actor.is_recorded) {
            self.note_always(record);
        }
    }

    /// The same, also for an entry whose other changes are not recorded.
    pub(super) fn note_always(&mut self, record: Record) {
        self.push(Record { by: self.actor.name.clone(), ..record });
    }

    /// Applies an AUDIT.
    pub(super) fn note_record(&mut self, record: Record) -> Effect {
        if !record.is(Act::ReadPrivateRoom)
            || !self.has_visited(&record.by, &record.room, self.now.ms)
        {
            self.push(record);
        }
        Effect::Noted
    }

    /// Records that retention has `deleted` messages in `room_id`, or in all rooms if that is empty.
    pub(super) fn note_retention(&mut self, room_id: &str, mut deleted: u64) {
        if deleted == 0 {
            return;
        }
        let (list, Now { index, ms, .. }) = (&mut self.of_retention, self.now);
        let mut today = list.iter().rev().take_while(|record| record.ms / DAY_MS == ms / DAY_MS);
        let earlier =
            today.position(|record| record.room == room_id).map(|back| list.len() - 1 - back);
        if let Some(earlier) = earlier.and_then(|position| list.remove(position)) {
            deleted = deleted.saturating_add(earlier.deleted);
        } else if list.len() >= RECORDS_MAX {
            list.pop_front();
        }
        let act = if room_id.is_empty() {
            Act::DeletedByRetention
        } else {
            Act::DeletedInRoomByRetention
        };
        let record = Record::new(act.with(&[("count", &deleted)]), "", room_id);
        list.push_back(Record { index, ms, deleted, ..storable(record, self.now) }.into());
    }

    fn push(&mut self, record: Record) {
        let list = if self.actor.is_admin { &mut self.of_admins } else { &mut self.of_others };
        if list.len() >= RECORDS_MAX {
            list.pop_front();
        }
        let record = storable(record, self.now);
        list.push_back(Record { index: self.now.index, ms: self.now.ms, ..record }.into());
    }

    /// The record to add if `user` reads `room_id` at `now_ms`, and may do so only as an admin.
    pub(crate) fn visit(
        &self,
        rights: Rights,
        user: &str,
        room_id: &str,
        now_ms: u64,
    ) -> Option<Record> {
        (rights.reads_as_admin(user, room_id) && !self.has_visited(user, room_id, now_ms))
            .then(|| Record { by: user.into(), ..Record::new(Act::ReadPrivateRoom, "", room_id) })
    }

    fn has_visited(&self, user: &str, room_id: &str, now_ms: u64) -> bool {
        let mut recent = self.of_admins.iter().rev().take_while(|it| it.ms + VISIT_MS > now_ms);
        recent.any(|it| it.room == room_id && it.by == user && it.is(Act::ReadPrivateRoom))
    }

    /// What was done to `user` loses the name. What it has done keeps it, or an admin could hide behind a second account.
    pub(super) fn erase_from_trail(&mut self, user: &str) {
        let Trail { of_admins, of_others, .. } = self;
        for record in of_admins.iter_mut().chain(of_others).filter(|it| it.user == user) {
            Arc::make_mut(record).user = ERASED.into();
        }
    }

    /// The records `before` an index that are `wanted`, the newest first: the last `most`, and the others of their entries.
    pub(crate) fn records(
        &self,
        before: Index,
        most: usize,
        wanted: impl Fn(&Record) -> bool,
    ) -> Vec<Record> {
        let all = self.of_admins.iter().chain(&self.of_others).chain(&self.of_retention).rev();
        let mut found: Vec<_> = all.filter(|it| it.index < before && wanted(it)).collect();
        found.sort_by_key(|it| std::cmp::Reverse(it.index));
        let first = found.get(most - 1).map_or(0, |it| it.index);
        found.iter().take_while(|it| it.index >= first).map(|it| Record::clone(it)).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::ReplicatedStorage;
    use super::super::upgrade::RulesVersion::V0_8;
    use super::*;

    #[test]
    fn a_record_has_keys_and_values_only_under_the_rules_of_0_9() {
        let change = serde_json::from_value(json!({"private": true, "default": false})).unwrap();
        let setting = Act::ChangedSetting.with(&[("setting", &"{value}"), ("value", &"{setting}")]);
        let with_keys = json!([
            {"act": "deleted 1 old message by retention", "deleted": 1, "keys": ["deleted_by_retention"], "values": {"count": "1"}},
            {"act": "changed the setting {value} to {setting}", "keys": ["changed_setting"], "values": {"setting": "{value}", "value": "{setting}"}},
            {"act": "set {room} to be private, no default room", "room": "a", "keys": ["set_private", "set_no_default_room"]},
        ]);
        for rules in [V0_8, V0_9] {
            let mut trail = Trail::default();
            trail.advance(Now { rules, ..Now::default() });
            trail.note_always(acts::of_room(&change, "a").unwrap());
            trail.note_record(setting.clone());
            trail.note_retention("", 1);
            let mut expected: Vec<Record> = serde_json::from_value(with_keys.clone()).unwrap();
            for record in expected.iter_mut().filter(|_| rules == V0_8) {
                (record.keys, record.values) = Default::default();
            }
            assert_eq!(trail.records(1, 10, |_| true), expected);
        }
    }

    #[test]
    fn a_busy_member_pushes_out_no_record_of_an_operator_and_pages_miss_none() {
        let mut state = ReplicatedStorage::new();
        for index in 1..=RECORDS_MAX as Index + 10 {
            state.now.index = index;
            state.trail.advance(state.now);
            state.trail.act_as(&state.people, if index == 1 { "" } else { "bob" });
            state.trail.note(Record::default());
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
