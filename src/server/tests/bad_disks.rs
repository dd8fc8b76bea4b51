//! One server's disk hangs, is replaced for a moment, or is copied. The others go on.

use super::old_copies::{IDS, say, start};
use crate::server::test_cluster::TestCluster;

/// Three servers, and their ids with the leader first.
fn three(design: &str) -> (TestCluster, [&'static str; 3]) {
    let mut cluster = TestCluster::default();
    IDS.iter().for_each(|id| cluster.start(start(design, id, 1, 1)));
    cluster.advance(4000);
    let (leader, mut ids) = (cluster.node("n1").leader_id().unwrap(), IDS);
    ids.sort_by_key(|id| *id != leader.as_str());
    (cluster, ids)
}

#[test]
fn a_leader_whose_disk_hangs_hands_over() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, [leader, other, _]) = three(design);
        cluster.set_syncing(leader, false);
        say(&mut cluster, other, "one");
        cluster.advance(5000);
        assert_ne!(cluster.node(other).leader_id().unwrap().as_str(), leader, "{design}");
        say(&mut cluster, other, "two");
    }
}

#[test]
fn a_replica_whose_disk_hangs_is_replaced() {
    for hangs in ["n2", "n3"] {
        let (mut cluster, _) = three("ring");
        let alice = cluster.member("n1", "alice", "lobby");
        cluster.set_syncing(hangs, false);
        cluster.chat(&alice, "lobby", "one");
        cluster.advance(4500);
        say(&mut cluster, "n1", "two");
    }
}

#[test]
fn a_start_on_an_empty_folder_does_not_cost_the_last_majority() {
    let (mut cluster, [leader, mistaken, away]) = three("raft");
    cluster.crash(away);
    cluster.advance(3000);
    let kept = cluster.crash(mistaken);
    let mut empty = start("raft", mistaken, 1, 2);
    empty.disk_id = "another".into();
    cluster.start(empty);
    cluster.advance(700);
    cluster.crash(mistaken);
    cluster.start_with_log(start("raft", mistaken, 2, 1), kept);
    cluster.advance(6000);
    say(&mut cluster, leader, "one");
}
