//! Votes: who may lead (5.2, 5.4.1; thesis 9.6, 6.2).
//!
//! ```text
//!   n1 ── pre-vote, term 5? ──▶ n2, n3      no server's term changes
//!   n1 ◀── I would ──────────── n2          a majority with n1's own: now the real election
//!   n1 ── vote, term 5 ───────▶ n2, n3      n1 has its vote for itself on disk
//!   n1 ◀── granted ──────────── n2          n2 has it on disk: a majority, n1 leads in term 5
//! ```

use std::collections::BTreeMap;
use std::time::Instant;

use super::leader::LeaderState;
use super::{RaftNode, Role, Step};
use crate::domain::{Index, NodeId};
use crate::protocol::content::raft::RequestVote;
use crate::protocol::{Message, PeerMessage, RecordType};
use crate::server::planted;

/// The answers to a candidate: whether each server votes for it.
pub(super) type Votes = BTreeMap<NodeId, bool>;

impl RaftNode {
    /// Journals `current_term` and `voted_for`. Messages of this term wait until that record is synced.
    pub(super) fn write_vote(&mut self, step: &Step) {
        self.journal.wrote_vote(step.log.append(&self.vote_record()));
    }

    /// The journal record of the current term and vote.
    pub(super) fn vote_record(&self) -> Message {
        let content =
            RequestVote::Voted { term: self.current_term, voted_for: self.voted_for.clone() };
        self.record(RecordType::RequestVote, &content)
    }

    /// Randomised, so that two servers rarely campaign at once and split the votes (5.2). The Bully policy needs no
    /// random part.
    pub(super) fn reset_election_timer(&mut self, now: Instant) {
        self.timer.restart(!self.is_bully(), now);
    }

    /// Sets the time of the next campaign, in case the one that begins now elects no leader. It comes soon, because the
    /// leader is gone: split votes, or a voter that had not noticed, should not cost a whole timeout. The waits grow,
    /// for slow networks and disks.
    fn expect_answers(&mut self, now: Instant) {
        if self.is_bully() {
            self.timer.set(Some(now + self.patience()));
        } else {
            self.timer.retry(now);
        }
    }

    /// This server would vote for `from`, so it does not campaign at the same moment. If two servers ask each other,
    /// the higher id continues.
    fn give_way(&mut self, from: &NodeId, now: Instant) {
        let is_greater = self.is_bully() || *from > self.id;
        if matches!(self.role, Role::PreCandidate(_)) && is_greater {
            self.role = Role::Follower;
        }
        let until = now + self.timer.soon();
        self.timer.set(self.timer.deadline().map(|deadline| deadline.max(until)));
    }

    /// This server slept, so the silence of the others proves nothing.
    pub(super) fn restart_timers(&mut self, now: Instant) {
        self.reset_election_timer(now);
        if let Role::Leader(leading) = &mut self.role {
            for other in leading.progress.values_mut() {
                (other.heard, other.caught_up_since) = (now, None);
            }
        }
    }

    /// Whether this server is a voter: its id and its disk are in the latest configuration.
    pub(super) fn is_own_voter(&self) -> bool {
        self.configuration().voters.get(&self.id) == Some(&self.disk)
    }

    /// Whether this server alone is the majority.
    pub(super) fn is_only_voter(&self) -> bool {
        self.is_own_voter() && self.configuration().voters.len() == 1
    }

    /// Whether this server may campaign. A server whose removal is not committed still may, because it may be the only
    /// one that has that entry (thesis 4.2.2, Figure 4.6). It does not count its own vote then.
    pub(super) fn may_campaign(&self) -> bool {
        let open = if self.membership_is_settled() { 1 } else { 2 };
        let mut possible = self.configurations.latest_first().take(open);
        possible.any(|configuration| configuration.voters.get(&self.id) == Some(&self.disk))
    }

    pub(super) fn check_election_timeout(&mut self, step: &Step) {
        match self.timer.deadline() {
            // No other server can lead, so there is nothing to wait for. If one does, this data folder may be an old copy.
            _ if self.is_only_voter()
                && self.leader.id().is_none()
                && matches!(self.role, Role::Follower) =>
            {
                self.campaign(step);
            }
            None => self.reset_election_timer(step.now),
            Some(deadline) if step.now >= deadline && self.is_bully() => self.end_bully_wait(step),
            Some(deadline) if step.now >= deadline => self.campaign(step),
            Some(_) => {}
        }
    }

