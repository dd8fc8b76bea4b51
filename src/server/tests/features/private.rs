//! Private messages.

use super::three::three;
use super::*;
use crate::protocol::content::{Away, DiscoveryContent, Profile, ReadMarker, UsersRequest};

const TALK: &str = "alice+bob";

/// The answer of `client`'s server to a request with this content, as a page of history.
fn history(cluster: &mut TestCluster, client: &End, asked: &HistoryRequest) -> Vec<String> {
    let ask = Envelope::typed("HISTORY", "").with_id("h").in_room(TALK);
    cluster.say(client, ask.with_content(asked));
    cluster.advance(100);
    let answer = cluster.take(client).pop().unwrap();
    let page: HistoryPage = answer.content.parse().unwrap_or_default();
    page.messages.into_iter().map(|msg| msg.message_id).collect()
}

#[test]
fn both_users_receive_a_private_message_on_all_connections_and_nobody_else_learns_of_it() {
    let mut cluster = three();
    cluster.account("n1", "bob", "sesame");
    let log_in = |cluster: &mut TestCluster, id: &str, session: &str| {
        let client = cluster.connect(id);
        let join = ClientJoin { password: Some("sesame".into()), ..joining(session) };
        let msg = Envelope::typed("CLIENT_JOIN", "bob").with_id("hello");
        cluster.say(&client, msg.with_content(&join));
        cluster.advance(300);
        assert_eq!(got(cluster, &client), ["ACK"]);
        client
    };
    let alice = cluster.member("n1", "alice", "lobby");
    let eve = cluster.member("n3", "eve", "lobby");
    let (phone, laptop) =
        (log_in(&mut cluster, "n2", "phone"), log_in(&mut cluster, "n3", "laptop"));
    cluster.take(&alice);
    cluster.chat(&alice, TALK, "a");
    cluster.advance(100);
    cluster.chat(&phone, TALK, "b");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &alice), ["CHAT a", "ACK a", "CHAT b"]);
    assert_eq!(got(&mut cluster, &phone), ["CHAT a", "CHAT b", "ACK b"]);
    assert_eq!(got(&mut cluster, &laptop), ["CHAT a", "CHAT b"]);
    assert_eq!(got(&mut cluster, &eve), [""; 0]);

    let ask = |kind| Envelope::typed(kind, "").with_id("q");
    let search = DiscoveryContent::Client { cluster: "test".into(), padding: String::new() };
    for question in [
        ask("STATUS"),
        ask("STATUS").in_room(TALK),
        ask("DISCOVERY").with_content(&search),
        ask("STATS"),
        ask("HISTORY").in_room(TALK),
    ] {
        cluster.say(&eve, question);
    }
    // Like its reason, the text of the refusal repeats the name that eve has asked for.
    let repeated = r#""values":{"room_id":"alice+bob"}"#;
    let answers = cluster.take(&eve);
    let told: String = answers.iter().filter_map(|msg| msg.content.object()).collect();
    let told = told.replace(repeated, "");
    assert!(!told.contains(r#""room_id":"alice+bob"#), "{told}");
    assert!(told.contains("NOT_A_MEMBER"), "{told}");
    cluster.chat(&eve, TALK, "c");
    assert_eq!(got(&mut cluster, &eve), ["ERROR NOT_A_MEMBER"]);
    let status = cluster.step(&"n1".into(), |node, step| node.status_for_operator("", step));
    assert_eq!(status.rooms.len(), 1, "an operator sees the lobby only");
}

#[test]
fn a_user_who_returns_gets_the_private_messages_of_all_conversations_in_order() {
    let mut cluster = three();
    let (alice, carol) = (cluster.client("n1", "alice"), cluster.client("n2", "carol"));
    let bob = cluster.client("n1", "bob");
    cluster.advance(100);
    cluster.chat(&alice, TALK, "a");
    cluster.advance(100);
    let seen = cluster.take(&bob).pop().unwrap().position;
    assert!(seen.is_some());
    cluster.hang_up(&bob);
    for id in ["b", "c"] {
        cluster.chat(&alice, TALK, id);
        cluster.chat(&carol, "bob+carol", &format!("{id}2"));
        cluster.advance(100);
    }
    let deletion = Deletion { target: "a".into(), ..Deletion::default() };
    let msg = Envelope::typed("DELETE", "").with_id("d").in_room(TALK);
    cluster.say(&alice, msg.with_content(&deletion));
    cluster.advance(100);
    let bob = cluster.connect("n3");
    let join = ClientJoin { after: seen.clone(), ..joining("bob") };
    let msg = Envelope::typed("CLIENT_JOIN", "bob").with_id("hello").with_content(&join);
    cluster.say(&bob, msg);
    cluster.advance(100);
    let told = cluster.take(&bob);
    assert_eq!(codes(&told), ["ACK", "CHAT b", "CHAT b2", "CHAT c", "CHAT c2", "DELETE"]);
    let welcome: Welcome = told[0].content.parse().unwrap();
    assert_eq!(welcome.position, seen, "until more has arrived");
    cluster.chat(&carol, "bob+carol", "e");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &bob), ["CHAT e"]);
}

