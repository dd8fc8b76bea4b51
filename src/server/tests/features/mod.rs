//! The features of the designs with a replicated log: accounts, rights, deletion, history and statistics.

mod access;
mod accounts;
mod blocks;
mod clocks;
mod colleagues;
mod erased;
mod follower;
mod forgotten;
mod lasting;
mod late;
mod missed;
mod notes;
mod presence;
mod private;
mod races;
mod raft;
mod search;
mod three;

use crate::domain::Secret;
use crate::protocol::content::{
    ClientJoin, Deletion, HistoryPage, HistoryRequest, JoinRoom, Position, Statistics, Welcome,
};
use crate::protocol::{Entry, Envelope};
use crate::server::chat_state::SESSION_KEPT_MS;
use crate::server::settings::Admission;
use crate::server::test_cluster::{End, TestCluster, codes, config, got};

/// A server that is the whole cluster.
fn server(admission: Admission) -> TestCluster {
    let mut cluster = TestCluster::default();
    let mut config = config("n1", &[], 1);
    (config.design, config.admission) = ("sequencer".into(), admission);
    cluster.start(config);
    cluster.advance(3000);
    cluster
}

fn open() -> TestCluster {
    server(Admission::Everyone)
}

/// What clients have in the log of `id`, committed or not.
fn entries(cluster: &TestCluster, id: &str) -> Vec<Entry> {
    let log = cluster.node(id).log_engine().unwrap().log.log();
    let entries = (log.base() + 1..=log.last()).filter_map(|seq| log.read(seq));
    entries.filter(|entry| entry.session.is_some()).collect()
}

/// Their types and ids. Changes of presence have their room instead.
fn tell(cluster: &TestCluster, id: &str) -> Vec<String> {
    let told = entries(cluster, id);
    let name = |entry: &Entry| match entry.origin {
        Some(_) => entry.room_id.clone(),
        None => entry.message_id.as_str().into(),
    };
    let told = told.iter().map(|entry| format!("{} {}", entry.type_name(), name(entry)));
    told.map(|text| text.trim().to_string()).collect()
}

fn delete(cluster: &mut TestCluster, client: &End, id: &str, target: &str) {
    let deletion = Deletion { target: target.into(), ..Deletion::default() };
    let msg = Envelope::typed("DELETE", "").with_id(id).in_room("lobby");
    cluster.say(client, msg.with_content(&deletion));
}

fn hello(cluster: &mut TestCluster, name: &str, join: &ClientJoin) -> End {
    let client = cluster.connect("n1");
    let msg = Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(join);
    cluster.say(&client, msg);
    client
}

fn joining(session: &str) -> ClientJoin {
    ClientJoin { secret: Some(Secret::named(session)), ..ClientJoin::default() }
}

#[test]
fn a_session_is_registered_once() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    assert_eq!(tell(&cluster, "n1"), ["CLIENT_JOIN", "JOIN_ROOM lobby"]);
    cluster.chat(&alice, "lobby", "a");
    cluster.chat(&alice, "lobby", "b");
    assert_eq!(got(&mut cluster, &alice), ["CHAT a", "ACK a", "CHAT b", "ACK b"]);
    assert_eq!(tell(&cluster, "n1")[2..], ["CHAT a", "CHAT b"]);
}

