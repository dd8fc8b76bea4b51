//! A server that answers every request at once, for tests.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Instant;

use super::Link;
use super::capabilities::Capabilities;
use super::client::Client;
use super::render::Names;
use super::session::{Halt, Session};
use crate::domain::content::StatusRequest;
use crate::domain::{Kind, Message};
use crate::network::Batch;
use crate::network::translator::Translator;

/// The beginning of the ids of the client's messages.
const PREFIX: &str = "irc";

/// The client of a fake server, and the lines that it got.
#[derive(Debug)]
pub(super) struct Fake {
    pub(super) names: Names,
    pub(super) client: Arc<Client>,
    lines: RefCell<Vec<u8>>,
}

impl Fake {
    pub(super) fn new() -> Self {
        let names = Names::new("n1", "test");
        let client = Client::new(names.clone(), Arc::default(), PREFIX).into();
        Self { names, client, lines: RefCell::default() }
    }

    /// Lets a client send `lines`, and returns what it gets.
    pub(super) fn play(lines: &[u8]) -> String {
        let fake = Self::new();
        let mut session = fake.session();
        let lines = lines.split_inclusive(|byte| *byte == b'\n');
        let mut played = lines.map(|line| session.take_line(line));
        let ended = played.find(|done| *done == Err(Halt::Ended));
        drop(played);
        if ended.is_none() {
            session.pass_on_chats();
        }
        session.leave();
        fake.take_lines()
    }

    pub(super) fn session(&self) -> Session<'_> {
        Session::new(&self.names, self, &self.client, PREFIX.into(), Capabilities::ALL)
    }

    /// What the client got since the last call.
    pub(super) fn take_lines(&self) -> String {
        String::from_utf8(self.lines.take()).expect("lines are UTF-8")
    }

    /// What a client gets when somebody says `text`.
    pub(super) fn tell(text: &str) -> String {
        let fake = Self::new();
        let mut chat = Message::of(Kind::Chat, "bob").in_room("lobby");
        chat.content = text.into();
        fake.client.set_user("alice");
        fake.client.translate(&chat.to_frame(), &mut |line| fake.send(line));
        fake.take_lines()
    }

    /// The answer of the server, and what it tells before.
    fn answers(request: &Message) -> Vec<Message> {
        use Kind::{Chat, ClientLeave, History, Stats, Status, Users};
        let answer = |message_type| Message::of(message_type, "n1").with_id(&*request.message_id);
        let mut copy = request.clone();
        copy.sender_id = "alice".into();
        (copy.seq, copy.timestamp) = (Some(7), Some(1000));
        match request.kind() {
            _ if request.message_id.is_empty() => vec![],
            Chat if request.room_id == "closed" => {
                let error = crate::error::RequestError::NotAMember {
                    message_id: request.message_id.clone(),
                    room_id: "closed".into(),
                };
                vec![error.to_message("n1")]
            }
            kind if kind == Chat || kind.rules().is_note => vec![copy, answer(Kind::Ack)],
            Status => {
                let is_second =
                    request.content.parse::<StatusRequest>().is_ok_and(|it| it.after.is_some());
                let (members, next) = match &*request.room_id {
                    "crowd" if is_second => (vec!["carol"], None),
                    "crowd" => (vec!["alice", "bob"], Some("1")),
                    _ => (vec!["alice", "bob"], None),
                };
                vec![answer(Status).with_content(&serde_json::json!({
                    "node": "n1", "state": "LEADER", "leader": "n1", "term": 1, "design": "raft",
                    "cluster": "test", "servers": [], "ring": ["n1"], "syncs": 0, "next": next,
                    "rooms": [{"room_id": "lobby", "host": null, "replicas": [], "messages": 0,
                        "members": members, "moderators": ["bob"]}],
                }))]
            }
            History if request.room_id == "long" => {
                let text = "a".repeat(40_000);
                let said = serde_json::json!({"type": "CHAT", "room_id": "long", "content": text});
                vec![
                    answer(History)
                        .with_content(&serde_json::json!({"messages": [said], "next": 1})),
                ]
            }
            History | Stats | Users => vec![answer(request.kind())],
            ClientLeave => vec![],
            _ => vec![answer(Kind::Ack)],
        }
    }
}

impl Link for Fake {
    fn open(&self) {}

    fn is_in_use(&self, name: &str) -> bool {
        name == "taken"
    }

    fn pass_on(&self, messages: &Batch) {
        for request in messages.iter().filter_map(|frame| frame.to_message().ok()) {
            for answer in Self::answers(&request) {
                self.client.translate(&answer.to_frame(), &mut |line| self.send(line));
            }
        }
    }

    fn wait(&self, _deadline: Instant) -> bool {
        // All answers are there already.
        false
    }

    fn send(&self, line: &[u8]) {
        let mut lines = self.lines.borrow_mut();
        lines.extend_from_slice(line);
        lines.push(b'\n');
    }
}
