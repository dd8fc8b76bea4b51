//! Leader election on a ring (Hirschberg and Sinclair, 1980).
//!
//! ```text
//!   n5 <- probe - n1 - probe -> n2     In phase k a candidate probes 2^k hops each way.
//!   |                           |      A higher id swallows the probe; the last hop replies.
//!   n4 ------------------------ n3     Two replies: phase k + 1. Own probe back: leader.
//! ```
//!
//! The announcement of the winner travels once round the ring, to the right.
//!
//! Promise: at most one leader in a term. While the ring does not change, it is the highest id.
//! Price: at most `8n(1 + ceil(log2 n))` messages, and n for the announcement.
//! Needs: unique ids, links that keep order, and servers that agree on the ring for long enough.
//!
//! `docs/internals/ring.md` explains the algorithm, and counts its messages. `cargo run --release -p roundtable-lab --example elections bounds`
//! checks the bound with up to 1,024 servers.
//!
//! In the paper the ring never changes. For rings that do, we add:
//!
//! * **Rounds.** Each election has a `counter`. Messages of a lower round are ignored. A higher round is adopted, and
//!   replaces the old one. A [`Term`] is the counter with the winner's incarnation: both sides of a partition may hold
//!   an election in round 5, and still no term has two leaders. A round is over for a server that knows its result or
//!   that of a later round.
//! * **Restarts.** If a candidate's neighbours change, or no result arrives in time, it starts a higher round. A server
//!   that only forwarded probes forgets its leader instead, so that its caller starts an election.
//! * **No endless collisions.** Servers that start at the same time do no harm: it is the same round, and the highest
//!   id wins it. The danger is to interrupt a round by starting the next one. So the timeout restarts with each new
//!   round, doubles while no round finishes, and differs between servers. A server that forwards the probes of a round
//!   also waits for its result before it starts a campaign. Otherwise servers interrupt each other for ever, if a
//!   round takes longer than they wait for a leader.
//!
//! Leaves out: rings of more than 4,096 servers; which servers are alive and when to elect, which
//! [`ServerNode`](crate::server) decides. A lost announcement is not resent, because heartbeats carry the term.

use std::cmp::Ordering;
use std::time::Instant;

use super::{COUNTER_MAX, Election, ElectionTiming, is_round};
use crate::domain::{Incarnation, NodeId, Term};
use crate::network::Transport;
use crate::protocol::content::{ElectionContent, Side};
use crate::protocol::{Message, PeerMessage};
use crate::server::ServerState;
use crate::server::planted;

/// The highest valid phase, which limits a ring to 2^12 servers. If servers disagree about the ring, probes may circle
/// and replies come back in every phase. This limit ends that.
const PHASE_MAX: u32 = 12;

/// The diagram's `ElectionModule`.
#[derive(Debug)]
pub struct ElectionModule {
    /// The diagram's `Node`.
    pub(in crate::server) node: NodeId,
    incarnation: Incarnation,
    timing: ElectionTiming,
    left: Option<NodeId>,
    right: Option<NodeId>,
    /// The highest known round.
    counter: u64,
    /// Whether this server is a candidate in that round.
    is_candidate: bool,
    /// The phase of its campaign.
    k: u32,
    /// The number of replies in this phase, 0 to 2.
    reply_counter: u32,
    /// The side of the first reply. A second reply from the same side does not count.
    replied: Option<Side>,
    /// The last known result.
    term: Option<Term>,
    /// The leader in `term`, unless it was forgotten.
    leader: Option<NodeId>,
    /// When to give up on the current round. `None` if there is none.
    deadline: Option<Instant>,
    /// Failed rounds since the last result.
    given_up: u32,
}

impl ElectionModule {
    /// A server that knows of no election and has no neighbours yet.
    pub fn new(node: NodeId, incarnation: Incarnation, timing: ElectionTiming) -> Self {
        Self {
            node,
            incarnation,
            timing,
            left: None,
            right: None,
            counter: 0,
            is_candidate: false,
            k: 0,
            reply_counter: 0,
            replied: None,
            term: None,
            leader: None,
            deadline: None,
            given_up: 0,
        }
    }

    /// The phase of this server's campaign, from 0.
    pub fn k(&self) -> u32 {
        self.k
    }

    /// How many sides have replied in this phase, 0 to 2.
    pub fn reply_counter(&self) -> u32 {
        self.reply_counter
    }

    /// The highest known round. 0 before the first.
    pub fn counter(&self) -> u64 {
        self.counter
    }

    /// The diagram's `ConstructElectionMessage`: the probe of candidate `id` in phase `k` on its `d`-th hop.
    pub fn construct_election_message(
        &self,
        id: &NodeId,
        k: u32,
        d: u64,
        toward: Side,
    ) -> Message<PeerMessage> {
        let (id, counter) = (id.clone(), self.counter);
        self.message(ElectionContent::Probe { id, counter, k, d, toward })
    }

