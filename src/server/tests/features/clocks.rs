//! What a wrong clock does to retention, timers and logins. The simulator and the model let clocks jump at random.

mod longer_rooms;

use std::time::Duration;

use serde_json::{Value, json};

use super::*;
use crate::domain::Token;
use crate::protocol::content::operation::ClockJump;
use crate::protocol::content::{AccountContent, NewToken};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::settings::Retain;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
const YEAR_MS: u64 = 365 * DAY_MS;
const TODAY_MS: u64 = 55 * YEAR_MS;
const RETENTION_MS: u64 = 90 * DAY_MS;

/// A chat in which alice has an account, and has posted `old` in the lobby.
struct Chat {
    cluster: TestCluster,
    clock_ms: u64,
    requests: u32,
}

impl Chat {
    /// It keeps the messages of all rooms, or only those of the lobby, for [`RETENTION_MS`].
    fn new(ids: &[&str], is_of_room: bool) -> Self {
        let mut cluster = TestCluster::default();
        cluster.history_bytes = Some((150, 1 << 20));
        cluster.set_wall_unconfirmed(TODAY_MS);
        for id in ids {
            let mut config = config(id, ids, 1);
            (config.design, config.compact_after) = ("sequencer".into(), 5);
            if is_of_room {
                config.retain_rooms = vec!["lobby=90d".parse().unwrap()];
            } else {
                config.retain = Retain::Age(Duration::from_millis(RETENTION_MS));
            }
            cluster.start(config);
        }
        cluster.await_leader();
        cluster.account("n1", "alice", "sesame");
        let mut chat = Self { cluster, clock_ms: TODAY_MS, requests: 0 };
        chat.give_token(1, None);
        chat.ask("FOLLOW", json!({}));
        chat.say("old");
        chat
    }

    fn give_token(&mut self, number: u8, lasts_ms: Option<u64>) {
        let token = NewToken { id: Token::new([number; 16]).id(), lasts_ms };
        self.cluster.manage("n1", &AccountContent::Token { name: "alice".parse().unwrap(), token });
    }

    fn log_in(&mut self) -> End {
        self.requests += 1;
        let secret = Secret::named(&format!("session {}", self.requests));
        let join = json!({"password": Token::new([1; 16]).reveal(), "secret": secret});
        let (alice, hello) = (self.cluster.connect("n1"), Envelope::typed("CLIENT_JOIN", "alice"));
        self.cluster.say(&alice, hello.with_id("hello").with_content(&join));
        self.cluster.join(&alice, "lobby", JoinRoom { history: Some(0), ..JoinRoom::default() });
        self.cluster.advance(300);
        alice
    }

    /// The content of the answer that `end` gets.
    fn ask_as(&mut self, end: &End, kind: &str, room_id: &str, content: Value) -> Value {
        let id = format!("r{}", self.requests);
        let request =
            json!({"type": kind, "message_id": id, "room_id": room_id, "content": content});
        self.cluster.say(end, Envelope::deserialize(&request.to_string()).unwrap());
        self.cluster.advance(300);
        let answer =
            json!(self.cluster.take(end).iter().rfind(|msg| msg.message_id == id).unwrap());
        assert_ne!(answer["type"], "ERROR", "{answer}");
        self.cluster.hang_up(end);
        answer["content"].clone()
    }

    fn ask(&mut self, kind: &str, content: Value) -> Value {
        let alice = self.log_in();
        self.ask_as(&alice, kind, "lobby", content)
    }

    fn ask_as_operator(&mut self, content: Value) -> Value {
        self.requests += 1;
        let operator = self.cluster.connect("n1");
        self.ask_as(&operator, "AUDIT", "", content)
    }

    fn say(&mut self, text: &str) {
        self.ask("CHAT", text.into());
    }

    fn schedule(&mut self, text: &str, at_ms: u64) {
        self.ask(
            "TIMER",
            json!({"kind": "set", "id": text, "what": "message", "at": at_ms, "text": text}),
        );
    }

    fn texts_since(&mut self, since_ms: u64) -> Vec<String> {
        let page = self.ask("HISTORY", json!({"since": since_ms}));
        let messages = page["messages"].as_array().unwrap().iter();
        messages.map(|msg| msg["content"].as_str().unwrap().into()).collect()
    }

    fn texts(&mut self) -> Vec<String> {
        self.texts_since(0)
    }

