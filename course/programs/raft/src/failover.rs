//! Health checks: which servers answer.
//!
//! The result is for people. Raft must not use it: if each side of a partition counted its majority
//! among the healthy servers alone, both sides would commit.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use crossbeam_channel::tick;
use log::info;
use textbook_wire::{self as wire, Addresses};

use crate::message::{Body, Message};

const HEALTH_CHECK_INTERVAL: Duration = Duration::from_secs(3);

pub(crate) struct Failover {
    id: String,
    cluster_nodes: Addresses,
    healthy_nodes: BTreeSet<String>,
}

impl Failover {
    pub(crate) fn new(id: &str, cluster_nodes: Addresses) -> Failover {
        let healthy_nodes = cluster_nodes.keys().cloned().collect();
        Failover { id: id.into(), cluster_nodes, healthy_nodes }
    }

    /// The thread's loop. It owns its state, and so needs no lock.
    pub(crate) fn monitor(mut self) {
        for _ in tick(HEALTH_CHECK_INTERVAL) {
            self.check_node_health();
        }
    }

    fn check_node_health(&mut self) {
        for (id, address) in &self.cluster_nodes {
            let is_alive = status(&self.id, *address).is_some();
            if is_alive && self.healthy_nodes.insert(id.clone()) {
                info!("{id} is healthy again");
            } else if !is_alive && self.healthy_nodes.remove(id) {
                info!("{id} does not answer");
            }
        }
    }
}

/// A server's term and leader, if it answers.
///
/// Connecting alone would prove little: the system also accepts connections for a frozen process.
pub(crate) fn status(from: &str, address: SocketAddr) -> Option<(u64, Option<String>)> {
    let request = Message { from: from.into(), body: Body::GetStatus };
    match wire::call(&wire::connect(address).ok()?, &request).ok()?.body {
        Body::Status { term, leader } => Some((term, leader)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_server_that_accepts_but_never_answers_is_not_healthy() {
        let (alive, _folder) = crate::server::tests::alone("n2");
        let frozen = TcpListener::bind("127.0.0.1:0").unwrap();
        let nodes = [("n2".into(), alive), ("n3".into(), frozen.local_addr().unwrap())];
        let mut failover = Failover::new("n1", nodes.into());
        assert!((0..10).any(|_| {
            failover.check_node_health();
            failover.healthy_nodes.iter().eq(["n2"])
        }));
    }
}
