//! Protects the log from one server with a wrong clock.
//!
//! The leader's clock gives each entry its time, and `--retain`, sessions and tokens go by that time. So one leader whose clock is a
//! month wrong could make all servers drop all messages. Each heartbeat therefore has the clock of its sender. A server uses the median
//! of all clocks if its own one is far from that.
//!
//! Leaves out: two clocks that differ, without a third one. The earlier one then decides what is dropped, but the leader's own one
//! still gives the time.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::domain::NodeId;
use crate::domain::timestamp::AHEAD_MS_MAX;
use crate::server::step::Step;

/// How long the clock in a heartbeat counts.
const FRESH: Duration = Duration::from_secs(10);

/// The clocks of the other servers.
#[derive(Debug, Default)]
pub(crate) struct Clocks {
    /// The time in the last heartbeat of each, in milliseconds since 1970, and when it arrived.
    heard: BTreeMap<NodeId, (u64, Instant)>,
}

impl Clocks {
    /// The clock of `from` is at `clock_ms`.
    pub(crate) fn note(&mut self, from: &NodeId, clock_ms: u64, now: Instant) {
        self.heard.insert(from.clone(), (clock_ms, now));
    }

    /// The time by the clock of `node`, or an earlier one if its last heartbeat was delayed. Without a heartbeat, this server's time.
    pub(crate) fn of(&self, node: &NodeId, step: &Step) -> u64 {
        let since = |at: &Instant| step.now.saturating_duration_since(*at).as_millis() as u64;
        self.heard.get(node).map_or(step.wall_ms, |(ms, at)| ms.saturating_add(since(at)))
    }

    /// The time by each clock, this server's included.
    fn all(&self, step: &Step) -> impl Iterator<Item = u64> {
        let now = step.now;
        let fresh = self.heard.values().filter(move |(_, at)| now < *at + FRESH);
        let others = fresh.map(move |(ms, at)| ms + now.duration_since(*at).as_millis() as u64);
        others.chain([step.wall_ms])
    }

    /// The time by the clock that is furthest behind.
    pub(crate) fn earliest_ms(&self, step: &Step) -> u64 {
        self.all(step).min().unwrap_or(step.wall_ms)
    }

    /// `step`, with the time of the other servers if this server's clock differs from most.
    pub(crate) fn corrected<'a>(&self, step: &Step<'a>) -> Step<'a> {
        let differs = |ms: &u64| ms.abs_diff(step.wall_ms) > AHEAD_MS_MAX;
        let mut wall_ms = step.wall_ms;
        if 2 * self.all(step).filter(differs).count() > self.all(step).count() {
            let mut all: Vec<u64> = self.all(step).collect();
            all.sort_unstable();
            wall_ms = all[all.len() / 2];
        }
        Step { wall_ms, ..*step }
    }
}
