//! What people can do while a line is broken.

use serde_json::json;

use super::world::World;
use crate::server::chat_state::store::MessageStore;
use crate::server::settings::Retain;

#[test]
fn a_withdrawal_holds_at_once_where_it_is_ordered_and_wins_at_the_home() {
    let mut world = World::team(1, 0);
    [("dan", "admin"), ("eve", "member")]
        .into_iter()
        .for_each(|(name, role)| world.add(1, name, role));
    world.agree();
    world.done("ann", "CREATE", "board", json!({"members": ["bob", "dan", "eve"]}));
    world.agree();
    world.cut_off(1);
    world.advance(12_000);
    for user in ["bob", "eve"] {
        world.person("dan").send("INVITE", "board", json!({"user": user, "remove": true}));
    }
    let answer =
        world.order(1, "ACCOUNT", json!({"kind": "disable", "name": "cem", "disabled": true}));
    assert!(answer.to_string().contains("waits in the outbox for the site s2"), "{answer}");
    // By the time that the home hears of the removals, dan may no longer make them.
    world.order(0, "ACCOUNT", json!({"kind": "role", "name": "dan", "role": "member"}));
    world.done("ann", "ROOM", "board", json!({"description": "changed meanwhile"}));
    let has_all = |world: &World, site| {
        let state = world.state(site);
        state.rights().members("board").to_vec() == ["ann", "dan"]
            && state.account("cem").unwrap().is_disabled
    };
    assert!(has_all(&world, 1) && !has_all(&world, 0));
    world.advance(12_000);
    world.cuts.clear();
    world.until("the homes have them", |it| {
        assert!(has_all(it, 1));
        has_all(it, 0) && it.state(1).sites.outbox().queues.is_empty()
    });
}

#[test]
fn a_join_is_refused_while_a_removal_that_would_undo_it_waits() {
    for is_kicked in [false, true] {
        let mut world = World::team(1, 0);
        world.add(1, "dan", "admin");
        world.agree();
        world.done("ann", "CREATE", "board", json!({"members": []}));
        world.done("ann", "ROOM", "board", json!({"private": false}));
        world.agree();
        for name in ["ann", "bob", "dan"] {
            world.enter(name, "board");
        }
        world.agree();
        world.done("ann", "MODE", "board", json!({"change": {"moderator": "bob"}}));
        world.agree();
        world.cut_off(1);
        world.advance(12_000);
        if is_kicked {
            world.person("dan").send("KICK", "board", json!({"user": "bob"}));
        } else {
            world.person("bob").send("ROOM", "board", json!({"leave": true}));
        }
        world.advance(1000);
        for (name, kind, content) in [
            ("bob", "FOLLOW", json!({})),
            ("cem", "FOLLOW", json!({})),
            ("dan", "INVITE", json!({"user": "bob"})),
        ] {
            world.done(name, "JOIN_ROOM", "board", json!({"after": 0}));
            let id = world.person(name).send(kind, "board", content);
            let answer = world.answer(name, &id);
            assert_eq!(answer["content"]["cause"] == "site_unavailable", name != "cem", "{answer}");
        }
        world.cuts.clear();
        world.until("the home has it", |world| world.state(1).sites.outbox().queues.is_empty());
        world.enter("bob", "board");
        world.agree();
        assert!((0..3).all(|site| world.state(site).rooms.member("bob", "board").is_some()));
    }
}

#[test]
fn messages_go_around_a_broken_line_and_its_site_is_not_lost() {
    let mut world = World::team(1, 0);
    world.cuts.extend([(0, 1), (1, 0)]);
    world.say("bob", "ann+bob", "psst");
    world.advance(12_000);
    world.say("bob", "lobby", "around");
    assert_eq!([0, 2].map(|site| world.texts(site, "ann+bob").len()), [1, 0]);
    let through = |it: &mut World| {
        it.order(1, "SITE", json!({"kind": "list"}))["status"]["links"][0]["through"].clone()
    };
    assert_eq!(through(&mut world), "s2");
    let answer = world.order(1, "SITE", json!({"kind": "remove", "name": "s0", "lost": true}));
    assert!(answer.to_string().contains("still heard"), "{answer}");
    world.cuts.clear();
    world.until("the link is direct", |it| through(it).is_null());
}

