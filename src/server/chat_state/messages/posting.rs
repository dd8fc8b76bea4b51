//! CHAT: a new message.

use super::details::Details;
use crate::domain::Index;
use crate::protocol::content::extras::{Extras, NewReaders};
use crate::protocol::stamped_chat::for_readers;
use crate::protocol::{Draft, Entry, Message, TextKind};
use crate::server::chat_state::firing::{is_fired, is_reminder};
use crate::server::chat_state::marks::writing::KEEPS_UNREAD;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_3;
use crate::server::chat_state::{Effect, MessageEditor};

use std::borrow::Cow;

/// The sender of what the servers say for an operator, who has no user name.
pub(crate) const OPERATOR: &str = "operator";

impl MessageEditor<'_> {
    /// Applies the CHAT at `seq` of the session `id`.
    pub(crate) fn say(&mut self, entry: &Entry, seq: Index, id: &str) -> Effect {
        if let Err(denial) = self.rights().check_writing(id, &entry.sender_id, &entry.room_id) {
            return Effect::Refused(denial);
        }
        let extras = entry.post().extras(self.now.rules.since());
        let shown = match for_readers(entry, self.now.rules.since()) {
            Cow::Owned(shown) => Some(Entry::from(shown)),
            Cow::Borrowed(_) => None,
        };
        let entry = shown.as_ref().unwrap_or(entry);
        let has_details = self.now.has_rules(V0_3);
        let files =
            match has_details.then(|| self.files.attach(self.people, entry, seq)).transpose() {
                Ok(files) => files.unwrap_or_default(),
                Err(refusal) => return Effect::Refused(refusal),
            };

        let thread = has_details.then(|| self.join_thread(entry, seq, self.now.ms)).flatten();
        let in_room = thread.as_ref().is_some_and(|it| it.in_room);
        let details = Details {
            thread: thread.as_ref().map(|it| it.root),
            in_room,
            counts_as_reply: thread.as_ref().is_some_and(|thread| thread.counts_as_reply),
            files,
            extras: self.files.attach_picture(self.people, (entry, seq), extras),
            grouped: self.people.grouped_in(entry),
            ..Details::default()
        };
        if is_fired(entry) && !is_reminder(entry) {
            self.edit_marks().note_sent_later(&entry.sender_id, &entry.room_id);
        }
        // Not the entry's own time: a new leader does not know the timestamps of entries that its predecessor has not
        // committed.
        self.messages.store_with(seq, entry, self.now.ms, &details);
        if has_details && !self.people.accounts().is_empty() {
            self.edit_marks().announce(entry, thread, &details.grouped);
        }
        Effect::Stored
    }

    /// Tells in the history of `room_id` that `entry` has made it public or private. A room that is closed before its first message says nothing.
    pub(crate) fn tell_readers(&mut self, entry: &Message, room_id: &str) {
        let (readers, text) = match (
            self.rooms.is_private(room_id),
            self.messages.has_room(room_id),
        ) {
            (true, false) => return,
            (true, true) => (
                NewReaders::Members,
                "made this room private. Only its members and admins can read it now.",
            ),
            (false, _) => (
                NewReaders::Everybody,
                "made this room public. Everybody in this chat can read it now, also the earlier messages.",
            ),
        };
        let sender = if entry.sender_id.is_empty() { OPERATOR } else { &entry.sender_id };
        let said = Message::chat(sender, Draft::action(text).post()).in_room(room_id);
        let said = said.with_id(format!("readers-{}{KEEPS_UNREAD}", self.now.index));
        let extras = Extras { readers: Some(readers), ..Extras::default() };
        let said = Message { session: entry.session.clone(), ..said };
        self.messages.store_with(
            self.now.index,
            &said,
            self.now.ms,
            &Details { extras, ..Details::default() },
        );
    }

    /// Tells in the history of its room that the TOPIC `entry` has changed the topic.
    pub(crate) fn tell_topic(&mut self, entry: &Message, text: &str) {
        let said = entry.carrying(Draft::new(TextKind::Topic, text).post().into());
        self.messages.store(self.now.index, &said, self.now.ms);
    }
}
