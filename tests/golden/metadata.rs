//! Runs scripts about the assignment of rooms to hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;

use goldenscript::{Command, Context, Runner};
use roundtable::domain::{Incarnation, NodeId, RoomId, Term};
use roundtable::network::transport::Outbox;
use roundtable::protocol::content::{MetadataContent, MetadataVersion};
use roundtable::protocol::{Envelope, PeerMessage};
use roundtable::server::ring::metadata::{MetadataStore, View};

use crate::testkit::links::{Flight, Wires, id_of};

/// The commands of a script.
#[derive(Command)]
pub(crate) enum Verb {
    /// These servers are alive and know each other.
    Servers(Vec<String>),
    /// The server has this many messages of each room on its disk.
    Disk {
        /// The server.
        id: String,
        /// The number of messages of each room.
        #[arg(key, many)]
        held: BTreeMap<String, u64>,
    },
    /// This server wins the next election, and all live servers know it.
    Elect(String),
    /// A client of the server wants the room.
    Want(String, String),
    /// Delivers all messages in flight, but not those that they cause.
    Deliver,
    /// Delivers messages until none is in flight.
    DeliverAll,
    /// Messages in flight from the first to the second are lost.
    Lose(String, String),
    /// From now on, messages from the first to the second are held back.
    Hold(String, String),
    /// Delivers held messages, and all later ones.
    Release(String, String),
    /// The server crashes, and all others notice. Its messages in flight are lost.
    Crash(String),
    /// All servers get the leader's heartbeat, which carries its version.
    Heartbeat,
    /// The leader stops waiting for reports.
    LosePatience,
}

struct Server {
    store: MetadataStore,
    held: BTreeMap<RoomId, u64>,
}

/// Servers that only know the locations of rooms.
#[derive(Default)]
pub(crate) struct Play {
    servers: BTreeMap<NodeId, Server>,
    term: Option<Term>,
    wires: Wires,
    output: String,
}

impl Play {
    /// Starts without servers.
    pub(crate) fn new() -> Self {
        Self::default()
    }

    fn live(&self) -> BTreeSet<NodeId> {
        self.servers.keys().cloned().collect()
    }

    fn leader(&self) -> Result<NodeId, &'static str> {
        Ok(self.term.as_ref().ok_or("nobody leads")?.leader.node_id())
    }

    /// Lets `id` act, and records its state changes and messages.
    fn step(
        &mut self,
        id: &NodeId,
        act: impl FnOnce(&mut MetadataStore, View, &Outbox) -> Vec<RoomId>,
    ) {
        let live = self.live();
        let Some(server) = self.servers.get_mut(id) else { return };
        let outbox = Outbox::new();
        let view = View { live: &live, term: self.term.as_ref(), held: &server.held };
        let before = server.store.room_locations().clone();
        let said = act(&mut server.store, view, &outbox);
        let after = server.store.room_locations();
        let rooms: BTreeSet<&RoomId> = before.keys().chain(after.keys()).collect();
        let changed: Vec<&RoomId> = rooms
            .into_iter()
            .filter(|room_id| before.get(*room_id) != after.get(*room_id))
            .collect();
        assert_eq!(changed, said.iter().collect::<Vec<_>>(), "what it says it changed");
        for room_id in changed {
            let host = |map: &BTreeMap<RoomId, NodeId>| {
                map.get(room_id).map_or("nobody".to_string(), NodeId::to_string)
            };
            _ = writeln!(self.output, "{id} {room_id}: {} => {}", host(&before), host(after));
        }
        for (to, msg) in outbox.take_to_nodes() {
            let name = to.as_ref().map_or("all", NodeId::as_str);
            _ = writeln!(self.output, "{id} -> {name} {}", describe(&msg));
            for other in live.iter().filter(|other| *other != id) {
                if to.as_ref().is_none_or(|to| to == other) {
                    self.wires.send(id, other, msg.clone());
                }
            }
        }
    }

    fn deliver(&mut self) -> bool {
        let turn = self.wires.take();
        for Flight { to, msg, .. } in &turn {
            let msg = PeerMessage::of_ring(msg).expect("what servers send can be read");
            self.step(to, |store, view, cm| store.handle_message(&msg, view, cm));
        }
        !turn.is_empty()
    }

    fn lose(&mut self, lost: impl Fn(&Flight) -> bool) {
        for Flight { from, to, msg } in self.wires.lose(lost) {
            _ = writeln!(self.output, "{from} -> {to} {} is lost", describe(&msg));
        }
    }

    fn elect(&mut self, name: &str) {
        let winner = id_of(name);
        let counter = self.term.as_ref().map_or(0, |term| term.counter) + 1;
        let term = Term { counter, leader: Incarnation::new(&winner, 1, 0) };
        self.term = Some(term.clone());
        for id in self.live() {
            if id == winner {
                self.step(&id, |store, view, cm| store.become_leader(&term, view, cm));
            } else if let Some(server) = self.servers.get_mut(&id) {
                server.store.step_down();
            }
        }
    }

    fn crash(&mut self, name: &str) -> Result<(), &'static str> {
        let id = id_of(name);
        self.servers.remove(&id);
        self.lose(|flight| flight.from == id || flight.to == id);
        let leader = self.leader()?;
        self.step(&leader, |store, view, cm| store.collect(view, cm));
        Ok(())
    }

    fn heartbeat(&mut self) -> Result<(), &'static str> {
        let leader = self.leader()?;
        let version =
            self.servers.get(&leader).ok_or("the leader is dead")?.store.version().cloned();
        for id in self.live() {
            self.step(&id, |store, view, cm| {
                if store.is_behind(version.as_ref()) {
                    store.sync_with_leader(&leader, view.held, cm);
                }
                Vec::new()
            });
        }
        Ok(())
    }
}

