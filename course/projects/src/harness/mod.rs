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
use std::{fmt, fs, io, thread};

pub(crate) use actor::Actor;
pub(crate) use frame::encode;
pub(crate) use run::Run;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The error is a text for the student.
pub(crate) type Outcome<T = ()> = Result<T, String>;

/// Fails with `complaint` unless `condition` holds.
pub(crate) fn require(condition: bool, complaint: impl Into<String>) -> Outcome {
    if condition { Ok(()) } else { Err(complaint.into()) }
}

/// What the harness must know about the messages of a project.
pub(crate) trait Protocol: Clone + Serialize + DeserializeOwned + Send + 'static {
    /// The author. The first message on a connection tells the proxy who has opened it.
    fn sender(&self) -> &str;
    /// The text beside its arrow in a diagram, or why its content is malformed.
    fn label(&self) -> Outcome<String>;
    /// Whether it is repeated all the time, like a heartbeat.
    fn is_routine(&self) -> bool;
    /// What a new client sends to get any answer from a working server.
    fn ping() -> Vec<Self>;
}

/// A property, and the function that checks it.
pub(crate) type Scenario<M> = (&'static str, fn(&Run<M>) -> Outcome);

pub(crate) struct Stage<M: Protocol> {
    pub(crate) name: &'static str,
    pub(crate) scenarios: &'static [Scenario<M>],
}

#[derive(Serialize)]
pub(crate) struct Failure {
    stage: &'static str,
    property: &'static str,
    message: String,
    diagram: String,
    folder: String,
}

impl<M: Protocol> Stage<M> {
    /// Plays the scenarios side by side, because they mostly wait. `None` stands for a pass.
    pub(crate) fn grade(
        &self,
        program: &[String],
        runs: &Path,
    ) -> io::Result<Vec<Option<Failure>>> {
        thread::scope(|scope| {
            let start = |scenario| scope.spawn(move || self.play(scenario, program, runs));
            let threads: Vec<_> = self.scenarios.iter().copied().map(start).collect();
            threads.into_iter().map(|thread| thread.join().expect("no scenario panics")).collect()
        })
    }

    fn play(
        &self,
        (property, check): Scenario<M>,
        program: &[String],
        runs: &Path,
    ) -> io::Result<Option<Failure>> {
        let folder = runs.join(format!("{}-{:08x}", self.name, fastrand::u32(..)));
        let run = Run::new(program, &folder)?;
        let Err(complaint) = check(&run).and_then(|()| run.check_health()) else {
            drop(run);
            return fs::remove_dir_all(folder).map(|()| None);
        };
        let diagram = run.trace.draw_end();
        fs::write(folder.join("diagram.txt"), run.trace.draw_all())?;
        let findings = [Some(complaint), diagnosis::diagnose(&run)];
        let message = findings.into_iter().flatten().collect::<Vec<_>>().join("\n");
        let folder = folder.display().to_string();
        Ok(Some(Failure { stage: self.name, property, message, diagram, folder }))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\nBroken property: {}\n{}\n", self.diagram, self.property, self.message)?;
        write!(f, "The whole diagram and your servers' output are in {}", self.folder)
    }
}
