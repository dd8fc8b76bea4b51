//! TCP health checks: which servers accept connections. Part of the design `raft`.
//!
//! ```text
//!   every health_check_interval         n1 ──connect──▶ n2     accepted: healthy; the connection is closed at once
//!   every other cluster node            n1 ──connect──▶ n3 ✗   refused, or nothing within the timeout: removed from
//!                                                              healthy_nodes until a later check reaches it
//! ```
//!
//! Promise: a node whose port accepts no connections leaves [`healthy_nodes`](Failover::healthy_nodes) within one
//! interval and two timeouts. It returns within the same time after it accepts them again. Price: a connection to each
//! node per interval.
//! Leaves out: decisions. An open port proves little, because the operating system accepts connections even for a
//! process that hangs. Votes decide who leads, and heartbeats decide who is alive. The health checks only inform
//! people, and programs that choose a server.
//!
//! This module does no I/O. The thread `health-check` of the [shell](crate::server::threads) connects to all
//! [`cluster_nodes`](Failover::cluster_nodes) at once without holding a lock, and reports the results. So a node that
//! does not answer delays the check of no other.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::domain::NodeId;

/// The interval and timeout of the health checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HealthTiming {
    /// From the end of one round of checks to the next.
    pub health_check_interval: Duration,
    /// How long a connection may take.
    pub health_check_timeout: Duration,
}

impl HealthTiming {
    /// The default of the settings. A connection to the other side of the earth takes 300 ms.
    #[cfg(test)]
    pub(crate) const FAST: Self = Self {
        health_check_interval: Duration::from_secs(1),
        health_check_timeout: Duration::from_millis(500),
    };
}

/// The results of the health checks. See the [module](self).
#[derive(Debug)]
pub struct Failover {
    /// The other servers of the cluster, and the addresses to check, `host:port`.
    pub cluster_nodes: BTreeMap<NodeId, String>,
    /// The current leader, which may be this server.
    pub current_leader: Option<NodeId>,
    /// The other servers whose port accepted the last connection, or was not checked yet.
    pub healthy_nodes: BTreeSet<NodeId>,
    /// The interval and timeout in use.
    pub timing: HealthTiming,
}

impl Failover {
    /// Starts without any nodes.
    pub fn new(timing: HealthTiming) -> Self {
        Self {
            cluster_nodes: BTreeMap::new(),
            current_leader: None,
            healthy_nodes: BTreeSet::new(),
            timing,
        }
    }

    /// Sets the other servers and their addresses, `host:port`. A server that is new or has moved counts as healthy
    /// until a check fails.
    pub(crate) fn update_cluster_nodes(&mut self, nodes: BTreeMap<NodeId, String>) {
        let is_new = |node: &(&NodeId, &String)| self.cluster_nodes.get(node.0) != Some(node.1);
        self.healthy_nodes.extend(nodes.iter().filter(is_new).map(|(id, _)| id.clone()));
        self.healthy_nodes.retain(|id| nodes.contains_key(id));
        self.cluster_nodes = nodes;
    }

    /// Whether no check of `node` at `address` has failed last. The checks learn of a new or moved node only in their next round.
    pub(crate) fn is_healthy(&self, node: &NodeId, address: &str) -> bool {
        self.healthy_nodes.contains(node)
            || self.cluster_nodes.get(node).is_none_or(|known| known != address)
    }

    /// Handles the result of a check of `node` at `address`: `alive` if the port accepted the connection. Ignored if
    /// the node has left or moved since the check began.
    pub fn checked(&mut self, node: &NodeId, address: &str, alive: bool) {
        if self.cluster_nodes.get(node).is_none_or(|known| known != address) {
            return;
        }
        if alive {
            if self.healthy_nodes.insert(node.clone()) {
                log::info!("health check: {node} accepts connections again");
            }
        } else if self.healthy_nodes.remove(node) {
            let leads = self.current_leader.as_ref() == Some(node);
            let leader = if leads { ", the leader," } else { "" };
            log::warn!("health check: {node}{leader} accepts no connections at {address}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(nodes: &[(&str, &str)]) -> BTreeMap<NodeId, String> {
        nodes.iter().map(|(id, address)| ((*id).into(), (*address).into())).collect()
    }

    /// Has the nodes n2 and n3.
    fn failover() -> Failover {
        let mut failover = Failover::new(HealthTiming::FAST);
        failover.update_cluster_nodes(nodes(&[("n2", "h:2"), ("n3", "h:3")]));
        failover
    }

    fn healthy(failover: &Failover) -> Vec<&str> {
        failover.healthy_nodes.iter().map(NodeId::as_str).collect()
    }

    #[test]
    fn a_node_is_healthy_until_a_check_fails_and_again_when_one_succeeds() {
        let mut failover = failover();
        assert_eq!(healthy(&failover), ["n2", "n3"]);
        for alive in [true, false, false, true] {
            failover.checked(&"n2".into(), "h:2", alive);
            assert_eq!(healthy(&failover), &["n2", "n3"][usize::from(!alive)..]);
        }
    }

    #[test]
    fn a_node_that_joins_or_moves_between_two_rounds_is_healthy() {
        let mut failover = failover();
        failover.checked(&"n3".into(), "h:3", false);
        assert!(!failover.is_healthy(&"n3".into(), "h:3"));
        assert!(failover.is_healthy(&"n3".into(), "h:33"));
        assert!(failover.is_healthy(&"n4".into(), "h:4"));
    }

    #[test]
    fn an_answer_about_a_node_that_left_or_moved_meanwhile_says_nothing() {
        let mut failover = failover();
        failover.checked(&"n3".into(), "h:3", false);
        failover.update_cluster_nodes(nodes(&[("n3", "h:33")]));
        failover.checked(&"n2".into(), "h:2", true);
        failover.checked(&"n3".into(), "h:3", false);
        assert_eq!(healthy(&failover), ["n3"], "n2 left, and nobody tried the new address of n3");
    }
}
