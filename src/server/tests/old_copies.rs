//! A server's data folder is restored from an older copy while another server is offline. Messages that neither of them
//! has were acknowledged all the same.

use crate::domain::{Incarnation, Term};
use crate::protocol::content::JoinRoom;
use crate::protocol::{Message, RecordType};
use crate::server::ServerNode;
use crate::server::planted::{Planted, plant};
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{TestCluster, config, got};

pub(super) const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// Start number `start` of `id`. `random` is the random part of its incarnation.
pub(super) fn start(design: &str, id: &str, start: u64, random: u16) -> NodeConfig {
    let mut config = config(id, &IDS, start);
    config.design = design.into();
    config.incarnation = Incarnation::new(&config.server_id, start, random);
    config.seed = id.bytes().map(u64::from).sum::<u64>() + start;
    config
}

pub(super) fn say(cluster: &mut TestCluster, id: &str, text: &str) {
    let client = cluster.client(id, &format!("says-{}", text.to_lowercase()));
    cluster.join(&client, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(300);
    cluster.chat(&client, "lobby", text);
    cluster.advance(1500);
    let told = got(cluster, &client);
    assert!(told.contains(&format!("ACK {text}")), "{told:?}");
    cluster.hang_up(&client);
}

/// n1 is restored from a copy that was made before IMPORTANT was sent, and n3 was offline then. Returns whether n1
/// detected it, and what n3 shows when all servers are back.
fn play(design: &str, was_running: bool) -> (bool, Vec<String>) {
    let mut cluster = TestCluster::default();
    for id in IDS {
        cluster.start(start(design, id, 1, 1));
    }
    cluster.advance(4000);
    say(&mut cluster, "n2", "one");
    let copy = if was_running {
        let copy = cluster.log_of("n1").kept();
        say(&mut cluster, "n2", "two");
        copy
    } else {
        let copy = cluster.crash("n1");
        cluster.advance(1500);
        cluster.start_with_log(start(design, "n1", 2, 1), copy.clone());
        copy
    };
    cluster.advance(3000);
    let of_n3 = cluster.crash("n3");
    cluster.advance(4000);
    say(&mut cluster, "n2", "IMPORTANT");
    let of_n2 = cluster.crash("n2");
    cluster.crash("n1");

    cluster.start_with_log(start(design, "n1", 2, 2), copy);
    cluster.start_with_log(start(design, "n3", 2, 1), of_n3);
    cluster.advance(5000);
    let found_out = cluster.node("n1").has_old_copy();
    if found_out {
        assert_eq!(cluster.node("n3").leader_id(), None, "an old copy does not vote");
        let kept: Vec<Message> = cluster.crash("n1");
        let mut anew = start(design, "n1", 3, 1);
        anew.disk_id = "another".into();
        cluster.advance(1500);
        cluster.start_with_log(anew, kept);
        cluster.advance(3000);
        assert_eq!(cluster.node("n3").leader_id(), None, "nor does a wiped server");
    }
    cluster.start_with_log(start(design, "n2", 2, 1), of_n2);
    cluster.advance(8000);
    let reader = cluster.client("n3", "reader");
    cluster.join(&reader, "lobby", JoinRoom::default());
    cluster.advance(1500);
    let told = got(&mut cluster, &reader);
    (found_out, told.into_iter().filter(|told| told.starts_with("CHAT")).collect())
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn an_old_copy_of_a_disk_neither_votes_nor_counts() {
    for design in ["raft", "sequencer"] {
        for was_running in [false, true] {
            let (found_out, shown) = play(design, was_running);
            assert!(found_out, "{design}, copied while it ran: {was_running}");
            assert_eq!(
                shown.last().map(String::as_str),
                Some("CHAT IMPORTANT"),
                "{design}: {shown:?}"
            );
        }
    }
}

/// Proves that the test above can fail.
#[test]
#[ignore = "slow without optimisation: make soak"]
fn where_old_copies_are_trusted_an_acknowledged_message_is_lost() {
    plant(Some(Planted::TrustsOldCopies));
    let (found_out, shown) = play("raft", false);
    plant(None);
    assert!(!found_out);
    assert!(!shown.contains(&"CHAT IMPORTANT".into()), "{shown:?}");
}

#[test]
fn a_log_with_a_term_that_others_would_refuse_is_not_gone_on_with() {
    for design in ["raft", "sequencer"] {
        for (counter, is_possible) in [(7, true), (1 << 50, false)] {
            let mut node = ServerNode::new(start(design, "n1", 2, 1), crate::testing::start());
            let mut entry = Message::of(RecordType::Noop, "n1");
            entry.term = Some(Term { counter, leader: "n1.1-0000".into() });
            entry.seq = Some(1);
            node.recover(entry);
            assert_eq!(node.impossible_term(0).is_none(), is_possible, "{design} {counter}");
        }
    }
}

#[test]
fn a_copy_that_is_newer_than_the_last_heartbeat_is_found_out() {
    for leads in [false, true] {
        let mut cluster = TestCluster::default();
        IDS.iter().for_each(|id| cluster.start(start("raft", id, 1, 1)));
        cluster.advance(4000);
        let leader = cluster.node("n1").leader_id().unwrap();
        let followers: Vec<&str> = IDS.into_iter().filter(|id| *id != leader.as_str()).collect();
        cluster.crash(followers[0]);
        let alice = cluster.member(leader.as_str(), "alice", "lobby");
        cluster.advance(1500);
        let cut = if leads { leader.as_str() } else { followers[1] };
        let copy = cluster.log_of(cut).kept();
        cluster.chat(&alice, "lobby", "ONE");
        cluster.run();
        assert!(got(&mut cluster, &alice).contains(&"ACK ONE".to_string()));
        if leads {
            cluster.step(&leader, ServerNode::resign);
            cluster.run();
        }
        cluster.crash(cut);
        cluster.advance(3000);
        cluster.start_with_log(start("raft", cut, 2, 1), copy);
        cluster.advance(1000);
        assert!(cluster.node(cut).has_old_copy(), "leads: {leads}");
    }
}
