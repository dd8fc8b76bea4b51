//! The rooms and the inbox of an account, private rooms, and groups.

use super::*;
use crate::protocol::content::{ListedRoom, RoomList};
use crate::server::chat_state::Overview;

impl Team {
    /// Each room of `user` as `name unread/mentions/unread replies`.
    fn counts(&mut self, user: &End) -> Vec<String> {
        let list: RoomList =
            serde_json::from_value(self.done(user, "ROOMS", "", json!({}))).unwrap();
        let count = |it: ListedRoom| {
            let replies: u64 = it.threads.iter().map(|thread| thread.unread).sum();
            format!("{} {}/{}/{replies}", it.room_id, it.unread, it.mentions)
        };
        list.rooms.into_iter().map(count).collect()
    }
}

#[test]
fn counts_are_right_without_the_history_and_follow_what_was_read() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    let root = team.say(&bob, "lobby", "lunch?");
    team.say(&alice, "lobby", "@Bob please, not anna@bob.org or @nobody");
    assert!(team.take(&bob).contains(&json!({"type": "ROOMS", "sender_id": "n2"})));
    team.fill(&alice);
    let reply = team.reply(&alice, "lobby", root, "yes");
    team.say(&alice, "alice+bob", "psst");
    team.done(&alice, "JOIN_ROOM", "ops", json!({}));
    let elsewhere = team.say(&alice, "ops", "ask @bob");
    assert_eq!(team.counts(&bob), ["alice+bob 1/0/0", "lobby 13/1/1", "ops 0/1/0"]);
    assert_eq!(team.counts(&carol), ["lobby 14/0/0"]);
    assert_eq!(team.counts(&alice), ["alice+bob 0/0/0", "lobby 0/0/0"]);
    let inbox = team.done(&bob, "INBOX", "", json!({}))["items"].clone();
    assert_eq!(
        (&inbox[0]["message"]["content"], &inbox[1]["reason"]),
        (&json!("ask @bob"), &json!("reply"))
    );
    team.done(&bob, "READ", "lobby", json!({"until": inbox[0]["ms"]}));
    let deletion = json!({"target": inbox[0]["message"]["message_id"], "index": elsewhere});
    team.done(&alice, "DELETE", "ops", deletion);
    assert_eq!(team.counts(&bob), ["alice+bob 1/0/0", "lobby 0/0/1"]);
    team.done(&bob, "READ_THREAD", "lobby", json!({"index": root, "up_to": reply}));
    team.done(&carol, "FOLLOW", "lobby", json!({"remove": true}));
    assert_eq!(
        [team.counts(&bob), team.counts(&carol)].concat(),
        ["alice+bob 1/0/0", "lobby 0/0/0"]
    );
    team.check_states();
}

#[test]
fn a_message_that_keeps_unread_marks_nothing_and_is_not_counted() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    let write = |team: &mut Team, number: u32, room: &str, text: &str| {
        team.send_as(&bob, &format!("{number}-keep-unread"), ("CHAT", room, json!(text)));
    };
    write(&mut team, 1, "lobby", "lunch?");
    let root = team.say(&bob, "lobby", "or tea?");
    team.reply(&alice, "lobby", root, "tea");
    team.say(&alice, "alice+bob", "can you sign?");
    write(&mut team, 2, "alice+bob", "the price list");
    team.say(&alice, "lobby", "@bob now");
    let reply = format!("\u{1}TAGS +draft/reply={root};+roundtable/in-room\u{1}me too");
    write(&mut team, 3, "lobby", &reply);
    write(&mut team, 4, "lobby", "from the train");
    team.fill(&alice);
    assert_eq!(team.counts(&bob), ["alice+bob 1/0/0", "lobby 13/1/1"]);
    let storage = &team.cluster.node("n3").log_engine().unwrap().storage;
    let mailed = || Overview(storage).unread_for_mail("bob", u64::MAX);
    let mailed = storage.messages.cache().patiently(mailed).unwrap();
    let texts: Vec<&str> = mailed.iter().map(|said| said.content.text()).collect();
    assert_eq!(texts, ["can you sign?", "@bob now"]);

    team.say(&bob, "alice+bob", "from a released client");
    team.say(&bob, "lobby", &reply);
    assert_eq!(team.counts(&bob), ["alice+bob 0/0/0", "lobby 0/1/0"]);
    team.check_states();
}

#[test]
fn channel_mentions_the_followers_and_here_those_in_the_room_unless_they_have_muted_it() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    team.done(&bob, "LEAVE_ROOM", "lobby", json!({}));
    team.say(&alice, "lobby", "@here");
    team.say(&alice, "lobby", "@channel");
    assert_eq!([team.counts(&bob), team.counts(&carol)].concat(), ["lobby 2/1/0", "lobby 2/2/0"]);
    team.done(&carol, "FOLLOW", "lobby", json!({"notify": "nothing"}));
    team.done(&carol, "FOLLOW", "lobby", json!({}));
    team.say(&alice, "lobby", "@here @channel");
    team.say(&alice, "lobby", "@carol");
    assert_eq!(team.counts(&carol), ["lobby 4/3/0"]);
    team.done(&carol, "FOLLOW", "lobby", json!({"notify": "mentions"}));
    assert_eq!(team.counts(&carol), ["lobby 4/3/0"]);
    team.check_states();
}

