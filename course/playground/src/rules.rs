//! The rules that a challenge can remove, and the violation that solves each challenge.
//!
//! The switches are in the adapters of `programs/`, so the small programs have none. `challenges/` has the texts.

use serde_json::Value;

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

    /// The moves that would break the goal's property with the rule in place too.
    pub(crate) fn forbidden(self) -> &'static [&'static str] {
        if self == Removed::Timeout { &["kill", "restart", "cut"] } else { &[] }
    }

    /// Whether the nodes, with these states, have lost what the start of the challenge has prepared.
    /// `is_pizza_committed` says what was first committed at index 2, if anything.
    pub(crate) fn is_too_late(self, states: &[Value], is_pizza_committed: Option<bool>) -> bool {
        let [n1, n2, n3] = states else { return false };
        match self {
            Removed::SavedVote => {
                let may_win = n3["term"] == 0 || n3["term"] == 1 && n3["role"] == "candidate";
                !(may_win && n2["term"] == 1 && n2["log"][0].is_null())
            }
            Removed::ConsistencyCheck => !has_pizza(n1),
            // The goal needs a commit of "Pizza" and one of its rival, and each needs a leader that has it.
            Removed::OwnTermCommit => [true, false].into_iter().any(|is_pizza| {
                let mut holders = states.iter().filter(|node| has_pizza(node) == is_pizza);
                is_pizza_committed != Some(is_pizza) && !holders.any(|node| may_lead(node, states))
            }),
            _ => false,
        }
    }
}

fn has_pizza(node: &Value) -> bool {
    node["log"][1]["text"] == "Pizza"
}

/// Whether the entry at index 2 is "Pizza", if a node shows it as committed.
pub(crate) fn is_pizza_committed(states: &[Value]) -> Option<bool> {
    states.iter().find(|node| node["commit"].as_u64() >= Some(2)).map(has_pizza)
}

/// Whether a Raft node has a log for which a majority would vote.
fn may_lead(node: &Value, states: &[Value]) -> bool {
    let rank = |node: &Value| {
        let log = node["log"].as_array().map_or(&[][..], Vec::as_slice);
        (log.last().and_then(|entry| entry["term"].as_u64()), log.len())
    };
    states.iter().filter(|voter| rank(voter) <= rank(node)).count() > NODES / 2
}
