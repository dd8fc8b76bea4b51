//! Changes that a stranger delays or has repeated, and rights that a server does not know to be over. The leader is n3.

use super::accounts::{welcomed, with_password};
use super::three::three;
use super::*;
use crate::domain::Token;
use crate::protocol::Refusal;
use crate::protocol::content::{AccountContent, MemberContent, NewToken, Role, TopicChange};

fn set_topic(cluster: &mut TestCluster, client: &End, text: &str) {
    let msg = Envelope::typed("TOPIC", "").with_id("t").in_room("lobby");
    cluster.say(client, msg.with_content(&TopicChange { text: text.into() }));
}

fn topic(cluster: &TestCluster) -> String {
    let rules = cluster.node("n3").log_engine().unwrap().storage.rules("lobby").unwrap();
    rules.topic.as_ref().map_or_default(|topic| topic.text.clone())
}

/// Holds back what `send` makes n1 forward, while the leader's clock moves on by `ms`.
fn delayed(cluster: &mut TestCluster, ms: u64, send: impl FnOnce(&mut TestCluster)) {
    cluster.stall("n1", "n3", true);
    send(cluster);
    cluster.set_wall_ahead(ms);
    cluster.stall("n1", "n3", false);
    cluster.advance(1000);
}

#[test]
fn a_change_that_reaches_the_leader_late_is_dropped() {
    for (ms, is_made) in [(4000, true), (6000, false)] {
        let mut cluster = three();
        cluster.account("n3", "bob", "sesame");
        let alice = cluster.member("n1", "alice", "lobby");
        delayed(&mut cluster, ms, |cluster| {
            set_topic(cluster, &alice, "old");
            cluster.manage(
                "n1",
                &AccountContent::Role { name: "bob".parse().unwrap(), role: Role::Admin },
            );
            let remove = MemberContent::Remove { id: "n2".into() };
            let operator = cluster.connect("n1");
            cluster.say(&operator, Envelope::typed("MEMBER", "").with_content(&remove));
        });
        let engine = cluster.node("n3").log_engine().unwrap();
        let is_admin = engine.storage.account("bob").unwrap().role == Role::Admin;
        let is_removed = engine.log.members().0.len() == 2;
        assert_eq!([topic(&cluster) == "old", is_admin, is_removed], [is_made; 3], "{ms}");
    }
}

#[test]
fn a_change_that_is_forwarded_again_does_not_undo_a_later_one() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n3", "bob", "lobby"));
    cluster.stall("n3", "n1", true);
    set_topic(&mut cluster, &alice, "old");
    set_topic(&mut cluster, &bob, "new");
    // As after a new connection.
    let busy = Refusal::not_ready(String::new());
    let link = ("n1".into(), cluster.nodes[&"n1".into()].peers[&"n3".into()]);
    cluster.step(&link.0, |node, step| {
        node.process_message(link.1, &busy.to_message("n3", "").to_envelope(), step)
    });
    cluster.run();
    cluster.stall("n3", "n1", false);
    cluster.advance(300);
    assert_eq!(topic(&cluster), "new");
    assert!(got(&mut cluster, &alice).contains(&"ACK t".into()));
    set_topic(&mut cluster, &alice, "the same id, after its answer");
    assert_eq!(topic(&cluster), "the same id, after its answer");
}

#[test]
fn a_change_does_not_follow_those_that_its_session_made_at_the_next_server() {
    let mut cluster = three();
    let alice = cluster.member("n1", "alice", "lobby");
    delayed(&mut cluster, 0, |cluster| {
        set_topic(cluster, &alice, "old");
        let alice = cluster.member("n3", "alice", "lobby");
        let msg = Envelope::typed("TOPIC", "").with_id("u").in_room("lobby");
        cluster.say(&alice, msg.with_content(&TopicChange { text: "new".into() }));
        assert_eq!(topic(cluster), "new");
    });
    assert_eq!(topic(&cluster), "new");
}

#[test]
fn a_new_leader_does_not_append_a_change_that_it_has_inherited() {
    let mut cluster = three();
    let alice = cluster.member("n1", "alice", "lobby");
    for id in ["n1", "n2"] {
        cluster.stall(id, "n3", id == "n2");
        cluster.set_syncing(id, id == "n2");
    }
    set_topic(&mut cluster, &alice, "old");
    cluster.crash("n3");
    cluster.set_syncing("n1", true);
    cluster.advance(3000);
    assert!(got(&mut cluster, &alice).contains(&"ACK t".into()));
    assert_eq!(tell(&cluster, "n2").iter().filter(|entry| *entry == "TOPIC t").count(), 1);
}

#[test]
fn a_server_that_lags_lists_no_accounts() {
    let mut cluster = three();
    cluster.stall("n3", "n1", true);
    assert_eq!(cluster.manage("n1", &AccountContent::List { after: None }), [""; 0]);
}

#[test]
fn a_token_expires_although_the_disk_is_full() {
    let mut cluster = open();
    cluster.account("n1", "bot", "sesame");
    let secret = Token::new([1; 16]);
    let token = NewToken { id: secret.id(), lasts_ms: Some(2000) };
    cluster.manage("n1", &AccountContent::Token { name: "bot".parse().unwrap(), token });
    let bot = hello(&mut cluster, "bot", &with_password("s", &secret.reveal()));
    welcomed(&mut cluster, &bot);
    cluster.log_of("n1").set_fault(Some("no space"));
    cluster.set_syncing("n1", false);
    cluster.advance(3000);
    let told = ["s", "t"].map(|session| {
        let bot = hello(&mut cluster, "bot", &with_password(session, &secret.reveal()));
        cluster.advance(100);
        got(&mut cluster, &bot).concat()
    });
    assert_eq!(told, ["ERROR SESSION_EXPIRED", "ERROR WRONG_PASSWORD"]);
}
