//! Each feature across sites. Mostly bob acts at one mirror, and cem looks at the other one. `tests/sites` has those that need processes.

use serde_json::{Value, json};

use super::people::{Person, orders_for};
use super::world::{World, message};
use crate::protocol::Envelope;

fn team() -> World {
    World::team(1, 0)
}

/// bob says `text`. Returns its index at his site and at cem's, which differ.
fn said(world: &mut World, text: &str) -> (u64, u64) {
    world.say("bob", "lobby", text);
    world.agree();
    let indexes = (world.index(1, "lobby", text), world.index(2, "lobby", text));
    assert_ne!(indexes.0, indexes.1);
    indexes
}

/// What cem was told last about the message at `index`, once all sites agree.
fn update(world: &mut World, index: u64) -> Value {
    world.agree();
    assert!((1..3).all(|site| world.view(site, "lobby") == world.view(0, "lobby")));
    world.person("cem").heard_of("UPDATE", "lobby").filter(|it| it["seq"] == index).last().unwrap()
        ["content"]
        .clone()
}

pub(super) fn listed(world: &mut World, name: &str, room: &str) -> Value {
    world.agree();
    let all = world.done(name, "ROOMS", "", Value::Null);
    all["content"]["rooms"]
        .as_array()
        .unwrap()
        .iter()
        .find(|it| it["room_id"] == room)
        .cloned()
        .unwrap_or_default()
}

#[test]
fn an_edit_finds_its_message_in_the_store() {
    let mut world = team();
    let (here, there) = said(&mut world, "teh plan");
    (0..20).for_each(|_| world.say("ann", "lobby", &"filler ".repeat(40)));
    (0..3).for_each(|site| world.sites[site].restart(&format!("s{site}n1")));
    world.done("bob", "EDIT", "lobby", json!({"index": here, "text": "the plan"}));
    assert_eq!(world.texts(1, "lobby")[1], "the plan", "the ACK follows the mirror");
    assert_eq!(update(&mut world, there)["text"], "the plan");
    world.refused(
        "cem",
        ("EDIT", "lobby", json!({"index": there, "text": "mine"})),
        "only its sender",
    );
}

#[test]
fn reactions_of_two_sites_add_up() {
    let mut world = team();
    let (here, there) = said(&mut world, "done");
    world.done("bob", "REACT", "lobby", json!({"index": here, "emoji": "🎉"}));
    world.done("cem", "REACT", "lobby", json!({"index": there, "emoji": "🎉"}));
    assert_eq!(
        update(&mut world, there)["reactions"],
        json!([{"emoji": "🎉", "by": ["bob", "cem"]}])
    );
}

#[test]
fn a_thread_has_its_root_at_each_site() {
    let mut world = team();
    let (here, there) = said(&mut world, "lunch?");
    world.say("cem", "lobby", &format!("\u{1}TAGS +draft/reply={there}\u{1}yes"));
    assert_eq!(update(&mut world, there)["repliers"], json!(["cem"]));
    let thread = world.done("bob", "THREAD", "lobby", json!({"index": here}));
    assert_eq!(
        thread["content"]["messages"][1]["content"],
        format!("\u{1}TAGS +draft/reply={here}\u{1}yes")
    );
    assert_eq!(
        listed(&mut world, "bob", "lobby")["threads"],
        json!([{"index": here, "unread": 1, "read_index": here}])
    );
}

#[test]
fn a_pin_is_listed_until_its_message_is_deleted() {
    let mut world = team();
    let (here, there) = said(&mut world, "the code is 1234");
    world.done("bob", "PIN", "lobby", json!({"index": here}));
    assert_eq!(update(&mut world, there)["pinned"], true);
    let pinned = &world.done("cem", "MARKED", "lobby", json!({}))["content"]["messages"][0];
    world.done("bob", "DELETE", "lobby", json!({"target": pinned["message_id"]}));
    world.agree();
    assert_eq!(
        (
            world.state(2).messages.pins("lobby").count(),
            world.people["cem"].heard_of("DELETE", "lobby").count()
        ),
        (0, 1)
    );
}

