//! How far each room had come at this site when somebody last set a read marker in it.
//!
//! A marker has an index and a time of this site's clock. If the site drops the room and copies it again, the messages get new indexes and the times of the home, whose
//! clock may be behind. A message that had not arrived when a marker was set must still come after that marker.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use super::Stamp;
use crate::domain::RoomId;

/// How many readings of a room are remembered. Clocks differ by seconds, so only recent ones matter.
const READINGS_MAX: usize = 8;

/// For each room: its last stamp at some READs, each with the latest marker that was set there, in milliseconds since 1970.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Readings(BTreeMap<RoomId, VecDeque<(Stamp, u64)>>);

impl Readings {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn note(&mut self, room_id: &str, last: Stamp, marker_ms: u64) {
        let readings = self.0.entry(room_id.into()).or_default();
        let same = readings.pop_back_if(|(stamp, _)| *stamp == last);
        readings.push_back((last, same.map_or(marker_ms, |(_, ms)| ms.max(marker_ms))));
        readings.drain(..readings.len().saturating_sub(READINGS_MAX));
    }

    /// The earliest time at which the message with `stamp` comes after the markers that were set without it.
    pub(super) fn earliest_ms(&self, room_id: &str, stamp: Stamp) -> u64 {
        let earlier = self.0.get(room_id).into_iter().flatten().filter(|(last, _)| *last < stamp);
        earlier.map(|(_, ms)| ms.saturating_add(1)).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_message_that_came_after_a_reading_moves_behind_its_marker() {
        let mut readings = Readings::default();
        for (last, marker_ms) in [(5, 1000), (5, 900), (9, 2000)] {
            readings.note("plans", last, marker_ms);
        }
        assert_eq!([5, 6, 10].map(|stamp| readings.earliest_ms("plans", stamp)), [0, 1001, 2001]);
        assert_eq!(readings.earliest_ms("lobby", 10), 0);
    }
}
