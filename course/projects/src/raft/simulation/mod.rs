//! Stage 5: the student's Raft without sockets and clocks, in runs that a seed determines.
//!
//! `schedule` chooses the actions of a run, and `world` performs them on the student's `cores`.
//! `rules` judges each step. If one fails, `shrink` removes the actions that the failure does not need.

mod cores;
mod lines;
mod record;
mod rules;
mod schedule;
mod shrink;
mod world;

use std::ops::RangeInclusive;
use std::path::Path;
use std::{fs, io};

use cores::Cores;
use record::Record;
use world::{Action, World};

use super::message::Message;
use super::safety::Verdict;
use crate::harness::{Breach, Rule};
use crate::replay::{Broken, Failure, Replay};

pub(crate) const NAME: &str = "simulation";
pub(crate) const PROPERTY: &str =
    "every step keeps the rules, and the chat goes on after the faults";
pub(crate) const SEEDS: u64 = 200;
/// Shrinking ends after this many steps. A limit of time would make its result vary.
const SHRINK_STEPS_MAX: usize = 40_000;
/// The start of a process counts as this many steps.
const START_STEPS: usize = 300;
/// This many of the first seeds run twice.
const SEEDS_REPEATED: u64 = 10;
const REPEATABLE: Rule = Rule(5, 3, "the same input gives the same output");

/// Runs the seeds until one fails. `None` stands for a pass.
pub(crate) fn grade(
    program: &[String],
    seeds: RangeInclusive<u64>,
    runs: &Path,
) -> io::Result<Option<Failure>> {
    let folder = runs.join(format!("{NAME}-{:08x}", fastrand::u32(..)));
    fs::create_dir_all(&folder)?;
    let mut cores = Cores::start(program, &folder)?;
    for seed in seeds.clone() {
        let mut world = World::new(seed, &mut cores);
        let mut verdict = run(&mut world);
        let (actions, steps) = (world.actions, world.steps);
        if verdict.is_ok() && seed - seeds.start() < SEEDS_REPEATED {
            let mut again = World::new(seed, &mut cores);
            verdict = run(&mut again).and_then(|()| REPEATABLE.require(again.actions == actions, || {
                "Two runs of one seed differ. Take time only from `now`, and chance only from `seed`.".into()
            }));
        }
        if let Err(breach) = verdict {
            let whole = report(seed, &steps, &breach, steps.len());
            let replay = shortest(seed, &mut cores, actions, &breach).unwrap_or(whole);
            return replay.publish(NAME, PROPERTY, &folder).map(Some);
        }
    }
    drop(cores);
    fs::remove_dir_all(folder).map(|()| None)
}

fn run(world: &mut World) -> Verdict {
    world.start()?;
    schedule::storm(world)?;
    schedule::calm(world)
}

/// A short run that breaks the same rule. `None` if the failure does not come again.
fn shortest(
    seed: u64,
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
        let mut world = World::new(seed, cores);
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
    let mut world = World::new(seed, cores);
    let breach = play(&mut world, &actions).err()?;
    Some(report(seed, &world.steps, &breach, steps_before))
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
    let rule = breach.rule.unwrap_or(Rule(5, 1, "one line for each line")).title();
    Replay {
        note: "Terms and logs are those that the servers have saved. A message that never arrives is not drawn.".into(),
        broken: Broken { step: steps.len() - 1, rule, text },
        steps: record::draw(steps),
    }
}
