//! Simulates clusters of bare [`RaftNode`](super::RaftNode)s in virtual time. A seed determines the whole run.
//!
//! Messages are delayed, lost and duplicated; connections are reset and cut. Servers crash and lose what was not
//! synced, sleep, or lose their disks. Leadership is transferred, servers join and leave, logs are compacted. The
//! properties of Figure 3 are checked after every event. At the end all faults are repaired, and the cluster has to
//! agree. A quarter of the seeds are *storms*: leaders follow each other quickly, each reaches only a few servers and
//! soon crashes, preferably while it commits. Storms produce Figure 8. In an eighth of the seeds, operators also change
//! the members after each election of such a storm. Each [`LeaderPolicy`] has half of the seeds.
//!
//! `SEEDS=20000 cargo test --release --lib raft::tests::simulation -- --ignored --nocapture` runs many.

mod checker;
mod machine;
mod world;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use super::*;
use crate::server::planted::{Planted, plant};
use crate::storage::LogEvent;
use world::World;

/// The result of a seed: how often each event happened, or which property was violated.
type Outcome = Result<BTreeMap<&'static str, u64>, String>;

fn run_seed(seed: u64) -> Outcome {
    World::new(seed).run()
}

/// Runs seeds on all cores. Returns the first one that failed, and the events of all.
fn run_seeds(
    seeds: std::ops::Range<u64>,
    planted: Option<Planted>,
) -> (Option<(u64, String)>, BTreeMap<&'static str, u64>) {
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    // Seeds after the lowest failed one are not needed.
    let lowest = AtomicU64::new(u64::MAX);
    let worker = |core: u64| {
        plant(planted);
        let (mut broken, mut happened) = (None, BTreeMap::<&str, u64>::new());
        for seed in seeds.clone().filter(|seed| seed % cores == core) {
            if seed > lowest.load(Ordering::Relaxed) {
                break;
            }
            match run_seed(seed) {
                Ok(counters) => {
                    for (what, count) in counters {
                        *happened.entry(what).or_default() += count;
                    }
                }
                Err(what) => {
                    lowest.fetch_min(seed, Ordering::Relaxed);
                    broken = Some((seed, what));
                    break;
                }
            }
        }
        plant(None);
        (broken, happened)
    };
    let worker = &worker;
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..cores).map(|core| scope.spawn(move || worker(core))).collect();
        let (mut broken, mut happened) = (Vec::new(), BTreeMap::<&str, u64>::new());
        for worker in workers {
            let (one, counters) = worker.join().expect("no panic");
            broken.extend(one);
            for (what, count) in counters {
                *happened.entry(what).or_default() += count;
            }
        }
        (broken.into_iter().min(), happened)
    })
}

/// The events that must have happened in a batch of seeds, or it proves nothing.
const EXPECTED: [&str; 34] = [
    "leader elected",
    "committed",
    "applied",
    "crash",
    "crash in a write",
    "rivals",
    "vote lost",
    "power cut",
    "short reign",
    "see-saw",
    "turn",
    "meddlers",
    "lost tail",
    "wipe",
    "sleep",
    "cut",
    "one-way cut",
    "reset",
    "link down",
    "lost",
    "doubled",
    "compaction",
    "snapshot restored",
    "snapshot saved",
    "snapshot not saved",
    "snapshot damaged",
    "snapshots lost",
    "read answered",
    "transfer",
    "learner added",
    "server removed",
    "voter replaced",
    "tail cut",
    "converged",
];

fn expect_sound(seeds: u64) {
    let (broken, happened) = run_seeds(0..seeds, None);
    println!("{seeds} seeds: {happened:?}");
    assert_eq!(broken, None);
    for what in EXPECTED {
        assert!(happened.contains_key(what), "no {what}: {happened:?}");
    }
}

#[test]
fn what_the_paper_promises_holds_under_every_fault() {
    expect_sound(25);
}

#[test]
#[ignore = "takes minutes: SEEDS says how many"]
fn what_the_paper_promises_holds_in_many_seeds() {
    let seeds = std::env::var("SEEDS").ok().and_then(|seeds| seeds.parse().ok());
    expect_sound(seeds.unwrap_or(20_000));
}

#[test]
fn a_seed_is_one_run() {
    assert_eq!(run_seed(7), run_seed(7));
}

/// A fault must be detected within this many seeds, from any first seed on.
const SEEDS_MAX: u64 = 500;
/// The number of first seeds to try.
const BEGINNINGS: u64 = 9;

#[test]
#[ignore = "takes minutes: make soak"]
fn every_planted_fault_is_caught_within_500_seeds() {
    let mut missed = Vec::new();
    for fault in Planted::RAFT {
        let mut took = Vec::new();
        let mut broken = BTreeMap::<String, u64>::new();
        for first in (0..BEGINNINGS).map(|beginning| beginning * SEEDS_MAX) {
            let (caught, _) = run_seeds(first..first + SEEDS_MAX, Some(fault));
            took.push(caught.as_ref().map_or(u64::MAX, |(seed, _)| seed - first + 1));
            // "log matching: 7 of term 3 on n2 (at 1234 ms)"
            let words = caught.map(|(_, what)| what.split(':').next().unwrap_or("").to_string());
            *broken.entry(words.unwrap_or_default()).or_default() += 1;
        }
        took.sort_unstable();
        let (median, most) = (took[took.len() / 2], took[took.len() - 1]);
        println!("{fault:?}: {broken:?}, after {median} seeds, {most} at the most");
        if most > SEEDS_MAX {
            missed.push(fault);
        }
    }
    assert_eq!(missed, [], "the checks did not see them");
}
