//! SEARCH with real servers: who finds what, and that the index is built again.

use std::fs;

use roundtable::protocol::Refusal;
use roundtable::protocol::content::{Deletion, JoinRoom, Mode, ModeChange, Rule, SearchPage};
use serde::Serialize;
use serde_json::json;

use crate::accounts::{done, log_in};
use crate::support::cluster::Cluster;
use crate::support::wire::{Framing, RawClient};
use crate::support::{ROOM, wait_until};

fn ask(client: &mut RawClient, query: &str, before: Option<u64>) {
    let content = json!({"query": query, "before": before});
    client
        .send_frame(&json!({"type": "SEARCH", "message_id": "s", "content": content}).to_string());
}

/// The first complete page for `query`.
fn page(client: &mut RawClient, query: &str, before: Option<u64>) -> SearchPage {
    wait_until("the index is complete", || {
        ask(client, query, before);
        let answer = client.wait_for("the answer", |msg| msg.message_id == "s");
        assert_eq!(answer.type_name(), "SEARCH", "{answer:?}");
        answer.content.parse().ok().filter(|page: &SearchPage| !page.incomplete)
    })
}

fn texts(page: &SearchPage) -> Vec<String> {
    page.messages.iter().map(|msg| msg.content.text().to_string()).collect()
}

pub(crate) fn find(client: &mut RawClient, query: &str) -> Vec<String> {
    texts(&page(client, query, None))
}

/// Says `text`, and waits until the server of `reader` finds it, and so all earlier messages.
fn mark(speaker: &mut RawClient, reader: &mut RawClient, text: &str) {
    speaker.chat_acked(ROOM, text, text);
    wait_until("it is found", || (find(reader, text) == [text]).then_some(()));
}

fn request(client: &mut RawClient, type_name: &'static str, room: &str, content: &impl Serialize) {
    let msg = client.message(type_name, "").in_room(room).with_content(content);
    let id = format!("r{}", crc32fast::hash(&msg.to_frame()));
    client.send(&msg.with_id(&id));
    let answer =
        client.wait_for("the answer", |msg| msg.message_id == id && msg.type_name() != "MODE");
    assert_ne!(answer.type_name(), "ERROR", "{answer:?}");
}

