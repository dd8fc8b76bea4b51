//! The members of a room, online or not. Counts, lists and notifications follow them.
//!
//! The members of a private room are the accounts on its access list, and those of a public room are the accounts that follow it. Both
//! are saved as version 0.3 saves them, so a mixed cluster agrees on them, and an upgrade changes nobody's rights.

use crate::domain::content::Follow;
use crate::domain::ids::partners;
use crate::domain::{Index, Message};
use crate::server::chat_state::{Denial, Noted, RoomEditor};

impl RoomEditor<'_> {
    /// Ends the membership of `user` in `room_id`, and any right to read that came with it. A right to write in a public room stays.
    pub(crate) fn end_membership(&mut self, user: &str, room_id: &str) {
        let is_restricted = self.people.is_restricted(user);
        if let Some(access) =
            self.rooms.access.get_mut(room_id).filter(|it| it.is_private || is_restricted)
        {
            access.invited.remove(user);
        }
        self.marks.unfollow(user, room_id);
    }

    /// Makes the new account `user` a member of the default rooms.
    pub(crate) fn enter_default_rooms(&mut self, user: &str) {
        let rooms = self.rooms.access.iter().filter(|(_, it)| it.about.is_default && it.is_open());
        for room_id in rooms.map(|(room_id, _)| room_id.clone()).collect::<Vec<_>>() {
            self.edit_marks().list_as_read(user, &room_id);
        }
    }

    /// If `user` is a restricted guest, ends its membership in the rooms that it may not read.
    pub(crate) fn confine(&mut self, user: &str) {
        let closed = self
            .marks
            .followed_by(user)
            .filter(|it| self.people.is_restricted(user) && !self.rights().is_reader(user, it));
        closed
            .cloned()
            .collect::<Vec<_>>()
            .iter()
            .for_each(|room_id| self.marks.unfollow(user, room_id));
    }

    /// Applies the FOLLOW at `seq`.
    pub(crate) fn follow(&mut self, entry: &Message, seq: Index, id: &str) -> Noted {
        let Ok(Follow { notify, remove }) = entry.content.parse() else { return Ok(false) };
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if self.people.account_of(id).1.is_none() {
            return Err(Denial::NotAllowed);
        }
        if remove {
            self.marks.unfollow(user, room_id);
            return Ok(true);
        }
        if !self.rights().is_reader(user, room_id) {
            return Err(Denial::NotAllowed);
        }
        let was_there =
            partners(room_id).is_some() || self.marks.read_until(user, room_id).is_some();
        self.edit_marks().add_to_list(user, room_id, if was_there { 0 } else { seq });
        self.marks.set_notify(user, room_id, notify).map(|()| true)
    }
}
