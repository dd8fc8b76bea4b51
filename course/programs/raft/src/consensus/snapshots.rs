//! Log compaction (section 7 of the paper).
//!
//! A snapshot replaces committed entries. A follower that lacks one of those gets the snapshot.

use super::{Raft, Record, Role};
use crate::message::{Body, Snapshot};

impl Snapshot {
    /// Whether its numbers leave room to count on. The network and the disk can hold any number.
    pub(super) fn is_plausible(&self) -> bool {
        self.forgotten <= self.last_index && self.last_index < usize::MAX / 2
    }
}

impl Raft {
    /// Replaces the entries that `snapshot` covers. Later entries stay if they continue it.
    pub(crate) fn compact(&mut self, snapshot: Snapshot) {
        let durable = &mut self.durable;
        let log = if durable.term_at(snapshot.last_index) == Some(snapshot.last_term) {
            durable.entries_after(snapshot.last_index).cloned().collect()
        } else {
            Vec::new()
        };
        let (term, voted_for) = (durable.term(), durable.voted_for().map(String::from));
        durable.save(Record::Snapshot { term, voted_for, snapshot, log });
    }

    /// Such an entry is committed, so it equals the leader's without a comparison.
    pub(super) fn is_compacted(&self, index: usize) -> bool {
        index <= self.durable.snapshot().last_index
    }

    pub(super) fn send_snapshot(&mut self, to: &str) {
        let (term, snapshot) = (self.durable.term(), self.durable.snapshot().clone());
        self.send(to, Body::InstallSnapshot { term, snapshot });
    }

    pub(super) fn handle_install_snapshot(&mut self, leader: &str, snapshot: Snapshot) {
        if !snapshot.is_plausible() {
            return;
        }
        self.role = Role::Follower { leader: Some(leader.into()) };
        self.restart_election_timer();
        let index = snapshot.last_index;
        // A late or repeated snapshot must not take the chat back.
        if index > self.commit_index {
            self.compact(snapshot);
            self.commit_index = index;
        }
        self.send(leader, Body::Appended { term: self.durable.term(), success: true, index });
    }
}

#[cfg(test)]
mod tests {
    use crate::consensus::tests::{cluster, elect, round_trip};
    use crate::message::Snapshot;

    #[test]
    fn a_follower_that_lags_gets_the_snapshot_and_then_the_entries_after_it() {
        let mut servers = cluster(3);
        elect(&mut servers, 0, &[1]);
        let (_, first) = servers[0].outbox[0].clone();
        (0..2).for_each(|_| servers[0].propose(None));
        (0..3).for_each(|_| round_trip(&mut servers, 0, &[1]));
        servers[0].compact(Snapshot { last_index: 2, last_term: 1, ..Snapshot::default() });
        servers[0].replicate();
        (0..2).for_each(|_| round_trip(&mut servers, 0, &[2]));
        servers[2].receive("0", first);
        let durable = &servers[2].durable;
        assert_eq!((durable.snapshot().last_index, durable.last_index()), (2, 3));
    }
}
