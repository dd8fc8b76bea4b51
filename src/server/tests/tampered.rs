//! A data folder that was modified while its server was stopped, including the checksums. It harms at most its own
//! server.

use super::old_copies::{IDS, say, start};
use crate::domain::{Incarnation, Term};
use crate::protocol::content::{DiskMark, JoinRoom, MembersContent};
use crate::protocol::{Content, Message, RecordType};
use crate::server::ServerNode;
use crate::server::test_cluster::{TestCluster, got};

/// Three servers, and the log of n1, which was stopped after ONE was sent.
pub(super) fn stopped(design: &str) -> (TestCluster, Vec<Message>) {
    let mut cluster = TestCluster::default();
    for id in IDS {
        cluster.start(start(design, id, 1, 1));
    }
    cluster.await_leader();
    say(&mut cluster, "n2", "ONE");
    let records = cluster.crash("n1");
    cluster.advance(3000);
    say(&mut cluster, "n2", "TWO");
    (cluster, records)
}

/// Starts n1 with `records`. Servers that therefore count as wiped are restarted, as in reality. Returns their number.
fn go_on(cluster: &mut TestCluster, design: &str, records: Vec<Message>) -> usize {
    cluster.start_with_log(start(design, "n1", 2, 1), records);
    let mut wiped = 0;
    for _ in 0..10 {
        cluster.advance(2000);
        for id in IDS.into_iter().filter(|id| *id != "n1") {
            let node = cluster.node(id);
            assert!(!node.has_diverged(), "{design}: {id} gave up its log: {:?}", node.fatal());
            if node.has_old_copy() {
                wiped += 1;
                let kept = cluster.crash(id);
                let mut anew = start(design, id, 1 + wiped as u64, 9);
                anew.disk_id = format!("another-{wiped}");
                cluster.start_with_log(anew, kept);
            }
        }
    }
    wiped
}

/// Asserts that n2 and n3 show all acknowledged messages, and accept new ones.
pub(super) fn assert_whole(cluster: &mut TestCluster, design: &str) {
    say(cluster, "n2", "THREE");
    for id in ["n2", "n3"] {
        let reader = cluster.client(id, &format!("reads-{id}"));
        cluster.join(&reader, "lobby", JoinRoom::default());
        cluster.advance(1500);
        let told: Vec<String> = got(cluster, &reader);
        let told: Vec<&String> = told.iter().filter(|told| told.starts_with("CHAT")).collect();
        assert_eq!(told, ["CHAT ONE", "CHAT TWO", "CHAT THREE"], "{design}, {id}");
    }
}

#[test]
fn a_log_that_is_cut_before_its_last_note_counts_as_lost() {
    let (mut cluster, records) = stopped("raft");
    cluster.start_with_log(start("raft", "n1", 2, 1), records);
    cluster.advance(3000);
    let records = cluster.crash("n1");
    let is_note =
        |record: &Message| matches!(record.content.parse(), Ok(MembersContent::Disks { .. }));
    let last_note = records.iter().rposition(is_note).unwrap();
    for kept in 0..=last_note {
        let mut node = ServerNode::new(start("raft", "n1", 3, 1), cluster.now());
        records[..kept].iter().chain([&records[last_note]]).for_each(|it| node.recover(it.clone()));
        assert_eq!(node.recovered().is_ok(), kept == last_note, "{kept} of {last_note} records");
    }
}

#[test]
fn false_notes_about_the_disks_of_others_do_not_shut_them_out() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, mut records) = stopped(design);
        let mark = |id: &str| DiskMark {
            disk_id: start(design, id, 1, 1).disk_id,
            incarnation: Incarnation::new(&id.into(), 9000, 0),
            synced: 0,
            kept: None,
            log_end: None,
            release: crate::protocol::content::Release::default(),
            voting: None,
        };
        let known = ["n2", "n3"].map(|id| (id.into(), mark(id))).into();
        let number = records.len() as u64 + 1;
        let note =
            MembersContent::Disks { number, known, committed: 0, last: 0, term: 0, head: None };
        records.push(Message::of(RecordType::Members, "").with_content(&note));
        let wiped = go_on(&mut cluster, design, records);
        assert!(wiped <= 1, "{design}: {wiped} count as wiped");
        assert_whole(&mut cluster, design);
    }
}

#[test]
fn false_entries_of_a_later_term_do_not_make_others_give_up_what_a_majority_has() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, records) = stopped(design);
        let is_one = |record: &Message| record.is_chat();
        let first = records.iter().find(|record| is_one(record)).unwrap().clone();
        let cut = first.seq.unwrap();
        let mut records: Vec<Message> = records.into_iter().take_while(|it| !is_one(it)).collect();
        for (count, seq) in (cut..cut + 3).enumerate() {
            let mut forged = first.clone().with_id(format!("forged-{count}"));
            if count == 0 {
                forged = Message::of(RecordType::Noop, "n1");
            }
            forged.seq = Some(seq);
            forged.term = Some(Term { counter: 1000, leader: "n1.9-0000".into() });
            records.push(forged);
        }
        assert_eq!(go_on(&mut cluster, design, records), 0);
        assert_whole(&mut cluster, design);
    }
}

