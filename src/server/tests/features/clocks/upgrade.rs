//! The trial of an upgrade, and what the rules of version 0.9 bring. These clusters begin with earlier rules, like an upgraded chat.

use super::*;
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::End as OldestEnd;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::V0_9;

impl Chat {
    /// A chat that keeps its messages for [`RETENTION_MS`], and is on trial from [`TODAY_MS`] on.
    fn on_trial(ids: &[&str]) -> Self {
        let mut chat = Self::new(ids, false);
        assert_eq!(chat.set("rooms-max", "600"), None);
        chat.cluster.advance(500);
        chat
    }

    /// The reason, if the operator's request is refused.
    fn order(&mut self, kind: Kind, content: &Value) -> Option<String> {
        let operator = self.cluster.connect("n1");
        self.cluster.say(&operator, Message::of(kind, "").with_id("order").with_content(content));
        self.cluster.advance(1500);
        let answer = json!(self.cluster.take(&operator).last().unwrap());
        self.cluster.hang_up(&operator);
        answer["content"]["reason"].as_str().map(String::from)
    }

    fn set(&mut self, name: &str, value: &str) -> Option<String> {
        self.order(Kind::Settings, &json!({"values": {name: value}}))
    }

    fn finish(&mut self) {
        assert_eq!(self.order(Kind::FinishUpgrade, &json!({})), None);
        assert!(self.is_finished());
    }

    fn is_finished(&self) -> bool {
        self.state().now.has_rules(V0_9)
    }

    /// The whole days from [`TODAY_MS`] to the end of the trial.
    fn last_day(&self) -> Option<u64> {
        Some((self.state().trial()?.until_ms() - TODAY_MS) / DAY_MS)
    }

    fn say_in(&mut self, room_id: &str, text: &str) {
        let alice = self.log_in();
        self.cluster.join(&alice, room_id, JoinRoom::default());
        self.ask_as(&alice, "CHAT", room_id, text.into());
    }

    fn count_in(&self, room_id: &str) -> usize {
        self.state().messages(room_id).len()
    }
}

