//! The result of grading: as text for the student, and as JSON for the teacher.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What a grader prints as its last line.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Verdict {
    pub(crate) passed: bool,
    #[serde(default)]
    pub(crate) runs: u64,
    /// The promise that the code broke.
    pub(crate) property: Option<String>,
    /// How it broke it.
    pub(crate) message: Option<String>,
    /// The number of the task's rule that it broke, if the failure points to one.
    pub(crate) rule: Option<usize>,
    /// The shortest run that was found, a sentence for each step.
    #[serde(default)]
    pub(crate) story: Vec<String>,
    /// Names that run for the grader.
    pub(crate) replay: Option<String>,
}

impl Verdict {
    /// The verdict on code that kept the grader from giving one.
    pub(crate) fn failure(property: &str, message: String) -> Verdict {
        Verdict { property: Some(property.into()), message: Some(message), ..Verdict::default() }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StageReport {
    pub(crate) name: String,
    pub(crate) checks: String,
    /// `None` if the stage was not reached.
    pub(crate) verdict: Option<Verdict>,
    /// In a replay: what the student's code printed.
    #[serde(skip)]
    pub(crate) output: String,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) lab: String,
    pub(crate) passed: bool,
    pub(crate) stages_passed: usize,
    /// Whether this is one run alone, which says nothing about the rest of the lab.
    pub(crate) is_replay: bool,
    pub(crate) compile_errors: Option<String>,
    pub(crate) stages: Vec<StageReport>,
}

impl Report {
    /// The name and the verdict of the stage that failed.
    pub(crate) fn failure(&self) -> Option<(&str, &Verdict)> {
        let mut verdicts = self.stages.iter().filter_map(|s| Some((&*s.name, s.verdict.as_ref()?)));
        verdicts.find(|(_, verdict)| !verdict.passed)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(errors) = &self.compile_errors {
            return writeln!(f, "{errors}{}: the code does not compile.", self.lab);
        }
        let width = self.stages.iter().map(|stage| stage.name.len()).max().unwrap_or(0);
        for stage in &self.stages {
            let mark = stage.verdict.as_ref().map_or("-", |v| if v.passed { "ok" } else { "FAIL" });
            writeln!(f, "{}{mark:<5} {:<width$}  {}", stage.output, stage.name, stage.checks)?;
        }
        for verdict in self.stages.iter().filter_map(|stage| stage.verdict.as_ref()) {
            if (self.is_replay || !verdict.passed) && !verdict.story.is_empty() {
                writeln!(f)?;
                (1..)
                    .zip(&verdict.story)
                    .try_for_each(|(n, step)| writeln!(f, "{n:>4}. {step}"))?;
            }
        }
        if let Some((stage, verdict)) = self.failure() {
            let [property, message] = [&verdict.property, &verdict.message].map(Option::as_deref);
            writeln!(
                f,
                "\nBroken property: {}\n{}",
                property.unwrap_or("?"),
                message.unwrap_or_default()
            )?;
            if let Some(rule) = verdict.rule {
                writeln!(f, "See rule {rule} of the task.")?;
            }
            if let Some(run) = &verdict.replay {
                writeln!(f, "\nThis run alone: make grade LAB={} REPLAY={stage}:{run}", self.lab)?;
            }
        }
        match (self.is_replay, self.passed) {
            (true, true) => writeln!(f, "\nThis run passes. Now: make grade LAB={}", self.lab),
            (true, false) => Ok(()),
            (false, _) => {
                let (passed, all) = (self.stages_passed, self.stages.len());
                writeln!(f, "\n{}: {passed} of {all} stages passed.", self.lab)
            }
        }
    }
}
