//! Grades the graders: each right solution must pass, the empty lab fail, and each wrong solution be named.

use std::path::Path;

use crate::grading::{Bench, VARIANT};
use crate::lab::{Lab, Solution, Wrong};
use crate::report::Report;
use crate::{Result, markers};

/// Prints a line for each solution, and the whole report where it is not the expected one.
pub(crate) fn check<'a>(root: &Path, labs: impl Iterator<Item = &'a Lab>) -> Result<bool> {
    let mut bench = Bench::lock(root)?;
    let mut is_all_right = true;
    for lab in labs {
        let mut expect = |solution: &str, report: &Report, is_right: bool| {
            let result = report.failure().map_or("passes".to_string(), |(stage, verdict)| {
                let [property, message] =
                    [&verdict.property, &verdict.message].map(Option::as_deref);
                format!(
                    "fails {stage} ({}): {}",
                    property.unwrap_or("?"),
                    message.unwrap_or_default()
                )
            });
            if is_right {
                println!("ok    {} / {solution} {result}", lab.name);
            } else {
                println!("WRONG {} / {solution} has an unexpected result:\n{report}", lab.name);
            }
            is_all_right &= is_right;
        };
        let empty = bench.grade(lab, &lab.empty(root)?, None)?;
        expect("empty", &empty, empty.stages_passed == 0 && empty.failure().is_some());
        let solution = all_in_one(root, lab)?;
        bench.variant = 0;
        for name in ["real"].into_iter().chain(lab.right.iter().map(|right| right.name.as_str())) {
            let report = bench.grade(lab, &solution, None)?;
            expect(name, &report, report.passed);
            bench.variant += 1;
        }
        for wrong in &lab.wrong {
            let mut report = bench.grade(lab, &solution, None)?;
            // The replay that the student is offered must show the same mistake.
            if let Some(run) = replay_if_named(&report, wrong) {
                report = bench.grade(lab, &solution, Some((&wrong.stage, run)))?;
            }
            let rule = wrong.rule.map_or_default(|rule| format!(" (rule {rule})"));
            expect(
                &(wrong.name.clone() + &rule),
                &report,
                replay_if_named(&report, wrong).is_some(),
            );
            bench.variant += 1;
        }
    }
    Ok(is_all_right)
}

/// The real, the right and the wrong solutions as arms of a `match` on [`VARIANT`], so that one build serves all.
fn all_in_one(root: &Path, lab: &Lab) -> Result<Solution> {
    let mut solution = lab.read(root)?;
    let mut variants = vec![lab.regions(&solution)?];
    variants.extend(lab.right.iter().map(|right| right.parts.clone()));
    for wrong in &lab.wrong {
        variants.push(lab.regions(&lab.with_mistake(root, wrong)?)?);
    }
    let mut variants: Vec<_> = variants.into_iter().map(Vec::into_iter).enumerate().collect();
    for text in solution.values_mut() {
        *text = markers::rewrite(text, &lab.name, |_, _| {
            let arms = variants.iter_mut().filter_map(|(number, parts)| {
                Some(format!("Ok(\"{number}\") => {{\n{}\n}}\n", parts.next()?))
            });
            let arms: String = arms.collect();
            format!("match std::env::var({VARIANT:?}).as_deref() {{\n{arms}_ => todo!(),\n}}\n")
        })?;
    }
    Ok(solution)
}

/// The failing run, if the right stage failed with a story, the right rule and the right words.
fn replay_if_named<'a>(report: &'a Report, wrong: &Wrong) -> Option<&'a str> {
    let (stage, verdict) = report.failure()?;
    let mut texts = [&verdict.property, &verdict.message].into_iter().flatten();
    let is_named = stage == wrong.stage
        && verdict.rule == wrong.rule
        && texts.any(|text| text.contains(&wrong.says));
    verdict.replay.as_deref().filter(|_| is_named && !verdict.story.is_empty())
}
