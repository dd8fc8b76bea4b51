//! Accounts and rooms that get another home.

use serde_json::{Value, json};

use super::features::listed;
use super::people::Person;
use super::world::World;
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::directory::Class;

fn send(world: &mut World, subject: &str, to: &str) -> Value {
    world.order(0, "SITE", json!({"kind": "move", "subject": subject, "to": to}))
}

#[test]
fn a_person_takes_logins_marks_and_private_rooms_along() {
    let mut world = World::team(1, 0);
    world.done("bob", "CREATE", "notes", json!({}));
    world.enter("bob", "notes");
    ["notes", "bob+cem", "lobby"].into_iter().for_each(|room| world.say("bob", room, "keep"));
    world.done(
        "bob",
        "MARK",
        "notes",
        json!({"mark": "saved", "index": world.index(1, "notes", "keep")}),
    );
    let followed = json!({"mark": "followed", "index": world.index(1, "lobby", "hello")});
    world.done("bob", "MARK", "lobby", followed);
    world.say("cem", "lobby", "look, @bob");
    world.say("cem", "bob+cem", "unread");
    world.done("bob", "PROFILE", "", json!({"language": "ja"}));
    world.agree();
    send(&mut world, "person:bob", "s0");
    world.until("the old home has let go", |it| it.texts(1, "bob+cem").is_empty());
    assert_eq!(
        [0, 1, 2].map(|site| &*world.state(site).account("bob").unwrap().language),
        ["ja", "", ""]
    );
    assert!(
        world.people["bob"]
            .heard
            .iter()
            .any(|it| it.to_string().contains("belongs to the site s0"))
    );
    world.people.insert("bob".into(), Person::new(0, "bob"));
    let counts = ["lobby", "bob+cem", "notes"]
        .map(|it| listed(&mut world, "bob", it)["unread"].as_u64().unwrap_or(0));
    assert_eq!(counts, [1, 1, 0]);
    let marks = &world.state(0).marks;
    assert!(marks.saved("bob").eq([("notes", world.index(0, "notes", "keep"))]));
    assert!(marks.inbox("bob").iter().map(|it| it.index).eq([world.index(0, "lobby", "@bob")]));
    assert_eq!(marks.choice_of_thread("bob", world.index(0, "lobby", "hello")), Some(true));
    world.say("cem", "bob+cem", "moved");
    assert_eq!(world.texts(0, "bob+cem"), ["keep", "unread", "moved"]);
}

#[test]
fn a_person_takes_sections_along_and_a_status_ends_at_all_sites() {
    let mut world = World::team(1, 0);
    for section in [
        json!({"kind": "add", "id": "a", "name": "Work"}),
        json!({"kind": "put", "id": "a", "room_id": "lobby"}),
    ] {
        world.done("bob", "PROFILE", "", json!({ "section": section }));
    }
    world.done("bob", "PROFILE", "", json!({"status": "out", "status_lasts_ms": 30_000}));
    world.agree();
    send(&mut world, "person:bob", "s0");
    world.until("the old home has let go", |world| {
        world.state(1).account("bob").unwrap().sections().is_empty()
    });
    world.people.insert("bob".into(), Person::new(0, "bob"));
    let home = world.done("bob", "HOME", "", json!({}))["content"].clone();
    assert_eq!(home["sections"], json!([{"id": "a", "name": "Work", "rooms": ["lobby"]}]));
    assert!(world.state(2).account("bob").unwrap().sections().is_empty());
    for status in [json!("out"), Value::Null] {
        for reader in ["ann", "cem"] {
            let found = world.done(reader, "PEOPLE", "", json!({"names": ["bob"]}));
            assert_eq!(found["content"]["people"][0]["status"], status);
        }
        world.advance(30_000);
    }
}

#[test]
fn a_room_moves_through_a_crash_at_any_point_while_all_write() {
    let (mut world, mut count) = (World::team(1, 0), 1);
    for round in 0..12 {
        let to = (round + 1) % 3;
        send(&mut world, "room:lobby", &format!("s{to}"));
        for _ in 0..=round {
            ["ann", "bob", "cem"]
                .into_iter()
                .for_each(|it| _ = world.person(it).send("CHAT", "lobby", json!(it)));
            count += 3;
            world.advance(200);
        }
        let victim = (round + round % 2) % 3;
        world.sites[victim].restart(&format!("s{victim}n1"));
        world.reset(victim);
        world.until("it has moved", |it| {
            let is_known = |site| {
                it.state(site).sites.directory().home(&Class::Room.of("lobby"))
                    == Some(&format!("s{to}"))
            };
            (0..3).all(is_known) && it.people.values().all(|it| it.pending.is_empty())
        });
    }
    world.agree();
    assert_eq!(world.texts(0, "lobby").len(), count);
    (1..3).for_each(|site| assert_eq!(world.view(site, "lobby"), world.view(0, "lobby")));
}

