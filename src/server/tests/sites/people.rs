//! Clients that fail over within their site and repeat what was not answered. They check what they are promised.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::world::{World, is_open, message};
use crate::domain::{Secret, Token};
use crate::protocol::Envelope;
use crate::server::test_cluster::{End, TestCluster};

#[derive(Default)]
pub(super) struct Person {
    pub(super) site: usize,
    name: String,
    pub(super) end: Option<End>,
    connections: usize,
    pub(super) is_welcome: bool,
    heard_ms: u64,
    /// The position in each room that it has joined; that in its conversations has the empty name.
    positions: BTreeMap<String, u64>,
    /// The read marker of each room, and an index at which the server had it.
    markers: BTreeMap<String, (u64, u64)>,
    /// Each with whether this connection has carried it.
    pub(super) pending: Vec<(Envelope, bool)>,
    /// The requests with their answers.
    pub(super) done: Vec<(Envelope, Value)>,
    pub(super) heard: Vec<Value>,
}

pub(super) fn token_of(name: &str) -> String {
    format!("rt-{:0<32}", hex::encode(name))
}

/// The two requests of an operator that make an account with a token.
pub(super) fn orders_for(name: &str, role: &str) -> [Value; 2] {
    let id_of = |name| Token::parse(&token_of(name)).unwrap().id();
    [
        json!({"kind": "add", "name": name, "role": role, "login": {"invitation": {"id": id_of("invitation")}}}),
        json!({"kind": "token", "name": name, "token": {"id": id_of(name)}}),
    ]
}

impl Person {
    pub(super) fn new(site: usize, name: &str) -> Self {
        Self { site, name: name.into(), positions: [(String::new(), 0)].into(), ..Self::default() }
    }

    /// Returns the id of the request.
    pub(super) fn send(&mut self, kind: &str, room: &str, content: Value) -> String {
        let id = format!("{}.{}.{}", self.name, self.site, self.pending.len() + self.done.len());
        self.send_as(id, kind, room, &content)
    }

    pub(super) fn send_as(
        &mut self,
        id: String,
        kind: &str,
        room: &str,
        content: &Value,
    ) -> String {
        self.pending.push((message(kind, &id, room, content), false));
        id
    }

    pub(super) fn heard_of<'a>(
        &'a self,
        kind: &'a str,
        room: &'a str,
    ) -> impl Iterator<Item = &'a Value> {
        self.heard.iter().filter(move |it| it["type"] == kind && it["room_id"] == room)
    }

    pub(super) fn tick(&mut self, cluster: &mut TestCluster, ms: u64) {
        if let Some(end) = self.end.clone() {
            for msg in cluster.take(&end) {
                self.heard_ms = ms;
                self.hear(json!(msg), cluster, &end);
            }
            if !is_open(cluster, &end) || ms > self.heard_ms + 3500 {
                self.end = None;
            }
        }
        match self.end.clone() {
            None => self.connect(cluster, ms),
            Some(end) if self.is_welcome => {
                for (msg, is_sent) in self.pending.iter_mut().filter(|it| !it.1) {
                    *is_sent = true;
                    cluster.say(&end, msg.clone());
                }
                if ms == self.heard_ms + 2000 {
                    cluster.say(&end, message("HEARTBEAT", "beat", "", &Value::Null));
                }
            }
            Some(_) => {}
        }
    }

    fn connect(&mut self, cluster: &mut TestCluster, ms: u64) {
        self.connections += 1;
        let Some(id) = cluster.nodes.keys().cycle().nth(self.connections).cloned() else { return };
        let join = json!({
            "password": token_of(&self.name), "secret": Secret::named(&self.name), "connection": self.connections,
            "after": self.positions[""], "accepts": ["UPDATE", "TYPING"],
        });
        let end = cluster.connect(id.as_str());
        cluster.say(
            &end,
            Envelope {
                sender_id: self.name.as_str().into(),
                ..message("CLIENT_JOIN", "hello", "", &join)
            },
        );
        (self.end, self.is_welcome, self.heard_ms) = (Some(end), false, ms);
        self.pending.iter_mut().for_each(|it| it.1 = false);
    }

    fn hear(&mut self, told: Value, cluster: &mut TestCluster, end: &End) {
        let [kind, id, room] =
            ["type", "message_id", "room_id"].map(|it| told[it].as_str().unwrap_or_default());
        if let Some(position) = told["position"].as_u64().filter(|_| !room.is_empty()) {
            self.positions.insert(if room.contains('+') { "" } else { room }.into(), position);
        }
        match kind {
            "ERROR" if told["content"]["retryable"] == true => self.end = None,
            "ACK" if id == "hello" => {
                self.is_welcome = true;
                for (room, after) in self.positions.iter().skip(1) {
                    cluster.say(end, message("JOIN_ROOM", "again", room, &json!({"after": after})));
                }
            }
            "CHAT" => {
                let (marker, index) = self.markers.get(room).copied().unwrap_or_default();
                assert!(
                    told["seq"].as_u64() <= Some(index)
                        || told["timestamp"].as_u64() >= Some(marker),
                    "born read: {told}"
                );
            }
            "UPDATE" | "DELETE" | "TOPIC" | "KICK" | "MODE" | "READ" => {}
            _ if let Some(at) = self.pending.iter().position(|it| it.0.message_id == id) => {
                let (request, _) = self.pending.remove(at);
                let server =
                    cluster.nodes.get(&end.0).filter(|_| kind == "ACK" && is_open(cluster, end));
                if let Some(state) = server.map(|it| &it.node.log_engine().unwrap().storage) {
                    let has_it = || {
                        self.heard_of("CHAT", room).any(|it| it["message_id"] == id)
                            || state.messages(room).iter().any(|it| it.message_id == id)
                    };
                    assert!(request.type_name() != "CHAT" || has_it(), "early ACK: {told}");
                    self.markers.extend(
                        state
                            .read_until(&self.name, room)
                            .map(|ms| (room.into(), (ms, state.applied()))),
                    );
                }
                self.done.push((request, told.clone()));
            }
            _ => {}
        }
        self.heard.push(told);
    }
}

