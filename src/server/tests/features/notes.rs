//! Topics, moderators, absence.

use super::accounts::{welcomed, with_password};
use super::three::three;
use super::*;
use crate::protocol::content::{
    Away, Deletion, Joined, Kick, Mode, ModeChange, Rename, Role, RoomStatus, Rule, TopicChange,
};
use crate::server::test_cluster::add_account;

fn change(
    cluster: &mut TestCluster,
    client: &End,
    kind: &'static str,
    content: &impl serde::Serialize,
) -> Vec<String> {
    let msg = Envelope::typed(kind, "").with_id("x").in_room("lobby").with_content(content);
    cluster.say(client, msg);
    cluster.advance(100);
    got(cluster, client)
}

fn topic(text: &str) -> TopicChange {
    TopicChange { text: text.into() }
}

/// The lobby as the server `id` describes it.
fn lobby(cluster: &mut TestCluster, id: &str) -> RoomStatus {
    let status = cluster.step(&id.into(), |node, step| node.status_for_operator("", step));
    status.rooms.into_iter().find(|room| room.room_id == "lobby").unwrap()
}

#[test]
fn a_topic_is_told_to_members_and_to_those_who_join_on_any_server() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    cluster.take(&alice);
    assert_eq!(change(&mut cluster, &alice, "TOPIC", &topic("tea")), ["TOPIC", "ACK x"]);
    assert_eq!(change(&mut cluster, &alice, "TOPIC", &topic("tea")), ["ACK x"]);
    let told = cluster.take(&bob);
    assert_eq!((codes(&told), &*told[0].sender_id), (vec!["TOPIC".into()], "alice"));
    let carol = cluster.client("n3", "carol");
    cluster.join(&carol, "lobby", JoinRoom::default());
    cluster.advance(100);
    let told = cluster.take(&carol);
    assert_eq!(codes(&told), ["ACK", "ACK", "CHAT x"], "the history tells of the change, too");
    assert_eq!(told[2].content.text(), "\u{1}TOPIC tea\u{1}");
    let joined: Joined = told[1].content.parse().unwrap();
    let known = joined.topic.unwrap();
    assert_eq!((&*known.text, &*known.by), ("tea", "alice"));
    assert_eq!(lobby(&mut cluster, "n2").topic, Some(known));
    cluster.take(&alice);
    assert_eq!(change(&mut cluster, &bob, "TOPIC", &topic(""))[1..], ["TOPIC", "ACK x"]);
    assert_eq!(lobby(&mut cluster, "n1").topic, None);
    let long = topic(&"x".repeat(1001));
    assert_eq!(change(&mut cluster, &bob, "TOPIC", &long), ["ERROR INVALID_FIELD"]);
    let forged = Envelope::typed("CHAT", "")
        .with_id("y")
        .in_room("lobby")
        .with_content("\u{1}TOPIC coffee\u{1}");
    cluster.say(&bob, forged);
    assert_eq!(got(&mut cluster, &bob), ["ERROR INVALID_FIELD"]);
}

