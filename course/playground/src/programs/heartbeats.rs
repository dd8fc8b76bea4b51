//! The class diagram's failure detector, which decides the ring of its election.

use std::any::Any;
use std::time::Duration;

use serde_json::{Value, json};
use textbook::domain::NodeType;

use super::{Effect, Node, Outbox, Packet, Timer, election, name};
use crate::cores::failure_detector::{FailureDetector, Instant};
use crate::rules::NODES;
use crate::world::monitor::SharedMonitor;

const INTERVAL: u64 = FailureDetector::HEARTBEAT_INTERVAL.as_millis() as u64;
const TIMEOUT: u64 = FailureDetector::timeout(NodeType::Server).as_millis() as u64;
/// The challenge's timeout, which is longer than one interval and shorter than two.
const SHORT_TIMEOUT: u64 = 600;

struct Heartbeat;

pub(super) struct Server {
    id: usize,
    detector: FailureDetector,
    /// The detector's timeout is a constant. So a shorter one is a clock that runs this many times as fast.
    clock_speed: u64,
    heartbeat_at: u64,
    election: election::Server,
}

impl Server {
    pub(super) fn new(id: usize, is_short: bool, monitor: SharedMonitor) -> Server {
        let mut server = Server {
            id,
            detector: FailureDetector::new(&name(id)),
            clock_speed: if is_short { TIMEOUT / SHORT_TIMEOUT } else { 1 },
            heartbeat_at: INTERVAL,
            election: election::Server::new(id, NODES, monitor),
        };
        server.restart(0);
        server
    }

    fn peers(&self) -> impl Iterator<Item = usize> + use<> {
        let id = self.id;
        (0..NODES).filter(move |peer| *peer != id)
    }

    fn clock(&self, now: u64) -> Instant {
        Instant(Duration::from_millis(now * self.clock_speed))
    }

    fn is_suspected(&self, peer: usize) -> bool {
        peer != self.id && !self.detector.timers.contains_key(&(NodeType::Server, name(peer)))
    }
}

impl Node for Server {
    fn tick(&mut self, now: u64, _: &[usize]) -> Effect {
        self.detector.check_timeouts(&Outbox::default(), self.clock(now));
        let ring: Vec<_> = (0..NODES).filter(|peer| !self.is_suspected(*peer)).collect();
        let mut effect = self.election.tick(now, &ring);
        if now >= self.heartbeat_at {
            self.heartbeat_at += INTERVAL;
            // No routine, so that a step ends while they are on their way.
            effect.sent.extend(self.peers().map(|to| Packet {
                to,
                text: "HEARTBEAT".into(),
                label: "♥".into(),
                sort: "beat",
                is_routine: false,
                body: Box::new(Heartbeat),
            }));
        }
        effect
    }

    fn receive(&mut self, from: usize, body: Box<dyn Any>, now: u64) -> Effect {
        if !body.is::<Heartbeat>() {
            return self.election.receive(from, body, now);
        }
        // A server that was suspected wrongly connects again, which also starts its timer.
        self.detector.start_monitoring(&name(from), NodeType::Server, self.clock(now));
        Effect::default()
    }

    fn restart(&mut self, now: u64) {
        self.election.restart(now);
        self.heartbeat_at = now + INTERVAL;
        for peer in self.peers() {
            self.detector.start_monitoring(&name(peer), NodeType::Server, self.clock(now));
        }
    }

    fn state(&self) -> Value {
        let mut state = self.election.state();
        let suspected: Vec<_> =
            self.peers().filter(|peer| self.is_suspected(*peer)).map(name).collect();
        let leader = state["fields"]["leader"].as_str().filter(|_| state["role"] == "follower");
        let suspicion =
            (!suspected.is_empty()).then(|| format!("suspects {}", suspected.join(" ")));
        let notes: Vec<_> =
            leader.map(|id| format!("of {id}")).into_iter().chain(suspicion).collect();
        (state["notes"], state["links"]) = (json!(notes), Value::Null);
        state
    }

    /// The timer of the peer that has been silent for longest.
    fn timer(&self) -> Option<Timer> {
        let heard = self.detector.timers.values().map(|heard| heard.0.as_millis() as u64).min()?;
        Some(Timer { due: (heard + TIMEOUT) / self.clock_speed, span: TIMEOUT / self.clock_speed })
    }
}
