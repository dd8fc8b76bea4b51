//! The effect of an entry whose content does not fit its type. It is part of the data format: see [`change`](crate::protocol::entry::change).

use super::rooms::old_lists;
use super::{Denial, Effect, ReplicatedStorage};
use crate::protocol::Entry;
use crate::protocol::entry::change::Fallback;

impl ReplicatedStorage {
    /// Returns `None` if `entry` is skipped, or lacks its session.
    pub(super) fn apply_unreadable(&mut self, entry: &Entry, fallback: Fallback) -> Option<Effect> {
        let (id, user, room_id) = (entry.session.as_deref(), &entry.sender_id, &entry.room_id);
        Some(match fallback {
            Fallback::Skipped => return None,
            Fallback::Refused => self.once(entry, |_, _| Effect::Refused(Denial::NotAllowed)),
            Fallback::OfSession => self.note(entry, id?, |_, _| Ok(false)),
            Fallback::OfAnybody => self.once(entry, |_, _| Effect::Duplicate),
            Fallback::OfUser => self.of_user(entry, |_, _| Ok(false)),
            Fallback::OfAccount => self.of_account(entry, |_, _| Ok(false)),
            Fallback::OfOperator => self.of_operator(entry, |_| Effect::Nothing),
            Fallback::FileSynced => self.of_operator(entry, |_| Effect::Duplicate),
            Fallback::Login => self.once(entry, |_, _| Effect::Nothing),
            Fallback::Create => {
                self.of_user(entry, |state, id| state.edit_rooms().create(entry, id))
            }
            Fallback::Noop => self.apply_noop(entry, false),
            Fallback::Delete => id.map(|_| self.once_for_key(entry, |_| Effect::Nothing))?,
            Fallback::JoinRoom => {
                Effect::Refused(self.edit_rooms().check_joining(entry, id?).err()?)
            }
            Fallback::Topic => self.note(entry, id?, |state, id| {
                state.rights().check_writing(id, user, room_id).map(|()| false)
            }),
            Fallback::Mode => self.note(entry, id?, |state, id| {
                old_lists::check_managing(&state.edit_rooms(), entry, id).map(|()| false)
            }),
            Fallback::Kick => self.note(entry, id?, |state, id| {
                state.edit_rooms().check_kicking(entry, id).map(|()| false)
            }),
        })
    }
}
