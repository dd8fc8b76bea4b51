//! One data folder, old or changed, names its own server as the only voter. The others keep what was acknowledged.

use super::old_copies::{IDS, say, start};
use super::tampered::{assert_whole, stopped};
use crate::domain::Term;
use crate::protocol::content::MemberContent;
use crate::protocol::content::raft::Configuration;
use crate::protocol::{Envelope, Message, RecordType};
use crate::server::test_cluster::TestCluster;

/// A cluster that began with n1 alone and has three voters now, and the log of n1 from its first day.
fn grown(design: &str) -> (TestCluster, Vec<Message>) {
    let mut cluster = TestCluster::default();
    let mut first = start(design, "n1", 1, 1);
    first.bootstrap_expect = Some(1);
    cluster.start(first);
    cluster.advance(4000);
    say(&mut cluster, "n1", "ONE");
    let copy = cluster.log_of("n1").kept();
    for id in ["n2", "n3"] {
        cluster.start(start(design, id, 1, 1));
        cluster.advance(3000);
        let operator = cluster.connect("n1");
        let add = MemberContent::Add { id: id.into(), address: None };
        let msg = Envelope::typed("MEMBER", "").with_id("m").with_content(&add);
        cluster.say(&operator, msg);
        cluster.advance(3000);
    }
    say(&mut cluster, "n2", "TWO");
    (cluster, copy)
}

/// n1 starts several times alone with its `copy` of the first day. At the last start it has `compact_after`.
fn start_alone(cluster: &mut TestCluster, design: &str, copy: Vec<Message>, compact_after: u64) {
    let mut records = copy;
    for count in 2..=9 {
        let mut alone = start(design, "n1", count, 2);
        alone.compact_after = if count == 9 { compact_after } else { 20_000 };
        cluster.start_with_log(alone, records);
        cluster.advance(2000);
        for text in 0..if count == 9 { 10 } else { 3 } {
            say(cluster, "n1", &format!("EARLY-{count}-{text}"));
        }
        records = if count < 9 { cluster.crash("n1") } else { Vec::new() };
    }
}

/// n1 finds out that its log is not the cluster's, and starts anew with an empty folder. The others keep theirs.
fn assert_heals(cluster: &mut TestCluster, design: &str) {
    for _ in 0..30 {
        cluster.advance(1000);
        for id in ["n2", "n3"] {
            let node = cluster.node(id);
            assert!(!node.has_diverged(), "{design}: {id} gave up its log: {:?}", node.fatal());
        }
        if cluster.node("n1").has_diverged() {
            break;
        }
    }
    let fatal = cluster.node("n1").fatal();
    assert!(cluster.node("n1").has_diverged(), "{design}: {fatal:?}");
    cluster.crash("n1");
    let mut anew = start(design, "n1", 1, 9);
    anew.disk_id = "another".into();
    cluster.start(anew);
    cluster.advance(8000);
    assert_whole(cluster, design);
    let leader = |id| cluster.node(id).leader_id();
    assert!(leader("n1").is_some() && leader("n1") == leader("n2"), "{design}");
}

#[test]
fn a_server_that_was_once_alone_does_not_replace_the_log_of_the_others() {
    for design in ["raft", "sequencer"] {
        for compact_after in [20_000, 20] {
            let (mut cluster, copy) = grown(design);
            let [_, of_n2, of_n3] = IDS.map(|id| cluster.crash(id));
            start_alone(&mut cluster, design, copy, compact_after);
            cluster.start_with_log(start(design, "n2", 2, 1), of_n2);
            cluster.start_with_log(start(design, "n3", 2, 1), of_n3);
            assert_heals(&mut cluster, design);
        }
    }
}

#[test]
fn a_server_that_was_once_alone_cannot_pass_for_the_others_by_using_their_terms_again() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, mut records) = grown(design);
        cluster.restart("n1");
        cluster.advance(6000);
        let term = |cluster: &TestCluster| cluster.node("n1").term().unwrap().counter;
        let last_term = term(&cluster);
        let [_, of_n2, of_n3] = IDS.map(|id| cluster.crash(id));
        for count in 10.. {
            cluster.start_with_log(start(design, "n1", count, 2), records);
            cluster.advance(2000);
            if term(&cluster) == last_term {
                (0..30).for_each(|text| say(&mut cluster, "n1", &format!("FALSE-{text}")));
            }
            if term(&cluster) >= last_term + 2 {
                break;
            }
            records = cluster.crash("n1");
        }
        cluster.start_with_log(start(design, "n2", 2, 1), of_n2);
        cluster.start_with_log(start(design, "n3", 2, 1), of_n3);
        assert_heals(&mut cluster, design);
    }
}

#[test]
fn a_server_whose_log_names_it_as_the_only_voter_does_not_replace_the_log_of_the_others() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, mut records) = stopped(design);
        let last = records.iter().filter_map(|record| record.seq).max().unwrap();
        let disk = start(design, "n1", 1, 1).disk_id;
        let alone =
            Configuration { voters: [("n1".into(), disk)].into(), ..Configuration::default() };
        let mut forged = Message::of(RecordType::Members, "n1").with_content(&alone);
        forged.seq = Some(last + 1);
        forged.term = Some(Term { counter: 1000, leader: "n1.9-0000".into() });
        records.push(forged);
        cluster.start_with_log(start(design, "n1", 2, 1), records);
        assert_heals(&mut cluster, design);
    }
}

#[test]
fn nobody_gives_up_acknowledged_messages_for_an_old_copy() {
    for design in ["raft", "sequencer"] {
        let mut cluster = TestCluster::default();
        IDS.iter().for_each(|id| cluster.start(start(design, id, 1, 1)));
        cluster.advance(4000);
        say(&mut cluster, "n1", "ONE");
        let of_n2 = cluster.crash("n2");
        cluster.advance(2000);
        let old = cluster.log_of("n1").kept();
        for text in ["TWO", "THREE"] {
            say(&mut cluster, "n1", text);
        }
        cluster.advance(2000);
        let [_, of_n3] = ["n1", "n3"].map(|id| cluster.crash(id));
        // n1 and n2 do not know the last messages, and elect a leader.
        cluster.start_with_log(start(design, "n1", 2, 1), old);
        cluster.start_with_log(start(design, "n2", 2, 1), of_n2);
        cluster.advance(4000);
        cluster.start_with_log(start(design, "n3", 2, 1), of_n3);
        let mut is_found_out = false;
        for _ in 0..100 {
            cluster.advance(100);
            let node = cluster.node("n3");
            assert!(!node.has_diverged(), "{design}: n3 gave up its log: {:?}", node.fatal());
            if cluster.node("n1").has_old_copy() {
                // It goes on as a disk that lost its promises.
                is_found_out = true;
                let records = cluster.crash("n1");
                let mut anew = start(design, "n1", 3, 1);
                anew.disk_id = "another".into();
                cluster.start_with_log(anew, records);
            }
        }
        assert!(is_found_out, "{design}");
    }
}
