//! Proves that the checks can fail: each deliberate fault is found by the check that its documentation names.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::{Faults, Options, run_seed};
use roundtable::server::Design;
use roundtable::server::planted::Planted;

/// Each fault is found within this many seeds, from any start.
const SEEDS_MAX: u64 = 500;
/// The number of different starts.
const BEGINNINGS: u64 = 3;

/// The check that finds the fault, with the number of servers and the kinds of faults that make it likely.
#[expect(clippy::match_same_arms, reason = "a table")]
fn how_it_is_caught(design: Design, fault: Planted) -> (&'static str, usize, &'static str) {
    match (design, fault) {
        (Design::Sequencer, Planted::AckBeforeCommit) => ("majority", 3, "all"),
        (Design::Sequencer, Planted::AnyForwardTaken) => ("causal", 5, "all"),
        (Design::Sequencer, Planted::LatestForwardedFirst) => ("causal", 3, "all"),
        (Design::Sequencer, Planted::NoDuplicateCheck) => ("twice", 3, "cut,reset,client"),
        // Another server notices that committed entries have changed, and ends.
        (Design::Sequencer, Planted::CutWithoutConflict) => ("runs", 3, "all"),
        (Design::Raft, Planted::AckBeforeCommit) => ("majority", 3, "all"),
        (Design::Raft, Planted::NoDuplicateCheck) => ("twice", 3, "all"),
        (Design::Raft, Planted::AppendsWithoutMatch) => ("runs", 3, "all"),
        (Design::Raft, Planted::ReadFromFollower) => ("stale", 3, "all"),
        (Design::Sequencer | Design::Raft, _) => {
            panic!("{fault:?} is caught in `server::consensus::raft`")
        }
        (Design::Ring, fault) => how_ring_catches(fault),
    }
}

fn how_ring_catches(fault: Planted) -> (&'static str, usize, &'static str) {
    match fault {
        Planted::NoHoldBack => ("causal", 3, "all"),
        Planted::AckBeforeSync => ("lost", 1, "crash,disk"),
        Planted::SameIncarnation => ("twice", 1, "crash,disk"),
        Planted::StaleTerm => ("term", 2, "crash,sleep"),
        Planted::NoDuplicateCheck => ("twice", 2, "reset,client"),
        Planted::ForgottenTail => ("equal", 3, "cut,crash"),
        Planted::GreatestStamp => ("causal", 2, "cut,reset,client"),
        Planted::FirstStampOnly => ("twice", 2, "cut,reset,client"),
        Planted::DuplicateAckedAtOnce => ("own words", 2, "client"),
        Planted::AccusesAfterSleep => ("accuses", 2, "sleep"),
        Planted::UnsharedRetired => ("lost", 2, "all"),
        Planted::AckOnAnyConnection => ("own words", 1, "all"),
        other => panic!("{other:?} is caught beside its algorithm"),
    }
}

/// The first seed from `first` on in which the right check finds `fault`, and the violations that other checks found before.
fn caught_at(design: Design, fault: Planted, first: u64) -> (Option<u64>, BTreeMap<String, u64>) {
    let (invariant, nodes, faults) = how_it_is_caught(design, fault);
    let faults = Faults::parse(faults).expect("known kinds");
    let options =
        Options { design, nodes: Some(nodes), faults, planted: Some(fault), ..Options::default() };
    let mut others = BTreeMap::<String, u64>::new();
    let caught = (first..first + SEEDS_MAX).find(|seed| {
        let violation = run_seed(*seed, &options).violation;
        let noticed = violation.map(|violation| violation.invariant);
        if let Some(other) = noticed.filter(|noticed| *noticed != invariant) {
            *others.entry(other.into()).or_default() += 1;
        }
        noticed == Some(invariant)
    });
    (caught, others)
}

/// `PLANTED=VoteTwice` runs only that fault.
#[test]
#[ignore = "in release only: make planted"]
fn each_planted_fault_is_caught_within_500_seeds() {
    let wanted = std::env::var("PLANTED").unwrap_or_default();
    let ring = Planted::ALL.map(|fault| (Design::Ring, fault));
    let sequencer = Planted::SEQUENCER.map(|fault| (Design::Sequencer, fault));
    let raft = Planted::RAFT_CLUSTERS.map(|fault| (Design::Raft, fault));
    let all = ring.into_iter().chain(sequencer).chain(raft);
    let is_wanted = |fault: &Planted| wanted.is_empty() || format!("{fault:?}") == wanted;
    let all: Vec<_> = all.filter(|(_, fault)| is_wanted(fault)).collect();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let missed = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        let (all, missed) = (&all, &missed);
        for core in 0..cores {
            scope.spawn(move || {
                for (design, fault) in all.iter().copied().skip(core).step_by(cores) {
                    let begins = (0..BEGINNINGS).map(|beginning| 1 + beginning * SEEDS_MAX);
                    let caught: Vec<_> =
                        begins.map(|first| caught_at(design, fault, first)).collect();
                    println!("{design} {fault:?}: {caught:?}");
                    if caught.iter().any(|(seed, _)| seed.is_none()) {
                        missed.lock().push((design, fault));
                    }
                }
            });
        }
    });
    assert_eq!(missed.into_inner(), [], "the checks did not see them");
}
