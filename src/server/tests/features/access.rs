//! Private, read-only and archived rooms.

use super::accounts::{welcomed, with_password};
use super::*;
use crate::protocol::content::{
    AccessChange, AccountContent, ClusterStatus, DiscoveryContent, Kick, Mode, ModeChange,
    Position, Role, Rule, TopicChange, UsersRequest,
};
use crate::server::test_cluster::add_account;

use serde_json::{Value, json};

/// A server with accounts, and a client of each: an admin, a moderator and two members.
fn with_clients() -> (TestCluster, [End; 4]) {
    let mut cluster = open();
    let accounts = [
        ("root", Role::Admin),
        ("mona", Role::Moderator),
        ("bob", Role::Member),
        ("eve", Role::Member),
    ];
    let clients = accounts.map(|(name, role)| {
        assert_eq!(cluster.manage("n1", &add_account(name, "sesame", role)), ["ACCOUNT"]);
        log_in(&mut cluster, name)
    });
    (cluster, clients)
}

fn log_in(cluster: &mut TestCluster, name: &str) -> End {
    let client = hello(cluster, name, &with_password(name, "sesame"));
    welcomed(cluster, &client);
    client
}

fn enter(cluster: &mut TestCluster, client: &End) -> Vec<String> {
    cluster.join(client, "team", JoinRoom::default());
    cluster.advance(100);
    got_with_lines(cluster, client)
}

/// What `client` has got. A message that says who reads the room is `CHAT readers`, whatever its index.
fn got_with_lines(cluster: &mut TestCluster, client: &End) -> Vec<String> {
    let shorten =
        |told: String| if told.starts_with("CHAT readers-") { "CHAT readers".into() } else { told };
    got(cluster, client).into_iter().map(shorten).collect()
}

/// `client` changes the access list of the room. Returns the answer.
fn change(cluster: &mut TestCluster, client: &End, change: AccessChange) -> Vec<String> {
    let content = AccountContent::Access { room: "team".parse().unwrap(), change };
    let msg = Envelope::typed("ACCOUNT", "").with_id("m").with_content(&content);
    cluster.say(client, msg);
    cluster.advance(100);
    got_with_lines(cluster, client)
}

/// Everything that the server tells `client` about rooms, as text.
fn told_of_rooms(cluster: &mut TestCluster, client: &End, is_member: bool) -> String {
    let ask = |type_name| Envelope::typed(type_name, "").with_id("q");
    let search = DiscoveryContent::Client { cluster: "test".into(), padding: String::new() };
    let mut questions =
        vec![ask("STATUS"), ask("STATUS").in_room("team"), ask("DISCOVERY").with_content(&search)];
    if is_member {
        questions.push(ask("STATS"));
        let names = Some(vec!["mona".into()]);
        let users = UsersRequest { names, ..UsersRequest::default() };
        questions.push(ask("USERS").with_content(&users));
    }
    let mut told = String::new();
    for question in questions {
        cluster.say(client, question);
        told.extend(
            cluster.take(client).iter().map(|msg| serde_json::to_string(&msg.content).unwrap()),
        );
    }
    told
}

#[test]
fn a_join_that_was_allowed_once_does_not_open_a_room_that_was_closed_since() {
    let (mut cluster, [_, mona, _, eve]) = with_clients();
    assert_eq!(enter(&mut cluster, &mona), ["ACK"]);
    cluster.chat(&mona, "team", "a");
    cluster.take(&mona);
    // The server waits for an entry that does not come.
    let after = Some(Position::Sequence(1 << 40));
    cluster.join(&eve, "team", JoinRoom { after, ..JoinRoom::default() });
    cluster.advance(6000);
    assert_eq!(got(&mut cluster, &eve).last().unwrap(), "ERROR BEHIND");
    cluster.take(&mona);
    assert_eq!(change(&mut cluster, &mona, AccessChange::Private), ["CHAT readers", "ACCOUNT"]);
    assert_eq!(enter(&mut cluster, &eve), ["ERROR NOT_ALLOWED"]);
}

