//! Golden scripts: each tells a story about one algorithm, with the effects of every turn below it.
//!
//! A script has commands and, after `---`, the resulting state changes and messages. It has no times and no log lines.
//! `UPDATE_GOLDENFILES=1 cargo test --test golden` rewrites the scripts. Read the difference, and commit it only if you can explain each
//! line.

#[path = "golden/election.rs"]
mod election;
#[path = "golden/failure_detector.rs"]
mod failure_detector;
#[path = "golden/metadata.rs"]
mod metadata;
#[path = "golden/raft.rs"]
mod raft;
#[path = "testkit/mod.rs"]
mod testkit;

use std::path::Path;
use std::time::Instant;

use roundtable::server::consensus::raft::LeaderPolicy;
use roundtable::server::election::{BullyElection, ElectionModule};

/// The start of virtual time.
#[expect(clippy::disallowed_methods, reason = "one fixed start for virtual time")]
fn start() -> Instant {
    Instant::now()
}

/// Runs every script in `tests/scripts/<folder>`, each with its own runner.
fn play<R: goldenscript::Runner>(folder: &str, runner: impl Fn() -> R) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts").join(folder);
    let mut scripts: Vec<_> =
        folder.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    scripts.sort();
    assert!(!scripts.is_empty(), "{} holds no scripts", folder.display());
    for script in scripts {
        println!("{}", script.display());
        goldenscript::run(&mut runner(), script).unwrap();
    }
}

#[test]
fn elections_go_as_told() {
    play("election", election::Play::<ElectionModule>::new);
}

#[test]
fn bullies_go_as_told() {
    play("bully", election::Play::<BullyElection>::new);
}

#[test]
fn failures_are_detected_as_told() {
    play("failure_detector", failure_detector::Play::new);
}

#[test]
fn room_locations_change_as_told() {
    play("metadata", metadata::Play::new);
}

#[test]
fn raft_goes_as_told() {
    play("raft", || raft::Play::new(LeaderPolicy::RandomTimeout));
}

#[test]
fn the_sequencer_goes_as_told() {
    play("sequencer", || raft::Play::new(LeaderPolicy::Bully));
}
