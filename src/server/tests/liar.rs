//! A server that sends false messages: they are refused or do no harm, and the other servers continue.

use std::time::Duration;

use crate::protocol::Envelope;
use crate::server::terms::term_limit;
use crate::server::test_cluster::{End, TestCluster, config, got};
use crate::system::threads::Threads;
use crate::testing::message_types;

const IDS: [&str; 3] = ["n1", "n2", "n3"];

fn cluster_of(design: &str) -> TestCluster {
    let mut cluster = TestCluster::default();
    for id in IDS {
        let mut config = config(id, &IDS, 1);
        config.design = design.into();
        cluster.start(config);
    }
    cluster.await_leader();
    cluster
}

/// Connects to the server `id` as the server n9, sends `lines`, and disconnects.
fn lie(cluster: &mut TestCluster, id: &str, design: &str, lines: &[String]) {
    let liar: End = cluster.connect(id);
    let hello = format!(
        r#"{{"type":"HELLO","sender_id":"n9","content":{{"cluster":"test","design":"{design}","id":"n9","disk_id":"d","incarnation":"n9.1-0000","address":"n9:1","version":"0","term":null}}}}"#
    );
    for line in std::iter::once(&hello).chain(lines) {
        cluster.say(&liar, Envelope::deserialize(line).unwrap());
    }
    cluster.advance(200);
    cluster.hang_up(&liar);
}

/// Everything in which a server names the number of an election.
fn terms(counter: u64) -> Vec<String> {
    let term = format!(r#"{{"counter":{counter},"leader":"n9.1-0000"}}"#);
    let line = |kind: &str, content: &str| {
        format!(r#"{{"type":"{kind}","sender_id":"n9","content":{content}}}"#)
    };
    let update = format!(
        r#"{{"kind":"update","version":{{"term":{term},"counter":1}},"base":null,"room_locations":{{}}}}"#
    );
    let answer = format!(r#"{{"answer":{{"term":{counter},"asked":1,"vote_granted":false}}}}"#);
    let announcement = format!(r#"{{"kind":"announcement","id":"n9","term":{term}}}"#);
    vec![
        line("HEARTBEAT", &format!(r#"{{"term":{term},"metadata":null}}"#)),
        line("COORDINATOR", &format!(r#"{{"term":{term},"address":"n9:1"}}"#)),
        line("ELECTION", &announcement),
        line("ELECTION", &format!(r#"{{"candidate":"n0","counter":{counter}}}"#)),
        line("ELECTION_OK", &format!(r#"{{"id":"n9","counter":{counter}}}"#)),
        line("METADATA_UPDATE", &update),
        line("REQUEST_VOTE", &answer),
        line("ELECTION", &answer),
        line("ELECTION_OK", &answer),
        line("TIMEOUT_NOW", &format!(r#"{{"term":{counter}}}"#)),
    ]
}

fn assert_serves(cluster: &mut TestCluster, id: &str, name: &str) {
    // In a new room, there is no history to be sent.
    let alice = cluster.member(id, name, name);
    cluster.chat(&alice, name, name);
    cluster.advance(1000);
    let got = got(cluster, &alice);
    assert!(got.contains(&format!("ACK {name}")), "{got:?}");
}

#[test]
fn an_impossible_term_is_refused() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = cluster_of(design);
        for id in IDS {
            lie(&mut cluster, id, design, &terms(1 << 53));
        }
        cluster.advance(5000);
        for id in IDS {
            let term = cluster.node(id).term().unwrap().counter;
            assert!(term < 100, "{design}: {id} is in term {term}");
        }
        assert_serves(&mut cluster, "n1", "alice");
    }
}

/// Every term that a server accepts leaves room for the next election.
#[test]
#[ignore = "slow without optimisation: make soak"]
fn the_highest_possible_term_is_not_the_last() {
    for design in ["ring", "sequencer", "raft"] {
        let mut cluster = cluster_of(design);
        for round in 0..3 {
            let wall_ms = u64::try_from((cluster.now() - crate::testing::start()).as_millis());
            let highest = term_limit(wall_ms.unwrap());
            lie(&mut cluster, "n1", design, &terms(highest));
            cluster.advance(20_000);
            let leaders = IDS.map(|id| cluster.node(id).leader_id());
            assert!(leaders[0].is_some(), "{design}: nobody leads");
            assert!(leaders.iter().all(|leader| *leader == leaders[0]), "{design}: {leaders:?}");
            assert_serves(&mut cluster, "n2", &format!("user{round}"));
        }
    }
}

/// The snapshot is refused before it replaces anything, so the log stays intact in memory and on disk.
#[test]
fn a_state_that_cannot_be_read_replaces_nothing() {
    let checksum = crc32fast::hash(b"nonsense");
    let term = r#"{"counter":50,"leader":"n9.1-0000"}"#;
    let snapshot = format!(
        r#"{{"type":"INSTALL_SNAPSHOT","sender_id":"n9","content":{{"request":{{"term":50,"leader":"n9.1-0000","head":{{"last_included_index":1000000,"last_included_term":{term},"configuration":{{"voters":{{"n9":"d"}}}},"total":8,"checksum":{checksum}}},"offset":0,"data":"6e6f6e73656e7365"}}}}}}"#
    );
    for design in ["raft", "sequencer"] {
        let mut cluster = cluster_of(design);
        assert_serves(&mut cluster, "n1", "precious");
        for id in IDS {
            lie(&mut cluster, id, design, std::slice::from_ref(&snapshot));
            assert_eq!(cluster.node(id).fatal(), None);
        }
        cluster.advance(5000);
        for id in IDS {
            cluster.restart(id);
            cluster.advance(5000);
            let engine = cluster.node(id).log_engine().unwrap();
            assert!(engine.log.last() < 1000, "{design}: {id} took it");
            let said = engine.storage.messages("precious");
            assert!(said.iter().any(|msg| msg.message_id == "precious"), "{design}: {id}");
        }
        assert_serves(&mut cluster, "n2", "bob");
    }
}

/// JSON may be nested up to 128 levels deep. A stack overflow in a reader would end the process.
#[test]
fn a_reader_has_stack_for_whatever_is_nested() {
    let threads = Threads::new("n1");
    let read = || {
        let mut cluster = TestCluster::of(&["n1"]);
        for (open, close) in [("{\"version\":", "}"), ("{\"metadata\":", "}"), ("[", "]")] {
            let nested = format!("{}null{}", open.repeat(120), close.repeat(120));
            for kind in message_types::all() {
                for content in [&nested, &format!(r#"{{"x":{nested},"kind":"list"}}"#)] {
                    let line =
                        format!(r#"{{"type":"{kind}","sender_id":"n9","content":{content}}}"#);
                    if Envelope::deserialize(&line).is_ok() {
                        lie(&mut cluster, "n1", "ring", &[line]);
                    }
                }
            }
        }
    };
    threads.spawn("reader", read).unwrap();
    assert!(threads.join(Duration::from_secs(60)), "it does not end");
    assert_eq!(threads.panics().try_recv().ok(), None);
}
