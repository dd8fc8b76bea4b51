//! EDIT, REACT, replies and TYPING.

use super::*;
use crate::storage::history::BlockSource;

#[test]
fn an_edit_replaces_the_text_once_and_only_clients_that_ask_are_told() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let old_client = team.cluster.member("n1", "dave", "lobby");
    let index = team.say(&bob, "lobby", "\u{1}ACTION wavs\u{1}");
    team.fill(&bob);
    team.take(&old_client);
    let edit = |text| ("EDIT", "lobby", json!({"index": index, "text": text}));
    team.send_as(&bob, "first", edit("wave"));
    team.send_as(&bob, "second", edit("waves"));
    let repeated = team.send_as(&bob, "first", edit("wave"));
    assert!(repeated.len() == 1 && repeated[0]["type"] == "ACK", "{repeated:?}");
    let texts: Vec<_> = team.updates(&alice).into_iter().map(|it| it.1["text"].clone()).collect();
    assert_eq!(texts, ["\u{1}ACTION wave\u{1}", "\u{1}ACTION waves\u{1}"]);
    assert_eq!(team.take(&old_client), [Value::Null; 0]);
    let told = team.send(&old_client, "HISTORY", "lobby", json!({"before": index + 1}));
    assert!(told.len() == 1 && told[0]["content"]["messages"][0]["content"] == texts[1]);
    let updates = updates_in(&team.send(&alice, "HISTORY", "lobby", json!({"before": index + 1})));
    assert!(matches!(&updates[..], [(at, it)] if *at == index && it["edited_ms"].is_u64()));
    // Two snapshots later no block has the former text.
    (0..4).for_each(|_| team.fill(&bob));
    for store in team.cluster.stores.values() {
        let blocks = store.ids().into_iter().flat_map(|id| store.get(id).unwrap().unpack());
        let all = String::from_utf8_lossy(&blocks.collect::<Vec<_>>()).into_owned();
        assert!(all.contains("waves") && !all.contains("wavs"));
    }
    team.check_states();
}

#[test]
fn a_client_that_returns_is_told_the_changes_of_the_messages_that_it_has() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let index = team.say(&alice, "lobby", "helo");
    team.cluster.hang_up(&carol);
    let react = |emoji, remove| json!({"index": index, "emoji": emoji, "remove": remove});
    team.done(&bob, "REACT", "lobby", react(":tada:", false));
    team.done(&alice, "REACT", "lobby", react("🎉", false));
    team.done(&alice, "REACT", "lobby", react("🎉", false));
    team.done(&bob, "REACT", "lobby", react("🎉", true));
    team.done(&alice, "EDIT", "lobby", json!({"index": index, "text": "hello"}));
    team.fill(&bob);
    let carol = team.cluster.connect("n1");
    team.log_in(&carol, "carol", json!({"secret": Secret::named("carol")}));
    let told = team.send(&carol, "JOIN_ROOM", "lobby", json!({"after": index}));
    assert_eq!(told[0]["content"]["history"], 12, "it counts no UPDATE");
    let updates = updates_in(&told);
    assert_eq!(updates.len(), 4, "{updates:?}");
    assert_eq!(updates[2].1["cause"], json!({"unreact": {"by": "bob", "emoji": "🎉"}}));
    assert_eq!(updates[3].1["reactions"], json!([{"emoji": "🎉", "by": ["alice"]}]));
    assert_eq!(updates[3].1["text"], "hello");
    let anew = team.send(&carol, "JOIN_ROOM", "lobby", json!({}));
    assert!(updates_in(&anew).len() == 1 && anew[2]["content"] == "hello", "{anew:?}");
    team.check_states();
}

