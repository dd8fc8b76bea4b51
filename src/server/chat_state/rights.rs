//! Who may read, write and manage a room, know of a person, and be notified.

use std::collections::BTreeSet;

use super::marks::Marks;
use super::rooms::Rooms;
use super::rooms::access::Writers;
use super::store::{MessageStore, WhichRooms};
use super::{Account, Denial, MessageStorage, People};
use crate::domain::content::{Role, Rule};
use crate::domain::ids::{conversation, partner, partners};
use crate::domain::{Index, Message};

/// Answers the questions about rights.
#[derive(Clone, Copy)]
pub(crate) struct Rights<'a> {
    pub(super) people: &'a People,
    pub(super) rooms: &'a Rooms,
    pub(super) marks: &'a Marks,
    pub(super) messages: &'a MessageStorage,
}

impl<'a> Rights<'a> {
    /// Whether the user `name`, with its `account` if it has logged in, may read `room_id`. Every check of this right ends here. That a user
    /// has a part in a conversation follows from its name.
    pub(crate) fn grants_reading(
        self,
        name: &str,
        account: Option<&Account>,
        room_id: &str,
    ) -> bool {
        let access = self.rooms.access().get(room_id);
        let is_invited = || access.is_some_and(|access| access.invited.contains(name));
        match (account, access.filter(|access| access.is_private)) {
            (Some(account), _) if account.is_restricted => {
                is_invited() || partners(room_id).is_some()
            }
            (_, None) => true,
            (None, Some(_)) => false,
            (Some(Account { role, .. }), Some(private)) => {
                *role == Role::Admin && !private.is_group || *role >= Role::Member && is_invited()
            }
        }
    }

    /// Whether `session` may read `room_id`. An unknown session is a stranger's.
    pub(crate) fn may_read(self, session: &str, room_id: &str) -> bool {
        // Each CHAT asks, so the account is looked up only if it can matter.
        let matters =
            !self.people.accounts().is_empty() || self.rooms.access().contains_key(room_id);
        let name = if matters { self.people.account_of(session).0 } else { "" };
        self.grants_reading(name, self.people.account(name), room_id)
    }

    /// Whether `session` may write in `room_id`.
    pub(crate) fn may_write(self, session: &str, room_id: &str) -> bool {
        self.may_read(session, room_id)
            && self.rooms.access().get(room_id).is_none_or(|access| match access.writers {
                Writers::Readers => true,
                Writers::Invited => {
                    let (name, role) = self.people.account_of(session);
                    role >= Some(Role::Moderator)
                        || role >= Some(Role::Member) && access.invited.contains(name)
                }
                Writers::Nobody => false,
            })
    }

    /// Whether `user` is an account that may read the room or conversation `room_id`.
    pub(crate) fn is_reader(self, user: &str, room_id: &str) -> bool {
        self.people.account(user).is_some_and(|it| self.grants_reading(user, Some(it), room_id))
            && (partners(room_id).is_none() || partner(room_id, user).is_some())
    }

    /// The members of `room_id`.
    pub(crate) fn members(self, room_id: &str) -> &'a BTreeSet<String> {
        match self.rooms.access().get(room_id).filter(|access| access.is_private) {
            Some(private) => &private.invited,
            None => self.marks.followers_of(room_id),
        }
    }

    /// Whether a mention or a reply in `room_id` reaches `user`. An admin may read a private room, but is told nothing of it unasked. In a
    /// public room, a mention by name also reaches a reader who is no member, such as a bot or a user of IRC.
    pub(crate) fn is_notified(self, user: &str, room_id: &str) -> bool {
        self.is_reader(user, room_id)
            && (self.may_read("", room_id)
                || self.members(room_id).contains(user)
                || self.marks.follows(user, room_id))
    }

    /// Whether `user` may know of `other`. A restricted guest knows the members of its rooms, and those who have written to it.
    pub(crate) fn may_know_user(self, user: &str, other: &str) -> bool {
        !self.people.is_restricted(user)
            || user == other
            || self.marks.followed_by(user).any(|room_id| self.members(room_id).contains(other))
            || self.messages.has_room(&conversation(user, other))
    }

    /// Whether `session` may end the invitation of `user` to `room_id` with a KICK. A member who moderates a private room must not shut
    /// out those who manage its access list.
    pub(crate) fn may_shut_out(self, session: &str, user: &str, room_id: &str) -> bool {
        let manages = |role: Option<Role>| role >= Some(Role::Moderator);
        self.may_read("", room_id)
            || manages(self.people.account_of(session).1)
            || !manages(self.people.account(user).map(|account| account.role))
    }

    /// The moderators of `room_id`, by name.
    pub(crate) fn moderators(self, room_id: &str) -> impl Iterator<Item = &'a String> {
        let all = self.rooms.rules(room_id).into_iter().flat_map(|rules| &rules.moderators);
        all.filter(|(name, since)| self.people.is_still_owned(name, **since)).map(|(name, _)| name)
    }

    /// Whether `session` may change the rules of `room_id`.
    pub(crate) fn moderates(self, session: &str, room_id: &str) -> bool {
        let name = self.people.session(session).map_or("", |known| &known.user);
        self.people.account_of(session).1 >= Some(Role::Moderator)
            && self.rooms.group_members(room_id).is_none()
            || self.people.reads_since(session).is_some()
                && self.moderators(room_id).any(|known| known == name)
    }

    /// Whether `session` of `user` may write in `room_id` and change it, according to the access list and the rules.
    pub(crate) fn may_speak(self, session: &str, user: &str, room_id: &str) -> bool {
        if !self.may_write(session, room_id) {
            return false;
        }
        let Some(rules) = self.rooms.rules(room_id).filter(|rules| !rules.rules.is_empty()) else {
            return true;
        };
        let is_muted = rules.has(&Rule::Moderated) || rules.bans(user);
        !is_muted || self.has_right(session, rules, Rule::Voice) || self.moderates(session, room_id)
    }

    /// Refuses `entry` unless its session `id` may speak in its room. Returns whether it moderates the room.
    pub(crate) fn must_speak(self, entry: &Message, id: &str) -> Result<bool, Denial> {
        let may_speak = self.may_speak(id, &entry.sender_id, &entry.room_id);
        may_speak.then(|| self.moderates(id, &entry.room_id)).ok_or(Denial::NotAllowed)
    }

    /// Whether `room_id` is a conversation in which `user` has no part.
    pub(crate) fn is_of_others(room_id: &str, user: &str) -> bool {
        room_id.contains('+') && partner(room_id, user).is_none()
    }

    /// The conversations with an entry after the index `after` that `session` may read, and the index after which it may
    /// read them: `after`, or a later one.
    pub(crate) fn readable_conversations(
        self,
        session: &str,
        after: Index,
    ) -> (Index, impl Iterator<Item = &'a String> + use<'a>) {
        let user = self.people.session(session).map_or("", |known| &known.user);
        let after = after.max(self.people.reads_since(session).unwrap_or(Index::MAX));
        (after, self.messages.history().rooms(WhichRooms::Conversations { user, after }))
    }
}
