//! Looks for a run that fails, and shrinks it.
//!
//! A simulation notes two things: the first *mistake*, a step against a rule of the algorithm, and the first *harm*, a broken promise. A
//! run in which the mistake does harm teaches more, so the search prefers one. A mistake without harm fails the stage too.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Instant;

use crate::Verdict;
use crate::moves::{self, Host, Kind, Move};

/// How many random runs a stage has.
const RUNS: u64 = 200;
/// How many runs are tried in all once a mistake is known, to find one with harm.
const RUNS_FOR_HARM: u64 = 2000;

/// The runs of a stage.
#[derive(Debug)]
pub(crate) struct Stage {
    pub(crate) servers: usize,
    /// The length of a random run.
    pub(crate) moves: usize,
    /// Its kinds of moves. One that is listed twice is drawn twice as often.
    pub(crate) kinds: &'static [Kind],
    /// A run that comes first, because chance would hardly find it; or nothing.
    pub(crate) first: &'static str,
    /// A rule that is left to a later stage, which can show the harm.
    pub(crate) later: Option<&'static str>,
}

/// A few servers that run one algorithm.
pub(crate) trait Simulation {
    /// The servers at their start.
    fn new(servers: usize, now: Instant) -> Self;
    /// Makes one move.
    fn play(&mut self, next: Move);
    /// Ends all faults, and checks that the servers make progress.
    fn finish(&mut self);
    /// The servers that are worth a move of this kind. If there are none, any is drawn.
    fn actors(&self, kind: Kind) -> Vec<Host>;
    /// What has happened.
    fn record(&mut self) -> &mut Record;
}

/// What happened in a run.
#[derive(Debug, Default)]
pub(crate) struct Record {
    story: Vec<String>,
    /// The rule, what was done against it, and the length of the story then.
    mistake: Option<(&'static str, String, usize)>,
    /// The property, and how it was broken.
    harm: Option<(&'static str, String)>,
}

impl Record {
    /// Adds a sentence to the story, which ends with the harm.
    pub(crate) fn tell(&mut self, sentence: String) {
        if self.harm.is_none() {
            self.story.push(sentence);
        }
    }

    /// A server has acted against `rule`.
    pub(crate) fn mistake(&mut self, rule: &'static str, what: String) {
        if self.mistake.is_none() && self.harm.is_none() {
            self.story.push(format!("(the mistake: {what})"));
            self.mistake = Some((rule, what, self.story.len()));
        }
    }

    /// The promise `property` is broken.
    pub(crate) fn harm(&mut self, property: &'static str, what: String) {
        self.harm.get_or_insert((property, what));
    }

    /// The broken property and the broken rule. A shrunk run must have the same.
    fn failure(&self) -> (Option<&'static str>, Option<&'static str>) {
        (self.harm.as_ref().map(|it| it.0), self.mistake.as_ref().map(|it| it.0))
    }

    fn verdict(mut self, runs: u64, moves: &[Move]) -> Verdict {
        let (property, message) = match (self.harm, self.mistake) {
            (Some((property, harm)), Some((_, mistake, _))) => {
                Some((property, format!("{mistake}. So {harm}")))
            }
            (None, Some((rule, mistake, length))) => {
                self.story.truncate(length);
                Some((rule, mistake))
            }
            (harm, None) => harm,
        }
        .unzip();
        let (passed, replay) = (property.is_none(), moves::write(moves));
        Verdict { passed, runs, property, message, story: self.story, replay }
    }
}

/// Runs the moves that `next` chooses, and returns them with what happened.
#[expect(clippy::disallowed_methods, reason = "an arbitrary start for virtual time")]
fn run<S: Simulation>(
    servers: usize,
    mut next: impl FnMut(&S) -> Option<Move>,
) -> (Vec<Move>, Record) {
    let (mut simulation, mut moves) = (S::new(servers, Instant::now()), Vec::new());
    let ran = catch_unwind(AssertUnwindSafe(|| {
        while simulation.record().harm.is_none() {
            let Some(next) = next(&simulation) else { return simulation.finish() };
            moves.push(next);
            simulation.play(next);
        }
    }));
    let mut record = std::mem::take(simulation.record());
    if let Err(panic) = ran {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        record.harm("no panic", format!("the server panics: {text}"));
    }
    (moves, record)
}

fn replay<S: Simulation>(servers: usize, moves: &[Move]) -> (Vec<Move>, Record) {
    let mut rest = moves.iter().copied();
    run::<S>(servers, |_| rest.next())
}

fn run_seed<S: Simulation>(stage: &Stage, seed: u64) -> (Vec<Move>, Record) {
    let (mut rng, mut left) = (fastrand::Rng::with_seed(seed), 0..stage.moves);
    run::<S>(stage.servers, |simulation| {
        left.next()?;
        let kind = *rng.choice(stage.kinds)?;
        let host =
            rng.choice(simulation.actors(kind)).unwrap_or_else(|| rng.usize(..stage.servers));
        Some(Move { kind, host, other: (host + rng.usize(1..stage.servers)) % stage.servers })
    })
}

/// Leaves out one move after the other, as long as the run fails in the same way.
fn shrink<S: Simulation>(servers: usize, mut least: (Vec<Move>, Record)) -> (Vec<Move>, Record) {
    loop {
        let without =
            |at: usize| replay::<S>(servers, &[&least.0[..at], &least.0[at + 1..]].concat());
        let mut shorter = (0..least.0.len()).map(without);
        match shorter.find(|(_, record)| record.failure() == least.1.failure()) {
            Some(shorter) => least = shorter,
            None => return least,
        }
    }
}

/// Grades `stage`, or plays only the run `again`.
pub(crate) fn grade<S: Simulation>(stage: &Stage, again: Option<&str>) -> Result<Verdict, String> {
    let written = |text| moves::read(text, stage.servers).map(|it| replay::<S>(stage.servers, &it));
    if let Some(text) = again {
        let (moves, record) = written(text)?;
        return Ok(record.verdict(1, &moves));
    }
    let first = (!stage.first.is_empty()).then(|| written(stage.first)).transpose()?;
    let mut all = first.into_iter().chain((0..).map(|seed| run_seed::<S>(stage, seed)));
    let (mut runs, mut failed) = (0, None);
    while runs < if failed.is_some() { RUNS_FOR_HARM } else { RUNS } {
        let Some(run) = all.next() else { break };
        runs += 1;
        if run.1.harm.is_some() {
            failed = Some(run);
            break;
        }
        let counts = run.1.mistake.as_ref().is_some_and(|it| Some(it.0) != stage.later);
        failed = failed.or(counts.then_some(run));
    }
    let Some(failed) = failed else {
        return Ok(Verdict { passed: true, runs, ..Verdict::default() });
    };
    let (moves, record) = shrink::<S>(stage.servers, failed);
    Ok(record.verdict(runs, &moves))
}
