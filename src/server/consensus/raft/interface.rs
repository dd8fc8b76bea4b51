//! The interface to the server: passes each incoming message and event to its handler.
//!
//! No method blocks: each only queues what it sends ([`Step::cm`]) and writes ([`Step::log`]). All are called under the
//! node's lock, by one thread at a time.

use std::time::{Duration, Instant};

use super::{RaftNode, Role};
use crate::domain::{Index, NodeId, Term};
use crate::protocol::{Entry, Message, PeerMessage, Refusal};
use crate::server::ServerState;
use crate::server::consensus::APPLIED_MAX;
use crate::server::step::Step;
use crate::storage::LogIndex;

/// Maximum bytes of entries applied in one step; the last entry may exceed it.
const APPLIED_BYTES: usize = 1024 * 1024;

impl RaftNode {
    /// Handles another server's message about elections, votes or entries.
    pub fn handle_message(
        &mut self,
        from: &NodeId,
        content: PeerMessage,
        step: &Step,
    ) -> Result<(), Refusal> {
        self.bully.heard(from);
        match content {
            PeerMessage::RequestVote(vote) | PeerMessage::BullyVote(vote) => {
                self.handle_request_vote(from, vote, step);
            }
            PeerMessage::BullyRefusal(refusal) => self.handle_election_ok(&refusal, step),
            PeerMessage::AppendEntries(append) => self.handle_append_entries(from, append, step)?,
            PeerMessage::InstallSnapshot(install) => {
                self.handle_install_snapshot(from, install, step);
            }
            PeerMessage::TimeoutNow(request) => self.handle_timeout_now(&request, step),
            PeerMessage::ReadIndex(read) => self.handle_read_index(from, read, step),
            // COORDINATOR only informs.
            _ => {}
        }
        Ok(())
    }

    /// The tick of the timeout checker: elections, retries.
    pub fn tick(&mut self, step: &Step) {
        if self.timer.tick_is_late(step.now) {
            self.restart_timers(step.now);
        }
        if self.is_leader() {
            self.lead_on(step);
        } else {
            self.check_election_timeout(step);
            self.repeat_read(step.now);
        }
    }

    /// All records up to `index` are on this server's disk. The next [`settle`](Self::settle) sends the messages that
    /// waited for that.
    pub fn on_synced(&mut self, index: LogIndex) {
        self.journal.on_synced(index);
    }

    /// A connection to `node_id` is established. Messages sent over the previous one may be lost.
    pub fn link_up(&mut self, node_id: &NodeId) {
        self.contradictions.link_up(node_id);
        self.bully.heard(node_id);
        if self.bully.was_silenced() && self.leader.id().is_none() {
            // With this server there may be a majority.
            self.bully.led();
            self.timer.set(None);
        }
        if let Role::Leader(leading) = &mut self.role
            && let Some(progress) = leading.progress.get_mut(node_id)
        {
            let matched = Some(progress.match_index).filter(|matched| *matched > 0);
            progress.probe(matched.unwrap_or(self.log.last()) + 1);
            // It may be another incarnation of the server.
            progress.caught_up_since = None;
        }
        if self.leader.id() == Some(node_id) {
            self.following.answer_due = true;
            self.reads.ask_again();
        }
    }

    /// The connected server `node_id` was last heard `silence` ago. `is_receiving` says that part of a large frame is
    /// arriving right now. So a leader counts a follower as alive before it answers, and a follower does not time out
    /// while its leader sends a large frame.
    pub(crate) fn note_heard(
        &mut self,
        node_id: &NodeId,
        silence: Duration,
        is_receiving: bool,
        now: Instant,
    ) {
        if let Role::Leader(leading) = &mut self.role {
            if let Some(progress) = leading.progress.get_mut(node_id)
                && progress.other_disk.is_none()
                && let Some(heard) = now.checked_sub(silence)
            {
                progress.heard = progress.heard.max(heard);
            }
        } else if is_receiving && self.leader.id() == Some(node_id) {
            self.leader.hear(now);
            self.reset_election_timer(now);
        }
    }