#[test]
fn a_session_that_was_forgotten_is_told_so_and_its_message_is_not_applied_twice() {
    let mut cluster = open();
    let alice = cluster.client("n1", "alice");
    let welcome: Welcome = cluster.take(&alice)[0].content.parse().unwrap();
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.chat(&alice, "lobby", "a");
    cluster.hang_up(&alice);
    // A day later; somebody else speaks meanwhile.
    cluster.set_wall_ahead(SESSION_KEPT_MS + 1000);
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.chat(&bob, "lobby", "x");
    cluster.chat(&bob, "lobby", "y");
    let since = welcome.log_time;
    assert!(since.is_some());
    let alice = hello(&mut cluster, "alice", &ClientJoin { since, ..joining("alice") });
    assert_eq!(got(&mut cluster, &alice), ["ERROR SESSION_EXPIRED"]);
    assert!(cluster.is_closed(&alice));
    let storage = &cluster.node("n1").log_engine().unwrap().storage;
    let ids: Vec<_> = storage.messages("lobby").iter().map(|msg| msg.message_id.clone()).collect();
    assert_eq!(ids, ["a", "x", "y"]);
    // She can send messages again in a new session.
    let alice = cluster.client("n1", "alice");
    cluster.join(&alice, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(100);
    cluster.chat(&alice, "lobby", "b");
    assert_eq!(got(&mut cluster, &alice), ["ACK", "ACK", "CHAT b", "ACK b"]);
}

#[test]
fn a_session_whose_first_server_passed_nothing_on_is_taken_as_new() {
    let mut cluster = open();
    // It was welcomed elsewhere, sent a message there, and heard no more.
    let alice = hello(&mut cluster, "alice", &ClientJoin { since: Some(0), ..joining("s") });
    cluster.join(&alice, "lobby", JoinRoom::default());
    cluster.advance(100);
    cluster.chat(&alice, "lobby", "a");
    assert_eq!(got(&mut cluster, &alice), ["ACK", "ACK", "CHAT a", "ACK a"]);
}

#[test]
fn a_session_that_stays_connected_does_not_expire() {
    let mut cluster = open();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n1", "bob", "lobby"));
    cluster.chat(&alice, "lobby", "a");
    cluster.take(&alice);
    for hours in [10, 20, 30, 40] {
        let ahead = hours * 60 * 60 * 1000;
        cluster.set_wall_ahead(ahead);
        for _ in 0..4 {
            cluster.advance(20_000);
            for client in [&alice, &bob] {
                // Both confirm that they are still connected.
                cluster.say(client, Envelope::typed("HEARTBEAT", ""));
            }
        }
        cluster.chat(&bob, "lobby", &format!("b{hours}"));
    }
    cluster.take(&alice);
    cluster.chat(&alice, "lobby", "later");
    assert_eq!(got(&mut cluster, &alice), ["CHAT later", "ACK later"]);
}

#[test]
fn one_deletes_ones_own_messages_and_members_are_told() {
    let mut cluster = open();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n1", "bob", "lobby"));
    cluster.chat(&alice, "lobby", "a");
    let chat = cluster.take(&bob).pop().unwrap();
    cluster.take(&alice);
    delete(&mut cluster, &alice, "d", "a");
    assert_eq!(got(&mut cluster, &alice), ["DELETE", "ACK d"]);
    let told = cluster.take(&bob).pop().unwrap();
    assert_eq!((told.message_id.as_str(), told.sender_id.as_str()), ("a", "alice"));
    assert_eq!(told.seq, chat.seq, "it names the place of the message");
    assert_eq!(told.position, Some(Position::Sequence(11)), "and moves its members on");
    let content = told.content.text().len();
    assert_eq!(content, 0);
    // Repeated, as if the answer had been lost. This is harmless.
    delete(&mut cluster, &alice, "d", "a");
    assert_eq!(got(&mut cluster, &alice), ["ACK d"]);
    assert_eq!(got(&mut cluster, &bob), [""; 0]);
    assert_eq!(tell(&cluster, "n1")[4..], ["CHAT a", "DELETE d", "DELETE d"]);
}

#[test]
fn a_stored_message_that_is_repeated_after_leaving_is_acknowledged_and_a_new_one_is_refused() {
    let mut cluster = open();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n1", "bob", "lobby"));
    cluster.chat(&alice, "lobby", "old");
    cluster.say(&alice, Envelope::typed("LEAVE_ROOM", "").with_id("leave").in_room("lobby"));
    cluster.take(&alice);
    cluster.take(&bob);
    for id in ["old", "new"] {
        cluster.chat(&alice, "lobby", id);
    }
    assert_eq!(got(&mut cluster, &alice), ["ACK old", "ERROR NOT_A_MEMBER"]);
    assert_eq!(got(&mut cluster, &bob), [""; 0]);
}

#[test]
fn what_cannot_be_deleted_is_refused_by_name_and_the_connection_stays() {
    let mut cluster = open();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n1", "bob", "lobby"));
    cluster.chat(&alice, "lobby", "a");
    cluster.take(&alice);
    cluster.take(&bob);
    delete(&mut cluster, &bob, "d1", "a");
    delete(&mut cluster, &bob, "d2", "nothing");
    delete(&mut cluster, &bob, "", "a");
    let told = ["ERROR NOT_FOUND", "ERROR NOT_FOUND", "ERROR MISSING_FIELD"];
    assert_eq!(got(&mut cluster, &bob), told);
    let stranger = cluster.client("n1", "carol");
    delete(&mut cluster, &stranger, "d", "a");
    assert_eq!(got(&mut cluster, &stranger), ["ACK", "ERROR NOT_A_MEMBER"]);
    cluster.chat(&bob, "lobby", "b");
    assert_eq!(got(&mut cluster, &bob), ["CHAT b", "ACK b"]);
}

#[test]
fn who_comes_back_learns_what_was_deleted_and_who_comes_anew_sees_what_is_left() {
    let mut cluster = open();
    let (alice, bob) =
        (cluster.member("n1", "alice", "lobby"), cluster.member("n1", "bob", "lobby"));
    for id in ["a", "b", "c"] {
        cluster.chat(&alice, "lobby", id);
    }
    let seen = cluster.take(&bob).pop().unwrap().position;
    cluster.hang_up(&bob);
    delete(&mut cluster, &alice, "d", "b");
    cluster.chat(&alice, "lobby", "e");
    cluster.chat(&alice, "lobby", "f");
    delete(&mut cluster, &alice, "g", "f");
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom { after: seen, ..JoinRoom::default() });
    cluster.advance(100);
    let told = cluster.take(&bob);
    assert_eq!(codes(&told), ["ACK", "ACK", "DELETE", "CHAT e"], "f came and went unseen");
    let joined: crate::protocol::content::Joined = told[1].content.parse().unwrap();
    assert_eq!((joined.history, told[2].message_id.as_str()), (2, "b"));
    let carol = cluster.client("n1", "carol");
    cluster.join(&carol, "lobby", JoinRoom { history: Some(2), ..JoinRoom::default() });
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &carol)[2..], ["CHAT c", "CHAT e"]);
}