    /// The diagram's `ConstructReplyMessage`: no server on this side has a higher id than `id` in phase `k`.
    pub fn construct_reply_message(
        &self,
        id: &NodeId,
        k: u32,
        d: u64,
        toward: Side,
    ) -> Message<PeerMessage> {
        let (id, counter) = (id.clone(), self.counter);
        self.message(ElectionContent::Reply { id, counter, k, d, toward })
    }

    /// The diagram's `ConstructLeaderAnnoucementMessage`: `id` won the election with this term.
    pub fn construct_leader_announcement_message(
        &self,
        id: &NodeId,
        term: &Term,
    ) -> Message<PeerMessage> {
        self.message(ElectionContent::Announcement { id: id.clone(), term: term.clone() })
    }

    fn message(&self, content: ElectionContent) -> Message<PeerMessage> {
        Message::new(self.node.as_str(), PeerMessage::Election(content))
    }

    /// The diagram's `ParseMessage`: the content of an ELECTION message. `None` if it is another one, or is malformed.
    pub fn parse_message(msg: &Message<PeerMessage>) -> Option<ElectionContent> {
        let PeerMessage::Election(content) = msg.content.clone() else { return None };
        let counter = match &content {
            ElectionContent::Probe { counter, k, d, .. }
            | ElectionContent::Reply { counter, k, d, .. }
                if (1..=hops(*k)).contains(d) =>
            {
                *counter
            }
            ElectionContent::Announcement { id, term } if term.leader.node_id() == *id => {
                term.counter
            }
            _ => return None,
        };
        is_round(counter).then_some(content)
    }

    fn neighbor(&self, side: Side) -> Option<&NodeId> {
        match side {
            Side::Left => self.left.as_ref(),
            Side::Right => self.right.as_ref(),
        }
    }

    fn send(&self, side: Side, msg: &Message<PeerMessage>, cm: &dyn Transport) {
        if let Some(neighbor) = self.neighbor(side) {
            cm.send_to_node(neighbor, msg);
        }
    }

    /// Whether a message of round `counter` is still relevant. Adopts a higher round.
    fn enter_round(&mut self, counter: u64, now: Instant) -> bool {
        let over = self.term.as_ref().is_some_and(|term| counter <= term.counter);
        if over || counter < self.counter {
            return false;
        }
        if counter > self.counter {
            self.counter = counter;
            self.drop_candidacy();
        }
        if self.deadline.is_none() {
            self.deadline = Some(now + self.timing.patience(&self.node, self.given_up));
        }
        true
    }

    fn drop_candidacy(&mut self) {
        (self.is_candidate, self.k, self.reply_counter, self.replied) = (false, 0, 0, None);
        self.deadline = None;
    }

    /// Campaigns in the current round, from phase 0.
    fn campaign(&mut self, now: Instant, cm: &dyn Transport) {
        self.drop_candidacy();
        self.is_candidate = true;
        self.deadline = Some(now + self.timing.patience(&self.node, self.given_up));
        if self.left.is_none() || self.right.is_none() {
            self.become_leader(cm);
        } else {
            self.probe_both_ways(cm);
        }
    }

    fn probe_both_ways(&self, cm: &dyn Transport) {
        for side in [Side::Left, Side::Right] {
            self.send(side, &self.construct_election_message(&self.node, self.k, 1, side), cm);
        }
    }

    fn become_leader(&mut self, cm: &dyn Transport) {
        let term = Term { counter: self.counter, leader: self.incarnation.clone() };
        let msg = self.construct_leader_announcement_message(&self.node, &term);
        self.conclude(term);
        self.send(Side::Right, &msg, cm);
    }

    /// Adopts a result. A campaign in a later round continues.
    fn conclude(&mut self, term: Term) {
        if self.counter <= term.counter {
            self.counter = term.counter;
            self.drop_candidacy();
        }
        let leader = term.leader.node_id();
        // If an earlier incarnation of this server won that term, there is no leader.
        let is_alive = leader != self.node || term.leader == self.incarnation;
        self.leader = is_alive.then_some(leader);
        self.term = Some(term);
        self.given_up = 0;
    }

    fn handle_probe(&mut self, probe: Probe, now: Instant, cm: &dyn Transport) {
        let Probe { id, k, d, toward } = probe;
        match id.cmp(&self.node) {
            // Swallow the probe: this server has a higher id than the candidate.
            Ordering::Less if self.is_candidate => {}
            Ordering::Less => self.campaign(now, cm),
            // This server's own probe came all the way round, so no id is higher. A probe of an earlier incarnation
            // proves nothing if this server is not a candidate in that round.
            Ordering::Equal if self.is_candidate && k == self.k => self.become_leader(cm),
            Ordering::Equal => {}
            Ordering::Greater if d < hops(k) => {
                let msg = self.construct_election_message(&id, k, d + 1, toward);
                self.send(toward, &msg, cm);
            }
            Ordering::Greater => {
                let back = toward.opposite();
                self.send(back, &self.construct_reply_message(&id, k, 1, back), cm);
            }
        }
    }