    /// Restarts `n1` with a clock that shows `clock_ms`.
    fn restart_at(&mut self, clock_ms: u64) {
        self.clock_ms = clock_ms;
        self.cluster.set_wall_unconfirmed(clock_ms);
        self.cluster.restart("n1");
        self.cluster.advance(4000);
    }

    /// Lets `ms` of running time pass, in steps that are no jumps.
    fn run(&mut self, ms: u64) {
        for _ in 0..ms.div_ceil(14 * MINUTE_MS) {
            self.clock_ms += 14 * MINUTE_MS;
            self.cluster.set_wall_unconfirmed(self.clock_ms);
            self.cluster.advance(150);
        }
        self.cluster.advance(2500);
    }

    /// Lets the time pass until `clock_ms`, and a time server confirms that.
    fn synchronise(&mut self, clock_ms: u64) {
        self.clock_ms = clock_ms;
        self.cluster.set_wall_ahead(clock_ms);
        self.cluster.advance(2500);
    }

    fn state(&self) -> &ReplicatedStorage {
        &self.cluster.node("n1").log_engine().unwrap().storage
    }

    fn jump(&self) -> Option<ClockJump> {
        let node = self.cluster.node("n1");
        node.log_engine().unwrap().clock_jump(node)
    }

    fn trail(&mut self) -> Vec<String> {
        let page = self.ask_as_operator(json!({}));
        let records = page["records"].as_array().unwrap().iter();
        records.map(|record| record["act"].as_str().unwrap().into()).collect()
    }
}

#[test]
fn a_message_under_last_years_date_makes_no_message_old() {
    // The wrong clock runs for no time, or until the servers have accepted it.
    for (is_of_room, wrong_for_ms) in [(false, 0), (true, 0), (false, 2 * DAY_MS)] {
        let mut chat = Chat::new(&["n1"], is_of_room);
        chat.restart_at(TODAY_MS - YEAR_MS);
        chat.say("misdated");
        assert_eq!(chat.texts_since(TODAY_MS), ["old", "misdated"]);
        chat.run(wrong_for_ms);
        chat.restart_at(TODAY_MS + 10 * DAY_MS);
        chat.say("new");
        chat.synchronise(TODAY_MS + 11 * DAY_MS);
        chat.restart_at(chat.clock_ms);
        assert_eq!(chat.texts_since(TODAY_MS), ["old", "misdated", "new"]);
        chat.synchronise(TODAY_MS + RETENTION_MS + 5 * DAY_MS);
        assert_eq!(chat.texts(), ["misdated", "new"], "its age counts from the correction");
        chat.synchronise(TODAY_MS + RETENTION_MS + 15 * DAY_MS);
        assert_eq!(chat.texts(), [""; 0]);
    }
}

#[test]
fn a_message_under_next_years_date_keeps_no_message_young() {
    for is_of_room in [false, true] {
        let mut chat = Chat::new(&["n1"], is_of_room);
        chat.restart_at(TODAY_MS + YEAR_MS);
        chat.say("misdated");
        chat.restart_at(TODAY_MS);
        chat.say("new");
        assert_eq!((chat.jump(), chat.texts().len()), (None, 3));
        assert_eq!(chat.texts_since(TODAY_MS + YEAR_MS), ["misdated"]);
        chat.synchronise(TODAY_MS + DAY_MS);
        chat.say("newer");
        assert_eq!(chat.texts_since(TODAY_MS + DAY_MS), ["misdated", "newer"]);
        chat.synchronise(TODAY_MS + RETENTION_MS + 3 * DAY_MS);
        assert_eq!(chat.texts(), [""; 0]);
    }
}

#[test]
fn after_a_jump_timers_wait_for_minutes_and_retention_for_the_date_also_across_a_restart() {
    let mut chat = Chat::new(&["n1"], false);
    chat.say("older");
    chat.schedule("later", TODAY_MS + 20 * DAY_MS);
    chat.restart_at(TODAY_MS + YEAR_MS);
    chat.restart_at(TODAY_MS + YEAR_MS);
    let jump = chat.jump().unwrap();
    assert_eq!((&*jump.server, (jump.time_ms - jump.former_ms) / DAY_MS), ("n1", 365));
    assert_eq!((jump.old_messages, jump.due_timers), (2, 1));
    assert_eq!(chat.texts(), ["old", "older"]);
    chat.run(DAY_MS - 60 * MINUTE_MS);
    assert_eq!(chat.texts(), ["old", "older", "later"]);
    chat.run(120 * MINUTE_MS);
    chat.restart_at(chat.clock_ms);
    assert_eq!(chat.texts().len(), 3);
    assert!(chat.jump().unwrap().old_messages >= 2);
    chat.ask_as_operator(json!({"confirmed_ms": chat.clock_ms}));
    chat.cluster.advance(2000);
    assert_eq!((chat.texts(), chat.jump()), (vec!["later".into()], None));
    assert_eq!(chat.trail()[0], "deleted 2 old messages by retention");
}

