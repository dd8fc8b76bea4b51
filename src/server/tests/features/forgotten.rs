//! What happens to clients and restarted servers when old messages are deleted: `--retain`.

use crate::server::chat_state::store::{self, MessageStore as _};
use std::time::Duration;

use super::*;
use crate::protocol::content::{HistoryStart, Joined};
use crate::server::settings::Retain;

/// Servers of `design` with a leader. They keep what `retain` says, and save a snapshot after `compact_after` entries.
fn servers(design: &str, ids: &[&str], retain: Retain, compact_after: u64) -> TestCluster {
    let mut cluster = TestCluster::default();
    for (seed, id) in (1..).zip(ids) {
        let mut config = config(id, ids, 1);
        (config.design, config.seed) = (design.into(), seed);
        (config.retain, config.compact_after) = (retain, compact_after);
        cluster.start(config);
    }
    cluster.await_leader();
    cluster
}

/// The last message in the lobby that `id` has dropped.
fn dropped(cluster: &TestCluster, id: &str) -> u64 {
    let storage = &cluster.node(id).log_engine().unwrap().storage;
    storage.forgotten_in("lobby")
}

fn state_without_messages(cluster: &TestCluster, id: &str) -> (u64, Vec<u8>) {
    cluster.node(id).log_engine().unwrap().state_without_messages()
}

/// `client` sends `count` messages to the lobby, ten per second.
fn say_many(cluster: &mut TestCluster, client: &End, from: usize, count: usize) {
    for number in from..from + count {
        cluster.chat(client, "lobby", &format!("m{number}"));
        cluster.advance(100);
    }
    cluster.take(client);
}

/// The ids of the messages that a new member receives, and the reported start of the history.
fn read(cluster: &mut TestCluster, id: &str, name: &str) -> (Vec<String>, Option<HistoryStart>) {
    let reader = cluster.client(id, name);
    cluster.take(&reader);
    cluster.join(&reader, "lobby", JoinRoom { history: Some(u32::MAX), ..JoinRoom::default() });
    cluster.advance(300);
    let told = cluster.take(&reader);
    let joined: Joined = told[0].content.parse().unwrap();
    let chats = told.iter().filter(|msg| msg.type_name() == "CHAT");
    let ids: Vec<String> = chats.map(|msg| msg.message_id.clone()).collect();
    assert_eq!(joined.history as usize, ids.len());
    cluster.hang_up(&reader);
    (ids, joined.starts)
}

#[test]
fn as_much_is_kept_as_was_asked_for_and_little_more() {
    let mut cluster = servers("raft", &["n1"], Retain::Bytes(20_000), 10);
    let alice = cluster.member("n1", "alice", "lobby");
    say_many(&mut cluster, &alice, 0, 50);
    assert_eq!(dropped(&cluster, "n1"), 0, "there is room for these");
    for turn in 1..8 {
        say_many(&mut cluster, &alice, turn * 50, 50);
        cluster.advance(3000);
        let storage = &cluster.node("n1").log_engine().unwrap().storage;
        let kept = storage.messages.oldest(store::End::BeforeMs(u64::MAX)).bytes;
        assert!(dropped(&cluster, "n1") == 0 || kept >= 20_000, "{kept}");
        assert!(kept < 25_000, "{kept}");
    }
    let after = dropped(&cluster, "n1");
    assert!(after > 100, "{after}");
    let (ids, starts) = read(&mut cluster, "n1", "reader");
    assert!(ids.len() < 130 && ids.last().unwrap() == "m399", "{} are kept", ids.len());
    assert_eq!(starts.map(|starts| starts.after), Some(after));
    // A snapshot is made every ten entries, and the disk keeps what follows the older of two.
    let on_disk = cluster.log_of("n1").kept();
    assert!(on_disk.iter().all(|record| record.message_id != "m100"), "its text is gone");
}

