//! Plays: scripts with whole servers and their clients. Each one shows a rule of the design `ring`
//! (`tests/scripts/ring`) or a failure that the guide describes (`tests/scripts/scenarios`).
//!
//! A script contains commands and, after `---`, what changed: leaders, rings, and the messages that clients received.
//! After `trace` it also shows what servers held, wrote and sent. Incarnations of a server are written `n1`, `n1'`,
//! `n1''`. `UPDATE_GOLDENFILES=1 cargo test --lib plays` regenerates the output. Read the difference, and commit it
//! only if you can explain each line.

mod words;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;
use std::path::Path;

use goldenscript::{Command, Context, Runner};

use crate::domain::{Incarnation, NodeId, Secret};
use crate::network::ConnId;
use crate::protocol::content::{ClientJoin, JoinRoom, Position};
use crate::protocol::{Envelope, Message};
use crate::server::Design;
use crate::server::ServerNode;
use crate::server::election::ElectionKind;
use crate::server::settings::NodeConfig;
use crate::server::test_cluster::{TestCluster, config};
use words::{Lives, View};

/// The commands.
#[derive(Command)]
pub(super) enum Verb {
    /// Sets the design of servers that start later: `ring` (the default), `sequencer` or `raft`.
    Design(String),
    /// Sets the election of servers that start later: `hs` (the default) or `bully`.
    Election(String),
    /// Starts these servers, with each other as `--peers`, and gives them time to elect a leader.
    Servers(Vec<String>),
    /// Starts one more server, with all earlier ones as `--peers`.
    Start(String),
    /// Crashes the server. Data that was not on its disk is lost.
    Crash(Vec<String>),
    /// Restarts a crashed server with the data on its disk.
    Restart(Vec<String>),
    /// Restarts a crashed server with an empty disk.
    Wipe(String),
    /// Stops the server properly.
    Stop(String),
    /// Holds back the messages from the first server to the others.
    Stall(String, Vec<String>),
    /// Delivers these messages.
    Unstall(String, Vec<String>),
    /// Cuts all connections between the first server and the others, including new ones.
    Cut(String, Vec<String>),
    /// Restores all connections.
    Heal,
    /// Makes these disks write at once (`fast`, the default) or not at all (`slow`).
    Disk {
        /// `fast` or `slow`.
        speed: String,
        /// The servers.
        ids: Vec<String>,
    },
    /// Suspends the server: it gets neither time nor messages.
    Sleep(String),
    /// Resumes it. It gets its tick, then all messages.
    Wake(String),
    /// Sends HELLO to the second server from a server with the first id, but another disk and address.
    Impostor(String, String),
    /// Connects a client to a server and joins a room.
    Client {
        /// The name of the client and its session in the play.
        who: String,
        /// The server.
        id: String,
        /// The room.
        room: Option<String>,
        /// The user name, if it differs from `who`.
        #[arg(key)]
        name: Option<String>,
    },
    /// Makes a client send messages with these ids, without waiting for answers.
    Say(String, Vec<String>),
    /// Breaks the connection of a client, which then connects to this server and resumes at its position.
    Move {
        /// The client.
        who: String,
        /// The new server.
        id: String,
        /// Whether it accepts a gap instead of waiting.
        #[arg(key, optional)]
        accept_gap: bool,
    },
    /// Breaks the connection of a client.
    HangUp(String),
    /// Lets this many milliseconds pass.
    Advance(u64),
    /// Replaces the list of additional events to show. See [`words`].
    Trace(Vec<String>),
    /// Shows how each server sees the cluster.
    Status,
    /// Shows the host of a room, and the messages that each server holds.
    Room(String),
    /// Shows each server's clock of a room.
    Clocks(String),
}

struct Person {
    name: String,
    end: (NodeId, ConnId),
    connected: bool,
    room: String,
    position: Option<Position>,
}

/// The state of a play.
#[derive(Default)]
pub(super) struct Play {
    cluster: TestCluster,
    design: Option<Design>,
    election: ElectionKind,
    lives: Lives,
    /// How each server saw the cluster when it was last checked.
    views: BTreeMap<NodeId, View>,
    /// The data of servers that are not running.
    disks: BTreeMap<NodeId, (NodeConfig, Vec<Message>)>,
    people: BTreeMap<String, Person>,
    traced: BTreeSet<String>,
    output: String,
}

