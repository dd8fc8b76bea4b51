//! The same with three servers of the design `sequencer`.

use super::accounts::{token, welcomed, with_password};
use super::*;
use crate::protocol::Refusal;
use crate::protocol::content::{AccountContent, StorageStatus};

const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// Three servers with a leader.
pub(super) fn three() -> TestCluster {
    let mut cluster = TestCluster::default();
    for id in IDS {
        let mut config = config(id, &IDS, 1);
        config.design = "sequencer".into();
        cluster.start(config);
    }
    cluster.await_leader();
    cluster
}

fn storages(cluster: &mut TestCluster) -> Vec<StorageStatus> {
    let ids: Vec<_> = cluster.nodes.keys().cloned().collect();
    let status =
        |id| cluster.step(id, |node, step| node.status_for_operator("", step)).storage.unwrap();
    ids.iter().map(status).collect()
}

#[test]
fn what_is_said_and_deleted_through_any_server_is_the_same_on_all() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    cluster.chat(&alice, "lobby", "a");
    cluster.chat(&bob, "lobby", "b");
    cluster.advance(300);
    delete(&mut cluster, &alice, "d", "a");
    delete(&mut cluster, &bob, "e", "a");
    cluster.advance(300);
    let told: Vec<String> =
        got(&mut cluster, &bob).into_iter().filter(|told| !told.starts_with("JOIN_ROOM")).collect();
    assert_eq!(told, ["CHAT a", "CHAT b", "ACK b", "DELETE", "ERROR NOT_FOUND"]);
    let storages = storages(&mut cluster);
    assert!(storages[0].applied > 0);
    assert!(storages.iter().all(|storage| *storage == storages[0]), "{storages:?}");
}

#[test]
fn a_secret_is_taken_by_every_server_and_a_registration_survives_its_leader() {
    let mut cluster = three();
    cluster.account("n1", "alice", "sesame");
    let leader = cluster.node("n1").leader_id().unwrap();
    let others: Vec<&str> = IDS.into_iter().filter(|id| *id != leader.as_str()).collect();
    let join = ClientJoin { password: Some("sesame".into()), ..joining("s") };
    let greet = |cluster: &mut TestCluster, id: &str, join: &ClientJoin| {
        let client = cluster.connect(id);
        let msg = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello").with_content(join);
        cluster.say(&client, msg);
        cluster.advance(300);
        let told = cluster.take(&client);
        assert_eq!(codes(&told)[0], "ACK", "{told:?}");
        (client, told[0].content.parse::<Welcome>().unwrap())
    };
    let (_, welcome) = greet(&mut cluster, others[0], &join);
    let back = ClientJoin { since: welcome.log_time, ..joining("s") };
    let (alice, _) = greet(&mut cluster, others[1], &back);
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.advance(300);
    cluster.take(&alice);
    // The leader fails with the messages forwarded to it.
    cluster.stall(leader.as_str(), others[0], true);
    cluster.stall(leader.as_str(), others[1], true);
    cluster.chat(&alice, "lobby", "a");
    cluster.crash(leader.as_str());
    cluster.advance(4000);
    assert_eq!(got(&mut cluster, &alice), ["CHAT a", "ACK a"]);
}

