//! Leader: appends the entries that [park](crate::server::chat_state::messages::parking) the tails of quiet rooms.

use std::time::Instant;

use super::{Appender, LOOK_INTERVAL, is_due};
use crate::domain::Index;
use crate::protocol::{Message, RecordType};
use crate::server::chat_state::messages::CACHE_BYTES;
use crate::server::chat_state::messages::parking::PARKED_MAX;
use crate::server::step::Step;

/// The tails of all rooms may take this part of the cache's size: 2 MiB by default, which adds 0.15 s to a start.
const CACHE_SHARE: usize = 4;

/// What the leader remembers about parking.
#[derive(Debug, Default)]
pub(in super::super) struct Parker {
    /// The size of the cache, in bytes; `None`: [`CACHE_BYTES`].
    pub(in super::super) cache_bytes: Option<usize>,
    /// The index of its last entry.
    appended: Index,
    /// When it may next append an entry for only a few rooms.
    next_at: Option<Instant>,
}

impl Parker {
    /// Appends the next entry when the last one is applied. It `merges` tails with blocks only if this server has all blocks.
    pub(super) fn park_when_due(&mut self, appender: &mut Appender, merges: bool, step: &Step) {
        let storage = appender.storage;
        let is_under_way = (storage.applied() + 1..=appender.log.last()).contains(&self.appended);
        if is_under_way {
            return;
        }
        let bytes_max = (self.cache_bytes.unwrap_or(CACHE_BYTES) / CACHE_SHARE) as u64;
        let due = storage.messages.due_parking(bytes_max, storage.log_time_ms(), merges);
        if let Some((parking, rooms)) = due
            && (rooms == PARKED_MAX || is_due(&mut self.next_at, LOOK_INTERVAL, step.now))
        {
            let entry = Message::of(RecordType::Noop, appender.log.membership.node_id.as_str());
            self.appended = appender.append_own(entry.with_id(parking.id()), step).unwrap_or(0);
        }
    }
}
