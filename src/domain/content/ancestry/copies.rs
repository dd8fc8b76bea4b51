//! The one order of all copies of a chat: its data folders and its backups.
//!
//! Copies are ordered by recovery, and then by the term and the index of their last entry. No date and no name counts.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use super::{Ancestry, LogEnd};
use crate::domain::ClusterId;

/// Where a copy stands in the history of its chat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CopyRank {
    pub(crate) cluster: ClusterId,
    /// How many recoveries and restores lie between the first chat and this one.
    pub(crate) recoveries: u64,
    pub(crate) end: LogEnd,
    /// The last entry that servers do not append by themselves, as they do after an election.
    pub(crate) last_change: LogEnd,
    /// The log time at its end, in milliseconds since 1970. Only `--until` reads it.
    pub(crate) log_ms: Option<u64>,
    #[serde(skip_serializing_if = "Ancestry::is_empty")]
    pub(crate) ancestry: Ancestry,
    /// Whether an operator has had this copy at hand, and has let another chat take over.
    #[serde(skip)]
    pub(crate) is_given_up: bool,
}

impl CopyRank {
    /// `None` if the copies have diverged: each may have changes that the other lacks, or neither chat has taken over from the other.
    pub(crate) fn compare(&self, other: &Self) -> Option<Ordering> {
        if self.cluster == other.cluster {
            // The log with the later end has every committed entry of the other (Raft, section 5.4.1).
            return Some(self.end.cmp(&other.end));
        }
        let [own, others] = [(self, other), (other, self)]
            .map(|(one, against)| one.ancestry.turn_against(against.cluster));
        let order = own.cmp(&others);
        let (new, old) = if order.is_gt() { (self, other) } else { (other, self) };
        (order.is_ne() && (old.is_given_up || new.contains(old))).then_some(order)
    }

    /// Whether this copy descends from `old`, and has all its changes.
    fn contains(&self, old: &Self) -> bool {
        let (term, index) = old.last_change;
        let shared = self.ancestry.ancestor(old.cluster).map(|ancestor| ancestor.shared);
        shared.is_some_and(|shared| term <= shared.0 && index <= shared.1)
    }
}

/// The positions of the `copies` than which no copy is later. Of equal copies, it has the first. Several positions mean a divergence.
pub(crate) fn latest(copies: &[&CopyRank]) -> Vec<usize> {
    let loses = |own: usize, other: usize| match copies[own].compare(copies[other]) {
        Some(Ordering::Less) => true,
        Some(Ordering::Equal) => other < own,
        Some(Ordering::Greater) | None => false,
    };
    let all = 0..copies.len();
    let unbeaten: Vec<usize> =
        all.clone().filter(|own| !all.clone().any(|other| loses(*own, other))).collect();
    // Three chats can have taken over from each other in a circle.
    if unbeaten.is_empty() { all.collect() } else { unbeaten }
}
