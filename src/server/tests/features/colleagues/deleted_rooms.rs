//! A room says when its readers change, and an admin deletes it for good.

use super::*;

impl Team {
    /// bob makes the public room `plans`, and writes there.
    fn plans(&mut self) -> Index {
        let bob = self.users[1].clone();
        self.done(&bob, "ROOM", "", json!({"title": "plans", "private": false}));
        self.done(&bob, "JOIN_ROOM", "plans", json!({}));
        self.say(&bob, "plans", "@carol the budget")
    }
}

#[test]
fn a_room_says_who_reads_it_and_nobody_changes_that_line() {
    let mut team = Team::new();
    let bob = team.users[1].clone();
    team.plans();
    for (is_private, readers) in
        [(true, json!("members")), (true, Value::Null), (false, json!("everybody"))]
    {
        let told = team.send(&bob, "ROOM", "plans", json!({"private": is_private}));
        assert_eq!(updates_in(&told).pop().unwrap_or_default().1["readers"], readers);
    }
    let line = team.state().messages("plans").pop().unwrap();
    let index = line.seq;
    assert_eq!(
        team.refused(&bob, "DELETE", "plans", json!({"index": index, "target": line.message_id})),
        "NOT_ALLOWED"
    );
    assert_eq!(
        team.refused(&bob, "EDIT", "plans", json!({"index": index, "text": "waves"})),
        "NOT_ALLOWED"
    );
    team.check_states();
}

#[test]
fn a_deleted_room_leaves_only_its_retired_id() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    let index = team.plans();
    team.done(bob, "MARK", "plans", json!({"mark": "saved", "index": index}));
    let timer =
        json!({"kind": "set", "id": "t", "what": "message", "at": 1_u64 << 41, "text": "later"});
    team.done(bob, "TIMER", "plans", timer);
    team.done(bob, "LEAVE_ROOM", "plans", json!({}));
    let deletion = |room: &str| json!({"kind": "delete_room", "room": room});
    let contents =
        &team.done(alice, "RESOLVE", "", json!({"contents_of": "plans"}))["found"][0]["contents"];
    assert_eq!(
        *contents,
        json!({"messages": 1, "file_bytes": 0, "members": 1, "webhooks": 0, "scheduled": 1})
    );
    assert_eq!(team.refused(bob, "ACCOUNT", "", deletion("plans")), "NOT_ALLOWED");
    assert_eq!(team.refused(alice, "ACCOUNT", "", deletion("lobby")), "NOT_ALLOWED");
    team.done(alice, "ACCOUNT", "", deletion("plans"));

    assert!(team.state().messages("plans").is_empty());
    for (user, kind, content) in [
        (alice, "DIRECTORY", json!({})),
        (bob, "ROOMS", json!({})),
        (bob, "MARKED", json!({})),
        (bob, "TIMER", json!({"kind": "list"})),
        (carol, "INBOX", json!({})),
    ] {
        assert!(!team.done(user, kind, "", content).to_string().contains("plans"), "{kind}");
    }
    assert_eq!(
        team.answer(alice, "JOIN_ROOM", "plans", json!({}))["content"]["cause"],
        "deleted_room"
    );
    team.done(bob, "ROOM", "", json!({"title": "plans", "private": false}));
    let rooms = team.done(bob, "DIRECTORY", "", json!({"query": "plans"}));
    assert_eq!(rooms["rooms"][0]["title"], "plans");
    assert_ne!(rooms["rooms"][0]["room_id"], "plans");
    for (prefer, count) in [("title", 1), ("id", 0), ("neither", 0)] {
        let found = team.done(
            bob,
            "RESOLVE",
            "",
            json!({"of": "room", "names": ["plans"], "prefer": prefer}),
        );
        assert_eq!(found["found"][0]["ids"].as_array().unwrap().len(), count, "{prefer}");
    }
    assert_eq!(team.answer(bob, "ROOMS", "plans", json!({}))["content"]["cause"], "deleted_room");
    team.check_states();
}
