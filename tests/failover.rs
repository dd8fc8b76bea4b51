//! In each design, two people chat through the death of the leader. The servers are real processes.
//!
//! This is apart from `processes`, so that `make test` need not compile those tests.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod support;

use roundtable::client::{ChatClient, ClientEvent, ClientSettings};
use support::cluster::Cluster;
use support::{DEADLINE, ROOM};

fn next_text(client: &ChatClient) -> String {
    loop {
        if let ClientEvent::Delivered(message) = client.events().recv_timeout(DEADLINE).unwrap() {
            return message.text.source().into();
        }
    }
}

/// Each of the `clients` writes in turn, and all must get exactly that message next.
fn talk(clients: &[ChatClient], topic: &str) {
    for (index, writer) in clients.iter().enumerate() {
        let text = format!("{topic} {index}");
        writer.send_message(&text, ROOM).unwrap();
        clients.iter().for_each(|reader| assert_eq!(next_text(reader), text));
    }
}

fn fail_over(design: &str) {
    let mut cluster = Cluster::start(3, &["--design", design]);
    let leader = cluster.leader_index();
    let clients = [("ann", leader), ("bob", leader + 1)].map(|(name, first)| {
        let client = ChatClient::new(ClientSettings::new(name)).unwrap();
        let addresses = [0, 1, 2].map(|next| cluster.address((first + next) % 3).to_string());
        client.start_any(&addresses).unwrap();
        client.join_room(ROOM);
        client
    });
    cluster.wait_members(ROOM, &["ann", "bob"]);
    talk(&clients, "before");
    cluster.servers[leader].kill();
    talk(&clients, "during");
    cluster.wait_ready();
    assert_ne!(cluster.leader_index(), leader);
    talk(&clients, "after");
}

#[test]
fn ring_survives_its_leader() {
    fail_over("ring");
}

#[test]
fn sequencer_survives_its_leader() {
    fail_over("sequencer");
}

#[test]
fn raft_survives_its_leader() {
    fail_over("raft");
}
