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
//!
//! **Wrong timestamps.** A room is discarded from its beginning, so the times of the marks must not decrease. After a
//! [jump](super::super::jumps), a timestamp is wrong if it lies in the future, or before an earlier one that is right. Its message counts as
//! posted at the next right timestamp, which is never before the true time:
//!
//! ```text
//!   timestamps    10:00   last year   10:05   next year   10:09
//!   count as      10:00   10:05       10:05   10:09       10:09
//! ```
//!
//! Each mark keeps its timestamp, because the next jump may show that the other clock was the wrong one.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::super::Now;
use super::super::store::Oldest;
use crate::domain::Index;
use crate::domain::timestamp::{AHEAD_MS_MAX, JUMP_MS};

/// The most marks. Thinning leaves at most two for each of the steps below.
const MARKS_MAX: usize = 24 * 1024;
/// Into how many steps the time of the history is divided.
const TIME_STEPS: u64 = 8 * 1024;
/// The same for its bytes.
const SIZE_STEPS: u64 = 1024;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "[u64; 3]", into = "[u64; 3]")]
struct Mark {
    /// The time that counts.
    ms: u64,
    seq: Index,
    bytes: u64,
    /// The timestamp of the last message.
    stamp: u64,
    /// Whether the timestamp stays wrong after all later jumps.
    is_refuted: bool,
}

impl Mark {
    fn is_wrong(&self) -> bool {
        self.ms != self.stamp
    }
}

/// All fields of each mark.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::server::chat_state) struct SavedMarks(Vec<([u64; 3], u64, bool)>);

impl From<SavedMarks> for Times {
    fn from(saved: SavedMarks) -> Self {
        let mark = |(short, stamp, is_refuted)| Mark { stamp, is_refuted, ..Mark::from(short) };
        Self(saved.0.into_iter().map(mark).collect())
    }
}

