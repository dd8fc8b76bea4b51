//! Whole clusters in one thread. A seed determines every delay, loss, cut and crash.
//!
//! The nodes are the real ones. Only the disk, the network, the clock and the clients are simulated.

#[cfg(feature = "linearizability")]
mod linearizability;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fastrand::Rng;

use crate::consensus::{Durable, Raft, Settings};
use crate::message::{Body, Entry, Message};
use crate::message_storage::PostId;
use crate::node::Node;

/// All times are ticks of this length.
const TICK: Duration = Duration::from_millis(20);
/// A minute of faults is followed by 20 s in which the cluster must recover.
const FAULTS_END: u32 = 3000;
const RUN_END: u32 = 4000;
const CLIENTS: usize = 3;

/// Servers and clients are named by their index. Each read has a client of its own, from [`CLIENTS`] on.
#[derive(Clone)]
enum Packet {
    Peer { from: usize, to: usize, body: Body },
    Request { client: usize, to: usize, body: Body },
    Answer { client: usize, body: Body },
}

#[derive(Default)]
struct Machine {
    /// `None` while it is down.
    node: Option<Node<usize>>,
    disk: Durable,
    started: u32,
    /// How many of its committed entries have been compared with those of the others.
    checked: usize,
}

#[derive(Default)]
struct Client {
    seq: u64,
    /// When it first sent the message that is not yet confirmed.
    called: Option<u32>,
    server: usize,
    sends_at: u32,
}

/// A POST as its client saw it.
#[derive(Clone, Debug, PartialEq)]
struct Call {
    called: u32,
    returned: u32,
    position: usize,
    post: PostId,
}

/// A read as its client saw it.
#[derive(Debug, PartialEq)]
struct Read {
    called: u32,
    after: usize,
    /// When the messages arrived, and which. A read that got none has no effect, and is not repeated.
    answer: Option<(u32, Vec<PostId>)>,
}

#[derive(Default)]
struct World {
    seed: u64,
    rng: Rng,
    now: u32,
    machines: Vec<Machine>,
    clients: [Client; CLIENTS],
    /// By the time of arrival.
    network: BTreeMap<u32, Vec<Packet>>,
    /// Each cut has one direction.
    cuts: BTreeSet<(usize, usize)>,
    leaders: BTreeMap<u64, usize>,
    committed: Vec<Entry>,
    history: Vec<Call>,
    reads: Vec<Read>,
    crashes: usize,
}

impl World {
    /// Plays one run with three, four or five servers. It panics if a promise of Raft is broken.
    fn run(seed: u64) -> World {
        World::run_with(seed, |after| Body::ReadLatest { after })
    }

    fn run_with(seed: u64, read: fn(usize) -> Body) -> World {
        let machines = (0..3 + seed % 3).map(|_| Machine::default()).collect();
        let mut world = World { seed, rng: Rng::with_seed(seed), machines, ..World::default() };
        for now in 0..RUN_END {
            world.now = now;
            world.change_cuts();
            for packet in world.network.remove(&now).unwrap_or_default() {
                world.deliver(packet);
            }
            (0..world.machines.len()).for_each(|id| world.step_machine(id));
            (0..CLIENTS).for_each(|id| world.step_client(id));
            if now % 10 == 0 {
                world.start_read(read);
            }
        }
        assert!(
            world.clients.iter().all(|c| c.seq > 0 && c.called.is_none()),
            "seed {seed}: a client still waits"
        );
        assert!(
            world.machines.iter().all(|m| m.checked == world.committed.len()),
            "seed {seed}: a server lags"
        );
        let mut positions: Vec<_> = world.history.iter().map(|call| call.position).collect();
        positions.sort_unstable();
        assert!(
            positions.into_iter().eq(1..=world.history.len()),
            "seed {seed}: a message is lost or doubled"
        );
        world
    }

    fn fault(&mut self, one_in: u32) -> bool {
        self.now < FAULTS_END && self.rng.u32(..one_in) == 0
    }

    fn change_cuts(&mut self) {
        if self.now == FAULTS_END || self.fault(150) {
            self.cuts.clear();
        }
        let size = self.machines.len();
        if self.fault(200) {
            let sides: Vec<_> = (0..size).map(|_| self.rng.bool()).collect();
            let pairs = (0..size).flat_map(|a| (0..size).map(move |b| (a, b)));
            self.cuts = pairs.filter(|(a, b)| sides[*a] != sides[*b]).collect();
        }
        if self.fault(200) {
            self.cuts.insert((self.rng.usize(..size), self.rng.usize(..size)));
        }
    }

    /// A packet may be lost, doubled, overtaken, or late by several elections.
    fn send(&mut self, packet: Packet) {
        for _ in 0..u8::from(!self.fault(10)) + u8::from(self.fault(20)) {
            let longest = if self.fault(30) { 200 } else { 4 };
            let arrival = self.now + self.rng.u32(1..=longest);
            self.network.entry(arrival).or_default().push(packet.clone());
        }
    }

