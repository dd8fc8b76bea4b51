//! Exact mentions, and the report of whom a message notifies and misses.

use super::*;
use crate::domain::mentions::exact::{END, SPACE};

const NAMES: [&str; 3] = ["alice", "bob", "carol"];
/// Display names and texts are made of these, so that they collide with each other and with the user names.
const WORDS: [&str; 12] =
    ["alice", "Bob", "carol", "crew", "power", "Power", "here", "é", "李雷", "'s", "b", "2"];
const JOINTS: [&str; 8] = [" ", " ", " ", "", ".", "-", "\u{2005}", "\u{200a}"];

fn words(rng: &mut fastrand::Rng) -> String {
    let pair = |_| [WORDS[rng.usize(..WORDS.len())], JOINTS[rng.usize(..JOINTS.len())]];
    (0..4).flat_map(pair).collect()
}

impl Team {
    /// The users whose inbox has the message `index`.
    fn notified_of(&self, index: Index) -> Vec<&'static str> {
        let marks = &self.cluster.node("n3").log_engine().unwrap().storage.marks;
        NAMES
            .into_iter()
            .filter(|name| marks.inbox(name).iter().any(|item| item.index == index))
            .collect()
    }

    fn reach(&mut self, user: &End, room: &str, text: &str) -> Value {
        self.done(user, "RESOLVE", room, json!({"mentions_in": text}))
    }
}

#[test]
fn an_exact_mention_reaches_its_account_whatever_the_display_names_are() {
    let (mut team, mut rng) = (Team::new(), fastrand::Rng::with_seed(91));
    let alice = team.users[0].clone();
    team.done(&alice, "TEAM", "", json!({"kind": "group", "name": "crew", "members": ["carol"]}));
    let mut taken_away = 0;
    for _ in 0..60 {
        let (name, meant) = [("bob", "bob"), ("carol", "carol"), ("crew", "carol")][rng.usize(..3)];
        let rest = words(&mut rng);
        // Half of the display names are a beginning of the text.
        let trap: String = format!("{name} {rest}").chars().take(rng.usize(3..20)).collect();
        let shown = if rng.bool() { trap } else { words(&mut rng) };
        team.answer(
            &alice,
            "PERSON",
            "",
            json!({"user": NAMES[rng.usize(..3)], "display_name": shown}),
        );
        let typed = format!("@{name} {rest}");
        let reported = team.reach(&alice, "lobby", &typed)["notified"].clone();
        let index = team.say(&alice, "lobby", &typed);
        assert_eq!(json!(team.notified_of(index)), reported, "{typed:?} with {shown:?}");
        taken_away += usize::from(reported != json!([meant]));
        for exact in [
            format!("@{name}{SPACE}{rest}"),
            format!("@{name}{END} {rest}"),
            format!("@{name}{END}{rest}"),
            format!("{rest} @{name}"),
        ] {
            let index = team.say(&alice, "lobby", &exact);
            assert_eq!(team.notified_of(index), [meant], "{exact:?} with {shown:?}");
            assert_eq!(
                team.reach(&alice, "lobby", &exact),
                json!({"notified": [meant], "missed": []})
            );
        }
    }
    assert!(taken_away >= 3, "only {taken_away} typed mentions met a display name");
}

#[test]
fn a_mark_stays_in_the_text_only_where_it_decides() {
    let mut team = Team::new();
    let [alice, _, carol] = team.users.clone();
    team.done(&carol, "PERSON", "", json!({"display_name": "Bob Ross"}));
    for (text, stored) in
        [("@bob\u{2005}look", "@bob look"), ("@bob\u{2005}Ross called", "@bob\u{2005}Ross called")]
    {
        let frames = team.send(&alice, "CHAT", "lobby", json!(text));
        assert_eq!(frames.iter().find(|frame| frame["type"] == "CHAT").unwrap()["content"], stored);
    }
}

#[test]
fn the_text_for_a_push_or_a_mail_has_no_mark() {
    use crate::server::chat_state::{Overview, ReplicatedStorage};
    let chat = crate::protocol::Message::chat("alice", "@bob\u{2005}Ross called");
    let notification = Overview(&ReplicatedStorage::default()).notification(&chat, 1, true);
    assert_eq!(notification.text, "@bob Ross called");
}