#[test]
fn the_counts_follow_the_mentions_of_an_edited_text() {
    for first in ["@bob please sign", "＠ｂｏｂさん"] {
        let mut team = Team::new();
        let [alice, bob, carol] = team.users.clone();
        let index = team.say(&alice, "lobby", first);
        assert_eq!(team.counts(&bob), ["lobby 1/1/0"]);
        for (text, mentions) in [("sign", [0, 0]), ("@here", [1, 1]), ("cc/@carol `@bob`", [0, 1])]
        {
            team.done(&alice, "EDIT", "lobby", json!({"index": index, "text": text}));
            let counts = [team.counts(&bob), team.counts(&carol)].concat();
            assert_eq!(counts, mentions.map(|it| format!("lobby 1/{it}/0")), "{text}");
        }
        team.check_states();
    }
}

#[test]
fn only_its_moderator_lets_others_into_a_private_room_and_they_are_told() {
    let mut team = Team::new();
    let [_, bob, carol] = team.users.clone();
    assert_eq!(team.refused(&bob, "CREATE", "lobby", json!({})), "CHANGE_REFUSED");
    assert_eq!(
        team.refused(&bob, "CREATE", "plans", json!({"members": ["eve"]})),
        "CHANGE_REFUSED"
    );
    let create = ("CREATE", "plans", json!({"members": ["carol"]}));
    for _ in 0..2 {
        assert!(team.send_as(&bob, "create", create.clone()).iter().any(|it| it["type"] == "ACK"));
    }
    assert_eq!(team.counts(&carol), ["lobby 0/0/0", "plans 0/1/0"]);
    // She comes first, and still does not moderate it.
    team.done(&carol, "JOIN_ROOM", "plans", json!({}));
    assert_eq!(team.refused(&carol, "INVITE", "plans", json!({"user": "alice"})), "NOT_ALLOWED");
    team.done(&bob, "JOIN_ROOM", "plans", json!({}));
    team.done(&bob, "INVITE", "plans", json!({"user": "alice"}));
    team.done(&bob, "INVITE", "plans", json!({"user": "carol", "remove": true}));
    assert!(team.cluster.is_closed(&carol));
    let room = team.done(&bob, "ROOMS", "plans", json!({}))["rooms"][0].clone();
    assert_eq!((&room["invited"], &room["private"]), (&json!(["alice", "bob"]), &json!(true)));
    let carol = team.cluster.connect("n3");
    team.log_in(&carol, "carol", json!({"secret": Secret::named("carol")}));
    assert_eq!(team.counts(&carol), ["lobby 0/0/0"]);
    assert_eq!(team.refused(&carol, "INVITE", "plans", json!({"user": "carol"})), "NOT_A_MEMBER");
    let guest = team.cluster.member("n1", "eve", "lobby");
    for kind in ["CREATE", "INVITE", "FOLLOW", "READ_THREAD", "ROOMS", "INBOX"] {
        assert_eq!(
            team.refused(&guest, kind, "lobby", json!({"user": "bob", "index": 1, "up_to": 1})),
            "NOT_ALLOWED",
            "{kind}"
        );
    }
    team.check_states();
}

#[test]
fn the_same_accounts_get_the_same_group_and_no_admin_reads_it() {
    let mut team = Team::new();
    let [alice, bob, carol] = team.users.clone();
    team.cluster.account("n1", "dave", "sesame");
    let group =
        team.answer(&bob, "CREATE", "", json!({"members": ["carol", "dave"]}))["room_id"].clone();
    let name = group.as_str().unwrap();
    assert_eq!(team.counts(&carol), ["lobby 0/0/0"]);
    team.done(&bob, "JOIN_ROOM", name, json!({}));
    team.say(&bob, name, "hello, both");
    assert_eq!(team.counts(&carol), [&format!("{name} 1/0/0"), "lobby 0/0/0"]);
    assert_eq!(
        team.answer(&carol, "CREATE", "", json!({"members": ["dave", "bob"]}))["room_id"],
        group
    );
    assert_eq!(team.refused(&alice, "JOIN_ROOM", name, json!({})), "NOT_ALLOWED");
    let open = json!({"kind": "access", "room": name, "change": "public"});
    assert_eq!(team.refused(&alice, "ACCOUNT", "", open), "NOT_ALLOWED");
    assert_eq!(team.refused(&bob, "INVITE", name, json!({"user": "alice"})), "NOT_ALLOWED");
    assert_eq!(
        team.refused(&bob, "CREATE", "", json!({"members": ["bob", "dave"]})),
        "INVALID_FIELD"
    );
    team.check_states();
}

#[test]
fn a_missed_join_outlasts_a_restart_but_not_its_account() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    // A quotation begins the rules of 0.7.
    let quoted = team.say(alice, "lobby", "quoted");
    let answer = team.done(bob, "QUOTATION", "lobby", json!({"message": quoted}));
    let reference = answer["reference"].as_str().unwrap();
    team.say(bob, "lobby", &format!("\u{1}TAGS +roundtable/quote={reference}\u{1}yes"));
    team.done(alice, "CREATE", "plans", json!({}));
    team.done(alice, "INVITE", "plans", json!({"user": "bob"}));
    let after = team.say(carol, "lobby", "the last handled event");
    team.done(alice, "INVITE", "plans", json!({"user": "carol"}));
    team.fill(alice);
    team.check_states();
    let restarted = &team.cluster.node("n2").log_engine().unwrap().storage;
    assert!(restarted.rooms.joins.after(after).map(|join| &*join.user).eq(["carol"]));

    let saved_joins = |team: &Team| {
        let read =
            ReplicatedStorage::read(&team.state().to_snapshot()[..], std::sync::Arc::default());
        read.unwrap().rooms.joins.after(after).count()
    };
    assert_eq!(saved_joins(&team), 1);
    team.erase("carol");
    assert_eq!(saved_joins(&team), 0);
}
