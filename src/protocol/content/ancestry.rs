//! Which chats a chat descends from, and which chats it has taken over from.
//!
//! ```text
//!   a ──────┬── ‥        old machines that return may continue a
//!           └─ b ──┬──   each recovery or restore founds a chat with a new id
//!                  └─ c  the ancestors of c are a and b
//! ```
//!
//! Descent alone decides nothing, because a rehearsal is a descendant, too. A chat replaces another one only by a take-over.
//! A take-over can be undone by one in the other direction, so take-overs between two chats are numbered, and the later *turn* counts.
//!
//! A chat that was healthy at a take-over keeps serving. The two chats are then each other's *rivals*, until a later take-over decides.
//!
//! Each server journals its [`Lineage`] and tells it to the servers that it meets. The record is no replicated entry: an old server must
//! remember its successor without a majority, and earlier versions skip the record.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Address, ClusterId, Index};
use crate::protocol::{Message, RecordType};

pub(crate) mod copies;
pub(crate) mod terms;

/// The most ancestors, and the most replaced chats, that a chat remembers. HELLO has them, and must stay small.
const CHATS_MAX: usize = 32;
/// The most addresses of another chat that a server remembers.
const ADDRESSES_MAX: usize = 7;
/// The most rivals that a chat remembers.
const RIVALS_MAX: usize = 8;

/// The term and the index of an entry.
pub(crate) type LogEnd = (u64, Index);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ancestor {
    pub(crate) cluster: ClusterId,
    /// The last entry of the ancestor that the descendant has, too.
    pub(crate) shared: LogEnd,
    /// The highest index in the ancestor's copies that the restore could read. Version 0.9 did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen: Option<Index>,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Ancestry {
    /// The oldest first.
    pub(crate) ancestors: Vec<Ancestor>,
    /// The chats from which this chat has taken over, each with the turn of that take-over.
    pub(crate) replaced: BTreeMap<ClusterId, u64>,
    /// The chats that the parent had replaced. A take-over from the parent includes them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    replaced_by_parent: BTreeSet<ClusterId>,
}

impl Ancestry {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn ancestor(&self, id: ClusterId) -> Option<&Ancestor> {
        self.ancestors.iter().find(|ancestor| ancestor.cluster == id)
    }

    pub(crate) fn parent(&self) -> Option<ClusterId> {
        Some(self.ancestors.last()?.cluster)
    }

    /// The chat from which this one was restored, if this one has not taken over from it. This chat is then a *rehearsal*.
    pub(crate) fn trial_of(&self) -> Option<ClusterId> {
        self.parent().filter(|parent| self.turn_against(*parent) == 0)
    }

    /// The turn in which this chat has taken over from `id`, or 0.
    pub(crate) fn turn_against(&self, id: ClusterId) -> u64 {
        self.replaced.get(&id).copied().unwrap_or(0)
    }

    /// Notes how much of `original` the restore has seen, unless that is known.
    pub(crate) fn note_seen(&mut self, original: ClusterId, last: Index) {
        if let Some(parent) = self.ancestors.last_mut().filter(|parent| parent.cluster == original)
        {
            parent.seen.get_or_insert(last);
        }
    }

    /// The ancestry of a chat that is restored from `parent`, which has this ancestry.
    pub(crate) fn of_child(&self, parent: Ancestor) -> Self {
        let kept = self.ancestors.iter().skip((self.ancestors.len() + 1).saturating_sub(CHATS_MAX));
        // A restore with `--until` may end before an earlier recovery.
        let cut = |old: &Ancestor| {
            let shared = if parent.shared.1 < old.shared.1 { parent.shared } else { old.shared };
            Ancestor { shared, ..*old }
        };
        Self {
            ancestors: kept.map(cut).chain([parent]).collect(),
            replaced: BTreeMap::new(),
            replaced_by_parent: self.replaced.keys().copied().collect(),
        }
    }

    /// Records a take-over from `other` that is later than the turn `after`.
    pub(crate) fn take_over(&mut self, other: ClusterId, after: u64) {
        // A descendant makes the first take-over. So any other one undoes that, even if the two chats have never met.
        let first = if self.ancestor(other).is_some() { 1 } else { 2 };
        let turn = after.saturating_add(1).clamp(first, NUMBER_MAX);
        let included = self.replaced_by_parent.iter().filter(|_| self.parent() == Some(other));
        for id in included.copied().chain([other]).collect::<Vec<_>>() {
            self.note_turn(id, turn, other);
        }
    }

    /// Keeps the later turn against `id`. A full list drops any chat but `kept`, the oldest ancestor first.
    fn note_turn(&mut self, id: ClusterId, turn: u64, kept: ClusterId) {
        self.replaced.insert(id, turn.max(self.turn_against(id)));
        let age = |id: &ClusterId| self.ancestors.iter().position(|old| old.cluster == *id);
        let oldest = self.replaced.keys().copied().filter(|id| *id != kept).min_by_key(age);
        if let Some(oldest) = oldest.filter(|_| self.replaced.len() > CHATS_MAX) {
            self.replaced.remove(&oldest);
        }
    }
}

