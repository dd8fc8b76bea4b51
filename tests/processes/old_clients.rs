//! Clients that use the protocol of the first release.

use std::net::SocketAddr;

use roundtable::domain::{Message, MessageType};
use serde_json::{Value, json};

use crate::support::cluster::Cluster;
use crate::support::wire::{Framing, RawClient};
use crate::support::{output_of, run};

const SESSION: &str = "5f1c0a9e5f1c0a9e";

/// A connection that has sent CLIENT_JOIN with a `session`.
pub(crate) struct OldClient(RawClient);

impl OldClient {
    /// Sends CLIENT_JOIN with `content`, and a new session if that names none. Returns the content of the answer.
    fn try_join(address: SocketAddr, name: &str, mut content: Value) -> (Self, Value) {
        if content["session"].is_null() {
            content["session"] = fastrand::Rng::new().u64(..).to_string().into();
        }
        let mut client = Self(RawClient::connect(address, Framing::Prefixed));
        client
            .0
            .send(&Message::new(MessageType::ClientJoin, name).with_id("j").with_content(&content));
        let answer = client.answer("j");
        (client, answer)
    }

    /// The same; the server must accept it.
    pub(crate) fn join(address: SocketAddr, name: &str, content: Value) -> (Self, Value) {
        let (client, welcome) = Self::try_join(address, name, content);
        assert!(welcome["code"].is_null(), "{name}: {welcome}");
        (client, welcome)
    }

    fn answer(&mut self, id: &str) -> Value {
        let is_notice =
            |msg: &Message| matches!(msg.message_type, MessageType::Chat | MessageType::Delete);
        let answer = self.0.wait_for(id, |msg| msg.message_id == id && !is_notice(msg));
        answer.content.parse().unwrap()
    }

    /// Sends a request, and returns the content of the answer.
    pub(crate) fn ask(&mut self, kind: &str, room: &str, content: Value) -> Value {
        let request =
            json!({"type": kind, "message_id": kind, "room_id": room, "content": content});
        self.0.send_frame(&request.to_string());
        self.answer(kind)
    }

    /// Joins `room`, and returns all its messages.
    pub(crate) fn history(&mut self, room: &str) -> Vec<Message> {
        let joined = self.ask("JOIN_ROOM", room, json!({"history": 1000}));
        let count = joined["history"].as_u64().unwrap_or_else(|| panic!("{room}: {joined}"));
        let messages = self.0.chats(count as usize);
        assert!(messages.iter().all(|msg| msg.room_id == room), "{messages:?}");
        messages
    }

    pub(crate) fn leave(mut self) {
        self.ask("CLIENT_LEAVE", "", json!({}));
    }
}

#[test]
fn a_session_resumes_at_another_server_in_its_own_spelling_and_stays_private() {
    for design in ["ring", "raft"] {
        let cluster = Cluster::start(2, &["--design", design]);
        let (id, content) = (format!("{SESSION} at 10:33"), json!({"session": SESSION}));
        let (mut first, _) = OldClient::join(cluster.address(0), "Bob Smith", content.clone());
        first.history("Lobby");
        first.0.chat("Lobby", &id, "once");
        let own = first.0.chats(1).remove(0);
        assert_eq!([own.message_id, own.sender_id, own.room_id], [&id, "Bob Smith", "Lobby"]);
        first.answer(&id);

        let (mut second, _) = OldClient::join(cluster.address(1), "Bob Smith", content);
        first.0.wait_for("SESSION_MOVED", |msg| msg.serialize().contains("SESSION_MOVED"));
        second.history("Lobby");
        second.0.chat("Lobby", &id, "once");
        assert_eq!(second.answer(&id), json!({}));
        let refused = second.ask("JOIN_ROOM", "lobby", json!({}));
        assert!(refused["reason"].to_string().contains("has joined"), "{refused}");

        let mut reader = RawClient::join(cluster.address(1), "reader");
        assert_eq!(reader.join_room("lobby", 10).history, 1);
        let seen = reader.chats(1).remove(0);
        assert!(seen.sender_id == "bob-smith-fde0ea30" && !seen.message_id.contains(SESSION));
        if design == "raft" {
            let deletion = json!({"target": id, "session": SESSION});
            assert_eq!(second.ask("DELETE", "Lobby", deletion), json!({}));
        }
    }
}

#[test]
fn a_login_needs_the_password_or_the_token_and_never_only_the_session() {
    let cluster = Cluster::start(2, &["--design", "raft", "--registration", "open"]);
    let join = |index, name, field: &str, value: &str| {
        OldClient::try_join(cluster.address(index), name, json!({"session": SESSION, field: value}))
            .1
    };
    let welcome = join(0, "José", "password", "abc");
    let token = welcome["token"].as_str().unwrap();
    assert_eq!(join(1, "José", "password", "abc")["session"], welcome["session"]);
    assert_eq!(join(1, "José", "token", token)["token"], token);
    assert_eq!(join(1, "José", "nothing", "")["code"], "PASSWORD_NEEDED");
    assert_eq!(join(1, "José", "password", "abd")["code"], "WRONG_PASSWORD");
    assert_eq!(join(1, "José", "token", "00")["code"], "WRONG_TOKEN");

    // A client without a session finds the account, too.
    let mut client = RawClient::connect(cluster.address(0), Framing::Lines);
    client.send_frame(r#"{"type":"CLIENT_JOIN","sender_id":"José","content":{"password":"abc"}}"#);
    assert!(client.expect("the welcome").serialize().contains(r#""authenticated":true"#));

    // Whoever takes the name next does not share it with the former owner.
    let address = cluster.address(0).to_string();
    let (name, mut client) = ("erin", RawClient::connect(cluster.address(0), Framing::Lines));
    let former = json!({"secret": "ab".repeat(16), "password": "the first one"});
    client.send(&Message::new(MessageType::ClientJoin, name).with_content(&former));
    assert_eq!(client.expect("the welcome").message_type, MessageType::Ack);
    output_of(&["user", "remove", name, "--connect", &address]);
    assert!(join(0, name, "password", "the second one")["token"].is_string());
    let (_, refused) =
        OldClient::try_join(cluster.address(0), name, json!({"secret": "ab".repeat(16)}));
    assert_eq!(refused["code"], "PASSWORD_NEEDED");
}

#[test]
fn history_needs_no_join_but_the_right_to_enter_and_a_password_registers_nothing() {
    let cluster = Cluster::start(1, &["--design", "raft"]);
    let address = cluster.address(0);
    let (_, refused) = OldClient::try_join(address, "new", json!({"password": "a long password"}));
    assert_eq!(refused["code"], "WRONG_PASSWORD");
    let add = ["user", "add", "root", "--role", "admin", "--connect", &address.to_string()];
    assert!(run(&add, "a long password\n").status.success());
    let (mut root, _) = OldClient::join(address, "root", json!({"password": "a long password"}));
    root.history("plans");
    root.0.chat("plans", "1", "hello");
    root.answer("1");
    let (mut reader, _) = OldClient::join(address, "reader", json!({}));
    assert_eq!(reader.ask("HISTORY", "Plans", json!({}))["messages"][0]["room_id"], "Plans");
    let closed =
        root.ask("ACCOUNT", "", json!({"kind": "access", "room": "plans", "change": "private"}));
    assert!(closed["code"].is_null(), "{closed}");
    assert_eq!(reader.ask("HISTORY", "Plans", json!({}))["code"], "NOT_A_MEMBER");
}
