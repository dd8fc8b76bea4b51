//! What is unread in busy rooms and long threads, and how a client opens them.

use super::*;

impl Team {
    /// The row of `lobby` in the list of `user`.
    fn lobby_of(&mut self, user: &End) -> Value {
        self.done(user, "ROOMS", "lobby", json!({}))["rooms"][0].clone()
    }

    /// The index and the reason of each row on the first page of the inbox.
    fn inbox_rows(&mut self, user: &End, asked: Value) -> Value {
        let page = self.done(user, "INBOX", "", asked);
        let items = page["items"].as_array().unwrap().iter();
        items.map(|item| json!([item["index"], item["reason"]])).collect()
    }
}

#[test]
fn a_busy_thread_is_one_row_and_erases_no_mention() {
    let mut team = Team::with_cache(1 << 20);
    let [alice, bob, _] = &team.users.clone();
    let root = team.say(bob, "lobby", "the outage");
    let mention = team.say(alice, "lobby", "@bob please sign");
    let replies: Vec<_> = (0..230).map(|_| team.reply(alice, "lobby", root, "more")).collect();
    let room = team.lobby_of(bob);
    assert_eq!((&room["mentions"], &room["threads"][0]["unread"]), (&json!(1), &json!(230)));
    assert_eq!(
        team.inbox_rows(bob, json!({})),
        json!([[replies[229], "reply"], [mention, "mention"]])
    );
    assert_eq!(
        team.inbox_rows(bob, json!({"unread_mentions": true})),
        json!([[mention, "mention"]])
    );

    team.done(bob, "READ_THREAD", "lobby", json!({"index": root, "up_to": replies[99]}));
    let id = team.state().messages("lobby").last().unwrap().message_id.clone();
    team.done(alice, "DELETE", "lobby", json!({"index": replies[229], "target": id}));
    assert_eq!(
        team.lobby_of(bob)["threads"],
        json!([{"index": root, "unread": 129, "read_index": replies[99]}])
    );
    let page =
        team.done(bob, "THREAD", "lobby", json!({"index": root, "after": replies[99], "lead": 5}));
    assert_eq!([&page["earlier"], &page["messages"][0]["seq"]], [replies[95]; 2]);

    team.done(bob, "LEAVE_ROOM", "lobby", json!({}));
    let joined =
        team.done(bob, "JOIN_ROOM", "lobby", json!({"history": 50, "unless_replies": true}));
    assert_eq!((&joined["left_out"], &joined["history"]), (&json!(true), &json!(0)));
    team.check_states();
}

#[test]
fn no_unread_mention_is_dropped() {
    let mut team = Team::with_cache(1 << 20);
    let [alice, bob, _] = &team.users.clone();
    (0..210).for_each(|_| _ = team.say(alice, "lobby", "@bob look"));
    assert_eq!(team.lobby_of(bob)["mentions"], 210);
}

#[test]
fn an_announcement_is_stored_once_and_read_with_its_room() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    let [first, second] =
        ["one", "two"].map(|text| team.say(alice, "lobby", &format!("@channel {text}")));
    assert!(team.state().marks.inbox("bob").is_empty());
    assert_eq!(team.inbox_rows(bob, json!({})), json!([[second, "mention"], [first, "mention"]]));
    team.done(bob, "READ", "lobby", json!({"up_to": first}));
    assert_eq!(
        [alice, bob, carol].map(|user| team.lobby_of(user)["mentions"].as_u64().unwrap_or(0)),
        [0, 1, 2]
    );
    team.done(alice, "EDIT", "lobby", json!({"index": second, "text": "two"}));
    assert_eq!(
        [bob, carol].map(|user| team.lobby_of(user)["mentions"].as_u64().unwrap_or(0)),
        [0, 1]
    );
    team.check_states();
}
