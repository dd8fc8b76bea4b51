//! The events of a running server, for pages that watch it.
//!
//! ```text
//!   step ──▶ Outputs ─┬─▶ queue ──▶ trace-writer        with --trace
//!                     ├─▶ queue ──▶ Watch of a page     bounded: a slow page loses events, and is told how many
//!                     └─▶ one stripped copy ─┬─▶ queue ──▶ Watch of a stranger
//!                                            └─▶ queue ──▶ Watch of another
//! ```
//!
//! Guarantee: without a page and without a file, tracing costs one atomic read per step. The first [`Watch`] switches tracing on.
//! When the last one is dropped, tracing is switched off.
//!
//! Traces contain the texts of messages. Strangers may see only what STATUS tells anyone, and which messages servers exchange. So
//! [`for_strangers`] removes texts and the names of users and rooms.
//!
//! A stranger must not slow the server down. So while only strangers watch, the server handles CHATs together as usual and
//! records nothing that it sends to clients. All strangers share one copy of each event, which is rendered once.

use std::iter::repeat_n;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::entry::{Entry, What, Who};
use super::event::{Kind, Run, TraceEvent};
use super::queue::{QueueEnd, QueueSink, queue};
use super::tracer::{Sink, Standing, Tracer};
use super::view::{VIEW_EVERY, View};
use crate::domain::NodeId;
use crate::network::ConnId;

/// How many pages can watch a server at the same time.
pub(crate) const WATCHES_MAX: usize = 32;
/// How many of them can be pages of strangers.
pub(crate) const STRANGERS_MAX: usize = 4;
/// The most steps that are queued for one page.
const STEPS_MAX: usize = 1024;
/// The most memory that they may use, in bytes.
const BYTES_MAX: usize = 2 * 1024 * 1024;
/// The number of the trace file among the sinks.
const FILE: u64 = 0;

/// Messages between servers whose description contains only numbers and servers.
const ABOUT_SERVERS: [&str; 6] =
    ["ELECTION", "ELECTION_OK", "COORDINATOR", "REQUEST_VOTE", "APPEND_ENTRIES", "TIMEOUT_NOW"];

/// The destinations of a server's events: its trace file, and the pages that watch it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outputs(Arc<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// Changed only under the lock of `sinks`.
    is_on: AtomicBool,
    /// Whether any of them shows texts. Changed only under the same lock.
    shows_texts: AtomicBool,
    /// The last one has the greatest number.
    sinks: Mutex<Vec<Output>>,
    /// The server's state for all pages, and its time. Locked after `sinks`.
    view: Mutex<Option<(Instant, View)>>,
}

#[derive(Debug)]
struct Output {
    id: u64,
    /// Whether it is a page of a stranger.
    is_stranger: bool,
    sink: QueueSink,
}

impl Output {
    fn is_page(&self) -> bool {
        self.id != FILE
    }
}

impl Inner {
    /// Call after a change of `sinks`.
    fn note(&self, sinks: &[Output]) {
        self.is_on.store(!sinks.is_empty(), Ordering::Relaxed);
        let shows_texts = sinks.iter().any(|output| !output.is_stranger);
        self.shows_texts.store(shows_texts, Ordering::Relaxed);
        if !sinks.iter().any(Output::is_page) {
            *self.view.lock() = None;
        }
    }
}

/// The status of a server at the moment when a page begins to watch it.
#[derive(Debug)]
pub(crate) struct Present {
    /// The server.
    pub node: NodeId,
    /// Its run.
    pub run: Run,
    /// The time, in microseconds.
    pub time_us: u64,
    /// Its status.
    pub standing: Standing,
    /// The client or server at the other end of each connection.
    pub parties: Vec<(ConnId, Who)>,
}

impl Outputs {
    /// The outputs of a server that writes its trace to `file`, if there is one.
    pub(crate) fn new(file: Option<QueueSink>) -> Self {
        let output = |sink| Output { id: FILE, is_stranger: false, sink };
        let sinks: Vec<Output> = file.into_iter().map(output).collect();
        let inner = Inner::default();
        inner.note(&sinks);
        *inner.sinks.lock() = sinks;
        Self(Arc::new(inner))
    }

    /// Whether events are recorded, for a file or for a page.
    pub(crate) fn is_on(&self) -> bool {
        self.0.is_on.load(Ordering::Relaxed)
    }