#[test]
fn a_message_is_deleted_while_it_is_in_the_outbox() {
    let mut world = team();
    world.cut_off(1);
    let id = world.person("bob").send("CHAT", "lobby", json!("oops"));
    let deletion = world.person("bob").send("DELETE", "lobby", json!({"target": id}));
    world.advance(1000);
    world.cuts.clear();
    assert_eq!(world.answer("bob", &deletion)["type"], "ACK");
    world.agree();
    (0..3).for_each(|site| assert_eq!(world.texts(site, "lobby"), ["hello"]));
}

#[test]
fn a_mention_reaches_the_inbox_at_the_home_of_its_account() {
    let mut world = team();
    ["@cem look", "@channel look", "@here look"]
        .into_iter()
        .for_each(|text| world.say("bob", "lobby", text));
    assert_eq!(listed(&mut world, "cem", "lobby")["mentions"], 3);
    assert!(world.state(0).marks.inbox("cem").is_empty());
}

#[test]
fn a_late_message_counts_as_unread() {
    let mut world = team();
    world.cut_off(2);
    world.say("bob", "lobby", "early");
    world.advance(2000);
    world.done("cem", "READ", "lobby", json!({"until": 1_u64 << 50}));
    assert_eq!(listed(&mut world, "cem", "lobby")["unread"].as_u64().unwrap_or(0), 0);
    world.cuts.clear();
    world.advance(3000);
    let room = listed(&mut world, "cem", "lobby");
    assert_eq!([&room["unread"], &room["members"]], [1, 3]);
}

#[test]
fn what_arrives_while_a_message_waits_for_its_home_stays_unread() {
    let mut world = team();
    world.done("cem", "READ", "lobby", json!({"until": 1_u64 << 50}));
    world.cut_off(2);
    world.say("bob", "lobby", "can you sign?");
    let id = world.person("cem").send_as("1-keep-unread".into(), "CHAT", "lobby", &json!("hi"));
    world.advance(1000);
    world.cuts.clear();
    assert_eq!(world.answer("cem", &id)["type"], "ACK");
    assert_eq!(listed(&mut world, "cem", "lobby")["unread"], 1);
}

#[test]
fn a_conversation_is_stored_at_two_sites() {
    let mut world = team();
    world.say("cem", "bob+cem", "psst");
    world.say("bob", "bob+cem", "yes?");
    assert_eq!(listed(&mut world, "cem", "bob+cem")["unread"], 1);
    assert_eq!(
        [0, 1, 2].map(|site| world.texts(site, "bob+cem").join(" ")),
        ["", "psst yes?", "psst yes?"]
    );
}

#[test]
fn two_sites_make_the_same_group_at_once() {
    let mut world = team();
    let id = world.person("bob").send("CREATE", "", json!({"members": ["ann", "cem"]}));
    let room = world.done("cem", "CREATE", "", json!({"members": ["ann", "bob"]}))["room_id"]
        .as_str()
        .unwrap()
        .to_string();
    assert_eq!(world.answer("bob", &id)["room_id"], room);
    assert!(listed(&mut world, "ann", &room).is_null());
    world.enter("cem", &room);
    world.say("cem", &room, "hi both");
    assert_eq!(listed(&mut world, "ann", &room)["unread"], 1);
}

#[test]
fn a_private_room_follows_its_members() {
    let mut world = team();
    world.done("bob", "CREATE", "plans", json!({}));
    world.enter("bob", "plans");
    world.say("bob", "plans", "secret for @cem");
    for _ in 0..2 {
        world.done("bob", "INVITE", "plans", json!({"user": "cem"}));
        let room = listed(&mut world, "cem", "plans");
        assert_eq!((room["unread"].as_u64().unwrap_or(0), &room["members"]), (0, &json!(2)));
        world.enter("cem", "plans");
        world.say("cem", "plans", "secret answer");
        assert_eq!(world.view(2, "plans"), world.view(1, "plans"));
        world.done("bob", "KICK", "plans", json!({"user": "cem"}));
        assert!(listed(&mut world, "cem", "plans").is_null());
        for (site, name) in [(0, "ann"), (2, "cem")] {
            world.refused(name, ("JOIN_ROOM", "plans", json!({})), "NOT_ALLOWED");
            assert!(world.texts(site, "plans").is_empty());
        }
    }
}