#[test]
fn what_is_forgotten_stays_so_after_a_restart_and_nothing_is_said_twice() {
    let mut cluster = servers("sequencer", &["n1"], Retain::Bytes(10_000), 20_000);
    let alice = cluster.member("n1", "alice", "lobby");
    say_many(&mut cluster, &alice, 0, 200);
    cluster.advance(3000);
    let before = (read(&mut cluster, "n1", "reader"), dropped(&cluster, "n1"));
    assert!(before.1 > 50);
    let state = state_without_messages(&cluster, "n1");
    cluster.restart("n1");
    cluster.advance(4000);
    let after = (read(&mut cluster, "n1", "reader"), dropped(&cluster, "n1"));
    assert_eq!(before, after);
    let (applied, again) = state_without_messages(&cluster, "n1");
    assert!(applied > state.0, "the NOOP of another term");
    let sessions =
        |state: &[u8]| String::from_utf8(state.to_vec()).unwrap().lines().skip(1).count();
    assert_eq!(sessions(&again), sessions(&state.1));
    // The first copy of this message was deleted.
    let alice = cluster.client("n1", "alice");
    cluster.join(&alice, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.advance(300);
    cluster.take(&alice);
    cluster.chat(&alice, "lobby", "m0");
    cluster.advance(300);
    assert_eq!(got(&mut cluster, &alice), ["ACK m0"]);
}

#[test]
fn the_age_of_a_message_is_told_by_the_log() {
    let hour = Duration::from_secs(3600);
    let mut cluster = servers("sequencer", &["n1"], Retain::Age(hour), 20_000);
    let alice = cluster.member("n1", "alice", "lobby");
    say_many(&mut cluster, &alice, 0, 100);
    cluster.set_wall_ahead(3_500_000);
    cluster.advance(5000);
    assert_eq!(dropped(&cluster, "n1"), 0, "they are not an hour old");
    cluster.set_wall_ahead(2 * 3_600_000);
    cluster.advance(5000);
    say_many(&mut cluster, &alice, 100, 30);
    cluster.advance(3000);
    let (ids, starts) = read(&mut cluster, "n1", "reader");
    let wanted: Vec<String> = (100..130).map(|number| format!("m{number}")).collect();
    assert_eq!(ids, wanted);
    assert!(starts.is_some_and(|starts| starts.until < 3_600_000), "{starts:?}");
}

#[test]
fn who_comes_back_is_told_if_it_misses_something_and_only_then() {
    let mut cluster = servers("sequencer", &["n1"], Retain::Bytes(10_000), 20_000);
    let quiet = cluster.member("n1", "quiet", "attic");
    cluster.chat(&quiet, "attic", "q");
    let alice = cluster.member("n1", "alice", "lobby");
    cluster.chat(&alice, "lobby", "a");
    cluster.advance(300);
    let position = |told: &[Envelope]| told.iter().rev().find_map(|msg| msg.position.clone());
    let at_quiet = position(&cluster.take(&quiet));
    let at_alice = position(&cluster.take(&alice));
    cluster.hang_up(&alice);
    cluster.hang_up(&quiet);
    let bob = cluster.client("n1", "bob");
    cluster.join(&bob, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
    cluster.take(&bob);
    say_many(&mut cluster, &bob, 0, 200);
    cluster.advance(3000);
    for (name, room, after, misses) in
        [("alice", "lobby", at_alice, true), ("quiet", "attic", at_quiet, false)]
    {
        let client = cluster.client("n1", name);
        cluster.take(&client);
        cluster.join(&client, room, JoinRoom { after, ..JoinRoom::default() });
        cluster.advance(300);
        let told = cluster.take(&client);
        let joined: Joined = told[0].content.parse().unwrap();
        assert_eq!(joined.starts.is_some(), misses, "{name}: {joined:?}");
    }
    let since = |cluster: &mut TestCluster, since: u64| {
        let asks = HistoryRequest { since, ..HistoryRequest::default() };
        let msg = Envelope::typed("HISTORY", "").with_id("h").in_room("lobby");
        cluster.say(&bob, msg.with_content(&asks));
        let told = cluster.take(&bob);
        let page = told.iter().find(|msg| msg.type_name() == "HISTORY");
        page.unwrap().content.parse::<HistoryPage>().unwrap()
    };
    let starts = since(&mut cluster, 0).starts.expect("older ones are gone");
    assert_eq!(since(&mut cluster, starts.until + 1).starts, None);
}

#[test]
fn who_comes_back_is_told_if_it_misses_private_messages() {
    let mut cluster = servers("raft", &["n1"], Retain::Bytes(10_000), 20_000);
    let (alice, bob) = (cluster.client("n1", "alice"), cluster.client("n1", "bob"));
    cluster.advance(100);
    let say = |cluster: &mut TestCluster, from: usize, count: usize| {
        for number in from..from + count {
            cluster.chat(&alice, "alice+bob", &format!("m{number}"));
            cluster.advance(100);
        }
        cluster.take(&alice);
    };
    say(&mut cluster, 0, 1);
    let after = cluster.take(&bob).pop().unwrap().position;
    assert!(after.is_some());
    cluster.hang_up(&bob);
    say(&mut cluster, 1, 10);
    let join = ClientJoin { after, ..joining("bob") };
    let msg = Envelope::typed("CLIENT_JOIN", "bob").with_id("hello").with_content(&join);
    let bob = cluster.connect("n1");
    cluster.fill(&bob);
    cluster.say(&bob, msg);
    let welcome: Welcome = cluster.take(&bob)[0].content.parse().unwrap();
    assert_eq!(welcome.starts, None, "all of them are there");
    say(&mut cluster, 11, 200);
    assert_eq!(got(&mut cluster, &bob).last().unwrap(), "ERROR NOT_READY");
    assert!(cluster.is_closed(&bob), "some were dropped before they could be sent");
    let bob = hello(&mut cluster, "bob", &join);
    cluster.advance(100);
    let told = cluster.take(&bob);
    let starts = told[0].content.parse::<Welcome>().unwrap().starts.unwrap();
    let Some(Position::Sequence(first)) = told[1].position else { panic!("{:?}", told[1]) };
    assert!(first > starts.after, "{first}, {starts:?}");
    // Another guest with the name does not learn that there was a conversation.
    cluster.say(&bob, Envelope::typed("CLIENT_LEAVE", ""));
    let other = hello(&mut cluster, "bob", &joining("another"));
    cluster.advance(100);
    let ask = Envelope::typed("HISTORY", "").with_id("h").in_room("alice+bob");
    cluster.say(&other, ask.with_content(&HistoryRequest::default()));
    let page: HistoryPage = cluster.take(&other).pop().unwrap().content.parse().unwrap();
    assert_eq!(page, HistoryPage::default());
}

#[test]
fn a_server_that_was_away_for_too_long_starts_anew_and_its_clients_are_moved() {
    let mut cluster = servers("sequencer", &["n1", "n2", "n3"], Retain::Bytes(10_000), 10);
    let (alice, carol) =
        (cluster.member("n2", "alice", "lobby"), cluster.member("n1", "carol", "lobby"));
    say_many(&mut cluster, &alice, 0, 10);
    // The server is cut off and receives no messages, but its clients are still connected.
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    cluster.advance(5000);
    say_many(&mut cluster, &alice, 10, 100);
    cluster.advance(5000);
    // The next snapshot is one without what the log dropped.
    say_many(&mut cluster, &alice, 110, 20);
    cluster.advance(5000);
    let after = dropped(&cluster, "n2");
    assert!(after > 20 && dropped(&cluster, "n3") == after, "{after}");
    assert!(cluster.node("n1").log_engine().unwrap().log.last() < after);
    cluster.take(&carol);
    assert!(!cluster.is_closed(&carol));
    cluster.heal();
    cluster.advance(10_000);
    assert_eq!(dropped(&cluster, "n1"), after);
    assert!(cluster.is_closed(&carol), "she missed something, and is told when she comes again");
    let states = ["n1", "n2", "n3"].map(|id| state_without_messages(&cluster, id));
    assert!(states[0] == states[1] && states[1] == states[2]);
    let (ids, _) = read(&mut cluster, "n1", "reader");
    assert_eq!(ids.last().map(String::as_str), Some("m129"));
}