#[test]
fn a_client_that_others_do_not_see_has_no_more_rights_than_others() {
    let (mut cluster, [_, mona, _, _]) = with_clients();
    assert_eq!(enter(&mut cluster, &mona), ["ACK"]);
    cluster.chat(&mona, "team", "a");
    // Its login cannot be written to the log.
    cluster.log_of("n1").set_fault(Some("No space left on device"));
    let unseen = hello(&mut cluster, "eve", &with_password("unseen", "sesame"));
    cluster.take(&unseen);
    assert_eq!(enter(&mut cluster, &unseen), ["ACK", "CHAT a"]);
    cluster.log_of("n1").set_fault(None);
    cluster.take(&mona);
    assert_eq!(change(&mut cluster, &mona, AccessChange::Private), ["CHAT readers", "ACCOUNT"]);
    assert_eq!(got(&mut cluster, &unseen).last().unwrap(), "ERROR NOT_READY");
    assert!(cluster.is_closed(&unseen));
    let again = hello(&mut cluster, "eve", &with_password("unseen", "sesame"));
    cluster.take(&again);
    cluster.chat(&mona, "team", "b");
    assert_eq!(got(&mut cluster, &again), [""; 0], "it is in no room any more");

    cluster.log_of("n1").set_fault(Some("No space left on device"));
    let unseen = hello(&mut cluster, "eve", &with_password("other", "sesame"));
    cluster.join(&unseen, "new", JoinRoom::default());
    cluster.advance(6000);
    assert_eq!(got(&mut cluster, &unseen).last().unwrap(), "ERROR NOT_READY", "it makes no room");
}

#[test]
fn a_private_room_is_hidden_from_everybody_who_is_not_invited() {
    let (mut cluster, [root, mona, bob, eve]) = with_clients();
    for client in [&mona, &eve] {
        assert_eq!(enter(&mut cluster, client), ["ACK"]);
    }
    cluster.chat(&mona, "team", "a");
    cluster.take(&mona);
    cluster.take(&eve);
    assert!(told_of_rooms(&mut cluster, &eve, true).contains("team"));
    assert_eq!(change(&mut cluster, &eve, AccessChange::Private), ["ERROR NOT_ALLOWED"]);
    assert_eq!(change(&mut cluster, &mona, AccessChange::Private), ["CHAT readers", "ACCOUNT"]);
    // She has to connect again, and learns nothing more about the room.
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_READY"]);
    assert!(cluster.is_closed(&eve) && !cluster.is_closed(&mona));
    let eve = hello(&mut cluster, "eve", &joining("eve"));
    welcomed(&mut cluster, &eve);
    cluster.chat(&mona, "team", "b");
    assert_eq!(enter(&mut cluster, &eve), ["ERROR NOT_ALLOWED"]);
    cluster.chat(&eve, "team", "c");
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_A_MEMBER"]);
    let told = told_of_rooms(&mut cluster, &eve, true);
    assert!(!told.contains("team"), "{told}");
    let stranger = cluster.connect("n1");
    let told = told_of_rooms(&mut cluster, &stranger, false);
    assert!(!told.contains("team"), "{told}");
    assert!(told_of_rooms(&mut cluster, &root, true).contains("team"), "an admin sees all");

    assert_eq!(enter(&mut cluster, &bob), ["ERROR NOT_ALLOWED"]);
    let invite = AccessChange::Invite("bob".parse().unwrap());
    assert_eq!(change(&mut cluster, &mona, invite)[2..], ["ACCOUNT"]);
    assert_eq!(enter(&mut cluster, &bob), ["ACK", "CHAT a", "CHAT readers", "CHAT b"]);
    let exclude = AccessChange::Exclude("bob".parse().unwrap());
    assert!(change(&mut cluster, &mona, exclude).contains(&"ACCOUNT".to_string()));
    assert!(cluster.is_closed(&bob));
    assert_eq!(change(&mut cluster, &root, AccessChange::Public), ["ACCOUNT"]);
    assert_eq!(
        enter(&mut cluster, &eve),
        ["ACK", "CHAT a", "CHAT readers", "CHAT b", "CHAT readers"]
    );
}

#[test]
fn who_is_kicked_out_of_a_private_room_needs_another_invitation() {
    let (mut cluster, [_, mona, bob, _]) = with_clients();
    enter(&mut cluster, &mona);
    change(&mut cluster, &mona, AccessChange::Private);
    for _ in 0..2 {
        change(&mut cluster, &mona, AccessChange::Invite("bob".parse().unwrap()));
        assert_eq!(enter(&mut cluster, &bob), ["ACK"]);
        let kick = Kick { user: "bob".parse().unwrap(), reason: String::new() };
        let msg = Envelope::typed("KICK", "").with_id("k").in_room("team");
        cluster.say(&mona, msg.with_content(&kick));
        cluster.advance(100);
        assert_eq!(got(&mut cluster, &bob), ["KICK"]);
        assert_eq!(enter(&mut cluster, &bob), ["ERROR NOT_ALLOWED"]);
    }
}

