//! The members of a room, online or not. Counts, lists and notifications follow them.
//!
//! The members of a private room are the accounts on its access list, and those of a public room are the accounts that follow it. Both
//! are saved as version 0.3 saves them, so a mixed cluster agrees on them, and an upgrade changes nobody's rights.

use std::collections::BTreeSet;

use super::ReplicatedStorage;
use crate::domain::ids::conversation;

impl ReplicatedStorage {
    /// The members of `room_id`.
    pub(crate) fn members(&self, room_id: &str) -> &BTreeSet<String> {
        match self.access.get(room_id).filter(|access| access.is_private) {
            Some(private) => &private.invited,
            None => self.account_rooms.followers_of(room_id),
        }
    }

    /// Whether a mention or a reply in `room_id` reaches `user`. An admin may read a private room, but is told nothing of it unasked. In a
    /// public room, a mention by name also reaches a reader who is no member, such as a bot or a user of IRC.
    pub(crate) fn is_notified(&self, user: &str, room_id: &str) -> bool {
        self.is_reader(user, room_id)
            && (self.may_read("", room_id)
                || self.members(room_id).contains(user)
                || self.follows(user, room_id))
    }

    /// Ends the membership of `user` in `room_id`, and any right to read that came with it. A right to write in a public room stays.
    pub(super) fn end_membership(&mut self, user: &str, room_id: &str) {
        let is_restricted = self.is_restricted(user);
        if let Some(access) =
            self.access.get_mut(room_id).filter(|it| it.is_private || is_restricted)
        {
            access.invited.remove(user);
        }
        self.unfollow(user, room_id);
    }

    /// Makes the new account `user` a member of the default rooms.
    pub(super) fn enter_default_rooms(&mut self, user: &str) {
        let rooms = self.access.iter().filter(|(_, it)| it.about.is_default && it.is_open());
        for room_id in rooms.map(|(room_id, _)| room_id.clone()).collect::<Vec<_>>() {
            self.add_to_list(user, &room_id, self.applied);
        }
    }

    /// Whether `user` is a restricted guest.
    pub(crate) fn is_restricted(&self, user: &str) -> bool {
        self.accounts.get(user).is_some_and(|account| account.is_restricted)
    }

    /// If `user` is a restricted guest, ends its membership in the rooms that it may not read.
    pub(super) fn confine(&mut self, user: &str) {
        let closed = self
            .followed_by(user)
            .filter(|it| self.is_restricted(user) && !self.is_reader(user, it));
        closed.cloned().collect::<Vec<_>>().iter().for_each(|room_id| self.unfollow(user, room_id));
    }

    /// Whether `user` may know of `other`. A restricted guest knows the members of its rooms, and those who have written to it.
    pub(crate) fn may_know_user(&self, user: &str, other: &str) -> bool {
        !self.is_restricted(user)
            || user == other
            || self.followed_by(user).any(|room_id| self.members(room_id).contains(other))
            || self.has_room(&conversation(user, other))
    }
}