#[test]
fn a_moderator_removes_a_user_and_shares_the_right_to_do_so() {
    let mut cluster = open();
    assert_eq!(cluster.manage("n1", &add_account("mona", "sesame", Role::Moderator)), ["ACCOUNT"]);
    let mona = hello(&mut cluster, "mona", &with_password("mona", "sesame"));
    welcomed(&mut cluster, &mona);
    cluster.join(&mona, "lobby", JoinRoom::default());
    let (bob, eve) = (cluster.member("n1", "bob", "lobby"), cluster.member("n1", "eve", "lobby"));
    for client in [&mona, &bob] {
        cluster.take(client);
    }
    let kick = Kick { user: "eve".parse().unwrap(), reason: "noise".into() };
    let refused = ["ERROR NOT_ALLOWED"];
    assert_eq!(change(&mut cluster, &bob, "KICK", &kick), refused);
    let mode = |change| Mode { change };
    let promote = mode(ModeChange::Moderator("bob".parse().unwrap()));
    assert_eq!(change(&mut cluster, &eve, "MODE", &promote), refused);
    assert_eq!(change(&mut cluster, &mona, "MODE", &promote), ["MODE", "ACK x"]);
    let unknown = mode(ModeChange::Moderator("nobody".parse().unwrap()));
    let answer = change(&mut cluster, &mona, "MODE", &unknown);
    assert_eq!(answer, ["ERROR UNKNOWN_USER"]);
    assert_eq!(lobby(&mut cluster, "n1").moderators, ["bob", "mona"]);
    assert_eq!(change(&mut cluster, &bob, "KICK", &kick), ["MODE", "KICK", "ACK x"]);
    assert_eq!(change(&mut cluster, &bob, "KICK", &kick), ["ERROR UNKNOWN_USER"]);
    assert_eq!(got(&mut cluster, &eve), ["MODE", "KICK"]);
    cluster.chat(&eve, "lobby", "a");
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_A_MEMBER"]);

    let fixed = mode(ModeChange::FixedTopic);
    assert_eq!(change(&mut cluster, &bob, "MODE", &fixed), ["MODE", "ACK x"]);
    cluster.join(&eve, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.take(&eve);
    assert_eq!(change(&mut cluster, &eve, "TOPIC", &topic("noise")), refused);
    // Another guest with the name has no right.
    cluster.say(&bob, Envelope::typed("CLIENT_LEAVE", ""));
    let other = hello(&mut cluster, "bob", &joining("another"));
    cluster.join(&other, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.take(&other);
    assert_eq!(change(&mut cluster, &other, "KICK", &kick), refused);
    assert_eq!(lobby(&mut cluster, "n1").moderators, ["mona"]);
}

#[test]
fn a_moderator_deletes_what_others_have_said() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    for (client, id) in [(&alice, "a"), (&bob, "b")] {
        cluster.chat(client, "lobby", id);
        cluster.advance(100);
    }
    let said = cluster.take(&alice);
    let of = |id: &str| {
        let said = said.iter().find(|msg| msg.message_id == id && msg.seq.is_some()).unwrap();
        Deletion { target: id.into(), index: said.seq, ..Deletion::default() }
    };
    cluster.take(&bob);
    let refused = change(&mut cluster, &bob, "DELETE", &of("a"));
    assert_eq!(refused, ["ERROR NOT_FOUND"], "bob is no moderator");
    assert_eq!(change(&mut cluster, &alice, "DELETE", &of("b")), ["DELETE", "ACK x"]);
    assert_eq!(got(&mut cluster, &bob), ["DELETE"]);
}

#[test]
fn the_first_user_in_a_room_moderates_it_until_the_room_is_made_anew() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    assert_eq!(lobby(&mut cluster, "n3").moderators, ["alice"]);
    for client in [&alice, &bob] {
        cluster.say(client, Envelope::typed("LEAVE_ROOM", "").in_room("lobby"));
    }
    cluster.advance(100);
    cluster.take(&bob);
    cluster.join(&bob, "lobby", JoinRoom::default());
    cluster.advance(100);
    assert_eq!(lobby(&mut cluster, "n3").moderators, ["bob"]);
}

#[test]
fn a_guest_takes_another_name_and_stays_in_its_rooms() {
    let mut cluster = three();
    cluster.account("n1", "carol", "sesame");
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    cluster.take(&alice);
    let rename = |name: &str| Rename { name: name.parse().unwrap() };
    for taken in ["bob", "carol"] {
        let answer = change(&mut cluster, &alice, "RENAME", &rename(taken));
        assert_eq!(answer, ["ERROR CHANGE_REFUSED"], "{taken}");
    }
    let answer = change(&mut cluster, &alice, "RENAME", &rename("ally"));
    assert_eq!(answer, ["RENAME", "ACK x"]);
    cluster.chat(&alice, "lobby", "a");
    cluster.advance(100);
    let told = cluster.take(&bob);
    assert_eq!(codes(&told), ["RENAME", "CHAT a"]);
    assert_eq!((&*told[0].sender_id, &*told[1].sender_id), ("alice", "ally"));
    assert_eq!(lobby(&mut cluster, "n3").members, ["ally", "bob"]);
    cluster.hang_up(&alice);
    let back = cluster.connect("n3");
    let join = joining("alice");
    let msg = Envelope::typed("CLIENT_JOIN", "ally").with_id("hello").with_content(&join);
    cluster.say(&back, msg);
    assert_eq!(got(&mut cluster, &back), ["ACK"], "the same session");
    let other = cluster.connect("n2");
    let join = joining("another");
    let msg = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello").with_content(&join);
    cluster.say(&other, msg);
    assert_eq!(got(&mut cluster, &other), ["ACK"], "the old name is free");
}

