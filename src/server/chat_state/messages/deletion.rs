//! DELETE: which message an entry means, and whether its sender may delete it.
//!
//! Applying an entry must not search the whole store. So the server that proposes it [finds the index](MessageStorage::find_target) of
//! the message. An entry without an index means a message that is in no block for the store.

use std::cmp::Reverse;

use super::MessageStorage;
use crate::domain::Index;
use crate::domain::ids::partners;
use crate::protocol::Message;
use crate::protocol::content::Deletion;
use crate::protocol::content::audit::{Act, Record};
use crate::server::chat_state::store::{Key, MessageStore, Needs, Read};
use crate::server::chat_state::upgrade::RulesVersion::V0_10;
use crate::server::chat_state::{Denial, Effect, MessageEditor, People};

impl MessageStorage {
    /// What applying the DELETE `entry` reads in its room.
    pub(crate) fn needs_of_deletion(
        &self,
        people: &People,
        entry: &Message,
        deletion: &Deletion,
    ) -> Option<Needs> {
        // A message without an index is in memory, but the root of its thread may not be.
        let in_memory = || {
            let (user, session) = (&*entry.sender_id, entry.session.as_deref()?);
            let key = Key::Id { user, message_id: &deletion.target };
            let found = self.find(&entry.room_id, key).ok()?;
            Self::choose(people, found, deletion, (session, user))?.1.seq
        };
        deletion.index.or_else(in_memory).map(Needs::Entry)
    }

    /// The message that `deletion` means among those `found` with its id, and whether it belongs to this session of this user.
    pub(crate) fn choose(
        people: &People,
        mut found: Vec<Message>,
        deletion: &Deletion,
        (session, user): (&str, &str),
    ) -> Option<(bool, Message)> {
        found.retain(|said| {
            deletion.session.as_ref().is_none_or(|of| said.session.as_ref() == Some(of))
                && deletion.index.is_none_or(|at| said.seq == Some(at))
        });
        let found = found.into_iter().map(|said| (people.is_own(&said, (session, user)), said));
        found.min_by_key(|(is_own, said)| (!is_own, !is_own && !said.is_chat()))
    }

    /// The index of the message that `deletion` means in `room_id`, if it names none, and `sender` is this session of this user. Looks at
    /// the blocks that begin `before` an index, and moves that index on, so a call after a miss continues.
    pub(crate) fn find_target(
        &self,
        people: &People,
        room_id: &str,
        deletion: &Deletion,
        sender: (&str, &str),
        before: &mut Index,
    ) -> Read<Option<Index>> {
        let (user, message_id) = (sender.1, &*deletion.target);
        let mut found = Some(self.find(room_id, Key::Id { user, message_id })?);
        while let Some(mut messages) = found {
            // Of equal ones the first is chosen: that of this session, or else the latest.
            messages.sort_by_key(|it| Reverse((it.session.as_deref() == Some(sender.0), it.seq)));
            if let Some((_, said)) = Self::choose(people, messages, deletion, sender) {
                return Ok(said.seq);
            }
            found = self.find_older(room_id, (user, message_id), before)?;
        }
        Ok(None)
    }
}

impl MessageEditor<'_> {
    /// Applies the DELETE at `seq`, which the session `id` has sent.
    pub(crate) fn delete(
        &mut self,
        entry: &Message,
        deletion: &Deletion,
        seq: Index,
        id: &str,
    ) -> Effect {
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if let Err(denial) = self.rights().check_writing(id, user, room_id) {
            return Effect::Refused(denial);
        }
        let find = |key| self.messages.find(room_id, key).expect("the entry was prepared");
        let named = deletion.index.and_then(|at| find(Key::WithoutText(at)).pop());
        let named = named.filter(|said| said.message_id == deletion.target);
        // Before the conversion the answer must be that of version 0.2, which knows only the last few messages with an id.
        let found = if deletion.index.is_some() && self.messages.has_shared_blocks() {
            named.iter().filter(|said| said.sender_id == *user).cloned().collect()
        } else {
            find(Key::Id { user, message_id: &deletion.target })
        };
        // A moderator names the message by its index. In a conversation, everyone deletes only what they have said.
        let moderated =
            named.filter(|_| partners(room_id).is_none() && self.rights().moderates(id, room_id));
        let target = MessageStorage::choose(self.people, found, deletion, (id, user));
        let (place, author) = match (target, moderated) {
            (Some((true, said)), _) | (_, Some(said)) => {
                (said.seq.unwrap_or_default(), said.sender_id)
            }
            (Some((false, said)), None) if said.is_chat() => {
                return Effect::Refused(Denial::NotYours);
            }
            _ => return Effect::Refused(Denial::NotFound),
        };
        let details = || self.messages.details(room_id, place).expect("the entry was prepared");
        if self.now.has_rules(V0_10) && details().extras.readers.is_some() {
            return Effect::Refused(Denial::OF_SERVERS);
        }
        let deleted = self.messages.delete(room_id, place, seq);
        if deleted && author != *user {
            let record =
                Record::new(Act::DeletedMessage.with(&[("number", &place)]), &author, room_id);
            self.trail.note(record);
        }
        if deleted { Effect::Deleted(place) } else { Effect::Duplicate }
    }

    /// Removes what belonged to the deleted message at `index`.
    pub(crate) fn forget_deleted(&mut self, room_id: &str, index: Index) {
        self.marks.remove_from_inboxes(index);
        if self.now.has_rules(V0_10) {
            self.marks.withdraw_announcement(room_id, index);
            self.edit_marks().remove_reply(room_id, index);
        }
        self.messages.unpin(room_id, index);
        self.marks.unsave_deleted(index);
        self.files.drop_messages(None, index, index);
    }
}
