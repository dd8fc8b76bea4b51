//! What a leader knows about one other server: `nextIndex` and `matchIndex` of Figure 2, and how to send to it.
//!
//! ```text
//!              accepted                     next index is before the log's base
//!   Probe ───────────────▶ Replicate              ┌────────────▶ Snapshot
//!     ▲  one request at a    │   as many as fit   │                  │ chunk by chunk
//!     └────── rejected ──────┘   the window       └── has it all ◀───┘
//! ```
//!
//! A new leader does not know up to where the logs agree, so it sends one request at a time. Once it knows, it sends
//! without waiting for answers (pipelining, thesis 10.2.1), at most [`WINDOW_BYTES`] ahead. Under load it gathers entries, so that one request has many.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::Snapshot;
use crate::domain::Index;

/// Maximum bytes of entries in one request: small enough to leave room for other servers' heartbeats on a slow link.
pub(super) const BATCH_BYTES: usize = 256 * 1024;

/// Maximum bytes of unacknowledged entries sent to one server: what a link of 1 Gbit/s carries in 16 ms. The rest waits
/// in the log.
pub(super) const WINDOW_BYTES: usize = 2 * 1024 * 1024;

/// While this many requests are unacknowledged, further entries wait, and then share one request. The server's disk would let them wait anyway.
const REQUESTS_MAX: usize = 3;

/// As many entries as this are worth a request of their own.
const ENTRIES_ENOUGH: Index = 256;

/// Bytes of applied entries that stay uncompressed, for followers that keep up. Older ones are
/// [packed](crate::server::consensus::EntryLog::pack), while they are still in the processor's cache.
pub(super) const UNPACKED_BYTES: usize = 64 * 1024;

/// How the leader sends to a server.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Flow {
    /// The leader searches for the last index at which the logs agree. `asked` is the round of the unanswered request,
    /// which has entries up to `up_to`.
    Probe { asked: Option<u64>, up_to: Index },
    /// The leader knows where the logs agree, and sends without waiting for answers.
    Replicate,
    /// The log no longer has the next entry, so the leader sends this snapshot, and is at `offset`. A newer snapshot
    /// does not replace it as long as the log continues from it. `asked` is the round of the unanswered chunk.
    Snapshot { snapshot: Snapshot, offset: usize, asked: Option<u64> },
}

/// One other server.
#[derive(Debug)]
pub(super) struct Progress {
    /// The disk id in the configuration. Answers from another disk do not count.
    pub(super) disk: String,
    /// The id of another disk that answered, and since when: the server was wiped.
    pub(super) other_disk: Option<(String, Instant)>,
    /// The index of the next entry to send.
    pub(super) next_index: Index,
    /// Up to this index its log matches the leader's and is on its disk.
    pub(super) match_index: Index,
    /// The round that it had answered when it confirmed `match_index`.
    pub(super) matched_in: u64,
    /// How to send.
    pub(super) flow: Flow,
    /// The requests in flight: last index and bytes of each.
    in_flight: VecDeque<(Index, usize)>,
    /// When it answered last.
    pub(super) heard: Instant,
    /// The highest round that it has answered.
    pub(super) round: u64,
    /// The commit index that was sent last, and the index up to which the leader's disk was synced then.
    pub(super) told: (Index, Index),
    /// Since when it has lacked no more than a few entries.
    pub(super) caught_up_since: Option<Instant>,
    /// A catch-up round (thesis 4.2.1): the index at which it ends, and when it began.
    catch_up: (Index, Instant),
    /// Whether one of these rounds was short enough.
    pub(super) caught_up: bool,
}

impl Progress {
    /// A server about which nothing is known yet. Its data folder is named `disk`, and the leader's log ends at `last`.
    pub(super) fn new(disk: &str, last: Index, now: Instant) -> Self {
        Self {
            disk: disk.into(),
            other_disk: None,
            next_index: last + 1,
            match_index: 0,
            matched_in: 0,
            flow: Flow::Probe { asked: None, up_to: 0 },
            in_flight: VecDeque::new(),
            heard: now,
            round: 0,
            told: (0, 0),
            caught_up_since: None,
            catch_up: (last, now),
            caught_up: false,
        }
    }

    /// Requests in flight may be lost: searches again for the index at which the logs agree.
    pub(super) fn probe(&mut self, next_index: Index) {
        self.next_index = next_index.max(self.match_index + 1);
        self.flow = Flow::Probe { asked: None, up_to: 0 };
        self.in_flight.clear();
    }

    /// Whether to send the request of `flow` in `round`: because it was not sent yet, or because it was lost.
    ///
    /// A link keeps messages in order. So a request is lost only if the server has answered a later heartbeat without
    /// answering it. A slow request must not be repeated: on a link of 2 Mbit/s a chunk takes seconds, and a copy with
    /// each heartbeat would fill the link for good.
    pub(super) fn takes_turn_to_ask(&mut self, round: u64, is_heartbeat: bool) -> bool {
        let answered = self.round;
        let (Flow::Probe { asked, .. } | Flow::Snapshot { asked, .. }) = &mut self.flow else {
            return false;
        };
        let is_due = asked.is_none_or(|at| is_heartbeat && answered > at);
        if is_due {
            *asked = Some(round);
        }
        is_due
    }

