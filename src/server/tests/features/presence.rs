//! Who is online is a part of the replicated state.

use std::collections::BTreeMap;
use std::time::Duration;

use super::three::three;
use super::*;
use crate::domain::{RoomId, UserId};
use crate::protocol::content::{ClientHeartbeat, Kick};
use crate::server::core::presence::GRACE;

/// The sessions that the server `id` knows: the user, the rooms, and whether it is away.
fn online(cluster: &TestCluster, id: &str) -> BTreeMap<UserId, (Vec<RoomId>, bool)> {
    let all = cluster.node(id).presence.all();
    all.map(|(_, info)| (info.user.clone(), (info.rooms.clone(), info.away_since.is_some())))
        .collect()
}

/// Asks for everything that is committed.
fn ask(cluster: &mut TestCluster, client: &End) {
    let ask = Envelope::typed("HEARTBEAT", "").with_id("latest");
    cluster.say(client, ask.with_content(&ClientHeartbeat { latest: true, screen: None }));
}

#[test]
fn who_asks_after_a_join_was_answered_sees_it_on_any_server() {
    let mut cluster = three();
    let alice = cluster.member("n1", "alice", "den");
    let bob = cluster.member("n2", "bob", "lobby");
    assert_eq!(cluster.node("n1").leader_id().unwrap().as_str(), "n3");
    cluster.stall("n3", "n2", true);
    cluster.join(&alice, "lobby", JoinRoom::default());
    assert_eq!(got(&mut cluster, &alice), ["ACK"]);
    ask(&mut cluster, &bob);
    assert_eq!(got(&mut cluster, &bob), [""; 0], "its server does not know of her yet");
    cluster.stall("n3", "n2", false);
    assert_eq!(got(&mut cluster, &bob), ["JOIN_ROOM alice", "ACK latest"]);
    for type_name in ["LEAVE_ROOM", "CLIENT_LEAVE"] {
        cluster.join(&alice, "lobby", JoinRoom::default());
        cluster.take(&bob);
        cluster.say(&alice, Envelope::typed(type_name, "").with_id("l").in_room("lobby"));
        if type_name == "LEAVE_ROOM" {
            ask(&mut cluster, &alice);
        }
        ask(&mut cluster, &bob);
        assert_eq!(got(&mut cluster, &bob), ["LEAVE_ROOM alice", "ACK latest"]);
    }
}

#[test]
fn a_lost_server_leaves_its_users_in_their_rooms_for_ten_minutes() {
    let mut cluster = three();
    for id in ["n2", "n3"] {
        let grace = cluster.step(&id.into(), |node, _| {
            // Less would take long enough in a test.
            node.presence.server_grace.replace(Duration::from_secs(15))
        });
        assert_eq!(grace, Some(Duration::from_secs(600)));
    }
    let alice = cluster.member("n1", "alice", "lobby");
    let bob = cluster.member("n2", "bob", "lobby");
    cluster.member("n1", "eve", "lobby");
    cluster.chat(&alice, "lobby", "a");
    cluster.take(&bob);
    cluster.crash("n1");
    let told = |cluster: &mut TestCluster| {
        let mut told = got(cluster, &bob);
        told.retain(|what| what != "HEARTBEAT");
        told
    };
    cluster.advance(9000);
    assert_eq!(told(&mut cluster), [""; 0]);
    for id in ["n2", "n3"] {
        assert_eq!(online(&cluster, id)["alice"], (vec!["lobby".into()], true), "{id}");
    }
    let back = cluster.client("n3", "alice");
    cluster.join(&back, "lobby", JoinRoom::default());
    cluster.advance(9000);
    assert_eq!(told(&mut cluster), ["LEAVE_ROOM eve"], "alice has returned");
}

#[test]
fn a_server_that_loads_a_snapshot_knows_who_is_online() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::default();
    for id in ids {
        let mut config = config(id, &ids, 1);
        (config.design, config.compact_after) = ("sequencer".into(), 20);
        cluster.start(config);
    }
    cluster.await_leader();
    let alice = cluster.member("n1", "alice", "lobby");
    let bob = cluster.member("n2", "bob", "den");
    cluster.asleep.insert("n1".into());
    for number in 0..60 {
        cluster.chat(&bob, "den", &format!("m{number}"));
        cluster.advance(50);
    }
    cluster.member("n3", "carol", "lobby");
    cluster.hang_up(&bob);
    cluster.advance(5000);
    cluster.wake("n1");
    cluster.advance(3000);
    assert!(cluster.node("n1").log_engine().unwrap().snapshots.installed > 0);
    assert!(got(&mut cluster, &alice).contains(&"JOIN_ROOM carol".to_string()));
    for id in ids {
        assert_eq!(online(&cluster, id), both_in_the_lobby(false), "{id}");
    }
}