#[test]
fn a_removed_member_cannot_write_from_behind_a_cut() {
    let mut world = team();
    world.done("bob", "CREATE", "plans", json!({"members": ["cem"]}));
    world.agree();
    world.enter("cem", "plans");
    world.cut_off(2);
    world.done("bob", "INVITE", "plans", json!({"user": "cem", "remove": true}));
    let id = world.person("cem").send("CHAT", "plans", json!("still here"));
    world.advance(2000);
    world.cuts.clear();
    assert_eq!(world.answer("cem", &id)["type"], "ERROR");
    world.agree();
    assert!(world.texts(1, "plans").is_empty() && world.state(2).sites.outbox().queues.is_empty());
}

#[test]
fn a_moderator_at_a_mirror_sets_the_topic_bans_and_invites() {
    let mut world = team();
    world.done("ann", "MODE", "lobby", json!({"change": {"moderator": "bob"}}));
    world.done("bob", "TOPIC", "lobby", json!({"text": "tea"}));
    world.agree();
    world.done("bob", "MODE", "lobby", json!({"change": {"rule": {"ban": "cem"}}}));
    world.done("bob", "KICK", "lobby", json!({"user": "cem", "reason": "noise"}));
    assert_eq!(listed(&mut world, "ann", "lobby")["members"], 2);
    assert_eq!(
        ["TOPIC", "MODE", "KICK"].map(|kind| world.people["cem"].heard_of(kind, "lobby").count()),
        [1, 2, 1]
    );
    world.refused("cem", ("JOIN_ROOM", "lobby", json!({})), "BANNED");
    world.done("bob", "ROOM", "", json!({"title": "Tea time"}));
    world.done("bob", "INVITE", "tea-time", json!({"user": "cem"}));
    assert_eq!(listed(&mut world, "cem", "tea-time")["title"], "Tea time");
}

#[test]
fn a_late_change_of_rights_does_not_undo_a_newer_one() {
    let mut world = team();
    world.done("ann", "MODE", "lobby", json!({"change": {"moderator": "bob"}}));
    world.agree();
    world.cut_off(1);
    let id = world.person("bob").send("MODE", "lobby", json!({"change": {"no_rule": "moderated"}}));
    world.advance(12_000);
    world.done("ann", "MODE", "lobby", json!({"change": {"rule": "moderated"}}));
    world.cuts.clear();
    assert!(world.answer("bob", &id).to_string().contains("while this one waited"));
    world.refused("cem", ("CHAT", "lobby", json!("may I?")), "NOT_ALLOWED");
}

#[test]
fn an_admin_disables_an_account_of_another_site() {
    let mut world = team();
    world.done("ann", "ACCOUNT", "", json!({"kind": "disable", "name": "cem", "disabled": true}));
    world.agree();
    assert!(
        !world.people["cem"].is_welcome
            && (0..3).all(|site| world.state(site).account("cem").unwrap().is_disabled)
    );
    assert_eq!(world.order(2, "AUDIT", json!({"name": "cem"}))["records"][0]["by"], "ann");
    world.refused(
        "ann",
        ("ACCOUNT", "", orders_for("bob", "member")[1].clone()),
        "belongs to another site",
    );
}

