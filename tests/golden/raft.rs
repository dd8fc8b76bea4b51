//! Runs scripts about Raft: elections, replication, commits, snapshots and membership.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

use goldenscript::{Context, Runner};
use roundtable::domain::{Incarnation, NodeId, Term};
use roundtable::network::transport::Outbox;
use roundtable::protocol::content::raft::{
    AppendEntries, Configuration, InstallSnapshot, NewLeader, ReadIndex, RequestVote, TimeoutNow,
};
use roundtable::server::Step;
use roundtable::server::consensus::raft::{LeaderPolicy, MembershipChange, RaftNode, RaftTiming};
use roundtable::server::settings::AckRule;
use roundtable::storage::{LogEvent, PackedBytes, Storage};

use crate::testkit::disk::Disk;
use crate::testkit::links::{Flight, Wires, id_of};

#[path = "raft/server.rs"]
mod server;
#[path = "raft/telling.rs"]
mod telling;
#[path = "raft/verb.rs"]
mod verb;

use server::Server;

use roundtable::protocol::{Envelope, Message, PeerMessage, RecordType};
use telling::{describe, entry_text, told};
use verb::Verb;

/// How many entries remain in the log after a snapshot.
const ENTRIES_KEPT: u64 = 2;

const TIMING: RaftTiming = RaftTiming { election_timeout: Duration::from_millis(500) };

/// The length of a message that leaves no space for another one in its request, in bytes.
const LONG: usize = 256 * 1024;

/// Servers that know nothing but the log.
pub(crate) struct Play {
    now: Instant,
    servers: BTreeMap<NodeId, Server>,
    wires: Wires,
    doubled: BTreeSet<(NodeId, NodeId)>,
    policy: LeaderPolicy,
    ack: AckRule,
    quiet: bool,
    output: String,
}

impl Play {
    /// An empty stage.
    pub(crate) fn new(policy: LeaderPolicy) -> Self {
        Self {
            now: crate::start(),
            servers: BTreeMap::new(),
            wires: Wires::default(),
            doubled: BTreeSet::new(),
            policy,
            ack: AckRule::default(),
            quiet: false,
            output: String::new(),
        }
    }

    /// Lets `name` act at `after` from now, and records its state changes and messages.
    fn step_at(&mut self, name: &str, after: Duration, act: impl FnOnce(&mut RaftNode, &Step)) {
        let (id, rules) = (id_of(name), self.rules());
        let server = self.servers.entry(id.clone()).or_insert_with(|| Server::new(&id, rules));
        let Some(node) = &mut server.node else { return };
        let outbox = Outbox::new();
        let now = self.now + after;
        let before = told(node);
        let step = Step { now, wall_ms: 0, cm: &outbox, log: &server.disk, trace: None };
        act(node, &step);
        node.settle(&step);
        while !server.is_slow
            && let Some(index) = server.disk.sync()
        {
            node.on_synced(index);
            for event in server.disk.take_events() {
                node.on_log_event(&event);
                if let LogEvent::SnapshotSaved(seq) = event {
                    _ = writeln!(self.output, "{id} has a snapshot up to {seq} on its disk");
                }
            }
            node.settle(&Step { now, wall_ms: 0, cm: &outbox, log: &server.disk, trace: None });
        }
        let after = told(node);
        if before != after {
            _ = writeln!(self.output, "{id} {before} => {after}");
        }
        if let Some(snapshot) = node.take_snapshot() {
            let seq = snapshot.seq();
            server.applied = seq;
            _ = writeln!(self.output, "{id} takes over a snapshot up to {seq}");
        }
        let parts = std::iter::from_fn(|| Some(node.take_committed()).filter(|it| !it.is_empty()));
        for entry in parts.flatten() {
            server.applied = entry.seq.unwrap_or(0);
            _ = writeln!(self.output, "{id} applies {}", entry_text(&entry));
        }
        if let Some((token, index)) = node.take_read() {
            _ = writeln!(self.output, "{id} may answer read {token} when it has applied {index}");
        }
        if node.early_ack_index() > server.acked_early.max(node.committed()) {
            server.acked_early = node.early_ack_index();
            _ = writeln!(self.output, "{id} acknowledges {}", server.acked_early);
        }
        for (to, msg) in outbox.take_to_nodes() {
            let to = to.expect("the log never broadcasts");
            if !self.quiet {
                _ = writeln!(self.output, "{id} -> {to} {}", describe(&msg));
            }
            self.wires.send(&id, &to, msg);
        }
    }

