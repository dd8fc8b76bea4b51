//! Component 3, the failure detector: the leader sends heartbeats, and followers miss them.
//!
//! It reads no clock. Times are milliseconds since any fixed moment, and the caller passes them in.

use crate::message::Millis;

/// How often the leader sends a heartbeat.
pub const HEARTBEAT_INTERVAL_MS: Millis = 800;
/// How long the leader may be silent before a follower starts an election.
pub const LEADER_TIMEOUT_MS: Millis = 2500;

#[derive(Debug, Default)]
pub(crate) struct FailureDetector {
    /// When the leader last gave a sign of life. At the leader, that is its own last one.
    last_seen_time: Millis,
}

impl FailureDetector {
    pub(crate) fn record_heartbeat(&mut self, now: Millis) {
        self.last_seen_time = now;
    }

    /// At the leader.
    pub(crate) fn is_heartbeat_due(&self, now: Millis) -> bool {
        now >= self.last_seen_time + HEARTBEAT_INTERVAL_MS
    }

    /// At a follower. It cannot tell a dead leader from a slow one, or from a cut link.
    pub(crate) fn suspects_leader(&self, now: Millis) -> bool {
        now > self.last_seen_time + LEADER_TIMEOUT_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_timers_count_from_the_last_heartbeat() {
        let mut detector = FailureDetector::default();
        detector.record_heartbeat(1000);
        assert!(!detector.is_heartbeat_due(1799) && detector.is_heartbeat_due(1800));
        assert!(!detector.suspects_leader(3500) && detector.suspects_leader(3501));
    }
}
