//! Who may do what. Each question has one function, which all others call:
//!
//! | may this person | |
//! |---|---|
//! | read the room? | [`Rights::reading`] |
//! | write there? | [`Rights::check_writing`] |
//! | manage it? | [`Rights::check_managing`] |
//! | know of that person? | [`Rights::may_know_user`] |
//! | see that person online? | [`Rights::may_see_online`] |
//! | be notified? | [`Rights::is_notified`], and for a whole message [`Rights::reach`] |
//!
//! Reading is checked first. So a refusal tells an outsider nothing about a private room.

use std::collections::BTreeSet;

use super::marks::Marks;
use super::rooms::access::Writers;
use super::rooms::members::{MemberNames, Rank};
use super::rooms::{Rooms, old_lists};
use super::store::{MessageStore, WhichRooms};
use super::{Denial, MessageStorage, People};
use crate::domain::ids::{conversation, partner, partners};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::{Role, Rule};

/// Answers the questions about rights.
#[derive(Clone, Copy)]
pub(crate) struct Rights<'a> {
    pub(super) people: &'a People,
    pub(super) rooms: &'a Rooms,
    pub(super) marks: &'a Marks,
    pub(super) messages: &'a MessageStorage,
}

/// Why a user may read a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reading {
    /// As one of those for whom the room is meant.
    Ordinary,
    /// Only by the role `admin`. That is audited.
    AsAdmin,
}

impl<'a> Rights<'a> {
    /// Whether and why `user` may read `room_id`. That a user has a part in a conversation follows from its name.
    fn reading(self, user: &str, room_id: &str) -> Option<Reading> {
        let account = self.people.account(user);
        let is_restricted = account.is_some_and(|it| it.is_restricted);
        if !is_restricted && !self.rooms.is_private(room_id) || partners(room_id).is_some() {
            return Some(Reading::Ordinary);
        }
        let role = account?.role;
        if (is_restricted || role >= Role::Member) && self.rooms.member(user, room_id).is_some() {
            return Some(Reading::Ordinary);
        }
        (role == Role::Admin && self.rooms.group_members(room_id).is_none())
            .then_some(Reading::AsAdmin)
    }

    /// Whether `session` may read `room_id`. An unknown session is a stranger's.
    pub(crate) fn may_read(self, session: &str, room_id: &str) -> bool {
        // Each CHAT asks, so the session is looked up only if it can matter.
        let has_accounts = !self.people.accounts().is_empty();
        let user = if has_accounts { self.people.account_of(session).0 } else { "" };
        self.reading(user, room_id).is_some()
    }

    pub(super) fn check_reading(self, session: &str, room_id: &str) -> Result<(), Denial> {
        self.may_read(session, room_id).then_some(()).ok_or_else(|| self.rooms.why_closed(room_id))
    }

    /// Whether `user` is an account that may read the room or conversation `room_id`.
    pub(crate) fn is_reader(self, user: &str, room_id: &str) -> bool {
        self.people.has_account(user)
            && self.reading(user, room_id).is_some()
            && (partners(room_id).is_none() || partner(room_id, user).is_some())
    }

    pub(crate) fn reads_as_admin(self, user: &str, room_id: &str) -> bool {
        self.rooms.is_private(room_id) && self.reading(user, room_id) == Some(Reading::AsAdmin)
    }

    /// Whether only a moderator can make `user` a member of `room_id`. To a restricted guest, every room is private.
    pub(super) fn needs_invitation(self, user: &str, room_id: &str) -> bool {
        self.rooms.is_private(room_id) || self.people.is_restricted(user)
    }

    /// Refuses `session` of `user` unless it may write in `room_id`, and change its messages.
    pub(crate) fn check_writing(
        self,
        session: &str,
        user: &str,
        room_id: &str,
    ) -> Result<(), Denial> {
        self.check_writers(session, room_id)?;
        let Some(rules) = self.rooms.rules(room_id).filter(|rules| !rules.rules.is_empty()) else {
            return Ok(());
        };
        let is_muted = rules.has(&Rule::Moderated) || rules.bans(user);
        if !is_muted
            || self.has_right(session, rules, Rule::Voice)
            || self.moderates(session, room_id)
        {
            return Ok(());
        }
        Err(if rules.bans(user) { Denial::MUTED } else { Denial::MODERATED })
    }

    /// The part of that which does not depend on the room's [rules](Rule).
    pub(super) fn check_writers(self, session: &str, room_id: &str) -> Result<(), Denial> {
        self.check_reading(session, room_id)?;
        match self.rooms.access().get(room_id).map(|access| access.writers) {
            None | Some(Writers::Readers) => Ok(()),
            Some(Writers::Nobody) => Err(Denial::ARCHIVED),
            Some(Writers::Invited) => {
                let (user, role) = self.people.account_of(session);
                let is_writer =
                    self.rooms.member(user, room_id).is_some_and(|it| it.rank == Rank::Writer);
                let least = if is_writer { Role::Member } else { Role::Moderator };
                (role >= Some(least)).then_some(()).ok_or(Denial::READ_ONLY)
            }
        }
    }

