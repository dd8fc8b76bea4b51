//! Reads without a log entry: the read index (section 8; thesis 6.4).
//!
//! ```text
//!   n2: up to where must I apply? ──▶ leader: committed up to 41, but do I still lead?
//!                                    leader ── round 7 ──▶ all;  ◀── round 7 ── a majority: yes
//!   n2 ◀───────────── 41 ─────────── leader             n2 answers its client once it has applied 41
//! ```
//!
//! A leader that was replaced without noticing would answer with an old commit index. So it first confirms its
//! leadership with a majority, in a round that begins after the request. It answers nothing before an entry of its own
//! term is committed, because until then it does not know what earlier leaders have committed.
//!
//! The only voter with a full disk can store neither its vote nor that entry. It needs neither to answer reads: no other server can
//! lead, so all entries on its disk are committed.

use std::time::Instant;

use super::{RaftNode, Role, Step};
use crate::domain::{Incarnation, Index, NodeId};
use crate::protocol::PeerMessage;
use crate::protocol::content::raft::ReadIndex;
use crate::server::planted;

/// A read request that waits at the leader.
#[derive(Debug)]
pub(super) struct Read {
    /// The server that sent it; `None` for the leader's own.
    from: Option<(NodeId, Incarnation)>,
    token: u64,
    /// Once a majority has answered this round, it is proven that the leader still led when the request came.
    round: u64,
}

/// The read requests of this server. An answer to a request also holds for all earlier ones.
#[derive(Debug, Default)]
pub(super) struct Reads {
    /// The last request, until it is answered.
    open: Option<u64>,
    /// Whether it must be sent, for the first time or again.
    is_due: bool,
    /// The last answer: the number of the request, and the index.
    answer: Option<(u64, Index)>,
    /// When to repeat an unanswered request: a leader that stepped down has forgotten it.
    retry_at: Option<Instant>,
    /// Whether this server is the only voter, and its disk is full.
    is_alone: bool,
}

impl Reads {
    /// The open request is sent again: the leader, or the connection to it, is new.
    pub(super) fn ask_again(&mut self) {
        self.is_due = true;
    }

    fn answered(&mut self, token: u64, index: Index) {
        self.open.take_if(|open| *open <= token);
        self.answer = Some((token, index));
    }
}

impl RaftNode {
    /// Asks up to which index this server must apply the log before it answers a read that begins now. `token` is the
    /// number of the request; it grows with each request of an incarnation. [`take_read`](Self::take_read) returns the
    /// answer. The request is repeated if the leader changes.
    pub fn read_index(&mut self, token: u64) {
        if planted::read_from_follower() && !self.is_leader() {
            return self.reads.answered(token, self.commit_index);
        }
        (self.reads.open, self.reads.is_due) = (Some(token), true);
    }

    /// The last answer since the last call: a number, and the index that must be applied before this request and all
    /// earlier ones are answered.
    pub fn take_read(&mut self) -> Option<(u64, Index)> {
        self.reads.answer.take()
    }

    /// Whether this server answers reads without a leader: it is the only voter, and its disk is full.
    pub(crate) fn reads_alone(&self) -> bool {
        self.reads.is_alone
    }

    /// Commits what is on disk and answers the open request, if this server [reads alone](Self::reads_alone).
    pub(super) fn read_alone(&mut self, step: &Step) {
        self.reads.is_alone = self.is_only_voter() && step.log.fault().is_some();
        if self.reads.is_alone {
            self.recover_commit_index(self.journal.durable());
            if let Some(token) = self.reads.open {
                self.reads.answered(token, self.commit_index);
            }
        }
    }

    fn add_read(&mut self, from: Option<(NodeId, Incarnation)>, token: u64, step: &Step) {
        let Role::Leader(leading) = &mut self.role else { return };
        // One round confirms all requests that came before it began.
        leading.reads.push_back(Read { from, token, round: leading.round + 1 });
        self.finish_reads(step);
    }

    /// Repeats an unanswered request, at most once per election timeout.
    pub(super) fn repeat_read(&mut self, now: Instant) {
        if self.reads.retry_at.is_none_or(|at| now >= at) {
            self.reads.retry_at = Some(now + self.timer.timeout());
            self.reads.is_due = true;
        }
    }

    /// Sends the open request to the leader, if it is due and there is one.
    pub(super) fn ask_for_read(&mut self, step: &Step) {
        let Some(leader) = self.leader.id().cloned().filter(|_| self.reads.is_due) else { return };
        self.reads.is_due = false;
        let Some(token) = self.reads.open else { return };
        if leader == self.id {
            return self.add_read(None, token, step);
        }
        let content = ReadIndex::Request { reader: self.incarnation.clone(), token };
        step.cm.send_to_node(&leader, &self.message(PeerMessage::ReadIndex(content)));
    }

    pub(super) fn handle_read_index(&mut self, from: &NodeId, content: ReadIndex, step: &Step) {
        match content {
            ReadIndex::Request { reader, token } => {
                self.add_read(Some((from.clone(), reader)), token, step);
            }
            ReadIndex::Answer { reader, token, index } if reader == self.incarnation => {
                self.reads.answered(token, index);
            }
            ReadIndex::Answer { .. } => {}
        }
    }

    /// Leader: answers the confirmed requests, and begins a round for those that no round covers yet.
    pub(super) fn finish_reads(&mut self, step: &Step) {
        let (configuration, index) = (self.configurations.latest(), self.commit_index);
        let Role::Leader(leading) = &mut self.role else { return };
        if index < leading.first {
            return;
        }
        let confirmed = if planted::read_unconfirmed() {
            Some(u64::MAX)
        } else {
            leading.of_majority((&self.id, leading.round), configuration, |other| other.round)
        };
        let done = leading.reads.partition_point(|read| Some(read.round) <= confirmed);
        let done: Vec<Read> = leading.reads.drain(..done).collect();
        let asks = leading.reads.back().is_some_and(|read| read.round > leading.round);
        for Read { from, token, .. } in done {
            let Some((from, reader)) = from else {
                self.reads.answered(token, index);
                continue;
            };
            let content = ReadIndex::Answer { reader, token, index };
            step.cm.send_to_node(&from, &self.message(PeerMessage::ReadIndex(content)));
        }
        if asks {
            self.heartbeat(step);
        }
    }
}
