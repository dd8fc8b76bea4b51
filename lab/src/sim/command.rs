//! `roundtable-lab sim`: runs many seeds, and explains the first one that fails.

use std::collections::BTreeMap;
use std::io::{IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use crossbeam_channel::{bounded, unbounded};

use super::agenda::{MS, SECOND};
use super::checker::Violation;
use super::coverage::{BUSY, Coverage};
use super::shrink::{Shrunk, run_guarded, shrink};
use super::trace::Detail;
use super::year::Year;
use super::{Faults, Options, Report, run_seed};
use roundtable::cli::Outcome;
use roundtable::cli::output::note_down;
use roundtable::error::StartError;
use roundtable::server::Design;
use roundtable::server::election::ElectionKind;
use roundtable::server::settings::Retain;
use roundtable::system::threads::Threads;
use roundtable::{note, say};

/// The number of lines of the trace to print for a failing seed.
const LAST_LINES: usize = 40;
/// The number of characters to print of a line.
const LINE_CHARS_MAX: usize = 400;
/// With at least this many seeds, every kind of fault must have happened.
const SEEDS_COVER: u64 = 100;

/// The options of `roundtable-lab sim`.
#[derive(clap::Args, Clone, Debug)]
pub struct SimArgs {
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value = "ring")]
    pub design: String,
    /// Leader election: hs or bully [default: that of the design]
    #[arg(long, value_name = "NAME", value_parser = parse_election)]
    pub election: Option<ElectionKind>,
    /// Number of servers [default: 1 to 5, from the seed]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=16))]
    pub nodes: Option<u8>,
    /// Number of seeds to run
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub seeds: u64,
    /// First seed
    #[arg(long, value_name = "S", default_value_t = 1)]
    pub seed: u64,
    /// Faults to inject: all, none, or some of crash,sleep,wipe,restore,cut,reset,udp,disk,client,member
    #[arg(long, value_name = "LIST", default_value = "all")]
    pub faults: String,
    /// Number of events after which no more faults occur; 0: decided by the seed
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub steps: u64,
    /// Inject only these faults of the plan, numbered from 0, or none
    #[arg(long, value_name = "LIST")]
    pub keep: Option<String>,
    /// Maximum duration of the faults, in milliseconds of virtual time
    #[arg(long, value_name = "N")]
    pub lasts_ms: Option<u64>,
    /// Run this many days in fast motion, and check that memory and disks stay within what --retain says
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    #[arg(conflicts_with_all = ["nodes", "faults", "steps", "keep", "lasts_ms"])]
    pub days: Option<u16>,
    /// With --days: which messages the servers keep
    #[arg(long, value_name = "LIMIT", requires = "days", default_value_t = Year::default().retain)]
    pub retain: Retain,
    /// With --days: average time between two messages of a user, in milliseconds of virtual time
    #[arg(long, value_name = "MS", requires = "days", default_value_t = Year::default().pause / MS)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=10_000))]
    pub pause_ms: u64,
    /// Fault to inject into the servers' code; see the documentation of `server::planted`
    #[cfg(feature = "planted-faults")]
    #[arg(long, value_name = "NAME")]
    pub plant: Option<String>,
    /// Print every event of the first seed; with FILE, write the traces of its servers, for `roundtable-lab trace`
    #[arg(long, value_name = "FILE", num_args = 0..=1)]
    pub trace: Option<Option<PathBuf>>,
}

/// Runs the seeds. Returns [`Outcome::Failed`] if a guarantee was violated, or if the run did not test enough.
pub fn run(args: &SimArgs) -> Result<Outcome, StartError> {
    let options = options(args)?;
    match &args.trace {
        None => {}
        Some(None) => return Ok(trace(args.seed, options)),
        Some(Some(file)) => return write_trace(file, args.seed, options),
    }
    let totals = run_all(args, &options)?;
    totals.print();
    // A year is not reduced: its faults and its nights are one list.
    if let Some(seed) = totals.failed.first().filter(|_| options.year.is_none()) {
        explain(*seed, args, &options);
    }
    let complaint = complaint(&totals.coverage, &options);
    if let Some(complaint) = &complaint {
        say!("{complaint}");
    }
    Ok(outcome(totals.failed.is_empty() && complaint.is_none()))
}

fn options(args: &SimArgs) -> Result<Options, StartError> {
    let faults = Faults::parse(&args.faults).map_err(|word| {
        StartError::Usage(format!(
            "--faults {word:?} does not exist; choose all, none, or some of {}",
            Faults::NAMES
        ))
    })?;
    let keep = args.keep.as_deref().map(parse_keep).transpose().map_err(|word| {
        StartError::Usage(format!(
            "--keep {word:?} is not a number; give numbers separated by commas, or none"
        ))
    })?;
    let design: Design = args.design.parse()?;
    if design.elects_by_itself() && args.election.is_some() {
        let reason = format!("the design {design} has its own leader election; remove --election");
        return Err(StartError::Usage(reason));
    }
    if design == Design::Ring && args.days.is_some() {
        return Err(StartError::Usage(
            "the design ring keeps all messages; use --days with --design raft".into(),
        ));
    }
    Ok(Options {
        design,
        year: args.days.map(|days| Year {
            days: days.into(),
            retain: args.retain,
            pause: args.pause_ms * MS,
        }),
        election: args.election.unwrap_or_default(),
        nodes: args.nodes.map(usize::from),
        faults,
        steps: args.steps,
        keep,
        lasts: args.lasts_ms.map(|lasts| lasts.saturating_mul(MS)),
        #[cfg(feature = "planted-faults")]
        planted: planted(args)?,
        ..Options::default()
    })
}

