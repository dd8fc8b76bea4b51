//! The last stage of each lab: whole servers and their clients in the [simulator](roundtable_lab::sim), with every kind of fault.
//!
//! A run is written as `SEED_MILLISECONDS_FAULTS`: how long faults happen, and which of the seed's faults.

use roundtable::server::Design;
use roundtable::server::election::ElectionKind;
use roundtable_lab::sim::plan::Plan;
use roundtable_lab::sim::shrink::{run_guarded, shrink};
use roundtable_lab::sim::trace::Detail;
use roundtable_lab::sim::{Options, Report, SECOND};

use crate::Verdict;

/// How many seeds run. A debug build takes a second or two for each.
const SEEDS: u64 = 4;
/// The most lines of a story. The last ones are kept.
const LINES_MAX: usize = 40;
/// The lines of a trace that tell of roles and faults have one of these words.
const TOLD: [&str; 8] =
    [", leader ", " starts ", " crashes", " disk;", "cut", "split", "isolation", "healed"];

/// Grades clusters of `design`, or plays only the run `again`.
pub(crate) fn grade(design: Design, again: Option<&str>) -> Result<Verdict, String> {
    let election =
        if design == Design::Ring { ElectionKind::Bully } else { ElectionKind::default() };
    let options = Options {
        design,
        election,
        nodes: Some(3),
        lasts: Some(15 * SECOND),
        ..Options::default()
    };
    if let Some(text) = again {
        let (seed, options) =
            read(text, options).ok_or(format!("{text:?} is no run of this stage"))?;
        return Ok(verdict(1, run_guarded(seed, &options), &options));
    }
    let failed = (1..=SEEDS).find_map(|seed| shrink(seed, &options));
    Ok(match failed {
        Some(shrunk) => verdict(shrunk.report.seed, shrunk.report, &shrunk.options),
        None => Verdict { passed: true, runs: SEEDS, ..Verdict::default() },
    })
}

fn read(text: &str, options: Options) -> Option<(u64, Options)> {
    let (seed, rest) = text.split_once('_')?;
    let (ms, faults) = rest.split_once('_')?;
    let keep =
        faults.split_terminator(',').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    let lasts = ms.parse::<u64>().ok()?.checked_mul(SECOND / 1000)?;
    Some((
        seed.parse().ok()?,
        Options { keep: Some(keep), lasts: Some(lasts), detail: Detail::Full, ..options },
    ))
}

fn verdict(runs: u64, report: Report, options: &Options) -> Verdict {
    let plan = Plan::draw(report.seed, options);
    let keep = options.keep.clone().unwrap_or_else(|| (0..plan.faults.len()).collect());
    let keep: Vec<String> = keep.iter().map(usize::to_string).collect();
    let replay = format!("{}_{}_{}", report.seed, plan.lasts * 1000 / SECOND, keep.join(","));
    let is_told =
        |line: &String| !line.contains('{') && TOLD.iter().any(|word| line.contains(word));
    let mut story: Vec<String> = report.trace.into_iter().filter(is_told).collect();
    story.drain(..story.len().saturating_sub(LINES_MAX));
    let (property, message) = report.violation.map(|it| (it.invariant, it.detail)).unzip();
    Verdict { passed: property.is_none(), runs, property, message, story, replay }
}
