//! Replicas of rooms (design `ring`): what servers exchange when they connect, and when a copy is complete.

use std::collections::BTreeMap;

use crate::domain::{Incarnation, VectorClock};
use crate::network::transport::Outbox;
use crate::protocol::Message;
use crate::protocol::content::{JoinRoom, RoomClock, SyncContent};
use crate::server::ring::Ring;
use crate::server::ring::presence::PART_BYTES;
use crate::server::step::Step;
use crate::server::test_cluster::{TestCluster, config, got};

/// More rooms than one cluster may have.
const ROOMS: usize = 30_000;

#[test]
#[ignore = "slow without optimisation: make soak"]
fn what_servers_tell_each_other_when_they_meet_comes_in_small_messages() {
    let mut cluster = TestCluster::of(&["n1", "n2"]);
    let (n1, n2) = ("n1".into(), "n2".into());
    let outbox = Outbox::new();
    cluster.step(&n1, |node, step| {
        for number in 0..ROOMS {
            let (session, room) = (format!("session-{number:05}"), format!("room-{number:05}"));
            node.create_room(&room);
            node.presence.join(&session, &format!("user-{number}"), &n1, 1);
            node.presence.enter(&session, &room);
        }
        let step = Step { cm: &outbox, ..*step };
        let (ring, core) = node.parts::<Ring>().unwrap();
        ring.send_clocks(core, &n2, &step);
        node.send_presence(&n2, &step);
    });
    let sent = outbox.take_to_nodes();
    let longest = sent.iter().map(|(_, msg)| msg.serialize().len()).max().unwrap();
    assert!(longest < 2 * PART_BYTES, "{longest} bytes");

    cluster.step(&n2, |node, step| {
        // These sessions no longer exist on n1. One is in the middle of the list, one at the end.
        for gone in ["session-00500-gone", "z"] {
            node.presence.join(gone, gone, &n1, 1);
        }
        for (_, msg) in sent.iter().filter(|(_, msg)| msg.type_name() == "SYNC") {
            let content: SyncContent = msg.content.parse().unwrap();
            if let SyncContent::Presence { after, sessions, more } = content {
                node.handle_presence_snapshot(&n1, &after, sessions, more, step);
            }
        }
        let online = node.presence.of_node(&n1);
        assert_eq!(online.len(), ROOMS);
        assert!(
            online
                .iter()
                .all(|(session, told)| { told.rooms == [session.replace("session", "room")] })
        );
    });
}

#[test]
fn a_room_opens_although_the_server_that_it_was_copied_from_died() {
    let mut cluster = TestCluster::of(&["n1", "n2", "n3"]);
    let alice = cluster.member("n3", "alice", "lobby");
    cluster.chat(&alice, "lobby", "m1");
    cluster.advance(100);
    // n3 has announced messages that n1 has yet to copy, and that no other server has.
    let mut only_there = VectorClock::new();
    only_there.raise(&"n3.1-0000".into(), 1000);
    cluster.step(&"n1".into(), |node, _| {
        let replication =
            node.parts::<Ring>().unwrap().0.causal_multicast_handler.replication("lobby");
        (replication.caught_up, replication.target) = (false, Some(only_there));
    });
    cluster.crash("n3");
    cluster.advance(3000);
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom::default());
    cluster.advance(1500);
    let told = got(&mut cluster, &bob);
    assert_eq!(told[..3], ["ACK", "ACK", "CHAT m1"]);
}

