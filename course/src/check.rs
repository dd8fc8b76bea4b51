//! Grades the graders: the real code must pass, the empty lab fail, and each wrong solution be named.

use std::path::Path;

use crate::Result;
use crate::grading::Bench;
use crate::lab::{Lab, Wrong};
use crate::report::Report;

/// Prints a line for each solution, and the whole report where it is not the expected one.
pub(crate) fn check<'a>(root: &Path, labs: impl Iterator<Item = &'a Lab>) -> Result<bool> {
    let bench = Bench::lock(root)?;
    let mut is_all_right = true;
    for lab in labs {
        let mut expect = |solution: &str, report: &Report, is_right: bool| {
            let result = report.failure().map_or("passes".to_string(), |(stage, verdict)| {
                format!("fails {stage}: {}", verdict.message.as_deref().unwrap_or_default())
            });
            if is_right {
                println!("ok    {} / {solution} {result}", lab.name);
            } else {
                println!("WRONG {} / {solution} has an unexpected result:\n{report}", lab.name);
            }
            is_all_right &= is_right;
        };
        let real = bench.grade(lab, &lab.read(root)?, None)?;
        expect("real", &real, real.passed);
        let empty = bench.grade(lab, &lab.empty(root)?, None)?;
        expect("empty", &empty, empty.stages_passed == 0 && empty.failure().is_some());
        for wrong in &lab.wrong {
            let solution = lab.with_mistake(root, wrong)?;
            let mut report = bench.grade(lab, &solution, None)?;
            // The replay that the student is offered must show the same mistake.
            if let Some(run) = replay_if_named(&report, wrong) {
                report = bench.grade(lab, &solution, Some((&wrong.stage, run)))?;
            }
            expect(&wrong.name, &report, replay_if_named(&report, wrong).is_some());
        }
    }
    Ok(is_all_right)
}

/// The failing run, if the right stage failed with a story and the right words.
fn replay_if_named<'a>(report: &'a Report, wrong: &Wrong) -> Option<&'a str> {
    let (stage, verdict) = report.failure()?;
    let mut texts = [&verdict.property, &verdict.message].into_iter().flatten();
    let is_named = stage == wrong.stage && texts.any(|text| text.contains(&wrong.says));
    verdict.replay.as_deref().filter(|_| is_named && !verdict.story.is_empty())
}