#[test]
fn who_shares_a_room_learns_once_that_a_user_is_away_and_is_back() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    for client in [&alice, &bob] {
        cluster.join(client, "kitchen", JoinRoom::default());
    }
    let eve = cluster.member("n2", "eve", "den");
    cluster.take(&bob);
    cluster.take(&alice);
    let away = |text: &str| Away { text: text.into() };
    let said = change(&mut cluster, &alice, "AWAY", &away("lunch"));
    assert_eq!(said, ["AWAY", "ACK x"]);
    assert_eq!(got(&mut cluster, &bob), ["AWAY"]);
    assert_eq!(got(&mut cluster, &eve), [""; 0]);
    let told = lobby(&mut cluster, "n3").away;
    assert_eq!(told.into_iter().collect::<Vec<_>>(), [("alice".into(), "lunch".into())]);
    assert_eq!(change(&mut cluster, &alice, "AWAY", &away("")), ["AWAY", "ACK x"]);
    assert!(lobby(&mut cluster, "n3").away.is_empty());
}

#[test]
fn an_invitation_ends_when_its_user_is_removed_or_the_name_has_another_owner() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    let (bob, carol) = (cluster.client("n1", "bob"), cluster.client("n1", "carol"));
    cluster.advance(100);
    cluster.take(&alice);
    let set = |cluster: &mut TestCluster, rule| {
        let mode = Mode { change: ModeChange::Rule(rule) };
        change(cluster, &alice, "MODE", &mode).pop().unwrap()
    };
    let name = |name: &str| name.parse().unwrap();
    let rules = [Rule::InviteOnly, Rule::Moderated];
    let rights =
        [Rule::Voice(name("carol")), Rule::Invited(name("bob")), Rule::Invited(name("carol"))];
    for rule in rules.iter().chain(&rights) {
        assert_eq!(set(&mut cluster, rule.clone()), "ACK x");
    }
    assert_eq!(set(&mut cluster, Rule::Invited(name("nobody"))), "ERROR UNKNOWN_USER");
    assert_eq!(lobby(&mut cluster, "n1").rules, [&rules[..], &rights].concat());
    let enter = |cluster: &mut TestCluster, client: &End| {
        cluster.take(client);
        cluster.join(client, "lobby", JoinRoom::default());
        got(cluster, client)
    };
    assert_eq!(enter(&mut cluster, &bob), ["ACK"]);
    let kick = Kick { user: name("bob"), reason: String::new() };
    change(&mut cluster, &alice, "KICK", &kick);
    assert_eq!(enter(&mut cluster, &bob), ["ERROR INVITE_NEEDED"]);

    cluster.say(&carol, Envelope::typed("CLIENT_LEAVE", ""));
    let other = hello(&mut cluster, "carol", &joining("another"));
    for _ in 0..2 {
        assert_eq!(enter(&mut cluster, &other), ["ERROR INVITE_NEEDED"]);
        cluster.advance(100);
    }
    assert_eq!(lobby(&mut cluster, "n1").rules, rules);
}

#[test]
fn one_of_two_guests_gets_the_name_that_both_want() {
    let mut cluster = three();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n2", "bob", "lobby"));
    cluster.take(&alice);
    let leader = cluster.node("n1").leader_id().unwrap();
    assert_eq!(leader.as_str(), "n3");
    let rename = |name: &str| Rename { name: name.parse().unwrap() };
    cluster.stall("n1", "n3", true);
    assert_eq!(change(&mut cluster, &alice, "RENAME", &rename("boss")), [""; 0]);
    let answer = change(&mut cluster, &bob, "RENAME", &rename("boss"));
    assert_eq!(answer, ["RENAME", "ACK x"]);
    cluster.stall("n1", "n3", false);
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &alice), ["RENAME", "ERROR CHANGE_REFUSED"]);
    assert_eq!(lobby(&mut cluster, "n3").members, ["alice", "boss"]);
    // Somebody joins under a name that a guest takes at this moment.
    for other in ["n2", "n3"] {
        cluster.stall("n1", other, true);
    }
    let late = cluster.client("n1", "chief");
    let answer = change(&mut cluster, &bob, "RENAME", &rename("chief"));
    assert_eq!(answer, ["RENAME", "ACK x"]);
    for other in ["n3", "n2"] {
        cluster.stall("n1", other, false);
    }
    cluster.advance(300);
    assert!(!cluster.is_closed(&late), "bob may have gone");
    assert_eq!(got(&mut cluster, &bob), ["HEARTBEAT"]);
    cluster.say(&bob, Envelope::typed("HEARTBEAT", ""));
    cluster.advance(2000);
    assert_eq!(got(&mut cluster, &late).last().unwrap(), "ERROR NAME_IN_USE");
    assert!(cluster.is_closed(&late));
    cluster.chat(&bob, "lobby", "a");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &bob), ["CHAT a", "ACK a"]);
}