impl World {
    pub(super) fn person(&mut self, name: &str) -> &mut Person {
        self.people.get_mut(name).unwrap()
    }

    pub(super) fn add(&mut self, site: usize, name: &str, role: &str) {
        for order in orders_for(name, role) {
            assert_eq!(self.order(site, "ACCOUNT", order), json!({"kind": "done"}), "{name}");
        }
        self.people.insert(name.into(), Person::new(site, name));
    }

    #[track_caller]
    pub(super) fn answer(&mut self, name: &str, id: &str) -> Value {
        let answer = |it: &Self| {
            it.people[name].done.iter().find(|it| it.0.message_id == id).map(|it| it.1.clone())
        };
        self.until("the request is answered", |it| answer(it).is_some());
        answer(self).unwrap()
    }

    /// The answer to a request that must succeed.
    #[track_caller]
    pub(super) fn done(&mut self, name: &str, kind: &str, room: &str, content: Value) -> Value {
        let id = self.person(name).send(kind, room, content);
        let answer = self.answer(name, &id);
        assert_ne!(answer["type"], "ERROR", "{kind}: {answer}");
        answer
    }

    /// Checks that a request gets an error with these words.
    #[track_caller]
    pub(super) fn refused(
        &mut self,
        name: &str,
        (kind, room, content): (&str, &str, Value),
        words: &str,
    ) {
        let id = self.person(name).send(kind, room, content);
        let answer = self.answer(name, &id);
        assert!(answer["type"] == "ERROR" && answer.to_string().contains(words), "{answer}");
    }

    #[track_caller]
    pub(super) fn say(&mut self, name: &str, room: &str, text: &str) {
        self.done(name, "CHAT", room, json!(text));
    }

    #[track_caller]
    pub(super) fn enter(&mut self, name: &str, room: &str) {
        self.done(name, "JOIN_ROOM", room, json!({"after": 0}));
        self.done(name, "FOLLOW", room, json!({}));
    }

    /// Three sites with the admin ann, and bob and cem. All follow `lobby`, whose home is ann's site.
    pub(super) fn team(servers: usize, seed: u64) -> Self {
        let mut world = Self::linked(3, servers, seed);
        for (site, name) in ["ann", "bob", "cem"].into_iter().enumerate() {
            world.add(site, name, if site == 0 { "admin" } else { "member" });
            world.enter(name, "lobby");
        }
        world.say("ann", "lobby", "hello");
        world.agree();
        world
    }
}
