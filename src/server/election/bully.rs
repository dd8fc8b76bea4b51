//! The Bully election (Garcia-Molina, 1982).
//!
//! ```text
//!   n1 ── ELECTION ──▶ n2, n3       a candidate asks all higher ids whether they are alive
//!   n1 ◀─ ELECTION_OK ── n2         a live one answers, and becomes a candidate itself
//!         n2 ── ELECTION ──▶ n3     (n3 is dead: no answer)
//!   all ◀─ COORDINATOR ── n2        a candidate without an answer in time becomes leader, and announces it
//! ```
//!
//! Promise: at most one leader in a term, and eventually the live server with the highest id. Price, with n live
//! servers: `n - 1` messages if only the highest id becomes a candidate. At most `n^2 - 1` if the lowest id starts the
//! round: a question and an answer for each pair, then `n - 1` announcements. Needs: unique ids, a link between any two
//! servers, links that keep order, an answer within a known time.
//!
//! `cargo run --release -p roundtable-lab --example elections bounds` checks both numbers.
//!
//! The paper has no terms and trusts its timeouts. This implementation differs:
//!
//! * **Rounds.** Each election has a `counter`, as in [Hirschberg and Sinclair's](super::hirschberg_sinclair). A server
//!   adopts a higher counter, and becomes a candidate in that round when it is asked. A candidate in an old round is
//!   told that a higher id is alive and, if that is the leader, who leads. A [`Term`] is the counter with the winner's
//!   incarnation.
//! * **Lost answers.** A timeout does not prove that a server is dead, so two servers may lead for a moment. They do so
//!   in different terms, and the higher term wins. A candidate ignores the announcement of a lower id and continues, so
//!   it wins a higher term. A server that follows a lower id starts a new campaign; its caller decides when.
//! * **Restarts.** If the live servers change, a candidate starts a higher round. It also does so when a higher id has
//!   answered but no result follows, because that server may have died during the election. It waits for the result
//!   twice as long as for answers, so that it does not interrupt a round that would finish.
//!
//! Leaves out: which servers are alive and when to elect, which [`ServerNode`](crate::server) decides, and the paper's
//! second algorithm (Invitation). A lost announcement is not resent, because heartbeats carry the term.
//!
//! Source: Garcia-Molina, Elections in a Distributed Computing System (1982), section 4.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::time::Instant;

use super::{COUNTER_MAX, Election, ElectionTiming, is_round};
use crate::domain::{Address, Incarnation, NodeId, Term};
use crate::network::Transport;
use crate::protocol::content::{Coordinator, ElectionOk, Question};
use crate::protocol::{Message, PeerMessage};
use crate::server::ServerState;
use crate::server::planted;

/// The stage of a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// It has asked the higher ids. If none answers until this time, it becomes leader.
    Asking(Instant),
    /// A higher id has answered. Without a result by this time, it starts again.
    Waiting(Instant),
}

/// A message of the Bully election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BullyMessage {
    /// ELECTION.
    Question(Question),
    /// ELECTION_OK.
    Ok(ElectionOk),
    /// COORDINATOR.
    Coordinator(Coordinator),
}

/// The Bully election.
#[derive(Debug)]
pub struct BullyElection {
    node: NodeId,
    incarnation: Incarnation,
    address: Address,
    timing: ElectionTiming,
    /// The other live servers.
    others: BTreeSet<NodeId>,
    /// The highest known round.
    counter: u64,
    /// The stage of this server's campaign in that round, if it is a candidate.
    stage: Option<Stage>,
    /// The last known result.
    term: Option<Term>,
    /// The leader in `term`, unless it was forgotten.
    leader: Option<NodeId>,
    /// Failed rounds since the last result.
    given_up: u32,
}

impl BullyElection {
    /// A server that knows of no election and no other server yet. `address` (`host:port`) is where others can dial it.
    pub fn new(
        node: NodeId,
        incarnation: Incarnation,
        address: Address,
        timing: ElectionTiming,
    ) -> Self {
        Self {
            node,
            incarnation,
            address,
            timing,
            others: BTreeSet::new(),
            counter: 0,
            stage: None,
            term: None,
            leader: None,
            given_up: 0,
        }
    }

    /// The stage of this server's campaign, if it is a candidate.
    pub fn stage(&self) -> Option<Stage> {
        self.stage
    }

    /// The highest known round. 0 before the first.
    pub fn counter(&self) -> u64 {
        self.counter
    }

    /// The content of `msg`. `None` if it is no message of the Bully, or is malformed.
    pub fn parse_message(msg: &Message<PeerMessage>) -> Option<BullyMessage> {
        let parsed = match &msg.content {
            PeerMessage::BullyQuestion(question) => BullyMessage::Question(question.clone()),
            PeerMessage::ElectionOk(ok) => BullyMessage::Ok(ok.clone()),
            PeerMessage::Coordinator(news) => BullyMessage::Coordinator(news.clone()),
            _ => return None,
        };
        let counter = match &parsed {
            BullyMessage::Question(question) => question.counter,
            BullyMessage::Ok(ok) => ok.counter,
            BullyMessage::Coordinator(news) => news.term.counter,
        };
        is_round(counter).then_some(parsed)
    }

    fn send(&self, to: &NodeId, content: PeerMessage, cm: &dyn Transport) {
        cm.send_to_node(to, &Message::new(self.node.as_str(), content));
    }

    fn announce(&self, to: &NodeId, term: &Term, cm: &dyn Transport) {
        let news = Coordinator { term: term.clone(), address: self.address.clone() };
        self.send(to, PeerMessage::Coordinator(news), cm);
    }