#[test]
fn a_message_to_nobody_is_refused_and_the_connection_stays() {
    let mut cluster = open();
    let alice = cluster.client("n1", "alice");
    cluster.advance(100);
    cluster.take(&alice);
    cluster.chat(&alice, "alice+nobody", "a");
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &alice), ["ERROR UNKNOWN_USER"]);
    cluster.account("n1", "bob", "sesame");
    cluster.chat(&alice, TALK, "b");
    assert_eq!(got(&mut cluster, &alice), ["CHAT b", "ACK b"], "bob reads it later");
    cluster.chat(&alice, "alice+alice", "c");
    assert_eq!(got(&mut cluster, &alice), ["CHAT c", "ACK c"], "a note to herself comes once");
    let mut ring = TestCluster::of(&["n1"]);
    let alice = ring.client("n1", "alice");
    ring.take(&alice);
    ring.chat(&alice, "alice+alice", "a");
    assert_eq!(got(&mut ring, &alice), ["ERROR UNSUPPORTED"]);
}

#[test]
fn a_guest_with_the_name_of_an_earlier_one_reads_nothing_of_it() {
    let mut cluster = open();
    let (alice, bob) = (cluster.client("n1", "alice"), cluster.client("n1", "bob"));
    cluster.advance(100);
    cluster.chat(&alice, TALK, "a");
    cluster.say(&bob, Envelope::typed("CLIENT_LEAVE", ""));
    let all = HistoryRequest::default();
    assert_eq!(history(&mut cluster, &alice, &all), ["a"]);
    let join = ClientJoin { after: Some(Position::Sequence(0)), ..joining("another") };
    let other = hello(&mut cluster, "bob", &join);
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &other), ["ACK"]);
    cluster.chat(&alice, TALK, "b");
    assert_eq!(got(&mut cluster, &other), ["CHAT b"]);
    assert_eq!(history(&mut cluster, &other, &all), ["b"]);
    assert_eq!(history(&mut cluster, &alice, &all), ["a", "b"]);
}

#[test]
fn conversations_are_read_in_pages_and_count_what_is_unread() {
    let mut cluster = open();
    let (alice, bob) = (cluster.client("n1", "alice"), cluster.client("n1", "bob"));
    cluster.advance(100);
    for id in ["a", "b", "c", "d"] {
        cluster.advance(50);
        cluster.chat(&alice, TALK, id);
    }
    let told = cluster.take(&bob);
    let chats: Vec<&Envelope> = told.iter().filter(|msg| msg.type_name() == "CHAT").collect();
    let last =
        |last, before| HistoryRequest { last: Some(last), before, ..HistoryRequest::default() };
    assert_eq!(history(&mut cluster, &bob, &last(2, None)), ["c", "d"]);
    assert_eq!(history(&mut cluster, &bob, &last(2, chats[2].seq)), ["a", "b"]);
    let read = ReadMarker { until: chats[1].timestamp.unwrap() };
    let msg = Envelope::typed("READ", "").with_id("r").in_room(TALK).with_content(&read);
    cluster.say(&bob, msg.clone());
    assert_eq!(got(&mut cluster, &bob), ["READ", "ACK r"]);
    cluster.say(&bob, msg);
    assert_eq!(got(&mut cluster, &bob), ["ACK r"], "nothing new");
    cluster.say(&bob, Envelope::typed("STATS", "").with_id("s"));
    let statistics: Statistics = cluster.take(&bob).pop().unwrap().content.parse().unwrap();
    let talk = &statistics.rooms[0];
    assert_eq!((&*talk.room_id, talk.unread, talk.read_until), (TALK, 2, Some(read.until)));
}

#[test]
fn a_client_that_is_sent_its_private_messages_reads_no_conversation_of_others() {
    let mut cluster = open();
    let (alice, eve) = (cluster.client("n1", "alice"), cluster.client("n1", "eve"));
    let bob = cluster.client("n1", "bob");
    cluster.advance(100);
    cluster.chat(&alice, TALK, "a");
    cluster.chat(&eve, "eve+eve", "e");
    cluster.hang_up(&eve);
    let eve = cluster.connect("n1");
    cluster.fill(&eve);
    let join = ClientJoin { after: Some(Position::Sequence(0)), ..joining("eve") };
    cluster.say(&eve, Envelope::typed("CLIENT_JOIN", "eve").with_id("hello").with_content(&join));
    cluster.say(&eve, Envelope::typed("HISTORY", "").with_id("h").in_room(TALK));
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &eve), ["ACK", "ERROR NOT_A_MEMBER"]);
    assert_eq!(history(&mut cluster, &bob, &HistoryRequest::default()), ["a"]);
}

#[test]
fn a_client_that_returns_before_its_old_connection_ends_misses_no_private_message() {
    let mut cluster = open();
    let (alice, bob) = (cluster.client("n1", "alice"), cluster.client("n1", "bob"));
    cluster.advance(100);
    cluster.chat(&bob, TALK, "a");
    let after = cluster.take(&alice).pop().unwrap().position;
    assert!(after.is_some());
    // The old connection does not deliver this any more.
    cluster.chat(&bob, TALK, "b");
    let back = hello(&mut cluster, "alice", &ClientJoin { after, ..joining("alice") });
    cluster.advance(100);
    assert_eq!(got(&mut cluster, &back), ["ACK", "CHAT b"]);
}

