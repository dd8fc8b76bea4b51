//! The trial of an upgrade: since when all servers have run the newest version, while the earlier rules are still in force.
//!
//! ```text
//!   term 5, version 0.10  NOOP `trial-0.10`   the trial begins
//!   term 6, version 0.10  NOOP `trial-0.10`   it goes on
//!   term 7, version 0.9                       no such NOOP, so the servers have gone back
//!   term 8, version 0.10  NOOP `trial-0.10`   another trial begins
//! ```
//!
//! The previous version must read the log, so the leader marks a trial with NOOPs. That version drops the trial from its snapshots.
//! So servers can differ in it, and no entry's effect may depend on it. Only the leader reads it, to decide when the trial is over.
//!
//! A server of this version marks no trial of [`OLDEST_SERVED`](super::OLDEST_SERVED): it only waits for the operator. So that trial outlasts
//! terms without a mark.

use serde::{Deserialize, Serialize};

use crate::domain::Index;
use crate::domain::timestamp::JUMP_MS;
use crate::protocol::content::Release;
use crate::protocol::{Change, Entry};
use crate::server::chat_state::ReplicatedStorage;

/// How long a trial lasts, in milliseconds.
const TRIAL_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// The id of the NOOP that ends a trial, because a server runs an earlier version again.
pub(crate) const CANCELLED_ID: &str = "trial-cancelled";

/// See the module.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    /// The version that is tried.
    pub(super) release: Release,
    /// In milliseconds since 1970.
    since_ms: u64,
    /// The term of the last entry, and whether that term has marked the trial.
    term: u64,
    is_marked: bool,
}

impl Trial {
    /// When the trial is over, in milliseconds since 1970.
    pub(crate) fn until_ms(self) -> u64 {
        self.since_ms.saturating_add(TRIAL_MS)
    }

    pub(crate) fn is_marked_in(self, term: u64) -> bool {
        self.term == term && self.is_marked
    }

    /// This trial after an entry of `term`.
    fn in_term(self, term: u64) -> Option<Self> {
        if term == self.term {
            return Some(self);
        }
        self.is_marked.then_some(Self { term, is_marked: false, ..self })
    }
}

impl ReplicatedStorage {
    /// The trial of the [next rules](crate::server::chat_state::Now::next_rules).
    pub(crate) fn trial(&self) -> Option<Trial> {
        self.trial.filter(|trial| trial.release == self.now.next_rules().since())
    }

    /// The last index of the term that has last marked the trial.
    pub(crate) fn trial_marked_until(&self) -> Option<Index> {
        self.terms.end_of(self.trial()?.term)
    }

    /// Follows `entry`, after the log time and its jumps have done so.
    pub(in crate::server::chat_state) fn follow_trial(&mut self, entry: &Entry) {
        let noop_id = matches!(entry.change(), Change::Noop(_)).then_some(&*entry.message_id);
        let is_about_trial = noop_id.is_some_and(|id| id.starts_with("trial-"));
        if !is_about_trial && (self.trial.is_none() || !self.now.is_served()) {
            return;
        }
        let term = entry.term.as_ref().map_or(0, |term| term.counter);
        // While a jump of the clock is in doubt, the latest possible time counts. So no wrong clock shortens a trial.
        let latest_ms = self.jumps.latest_ms(self.now.ms).saturating_sub(JUMP_MS);
        let known = self.trial().and_then(|trial| trial.in_term(term));
        let since_ms = known.map_or(latest_ms, |trial| trial.since_ms.min(latest_ms));
        let next = self.now.next_rules();
        self.trial = match noop_id {
            Some(CANCELLED_ID) => None,
            Some(id) if id == next.trial_id() && !self.now.has_rules(next) => {
                Some(Trial { release: next.since(), since_ms, term, is_marked: true })
            }
            _ => known.map(|trial| Trial { since_ms, ..trial }),
        };
    }
}