    /// Campaigns in the current round: asks the higher ids, or becomes leader if there are none.
    fn campaign(&mut self, now: Instant, cm: &dyn Transport) {
        // LAB bully: send ELECTION to the higher ids and wait for answers, or lead if there are none.
        let higher = (Bound::Excluded(&self.node), Bound::Unbounded);
        let question = Question { candidate: self.node.clone(), counter: self.counter };
        let mut asked = false;
        for id in self.others.range::<NodeId, _>(higher) {
            self.send(id, PeerMessage::BullyQuestion(question.clone()), cm);
            asked = true;
        }
        if asked {
            let patience = self.timing.patience(&self.node, self.given_up);
            self.stage = Some(Stage::Asking(now + patience));
        } else {
            self.become_leader(cm);
        }
        // END LAB
    }

    fn become_leader(&mut self, cm: &dyn Transport) {
        self.stage = None;
        // A lower id may have won this round already.
        let least = self.term.as_ref().map_or(1, |term| term.counter + 1);
        self.counter = self.counter.max(least);
        if self.counter > COUNTER_MAX {
            self.counter = COUNTER_MAX;
            return; // All rounds are used up: no term may be won twice.
        }
        let term = Term { counter: self.counter, leader: self.incarnation.clone() };
        // LAB bully: announce `term`, and adopt it.
        for id in &self.others {
            self.announce(id, &term, cm);
        }
        self.conclude(term);
        // END LAB
    }

    /// Adopts a result. It ends this server's campaign in the same or an earlier round, unless the winner has a lower
    /// id than this server.
    fn conclude(&mut self, term: Term) {
        if self.counter <= term.counter {
            self.counter = term.counter;
            if term.leader.node_id() >= self.node {
                self.stage = None;
            }
        }
        let leader = term.leader.node_id();
        // If an earlier incarnation of this server won that term, there is no leader.
        let is_alive = leader != self.node || term.leader == self.incarnation;
        self.leader = is_alive.then_some(leader);
        self.term = Some(term);
        self.given_up = 0;
    }

    fn handle_question(&mut self, question: &Question, now: Instant, cm: &dyn Transport) {
        if question.candidate >= self.node {
            return; // Only higher ids are asked.
        }
        let over = self.term.as_ref().is_some_and(|term| question.counter <= term.counter);
        let is_open = !over && question.counter >= self.counter;
        let is_candidate = self.stage.is_some() && question.counter <= self.counter;
        self.counter = self.counter.max(question.counter);
        self.answer(&question.candidate, is_open && !is_candidate, now, cm);
        match &self.term {
            _ if is_candidate || is_open => {}
            // The sender has missed this leader's announcement. One of this very round is already on its way.
            Some(term)
                if question.counter < term.counter && self.state() == ServerState::Leader =>
            {
                self.announce(&question.candidate, term, cm);
            }
            _ if self.leader().is_none() => self.start_election(now, cm),
            _ => {} // Heartbeats bring the outcome.
        }
    }

    /// Answers the ELECTION of the lower id `candidate`. `is_new` says that its round has no result, and that this server
    /// is no candidate in it yet.
    fn answer(&mut self, candidate: &NodeId, is_new: bool, now: Instant, cm: &dyn Transport) {
        // LAB bully: send ELECTION_OK, and take over a new round.
        let ok = ElectionOk { id: self.node.clone(), counter: self.counter };
        self.send(candidate, PeerMessage::ElectionOk(ok), cm);
        if is_new {
            self.campaign(now, cm);
        }
        // END LAB
    }

    fn handle_ok(&mut self, ok: &ElectionOk, now: Instant) {
        // LAB bully: a candidate that a higher id answers waits for COORDINATOR.
        if let Some(Stage::Asking(_)) = self.stage
            && ok.id > self.node
            && ok.counter >= self.counter
        {
            self.counter = ok.counter;
            let timing = ElectionTiming { election_timeout: 2 * self.timing.election_timeout };
            let patience = timing.patience(&self.node, self.given_up);
            self.stage = Some(Stage::Waiting(now + patience));
        }
        // END LAB
    }
}

impl Election for BullyElection {
    fn handle_message(&mut self, msg: &Message<PeerMessage>, now: Instant, cm: &dyn Transport) {
        match Self::parse_message(msg) {
            Some(BullyMessage::Question(question)) => self.handle_question(&question, now, cm),
            Some(BullyMessage::Ok(ok)) => self.handle_ok(&ok, now),
            Some(BullyMessage::Coordinator(news)) => _ = self.observe_term(&news.term),
            None => {}
        }
    }

    fn moved(&mut self, address: &Address) {
        self.address = address.clone();
    }

    fn start_election(&mut self, now: Instant, cm: &dyn Transport) {
        self.stage = None;
        if self.counter < COUNTER_MAX {
            self.counter += 1;
            self.campaign(now, cm);
        }
    }

    fn members_changed(&mut self, members: &[NodeId], now: Instant, cm: &dyn Transport) {
        let others = members.iter().filter(|id| **id != self.node).cloned().collect();
        let changed = self.others != others;
        self.others = others;
        if changed && self.stage.is_some() {
            self.start_election(now, cm);
        }
    }

    fn tick(&mut self, now: Instant, cm: &dyn Transport) {
        // LAB bully: act when the time of `self.stage` is over.
        match self.stage {
            Some(Stage::Asking(until)) if now >= until => self.become_leader(cm),
            Some(Stage::Waiting(until)) if now >= until => {
                self.given_up += 1;
                self.start_election(now, cm);
            }
            _ => {}
        }
        // END LAB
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
        self.stage = None;
        if let Some(term) = self.term.take() {
            self.conclude(term);
        }
    }

    fn state(&self) -> ServerState {
        match self.leader() {
            _ if self.stage.is_some() => ServerState::ElectionInProgress,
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
