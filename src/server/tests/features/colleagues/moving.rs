//! What a move to another server costs, and who is told that somebody has come or gone.

use super::*;

impl Team {
    /// Resumes the session of `name` at `server`, as the page does.
    fn move_to(&mut self, server: &str, name: &str) -> End {
        let user = self.cluster.connect(server);
        let join = json!({"secret": Secret::named(name), "accepts": ["PRESENCE"]});
        self.cluster
            .say(&user, Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&join));
        self.cluster.advance(300);
        assert_eq!(got(&mut self.cluster, &user), ["ACK"]);
        user
    }

    fn applied(&mut self) -> Index {
        self.cluster.node("n3").log_engine().unwrap().storage.applied()
    }

    /// Lets `seconds` pass, while the `users` answer heartbeats. Returns the other messages to the first one.
    fn listen(&mut self, users: &[&End], seconds: u64) -> Vec<Value> {
        for _ in 0..seconds {
            users.iter().for_each(|it| self.cluster.say(it, Envelope::typed("HEARTBEAT", "")));
            self.cluster.advance(1000);
        }
        self.take(users[0]).into_iter().filter(|it| it["type"] != "HEARTBEAT").collect()
    }
}

#[test]
fn one_request_resumes_all_rooms_and_is_answered_after_their_messages() {
    let mut team = Team::new();
    let bob = &team.users[1].clone();
    // More rooms than histories are sent at once.
    let mut rooms: Vec<String> = (10..30).map(|number| format!("r{number}")).collect();
    let after = team.say(bob, "lobby", "seen");
    for room in &rooms {
        team.done(bob, "JOIN_ROOM", room, json!({}));
        team.say(bob, room, room);
    }
    let bob = &team.move_to("n1", "bob");
    let before = team.applied();
    let mut told = team.send(bob, "RESUME", "", json!({"after": after}));
    let answer = told.pop().unwrap();
    let mut texts: Vec<_> = told.iter().map(|it| it["content"].as_str().unwrap()).collect();
    texts.sort_unstable();
    assert_eq!(texts, rooms);
    rooms.insert(0, "lobby".into());
    assert_eq!((&answer["content"]["rooms"], &answer["position"]), (&json!(rooms), &json!(before)));
    assert_eq!(team.say(bob, "lobby", "back"), before + 1);
}

#[test]
fn a_released_client_moves_with_one_entry_and_no_client_returns_to_a_closed_room() {
    let mut team = Team::new();
    let (alice, after) = (&team.users[0].clone(), team.applied());
    let bob = &team.move_to("n1", "bob");
    team.done(bob, "JOIN_ROOM", "lobby", json!({"after": after}));
    assert_eq!(team.applied(), after + 1);
    let bob = &team.move_to("n2", "bob");
    team.done(
        alice,
        "ACCOUNT",
        "",
        json!({"kind": "access", "room": "lobby", "change": "private"}),
    );
    assert_eq!(team.done(bob, "RESUME", "", json!({"after": after}))["rooms"], json!([]));
    assert_eq!(team.refused(bob, "JOIN_ROOM", "lobby", json!({"after": after})), "NOT_ALLOWED");
}

#[test]
fn a_client_that_asks_for_presence_is_told_only_of_guests_and_of_those_whom_it_shows() {
    let mut team = Team::new();
    let ([_, bob, carol], after) = (&team.users.clone(), team.applied());
    let alice = &team.move_to("n1", "alice");
    team.done(alice, "RESUME", "", json!({"after": after}));
    let hints = team.done(alice, "PRESENCE", "", json!({"names": ["bob", "nobody"]}));
    assert_eq!(hints, json!({"online": {"bob": ""}, "offline": ["nobody"]}));
    team.done(bob, "CLIENT_LEAVE", "", json!({}));
    assert!(team.take(carol).iter().any(|it| it["type"] == "LEAVE_ROOM"));
    team.done(carol, "CLIENT_LEAVE", "", json!({}));
    let gone = json!({"type": "PRESENCE", "sender_id": "n1", "content": {"online": {}, "offline": ["bob"]}});
    assert_eq!(team.listen(&[alice], 2), [gone]);
    team.cluster.member("n2", "guest", "lobby");
    assert_eq!(team.listen(&[alice], 1)[0]["type"], "JOIN_ROOM");
}

#[test]
fn a_server_with_a_queue_calls_nobody_gone() {
    let mut team = Team::new();
    let alice = &team.users[0].clone();
    let bob = &team.move_to("n1", "bob");
    (0..70).for_each(|_| _ = team.cluster.connect("n1"));
    let has_left = |told: Vec<Value>| {
        told.iter().any(|it| it["type"] == "LEAVE_ROOM" && it["sender_id"] == "bob")
    };
    assert!(!has_left(team.listen(&[alice, bob], 9)));
    // The silent connections are closed after 10 s.
    assert!(has_left(team.listen(&[alice, bob], 8)));
}
