//! One adapter for each core. It stands in for the program's threads, and puts its messages into words.

mod causal;
mod election;
mod gossip;
mod heartbeats;
mod raft;
mod total_order;

use std::cell::RefCell;
use std::rc::Rc;

use fastrand::Rng;
use textbook::domain::Message;
use textbook::network::Transport;

use crate::Result;
use crate::rules::{self, Removed};
use crate::world::World;
use crate::world::monitor::{Monitor, SharedMonitor};
use crate::world::node::{Effect, Node, Packet, Timer, name, open, with_log};

/// A world of `count` nodes. `new` gets a node's number, the source of its seed, and the monitor.
fn world<N: Node + 'static>(
    count: usize,
    seed: u64,
    new: impl Fn(usize, &mut Rng, SharedMonitor) -> N,
) -> World {
    let (mut rng, monitor) = (Rng::with_seed(seed), Monitor::shared(count));
    let nodes =
        (0..count).map(|id| Box::new(new(id, &mut rng, Rc::clone(&monitor))) as _).collect();
    World::new(nodes, rng, monitor)
}

fn causal(seed: u64, holds_back: bool) -> World {
    world(causal::NODES, seed, |id, _, monitor| causal::Server::new(id, 1, holds_back, monitor))
}

fn raft(count: usize, seed: u64, removed: Option<Removed>) -> World {
    world(count, seed, |id, rng, monitor| {
        raft::Server::new(id, count, rng.u64(..), removed, monitor)
    })
}

pub(crate) fn start(program: &str, seed: u64) -> Result<World> {
    Ok(match program {
        "election" => world(election::NODES, seed, |id, _, monitor| {
            election::Server::new(id, election::NODES, monitor)
        }),
        "causal" => causal(seed, true),
        "total-order" => {
            world(total_order::NODES, seed, |id, _, monitor| total_order::Server::new(id, monitor))
        }
        "raft" => raft(raft::NODES, seed, None),
        "gossip" => world(gossip::NODES, seed, |id, _, _| gossip::Server::new(id)),
        _ => return Err("The programs are election, causal, total-order, raft and gossip.".into()),
    })
}

/// The world of the challenge that is about `rule`.
pub(crate) fn start_challenge(rule: Removed, is_removed: bool, seed: u64) -> Result<World> {
    let mut started = match rule {
        Removed::HoldBack => causal(seed, !is_removed),
        Removed::Timeout => world(rules::NODES, seed, |id, _, monitor| {
            heartbeats::Server::new(id, is_removed, monitor)
        }),
        // The small total order has no majority that could be put back. Raft is the sequencer that has one.
        Removed::Majority if is_removed => start("total-order", seed)?,
        _ => raft(rules::NODES, seed, is_removed.then_some(rule)),
    };
    started.goal = is_removed.then(|| rule.goal());
    Ok(started)
}

/// The network of the class diagram's algorithms. Each message has its recipient, or none for a broadcast.
#[derive(Default)]
struct Outbox(RefCell<Vec<(Option<String>, Message)>>);

impl Outbox {
    /// What the server `from` has sent to the others of `count` servers.
    fn take(&self, from: usize, count: usize) -> Vec<(usize, Message)> {
        let mut sent = Vec::new();
        for (recipient, message) in self.0.take() {
            let is_meant =
                |to: &usize| recipient.as_ref().map_or(*to != from, |only| *only == name(*to));
            sent.extend((0..count).filter(is_meant).map(|to| (to, message.clone())));
        }
        sent
    }
}

impl Transport for Outbox {
    fn send_to_node(&self, node_id: &str, msg: &Message) {
        self.0.borrow_mut().push((Some(node_id.into()), msg.clone()));
    }

    fn broadcast_to_all(&self, msg: &Message) {
        self.0.borrow_mut().push((None, msg.clone()));
    }

    fn disconnect(&self, _: &str) {}
}
