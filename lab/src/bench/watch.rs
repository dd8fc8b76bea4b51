//! Reports the progress of a measurement, and lets the user stop it.

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::io;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, TryRecvError};

use super::Progress;
use roundtable::error::StartError;

/// How long a wait may last before it checks whether the measurement was stopped.
pub(super) const PATIENCE: Duration = Duration::from_millis(20);
/// The interval of progress reports.
const TELL_EVERY: Duration = Duration::from_millis(100);

/// Why a measurement ended early.
#[derive(Debug)]
pub(crate) enum Halt {
    /// The user stopped it.
    Stopped,
    /// It failed.
    Failed(StartError),
}

impl Halt {
    /// It failed, for this reason.
    pub(super) fn failed(reason: impl Into<String>) -> Self {
        Self::Failed(StartError::Other(reason.into()))
    }
}

impl From<StartError> for Halt {
    fn from(error: StartError) -> Self {
        Self::Failed(error)
    }
}

impl From<io::Error> for Halt {
    fn from(error: io::Error) -> Self {
        Self::failed(format!("cannot measure: {error}"))
    }
}

/// The observer of one workload, or of one axis of growth.
pub(crate) struct Watch<'a> {
    what: &'static str,
    about: String,
    step: String,
    stop: &'a Receiver<()>,
    tell: &'a mut dyn FnMut(&Progress),
    told: Option<Instant>,
}

impl<'a> Watch<'a> {
    /// Reports progress on `what` to `tell`. Disconnecting `stop` ends the measurement.
    pub(crate) fn new(
        what: &'static str,
        stop: &'a Receiver<()>,
        tell: &'a mut dyn FnMut(&Progress),
    ) -> Self {
        Self { what, about: String::new(), step: String::new(), stop, tell, told: None }
    }

    /// Sets the part that the following steps belong to: `64 × window 1: clients send`.
    pub(super) fn about(&mut self, part: &str) {
        self.about = format!("{part}: ");
    }

    /// Starts another step.
    pub(super) fn begin(&mut self, step: impl AsRef<str>) -> Result<(), Halt> {
        self.step = format!("{}{}", self.about, step.as_ref());
        self.told = None;
        self.go_on(0.0, String::new)
    }

    /// Reports the completed part of the step, from 0 to 1, with details in `text`. Fails if the measurement was stopped.
    pub(super) fn go_on(&mut self, done: f64, text: impl FnOnce() -> String) -> Result<(), Halt> {
        if self.stop.try_recv() == Err(TryRecvError::Disconnected) {
            return Err(Halt::Stopped);
        }
        let now = Instant::now();
        if self.told.is_none_or(|told| now - told >= TELL_EVERY) {
            self.told = Some(now);
            let (what, step) = (self.what, self.step.clone());
            (self.tell)(&Progress { what, step, done: done.clamp(0.0, 1.0), text: text() });
        }
        Ok(())
    }

    /// Returns `result`, but `Halt::Stopped` if it failed because the measurement was stopped.
    pub(super) fn unless_stopped<T>(&self, result: Result<T, StartError>) -> Result<T, Halt> {
        let stopped = self.stop.try_recv() == Err(TryRecvError::Disconnected);
        result.map_err(|error| if stopped { Halt::Stopped } else { Halt::Failed(error) })
    }

    /// The stop signal.
    pub(super) fn stop(&self) -> Receiver<()> {
        self.stop.clone()
    }
}