#[test]
fn a_message_in_one_log_that_waits_for_none_that_ever_was_closes_no_room() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::of(&ids);
    let alice = cluster.member("n2", "alice", "lobby");
    cluster.chat(&alice, "lobby", "m1");
    cluster.advance(100);
    let mut records = cluster.crash("n1");
    let mut forged = records.iter().rfind(|msg| msg.room_id == "lobby").unwrap().clone();
    let mut clock = VectorClock::new();
    clock.raise(&"ghost.1-0000".into(), 1 << 50);
    clock.raise(&"n1.7-0000".into(), 1);
    (forged.message_id, forged.origin) = ("f1".into(), Some("n1.7-0000".into()));
    forged.vector_clock = Some(clock);
    records.push(forged);
    cluster.start_with_log(config("n1", &ids, 9), records);
    cluster.advance(3000);
    for id in ids {
        let bob = cluster.client(id, &format!("bob-{id}"));
        cluster.join(&bob, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
        cluster.advance(500);
        assert_eq!(got(&mut cluster, &bob), ["ACK", "ACK"], "{id}");
        cluster.chat(&bob, "lobby", id);
        cluster.advance(100);
        assert_eq!(got(&mut cluster, &bob), [format!("CHAT {id}"), format!("ACK {id}")]);
    }
}

/// `records`, followed by `count` messages like the last one, each of another incarnation of n1.
fn with_incarnations(mut records: Vec<Message>, count: usize) -> Vec<Message> {
    let like = records.iter().rfind(|msg| msg.room_id == "lobby").unwrap().clone();
    for number in 0..count {
        let life: Incarnation = format!("n1.{}-0000", number + 5).parse().unwrap();
        let mut msg = like.clone().with_id(format!("f{number}"));
        let mut clock = VectorClock::new();
        clock.raise(&life, 1);
        (msg.origin, msg.vector_clock) = (Some(life), Some(clock));
        records.push(msg);
    }
    records
}

#[test]
fn a_log_with_many_incarnations_that_no_other_server_knows_stays_alone() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::of(&ids);
    let [alice, _] = ["n2", "n3"].map(|id| cluster.member(id, &format!("user-{id}"), "lobby"));
    cluster.chat(&alice, "lobby", "m1");
    cluster.advance(2000);
    let records = with_incarnations(cluster.crash("n1"), 600);
    cluster.start_with_log(config("n1", &ids, 9), records);
    cluster.advance(3000);
    assert!(cluster.node("n1").fatal().unwrap().contains("this data folder was changed"));
    for id in ["n2", "n3"] {
        let node = cluster.node(id);
        assert_eq!((node.fatal(), node.managed_rooms["lobby"].clock.timestamps.len()), (None, 1));
    }
}

/// `records`, with another text in the last CHAT.
fn with_false_text(mut records: Vec<Message>) -> Vec<Message> {
    records.iter_mut().rfind(|msg| msg.room_id == "lobby").unwrap().content = "forged".into();
    records
}

/// Three servers with one member each, and a message.
fn three_copies() -> TestCluster {
    let mut cluster = TestCluster::of(&["n1", "n2", "n3"]);
    let members = ["n1", "n2", "n3"].map(|id| cluster.member(id, &format!("at-{id}"), "lobby"));
    cluster.chat(&members[1], "lobby", "m1");
    cluster.advance(2000);
    cluster
}

#[test]
fn a_log_with_a_changed_text_stops_its_server_and_no_other() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = three_copies();
    let records = with_false_text(cluster.crash("n1"));
    cluster.start_with_log(config("n1", &ids, 9), records);
    cluster.advance(2000);
    assert!(cluster.node("n1").fatal().unwrap().contains("this data folder was changed"));
    assert_eq!(["n2", "n3"].map(|id| cluster.node(id).fatal()), [None, None]);
}

#[test]
fn when_all_start_two_copies_outvote_a_changed_one() {
    let ids = ["n1", "n2", "n3"];
    for changed in ids {
        let mut cluster = three_copies();
        let logs = ids.map(|id| cluster.crash(id));
        for (id, records) in ids.into_iter().zip(logs) {
            let records = if id == changed { with_false_text(records) } else { records };
            cluster.start_with_log(config(id, &ids, 9), records);
        }
        cluster.advance(4000);
        let stopped = ids.map(|id| cluster.node(id).fatal().is_some());
        assert_eq!(stopped, ids.map(|id| id == changed), "{changed}");
    }
}

