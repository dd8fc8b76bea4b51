//! The features for teams, through a follower, with blocks so small that most messages are in the store.

mod actions;
mod bystanders;
mod changes;
mod costs;
mod deleted_rooms;
mod former;
mod home;
mod import;
mod lasting;
mod messages;
mod moving;
mod names;
mod people;
mod personal;
mod polls;
mod push;
mod reach;
mod rooms;
mod unread;
mod ways_in;

use serde_json::{Value, json};

use super::*;
use crate::domain::Index;
use crate::protocol::content::Role;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::add_account;
use crate::testing::message_types;

const IDS: [&str; 3] = ["n1", "n2", "n3"];

/// Three servers, of which `n3` leads. The admin alice is at `n1`, bob at `n2` and carol at `n3`. All follow `lobby`.
struct Team {
    cluster: TestCluster,
    users: [End; 3],
    last_id: u32,
}

impl Team {
    fn new() -> Self {
        Self::with_cache(0)
    }

    /// A cache of 0 bytes holds eight blocks.
    fn with_cache(cache_bytes: usize) -> Self {
        Self::with_history(150, cache_bytes)
    }

    fn with_history(block_bytes: usize, cache_bytes: usize) -> Self {
        let mut cluster = TestCluster::default();
        cluster.history_bytes = Some((block_bytes, cache_bytes));
        Self::with(cluster, |config| {
            (config.design, config.compact_after) = ("sequencer".into(), 20);
        })
    }

    fn with(mut cluster: TestCluster, adjust: impl Fn(&mut NodeConfig)) -> Self {
        for id in IDS {
            let mut config = config(id, &IDS, 1);
            adjust(&mut config);
            cluster.start(config);
        }
        cluster.await_leader();
        cluster.manage("n1", &add_account("alice", "sesame", Role::Admin));
        ["bob", "carol"].into_iter().for_each(|name| cluster.account("n1", name, "sesame"));
        let users = IDS.map(|id| cluster.connect(id));
        let mut team = Self { cluster, users, last_id: 0 };
        for (user, name) in team.users.clone().iter().zip(["alice", "bob", "carol"]) {
            team.log_in(user, name, json!({"password": "sesame", "secret": Secret::named(name)}));
            team.done(user, "JOIN_ROOM", "lobby", json!({}));
            team.done(user, "FOLLOW", "lobby", json!({}));
        }
        team.users.iter().for_each(|user| drop(team.cluster.take(user)));
        team
    }

    fn log_in(&mut self, user: &End, name: &str, mut join: Value) -> Vec<String> {
        join["accepts"] = json!(["UPDATE", "TYPING", "ROOMS", "PEOPLE", "LATER"]);
        let hello = Envelope::typed("CLIENT_JOIN", name).with_id("hello");
        self.cluster.say(user, hello.with_content(&join));
        self.cluster.advance(300);
        got(&mut self.cluster, user)
    }

    /// Sends a request with the id `id`, and returns all that `user` has received, as JSON.
    fn send_as(
        &mut self,
        user: &End,
        id: &str,
        (kind, room, content): (&str, &str, Value),
    ) -> Vec<Value> {
        let request = json!({"type": kind, "message_id": id, "room_id": room, "content": content});
        self.cluster.say(user, Envelope::deserialize(&request.to_string()).unwrap());
        self.cluster.advance(100);
        self.take(user)
    }

    fn send(&mut self, user: &End, kind: &str, room: &str, content: Value) -> Vec<Value> {
        self.last_id += 1;
        self.send_as(user, &format!("r{}", self.last_id), (kind, room, content))
    }

    fn take(&mut self, user: &End) -> Vec<Value> {
        self.cluster.take(user).iter().map(|msg| json!(msg)).collect()
    }

    fn answer(&mut self, user: &End, kind: &str, room: &str, content: Value) -> Value {
        let request = format!("{kind} {content}");
        let told = self.send(user, kind, room, content);
        let id = format!("r{}", self.last_id);
        told.iter()
            .rfind(|it| it["message_id"] == id)
            .unwrap_or_else(|| panic!("{request}: {told:?}"))
            .clone()
    }

