//! A failed run as the student sees it: a diagram on the terminal, and a page that replays it.
//!
//! These types are the page's data. `replay.js` describes their fields.

pub(crate) mod page;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fmt, fs, io};

use serde::Serialize;

pub(crate) use crate::checks::state::State;

#[derive(Serialize)]
pub(crate) struct Replay {
    pub(crate) note: String,
    pub(crate) steps: Vec<Step>,
    pub(crate) broken: Broken,
}

#[derive(Serialize)]
pub(crate) struct Broken {
    pub(crate) step: usize,
    pub(crate) rule: String,
    pub(crate) text: String,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct Step {
    pub(crate) time: u64,
    pub(crate) text: String,
    pub(crate) from: Option<String>,
    pub(crate) to: Option<String>,
    pub(crate) sent: Option<usize>,
    pub(crate) lost: bool,
    pub(crate) routine: bool,
    /// It has nothing to do with the broken rule, so the terminal leaves it out.
    #[serde(skip)]
    pub(crate) is_unrelated: bool,
    pub(crate) sort: Option<&'static str>,
    pub(crate) states: BTreeMap<String, State>,
}

/// The report on a failed run.
#[derive(Serialize)]
pub(crate) struct Failure {
    stage: &'static str,
    property: &'static str,
    rule: String,
    message: String,
    diagram: String,
    folder: String,
    replay: String,
    /// How many of the student's servers took part.
    #[serde(skip)]
    servers: usize,
}

impl Failure {
    /// Whether it says only that the simulated cluster has made no progress.
    pub(crate) fn is_standstill(&self) -> bool {
        self.rule.starts_with("Rule 5.4 ")
    }

    /// Of several failures, the one with the lowest rank is closest to the mistake. It names one
    /// rule, and in a run with one server no other server can have caused it.
    pub(crate) fn rank(&self) -> (bool, bool) {
        (self.rule.starts_with("Rules"), self.servers > 1)
    }
}

impl Replay {
    /// Writes the page and the whole diagram into `folder`.
    pub(crate) fn publish(
        self,
        stage: &'static str,
        property: &'static str,
        folder: &Path,
    ) -> io::Result<Failure> {
        let all: Vec<_> = self.steps.iter().collect();
        let mut data = serde_json::to_value(&self)?;
        data["title"] = format!("The stage {stage} fails: {}", self.broken.rule).into();
        data["processes"] = text::processes(&all).into();
        let page = folder.join("replay.html");
        fs::write(&page, page::html(&data.to_string(), "", "", "new Replay().load(pageData());"))?;
        fs::write(folder.join("diagram.txt"), text::draw(&all))?;
        let servers: BTreeSet<_> = self.steps.iter().flat_map(|step| step.states.keys()).collect();
        Ok(Failure {
            servers: servers.len(),
            stage,
            property,
            diagram: text::draw_cause(&self.steps, self.broken.step) + &self.note + "\n",
            rule: self.broken.rule,
            message: self.broken.text,
            folder: folder.display().to_string(),
            replay: page.display().to_string(),
        })
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\nBroken property: {}\n{}", self.diagram, self.property, self.message)?;
        writeln!(f, "See PROTOCOL.md: {}\n", self.rule)?;
        writeln!(f, "To step through the run, open {} in a browser.", self.replay)?;
        write!(f, "The whole diagram and your servers' output are in {}", self.folder)
    }
}
