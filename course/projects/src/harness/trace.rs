//! The record of a run. The project's observer judges each message as it is recorded.

use std::collections::BTreeMap;
use std::io::Read;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::frame::{self, Frame};
use super::{Breach, Observer, Outcome, Process, Protocol, Rule};
use crate::replay::{Broken, Replay, Step};

/// More messages than this in one run come from a loop, and would fill the memory.
const EVENTS_MAX: usize = 100_000;

/// A message that the grader has seen on its way.
pub(crate) struct Arrow<M> {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) message: M,
    fate: Fate,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Fate {
    Delivered,
    Lost,
    /// The network keeps it for a while.
    Delayed,
    /// The message of the event with this index arrives late, or again.
    Late(usize),
}

/// What the grader does to a server.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Change {
    Start,
    Kill,
    Pause,
    Resume,
}

enum Kind<M> {
    Note,
    Server(String, Change),
    Message(Arrow<M>),
}

struct Event<M> {
    at: Duration,
    text: String,
    kind: Kind<M>,
}

/// A server that the reading thread kills as soon as it has read a certain message.
pub(super) struct Tripwire<M> {
    pub(super) process: Process,
    pub(super) is_trigger: Box<dyn Fn(&M) -> bool + Send>,
}

pub(crate) struct Trace<M: Protocol> {
    pub(super) start: Instant,
    /// The number of the stage. Rules of later stages do not count yet.
    stage: usize,
    /// Locked before the other two.
    events: Mutex<Vec<Event<M>>>,
    pub(crate) observer: Mutex<M::Observer>,
    /// The first breach that any thread has seen, and the number of events up to it.
    breach: Mutex<Option<(Breach<M>, usize)>>,
    pub(super) tripwire: Mutex<Option<Tripwire<M>>>,
}

impl<M: Protocol> Trace<M> {
    pub(super) fn new(stage: usize) -> Self {
        let (events, observer, breach, tripwire) = Default::default();
        Trace { start: Instant::now(), stage, events, observer, breach, tripwire }
    }

    pub(crate) fn note(&self, text: impl Into<String>) {
        self.push(text.into(), Kind::Note);
    }

    pub(super) fn change(&self, id: &str, change: Change) {
        let verb = match change {
            Change::Start => "starts",
            Change::Kill => "is killed",
            Change::Pause => "is paused",
            Change::Resume => "resumes",
        };
        self.push(format!("{id} {verb}"), Kind::Server(id.into(), change));
    }

    pub(crate) fn arrow(&self, from: &str, to: &str, message: &M) {
        self.record(from, to, message, Fate::Delivered);
    }

    /// Returns the index of the event. Call it before the message is passed on.
    pub(super) fn record(&self, from: &str, to: &str, message: &M, fate: Fate) -> usize {
        let text = message.label().unwrap_or_else(|error| {
            self.report(format!("{from} has sent a malformed message: {error}"));
            error
        });
        let arrow = Arrow { from: from.into(), to: to.into(), message: message.clone(), fate };
        self.push(text, Kind::Message(arrow))
    }

    fn push(&self, text: String, kind: Kind<M>) -> usize {
        let mut events = self.events.lock();
        let verdict = if events.len() < EVENTS_MAX {
            let verdict = kind.show_to(&mut self.observer.lock());
            events.push(Event { at: self.start.elapsed(), text, kind });
            verdict
        } else {
            Err(format!("{EVENTS_MAX} messages were sent. Does one circle for ever?").into())
        };
        if let Err(breach) = verdict
            && breach.rule.is_none_or(|Rule(stage, ..)| stage <= self.stage)
        {
            self.breach.lock().get_or_insert((breach, events.len()));
        }
        events.len() - 1
    }

    pub(super) fn len(&self) -> usize {
        self.events.lock().len()
    }

    /// The next frame that `from` sends. A malformed one ends the stream, and fails the run.
    pub(super) fn read(&self, from: &str, stream: impl Read) -> Option<Frame<M>> {
        let report = |error| {
            let text = format!("{from} has sent a malformed frame: {error}");
            self.report(Breach { rule: Some(M::FRAMING), ..text.into() });
        };
        let frame = frame::read(stream)?.map_err(report).ok()?;
        drop(self.tripwire.lock().take_if(|tripwire| (tripwire.is_trigger)(&frame.message)));
        Some(frame)
    }

    pub(crate) fn report(&self, breach: impl Into<Breach<M>>) {
        let events = self.len();
        self.breach.lock().get_or_insert((breach.into(), events));
    }

