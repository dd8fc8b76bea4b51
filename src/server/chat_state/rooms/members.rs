//! The members of each room, online or not: one record for each, with its role there. Counts, lists, rights and notifications follow them.
//!
//! An account's [list of rooms](crate::server::chat_state::marks) has only rooms of which it is a member, and gives no right. Guests
//! without an account are never members. [`membership`](super::membership) changes the records.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Rooms, old_lists};
use crate::domain::{RoomId, UserId};
use crate::server::chat_state::SharedTable;

/// How a member stands to the access rules of its room. Each rank includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Rank {
    /// It has joined a public room, as anybody may.
    #[default]
    Joined,
    /// A moderator has let it in, so it stays if its account is restricted. No member of a private room has less.
    Invited,
    /// It also writes while the room is read-only.
    Writer,
}

/// The role of a member. A room's moderator need not be a writer: it may just have been the first one there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Member {
    pub(crate) rank: Rank,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) moderates: bool,
}

/// The members of one room, by user name.
pub(crate) type Members = BTreeMap<UserId, Member>;

/// The names of a room's members, in order.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MemberNames<'a> {
    Records(&'a Members),
    /// One of the [old lists](super::old_lists).
    Listed(&'a BTreeSet<UserId>),
}

impl<'a> MemberNames<'a> {
    pub(crate) fn contains(self, user: &str) -> bool {
        match self {
            Self::Records(all) => all.contains_key(user),
            Self::Listed(all) => all.contains(user),
        }
    }

    pub(crate) fn len(self) -> usize {
        match self {
            Self::Records(all) => all.len(),
            Self::Listed(all) => all.len(),
        }
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = &'a UserId> {
        self.after("")
    }

    pub(crate) fn after(self, name: &str) -> Box<dyn Iterator<Item = &'a UserId> + 'a> {
        let later = (Excluded(name), Unbounded);
        match self {
            Self::Records(all) => Box::new(all.range::<str, _>(later).map(|it| it.0)),
            Self::Listed(all) => Box::new(all.range::<str, _>(later)),
        }
    }

    pub(crate) fn to_vec(self) -> Vec<UserId> {
        self.iter().cloned().collect()
    }
}

impl Rooms {
    pub(crate) fn member(&self, user: &str, room_id: &str) -> Option<Member> {
        match self.members.get(room_id) {
            Some(members) => members.get(user).copied(),
            None => old_lists::member(self.access.get(room_id)?, user),
        }
    }

    /// The members that this part knows by itself. See `Rights::members`.
    pub(crate) fn member_names(&self, room_id: &str) -> MemberNames<'_> {
        let listed = || MemberNames::Listed(old_lists::invited(self, room_id));
        self.members.get(room_id).map_or_else(listed, |it| MemberNames::Records(it))
    }

    pub(crate) fn records(
        &self,
        room_id: &str,
    ) -> impl Iterator<Item = (&UserId, Member)> + use<'_> {
        self.members.get(room_id).into_iter().flat_map(|it| it.iter()).map(|(user, it)| (user, *it))
    }

    /// The members who moderate `room_id`.
    pub(crate) fn moderating(&self, room_id: &str) -> impl Iterator<Item = &UserId> + use<'_> {
        self.moderating.of(room_id.into())
    }

    /// The members of `room_id` with at least this `rank`.
    pub(crate) fn with_rank(&self, room_id: &str, rank: Rank) -> Vec<UserId> {
        let candidates: Box<dyn Iterator<Item = &UserId>> = match rank {
            Rank::Joined => Box::new(self.records(room_id).map(|(user, _)| user)),
            Rank::Invited | Rank::Writer => Box::new(self.invited.of(room_id.into())),
        };
        let has_rank = |member: Member| member.rank >= rank;
        let members = candidates.filter(|user| self.member(user, room_id).is_some_and(has_rank));
        members.chain(old_lists::invited(self, room_id)).cloned().collect()
    }

    /// The rooms in which `user` has at least this `rank`.
    pub(crate) fn rooms_of(&self, user: &str, rank: Rank) -> BTreeSet<RoomId> {
        let listed = old_lists::rooms_inviting(self, user);
        let recorded = self.by_member.get(user).into_iter().flatten().cloned();
        let has_rank =
            |room_id: &RoomId| self.member(user, room_id).is_some_and(|member| member.rank >= rank);
        recorded.chain(listed).filter(has_rank).collect()
    }

    pub(crate) fn all_members(&self) -> &SharedTable<RoomId, Arc<Members>> {
        &self.members
    }

    pub(crate) fn restore_members(&mut self, room_id: RoomId, members: Arc<Members>) {
        members.iter().for_each(|(user, member)| self.index_member(user, &room_id, Some(*member)));
        self.members.insert(room_id, members);
    }

    fn index_member(&mut self, user: &str, room_id: &str, member: Option<Member>) {
        let Member { rank, moderates } = member.unwrap_or_default();
        self.moderating.set(room_id.into(), user.into(), moderates);
        self.invited.set(room_id.into(), user.into(), rank > Rank::Joined);
        let rooms = self.by_member.entry(user.into()).or_default();
        match (rooms.binary_search_by(|known| (**known).cmp(room_id)), member.is_some()) {
            (Err(at), true) => rooms.insert(at, room_id.into()),
            (Ok(at), false) => _ = rooms.remove(at),
            _ => {}
        }
        if rooms.is_empty() {
            self.by_member.remove(user);
        }
    }

    /// Writes or deletes the record of `user`. Returns whether that has changed more than a plain membership.
    pub(super) fn set_member(&mut self, user: &str, room_id: &str, member: Option<Member>) -> bool {
        self.index_member(user, room_id, member);
        self.touched.users.extend(member.is_none().then(|| user.into()));
        self.touched.memberships.extend(member.is_none().then(|| (user.into(), room_id.into())));
        // The first record of a room takes the place of its old list.
        self.touched.rooms.extend((!self.members.contains_key(room_id)).then(|| room_id.into()));
        let members = Arc::make_mut(self.members.or_default(room_id));
        let former = members.remove(user);
        members.extend(member.map(|it| (user.into(), it)));
        if members.is_empty() {
            self.members.remove(room_id);
        }
        let is_news = former.unwrap_or_default() != member.unwrap_or_default();
        self.changed.extend(is_news.then(|| room_id.into()));
        is_news
    }

    /// Takes the rooms in which a role has changed since the last call.
    pub(crate) fn take_changed(&mut self) -> BTreeSet<RoomId> {
        std::mem::take(&mut self.changed)
    }
}