#[test]
fn an_erased_account_leaves_all_sites_and_its_name_stays_taken() {
    let mut world = team();
    said(&mut world, "my address");
    world.done(
        "bob",
        "REACT",
        "lobby",
        json!({"index": world.index(1, "lobby", "hello"), "emoji": "🎉"}),
    );
    world.cut_off(0);
    world.person("bob").send("CHAT", "lobby", json!("my address again"));
    world.advance(5000);
    world.order(2, "ACCOUNT", json!({"kind": "erase", "name": "bob"}));
    world.agree();
    assert!(
        world.texts(2, "lobby") == ["hello"] && world.state(1).sites.outbox().queues.is_empty()
    );
    world.cuts.clear();
    world.say("ann", "lobby", "later");
    world.advance(4000);
    assert!(
        world.texts(0, "lobby") == ["hello", "later"] && world.view(0, "lobby")[0][4].is_null()
    );
    assert!((1..3).all(|site| world.view(site, "lobby") == world.view(0, "lobby")));
    assert!(
        world
            .order(1, "ACCOUNT", orders_for("bob", "member")[0].clone())
            .to_string()
            .contains("no name is used twice")
    );
}

#[test]
fn an_account_has_one_home_where_it_logs_in() {
    let mut world = team();
    let [add, _] = orders_for("dan", "member");
    let operators = [1, 2].map(|site| (site, world.begin_order(site, "ACCOUNT", &add).unwrap()));
    world.agree();
    let mut answers = operators.map(|(site, end)| world.sites[site].take(&end)[0].type_name());
    answers.sort_unstable();
    assert_eq!(answers, ["ACCOUNT", "ERROR"]);
    world.people.insert("bob".into(), Person::new(2, "bob"));
    world.advance(200);
    assert!(
        world.people["bob"].heard[0]
            .to_string()
            .contains("belongs to the site s1; log in at http://s1n1:1/")
    );
}

#[test]
fn an_invitation_for_many_claims_the_name_of_each_newcomer() {
    let mut world = team();
    world.done("ann", "ACCOUNT", "", json!({"kind": "role", "name": "bob", "role": "admin"}));
    world.done("bob", "ROOM", "lobby", json!({"default": true}));
    world.done("bob", "TEAM", "", json!({"kind": "name", "name": "Acme"}));
    let id = &orders_for("many", "member")[1]["token"]["id"];
    world.done(
        "bob",
        "TEAM",
        "",
        json!({"kind": "invite", "id": id, "lasts_ms": 100_000, "uses": 5}),
    );
    let (dan, join) = (
        world.sites[1].connect("s1n1"),
        json!({"password": super::people::token_of("many"), "new_password": "open sesame 12"}),
    );
    world.sites[1].say(
        &dan,
        Envelope { sender_id: "dan".into(), ..message("CLIENT_JOIN", "hello", "", &join) },
    );
    assert_eq!(listed(&mut world, "cem", "lobby")["members"], 4);
    assert_eq!(
        (world.sites[1].take(&dan).pop().unwrap().type_name(), world.state(2).people.team_name()),
        ("ACK", "Acme")
    );
}

#[test]
fn typing_and_presence_are_hints_that_expire() {
    let mut world = World::team(3, 0);
    let online = |world: &mut World| {
        world.done("cem", "PRESENCE", "", json!({"names": ["bob"]}))["content"]["online"].clone()
    };
    world.done("bob", "AWAY", "", json!({"text": "lunch"}));
    world.person("bob").send("TYPING", "lobby", json!({}));
    world.agree();
    assert_eq!(
        (online(&mut world), world.people["cem"].heard_of("TYPING", "lobby").count()),
        (json!({"bob": "lunch"}), 1)
    );
    world.kill(1);
    world.kill(0);
    world.advance(22_000);
    assert_eq!(online(&mut world), json!({}));
}

#[test]
fn a_link_names_the_same_message_at_each_site_for_its_readers() {
    let mut world = team();
    let (here, there) = said(&mut world, "look");
    world.say("bob", "ann+bob", "psst");
    world.add(1, "dan", "member");
    let index = world.index(1, "ann+bob", "psst");
    let mut complete = |name, room, link| {
        world.done(name, "HOME", room, json!({"link": link}))["content"]["link"].clone()
    };
    let link = complete("bob", "lobby", json!({"index": here}));
    assert_eq!(complete("cem", "lobby", link)["index"], there);
    assert_eq!(
        complete("dan", "ann+bob", json!({"index": index})),
        json!({"index": 0, "stamp": 0})
    );
}
