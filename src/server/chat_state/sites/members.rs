//! The members of a room at the sites that copy it.
//!
//! A person joins a public room at its own site, whose record of the account lists the room. Everything that needs a moderator is decided at
//! the room's home, whose [rules](Rules) list the invited members and the moderators. Sites of version 0.4 exchange the same lists.

use super::Sites;
use super::directory::Class;
use super::rooms::Rules;
use crate::domain::UserId;
use crate::protocol::Message;
use crate::server::chat_state::rooms::members::{Member, Members, Rank};
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::rooms::old_lists;
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_6};
use crate::server::chat_state::{Rights, RoomEditor};

impl Sites {
    /// Whether this cluster decides the changes of `room_id`.
    pub(crate) fn decides(&self, room_id: &str) -> bool {
        self.is_empty() || self.publishes(&Class::Room.of(room_id))
    }

    /// Whether the home of the public room `room_id` lets `user` in when `session` invites it. Then it stays if the room closes meanwhile.
    pub(crate) fn admits(&self, rights: Rights, session: &str, user: &str, room_id: &str) -> bool {
        let homes =
            [Class::Person.of(user), Class::Room.of(room_id)].map(|it| self.directory.home(&it));
        self.has_rules(V0_5) && homes[0] != homes[1] && rights.moderates(session, room_id)
    }

    /// Whether the record of the account `user` lists `room_id`.
    pub(super) fn has_joined(&self, user: &str, room_id: &str) -> bool {
        self.directory.person(user).is_some_and(|it| it.rooms.contains(room_id))
    }

    /// Whether the record of the account `user` is older than its last KICK out of `room_id`.
    fn is_kicked_since_joining(&self, user: &str, room_id: &str) -> bool {
        let known = self.directory.person(user).and_then(|person| person.kicks.get(room_id));
        self.directory.last_kick(user, room_id).as_ref() > known
    }
}

impl RoomEditor<'_> {
    /// Makes the access list and the members of `room_id` agree with the `rules` of its home. `cause` has changed them last.
    pub(super) fn copy_members(&mut self, room_id: &str, rules: &Rules, cause: &Message) {
        let mut access = rules.access.clone();
        let invited = access.as_mut().map_or_default(|it| std::mem::take(&mut it.invited));
        let was_private = self.rooms.set_access(room_id, access).is_private;
        let ranks = match &rules.writers {
            None => old_lists::ranks(self.rights(), room_id, invited),
            Some(writers) => {
                let ranked = |user: UserId| {
                    if writers.contains(&user) {
                        (user, Rank::Writer)
                    } else {
                        (user, Rank::Invited)
                    }
                };
                invited.into_iter().map(ranked).collect()
            }
        };
        let former: Members =
            self.rooms.records(room_id).map(|(user, it)| (user.clone(), it)).collect();
        for (user, member) in former.iter().filter(|it| !ranks.contains_key(it.0)) {
            let has_left = member.rank > Rank::Joined && !self.sites.has_joined(user, room_id);
            if was_private || has_left || self.rights().needs_invitation(user, room_id) {
                self.change_unrecorded(user, room_id, MemberChange::End);
            } else if *member != Member::default() {
                self.put_member(user, room_id, Some(Member::default()));
            }
        }
        let is_group = self.rooms.group_members(room_id).is_some();
        let closes = self.sites.has_rules(V0_5) && !was_private && self.rooms.is_private(room_id);
        for (user, rank) in ranks {
            self.put_member(&user, room_id, Some(Member { rank, moderates: false }));
            if !former.contains_key(&user) && !is_group && self.people.has_account(&user) {
                self.tell_invited(&user, room_id, cause);
            } else if closes && former.contains_key(&user) {
                // Its record, which lists only public rooms, may have come first.
                self.enter(&user, room_id);
            }
        }
        if was_private && !self.rooms.is_private(room_id) {
            // Their sites have learnt earlier that the room is public.
            let (users, sites) = (self.people.accounts().keys(), self.sites);
            let has_rules_0_6 = self.now.has_rules(V0_6);
            let joined = users.filter(|user| {
                (sites.has_rules(V0_5) || sites.is_elsewhere(user))
                    && sites.has_joined(user, room_id)
                    && !(has_rules_0_6 && sites.is_kicked_since_joining(user, room_id))
            });
            joined.for_each(|user| self.enter(user, room_id));
        }
    }

    /// The record of `user` no longer lists the public room `room_id`. It may be older than an invitation.
    pub(super) fn copy_leaving(&mut self, user: &str, room_id: &str) {
        if self.rooms.member(user, room_id).is_some_and(|it| it.rank > Rank::Joined) {
            self.marks.unfollow(user, room_id);
        } else {
            self.change_unrecorded(user, room_id, MemberChange::Unfollow);
        }
    }
}
