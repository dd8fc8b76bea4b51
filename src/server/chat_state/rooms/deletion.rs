//! Deletes a room for good. That needs the rules of 0.10.
//!
//! What stays is an access list that admits nobody, not even an admin. So no client, webhook or import makes the room again under its id.
//! Its titles are free. Its texts leave the disks within `--erase-within`, like those of deleted messages.

use super::Rooms;
use super::access::{Access, Writers};
use crate::domain::ids::LOBBY;
use crate::domain::sentence::sentence;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::resolve::RoomContents;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::chat_state::{Denial, Effect, ReplicatedStorage};

const IS_LOBBY: Denial = Denial::Forbidden(sentence!(
    "clients begin in the lobby, so it cannot be deleted; archive it instead"
));

const IS_GROUP: Denial =
    Denial::Forbidden(sentence!("a conversation belongs to its people, and cannot be deleted"));
const IS_ELSEWHERE: Denial =
    Denial::Site(sentence!("this site does not store the room; delete it at its home site"));

impl Rooms {
    pub(crate) fn is_deleted(&self, room_id: &str) -> bool {
        self.access.get(room_id).is_some_and(|access| access.is_deleted)
    }

    /// The denial for somebody who may not read `room_id`.
    pub(crate) fn why_closed(&self, room_id: &str) -> Denial {
        if self.is_deleted(room_id) { Denial::DELETED_ROOM } else { Denial::NO_READER }
    }
}

impl ReplicatedStorage {
    /// Refuses the deletion of a room that must stay.
    pub(crate) fn check_deleting(&self, room_id: &str) -> Result<(), Denial> {
        match self.rooms.group_members(room_id) {
            _ if room_id == LOBBY => Err(IS_LOBBY),
            Some(members) if members.len() > 0 => Err(IS_GROUP),
            // A list without members stands for a private room that this site does not store.
            Some(_) if !self.rooms.is_deleted(room_id) && !self.sites.decides(room_id) => {
                Err(IS_ELSEWHERE)
            }
            _ => Ok(()),
        }
    }

    /// What the deletion of `room_id` would remove. Looks at all files and all accounts.
    pub(crate) fn contents_of(&self, room_id: &str) -> RoomContents {
        let files = self.files.files_after(0).filter_map(|(_, file)| {
            file.message().filter(|(room, _)| *room == room_id).map(|_| file.size)
        });
        let timers = self.marks.due_accounts(u64::MAX).flat_map(|user| self.marks.timers(user));
        let webhooks = self.people.accounts().iter().flat_map(|(_, account)| account.webhooks());
        RoomContents {
            messages: self.messages.summary(room_id).map_or(0, |room| room.messages),
            file_bytes: files.sum(),
            members: self.rights().members(room_id).len() as u64,
            webhooks: webhooks.filter(|(_, webhook)| *webhook.room == *room_id).count() as u64,
            scheduled: timers.filter(|timer| timer.room_id == room_id).count() as u64,
        }
    }

    /// Applies the deletion of `room_id`. The caller has checked the right to it.
    pub(in crate::server::chat_state) fn delete_room(&mut self, room_id: &str) -> Effect {
        if !self.now.has_rules(V0_10) {
            return Effect::Refused(Denial::NotAllowed);
        }
        if let Err(denial) = self.check_deleting(room_id) {
            return Effect::Refused(denial);
        }
        if !self.rooms.is_deleted(room_id) {
            self.trail.note(Record::new(Act::DeletedRoom, "", room_id));
            self.remove_room(room_id);
        }
        Effect::Managed
    }

    /// Removes all that this site has of `room_id`, and retires its id.
    pub(in crate::server::chat_state) fn remove_room(&mut self, room_id: &str) {
        // Dropping all blocks reads none.
        self.messages.forget(Some(room_id), self.now.index);
        self.messages.unpin_all(room_id);
        self.files.drop_messages(Some(room_id), 0, self.now.index);
        self.marks.forget_room(room_id);
        self.people.forget_room(room_id);
        self.imports.forget_outline(room_id);
        for user in self.rooms.member_names(room_id).to_vec() {
            self.rooms.set_member(&user, room_id, None);
        }
        self.rooms.rules.remove(room_id);
        let access = Access { is_deleted: true, writers: Writers::Nobody, ..Access::created(true) };
        self.rooms.set_access(room_id, Some(access));
    }
}
