//! Pins, marks, profiles and the team. `tests/api/test_marks.py` has photos.

use super::*;
use crate::domain::Token;

impl Team {
    fn marked(&mut self, user: &End, room: &str) -> Vec<Index> {
        let (mut all, mut before) = (Vec::new(), Value::Null);
        loop {
            let page = self.done(user, "MARKED", room, json!({"before": before}));
            all.extend(
                page["messages"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(|it| it["seq"].as_u64()),
            );
            before = page["next"].clone();
            if before.is_null() {
                return all;
            }
        }
    }

    fn of_lobby(&mut self, user: &End, field: &str) -> Value {
        self.done(user, "ROOMS", "lobby", json!({}))["rooms"][0][field].clone()
    }

    /// Whether `name` gets an account with the invitation `token`.
    fn admits(&mut self, name: &str, token: &Token) -> bool {
        let (client, join) = (
            self.cluster.connect("n2"),
            json!({"password": token.reveal(), "new_password": "open sesame"}),
        );
        self.log_in(&client, name, join)[0].starts_with("ACK")
    }
}

#[test]
fn each_command_refuses_a_user_without_the_right() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let guest = team.cluster.member("n1", "eve", "lobby");
    let index = team.say(&alice, "lobby", "hello");
    let all =
        json!({"index": index, "mark": "saved", "status": "x", "kind": "name", "name": "Ours"});
    for (kind, room) in
        [("PIN", "lobby"), ("MARK", "lobby"), ("MARKED", ""), ("PROFILE", ""), ("TEAM", "")]
    {
        assert_eq!(team.refused(&guest, kind, room, all.clone()), "NOT_ALLOWED", "{kind}");
    }
    let id = Token::new([7; 16]).id();
    let invite = json!({"kind": "invite", "id": id, "lasts_ms": 99_000, "uses": 1});
    team.done(&alice, "TEAM", "", invite.clone());
    for change in
        [json!({"kind": "name", "name": "Ours"}), json!({"kind": "revoke", "id": id}), invite]
    {
        assert_eq!(team.refused(&bob, "TEAM", "", change), "NOT_ALLOWED");
    }
    assert_eq!(
        team.done(&bob, "HOME", "", json!({})),
        json!({"team": "", "is_new": true, "card": {}, "language": "", "browser_language": "", "sections": [], "has_quotations": true, "has_rules_0_9": true, "has_guests": true, "has_rules_0_10": true})
    );

    let secret = team.say(&alice, "alice+carol", "psst");
    for (kind, mark, code) in [
        ("PIN", "", "NOT_A_MEMBER"),
        ("MARKED", "", "NOT_A_MEMBER"),
        ("MARK", "saved", "NOT_FOUND"),
        ("MARK", "unread", "NOT_FOUND"),
        ("MARK", "followed", "NOT_FOUND"),
        ("MARK", "favourite", "NOT_ALLOWED"),
    ] {
        assert_eq!(
            team.refused(&bob, kind, "alice+carol", json!({"index": secret, "mark": mark})),
            code,
            "{kind} {mark}"
        );
    }
    team.done(&alice, "ROOM", "lobby", json!({"archived": true}));
    assert_eq!(team.refused(&bob, "PIN", "lobby", all), "NOT_ALLOWED");
    for bad in [
        json!({"status": "x".repeat(201)}),
        json!({"language": "de\r\nBcc: x"}),
        json!({"browser_language": "x".repeat(36)}),
        json!({"quiet_hours": {"to": 60, "zone": "Mars"}}),
        json!({"quiet_hours": {"to": 1440, "zone": "UTC"}}),
    ] {
        assert_eq!(team.refused(&bob, "PROFILE", "", bad), "INVALID_FIELD");
    }
}

#[test]
fn pins_and_saved_messages_end_with_their_message_or_the_right_to_read_it() {
    let mut team = Team::with_cache(16 << 10);
    let [alice, bob, carol] = team.users.clone();
    let mut all: Vec<Index> = (0..22).map(|_| team.say(&alice, "lobby", "keep")).collect();
    team.fill(&alice);
    for index in &all {
        team.done(&bob, "PIN", "lobby", json!({"index": index}));
    }
    assert_eq!(team.updates(&carol)[0], (all[0], json!({"pinned": true, "cause": "pin"})));
    // A late repeat undoes nothing.
    let unpin = ("PIN", "lobby", json!({"index": all[1], "remove": true}));
    team.send_as(&carol, "once", unpin.clone());
    assert!(!team.marked(&bob, "lobby").contains(&all[1]));
    team.done(&bob, "PIN", "lobby", json!({"index": all[1]}));
    team.send_as(&carol, "once", unpin);
    for index in &all[..2] {
        team.done(&carol, "MARK", "lobby", json!({"mark": "saved", "index": index}));
    }
    let first = team.done(&carol, "MARKED", "", json!({}))["messages"][1]["message_id"].clone();
    team.done(&alice, "DELETE", "lobby", json!({"target": first, "index": all.remove(0)}));
    assert_eq!((team.marked(&carol, ""), team.marked(&bob, "")), (vec![all[0]], vec![]));
    all.reverse();
    assert_eq!(team.marked(&alice, "lobby"), all);
    team.done(&carol, "LEAVE_ROOM", "lobby", json!({}));
    team.done(&carol, "ROOM", "lobby", json!({"leave": true}));
    team.done(&alice, "ROOM", "lobby", json!({"private": true}));
    assert!(team.marked(&carol, "").is_empty());
    team.check_states();
}