#[test]
fn in_a_read_only_room_moderators_and_invited_accounts_write_and_in_an_archived_one_nobody() {
    let (mut cluster, [root, mona, bob, eve]) = with_clients();
    let clients = [&root, &mona, &bob, &eve];
    for client in clients {
        enter(&mut cluster, client);
    }
    let writers = |cluster: &mut TestCluster, id: &str| {
        clients.iter().for_each(|client| drop(cluster.take(client)));
        clients.map(|client| {
            let id = format!("{id}{}", client.1);
            cluster.chat(client, "team", &id);
            cluster.advance(50);
            got(cluster, client).contains(&format!("ACK {id}"))
        })
    };
    assert_eq!(writers(&mut cluster, "a"), [true; 4]);
    change(&mut cluster, &mona, AccessChange::ReadOnly);
    change(&mut cluster, &mona, AccessChange::Invite("bob".parse().unwrap()));
    assert_eq!(writers(&mut cluster, "b"), [true, true, true, false]);
    change(&mut cluster, &mona, AccessChange::Archived);
    assert_eq!(writers(&mut cluster, "c"), [false; 4]);
    let status: ClusterStatus =
        cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step));
    assert_eq!(status.rooms[0].messages, 7);
    change(&mut cluster, &mona, AccessChange::Open);
    assert_eq!(writers(&mut cluster, "d"), [true; 4]);
}

#[test]
fn who_may_only_read_a_room_does_not_change_it() {
    let (mut cluster, [_, mona, _, eve]) = with_clients();
    let said = |cluster: &mut TestCluster, client: &End, type_name, content: Value| {
        let msg = Envelope::typed(type_name, "").with_id("x").in_room("team");
        cluster.say(client, msg.with_content(&content));
        cluster.advance(100);
        got(cluster, client).pop().unwrap()
    };
    let topic = json!(TopicChange { text: "noise".into() });
    let rule = |rule| json!(Mode { change: ModeChange::Rule(rule) });
    change(&mut cluster, &mona, AccessChange::ReadOnly);
    assert_eq!(enter(&mut cluster, &eve), ["ACK"], "the first user in the room");
    let refused = "ERROR NOT_ALLOWED";
    assert_eq!(said(&mut cluster, &eve, "TOPIC", topic.clone()), refused);
    assert_eq!(said(&mut cluster, &eve, "MODE", rule(Rule::InviteOnly)), refused);
    change(&mut cluster, &mona, AccessChange::Open);
    assert_eq!(said(&mut cluster, &eve, "MODE", rule(Rule::InviteOnly)), refused);
    enter(&mut cluster, &mona);
    let ban = rule(Rule::Ban("eve".into()));
    assert_eq!(said(&mut cluster, &mona, "MODE", ban), "ACK x");
    assert_eq!(said(&mut cluster, &eve, "TOPIC", topic.clone()), refused);
    assert_eq!(said(&mut cluster, &mona, "TOPIC", topic), "ACK x");
}

#[test]
fn a_secret_room_is_hidden_from_everybody_who_is_not_in_it() {
    let (mut cluster, [_, mona, _, eve]) = with_clients();
    enter(&mut cluster, &mona);
    assert!(told_of_rooms(&mut cluster, &eve, true).contains("team"));
    let change = ModeChange::Rule(Rule::Secret);
    let msg = Envelope::typed("MODE", "").with_id("x").in_room("team");
    cluster.say(&mona, msg.with_content(&Mode { change }));
    cluster.advance(100);
    let told = told_of_rooms(&mut cluster, &eve, true);
    assert!(!told.contains("team"), "{told}");
    let stranger = cluster.connect("n1");
    let told = told_of_rooms(&mut cluster, &stranger, false);
    assert!(!told.contains("team"), "{told}");
    cluster.take(&mona);
    assert!(told_of_rooms(&mut cluster, &mona, true).contains("team"));
}

#[test]
fn a_member_cannot_shut_a_moderator_out_of_a_private_room() {
    let (mut cluster, [_, mona, _, eve]) = with_clients();
    enter(&mut cluster, &eve);
    enter(&mut cluster, &mona);
    cluster.chat(&eve, "team", "a");
    change(&mut cluster, &mona, AccessChange::Private);
    change(&mut cluster, &mona, AccessChange::Invite("eve".parse().unwrap()));
    let eve = log_in(&mut cluster, "eve");
    enter(&mut cluster, &eve);
    let kick = Kick { user: "mona".parse().unwrap(), reason: String::new() };
    cluster.say(&eve, Envelope::typed("KICK", "").with_id("k").in_room("team").with_content(&kick));
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_ALLOWED"]);
}