#[test]
fn the_trial_ends_after_seven_days_also_across_restarts() {
    let mut chat = Chat::on_trial(&["n1"]);
    for day in [1, 3, 6] {
        chat.synchronise(TODAY_MS + day * DAY_MS);
        chat.restart_at(chat.clock_ms);
        assert_eq!((chat.last_day(), chat.is_finished()), (Some(7), false));
    }
    assert!(chat.state().to_snapshot().starts_with(br#"{"version":9,"#));
    chat.synchronise(TODAY_MS + 7 * DAY_MS + 10 * MINUTE_MS);
    assert_eq!((chat.last_day(), chat.is_finished()), (None, true));
    assert!(chat.state().to_snapshot().starts_with(br#"{"version":12,"#));
    assert!(chat.trail()[0].starts_with("let the trial of 0.9 end"));
}

#[test]
fn the_end_of_the_trial_waits_after_a_jump_of_the_clock() {
    let mut chat = Chat::on_trial(&["n1"]);
    chat.restart_at(TODAY_MS + YEAR_MS);
    chat.run(60 * MINUTE_MS);
    let node = chat.cluster.node("n1");
    assert!(node.log_engine().unwrap().upgrade_status(node).unwrap().waits_for_clock);
    chat.restart_at(TODAY_MS + 70 * MINUTE_MS);
    assert_eq!(chat.last_day(), Some(7));

    chat.restart_at(TODAY_MS + YEAR_MS);
    assert!(!chat.is_finished());
    chat.ask_as_operator(json!({"confirmed_ms": TODAY_MS + YEAR_MS}));
    chat.cluster.advance(2000);
    assert!(chat.is_finished());
}

#[test]
fn a_wrong_clock_at_the_beginning_neither_shortens_nor_stretches_the_trial() {
    for wrong_ms in [TODAY_MS - YEAR_MS, TODAY_MS + YEAR_MS] {
        let mut chat = Chat::new(&["n1"], false);
        chat.restart_at(wrong_ms);
        assert_eq!(chat.set("rooms-max", "600"), None);
        chat.restart_at(TODAY_MS + 10 * MINUTE_MS);
        chat.synchronise(TODAY_MS + DAY_MS);
        assert_eq!(chat.last_day(), Some(7));
    }
}

#[test]
fn only_an_operator_or_an_admin_finishes_and_a_repeat_succeeds() {
    let mut chat = Chat::on_trial(&["n1", "n2", "n3"]);
    let alice = chat.log_in();
    chat.cluster.take(&alice);
    chat.cluster.say(&alice, Message::of(Kind::FinishUpgrade, "alice").with_id("finish"));
    assert_eq!(got(&mut chat.cluster, &alice), ["ERROR NOT_ALLOWED"]);
    assert_eq!(chat.ask("HOME", json!({}))["has_rules_0_9"], Value::Null);
    chat.finish();
    chat.finish();
    assert_eq!(chat.ask("HOME", json!({}))["has_rules_0_9"], true);
    let trail = chat.trail();
    assert_eq!(trail.iter().filter(|act| act.starts_with("finished the upgrade")).count(), 1);
}

#[test]
fn a_longer_retention_is_refused_until_the_upgrade_is_finished() {
    let mut chat = Chat::on_trial(&["n1"]);
    for value in ["legal=91d", "legal=forever"] {
        let reason = chat.set("retain-room", value).unwrap();
        assert!(
            reason.contains(value) && reason.ends_with("roundtable upgrade finish"),
            "{reason}"
        );
    }
    assert_eq!(chat.set("retain-room", "legal=30d"), None);
    assert!(chat.set("retain", "29d").is_some());
    assert_eq!(chat.set("retain", "1GiB"), None);
    chat.finish();
    assert_eq!([chat.set("retain", "29d"), chat.set("retain-room", "legal=forever")], [None, None]);
}

#[test]
fn a_room_keeps_its_messages_longer_than_the_chat_until_its_setting_ends() {
    let mut chat = Chat::on_trial(&["n1", "n2", "n3"]);
    chat.finish();
    assert_eq!(chat.set("retain-room", "legal=200d,archive=forever,vault=forever"), None);
    let rooms = ["lobby", "legal", "archive", "vault"];
    rooms[1..].iter().for_each(|room_id| chat.say_in(room_id, "contract"));
    let counts = |chat: &Chat| rooms.map(|room_id| chat.count_in(room_id));
    chat.synchronise(TODAY_MS + 100 * DAY_MS);
    assert_eq!(counts(&chat), [0, 1, 1, 1]);
    // By then the sessions of the writers have left.
    chat.cluster.advance(20_000);
    let applied = chat.state().applied();
    chat.cluster.advance(5000);
    assert_eq!(chat.state().applied(), applied, "the leader repeats no FORGET");
    let first_day = OldestEnd::LastStampedBefore(TODAY_MS + DAY_MS);
    let index = chat.state().messages("vault")[0].seq;
    assert!(
        Some(chat.state().messages.oldest(first_day).up_to) >= index,
        "a search by date finds it"
    );

    chat.synchronise(TODAY_MS + 210 * DAY_MS);
    assert_eq!(counts(&chat), [0, 0, 1, 1]);
    assert_eq!(chat.set("retain-room", "vault=forever"), None);
    chat.cluster.advance(2000);
    assert_eq!(counts(&chat), [0, 0, 0, 1]);
    chat.synchronise(TODAY_MS + 20 * YEAR_MS);
    assert_eq!(counts(&chat), [0, 0, 0, 1]);
}

#[test]
fn a_limit_of_size_spares_a_room_with_a_retention_of_its_own() {
    let mut chat = Chat::on_trial(&["n1"]);
    chat.finish();
    assert_eq!([chat.set("retain-room", "legal=1y"), chat.set("retain", "1KiB")], [None, None]);
    chat.say_in("legal", "contract");
    (0..12).for_each(|number| chat.say(&format!("lunch {number}")));
    chat.cluster.advance(2000);
    assert!(chat.count_in("lobby") < 8 && chat.count_in("legal") == 1);
    assert_eq!(chat.set("retain-room", "none"), None);
    chat.cluster.advance(2000);
    assert_eq!(chat.count_in("legal"), 0);
}

#[test]
fn a_new_timer_passes_an_earlier_one_that_waits_after_a_jump() {
    let mut chat = Chat::on_trial(&["n1"]);
    chat.finish();
    chat.schedule("earlier", TODAY_MS + DAY_MS / 2);
    chat.restart_at(TODAY_MS + DAY_MS);
    chat.schedule("new", TODAY_MS + DAY_MS);
    assert_eq!(chat.texts(), ["old", "new"]);
    chat.run(14 * MINUTE_MS);
    assert_eq!(chat.texts(), ["old", "new", "earlier"]);
}

#[test]
fn a_mention_that_an_edit_adds_under_a_wrong_clock_is_mailed_as_of_the_correction() {
    for wrong_ms in [TODAY_MS - YEAR_MS, TODAY_MS + YEAR_MS] {
        let mut chat = Chat::on_trial(&["n1"]);
        chat.finish();
        chat.cluster.account("n1", "bob", "sesame");
        chat.say("lunch?");
        let index = chat.ask("HISTORY", json!({"last": 1}))["messages"][0]["seq"].clone();
        chat.restart_at(wrong_ms);
        chat.ask("EDIT", json!({"index": index, "text": "@bob lunch?"}));
        chat.restart_at(TODAY_MS + DAY_MS);
        let count_before = |until_ms| {
            let unread = || Overview(chat.state()).unread_for_mail("bob", until_ms);
            chat.state().messages.cache().patiently(unread).unwrap().len()
        };
        assert_eq!(
            [TODAY_MS + DAY_MS, TODAY_MS + 2 * DAY_MS].map(count_before),
            [0, 1],
            "{wrong_ms}"
        );
    }
}
