//! The follower's half of replication (5.3; Figure 2, the receiver's half of `AppendEntries`).
//!
//! ```text
//!   leader  … 4 4 5 5 6        request: after index 7, of term 5, comes [6]
//!   n2      … 4 4 5            too short: rejected, my log ends at 6
//!   n3      … 4 4 4 4          index 7 is of term 4: rejected, that term begins at 5
//!   n4      … 4 4 5 5 ⟵ 6     agreed: appended, acknowledged when it is synced
//! ```

use std::cmp::Ordering;

use super::{RaftNode, Role, Step};
use crate::domain::{Incarnation, Index, NodeId, Term};
use crate::protocol::content::raft::AppendEntries;
use crate::protocol::{Entry, PeerMessage, Refusal};
use crate::server::planted;

/// The index of an entry, the number of its term, and the leader of that term if it is known.
type EntryId<'a> = (Index, u64, Option<&'a Incarnation>);

/// The id of the entry at `seq`, which is of `term`.
pub(super) fn id_of(seq: Index, term: Option<&Term>) -> EntryId<'_> {
    (seq, term.map_or(0, |term| term.counter), term.map(|term| &term.leader))
}

impl RaftNode {
    pub(super) fn handle_append_entries(
        &mut self,
        from: &NodeId,
        content: AppendEntries,
        step: &Step,
    ) -> Result<(), Refusal> {
        let AppendEntries::Request {
            term,
            leader,
            prev_log_index,
            prev_log_term,
            prev_log_leader,
            entries,
            leader_commit,
            round,
            holders,
            leader_synced,
        } = content
        else {
            self.handle_append_answer(from, content, step);
            return Ok(());
        };
        check_entries(prev_log_index, term, &entries)?;
        let prev_leader = prev_log_leader.as_ref().or((prev_log_term == term).then_some(&leader));
        let other = self.diverges_at((prev_log_index, prev_log_term, prev_leader), &entries);
        // The uncommitted entries of an earlier leader may have been replaced since.
        let other = other.filter(|seq| term >= self.current_term || *seq <= leader_commit);
        if self.is_contradicted(from, other, (holders, leader_commit, round)) {
            return Ok(());
        }
        if !self.hear_leader(from, term, &leader, step) {
            self.reject(from, prev_log_index, None);
            return Ok(());
        }
        let is_new_round = round > self.following.round;
        self.following.round = self.following.round.max(round);
        if !self.matches(prev_log_index, prev_log_term) {
            self.reject(from, prev_log_index, self.term_number(prev_log_index));
            return Ok(());
        }
        let known = self.log.term_at(prev_log_index).flatten();
        if known
            .zip(prev_leader)
            .is_some_and(|(known, it)| known.counter == prev_log_term && known.leader != *it)
        {
            // Two leaders have used the number of this term. The leader steps back entry by entry.
            self.reject(from, prev_log_index, None);
            return Ok(());
        }
        // A new round is answered at once. An answer to entries waits until they are synced.
        self.following.answer_due |= entries.is_empty() || is_new_round;
        if planted::cut_without_conflict() && self.log.last() > prev_log_index {
            self.log.cut_after(prev_log_index);
            self.journal.records.cut_after(prev_log_index);
            self.configurations.cut_after(prev_log_index);
        }
        let end = prev_log_index + entries.len() as Index;
        entries.into_iter().for_each(|entry| self.insert(entry, step));
        let matched = self.following.matched.max(end);
        // "Index of last new entry": the entries after it in this log may be another leader's.
        self.commit_index = self.commit_index.max(leader_commit.min(matched));
        (self.following.matched, self.following.leader_synced) =
            (matched, leader_synced.min(matched));
        Ok(())
    }

