//! The rooms: the members of each, who else has access, its title and topic, its moderators and its rules.
//!
//! The rights of users who are no members belong to a name. A guest's name can pass to another guest, and an account can be removed and made
//! again. So each right has the index of its entry, and counts only if the name has had the same owner since.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::access::{Access, AccessLists};
use self::access_index::AccessIndex;
use self::members::Members;
use self::removals::Removal;
use self::rules::Verdicts;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::{Rule, Topic};
use crate::server::chat_state::{Relation, SharedTable};

pub(super) mod access;
pub(super) mod access_index;
mod deletion;
pub(super) mod invitations;
pub(super) mod joins;
pub(super) mod lasting;
pub(crate) mod members;
pub(super) mod membership;
mod modes;
pub(super) mod old_lists;
pub(super) mod removals;
pub(super) mod rules;

pub(crate) use super::marks::notes::ALL_ROOMS;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Rooms {
    access: AccessLists,
    /// A snapshot shares them.
    rules: SharedTable<RoomId, Arc<RoomRules>>,
    /// A snapshot shares them, too.
    members: SharedTable<RoomId, Arc<Members>>,
    /// The rooms in which the last entry has changed a role. No part of the replicated state.
    changed: BTreeSet<RoomId>,
    /// An index of `members`: the rooms of each member, sorted.
    by_member: BTreeMap<UserId, Vec<RoomId>>,
    /// Another one: the members who moderate each room.
    moderating: Relation<RoomId, UserId>,
    /// Another one: the members of each room who were let in.
    invited: Relation<RoomId, UserId>,
    /// An index of `access`.
    index: AccessIndex,
    touched: Touched,
    pub(crate) joins: joins::Joins,
}

/// Where the last entry may have changed who reads a room. No part of the replicated state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Touched {
    /// The rooms whose access list it has changed.
    pub(crate) rooms: BTreeSet<RoomId>,
    /// The users whose membership it has ended.
    pub(crate) users: BTreeSet<UserId>,
    /// The same, each with the room.
    pub(crate) memberships: Vec<(UserId, RoomId)>,
}

/// The topic, the moderators and the rules of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomRules {
    /// The topic, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<Topic>,
    /// The moderators who are no members, such as guests, like the operators of a channel. Each has the index of the entry that made the user one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) moderators: BTreeMap<UserId, Index>,
    /// Whether only moderators may set the topic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_fixed_topic: bool,
    /// Who may join and write, each with the index of the entry that set the rule.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) rules: BTreeSet<(Rule, Index)>,
    /// The index of the entry with which a user made the room; 0 if that is not known.
    #[serde(default)]
    made: Index,
    /// The users who were removed last. A server that loads a snapshot instead of the entries removes them, too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) removed: BTreeMap<UserId, Removal>,
    #[serde(skip)]
    banned: Verdicts,
}

impl Rooms {
    /// Those in the first line of a snapshot. Their rules [follow](Self::restore_rules).
    pub(super) fn restored(access: AccessLists, joins: joins::Joins) -> Self {
        let mut index = AccessIndex::default();
        access.iter().for_each(|(room_id, list)| index.update(room_id, Some(list)));
        Self { access, index, joins, ..Self::default() }
    }

    pub(super) fn restore_rules(&mut self, room_id: RoomId, rules: Arc<RoomRules>) {
        self.rules.insert(room_id, rules);
    }

    pub(crate) fn touched(&self) -> &Touched {
        &self.touched
    }

    /// The next entry begins.
    pub(super) fn forget_touched(&mut self) {
        self.changed.clear();
        for room_id in std::mem::take(&mut self.touched).rooms {
            self.index.update(&room_id, self.access.get(&room_id));
        }
    }

    pub(crate) fn access(&self) -> &AccessLists {
        &self.access
    }

    /// Replaces the access list of `room_id`, and returns the former one.
    pub(super) fn set_access(&mut self, room_id: &str, access: Option<Access>) -> Access {
        let former = self.access.remove(room_id);
        self.touched.rooms.insert(room_id.into());
        if let Some(access) = access {
            self.access.insert(room_id.into(), access);
        }
        former.unwrap_or_default()
    }

    pub(super) fn all_rules(&self) -> &SharedTable<RoomId, Arc<RoomRules>> {
        &self.rules
    }

    /// Removes the topics that `user` has set.
    pub(super) fn drop_topics_of(&mut self, user: &str) {
        self.rules.change_where(
            |rules| rules.topic.as_ref().is_some_and(|topic| topic.by == user),
            |rules| Arc::make_mut(rules).topic = None,
        );
    }

    pub(super) fn change_rules(&mut self, room_id: &str, change: impl FnOnce(&mut RoomRules)) {
        let rules = self.rules.or_default(room_id);
        let changed = Arc::make_mut(rules);
        let before = changed.rules.clone();
        change(changed);
        if changed.rules != before {
            changed.banned = Verdicts::default();
        }
        if **rules == RoomRules::default() {
            self.rules.remove(room_id);
        }
    }

    /// The rooms in which somebody has set rules.
    pub(crate) fn with_rules(&self) -> impl Iterator<Item = &RoomId> {
        self.rules.iter().map(|(room_id, _)| room_id)
    }

    /// The rules of `room_id`, if somebody has set any.
    pub(crate) fn rules(&self, room_id: &str) -> Option<&RoomRules> {
        self.rules.get(room_id).map(AsRef::as_ref)
    }
}
