//! Component 7, the node orchestrator: it routes each message to its component.
//!
//! It has no socket, file or clock. After each call, the caller saves the new entries of
//! [`Node::log`], and then sends what [`Node::take_sent`] returns.

use crate::election::ElectionManager;
use crate::failure::FailureDetector;
use crate::membership::MembershipManager;
use crate::message::{Members, Millis, Term};
use crate::ordering::OrderingManager;
use crate::{Entry, Id, Message};

/// Messages to send, each with its recipient.
pub(crate) type Outbox = Vec<(Id, Message)>;

/// One node.
#[derive(Debug, Default)]
pub struct Node {
    pub(crate) membership: MembershipManager,
    failure: FailureDetector,
    pub(crate) election: ElectionManager,
    pub(crate) ordering: OrderingManager,
    out: Outbox,
}

impl Node {
    /// The node `id`, which starts at `now` as a follower, with the `log` from its disk.
    pub fn new(id: Id, peers: &[Id], log: Vec<Entry>, now: Millis) -> Node {
        let mut node = Node::default();
        node.membership.node_id = id;
        node.membership.peers.extend(peers.iter().map(|peer| (*peer, None)));
        node.election.term = log.last().map_or(0, |entry| entry.term);
        node.ordering.log = log;
        node.failure.record_heartbeat(now);
        node
    }

    /// The delivered entries, in order.
    pub fn log(&self) -> &[Entry] {
        &self.ordering.log
    }

    /// The leader that this node follows, and its term.
    pub fn leader(&self) -> Option<(Id, Term)> {
        self.membership.leader_id.map(|leader| (leader, self.election.term))
    }

    /// The messages sent since the last call, each with its recipient.
    pub fn take_sent(&mut self) -> Vec<(Id, Message)> {
        std::mem::take(&mut self.out)
    }

    /// A client of this node has written `text`.
    pub fn chat(&mut self, text: &str) {
        self.on_chat(self.membership.node_id, text);
    }

    /// Handles a message of another node. This `match` is the whole protocol.
    pub fn on_receive_message(&mut self, from: Id, message: Message, now: Millis) {
        match message {
            Message::Join(term, peers) => self.on_join(from, term, &peers),
            Message::Heartbeat(term) | Message::Coordinator(term) => {
                self.on_leader(from, term, now);
            }
            Message::Election => {
                if self.election.on_election(from, &mut self.membership, now, &mut self.out) {
                    self.begin_leading(now);
                }
            }
            Message::ElectionOk => self.election.on_election_ok(now),
            Message::Chat(sender_id, text) => self.on_chat(sender_id, &text),
            // In a catch-up, the leader also sends the entries of earlier terms.
            Message::SeqChat(entry) if self.membership.leader_id == Some(from) => {
                self.ordering.on_seq_chat(entry, 0);
            }
            Message::SeqChat(entry) => self.ordering.on_seq_chat(entry, self.election.term),
            Message::CatchupReq(last_seq) => {
                for entry in self.ordering.get_messages_after(last_seq) {
                    self.out.push((from, Message::SeqChat(entry.clone())));
                }
            }
        }
    }

    /// Sends heartbeats and checks the timers. Call it once in each monitoring interval.
    pub fn tick(&mut self, now: Millis) {
        if self.membership.is_leader() {
            if self.failure.is_heartbeat_due(now) {
                self.failure.record_heartbeat(now);
                self.broadcast(&Message::Heartbeat(self.election.term));
            }
        } else if self.election.tick(&mut self.membership, now, &mut self.out) {
            self.begin_leading(now);
        } else if !self.election.is_running() && self.failure.suspects_leader(now) {
            self.start_election(now);
        }
    }

    /// Gives up the leader, and campaigns.
    pub fn start_election(&mut self, now: Millis) {
        if self.election.start(&mut self.membership, now, &mut self.out) {
            self.begin_leading(now);
        }
    }

