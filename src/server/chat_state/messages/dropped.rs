//! FORGET and ERASE: messages that are dropped because they are old, or deleted because their account was removed.

use std::collections::BTreeSet;

use super::details::Details;
use crate::domain::Index;
use crate::protocol::Change;
use crate::protocol::content::raft::{Erase, Forget};
pub(crate) use crate::protocol::entry::rooms::{EraseReactions, Forgetting};
use crate::server::chat_state::store::{MessageStore, Needs};
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_7, V0_9};
use crate::server::chat_state::{Effect, MessageEditor};

/// The id of a FORGET or ERASE that gets a record in the audit trail. The entries of older leaders have no id, and no record.
pub(crate) const RETENTION_ID: &str = "retention";

impl Change {
    /// The same for this change in `room_id`.
    pub(crate) fn dropped<'a>(&self, room_id: &'a str) -> Option<(Option<&'a str>, Forget)> {
        let (Self::Forget(Forgetting { forget, .. }) | Self::Erase(Erase::Old(forget))) = self
        else {
            return None;
        };
        Some((matches!(self, Self::Erase(_)).then_some(room_id), forget.clone()))
    }
}

/// What applying `forget` at `seq` reads.
pub(crate) fn needs_of_forgetting(forget: &Forget, seq: Index) -> Needs {
    Needs::Forgetting(forget.up_to.min(seq))
}

impl super::MessageStorage {
    /// Like [`forget`](MessageStore::forget) for all rooms, but only in those that `is_dropped` chooses. If it `keeps_times`, a
    /// search by date still finds the old messages of the other rooms.
    fn forget_where(&mut self, is_dropped: impl Fn(&str) -> bool, seq: Index, keeps_times: bool) {
        let (dropped, spared): (Vec<_>, Vec<_>) =
            self.rooms.keys().cloned().partition(|room_id| is_dropped(room_id));
        for room_id in dropped {
            self.change(&room_id, |room| room.forget_up_to(seq));
        }
        let kept_after = spared.iter().filter(|_| keeps_times).map(|id| self.forgotten_in(id));
        self.times.forget_up_to(kept_after.fold(seq, Index::min));
        self.times.ignore_sizes_up_to(seq);
        self.cache.pin(BTreeSet::new());
    }
}

impl MessageEditor<'_> {
    /// Applies the FORGET or ERASE at `seq` that drops the old messages of `room_id`, or of all rooms.
    pub(crate) fn forget(&mut self, room_id: Option<&str>, forget: Forget, seq: Index) -> Effect {
        self.messages.forget(room_id, forget.up_to.min(seq));
        self.files.drop_messages(room_id, 0, forget.up_to.min(seq));
        self.messages.forgotten_ms = self.messages.forgotten_ms.max(forget.until_ms);
        Effect::Nothing
    }

    /// Applies the FORGET at `seq` to the rooms that `is_dropped` chooses.
    pub(crate) fn forget_where(
        &mut self,
        is_dropped: impl Fn(&str) -> bool + Copy,
        forget: Forget,
        seq: Index,
    ) -> Effect {
        let up_to = forget.up_to.min(seq);
        self.messages.forget_where(is_dropped, up_to, self.now.has_rules(V0_9));
        self.files.drop_messages_where(is_dropped, 0, up_to);
        self.messages.forgotten_ms = self.messages.forgotten_ms.max(forget.until_ms);
        Effect::Nothing
    }

    /// Applies the ERASE at `seq`. The note of this change names nobody.
    pub(crate) fn erase_reactions(
        &mut self,
        room_id: &str,
        erase: &EraseReactions,
        seq: Index,
    ) -> Effect {
        if !self.now.has_rules(V0_4) {
            return Effect::Nothing;
        }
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
        let only = erase.emoji.as_ref().filter(|_| self.now.has_rules(V0_7));
        details.reactions.retain_mut(|reaction| {
            reaction
                .by
                .retain(|by| by != user || only.is_some_and(|emoji| *emoji != reaction.emoji));
            !reaction.by.is_empty()
        });
        self.messages.revise(&said, &details);
        self.messages.append_change(room_id, index, seq, &anonymous);
        Effect::Noted
    }
}
