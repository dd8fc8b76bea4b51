//! Rooms with an age of their own, and the messages of removed accounts.

use super::accounts::{welcomed, with_password};
use super::*;
use crate::protocol::content::{AccountContent, TopicChange};
use crate::server::settings::ERASE_WITHIN;

const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// Three servers that keep the messages of `attic` for an hour. n3 leads.
fn three() -> TestCluster {
    let mut cluster = TestCluster::default();
    for (seed, id) in (1..).zip(IDS) {
        let mut config = config(id, &IDS, 1);
        (config.design, config.seed) = ("sequencer".into(), seed);
        config.retain_rooms = vec!["attic=1h".parse().unwrap()];
        cluster.start(config);
    }
    cluster.await_leader();
    cluster
}

/// The ids of the messages that `id` keeps in `room_id`.
fn kept(cluster: &TestCluster, id: &str, room_id: &str) -> Vec<String> {
    let messages = cluster.node(id).log_engine().unwrap().storage.messages(room_id);
    messages.iter().map(|msg| msg.message_id.clone()).collect()
}

fn remove_alice(cluster: &mut TestCluster) -> Vec<String> {
    cluster.manage("n1", &AccountContent::Erase { name: "alice".parse().unwrap() })
}

#[test]
fn a_room_with_an_age_drops_its_messages_although_nobody_writes() {
    let mut cluster = three();
    for room_id in ["attic", "lobby"] {
        let client = cluster.member("n1", room_id, room_id);
        cluster.chat(&client, room_id, "old");
        cluster.hang_up(&client);
    }
    cluster.advance(3000);
    assert_eq!(kept(&cluster, "n2", "attic"), ["old"]);
    cluster.set_wall_ahead(ERASE_WITHIN.as_millis() as u64 / 4);
    cluster.advance(3000);
    for id in IDS {
        assert_eq!((kept(&cluster, id, "attic").len(), kept(&cluster, id, "lobby").len()), (0, 1));
    }
}

#[test]
fn the_messages_of_a_removed_account_are_deleted_although_the_leader_dies() {
    let mut cluster = three();
    let bob = cluster.member("n1", "bob", "lobby");
    let guest = cluster.member("n1", "alice", "lobby");
    cluster.chat(&guest, "lobby", "of-a-guest");
    cluster.hang_up(&guest);
    cluster.account("n1", "alice", "sesame");
    let alice = hello(&mut cluster, "alice", &with_password("s", "sesame"));
    welcomed(&mut cluster, &alice);
    for room_id in ["lobby", "zoo"] {
        cluster.join(&alice, room_id, JoinRoom::default());
        cluster.advance(100);
        (0..200).for_each(|number| cluster.chat(&alice, room_id, &format!("{room_id}-{number}")));
    }
    cluster.chat(&alice, "alice+bob", "private");
    cluster.chat(&bob, "lobby", "of-bob");
    let topic = Envelope::typed("TOPIC", "").with_id("t").in_room("zoo");
    cluster.say(&alice, topic.with_content(&TopicChange { text: "tea".into() }));
    cluster.advance(100);
    assert_eq!(
        (kept(&cluster, "n2", "lobby").len(), kept(&cluster, "n2", "alice+bob").len()),
        (202, 1)
    );
    cluster.take(&bob);

    assert_eq!(remove_alice(&mut cluster), ["ACCOUNT"]);
    while kept(&cluster, "n3", "lobby").len() == 202 {
        cluster.advance(10);
    }
    assert_eq!(kept(&cluster, "n3", "zoo").len(), 201, "the leader has only begun");
    let next_owner = hello(&mut cluster, "alice", &joining("next"));
    cluster.crash("n3");
    cluster.advance(4000);
    for id in ["n1", "n2"] {
        assert_eq!(kept(&cluster, id, "lobby"), ["of-a-guest", "of-bob"]);
        assert_eq!([kept(&cluster, id, "zoo"), kept(&cluster, id, "alice+bob")], [[""; 0]; 2]);
        let storage = &cluster.node(id).log_engine().unwrap().storage;
        assert!(storage.next_erasure().is_none() && storage.rules("zoo").unwrap().topic.is_none());
    }
    let storage = &cluster.node("n1").log_engine().unwrap().storage;
    assert_eq!(
        storage.rights().readable_conversations(&Secret::named("next").session_id(), 0).1.count(),
        0
    );
    assert!(got(&mut cluster, &next_owner).iter().filter(|code| *code != "HEARTBEAT").eq(["ACK"]));
    let told = cluster.take(&bob);
    assert_eq!(told.iter().filter(|msg| msg.type_name() == "DELETE").count(), 201);
}