    fn begin_leading(&mut self, now: Millis) {
        self.failure.record_heartbeat(now);
        self.ordering.buffer.clear();
    }

    fn on_join(&mut self, from: Id, term: Term, peers: &Members) {
        // A node may be among its own seeds.
        if from == self.membership.node_id {
            return;
        }
        // A restarted node that led in an old term would be ignored, and still stop all elections.
        if self.membership.leader_id.is_none() {
            self.election.term = self.election.term.max(term);
        }
        let mut has_news = false;
        for (&id, &addr) in peers {
            has_news |= self.membership.add_peer(id, addr, from);
        }
        let join = self.membership.join_message(self.election.term);
        if has_news {
            self.broadcast(&join);
        } else if peers.len() < self.membership.peers.len() {
            self.out.push((from, join));
        }
    }

    /// A Bully follows a lower id only for one timeout, in which it catches up. Then it takes over.
    fn on_leader(&mut self, from: Id, term: Term, now: Millis) {
        let is_lower = from < self.membership.node_id;
        if is_lower && self.election.is_running() {
            self.election.term = self.election.term.max(term);
        } else if self.election.accept_leader(term) {
            let is_new = self.membership.leader_id.replace(from) != Some(from);
            if is_new {
                self.out.push((from, Message::CatchupReq(self.ordering.last_seq())));
            }
            if is_new || !is_lower {
                self.failure.record_heartbeat(now);
            }
        }
    }

    /// Nothing acknowledges a CHAT, and nothing repeats it. Without a live leader it is lost.
    fn on_chat(&mut self, sender_id: Id, text: &str) {
        if self.membership.is_leader() {
            let entry = self.ordering.assign(self.election.term, sender_id, text);
            self.broadcast(&Message::SeqChat(entry));
        } else if let Some(leader) = self.membership.leader_id {
            self.out.push((leader, Message::Chat(sender_id, text.to_string())));
        }
    }

    fn broadcast(&mut self, message: &Message) {
        self.out.extend(self.membership.others().map(|id| (id, message.clone())));
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    #[test]
    fn a_follower_catches_up_once_and_forwards_to_its_leader() {
        let mut node = Node::new(1, &[2], vec![Entry::new(1, 1, 1, "old")], 0);
        node.on_receive_message(2, Message::Coordinator(2), 0);
        node.on_receive_message(2, Message::Heartbeat(2), 800);
        node.chat("new");
        assert_eq!(
            node.take_sent(),
            [(2, Message::CatchupReq(1)), (2, Message::Chat(1, "new".into()))]
        );
    }

    #[test]
    fn a_joining_node_learns_the_members_and_the_term() {
        let mut node = Node::new(3, &[], Vec::new(), 0);
        let peers = [1, 2].map(|id| (id, SocketAddr::from(([127, 0, 0, 1], id as u16))));
        node.on_receive_message(1, Message::Join(7, peers.into()), 0);
        node.take_sent();
        node.tick(2600);
        assert_eq!(node.take_sent(), [1, 2].map(|id| (id, Message::Coordinator(8))));
    }

    #[test]
    fn a_higher_id_catches_up_with_the_old_terms_and_then_takes_over() {
        // Node 3 is dead, so node 2 waits for its answer while the heartbeats of node 1 go on.
        let log = vec![Entry::new(1, 1, 3, "old")];
        let mut nodes = [Node::new(1, &[2], log.clone(), 0), Node::new(2, &[1, 3], Vec::new(), 0)];
        nodes[0].start_election(0);
        nodes[0].take_sent();
        for now in (0..10_000).step_by(100) {
            for (from, to) in [(0, 1), (1, 0)] {
                nodes[from].tick(now);
                for (_, message) in nodes[from].take_sent().into_iter().filter(|it| it.0 != 3) {
                    nodes[to].on_receive_message(from as Id + 1, message, now);
                }
            }
        }
        for node in &nodes {
            assert_eq!((node.leader(), node.log()), (Some((2, 3)), &log[..]));
        }
    }
}
