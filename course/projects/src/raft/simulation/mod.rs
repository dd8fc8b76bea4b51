//! Stages 5 to 7: the student's Raft without sockets and clocks, in runs that a seed determines.
//!
//! `schedule` chooses the actions of a run, and `world` performs them on the student's `cores`.
//! The referee of `checks` judges each step.
//! If a step fails, `shrink` removes the actions that the failure does not need.

pub(super) mod cores;
mod record;
mod schedule;
mod shrink;
pub(crate) mod traffic;
mod world;

use std::ops::RangeInclusive;
use std::path::Path;
use std::{fs, io};

use cores::Cores;
use record::Record;
use world::{Action, Setup, World};

use super::Stage;
use super::message::Message;
use crate::Findings;
use crate::checks::safety::Verdict;
use crate::harness::{Breach, Rule};
use crate::replay::{Broken, Replay};

/// The first stage in the simulator. It has no scenarios with processes.
pub(crate) const STAGE: Stage = Stage { number: 5, name: "simulation", scenarios: &[] };
pub(crate) const PROPERTY: &str =
    "every step keeps the rules, and the chat goes on after the faults";
/// Shrinking ends after this many steps. A limit of time would make its result vary.
const SHRINK_STEPS_MAX: usize = 40_000;
/// The start of a process counts as this many steps.
const START_STEPS: usize = 300;
/// This many of the first seeds run twice in stage 5. Later stages repeat only their first seed.
const SEEDS_REPEATED: u64 = 10;
const LINES: Rule = Rule(5, 1, "the core answers each event with one line");
const REPEATABLE: Rule = Rule(5, 3, "the same input gives the same output");

/// How many seeds a stage runs by default, if it runs in the simulator.
pub(crate) fn seed_count(stage: &str) -> Option<u64> {
    let stage = super::STAGES.iter().find(|other| other.name == stage)?;
    (stage.number >= STAGE.number).then_some(if stage.number == STAGE.number { 200 } else { 40 })
}

/// Runs the seeds until one fails. A pass of stage 5 comes with the traffic of the program.
pub(crate) fn grade(
    stage: &Stage,
    program: &[String],
    seeds: RangeInclusive<u64>,
    runs: &Path,
) -> io::Result<Findings> {
    let folder = runs.join(format!("{}-{:08x}", stage.name, fastrand::u32(..)));
    fs::create_dir_all(&folder)?;
    let mut cores = Cores::start(program, &folder)?;
    for seed in seeds.clone() {
        let setup = Setup { stage: stage.number, seed };
        let mut world = World::new(setup, &mut cores);
        let mut verdict = run(&mut world);
        let (actions, steps) = (world.actions, world.steps);
        let repeated = if setup.has_reads() { 1 } else { SEEDS_REPEATED };
        if verdict.is_ok() && seed - seeds.start() < repeated {
            let mut again = World::new(setup, &mut cores);
            verdict = run(&mut again).and_then(|()| REPEATABLE.require(again.actions == actions, || {
                "Two runs of one seed differ. Take time only from `now`, and chance only from `seed`.".into()
            }));
        }
        if let Err(breach) = verdict {
            let cause = (breach.rule == Some(schedule::PROGRESS))
                .then(|| earlier_breach(stage.number, seed + 1..=*seeds.end(), &mut cores));
            let (setup, actions, steps, breach) =
                cause.flatten().unwrap_or((setup, actions, steps, breach));
            let whole = report(setup.seed, &steps, &breach, steps.len());
            let replay = shortest(setup, &mut cores, actions, &breach).unwrap_or(whole);
            let failure = replay.publish(stage.name, breach.rule.unwrap_or(LINES).2, &folder)?;
            return Ok(Findings { failure: Some(failure), traffic: None });
        }
    }
    let traffic = (stage.number == STAGE.number).then(|| traffic::measure(&mut cores)).flatten();
    drop(cores);
    fs::remove_dir_all(folder).map(|()| Findings { failure: None, traffic })
}

fn run(world: &mut World) -> Verdict {
    world.start()?;
    schedule::storm(world)?;
    schedule::calm(world)?;
    schedule::echo(world)
}

type FailedRun = (Setup, Vec<Action>, Vec<Record>, Breach<Message>);

/// A lack of progress is a symptom. The storms of the other seeds may show the step that causes it.
fn earlier_breach(
    stage: usize,
    mut seeds: RangeInclusive<u64>,
    cores: &mut Cores,
) -> Option<FailedRun> {
    seeds.find_map(|seed| {
        let mut world = World::new(Setup { stage, seed }, cores);
        let breach = world.start().and_then(|()| schedule::storm(&mut world)).err()?;
        Some((world.setup, world.actions, world.steps, breach))
    })
}

/// A short run that breaks the same rule. `None` if the failure does not come again.
fn shortest(
    setup: Setup,
    cores: &mut Cores,
    mut actions: Vec<Action>,
    breach: &Breach<Message>,
) -> Option<Replay> {
    let steps_before = actions.len() + 1;
    // Only a whole calm shows that there is no progress, so it is played anew each time.
    let needs_calm = breach.rule == Some(schedule::PROGRESS);
    if needs_calm {
        actions.truncate(schedule::STORM_STEPS);
    }
    let play = |world: &mut World, actions: &[Action]| {
        world.start()?;
        actions.iter().try_for_each(|action| world.perform(*action))?;
        if needs_calm { schedule::calm(world) } else { Ok(()) }
    };
    // A core that hangs or writes nonsense no longer answers in turn.
    (breach.rule.is_some() || cores.revive()).then_some(())?;
    let mut budget = SHRINK_STEPS_MAX;
    let mut attempt = |actions: &[Action]| {
        (budget > 0).then_some(())?;
        let mut world = World::new(setup, cores);
        let rule = play(&mut world, actions).err().map(|breach| breach.rule);
        budget = budget.saturating_sub(world.steps.len());
        let used = if needs_calm { actions.to_vec() } else { world.actions };
        if rule?.is_none() {
            budget = if cores.revive() { budget.saturating_sub(START_STEPS) } else { 0 };
        }
        (rule? == breach.rule).then_some(used)
    };
    let actions = shrink::shrink(attempt(&actions)?, attempt);
    // New processes, so that their output is that of the short run alone.
    cores.restart().ok()?;
    let mut world = World::new(setup, cores);
    let breach = play(&mut world, &actions).err()?;
    Some(report(setup.seed, &world.steps, &breach, steps_before))
}

fn report(seed: u64, steps: &[Record], breach: &Breach<Message>, steps_before: usize) -> Replay {
    let length = match steps.len() {
        1 => "its first step".into(),
        count if count < steps_before => format!("{count} steps, shrunk from {steps_before}"),
        count => format!("{count} steps"),
    };
    let text = format!(
        "{}\nSeed {seed} fails in {length}. Repeat it with --seed {seed}, or SEED={seed} for make.",
        breach.text
    );
    let (rule, last) = (breach.rule.unwrap_or(LINES).title(), steps.len() - 1);
    Replay {
        note: "Terms and logs are those that the servers have saved. A message is drawn when it arrives, or if it breaks the rule.".into(),
        broken: Broken { step: last + usize::from(breach.culprit.is_some()), rule, text },
        steps: record::draw(steps, breach.culprit),
    }
}
