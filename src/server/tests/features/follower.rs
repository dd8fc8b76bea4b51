//! Every request of a client works through a server that does not lead.

use super::*;
use crate::protocol::content::{HistoryPage, HistoryRequest, Role};
use crate::server::planted::{Planted, plant};
use crate::server::test_cluster::add_account;
use crate::testing::message_types;

const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// The room and the content of a request of this type that succeeds, and the type of its answer.
fn example(kind: &'static str) -> (&'static str, serde_json::Value, &'static str) {
    use serde_json::json;
    match kind {
        "JOIN_ROOM" => ("den", json!({}), "ACK"),
        "LEAVE_ROOM" | "CLIENT_LEAVE" | "HEARTBEAT" => ("lobby", json!({}), "ACK"),
        "CHAT" => ("lobby", json!("hello"), "ACK"),
        "DELETE" => ("lobby", json!({"target": "first"}), "ACK"),
        "TOPIC" | "AWAY" => ("lobby", json!({"text": "tea"}), "ACK"),
        "MODE" => ("lobby", json!({"change": {"moderator": "bob"}}), "ACK"),
        "KICK" => ("lobby", json!({"user": "bob"}), "ACK"),
        "READ" => ("lobby", json!({"until": 1}), "ACK"),
        "RENAME" => ("", json!({"name": "alicia"}), "ACK"),
        "ACCOUNT" => ("", json!({"kind": "role", "name": "carol", "role": "admin"}), "ACCOUNT"),
        "HISTORY" | "STATS" | "USERS" | "STATUS" | "DISCOVERY" => ("lobby", json!({}), kind),
        _ => panic!("add an example of {kind}"),
    }
}

/// A cluster of `design`, its leader, and a client at a follower that may send `kind`. It made the room `lobby`, and wrote there.
fn client_of_follower(design: &str, kind: &'static str) -> (TestCluster, String, End) {
    let mut cluster = TestCluster::default();
    for id in IDS {
        let mut config = config(id, &IDS, 1);
        config.design = design.into();
        cluster.start(config);
    }
    cluster.await_leader();
    let leader = cluster.node("n1").leader_id().unwrap().to_string();
    let follower = IDS.into_iter().find(|id| *id != leader).unwrap();
    let mut join = joining("alice");
    if kind == "ACCOUNT" {
        cluster.manage(&leader, &add_account("alice", "sesame", Role::Admin));
        cluster.account(&leader, "carol", "sesame");
        join.password = Some("sesame".into());
    }
    let alice = cluster.connect(follower);
    let hello = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello");
    cluster.say(&alice, hello.with_content(&join));
    cluster.advance(300);
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.advance(300);
    cluster.member(&leader, "bob", "lobby");
    cluster.chat(&alice, "lobby", "first");
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &alice).last().unwrap(), "ACK first");
    (cluster, leader, alice)
}

#[test]
fn every_type_of_request_is_answered_and_its_entry_reaches_the_leader() {
    let requests = message_types::all().into_iter().filter(|kind| message_types::is_request(kind));
    // `search` and `colleagues` try the others.
    let requests = requests.filter(|kind| message_types::is_of_0_2(kind) && *kind != "SEARCH");
    for (design, kind) in requests.flat_map(|kind| [("sequencer", kind), ("raft", kind)]) {
        let (mut cluster, leader, alice) = client_of_follower(design, kind);
        let before = entries(&cluster, &leader).len();
        let (room_id, content, answer) = example(kind);
        let request = serde_json::json!({
            "type": kind, "message_id": "x", "room_id": room_id, "content": content,
        });
        cluster.say(&alice, Envelope::deserialize(&request.to_string()).unwrap());
        cluster.advance(300);
        let told = cluster.take(&alice);
        let last = told.iter().rfind(|msg| msg.message_id == "x");
        assert_eq!(last.map(Envelope::type_name), Some(answer), "{design} {kind}: {told:?}");
        let appended: Vec<_> =
            entries(&cluster, &leader)[before..].iter().map(|entry| entry.type_name()).collect();
        let is_entry = message_types::is_forwarded(kind);
        assert_eq!(appended, Vec::from_iter(is_entry.then_some(kind)), "{design} {kind}");
    }
}

