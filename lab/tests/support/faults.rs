//! Faults that the tests of several designs use.

use std::thread::sleep;
use std::time::{Duration, Instant};

use super::cluster::Cluster;
use super::talk::{Talk, assert_nothing_lost};
use super::{DEADLINE, QUIET, wait_until, wait_within};

/// The pause between two messages of a user.
pub(crate) const PAUSE: Duration = Duration::from_millis(10);

/// How long a leader of `sequencer` waits at most before it hands over to a higher id that has often crashed.
const HANDOVER_MAX: Duration = Duration::from_secs(64);

/// The number of rounds of a soak test.
pub(crate) fn rounds() -> usize {
    std::env::var("ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(20)
}

/// Kills the leader of three servers with `flags` repeatedly while users send messages, restarts it each time, and checks everything.
pub(crate) fn kill_the_leader(flags: &[&str], rounds: usize, people: usize) {
    let mut cluster = Cluster::start(3, flags);
    let talk = Talk::start(&cluster, people, PAUSE);
    let mut silences = Vec::new();
    for _ in 0..rounds {
        sleep(QUIET);
        let since = Instant::now();
        let index = cluster.leader_index();
        cluster.servers[index].kill();
        sleep(QUIET * 2);
        silences.push(talk.longest_silence(since));
        cluster.restart(index);
        wait_until("the servers follow one leader", || cluster.common_leader());
    }
    // The leadership may pass through the middle id.
    wait_within(HANDOVER_MAX * 2 + DEADLINE, || cluster.agrees().then_some(()))
        .expect("the leadership returns to the highest id");
    silences.sort();
    println!(
        "leader killed: longest wait for an ACK in {rounds} rounds: median {} ms, longest {} ms",
        silences[rounds / 2].as_millis(),
        silences[rounds - 1].as_millis()
    );
    assert_nothing_lost(&cluster, talk);
}
