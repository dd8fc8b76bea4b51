//! A server that answers every request at once, for tests.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Instant;

use super::Link;
use super::capabilities::Capabilities;
use super::client::Client;
use super::render::Names;
use super::session::{Halt, Session};
use crate::network::Batch;
use crate::network::batch::Inbound;
use crate::network::translator::Translator;
use crate::protocol::content::{HistoryPage, Statistics, Users};
use crate::protocol::{Event, Message, Refusal, Request};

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
        let client = Client::new(names.clone(), PREFIX).into();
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
        let chat = Message::new("bob", Event::Chat(text.into())).in_room("lobby");
        fake.client.set_user("alice");
        fake.client.translate(chat, &mut |line| fake.send(line));
        fake.take_lines()
    }

    /// The answer of the server, and what it tells before.
    fn answers(request: Message<Request>) -> Vec<Message<Event>> {
        let Message { message_id, room_id, content, .. } = request;
        let answer = |event| Message::new("n1", event).with_id(&message_id);
        let told = |event| {
            let copy = Message::new("alice", event).with_id(&message_id).in_room(&room_id);
            vec![Message { seq: Some(7), timestamp: Some(1000), ..copy }, answer(Event::Ack)]
        };
        match content {
            _ if message_id.is_empty() => vec![],
            Request::Chat(_) if room_id == "closed" => {
                vec![answer(Event::Error(Refusal::not_a_member("closed")))]
            }
            Request::Chat(post) => told(Event::Chat(post)),
            Request::Topic(topic) => told(Event::Topic(topic)),
            Request::Mode(mode) => told(Event::Mode(mode)),
            Request::Kick(kick) => told(Event::Kick(kick)),
            Request::Away(away) => told(Event::Away(away)),
            Request::Read(read) => told(Event::Read(read)),
            Request::Status(asked) => {
                let (members, next) = match &*room_id {
                    "crowd" if asked.after.is_some() => (vec!["carol"], None),
                    "crowd" => (vec!["alice", "bob"], Some("1")),
                    _ => (vec!["alice", "bob"], None),
                };
                let status = serde_json::from_value(serde_json::json!({
                    "node": "n1", "state": "LEADER", "leader": "n1", "term": 1, "design": "raft", "cluster": "test",
                    "servers": [], "ring": ["n1"], "syncs": 0, "next": next,
                    "rooms": [{"room_id": "lobby", "host": null, "replicas": [], "messages": 0, "members": members, "moderators": ["bob"]}],
                }));
                vec![answer(Event::Status(status.expect("it has the fields of a status")))]
            }
            Request::History(_) if room_id == "long" => {
                let messages = vec![Message::chat("", "a".repeat(40_000)).in_room("long")];
                vec![answer(Event::History(HistoryPage {
                    messages,
                    next: Some(1),
                    ..HistoryPage::default()
                }))]
            }
            Request::History(_) => vec![answer(Event::History(HistoryPage::default()))],
            Request::Stats(_) => vec![answer(Event::Stats(Statistics::default()))],
            Request::Users(_) => vec![answer(Event::Users(Users::default()))],
            Request::ClientLeave(_) => vec![],
            _ => vec![answer(Event::Ack)],
        }
    }
}

impl Link for Fake {
    fn open(&self) {}

    fn is_in_use(&self, name: &str) -> bool {
        name == "taken"
    }

    fn pass_on(&self, messages: &Batch) {
        let requests = messages.iter().filter_map(|inbound| match inbound {
            Inbound::Chat(chat) => Some(chat.to_message()),
            Inbound::Request(request) => Some(request.clone()),
            Inbound::Message(_) | Inbound::Fault(_) => None,
        });
        for answer in requests.flat_map(Self::answers) {
            self.client.translate(answer, &mut |line| self.send(line));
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
