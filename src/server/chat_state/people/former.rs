//! Removed accounts: which entries were theirs, and how their reactions are erased.
//!
//! The name of a removed account is *retired*: no other account gets it. Servers check that before they append an entry, because the rules of
//! version 0.9 still apply one that reuses a name. Guests, and accounts in older data, can share a name with a removed account.
//!
//! A person may ask for an export or an erasure long after the account was removed. So the state remembers the last account of each name.
//! All this begins with the [UPGRADE](crate::server::chat_state::upgrade).

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use super::People;
use crate::domain::hash::hash_of;
use crate::domain::ids::Name;
use crate::domain::provider::Subject;
use crate::domain::sentence::{Sentence, text};
use crate::domain::{Index, UserId};
use crate::protocol::{Code, Refusal};
use crate::server::chat_state::rooms::old_lists;
use crate::server::chat_state::store::{MessageStore, WhichRooms};
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_10};
use crate::server::chat_state::{Denial, MessageStorage, PeopleEditor};

/// Before the rules of 0.10: the most removed accounts that are remembered. The one that was removed first makes room for another.
const FORMER_MAX: usize = 100_000;

/// By name: the indexes of the entries that have created and removed its last account.
pub(crate) type FormerAccounts = BTreeMap<UserId, (Index, Index)>;

/// What the state keeps of removed accounts.
#[derive(Clone, Debug, Default)]
pub(crate) struct RemovedAccounts {
    pub(crate) former: FormerAccounts,
    /// Those whose messages are not all deleted yet, oldest first.
    pub(crate) erasures: Vec<Erasure>,
    /// The [digests](digest_of) of their subjects at the identity provider, oldest first. No entry depends on them, because servers of
    /// version 0.9 keep none: the server that takes a sign-on asks.
    pub(crate) subjects: VecDeque<String>,
}

/// Recognises `subject` again, but does not tell who an erased person was.
fn digest_of(Subject { issuer, id }: &Subject) -> String {
    hex::encode(&hash_of(&[issuer.as_bytes(), b" ", id.as_bytes()])[..16])
}

/// A removed account whose messages have to be deleted. Other users may have had its name before and after it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Erasure {
    /// Its name.
    pub user: UserId,
    /// The index of the entry that created it.
    pub since: Index,
    /// The index of the entry that removed it.
    pub removed: Index,
}

impl People {
    /// The indexes between which `name` belongs to its present account, or else to its last one. If none is known, the name counts as one
    /// person's throughout, provided that it has a message.
    pub(crate) fn tenure_of(
        &self,
        messages: &MessageStorage,
        name: &str,
    ) -> Option<(Index, Index)> {
        let present = self.account(name).map(|account| (account.since, Index::MAX));
        present.or_else(|| self.removed.former.get(name).copied()).or_else(|| {
            let mut rooms = messages.history().rooms(WhichRooms::FirstOf { user: name, from: "" });
            rooms.next().map(|_| (0, Index::MAX))
        })
    }

    /// Whether `name` is known to have or have had an account.
    pub(crate) fn knows_account(&self, name: &str) -> bool {
        self.has_account(name) || self.removed.former.contains_key(name)
    }

    /// Whether `name` belongs to an account that was removed.
    pub(crate) fn is_retired(&self, name: &str) -> bool {
        !self.has_account(name) && self.removed.former.contains_key(name)
    }

    /// `name` with the lowest number that a newcomer can have.
    pub(crate) fn free_name(&self, name: &Name) -> Name {
        // Leaves room for the number.
        let start = name[..name.len().min(24)].trim_end_matches('-');
        let mut numbered =
            (2..=u32::MAX).map(|number| Name::resembling(&format!("{start}-{number}")));
        numbered.find(|other| self.is_for_newcomers(other)).expect("fewer names are known")
    }

    /// Says that a newcomer cannot have `name`, and proposes a free one.
    pub(crate) fn name_is_taken(&self, name: &Name) -> Sentence {
        text!("this name is taken; choose another one, such as {free}", free = self.free_name(name))
    }

    /// Refuses a new account with a retired `name`, and proposes a free one.
    pub(crate) fn must_not_be_retired(&self, name: &Name) -> Result<(), Refusal> {
        if !self.is_retired(name) {
            return Ok(());
        }
        let free = self.free_name(name);
        let text = text!(
            "a removed account had the name {name}, and no name is used twice; {free} is free",
            name,
            free
        );
        Err(Refusal::new(Code::InvalidName, text))
    }

