//! FORGET and ERASE: messages that are dropped because they are old, or deleted because their account was removed.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::store::{MessageStore, Needs};
use super::{Effect, ReplicatedStorage};
use crate::domain::raft_content::{Erase, Forget};
use crate::domain::{Index, Kind, Message};

/// A removed account whose messages have to be deleted. Other users may have had its name before and after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erasure {
    /// Its name.
    pub user: String,
    /// The index of the entry that created it.
    pub since: Index,
    /// The index of the entry that removed it.
    pub removed: Index,
}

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
pub(super) fn needs(entry: &Message, seq: Index) -> Option<(Option<&str>, Needs)> {
    if let Some((room_id, forget)) = dropped_by(entry) {
        return Some((room_id, Needs::Forgetting(forget.up_to.min(seq))));
    }
    match (entry.kind() == Kind::Erase).then(|| entry.content.parse())? {
        Ok(Erase::Message(index)) => Some((Some(&entry.room_id), Needs::Entry(index))),
        _ => None,
    }
}

impl ReplicatedStorage {
    /// Applies the FORGET or ERASE at `seq`.
    pub(super) fn drop_messages(&mut self, entry: &Message, seq: Index) -> Effect {
        if let Some((room_id, Forget { up_to, until_ms })) = dropped_by(entry) {
            self.messages.forget(room_id, up_to.min(seq));
            self.files.drop_messages(room_id, 0, up_to.min(seq));
            self.forgotten_ms = self.forgotten_ms.max(until_ms);
            return Effect::Nothing;
        }
        if let Ok(erase) = entry.content.parse()
            && self.is_upgraded
            && entry.kind() == Kind::Erase
        {
            return self.erase_reactions(&entry.room_id, &erase, seq);
        }
        match entry.content.parse() {
            _ if entry.kind() != Kind::Erase => {}
            Ok(Erase::Message(index)) if self.messages.delete(&entry.room_id, index, seq) => {
                return Effect::Deleted(index);
            }
            Ok(Erase::Finished(removed)) => self.finish_erasure(removed),
            _ => {}
        }
        Effect::Nothing
    }

    /// All messages are deleted of the account that the entry `removed` has removed. Its topics go, too.
    fn finish_erasure(&mut self, removed: Index) {
        let Some(at) = self.removed.erasures.iter().position(|it| it.removed == removed) else {
            return;
        };
        let Erasure { user, .. } = self.removed.erasures.remove(at);
        for rules in self.notes.rooms.values_mut() {
            if rules.topic.as_ref().is_some_and(|topic| topic.by == user) {
                Arc::make_mut(rules).topic = None;
            }
        }
    }

    /// Whether messages of `user` are being deleted. Nobody may take the name then: the deletions would show with whom the account has
    /// talked.
    pub fn is_erasing(&self, user: &str) -> bool {
        self.removed.erasures.iter().any(|erasure| erasure.user == user)
    }

    /// The removed account whose messages are deleted next.
    pub fn next_erasure(&self) -> Option<&Erasure> {
        self.removed.erasures.first()
    }
}