/// Parses the numbers in `list`. The error is the first word that is not a number.
fn parse_keep(list: &str) -> Result<Vec<usize>, String> {
    if list == "none" {
        return Ok(Vec::new());
    }
    list.split(',').map(|word| word.trim().parse().map_err(|_| word.to_string())).collect()
}

/// Prints every event of `seed`.
fn trace(seed: u64, options: Options) -> Outcome {
    let report = run_seed(seed, &Options { detail: Detail::Full, ..options });
    let mut out = std::io::stdout().lock();
    for line in &report.trace {
        // The output was closed, for example by `head`.
        if writeln!(out, "{line}").is_err() {
            break;
        }
    }
    outcome(report.violation.is_none())
}

/// Writes the traces of the simulated servers of `seed` to `file`.
fn write_trace(file: &Path, seed: u64, options: Options) -> Result<Outcome, StartError> {
    let report = run_seed(seed, &Options { traced: true, ..options });
    let lines: String = report.traced.iter().map(|event| event.to_line() + "\n").collect();
    std::fs::write(file, lines).map_err(|source| StartError::Data {
        path: file.into(),
        problem: "cannot write the trace".into(),
        source: Some(source),
    })?;
    let (count, seconds) = (report.traced.len(), report.lasted as f64 / SECOND as f64);
    say!("{count} events over {seconds:.1} s of virtual time, in {}", file.display());
    if let Some(violation) = &report.violation {
        say!("seed {seed} violates the guarantee {:?}: {}", violation.invariant, violation.detail);
    }
    Ok(outcome(report.violation.is_none()))
}

/// The reason why a run with every fault did not test enough, if there is one. This is not required of a few seeds, a part of the faults,
/// or a single server, which cannot be cut off.
fn complaint(coverage: &Coverage, options: &Options) -> Option<String> {
    let everything = options.faults == Faults::ALL
        && options.steps == 0
        && options.keep.is_none()
        && options.lasts.is_none()
        && options.year.is_none()
        && options.nodes != Some(1);
    coverage.complaint().filter(|_| everything && coverage.seeds >= SEEDS_COVER)
}

fn parse_election(name: &str) -> Result<ElectionKind, String> {
    name.parse().map_err(|_| "choose hs or bully".to_string())
}

/// The fault that `--plant` names.
#[cfg(feature = "planted-faults")]
fn planted(args: &SimArgs) -> Result<Option<roundtable::server::planted::Planted>, StartError> {
    use roundtable::server::planted::Planted;
    let Some(name) = &args.plant else { return Ok(None) };
    let all = [&Planted::ALL[..], &Planted::SEQUENCER, &Planted::RAFT].concat();
    let found = all.iter().find(|fault| format!("{fault:?}") == *name);
    let usage =
        || StartError::Usage(format!("--plant {name:?} does not exist; choose one of {all:?}"));
    Ok(Some(*found.ok_or_else(usage)?))
}

fn outcome(all_held: bool) -> Outcome {
    if all_held { Outcome::Done } else { Outcome::Failed }
}

/// The results of all seeds.
#[derive(Debug, Default)]
struct Totals {
    coverage: Coverage,
    acked: u64,
    events: u64,
    virtual_s: u64,
    seconds: f64,
    invariants: BTreeMap<String, Vec<u64>>,
    failed: Vec<u64>,
}

impl Totals {
    fn add(&mut self, report: &Report) {
        self.coverage.add(report);
        self.acked += report.acked;
        self.events += report.events;
        self.virtual_s += report.lasted / SECOND;
        if let Some(violation) = &report.violation {
            self.failed.push(report.seed);
            let seeds = self.invariants.entry(violation.invariant.into()).or_default();
            seeds.push(report.seed);
        }
    }

