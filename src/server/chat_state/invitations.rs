//! CREATE and INVITE: private rooms that members make, and groups.
//!
//! A *group* is a conversation of three or more. It is a private room whose name the servers choose, and whose members do not change. So
//! clients that know only rooms can join it. Unlike other private rooms it has no moderator, and admins do not read it.

use std::collections::BTreeSet;

use super::rooms::Noted;
use super::{Access, Denial, ReplicatedStorage};
use crate::domain::content::{Create, InboxItem, Invite, Reason, Role};
use crate::domain::{Index, Message};

/// The accounts that `entry`, a CREATE, names, and its sender.
pub(crate) fn members_of(entry: &Message) -> BTreeSet<String> {
    let named = entry.content.parse::<Create>().unwrap_or_default().members;
    named.into_iter().map(String::from).chain([entry.sender_id.clone()]).collect()
}

impl ReplicatedStorage {
    /// Applies the CREATE at `seq`.
    pub(super) fn create(&mut self, entry: &Message, seq: Index, id: &str) -> Noted {
        if self.account_of(id).1 < Some(Role::Member) {
            return Err(Denial::NotAllowed);
        }
        let members = members_of(entry);
        members.iter().try_for_each(|user| self.must_be_invitable(user))?;

        if entry.room_id.is_empty() {
            let known = self.group_of(&members).cloned();
            let room_id = known.or_else(|| self.free_group_name(entry));
            let room_id = room_id.ok_or(Denial::RoomExists)?;
            if !self.access.contains_key(&room_id) {
                self.found_room(&room_id, Access::created(members, true), None);
            }
            // The others see it with its first message.
            self.add_to_list(&entry.sender_id, &room_id, seq);
        } else if self.is_unused(&entry.room_id) {
            self.found_room(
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

    /// The name for the new group that the CREATE `entry` asks for.
    pub(super) fn free_group_name(&self, entry: &Message) -> Option<String> {
        (self.first_group_number(entry)..=Index::MAX)
            .map(|it| format!("group-{it}"))
            .find(|it| self.is_unused(it))
    }

    /// Makes `room_id` anew, without the rules of an earlier room with this name.
    pub(super) fn found_room(&mut self, room_id: &str, access: Access, moderator: Option<&String>) {
        let seq = self.applied;
        self.access.insert(room_id.into(), access);
        self.notes.rooms.remove(room_id);
        self.change_rules(room_id, |rules| {
            rules.moderators.extend(moderator.map(|it| (it.clone(), seq)));
        });
    }

    /// Applies an INVITE.
    pub(super) fn invite(&mut self, entry: &Message, id: &str) -> Noted {
        let Ok(Invite { user, remove }) = entry.content.parse() else { return Ok(false) };
        let room_id = &entry.room_id;
        // To a restricted guest, every room is private.
        let is_private = !self.may_read("", room_id) || self.is_restricted(&user);
        let may_invite = self.account_of(id).1 >= Some(Role::Member)
            && self.may_read(id, room_id)
            && (!is_private || self.moderates(id, room_id));
        if !may_invite || remove && !(is_private && self.may_shut_out(id, &user, room_id)) {
            return Err(Denial::NotAllowed);
        }
        if is_private && !remove {
            self.must_be_invitable(&user)?;
        } else if !self.accounts.contains_key(&*user) {
            return Err(Denial::NoAccount);
        }
        if remove {
            self.end_membership(&user, room_id);
        } else {
            if is_private {
                self.access.entry(room_id.clone()).or_default().invited.insert(user.to_string());
            }
            self.tell_invited(&user, room_id, entry);
        }
        Ok(true)
    }

    /// Refuses a `user` that cannot be in a private room.
    fn must_be_invitable(&self, user: &str) -> Result<(), Denial> {
        let role = self.accounts.get(user).ok_or(Denial::NoAccount)?.role;
        if role < Role::Member && !self.is_restricted(user) {
            Err(Denial::NotAllowed)
        } else {
            Ok(())
        }
    }

    /// Puts `room_id` on the list of `user`, and the invitation by `entry` into its inbox, unless it follows the room already.
    pub(super) fn tell_invited(&mut self, user: &str, room_id: &str, entry: &Message) {
        if self.add_to_list(user, room_id, self.applied) {
            let (room_id, reason) = (room_id.into(), Reason::Invitation);
            self.add_to_inbox(user, &InboxItem { room_id, reason, ..self.item_of(entry, None) });
        }
    }

    /// The group of exactly these `members`.
    pub(crate) fn group_of(&self, members: &BTreeSet<String>) -> Option<&String> {
        self.access.keys().find(|room_id| self.group_members(room_id) == Some(members))
    }
}