#[test]
fn new_servers_fetch_a_history_of_many_incarnations() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::of(&ids[..1]);
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.chat(&alice, "lobby", "m1");
    cluster.advance(100);
    let records = with_incarnations(cluster.crash("n1"), 520);
    cluster.start_with_log(config("n1", &ids, 9), records);
    ids[1..].iter().for_each(|id| cluster.start(config(id, &ids, 1)));
    cluster.advance(1000);
    for id in &ids[1..] {
        let reader = cluster.client(id, &format!("reads-{id}"));
        cluster.join(&reader, "lobby", JoinRoom::default());
    }
    cluster.advance(5000);
    for id in ids {
        let node = cluster.node(id);
        assert_eq!((node.fatal(), node.managed_rooms["lobby"].clock.timestamps.len()), (None, 521));
    }
}

#[test]
fn one_full_disk_stops_nobody_while_two_others_have_room() {
    for full in ["n1", "n2", "n3"] {
        let mut cluster = TestCluster::of(&["n1", "n2", "n3"]);
        let speaks_at = if full == "n3" { "n1" } else { "n3" };
        let alice = cluster.member(speaks_at, "alice", "lobby");
        cluster.log_of(full).set_overfull(true);
        cluster.advance(1000);
        cluster.chat(&alice, "lobby", "m1");
        cluster.advance(100);
        assert_eq!(got(&mut cluster, &alice), ["CHAT m1", "ACK m1"], "{full} is full");
    }
}

/// Otherwise repeated requests fill a slow link, and delay elections.
#[test]
fn a_server_that_asks_again_is_sent_no_more_until_it_has_the_last_batch() {
    let mut cluster = TestCluster::of(&["n1", "n2"]);
    cluster.advance(2000);
    let alice = cluster.member("n1", "alice", "lobby");
    (0..600).for_each(|n| cluster.chat(&alice, "lobby", &format!("m{n}")));
    cluster.advance(1000);
    let cm = Outbox::new();
    let mut ask = |held: &VectorClock, again| {
        let clock = RoomClock {
            held: held.clone(),
            synced: held.clone(),
            want: true,
            again,
            ..RoomClock::default()
        };
        let rooms = BTreeMap::from([("lobby".into(), clock)]);
        cluster.step(&"n1".into(), |node, step| {
            let (ring, core) = node.parts::<Ring>().unwrap();
            ring.handle_clocks(core, &"n2".into(), rooms, false, &Step { cm: &cm, ..*step });
        });
        let sent = cm.take_to_nodes().into_iter().filter_map(|(_, msg)| msg.content.parse().ok());
        let batches = sent.filter_map(|content| match content {
            SyncContent::Messages { messages, .. } => Some(messages),
            _ => None,
        });
        batches.flatten().collect::<Vec<_>>()
    };
    let mut held = VectorClock::new();
    let first = ask(&held, true);
    assert!(!first.is_empty());
    assert_eq!(ask(&held, false), [], "that is on its way");
    first.iter().filter_map(Message::stamp).for_each(|(origin, count)| held.raise(origin, count));
    assert!(!ask(&held, false).is_empty());
}

#[test]
#[ignore = "slow without optimisation: make soak"]
fn with_a_key_a_log_with_many_unknown_incarnations_is_the_true_one() {
    let ids = ["n1", "n2", "n3"];
    let keyed = |id, start| {
        let key = Some(crate::domain::Key::new([1; 32]));
        crate::server::settings::NodeConfig { key, ..config(id, &ids, start) }
    };
    let mut cluster = TestCluster::default();
    ids.into_iter().for_each(|id| cluster.start(keyed(id, 1)));
    cluster.advance(1500);
    let [alice, _] = ["n2", "n3"].map(|id| cluster.member(id, &format!("user-{id}"), "lobby"));
    cluster.chat(&alice, "lobby", "m1");
    cluster.advance(2000);
    let records = with_incarnations(cluster.crash("n1"), 501);
    cluster.start_with_log(keyed("n1", 9), records);
    cluster.advance(3000);
    assert_eq!(ids.map(|id| cluster.node(id).fatal()), [None; 3]);
}