    pub(super) fn check(&self) -> Outcome {
        self.breach.lock().as_ref().map_or(Ok(()), |(breach, _)| Err(breach.text.clone()))
    }

    /// What `pick` makes of each message that was sent, and of its time.
    pub(crate) fn sent<T>(&self, pick: impl Fn(&Arrow<M>, Duration) -> Option<T>) -> Vec<T> {
        let pick = |event: &Event<M>| match &event.kind {
            Kind::Message(arrow) if !matches!(arrow.fate, Fate::Late(_)) => pick(arrow, event.at),
            _ => None,
        };
        self.events.lock().iter().filter_map(pick).collect()
    }

    /// The run up to the first breach. Without one, it is the whole run with the scenario's finding.
    /// `is_cited` says that the scenario has named the rule that it was checking.
    pub(super) fn replay(&self, mut broken: Broken, is_cited: bool) -> Replay {
        let (events, breach) = (self.events.lock(), self.breach.lock());
        let mut steps = steps(
            self.observer.lock().blank(),
            &events[..breach.as_ref().map_or(events.len(), |(_, end)| *end)],
        );
        if let Some((breach, end)) = &*breach {
            for (step, event) in steps.iter_mut().zip(&*events) {
                step.is_unrelated =
                    matches!(&event.kind, Kind::Message(it) if !(breach.concerns)(&it.message));
            }
            let cause = breach.rule.filter(|_| !(breach.is_symptom && is_cited));
            let rule = cause.map_or(broken.rule, Rule::title);
            broken = Broken { step: end.saturating_sub(1), rule, text: breach.text.clone() };
        } else {
            broken.step =
                steps.iter().take(broken.step + 1).rposition(|it| !it.routine).unwrap_or(0);
        }
        Replay {
            note: "A server is shown only as far as its own messages reveal it.".into(),
            steps,
            broken,
        }
    }
}

impl<M: Protocol> Kind<M> {
    fn show_to(&self, observer: &mut M::Observer) -> Result<(), Breach<M>> {
        if let Kind::Server(id, Change::Start) = self {
            observer.started(id);
        }
        let Kind::Message(Arrow { from, to, message, fate }) = self else { return Ok(()) };
        let is_late = matches!(fate, Fate::Late(_));
        let verdict = if is_late { Ok(()) } else { observer.sent(from, to, message) };
        if is_late || *fate == Fate::Delivered {
            observer.arrived(from, to, message);
        }
        verdict
    }
}

/// Shows the events to a new observer, and notes how each changes the servers.
fn steps<M: Protocol>(mut observer: M::Observer, events: &[Event<M>]) -> Vec<Step> {
    let (mut states, mut changes, mut counts) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    let mut steps = Vec::new();
    for Event { at, text, kind } in events {
        let _ = kind.show_to(&mut observer);
        let mut step = Step { time: at.as_millis() as u64, text: text.clone(), ..Step::default() };
        let mut touched = Vec::new();
        match kind {
            Kind::Note => counts.clear(),
            Kind::Server(id, change) => {
                counts.clear();
                changes.insert(id, *change);
                touched.push(id);
            }
            Kind::Message(arrow) => {
                arrow.draw(&mut step);
                let key = (&arrow.from, &arrow.to, step.text.clone(), step.lost);
                let earlier = *counts.entry(key).and_modify(|count| *count += 1).or_insert(0);
                step.routine |= earlier > usize::from(!arrow.message.is_routine());
                touched.extend([&arrow.from, &arrow.to]);
            }
        }
        for id in touched {
            let Some(mut state) = observer.state(id) else { continue };
            match changes.get(id) {
                Some(Change::Kill) => state.role = "down",
                Some(Change::Pause) => state.role = "paused",
                _ => {}
            }
            if states.get(id) != Some(&state) {
                states.insert(id, state.clone());
                step.states.insert(id.clone(), state);
                step.routine = false;
            }
        }
        steps.push(step);
    }
    steps
}

impl<M: Protocol> Arrow<M> {
    fn draw(&self, step: &mut Step) {
        (step.from, step.to) = (Some(self.from.clone()), Some(self.to.clone()));
        step.sort = Some(self.message.sort());
        match self.fate {
            Fate::Delivered => {}
            Fate::Lost => step.lost = true,
            Fate::Late(sent) => step.sent = Some(sent),
            Fate::Delayed => {
                step.text = format!("on its way to {}: {}", self.to, step.text);
                (step.to, step.routine) = (step.from.take(), true);
            }
        }
    }
}
