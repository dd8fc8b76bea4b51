//! What a server remembers about made-up clients and servers is limited, or soon forgotten.

use std::net::IpAddr;
use std::ops::Bound::Unbounded;

use crate::domain::{Incarnation, NodeId};
use crate::network::ConnId;
use crate::protocol::Envelope;
use crate::protocol::content::{DiscoveryContent, Hello, JoinRoom};
use crate::server::core::neighbours::SERVERS_MAX;
use crate::server::test_cluster::{TestCluster, got};

/// How many of each kind connect. More than any list may hold.
const MANY: usize = 2 * SERVERS_MAX;

fn hello(cluster: &TestCluster, number: usize) -> Hello {
    let mut hello: Hello = cluster.node("n1").hello(ConnId(0)).content.parse().unwrap();
    hello.id = NodeId::from(format!("made-up-{number}").as_str());
    hello.incarnation = Incarnation::new(&hello.id, 1, 0);
    hello.disk_id = format!("disk-{number}");
    hello.address = format!("made-up-{number}:1").into();
    hello
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn names_that_strangers_make_up_are_forgotten_or_have_a_limit() {
    let mut cluster = TestCluster::of(&["n1"]);
    let n1 = NodeId::from("n1");
    for number in 0..MANY {
        let silent = cluster.connect("n1");
        let client = cluster.client("n1", &format!("user-{number}"));
        cluster.join(&client, "lobby", JoinRoom::default());
        cluster.hang_up(&client);
        // The same session connects and disconnects again.
        let client = cluster.client("n1", &format!("user-{number}"));
        cluster.hang_up(&client);
        let server = cluster.connect("n1");
        let hello = hello(&cluster, number);
        cluster.say(&server, Envelope::typed("HELLO", "x").with_content(&hello));
        cluster.hang_up(&server);
        let news = DiscoveryContent::Server {
            cluster: "test".into(),
            cluster_id: cluster.node("n1").cluster_id(),
            design: "ring".into(),
            incarnation: Incarnation::new(&NodeId::from(format!("heard-{number}").as_str()), 1, 0),
            address: format!("heard-{number}:1").into(),
        };
        let news = Envelope::typed("DISCOVERY", "x").with_content(&news);
        let from = ([127, 0, 0, 1], 1).into();
        cluster.step(&n1, |node, step| node.handle_udp_message(&news, from, step));
        if number % 2 == 0 {
            cluster.hang_up(&silent);
        }
    }
    let node = cluster.node("n1");
    assert!(node.servers.len() <= SERVERS_MAX, "{}", node.servers.len());
    // The longest time that a server remembers a lost client.
    cluster.advance(31_000);
    let node = cluster.node("n1");
    let ring = node.ring_engine().unwrap();
    let left = [
        ("conns", node.conns.len()),
        ("agenda", node.agenda.count_checked()),
        ("clients", node.clients.len()),
        ("wanted_rooms", ring.wanted_rooms.len()),
        ("room_requests", ring.room_requests.len()),
        ("sync_requests", ring.sync_requests.len()),
        ("sync_sources", ring.sync_sources.len()),
        ("holding", ring.holding.len()),
        ("replays", ring.replays.len()),
        ("rooms with members", node.presence.rooms_in((Unbounded, Unbounded)).count()),
        ("sessions", node.presence.of_node(&n1).len()),
    ];
    for (what, count) in left {
        assert_eq!(count, 0, "{what} that nobody needs");
    }
    // A real server can still join.
    let server = cluster.connect("n1");
    let real = hello(&cluster, MANY);
    cluster.say(&server, Envelope::typed("HELLO", "x").with_content(&real));
    assert!(cluster.node("n1").servers[&real.id].conn.is_some());
    let alice = cluster.client("n1", "alice");
    assert!(got(&mut cluster, &alice).contains(&"ACK".to_string()));
}

#[test]
fn strangers_of_a_gateway_pay_together_for_what_they_ask() {
    let mut cluster = TestCluster::of(&["n1"]);
    cluster.step(&"n1".into(), |node, step| {
        let [here, there] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
        let asked = (0..1_000_000).take_while(|_| node.may_stranger_ask(here, false, step));
        assert!((1_000..100_000).contains(&asked.count()));
        assert!(node.may_stranger_ask(here, true, step), "another client's first question");
        assert!(node.may_stranger_ask(there, false, step));
    });
}