    /// Begins an election by asking whether this server could win it (thesis 9.6). A server that is no voter only
    /// restarts its timer.
    pub fn campaign(&mut self, step: &Step) {
        self.expect_answers(step.now);
        if self.is_leader() {
            return;
        }
        self.role = Role::Follower;
        if let Some(leader) = self.leader.forget() {
            self.bully.timed_out(leader);
        }
        if self.may_campaign() {
            self.role = Role::PreCandidate(Votes::default());
            self.request_votes(false);
            self.count_vote(&self.id.clone(), true, step);
        }
    }

    /// Campaigns in a new term (5.2). `transfer` says that the leader asked for it.
    pub(super) fn start_election(&mut self, transfer: bool, step: &Step) {
        self.adopt_term(self.current_term + 1, step);
        self.voted_for = Some(self.id.clone());
        self.write_vote(step);
        if transfer {
            // Nobody else campaigns, so a slow disk may take its time.
            self.reset_election_timer(step.now);
        } else if self.is_bully() || !self.timer.has_short_waits() {
            self.expect_answers(step.now);
        }
        self.role = Role::Candidate(Votes::default());
        self.request_votes(transfer);
    }

    /// The candidate's vote for itself must be on disk before it asks for others: after a crash it might vote for
    /// another server.
    fn request_votes(&mut self, transfer: bool) {
        let voters = self.configuration().voters.keys();
        let others: Vec<NodeId> = voters.filter(|node_id| **node_id != self.id).cloned().collect();
        others.iter().for_each(|node_id| self.request_vote(node_id, transfer));
    }

    pub(super) fn request_vote(&mut self, node_id: &NodeId, transfer: bool) {
        let Some(disk) = self.configuration().voters.get(node_id).cloned() else { return };
        let pre_vote = matches!(self.role, Role::PreCandidate(_));
        let (last_log_term, last_log_index) = self.log_end();
        let content = RequestVote::Request {
            term: self.current_term + u64::from(pre_vote),
            last_log_index,
            last_log_term,
            disk,
            pre_vote,
            transfer,
        };
        let asks_bully = pre_vote && self.is_bully();
        let question = if asks_bully { PeerMessage::BullyVote } else { PeerMessage::RequestVote };
        self.send_when_durable(node_id, question(content.clone()));
    }

    pub(super) fn handle_request_vote(&mut self, from: &NodeId, content: RequestVote, step: &Step) {
        match content {
            RequestVote::Request { .. } => self.answer_candidate(from, content, step),
            RequestVote::Answer { term, asked, vote_granted, pre_vote } => {
                let is_pre_candidate = matches!(self.role, Role::PreCandidate(_));
                if self.adopt_higher(term, step) {
                    if is_pre_candidate && self.is_bully() {
                        self.campaign(step);
                    }
                    return;
                }
                let asks = if is_pre_candidate { self.current_term + 1 } else { self.current_term };
                if (pre_vote, asked) == (is_pre_candidate, asks) {
                    self.count_vote(from, vote_granted, step);
                }
            }
            // Only a record of the journal, never sent.
            RequestVote::Voted { .. } => {}
        }
    }

