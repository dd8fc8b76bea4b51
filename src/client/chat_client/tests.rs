//! Complete clients against fake servers on real sockets.

use super::*;
use crate::client::event::{ClientEvent, Delivery};
use crate::client::test_server::{FakeCluster, FakeServer};

/// Longer than anything should take.
const SOON: Duration = Duration::from_secs(20);

fn client(name: &str) -> ChatClient {
    ChatClient::new(ClientSettings::new(name)).unwrap()
}

/// A client of the server at `address` that has joined `lobby`. The events up to there are read.
fn in_lobby(name: &str, address: &str) -> ChatClient {
    let client = client(name);
    client.start_any(&[address.to_string()]).unwrap();
    client.join_room_with_history("lobby", Some(0));
    until(&client, |event| matches!(event, ClientEvent::Joined { .. }));
    client
}

/// Waits for an event for which `wanted` holds, and returns it with those before it.
fn until(client: &ChatClient, wanted: impl Fn(&ClientEvent) -> bool) -> Vec<ClientEvent> {
    let mut events = Vec::new();
    loop {
        let event = client.events().recv_timeout(SOON);
        let event = event.unwrap_or_else(|_| panic!("only {events:?}"));
        let found = wanted(&event);
        events.push(event);
        if found {
            return events;
        }
    }
}

fn texts(events: &[ClientEvent]) -> Vec<&str> {
    let deliveries = events.iter().filter_map(|event| match event {
        ClientEvent::Delivered(Delivery { text, .. }) => Some(text.source()),
        _ => None,
    });
    deliveries.collect()
}

#[test]
fn two_clients_read_what_each_other_says_and_are_acknowledged_after_their_own_delivery() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let (alice, bob) = (in_lobby("alice", &server.address), in_lobby("bob", &server.address));
    let id = alice.send_message("hello", "lobby").unwrap();
    assert_eq!(id, format!("{}-1", alice.client_id()));
    let told = until(&alice, |event| matches!(event, ClientEvent::Acked { .. }));
    assert_eq!(texts(&told), ["hello"]);
    assert_eq!(told.last(), Some(&ClientEvent::Acked { message_id: id }));
    let told = until(&bob, |event| matches!(event, ClientEvent::Delivered(_)));
    let Some(ClientEvent::Delivered(delivery)) = told.last() else { unreachable!() };
    assert_eq!((delivery.sender.as_str(), delivery.own), ("alice", false));
    assert!(alice.wait_acknowledged(SOON));
}

#[test]
fn the_next_run_with_an_outbox_sends_what_has_no_acknowledgement_and_nothing_else() {
    let (cluster, folder) = (FakeCluster::new(), tempfile::tempdir().unwrap());
    let server = FakeServer::start(&cluster);
    let run = || {
        ChatClient::open(ClientSettings::new("Bob"), Some(&folder.path().join("outbox"))).unwrap()
    };
    let offline = run();
    let ids = ["one", "two"].map(|text| offline.send_message(text, "Lobby").unwrap());
    drop(offline);
    let online = run();
    assert_eq!(online.restored_rooms(), ["lobby"]);
    online.start_any(std::slice::from_ref(&server.address)).unwrap();
    online.join_room("lobby");
    assert_eq!(online.send_message("three", "lobby").unwrap(), ids[0].replace("-1", "-3"));
    until(
        &online,
        |event| matches!(event, ClientEvent::Acked { message_id } if message_id.ends_with("-3")),
    );
    assert!(online.wait_acknowledged(None));
    drop(online);
    assert_eq!(cluster.texts("lobby"), ["one", "two", "three"]);
    assert_eq!(run().unacknowledged(), []);
}

#[test]
fn start_takes_a_host_and_a_port_and_says_where_it_is() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let (ip, port) = server.address.rsplit_once(':').unwrap();
    let client = client("alice");
    client.start(ip, port.parse().unwrap()).unwrap();
    let told = until(&client, |event| matches!(event, ClientEvent::Connected { .. }));
    assert_eq!(told, [ClientEvent::Connected { server: server.address.clone() }]);
    assert_eq!(client.server_connection().unwrap().peer().to_string(), server.address);
}

#[test]
fn addresses_are_tried_in_turn_until_one_answers() {
    let cluster = FakeCluster::new();
    let (dead, alive) = (FakeServer::start(&cluster), FakeServer::start(&cluster));
    dead.kill();
    let client = client("alice");
    client.start_any(&[dead.address.clone(), alive.address.clone()]).unwrap();
    until(&client, |event| *event == ClientEvent::Connected { server: alive.address.clone() });
}

#[test]
fn when_nobody_answers_the_error_names_every_address() {
    let server = FakeServer::start(&FakeCluster::new());
    server.kill();
    let error =
        client("alice").start_any(std::slice::from_ref(&server.address)).unwrap_err().to_string();
    assert!(error.contains(&server.address), "{error}");
    assert!(client("alice").start_any(&[]).unwrap_err().to_string().contains("no address"));
}