/// Three servers: the leader, which the others no longer hear, and the others.
fn unheard_leader() -> (TestCluster, String, [&'static str; 2]) {
    let mut cluster = three();
    let (leader, others) = stop_hearing_the_leader(&mut cluster);
    (cluster, leader, others)
}

fn stop_hearing_the_leader(cluster: &mut TestCluster) -> (String, [&'static str; 2]) {
    let leader = cluster.node("n1").leader_id().unwrap().to_string();
    let others: Vec<&str> = IDS.into_iter().filter(|id| *id != leader).collect();
    others.iter().for_each(|other| cluster.stall(&leader, other, true));
    (leader, [others[0], others[1]])
}

#[test]
fn a_registration_is_first_in_every_re_forwarding_until_it_is_committed() {
    let (mut cluster, leader, [one, _]) = unheard_leader();
    let alice = cluster.client(one, "alice");
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.chat(&alice, "lobby", "a");
    cluster.chat(&alice, "lobby", "b");
    cluster.crash(&leader);
    cluster.advance(4000);
    let told = got(&mut cluster, &alice);
    assert!(told.ends_with(&["CHAT a", "ACK a", "CHAT b", "ACK b"].map(String::from)), "{told:?}");
    let entries = ["CLIENT_JOIN", "JOIN_ROOM lobby", "CHAT a", "CHAT b"];
    assert_eq!(tell(&cluster, one), entries);
    cluster.chat(&alice, "lobby", "c");
    cluster.advance(100);
    assert_eq!(tell(&cluster, one)[4..], ["CHAT c"]);
}

#[test]
fn a_client_that_leaves_while_its_password_is_checked_leaves_nothing_behind() {
    let mut cluster = three();
    cluster.account("n1", "alice", "sesame");
    let leader = cluster.node("n1").leader_id().unwrap().to_string();
    let one = IDS.into_iter().find(|id| *id != leader).unwrap();
    let before = tell(&cluster, one).len();
    cluster.is_hashing_slow = true;
    let alice = cluster.connect(one);
    let join = ClientJoin { password: Some("sesame".into()), ..joining("s") };
    let msg = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello").with_content(&join);
    cluster.say(&alice, msg);
    cluster.advance(300);
    stop_hearing_the_leader(&mut cluster);
    cluster.is_hashing_slow = false;
    cluster.run();
    assert_eq!(tell(&cluster, &leader).len(), before + 1);
    cluster.hang_up(&alice);
    cluster.crash(&leader);
    cluster.advance(4000);
    assert_eq!(tell(&cluster, one).len(), before, "not forwarded to the next leader");
}

#[test]
fn a_request_that_waits_is_answered_after_an_earlier_one_was_refused() {
    let (mut cluster, leader, [one, _]) = unheard_leader();
    cluster.stall(&leader, one, false);
    let alice = cluster.member(one, "alice", "lobby");
    cluster.advance(300);
    cluster.take(&alice);
    cluster.stall(&leader, one, true);
    let msg = Envelope::typed("HISTORY", "").with_id("h").in_room("lobby");
    cluster.say(&alice, msg.with_content(&HistoryRequest::default()));
    cluster.advance(100);
    let error = Refusal::not_found("nothing");
    cluster.step(&one.into(), |node, step| node.refuse(alice.1, "d", &error, step));
    cluster.stall(&leader, one, false);
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &alice), ["ERROR NOT_FOUND", "HISTORY"]);
}

#[test]
fn a_change_of_members_that_arrives_after_a_later_one_does_nothing() {
    use crate::protocol::content::MemberContent;
    let mut cluster = three();
    let known = storages(&mut cluster)[0].applied;
    let mut ask = |change: MemberContent, position| {
        let msg = Envelope::typed("MEMBER", "").with_id("m").with_content(&change);
        let operator = cluster.connect("n1");
        cluster.say(&operator, Envelope { position, ..msg });
        cluster.advance(2000);
        got(&mut cluster, &operator).concat()
    };
    let remove = MemberContent::Remove { id: "n2".into() };
    assert_eq!(ask(remove.clone(), Some(Position::Sequence(known))), "MEMBER");
    assert_eq!(ask(MemberContent::Add { id: "n2".into(), address: None }, None), "MEMBER");
    assert_eq!(ask(remove, Some(Position::Sequence(known))), "ERROR CHANGE_REFUSED");
}

#[test]
fn a_revoked_token_works_at_no_server_two_seconds_later() {
    let (mut cluster, name) = (three(), || "alice".parse().unwrap());
    cluster.account("n1", "alice", "sesame");
    let (stolen, token) = token(1, None);
    assert_eq!(cluster.manage("n1", &AccountContent::Token { name: name(), token }), ["ACCOUNT"]);
    let thieves = IDS.map(|id| {
        let (thief, join) = (cluster.connect(id), with_password(id, &stolen.reveal()));
        let hello = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello");
        cluster.say(&thief, hello.with_content(&join));
        cluster.advance(100);
        welcomed(&mut cluster, &thief);
        thief
    });
    let revoke = AccountContent::Revoke { name: name(), token: None };
    assert_eq!(cluster.manage("n2", &revoke), ["ACCOUNT"]);
    cluster.advance(2000);
    assert!(thieves.iter().all(|thief| cluster.is_closed(thief)));
}