#[test]
fn the_history_since_a_time_comes_in_pages() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    let long = "x".repeat(12_000);
    let mut at = Vec::new();
    for n in 0..8 {
        let msg = Envelope::typed("CHAT", "")
            .with_id(format!("m{n}"))
            .in_room("lobby")
            .with_content(&long);
        cluster.say(&alice, msg);
        cluster.advance(100);
        at.push(cluster.take(&alice)[0].timestamp.unwrap());
    }
    let mut asked = HistoryRequest { since: at[2], ..HistoryRequest::default() };
    let (mut ids, mut pages) = (Vec::new(), 0);
    loop {
        let msg = Envelope::typed("HISTORY", "").with_id("h").in_room("lobby");
        cluster.say(&alice, msg.with_content(&asked));
        let answer = cluster.take(&alice).pop().unwrap();
        assert_eq!(answer.type_name(), "HISTORY");
        let page: HistoryPage = answer.content.parse().unwrap();
        assert!(page.messages.iter().all(|msg| msg.position.is_none() && msg.session.is_none()));
        ids.extend(page.messages.into_iter().map(|msg| msg.message_id));
        pages += 1;
        let Some(next) = page.next else { break };
        asked.after = Some(next);
    }
    assert_eq!(ids, ["m2", "m3", "m4", "m5", "m6", "m7"]);
    assert_eq!(pages, 2);
}