#[test]
fn a_user_finds_only_what_the_user_may_read_now() {
    let cluster = Cluster::start(3, &["--design", "raft"]);
    done(&cluster, 0, &["add", "alice", "--role", "admin"], "open sesame\n");
    let mut alice = log_in(&cluster, 0, "laptop", Some("open sesame")).unwrap();
    let mut bob = RawClient::join(cluster.address(1), "bob");
    let mut eve = RawClient::join(cluster.address(2), "eve");
    for room in [ROOM, "team", "secret", "keyed", "invited", "banned"] {
        alice.join_room(room, 0);
        alice.chat_acked(room, room, &format!("Tée in {room}"));
    }
    alice.chat_acked("alice+bob", "private", "tea for two");
    mark(&mut alice, &mut eve, "first");
    mark(&mut alice, &mut bob, "second");
    assert_eq!(find(&mut eve, "te").len(), 6, "she could join all rooms");

    let private = json!({"kind": "access", "room": "team", "change": "private"});
    request(&mut alice, "ACCOUNT", "", &private);
    let (key, ban) = (Rule::Key("k".into()), Rule::Ban("e*".into()));
    for (room, rule) in
        [("secret", Rule::Secret), ("keyed", key), ("invited", Rule::InviteOnly), ("banned", ban)]
    {
        request(&mut alice, "MODE", room, &Mode { change: ModeChange::Rule(rule) });
    }
    let in_lobby = format!("Tée in {ROOM}");
    let found = page(&mut eve, "te", None);
    assert_eq!((texts(&found), found.marks), (vec![in_lobby.clone()], vec![vec![(0, 3)]]));
    for query in ["in:team", "in:nowhere", "in:alice+bob"] {
        ask(&mut eve, query, None);
        let answer = eve.wait_for("the answer", |msg| msg.message_id == "s");
        let reason = answer.content.parse::<Refusal>().unwrap().reason;
        assert!(reason.contains("no room or person has the name"), "{query}");
    }
    for query in ["#secret", "in:@alice", "two", "", "\" * - from:"] {
        assert_eq!(page(&mut eve, query, None), SearchPage::default(), "{query}");
    }
    assert_eq!(find(&mut alice, "te").len(), 7);
    assert_eq!(find(&mut bob, "te"), ["tea for two", "Tée in banned", &in_lobby]);
    assert_eq!(find(&mut bob, "in:@alice"), ["tea for two"]);
    let with_key = JoinRoom { key: Some("k".into()), ..JoinRoom::default() };
    request(&mut bob, "JOIN_ROOM", "keyed", &with_key);
    assert_eq!(find(&mut bob, "#keyed from:alice after:2020-01-01"), ["Tée in keyed"]);
    assert!(find(&mut bob, "te before:2020-01-01").is_empty());

    let deletion = Deletion { target: ROOM.into(), ..Deletion::default() };
    request(&mut alice, "DELETE", ROOM, &deletion);
    assert!(find(&mut eve, "te").is_empty());
    ask(&mut eve, &"x".repeat(257), None);
    assert!(eve.expect_error("INVALID_FIELD").1.reason.contains("more than 256 characters"));

    // The next owner of a name does not find the conversations of the former one.
    request(&mut bob, "CLIENT_LEAVE", "", &json!({}));
    let mut other = RawClient::connect(cluster.address(1), Framing::Lines);
    assert_eq!(other.say_join("bob", "another session").type_name(), "ACK");
    assert!(find(&mut other, "two").is_empty());
}

#[test]
fn all_pages_are_found_after_a_restart_also_if_the_index_was_removed_or_damaged() {
    let mut cluster = Cluster::start(3, &["--design", "sequencer"]);
    let mut bob = RawClient::join(cluster.address(0), "bob");
    bob.join_room(ROOM, 0);
    let said: Vec<String> = (0..45).map(|number| format!("tea {number}")).collect();
    said.iter().enumerate().for_each(|(id, text)| bob.chat(ROOM, &id.to_string(), text));
    for index in 0..3 {
        let mut reader = RawClient::join(cluster.address(index), &format!("early{index}"));
        mark(&mut bob, &mut reader, &format!("mark{index}"));
    }
    cluster.stop_all();
    fs::remove_dir_all(cluster.servers[1].data.join("search")).unwrap();
    for file in fs::read_dir(cluster.servers[2].data.join("search")).unwrap() {
        let path = file.unwrap().path();
        let mut bytes = fs::read(&path).unwrap();
        bytes.iter_mut().skip(200).for_each(|byte| *byte ^= 0x55);
        fs::write(path, bytes).unwrap();
    }
    cluster.restart_all();
    for (index, server) in cluster.servers.iter().enumerate() {
        let mut reader = RawClient::join(cluster.address(index), &format!("late{index}"));
        wait_until("all is found", || (find(&mut reader, "mark0").len() == 1).then_some(()));
        let (mut found, mut before) = (Vec::new(), None);
        for more in [true, true, false] {
            let page = page(&mut reader, "tea", before);
            found.extend(texts(&page));
            before = page.next;
            assert_eq!(before.is_some(), more);
        }
        assert!(found.iter().rev().eq(&said), "{found:?}");
        assert_eq!(server.log().contains("is built again"), index == 2, "{}", server.log());
    }
}

#[test]
fn the_design_ring_says_that_it_has_no_search() {
    let cluster = Cluster::start(1, &[]);
    let mut bob = RawClient::join(cluster.address(0), "bob");
    ask(&mut bob, "tea", None);
    assert!(bob.expect_error("UNSUPPORTED").1.reason.ends_with("has no search"));
}
