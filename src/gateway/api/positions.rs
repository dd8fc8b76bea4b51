//! The id of an event: how far its reader has read, and in which log.
//!
//! ```text
//!   12,ci:15,lobby:12,t5f1c0a9e51d20b7c-1795236122960:0
//!   │  └ in each room └ the stamp: the id of the cluster, and the log time when the event was sent
//!   └ in the bot's conversations, and in its own rooms if the stream lists none
//! ```
//!
//! After a restore, indexes are used again for other entries. The stamp reveals that: the cluster has another id, or a message that the
//! reader seems to have read is later than the stamp. It has the form of a room.

use std::collections::BTreeMap;
use std::fmt;

use super::ApiError;
use super::call::number_of;
use super::names::name_of;
use crate::domain::{ClusterId, Index};

/// A server's log, compared with the log time at which a reader has left.
#[derive(Debug)]
pub(crate) struct LogSince {
    pub(crate) cluster: ClusterId,
    pub(crate) applied: Index,
    /// The present log time.
    pub(crate) time_ms: u64,
    /// No message up to this index is later than that time.
    pub(crate) last_earlier: Index,
    /// The index of one of the first messages that are later.
    pub(crate) first_later: Option<Index>,
}

/// How far a client has read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Positions {
    /// In its conversations, and in the rooms that are not listed.
    pub(super) others: Index,
    pub(super) rooms: BTreeMap<String, Index>,
    /// The id of a message has none, and neither has an event of version 0.3.
    pub(super) stamp: Option<(ClusterId, u64)>,
}

fn stamp_of(part: &str) -> Option<(ClusterId, u64)> {
    let (cluster, ms) = part.strip_prefix('t')?.split_once('-')?;
    Some((cluster.parse().ok()?, ms.parse().ok()?))
}

impl Positions {
    pub(super) fn parse(id: &str) -> Result<Self, ApiError> {
        let mut parts = id.split(',');
        let others = number_of("an event's id", parts.next().unwrap_or_default())?;
        let mut positions = Self { others, ..Self::default() };
        for part in parts {
            let (room, position) = part.split_once(':').unwrap_or((part, ""));
            let (room, position) =
                (name_of(room)?, number_of("each position in an event's id", position)?);
            match stamp_of(&room).filter(|_| position == 0) {
                Some(stamp) => positions.stamp = Some(stamp),
                None => _ = positions.rooms.insert(room, position),
            }
        }
        Ok(positions)
    }

    /// All rooms are read up to `index`.
    pub(super) fn advance(&mut self, index: Index) {
        for position in self.rooms.values_mut().chain([&mut self.others]) {
            *position = index.max(*position);
        }
    }

    /// Where a stream of `rooms` goes on in `log`, and whether that has lost entries which the reader may have seen.
    pub(super) fn resume(
        &self,
        rooms: Vec<String>,
        log: &LogSince,
    ) -> Result<(Self, bool), ApiError> {
        let last = self.rooms.values().copied().fold(self.others, Index::max);
        let is_restored = match self.stamp {
            None if last > log.applied => {
                return Err(ApiError::new(
                    "UNKNOWN_EVENT",
                    "this cluster has sent no event with this id",
                ));
            }
            None => false,
            Some((cluster, _)) => {
                cluster != log.cluster || last >= log.first_later.unwrap_or(log.applied + 1)
            }
        };
        let end = if is_restored { log.last_earlier } else { last };
        let rooms = rooms.into_iter().map(|room| {
            let position = self.rooms.get(&room).copied().unwrap_or(self.others);
            (room, position.min(end))
        });
        Ok((
            Self { others: self.others.min(end), rooms: rooms.collect(), stamp: None },
            is_restored,
        ))
    }
}

impl fmt::Display for Positions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.others)?;
        self.rooms.iter().try_for_each(|(room, position)| write!(f, ",{room}:{position}"))?;
        self.stamp.iter().try_for_each(|(cluster, ms)| write!(f, ",t{cluster}-{ms}:0"))
    }
}