#[test]
fn statistics_count_what_is_kept() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.join(&alice, "empty", JoinRoom::default());
    for id in ["a", "b"] {
        cluster.chat(&alice, "lobby", id);
    }
    delete(&mut cluster, &alice, "d", "a");
    cluster.take(&alice);
    cluster.say(&alice, Envelope::typed("STATS", "").with_id("s"));
    let statistics: Statistics = cluster.take(&alice)[0].content.parse().unwrap();
    let Statistics { messages, bytes, deleted, sessions, .. } = statistics;
    assert_eq!((messages, bytes, deleted, sessions), (1, "text of b".len() as u64, 1, 1));
    let rooms: Vec<_> =
        statistics.rooms.iter().map(|r| (r.room_id.as_str(), r.messages, r.members)).collect();
    assert_eq!(rooms, [("empty", 0, 1), ("lobby", 1, 1)]);
}

#[test]
fn what_a_room_holds_is_told_to_its_members_alone() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.chat(&alice, "lobby", "a");
    let eve = cluster.member("n1", "eve", "elsewhere");
    cluster.say(&eve, Envelope::typed("HISTORY", "").with_id("h").in_room("lobby"));
    delete(&mut cluster, &eve, "d", "a");
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_A_MEMBER"; 2]);
    cluster.say(&eve, Envelope::typed("STATS", "").with_id("s"));
    let statistics: Statistics = cluster.take(&eve)[0].content.parse().unwrap();
    let rooms: Vec<_> = statistics.rooms.iter().map(|room| room.room_id.as_str()).collect();
    assert_eq!(rooms, ["elsewhere"]);
}

#[test]
fn the_status_shows_how_far_the_copy_is() {
    let mut cluster = open();
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.chat(&alice, "lobby", "a");
    let id = "n1".into();
    let status = cluster.step(&id, |node, step| node.status_for_operator("", step));
    let storage = status.storage.unwrap();
    assert_eq!((storage.applied, storage.digest.len()), (8, 8));
}

#[test]
fn a_ring_has_none_of_this_and_says_so() {
    let mut cluster = TestCluster::of(&["n1"]);
    let alice = cluster.member("n1", "alice", "lobby");
    delete(&mut cluster, &alice, "d", "a");
    cluster.say(&alice, Envelope::typed("HISTORY", "").with_id("h").in_room("lobby"));
    cluster.say(&alice, Envelope::typed("STATS", "").with_id("s"));
    assert_eq!(got(&mut cluster, &alice), ["ERROR UNSUPPORTED"; 3]);
    let join = ClientJoin { password: Some("p".into()), ..joining("s") };
    let bob = hello(&mut cluster, "bob", &join);
    let told = cluster.take(&bob);
    let welcome: Welcome = told[0].content.parse().unwrap();
    assert_eq!((codes(&told), welcome.authenticated), (vec!["ACK".into()], false));
}

#[test]
fn a_message_with_a_copied_id_is_not_taken_for_ones_own() {
    let mut cluster = open();
    // The first one moderates the room.
    let (eve, alice) =
        (cluster.member("n1", "eve", "lobby"), cluster.member("n1", "alice", "lobby"));
    cluster.chat(&alice, "lobby", "a");
    cluster.take(&eve);
    cluster.chat(&eve, "lobby", "a");
    let copy = cluster.take(&eve).remove(0);
    cluster.take(&alice);
    let mut delete = |index| {
        let deletion = Deletion { target: "a".into(), index, ..Deletion::default() };
        let msg = Envelope::typed("DELETE", "").with_id("d").in_room("lobby");
        cluster.say(&alice, msg.with_content(&deletion));
        got(&mut cluster, &alice)
    };
    assert_eq!(delete(copy.seq), ["ERROR NOT_FOUND"]);
    assert_eq!(delete(copy.seq.map(|index| index - 1)), ["DELETE", "ACK d"]);
}
