//! Three servers of the design `raft`: which requests wait for disks, and which for the log.

use super::*;
use crate::protocol::content::{HistoryPage, HistoryRequest, Joined};

const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// Three servers: the leader and its followers.
fn three() -> (TestCluster, &'static str, [&'static str; 2]) {
    let mut cluster = TestCluster::default();
    for (seed, id) in (1..).zip(IDS) {
        let mut config = config(id, &IDS, 1);
        // With the same seed, all would campaign at the same time for ever.
        (config.design, config.seed) = ("raft".into(), seed);
        cluster.start(config);
    }
    cluster.await_leader();
    let leader = cluster.node("n1").leader_id().unwrap();
    let (leads, follows): (Vec<_>, Vec<_>) = IDS.into_iter().partition(|id| *id == leader.as_str());
    (cluster, leads[0], [follows[0], follows[1]])
}

#[test]
fn nothing_is_acknowledged_or_shown_before_a_majority_has_synced_it() {
    for (first, second) in [(0, 1), (1, 0), (1, 2), (2, 1), (2, 0)] {
        let (mut cluster, leader, [one, other]) = three();
        let disks = [leader, one, other];
        let alice = cluster.member(one, "alice", "lobby");
        cluster.chat(&alice, "lobby", "a");
        cluster.advance(100);
        assert_eq!(got(&mut cluster, &alice), ["CHAT a", "ACK a"]);
        for id in &disks {
            cluster.set_syncing(id, false);
        }
        cluster.chat(&alice, "lobby", "b");
        cluster.advance(200);
        assert_eq!(got(&mut cluster, &alice), [""; 0], "no disk has it");
        cluster.set_syncing(disks[first], true);
        cluster.advance(200);
        assert_eq!(got(&mut cluster, &alice), [""; 0], "only {}'s disk has it", disks[first]);
        cluster.set_syncing(disks[second], true);
        cluster.advance(200);
        assert_eq!(got(&mut cluster, &alice), ["CHAT b", "ACK b"], "{first} and {second}");
    }
}

#[test]
fn a_read_waits_until_a_restarted_server_has_all_that_was_committed() {
    let (mut cluster, leader, [behind, _]) = three();
    let alice = cluster.member(leader, "alice", "lobby");
    // The earlier messages are on its disk, the later ones are not.
    cluster.chat(&alice, "lobby", "a");
    cluster.advance(100);
    cluster.set_syncing(behind, false);
    cluster.chat(&alice, "lobby", "b");
    cluster.chat(&alice, "lobby", "c");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &alice).len(), 6, "two of three are a majority");
    // It hears the leader, but the leader does not learn what it lacks.
    cluster.stall(behind, leader, true);
    cluster.restart(behind);
    let bob = cluster.connect(behind);
    let hello = Envelope::typed("CLIENT_JOIN", "bob").with_id("hello");
    cluster.say(&bob, hello.with_content(&joining("bob")));
    cluster.join(&bob, "lobby", JoinRoom { history: Some(9), ..JoinRoom::default() });
    cluster.advance(600);
    let told = got(&mut cluster, &bob);
    assert!(!told.iter().any(|told| told.starts_with("CHAT")), "{told:?}");
    cluster.stall(behind, leader, false);
    cluster.advance(2000);
    let told = cluster.take(&bob);
    let texts: Vec<&str> = told.iter().map(|msg| msg.content.text()).collect();
    let joined = told.iter().filter_map(|msg| msg.content.parse::<Joined>().ok());
    assert!(joined.map(|joined| joined.history).any(|history| history == 3), "{told:?}");
    let said = told.iter().filter(|msg| msg.type_name() == "CHAT");
    assert_eq!(
        said.map(|msg| msg.message_id.as_str()).collect::<Vec<_>>(),
        ["a", "b", "c"],
        "{texts:?}"
    );
}

#[test]
fn a_laptop_and_a_phone_are_logged_in_at_once_and_each_resumes_anywhere() {
    let (mut cluster, leader, [other, third]) = three();
    cluster.account(other, "alice", "sesame");
    let enter = |cluster: &mut TestCluster, id: &str, join: &ClientJoin, room: JoinRoom| {
        let client = cluster.connect(id);
        let hello = Envelope::typed("CLIENT_JOIN", "alice").with_id("hello").with_content(join);
        cluster.say(&client, hello);
        cluster.advance(300);
        cluster.join(&client, "lobby", room);
        cluster.advance(300);
        client
    };
    let with_password =
        |secret: &str| ClientJoin { password: Some("sesame".into()), ..joining(secret) };
    let laptop = enter(&mut cluster, leader, &with_password("laptop"), JoinRoom::default());
    let bob = cluster.member(leader, "bob", "lobby");
    let phone = enter(&mut cluster, other, &with_password("phone"), JoinRoom::default());
    assert_eq!(got(&mut cluster, &bob), [""; 0], "bob does not notice");
    let members = |cluster: &TestCluster| {
        [leader, other, third].map(|id| cluster.node(id).presence.count_in("lobby"))
    };
    assert_eq!(members(&cluster), [2; 3], "she counts once");
    cluster.take(&laptop);
    cluster.take(&phone);
    cluster.chat(&laptop, "lobby", "a");
    cluster.chat(&phone, "lobby", "b");
    cluster.advance(100);
    let seen = |cluster: &mut TestCluster, client| {
        let told = cluster.take(client);
        let chats: Vec<_> = codes(&told).into_iter().filter(|it| it.starts_with("CHAT")).collect();
        (chats, told.last().unwrap().position.clone())
    };
    assert_eq!(seen(&mut cluster, &laptop).0, ["CHAT a", "CHAT b"]);
    let (chats, after) = seen(&mut cluster, &phone);
    assert_eq!(chats, ["CHAT a", "CHAT b"]);
    cluster.hang_up(&phone);
    cluster.chat(&laptop, "lobby", "c");
    let again = JoinRoom { after, ..JoinRoom::default() };
    let phone = enter(&mut cluster, third, &joining("phone"), again);
    assert_eq!(got(&mut cluster, &phone), ["ACK", "ACK", "CHAT c"]);
    cluster.hang_up(&laptop);
    cluster.advance(6000);
    assert_eq!(members(&cluster), [2; 3], "the phone is still there");
    assert!(!got(&mut cluster, &bob).contains(&"LEAVE_ROOM alice".to_string()));
}

#[test]
fn history_shows_what_was_acknowledged_elsewhere_before() {
    let (mut cluster, leader, [behind, _]) = three();
    let alice = cluster.member(leader, "alice", "lobby");
    let bob = cluster.member(behind, "bob", "lobby");
    cluster.stall(leader, behind, true);
    cluster.chat(&alice, "lobby", "a");
    cluster.advance(100);
    assert!(got(&mut cluster, &alice).contains(&"ACK a".to_string()));
    let ask = Envelope::typed("HISTORY", "bob").with_id("since").in_room("lobby");
    cluster.say(&bob, ask.with_content(&HistoryRequest::default()));
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &bob), [""; 0], "it does not know the message, and waits");
    cluster.stall(leader, behind, false);
    cluster.advance(2000);
    let told = cluster.take(&bob);
    let page = told.iter().find(|msg| msg.type_name() == "HISTORY").unwrap();
    let page: HistoryPage = page.content.parse().unwrap();
    assert_eq!(page.messages.iter().map(|msg| &*msg.message_id).collect::<Vec<_>>(), ["a"]);
}