/// A chat that has taken over from this one, or a rival.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Successor {
    pub(crate) cluster: ClusterId,
    pub(crate) turn: u64,
    /// The index of the last entry that both chats have, if the successor is a descendant.
    pub(crate) shared: Option<Index>,
    /// The term of that entry. Versions before 0.9 did not record it.
    #[serde(default)]
    pub(crate) shared_term: u64,
    /// When it took over, by the clock of the server that has met it, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) took_over_ms: Option<u64>,
    pub(crate) addresses: Vec<Address>,
    pub(crate) chat_url: Option<String>,
}

impl Successor {
    /// The page of one of its servers. The chat's own address may still lead to an old server.
    pub(crate) fn server_url(&self) -> Option<String> {
        let address = self.addresses.first()?;
        Some(format!("https://{}/", address.strip_suffix(":443").unwrap_or(address)))
    }

    /// Why a server of the old chat takes no clients.
    pub(crate) fn reason(&self) -> String {
        let place = self.server_url().map_or_default(|url| format!(" at {url}"));
        format!("this server has an outdated copy of the chat, which now runs{place}")
    }
}

/// What a server knows about the relatives of its chat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Lineage {
    /// The chat that this is about, once it is known.
    cluster: Option<ClusterId>,
    pub(crate) ancestry: Ancestry,
    #[serde(skip_serializing_if = "Option::is_none")]
    successor: Option<Successor>,
    /// Each has the turn of the take-over that is in dispute, whichever of the two chats has made it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rivals: Vec<Successor>,
    /// Where the servers of the replaced chats last ran, the most recent first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    predecessors: Vec<Address>,
    /// When this chat last took over, in milliseconds since 1970. Versions before 0.9 did not record that.
    #[serde(skip_serializing_if = "Option::is_none")]
    took_over_ms: Option<u64>,
}

/// MEMBERS without an index. The last such record in a log counts.
#[derive(Clone, Serialize, Deserialize)]
struct Record {
    lineage: Lineage,
}

/// What a server tells other servers about its chat.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Introduction {
    pub(crate) lineage: Lineage,
    /// Those of its live servers, the sender's first.
    pub(crate) addresses: Vec<Address>,
    pub(crate) chat_url: Option<String>,
    /// How long ago the sender's chat last took over, in milliseconds. Unlike a date, a duration survives a clock that is always wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) take_over_age_ms: Option<u64>,
    /// Whether the sender has met a chat that has taken over, and has yet to decide whether to stop.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_stop: bool,
}

/// An additional field of HELLO, and the content of a MEMBERS that has nothing else.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Introduced {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) introduction: Option<Introduction>,
}

impl Lineage {
    pub(crate) fn of_record(record: &Message) -> Option<Self> {
        let is_note = record.record_type() == RecordType::Members && record.seq.is_none();
        is_note.then(|| record.content.parse::<Record>().ok())?.map(|record| record.lineage)
    }

    pub(crate) fn to_record(&self) -> Message {
        Message::of(RecordType::Members, "").with_content(&Record { lineage: self.clone() })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ancestry.is_empty() && self.successor.is_none() && self.rivals.is_empty()
    }

    /// The chat that has taken over, unless that was undone, or is in dispute.
    pub(crate) fn successor(&self) -> Option<&Successor> {
        self.successor.as_ref().filter(|new| self.yields_to(new))
    }

    /// Whether this chat has neither undone nor disputed the take-over by `new`.
    pub(crate) fn yields_to(&self, new: &Successor) -> bool {
        new.turn > self.ancestry.turn_against(new.cluster).max(self.disputed_turn(new.cluster))
    }

    /// The last turn that was in dispute with `other`, or 0.
    fn disputed_turn(&self, other: ClusterId) -> u64 {
        self.rivals.iter().find(|rival| rival.cluster == other).map_or(0, |rival| rival.turn)
    }

    /// The chats that serve beside this one, until an operator decides.
    pub(crate) fn rivals(&self) -> impl Iterator<Item = &Successor> {
        self.rivals.iter().filter(|rival| {
            self.successor().is_none() && rival.turn >= self.ancestry.turn_against(rival.cluster)
        })
    }

    /// Keeps the later turn with `rival`. A full list drops the oldest rival.
    pub(crate) fn add_rival(&mut self, rival: Successor) {
        if rival.turn > self.disputed_turn(rival.cluster) {
            self.rivals.retain(|known| known.cluster != rival.cluster);
            self.rivals.drain(..(self.rivals.len() + 1).saturating_sub(RIVALS_MAX));
            self.rivals.push(rival);
        }
    }

    pub(crate) fn is_of(&self, chat: Option<ClusterId>) -> bool {
        self.cluster == chat
    }

    /// Names the chat, unless it is known already.
    pub(crate) fn learn_cluster(&mut self, id: ClusterId) {
        self.cluster.get_or_insert(id);
    }