/// Carol's message is committed while the link from the leader to Alice's server is slow. Then Alice reads the room. Returns the number of
/// messages that she gets, and whether she had to wait for the link.
fn read_behind_a_slow_link(fault: Option<Planted>) -> (usize, bool) {
    let (mut cluster, leader, alice) = client_of_follower("raft", "HISTORY");
    let (follower, carol) = (alice.0.to_string(), cluster.client(&leader, "carol"));
    cluster.join(&carol, "lobby", JoinRoom::default());
    cluster.advance(300);
    plant(fault);
    println!(
        "With the fault {fault:?}. The room has 1 message. Messages from {leader} to {follower} are delayed."
    );
    cluster.stall(&leader, &follower, true);
    cluster.chat(&carol, "lobby", "second");
    cluster.advance(20);
    assert_eq!(got(&mut cluster, &carol).last().unwrap(), "ACK second");
    println!("  carol writes another one at {leader}, and gets the ACK.");
    let request = Envelope::typed("HISTORY", "alice").with_id("read").in_room("lobby");
    cluster.say(&alice, request.with_content(&HistoryRequest::default()));
    println!("  alice asks {follower} for the history.");
    let answer = |cluster: &mut TestCluster| {
        cluster.advance(20);
        cluster.take(&alice).into_iter().find(|msg| msg.type_name() == "HISTORY")
    };
    let at_once = answer(&mut cluster);
    cluster.stall(&leader, &follower, false);
    let has_waited = at_once.is_none();
    let page: HistoryPage =
        at_once.or_else(|| answer(&mut cluster)).unwrap().content.parse().unwrap();
    let when = if has_waited { "after the delay" } else { "at once" };
    println!("  alice gets {} of the 2 messages, {when}.", page.messages.len());
    plant(None);
    (page.messages.len(), has_waited)
}

/// Exercise 7 of the course.
#[test]
fn a_read_at_a_follower_waits_for_the_leader() {
    assert_eq!(read_behind_a_slow_link(Some(Planted::ReadFromFollower)), (1, false));
    assert_eq!(read_behind_a_slow_link(None), (2, true));
}

#[test]
fn a_change_that_the_log_refuses_has_its_text_at_the_follower() {
    let (mut cluster, leader, alice) = client_of_follower("raft", "ACCOUNT");
    let before = entries(&cluster, &leader).len();
    let change = serde_json::json!({"kind": "role", "name": "nobody", "role": "admin"});
    cluster.say(&alice, Envelope::typed("ACCOUNT", "").with_id("x").with_content(&change));
    cluster.advance(300);
    let refusal = cluster.take(&alice).into_iter().find(|msg| msg.type_name() == "ERROR").unwrap();
    let content: serde_json::Value = refusal.content.parse().unwrap();
    let sentence = "there is no account with this name";
    assert_eq!(content["reason"], sentence);
    assert_eq!(content["text"], serde_json::json!({"key": sentence, "values": {}}));
    assert!(entries(&cluster, &leader).len() > before, "the request went through the leader");
}

#[test]
fn a_server_without_a_majority_says_so_in_its_text() {
    let (mut cluster, leader, _) = client_of_follower("raft", "CHAT");
    let follower = IDS.into_iter().find(|id| *id != leader).unwrap();
    for id in IDS.into_iter().filter(|id| *id != follower) {
        cluster.crash(id);
    }
    cluster.advance(4000);
    let carol = cluster.connect(follower);
    let hello = Envelope::typed("CLIENT_JOIN", "carol").with_id("hello");
    cluster.say(&carol, hello.with_content(&joining("carol")));
    cluster.join(&carol, "den", JoinRoom::default());
    cluster.advance(30_000);
    let refusal = cluster.take(&carol).into_iter().find(|msg| msg.type_name() == "ERROR").unwrap();
    let content: serde_json::Value = refusal.content.parse().unwrap();
    assert!(content["reason"].as_str().unwrap().contains("no majority"), "{content}");
    assert!(content["text"]["key"].as_str().unwrap().starts_with("too few servers"), "{content}");
}