#[test]
fn without_a_confirmed_date_messages_age_by_running_time() {
    let mut chat = Chat::new(&["n1"], false);
    chat.cluster.nodes.values_mut().for_each(|server| {
        server.node.config.retain = Retain::Age(Duration::from_millis(2 * DAY_MS));
    });
    chat.run(DAY_MS / 2);
    chat.clock_ms += 10 * YEAR_MS;
    chat.cluster.set_wall_unconfirmed(chat.clock_ms);
    chat.say("new");
    chat.run(DAY_MS * 5 / 4);
    assert_eq!(chat.texts(), ["old", "new"]);
    chat.run(DAY_MS / 2);
    assert_eq!(chat.texts(), ["new"]);
    chat.run(DAY_MS / 2);
    assert_eq!((chat.texts().len(), chat.jump()), (0, None));
}

#[test]
fn the_operator_confirms_the_time_that_was_shown_and_no_other() {
    let mut chat = Chat::new(&["n1"], true);
    chat.restart_at(TODAY_MS + YEAR_MS);
    chat.ask_as_operator(json!({"confirmed_ms": TODAY_MS}));
    assert!(chat.jump().is_some());
    chat.ask_as_operator(json!({"confirmed_ms": TODAY_MS + YEAR_MS}));
    chat.cluster.advance(2000);
    assert_eq!((chat.jump(), chat.texts().len()), (None, 0));
    assert_eq!(chat.trail()[0], "deleted 1 old message in {room} by retention");
}

#[test]
fn a_timer_that_is_set_by_the_new_time_does_not_wait() {
    let mut chat = Chat::new(&["n1"], false);
    chat.restart_at(TODAY_MS + DAY_MS);
    chat.schedule("new", TODAY_MS + DAY_MS);
    chat.schedule("skipped", TODAY_MS + DAY_MS / 2);
    assert_eq!(chat.texts(), ["old", "new"]);
}

#[test]
fn a_restart_of_a_quiet_chat_delays_nothing() {
    let mut chat = Chat::new(&["n1"], false);
    chat.schedule("later", TODAY_MS + 145 * MINUTE_MS);
    chat.run(140 * MINUTE_MS);
    chat.restart_at(chat.clock_ms + 9 * MINUTE_MS);
    assert_eq!((chat.jump(), chat.texts().len()), (None, 2));
}

#[test]
fn a_server_that_kept_running_confirms_the_time_at_once() {
    let mut chat = Chat::new(&["n1", "n2", "n3"], false);
    chat.schedule("later", TODAY_MS + 60 * MINUTE_MS);
    ["n2", "n3"].into_iter().for_each(|id| chat.cluster.cut("n1", id));
    chat.cluster.cut("n2", "n3");
    chat.cluster.advance(5000);
    chat.run(120 * MINUTE_MS);
    ["n2", "n3"].into_iter().for_each(|id| chat.cluster.restart(id));
    chat.cluster.heal();
    chat.cluster.advance(8000);
    assert_eq!((chat.jump(), chat.texts().len()), (None, 2));
}

#[test]
fn a_login_that_only_seemed_to_expire_works_again_after_the_correction() {
    let is_valid = |chat: &Chat| {
        let token = Token::new([2; 16]).id();
        chat.state().account("alice").unwrap().token(&token, chat.state().log_time_ms()).is_some()
    };
    for (wrong_for_ms, survives) in [(0, true), (14 * MINUTE_MS, false)] {
        let mut chat = Chat::new(&["n1"], false);
        chat.give_token(2, Some(30 * DAY_MS));
        chat.restart_at(TODAY_MS + DAY_MS / 2);
        assert!(is_valid(&chat));
        chat.restart_at(TODAY_MS + YEAR_MS);
        assert!(!is_valid(&chat));
        let snapshot = chat.state().to_snapshot();
        assert!(snapshot.starts_with(b"{\"version\":13,"));
        let loaded = ReplicatedStorage::from_snapshot(&snapshot[..]).unwrap();
        assert_eq!(loaded.now.removal_ms(), chat.state().now.removal_ms());
        chat.run(wrong_for_ms);
        // A new token removes the expired ones.
        chat.give_token(3, None);
        chat.restart_at(TODAY_MS + DAY_MS / 2 + wrong_for_ms);
        assert_eq!(is_valid(&chat), survives);
    }
}

