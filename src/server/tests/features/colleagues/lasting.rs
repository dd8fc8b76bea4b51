//! Lasting rooms, their members, and restricted guests.

use super::*;

/// The field `name` of each item of `list`.
fn column(list: &Value, name: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[name].clone()).collect()
}

impl Team {
    fn newcomer(&mut self, name: &str) -> End {
        self.cluster.account("n1", name, "sesame");
        let user = self.cluster.connect("n1");
        self.log_in(&user, name, json!({"password": "sesame"}));
        user
    }

    fn room_ids(&mut self, user: &End, kind: &str) -> Value {
        column(&self.done(user, kind, "", json!({}))["rooms"], "room_id")
    }

    fn roster(&mut self, user: &End, room: &str) -> Value {
        column(&self.done(user, "ROSTER", room, json!({}))["people"], "name")
    }
}

#[test]
fn a_room_outlasts_its_maker_and_keeps_its_id_under_a_new_title() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    let new = json!({"title": " #Планы  2027", "description": "What comes next"});
    for _ in 0..2 {
        let told = team.send_as(bob, "again", ("ROOM", "", new.clone()));
        let ack = told.iter().find(|it| it["type"] == "ACK").unwrap();
        assert_eq!(ack["room_id"], "plany-2027");
    }
    for (user, room, change, code) in [
        (carol, "", json!({"title": "планы 2027"}), "CHANGE_REFUSED"),
        (carol, "", json!({"title": "Lobby"}), "CHANGE_REFUSED"),
        (carol, "", json!({"title": "x".repeat(201)}), "INVALID_FIELD"),
        (carol, "", json!({"title": " "}), "INVALID_FIELD"),
        (carol, "plany-2027", json!({"title": "mine"}), "NOT_ALLOWED"),
        (bob, "plany-2027", json!({"default": true}), "NOT_ALLOWED"),
        (alice, "plany-2027", json!({"default": true, "private": true}), "CHANGE_REFUSED"),
        (alice, "nowhere", json!({"title": "here"}), "NOT_ALLOWED"),
    ] {
        assert_eq!(team.refused(user, "ROOM", room, change.clone()), code, "{change}");
    }
    team.done(bob, "ROOM", "plany-2027", json!({"title": "计划"}));
    team.done(bob, "CLIENT_LEAVE", "", json!({}));
    let found = &team.done(carol, "DIRECTORY", "", json!({"query": "NEXT"}))["rooms"];
    assert_eq!(
        ["room_id", "title", "members"].map(|it| column(found, it)),
        [json!(["plany-2027"]), json!(["计划"]), json!([1])]
    );
    assert_eq!(team.roster(carol, "lobby"), json!(["alice", "bob", "carol"]));
    assert_eq!(team.answer(carol, "ROOM", "", new)["room_id"], "plany-2027-2");
    team.done(alice, "KICK", "lobby", json!({"user": "bob"}));
    team.check_states();
    let restarted = &team.cluster.node("n2").log_engine().unwrap().storage;
    assert!(restarted.rights().members("lobby").iter().eq(["alice", "carol"]));
}

#[test]
fn a_room_that_becomes_private_keeps_its_members_until_they_leave() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    team.done(alice, "ROOM", "lobby", json!({"default": true}));
    let dave = &team.newcomer("dave");
    assert_eq!(team.room_ids(dave, "ROOMS"), json!(["lobby"]));
    team.done(alice, "ROOM", "lobby", json!({"private": true}));
    let erin = &team.newcomer("erin");
    assert_eq!(team.room_ids(erin, "DIRECTORY"), json!([]));
    assert_eq!(team.refused(erin, "ROSTER", "lobby", json!({})), "NOT_ALLOWED");
    team.done(dave, "ROOM", "lobby", json!({"leave": true}));
    assert_eq!(team.refused(dave, "JOIN_ROOM", "lobby", json!({})), "NOT_ALLOWED");
    assert_eq!(team.roster(bob, "lobby"), json!(["alice", "bob", "carol"]));
    team.done(alice, "ROOM", "lobby", json!({"archived": true}));
    assert_eq!(team.refused(bob, "CHAT", "lobby", json!("hello")), "NOT_ALLOWED");
    // To have come first is not enough to shut others out.
    team.done(carol, "JOIN_ROOM", "den", json!({}));
    assert_eq!(team.refused(carol, "ROOM", "den", json!({"private": true})), "NOT_ALLOWED");
}

#[test]
fn an_admin_is_not_notified_of_a_private_room_of_others() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    team.done(bob, "CREATE", "surprise", json!({"members": ["carol"]}));
    team.done(bob, "JOIN_ROOM", "surprise", json!({}));
    team.say(bob, "surprise", "@carol, not a word to @alice");
    let reasons =
        [alice, carol].map(|it| column(&team.done(it, "INBOX", "", json!({}))["items"], "reason"));
    assert_eq!(reasons, [json!([]), json!(["mention", "invitation"])]);
    assert_eq!(team.room_ids(alice, "ROOMS"), json!(["lobby"]));
}

#[test]
fn the_first_mention_of_a_new_cluster_reaches_the_inbox() {
    let mut cluster = open();
    cluster.account("n1", "mika", "sesame");
    let writer = cluster.member("n1", "writer", "lobby");
    let chat = Envelope::typed("CHAT", "").with_id("c").in_room("lobby");
    cluster.say(&writer, chat.with_content("@mika welcome"));
    cluster.advance(300);
    assert_eq!(cluster.node("n1").log_engine().unwrap().storage.marks.inbox("mika").len(), 1);
}