#[test]
fn two_sites_begin_the_same_group_without_the_first_one() {
    let mut world = World::team(1, 0);
    (0..3).for_each(|site| world.cut_off(site));
    world.advance(12_000);
    let mut names = Vec::new();
    for (name, other) in [("bob", "cem"), ("cem", "bob")] {
        let answer = world.done(name, "CREATE", "", json!({"members": ["ann", other]}));
        let group = answer["room_id"].as_str().unwrap().to_string();
        world.enter(name, &group);
        world.say(name, &group, name);
        names.push(group);
    }
    assert_eq!(names[0], names[1]);
    world.cuts.clear();
    world.until("all have both messages", |it| {
        (0..3).all(|site| it.texts(site, &names[0]) == ["cem", "bob"])
    });
}

#[test]
fn a_message_that_has_waited_says_when_it_was_written() {
    let mut world = World::team(1, 0);
    world.cut_off(1);
    let id = world.person("bob").send("CHAT", "lobby", json!("late"));
    world.advance(20_000);
    let written =
        world.state(1).sites.outbox().queues.values().flatten().next().unwrap().1.0.timestamp;
    world.cuts.clear();
    world.answer("bob", &id);
    world.agree();
    for (site, name) in ["ann", "bob", "cem"].into_iter().enumerate() {
        let details =
            world.state(site).messages.details("lobby", world.index(site, "lobby", "late"));
        assert_eq!(details.unwrap().written_ms, written);
        assert!(
            world.people[name]
                .heard_of("UPDATE", "lobby")
                .any(|it| it["content"]["written_ms"] == json!(written))
        );
    }
}

#[test]
fn the_retention_of_a_home_covers_its_conversations() {
    let mut world = World::team(1, 0);
    world.sites[0].nodes.values_mut().for_each(|it| it.node.config.retain = Retain::Bytes(2000));
    (0..30).for_each(|number| world.say("bob", "ann+bob", &format!("text {number}")));
    world.advance(5000);
    assert!((5..20).contains(&world.texts(1, "ann+bob").len()));
    assert_eq!(world.texts(1, "ann+bob"), world.texts(0, "ann+bob"));
}

#[test]
fn no_later_message_reaches_a_person_before_a_withdrawal_does() {
    let mut world = World::team(1, 0);
    world.cut_off(1);
    world.advance(12_000);
    world.order(2, "ACCOUNT", json!({"kind": "disable", "name": "bob", "disabled": true}));
    world.say("cem", "lobby", "not for bob");
    world.cuts.clear();
    world.cut_off(2);
    world.until("it has arrived", |it| it.texts(1, "lobby").contains(&"not for bob".into()));
    assert!(world.state(1).account("bob").unwrap().is_disabled);
    assert!(world.people["bob"].heard.iter().all(|it| !it.to_string().contains("not for bob")));

    world.order(1, "ACCOUNT", json!({"kind": "disable", "name": "bob", "disabled": false}));
    world.cuts.clear();
    world.agree();
    assert!((0..3).all(|site| !world.state(site).account("bob").unwrap().is_disabled));
    assert_eq!(world.state(0).sites.directory().with_withdrawals().count(), 0);
}

#[test]
fn neither_an_invitation_nor_an_opening_overtakes_a_deletion() {
    for (kind, grant) in [("INVITE", json!({"user": "dan"})), ("ROOM", json!({"private": false}))] {
        let mut world = World::team(1, 0);
        world.add(1, "dan", "member");
        world.done("ann", "CREATE", "board", json!({"members": ["bob"]}));
        world.enter("ann", "board");
        world.say("ann", "board", "secret");
        world.agree();
        world.cut_off(1);
        world.advance(12_000);
        let index = world.index(0, "board", "secret");
        let secret = world.state(0).messages.message("board", index).unwrap().unwrap();
        world.done("ann", "DELETE", "board", json!({"target": secret.message_id}));
        world.done("ann", kind, "board", grant);
        world.cuts.clear();
        world.until("dan may read the room", |world| {
            world.state(1).rights().is_reader("dan", "board")
        });
        let mut texts = world.texts(1, "board");
        texts.retain(|text| !text.starts_with("made this room public."));
        assert!(texts.is_empty(), "{kind}");
    }
}
