//! `roundtable-lab bench peers`: Roundtable and other programs under the same load, in turn.
//!
//! ```text
//!   for each load     pair 1: raft, etcd, JetStream      every run has new servers and an empty disk
//!                     pair 2: JetStream, etcd, raft      the order alternates, since the machine's speed drifts
//!                     …                                  the result is the median of the ratios within the pairs
//! ```
//!
//! The clients are those of the other workloads, in each program's [`Dialect`](super::dialect::Dialect). Each client has a connection of its
//! own. Writers connect to the leader. A run in which a message is lost, repeated or not acknowledged ends the measurement.
//!
//! Reading order: [`loads`] (the table), [`programs`] (how each is started).

use std::path::PathBuf;
use std::time::Duration;

use super::chat::OTHER_FILES;
use super::format::{aligned, grouped, short};
use super::gather::{gather, seats};
use super::gauge::{Gauge, raise_open_files};
use super::idle::{self, hold};
use super::links::Links;
use super::load::{self, Finish, Pace, Plan};
use super::watch::{Halt, Watch};

mod loads;
mod programs;

pub(crate) use loads::LOADS;
use loads::{Load, Shape};
use programs::{Program, Running};

/// The length of each text.
const TEXT_BYTES: usize = 100;
/// Fan-out: how many undelivered messages each sender may have.
const WINDOW: u32 = 64;

/// What is compared, and how long.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    /// The names of the loads; empty for all.
    pub(crate) only: Vec<String>,
    /// How often each program runs under each load.
    pub(crate) pairs: usize,
    /// The measured time of a run.
    pub(crate) lasts: Duration,
    /// The program of Roundtable, if not the present one.
    pub(crate) program: Option<PathBuf>,
}

/// The result of one run.
#[derive(Clone, Copy, Debug)]
struct Run {
    /// Deliveries or writes per second, or KiB per connection.
    figure: f64,
    /// CPU of everything but the servers and the load, in cores.
    others: f64,
}

/// Measures, and returns the table.
pub(crate) fn run(settings: &Settings, watch: &mut Watch) -> Result<String, Halt> {
    let header = ["LOAD", "DESIGN", "PEER", "OURS", "THEIRS", "RATIO", "LOW", "HIGH", "GOAL", ""];
    let mut rows = vec![header.map(String::from).to_vec()];
    let (mut notes, mut others) = (Vec::new(), Vec::new());
    let is_chosen = |load: &&Load| {
        settings.only.is_empty() || settings.only.iter().any(|name| name == load.name)
    };
    for load in LOADS.iter().filter(is_chosen) {
        let (mut programs, missing): (Vec<_>, Vec<_>) =
            load.programs().into_iter().partition(|program| program.is_installed());
        notes.extend(missing.into_iter().map(Program::how_to_install));
        let mut runs: Vec<(Program, Run)> = Vec::new();
        for pair in 1..=settings.pairs {
            for program in &programs {
                watch.about(&format!("{}, pair {pair}, {program}", load.name));
                runs.push((*program, measure(load, *program, settings, watch)?));
            }
            programs.reverse();
        }
        others.extend(runs.iter().map(|(_, run)| run.others));
        rows.extend(load.goals.iter().map(|goal| row(load, goal, &runs)));
    }
    notes.sort();
    notes.dedup();
    let most = others.iter().copied().fold(0.0, f64::max);
    notes.push(format!(
        "Medians of {} runs. Nothing was lost or repeated. Other programs used {:.2} cores, at most {most:.2}.",
        settings.pairs,
        median(others)
    ));
    Ok(format!("{}\n{}\n", aligned(&rows, 3), notes.join("\n")))
}