    fn rules(&self) -> (LeaderPolicy, AckRule) {
        (self.policy, self.ack)
    }

    fn step(&mut self, name: &str, act: impl FnOnce(&mut RaftNode, &Step)) {
        self.step_at(name, Duration::ZERO, act);
    }

    fn cluster(&mut self, names: &[String]) {
        for name in names {
            let id = id_of(name);
            self.servers.insert(id.clone(), Server::new(&id, self.rules()));
        }
        let disks = |(id, server): (&NodeId, &Server)| (id.clone(), server.disk.id.clone());
        let voters: BTreeMap<_, _> = self.servers.iter().map(disks).collect();
        for name in names {
            self.step(name, |node, step| _ = node.set_first_members(&voters, step));
        }
    }

    fn log(&mut self, words: &[String]) -> Result<(), Box<dyn Error>> {
        let (name, terms) = words.split_first().ok_or("whose log?")?;
        let id = id_of(name);
        let server = self.servers.get_mut(&id).ok_or("no such server")?;
        let disk = Disk::new(server.disk.id.clone(), 1);
        disk.append(&server.disk.records()[0]);
        for (seq, term) in (2..).zip(terms) {
            let counter = term.trim_end_matches("-long").parse()?;
            let mut entry = Message::of(RecordType::Chat, "alice").with_id(format!("{counter}"));
            if term.ends_with("-long") {
                entry.content = "x".repeat(LONG).into();
            }
            entry.seq = Some(seq);
            entry.term =
                Some(Term { counter, leader: format!("leader{counter}.1-0000").parse().unwrap() });
            disk.append(&entry);
        }
        let term = terms.last().map_or(Ok(0), |term| term.trim_end_matches("-long").parse())?;
        let voted = RequestVote::Voted { term, voted_for: None };
        disk.append(&Message::of(RecordType::RequestVote, name).with_content(&voted));
        server.disk = disk;
        server.disk.sync();
        server.start(&id);
        Ok(())
    }

    fn deliver(&mut self) -> bool {
        let turn = self.wires.take();
        for Flight { from, to, msg } in &turn {
            let times = if self.doubled.contains(&(from.clone(), to.clone())) { 2 } else { 1 };
            for _ in 0..times {
                if self.servers.get(to).is_none_or(|server| server.node.is_none()) {
                    if !self.quiet {
                        _ = writeln!(self.output, "{from} -> {to} {} is lost", describe(msg));
                    }
                } else {
                    let msg = PeerMessage::of_log(msg).expect("servers send what can be read");
                    let handle = |node: &mut RaftNode, step: &Step| {
                        node.handle_message(from, msg.content, step)
                            .expect("servers send what is valid");
                    };
                    self.step(to.as_str(), handle);
                }
            }
        }
        self.doubled.clear();
        !turn.is_empty()
    }

    fn lose(&mut self, from: &str, to: &str) {
        self.wires.release(from, to);
        let on_link = |f: &Flight| f.from.as_str() == from && f.to.as_str() == to;
        for Flight { from, to, msg } in self.wires.lose(on_link) {
            _ = writeln!(self.output, "{from} -> {to} {} is lost", describe(&msg));
        }
    }

    fn damage(&mut self, from: &str, to: &str) {
        let turn = self.wires.take();
        for Flight { from: sender, to: receiver, mut msg } in turn {
            if sender.as_str() == from && receiver.as_str() == to {
                let content = msg.content.parse().expect("readable");
                if let InstallSnapshot::Request { term, leader, head, offset, mut data } = content {
                    data.0[0] ^= 1;
                    let content = InstallSnapshot::Request { term, leader, head, offset, data };
                    msg = msg.with_content(&content);
                }
            }
            self.wires.send(&sender, &receiver, msg);
        }
    }