#[test]
fn the_next_guest_with_a_name_does_not_enter_the_rooms_of_the_last_one() {
    let mut cluster = three();
    let (mona, carol) =
        (cluster.member("n1", "mona", "lobby"), cluster.member("n2", "carol", "lobby"));
    let closed = Mode { change: ModeChange::Rule(Rule::InviteOnly) };
    cluster.take(&mona);
    assert_eq!(change(&mut cluster, &mona, "MODE", &closed), ["MODE", "ACK x"]);
    let join = |cluster: &mut TestCluster, session: &str| {
        let client = hello(cluster, "carol", &joining(session));
        cluster.join(&client, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
        cluster.advance(300);
        got(cluster, &client)
    };
    cluster.hang_up(&carol);
    assert_eq!(join(&mut cluster, "carol"), ["ACK", "ACK"], "the same session returns");
    // The server of a guest is lost: the guest stays in its rooms for minutes, but its name is free after seconds.
    let dora = cluster.member("n2", "dora", "den");
    cluster.join(&dora, "den", JoinRoom::default());
    cluster.advance(100);
    let closed = Envelope::typed("MODE", "").with_id("m").in_room("den").with_content(&closed);
    cluster.say(&dora, closed);
    cluster.crash("n2");
    cluster.advance(8000);
    let other = hello(&mut cluster, "dora", &joining("another"));
    cluster.join(&other, "den", JoinRoom::default());
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &other), ["ACK", "ERROR INVITE_NEEDED"]);
}

#[test]
fn a_server_that_loads_a_snapshot_follows_removals_and_new_names() {
    let ids = ["n1", "n2", "n3"];
    let mut cluster = TestCluster::default();
    for id in ids {
        let mut config = config(id, &ids, 1);
        (config.design, config.compact_after) = ("sequencer".into(), 20);
        cluster.start(config);
    }
    cluster.await_leader();
    let (mona, eve) = (cluster.member("n3", "mona", "lobby"), cluster.member("n1", "eve", "lobby"));
    let bob = cluster.member("n2", "bob", "lobby");
    let say_many = |cluster: &mut TestCluster, name: &str| {
        for number in 0..60 {
            cluster.chat(&mona, "lobby", &format!("{name}{number}"));
            cluster.advance(50);
        }
        cluster.take(&mona);
    };
    cluster.asleep.insert("n1".into());
    say_many(&mut cluster, "a");
    let kick = Kick { user: "eve".parse().unwrap(), reason: String::new() };
    assert_eq!(change(&mut cluster, &mona, "KICK", &kick), ["KICK", "ACK x"]);
    let rename = Rename { name: "bobby".parse().unwrap() };
    change(&mut cluster, &bob, "RENAME", &rename);
    say_many(&mut cluster, "b");
    cluster.take(&eve);
    cluster.wake("n1");
    cluster.advance(6000);
    assert!(cluster.node("n1").log_engine().unwrap().snapshots.installed > 0);
    let told = got(&mut cluster, &eve);
    assert!(told.contains(&"KICK".into()) && !told.contains(&"CHAT b59".into()), "{told:?}");
    for id in ids {
        assert_eq!(lobby(&mut cluster, id).members, ["bobby", "mona"], "{id}");
    }
    cluster.chat(&eve, "lobby", "x");
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_A_MEMBER"]);
}

#[test]
fn the_rules_of_a_room_that_nobody_uses_keep_nobody_out() {
    let mut cluster = three();
    for rule in [Rule::InviteOnly, Rule::Key("k".into()), Rule::Ban("*".into()), Rule::Limit(1)] {
        let eve = cluster.member("n1", "eve", "lobby");
        let set = Mode { change: ModeChange::Rule(rule.clone()) };
        assert_eq!(change(&mut cluster, &eve, "MODE", &set), ["MODE", "ACK x"]);
        let bob = cluster.client("n2", "bob");
        cluster.advance(300);
        cluster.take(&bob);
        cluster.join(&bob, "lobby", JoinRoom::default());
        cluster.advance(300);
        let told = got(&mut cluster, &bob);
        assert!(told.len() == 1 && told[0].starts_with("ERROR"), "{rule:?} counts: {told:?}");
        cluster.say(&eve, Envelope::typed("CLIENT_LEAVE", ""));
        cluster.advance(300);
        cluster.join(&bob, "lobby", JoinRoom::default());
        cluster.advance(300);
        assert_eq!(got(&mut cluster, &bob), ["ACK"], "{rule:?}");
        assert_eq!(lobby(&mut cluster, "n3").moderators, ["bob"]);
        cluster.say(&bob, Envelope::typed("CLIENT_LEAVE", ""));
        cluster.advance(300);
    }
}
