//! Sites that join, are cut off, and are removed.

use serde_json::json;

use super::features::listed;
use super::people::{Person, orders_for};
use super::world::World;
use crate::protocol::{Message, RecordType};
use crate::server::replicated_log::LogEngine;
use crate::server::settings::Retain;

#[test]
fn a_first_copy_has_all_details_and_notifies_nobody() {
    let mut world = World::apart(2, 1, 0);
    world.add(0, "ann", "admin");
    world.enter("ann", "lobby");
    let id = world.person("ann").send("CHAT", "lobby", json!("root"));
    (0..300).for_each(|number| {
        _ = world.person("ann").send("CHAT", "lobby", json!(format!("@channel {number}")));
    });
    world.agree();
    let (root, other) = (world.index(0, "lobby", "root"), world.index(0, "lobby", " 7"));
    world.say("ann", "lobby", &format!("\u{1}TAGS +draft/reply={root}\u{1}reply"));
    world.done("ann", "DELETE", "lobby", json!({"target": id}));
    world.done("ann", "PIN", "lobby", json!({"index": other}));
    world.link(1);
    world.add(1, "bob", "member");
    world.enter("bob", "lobby");
    world.say("bob", "lobby", "hello");
    world.sites[1].restart("s1n1");
    world.say("bob", "lobby", "again");
    assert_eq!(world.view(1, "lobby"), world.view(0, "lobby"));
    assert_eq!(
        world.state(1).messages("lobby")[0].timestamp,
        world.state(0).messages("lobby")[0].timestamp
    );
    assert!(world.state(1).marks.inbox("bob").is_empty());
}

#[test]
fn linking_can_be_repeated_and_refuses_what_would_clash() {
    let mut world = World::apart(3, 1, 0);
    world.link(1);
    world.link(1);
    let own = world.order(2, "SITE", json!({"kind": "list"}))["own"].clone();
    world.add(2, "ann", "member");
    for (site, order, words) in [
        (2, json!({"kind": "introduce", "name": "s2"}), "no accounts"),
        (1, json!({"kind": "introduce", "name": "other"}), "a site already"),
        (
            0,
            json!({"kind": "admit", "name": "s1", "site": own, "first": "s0"}),
            "has or had this name",
        ),
        (
            1,
            json!({"kind": "admit", "name": "s2", "site": own, "first": "s0"}),
            "only the first site",
        ),
        (2, json!({"kind": "admit", "name": "s2", "site": own, "first": "s0"}), "to itself"),
        (0, json!({"kind": "remove", "name": "s0", "lost": true}), "take over"),
        (0, json!({"kind": "remove", "name": "s9", "lost": true}), "no site with this name"),
        (2, json!({"kind": "resume"}), "is not a site"),
    ] {
        let answer = world.order(site, "SITE", order);
        assert!(answer["reason"].as_str().is_some_and(|it| it.contains(words)), "{answer}");
    }
}

#[test]
fn a_site_that_is_cut_off_goes_on_with_its_own_rooms() {
    let mut world = World::team(1, 0);
    world.enter("bob", "tea");
    world.say("bob", "tea", "before");
    world.cut_off(1);
    let id = world.person("bob").send("CHAT", "lobby", json!("pending"));
    world.advance(12_000);
    world.person("bob").end = None;
    world.say("bob", "tea", "during");
    world.person("bob").send("CHAT", "lobby", json!("waits"));
    world.refused("bob", ("TOPIC", "lobby", json!({"text": "refused"})), "cannot be reached");
    world.refused("bob", ("CREATE", "plans", json!({})), "needs the first site");
    assert_eq!(
        ["lobby", "tea"].map(|room| listed(&mut world, "bob", room)["waits_for"].clone()),
        [json!("s0"), json!(null)]
    );
    let link = &world.order(1, "SITE", json!({"kind": "list"}))["status"]["links"][0];
    assert!(
        link["state"] == "down" && link["outbox"] == 2 && world.people["bob"].pending.len() == 2,
        "{link}"
    );
    world.cuts.clear();
    assert_eq!(world.answer("bob", &id)["type"], "ACK");
    assert!(listed(&mut world, "bob", "lobby")["waits_for"].is_null());
    world.agree();
    assert_eq!(
        ["lobby", "tea"].map(|it| world.texts(2, it).join(" ")),
        ["hello pending waits", "before during"]
    );
}