/// Alice and carol, and whether they are away.
fn both_in_the_lobby(away: bool) -> BTreeMap<UserId, (Vec<RoomId>, bool)> {
    BTreeMap::from(["alice", "carol"].map(|name| (name.into(), (vec!["lobby".into()], away))))
}

#[test]
fn after_a_restart_of_all_servers_everybody_is_still_in_the_rooms() {
    let mut cluster = three();
    cluster.member("n1", "alice", "lobby");
    cluster.member("n3", "carol", "lobby");
    let ids = ["n1", "n2", "n3"];
    ids.iter().for_each(|id| cluster.restart(id));
    cluster.advance(4000);
    for id in ids {
        assert_eq!(online(&cluster, id), both_in_the_lobby(true), "{id}");
    }
    let back = cluster.client("n2", "carol");
    cluster.join(&back, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    assert_eq!(got(&mut cluster, &back), ["ACK", "ACK"]);
    for id in ids {
        assert!(!online(&cluster, id)["carol"].1, "{id}");
    }
}

#[test]
fn a_client_reads_at_a_server_with_a_full_disk() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.chat(&alice, "lobby", "a");
    cluster.log_of("n1").set_fault(Some("No space left on device"));
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom::default());
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &bob), ["ACK", "ACK", "CHAT a"]);
    assert_eq!(online(&cluster, "n1").len(), 1);
    cluster.say(&bob, Envelope::typed("CLIENT_LEAVE", "").with_id("bye"));
    assert_eq!(got(&mut cluster, &bob), ["ACK bye"]);
}

#[test]
fn a_client_that_moves_to_a_server_with_a_full_disk_keeps_its_session() {
    let mut cluster = three();
    let before = cluster.member("n1", "alice", "lobby");
    cluster.hang_up(&before);
    cluster.log_of("n2").set_fault(Some("No space left on device"));
    let alice = cluster.client("n2", "alice");
    cluster.log_of("n2").set_fault(None);
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.advance(300);
    cluster.chat(&alice, "lobby", "a");
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &alice), ["ACK", "ACK", "CHAT a", "ACK a"]);
}

#[test]
fn a_login_that_is_applied_twice_in_one_step_keeps_its_session() {
    let mut cluster = three();
    // The server n1 lags, so it does not learn that the login is committed.
    cluster.stall("n3", "n1", true);
    let alice = cluster.client("n1", "alice");
    // A new link makes n1 forward the login again.
    cluster.restart("n2");
    cluster.advance(300);
    assert_eq!(tell(&cluster, "n3"), ["CLIENT_JOIN", "CLIENT_JOIN"]);
    // The next leader sends both entries to n1 in one message.
    cluster.crash("n3");
    cluster.advance(3000);
    assert_eq!(got(&mut cluster, &alice), ["ACK"]);
    assert_eq!(online(&cluster, "n2")["alice"], (vec![], false), "she is not away");
    cluster.advance(GRACE.as_millis() as u64 + 1000);
    assert!(!cluster.is_closed(&alice));
}

#[test]
fn a_join_that_is_applied_again_after_a_removal_does_not_count() {
    let mut cluster = three();
    let mona = cluster.member("n2", "mona", "lobby");
    let eve = cluster.client("n1", "eve");
    cluster.take(&eve);
    // Eve's server hears neither that her join is committed, nor that she was removed.
    cluster.stall("n3", "n1", true);
    cluster.join(&eve, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.take(&mona);
    let kick = Kick { user: "eve".parse().unwrap(), reason: String::new() };
    let kick = Envelope::typed("KICK", "").with_id("k").in_room("lobby").with_content(&kick);
    cluster.say(&mona, kick);
    assert_eq!(got(&mut cluster, &mona), ["KICK", "ACK k"]);
    // The next leader gets the join from her server once more.
    cluster.crash("n3");
    cluster.advance(6000);
    cluster.stall("n3", "n1", false);
    cluster.advance(1000);
    let rooms = ["n1", "n2"].map(|id| online(&cluster, id)["eve"].0.clone());
    assert_eq!(rooms[0], rooms[1]);
    let is_told = cluster.node("n1").managed_rooms["lobby"].client_ids.len() == 1;
    assert_eq!(is_told, !rooms[0].is_empty(), "her client knows whether she is in the room");
}

#[test]
fn a_server_with_a_full_disk_welcomes_no_client_that_has_seen_more() {
    let mut cluster = three();
    cluster.stall("n3", "n1", true);
    cluster.log_of("n1").set_fault(Some("No space left on device"));
    cluster.member("n2", "alice", "lobby");
    let seen = cluster.node("n2").log_engine().unwrap().storage.applied();
    let join = ClientJoin { after: Some(Position::Sequence(seen)), ..joining("bob") };
    let bob = hello(&mut cluster, "bob", &join);
    assert!(got(&mut cluster, &bob).is_empty());
    cluster.log_of("n1").set_fault(None);
    cluster.stall("n3", "n1", false);
    cluster.advance(400);
    assert_eq!(got(&mut cluster, &bob), ["ACK"]);
}
