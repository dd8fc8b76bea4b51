//! One server's disk hangs, is replaced for a moment, or is copied. The others go on.

use super::old_copies::{IDS, say, start};
use crate::protocol::content::JoinRoom;
use crate::server::test_cluster::{TestCluster, got};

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
    cluster.advance(50);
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

#[test]
fn a_cut_log_and_one_that_lags_do_not_outvote_the_whole_one() {
    for seed in 0..8 {
        let (mut cluster, [leader, whole, lags]) = three("raft");
        let alice = cluster.member(leader, "alice", "lobby");
        let of_lags = cluster.crash(lags);
        cluster.advance(1500);
        let cut = cluster.log_of(leader).kept();
        cluster.chat(&alice, "lobby", "ONE");
        cluster.run();
        assert!(got(&mut cluster, &alice).contains(&"ACK ONE".to_string()));
        cluster.crash(leader);
        let of_whole = cluster.crash(whole);
        for (id, log) in [(leader, cut), (lags, of_lags), (whole, of_whole)] {
            let mut config = start("raft", id, 2, 1);
            config.seed += 1000 * seed;
            cluster.start_with_log(config, log);
        }
        cluster.advance(8000);
        let reader = cluster.client(lags, "reader");
        cluster.join(&reader, "lobby", JoinRoom::default());
        cluster.advance(1500);
        assert!(got(&mut cluster, &reader).contains(&"CHAT ONE".to_string()), "seed {seed}");
    }
}