#[test]
fn marks_and_replies_to_the_room_change_what_is_unread() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let root = team.say(&alice, "lobby", "lunch?");
    let reply = team.say(
        &bob,
        "lobby",
        &format!("\u{1}TAGS +draft/reply={root};+roundtable/in-room\u{1}yes"),
    );
    assert_eq!(
        [&alice, &bob, &carol].map(|it| team.of_lobby(it, "unread").as_u64()),
        [Some(1), None, Some(2)]
    );
    let read = json!({"until": 1_u64 << 50});
    team.done(&bob, "READ", "lobby", read.clone());
    team.done(&bob, "MARK", "lobby", json!({"mark": "unread", "index": root}));
    assert_eq!(team.of_lobby(&bob, "unread"), 2);
    team.done(&bob, "READ", "lobby", read);
    assert!(team.of_lobby(&bob, "unread").is_null());

    team.done(&carol, "MARK", "lobby", json!({"mark": "followed", "index": reply}));
    team.done(&alice, "MARK", "lobby", json!({"mark": "followed", "index": root, "remove": true}));
    team.reply(&bob, "lobby", root, "at noon");
    assert_eq!([&alice, &carol].map(|it| team.of_lobby(it, "threads").is_array()), [false, true]);
    let follows = |team: &mut Team, user| {
        team.done(user, "HOME", "lobby", json!({"thread": root}))["follows"] == true
    };
    assert_eq!([&alice, &bob, &carol].map(|it| follows(&mut team, it)), [false, true, true]);
    team.reply(&alice, "lobby", root, "good");
    assert!(follows(&mut team, &alice));
    team.done(&bob, "MARK", "lobby", json!({"mark": "favourite"}));
    team.done(
        &bob,
        "PROFILE",
        "",
        json!({"status": "out", "quiet_hours": {"to": 60, "zone": "UTC"}}),
    );
    team.check_states();
}

#[test]
fn only_its_owner_sees_a_language() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let languages = |team: &mut Team, user| {
        let home = team.done(user, "HOME", "", json!({}));
        json!([home["language"], home["browser_language"], home["team_language"]])
    };
    team.done(&bob, "PROFILE", "", json!({"language": "", "browser_language": "ja"}));
    assert_eq!(languages(&mut team, &bob), json!(["", "ja", null]));
    team.done(&bob, "PROFILE", "", json!({"language": "pt-BR", "browser_language": "ja"}));
    assert_eq!(languages(&mut team, &bob), json!(["pt-BR", "ja", null]));

    let change = |tag| json!({"kind": "language", "language": tag});
    assert_eq!(team.refused(&bob, "TEAM", "", change("fr")), "NOT_ALLOWED");
    assert_eq!(team.refused(&alice, "TEAM", "", change("French")), "INVALID_FIELD");
    team.done(&alice, "TEAM", "", change("fr"));
    assert_eq!(languages(&mut team, &alice), json!(["", "", "fr"]));
    team.done(&bob, "PROFILE", "", json!({"language": ""}));
    assert_eq!(languages(&mut team, &bob), json!(["", "ja", "fr"]));
    team.check_states();
}

#[test]
fn an_invitation_for_many_ends_with_its_uses_its_time_or_a_revocation() {
    let mut team = Team::new();
    let alice = team.users[0].clone();
    let [twice, short, revoked] = [1, 2, 3].map(|byte| Token::new([byte; 16]));
    for (token, lasts_ms) in [(&twice, 99_000), (&short, 100), (&revoked, 99_000)] {
        team.done(
            &alice,
            "TEAM",
            "",
            json!({"kind": "invite", "id": token.id(), "lasts_ms": lasts_ms, "uses": 2}),
        );
    }
    team.done(&alice, "TEAM", "", json!({"kind": "revoke", "id": revoked.id()}));
    team.done(&alice, "ACCOUNT", "", json!({"kind": "remove", "name": "carol"}));
    assert!(!team.admits("dora", &short) && !team.admits("dora", &revoked));
    assert_eq!(
        ["bob", "carol", "dora", "emil", "finn"].map(|name| team.admits(name, &twice)),
        [false, false, true, true, false]
    );
    let phone = team.cluster.connect("n3");
    team.log_in(&phone, "dora", json!({"password": "open sesame"}));
    assert_eq!(team.done(&phone, "ACCOUNT", "", json!({"kind": "own"}))["role"], "member");
    team.check_states();
}
