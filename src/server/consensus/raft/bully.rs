//! The leader policy of the design `sequencer`: the Bully decides who campaigns first (Garcia-Molina, 1982).
//!
//! ```text
//!   n3, the leader, dies; each log ends with (last term, last index)
//!   n1 ── ELECTION (2, 42, n1) ──▶ n2      n2 has (2, 42, n2), which is greater
//!   n1 ◀─────── ELECTION_OK ────── n2      n1 waits, and n2 campaigns at once
//!   n1 ◀── ELECTION (2, 42, n2) ── n2      n1 has nothing greater: it would vote for n2
//!   n1 ◀─────── vote, term 3 ───── n2      the election itself is the same as in `raft`
//!   n1 ◀─────── COORDINATOR ────── n2      the first entry of term 3 is committed
//! ```
//!
//! ELECTION is the question of a pre-vote, and goes to all voters. A voter with a greater triple (last term, last
//! index, id) answers ELECTION_OK and campaigns itself. The others answer as to any pre-vote. A candidate asks for
//! votes when a majority would vote for it, and every other voter has answered or cannot be reached.
//!
//! The paper compares only the ids. Then the highest id could campaign without an entry that was committed. The others
//! would refuse their votes, and wait for it in vain.
//!
//! * **A voter that still hears the leader** refuses. When it loses the leader, too, it sends ELECTION itself. That
//!   tells the candidate to ask it again.
//! * **A campaign without a majority** is followed by silence for a random time, which doubles with each failure. A
//!   silent server does not campaign and does not answer ELECTION, so that another one gets its turn. It still votes.
//!   The silence ends early when a server connects, since with that server there may be a majority.
//! * **The leader hands over** to a higher id that has been caught up for [`HANDOVER_AFTER`]. This time doubles with
//!   each crash of that server, and with each handover after which this server had to lead again.
//! * **COORDINATOR only informs.** No server infers from it which server leads.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::{RaftNode, Role, Step};
use crate::domain::{Index, NodeId};
use crate::protocol::PeerMessage;
use crate::protocol::content::raft::{NewLeader, RequestVote};

/// Who campaigns first when there is no leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LeaderPolicy {
    /// Design `raft`: the server whose random election timeout ends first.
    #[default]
    RandomTimeout,
    /// Design `sequencer`: the server with the greatest (last term, last index, id).
    Bully,
}

/// How long a higher id must have been caught up before the leader hands over to it.
const HANDOVER_AFTER: Duration = Duration::from_secs(1);
/// That time doubles at most this often, and so does the wait after a failed campaign.
const DOUBLINGS_MAX: u32 = 6;
/// A crash counts for this long.
const CRASH_REMEMBERED: Duration = Duration::from_secs(600);
/// A server that lacks at most this many entries is caught up: it gets them while it takes over.
pub(super) const LAG_MAX: Index = 1000;
/// A server that is about to stop does not campaign for this long.
const RESIGNED: Duration = Duration::from_secs(3);

/// What a server remembers for this policy.
#[derive(Debug, Default)]
pub(super) struct Bully {
    /// Servers whose answers are not waited for: their connection broke, or they led and fell silent.
    unreachable: BTreeSet<NodeId>,
    /// Campaigns in a row that found no majority.
    failures: u32,
    /// Until then this server does not campaign, and does not answer ELECTION.
    silent_until: Option<Instant>,
    /// The number of recent crashes of each server, and the time of the last one.
    crashes: BTreeMap<NodeId, (u32, Instant)>,
    /// Whether this server handed over, and no server has led since.
    handed_over: bool,
    /// Handovers in a row after which this server had to lead again.
    lost_handovers: u32,
    /// The server that was asked to take over before this one stops.
    successor: Option<NodeId>,
}

impl Bully {
    /// There is a leader: forgets failed campaigns, and ends the silence after them.
    pub(super) fn led(&mut self) {
        (self.failures, self.silent_until) = (0, None);
        (self.handed_over, self.lost_handovers) = (false, 0);
    }

    /// This server leads. If it had handed over before, its successor found no majority. The next handover waits longer.
    pub(super) fn leads(&mut self) {
        let lost = self.lost_handovers + u32::from(self.handed_over);
        self.led();
        self.lost_handovers = lost;
    }

    /// A message or a connection came from `node_id`.
    pub(super) fn heard(&mut self, node_id: &NodeId) {
        self.unreachable.remove(node_id);
    }

    /// The `leader` fell silent.
    pub(super) fn timed_out(&mut self, leader: NodeId) {
        self.unreachable.insert(leader);
    }

    /// Whether this server has failed in a campaign, or resigned, since it last knew a leader.
    pub(super) fn was_silenced(&self) -> bool {
        self.silent_until.is_some()
    }

    /// This server is about to stop, and asks `successor` to lead.
    pub(super) fn resign(&mut self, successor: Option<NodeId>, now: Instant) {
        (self.successor, self.silent_until) = (successor, Some(now + RESIGNED));
    }

    /// Whether this server has resigned, and can reach its successor.
    pub(super) fn has_successor(&self) -> bool {
        self.successor.as_ref().is_some_and(|node_id| !self.unreachable.contains(node_id))
    }

    /// The connection to `node_id` is gone.
    pub(super) fn crashed(&mut self, node_id: &NodeId, now: Instant) {
        self.unreachable.insert(node_id.clone());
        let (count, last) = self.crashes.entry(node_id.clone()).or_insert((0, now));
        let is_recent = now.duration_since(*last) < CRASH_REMEMBERED;
        (*count, *last) = (if is_recent { *count + 1 } else { 1 }, now);
    }

