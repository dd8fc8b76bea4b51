//! Replication and commitment (sections 5.3 and 5.4.2 of the paper).
//!
//! A follower takes entries only if it has the one before them. So by induction, two logs that have
//! the same term at one index are equal up to that index.

use super::{Raft, Record, Role};
use crate::message::{AppendEntries, Body, Entry, Post};

/// What the leader knows about one follower.
#[derive(Clone, Copy)]
pub(super) struct Progress {
    /// A guess: the first entry that it lacks.
    pub(super) next_index: usize,
    /// A fact: it has synced the leader's log up to here.
    pub(super) match_index: usize,
}

impl Raft {
    /// At the leader: appends an entry. A later leader may replace it until it is committed.
    pub(crate) fn propose(&mut self, post: Option<Post>) {
        assert!(self.is_leader());
        let entry = Entry { term: self.durable.term(), post };
        self.durable.save(Record::Entry { index: self.durable.last_index() + 1, entry });
        self.replicate();
        self.advance_commit_index(); // A single server is its own majority.
    }

    pub(super) fn replicate(&mut self) {
        for peer in self.settings.peers.clone() {
            self.send_entries(&peer);
        }
    }

    fn send_entries(&mut self, to: &str) {
        let Role::Leader { followers } = &self.role else { return };
        let previous = followers[to].next_index - 1;
        let Some(prev_log_term) = self.durable.term_at(previous) else {
            return self.send_snapshot(to);
        };
        let entries = self.durable.entries_after(previous).take(self.settings.batch);
        let request = AppendEntries {
            term: self.durable.term(),
            prev_log_index: previous,
            prev_log_term,
            entries: entries.cloned().collect(),
            leader_commit: self.commit_index,
        };
        self.send(to, Body::AppendEntries(request));
    }

    pub(super) fn handle_append_entries(&mut self, leader: &str, request: AppendEntries) {
        self.role = Role::Follower { leader: Some(leader.into()) };
        self.restart_election_timer();
        let (success, index) = match self.durable.term_at(request.prev_log_index) {
            Some(term) if term == request.prev_log_term => (true, self.append(request)),
            None if self.is_compacted(request.prev_log_index) => (true, self.append(request)),
            // The logs differ somewhere, but certainly not in what is committed.
            Some(_) => (false, self.commit_index),
            None => (false, self.durable.last_index()),
        };
        self.send(leader, Body::Appended { term: self.durable.term(), success, index });
    }

    /// Returns the index up to which this log is now known to equal the leader's.
    fn append(&mut self, request: AppendEntries) -> usize {
        let mut index = request.prev_log_index;
        for entry in request.entries {
            index += 1;
            // Only a conflict shortens the log. A late message must not undo a newer one.
            if !self.is_compacted(index) && self.durable.term_at(index) != Some(entry.term) {
                self.durable.save(Record::Entry { index, entry });
            }
        }
        self.commit_index = self.commit_index.max(request.leader_commit.min(index));
        index
    }

    /// Answers may be late or repeated. Only one that brings news causes another message.
    pub(super) fn handle_appended(&mut self, from: &str, success: bool, index: usize) {
        let Role::Leader { followers } = &mut self.role else { return };
        let last_index = self.durable.last_index();
        let Some(progress) = followers.get_mut(from).filter(|_| index <= last_index) else {
            return;
        };
        if success && index > progress.match_index {
            *progress = Progress { next_index: index + 1, match_index: index };
            self.advance_commit_index();
        } else if !success && (progress.match_index..progress.next_index - 1).contains(&index) {
            progress.next_index = index + 1;
        } else {
            return;
        }
        if index < last_index {
            self.send_entries(from);
        }
    }

    fn advance_commit_index(&mut self) {
        let Role::Leader { followers } = &self.role else { return };
        let mut indexes: Vec<_> = followers.values().map(|progress| progress.match_index).collect();
        // The leader may count itself: nobody hears of this step before its records are synced.
        indexes.push(self.durable.last_index());
        indexes.sort_unstable();
        let on_majority = indexes[indexes.len() - self.majority()];
        // Figure 8: an entry of an earlier term can still be replaced, even on a majority.
        if self.durable.term_at(on_majority) == Some(self.durable.term()) {
            self.commit_index = on_majority;
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::consensus::tests::{cluster, elect, round_trip};

    #[test]
    fn a_follower_that_lags_catches_up_and_ignores_a_late_message() {
        let mut servers = cluster(3);
        elect(&mut servers, 0, &[1]);
        let (_, first) = servers[0].outbox[0].clone();
        (0..3).for_each(|_| servers[0].propose(None));
        assert_eq!(servers[0].commit_index, 0);
        (0..4).for_each(|_| round_trip(&mut servers, 0, &[2]));
        servers[2].receive("0", first);
        assert_eq!((servers[0].commit_index, servers[2].durable.last_index()), (4, 4));
    }

    #[test]
    fn figure_8_an_old_entry_on_a_majority_is_not_yet_committed() {
        let mut servers = cluster(5);
        // (a) Server 0 leads term 1. Its entry reaches only server 1.
        elect(&mut servers, 0, &[1, 2]);
        round_trip(&mut servers, 0, &[1]);
        // (b) Server 4 leads term 2. Its entry, at the same index, reaches nobody.
        elect(&mut servers, 4, &[2, 3]);
        // (c) Server 0 leads term 3, and brings the old entry to a majority.
        elect(&mut servers, 0, &[1, 2]);
        (0..2).for_each(|_| round_trip(&mut servers, 0, &[1, 2]));
        assert!(servers[..3].iter().all(|server| server.durable.term_at(1) == Some(1)));
        let committed = servers[0].commit_index;
        // (d) Server 4 can still win, because its last entry has a higher term than that one.
        elect(&mut servers, 4, &[2, 3]);
        (0..3).for_each(|_| round_trip(&mut servers, 4, &[1, 2, 3]));
        assert!(servers[1..].iter().all(|server| server.durable.term_at(1) == Some(2)));
        assert_eq!(committed, 0, "a committed entry has been replaced");
    }
}