#[test]
fn after_a_restart_of_all_false_entries_do_not_replace_what_was_committed() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, records) = stopped(design);
        cluster.start_with_log(start(design, "n1", 2, 1), records);
        cluster.advance(5000);
        let mut logs = IDS.map(|id| cluster.crash(id));
        let first = logs[0].iter().position(Message::is_chat);
        for record in logs[0].iter_mut().skip(first.unwrap()).filter(|record| record.seq.is_some())
        {
            record.term = Some(Term { counter: 1000, leader: "n1.9-0000".into() });
            if record.is_chat() {
                record.content = "forged".into();
            }
        }
        // A term begins with a NOOP.
        let begins = &mut logs[0][first.unwrap()];
        begins.content = Content::empty(RecordType::Noop);
        for (id, log) in IDS.into_iter().zip(logs) {
            cluster.start_with_log(start(design, id, 3, 1), log);
        }
        cluster.advance(15_000);
        assert_whole(&mut cluster, design);
    }
}

#[test]
fn false_members_do_not_spread() {
    let design = "sequencer";
    let (mut cluster, mut records) = stopped(design);
    let valid = records.iter().rev().find_map(|record| match record.content.parse() {
        Ok(MembersContent::Valid { members }) => Some(members),
        _ => None,
    });
    let mut members = valid.expect("the members are in the log");
    members.version += 1000;
    let voters = std::mem::take(&mut members.voters).into_values();
    members.voters = ["x1", "x2", "x3"].map(Into::into).into_iter().zip(voters).collect();
    let content = MembersContent::Valid { members };
    records.push(Message::of(RecordType::Members, "n1").with_content(&content));
    assert_eq!(go_on(&mut cluster, design, records), 0);
    // While there is no leader, servers ask each other for the members.
    for id in ["n3", "n2"] {
        cluster.restart(id);
        cluster.advance(8000);
    }
    assert_whole(&mut cluster, design);
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn a_server_whose_log_has_false_texts_finds_out_and_fetches_the_true_ones() {
    for design in ["raft", "sequencer"] {
        let (mut cluster, mut records) = stopped(design);
        let is_one = |record: &&mut Message| record.is_chat();
        records.iter_mut().find(is_one).unwrap().content = "FORGED".into();
        assert_eq!(go_on(&mut cluster, design, records), 0);
        assert!(cluster.node("n1").has_diverged(), "{design}");
        cluster.crash("n1");
        let mut anew = start(design, "n1", 3, 9);
        anew.disk_id = "another".into();
        cluster.start_with_log(anew, Vec::new());
        cluster.advance(8000);
        assert_whole(&mut cluster, design);
        assert!(!cluster.node("n1").has_diverged(), "{design}");
    }
}

#[test]
fn a_server_that_stops_writes_its_commit_index() {
    for design in ["raft", "sequencer"] {
        let mut cluster = TestCluster::default();
        for id in IDS {
            cluster.start(start(design, id, 1, 1));
        }
        cluster.advance(4000);
        let alice = cluster.member("n2", "alice", "lobby");
        cluster.chat(&alice, "lobby", "ONE");
        cluster.advance(100);
        assert!(got(&mut cluster, &alice).contains(&"ACK ONE".to_string()), "{design}");
        cluster.step(&"n1".into(), ServerNode::resign);
        cluster.run();
        let records = cluster.crash("n1");
        let one = records.iter().find(|record| record.is_chat()).unwrap();
        let written = records.iter().rev().find_map(|record| match record.content.parse() {
            Ok(MembersContent::Disks { committed, .. }) => Some(committed),
            _ => None,
        });
        assert!(written >= one.seq, "{design}: {written:?} is before {:?}", one.seq);
    }
}

#[test]
fn two_starts_with_an_empty_folder_do_not_let_an_old_copy_pass() {
    let (design, mut cluster) = ("sequencer", TestCluster::default());
    for id in IDS {
        cluster.start(start(design, id, 1, 1));
    }
    cluster.await_leader();
    let old = cluster.crash("n1");
    cluster.start_with_log(start(design, "n1", 2, 1), old.clone());
    cluster.advance(2000);
    cluster.crash("n2");
    say(&mut cluster, "n3", "ONE");
    // The leader, n3, makes n1 a learner, but cannot commit that.
    for disk in ["empty", "empty again"] {
        cluster.crash("n1");
        cluster.start(crate::server::settings::NodeConfig {
            disk_id: disk.into(),
            ..start(design, "n1", 1, 9)
        });
        cluster.advance(100);
    }
    cluster.crash("n1");
    cluster.start_with_log(start(design, "n1", 2, 7), old);
    cluster.advance(3000);
    assert!(cluster.node("n1").has_old_copy());
}
