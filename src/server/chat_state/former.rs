//! Removed accounts: which entries were theirs, and how their reactions are erased.
//!
//! A person may ask for an export or an erasure long after the account was removed, and others may have had the name before and since. So
//! the state remembers the last account of each name. All this begins with the [UPGRADE](super::upgrade).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::details::Details;
use super::store::{MessageStore, Rooms};
use super::{Denial, Effect, Erasure, ReplicatedStorage};
use crate::domain::Index;

/// The most removed accounts that are remembered. The one that was removed first makes room for another.
const FORMER_MAX: usize = 100_000;

/// By name: the indexes of the entries that have created and removed its last account.
pub(super) type FormerAccounts = BTreeMap<String, (Index, Index)>;

/// What the state keeps of removed accounts.
#[derive(Clone, Debug, Default)]
pub(super) struct RemovedAccounts {
    pub(super) former: FormerAccounts,
    /// Those whose messages are not all deleted yet, oldest first.
    pub(super) erasures: Vec<Erasure>,
}

/// An ERASE that removes the reactions of a user from a row of its room: a message, or the note of a reaction.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct EraseReactions {
    pub(crate) reactions_of: String,
    pub(crate) index: Index,
}

impl ReplicatedStorage {
    /// The indexes between which `name` belongs to its present account, or else to its last one. If none is known, the name counts as one
    /// person's throughout, provided that it has a message.
    pub(super) fn tenure_of(&self, name: &str) -> Option<(Index, Index)> {
        let present = self.accounts.get(name).map(|account| (account.since, Index::MAX));
        present.or_else(|| self.removed.former.get(name).copied()).or_else(|| {
            let mut rooms = self.history().rooms(Rooms::FirstOf { user: name, from: "" });
            rooms.next().map(|_| (0, Index::MAX))
        })
    }

    /// Whether `name` is known to have or have had an account.
    pub(crate) fn knows_account(&self, name: &str) -> bool {
        self.accounts.contains_key(name) || self.removed.former.contains_key(name)
    }

    /// Removes the account `name` by the entry `seq`. Returns the index of the entry that created it.
    pub(super) fn remove_account(&mut self, name: &str, seq: Index) -> Result<Index, Denial> {
        self.exclude(name);
        self.forget_notes(name);
        self.files.remove(self.card(name).map_or(0, |card| card.photo));
        let since = self.accounts.remove(name).ok_or(Denial::NoAccount)?.since;
        if self.is_upgraded {
            self.drop_uploads_of(name);
            self.removed.former.insert(name.into(), (since, seq));
            if self.removed.former.len() > FORMER_MAX {
                let first = self.removed.former.values().map(|(_, removed)| *removed).min();
                self.removed.former.retain(|_, (_, removed)| Some(*removed) != first);
            }
        }
        Ok(since)
    }

    /// The same, unless it was removed before. The leader then deletes what it has written.
    pub(super) fn erase_account(&mut self, name: &str, seq: Index) -> Result<(), Denial> {
        let (since, until) = if self.is_upgraded && !self.accounts.contains_key(name) {
            let tenure = self.tenure_of(name).ok_or(Denial::NoAccount)?;
            // A guest loses the name: see `is_erasing`.
            self.sessions.free_name(name);
            self.forget_notes(name);
            self.drop_uploads_of(name);
            tenure
        } else {
            (self.remove_account(name, seq)?, seq)
        };
        let erasure = Erasure { user: name.into(), since, removed: until.min(seq) };
        if !self.removed.erasures.contains(&erasure) {
            self.removed.erasures.push(erasure);
        }
        Ok(())
    }

    /// Applies the ERASE at `seq`. The note of this change names nobody.
    pub(super) fn erase_reactions(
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
        let Some(said) = self.message(room_id, index).expect("it is in the same row") else {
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
