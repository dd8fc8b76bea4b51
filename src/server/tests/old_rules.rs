//! A chat whose log has rules that only replay, and servers of earlier releases.

use serde_json::{Value, json};

use crate::domain::Incarnation;
use crate::network::ConnId;
use crate::protocol::content::Hello;
use crate::protocol::{Envelope, Message, RecordType, Refusal};
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{TestCluster, config};
use crate::server::{Design, ServerNode};

const IDS: [&str; 3] = ["n1", "n2", "n3"];

fn config_of(id: &str, start: u64) -> NodeConfig {
    let mut config = config(id, &IDS, 1);
    config.incarnation = Incarnation::new(&config.server_id, start, 0);
    NodeConfig { design: Design::Raft, seed: id.bytes().map(u64::from).sum(), ..config }
}

/// Stops all servers, and starts them again for the `start`th time, with the records that `change` makes of theirs.
fn restart(cluster: &mut TestCluster, start: u64, change: impl Fn(Message) -> Message) {
    for (id, records) in IDS.map(|id| (id, cluster.crash(id))) {
        cluster.start_with_log(config_of(id, start), records.into_iter().map(&change).collect());
    }
}

/// Servers that have just started on a log in which a NOOP with the id `noop_id` stands for the `RULES_0_10`.
fn old_chat(noop_id: &str) -> TestCluster {
    let mut cluster = TestCluster::default();
    IDS.iter().for_each(|id| cluster.start_with_log(config_of(id, 1), Vec::new()));
    cluster.advance(3000);
    assert_eq!(states(&cluster), [("0.10", true); 3]);
    restart(&mut cluster, 2, |record| {
        let Message { seq, timestamp, .. } = record;
        let noop = Message {
            seq,
            timestamp,
            term: record.term.clone(),
            ..Message::of(RecordType::Noop, "")
        };
        if record.record_type() == RecordType::Rules0_10 { noop.with_id(noop_id) } else { record }
    });
    cluster
}

/// The version of each server's rules, and whether it is ready.
fn states(cluster: &TestCluster) -> [(&'static str, bool); 3] {
    IDS.map(|id| cluster.node(id))
        .map(|node| (node.log_engine().unwrap().storage.now.rules.oldest_reader(), node.is_ready()))
}

/// The content of the answer to an operator's request.
fn order(cluster: &mut TestCluster, kind: &'static str, content: &Value) -> Value {
    let operator = cluster.connect("n1");
    cluster.say(&operator, Envelope::typed(kind, "").with_id("order").with_content(content));
    cluster.advance(500);
    json!(cluster.take(&operator).last().unwrap())["content"].take()
}

#[test]
fn no_server_is_ready_before_the_leader_has_ended_the_old_rules() {
    let mut cluster = old_chat("");
    for _ in 0..100 {
        cluster.advance(50);
        assert!(states(&cluster).iter().all(|(rules, is_ready)| *rules == "0.9" || !is_ready));
    }
    assert_eq!(states(&cluster), [("0.9", true); 3]);
}

#[test]
fn a_trial_of_0_9_keeps_its_way_back_until_the_operator_finishes_it() {
    let mut cluster = old_chat("trial-0.9");
    for start in 3..6 {
        cluster.advance(5000);
        assert_eq!(states(&cluster), [("0.5", false); 3], "before start {start}");
        restart(&mut cluster, start, |record| record);
    }
    cluster.advance(5000);
    let status = order(&mut cluster, "STATUS", &json!({}));
    let refusal = order(&mut cluster, "SETTINGS", &json!({"values": {"retain": "1d"}}));
    for said in [&status["not_ready"], &refusal["reason"]] {
        assert!(
            said.as_str().is_some_and(|text| text.contains("roundtable upgrade finish")),
            "{said}"
        );
    }
    assert_eq!(order(&mut cluster, "FINISH_UPGRADE", &json!({}))["reason"], Value::Null);
    assert_eq!(states(&cluster), [("0.9", true); 3]);
}

#[test]
fn a_server_before_0_9_is_refused_with_the_remedy() {
    for (version, is_refused) in [("", true), ("0.8.0", true), ("0.9.0", false)] {
        let mut cluster = TestCluster::default();
        cluster.start_with_log(config_of("n1", 1), Vec::new());
        let hello = ServerNode::new(config_of("n2", 1), cluster.now()).hello(ConnId(0));
        let content = Hello { version: version.into(), ..hello.content.parse().unwrap() };
        let peer = cluster.connect("n1");
        cluster.say(&peer, hello.with_content(&content));
        let answers = cluster.take(&peer);
        let mut errors = answers.iter().filter_map(|answer| answer.content.parse::<Refusal>().ok());
        let has_remedy = errors.any(|error| error.reason.contains("stop all servers"));
        assert_eq!(has_remedy, is_refused, "{version}: {answers:?}");
    }
}