#[test]
fn a_name_in_use_is_an_error_at_the_start_and_nothing_is_tried_again() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    cluster.refuse_once("CLIENT_JOIN", "NAME_IN_USE", false);
    let error = client("alice").start_any(std::slice::from_ref(&server.address)).unwrap_err();
    assert_eq!(error.to_string(), "NAME_IN_USE for a test");
    assert_eq!(cluster.heard.lock().len(), 1);
}

#[test]
fn a_server_that_is_not_ready_is_asked_again() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    cluster.refuse_once("CLIENT_JOIN", "NOT_READY", true);
    client("alice").start_any(std::slice::from_ref(&server.address)).unwrap();
}

/// Whether the client has a new connection. The loss of the former one is reported first only if it took long.
fn is_back(event: &ClientEvent) -> bool {
    matches!(event, ClientEvent::Moved { .. } | ClientEvent::Reconnected { .. })
}

/// Whether `event` reports a new connection to `address`, in the lobby, with `count` messages sent again.
fn is_back_at(event: Option<&ClientEvent>, address: &str, count: usize) -> bool {
    let Some(
        ClientEvent::Moved { server, rooms, resent, .. }
        | ClientEvent::Reconnected { server, rooms, resent },
    ) = event
    else {
        return false;
    };
    server == address && *rooms == ["lobby"] && *resent == count
}

#[test]
fn when_its_server_dies_a_client_moves_on_and_nothing_is_lost_or_doubled() {
    let cluster = FakeCluster::new();
    let (first, second) = (FakeServer::start(&cluster), FakeServer::start(&cluster));
    // The client knows the second server only from the first one's welcome.
    let alice = in_lobby("alice", &first.address);
    alice.send_message("one", "lobby").unwrap();
    until(&alice, |event| matches!(event, ClientEvent::Acked { .. }));
    *cluster.chats_answered.lock() = Some(1);
    for text in ["two", "three", "four"] {
        alice.send_message(text, "lobby").unwrap();
    }
    until(&alice, |event| matches!(event, ClientEvent::Acked { .. }));
    first.kill();
    cluster.say("bob", "meanwhile", "lobby");
    *cluster.chats_answered.lock() = None;
    let told = until(&alice, is_back);
    assert!(is_back_at(told.last(), &second.address, 2), "{told:?}");
    assert!(alice.wait_acknowledged(SOON));
    assert_eq!(cluster.texts("lobby"), ["one", "two", "meanwhile", "three", "four"]);
    let last = format!("{}-4", alice.client_id());
    let told = until(&alice, |event| *event == ClientEvent::Acked { message_id: last.clone() });
    assert_eq!(texts(&told), ["meanwhile", "three", "four"], "each once, in order");
}

#[test]
fn a_stopping_server_is_left_at_once() {
    let cluster = FakeCluster::new();
    let (first, second) = (FakeServer::start(&cluster), FakeServer::start(&cluster));
    let alice = in_lobby("alice", &first.address);
    cluster.refuse_once("CHAT", "SERVER_STOPPING", true);
    alice.send_message("hello", "lobby").unwrap();
    let told = until(&alice, is_back);
    assert!(is_back_at(told.last(), &second.address, 1), "{told:?}");
    assert!(alice.wait_acknowledged(SOON));
    assert_eq!(cluster.texts("lobby"), ["hello"]);
}

#[test]
fn with_one_server_a_broken_connection_is_replaced_by_another_to_it() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    for round in 0..3 {
        server.drop_connections();
        until(&alice, is_back);
        alice.send_message(&round.to_string(), "lobby").unwrap();
        assert!(alice.wait_acknowledged(SOON));
    }
    assert_eq!(cluster.texts("lobby"), ["0", "1", "2"]);
}

#[test]
fn when_every_server_is_behind_the_gap_is_accepted_and_told() {
    let cluster = FakeCluster::new();
    let (first, _second) = (FakeServer::start(&cluster), FakeServer::start(&cluster));
    let alice = in_lobby("alice", &first.address);
    alice.send_message("one", "lobby").unwrap();
    until(&alice, |event| matches!(event, ClientEvent::Acked { .. }));
    cluster.refuse_once("JOIN_ROOM", "BEHIND", true);
    cluster.refuse_once("JOIN_ROOM", "BEHIND", true);
    first.drop_connections();
    let told = until(&alice, is_back);
    let gap =
        told.iter().any(|event| matches!(event, ClientEvent::Gap { room, .. } if room == "lobby"));
    assert!(gap, "{told:?}");
}

#[test]
fn sending_waits_for_room_and_goes_on_with_the_acknowledgements() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    *cluster.chats_answered.lock() = Some(0);
    for n in 0..OUTSTANDING_MAX {
        alice.send_message(&n.to_string(), "lobby").unwrap();
    }
    let (done, sent) = bounded(1);
    let threads = Threads::new("test");
    let alice = Arc::new(alice);
    let sender = Arc::clone(&alice);
    let body = move || {
        let _ = done.send(sender.send_message("one more", "lobby"));
    };
    threads.spawn("sender", body).unwrap();
    assert!(sent.recv_timeout(Duration::from_millis(100)).is_err(), "there is no room for it");
    *cluster.chats_answered.lock() = None;
    server.drop_connections();
    assert!(sent.recv_timeout(SOON).unwrap().is_ok());
    assert!(alice.wait_acknowledged(SOON));
    assert_eq!(cluster.texts("lobby").len(), OUTSTANDING_MAX + 1);
}