    /// The failure detector considers `node_id` dead, or `node_id` announced that it stops.
    pub fn node_failed(&mut self, node_id: &NodeId, step: &Step) {
        self.bully.crashed(node_id, step.now);
        self.contradictions.link_down(node_id);
        if self.leader.id() == Some(node_id) && !self.is_leader() {
            // The failure detector may be wrong. So pre-vote asks the others first.
            let heard = self.leader.lose();
            if self.is_bully() {
                self.campaign(step);
            } else {
                self.timer.campaign_soon(heard, step.now);
            }
        } else if matches!(self.role, Role::PreCandidate(_)) {
            // Its answer may have been the last one that was missing.
            self.count_vote(&self.id.clone(), true, step);
        }
    }

    /// Whether this server leads and can take more entries for now.
    pub(crate) fn takes_proposals(&self) -> bool {
        // Thesis 3.10: a leader that hands over takes none.
        matches!(&self.role, Role::Leader(leading)
            if leading.transfer.is_none() && leading.uncommitted_bytes < self.tuning.uncommitted_bytes_max)
    }

    /// Appends `msg` as the next entry. `None` if this server [takes no proposals](Self::takes_proposals).
    pub fn propose(&mut self, msg: Message, step: &Step) -> Option<Index> {
        self.takes_proposals().then(|| self.append_own(msg, step))
    }

    /// Returns the entries committed since the last call, in order and without a gap. After a start it begins at the
    /// first entry kept, so it repeats what was committed before. If there are many, it returns only some:
    /// [`has_committed`](Self::has_committed) tells whether more are left.
    pub fn take_committed(&mut self) -> Vec<Entry> {
        let first = self.last_applied + 1;
        let last = self.commit_index.min(self.last_applied + APPLIED_MAX);
        let mut committed = self.log.between(first, last, APPLIED_BYTES);
        committed.truncate((self.tuning.machine.count_for_step)(&committed));
        self.last_applied += committed.len() as Index;
        self.log.pack(self.last_applied, self.tuning.unpacked_bytes);
        committed
    }

    /// Whether [`take_committed`](Self::take_committed) has more to return at once.
    pub(crate) fn has_committed(&self) -> bool {
        self.commit_index.min(self.log.last()) > self.last_applied
    }

    /// Sends what the steps since the last call have gathered, in as few messages as possible. Called once per batch of
    /// steps.
    pub fn settle(&mut self, step: &Step) {
        self.finish_saving(step);
        self.write_due_marker(step);
        self.count_own_vote(step);
        self.ask_for_read(step);
        if self.is_leader() {
            self.advance_commit_index();
            self.advance_membership(step);
            self.advance_transfer(step);
            self.finish_reads(step);
            self.send_to_all(false, step);
            self.announce_lead(step);
        } else {
            self.answer_leader(step);
        }
        self.read_alone(step);
        while let Some((to, msg)) = self.journal.pop_ready() {
            step.cm.send_to_node(&to, &msg);
        }
    }

    /// The leader, which may be this server. `None` if none is known.
    pub fn leader(&self) -> Option<NodeId> {
        self.leader.id().cloned()
    }

    /// The last term in which this server has heard of a leader.
    pub fn term(&self) -> Option<&Term> {
        self.leader.term()
    }

    /// This server's current role.
    pub fn state(&self) -> ServerState {
        match &self.role {
            Role::Follower if self.leader.id().is_none() => ServerState::Looking,
            Role::Follower => ServerState::Follower,
            Role::PreCandidate(_) | Role::Candidate(_) => ServerState::ElectionInProgress,
            Role::Leader(_) => ServerState::Leader,
        }
    }

    /// The last index that is known to be committed.
    pub fn committed(&self) -> Index {
        self.commit_index
    }

    /// The last index in this server's log, committed or not.
    pub fn last(&self) -> Index {
        self.log.last()
    }
}