impl From<[u64; 3]> for Mark {
    fn from([ms, seq, bytes]: [u64; 3]) -> Self {
        Self { ms, seq, bytes, stamp: ms, is_refuted: false }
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
    /// Adds a message of `bytes` at `seq`, after all others, with its timestamp in milliseconds since 1970.
    pub(super) fn push(&mut self, stamp: u64, seq: Index, bytes: u64) {
        let bytes = self.bytes() + bytes;
        let ms = self.0.last().map_or(stamp, |last| last.ms.max(stamp));
        self.0.pop_if(|last| last.stamp == stamp && !last.is_refuted);
        // Thinning keeps the marks at jumps. If those were too many, it would otherwise run for each message.
        if self.0.len().is_multiple_of(MARKS_MAX) {
            self.thin();
        }
        self.0.push(Mark { ms, seq, bytes, stamp, is_refuted: false });
    }

    /// Removes each mark without which its neighbours are at most a step apart.
    fn thin(&mut self) {
        let (Some(first), Some(last)) = (self.0.first(), self.0.last()) else { return };
        let (ms_max, bytes_max) =
            (last.ms.saturating_sub(first.ms) / TIME_STEPS, last.bytes / SIZE_STEPS);
        let is_near = |one: &Mark, other: &Mark| {
            one.ms.abs_diff(other.ms) <= ms_max
                && one.bytes.abs_diff(other.bytes) <= bytes_max
                && other
                    .stamp
                    .checked_sub(one.stamp)
                    .is_some_and(|ms| ms <= ms_max.max(AHEAD_MS_MAX))
                && (one.is_wrong(), one.is_refuted) == (other.is_wrong(), other.is_refuted)
        };
        let mut kept: Vec<Mark> = Vec::new();
        for mark in &self.0 {
            if matches!(&kept[..], [.., before, last] if is_near(before, mark) && is_near(last, mark))
            {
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
        let Mark { ms, seq, bytes, .. } = count.checked_sub(1).map_or_default(|at| self.0[at]);
        let next = self.0.get(count).map_or(Index::MAX, |next| next.seq);
        Oldest { up_to: seq, until_ms: ms, bytes, next }
    }

    /// The messages with a time before `ms`.
    pub(super) fn before(&self, ms: u64) -> Oldest {
        self.first(self.0.partition_point(|mark| mark.ms < ms))
    }

    /// The messages up to the last one whose own timestamp is before `ms`.
    pub(super) fn up_to_last_stamped_before(&self, ms: u64) -> Oldest {
        self.first(self.0.iter().rposition(|mark| mark.stamp < ms).map_or(0, |last| last + 1))
    }

    /// The messages before the first one whose own timestamp is `ms` or later.
    pub(super) fn before_first_stamped_since(&self, ms: u64) -> Oldest {
        self.first(self.0.iter().position(|mark| mark.stamp >= ms).unwrap_or(self.0.len()))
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
    #[cfg(test)]
    fn time_of(&self, seq: Index) -> u64 {
        let at = self.0.partition_point(|mark| mark.seq < seq);
        self.0.get(at).or(self.0.last()).map_or(0, |mark| mark.ms)
    }

    /// Removes the indexes up to `seq`.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        self.ignore_sizes_up_to(seq);
        self.0.retain(|mark| mark.seq > seq);
    }

    /// The messages up to `seq` no longer count for the size, but keep their times.
    pub(super) fn ignore_sizes_up_to(&mut self, seq: Index) {
        let dropped = self.up_to(seq).bytes;
        self.0.iter_mut().for_each(|mark| mark.bytes = mark.bytes.saturating_sub(dropped));
    }
}

/// Wrong timestamps. `now_ms` is the log time, and a timestamp after `latest_ms` lies in the future.
impl Times {
    pub(in crate::server::chat_state) fn has_wrong_timestamps(&self) -> bool {
        self.0.iter().any(|mark| mark.is_wrong() || mark.is_refuted)
    }

    pub(super) fn to_saved(&self) -> SavedMarks {
        SavedMarks(
            self.0.iter().map(|mark| ((*mark).into(), mark.stamp, mark.is_refuted)).collect(),
        )
    }

    /// The time that counts for the message at `seq`, if its timestamp is wrong.
    pub(super) fn corrected_time_of(&self, seq: Index) -> Option<u64> {
        let mark = self.0.get(self.0.partition_point(|mark| mark.seq < seq))?;
        mark.is_wrong().then_some(mark.ms)
    }

    /// The parts of `within` that have wrong timestamps of `ms` or later. Each range here has the indexes after its start, up to its end.
    pub(super) fn stamped_ahead(&self, ms: u64, within: Range<Index>) -> Vec<Range<Index>> {
        let first = self.0.partition_point(|mark| mark.seq <= within.start);
        let (mut parts, mut start) = (Vec::<Range<Index>>::new(), within.start);
        for mark in &self.0[first..] {
            if start >= within.end {
                break;
            }
            let end = mark.seq.min(within.end);
            if mark.stamp > mark.ms && mark.stamp >= ms {
                let joined = parts.pop_if(|last| last.end == start);
                parts.push(joined.map_or(start, |last| last.start)..end);
            }
            start = end;
        }
        parts
    }

    /// The entry `now` has moved the log time away from `before_ms`. Both times get a mark, because a quiet chat has no message there.
    pub(in crate::server::chat_state) fn note_jump(
        &mut self,
        before_ms: u64,
        now: Now,
        latest_ms: u64,
    ) {
        self.push(before_ms, now.index - 1, 0);
        self.push(now.ms, now.index, 0);
        self.correct(now.ms, latest_ms);
    }

    /// The times from the index `first` on are no longer in doubt. Before that index, a timestamp after `refuted_ms` was trusted once, and
    /// may be again.
    pub(in crate::server::chat_state) fn end_doubt(
        &mut self,
        first: Index,
        now_ms: u64,
        latest_ms: u64,
        refuted_ms: u64,
    ) {
        let are_right = self.correct(now_ms, latest_ms);
        for (mark, is_right) in self.0.iter_mut().zip(are_right) {
            mark.is_refuted |= !is_right && (mark.stamp <= refuted_ms || mark.seq >= first);
        }
    }

    /// Gives each mark the time that counts. Returns which timestamps are right; those of two leaders may overlap a little.
    fn correct(&mut self, now_ms: u64, latest_ms: u64) -> Vec<bool> {
        let (mut right_ms, mut are_right) = (0_u64, Vec::with_capacity(self.0.len()));
        for mark in &mut self.0 {
            let possible = right_ms.saturating_sub(JUMP_MS)..=latest_ms;
            let is_right = !mark.is_refuted && possible.contains(&mark.stamp);
            right_ms = if is_right { right_ms.max(mark.stamp) } else { right_ms };
            mark.ms = right_ms;
            are_right.push(is_right);
        }
        let mut next_ms = now_ms.max(right_ms);
        for (mark, is_right) in self.0.iter_mut().zip(&are_right).rev() {
            next_ms = if *is_right { mark.ms } else { next_ms };
            mark.ms = next_ms;
        }
        are_right
    }

    /// Versions up to 0.7 removed all marks that were later than a new message. Adds a mark for each `known` pair of an index and a
    /// timestamp that has lost its own. Its size is that of the next mark, so that a limit of size keeps more rather than less.
    pub(super) fn repair(
        &mut self,
        known: impl Iterator<Item = (Index, u64)>,
        now_ms: u64,
        latest_ms: u64,
    ) {
        let lost = known.filter_map(|(seq, stamp)| {
            let next =
                self.0.get(self.0.partition_point(|mark| mark.seq < seq)).or(self.0.last())?;
            let is_lost = next.stamp.saturating_add(AHEAD_MS_MAX) < stamp;
            is_lost.then(|| Mark::from([stamp, seq, next.bytes]))
        });
        let mut marks: Vec<Mark> = lost.collect();
        if marks.is_empty() && !self.has_wrong_timestamps() {
            return;
        }
        marks.append(&mut self.0);
        marks.sort_by_key(|mark| mark.seq);
        self.0 = marks;
        self.correct(now_ms, latest_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_place_before_a_time_is_found() {
        let mut times = Times::default();
        assert_eq!(times.before(9).up_to, 0);
        for (ms, seq) in [(5, 1), (5, 2), (6, 3), (7, 4), (7, 5), (9, 8)] {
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

    const YEAR_MS: u64 = 365 * 86_400_000;
    const TODAY_MS: u64 = 50 * YEAR_MS;

    /// The times that count for the indexes from 1 on.
    fn counted<const COUNT: usize>(times: &Times) -> [u64; COUNT] {
        std::array::from_fn(|position| times.time_of(position as Index + 1))
    }

    #[test]
    fn a_wrong_timestamp_counts_as_the_next_right_one_and_changes_no_other() {
        let mut times = Times::default();
        let stamps = [TODAY_MS, TODAY_MS - YEAR_MS, TODAY_MS + 5, TODAY_MS + YEAR_MS, TODAY_MS + 9];
        (1..).zip(stamps).for_each(|(seq, stamp)| times.push(stamp, seq, 10));
        times.correct(TODAY_MS + 9, TODAY_MS + 9);
        assert_eq!(counted(&times), [0, 5, 5, 9, 9].map(|ms| TODAY_MS + ms));
        assert_eq!(times.before(TODAY_MS).up_to, 0);
        assert_eq!(times.up_to_last_stamped_before(TODAY_MS).up_to, 2);
        assert_eq!(times.before_first_stamped_since(TODAY_MS + 10).up_to, 3);
        assert_eq!(times.stamped_ahead(TODAY_MS + 10, 0..5), std::slice::from_ref(&(3..4)));
        assert_eq!(Times::from(times.to_saved()), times);
    }

    #[test]
    fn a_refuted_timestamp_stays_wrong_when_its_date_has_come() {
        let mut times = Times::default();
        (1..)
            .zip([TODAY_MS + YEAR_MS, TODAY_MS])
            .for_each(|(seq, stamp)| times.push(stamp, seq, 10));
        times.end_doubt(1, TODAY_MS, TODAY_MS, TODAY_MS);
        times.correct(TODAY_MS + 2 * YEAR_MS, TODAY_MS + 2 * YEAR_MS);
        assert_eq!(counted(&times), [TODAY_MS; 2]);
    }

    #[test]
    fn marks_that_an_older_version_has_removed_come_back_from_the_messages() {
        let old = format!("[[{},3,30],[{},4,40]]", TODAY_MS - YEAR_MS, TODAY_MS + 7);
        let mut times: Times = serde_json::from_str(&old).unwrap();
        let stamps = [TODAY_MS, TODAY_MS + 1, TODAY_MS - YEAR_MS, TODAY_MS + 7];
        times.repair((1..).zip(stamps), TODAY_MS + 7, TODAY_MS + 7);
        assert_eq!(counted(&times), [0, 1, 7, 7].map(|ms| TODAY_MS + ms));
        assert_eq!(times.bytes(), 40);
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
