//! What users of clients without positions have missed.

use super::three::three;
use super::*;
use crate::protocol::content::Profile;

/// Joins as `name` with a client that keeps no positions. Returns since when its user has missed messages.
fn join(cluster: &mut TestCluster, id: &str, name: &str, is_bot: bool) -> (End, Option<u64>) {
    let client = cluster.connect(id);
    let profile = Profile { has_no_positions: true, is_bot, ..Profile::default() };
    let join = ClientJoin { profile: Some(profile), ..ClientJoin::default() };
    let msg = Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&join);
    cluster.say(&client, msg);
    cluster.advance(300);
    let welcome: Welcome = cluster.take(&client)[0].content.parse().unwrap();
    (client, welcome.missed_since)
}

/// Lets `client` send a message to the lobby. Returns its time.
fn say(cluster: &mut TestCluster, client: &End, id: &str) -> Option<u64> {
    cluster.chat(client, "lobby", id);
    cluster.advance(300);
    let told = cluster.take(client);
    told.iter().find(|msg| msg.message_id == id).and_then(|msg| msg.timestamp)
}

#[test]
fn a_client_without_positions_learns_since_when_its_user_missed_messages() {
    let mut cluster = three();
    let bob = cluster.member("n2", "bob", "lobby");
    let (alice, missed) = join(&mut cluster, "n1", "alice", false);
    assert_eq!(missed, None, "she was never here");
    let seen = say(&mut cluster, &bob, "a");
    cluster.say(&alice, Envelope::typed("CLIENT_LEAVE", ""));
    cluster.advance(300);
    let unseen = say(&mut cluster, &bob, "b");
    let (_, missed) = join(&mut cluster, "n1", "alice", false);
    assert!(seen <= missed && missed < unseen, "{seen:?} {missed:?} {unseen:?}");
    let seen = say(&mut cluster, &bob, "c");
    cluster.advance(500);
    cluster.crash("n1");
    cluster.advance(6000);
    let unseen = say(&mut cluster, &bob, "d");
    let (_, missed) = join(&mut cluster, "n2", "alice", false);
    assert!(seen <= missed && missed < unseen, "{seen:?} {missed:?} {unseen:?}");
}

#[test]
fn who_did_not_answer_has_missed_what_came_since_and_a_program_misses_nothing() {
    let mut cluster = open();
    let bob = cluster.member("n1", "bob", "lobby");
    let (silent, _) = join(&mut cluster, "n1", "alice", false);
    let (bot, _) = join(&mut cluster, "n1", "bot", true);
    cluster.advance(5000);
    let unseen = say(&mut cluster, &bob, "a");
    for _ in 0..5 {
        cluster.advance(8000);
        cluster.say(&bob, Envelope::typed("HEARTBEAT", ""));
    }
    assert!(cluster.is_closed(&silent) && cluster.is_closed(&bot));
    let (_, missed) = join(&mut cluster, "n1", "alice", false);
    assert!(missed.is_some() && missed < unseen, "{missed:?} {unseen:?}");
    assert_eq!(join(&mut cluster, "n1", "bot", true).1, None);
}
