//! Failure detection by heartbeats: a node that is silent for too long counts as dead.
//!
//! ```text
//!   heartbeats of n2   ♥    ♥    ♥    ♥
//!   timer for n2       ├────├────├────├─────── timeout ───────┤ n2 is disconnected
//! ```
//!
//! When a process dies, its machine closes its connections and everybody knows at once. When a
//! machine loses power or its cable, nothing arrives at all, and only a timeout can tell. A timeout
//! cannot tell dead from slow, though. A server that was suspected wrongly simply connects again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use log::warn;

use super::MetadataStore;
use crate::domain::{Heartbeat, Message, MessageType, NodeType};
use crate::network::Transport;

/// Watches the servers and clients that are connected to one node.
///
/// It never reads the clock, but is told the time. So a test can let an hour pass in no time.
#[derive(Debug)]
pub struct FailureDetector {
    /// The id of the node that owns this detector.
    pub node: String,
    /// What that node is; its heartbeats say so. `r#` makes the keyword `type` a plain name.
    pub r#type: NodeType,
    /// When each watched node last gave a sign of life.
    pub timers: BTreeMap<(NodeType, String), Instant>,
}

impl FailureDetector {
    /// The time between two heartbeats.
    pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

    /// The longest silence of a live node. It spans several heartbeats, so one may be late.
    pub const fn timeout(node_type: NodeType) -> Duration {
        match node_type {
            NodeType::Server => Duration::from_secs(3),
            // Nobody waits for a dead client, so there is no hurry.
            NodeType::Client => Duration::from_secs(10),
        }
    }

    /// The detector of a server. It watches nobody yet.
    pub fn new(server_id: &str) -> FailureDetector {
        let node = server_id.to_string();
        FailureDetector { node, r#type: NodeType::Server, timers: BTreeMap::new() }
    }

    /// Sends a heartbeat to every watched node: they watch this one in turn.
    pub fn send_heartbeat(&self, cm: &impl Transport, ms: &MetadataStore) {
        let body = Heartbeat { node_type: self.r#type, room_locations: ms.room_locations.clone() };
        let heartbeat = Message::with_body(MessageType::Heartbeat, &self.node, &body);
        for (_, id) in self.timers.keys() {
            cm.send_to_node(id, &heartbeat);
        }
    }

    /// Starts the timer of a node that has just connected.
    pub fn start_monitoring(&mut self, id: &str, node_type: NodeType, now: Instant) {
        self.timers.insert((node_type, id.to_string()), now);
    }

    /// Removes the timer of a node.
    pub fn stop_monitoring(&mut self, id: &str, node_type: NodeType) {
        self.timers.remove(&(node_type, id.to_string()));
    }

    /// Notes a heartbeat. One that arrives after its sender was given up changes nothing.
    pub fn reset_timer(&mut self, id: &str, node_type: NodeType, now: Instant) {
        // LAB failure-detector: Restart the node's timer, if it has one.
        if let Some(last_heard) = self.timers.get_mut(&(node_type, id.to_string())) {
            *last_heard = now;
        }
        // END LAB
    }

    /// Gives up every node that has been silent for longer than its timeout.
    pub fn check_timeouts(&mut self, cm: &impl Transport, now: Instant) {
        // LAB failure-detector: Call `on_failure_detected` for each timer that has expired.
        // The loop changes `timers`, which Rust forbids while an iterator borrows it. So it runs
        // over a copy.
        for ((node_type, id), last_heard) in self.timers.clone() {
            if now.duration_since(last_heard) > Self::timeout(node_type) {
                self.on_failure_detected(&id, node_type, cm);
            }
        }
        // END LAB
    }

    /// Gives up a node, once.
    ///
    /// It only ends the connection. The reader thread then cleans up, just as if the other side had
    /// closed it. So a silent death and a loud one take the same path.
    pub fn on_failure_detected(&mut self, id: &str, node_type: NodeType, cm: &impl Transport) {
        warn!("{id} has been silent for {:?}", Self::timeout(node_type));
        // LAB failure-detector: Stop watching the node, and end its connection.
        self.stop_monitoring(id, node_type);
        cm.disconnect(id);
        // END LAB
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::Outbox;

    /// A detector that watches n2, n3 and alice, and a function from seconds to instants.
    fn watching() -> (FailureDetector, impl Fn(u64) -> Instant) {
        let (mut detector, start) = (FailureDetector::new("n1"), Instant::now());
        detector.start_monitoring("n2", NodeType::Server, start);
        detector.start_monitoring("n3", NodeType::Server, start);
        detector.start_monitoring("alice", NodeType::Client, start);
        (detector, move |seconds| start + Duration::from_secs(seconds))
    }

    #[test]
    fn only_a_silent_node_is_given_up_and_a_client_later_than_a_server() {
        let ((mut detector, at), cm) = (watching(), Outbox::default());
        detector.reset_timer("n2", NodeType::Server, at(2));
        detector.check_timeouts(&cm, at(4));
        assert_eq!(cm.disconnected.take(), ["n3"]);
        detector.check_timeouts(&cm, at(11));
        assert_eq!(cm.disconnected.take(), ["n2", "alice"]);
    }

    #[test]
    fn a_late_heartbeat_revives_nobody() {
        let ((mut detector, at), cm) = (watching(), Outbox::default());
        detector.check_timeouts(&cm, at(60));
        detector.reset_timer("n2", NodeType::Server, at(61));
        assert!(detector.timers.is_empty());
    }

    #[test]
    fn heartbeats_go_to_servers_and_clients() {
        let ((detector, _), cm) = (watching(), Outbox::default());
        detector.send_heartbeat(&cm, &MetadataStore::new("n1"));
        assert!(cm.sent.take().iter().map(|(to, _)| to).eq(["n2", "n3", "alice"]));
    }
}