    fn print(&self) {
        let Self { acked, events, virtual_s, seconds, .. } = self;
        let Coverage { seeds, busy, counters, .. } = &self.coverage;
        say!(
            "{seeds} seeds in {seconds:.1} s ({:.1}/s): {events} events, {virtual_s} s of virtual time, \
             {acked} messages acknowledged, {BUSY} or more in {busy} seeds",
            *seeds as f64 / seconds.max(0.001)
        );
        let told: Vec<String> =
            counters.iter().map(|(what, count)| format!("{what} {count}")).collect();
        say!("{}", told.join(", "));
        for (invariant, seeds) in &self.invariants {
            let mut seeds = seeds.clone();
            seeds.sort_unstable();
            let first: Vec<String> = seeds.iter().take(8).map(u64::to_string).collect();
            say!("BROKEN {invariant}: {} seeds, such as {}", seeds.len(), first.join(" "));
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the speed is told in real seconds")]
fn run_all(args: &SimArgs, options: &Options) -> Result<Totals, StartError> {
    let threads = Threads::new("sim");
    let (give, seeds) = bounded::<u64>(64);
    let (tell, reports) = unbounded();
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    for worker in 0..workers {
        let (seeds, tell, options) = (seeds.clone(), tell.clone(), options.clone());
        let body = move || {
            for seed in seeds {
                let _ = tell.send(run_guarded(seed, &options));
            }
        };
        threads
            .spawn(&format!("worker-{worker}"), body)
            .map_err(|error| StartError::Other(format!("cannot start a thread: {error}")))?;
    }
    drop((seeds, tell));
    let range = args.seed..args.seed.saturating_add(args.seeds);
    let feeder = move || range.into_iter().try_for_each(|seed| give.send(seed)).unwrap_or_default();
    threads
        .spawn("seeds", feeder)
        .map_err(|error| StartError::Other(format!("cannot start a thread: {error}")))?;
    let begun = Instant::now();
    let bar = std::io::stderr().is_terminal();
    let mut totals = Totals::default();
    for report in reports {
        if options.year.is_some() {
            let verdict =
                report.violation.as_ref().map_or("all guarantees hold", |broken| &broken.detail);
            say!("\nseed {}: {verdict}\n{}", report.seed, report.months);
        }
        totals.add(&report);
        totals.seconds = begun.elapsed().as_secs_f64();
        if bar {
            draw_bar(&totals, args.seeds);
        }
    }
    if bar {
        note!("");
    }
    totals.failed.sort_unstable();
    Ok(totals)
}

fn draw_bar(totals: &Totals, of: u64) {
    let filled = (totals.coverage.seeds * 30 / of.max(1)) as usize;
    let rate = totals.coverage.seeds as f64 / totals.seconds.max(0.001);
    let failed = totals.failed.len();
    note_down(format_args!(
        "\r[{:<30}] {}/{of} seeds, {rate:.1}/s, {failed} broken ",
        "#".repeat(filled),
        totals.coverage.seeds
    ));
}

/// Shrinks a failing seed. Prints the violation and how to reproduce it.
fn explain(seed: u64, args: &SimArgs, options: &Options) {
    let Some(shrunk) = shrink(seed, options) else { return };
    let Some(violation) = &shrunk.report.violation else { return };
    say!("\nseed {seed} violates the guarantee {:?}: {}", violation.invariant, violation.detail);
    let Shrunk { planned, plan, .. } = &shrunk;
    say!(
        "reduced to {} of its {planned} faults, within {} s:",
        plan.faults.len(),
        plan.lasts as f64 / SECOND as f64
    );
    for fault in &plan.faults {
        say!("  {fault:?}");
    }
    say!("the last related events:");
    let lines = relevant_lines(&shrunk.report.trace, violation);
    for line in lines.iter().skip(lines.len().saturating_sub(LAST_LINES)) {
        let cut: String = line.chars().take(LINE_CHARS_MAX).collect();
        say!("  {cut}");
    }
    say!("to reproduce: {}", replay_command(seed, args, &shrunk.options));
}

/// The lines of `trace` that concern `violation`.
fn relevant_lines<'a>(trace: &'a [String], violation: &Violation) -> Vec<&'a str> {
    let is_idle = |line: &str| line.contains("HEARTBEAT") || line.contains("STATUS");
    let concerns = |line: &&str| match violation.about.as_slice() {
        [] => !is_idle(line),
        about => about.iter().any(|about| line.contains(&format!("\"{about}\""))),
    };
    trace.iter().map(String::as_str).filter(concerns).collect()
}

/// The command that runs `seed` with `options` and prints every event.
fn replay_command(seed: u64, args: &SimArgs, options: &Options) -> String {
    let SimArgs { design, faults, steps, .. } = args;
    let mut words =
        vec![format!("roundtable-lab sim --design {design} --seed {seed} --faults {faults}")];
    if let Some(election) = args.election {
        words.push(format!("--election {election}"));
    }
    if let Some(nodes) = args.nodes {
        words.push(format!("--nodes {nodes}"));
    }
    if *steps > 0 {
        words.push(format!("--steps {steps}"));
    }
    if let Some(keep) = &options.keep {
        let numbers: Vec<String> = keep.iter().map(usize::to_string).collect();
        let list = if numbers.is_empty() { "none".into() } else { numbers.join(",") };
        words.push(format!("--keep {list}"));
    }
    if let Some(lasts) = options.lasts {
        words.push(format!("--lasts-ms {}", lasts.div_ceil(MS)));
    }
    #[cfg(feature = "planted-faults")]
    if let Some(plant) = &args.plant {
        words.push(format!("--plant {plant}"));
    }
    words.push("--trace".into());
    words.join(" ")
}

#[cfg(test)]
mod tests;