    /// Figure 2, the receiver's half of `RequestVote`.
    fn answer_candidate(&mut self, from: &NodeId, request: RequestVote, step: &Step) {
        let RequestVote::Request { term, last_log_index, last_log_term, disk, pre_vote, transfer } =
            request
        else {
            return;
        };
        // The request must be meant for this disk, and there must be no live leader (thesis 4.2.3).
        let hears_leader = self.is_leader() || self.leader.is_heard(self.timer.timeout(), step.now);
        let is_heard = (disk == self.disk || planted::wiped_voter_votes())
            && (transfer || !hears_leader)
            && !self.contradictions.ignores(from);
        let end = (last_log_term, last_log_index);
        if is_heard && pre_vote && self.outranks(from, end, step.now) {
            return self.take_over_campaign(from, term, step);
        }
        if is_heard && !pre_vote {
            self.adopt_higher(term, step);
        }
        let may_win = is_heard && (transfer || !self.knows_longer_log(end, step.now));
        let vote_granted = if pre_vote {
            may_win && term > self.current_term && self.is_up_to_date(end)
        } else {
            may_win && self.vote(from, term, end, step)
        };
        if vote_granted && pre_vote {
            self.give_way(from, step.now);
        }
        log::debug!("{from} asks for term {term}: {vote_granted} (transfer: {transfer})");
        // The answer has this server's own term, even if that is lower: see the module documentation, "Pre-vote".
        let content =
            RequestVote::Answer { term: self.current_term, asked: term, vote_granted, pre_vote };
        self.send_when_durable(from, PeerMessage::RequestVote(content));
    }

    /// Votes for `candidate` in `term`, if the rules of 5.2 and 5.4.1 allow it. Its log ends at `end`. A higher term has
    /// been adopted already. Returns whether the vote is granted.
    fn vote(&mut self, candidate: &NodeId, term: u64, end: (u64, Index), step: &Step) -> bool {
        // LAB raft-votes: decide on the vote, and remember one that is granted.
        let is_free = self.voted_for.as_ref().is_none_or(|voted_for| voted_for == candidate)
            || planted::vote_twice();
        if term != self.current_term || !is_free || !self.is_up_to_date(end) {
            return false;
        }
        self.voted_for = Some(candidate.clone());
        self.write_vote(step);
        self.reset_election_timer(step.now);
        true
        // END LAB
    }

    /// 5.4.1: whether a log whose last entry has the term and the index `end` is at least as up to date as this one.
    fn is_up_to_date(&self, end: (u64, Index)) -> bool {
        // LAB raft-votes: compare `end` with `self.log_end()`.
        end >= self.log_end() || planted::vote_without_log_check()
        // END LAB
    }

    /// A candidate's vote for itself counts like any other: once it is on disk.
    pub(super) fn count_own_vote(&mut self, step: &Step) {
        if matches!(self.role, Role::Candidate(_)) && self.journal.vote_is_durable() {
            self.count_vote(&self.id.clone(), true, step);
        }
    }

    pub(super) fn count_vote(&mut self, from: &NodeId, granted: bool, step: &Step) {
        let (Role::PreCandidate(votes) | Role::Candidate(votes)) = &mut self.role else { return };
        votes.insert(from.clone(), granted);
        let (won, lost) = (self.has_majority(true), self.has_majority(false));
        match &self.role {
            // The Bully waits for the answers of all greater servers: one of them may campaign.
            Role::PreCandidate(_) if won && self.is_bully() && !self.has_all_answers() => {}
            Role::PreCandidate(_) if won => self.start_election(false, step),
            Role::Candidate(_) if won => self.become_leader(step),
            Role::Candidate(_) if lost && self.is_bully() => self.fail_campaign(step.now),
            _ if lost => self.role = Role::Follower,
            _ => {}
        }
    }

    /// Whether a majority has given this answer to this candidate.
    pub(super) fn has_majority(&self, answer: bool) -> bool {
        let (Role::PreCandidate(votes) | Role::Candidate(votes)) = &self.role else { return false };
        self.configuration().is_majority(|node_id| votes.get(node_id) == Some(&answer))
    }

    /// A majority voted for this server. Its first entry is a no-op, which also commits what earlier leaders left
    /// (5.4.2, section 8).
    fn become_leader(&mut self, step: &Step) {
        let first = self.log.last() + 1;
        self.role = Role::Leader(Box::new(LeaderState { first, ..LeaderState::default() }));
        self.leader.set(&self.id, self.current_term, &self.incarnation);
        self.bully.leads();
        // `nextIndex` starts at the no-op, so that the first request carries it.
        self.follow_configuration(step.now);
        self.append_own(
            (self.tuning.machine.first_of_term)(&self.id, &self.log, step.wall_ms),
            step,
        );
        self.reads.ask_again();
        self.heartbeat(step);
    }
}