/// The row of the table for one `goal`. Of several peers, the best one in each pair counts.
fn row(load: &Load, goal: &loads::Goal, runs: &[(Program, Run)]) -> Vec<String> {
    let figures = |program: &Program| -> Vec<f64> {
        runs.iter().filter(|(of, _)| of == program).map(|(_, run)| run.figure).collect()
    };
    let ours = figures(&Program::Roundtable(goal.design));
    let peers: Vec<_> = goal.peers.iter().filter(|peer| !figures(peer).is_empty()).collect();
    let best = |pair: usize| peers.iter().map(|peer| figures(peer)[pair]).reduce(f64::max);
    let theirs: Vec<f64> = (0..ours.len()).filter_map(best).collect();
    let names: Vec<String> = peers.iter().map(ToString::to_string).collect();
    let mut cells = vec![load.name.into(), goal.design.to_string(), names.join(" or ")];
    let missed = |is_missed: bool| if is_missed { "MISSED" } else { "" }.to_string();
    if matches!(load.shape, Shape::Idle { .. }) {
        let kib = median(ours);
        cells.push(format!("{kib:.1} KiB"));
        cells.resize(8, String::new());
        cells.extend([format!("{} KiB", goal.value), missed(kib > goal.value)]);
        return cells;
    }
    let mut ratios: Vec<f64> = ours.iter().zip(&theirs).map(|(our, their)| our / their).collect();
    ratios.sort_by(f64::total_cmp);
    cells.push(format!("{}/s", grouped(median(ours))));
    if let [low, .., high] | [low @ high] = ratios[..] {
        let ratio = median(ratios);
        cells.extend([format!("{}/s", grouped(median(theirs))), short(ratio)]);
        cells.extend([short(low), short(high), goal.value.to_string(), missed(ratio < goal.value)]);
    }
    cells.resize(10, String::new());
    cells
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let at = |index: usize| values.get(index).copied().unwrap_or_default();
    f64::midpoint(at(values.len().saturating_sub(1) / 2), at(values.len() / 2))
}

/// Starts `program`, and runs `load` once.
fn measure(
    load: &Load,
    program: Program,
    settings: &Settings,
    watch: &mut Watch,
) -> Result<Run, Halt> {
    let (rooms, members, senders, window, finish) = match load.shape {
        Shape::Writes { clients } => (clients, 1, 1, 1, Finish::Acknowledged),
        Shape::FanOut { rooms, members, senders, .. } => {
            (rooms, members, senders, WINDOW, Finish::Shown)
        }
        Shape::Idle { clients } => (clients / idle::MEMBERS, idle::MEMBERS, 0, 0, Finish::Shown),
    };
    raise_open_files((rooms * members) as u64 + OTHER_FILES)?;
    watch.begin("servers start")?;
    let running = Running::start(program, load.shape, settings.program.as_deref(), watch)?;
    let gauge = Gauge::start(running.pids(), Vec::new())?;
    let empty = gauge.read();
    let names: Vec<String> = (0..rooms).map(|room| format!("r{room}")).collect();
    let dialect = program.dialect(load.shape);
    let mut links = Links::speaking(dialect, None)?;
    watch.begin("clients join")?;
    gather(&mut links, &seats(&names, members, &[running.address]), watch)?;
    if senders == 0 {
        hold(&mut links, settings.lasts, watch)?;
        let grown = gauge.read().zip(empty).and_then(|(full, empty)| {
            Some((full.resident_kib?.saturating_sub(empty.resident_kib?), full.since(&empty)))
        });
        let (kib, spent) = grown.ok_or_else(|| Halt::failed("the server has ended"))?;
        let others = spent.others_cores.unwrap_or_default();
        return Ok(Run { figure: kib as f64 / links.count() as f64, others });
    }
    let plan = Plan {
        rooms,
        groups: rooms,
        members,
        senders,
        pace: Pace::Window(window),
        finish,
        acknowledged: dialect.acknowledges(),
        text_bytes: TEXT_BYTES,
        lasts: settings.lasts,
        messages_max: None,
    };
    watch.begin("clients send")?;
    let outcome = load::run(&mut links, &names, plan, &gauge, watch)?.checked()?;
    let others = outcome.spent.others_cores.unwrap_or_default();
    Ok(Run { figure: outcome.count as f64 / outcome.seconds, others })
}

#[cfg(test)]
mod tests {
    use super::*;
    use roundtable::server::Design::Ring;

    fn cells(runs: &[(Program, f64)]) -> String {
        let load = LOADS.iter().find(|load| load.name == "room-10").unwrap();
        let goal = load.goals.iter().find(|goal| goal.design == Ring).unwrap();
        let run = |&(program, figure)| (program, Run { figure, others: 0.0 });
        row(load, goal, &runs.iter().map(run).collect::<Vec<_>>()).join("|")
    }

    #[test]
    fn the_ratio_is_the_median_of_the_pairs_against_the_better_peer() {
        let pairs = [(10.0, 20.0, 5.0), (30.0, 10.0, 40.0), (90.0, 30.0, 10.0)];
        let runs = pairs.map(|(ours, redis, nats)| {
            [(Program::Roundtable(Ring), ours), (Program::Redis, redis), (Program::Nats, nats)]
        });
        let row = "room-10|ring|Redis or NATS|30/s|30/s|0.750|0.500|3.00|1|MISSED";
        assert_eq!(cells(runs.as_flattened()), row);
    }

    #[test]
    fn without_a_peer_there_is_no_ratio() {
        assert_eq!(cells(&[(Program::Roundtable(Ring), 7.0)]), "room-10|ring||7/s||||||");
    }
}
