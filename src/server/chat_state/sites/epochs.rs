//! Turns the indexes of this site into stamps: from the first index of each *epoch* on, a number is added.
//!
//! A site that returns to older disks uses its indexes again, and cannot know that. So each leader begins an epoch before it appends
//! anything else, far above all stamps that it knows, and at a random distance. A stamp therefore names its epoch, as an entry of Raft
//! names its term, whatever the clocks say. Stamps grow within one history; between two branches their order means nothing.

use serde::{Deserialize, Serialize};

use super::{Sites, Stamp};
use crate::domain::Index;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::hash::hash_of;
use crate::server::chat_state::Now;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;

/// An epoch begins between one and two of these above the known stamps. Stamps stay below 2⁵³ for four million epochs.
const LEAP: Stamp = 1 << 30;
/// A wrong clock counts at most as this time, in the year 2191. That leaves room for a million epochs.
const CLOCK_MS_MAX: u64 = 7_000_000_000_000;

/// The stamp that is `leap` above both `known` and the time `ms`, but no more than a snapshot can hold.
pub(super) fn above(known: Stamp, ms: u64, leap: Stamp) -> Stamp {
    known.max(ms.min(CLOCK_MS_MAX) * 1000).saturating_add(leap).min(NUMBER_MAX)
}

/// The first index of each epoch, and the number that is added.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Epochs(Vec<(Index, Stamp)>);

impl Epochs {
    pub(super) fn stamp(&self, index: Index) -> Stamp {
        let begun = &self.0[..self.0.partition_point(|(first, _)| *first <= index)];
        begun.last().map_or(index, |(_, added)| index.saturating_add(*added).min(NUMBER_MAX))
    }

    /// The first stamp of the epoch in which this site has given `stamp`.
    pub(super) fn of(&self, stamp: Stamp) -> Stamp {
        self.0.iter().map(|(first, added)| first + added).rfind(|it| *it <= stamp).unwrap_or(0)
    }

    /// A number below `limit` that is the same on all servers, and another one at `index` on another branch.
    pub(super) fn draw(&self, index: Index, salt: u64, limit: u64) -> u64 {
        let hash = hash_of(&[&self.stamp(index).to_be_bytes(), &salt.to_be_bytes()]);
        hash[..7].iter().fold(0, |number, byte| number << 8 | u64::from(*byte)) % limit
    }
}

impl Sites {
    /// Begins an epoch with the entry that is being applied.
    pub(super) fn begin_epoch(&mut self, now: Now, salt: u64) {
        let copied = self.cursors.values().map(|it| it.0);
        let known = copied.fold(self.epochs.stamp(now.index), Stamp::max);
        let leap =
            if self.has_rules(V0_5) { LEAP + self.epochs.draw(now.index, salt, LEAP) } else { 0 };
        let stamp = above(known, now.ms, leap);
        self.epochs.0.push((now.index, stamp - now.index));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stamps_grow_and_fit_a_snapshot_whatever_the_clock_says() {
        assert_eq!(above(5, 1_798_445_864_271, 7), 1_798_445_864_271_007);
        let first = above(0, NUMBER_MAX, LEAP);
        assert_eq!(above(first, NUMBER_MAX, LEAP), first + LEAP);
        assert_eq!(above(NUMBER_MAX, 0, LEAP), NUMBER_MAX);
        assert_eq!(Epochs(vec![(1, NUMBER_MAX - 1)]).stamp(2), NUMBER_MAX);
    }
}
