//! How regular this server's heartbeats are, and how stable its leader: the figures for choosing timeouts.
//!
//! To other servers a late heartbeat looks like a failed server, so `status` reports the lateness. It is the time since
//! the previous heartbeat minus the interval. It covers every cause, such as a thread that woke late or had to wait for
//! the node's lock. `status` also reports the longest step, which holds that lock, and the number of leader changes. If
//! that number grows although no server failed, the timeouts are too short for this machine.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::domain::{NodeId, Term};
use crate::protocol::content::Lateness;
use crate::storage::LogIndex;

/// A disk that takes this long for one record counts as full, in milliseconds.
const DISK_HANGS_MS: u64 = 3_000;

/// The length of the parts into which the last minute is divided.
const PART: Duration = Duration::from_secs(10);
/// The number of parts in a minute.
const PARTS: usize = 6;

/// The longest of some durations, in the last minute and since the start.
#[derive(Debug, Default)]
pub(crate) struct Longest {
    /// The start of each part of the last minute, and its longest duration.
    parts: VecDeque<(Instant, Duration)>,
    since_start: Duration,
}

impl Longest {
    /// Adds a duration that ended at `now`.
    pub(crate) fn note(&mut self, duration: Duration, now: Instant) {
        self.since_start = self.since_start.max(duration);
        match self.parts.back_mut() {
            Some((began, longest)) if now < *began + PART => *longest = duration.max(*longest),
            _ => self.parts.push_back((now, duration)),
        }
        if self.parts.len() > PARTS {
            self.parts.pop_front();
        }
    }

    /// The longest durations, as of `now`.
    pub(crate) fn told(&self, now: Instant) -> Lateness {
        let recent = self.parts.iter().filter(|(began, _)| now < *began + PART * PARTS as u32);
        let recent = recent.map(|(_, longest)| *longest).max().unwrap_or_default();
        let ms = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Lateness { last_minute_ms: ms(recent), since_start_ms: ms(self.since_start) }
    }
}

/// Statistics on this server's heartbeats, its steps, and its leaders.
#[derive(Debug, Default)]
pub(crate) struct HeartbeatStats {
    last_beat: Option<Instant>,
    lateness: Longest,
    /// How long steps took, if the shell reports it.
    pub(crate) steps: Longest,
    /// The last record that is on disk.
    pub(crate) synced: LogIndex,
    /// A record that was not on disk at a heartbeat, and the time of that heartbeat.
    unsynced: Option<(LogIndex, Instant)>,
    followed: Option<(Term, NodeId)>,
    /// How often the leader or its term changed, after the first leader.
    pub(crate) leader_changes: u64,
}

impl HeartbeatStats {
    /// At a heartbeat: the last record in the log is `appended`.
    pub(crate) fn watch_disk(&mut self, appended: LogIndex, now: Instant) {
        let waiting = self.unsynced.filter(|(index, _)| *index > self.synced);
        self.unsynced = waiting.or((appended > self.synced).then_some((appended, now)));
    }

    /// For how long a record has been waiting for the disk at least, in milliseconds.
    pub(crate) fn disk_wait_ms(&self, now: Instant) -> u64 {
        let waiting = self.unsynced.filter(|(index, _)| *index > self.synced);
        waiting.map_or(0, |(_, since)| now.saturating_duration_since(since).as_millis() as u64)
    }

    /// Whether a record has been waiting so long that other servers should not rely on this disk.
    pub(crate) fn disk_hangs(&self, now: Instant) -> bool {
        self.disk_wait_ms(now) >= DISK_HANGS_MS
    }

    /// Records a heartbeat sent at `now`. One is due every `interval`.
    pub(crate) fn beat(&mut self, now: Instant, interval: Duration) {
        let late = self.last_beat.replace(now).map_or(Duration::ZERO, |last| {
            now.saturating_duration_since(last).saturating_sub(interval)
        });
        self.lateness.note(late, now);
    }

    /// How late heartbeats were.
    pub(crate) fn lateness(&self, now: Instant) -> Lateness {
        self.lateness.told(now)
    }

    /// Records that this server follows `leader` in `term`.
    pub(crate) fn follow(&mut self, term: Option<&Term>, leader: Option<&NodeId>) {
        let Some(now) = term.cloned().zip(leader.cloned()) else { return };
        let former = self.followed.replace(now);
        self.leader_changes += u64::from(former.is_some() && former != self.followed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::start;

    const INTERVAL: Duration = Duration::from_millis(100);

    fn at(ms: u64) -> Instant {
        start() + Duration::from_millis(ms)
    }

    fn late(pulse: &HeartbeatStats, ms: u64) -> (u64, u64) {
        let Lateness { last_minute_ms, since_start_ms } = pulse.lateness(at(ms));
        (last_minute_ms, since_start_ms)
    }

    #[test]
    fn a_late_heartbeat_counts_for_a_minute_and_in_the_worst_for_ever() {
        let mut pulse = HeartbeatStats::default();
        assert_eq!(late(&pulse, 0), (0, 0));
        for ms in [0, 100, 230, 300] {
            pulse.beat(at(ms), INTERVAL);
        }
        assert_eq!(late(&pulse, 300), (30, 30), "one that is early again does not undo it");
        for ms in (400..=61_000).step_by(100) {
            pulse.beat(at(ms), INTERVAL);
        }
        assert_eq!(late(&pulse, 61_000), (0, 30));
        pulse.beat(at(61_107), INTERVAL);
        assert_eq!(late(&pulse, 61_200), (7, 30));
        assert!(pulse.lateness.parts.len() <= PARTS);
    }

    #[test]
    fn the_first_leader_is_no_change_and_the_same_in_another_term_is_one() {
        let mut pulse = HeartbeatStats::default();
        let term = |counter| Term { counter, leader: "n3.1-0000".into() };
        pulse.follow(Some(&term(1)), None);
        pulse.follow(Some(&term(1)), Some(&"n3".into()));
        pulse.follow(Some(&term(1)), None);
        pulse.follow(Some(&term(1)), Some(&"n3".into()));
        assert_eq!(pulse.leader_changes, 0);
        pulse.follow(Some(&term(2)), Some(&"n3".into()));
        assert_eq!(pulse.leader_changes, 1);
    }
}
