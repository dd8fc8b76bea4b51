//! What the graders of both projects share.
//!
//! A [`Stage`] is a list of scenarios, each of which checks one property. A scenario gets a [`Run`]
//! of its own: servers, the links between them, and the [`Actor`]s that the grader plays.

mod actor;
mod diagnosis;
mod frame;
mod links;
mod ports;
mod process;
mod run;
mod trace;

use std::path::Path;
use std::{fs, io, thread};

pub(crate) use actor::Actor;
pub(crate) use frame::encode;
pub(crate) use process::Process;
pub(crate) use run::Run;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use crate::checks::{Breach, Observer, Rule};
use crate::replay::{Broken, Failure};

/// The error is a text for the student.
pub(crate) type Outcome<T = ()> = Result<T, String>;

/// Fails with `complaint` unless `condition` holds.
pub(crate) fn require(condition: bool, complaint: impl Into<String>) -> Outcome {
    if condition { Ok(()) } else { Err(complaint.into()) }
}

/// What the harness must know about the messages of a project.
pub(crate) trait Protocol: Clone + Serialize + DeserializeOwned + Send + 'static {
    type Observer: Observer<Self>;
    /// The rule that a malformed frame breaks.
    const FRAMING: Rule;

    /// The author. The first message on a connection tells the proxy who has opened it.
    fn sender(&self) -> &str;
    /// The text beside its arrow in a diagram, or why its content is malformed.
    fn label(&self) -> Outcome<String>;
    /// Whether `Deserialize` may have filled in a field that the protocol requires of the sender.
    fn may_hide_a_missing_field(&self) -> bool {
        false
    }
    /// Whether it is repeated all the time, like a heartbeat.
    fn is_routine(&self) -> bool;
    /// The colour of its arrow in a replay.
    fn sort(&self) -> &'static str;
    /// Whether the protocol copes if this message between servers is lost, repeated or overtaken.
    fn is_unreliable(&self) -> bool;
    /// What a new client sends to get any answer from a working server.
    fn ping() -> Vec<Self>;
}

/// The numbers of some rules, the property that they give, and the function that checks it.
/// A failure names all these rules only if the function has not cited one with [`Run::cite`].
pub(crate) type Scenario<M> = (&'static str, &'static str, fn(&Run<M>) -> Outcome);

pub(crate) struct Stage<M: Protocol> {
    /// Its section in the project's `PROTOCOL.md`.
    pub(crate) number: usize,
    pub(crate) name: &'static str,
    pub(crate) scenarios: &'static [Scenario<M>],
}

impl<M: Protocol> Stage<M> {
    /// Plays some of its scenarios side by side, because they mostly wait. `None` stands for a pass.
    pub(crate) fn grade(
        &self,
        scenarios: &[Scenario<M>],
        program: &[String],
        runs: &Path,
    ) -> io::Result<Vec<Option<Failure>>> {
        thread::scope(|scope| {
            let start = |scenario| scope.spawn(move || self.play(scenario, program, runs));
            let threads: Vec<_> = scenarios.iter().copied().map(start).collect();
            threads.into_iter().map(|thread| thread.join().expect("no scenario panics")).collect()
        })
    }

    fn play(
        &self,
        (rules, property, check): Scenario<M>,
        program: &[String],
        runs: &Path,
    ) -> io::Result<Option<Failure>> {
        let folder = runs.join(format!("{}-{:08x}", self.name, fastrand::u32(..)));
        let run = Run::new(program, &folder, self.number)?;
        let Err(complaint) = check(&run).and_then(|()| run.check_health()) else {
            drop(run);
            return fs::remove_dir_all(folder).map(|()| None);
        };
        let step = run.waited_from.get().unwrap_or(run.trace.len()).saturating_sub(1);
        let rules = run.cited.get().unwrap_or(rules);
        let (property, rule) = if run.has_started.get() {
            (property, format!("Rule{} {rules}.", if rules.contains(' ') { "s" } else { "" }))
        } else {
            ("the program starts, and listens on its port", "The command line.".into())
        };
        let broken = Broken { step, rule, text: complaint };
        let mut replay = run.trace.replay(broken, run.cited.get().is_some());
        replay.broken.text.extend(diagnosis::diagnose(&run).map(|finding| format!("\n{finding}")));
        drop(run);
        replay.publish(self.name, property, &folder).map(Some)
    }
}
