//! One adapter for each core. It stands in for the program's threads, and puts its messages into words.

mod causal;
mod election;
mod gossip;
mod raft;
mod total_order;

use std::cell::RefCell;

use fastrand::Rng;
use textbook::domain::Message;
use textbook::network::Transport;

use crate::Result;
use crate::world::node::{Effect, Node, Packet, Timer, name, open, with_log};

pub(crate) fn nodes(program: &str, rng: &mut Rng) -> Result<Vec<Box<dyn Node>>> {
    fn all<N: Node + 'static>(count: usize, new: impl FnMut(usize) -> N) -> Vec<Box<dyn Node>> {
        (0..count).map(new).map(|node| Box::new(node) as _).collect()
    }
    Ok(match program {
        "election" => all(election::NODES, election::Server::new),
        "causal" => all(causal::NODES, |id| causal::Server::new(id, 1)),
        "total-order" => all(total_order::NODES, total_order::Server::new),
        "raft" => all(raft::NODES, |id| raft::Server::new(id, rng.u64(..))),
        "gossip" => all(gossip::NODES, gossip::Server::new),
        _ => return Err("The programs are election, causal, total-order, raft and gossip.".into()),
    })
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