    /// Whether the window has room for another request.
    pub(super) fn has_room(&self) -> bool {
        self.in_flight.iter().map(|(_, bytes)| bytes).sum::<usize>() < WINDOW_BYTES
    }

    /// Whether the entries up to `last` should wait for more.
    pub(super) fn gathers(&self, last: Index) -> bool {
        self.in_flight.len() >= REQUESTS_MAX && last < self.next_index + ENTRIES_ENOUGH
    }

    /// Entries up to `last` were sent.
    pub(super) fn sent(&mut self, last: Index, bytes: usize) {
        self.next_index = last + 1;
        self.in_flight.push_back((last, bytes));
    }

    /// The server has everything up to `match_index`. `base` is the index before the leader's first entry.
    pub(super) fn accepted(&mut self, match_index: Index, base: Index) {
        if match_index >= self.match_index {
            (self.match_index, self.matched_in) = (match_index, self.round);
        }
        self.in_flight.retain(|(last, _)| *last > match_index);
        let (agreed, sent_up_to) = match self.flow {
            Flow::Probe { up_to, .. } => (self.match_index + 1 >= self.next_index, up_to),
            Flow::Replicate => (true, 0),
            Flow::Snapshot { .. } => (self.match_index >= base, 0),
        };
        if agreed {
            self.next_index = self.next_index.max(self.match_index.max(sent_up_to) + 1);
            self.flow = Flow::Replicate;
        }
    }

    /// The server rejected in `round` what follows `prev_log_index`; continues at `next_index`. An outdated answer has no
    /// effect. If the server takes back what it confirmed in an earlier round, its data folder was changed: then nothing
    /// that it confirmed counts any more. Returns whether that is so.
    pub(super) fn rejected(
        &mut self,
        prev_log_index: Index,
        next_index: Index,
        round: u64,
    ) -> bool {
        let takes_back = prev_log_index <= self.match_index && round > self.matched_in;
        if takes_back {
            self.match_index = 0;
        }
        let asked = match self.flow {
            Flow::Probe { .. } => prev_log_index + 1 == self.next_index,
            Flow::Replicate => true,
            Flow::Snapshot { .. } => false,
        };
        if takes_back || asked && prev_log_index > self.match_index {
            self.probe(next_index.min(prev_log_index));
        }
        takes_back
    }

    /// Starts to measure a catch-up round.
    pub(super) fn begin_catch_up(&mut self, last: Index, now: Instant) {
        (self.caught_up, self.catch_up) = (false, (last, now));
    }

    /// Thesis 4.2.1: a learner may become a voter once it has received the entries of one round in less than an
    /// election timeout. It then delays no commit for longer than an election would.
    pub(super) fn judge_catch_up(&mut self, last: Index, timeout: Duration, now: Instant) {
        if !self.caught_up && self.match_index >= self.catch_up.0 {
            self.caught_up = now.duration_since(self.catch_up.1) < timeout;
            self.catch_up = (last, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::start;

    #[test]
    fn a_probe_goes_back_once_for_each_answer() {
        let mut progress = Progress::new("d", 10, start());
        progress.rejected(10, 5, 1);
        assert_eq!(progress.next_index, 5);
        progress.rejected(10, 3, 1);
        assert_eq!(progress.next_index, 5, "the answer to an older request");
        progress.round = 2;
        progress.accepted(4, 0);
        assert!(!progress.rejected(3, 2, 1), "an older answer: it has entry 4");
        assert_eq!((&progress.flow, progress.next_index), (&Flow::Replicate, 5));
    }

    #[test]
    fn what_a_server_takes_back_is_sent_again() {
        let mut progress = Progress::new("d", 10, start());
        progress.accepted(10, 0);
        assert!(progress.rejected(10, 5, 1), "it had confirmed entry 10 before");
        assert_eq!((progress.match_index, progress.next_index), (0, 5));
        assert!(!progress.rejected(4, 3, 2), "the search goes on as with any other server");
        assert_eq!(progress.next_index, 3);
    }

    #[test]
    fn the_window_fills_and_empties() {
        let mut progress = Progress::new("d", 0, start());
        progress.accepted(0, 0);
        progress.sent(1, WINDOW_BYTES - 1);
        assert!(progress.has_room());
        progress.sent(2, 1);
        assert!(!progress.has_room());
        progress.accepted(1, 0);
        assert!(progress.has_room());
    }

    #[test]
    fn a_slow_round_of_catching_up_is_followed_by_another() {
        let (timeout, now) = (Duration::from_millis(500), start());
        let mut progress = Progress::new("d", 10, now);
        progress.accepted(10, 0);
        progress.judge_catch_up(30, timeout, now + timeout);
        assert!(!progress.caught_up);
        progress.judge_catch_up(30, timeout, now + timeout);
        assert!(!progress.caught_up, "places 11 to 30 are the next round");
        progress.accepted(30, 0);
        progress.judge_catch_up(30, timeout, now + timeout * 3 / 2);
        assert!(progress.caught_up);
    }
}