#[test]
fn a_restricted_guest_knows_only_its_rooms_and_their_people() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    team.done(alice, "ROOM", "lobby", json!({"default": true}));
    let eve = &team.newcomer("eve");
    let role = |role| json!({"kind": "role", "name": "eve", "role": role, "restricted": true});
    assert_eq!(team.refused(alice, "ACCOUNT", "", role("admin")), "INVALID_FIELD");
    team.done(alice, "ACCOUNT", "", role("guest"));
    assert_eq!(
        team.done(alice, "ACCOUNT", "", json!({"kind": "list"}))["restricted"],
        json!(["eve"])
    );
    team.done(bob, "ROOM", "", json!({"title": "support"}));
    team.done(bob, "INVITE", "support", json!({"user": "eve"}));
    assert_eq!(team.refused(carol, "INVITE", "lobby", json!({"user": "eve"})), "NOT_ALLOWED");
    team.say(carol, "lobby", "@eve must not know our margin");
    team.done(eve, "JOIN_ROOM", "support", json!({}));
    team.say(eve, "support", "hello");
    team.say(eve, "bob+eve", "hello");
    for kind in ["DIRECTORY", "STATUS"] {
        assert_eq!(team.room_ids(eve, kind), json!(["support"]), "{kind}");
    }
    assert_eq!(
        column(&team.done(eve, "INBOX", "", json!({}))["items"], "room_id"),
        json!(["support"])
    );
    let names = json!({"names": ["bob", "carol"]});
    assert_eq!(team.roster(eve, ""), json!(["bob", "eve"]));
    assert_eq!(
        column(&team.done(eve, "USERS", "", json!({}))["users"], "name"),
        json!(["bob", "eve"])
    );
    assert_eq!(
        column(&team.done(eve, "PEOPLE", "", names.clone())["people"], "name"),
        json!(["bob"])
    );
    assert_eq!(team.done(eve, "PRESENCE", "", names)["offline"], json!(["carol"]));
    assert_eq!(team.refused(eve, "CHAT", "carol+eve", json!("hello")), "UNKNOWN_USER");
    for (kind, room) in
        [("JOIN_ROOM", "lobby"), ("JOIN_ROOM", "new"), ("ROSTER", "lobby"), ("ROOM", "")]
    {
        assert_eq!(
            team.refused(eve, kind, room, json!({"title": "new"})),
            "NOT_ALLOWED",
            "{kind} {room}"
        );
    }
    team.done(bob, "INVITE", "support", json!({"user": "eve", "remove": true}));
    assert!(got(&mut team.cluster, eve).contains(&"ERROR NOT_READY".into()));
    assert_eq!(team.roster(bob, "support"), json!(["bob"]));
    team.check_states();
}

#[test]
fn a_restricted_guest_hears_of_people_only_while_it_shares_a_room() {
    let mut team = Team::new();
    let ([alice, bob, _], eve) = (&team.users.clone(), &team.newcomer("eve"));
    team.done(
        alice,
        "ACCOUNT",
        "",
        json!({"kind": "role", "name": "eve", "role": "guest", "restricted": true}),
    );
    team.done(bob, "ROOM", "", json!({"title": "support"}));
    team.done(bob, "INVITE", "support", json!({"user": "eve"}));
    assert_eq!(team.done(bob, "ROOMS", "support", json!({}))["rooms"][0]["restricted"], 1);
    team.done(eve, "PRESENCE", "", json!({"names": ["bob"]}));
    team.done(eve, "USERS", "", json!({"names": ["bob"], "watch": true}));
    for (remove, place) in [(false, "office"), (true, "lawyer"), (false, "beach")] {
        team.done(bob, "INVITE", "support", json!({"user": "eve", "remove": remove}));
        team.done(bob, "AWAY", "", json!({"text": place}));
        team.cluster.advance(3000);
        let told = json!(team.take(eve)).to_string();
        assert_eq!(told.contains(place), !remove, "{told}");
    }
}

#[test]
fn an_admin_who_reads_a_private_room_is_recorded_and_not_notified() {
    let mut team = Team::new();
    let [alice, bob, _] = &team.users.clone();
    team.done(bob, "ROOM", "", json!({"title": "council", "private": true}));
    team.done(bob, "JOIN_ROOM", "council", json!({}));
    let index = team.say(bob, "council", "our demands");
    let visits = |team: &mut Team| {
        column(&team.done(alice, "AUDIT", "", json!({"name": "council"}))["records"], "by")
    };
    assert_eq!(team.done(alice, "ROOMS", "council", json!({}))["rooms"][0]["as_admin"], true);
    team.done(alice, "MARK", "council", json!({"mark": "saved", "index": index}));
    assert_eq!(visits(&mut team), json!([]));
    team.done(alice, "MARKED", "", json!({}));
    assert_eq!(visits(&mut team), json!(["alice"]));
    ["JOIN_ROOM", "FOLLOW"]
        .into_iter()
        .for_each(|kind| _ = team.done(alice, kind, "council", json!({})));
    team.say(bob, "council", "not a word to @alice");
    assert_eq!(team.done(alice, "INBOX", "", json!({}))["items"], json!([]));
    assert_eq!(team.roster(bob, "council"), json!(["bob"]));
}
