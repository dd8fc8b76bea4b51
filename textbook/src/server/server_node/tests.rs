//! Tests of the node without its threads: they call what the threads would call.

use std::ops::ControlFlow;
use std::time::Instant;

use super::messages::ROOMS_MAX;
use super::*;
use crate::domain::{Discovery, Message, MessageType, NodeType};
use crate::network::connected_pair;

/// A node that runs no thread but the sender, and so broadcasts nothing.
pub(in crate::server) fn node(id: &str) -> ServerNode {
    let config = ServerConfig { discovery_port: 0, ..ServerConfig::new(id) };
    ServerNode::new(&config, 0, ElectionQueue::new().0).unwrap()
}

/// The first message of the server `id` on a connection.
pub(in crate::server) fn hello_of(id: &str) -> Message {
    node(id).construct_discovery()
}

fn node_with_peers(id: &str, peers: &[&str]) -> ServerNode {
    let mut node = node(id);
    peers.iter().for_each(|peer| node.update_neighbour_id(&hello_of(peer)).unwrap());
    node
}

/// Connects a client and lets it join the lobby. Returns the client's end of the connection.
fn join(node: &mut ServerNode, id: &str) -> TCPConnection {
    let (near, far) = connected_pair();
    node.connection_manager.add(id, NodeType::Client, &Arc::new(near)).unwrap();
    from_client(node, id, Message::in_room(MessageType::JoinRoom, id, "lobby")).unwrap();
    assert_eq!(far.receive().unwrap().message_type, MessageType::JoinRoom);
    far
}

fn from_client(node: &mut ServerNode, id: &str, msg: Message) -> Result<()> {
    node.process_message(msg, id, NodeType::Client, Instant::now())
}

fn first_chat(sender: &str) -> Message {
    let mut msg = Message::in_room(MessageType::Chat, sender, "lobby");
    msg.vector_clock.increment(sender);
    msg
}

fn resent(client: &str, chat: Message) -> Message {
    Message::with_body(MessageType::Sync, client, &chat)
}

#[test]
fn the_ring_wraps_around_and_closes_over_a_gap() {
    let mut node = node_with_peers("n1", &["n3", "n2"]);
    let neighbors = |node: &ServerNode| {
        format!("{} {}", node.left_neighbor.server_id, node.right_neighbor.server_id)
    };
    assert_eq!(neighbors(&node), "n3 n2");
    node.remove_server("n2");
    assert_eq!(neighbors(&node), "n3 n3");
    node.remove_server("n3");
    assert_eq!(neighbors(&node), "n1 n1");
}

#[test]
fn the_lower_id_connects_once_and_again_when_that_connection_has_ended() {
    let mut node = node_with_peers("n2", &["n4"]);
    let ids = ["n1", "n2", "n3", "n4"];
    assert_eq!(ids.map(|id| node.should_connect_to(id)), [false, false, true, false]);
    let conn = Arc::new(connected_pair().0);
    node.dialed.insert("n3".into(), Arc::downgrade(&conn));
    assert!(!node.should_connect_to("n3"));
    drop(conn);
    assert!(node.should_connect_to("n3"));
}

#[test]
fn only_the_leader_spreads_the_rooms_and_moves_those_of_a_dead_server() {
    let mut node = node_with_peers("n3", &["n1", "n2"]);
    let hosts = |node: &mut ServerNode, state| {
        node.state = state;
        node.update_hosts();
        let hosts = node.managed_rooms.values().map(|room| room.host.as_deref().unwrap_or("-"));
        hosts.collect::<Vec<_>>().join(" ")
    };
    for room_id in ["a", "b", "c"] {
        node.create_room(room_id).unwrap();
    }
    assert_eq!(hosts(&mut node, ServerState::Follower), "- - -");
    assert_eq!(hosts(&mut node, ServerState::Leader), "n3 n2 n1");
    node.remove_server("n2");
    assert_eq!(hosts(&mut node, ServerState::Leader), "n3 n3 n1");
    assert_eq!(node.number_of_rooms, 2);
}