    /// Adds a page, perhaps of a stranger. Call it within a step, so that no event is missing after `present`. `None` if too many
    /// pages watch.
    pub(crate) fn watch(
        &self,
        tracer: &Tracer,
        present: Present,
        is_stranger: bool,
    ) -> Option<Watch> {
        let Present { node, run, time_us, standing, parties } = present;
        let mut sinks = self.0.sinks.lock();
        let strangers = sinks.iter().filter(|output| output.is_stranger).count();
        let watches = sinks.iter().filter(|output| output.is_page()).count();
        if watches >= WATCHES_MAX || is_stranger && strangers >= STRANGERS_MAX {
            return None;
        }
        if !self.is_on() {
            tracer.resume(parties, &standing, time_us);
        }
        let (sink, end) = queue(STEPS_MAX, BYTES_MAX);
        let say = standing.changes_since(&Standing::default());
        let first = [What::Start(Run { continues: true, ..run }), What::Stands(standing, say)];
        let entry = |what| Entry { node: node.clone(), time_us, what };
        sink.put(first.map(entry).into());
        let id = sinks.last().map_or(FILE, |last| last.id) + 1;
        sinks.push(Output { id, is_stranger, sink });
        self.0.note(&sinks);
        Some(Watch { id, end, outputs: self.clone() })
    }

    /// Replaces the view by `look()`, if a page watches and the view is older than [`VIEW_EVERY`].
    pub(crate) fn renew_view(&self, now: Instant, look: impl FnOnce() -> View) {
        let sinks = self.0.sinks.lock();
        let mut view = self.0.view.lock();
        let is_old = view.as_ref().is_none_or(|(made, _)| now >= *made + VIEW_EVERY);
        if is_old && sinks.iter().any(Output::is_page) {
            *view = Some((now, look()));
        }
    }

    /// Ends the trace. Queued events are still written.
    pub(crate) fn close(&self) {
        self.0.sinks.lock().iter().for_each(|output| output.sink.close());
    }
}

impl Sink for Outputs {
    fn put(&self, entries: Vec<Entry>) {
        let sinks = self.0.sinks.lock();
        let (strangers, others): (Vec<_>, Vec<_>) =
            sinks.iter().partition(|output| output.is_stranger);
        let copies = others.len() + usize::from(!strangers.is_empty());
        let mut copies = repeat_n(entries, copies);
        others.iter().zip(copies.by_ref()).for_each(|(output, copy)| output.sink.put(copy));
        let stripped = copies.next().into_iter().flatten().filter_map(Entry::stripped);
        let stripped: Vec<Entry> = stripped.collect();
        if !stripped.is_empty() {
            strangers.iter().for_each(|output| output.sink.put(stripped.clone()));
        }
    }

    fn shows_texts(&self) -> bool {
        self.0.shows_texts.load(Ordering::Relaxed)
    }
}

/// A page's subscription to the events of a server. Dropping it ends the subscription.
#[derive(Debug)]
pub struct Watch {
    id: u64,
    end: QueueEnd,
    outputs: Outputs,
}

impl Watch {
    /// Waits for the next events. Returns an empty list if there are none within `limit`, and `None` if the server stops.
    pub fn next(&self, limit: Duration) -> Option<Vec<Entry>> {
        self.end.next(limit)
    }

    /// The server's state and its time, if that is later than `known`.
    pub(crate) fn view_after(&self, known: Option<Instant>) -> Option<(Instant, View)> {
        self.outputs.0.view.lock().as_ref().filter(|(made, _)| Some(*made) > known).cloned()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        let mut sinks = self.outputs.0.sinks.lock();
        sinks.retain(|output| output.id != self.id);
        self.outputs.0.note(&sinks);
    }
}

/// The part of `event` that a stranger may see: no texts, and no names of users or rooms.
///
/// The code lists the fields that remain, so that a new field cannot leak.
pub(crate) fn for_strangers(event: TraceEvent) -> TraceEvent {
    let has_clients = !event.clients.is_empty() || !event.session.is_empty();
    let is_about_servers =
        event.message_type.as_ref().is_none_or(|name| ABOUT_SERVERS.contains(&&**name));
    let is_told =
        is_about_servers && !has_clients && !matches!(event.kind, Kind::Deliver | Kind::Ack);
    TraceEvent {
        n: event.n,
        peers: event.peers,
        frame: event.frame,
        message_type: event.message_type,
        term: event.term,
        state: event.state,
        leader: event.leader,
        say: if is_told { event.say } else { String::new() },
        run: event.run,
        lost: event.lost,
        ..TraceEvent::new(event.time_us, &event.node, event.kind)
    }
}

#[cfg(test)]
mod tests;
