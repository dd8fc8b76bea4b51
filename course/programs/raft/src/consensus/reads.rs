//! Reads without the log (section 8 of the paper).
//!
//! A leader that is cut off does not know that it has been replaced. So for each read it starts a
//! round of probes. If a majority is still in its term, no later leader existed when the read began.

use std::collections::BTreeMap;

use super::Raft;
use crate::message::Body;

/// The numbers rise across terms, so no answer of an earlier term can reach a new round's number.
#[derive(Default)]
pub(super) struct Rounds {
    latest: u64,
    /// The highest round that each peer has answered.
    answered: BTreeMap<String, u64>,
}

impl Raft {
    /// At the leader: returns the round for which a new read must wait.
    pub(crate) fn start_round(&mut self) -> u64 {
        self.rounds.latest += 1;
        self.send_probes();
        self.rounds.latest
    }

    /// Whether the committed entries include all that any leader had committed when `round` began.
    pub(crate) fn may_read(&self, round: u64) -> bool {
        // Until its no-op is committed, a new leader's commit index may lag behind the last leader's.
        let is_current = self.durable.term_at(self.commit_index) == Some(self.durable.term());
        self.is_leader() && is_current && self.is_answered(round)
    }

    pub(super) fn send_probes(&mut self) {
        let (term, round) = (self.durable.term(), self.rounds.latest);
        if self.is_leader() && round > 0 && !self.is_answered(round) {
            for peer in self.settings.peers.clone() {
                self.send(&peer, Body::Probe { term, round });
            }
        }
    }

    pub(super) fn handle_probed(&mut self, from: &str, round: u64) {
        if round <= self.rounds.latest {
            let answered = self.rounds.answered.entry(from.into()).or_default();
            *answered = round.max(*answered);
        }
    }

    fn is_answered(&self, round: u64) -> bool {
        let peers = self.rounds.answered.values().filter(|answered| **answered >= round).count();
        peers + 1 >= self.majority()
    }
}

#[cfg(test)]
mod tests {
    use crate::consensus::tests::{cluster, elect, round_trip};

    #[test]
    fn a_read_needs_the_no_op_and_a_round_that_began_after_it() {
        let mut servers = cluster(3);
        elect(&mut servers, 0, &[1]);
        let no_op = std::mem::take(&mut servers[0].outbox);
        let first = servers[0].start_round();
        round_trip(&mut servers, 0, &[1]);
        assert!(!servers[0].may_read(first));
        servers[0].outbox = no_op;
        round_trip(&mut servers, 0, &[1]);
        assert!(servers[0].may_read(first));

        elect(&mut servers, 1, &[2]);
        let second = servers[0].start_round();
        assert!(servers[0].is_leader() && !servers[0].may_read(second));
        round_trip(&mut servers, 0, &[1, 2]);
        assert!(!servers[0].is_leader());
    }
}
