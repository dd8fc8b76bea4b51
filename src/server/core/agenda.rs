//! The work that the core leaves for the end of the step, or for a later one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use crate::network::ConnId;
use crate::server::core::presence::GRACE;
use crate::server::core::sessions::Departure;
use crate::server::engine::CoreEvent;

/// A server has a queue if more connections than this are new, or have a request that waits.
const QUEUE_LEAST: usize = 64;
/// How long a queue delays the end of a session at most, because anybody can make one.
const QUEUE_DELAY_MAX: Duration = Duration::from_secs(60);

/// The work that is not done yet.
#[derive(Debug, Default)]
pub(crate) struct Agenda {
    /// The addresses of other sites that are being dialled, each with its site.
    pub(crate) site_dials: BTreeMap<String, String>,
    /// Events for the engine that were not delivered yet.
    events: VecDeque<CoreEvent>,
    /// Whether something changed that waiting requests may have waited for.
    has_progress: bool,
    /// The connections that are new or whose request waits. May contain others for a while. Each tick checks only
    /// these.
    pub(super) unsettled: BTreeSet<ConnId>,
    /// Those of them whose request is retried after progress. Most of a crowd waits for an answer of its own.
    pub(super) retried: BTreeSet<ConnId>,
    /// Sessions that reconnected here, and when. They may not have rejoined all their rooms yet.
    pub(super) resumed: BTreeMap<String, Instant>,
    /// Sessions that left rooms, where the members still have to be notified.
    pub(super) departures: VecDeque<Departure>,
    /// When the present queue was seen first, and last.
    queued: Option<(Instant, Instant)>,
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

    /// Notes whether there is a queue. It counts for the usual grace time after its end.
    pub(super) fn note_queue(&mut self, now: Instant) {
        self.queued.take_if(|(_, last)| now >= *last + GRACE);
        if self.unsettled.len() > QUEUE_LEAST {
            self.queued.get_or_insert((now, now)).1 = now;
        }
    }

    /// The time by which an absence is measured. It stands still during a queue: the absent client may be waiting in it, and notices about
    /// its leaving would make the queue longer.
    pub(crate) fn time_for_absence(&self, now: Instant) -> Instant {
        self.queued.map_or(now, |(first, _)| {
            first + now.saturating_duration_since(first + QUEUE_DELAY_MAX)
        })
    }

    /// Whether that time stands still.
    pub(crate) fn holds_absence(&self, now: Instant) -> bool {
        self.queued.is_some_and(|(first, _)| now < first + QUEUE_DELAY_MAX)
    }

    /// `session` asks for a room. Returns whether it has just reconnected, and if so gives it more time for its other rooms.
    pub(crate) fn note_rejoining(&mut self, session: &str, now: Instant) -> bool {
        self.resumed.get_mut(session).map(|since| *since = now).is_some()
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