    /// How long `node_id` must have been caught up before the leader hands over to it.
    fn handover_after(&self, node_id: &NodeId) -> Duration {
        let crashes = self.crashes.get(node_id).map_or(0, |(count, _)| *count);
        let doublings = crashes.saturating_sub(1) + self.lost_handovers;
        HANDOVER_AFTER * 2u32.pow(doublings.min(DOUBLINGS_MAX))
    }
}

impl RaftNode {
    pub(super) fn is_bully(&self) -> bool {
        self.tuning.policy == LeaderPolicy::Bully
    }

    /// How long to wait for answers. Longer after each failure, for slow networks and disks.
    pub(super) fn patience(&self) -> Duration {
        self.timer.soon() * 2u32.pow(self.bully.failures.min(DOUBLINGS_MAX))
    }

    /// Whether every other voter has answered or cannot be reached.
    pub(super) fn has_all_answers(&self) -> bool {
        let Role::PreCandidate(votes) = &self.role else { return false };
        let is_done = |node_id: &NodeId| {
            *node_id == self.id
                || votes.contains_key(node_id)
                || self.bully.unreachable.contains(node_id)
        };
        self.configuration().voters.keys().all(is_done)
    }

    /// The wait for answers, or for a leader, is over.
    pub(super) fn end_bully_wait(&mut self, step: &Step) {
        match &self.role {
            // A majority is enough: voters that have not answered in time are ignored.
            Role::PreCandidate(_) if self.has_majority(true) => self.start_election(false, step),
            Role::PreCandidate(_) if !self.has_all_answers() => self.fail_campaign(step.now),
            // All that can be reached agree, but they are no majority: a lower server may reach more.
            Role::PreCandidate(votes) if votes.values().all(|granted| *granted) => {
                self.fail_campaign(step.now);
            }
            Role::Candidate(_) => self.fail_campaign(step.now),
            _ => self.campaign(step),
        }
    }

    /// No majority: another server gets its turn.
    pub(super) fn fail_campaign(&mut self, now: Instant) {
        self.timer.back_off(self.patience(), now);
        self.role = Role::Follower;
        self.bully.failures += 1;
        self.bully.silent_until = self.timer.deadline();
    }

    /// Whether this server answers ELECTION from `from`, whose log ends at `end`, with its own campaign.
    pub(super) fn outranks(&self, from: &NodeId, end: (u64, Index), now: Instant) -> bool {
        let is_silent = self.bully.silent_until.is_some_and(|until| now < until);
        let is_greater = (self.log_end(), &self.id) > (end, from);
        self.is_bully() && is_greater && self.may_campaign() && !is_silent
    }

    /// Answers ELECTION_OK to `from`, and campaigns.
    pub(super) fn take_over_campaign(&mut self, from: &NodeId, asked: u64, step: &Step) {
        let term = self.current_term;
        let refusal = RequestVote::Answer { term, asked, vote_granted: false, pre_vote: true };
        self.send_when_durable(from, PeerMessage::BullyRefusal(refusal));
        if let Role::PreCandidate(votes) | Role::Candidate(votes) = &mut self.role {
            // It refused because it still heard the leader.
            if votes.get(from) == Some(&false) {
                votes.remove(from);
                self.request_vote(from, false);
            }
        } else {
            self.campaign(step);
        }
    }

    /// ELECTION_OK: a greater server campaigns, so this one waits.
    pub(super) fn handle_election_ok(&mut self, answer: &RequestVote, step: &Step) {
        let RequestVote::Answer { term, .. } = *answer else { return };
        self.adopt_higher(term, step);
        if matches!(self.role, Role::PreCandidate(_)) {
            self.role = Role::Follower;
            self.timer.set(Some(step.now + 2 * self.patience()));
        }
    }

    /// Leader: sends COORDINATOR to all servers, once its first entry is committed.
    pub(super) fn announce_lead(&mut self, step: &Step) {
        let (is_bully, commit_index) = (self.is_bully(), self.commit_index);
        let Role::Leader(leading) = &mut self.role else { return };
        if !is_bully || leading.announced || commit_index < leading.first {
            return;
        }
        leading.announced = true;
        let others: Vec<NodeId> = leading.progress.keys().cloned().collect();
        let Some(term) = self.leader.term().cloned() else { return };
        let msg = self.message(PeerMessage::NewLeader(NewLeader { term }));
        others.iter().for_each(|node_id| step.cm.send_to_node(node_id, &msg));
    }

    /// Leader: hands over to the highest id above its own that has been caught up for long enough.
    pub(super) fn hand_over_to_higher(&mut self, step: &Step) {
        let timeout = self.timer.timeout();
        let Role::Leader(leading) = &self.role else { return };
        let waits = leading.no_handover_before.is_some_and(|at| step.now < at);
        if !self.is_bully() || waits || self.commit_index < leading.first {
            return;
        }
        let is_ready = |node_id: &&NodeId| {
            let progress = leading.progress.get(*node_id);
            let since = progress.and_then(|progress| progress.caught_up_since);
            let is_steady =
                since.is_some_and(|since| step.now >= since + self.bully.handover_after(node_id));
            is_steady && leading.hears(node_id, timeout / 2, step.now)
        };
        let voters = self.configuration().voters.keys().rev();
        let higher = voters.take_while(|node_id| **node_id > self.id).find(is_ready).cloned();
        if let Some(node_id) = higher
            && self.transfer_leadership(&node_id, step)
            && let Role::Leader(leading) = &mut self.role
        {
            // Each attempt stops proposals for a moment, and may fail. So the next one has to wait.
            leading.no_handover_before = Some(step.now + timeout * 10);
            self.bully.handed_over = true;
        }
    }
}
