//! The times and sizes of the messages of all rooms, as marks: a time, the last index with that time, and the bytes up to there.
//!
//! ```text
//!   milliseconds    952   953   960  ‥        last_before(960) = 31
//!   last index       17    31    32  ‥
//!   bytes so far   3400  6600  6850  ‥
//! ```
//!
//! Each millisecond with a message gets a mark. When there are [`MARKS_MAX`], those that are close to their neighbours are removed. So an
//! answer may be too early, by at most an 8,000th of the time that the history covers, and by a 1,000th of its bytes.

use serde::{Deserialize, Serialize};

use super::super::store::Oldest;
use crate::domain::Index;

/// The most marks. Thinning leaves at most two for each of the steps below.
const MARKS_MAX: usize = 24 * 1024;
/// Into how many steps the time of the history is divided.
const TIME_STEPS: u64 = 8 * 1024;
/// The same for its bytes.
const SIZE_STEPS: u64 = 1024;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "[u64; 3]", into = "[u64; 3]")]
struct Mark {
    ms: u64,
    seq: Index,
    bytes: u64,
}

impl From<[u64; 3]> for Mark {
    fn from([ms, seq, bytes]: [u64; 3]) -> Self {
        Self { ms, seq, bytes }
    }
}

impl From<Mark> for [u64; 3] {
    fn from(mark: Mark) -> Self {
        [mark.ms, mark.seq, mark.bytes]
    }
}

/// Indexes by time; see the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::server::chat_state) struct Times(Vec<Mark>);

impl Times {
    /// Adds a message of `bytes` at `seq`, after all others, with its time `ms` in milliseconds since 1970. Earlier
    /// messages with a later time, from a [wrong clock](crate::domain::timestamp), count as sent at `ms`.
    pub(super) fn push(&mut self, ms: u64, seq: Index, bytes: u64) {
        let bytes = self.bytes() + bytes;
        while self.0.pop_if(|last| last.ms >= ms).is_some() {}
        if self.0.len() >= MARKS_MAX {
            self.thin();
        }
        self.0.push(Mark { ms, seq, bytes });
    }

    /// Removes each mark without which its neighbours are at most a step apart.
    fn thin(&mut self) {
        let (Some(first), Some(last)) = (self.0.first(), self.0.last()) else { return };
        let (ms_max, bytes_max) =
            (last.ms.saturating_sub(first.ms) / TIME_STEPS, last.bytes / SIZE_STEPS);
        let is_near = |one: &Mark, other: &Mark| {
            one.ms.abs_diff(other.ms) <= ms_max && one.bytes.abs_diff(other.bytes) <= bytes_max
        };
        let mut kept: Vec<Mark> = Vec::new();
        for mark in &self.0 {
            if matches!(&kept[..], [.., before, _] if is_near(before, mark)) {
                kept.pop();
            }
            kept.push(*mark);
        }
        self.0 = kept;
    }

    /// The total size of the messages, in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.0.last().map_or(0, |last| last.bytes)
    }

    /// The messages of the first `count` marks.
    fn first(&self, count: usize) -> Oldest {
        let Mark { ms, seq, bytes } = count.checked_sub(1).map(|at| self.0[at]).unwrap_or_default();
        let next = self.0.get(count).map_or(Index::MAX, |next| next.seq);
        Oldest { up_to: seq, until_ms: ms, bytes, next }
    }

    /// The messages with a time before `ms`.
    pub(super) fn before(&self, ms: u64) -> Oldest {
        self.first(self.0.partition_point(|mark| mark.ms < ms))
    }

    /// The messages that are followed by at least `bytes` of others, without those of the last millisecond.
    pub(super) fn before_newest(&self, bytes: u64) -> Oldest {
        let is_old = |mark: &Mark| mark.bytes.saturating_add(bytes) <= self.bytes();
        self.first(self.0.partition_point(is_old).min(self.0.len().saturating_sub(1)))
    }

    /// The messages up to the index `seq`.
    pub(super) fn up_to(&self, seq: Index) -> Oldest {
        self.first(self.0.partition_point(|mark| mark.seq <= seq))
    }

    /// The time of the message at `seq`, or a later one.
    pub(super) fn time_of(&self, seq: Index) -> u64 {
        let at = self.0.partition_point(|mark| mark.seq < seq);
        self.0.get(at).or(self.0.last()).map_or(0, |mark| mark.ms)
    }

    /// Removes the indexes up to `seq`.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        let dropped = self.up_to(seq).bytes;
        self.0.retain(|mark| mark.seq > seq);
        self.0.iter_mut().for_each(|mark| mark.bytes = mark.bytes.saturating_sub(dropped));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_place_before_a_time_is_found() {
        let mut times = Times::default();
        assert_eq!(times.before(9).up_to, 0);
        for (ms, seq) in [(5, 1), (5, 2), (6, 3), (8, 4), (7, 5), (9, 8)] {
            times.push(ms, seq, 10);
        }
        assert_eq!(
            [0, 9, 10, 20, 30, 60, 70].map(|bytes| times.before_newest(bytes).up_to),
            [5, 5, 5, 3, 3, 0, 0]
        );
        assert_eq!([0, 1, 2, 5, 8].map(|seq| times.up_to(seq).bytes), [0, 0, 20, 50, 60]);
        let found = |times: &Times| [0, 5, 6, 7, 8, 9, 10].map(|ms| times.before(ms).up_to);
        assert_eq!(found(&times), [0, 0, 2, 3, 5, 5, 8]);
        times.forget_up_to(1);
        assert_eq!(found(&times), [0, 0, 2, 3, 5, 5, 8]);
        times.forget_up_to(3);
        assert_eq!(found(&times), [0, 0, 0, 0, 5, 5, 8]);
        times.forget_up_to(5);
        assert_eq!(found(&times), [0, 0, 0, 0, 0, 0, 8]);
        times.forget_up_to(8);
        assert_eq!(found(&times), [0; 7]);
        assert_eq!(times.bytes(), 0);
        times.push(9, 10, 10);
        assert_eq!(times.before(10).up_to, 10);
    }

    #[test]
    fn a_long_history_has_few_marks_that_are_never_late_and_hardly_early() {
        let (mut times, mut all) = (Times::default(), vec![0]);
        let mut rng = fastrand::Rng::with_seed(1);
        for seq in 1..=200_000 {
            // Bursts, and nights.
            all.push(
                all[all.len() - 1]
                    + if rng.u16(..500) == 0 { 40_000_000 } else { rng.u64(1..9000) },
            );
            times.push(all[all.len() - 1], seq, 100);
        }
        assert!(times.0.len() <= MARKS_MAX);
        for seq in (1..200_000).step_by(97) {
            let found = times.before(all[seq] + 1);
            assert!(found.up_to as usize <= seq && seq < found.next as usize);
            assert!(all[seq] - found.until_ms <= all[200_000] / TIME_STEPS);
            assert!(seq as u64 * 100 - found.bytes <= times.bytes() / SIZE_STEPS);
        }
    }
}
