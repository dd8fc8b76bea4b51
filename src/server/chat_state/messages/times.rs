//! The times and sizes of the messages: the last index of each millisecond with a message.
//!
//! ```text
//!   milliseconds    952   953   960  ‥        last_before(960) = 31
//!   last index       17    31    32  ‥
//!   bytes so far   3400  6600  6850  ‥        up to that index
//! ```
//!
//! This takes 24 bytes per millisecond, shared by all its messages.

use crate::domain::Index;
use crate::domain::columns::ascending::Ascending;

/// Indexes by time; see the module.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    ms: Ascending,
    /// The last index of each of these milliseconds.
    places: Ascending,
    /// The total size of the messages up to there, in bytes.
    sizes: Ascending,
    /// The latest millisecond, and its last index so far.
    now: Option<(u64, Index)>,
    /// The total size of all messages, and of those that were dropped.
    all_bytes: u64,
    dropped_bytes: u64,
}

impl Times {
    /// Adds a message of `bytes` at `seq`, after all others, with its time `ms` in milliseconds since 1970. Earlier
    /// messages with a later time, from a [wrong clock](crate::domain::timestamp), count as sent at `ms`.
    pub(super) fn push(&mut self, ms: u64, seq: Index, bytes: u64) {
        if self.now.is_some_and(|(now, _)| ms < now) {
            let kept = self.ms.rank(ms);
            let first = self.places.get(kept).unwrap_or(u64::MAX);
            self.ms.retain(|earlier| earlier < ms);
            self.places.retain(|place| place < first);
            let first = self.sizes.get(kept).unwrap_or(u64::MAX);
            self.sizes.retain(|size| size < first);
            self.now = None;
        }
        match &mut self.now {
            Some((now, last)) if ms == *now => *last = seq,
            now => {
                if let Some((ms, last)) = now.replace((ms, seq)) {
                    self.ms.push(ms);
                    self.places.push(last);
                    self.sizes.push(self.all_bytes);
                }
            }
        }
        self.all_bytes += bytes;
    }

    /// The last index after which there are at least `bytes` of messages; 0 if there is none.
    pub(super) fn last_before_newest(&self, bytes: u64) -> Index {
        let Some(older) = self.all_bytes.checked_sub(bytes) else { return 0 };
        let before = self.sizes.rank(older + 1).checked_sub(1);
        before.and_then(|at| self.places.get(at)).unwrap_or(0)
    }

    /// The total size of the messages up to `seq` that are kept, in bytes.
    pub(super) fn bytes_up_to(&self, seq: Index) -> u64 {
        if self.now.is_none_or(|(_, last)| last <= seq) {
            return self.all_bytes - self.dropped_bytes;
        }
        let before = self.places.rank(seq + 1).checked_sub(1);
        before.and_then(|at| self.sizes.get(at)).map_or(0, |size| size - self.dropped_bytes)
    }

    /// The time of the message at `seq`.
    pub(super) fn time_of(&self, seq: Index) -> u64 {
        let now = self.now.map(|(ms, _)| ms);
        self.ms.get(self.places.rank(seq)).or(now).unwrap_or(0)
    }

    /// The last index with a time before `ms`; 0 if there is none.
    pub(super) fn last_before(&self, ms: u64) -> Index {
        if let Some((_, seq)) = self.now.filter(|(now, _)| *now < ms) {
            return seq;
        }
        let before = self.ms.rank(ms).checked_sub(1);
        before.and_then(|at| self.places.get(at)).unwrap_or(0)
    }

    /// Removes the indexes up to `seq`.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        self.dropped_bytes += self.bytes_up_to(seq);
        let kept = self.places.rank(seq + 1);
        if kept > 0 {
            let first = self.ms.get(kept).unwrap_or(u64::MAX);
            self.ms.retain(|ms| ms >= first);
            self.places.retain(|place| place > seq);
            let dropped = self.dropped_bytes;
            self.sizes.retain(|size| size > dropped);
        }
        self.now = self.now.filter(|(_, last)| *last > seq);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_place_before_a_time_is_found() {
        let mut times = Times::default();
        assert_eq!(times.last_before(9), 0);
        for (ms, seq) in [(5, 1), (5, 2), (6, 3), (8, 4), (7, 5), (9, 8)] {
            times.push(ms, seq, 10);
        }
        assert_eq!(
            [0, 9, 10, 20, 30, 60, 70].map(|bytes| times.last_before_newest(bytes)),
            [5, 5, 5, 3, 3, 0, 0]
        );
        assert_eq!([0, 1, 2, 5, 8].map(|seq| times.bytes_up_to(seq)), [0, 0, 20, 50, 60]);
        let found = |times: &Times| [0, 5, 6, 7, 8, 9, 10].map(|ms| times.last_before(ms));
        assert_eq!(found(&times), [0, 0, 2, 3, 5, 5, 8]);
        times.forget_up_to(1);
        assert_eq!(found(&times), [0, 0, 2, 3, 5, 5, 8]);
        times.forget_up_to(3);
        assert_eq!(found(&times), [0, 0, 0, 0, 5, 5, 8]);
        times.forget_up_to(5);
        assert_eq!(found(&times), [0, 0, 0, 0, 0, 0, 8]);
        times.forget_up_to(8);
        assert_eq!(found(&times), [0; 7]);
        assert_eq!(times.bytes_up_to(8), 0);
        times.push(9, 10, 10);
        assert_eq!(times.last_before(10), 10);
    }
}