#[test]
fn each_missed_recipient_is_reported_with_its_cause() {
    let mut team = Team::new();
    let [alice, bob, _] = team.users.clone();
    team.done(&alice, "ROOM", "", json!({"title": "board", "private": true}));
    team.done(&alice, "INVITE", "board", json!({"user": "bob"}));
    for (name, members) in [("crew", json!(["bob", "carol"])), ("solo", json!(["alice"]))] {
        team.done(&alice, "TEAM", "", json!({"kind": "group", "name": name, "members": members}));
    }
    let missed = json!([
        {"mention": "crew", "why": "not_in_room", "users": ["carol"]},
        {"mention": "solo", "why": "no_other_member"},
        {"mention": "nobody", "why": "unknown"},
    ]);
    assert_eq!(
        team.reach(&alice, "board", "@nobody @crew @solo `@code`"),
        json!({"notified": ["bob"], "missed": missed})
    );
    team.done(&alice, "ACCOUNT", "", json!({"kind": "disable", "name": "carol", "disabled": true}));
    assert_eq!(team.reach(&alice, "lobby", "@carol")["missed"][0]["why"], "disabled");
    team.done(&alice, "INVITE", "board", json!({"user": "bob", "remove": true}));
    for room in ["board", "alice+carol"] {
        assert_eq!(
            team.refused(&bob, "RESOLVE", room, json!({"mentions_in": "@alice"})),
            "NOT_ALLOWED"
        );
    }
}

#[test]
fn a_scheduled_message_that_misses_somebody_reminds_its_owner() {
    let mut team = Team::new();
    // A timer needs a time of this century.
    team.leap(1_800_000_000_000);
    let alice = team.cluster.connect("n1");
    team.log_in(&alice, "alice", json!({"password": "sesame", "secret": Secret::named("later")}));
    team.done(&alice, "ROOM", "", json!({"title": "board", "private": true}));
    team.done(&alice, "JOIN_ROOM", "board", json!({}));
    let now_ms = team.cluster.node("n3").log_engine().unwrap().storage.log_time_ms();
    let timer = json!({"kind": "set", "id": "t", "what": "message", "at": now_ms + 1000, "text": "@bob the plan"});
    team.done(&alice, "TIMER", "board", timer);
    team.cluster.advance(4000);
    let reminders = team.done(&alice, "HISTORY", "alice+alice", json!({}));
    let text = reminders["messages"][0]["content"].as_str().unwrap();
    assert!(text.ends_with("#board, but:\n- @bob is not notified: not in the room"), "{text}");
    team.check_states();
}

#[test]
fn a_mention_keeps_its_account_when_names_change() {
    let mut team = Team::new();
    let [alice, bob, carol] = &team.users.clone();
    team.done(carol, "PERSON", "", json!({"display_name": "Sam Whitfield"}));
    let index = team.say(alice, "lobby", "@Sam Whitfield, `@Sam Whitfield` and @dora");
    let text = |team: &Team| team.state().messages("lobby")[0].post().text().to_string();
    assert_eq!(text(&team), "@carol, `@Sam Whitfield` and @dora");

    team.done(carol, "PERSON", "", json!({"display_name": "Carol"}));
    team.done(bob, "PERSON", "", json!({"display_name": "Sam Whitfield"}));
    team.cluster.account("n1", "dora", "sesame");
    let mentions = |team: &Team| {
        let state = crate::server::chat_state::Overview(team.state());
        let said = crate::protocol::Message::clone(&team.state().messages("lobby")[0]);
        let details = state.details_in_context("alice", "lobby", &[said]);
        details.unwrap().remove(0).context.unwrap().mentions
    };
    assert_eq!(mentions(&team), ["carol"]);
    let found = team.done(alice, "RESOLVE", "", json!({"of": "mention", "names": ["dora, hello"]}));
    assert!(found["found"][0]["joined"]["dora"].as_u64().unwrap() > index);

    team.done(alice, "EDIT", "lobby", json!({"index": index, "text": "@sam whitfield and @dora"}));
    assert_eq!(text(&team), "@bob and @dora");
    assert_eq!(mentions(&team), ["bob", "dora"]);
}
