//! One student's result in one task, as it is saved.

use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

/// The most of one task's text that a report shows.
const TEXT_CHARS_MAX: usize = 50_000;

/// The error is the grade of a submission that has got no further.
pub(super) type Step<T> = Result<T, Grade>;

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) enum Outcome {
    Passed,
    Failed,
    DoesNotBuild,
    Missing,
    Unreadable,
    /// It has several versions or programs, and nothing says which is meant.
    Unclear,
    /// It has run for the whole limit, or has printed too much.
    Stopped,
    /// The grader itself has failed, so the next run tries again.
    NoVerdict,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Grade {
    pub(super) outcome: Outcome,
    pub(super) stages_passed: usize,
    /// One line for the table.
    pub(super) problem: String,
    /// The text for the student.
    pub(super) text: String,
    /// A hash of the graded files, and the limit in seconds.
    pub(super) input: (u64, u64),
    /// Whether the student's last upload has other work than the graded one.
    pub(super) is_outdated: bool,
}

impl Outcome {
    pub(super) fn words(self) -> &'static str {
        match self {
            Outcome::Passed => "passed",
            Outcome::Failed => "failed",
            Outcome::DoesNotBuild => "does not build",
            Outcome::Missing => "missing",
            Outcome::Unreadable => "unreadable",
            Outcome::Unclear => "unclear",
            Outcome::Stopped => "stopped",
            Outcome::NoVerdict => "no verdict",
        }
    }
}

impl Grade {
    pub(super) fn new(outcome: Outcome, stages_passed: usize, problem: &str, text: &str) -> Grade {
        let mut shown: String = text.chars().take(TEXT_CHARS_MAX).collect();
        if shown.len() < text.len() {
            shown += "\n[The rest is left out.]";
        }
        let problem = problem.lines().next().unwrap_or_default().chars().take(200).collect();
        Grade { outcome, stages_passed, problem, text: shown, input: (0, 0), is_outdated: false }
    }

    /// The grade of a submission that no stage has judged.
    pub(super) fn ungraded(outcome: Outcome, text: &str) -> Grade {
        Grade::new(outcome, 0, text, text)
    }

    pub(super) fn load(file: &Path) -> Option<Grade> {
        serde_json::from_slice(&fs::read(file).ok()?).ok()
    }

    /// What the table and the report say in place of an outdated grade.
    pub(super) fn why_outdated(&self) -> String {
        format!("The work has changed since the result `{}`.", self.outcome.words())
    }

    pub(super) fn still_holds(&self, (files, limit): (u64, u64)) -> bool {
        match self.outcome {
            Outcome::NoVerdict | Outcome::Missing | Outcome::Unreadable | Outcome::Unclear => false,
            Outcome::Stopped => self.input == (files, limit),
            _ => self.input.0 == files,
        }
    }
}
