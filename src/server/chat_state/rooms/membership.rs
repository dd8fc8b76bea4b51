//! Every change of a room's [members](super::members). The caller has checked the right to it.
//!
//! When a membership ends, its record is deleted, and with it every right in the room. Only a ban outlasts it.

use super::access_index::Property;
use super::members::{Member, Rank};
use super::old_lists;
use crate::domain::ids::partners;
use crate::domain::{Index, UserId};
use crate::protocol::Message;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::{Follow, Role};
use crate::server::chat_state::audit::acts;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Account, Noted, RoomEditor, Tag};

/// What happens to a user in a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MemberChange {
    /// The room goes on the user's list, as read up to this index. That makes it a member, if anybody may join.
    Follow(Index),
    /// The room goes off the list. That ends the membership, if the user could join again.
    Unfollow,
    /// The user becomes a member with at least this rank.
    Admit(Rank),
    /// The user loses its rank, and the membership if that needs one.
    Exclude,
    /// The user leaves, or is removed.
    End,
    /// The user becomes a moderator, or ceases to be one.
    Moderate(bool),
}

impl RoomEditor<'_> {
    /// Makes `change`, and records it if it gives or takes a right.
    pub(crate) fn change_member(&mut self, user: &str, room_id: &str, change: MemberChange) {
        self.trail.note(acts::of_member(change, user, room_id));
        self.change_unrecorded(user, room_id, change);
    }

    /// Makes a `change` that is the user's own affair, or a part of something that has a record.
    pub(crate) fn change_unrecorded(&mut self, user: &str, room_id: &str, change: MemberChange) {
        use MemberChange as C;
        if !self.now.has_rules(V0_5) {
            return old_lists::change_lists(self, user, room_id, change);
        }
        let is_conversation = partners(room_id).is_some();
        let is_open = !is_conversation && !self.rights().needs_invitation(user, room_id);
        match (change, self.rooms.member(user, room_id)) {
            (C::Follow(since), member) if is_open || is_conversation || member.is_some() => {
                if self.edit_marks().add_to_list(user, room_id, since) && is_open {
                    self.admit(user, room_id, Rank::Joined);
                }
            }
            (C::Unfollow, _) if !is_open => self.marks.unfollow(user, room_id),
            (C::Admit(rank), _) => self.admit(user, room_id, rank),
            (C::Follow(_), _) | (C::Exclude, None) => {}
            (C::Exclude, Some(member)) if is_open && self.marks.follows(user, room_id) => {
                self.put_member(user, room_id, Some(Member { rank: Rank::Joined, ..member }));
            }
            (C::Unfollow | C::Exclude | C::End, _) => self.end_membership(user, room_id),
            (C::Moderate(moderates), Some(member)) => {
                self.put_member(user, room_id, Some(Member { moderates, ..member }));
            }
            (C::Moderate(moderates), None) => self.set_operator(user, room_id, moderates),
        }
    }

    pub(crate) fn put_member(&mut self, user: &str, room_id: &str, member: Option<Member>) {
        if member.is_some() && self.rooms.member(user, room_id).is_none() {
            self.rooms.joins.note(self.now, room_id, user);
        }
        if self.rooms.set_member(user, room_id, member) {
            self.marks.note_changed(user);
        }
        if self.people.is_restricted(user) {
            self.marks.note_access_changed(room_id);
        }
    }

    pub(super) fn admit(&mut self, user: &str, room_id: &str, rank: Rank) {
        let mut member = self.rooms.member(user, room_id).unwrap_or_default();
        if self.people.has_account(user) && self.rights().is_operator(user, room_id) {
            self.set_operator(user, room_id, false);
            member.moderates = true;
        }
        self.put_member(user, room_id, Some(Member { rank: rank.max(member.rank), ..member }));
    }

    /// Makes `user` one of the [moderators who are no members](super::RoomRules::moderators), or ends that.
    pub(super) fn set_operator(&mut self, user: &str, room_id: &str, moderates: bool) {
        let seq = self.now.index;
        self.rooms.change_rules(room_id, |rules| {
            rules.moderators.remove(user);
            rules.moderators.extend(moderates.then(|| (user.into(), seq)));
        });
    }

    fn end_membership(&mut self, user: &str, room_id: &str) {
        let former = self.rooms.member(user, room_id);
        self.put_member(user, room_id, None);
        self.marks.unfollow(user, room_id);
        self.rooms.change_rules(room_id, |rules| {
            rules.moderators.remove(user);
            rules.rules.retain(|(rule, _)| rule.user().is_none_or(|it| **it != *user));
        });
        if former.is_some_and(|it| it.moderates) {
            self.keep_moderator(room_id);
        }
    }

    /// A moderator of `room_id` has gone. If nobody is left to manage the room, its first member by name takes over, a person before a bot.
    /// Accounts with the role `moderator` manage all public rooms, and a room that was only named is nobody's.
    fn keep_moderator(&mut self, room_id: &str) {
        let is_staff = |user: &str| self.people.active_role(user) >= Some(Role::Moderator);
        let has_staff = || self.people.accounts().tagged_after(&Tag::Staff, "", 1).len() > 0;
        let needs_one = self
            .rooms
            .access
            .get(room_id)
            .is_some_and(|it| it.is_private || it.is_created && !has_staff());
        let able = || {
            self.rooms
                .records(room_id)
                .filter(|it| self.people.active_role(it.0) >= Some(Role::Member))
        };
        if !needs_one
            || !self.sites.decides(room_id)
            || able().any(|(user, it)| it.moderates || is_staff(user))
        {
            return;
        }
        let is_bot = |user: &&UserId| !self.people.account(user).is_some_and(Account::has_owner);
        if let Some(user) = able().map(|it| it.0).min_by_key(is_bot).cloned() {
            self.trail.note_always(Record::new(Act::LeftWithoutModerator, &user, room_id));
            self.change_unrecorded(&user, room_id, MemberChange::Moderate(true));
        }
    }

    /// The account `user` has another role, or was disabled or removed. A restricted guest keeps only the rooms that it was let into.
    pub(crate) fn follow_account(&mut self, user: &str) {
        if !self.now.has_rules(V0_5) {
            return;
        }
        let (is_gone, is_restricted) =
            (!self.people.has_account(user), self.people.is_restricted(user));
        for room_id in self.rooms.rooms_of(user, Rank::Joined) {
            let member = self.rooms.member(user, &room_id).unwrap_or_default();
            if is_gone || is_restricted && member.rank < Rank::Invited {
                self.end_membership(user, &room_id);
            } else if member.moderates {
                self.keep_moderator(&room_id);
            }
        }
        self.marks.note_changed(user);
    }

    /// `room_id` is about to become private. Its members stay.
    pub(crate) fn keep_members(&mut self, room_id: &str) {
        for user in self.rights().members(room_id).to_vec() {
            self.change_unrecorded(&user, room_id, MemberChange::Admit(Rank::Invited));
        }
    }

    /// Removes the members of `room_id` who have only joined it.
    pub(crate) fn drop_uninvited(&mut self, room_id: &str) {
        let joined = self.rooms.records(room_id).filter(|it| it.1.rank < Rank::Invited);
        for user in joined.map(|it| it.0.clone()).collect::<Vec<_>>() {
            self.change_unrecorded(&user, room_id, MemberChange::Moderate(false));
            self.change_member(&user, room_id, MemberChange::End);
        }
    }

    /// Puts `room_id` on the list of `user`, as read up to now.
    pub(crate) fn enter(&mut self, user: &str, room_id: &str) {
        self.change_unrecorded(user, room_id, MemberChange::Follow(self.now.index));
    }

    /// Makes the new account `user` a member of the default rooms.
    pub(crate) fn enter_default_rooms(&mut self, user: &str) {
        let lists = self.rooms.lists_with(Property::DefaultRoom);
        let rooms = lists.filter(|(_, list)| list.about.is_default && list.is_open());
        for room_id in rooms.map(|(room_id, _)| room_id.clone()).collect::<Vec<_>>() {
            self.enter(user, &room_id);
        }
    }

    /// Applies the FOLLOW at `seq`.
    pub(crate) fn follow(
        &mut self,
        entry: &Message,
        Follow { notify, remove }: Follow,
        seq: Index,
        id: &str,
    ) -> Noted {
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        self.people.must_be(Role::Guest, id)?;
        if remove {
            self.change_unrecorded(user, room_id, MemberChange::Unfollow);
            return Ok(true);
        }
        if !self.rights().is_reader(user, room_id) {
            return Err(self.rooms.why_closed(room_id));
        }
        // Clients send it with each join, so it is no error.
        if self.now.has_rules(V0_5) && self.rights().reads_as_admin(user, room_id) {
            return Ok(false);
        }
        let was_there =
            partners(room_id).is_some() || self.marks.read_until(user, room_id).is_some();
        self.change_unrecorded(
            user,
            room_id,
            MemberChange::Follow(if was_there { 0 } else { seq }),
        );
        self.edit_marks().set_notify(user, room_id, notify).map(|()| true)
    }
}