    /// The server belongs to the chat `id` now. If it belonged to another chat, it has recovered that chat's log up to `shared`.
    pub(crate) fn belong_to(&mut self, id: ClusterId, shared: LogEnd) {
        if let Some(cluster) = self.cluster.replace(id).filter(|former| *former != id) {
            self.ancestry = self.ancestry.of_child(Ancestor { cluster, shared, seen: None });
            (self.successor, self.rivals, self.took_over_ms) = (None, Vec::new(), None);
        }
    }

    /// Records an operator's take-over from `other`.
    pub(crate) fn take_over(&mut self, other: ClusterId) {
        let successor = self.successor.as_ref().filter(|new| new.cluster == other);
        let after = successor.map_or(0, |new| new.turn).max(self.disputed_turn(other));
        self.ancestry.take_over(other, after);
    }

    /// Records when this chat has taken over, and the `addresses` of the replaced chat's servers.
    pub(crate) fn note_take_over(&mut self, now_ms: u64, addresses: &[Address]) {
        self.took_over_ms = Some(now_ms);
        self.add_predecessors(addresses, &self.predecessors.clone());
    }

    fn add_predecessors(&mut self, first: &[Address], further: &[Address]) {
        let mut seen = BTreeSet::new();
        let unique = first.iter().chain(further).filter(|address| seen.insert(*address));
        self.predecessors = unique.take(ADDRESSES_MAX).cloned().collect();
    }

    /// Where servers of the chats may return from which this chat has taken over. A rehearsal looks for nobody.
    pub(crate) fn predecessors(&self) -> &[Address] {
        if self.ancestry.replaced.is_empty() { &[] } else { &self.predecessors }
    }

    pub(crate) fn take_over_age_ms(&self, now_ms: u64) -> Option<u64> {
        Some(now_ms.saturating_sub(self.took_over_ms?))
    }

    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// Replaces the successor, and returns the former one.
    pub(crate) fn set_successor(&mut self, successor: Option<Successor>) -> Option<Successor> {
        std::mem::replace(&mut self.successor, successor)
    }

    /// Learns from a server that has proved the cluster's key, at the time `now_ms`.
    pub(crate) fn hear(&mut self, told: &Introduction, now_ms: u64) {
        let (Some(own), Some(other)) = (self.cluster, told.lineage.cluster) else { return };
        if own == other {
            return self.merge(&told.lineage);
        }
        let ancestry = &told.lineage.ancestry;
        let mut met = Successor {
            cluster: other,
            turn: ancestry.turn_against(own),
            shared: ancestry.ancestor(own).map(|ancestor| ancestor.shared.1),
            shared_term: ancestry.ancestor(own).map_or(0, |ancestor| ancestor.shared.0),
            took_over_ms: told.take_over_age_ms.map(|age_ms| now_ms.saturating_sub(age_ms)),
            addresses: told.addresses.iter().take(ADDRESSES_MAX).cloned().collect(),
            chat_url: told.chat_url.clone(),
        };
        // Equal turns mean that each chat has taken over from the other, without their meeting in between.
        let own_turn = self.ancestry.turn_against(other);
        if own_turn > 0 && own_turn == met.turn.max(told.lineage.disputed_turn(own)) {
            self.add_rival(Successor { turn: own_turn, ..met.clone() });
        }
        // Servers dial every two seconds, so the record must not change with each one that answers.
        let is_news = match self.successor() {
            Some(known) if known.cluster == other => {
                if met.turn <= known.turn {
                    (met.turn, met.took_over_ms) = (known.turn, known.took_over_ms);
                }
                if known.addresses.first().is_some_and(|first| told.addresses.contains(first)) {
                    met.addresses.clone_from(&known.addresses);
                }
                true
            }
            Some(known) => ancestry.turn_against(known.cluster) > 0,
            None => true,
        };
        if is_news && self.yields_to(&met) {
            self.successor = Some(met);
        }
    }

    /// Adds what another server of the same chat knows.
    fn merge(&mut self, other: &Self) {
        let (own, told) = (&mut self.ancestry, &other.ancestry);
        if own.ancestors.is_empty() {
            own.ancestors = told.ancestors.iter().take(CHATS_MAX).copied().collect();
            own.replaced_by_parent =
                told.replaced_by_parent.iter().take(CHATS_MAX).copied().collect();
        }
        for (id, turn) in told.replaced.iter().take(CHATS_MAX) {
            own.note_turn(*id, *turn, *id);
        }
        for rival in other.rivals.iter().take(RIVALS_MAX) {
            self.add_rival(rival.clone());
        }
        self.took_over_ms = self.took_over_ms.max(other.took_over_ms);
        self.add_predecessors(&self.predecessors.clone(), &other.predecessors);
        if self.successor().is_none()
            && let Some(new) = other.successor()
            && self.yields_to(new)
        {
            self.successor = Some(new.clone());
        }
    }
}

#[cfg(test)]
mod tests;