    /// The content of the answer to a request that must succeed.
    fn done(&mut self, user: &End, kind: &str, room: &str, content: Value) -> Value {
        let answer = self.answer(user, kind, room, content);
        assert_ne!(answer["type"], "ERROR", "{kind}: {answer}");
        answer["content"].clone()
    }

    /// The code of the error.
    fn refused(&mut self, user: &End, kind: &str, room: &str, content: Value) -> Value {
        self.answer(user, kind, room, content)["content"]["code"].clone()
    }

    /// Sets all clocks `ms` ahead, and lets the servers learn that from each other.
    fn leap(&mut self, ms: u64) {
        self.cluster.set_wall_ahead(ms);
        self.cluster.advance(3000);
    }

    /// Returns the index of the message.
    fn say(&mut self, user: &End, room: &str, text: &str) -> Index {
        let told = self.send(user, "CHAT", room, json!(text));
        told.iter().rfind(|it| it["type"] == "CHAT").unwrap()["seq"].as_u64().unwrap()
    }

    fn reply(&mut self, user: &End, room: &str, to: Index, text: &str) -> Index {
        self.say(user, room, &format!("\u{1}TAGS +draft/reply={to}\u{1}{text}"))
    }

    /// Pushes the earlier messages of `lobby` into the stores, and out of the caches.
    fn fill(&mut self, user: &End) {
        (0..12).for_each(|_| _ = self.say(user, "lobby", &"filler ".repeat(30)));
        self.cluster.advance(1200);
        self.users.iter().for_each(|user| drop(self.cluster.take(user)));
    }

    /// The UPDATEs that `user` has received: the index and the content of each.
    fn updates(&mut self, user: &End) -> Vec<(Index, Value)> {
        updates_in(&self.take(user))
    }

    /// Checks that all servers have the same state, also one that restarts from its snapshot.
    fn check_states(&mut self) {
        self.cluster.restart("n2");
        self.cluster.advance(8000);
        let states =
            IDS.map(|id| self.cluster.node(id).log_engine().unwrap().storage.to_snapshot());
        assert!(states.iter().all(|state| *state == states[0]));
        let read = ReplicatedStorage::read(&states[0][..], std::sync::Arc::default()).unwrap();
        assert!(read.to_snapshot() == states[0]);
    }
}

fn updates_in(told: &[Value]) -> Vec<(Index, Value)> {
    let updates = told.iter().filter(|it| it["type"] == "UPDATE");
    updates.map(|it| (it["seq"].as_u64().unwrap(), it["content"].clone())).collect()
}

#[test]
fn a_ring_refuses_each_type_and_keeps_the_connection() {
    let mut cluster = TestCluster::of(&["n1"]);
    let alice = cluster.member("n1", "alice", "lobby");
    for kind in message_types::all().into_iter().filter(|kind| !message_types::is_of_0_2(kind)) {
        cluster.say(&alice, Envelope::typed(kind, "").with_id("x").in_room("lobby"));
        let code = if matches!(
            kind,
            "UPDATE"
                | "FILE_SYNCED"
                | "UPGRADE"
                | "SETTINGS"
                | "MIGRATE"
                | "RULES_0_6"
                | "RULES_0_7"
                | "RULES_0_8"
                | "RULES_0_9"
                | "RULES_0_10"
                | "CERTIFICATE"
                | "ENROL"
                | "SITE"
        ) {
            "UNEXPECTED_TYPE"
        } else {
            "UNSUPPORTED"
        };
        assert_eq!(got(&mut cluster, &alice), [format!("ERROR {code}")], "{kind}");
    }
}

#[test]
fn an_error_names_the_type_that_came_too_early_or_is_not_for_clients() {
    let mut cluster = TestCluster::of(&["n1"]);
    let (stranger, alice) = (cluster.connect("n1"), cluster.member("n1", "alice", "lobby"));
    for (client, kind, reason) in [
        (&stranger, "SEARCH", "SEARCH came before CLIENT_JOIN; send CLIENT_JOIN first"),
        (&stranger, "EDIT", "EDIT came before CLIENT_JOIN; send CLIENT_JOIN first"),
        (&alice, "UPDATE", "clients cannot send UPDATE"),
    ] {
        cluster.say(client, Envelope::typed(kind, "").with_id("x"));
        let error: Value = cluster.take(client).pop().unwrap().content.parse().unwrap();
        assert_eq!(error["reason"], reason);
    }
}
