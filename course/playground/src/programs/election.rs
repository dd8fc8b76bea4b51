//! The class diagram's election. A server is told which others it reaches: by the world, or by the detector of `heartbeats`.

use std::any::Any;
use std::rc::Rc;

use serde_json::{Value, json};
use textbook::domain::Message;
use textbook::server::{ElectionMessage, ElectionModule, RingNeighbor, RingPosition};

use super::{Effect, Node, Outbox, Packet, name, open};
use crate::world::monitor::SharedMonitor;

pub(super) const NODES: usize = 5;
/// As in the election thread.
const RETRY_INTERVAL: u64 = 1000;

pub(super) struct Server {
    id: usize,
    /// The number of servers.
    count: usize,
    election: ElectionModule,
    leader: Option<String>,
    /// Empty until the first tick.
    ring: Vec<usize>,
    retry_at: u64,
    outbox: Outbox,
    monitor: SharedMonitor,
}

impl Server {
    pub(super) fn new(id: usize, count: usize, monitor: SharedMonitor) -> Server {
        let election = ElectionModule::new(position(id, &(0..count).collect::<Vec<_>>()));
        Server {
            id,
            count,
            election,
            leader: None,
            ring: Vec::new(),
            retry_at: 0,
            outbox: Outbox::default(),
            monitor,
        }
    }

    fn effect(&self, source: &'static str, is_routine: bool) -> Effect {
        self.monitor.borrow_mut().set_leader(self.id, self.leader == Some(name(self.id)));
        let sent = self.outbox.take(self.id, self.count).into_iter().map(|(to, message)| {
            let (text, sort, _) = describe(&message);
            Packet { to, text, label: label(&message), sort, is_routine, body: Box::new(message) }
        });
        Effect { source, sent: sent.collect() }
    }
}

fn position(id: usize, ring: &[usize]) -> RingPosition {
    let at = ring.partition_point(|other| *other < id);
    let neighbour = |offset| RingNeighbor::new(&name(ring[(at + offset) % ring.len()]));
    RingPosition {
        server_id: name(id),
        left: neighbour(ring.len() - 1),
        right: neighbour(1),
        members: ring.iter().copied().map(name).collect(),
    }
}

fn label(message: &Message) -> String {
    match ElectionModule::parse_message(message).expect("a server has made it").1 {
        ElectionMessage::Probe { id, k: 0, .. } => format!("Probe\n{id}"),
        ElectionMessage::Probe { id, k, d, .. } => format!("Probe {id}\nhop {d} of {}", 1 << k),
        ElectionMessage::Reply { id, .. } => format!("Reply\n{id}"),
        ElectionMessage::Leader { id } => format!("Leader\n{id}"),
    }
}

/// The words, the colour and the handler of a message.
fn describe(message: &Message) -> (String, &'static str, &'static str) {
    match ElectionModule::parse_message(message).expect("a server has made it").1 {
        ElectionMessage::Probe { id, k, d, .. } => (
            format!("PROBE of {id}, phase {k}, hop {d}"),
            "vote",
            "election_module.rs: handle_probe",
        ),
        ElectionMessage::Reply { id, k, .. } => {
            (format!("REPLY for {id}, phase {k}"), "ack", "election_module.rs: handle_reply")
        }
        ElectionMessage::Leader { id } => (format!("LEADER {id}"), "order", DISPATCH),
    }
}

const DISPATCH: &str = "election_module.rs: handle_message";

impl Node for Server {
    fn tick(&mut self, now: u64, reachable: &[usize]) -> Effect {
        if self.ring == reachable && now < self.retry_at {
            return Effect::default();
        }
        self.retry_at = now + RETRY_INTERVAL;
        if self.ring != reachable {
            self.ring = reachable.into();
            self.election = ElectionModule::new(position(self.id, reachable));
            self.leader = self.election.start_election(&self.outbox);
            return self.effect("election_module.rs: start_election", false);
        }
        match &self.leader {
            None => {
                self.election.send_probes(&self.outbox);
                self.effect("election_module.rs: send_probes", false)
            }
            Some(leader) if *leader == name(self.id) && self.ring.len() > 1 => {
                self.election.announce(leader, &self.outbox);
                self.effect("election_module.rs: announce", true)
            }
            Some(_) => Effect::default(),
        }
    }

    fn receive(&mut self, _: usize, body: Box<dyn Any>, _: u64) -> Effect {
        let message = open(body);
        let (ring, _) = ElectionModule::parse_message(&message).expect("a server has made it");
        let source =
            if ring == self.election.node.members { describe(&message).2 } else { DISPATCH };
        let leader = self.election.handle_message(&message, &self.outbox).expect("it was parsed");
        let is_repeat = leader.is_some() && leader == self.leader;
        self.leader = leader.or(self.leader.take());
        self.effect(source, is_repeat)
    }

    fn restart(&mut self, _: u64) {
        *self = Server::new(self.id, self.count, Rc::clone(&self.monitor));
        self.monitor.borrow_mut().set_leader(self.id, false);
    }

    fn state(&self) -> Value {
        let role = match &self.leader {
            Some(leader) if *leader == name(self.id) => "leader",
            Some(_) => "follower",
            None => "candidate",
        };
        let (ring, phase) = (self.election.node.members.join(" "), self.election.k.to_string());
        let RingPosition { left, right, .. } = &self.election.node;
        let links = (0..self.count).map(name).map(|other| {
            let is_neighbour = other == left.server_id || other == right.server_id;
            (other, if is_neighbour { "ring" } else { "unused" })
        });
        let note = self.leader.as_ref().filter(|_| role == "follower").map(|id| format!("of {id}"));
        let mut notes = vec![note.unwrap_or_else(|| format!("phase {phase}"))];
        // Candidates that disagree on the ring ignore each other's messages.
        let members = &self.election.node.members;
        let missing: Vec<_> =
            (0..self.count).map(name).filter(|id| !members.contains(id)).collect();
        if role == "candidate" && !missing.is_empty() {
            notes.push(format!("without {}", missing.join(" ")));
        }
        json!({
            "role": role,
            "links": links.collect::<Value>(),
            "notes": notes,
            "fields": { "leader": self.leader, "phase": phase, "ring": ring },
        })
    }
}