#[test]
fn mirrors_take_over_from_a_lost_first_site() {
    let mut world = World::team(1, 0);
    world.done("ann", "CREATE", "plans", json!({"members": ["cem"]}));
    world.say("ann", "ann+cem", "psst");
    world.agree();
    world.enter("cem", "plans");
    world.say("cem", "plans", "before");
    // The home stores this message, but only the third site learns that.
    world.cuts.extend([(0, 1), (2, 1)]);
    world.person("bob").send("CHAT", "lobby", json!("stored"));
    world.advance(1000);
    world.kill(0);
    world.reset(1);
    world.cuts.clear();
    let id = world.person("cem").send("CHAT", "lobby", json!("pending"));
    world.advance(8000);
    assert!(
        world
            .order(1, "SITE", json!({"kind": "remove", "name": "s0", "lost": false}))
            .to_string()
            .contains("--lost")
    );
    world.order(1, "SITE", json!({"kind": "remove", "name": "s0", "lost": true}));
    assert_eq!(world.answer("cem", &id)["type"], "ACK");
    world.say("cem", "plans", "after");
    world.order(1, "ACCOUNT", orders_for("ann", "admin")[1].clone());
    world.people.insert("ann".into(), Person::new(1, "ann"));
    world.say("ann", "ann+cem", "back");
    world.enter("ann", "lobby");
    world.done(
        "ann",
        "EDIT",
        "lobby",
        json!({"index": world.index(1, "lobby", "hello"), "text": "edited"}),
    );
    world.add(2, "dan", "member");
    world.agree();
    for site in [1, 2] {
        assert_eq!(
            ["lobby", "plans", "ann+cem"].map(|it| world.texts(site, it).join(" ")),
            ["edited stored pending", "before after", "psst back"]
        );
    }
}

/// The mirror asks for the rows after its own branch, and has left that branch when the empty answer arrives.
#[test]
fn a_mirror_that_leaves_its_branch_copies_the_room_without_a_further_message() {
    let mut world = World::team(1, 0);
    world.cut_off(1);
    world.say("cem", "lobby", "stray");
    world.kill(0);
    world.reset(1);
    world.advance(12_000);
    world.order(1, "SITE", json!({"kind": "remove", "name": "s0", "lost": true}));
    world.say("bob", "lobby", "alone");
    world.cuts.clear();
    world.until("the home has adopted the stray", |world| world.texts(1, "lobby").len() == 3);
    world.advance(5000);
    assert_eq!(world.texts(2, "lobby"), ["hello", "alone", "stray"]);
}

#[test]
fn a_removed_site_learns_of_it_and_can_only_be_read() {
    for is_cut in [false, true] {
        let mut world = World::team(1, 0);
        world.enter("cem", "tea");
        world.say("cem", "tea", "before");
        if is_cut {
            world.agree();
            world.cut_off(2);
            world.advance(12_000);
        }
        world.order(1, "SITE", json!({"kind": "remove", "name": "s2", "lost": is_cut}));
        world.until("it is removed", |it| it.state(0).sites.directory().site("s2").is_none());
        world.cuts.clear();
        world.enter("ann", "tea");
        world.say("ann", "tea", "after");
        world.advance(4000);
        world.say("ann", "tea", "later");
        if is_cut {
            world.refused("cem", ("CHAT", "tea", json!("too late")), "was removed");
        } else {
            world.people.insert("cem".into(), Person::new(1, "cem"));
            world.enter("cem", "tea");
        }
        assert_eq!(
            world.order(2, "SITE", json!({"kind": "list"}))["status"]["standing"],
            "removed"
        );
        world.agree();
        assert_eq!(world.texts(0, "tea"), ["before", "after", "later"]);
        assert!(!world.texts(2, "tea").contains(&"later".into()) && world.count_links() == 1);
    }
}