impl Play {
    fn start(&mut self, id: &str, disk: Option<(NodeConfig, Vec<Message>)>) {
        let (mut config, records) = disk.unwrap_or_else(|| {
            let known: BTreeSet<&str> =
                self.cluster.nodes.keys().chain(self.disks.keys()).map(NodeId::as_str).collect();
            (config(id, &known.into_iter().collect::<Vec<_>>(), 1), Vec::new())
        });
        config.election = self.election;
        if let Some(design) = self.design {
            // With the same seed, all would campaign at the same time for ever.
            config.seed = id.bytes().map(u64::from).sum();
            config.design = design;
        }
        let life = self.lives.next(&config.server_id);
        config.incarnation = Incarnation::new(&config.server_id, life, 0);
        self.lives.add(&config.incarnation, life);
        self.cluster.start_with_log(config, records);
    }

    fn servers(&mut self, ids: &[String]) {
        let peers: Vec<&str> = ids.iter().map(String::as_str).collect();
        for id in ids {
            self.start(id, Some((config(id, &peers, 1), Vec::new())));
        }
        self.advance(1500);
    }

    fn crash(&mut self, id: &str) -> Result<(), Box<dyn Error>> {
        let node = self.cluster.nodes.get(&NodeId::from(id)).ok_or(format!("no server {id}"))?;
        let config = node.node.config.clone();
        let records = self.cluster.crash(id);
        self.tell();
        self.views.remove(&config.server_id);
        for (who, person) in &mut self.people {
            if person.connected && person.end.0 == config.server_id {
                person.connected = false;
                _ = writeln!(self.output, "{who} loses {id}");
            }
        }
        self.disks.insert(config.server_id.clone(), (config, records));
        Ok(())
    }

    fn restart(&mut self, id: &str, wiped: bool) -> Result<(), Box<dyn Error>> {
        let disk = self.disks.remove(&NodeId::from(id)).ok_or(format!("{id} did not crash"))?;
        let (mut config, mut records) = disk;
        if wiped {
            config.disk_id += "'";
            records.clear();
        }
        self.start(id, Some((config, records)));
        Ok(())
    }

    fn trace(&mut self, kinds: &[String]) -> Result<(), Box<dyn Error>> {
        let types = Envelope::type_names().map(str::to_lowercase);
        let known: BTreeSet<String> =
            types.chain(words::KINDS.iter().map(ToString::to_string)).collect();
        if let Some(unknown) = kinds.iter().find(|kind| !known.contains(*kind)) {
            return Err(format!("nothing is traced as {unknown}").into());
        }
        self.traced = kinds.iter().cloned().collect();
        Ok(())
    }

    fn impostor(&mut self, id: &str, to: &str) {
        let mut config = config("elsewhere", &[], 1);
        config.server_id = id.into();
        config.incarnation = Incarnation::new(&config.server_id, 1, 7);
        let hello = ServerNode::new(config, self.cluster.now()).hello(ConnId(0));
        let end = self.cluster.connect(to);
        let person = Person {
            name: id.into(),
            end: end.clone(),
            connected: true,
            room: String::new(),
            position: None,
        };
        self.people.insert(format!("the other {id}"), person);
        self.cluster.say(&end, hello);
    }

    fn advance(&mut self, ms: u64) {
        for _ in 0..ms / 50 {
            self.cluster.advance(50);
            self.look();
        }
    }

    // ------------------------------------------------------------ people

    fn person(&mut self, who: &str) -> Result<&mut Person, Box<dyn Error>> {
        Ok(self.people.get_mut(who).ok_or(format!("nobody is called {who}"))?)
    }

    fn connect(&mut self, who: &str, id: &str, join: &JoinRoom) -> Result<(), Box<dyn Error>> {
        let end = self.cluster.connect(id);
        let person = self.person(who)?;
        person.end = end.clone();
        person.connected = true;
        let (name, room) = (person.name.clone(), person.room.clone());
        let hello = ClientJoin { secret: Some(Secret::named(who)), ..ClientJoin::default() };
        let hello = Envelope::typed("CLIENT_JOIN", name).with_id("hello").with_content(&hello);
        self.cluster.say(&end, hello);
        if !room.is_empty() {
            self.cluster.join(&end, &room, join.clone());
        }
        Ok(())
    }

    fn hang_up(&mut self, who: &str) -> Result<(), Box<dyn Error>> {
        let person = self.person(who)?;
        let (end, connected) = (person.end.clone(), person.connected);
        person.connected = false;
        if connected && self.cluster.nodes.contains_key(&end.0) {
            self.cluster.hang_up(&end);
        }
        Ok(())
    }

