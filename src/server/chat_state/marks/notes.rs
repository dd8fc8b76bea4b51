//! AWAY and READ: what users tell others about themselves.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Marks;
use crate::domain::Message;
use crate::domain::content::ReadMarker;
use crate::server::chat_state::MarkEditor;

/// The room of the marker that says until when a user's clients without positions have received messages.
pub const ALL_ROOMS: &str = "";

/// The most read markers of a user. The oldest one makes room for another.
const MARKERS_MAX: usize = 1000;

/// What a user has told others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserNotes {
    /// Why the user is away; empty if that is not so.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub away: String,
    /// For each room and conversation the time of the last message that was read, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub read: BTreeMap<String, u64>,
}

impl Marks {
    pub(crate) fn all_notes(&self) -> &BTreeMap<String, Arc<UserNotes>> {
        &self.notes
    }

    pub(crate) fn restore_notes(&mut self, user: String, notes: Arc<UserNotes>) {
        self.notes.insert(user, notes);
    }

    pub(crate) fn set_away(&mut self, user: &str, text: String) -> bool {
        let known = self.user_notes(user).map_or("", |notes| &notes.away);
        let is_news = known != text;
        if is_news {
            self.change_notes(user, |notes| notes.away = text);
        }
        is_news
    }

    /// Raises the time until which the clients of `user` that keep no positions have received messages.
    pub(crate) fn set_received(&mut self, user: &str, until: Option<u64>) {
        if let Some(until) = until.filter(|until| self.read_until(user, ALL_ROOMS) < Some(*until)) {
            self.change_notes(user, |notes| _ = notes.read.insert(ALL_ROOMS.into(), until));
        }
    }

    /// Sets read markers and the times in inboxes back to `now_ms` if they are after `latest_ms`. A marker from a clock that was
    /// ahead would make all messages count as read until its date, and no marker could reach such an item.
    pub(crate) fn end_future_times(&mut self, now_ms: u64, latest_ms: u64) {
        let set_back = |ms: &mut u64| *ms = if *ms > latest_ms { now_ms } else { *ms };
        for notes in
            self.notes.values_mut().filter(|notes| notes.read.values().any(|ms| *ms > latest_ms))
        {
            Arc::make_mut(notes).read.values_mut().for_each(set_back);
        }
        let lists = self.by_user.values_mut();
        for rooms in lists.filter(|rooms| rooms.inbox.iter().any(|item| item.ms > latest_ms)) {
            Arc::make_mut(rooms).inbox.iter_mut().for_each(|item| set_back(&mut item.ms));
        }
    }

    fn change_notes(&mut self, user: &str, change: impl FnOnce(&mut UserNotes)) {
        let notes = self.notes.entry(user.into()).or_default();
        change(Arc::make_mut(notes));
        if **notes == UserNotes::default() {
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
        self.notes.get(user).map(AsRef::as_ref)
    }

    /// Up to when `user` has read `room_id`, in milliseconds since 1970.
    pub(crate) fn read_until(&self, user: &str, room_id: &str) -> Option<u64> {
        self.user_notes(user)?.read.get(room_id).copied()
    }
}

impl MarkEditor<'_> {
    pub(crate) fn set_read(&mut self, entry: &Message, ReadMarker { until }: ReadMarker) -> bool {
        self.end_unread_mark(&entry.sender_id, &entry.room_id);
        // Otherwise later messages would never count as unread.
        let until = until.min(self.now.ms);
        self.marks.mark_read(&entry.sender_id, |item| {
            item.room_id == entry.room_id && item.thread.is_none() && item.ms <= until
        });
        let is_news = self.marks.read_until(&entry.sender_id, &entry.room_id) < Some(until);
        if is_news {
            self.marks.change_notes(&entry.sender_id, |notes| {
                notes.read.insert(entry.room_id.clone(), until);
                if notes.read.len() > MARKERS_MAX
                    && let Some((oldest, _)) = notes.read.iter().min_by_key(|(_, until)| **until)
                {
                    let oldest = oldest.clone();
                    notes.read.remove(&oldest);
                }
            });
        }
        is_news
    }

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