#[test]
fn mirrors_drop_what_the_home_no_longer_retains() {
    let mut world = World::team(1, 0);
    world.cut_off(2);
    world.advance(5000);
    world.sites[0].nodes.values_mut().for_each(|it| it.node.config.retain = Retain::Bytes(2000));
    (0..30).for_each(|number| world.say("bob", "lobby", &format!("text {number}")));
    world.cuts.clear();
    world.advance(5000);
    assert!((5..20).contains(&world.texts(0, "lobby").len()));
    (1..3).for_each(|site| assert_eq!(world.texts(site, "lobby"), world.texts(0, "lobby")));
}

#[test]
fn a_room_that_closes_and_opens_leaves_a_site_and_returns() {
    let mut world = World::team(1, 0);
    world.done("cem", "ROOM", "lobby", json!({"leave": true}));
    world.agree();
    world.done("ann", "ROOM", "lobby", json!({"private": true}));
    world.say("bob", "lobby", "among us");
    world.agree();
    assert!(world.texts(2, "lobby").is_empty());
    world.done("ann", "ROOM", "lobby", json!({"private": false}));
    world.agree();
    world.enter("cem", "lobby");
    let texts = world.texts(2, "lobby");
    let sentences: Vec<_> = texts.iter().filter_map(|text| text.split('.').next()).collect();
    assert_eq!(sentences, ["hello", "made this room private", "among us", "made this room public"]);
    ["ann", "bob", "cem"]
        .into_iter()
        .for_each(|it| assert_eq!(listed(&mut world, it, "lobby")["members"], 3));
}

#[test]
fn a_new_account_gets_no_conversation_of_an_earlier_namesake() {
    let mut world = World::apart(2, 1, 0);
    ["ann", "bob"].into_iter().for_each(|name| world.add(0, name, "member"));
    world.say("bob", "ann+bob", "of the first bob");
    world.order(0, "ACCOUNT", json!({"kind": "remove", "name": "bob"}));
    world.link(1);
    world.agree();
    // The link begins anew when the name is granted, but not used yet.
    world.begin_order(1, "ACCOUNT", &orders_for("bob", "member")[0]);
    world.until("it is granted", |it| it.state(0).sites.is_elsewhere("bob"));
    world.reset(1);
    world.add(1, "bob", "member");
    world.say("bob", "ann+bob", "of the second bob");
    assert_eq!(
        (world.texts(0, "ann+bob").len(), world.texts(1, "ann+bob")),
        (2, vec!["of the second bob".into()])
    );
}

#[test]
fn the_retention_of_a_home_holds_at_a_site_that_retains_less() {
    let mut world = World::team(1, 0);
    world.sites[1].nodes.values_mut().for_each(|it| {
        it.node.config.retain = Retain::Bytes(2000);
        it.node.config.retain_rooms = vec!["lobby=1s".parse().unwrap()];
    });
    world.enter("bob", "own");
    for room in ["lobby", "own"] {
        (0..30).for_each(|number| world.say("bob", room, &format!("text {number}")));
    }
    world.advance(5000);
    assert_eq!(world.texts(1, "lobby").len(), 31);
    assert!(world.texts(1, "own").len() < 20);
}

#[test]
fn a_mirror_that_has_dropped_messages_passes_on_no_gap() {
    let mut world = World::team(1, 0);
    world.cut_off(2);
    world.advance(5000);
    (0..30).for_each(|number| world.say("bob", "lobby", &format!("text {number}")));
    // The retention of version 0.9 did that.
    let forget = json!({"up_to": world.index(1, "lobby", "text 19"), "until_ms": 0});
    world.sites[1].step(&"s1n1".into(), |node, step| {
        let (engine, _) = node.parts::<LogEngine>().unwrap();
        engine
            .appender()
            .append_own(Message::of(RecordType::Forget, "s1n1").with_content(&forget), step)
    });
    world.until("it has dropped them", |it| it.texts(1, "lobby").len() == 10);
    world.cuts.clear();
    world.cut_off(0);
    world.advance(5000);
    assert_eq!(world.texts(2, "lobby"), ["hello"]);
    world.cuts.clear();
    world.until("the home has sent all", |it| it.texts(2, "lobby").len() == 31);
}