#[test]
fn a_room_stays_if_its_next_home_is_lost() {
    let mut world = World::team(1, 0);
    send(&mut world, "room:lobby", "s1");
    world.until("it is frozen", |it| {
        it.state(0).sites.directory().is_frozen(&Class::Room.of("lobby"))
    });
    world.kill(1);
    let id = world.person("cem").send("CHAT", "lobby", json!("waits"));
    world.advance(12_000);
    world.order(2, "SITE", json!({"kind": "remove", "name": "s1", "lost": true}));
    assert_eq!(world.answer("cem", &id)["type"], "ACK");
}

#[test]
fn a_slip_moves_nothing_and_a_move_can_be_called_off() {
    let mut world = World::team(1, 0);
    world.cut_off(1);
    for (subject, to, words) in [
        ("room:lobyb", "s1", "no room"),
        ("person:zoe", "s1", "no account"),
        ("room:lobby", "s9", "no site"),
        ("room:lobby", "s1", r#""moving":1"#),
        ("room:lobby", "s0", r#""moving":0"#),
        ("site:s2", "s1", r#""moving":2"#),
        ("room:lobby", "s2", "being removed"),
        ("site:s2", "s2", r#""moving":0"#),
    ] {
        let answer = send(&mut world, subject, to);
        assert!(answer.to_string().contains(words), "{subject}: {answer}");
    }
}

#[test]
fn a_removal_is_answered_when_the_site_has_gone() {
    let mut world = World::team(1, 0);
    let answer = world.order(0, "SITE", json!({"kind": "remove", "name": "s1", "lost": false}));
    assert_eq!(answer["status"]["links"].as_array().unwrap().len(), 1, "{answer}");
    assert!(!world.state(0).sites.is_elsewhere("bob"));
}

/// Gives the servers of `site` the age limit `seconds`.
fn retain(world: &mut World, site: usize, seconds: u64) {
    world.order(site, "SETTINGS", json!({"values": {"retain": format!("{seconds}s")}}));
}

/// Lets a minute pass, and gives each site so many new messages of its own that it drops what is due.
fn let_messages_age(world: &mut World) {
    for round in 0..2 {
        for name in ["ann", "cem"] {
            world.enter(name, name);
            world.say(name, name, &"x".repeat(20_000));
        }
        world.advance(if round == 0 { 60_000 } else { 3000 });
    }
}

#[test]
fn a_room_and_a_conversation_keep_their_retention_until_the_new_home_sets_its_own() {
    let mut world = World::team(1, 0);
    world.say("bob", "bob+cem", "ours");
    retain(&mut world, 2, 30);
    for subject in ["room:lobby", "person:bob"] {
        send(&mut world, subject, "s2");
    }
    world.until("both have arrived", |world| world.state(2).settings.retentions.len() == 2);
    world.people.remove("bob");
    world.say("cem", "lobby", "moved");
    world.sites[2].restart("s2n1");
    let_messages_age(&mut world);
    assert_eq!(world.texts(2, "cem").len(), 1, "the site's own room is not spared");
    assert_eq!(world.texts(2, "bob+cem"), ["ours"]);
    (0..3).for_each(|site| assert_eq!(world.texts(site, "lobby"), ["hello", "moved"]));

    let check = json!({"values": {"retain": "30s"}, "check": true, "count_from": ""});
    assert_eq!(world.order(2, "SETTINGS", check)["deletes"], 3);
    retain(&mut world, 2, 30);
    let_messages_age(&mut world);
    assert!(world.texts(2, "bob+cem").is_empty() && world.texts(0, "lobby").is_empty());
}

#[test]
fn a_short_retention_moves_too_and_an_equal_one_needs_no_exception() {
    let mut world = World::team(1, 0);
    (0..2).for_each(|site| retain(&mut world, site, 30));
    for site in [1, 2] {
        send(&mut world, "room:lobby", &format!("s{site}"));
        world.until("it has moved", |world| {
            world.state(site).sites.directory().is_own(&Class::Room.of("lobby"))
        });
        world.agree();
    }
    assert_eq!([1, 2].map(|site| world.state(site).settings.retentions.len()), [0, 1]);
    world.say("cem", "lobby", "expires");
    let_messages_age(&mut world);
    assert_eq!([world.texts(2, "lobby").len(), world.texts(2, "cem").len()], [0, 2]);
}

#[test]
fn a_private_title_is_taken_at_all_sites_and_a_twin_from_a_cut_gets_no_private_text() {
    let mut world = World::team(1, 0);
    world.done("ann", "ROOM", "", json!({"is_new": true, "title": "draft", "private": true}));
    world.done("bob", "ROOM", "", json!({"is_new": true, "title": "Offer"}));
    world.done("ann", "ROOM", "draft", json!({"title": "Merger"}));
    world.agree();
    world.refused(
        "bob",
        ("ROOM", "", json!({"is_new": true, "title": "merger"})),
        "this name already",
    );
    world.refused("bob", ("ROOM", "offer", json!({"title": "Merger"})), "this name already");

    world.done("bob", "ROOM", "offer", json!({"title": "Other"}));
    world.agree();
    world.cut_off(1);
    world.done("ann", "ROOM", "draft", json!({"title": "Offer"}));
    world.done("bob", "ROOM", "offer", json!({"title": "Offer"}));
    world.cuts.clear();
    world.until("the twin is known", |world| world.state(0).rooms.about("offer").title == "Offer");
    for (prefer, typed) in [("id", "offer"), ("id", "Offer"), ("title", "Offer")] {
        let question = json!({"of": "room", "names": [typed], "prefer": prefer});
        let mut found = |name| {
            world.done(name, "RESOLVE", "", question.clone())["content"]["found"][0]["ids"].clone()
        };
        assert_eq!([found("ann"), found("bob")], [json!(["draft", "offer"]), json!(["offer"])]);
    }
}

#[test]
fn a_mention_crosses_a_move_and_a_read_one_stays_read() {
    let mut world = World::team(1, 0);
    world.done("ann", "CREATE", "board", json!({}));
    world.enter("ann", "board");
    world.agree();
    world.cut_off(0);
    world.done("ann", "INVITE", "board", json!({"user": "bob"}));
    world.say("ann", "board", "look, @bob");
    world.order(2, "SITE", json!({"kind": "move", "subject": "person:bob", "to": "s2"}));
    world.until("bob has moved", |world| !world.state(2).sites.is_elsewhere("bob"));
    world.people.insert("bob".into(), Person::new(2, "bob"));
    world.cuts.clear();
    world.until("the room is copied", |world| !world.texts(2, "board").is_empty());
    let is_read = |world: &World, site| {
        let (inbox, index) =
            (world.state(site).marks.inbox("bob"), world.index(site, "board", "@bob"));
        inbox.iter().find(|item| item.index == index).map(|item| item.is_read)
    };
    assert_eq!(is_read(&world, 2), Some(false));

    world.enter("bob", "board");
    world.done("bob", "READ", "board", json!({"until": world.state(2).log_time_ms()}));
    world.until("the first home has no copy", |world| world.texts(1, "board").is_empty());
    send(&mut world, "person:bob", "s1");
    world.until("bob has moved back", |world| !world.state(1).sites.is_elsewhere("bob"));
    assert_eq!(is_read(&world, 1), Some(true));
}

#[test]
fn a_conversation_with_an_erased_account_stays_with_the_other_person() {
    let mut world = World::team(1, 0);
    world.say("cem", "bob+cem", "mine");
    world.order(0, "ACCOUNT", json!({"kind": "erase", "name": "bob"}));
    world.people.remove("bob");
    world.agree();
    send(&mut world, "site:s1", "s0");
    world.until("the site is removed", |world| {
        assert!(world.texts(0, "bob+cem").is_empty());
        world.state(2).sites.directory().site("s1").is_none()
    });
    world.kill(1);
    let edit = json!({"index": world.index(2, "bob+cem", "mine"), "text": "still mine"});
    world.done("cem", "EDIT", "bob+cem", edit);
    world.advance(5000);
    assert_eq!(world.texts(2, "bob+cem"), ["still mine"]);
    assert!(world.texts(0, "bob+cem").is_empty());
}

#[test]
fn a_client_that_slept_while_its_room_was_copied_again_gets_each_message_once() {
    let mut world = World::team(1, 0);
    world.done("ann", "CREATE", "board", json!({}));
    world.enter("ann", "board");
    world.done("ann", "INVITE", "board", json!({"user": "bob"}));
    world.agree();
    world.enter("bob", "board");
    world.say("bob", "board", "seen");
    let mut asleep = world.people.remove("bob").unwrap();
    asleep.end = None;
    world.say("ann", "board", "missed");
    world.agree();
    world.done("ann", "INVITE", "board", json!({"user": "bob", "remove": true}));
    world.until("the copy is dropped", |world| world.texts(1, "board").is_empty());
    world.say("ann", "board", "meanwhile");
    world.done("ann", "INVITE", "board", json!({"user": "bob"}));
    world.agree();
    world.people.insert("bob".into(), asleep);
    world.say("bob", "board", "back");
    let heard: Vec<_> =
        world.people["bob"].heard_of("CHAT", "board").map(|chat| &chat["content"]).collect();
    assert_eq!(heard, ["seen", "missed", "meanwhile", "back"]);
}

#[test]
fn all_choices_to_follow_a_thread_move() {
    let mut world = World::team(1, 0);
    world.done("bob", "CREATE", "notes", json!({}));
    world.enter("bob", "notes");
    (0..101).for_each(|number| world.say("bob", "notes", &format!("root {number}")));
    for root in world.state(1).messages("notes") {
        world.done("bob", "MARK", "notes", json!({"mark": "followed", "index": root.seq}));
    }
    send(&mut world, "person:bob", "s0");
    world.until("bob has moved", |world| !world.state(0).sites.is_elsewhere("bob"));
    let (marks, roots) = (&world.state(0).marks, world.state(0).messages("notes"));
    let choices = roots.iter().map(|root| marks.choice_of_thread("bob", root.seq.unwrap()));
    assert!(choices.eq([Some(true); 101]));
}

#[test]
fn a_followed_thread_moves_although_its_room_is_not_joined() {
    let mut world = World::team(1, 0);
    world.enter("cem", "tea");
    world.say("cem", "tea", "green or black?");
    world.agree();
    let followed = json!({"mark": "followed", "index": world.index(1, "tea", "black?")});
    world.done("bob", "JOIN_ROOM", "tea", json!({"after": 0}));
    world.done("bob", "MARK", "tea", followed);
    assert!(world.state(1).rooms.member("bob", "tea").is_none());
    send(&mut world, "person:bob", "s0");
    world.until("bob has moved", |world| !world.state(0).sites.is_elsewhere("bob"));
    let root = world.index(0, "tea", "black?");
    assert_eq!(world.state(0).marks.choice_of_thread("bob", root), Some(true));
}

#[test]
fn a_bot_gets_the_events_between_its_move_and_its_next_connection() {
    let mut world = World::team(1, 0);
    world.done("bob", "DELIVERED", "", json!({}));
    world.people.remove("bob");
    send(&mut world, "person:bob", "s0");
    world.until("bob has moved", |world| !world.state(0).sites.is_elsewhere("bob"));
    world.say("ann", "lobby", "missed");
    world.people.insert("bob".into(), Person::new(0, "bob"));
    world.done("bob", "DELIVERED", "", json!({}));
    let position = world.state(0).account("bob").unwrap().delivery.as_ref().unwrap().index;
    let [old, missed] = ["hello", "missed"].map(|text| world.index(0, "lobby", text));
    assert!((old..missed).contains(&position));
}

#[test]
fn a_read_mention_stays_read_when_a_restored_home_sends_it_again() {
    let mut world = World::team(1, 0);
    // A move begins the rules of 0.7.
    send(&mut world, "person:cem", "s1");
    world.say("ann", "lobby", "first, @bob");
    world.agree();
    world.done("bob", "READ", "lobby", json!({"until": world.state(1).log_time_ms()}));
    world.agree();
    world.say("ann", "lobby", "second, @bob");
    world.agree();
    let indexes =
        ["hello", "first, @bob", "second, @bob"].map(|text| world.index(1, "lobby", text));
    let (mut state, lobby) = (world.state(1).clone(), || "lobby".to_string());
    let [base, _, last] = indexes.map(|index| state.stamps().stamp_at("lobby", index).unwrap());
    let rows = state.stamps().rows_after("lobby", base, last).unwrap();
    let base = Some((base, indexes[0]));
    let mut changes =
        vec![Change::Rewind { room_id: lobby().into(), last, base, tail: Vec::new() }];
    changes
        .extend([indexes[1], indexes[2], 0].map(|index| Change::Withdraw(lobby().into(), index)));
    changes.extend(rows.into_iter().map(|row| Change::Row(lobby().into(), row.into())));
    for change in changes {
        state.now.index += 1;
        state.route(&change.into_entry().into(), state.now.ms);
    }
    let again = state.marks.inbox("bob").iter().filter(|item| item.index > indexes[2]);
    assert_eq!(again.map(|item| item.is_read).collect::<Vec<_>>(), [true, false]);
}
