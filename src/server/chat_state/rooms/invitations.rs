//! CREATE and INVITE: private rooms that members make, and groups.
//!
//! A *group* is a conversation of three or more. It is a private room whose name the servers choose, and whose members do not change. So
//! clients that know only rooms can join it. Unlike other private rooms it has no moderator, and admins do not read it.

use std::collections::BTreeSet;

use super::Rooms;
use super::access::Access;
use crate::domain::content::{Create, InboxItem, Invite, Reason, Role};
use crate::domain::{Index, Message};
use crate::server::chat_state::sites::Sites;
use crate::server::chat_state::{Denial, Noted, Now, Rights, RoomEditor};

/// The accounts that `entry`, a CREATE, names, and its sender.
pub(crate) fn members_of(entry: &Message) -> BTreeSet<String> {
    let named = entry.content.parse::<Create>().unwrap_or_default().members;
    named.into_iter().map(String::from).chain([entry.sender_id.clone()]).collect()
}

impl Rooms {
    /// Makes `room_id` anew, without the rules of an earlier room with this name.
    pub(crate) fn found_room(
        &mut self,
        now: Now,
        room_id: &str,
        access: Access,
        moderator: Option<&String>,
    ) {
        let seq = now.index;
        self.access.insert(room_id.into(), access);
        self.rules.remove(room_id);
        self.change_rules(room_id, |rules| {
            rules.moderators.extend(moderator.map(|it| (it.clone(), seq)));
        });
    }

    /// The group of exactly these `members`.
    pub(crate) fn group_of(&self, members: &BTreeSet<String>) -> Option<&String> {
        self.access.keys().find(|room_id| self.group_members(room_id) == Some(members))
    }
}

impl RoomEditor<'_> {
    /// Applies the CREATE at `seq`.
    pub(crate) fn create(&mut self, entry: &Message, seq: Index, id: &str) -> Noted {
        if self.people.account_of(id).1 < Some(Role::Member) {
            return Err(Denial::NotAllowed);
        }
        let members = members_of(entry);
        members.iter().try_for_each(|user| self.rights().must_be_invitable(user))?;

        if entry.room_id.is_empty() {
            let known = self.rooms.group_of(&members).cloned();
            let room_id =
                known.or_else(|| self.rights().free_group_name(self.sites, self.now, entry));
            let room_id = room_id.ok_or(Denial::RoomExists)?;
            if !self.rooms.access.contains_key(&room_id) {
                self.rooms.found_room(self.now, &room_id, Access::created(members, true), None);
            }
            // The others see it with its first message.
            self.edit_marks().add_to_list(&entry.sender_id, &room_id, seq);
        } else if self.rights().is_unused(&entry.room_id) {
            self.rooms.found_room(
                self.now,
                &entry.room_id,
                Access::created(members.clone(), false),
                Some(&entry.sender_id),
            );
            members.iter().for_each(|user| self.tell_invited(user, &entry.room_id, entry));
        } else {
            return Err(Denial::RoomExists);
        }
        Ok(true)
    }

    /// Applies an INVITE.
    pub(crate) fn invite(&mut self, entry: &Message, id: &str) -> Noted {
        let Ok(Invite { user, remove }) = entry.content.parse() else { return Ok(false) };
        let room_id = &entry.room_id;
        // To a restricted guest, every room is private.
        let is_private = !self.rights().may_read("", room_id) || self.people.is_restricted(&user);
        let may_invite = self.people.account_of(id).1 >= Some(Role::Member)
            && self.rights().may_read(id, room_id)
            && (!is_private || self.rights().moderates(id, room_id));
        if !may_invite || remove && !(is_private && self.rights().may_shut_out(id, &user, room_id))
        {
            return Err(Denial::NotAllowed);
        }
        if is_private && !remove {
            self.rights().must_be_invitable(&user)?;
        } else if !self.people.has_account(&*user) {
            return Err(Denial::NoAccount);
        }
        if remove {
            self.end_membership(&user, room_id);
        } else {
            if is_private {
                self.rooms
                    .access
                    .entry(room_id.clone())
                    .or_default()
                    .invited
                    .insert(user.to_string());
            }
            self.tell_invited(&user, room_id, entry);
        }
        Ok(true)
    }

    /// Puts `room_id` on the list of `user`, and the invitation by `entry` into its inbox, unless it follows the room already.
    pub(crate) fn tell_invited(&mut self, user: &str, room_id: &str, entry: &Message) {
        if self.edit_marks().list_as_read(user, room_id) {
            let (room_id, reason) = (room_id.into(), Reason::Invitation);
            let mut marks = self.edit_marks();
            marks.add_to_inbox(user, &InboxItem { room_id, reason, ..marks.item_of(entry, None) });
        }
    }
}

impl Rights<'_> {
    /// The name for the new group that the CREATE `entry` asks for.
    pub(crate) fn free_group_name(
        self,
        sites: &Sites,
        now: Now,
        entry: &Message,
    ) -> Option<String> {
        (sites.first_group_number(now, entry)..=Index::MAX)
            .map(|it| format!("group-{it}"))
            .find(|it| self.is_unused(it))
    }

    /// Refuses a `user` that cannot be in a private room.
    pub(crate) fn must_be_invitable(self, user: &str) -> Result<(), Denial> {
        let role = self.people.account(user).ok_or(Denial::NoAccount)?.role;
        if role < Role::Member && !self.people.is_restricted(user) {
            Err(Denial::NotAllowed)
        } else {
            Ok(())
        }
    }
}