    /// Refuses `session` unless it may change the rules and the members of `room_id`.
    pub(super) fn check_managing(self, session: &str, room_id: &str) -> Result<(), Denial> {
        self.check_reading(session, room_id)?;
        let is_group = self.rooms.group_members(room_id).is_some();
        let denial = if is_group { Denial::FIXED_GROUP } else { Denial::NO_MODERATOR };
        self.moderates(session, room_id).then_some(()).ok_or(denial)
    }

    /// Whether `session` moderates `room_id`, provided that it may read the room.
    pub(crate) fn moderates(self, session: &str, room_id: &str) -> bool {
        let (user, role) = self.people.account_of(session);
        role >= Some(Role::Moderator) && self.rooms.group_members(room_id).is_none()
            || self.people.reads_since(session).is_some() && self.is_moderator(user, room_id)
    }

    /// Whether `user` is one of the room's own moderators.
    pub(super) fn is_moderator(self, user: &str, room_id: &str) -> bool {
        self.rooms.member(user, room_id).is_some_and(|it| it.moderates)
            || self.is_operator(user, room_id)
    }

    /// Whether it is one without being a member.
    pub(super) fn is_operator(self, user: &str, room_id: &str) -> bool {
        let since = self.rooms.rules(room_id).and_then(|rules| rules.moderators.get(user));
        since.is_some_and(|since| self.people.is_still_owned(user, *since))
    }

    /// The room's own moderators, by name.
    pub(crate) fn moderators(self, room_id: &str) -> impl Iterator<Item = &'a UserId> + use<'a> {
        let members = self.rooms.moderating(room_id);
        let others = self.rooms.rules(room_id).into_iter().flat_map(|it| it.moderators.keys());
        members
            .chain(others.filter(|it| self.is_operator(it, room_id)))
            .collect::<BTreeSet<_>>()
            .into_iter()
    }

    /// A member who moderates a private room must not shut out an account with the role `moderator`.
    pub(crate) fn check_removing(
        self,
        session: &str,
        user: &str,
        room_id: &str,
    ) -> Result<(), Denial> {
        let is_staff = self.people.account(user).is_some_and(|it| it.role >= Role::Moderator);
        if is_staff && self.rooms.is_private(room_id) {
            self.people.must_be(Role::Moderator, session)
        } else {
            Ok(())
        }
    }

    pub(crate) fn members(self, room_id: &str) -> MemberNames<'a> {
        old_lists::followers(self, room_id).unwrap_or_else(|| self.rooms.member_names(room_id))
    }

    /// The rooms that have `user` among their [members](Self::members).
    pub(crate) fn memberships(self, user: &str) -> BTreeSet<RoomId> {
        let mut rooms = self.rooms.rooms_of(user, Rank::Joined);
        let listed = self.marks.followed_by(user).filter(|room_id| !rooms.contains(*room_id));
        let of_old_lists: Vec<_> =
            listed.filter(|room_id| self.members(room_id).contains(user)).collect();
        rooms.extend(of_old_lists.into_iter().cloned());
        rooms
    }

    /// Whether a mention or a reply in `room_id` reaches `user`. In a private room it reaches only members. In a public one it also reaches
    /// a reader who is no member, such as a bot.
    pub(crate) fn is_notified(self, user: &str, room_id: &str) -> bool {
        self.is_reader(user, room_id) && !self.reads_as_admin(user, room_id)
    }

    /// Whether `user` sees a quotation from `room_id` without joining that room.
    pub(super) fn sees_quotations_of(self, user: &str, room_id: &str) -> bool {
        self.reading(user, room_id) == Some(Reading::Ordinary)
            && !Self::is_of_others(room_id, user)
            && self.is_open_to(user, room_id)
    }

    /// Whether `user` may know of `other`. A restricted guest knows the members of its rooms, and those who have written to it.
    pub(crate) fn may_know_user(self, user: &str, other: &str) -> bool {
        !self.people.is_restricted(user)
            || user == other
            || self.marks.followed_by(user).any(|room_id| self.members(room_id).contains(other))
            || self.messages.has_room(&conversation(user, other))
    }

    /// Whether `user` may see that `other` is online. A conversation outlasts a removed account, but tells a restricted guest nothing
    /// about who uses that name now.
    pub(crate) fn may_see_online(self, user: &str, other: &str) -> bool {
        !self.people.is_restricted(user)
            || self.may_know_user(user, other) && !self.people.is_retired(other)
    }

    /// Whether `room_id` is a conversation in which `user` has no part.
    pub(super) fn is_of_others(room_id: &str, user: &str) -> bool {
        room_id.contains('+') && partner(room_id, user).is_none()
    }

    /// The conversations with an entry after the index `after` that `session` may read, and the index after which it may
    /// read them: `after`, or a later one.
    pub(crate) fn readable_conversations(
        self,
        session: &str,
        after: Index,
    ) -> (Index, impl Iterator<Item = &'a RoomId> + use<'a>) {
        let user = self.people.session(session).map_or("", |known| &known.user);
        let after = after.max(self.people.reads_since(session).unwrap_or(Index::MAX));
        (after, self.messages.history().rooms(WhichRooms::Conversations { user, after }))
    }
}
