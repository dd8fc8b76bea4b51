//! What users tell others about themselves: AWAY, and the [read markers](super::read).

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Marks;
use crate::domain::{Index, RoomId, UserId};
use crate::server::chat_state::MarkEditor;
use crate::server::chat_state::SharedTable;

/// The room of the marker that says until when a user's clients without positions have received messages.
pub(crate) const ALL_ROOMS: &str = "";

/// What a user has told others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserNotes {
    /// Why the user is away; empty if that is not so.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub away: String,
    /// For each room and conversation the time of the last message that was read, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub read: BTreeMap<RoomId, u64>,
}

/// The released [`UserNotes`], and what that type cannot take.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Notes {
    #[serde(flatten)]
    pub(super) released: UserNotes,
    /// For the markers that have one: the index of the last message that was read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) read_up_to: BTreeMap<RoomId, Index>,
}

impl Marks {
    pub(crate) fn all_notes(&self) -> &SharedTable<UserId, Arc<Notes>> {
        &self.notes
    }

    pub(crate) fn restore_notes(&mut self, user: UserId, notes: Arc<Notes>) {
        self.notes.insert(user, notes);
    }

    pub(crate) fn set_away(&mut self, user: &str, text: String) -> bool {
        let known = self.user_notes(user).map_or("", |notes| &notes.away);
        let is_news = known != text;
        if is_news {
            self.change_notes(user, |notes| notes.released.away = text);
        }
        is_news
    }

    /// Raises the time until which the clients of `user` that keep no positions have received messages.
    pub(crate) fn set_received(&mut self, user: &str, until: Option<u64>) {
        if let Some(until) = until.filter(|until| self.read_until(user, ALL_ROOMS) < Some(*until)) {
            self.change_notes(user, |notes| {
                _ = notes.released.read.insert(ALL_ROOMS.into(), until);
            });
        }
    }

    /// Sets read markers and the times in inboxes back to `now_ms` if they are after `latest_ms`. A marker from a clock that was
    /// ahead would make all messages count as read until its date, and no marker could reach such an item.
    pub(crate) fn end_future_times(&mut self, now_ms: u64, latest_ms: u64) {
        let set_back = |ms: &mut u64| *ms = if *ms > latest_ms { now_ms } else { *ms };
        let is_ahead = |notes: &Arc<Notes>| notes.released.read.values().any(|ms| *ms > latest_ms);
        self.notes.change_where(is_ahead, |notes| {
            Arc::make_mut(notes).released.read.values_mut().for_each(set_back);
        });
        self.by_user.change_where(
            |rooms| rooms.inbox.iter().any(|item| item.ms > latest_ms),
            |rooms| Arc::make_mut(rooms).inbox.iter_mut().for_each(|item| set_back(&mut item.ms)),
        );
        self.by_user.change_where(
            |rooms| rooms.thread_markers.values().any(|marker| marker.last.ms > latest_ms),
            |rooms| {
                let markers = Arc::make_mut(rooms).thread_markers.values_mut();
                markers.for_each(|marker| set_back(&mut marker.last.ms));
            },
        );
        self.announcements.change_where(
            |items| items.iter().any(|item| item.ms > latest_ms),
            |items| Arc::make_mut(items).iter_mut().for_each(|item| set_back(&mut item.ms)),
        );
    }

    pub(super) fn change_notes(&mut self, user: &str, change: impl FnOnce(&mut Notes)) {
        let notes = self.notes.or_default(user);
        change(Arc::make_mut(notes));
        if **notes == Notes::default() {
            self.notes.remove(user);
        }
    }

    /// The name `user` has another owner from now on.
    pub(crate) fn forget_notes(&mut self, user: &str) {
        self.notes.remove(user);
        self.replace(user, None);
    }

    /// What `user` has told others.
    pub(crate) fn user_notes(&self, user: &str) -> Option<&UserNotes> {
        self.notes.get(user).map(|notes| &notes.released)
    }

    /// Up to when `user` has read `room_id`, in milliseconds since 1970.
    pub(crate) fn read_until(&self, user: &str, room_id: &str) -> Option<u64> {
        self.user_notes(user)?.read.get(room_id).copied()
    }
}

impl MarkEditor<'_> {
    /// The client of `session`, which keeps no positions, has received messages until the log time `until`.
    pub(crate) fn note_received(&mut self, session: &str, until: Option<u64>) {
        let until = until.map(|until| until.min(self.now.ms));
        let owner =
            self.people.session(session).filter(|_| self.people.reads_since(session).is_some());
        if let Some(user) = owner.map(|known| known.user.clone()) {
            self.marks.set_received(&user, until);
        }
    }
}
