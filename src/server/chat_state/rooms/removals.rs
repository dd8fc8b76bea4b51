//! KICK: a moderator removes a user from a room. If the room is only for invited users, the invitation ends, too: otherwise
//! the user could return at once.
//!
//! Each server removes the user's sessions when it applies the entry. A snapshot may replace the entry, so the state
//! contains the last removals of each room.

use serde::{Deserialize, Serialize};

use super::membership::MemberChange;
use super::old_lists;
use crate::domain::ids::Name;
use crate::domain::{Index, UserId};
use crate::protocol::Message;
use crate::protocol::content::{Kick, Rule};
use crate::server::chat_state::{Denial, Noted, Rights, RoomEditor};

/// The most removed users that are known of a room. The earliest one makes room for another.
const REMOVED_MAX: usize = 100;

/// The last KICK of a user in a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Removal {
    /// The index of its entry.
    seq: Index,
    /// The moderator.
    pub by: UserId,
}

impl RoomEditor<'_> {
    /// Whether the session `id` may remove users from the room of `entry`.
    pub(crate) fn check_kicking(&self, entry: &Message, id: &str) -> Result<(), Denial> {
        old_lists::check_managing(self, entry, id)?;
        self.rights().check_managing(id, &entry.room_id)
    }

    /// Applies a KICK.
    pub(crate) fn kick(&mut self, entry: &Message, kick: Kick, id: &str) -> Noted {
        self.check_kicking(entry, id)?;
        self.remove_user(entry, kick.user);
        Ok(true)
    }

    /// The same, once it is allowed.
    pub(crate) fn remove_user(&mut self, entry: &Message, user: Name) {
        let seq = self.now.index;
        self.change_member(&user, &entry.room_id, MemberChange::End);
        self.rooms.change_rules(&entry.room_id, |rules| {
            rules.remove(&Rule::Invited(user.clone()));
            let removed = &mut rules.removed;
            removed.insert(user.into(), Removal { seq, by: entry.sender_id.clone() });
            if removed.len() > REMOVED_MAX
                && let Some((user, _)) = removed.iter().min_by_key(|(_, removal)| removal.seq)
            {
                let user = user.clone();
                removed.remove(&user);
            }
        });
    }
}

impl<'a> Rights<'a> {
    /// The removal of `user` from `room_id` after the index `after`. That of an earlier owner of the name does not count.
    pub(crate) fn removal(self, user: &str, room_id: &str, after: Index) -> Option<&'a Removal> {
        let after = after.max(self.people.owner_since(user).unwrap_or(0));
        self.rooms.rules(room_id)?.removed.get(user).filter(|removal| removal.seq > after)
    }
}