#[test]
fn a_followers_entry_counts_only_if_its_host_is_alive() {
    let mut node = node_with_peers("n3", &["n1"]);
    for (room_id, host) in [("lobby", "n2"), ("rust", "n1")] {
        let update = Message::in_room(MessageType::MetadataUpdate, "n1", room_id);
        let update = Message { content: host.into(), ..update };
        node.process_message(update, "n1", NodeType::Server, Instant::now()).unwrap();
    }
    assert!(node.managed_rooms.keys().eq(["lobby", "rust"]));
    assert!(node.metadata_store.room_locations.keys().eq(["rust"]));
}

#[test]
fn a_client_that_joins_late_gets_the_history() {
    let (mut node, chat) = (node("n1"), first_chat("alice"));
    let alice = join(&mut node, "alice");
    from_client(&mut node, "alice", chat.clone()).unwrap();
    assert_eq!(alice.receive().unwrap(), chat);
    assert_eq!(join(&mut node, "bob").receive().unwrap(), chat);
}

#[test]
fn a_client_that_resumes_is_shown_the_clock_and_fills_the_gap_once() {
    let (mut node, of_bob, of_carol) = (node("n1"), first_chat("bob"), first_chat("carol"));
    let alice = join(&mut node, "alice");
    node.process_message(of_bob.clone(), "n2", NodeType::Server, Instant::now()).unwrap();
    assert_eq!(alice.receive().unwrap(), of_bob);

    let request = Message { message_type: MessageType::JoinRoom, ..first_chat("alice") };
    from_client(&mut node, "alice", request).unwrap();
    let sync = alice.receive().unwrap();
    assert_eq!((sync.message_type, &sync.vector_clock), (MessageType::Sync, &of_bob.vector_clock));
    assert_eq!(alice.receive().unwrap().message_type, MessageType::JoinRoom);
    for chat in [&of_bob, &of_carol, &of_carol] {
        from_client(&mut node, "alice", resent("alice", chat.clone())).unwrap();
    }
    assert_eq!(node.managed_rooms["lobby"].message_history, [of_bob, of_carol]);
}

#[test]
fn a_bad_request_is_refused_and_changes_nothing() {
    let mut node = node("n1");
    let _alice = join(&mut node, "alice");
    let mut early = first_chat("alice");
    early.vector_clock.increment("bob");
    let not_a_chat = Message { message_type: MessageType::LeaveRoom, ..first_chat("bob") };
    for (from, msg, reason) in [
        ("alice", first_chat("bob"), "you are alice"),
        ("bob", first_chat("bob"), "join lobby first"),
        ("alice", early, "the clock must follow {}"),
        ("alice", Message { room_id: "x".into(), ..first_chat("alice") }, "there is no such room"),
        ("alice", Message { content: "\n".into(), ..first_chat("alice") }, "a text has"),
        ("alice", Message::new(MessageType::JoinRoom, "alice"), "a name must be"),
        ("alice", Message::new(MessageType::Heartbeat, "alice"), "malformed"),
        ("alice", Message::new(MessageType::Sync, "alice"), "malformed"),
        ("bob", resent("bob", first_chat("bob")), "a SYNC must hold a CHAT of your room"),
        ("alice", resent("alice", not_a_chat), "a SYNC must hold a CHAT of your room"),
        ("alice", resent("alice", Message { content: "\n".into(), ..first_chat("bob") }), "a text"),
        ("alice", resent("alice", first_chat("two words")), "an id must be"),
    ] {
        let error = from_client(&mut node, from, msg).unwrap_err().to_string();
        assert!(error.starts_with(reason), "{error}");
    }
    assert!(node.managed_rooms.keys().eq(["lobby"]));
    assert!(node.managed_rooms["lobby"].message_history.is_empty());
}

#[test]
fn the_longest_list_of_rooms_reaches_the_client_whose_room_is_refused() {
    let mut node = node("n1");
    node.state = ServerState::Leader;
    for number in 0..ROOMS_MAX {
        node.create_room(&format!("{number:032}")).unwrap();
    }
    let client = UDPHandler::bind(std::net::Ipv4Addr::LOCALHOST, 0).unwrap();
    let request = Message::in_room(MessageType::Discovery, "alice", "one-more");
    assert!(node.handle_client_discovery(&request, client.socket.local_addr().unwrap()).is_err());
    let answer = client.listen(|msg, _| ControlFlow::Break(msg)).unwrap();
    assert!(matches!(answer.body(), Ok(Discovery::Rooms(list)) if list.rooms.len() == ROOMS_MAX));
}
