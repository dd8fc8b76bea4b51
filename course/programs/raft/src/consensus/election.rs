//! The election (sections 5.2 and 5.4.1 of the paper).
//!
//! A server votes once in a term, so a term has at most one leader. It votes only for a log that is
//! at least as up to date as its own, so that leader has every committed entry.

use std::collections::BTreeSet;

use super::{Progress, Raft, Record, Role};
use crate::message::Body;

impl Raft {
    pub(super) fn campaign(&mut self) {
        let Some(term) = self.durable.term().checked_add(1) else { return };
        let id = self.settings.id.clone();
        self.durable.save(Record::Term { term, voted_for: Some(id.clone()) });
        self.role = Role::Candidate { votes: BTreeSet::new() };
        self.restart_election_timer();
        self.heartbeat_due = self.now;
        self.count_vote(&id);
    }

    pub(super) fn request_votes(&mut self) {
        let request = Body::RequestVote {
            term: self.durable.term(),
            last_log_index: self.durable.last_index(),
            last_log_term: self.durable.last_term(),
        };
        for peer in self.settings.peers.clone() {
            self.send(&peer, request.clone());
        }
    }

    /// `their_log` is the term and the index of the candidate's last entry.
    pub(super) fn handle_request_vote(&mut self, candidate: &str, their_log: (u64, usize)) {
        let is_free = self.durable.voted_for().is_none_or(|id| id == candidate);
        // Tuples compare from the left: the length counts only if the terms are equal.
        let is_up_to_date = their_log >= (self.durable.last_term(), self.durable.last_index());
        let (term, granted) = (self.durable.term(), is_free && is_up_to_date);
        if granted {
            self.durable.save(Record::Term { term, voted_for: Some(candidate.into()) });
            self.restart_election_timer();
        }
        self.send(candidate, Body::Vote { term, granted });
    }

    pub(super) fn count_vote(&mut self, voter: &str) {
        let Role::Candidate { votes } = &mut self.role else { return };
        votes.insert(voter.into());
        if votes.len() >= self.majority() {
            let progress = Progress { next_index: self.durable.last_index() + 1, match_index: 0 };
            let followers = self.settings.peers.iter().map(|id| (id.clone(), progress)).collect();
            self.role = Role::Leader { followers };
            // Earlier entries commit only with one of this term, and no client may be writing.
            self.propose(None);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::consensus::tests::{cluster, elect, round_trip, time_out};

    #[test]
    fn of_two_candidates_in_one_term_only_one_wins() {
        let mut servers = cluster(3);
        for id in [0, 2] {
            time_out(&mut servers[id]);
            round_trip(&mut servers, id, &[1]);
        }
        assert!(servers[0].is_leader() && !servers[2].is_leader());
    }

    #[test]
    fn a_server_that_lacks_a_committed_entry_cannot_win() {
        let mut servers = cluster(3);
        elect(&mut servers, 0, &[1, 2]);
        round_trip(&mut servers, 0, &[1]);
        time_out(&mut servers[2]);
        round_trip(&mut servers, 2, &[0, 1]);
        assert_eq!((servers[0].commit_index, servers[2].is_leader()), (1, false));
    }
}