    fn handle_reply(&mut self, id: &NodeId, (k, d): (u32, u64), toward: Side, cm: &dyn Transport) {
        if *id != self.node {
            // A reply that has travelled as far as its probe has missed the candidate, because the ring changed.
            if d < hops(k) {
                self.send(toward, &self.construct_reply_message(id, k, d + 1, toward), cm);
            }
        } else if self.is_candidate && k == self.k && self.replied != Some(toward) {
            self.replied = Some(toward);
            self.reply_counter += 1;
            if self.reply_counter == 2 && self.k < PHASE_MAX {
                (self.k, self.reply_counter, self.replied) = (self.k + 1, 0, None);
                self.probe_both_ways(cm);
            }
        }
    }

    fn handle_announcement(&mut self, id: &NodeId, term: Term, cm: &dyn Transport) {
        if term.counter < self.counter || Some(&term) <= self.term.as_ref() {
            return; // Stale, or once round already: the winner stops its own here.
        }
        let msg = self.construct_leader_announcement_message(id, &term);
        self.conclude(term);
        // If an earlier incarnation of this server won, the announcement has been all the way round.
        if *id != self.node {
            self.send(Side::Right, &msg, cm);
        }
    }
}

/// A probe of the current round.
struct Probe {
    id: NodeId,
    k: u32,
    d: u64,
    toward: Side,
}

/// How far a probe of phase `k` travels: 2^k hops. 0 for an invalid phase.
fn hops(k: u32) -> u64 {
    if k <= PHASE_MAX { 1 << k } else { 0 }
}

/// The neighbours of `node`. In a ring of two, both are the same server; alone, it has none.
fn neighbors(node: &NodeId, members: &[NodeId]) -> (Option<NodeId>, Option<NodeId>) {
    let n = members.len();
    match members.iter().position(|id| id == node) {
        Some(at) if n > 1 => {
            (Some(members[(at + n - 1) % n].clone()), Some(members[(at + 1) % n].clone()))
        }
        _ => (None, None),
    }
}

impl Election for ElectionModule {
    fn handle_message(&mut self, msg: &Message<PeerMessage>, now: Instant, cm: &dyn Transport) {
        let Some(content) = Self::parse_message(msg) else { return };
        match content {
            ElectionContent::Probe { id, counter, k, d, toward } => {
                if self.enter_round(counter, now) {
                    self.handle_probe(Probe { id, k, d, toward }, now, cm);
                }
            }
            ElectionContent::Reply { id, counter, k, d, toward } => {
                if self.enter_round(counter, now) {
                    self.handle_reply(&id, (k, d), toward, cm);
                }
            }
            ElectionContent::Announcement { id, term } => self.handle_announcement(&id, term, cm),
        }
    }

    fn start_election(&mut self, now: Instant, cm: &dyn Transport) {
        self.drop_candidacy();
        // All rounds are used up: no leader can be elected, because no term may be won twice.
        if self.counter < COUNTER_MAX {
            self.counter += 1;
            self.campaign(now, cm);
        }
    }

    fn members_changed(&mut self, members: &[NodeId], now: Instant, cm: &dyn Transport) {
        let (left, right) = neighbors(&self.node, members);
        if (&left, &right) == (&self.left, &self.right) {
            return;
        }
        (self.left, self.right) = (left, right);
        if self.is_candidate {
            self.start_election(now, cm);
        } else {
            // The candidate's messages may be lost with the neighbour. A server without a leader can start an election
            // now.
            self.deadline = None;
        }
    }

    fn is_under_way(&self) -> bool {
        self.deadline.is_some()
    }

    fn tick(&mut self, now: Instant, cm: &dyn Transport) {
        if self.deadline.is_none_or(|deadline| now < deadline) {
            return;
        }
        self.given_up += 1;
        self.deadline = None;
        if self.is_candidate {
            self.start_election(now, cm);
        } else {
            self.forget_leader(); // The round's candidate is lost, so a new election may start.
        }
    }

    fn observe_term(&mut self, term: &Term) -> bool {
        let higher = Some(term) > self.term.as_ref() && term.counter <= COUNTER_MAX
            || planted::stale_term() && Some(term) != self.term.as_ref();
        if higher {
            self.conclude(term.clone());
        }
        higher
    }

    fn forget_leader(&mut self) {
        self.leader = None;
    }

    fn withdraw(&mut self) {
        self.drop_candidacy();
        if let Some(term) = self.term.take() {
            self.conclude(term);
        }
    }

    fn state(&self) -> ServerState {
        match self.leader() {
            _ if self.is_candidate => ServerState::ElectionInProgress,
            Some(leader) if leader == self.node => ServerState::Leader,
            Some(_) => ServerState::Follower,
            None => ServerState::Looking,
        }
    }

    fn term(&self) -> Option<&Term> {
        self.term.as_ref()
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader.clone()
    }
}

#[cfg(test)]
mod tests;
