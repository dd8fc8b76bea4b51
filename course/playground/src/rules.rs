//! The rules that a challenge can remove, and the violation that solves each challenge.
//!
//! The switches are in the adapters of `programs/`, so the small programs have none. `challenges/` has the texts.

use crate::Result;
use crate::checks::safety::reads::LATEST;
use crate::checks::safety::{ELECTION_SAFETY, LEADER_COMPLETENESS, STATE_MACHINE_SAFETY};
use crate::world::monitor::{CAUSAL_ORDER, ONE_LEADER, TOTAL_ORDER};

/// Three nodes need fewer moves than the five of the stories.
pub(crate) const NODES: usize = 3;

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Removed {
    HoldBack,
    Timeout,
    Majority,
    SavedVote,
    LogComparison,
    ConsistencyCheck,
    OwnTermCommit,
    ReadConfirmation,
}

impl Removed {
    pub(crate) fn of_challenge(name: &str) -> Result<Removed> {
        Ok(match name {
            "hold-back" => Removed::HoldBack,
            "short-timeout" => Removed::Timeout,
            "no-majority" => Removed::Majority,
            "unsaved-vote" => Removed::SavedVote,
            "any-log" => Removed::LogComparison,
            "no-consistency-check" => Removed::ConsistencyCheck,
            "old-terms" => Removed::OwnTermCommit,
            "unconfirmed-read" => Removed::ReadConfirmation,
            _ => return Err(format!("There is no challenge `{name}`.")),
        })
    }

    /// The property that the learner must violate.
    pub(crate) fn goal(self) -> &'static str {
        match self {
            Removed::HoldBack => CAUSAL_ORDER,
            Removed::Timeout => ONE_LEADER,
            Removed::Majority => TOTAL_ORDER,
            Removed::SavedVote => ELECTION_SAFETY.2,
            Removed::LogComparison => LEADER_COMPLETENESS.2,
            Removed::ConsistencyCheck | Removed::OwnTermCommit => STATE_MACHINE_SAFETY.2,
            Removed::ReadConfirmation => LATEST.2,
        }
    }

    /// Refuses a move that would break the goal's property with the rule in place too.
    pub(crate) fn allows(self, verb: &str) -> Result<()> {
        if self == Removed::Timeout && ["kill", "restart", "cut"].contains(&verb) {
            return Err(
                "In this challenge all servers run, and all links work. Click a heartbeat.".into(),
            );
        }
        Ok(())
    }
}