    fn say(&mut self, who: &str, ids: &[String]) -> Result<(), Box<dyn Error>> {
        let person = self.person(who)?;
        if !person.connected {
            return Err(format!("{who} is not connected").into());
        }
        let (end, room) = (person.end.clone(), person.room.clone());
        for id in ids {
            self.cluster.chat(&end, &room, id);
        }
        Ok(())
    }

    fn act(&mut self, verb: &Verb) -> Result<(), Box<dyn Error>> {
        match verb {
            Verb::Design(name) => {
                let design = Design::ALL.into_iter().find(|design| design.to_string() == *name);
                self.design = Some(design.ok_or_else(|| format!("no design is called {name}"))?);
            }
            Verb::Election(name) => {
                let unknown = |_| format!("nobody holds elections by {name}");
                self.election = name.parse().map_err(unknown)?;
            }
            Verb::Servers(ids) => self.servers(ids),
            Verb::Start(id) => self.start(id, None),
            Verb::Crash(ids) => ids.iter().try_for_each(|id| self.crash(id))?,
            Verb::Restart(ids) => ids.iter().try_for_each(|id| self.restart(id, false))?,
            Verb::Wipe(id) => self.restart(id, true)?,
            Verb::Stop(id) => {
                self.cluster.step(&id.as_str().into(), |node, step| node.stop(step));
                self.cluster.run();
                self.crash(id)?;
            }
            Verb::Stall(from, to) => to.iter().for_each(|to| self.cluster.stall(from, to, true)),
            Verb::Unstall(from, to) => to.iter().for_each(|to| self.cluster.stall(from, to, false)),
            Verb::Cut(a, others) => others.iter().for_each(|b| self.cluster.cut(a, b)),
            Verb::Heal => self.cluster.heal(),
            Verb::Disk { speed, ids } => {
                let is_fast = match speed.as_str() {
                    "fast" => true,
                    "slow" => false,
                    other => return Err(format!("a disk is fast or slow, not {other}").into()),
                };
                for id in ids {
                    self.cluster.set_syncing(id, is_fast);
                }
            }
            Verb::Sleep(id) => _ = self.cluster.asleep.insert(id.as_str().into()),
            Verb::Wake(id) => self.cluster.wake(id),
            Verb::Impostor(id, to) => self.impostor(id, to),
            Verb::Client { who, id, room, name } => {
                let name = name.as_ref().unwrap_or(who).clone();
                let room = room.clone().unwrap_or_default();
                let end = (id.as_str().into(), ConnId(0));
                let person = Person { name, end, connected: false, room, position: None };
                self.people.insert(who.clone(), person);
                self.connect(who, id, &JoinRoom::default())?;
            }
            Verb::Say(who, ids) => self.say(who, ids)?,
            Verb::Move { who, id, accept_gap } => {
                self.hang_up(who)?;
                let after = self.person(who)?.position.clone();
                let accept_gap = *accept_gap;
                self.connect(who, id, &JoinRoom { after, accept_gap, ..JoinRoom::default() })?;
            }
            Verb::HangUp(who) => self.hang_up(who)?,
            Verb::Advance(ms) => self.advance(*ms),
            Verb::Trace(kinds) => self.trace(kinds)?,
            Verb::Status => self.tell_status(),
            Verb::Room(room_id) => self.tell_room(room_id),
            Verb::Clocks(room_id) => self.tell_clocks(room_id),
        }
        Ok(())
    }
}

impl Runner for Play {
    type Command = Verb;

    fn start_script(&mut self) -> Result<(), Box<dyn Error>> {
        self.cluster.story = Some(Vec::new());
        Ok(())
    }

    fn run(&mut self, verb: &Verb, _: &Context) -> Result<String, Box<dyn Error>> {
        self.act(verb)?;
        self.look();
        Ok(std::mem::take(&mut self.output))
    }
}

fn play_all(folder: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts").join(folder);
    let mut scripts: Vec<_> =
        folder.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    scripts.sort();
    assert!(!scripts.is_empty(), "{} holds no scripts", folder.display());
    for script in scripts {
        println!("{}", script.display());
        goldenscript::run(&mut Play::default(), script).unwrap();
    }
}

#[test]
fn the_rules_of_the_ring_hold_on_stage() {
    play_all("ring");
}

#[test]
fn a_server_that_is_cut_off_from_the_leader_sends_its_clients_away() {
    play_all("cut_off");
}

#[test]
fn the_scenarios_of_the_guide_go_as_told() {
    play_all("scenarios");
}
