//! The record of a run, and its diagram: a column for each process, and a row for each message.

use std::collections::BTreeSet;
use std::io::Read;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::frame::{self, Frame};
use super::{Outcome, Protocol};

/// More messages than this in one run come from a loop, and would fill the memory.
const EVENTS_MAX: usize = 100_000;
/// The most arrows in the diagram on the terminal.
const ARROWS_SHOWN: usize = 30;
const COLUMN_WIDTH: usize = 7;

/// A message that the grader has seen on its way.
#[derive(Clone)]
pub(crate) struct Arrow<M> {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) message: M,
    is_lost: bool,
}

/// A message, or a note on what the grader did.
struct Event<M> {
    at: Duration,
    text: String,
    arrow: Option<Arrow<M>>,
}

pub(crate) struct Trace<M> {
    pub(super) start: Instant,
    events: Mutex<Vec<Event<M>>>,
    /// The first breach of the protocol that any thread has seen.
    breach: Mutex<Option<String>>,
}

impl<M: Protocol> Trace<M> {
    pub(super) fn new() -> Self {
        Trace { start: Instant::now(), events: Mutex::default(), breach: Mutex::default() }
    }

    pub(crate) fn note(&self, text: impl Into<String>) {
        self.push(text.into(), None);
    }

    pub(crate) fn arrow(&self, from: &str, to: &str, message: &M) {
        self.record(from, to, message, false);
    }

    pub(super) fn record(&self, from: &str, to: &str, message: &M, is_lost: bool) {
        let arrow = Arrow { from: from.into(), to: to.into(), message: message.clone(), is_lost };
        match message.label() {
            Ok(text) => self.push(text, Some(arrow)),
            Err(error) => self.report(format!("{from} has sent a malformed message: {error}")),
        }
    }

    fn push(&self, text: String, arrow: Option<Arrow<M>>) {
        let mut events = self.events.lock();
        if events.len() < EVENTS_MAX {
            events.push(Event { at: self.start.elapsed(), text, arrow });
        } else {
            self.report(format!("{EVENTS_MAX} messages were sent. Does one circle for ever?"));
        }
    }

    /// The next frame that `from` sends. A malformed one ends the stream, and fails the run.
    pub(super) fn read(&self, from: &str, stream: impl Read) -> Option<Frame<M>> {
        let report = |error| self.report(format!("{from} has sent a malformed frame: {error}"));
        frame::read(stream)?.map_err(report).ok()
    }

    pub(crate) fn report(&self, breach: String) {
        self.breach.lock().get_or_insert(breach);
    }

    pub(super) fn check(&self) -> Outcome {
        self.breach.lock().clone().map_or(Ok(()), Err)
    }

    pub(crate) fn arrows(&self) -> Vec<Arrow<M>> {
        self.events.lock().iter().filter_map(|event| event.arrow.clone()).collect()
    }

    pub(super) fn draw_all(&self) -> String {
        draw(&self.events.lock().iter().collect::<Vec<_>>())
    }

    /// All notes and the last arrows. A routine message is drawn only the first time after a note.
    pub(super) fn draw_end(&self) -> String {
        let (events, mut seen) = (self.events.lock(), BTreeSet::new());
        let mut shown = Vec::new();
        for event in events.iter() {
            match &event.arrow {
                Some(a)
                    if a.message.is_routine() && !seen.insert((&a.from, &a.to, &event.text)) =>
                {
                    continue;
                }
                Some(_) => {}
                None => seen.clear(),
            }
            shown.push(event);
        }
        let mut arrows_left = shown.iter().filter(|event| event.arrow.is_some()).count();
        shown.retain(|event| {
            arrows_left -= usize::from(event.arrow.is_some());
            event.arrow.is_none() || arrows_left < ARROWS_SHOWN
        });
        match events.len() - shown.len() {
            0 => draw(&shown),
            hidden => {
                format!("{}({hidden} earlier or repeated messages are left out.)\n", draw(&shown))
            }
        }
    }
}

fn draw<M>(events: &[&Event<M>]) -> String {
    let arrows = events.iter().filter_map(|event| event.arrow.as_ref());
    let names: BTreeSet<&String> = arrows.flat_map(|arrow| [&arrow.from, &arrow.to]).collect();
    let column = |name| names.iter().take_while(|other| **other != name).count() * COLUMN_WIDTH;
    let heads: Vec<_> = names.iter().map(|name| format!("{name:<COLUMN_WIDTH$.6}")).collect();
    let mut rows = vec![format!("seconds  {}", heads.concat().trim_end())];
    for event in events {
        let lifelines = format!("{:<COLUMN_WIDTH$}", '|').repeat(names.len());
        let mut row: Vec<char> = lifelines.trim_end().chars().collect();
        if let Some(arrow) = &event.arrow {
            let (from, to) = (column(&arrow.from), column(&arrow.to));
            row[from.min(to)..from.max(to)].fill('-');
            row[from] = 'o';
            let head = if from < to { '>' } else { '<' };
            row[to] = if arrow.is_lost { 'x' } else { head };
        } else {
            row.fill('=');
        }
        let (at, row) = (event.at.as_secs_f32(), String::from_iter(row));
        rows.push(format!("{at:>7.2}  {row}  {}", event.text.replace(char::is_control, " ")));
    }
    rows.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::message::{Message, MessageType};

    #[test]
    fn the_diagram_shows_directions_losses_and_notes() {
        let (trace, join) = (Trace::new(), Message::new(MessageType::ClientJoin, "alice"));
        trace.arrow("alice", "n2", &join);
        trace.note("cut");
        trace.record("n2", "n1", &join, true);
        let diagram = trace.draw_end();
        let rows: Vec<_> = diagram.lines().map(|row| &row[9..]).collect();
        let expected = [
            "alice  n1     n2",
            "o------------->  CLIENT_JOIN",
            "===============  cut",
            "|      x------o  CLIENT_JOIN",
        ];
        assert_eq!(rows, expected);

        (0..100).for_each(|_| trace.arrow("alice", "n2", &join));
        assert!(trace.draw_end().contains("cut") && trace.draw_end().contains("(72 earlier"));
    }
}