    /// Whether `from` leads in the current term, according to its request. If so, this server follows it and restarts
    /// its election timer.
    pub(super) fn hear_leader(
        &mut self,
        from: &NodeId,
        term: u64,
        leader: &Incarnation,
        step: &Step,
    ) -> bool {
        if !self.is_current(term, step) || self.is_leader() {
            return false;
        }
        // 5.2: a candidate that hears of the term's leader follows it.
        self.role = Role::Follower;
        if self.leader.id() != Some(from) {
            self.leader.set(from, term, leader);
            self.reads.ask_again();
        }
        self.leader.hear(step.now);
        self.bully.led();
        self.reset_election_timer(step.now);
        true
    }

    /// Whether this log has the leader's entry at `seq`. Entries that were discarded are committed, so the leader has
    /// them.
    fn matches(&self, seq: Index, term: u64) -> bool {
        let has = seq <= self.commit_index || self.term_number(seq) == Some(term);
        // The fault leaves no gap in the log, which would be too easy to detect.
        has || (planted::appends_without_match() && seq <= self.log.last())
    }

    /// The first index, among `prev` and those of `entries`, at which another entry is committed here. This only
    /// happens if a disk was restored from a copy while the other servers went on from an older one.
    pub(super) fn diverges_at(&self, prev: EntryId, entries: &[Entry]) -> Option<Index> {
        let ids = entries.iter().map(|entry| id_of(entry.seq.unwrap_or(0), entry.term.as_ref()));
        let committed = [prev].into_iter().chain(ids);
        let is_other = |(seq, number, leader): &EntryId| {
            let base = self.log.base();
            let known = self.log.term_at(base.max(*seq)).flatten();
            match number.cmp(&known.map_or(0, |known| known.counter)) {
                Ordering::Greater => true,
                // Discarded entries are of the base's term or an earlier one.
                Ordering::Less => *seq >= base,
                Ordering::Equal => {
                    known.zip(*leader).is_some_and(|(known, it)| known.leader != *it)
                }
            }
        };
        let mut committed = committed.take_while(|(seq, ..)| *seq <= self.commit_index);
        committed.find(is_other).map(|(seq, ..)| seq)
    }

    fn reject(&mut self, to: &NodeId, prev_log_index: Index, term: Option<u64>) {
        let first_of = |term: u64| {
            let places = (self.commit_index + 1..=prev_log_index).rev();
            places.take_while(|seq| self.term_number(*seq) == Some(term)).last()
        };
        let content = AppendEntries::Rejected {
            term: self.current_term,
            prev_log_index,
            conflict_term: term,
            conflict_index: term.and_then(first_of).unwrap_or(self.log.last() + 1),
            round: self.following.round,
            disk: self.disk.clone(),
        };
        self.send_when_durable(to, PeerMessage::AppendEntries(content));
    }

    /// Tells the leader up to which index this log matches its own and is on disk, in one answer for all requests since
    /// the last.
    pub(super) fn answer_leader(&mut self, step: &Step) {
        let Some(leader) = self.leader.id().cloned() else { return };
        let durable = if planted::append_ack_before_sync() {
            self.log.last()
        } else {
            self.journal.durable()
        };
        let match_index = self.following.matched.min(durable);
        let news = match_index > self.following.answered || self.following.answer_due;
        if !news || !self.journal.vote_is_durable() {
            return;
        }
        self.following.answered = match_index;
        self.following.answer_due = false;
        let content = AppendEntries::Accepted {
            term: self.current_term,
            match_index,
            round: self.following.round,
            disk: self.disk.clone(),
        };
        step.cm.send_to_node(&leader, &self.message(PeerMessage::AppendEntries(content)));
    }
}

/// Checks that `entries` can follow `prev` in the log of a leader in `term`.
fn check_entries(prev: Index, term: u64, entries: &[Entry]) -> Result<(), Refusal> {
    for (seq, entry) in (prev + 1..).zip(entries) {
        let of_term = entry.term.as_ref().map_or(0, |term| term.counter);
        if entry.seq != Some(seq) || of_term > term {
            let reason = format!(
                "place {seq} of a leader's log in term {term} cannot hold an entry of place {:?} and term {of_term}",
                entry.seq
            );
            return Err(Refusal::invalid(reason));
        }
    }
    Ok(())
}
