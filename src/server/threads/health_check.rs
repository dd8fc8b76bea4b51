//! The thread `health-check`: connects to the other servers for [`Failover`](crate::server::Failover).

use std::sync::Arc;
use std::thread::Builder;
use std::time::Duration;

use super::Shell;
use crate::network::health_check::is_node_alive;
use crate::server::core::neighbours::ServerInfo;

impl Shell {
    /// The body of `health-check`.
    pub(super) fn monitor_nodes(self: &Arc<Self>) {
        while self.check_node_health().is_some_and(|interval| self.threads.wait(interval)) {}
    }

    /// One round of checks, all at once. Returns the time until the next round.
    /// `None` if there are no health checks.
    fn check_node_health(self: &Arc<Self>) -> Option<Duration> {
        let (nodes, timing) = self.step(|node, _| {
            let leader = node.leader_id();
            let core = &mut node.core;
            let failover = core.failover.as_mut()?;
            let address_of = |info: &ServerInfo| info.address.as_str().to_string();
            let nodes = core.servers.iter().map(|(id, info)| (id.clone(), address_of(info)));
            failover.update_cluster_nodes(nodes.collect());
            failover.current_leader = leader;
            Some((failover.cluster_nodes.clone(), failover.timing))
        })?;
        std::thread::scope(|scope| {
            for (id, address) in &nodes {
                let check = move || {
                    let outcome = is_node_alive(address, timing.health_check_timeout);
                    if let Err(error) = &outcome {
                        log::debug!("health check of {id} at {address}: {error}");
                    }
                    self.step(|node, _| {
                        if let Some(failover) = &mut node.failover {
                            failover.checked(id, address, outcome.is_ok());
                        }
                    });
                };
                // `scope.spawn` would panic if the system refuses a thread.
                let thread = Builder::new().name(format!("health-check-{id}"));
                if let Err(error) = thread.spawn_scoped(scope, check) {
                    log::debug!("no health check of {id}: cannot start a thread: {error}");
                }
            }
        });
        Some(timing.health_check_interval)
    }
}
