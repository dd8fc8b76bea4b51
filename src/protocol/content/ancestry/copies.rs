//! The one order of all copies of a chat: its data folders and its backups.
//!
//! A copy is later than another only if it contains that copy, which the [terms](super::terms) of the two logs prove. Equal ids and higher
//! numbers prove nothing, because a disk can be rolled back. Only two decisions let a copy replace one that it does not contain: an
//! operator's take-over, and the backup that a running chat writes beside abandoned ones.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::terms::TermEnds;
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
    /// The timestamp of its last entry, in milliseconds since 1970.
    pub(crate) log_ms: Option<u64>,
    #[serde(skip_serializing_if = "TermEnds::is_empty")]
    pub(crate) terms: TermEnds,
    #[serde(skip_serializing_if = "Ancestry::is_empty")]
    pub(crate) ancestry: Ancestry,
    /// For a backup: the names of the chat's backups that were in its location when it was written.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) follows: BTreeSet<String>,
    /// The backups in `follows` that its log does not continue, each with the time at which the chat noticed that.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) abandons: BTreeMap<String, u64>,
    /// Its name, if it is compared with other backups in its location.
    #[serde(skip)]
    pub(crate) name: String,
    /// Its date, in milliseconds since 1970. It matters only for copies of versions before 0.9.
    #[serde(skip)]
    pub(crate) date_ms: u64,
    /// Whether an operator has had this copy at hand, and has let another chat take over.
    #[serde(skip)]
    pub(crate) is_given_up: bool,
}

impl CopyRank {
    /// `None` if the copies have diverged: each may have changes that the other lacks, or neither chat has taken over from the other.
    pub(crate) fn compare(&self, other: &Self) -> Option<Ordering> {
        if self.cluster == other.cluster {
            return self.compare_within_chat(other);
        }
        let [own, others] = [(self, other), (other, self)]
            .map(|(one, against)| one.ancestry.turn_against(against.cluster));
        let order = own.cmp(&others);
        let (new, old) = if order.is_gt() { (self, other) } else { (other, self) };
        (order.is_ne() && (old.is_given_up || new.descends_from(old))).then_some(order)
    }

    fn compare_within_chat(&self, other: &Self) -> Option<Ordering> {
        let written = self.follows.contains(&other.name).cmp(&other.follows.contains(&self.name));
        if written.is_ne() {
            return Some(written);
        }
        match (self.has_changes_of(other), other.has_changes_of(self)) {
            (Some(true), Some(true)) => Some(self.end.cmp(&other.end)),
            (Some(true), _) => Some(Ordering::Greater),
            (_, Some(true)) => Some(Ordering::Less),
            (None, None) if self.end == other.end => Some(Ordering::Equal),
            (None, _) if self.seems_later_than(other) => Some(Ordering::Greater),
            (_, None) if other.seems_later_than(self) => Some(Ordering::Less),
            _ => None,
        }
    }

    /// For copies whose logs prove nothing. A rollback leaves the higher numbers with the earlier date, so all of them must agree.
    fn seems_later_than(&self, other: &Self) -> bool {
        self.end.0 >= other.end.0 && self.end.1 > other.end.1 && self.date_ms >= other.date_ms
    }

    fn has_changes_of(&self, other: &Self) -> Option<bool> {
        self.has_entry_of(other, other.last_change)
    }

    /// Whether this log has an `entry` of the log of `other`. `None` if that is not known.
    pub(crate) fn has_entry_of(&self, other: &Self, entry: LogEnd) -> Option<bool> {
        match entry {
            (_, 0) => Some(true),
            (counter, index) if counter > self.end.0 || index > self.end.1 => Some(false),
            (0, _) => None,
            _ => self.terms.has_entry_of(&other.terms, entry),
        }
    }

    /// Whether this copy descends from the chat of `old`, and has all changes of `old`.
    fn descends_from(&self, old: &Self) -> bool {
        let Some(ancestor) = self.ancestry.ancestor(old.cluster) else { return false };
        let (counter, index) = old.last_change;
        let is_shared = counter <= ancestor.shared.0 && index <= ancestor.shared.1;
        self.has_changes_of(old).unwrap_or(is_shared)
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
