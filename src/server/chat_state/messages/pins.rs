//! PIN: the messages that a room keeps at hand. Each account that may write there pins and unpins.
//!
//! A pin is a [detail](super::details) of its message, so clients learn of it as of a reaction. It names nobody, and leaves nothing to erase.

use std::collections::{BTreeMap, BTreeSet};

use super::MessageStorage;
use super::details::Details;
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId};
use crate::protocol::Message;
use crate::protocol::content::Cause;
use crate::protocol::content::home::Pin;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::{Denial, MessageEditor, Noted, People};

/// The most pins of a room.
pub(crate) const PINS_MAX: usize = 100;

/// The pinned messages of each room.
pub(crate) type Pins = BTreeMap<RoomId, BTreeSet<Index>>;

impl MessageStorage {
    /// These messages with what the first line of a snapshot says about them.
    pub(crate) fn with_notes(self, pins: Pins, forgotten_ms: u64) -> Self {
        Self { pins, forgotten_ms, ..self }
    }

    pub(crate) fn all_pins(&self) -> &Pins {
        &self.pins
    }

    /// Lists a pin that another site has allowed.
    pub(crate) fn copy_pin(&mut self, room_id: &str, index: Index) {
        self.pins.entry(room_id.into()).or_default().insert(index);
    }

    pub(crate) fn unpin_all(&mut self, room_id: &str) {
        self.pins.remove(room_id);
    }

    /// Takes the message at `index` off the list of its room.
    pub(crate) fn unpin(&mut self, room_id: &str, index: Index) {
        if self.pins.get_mut(room_id).is_some_and(|pins| pins.remove(&index) && pins.is_empty()) {
            self.pins.remove(room_id);
        }
    }

    /// Puts the message at `index` on the list of its room. Pins that nobody can remove any more make room for it.
    pub(crate) fn list_pin(
        &mut self,
        people: &People,
        room_id: &str,
        index: Index,
    ) -> Result<(), Denial> {
        let users = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
        let gone = users
            .filter_map(|user| people.owner_since(user))
            .fold(self.forgotten_in(room_id), Index::max);
        let pins = self.pins.entry(room_id.into()).or_default();
        pins.retain(|pin| *pin > gone);
        (pins.len() < PINS_MAX).then(|| _ = pins.insert(index)).ok_or(Denial::TooManyPins)
    }

    /// The index up to which the messages of `room_id` are dropped.
    pub(crate) fn forgotten_in(&self, room_id: &str) -> Index {
        self.summary(room_id).map_or(0, |room| room.forgotten)
    }

    /// The pins of `room_id`, the oldest message first. Some may be dropped by now.
    pub(crate) fn pins(&self, room_id: &str) -> impl Iterator<Item = Index> {
        self.pins.get(room_id).into_iter().flatten().copied()
    }
}

impl MessageEditor<'_> {
    /// Applies a PIN of the session `id`.
    pub(crate) fn pin(&mut self, entry: &Message, Pin { index, remove }: Pin, id: &str) -> Noted {
        let ((said, details), room_id) = (self.to_change(entry, id, index)?, &entry.room_id);
        if details.pinned != remove {
            return Ok(false);
        }
        if remove {
            self.messages.unpin(room_id, index);
        } else {
            self.messages.list_pin(self.people, room_id, index)?;
        }
        self.messages.revise(&said, &Details { pinned: !remove, ..details });
        self.messages.note_change(
            room_id,
            index,
            self.now.index,
            if remove { Cause::Unpin } else { Cause::Pin },
        );
        Ok(true)
    }
}