#[test]
fn a_read_marker_is_told_as_it_is_stored() {
    let mut cluster = open();
    let bob = cluster.client("n1", "bob");
    cluster.advance(100);
    cluster.chat(&bob, "bob+bob", "a");
    cluster.take(&bob);
    let read = ReadMarker { until: 1 << 40 };
    let msg = Envelope::typed("READ", "").with_id("r").in_room("bob+bob");
    cluster.say(&bob, msg.with_content(&read));
    let told: ReadMarker = cluster.take(&bob)[0].content.parse().unwrap();
    let storage = &cluster.node("n1").log_engine().unwrap().storage;
    assert_eq!(Some(told.until), storage.read_until("bob", "bob+bob"));
    assert!(told.until < read.until);
}

/// Logs `name` in again, so that it is sent all its private messages, and reads none of them.
fn return_without_reading(cluster: &mut TestCluster, name: &str) -> End {
    let client = cluster.connect("n1");
    cluster.fill(&client);
    let join = ClientJoin { after: Some(Position::Sequence(0)), ..joining(name) };
    let msg = Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&join);
    cluster.say(&client, msg);
    cluster.advance(100);
    assert_eq!(got(cluster, &client), ["ACK"]);
    client
}

#[test]
fn no_answers_are_kept_for_a_client_that_does_not_read_its_private_messages() {
    let ask = |kind, number: u64| {
        let msg = Envelope::typed(kind, "").with_id(format!("q{number}")).in_room(TALK);
        let real_name = format!("Bob {number}");
        let profile = Some(Profile { real_name, ..Profile::default() });
        match kind {
            "AWAY" => msg.with_content(&Away { text: format!("{number}") }),
            "DELETE" => msg.with_content(&Deletion::default()),
            "READ" => msg.with_content(&ReadMarker { until: number }),
            "USERS" => {
                let names = Some(Vec::new());
                msg.with_content(&UsersRequest { names, profile, ..UsersRequest::default() })
            }
            _ => msg.with_content("text"),
        }
    };
    for kind in ["READ", "AWAY", "USERS", "DELETE", "CHAT"] {
        let mut cluster = open();
        let (alice, bob) = (cluster.client("n1", "alice"), cluster.client("n1", "bob"));
        cluster.advance(100);
        cluster.chat(&alice, TALK, "a");
        cluster.hang_up(&bob);
        let bob = return_without_reading(&mut cluster, "bob");
        let before = cluster.node("n1").log_engine().unwrap().storage.applied();
        for number in 1..=20 {
            cluster.say(&bob, ask(kind, number));
        }
        cluster.advance(100);
        let engine = cluster.node("n1").log_engine().unwrap();
        let session = Secret::named("bob").session_id();
        assert_eq!(engine.count_waiting(&session).1, 0, "{kind}");
        // A change of the profile is told to others at once. Its answer is not delayed.
        assert_eq!(engine.storage.applied() > before, kind == "USERS", "{kind}");
    }
}

#[test]
fn new_profiles_do_not_wait_for_a_leader_without_limit() {
    let mut cluster = three();
    let bob = cluster.client("n1", "bob");
    cluster.advance(300);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    for number in 0..300 {
        let profile = Some(Profile { real_name: format!("Bob {number}"), ..Profile::default() });
        let request = UsersRequest { names: Some(Vec::new()), profile, ..UsersRequest::default() };
        cluster.say(&bob, Envelope::typed("USERS", "").with_content(&request));
    }
    let engine = cluster.node("n1").log_engine().unwrap();
    let (waiting, _) = engine.count_waiting(&Secret::named("bob").session_id());
    assert!((1..250).contains(&waiting), "{waiting}");
}

#[test]
fn a_client_pays_for_many_conversations_and_costs_nothing_while_it_does_not_read() {
    let mut cluster = open();
    let bob = cluster.client("n1", "bob");
    for number in 0..30 {
        let other = cluster.client("n1", &format!("u{number:02}"));
        cluster.chat(&other, &format!("bob+u{number:02}"), "a");
    }
    cluster.advance(100);
    cluster.hang_up(&bob);
    let debt =
        |cluster: &TestCluster, client: &End| cluster.node("n1").conns[&client.1].work.last_level();
    let carol = return_without_reading(&mut cluster, "carol");
    let of_login = debt(&cluster, &carol);
    let bob = return_without_reading(&mut cluster, "bob");
    assert_eq!(debt(&cluster, &bob), of_login, "no step looks at its conversations");
    let join = ClientJoin { after: Some(Position::Sequence(0)), ..joining("bob") };
    let bob = hello(&mut cluster, "bob", &join);
    assert_eq!(got(&mut cluster, &bob).len(), 31);
    assert!(debt(&cluster, &bob) > of_login);
}
