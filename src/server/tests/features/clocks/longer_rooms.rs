//! Rooms that keep their messages longer than the chat, and timers and mentions after a jump of the clock.

use super::*;
use crate::server::chat_state::Overview;
use crate::server::chat_state::store::End as OldestEnd;
use crate::server::chat_state::store::MessageStore;

impl Chat {
    /// The reason, if the operator's request is refused.
    fn order(&mut self, kind: &'static str, content: &Value) -> Option<String> {
        let operator = self.cluster.connect("n1");
        self.cluster
            .say(&operator, Envelope::typed(kind, "").with_id("order").with_content(content));
        self.cluster.advance(1500);
        let answer = json!(self.cluster.take(&operator).last().unwrap());
        self.cluster.hang_up(&operator);
        answer["content"]["reason"].as_str().map(String::from)
    }

    fn set(&mut self, name: &str, value: &str) -> Option<String> {
        self.order("SETTINGS", &json!({"values": {name: value}}))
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
fn a_room_keeps_its_messages_longer_than_the_chat_until_its_setting_ends() {
    let mut chat = Chat::new(&["n1", "n2", "n3"], false);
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
    assert_eq!(chat.set("retain-room", "vault=100y"), None);
    chat.cluster.advance(2000);
    assert_eq!(counts(&chat), [0, 0, 1, 1], "a change of one room leaves the others alone");
    assert_eq!(chat.set("retain-room", "archive=default"), None);
    chat.cluster.advance(2000);
    assert_eq!(counts(&chat), [0, 0, 0, 1]);
    chat.synchronise(TODAY_MS + 20 * YEAR_MS);
    assert_eq!(counts(&chat), [0, 0, 0, 1]);
}

#[test]
fn a_limit_of_size_spares_a_room_with_a_retention_of_its_own() {
    let mut chat = Chat::new(&["n1"], false);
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
    let mut chat = Chat::new(&["n1"], false);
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
        let mut chat = Chat::new(&["n1"], false);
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