    fn reset(&mut self, a: &str, b: &str) {
        for (x, y) in [(a, b), (b, a)] {
            self.lose(x, y);
            self.step(x, |node, _| node.link_up(&id_of(y)));
        }
    }

    fn miss(&mut self, names: &[String]) -> Result<(), Box<dyn Error>> {
        let (missing, others) = names.split_first().ok_or("who is missed?")?;
        let missing = id_of(missing);
        for name in others {
            self.step(name, |node, step| node.node_failed(&missing, step));
        }
        Ok(())
    }

    fn crash(&mut self, name: &str) -> Result<(), Box<dyn Error>> {
        let server = self.servers.get_mut(&id_of(name)).ok_or("no such server")?;
        server.node = None;
        if server.disk.has_tasks() {
            _ = writeln!(self.output, "{name} loses the snapshot that it was writing");
        }
        for record in server.disk.crash_after(0, || false) {
            let what = record.seq.map_or_else(|| "a vote".into(), |_| entry_text(&record));
            _ = writeln!(self.output, "{name} loses {what}");
        }
        for Flight { from, to, msg } in self.wires.lose(|flight| flight.from.as_str() == name) {
            _ = writeln!(self.output, "{from} -> {to} {} is lost", describe(&msg));
        }
        Ok(())
    }

    fn restart(&mut self, name: &str, wiped: bool) -> Result<(), Box<dyn Error>> {
        let id = id_of(name);
        let server = self.servers.get_mut(&id).ok_or("no such server")?;
        if wiped {
            (server.disk, server.is_slow) = (Disk::new(format!("{}'", server.disk.id), 1), false);
        }
        server.start(&id);
        self.step(name, |_, _| {});
        let others: Vec<NodeId> =
            self.servers.keys().filter(|other| **other != id).cloned().collect();
        for other in others {
            self.step(other.as_str(), |node, _| node.link_up(&id));
        }
        Ok(())
    }

    fn wait(&mut self, ms: u64) {
        let names: Vec<NodeId> = self.servers.keys().cloned().collect();
        for _ in 0..ms / 50 {
            self.now += Duration::from_millis(50);
            for name in &names {
                self.step(name.as_str(), RaftNode::tick);
            }
        }
    }

    fn live(&mut self, ms: u64) {
        self.quiet = true;
        let names: Vec<NodeId> = self.servers.keys().cloned().collect();
        for _ in 0..ms / 100 {
            self.wait(50);
            while self.deliver() {}
            for name in &names {
                self.step(name.as_str(), RaftNode::heartbeat);
            }
            self.wait(50);
            while self.deliver() {}
        }
        self.quiet = false;
    }

    fn change(&mut self, leader: &str, change: MembershipChange) {
        let mut refused = Ok(0);
        self.step(leader, |node, step| refused = node.change_membership(&change, step));
        if let Err(why) = refused {
            _ = writeln!(self.output, "{leader} refuses: {why}");
        }
    }

    fn add(&mut self, leader: &str, name: &str, promote: bool) {
        let (node_id, rules) = (id_of(name), self.rules());
        let server =
            self.servers.entry(node_id.clone()).or_insert_with(|| Server::new(&node_id, rules));
        let disk = server.disk.id.clone();
        self.change(leader, MembershipChange::AddLearner { node_id, disk, promote });
    }

    fn vote(&mut self, from: &str, to: &str, asked: u64, pre_vote: bool) {
        let term = asked - u64::from(pre_vote);
        let vote = RequestVote::Answer { term, asked, vote_granted: true, pre_vote };
        let msg = Envelope::typed("REQUEST_VOTE", from).with_content(&vote);
        _ = writeln!(self.output, "{from} -> {to} {}", describe(&msg));
        self.wires.send(&id_of(from), &id_of(to), msg);
    }

