//! What the textbook does not promise. Each test passes by showing a failure that a real server must prevent.

use std::net::{TcpListener, TcpStream};
use std::time::Instant;

use textbook::client::{ChatClient, ClientConfig};
use textbook::domain::{Message, MessageType};
use textbook::network::{ConnectionManager, TCPConnection};

use crate::cluster::Cluster;
use crate::proxy::Link;

#[test]
fn disks_a_restart_loses_the_history() {
    let mut cluster = Cluster::start(&["n1"]);
    let mut alice = cluster.client("alice", None);
    alice.say("Remember this.");
    alice.sees("alice: Remember this.");
    assert!(alice.finish());

    cluster.kill("n1");
    cluster.start_server("n1");
    let mut bob = cluster.client("bob", None);
    bob.say("What did I miss?");
    assert_eq!(bob.chat_until("miss?"), ["bob: What did I miss?"]);
}

#[test]
fn acknowledgements_a_message_dies_with_its_server_after_its_author_has_left() {
    let mut cluster = Cluster::start(&["n1", "n2"]);
    let mut alice = cluster.client("alice", Some("n2"));
    let mut bob = cluster.client("bob", Some("n1"));

    cluster.links.set("n1", "n2", Link::Delayed);
    alice.say("The exam is today.");
    alice.sees("alice: The exam is today.");
    assert!(alice.finish());
    cluster.kill("n2");
    cluster.links.set("n1", "n2", Link::Cut);

    cluster.agrees_on("n1 leads n1");
    bob.say("Any news?");
    assert_eq!(bob.chat_until("news?"), ["bob: Any news?"]);
}

#[test]
fn resuming_a_client_can_bring_a_message_that_nobody_wrote() {
    let mut cluster = Cluster::start(&["n1"]);
    let mut bob = cluster.client("bob", None);
    let mallory = TCPConnection { socket: TcpStream::connect(cluster.server("n1").addr).unwrap() };
    mallory.send(&Message::new(MessageType::ClientJoin, "mallory")).unwrap();
    mallory.send(&Message::in_room(MessageType::JoinRoom, "mallory", "lobby")).unwrap();

    let mut forged = Message::in_room(MessageType::Chat, "alice#1", "lobby");
    forged.content = "The exam is cancelled.".into();
    forged.vector_clock.increment("alice#1");
    mallory.send(&Message::with_body(MessageType::Sync, "mallory", &forged)).unwrap();
    assert_eq!(bob.chat_until("cancelled."), ["alice: The exam is cancelled."]);
}

#[test]
fn partitions_one_cut_link_leaves_three_live_servers_without_a_leader() {
    let mut cluster = Cluster::start(&["n1", "n2", "n3"]);
    let port = cluster.discovery_port;
    let client = ChatClient::new(ClientConfig::new("alice")).unwrap();

    cluster.links.set("n1", "n3", Link::Cut);
    cluster.server("n1").process.believes("the ring is n1 n2");
    cluster.server("n3").process.believes("the ring is n2 n3");
    // Each attempt takes half a second, so the election is tried twice meanwhile.
    assert!((0..5).all(|_| client.discover_server(port, drop).is_err()));

    cluster.links.set("n1", "n3", Link::Open);
    cluster.agrees_on("n3 leads n1 n2 n3");
    assert!((0..60).any(|_| client.discover_server(port, drop).is_ok()));
}

#[test]
fn slow_readers_one_that_does_not_read_holds_up_all_others() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let connect = || {
        let port = listener.local_addr().unwrap().port();
        let near = ConnectionManager::connect_to("127.0.0.1", port).unwrap();
        (near, TCPConnection { socket: listener.accept().unwrap().0 })
    };
    let ((to_sleeper, _sleeper), (to_bob, bob)) = (connect(), connect());
    let (cm, start) = (ConnectionManager::new().unwrap(), Instant::now());

    // More than the buffers of the operating system take.
    let long = Message { content: "x".repeat(1_000_000), ..Message::new(MessageType::Chat, "n1") };
    (0..16).for_each(|_| cm.send(&to_sleeper, &long));
    cm.send(&to_bob, &Message::new(MessageType::Heartbeat, "n1"));

    bob.receive().unwrap();
    assert!(start.elapsed() >= ConnectionManager::WRITE_TIMEOUT);
    assert!(to_sleeper.send(&long).is_err(), "bob's turn came only when the sleeper was given up");
}