    /// Whether `subject` has no account, because that was removed.
    pub(crate) fn was_removed(&self, subject: &Subject) -> bool {
        self.name_of_subject(subject).is_none()
            && self.removed.subjects.contains(&digest_of(subject))
    }

    /// The indexes between which an earlier account had the name of the account `name`.
    pub(crate) fn former_tenure(&self, name: &str) -> Option<(Index, Index)> {
        self.removed.former.get(name).copied().filter(|_| self.has_account(name))
    }

    /// Whether there was such an account.
    pub(crate) fn has_namesake(&self, name: &str) -> bool {
        self.former_tenure(name).is_some()
    }

    /// Whether messages of `user` are being deleted. Nobody may take the name then: the deletions would show with whom the account has
    /// talked.
    pub(crate) fn is_erasing(&self, user: &str) -> bool {
        self.removed.erasures.iter().any(|erasure| erasure.user == user)
    }

    /// The removed account whose messages are deleted next.
    pub(crate) fn next_erasure(&self) -> Option<&Erasure> {
        self.removed.erasures.first()
    }
}

impl PeopleEditor<'_> {
    /// Removes the account `name` by the entry `seq`. Returns the index of the entry that created it.
    pub(crate) fn remove_account(&mut self, name: &str, seq: Index) -> Result<Index, Denial> {
        old_lists::exclude_everywhere(self.rooms, name);
        self.marks.forget_notes(name);
        self.files.remove(self.people.card(name).map_or(0, |card| card.photo));
        let linked = self.people.account(name).and_then(|it| it.linked.as_ref());
        let digest = linked.map(|it| digest_of(&it.subject));
        let subjects = &mut self.people.removed.subjects;
        subjects.extend(digest);
        let since = self.people.accounts.remove(name).ok_or(Denial::NoAccount)?.since;
        self.follow_rights(name);
        self.people.leave_groups(name);
        self.rooms.joins.forget(name);
        self.marks.give_back_timers_for(name, self.now);
        if self.now.has_rules(V0_4) {
            self.files.drop_uploads_of(name);
            self.people.removed.former.insert(name.into(), (since, seq));
            if self.people.removed.former.len() > FORMER_MAX && !self.now.has_rules(V0_10) {
                let first = self.people.removed.former.values().map(|(_, removed)| *removed).min();
                self.people.removed.former.retain(|_, (_, removed)| Some(*removed) != first);
            }
        }
        Ok(since)
    }

    /// The same, unless it was removed before. The leader then deletes what it has written.
    pub(crate) fn erase_account(&mut self, name: &str, seq: Index) -> Result<(), Denial> {
        let (since, until) = if self.now.has_rules(V0_4) && !self.people.has_account(name) {
            let tenure = self.people.tenure_of(self.messages, name).ok_or(Denial::NoAccount)?;
            // A guest loses the name: see `is_erasing`.
            self.people.accounts.touch(name);
            self.people.sessions.free_name(name);
            self.marks.forget_notes(name);
            self.files.drop_uploads_of(name);
            tenure
        } else {
            (self.remove_account(name, seq)?, seq)
        };
        let erasure = Erasure { user: name.into(), since, removed: until.min(seq) };
        if !self.people.removed.erasures.contains(&erasure) {
            self.people.removed.erasures.push(erasure);
        }
        Ok(())
    }

    /// Lets the leader delete what the last removed account with the name of the account `name` has written.
    pub(crate) fn erase_former(&mut self, name: &str) -> Result<(), Denial> {
        let tenure = self.people.former_tenure(name).filter(|_| self.now.has_rules(V0_10));
        let (since, removed) = tenure.ok_or(Denial::NoAccount)?;
        let erasure = Erasure { user: name.into(), since, removed };
        if !self.people.removed.erasures.contains(&erasure) {
            self.people.removed.erasures.push(erasure);
        }
        Ok(())
    }

    /// All messages are deleted of the account that the entry `removed` has removed. Its topics go, too, unless another account has its name.
    pub(crate) fn finish_erasure(&mut self, removed: Index) {
        let Some(at) = self.people.removed.erasures.iter().position(|it| it.removed == removed)
        else {
            return;
        };
        let Erasure { user, .. } = self.people.removed.erasures.remove(at);
        if !(self.now.has_rules(V0_10) && self.people.has_account(&user)) {
            self.rooms.drop_topics_of(&user);
        }
    }
}