    fn show(&mut self) {
        for (id, server) in &self.servers {
            let Some(node) = &server.node else {
                _ = writeln!(self.output, "{id} is down");
                continue;
            };
            _ = write!(self.output, "{id} term {}:", node.current_term());
            if node.log().base() > 0 {
                _ = write!(self.output, " [1..{}]", node.log().base());
            }
            for seq in node.log().base()..=node.log().last() {
                let entry = node.log().read(seq);
                let term = |entry: &Message| entry.term.as_ref().map_or(0, |term| term.counter);
                if let Some(entry) = entry {
                    _ = write!(self.output, " {}", term(&entry));
                }
                if seq == node.committed() {
                    self.output += " │";
                }
            }
            self.output += "\n";
        }
    }
}

impl Runner for Play {
    type Command = Verb;

    #[expect(clippy::too_many_lines, reason = "one arm a verb")]
    fn run(&mut self, verb: &Verb, _: &Context) -> Result<String, Box<dyn Error>> {
        match verb {
            Verb::Cluster(names) => self.cluster(names),
            Verb::Log(words) => self.log(words)?,
            Verb::AckLeader => self.ack = AckRule::Leader,
            Verb::Campaign(names) => {
                for name in names {
                    self.step(name, RaftNode::campaign);
                }
            }
            Verb::Deliver => _ = self.deliver(),
            Verb::DeliverAll => while self.deliver() {},
            Verb::Hold(from, to) => self.wires.hold(from, to),
            Verb::Release(from, to) => self.wires.release(from, to),
            Verb::Lose(from, to) => self.lose(from, to),
            Verb::Double(from, to) => {
                self.doubled.insert((id_of(from), id_of(to)));
            }
            Verb::Damage(from, to) => self.damage(from, to),
            Verb::Reset(a, b) => self.reset(a, b),
            Verb::Crash(name) => self.crash(name)?,
            Verb::Miss(names) => self.miss(names)?,
            Verb::Restart(name) => self.restart(name, false)?,
            Verb::Wipe(name) => self.restart(name, true)?,
            Verb::SlowDisk(name) => {
                let id = id_of(name);
                self.servers.get_mut(&id).ok_or("no such server")?.is_slow = true;
            }
            Verb::Sync(name) => {
                let id = id_of(name);
                self.servers.get_mut(&id).ok_or("no such server")?.is_slow = false;
                self.step(name, |_, _| {});
            }
            Verb::Heartbeat(names) => {
                for name in names {
                    self.step(name, RaftNode::heartbeat);
                }
            }
            Verb::Wait(ms) => self.wait(*ms),
            Verb::Live(ms) => self.live(*ms),
            Verb::Sleep(name, ms) => {
                self.step_at(name, Duration::from_millis(*ms), RaftNode::tick);
            }
            Verb::Propose(name, text) => {
                let chat = Message::of(RecordType::Chat, "alice").with_id(text);
                let mut placed = None;
                self.step(name, |node, step| placed = node.propose(chat, step));
                if placed.is_none() {
                    _ = writeln!(self.output, "{name} takes no proposal now");
                }
            }
            Verb::Read(name, token) => self.step(name, |node, _| node.read_index(*token)),
            Verb::Compact(name) => {
                let id = id_of(name);
                let seq = self.servers.get(&id).ok_or("no such server")?.applied;
                let make = Box::new(|| PackedBytes::new(&vec![7; 300 * 1024]));
                self.step(name, |node, step| _ = node.compact(seq, make, step));
            }
            Verb::Add(leader, name) => self.add(leader, name, true),
            Verb::Learn(leader, name) => self.add(leader, name, false),
            Verb::Remove(leader, name) => {
                let node_id = id_of(name);
                self.change(leader, MembershipChange::Remove { node_id });
            }
            Verb::Stranger(name) => {
                self.cluster(std::slice::from_ref(name));
                let terms = ["1", "4", "7", "7", "7"].map(String::from);
                self.log(&[std::slice::from_ref(name), &terms[..]].concat())?;
            }
            Verb::Vote(from, to, term) => self.vote(from, to, *term, false),
            Verb::PreVote(from, to, term) => self.vote(from, to, *term, true),
            Verb::Transfer(from, to) => {
                let to = id_of(to);
                self.step(from, |node, step| _ = node.transfer_leadership(&to, step));
            }
            Verb::Resign(name) => self.step(name, RaftNode::resign),
            Verb::Show => self.show(),
        }
        Ok(std::mem::take(&mut self.output))
    }
}