fn pairs<V: std::fmt::Display>(map: &BTreeMap<RoomId, V>) -> String {
    let pairs: Vec<String> = map.iter().map(|(key, value)| format!("{key}={value}")).collect();
    if pairs.is_empty() { "nothing".into() } else { pairs.join(" ") }
}

fn number(version: Option<&MetadataVersion>) -> String {
    version.map_or("none".into(), |version| format!("{}.{}", version.term, version.counter))
}

fn describe(msg: &Envelope) -> String {
    match msg.content.parse().expect("what servers send can be read") {
        MetadataContent::Request { room_id } => format!("request {room_id}"),
        MetadataContent::Collect { term } => format!("collect term={term}"),
        MetadataContent::Report { held, room_locations, version } => format!(
            "report version={} believes {}; holds {}",
            number(version.as_ref()),
            pairs(&room_locations),
            pairs(&held)
        ),
        MetadataContent::Update { version, base: Some(base), room_locations } => format!(
            "update {} to {}: {}",
            number(Some(&base)),
            number(Some(&version)),
            pairs(&room_locations)
        ),
        MetadataContent::Update { version, base: None, room_locations } => {
            format!("update to {}, whole: {}", number(Some(&version)), pairs(&room_locations))
        }
    }
}

impl Runner for Play {
    type Command = Verb;

    fn run(&mut self, verb: &Verb, _: &Context) -> Result<String, Box<dyn Error>> {
        match verb {
            Verb::Servers(names) => {
                for id in names.iter().map(|name| id_of(name)) {
                    let store = MetadataStore::new(id.clone());
                    self.servers.insert(id, Server { store, held: BTreeMap::new() });
                }
            }
            Verb::Disk { id, held } => {
                let server = self.servers.get_mut(&id_of(id));
                server.ok_or("no such server")?.held =
                    held.iter().map(|(room, count)| (room.into(), *count)).collect();
            }
            Verb::Elect(name) => self.elect(name),
            Verb::Want(id, room_id) => {
                let leader = self.leader()?;
                self.step(&id_of(id), |store, view, cm| store.request(room_id, &leader, view, cm));
            }
            Verb::Deliver => _ = self.deliver(),
            Verb::DeliverAll => while self.deliver() {},
            Verb::Lose(from, to) => {
                self.lose(|f| f.from.as_str() == from && f.to.as_str() == to);
            }
            Verb::Hold(from, to) => self.wires.hold(from, to),
            Verb::Release(from, to) => self.wires.release(from, to),
            Verb::Crash(name) => self.crash(name)?,
            Verb::Heartbeat => self.heartbeat()?,
            Verb::LosePatience => {
                let leader = self.leader()?;
                self.step(&leader, |store, view, cm| store.rehome(view, cm));
            }
        }
        Ok(std::mem::take(&mut self.output))
    }
}