    fn deliver(&mut self, packet: Packet) {
        match packet {
            Packet::Peer { from, to, body } => {
                if let Some(node) = &mut self.machines[to].node
                    && !self.cuts.contains(&(from, to))
                {
                    node.raft.receive(&from.to_string(), body);
                }
            }
            Packet::Request { client, to, body } => {
                if let Some(node) = &mut self.machines[to].node {
                    node.request(Message { from: client.to_string(), body }, client, 0);
                }
            }
            Packet::Answer { client, body: Body::Posted { seq, position } } => {
                let (post, client) = ((client.to_string(), seq), &mut self.clients[client]);
                if let Some(called) = client.called.take_if(|_| seq == client.seq) {
                    self.history.push(Call { called, returned: self.now, position, post });
                    client.sends_at = self.now + self.rng.u32(1..40);
                }
            }
            Packet::Answer { client, body: Body::Messages { posts } } => {
                let posts = posts.into_iter().map(|post| (post.client, post.seq)).collect();
                self.reads[client - CLIENTS].answer.get_or_insert((self.now, posts));
            }
            Packet::Answer { client: CLIENTS.., .. } => {}
            Packet::Answer { client, .. } => self.clients[client].sends_at = self.now,
        }
    }

    fn step_machine(&mut self, id: usize) {
        let Some(mut node) = self.machines[id].node.take() else {
            if self.now >= FAULTS_END || self.fault(30) {
                self.boot(id);
            }
            return;
        };
        node.raft.tick(TICK * (self.now - self.machines[id].started));
        let mut output = node.take_output();
        // A crash keeps some of the records that were being written, and sends nothing.
        let crashes =
            self.fault(if node.raft.is_leader() { 30 + self.seed as u32 % 7 * 50 } else { 500 });
        if crashes {
            output.records.truncate(self.rng.usize(..=output.records.len()));
        }
        output
            .records
            .into_iter()
            .for_each(|record| self.machines[id].disk.replay(record).unwrap());
        if crashes {
            self.crashes += 1;
            return;
        }
        self.check(id, &node.raft);
        self.machines[id].node = Some(node);
        for (to, body) in output.to_peers {
            self.send(Packet::Peer { from: id, to: to.parse().unwrap(), body });
        }
        for (client, body) in output.to_clients {
            self.send(Packet::Answer { client, body });
        }
    }

    fn boot(&mut self, id: usize) {
        let peers = (0..self.machines.len())
            .filter(|peer| *peer != id)
            .map(|peer| peer.to_string())
            .collect();
        // Small batches separate old entries from the leader's no-op, as Figure 8 needs.
        let settings = Settings {
            id: id.to_string(),
            peers,
            batch: self.rng.usize(2..8),
            seed: self.rng.u64(..),
        };
        let machine = &mut self.machines[id];
        machine.node = Some(Node::new(Raft::new(settings, machine.disk.clone())));
        (machine.started, machine.checked) = (self.now, 0);
    }

    fn check(&mut self, id: usize, raft: &Raft) {
        let (seed, term) = (self.seed, raft.durable.term());
        if raft.is_leader() {
            assert_eq!(
                *self.leaders.entry(term).or_insert(id),
                id,
                "seed {seed}: two leaders in term {term}"
            );
        }
        if raft.commit_index > self.committed.len() {
            self.check_possible_winners(raft);
        }
        let checked = &mut self.machines[id].checked;
        for entry in raft.durable.entries_after(*checked).take(raft.commit_index - *checked) {
            match self.committed.get(*checked) {
                Some(first) => {
                    assert_eq!(first, entry, "seed {seed}: a committed entry has changed");
                }
                None => self.committed.push(entry.clone()),
            }
            *checked += 1;
        }
    }

    /// Every server that could be elected now must have the entry that `leader` has just committed.
    /// Waiting until such a server does win would take far more runs.
    fn check_possible_winners(&self, leader: &Raft) {
        let entry = |log: &Durable, index: usize| {
            log.entries_after(index.saturating_sub(1)).next().cloned()
        };
        let rank =
            |log: &Durable| (entry(log, log.last_index()).map(|last| last.term), log.last_index());
        for Machine { disk, .. } in &self.machines {
            let votes =
                self.machines.iter().filter(|voter| rank(&voter.disk) <= rank(disk)).count();
            let has_it =
                entry(disk, leader.commit_index) == entry(&leader.durable, leader.commit_index);
            assert!(
                has_it || votes <= self.machines.len() / 2,
                "seed {}: a committed entry could be replaced",
                self.seed
            );
        }
    }

    /// Asks any server for the last confirmed messages and all later ones. So a replaced leader is asked too.
    fn start_read(&mut self, read: fn(usize) -> Body) {
        let (client, to) = (CLIENTS + self.reads.len(), self.rng.usize(..self.machines.len()));
        let after = self.history.len().saturating_sub(4);
        self.reads.push(Read { called: self.now, after, answer: None });
        self.send(Packet::Request { client, to, body: read(after) });
    }

    fn step_client(&mut self, id: usize) {
        let client = &mut self.clients[id];
        match client.called {
            _ if self.now < client.sends_at => return,
            Some(_) => client.server = (client.server + 1) % self.machines.len(),
            None if self.now < FAULTS_END => {
                (client.seq, client.called) = (client.seq + 1, Some(self.now));
            }
            None => return,
        }
        client.sends_at = self.now + 40;
        let (to, body) = (client.server, Body::Post { seq: client.seq, text: "Hi".into() });
        self.send(Packet::Request { client: id, to, body });
    }
}

#[test]
fn clusters_agree_and_recover_under_crashes_and_cuts() {
    assert!((0..20).map(|seed| World::run(seed).crashes).sum::<usize>() > 100);
}

#[test]
fn a_seed_determines_its_run() {
    let [one, other] = [7, 7].map(World::run);
    assert_eq!((one.history, one.reads), (other.history, other.reads));
}
