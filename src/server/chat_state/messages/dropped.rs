//! FORGET and ERASE: messages that are dropped because they are old, or deleted because their account was removed.

use serde::{Deserialize, Serialize};

use super::details::Details;
use crate::domain::raft_content::{Erase, Forget};
use crate::domain::{Index, Kind, Message};
use crate::server::chat_state::retention::Retentions;
use crate::server::chat_state::store::{MessageStore, Needs};
use crate::server::chat_state::upgrade::RulesVersion::V0_4;
use crate::server::chat_state::{Effect, MessageEditor};

/// The old messages that `entry` drops, and their room; no room means all rooms.
pub fn dropped_by(entry: &Message) -> Option<(Option<&str>, Forget)> {
    match entry.kind() {
        Kind::Forget => Some((None, entry.content.parse().ok()?)),
        Kind::Erase => match entry.content.parse() {
            Ok(Erase::Old(forget)) => Some((Some(&entry.room_id), forget)),
            _ => None,
        },
        _ => None,
    }
}

/// What applying `entry` at `seq` reads, and in which room, if it is a FORGET or an ERASE.
pub(crate) fn needs_of_dropping(entry: &Message, seq: Index) -> Option<(Option<&str>, Needs)> {
    if let Some((room_id, forget)) = dropped_by(entry) {
        return Some((room_id, Needs::Forgetting(forget.up_to.min(seq))));
    }
    match (entry.kind() == Kind::Erase).then(|| entry.content.parse())? {
        Ok(Erase::Message(index)) => Some((Some(&entry.room_id), Needs::Entry(index))),
        _ => None,
    }
}

/// An ERASE that removes the reactions of a user from a row of its room: a message, or the note of a reaction.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct EraseReactions {
    pub(crate) reactions_of: String,
    pub(crate) index: Index,
}

impl super::MessageStorage {
    /// Like [`forget`](MessageStore::forget) for all rooms, but only in those that `is_dropped` chooses.
    fn forget_where(&mut self, is_dropped: impl Fn(&str) -> bool, seq: Index) {
        for room_id in self.rooms.keys().filter(|id| is_dropped(id)).cloned().collect::<Vec<_>>() {
            self.change(&room_id, |room| room.forget_up_to(seq));
        }
        self.times.forget_up_to(seq);
        self.cache.pin(std::collections::BTreeSet::new());
    }
}

impl MessageEditor<'_> {
    /// Applies the FORGET or ERASE at `seq`.
    pub(crate) fn drop_messages(&mut self, entry: &Message, seq: Index) -> Effect {
        if let Some((room_id, Forget { up_to, until_ms })) = dropped_by(entry) {
            self.messages.forget(room_id, up_to.min(seq));
            self.files.drop_messages(room_id, 0, up_to.min(seq));
            self.messages.forgotten_ms = self.messages.forgotten_ms.max(until_ms);
            return Effect::Nothing;
        }
        if let Ok(erase) = entry.content.parse()
            && self.now.has_rules(V0_4)
            && entry.kind() == Kind::Erase
        {
            return self.erase_reactions(&entry.room_id, &erase, seq);
        }
        match entry.content.parse() {
            _ if entry.kind() != Kind::Erase => {}
            Ok(Erase::Message(index)) if self.messages.delete(&entry.room_id, index, seq) => {
                return Effect::Deleted(index);
            }

            _ => {}
        }
        Effect::Nothing
    }

    /// Applies the FORGET at `seq` to all rooms but the `spared` ones.
    pub(crate) fn drop_all_but(
        &mut self,
        spared: &Retentions,
        entry: &Message,
        seq: Index,
    ) -> Effect {
        if let Some((_, Forget { up_to, until_ms })) = dropped_by(entry) {
            let (up_to, is_dropped) =
                (up_to.min(seq), |room_id: &str| !spared.contains_key(room_id));
            self.messages.forget_where(is_dropped, up_to);
            self.files.drop_messages_where(is_dropped, 0, up_to);
            self.messages.forgotten_ms = self.messages.forgotten_ms.max(until_ms);
        }
        Effect::Nothing
    }

    /// Applies the ERASE at `seq`. The note of this change names nobody.
    pub(crate) fn erase_reactions(
        &mut self,
        room_id: &str,
        erase: &EraseReactions,
        seq: Index,
    ) -> Effect {
        let (user, index) = (&erase.reactions_of, erase.index);
        let mut details = self.messages.details(room_id, index).expect("the entry was prepared");
        if !details.has_reaction_of(user) {
            return Effect::Nothing;
        }
        let anonymous = Details { is_erased: true, ..Details::default() };
        let Some(said) = self.messages.message(room_id, index).expect("it is in the same row")
        else {
            self.messages.revise_change(
                room_id,
                index,
                &Details { origin: details.origin, ..anonymous },
            );
            return Effect::Nothing;
        };
        details.reactions.retain_mut(|reaction| {
            reaction.by.retain(|by| by != user);
            !reaction.by.is_empty()
        });
        self.messages.revise(&said, &details);
        self.messages.append_change(room_id, index, seq, &anonymous);
        Effect::Noted
    }
}
