//! The queue of future events: a heap of `(at, number, event)`, and the virtual time.

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;

use roundtable::protocol::Frame;
use roundtable::storage::LogIndex;

/// Virtual time, or a span of it, in microseconds since the simulation began.
pub type Micros = u64;

/// A millisecond of virtual time.
pub(super) const MS: Micros = 1_000;
/// A second of virtual time.
pub const SECOND: Micros = 1_000_000;

/// The index of a machine: first the servers, then the clients, then the final readers.
pub type Host = usize;

/// A future event. `life` is the number of a server's start: an event for an earlier start is ignored.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// A packet on `conn` arrives at its end `side`.
    Deliver { conn: u64, side: usize },
    /// The end `side` of `conn` learns that the other end is closed.
    Reset { conn: u64, side: usize, why: &'static str },
    /// The reader of an end stops, because its own server closed that end.
    Ended { conn: u64, side: usize },
    /// An end that is cut off may give up the connection.
    GaveUp { conn: u64, side: usize },
    /// A paused reader resumes.
    Resume { conn: u64, side: usize },
    /// The request for a connection arrives at the dialled machine.
    Dial { conn: u64 },
    /// The dialled server accepts the connection.
    Accept { conn: u64 },
    /// The dialling side is connected.
    Connected { conn: u64 },
    /// The dial failed.
    DialFailed { conn: u64, refused: bool },
    /// A datagram arrives.
    Datagram { host: Host, from: Host, frame: Frame },
    /// The heartbeat monitor ticks.
    Heartbeat { host: Host, life: u64 },
    /// The timeout checker ticks.
    Timeouts { host: Host, life: u64 },
    /// The disk has synced all records up to `index`.
    Synced { host: Host, life: u64, index: LogIndex },
    /// The disk reports its events to the server.
    LogSaid { host: Host, life: u64 },
    /// The store of old messages does its next job.
    Stored { host: Host, life: u64 },
    /// A server crashes.
    Crash { host: Host, life: u64 },
    /// A crashed server restarts.
    Restart { host: Host, life: u64 },
    /// A paused server wakes up.
    Wake { host: Host, life: u64 },
    /// The user of a client acts.
    Act { host: Host },
    /// A client dials the next server.
    Attempt { host: Host, attempt: u64 },
    /// A client did not get its welcome in time.
    WelcomeOverdue { host: Host, attempt: u64 },
    /// A client checks whether its server is silent.
    ClientTick { host: Host },
    /// A fault ends or, if it flaps, switches.
    FaultTurns { fault: usize, turn: u32 },
    /// Checks whether the next fault is due, or whether the cluster has recovered.
    Look,
    /// A random connection is reset.
    RandomReset,
}

#[derive(Debug)]
struct Entry {
    at: Micros,
    number: u64,
    event: Event,
}

impl Ord for Entry {
    fn cmp(&self, other: &Self) -> Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

impl PartialOrd for Entry {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Entry {}

/// The future events and the current time.
#[derive(Debug, Default)]
pub(super) struct Agenda {
    heap: BinaryHeap<Reverse<Entry>>,
    count: u64,
    now: Micros,
}

impl Agenda {
    /// The current time.
    pub(super) fn now(&self) -> Micros {
        self.now
    }

    /// Schedules `event` at `at`, or now if that is in the past. Events at the same time happen in the order in which they were scheduled.
    pub(super) fn at(&mut self, at: Micros, event: Event) {
        self.count += 1;
        self.heap.push(Reverse(Entry { at: at.max(self.now), number: self.count, event }));
    }

    /// Schedules `event` after `pause`.
    pub(super) fn after(&mut self, pause: Micros, event: Event) {
        self.at(self.now + pause, event);
    }

    /// Advances the time to the next event, and returns it.
    pub(super) fn take_next(&mut self) -> Option<Event> {
        let Reverse(entry) = self.heap.pop()?;
        self.now = entry.at;
        Some(entry.event)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_in_the_order_of_time_and_then_of_planning() {
        let mut agenda = Agenda::default();
        agenda.at(5, Event::Act { host: 1 });
        agenda.at(5, Event::Act { host: 2 });
        agenda.at(3, Event::Act { host: 3 });
        let mut hosts = Vec::new();
        while let Some(Event::Act { host }) = agenda.take_next() {
            hosts.push((agenda.now(), host));
        }
        assert_eq!(hosts, [(3, 3), (5, 1), (5, 2)]);
    }
}
