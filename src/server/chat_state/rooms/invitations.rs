//! CREATE and INVITE: private rooms that members make, and groups.
//!
//! A *group* is a conversation of three or more. It is a private room whose name the servers choose, and whose members do not change. So
//! clients that know only rooms can join it. Unlike other private rooms it has no moderator, and admins do not read it.

use std::collections::BTreeSet;

use super::access::Access;
use super::members::{Member, Rank};
use super::membership::MemberChange;
use super::{RoomRules, Rooms};
use crate::domain::ids::GROUP_PREFIX;
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::{InboxItem, Invite, Reason, Role, Rule};
use crate::protocol::{Change, Entry, Message};
use crate::server::chat_state::sites::Sites;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Noted, Now, Rights, RoomEditor};

const ADMIT: MemberChange = MemberChange::Admit(Rank::Invited);

/// The `sender` of a CREATE, and the accounts that it has `named`.
pub(crate) fn members_of(sender: &str, named: &[Name]) -> BTreeSet<UserId> {
    named.iter().map(UserId::from).chain([sender.into()]).collect()
}

impl Rooms {
    /// The group of exactly these `members`.
    pub(crate) fn group_of(&self, members: &BTreeSet<UserId>) -> Option<RoomId> {
        self.rooms_of(members.first()?, Rank::Joined)
            .into_iter()
            .find(|room_id| self.group_members(room_id).is_some_and(|it| it.iter().eq(members)))
    }
}

impl RoomEditor<'_> {
    /// Applies a CREATE.
    pub(crate) fn create(&mut self, entry: &Entry, id: &str) -> Noted {
        self.people.must_be(Role::Member, id)?;
        let members = members_of_entry(entry);
        members.iter().try_for_each(|user| self.rights().must_be_invitable(user))?;

        if entry.room_id.is_empty() {
            let known = self.rooms.group_of(&members);
            let room_id =
                known.or_else(|| self.rights().free_group_name(self.sites, self.now, entry));
            let room_id = room_id.ok_or(Denial::RoomExists)?;
            if !self.rooms.access.contains_key(&room_id) {
                self.found_room(&room_id, Access::created(true), None);
                members.iter().for_each(|user| self.change_unrecorded(user, &room_id, ADMIT));
            }
            // The others see it with its first message.
            self.enter(&entry.sender_id, &room_id);
        } else if self.rights().is_unused(&entry.room_id) {
            self.check_id(&entry.room_id)?;
            self.found_room(&entry.room_id, Access::created(false), Some(&entry.sender_id));
            let others = members.iter().filter(|it| **it != entry.sender_id);
            others.for_each(|user| self.change_member(user, &entry.room_id, ADMIT));
            members.iter().for_each(|user| self.tell_invited(user, &entry.room_id, entry));
        } else {
            return Err(Denial::RoomExists);
        }
        Ok(true)
    }

    /// Makes `room_id` anew, without the rules and roles of an earlier room with this name.
    pub(crate) fn found_room(&mut self, room_id: &str, access: Access, maker: Option<&UserId>) {
        for user in self.rooms.records(room_id).map(|it| it.0.clone()).collect::<Vec<_>>() {
            self.put_member(&user, room_id, Some(Member::default()));
        }
        let is_private = access.is_private;
        self.rooms.set_access(room_id, Some(access));
        self.rooms.rules.remove(room_id);
        if is_private {
            self.drop_uninvited(room_id);
            maker.iter().for_each(|it| {
                self.change_unrecorded(it, room_id, MemberChange::Admit(Rank::Writer));
            });
        }
        maker
            .iter()
            .for_each(|it| self.change_unrecorded(it, room_id, MemberChange::Moderate(true)));
    }

    /// Applies an INVITE.
    pub(crate) fn invite(
        &mut self,
        entry: &Message,
        Invite { user, remove }: Invite,
        id: &str,
    ) -> Noted {
        let (room_id, rights) = (&entry.room_id, self.rights());
        let gives_right = rights.needs_invitation(&user, room_id);
        self.people.must_be(Role::Member, id)?;
        rights.check_reading(id, room_id)?;
        match (gives_right, remove) {
            (true, true) => rights
                .check_managing(id, room_id)
                .and_then(|()| rights.check_removing(id, &user, room_id))?,
            (true, false) => {
                rights
                    .check_managing(id, room_id)
                    .and_then(|()| rights.must_be_invitable(&user))?;
            }
            (false, true) => return Err(Denial::NO_INVITATIONS),
            (false, false) => {}
        }
        self.people.account(&user).ok_or(Denial::NoAccount)?;
        let is_banned = |it: &RoomRules| it.bans(&user) && !it.has(&Rule::Invited(user.clone()));
        if !remove && self.now.has_rules(V0_5) && self.rooms.rules(room_id).is_some_and(is_banned) {
            return Err(Denial::OTHER_BANNED);
        }
        if gives_right {
            self.change_member(&user, room_id, if remove { MemberChange::End } else { ADMIT });
        } else if self.sites.admits(self.rights(), id, &user, room_id)
            && self.sites.decides(room_id)
        {
            self.change_unrecorded(&user, room_id, ADMIT);
        }
        if !remove {
            self.tell_invited(&user, room_id, entry);
        }
        Ok(true)
    }

    /// Puts `room_id` on the list of `user`, and the invitation by `entry` into its inbox, unless it follows the room already.
    pub(crate) fn tell_invited(&mut self, user: &str, room_id: &str, entry: &Message) {
        let was_listed = self.marks.follows(user, room_id);
        self.enter(user, room_id);
        if entry.sender_id != user && self.people.has_account(&entry.sender_id) {
            self.rooms.joins.note_inviter(self.now.index, room_id, user, &entry.sender_id);
        }
        if !was_listed && self.marks.follows(user, room_id) {
            let (room_id, reason) = (room_id.into(), Reason::Invitation);
            let mut marks = self.edit_marks();
            marks.add_to_inbox(user, &InboxItem { room_id, reason, ..marks.item_of(entry, None) });
        }
    }
}

impl Rights<'_> {
    /// The name for the new group that the CREATE `entry` asks for.
    pub(crate) fn free_group_name(self, sites: &Sites, now: Now, entry: &Entry) -> Option<RoomId> {
        (sites.first_group_number(now, entry)..=Index::MAX)
            .map(|it| RoomId::from(format!("{GROUP_PREFIX}{it}")))
            .find(|it| self.is_unused(it))
    }

    /// Refuses a `user` that cannot be in a private room.
    fn must_be_invitable(self, user: &str) -> Result<(), Denial> {
        let role = self.people.account(user).ok_or(Denial::NoAccount)?.role;
        if role < Role::Member && !self.people.is_restricted(user) {
            Err(Denial::PLAIN_GUEST)
        } else {
            Ok(())
        }
    }
}

/// The sender of a CREATE, and the accounts that it names.
pub(crate) fn members_of_entry(entry: &Entry) -> BTreeSet<UserId> {
    let named = if let Change::Create(create) = entry.change() { &*create.members } else { &[] };
    members_of(&entry.sender_id, named)
}
