//! What a message means for its writer's unread messages.
//!
//! A client that sends no READ has seen a room when it writes there. A client that reports what it has shown ends the id of each CHAT
//! with [`KEEPS_UNREAD`]. Unlike a tag, an id is opaque to readers , and it reaches the writer's site unchanged.

use std::sync::Arc;

use crate::domain::Index;
use crate::domain::ids::partners;
use crate::protocol::Message;
use crate::protocol::content::ReadThread;
use crate::server::chat_state::MarkEditor;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_8;

/// The end of the id of a CHAT that marks nothing as read.
pub(crate) const KEEPS_UNREAD: &str = "-keep-unread";

/// Whether the writer of `chat` has asked that it marks nothing as read.
pub(crate) fn keeps_unread(chat: &Message) -> bool {
    chat.message_id.ends_with(KEEPS_UNREAD)
}

impl MarkEditor<'_> {
    /// The writer of `chat` has seen the earlier messages if it `is_in_room`, and the earlier replies to `root`, unless it says otherwise.
    pub(super) fn note_chat(&mut self, chat: &Message, is_in_room: bool, root: Option<Index>) {
        let (user, room_id) = (&*chat.sender_id, &*chat.room_id);
        if self.now.has_rules(V0_8) && keeps_unread(chat) {
            return self.list_conversation(user, room_id, 0);
        }
        if is_in_room {
            self.note_written(user, room_id, self.now.index);
        }
        if let Some(index) = root {
            self.read_thread(user, room_id, ReadThread { index, up_to: Index::MAX });
        }
    }

    /// A timer of `user` is about to write in `room_id`. Its owner may be away, so what is unread stays so.
    pub(crate) fn note_sent_later(&mut self, user: &str, room_id: &str) {
        let followed = self.marks.followed(user, room_id);
        let marker = self.marks.read_marker(user, room_id);
        let is_read = self.messages.summary(room_id).is_none_or(|room| {
            let is_covered = |last_ms| {
                marker.is_some_and(|read| read.covers(self.messages.last_message(room_id), last_ms))
            };
            followed.is_some_and(|followed| followed.since >= room.last)
                || room.last_ms.is_none_or(is_covered)
        });
        if is_read && followed.is_none_or(|followed| followed.unread_from.is_none()) {
            self.note_written(user, room_id, self.now.index);
        }
    }

    /// The account `user` has written in `room_id` at `seq`, and has seen what came before.
    fn note_written(&mut self, user: &str, room_id: &str, seq: Index) {
        self.list_conversation(user, room_id, seq);
        self.end_unread_mark(user, room_id);
        if self.marks.has_unread_announcement(user, room_id) {
            self.marks.note_changed(user);
        }
        let rooms = self.marks.by_user.get_mut(user).map(Arc::make_mut);
        if let Some(followed) = rooms.and_then(|rooms| rooms.followed.get_mut(room_id)) {
            followed.since = seq;
        }
    }

    fn list_conversation(&mut self, user: &str, room_id: &str, since: Index) {
        if partners(room_id).is_some() && self.people.has_account(user) {
            self.add_to_list(user, room_id, since);
        }
    }
}