#[test]
fn a_browser_whose_login_only_seems_to_have_expired_is_asked_to_try_again() {
    let mut chat = Chat::new(&["n1"], false);
    let (person, hello) = (chat.cluster.connect("n1"), Envelope::typed("CLIENT_JOIN", "alice"));
    let join = json!({"password": "sesame", "secret": Secret::named("browser")});
    chat.cluster.say(&person, hello.with_content(&join));
    chat.cluster.advance(300);
    let remember = json!({"kind": "remember", "token": Token::new([2; 16]).id()});
    chat.ask_as(&person, "ACCOUNT", "", remember);
    let outcome = |chat: &mut Chat| {
        chat.requests += 1;
        let secret = Secret::named(&format!("session {}", chat.requests));
        let join = json!({"password": Token::new([2; 16]).reveal(), "secret": secret});
        let (alice, hello) = (chat.cluster.connect("n1"), Envelope::typed("CLIENT_JOIN", "alice"));
        chat.cluster.say(&alice, hello.with_id("hello").with_content(&join));
        chat.cluster.advance(300);
        let answer = json!(chat.cluster.take(&alice).iter().find(|msg| msg.message_id == "hello"));
        answer["content"]["code"].as_str().unwrap_or("ACK").to_string()
    };
    assert_eq!(outcome(&mut chat), "ACK");
    chat.restart_at(TODAY_MS + YEAR_MS);
    assert_eq!(outcome(&mut chat), "NOT_READY");
    chat.restart_at(TODAY_MS);
    assert_eq!(outcome(&mut chat), "ACK");
    chat.restart_at(TODAY_MS + YEAR_MS);
    chat.run(14 * MINUTE_MS);
    assert_eq!(outcome(&mut chat), "WRONG_PASSWORD");
}

#[test]
fn a_timestamp_that_a_time_server_has_refuted_stays_wrong_when_its_date_comes() {
    let mut chat = Chat::new(&["n1"], false);
    chat.restart_at(TODAY_MS + 80 * DAY_MS);
    chat.run(DAY_MS + 60 * MINUTE_MS);
    chat.say("dated ahead");
    chat.restart_at(TODAY_MS + 2 * DAY_MS);
    for days in [3, 85, 100] {
        chat.synchronise(TODAY_MS + days * DAY_MS);
    }
    assert_eq!(chat.texts(), [""; 0]);
}

#[test]
fn a_read_marker_of_next_year_is_set_back_and_one_of_today_survives_last_year() {
    for error_ms in [YEAR_MS.cast_signed(), -YEAR_MS.cast_signed()] {
        let mut chat = Chat::new(&["n1"], false);
        chat.give_token(2, Some(30 * DAY_MS));
        chat.restart_at(TODAY_MS + YEAR_MS);
        chat.restart_at(TODAY_MS);
        chat.ask("READ", json!({"until": TODAY_MS + YEAR_MS}));
        chat.restart_at(TODAY_MS.saturating_add_signed(error_ms));
        chat.ask("READ", json!({"until": TODAY_MS + YEAR_MS}));
        chat.restart_at(TODAY_MS);
        let marker_ms = chat.state().read_until("alice", "lobby").unwrap();
        assert!((TODAY_MS..=chat.state().log_time_ms()).contains(&marker_ms), "{error_ms}");
    }
}

#[test]
fn connected_clients_get_the_new_time() {
    let mut chat = Chat::new(&["n1"], false);
    let alice = chat.log_in();
    chat.cluster.set_wall_unconfirmed(TODAY_MS - DAY_MS);
    chat.cluster.advance(100);
    let told = chat.cluster.take(&alice);
    let beat = told.iter().rfind(|msg| msg.type_name() == "HEARTBEAT").unwrap();
    assert_eq!(beat.timestamp, Some(chat.state().log_time_ms()));
    assert!(beat.timestamp < Some(TODAY_MS));
}