#[test]
fn replies_make_a_thread_that_outlives_its_root() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let root = team.say(&alice, "lobby", "lunch?");
    team.fill(&alice);
    let first = team.reply(&bob, "lobby", root, "yes");
    let updates = team.updates(&carol);
    assert_eq!((updates[0].0, &updates[0].1["repliers"]), (root, &json!(["bob"])));
    assert_eq!(updates[1], (first, json!({"thread": root})));
    team.fill(&alice);
    let second = team.reply(&carol, "lobby", first, "me too");
    team.reply(&bob, "lobby", 999_999, "an ordinary message");
    team.fill(&alice);
    let thread = |team: &mut Team| {
        let page = team.done(&bob, "THREAD", "lobby", json!({"index": second}));
        page["messages"].as_array().unwrap().iter().map(|it| it["seq"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(thread(&mut team), [root, first, second]);
    for index in [first, root] {
        let page = team.done(&alice, "THREAD", "lobby", json!({"index": root, "after": index - 1}));
        let deletion = json!({"target": page["messages"][0]["message_id"], "index": index});
        team.done(&alice, "DELETE", "lobby", deletion);
    }
    let (at, last) = team.updates(&carol).pop().unwrap();
    assert_eq!((at, &last["replies"], &last["deleted"]), (root, &json!(1), &json!(true)));
    assert_eq!(thread(&mut team), [second]);
    team.check_states();
}

#[test]
fn a_client_that_returns_learns_that_a_reply_is_gone_which_it_only_had_the_count_of() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let root = team.say(&alice, "lobby", "lunch?");
    let reply = team.reply(&alice, "lobby", root, "no");
    team.done(
        &alice,
        "DELETE",
        "lobby",
        json!({"target": format!("r{}", team.last_id), "index": reply}),
    );
    team.take(&bob);
    assert_eq!(
        updates_in(&team.send(&bob, "JOIN_ROOM", "lobby", json!({"after": root}))),
        [(root, json!(null))]
    );
}

#[test]
fn a_user_without_the_right_changes_and_reads_nothing() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let index = team.say(&bob, "lobby", "mine");
    let edit = |index, text| json!({"index": index, "text": text});
    assert_eq!(team.refused(&alice, "EDIT", "lobby", edit(index, "an admin's")), "NOT_ALLOWED");
    assert_eq!(
        team.refused(&bob, "EDIT", "lobby", edit(index, "\u{1}TOPIC x\u{1}")),
        "NOT_ALLOWED"
    );
    assert_eq!(team.refused(&bob, "EDIT", "lobby", edit(index, " ")), "INVALID_FIELD");
    let markup = json!({"index": index, "emoji": "<b>"});
    assert_eq!(team.refused(&bob, "REACT", "lobby", markup), "INVALID_FIELD");
    team.done(&bob, "CREATE", "plans", json!({}));
    team.done(&bob, "JOIN_ROOM", "plans", json!({}));
    let secrets = [
        ("plans", team.say(&bob, "plans", "@carol")),
        ("alice+bob", team.say(&bob, "alice+bob", "@carol")),
    ];
    for (room, index) in secrets {
        let all = json!({"index": index, "text": "x", "emoji": "🎉", "user": "carol"});
        for kind in ["EDIT", "REACT", "THREAD", "TYPING", "FOLLOW"] {
            assert_eq!(team.refused(&carol, kind, room, all.clone()), "NOT_A_MEMBER", "{kind}");
        }
        for kind in ["EDIT", "REACT", "THREAD"] {
            assert_eq!(team.refused(&carol, kind, "lobby", all.clone()), "NOT_FOUND", "{kind}");
        }
        assert_eq!(team.refused(&carol, "ROOMS", room, json!({})), "NOT_ALLOWED");
    }
    assert_eq!(team.done(&carol, "INBOX", "", json!({}))["items"], json!([]));
    team.done(
        &alice,
        "ACCOUNT",
        "",
        json!({"kind": "access", "room": "lobby", "change": "archived"}),
    );
    for kind in ["EDIT", "REACT", "TYPING"] {
        let all = json!({"index": index, "text": "x", "emoji": "🎉"});
        assert_eq!(team.refused(&bob, kind, "lobby", all), "NOT_ALLOWED", "{kind}");
    }
}

#[test]
fn a_block_whose_messages_grow_is_split() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    let indexes = ["a", "b", "c", "d", "e"].map(|text| team.say(&bob, "lobby", text));
    for index in indexes {
        team.done(&bob, "EDIT", "lobby", json!({"index": index, "text": "x".repeat(2000)}));
    }
    team.cluster.advance(1200);
    let store = team.cluster.stores.values().next().unwrap();
    assert!(store.ids().into_iter().all(|id| store.get(id).unwrap().unpack().len() < 2500));
    let page = team.done(&bob, "HISTORY", "lobby", json!({}));
    assert_eq!(page["messages"].as_array().unwrap().len(), 5);
    team.check_states();
}

#[test]
fn typing_reaches_the_others_in_the_room_without_an_entry() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let before = entries(&team.cluster, "n3").len();
    assert_eq!(team.send(&alice, "TYPING", "alice+bob", json!({})), [Value::Null; 0]);
    team.send(&alice, "TYPING", "lobby", json!({"thread": 5}));
    let in_lobby = json!({"type": "TYPING", "sender_id": "alice", "room_id": "lobby", "content": {"thread": 5}});
    let in_private = json!({"type": "TYPING", "sender_id": "alice", "room_id": "alice+bob"});
    assert_eq!(team.take(&bob), [in_private, in_lobby.clone()]);
    assert_eq!(team.take(&carol), [in_lobby]);
    assert_eq!(entries(&team.cluster, "n3").len(), before);
}

#[test]
fn a_history_without_replies_has_the_last_messages_of_the_room() {
    assert_history_skips_replies(false, 1);
    // Blocks with a deleted message are read, so the first search ends early.
    assert_history_skips_replies(true, 2);
}

fn assert_history_skips_replies(has_deletions: bool, expected_searches: usize) {
    let mut team = Team::with_history(32 << 10, 8 << 20);
    let alice = team.users[0].clone();
    let [first, root] = ["first", "root"].map(|text| team.say(&alice, "lobby", text));
    team.reply(&alice, "lobby", root, "only in the thread");
    let also = team.say(
        &alice,
        "lobby",
        &format!("\u{1}TAGS +draft/reply={root};+roundtable/in-room\u{1}also"),
    );
    for _ in 0..14 {
        for _ in 0..2 {
            if has_deletions {
                let index = team.reply(&alice, "lobby", root, "gone");
                let target = format!("r{}", team.last_id);
                team.done(&alice, "DELETE", "lobby", json!({"target": target, "index": index}));
            }
            team.reply(&alice, "lobby", root, &"long ".repeat(5_000));
        }
        team.cluster.advance(1200);
    }
    for (last, expected) in [(1, &[also][..]), (2, &[root, also]), (50, &[first, root, also])] {
        let (mut asked, mut found, mut searches) =
            (json!({"last": last, "without_replies": true}), Vec::new(), 1);
        loop {
            let page = team.done(&alice, "HISTORY", "lobby", asked.clone());
            found.extend(
                page["messages"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|said| said["seq"].as_u64().unwrap()),
            );
            asked["after"] = page["next"].clone();
            match (&page["next"], &page["earlier"]) {
                (Value::Null, Value::Null) => break,
                (Value::Null, earlier) => {
                    (asked["before"], searches) = (earlier.clone(), searches + 1);
                }
                _ => {}
            }
        }
        assert_eq!((&found[..], searches), (expected, expected_searches));
    }
}