#[test]
fn a_message_over_the_limit_is_refused_here_and_others_go_on() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    let error = alice.send_message(&"x".repeat(framing::FRAME_BYTES_MAX), "lobby").unwrap_err();
    assert!(error.to_string().contains("the limit is 1048576"), "{error}");
    alice.send_message("short", "lobby").unwrap();
    assert!(alice.wait_acknowledged(SOON));
    assert_eq!(cluster.texts("lobby"), ["short"]);
}

#[test]
fn a_heartbeat_is_answered_over_the_wire_and_questions_too() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    alice.receive_message(Envelope::typed("HEARTBEAT", "n1"));
    alice.ask(Question::Members("lobby".into()));
    let told = until(&alice, |event| matches!(event, ClientEvent::Members { .. }));
    let names = vec!["alice".into()];
    assert_eq!(
        told.last(),
        Some(&ClientEvent::Members {
            room: "lobby".into(),
            names,
            notes: std::collections::BTreeMap::new(),
            more: 0
        })
    );
    let kinds: Vec<_> = cluster.heard.lock().iter().map(Envelope::type_name).collect();
    assert!(kinds.contains(&"HEARTBEAT"), "{kinds:?}");
}

#[test]
fn stopping_ends_everyone_who_waits() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = Arc::new(in_lobby("alice", &server.address));
    *cluster.chats_answered.lock() = Some(0);
    alice.send_message("never answered", "lobby").unwrap();
    let threads = Threads::new("test");
    let waiter = Arc::clone(&alice);
    threads.spawn("waiter", move || assert!(!waiter.wait_acknowledged(SOON))).unwrap();
    alice.stop();
    assert!(threads.join(SOON));
    assert!(threads.panics().is_empty());
    assert!(matches!(alice.send_message("late", "lobby"), Err(SendError::Ended { .. })));
    assert_eq!(alice.unacknowledged().len(), 1);
    let heard = cluster.heard.lock().last().map(Envelope::type_name);
    assert_eq!(heard, Some("CLIENT_LEAVE"));
}

#[test]
fn names_that_cannot_be_are_refused_before_anything_is_sent() {
    let error = ChatClient::new(ClientSettings::new("a\u{1b}")).unwrap_err();
    assert!(
        error.to_string().starts_with("the user name has the character '\\u{1b}'; "),
        "{error}"
    );
}

#[test]
fn an_expired_session_begins_again_by_itself() {
    let cluster = FakeCluster::new();
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    cluster.refuse_once("CHAT", "SESSION_EXPIRED", false);
    alice.send_message("hello", "lobby").unwrap();
    assert!(alice.wait_acknowledged(SOON));
    assert_eq!(cluster.texts("lobby"), ["hello"]);
    let heard = cluster.heard.lock();
    let joins = heard.iter().filter(|msg| msg.type_name() == "CLIENT_JOIN");
    let joins =
        joins.map(|msg| msg.content.parse::<crate::protocol::content::ClientJoin>().unwrap());
    let secrets: Vec<Secret> = joins.map(|join| join.secret.unwrap()).collect();
    assert_eq!(secrets[0].session_id(), alice.client_id());
    assert_eq!(secrets[1..], [secrets[0].renewed(1)]);
}

#[test]
fn a_message_is_deleted_and_the_past_is_told_by_its_time() {
    let cluster = FakeCluster::new();
    for text in ["a", "b", "c", "d"] {
        cluster.say("bob", text, "lobby");
    }
    let server = FakeServer::start(&cluster);
    let alice = in_lobby("alice", &server.address);
    let id = alice.send_message("oops", "lobby").unwrap();
    assert!(alice.wait_acknowledged(SOON));
    alice.ask(Question::Delete("lobby".into(), id.clone()));
    let told = until(&alice, |event| matches!(event, ClientEvent::Deleted { .. }));
    let (room, name) = ("lobby".to_string(), "alice".to_string());
    assert_eq!(told.last(), Some(&ClientEvent::Deleted { room, message_id: id, name }));
    alice.ask(Question::Since("lobby".into(), 1_700_000_000_001, None));
    alice.ask(Question::Statistics);
    let told = until(&alice, |event| matches!(event, ClientEvent::Since { more: false, .. }));
    let more = told
        .iter()
        .filter(|event| matches!(event, ClientEvent::Since { count: 2, more: true, .. }));
    assert_eq!(more.count(), 1, "{told:?}");
    let told = until(
        &alice,
        |event| matches!(event, ClientEvent::Delivered(chat) if chat.text.source() == "d"),
    );
    assert!(matches!(told.last(), Some(ClientEvent::Delivered(chat)) if chat.history));
}
