//! Which messages are accepted from servers, operators and strangers if the cluster has a key. TLS decides who has it
//! ([`network::tls`](crate::network::tls)).

use crate::domain::Key;
use crate::network::ConnId;
use crate::protocol::content::{ClusterStatus, DiscoveryContent, MemberContent};
use crate::protocol::{Envelope, Refusal};
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{End, TestCluster, config, got};

#[expect(clippy::unnecessary_wraps, reason = "a server has a key or none")]
fn key(byte: u8) -> Option<Key> {
    Some(Key::new([byte; 32]))
}

fn keyed(id: &str, peers: &[&str], key: Option<Key>) -> NodeConfig {
    let seed = id.bytes().map(u64::from).sum();
    NodeConfig { key, seed, ..config(id, peers, 1) }
}

/// Servers of `design` with the same key that are connected to each other.
fn cluster(design: &str, ids: &[&str]) -> TestCluster {
    let mut cluster = TestCluster::default();
    for id in ids {
        cluster.start(NodeConfig { design: design.into(), ..keyed(id, ids, key(1)) });
    }
    cluster.await_leader();
    for id in ids {
        assert_eq!(cluster.node(id).live_others().len(), ids.len() - 1, "the others of {id}");
        assert!(cluster.node(id).is_ready());
    }
    cluster
}

/// The HELLO of the server `id`.
fn hello_of(cluster: &TestCluster, id: &str) -> Envelope {
    crate::server::ServerNode::new(config(id, &[], 1), cluster.now()).hello(ConnId(0))
}

/// A connection to `id` from an operator that has the key.
fn operator(cluster: &mut TestCluster, id: &str) -> End {
    let end = cluster.connect(id);
    cluster.trust(&end);
    end
}

#[test]
fn servers_with_the_same_key_find_each_other_and_those_with_another_or_none_stay_apart() {
    cluster("ring", &["n1", "n2", "n3"]);
    cluster("raft", &["n1", "n2", "n3"]);
    for (here, there) in [(key(1), None), (None, key(1)), (key(1), key(2))] {
        let mut cluster = TestCluster::default();
        cluster.start(keyed("n1", &[], here.clone()));
        cluster.start(keyed("n2", &["n1"], there.clone()));
        cluster.advance(3000);
        for id in ["n1", "n2"] {
            let node = cluster.node(id);
            assert_eq!(node.ring(), [id.into()], "{here:?} {there:?}");
            assert!(node.servers.is_empty(), "{id} knows {:?}", node.servers);
            assert_eq!(node.fatal(), None);
        }
    }
}

#[test]
fn a_stranger_is_refused_before_it_is_told_anything_and_may_read_what_everyone_may() {
    let mut cluster = cluster("raft", &["n1", "n2", "n3"]);
    let remove =
        Envelope::typed("MEMBER", "").with_content(&MemberContent::Remove { id: "n2".into() });
    for claim in [hello_of(&cluster, "n9"), remove] {
        let stranger = cluster.connect("n1");
        cluster.say(&stranger, claim);
        assert_eq!(got(&mut cluster, &stranger), ["ERROR KEY_NEEDED"]);
        assert!(cluster.is_closed(&stranger));
    }
    let list = Envelope::typed("MEMBER", "").with_content(&MemberContent::List);
    for question in [list, Envelope::typed("STATUS", "")] {
        let stranger = cluster.connect("n1");
        cluster.say(&stranger, question.clone());
        assert_eq!(got(&mut cluster, &stranger), [question.type_name()]);
    }
    assert!(!cluster.node("n1").servers.contains_key(&"n9".into()));
}

#[test]
fn a_server_with_the_key_is_accepted() {
    let mut cluster = cluster("ring", &["n1", "n2"]);
    let server = operator(&mut cluster, "n1");
    let hello = hello_of(&cluster, "n9");
    cluster.say(&server, hello);
    assert!(cluster.node("n1").servers.contains_key(&"n9".into()));
}

#[test]
fn only_a_proven_refusal_ends_a_server_that_starts() {
    let taken = Refusal::node_id_in_use("n2", "n9:1");
    for (key, ends) in [(key(1), false), (None, true)] {
        let mut cluster = TestCluster::default();
        cluster.start(keyed("n2", &["n9"], key));
        let addr = ([127, 0, 0, 1], 1).into();
        let conn = ConnId(77);
        let refusal = taken.to_message("n9", "").to_envelope();
        cluster.step(&"n2".into(), |node, step| {
            node.handle_join(conn, addr, Some("n9:1".into()), step);
            node.process_message(conn, &refusal, step);
        });
        assert_eq!(cluster.node("n2").fatal().is_some(), ends);
    }
}

#[test]
fn an_operator_with_the_key_changes_the_members() {
    let mut cluster = cluster("raft", &["n1", "n2", "n3"]);
    for (id, wanted) in [("n9", "ERROR CHANGE_REFUSED"), ("n1", "MEMBER")] {
        let end = operator(&mut cluster, "n2");
        let remove = MemberContent::Remove { id: id.into() };
        cluster.say(&end, Envelope::typed("MEMBER", "").with_id("m").with_content(&remove));
        cluster.advance(1000);
        assert!(got(&mut cluster, &end).contains(&wanted.to_string()), "{id}");
    }
}

#[test]
fn where_there_is_a_key_only_clients_and_its_holders_hear_of_rooms() {
    for (key, is_told) in [(key(1), false), (None, true)] {
        let mut cluster = TestCluster::default();
        cluster.start(keyed("n1", &[], key));
        cluster.advance(3000);
        let alice = cluster.member("n1", "alice", "plans");
        cluster.take(&alice);
        let questions = [
            Envelope::typed("STATUS", ""),
            Envelope::typed("STATUS", "").in_room("plans"),
            Envelope::typed("DISCOVERY", "").with_content(&DiscoveryContent::Client {
                cluster: "test".into(),
                padding: String::new(),
            }),
        ];
        for question in questions {
            let stranger = cluster.connect("n1");
            for (end, is_told) in [(&stranger, is_told), (&alice, true)] {
                cluster.say(end, question.clone());
                let answer = cluster.take(end).pop().unwrap();
                assert_eq!(answer.type_name(), question.type_name());
                let text = answer.content.object().unwrap();
                assert_eq!(text.contains("plans"), is_told, "{text}");
            }
        }
    }
    let mut cluster = cluster("raft", &["n1"]);
    let alice = cluster.member("n1", "alice", "plans");
    cluster.take(&alice);
    let end = operator(&mut cluster, "n1");
    cluster.say(&end, Envelope::typed("STATUS", ""));
    let status: ClusterStatus = cluster.take(&end)[0].content.parse().unwrap();
    assert_eq!((status.rooms[0].members.len(), status.hidden_rooms), (1, None));
}
