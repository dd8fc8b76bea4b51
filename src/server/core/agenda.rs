//! The work that the core leaves for the end of the step, or for a later one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use crate::network::ConnId;
use crate::server::core::sessions::Departure;
use crate::server::engine::CoreEvent;

/// The work that is not done yet.
#[derive(Debug, Default)]
pub(crate) struct Agenda {
    /// Events for the engine that were not delivered yet.
    events: VecDeque<CoreEvent>,
    /// Whether something changed that waiting requests may have waited for.
    has_progress: bool,
    /// The connections that are new or whose request waits. May contain others for a while. Each tick checks only
    /// these.
    pub(super) unsettled: BTreeSet<ConnId>,
    /// Sessions that reconnected here, and when. They may not have rejoined all their rooms yet.
    pub(super) resumed: BTreeMap<String, Instant>,
    /// Sessions that left rooms, where the members still have to be notified.
    pub(super) departures: VecDeque<Departure>,
}

impl Agenda {
    /// Queues `event` for the engine.
    pub(in crate::server) fn push(&mut self, event: CoreEvent) {
        self.events.push_back(event);
    }

    /// Takes the oldest event for the engine.
    pub(in crate::server) fn next_event(&mut self) -> Option<CoreEvent> {
        self.events.pop_front()
    }

    /// Something changed that requests may wait for. They are retried at the end of the step.
    pub(crate) fn note_progress(&mut self) {
        self.has_progress = true;
    }

    /// Whether there was progress since the last call.
    pub(super) fn take_progress(&mut self) -> bool {
        std::mem::take(&mut self.has_progress)
    }

    /// The number of sessions whose departure the members here still have to be told.
    pub(crate) fn count_departures(&self) -> usize {
        self.departures.len()
    }

    /// The number of connections and sessions that a tick checks.
    #[cfg(test)]
    pub(crate) fn count_checked(&self) -> usize {
        self.unsettled.len() + self.resumed.len()
    }
}
