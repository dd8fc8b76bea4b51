//! A few servers in one test, without threads or sockets. Messages are delivered one at a time, in the order sent,
//! until none are left. The simulator covers random and rare schedules.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::domain::{Incarnation, NodeId, Secret};
use crate::network::ConnId;
use crate::network::transport::{OWN_ADDR, Outbox, Sent};
use crate::protocol::content::{ClientJoin, JoinRoom};
use crate::protocol::{Envelope, Message};
use crate::server::election::ElectionKind;
use crate::server::replicated_log::login::password::HashMemory;
use crate::server::settings::{
    AckRule, Admission, NodeConfig, Retain, TAIL_BYTES, Timing, UNCOMMITTED_BYTES_MAX,
};
use crate::server::{Flow, ServerNode, Step};
use crate::storage::history::MemoryStore;
use crate::storage::{MemoryLog, Storage};
use crate::testing::{processor_time, start};
use crate::testkit::links::Cuts;

mod clients;
pub(crate) mod fuzzing;
mod lives;
mod story;

#[cfg(test)]
pub(super) use clients::{add_account, codes, got};
pub(super) use story::Event;

/// One end of a connection: the server, and its id for the connection.
pub(super) type End = (NodeId, ConnId);

pub(super) type Forgery = Box<dyn FnMut(&mut Envelope)>;

pub(super) struct TestNode {
    pub(super) node: ServerNode,
    pub(super) log: MemoryLog,
    net: Outbox,
    pub(super) peers: BTreeMap<NodeId, ConnId>,
    /// Whether appended records are synced at once.
    pub(super) syncs: bool,
    synced: u64,
}

#[derive(Default)]
pub(super) struct TestCluster {
    pub(super) nodes: BTreeMap<NodeId, TestNode>,
    /// Servers that are down. Dials to them are refused.
    down: BTreeSet<NodeId>,
    /// Messages between these pairs are held back, in order, until the pair is reconnected.
    stalled: Cuts<NodeId>,
    /// Pairs that are completely cut off from each other. New connections fail too.
    cuts: Cuts<NodeId>,
    /// Servers that are suspended: they get neither ticks nor messages.
    pub(super) asleep: BTreeSet<NodeId>,
    /// Whether password checks are paused, as if the hashers were busy.
    pub(super) is_hashing_slow: bool,
    /// Changes the messages that the server n2 sends.
    pub(super) forged: Option<Forgery>,
    /// The processor time of the longest step of any server, while a test measures it.
    pub(super) longest_step: Option<Duration>,
    /// The same for all steps together.
    pub(super) all_steps: Option<Duration>,
    /// Addresses where a stranger relays all messages to a server.
    pub(super) strangers: BTreeMap<String, NodeId>,
    /// Whether those strangers are routers, which change only the destination.
    pub(super) relays_keep_source: bool,
    /// The sizes of the history's blocks and of their cache for the servers that start next, in bytes, if not the usual ones.
    pub(super) history_bytes: Option<(usize, usize)>,
    /// The store of each server, which outlives a crash.
    pub(super) stores: BTreeMap<NodeId, MemoryStore>,
    /// Servers whose store does no job.
    pub(super) slow_stores: BTreeSet<NodeId>,
    /// The events so far, in order, while a test listens.
    pub(super) story: Option<Vec<Event>>,
    /// If there are other clusters: the dials of their servers, for the test to answer.
    pub(super) far_dials: Option<Vec<(NodeId, String)>>,
    /// The number of messages between these servers.
    pub(super) sent: u64,
    ends: BTreeMap<End, End>,
    /// Messages in transit and their receivers. `None`: the other side closed.
    queue: VecDeque<(End, Option<Envelope>)>,
    waiting: BTreeMap<End, VecDeque<Envelope>>,
    /// Connections resumed since the last delivery. A request that has to wait in the same step is retried at once.
    resumed: BTreeSet<End>,
    /// How often servers woke a reader.
    pub(super) resumes: u64,
    inboxes: BTreeMap<End, Vec<Envelope>>,
    closed: BTreeSet<End>,
    next_conn: u64,
    starts: u64,
    elapsed: Duration,
    /// How far the servers' wall clock is ahead of the elapsed time, in milliseconds.
    wall_ahead_ms: u64,
}

pub(super) fn config(id: &str, peers: &[&str], start: u64) -> NodeConfig {
    let server_id = NodeId::from(id);
    NodeConfig {
        incarnation: Incarnation::new(&server_id, start, 0),
        server_id,
        disk_id: format!("disk-{id}"),
        address: format!("{id}:1").into(),
        cluster: "test".into(),
        key: None,
        design: "ring".into(),
        election: ElectionKind::default(),
        peers: peers.iter().map(|id| format!("{id}:1")).collect(),
        rooms: Vec::new(),
        discovery: false,
        admission: Admission::default(),
        timing: Timing::default(),
        bootstrap_expect: None,
        recover: None,
        ack: AckRule::default(),
        compact_after: 20_000,
        retain: Retain::Everything,
        retain_rooms: Vec::new(),
        erase_within: crate::server::settings::ERASE_WITHIN,
        log_tail_bytes: TAIL_BYTES,
        uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
        limits: crate::server::settings::ClientLimits::default(),
        seed: start,
    }
}

impl TestCluster {
    /// Servers with these ids that know each other's addresses. Runs them until they have a leader.
    pub(super) fn of(ids: &[&str]) -> Self {
        let mut cluster = Self::default();
        for id in ids {
            cluster.start(config(id, ids, 1));
        }
        cluster.advance(1500);
        cluster
    }

    pub(super) fn now(&self) -> Instant {
        start() + self.elapsed
    }

    /// Sets the servers' wall clocks forward, as if the servers had been suspended. A time server confirms the new time.
    pub(super) fn set_wall_ahead(&mut self, ms: u64) {
        self.set_wall_unconfirmed(ms);
        let (now, wall_ms) = (self.now(), u64::try_from(self.elapsed.as_millis()).unwrap() + ms);
        for TestNode { node, .. } in self.nodes.values_mut() {
            if let Some((engine, _)) = node.parts::<crate::server::replicated_log::LogEngine>() {
                engine.clocks.synchronise(wall_ms, now);
            }
        }
    }

    /// The same without a confirmation, so that the servers see a jump.
    pub(super) fn set_wall_unconfirmed(&mut self, ms: u64) {
        self.wall_ahead_ms = ms;
    }

    pub(super) fn node(&self, id: &str) -> &ServerNode {
        &self.nodes[&NodeId::from(id)].node
    }

    pub(super) fn log_of(&self, id: &str) -> &MemoryLog {
        &self.nodes[&NodeId::from(id)].log
    }

    /// Makes `id` sync its records only on request.
    pub(super) fn set_syncing(&mut self, id: &str, syncs: bool) {
        self.nodes.get_mut(&NodeId::from(id)).unwrap().syncs = syncs;
        self.run();
    }

    /// Holds back the messages from `from` to `to`, or releases them.
    pub(super) fn stall(&mut self, from: &str, to: &str, stalled: bool) {
        if stalled {
            self.stalled.cut(from.into(), to.into());
        } else {
            self.stalled.heal(from.into(), to.into());
            self.run();
        }
    }

    /// Cuts `a` and `b` off from each other: messages wait, and dials time out.
    pub(super) fn cut(&mut self, a: &str, b: &str) {
        self.cuts.separate(a.into(), b.into());
    }

    /// Heals the network.
    pub(super) fn heal(&mut self) {
        self.cuts.heal_all();
        self.run();
    }

    /// Resumes the server. It gets its tick first, then all messages that arrived meanwhile.
    pub(super) fn wake(&mut self, id: &str) {
        let id = NodeId::from(id);
        self.asleep.remove(&id);
        self.step(&id, ServerNode::tick_heartbeat);
        self.step(&id, ServerNode::tick_timeouts);
        self.run();
    }

    /// Runs a step of one server, and applies the I/O that it requested.
    pub(super) fn step<R>(
        &mut self,
        id: &NodeId,
        body: impl FnOnce(&mut ServerNode, &Step) -> R,
    ) -> R {
        let now = self.now();
        let wall_ms = u64::try_from(self.elapsed.as_millis()).unwrap() + self.wall_ahead_ms;
        let before = self.rooms_of(id);
        let TestNode { node, log, net, .. } = self.nodes.get_mut(id).expect("a running server");
        let step = Step { now, wall_ms, cm: net, log, trace: None };
        let began = self.longest_step.or(self.all_steps).map(|_| processor_time());
        let result = body(node, &step);
        node.settle(&step);
        let spent = began.map(|began| processor_time().saturating_sub(began));
        self.longest_step = self.longest_step.and(self.longest_step.max(spent));
        while node.has_more_to_do() {
            node.settle(&step);
        }
        if let (Some(sum), Some(began)) = (&mut self.all_steps, began) {
            *sum += processor_time().saturating_sub(began);
        }
        let sent = net.take();
        self.note_rooms(id, &before);
        for sent in sent {
            self.apply(id, sent);
        }
        result
    }

    fn apply(&mut self, id: &NodeId, sent: Sent) {
        match sent {
            Sent::ToNode(to, msg) => {
                if let Some(conn) = self.nodes[id].peers.get(&to).copied() {
                    self.send((id.clone(), conn), msg);
                }
            }
            Sent::ToAll(msg) => {
                let conns: Vec<ConnId> = self.nodes[id].peers.values().copied().collect();
                for conn in conns {
                    self.send((id.clone(), conn), msg.clone());
                }
            }
            Sent::ToConn(conn, msg) => self.send((id.clone(), conn), msg),
            Sent::Close(conn) => {
                let end = (id.clone(), conn);
                self.unbind(&end);
                if let Some(other) = self.ends.remove(&end) {
                    self.queue.push_back((other, None));
                } else {
                    self.note(|| Event::Closed(end.clone()));
                    self.closed.insert(end);
                }
            }
            Sent::Resume(conn) => {
                let end = (id.clone(), conn);
                self.resumed.insert(end.clone());
                self.resumes += 1;
                for msg in self.waiting.remove(&end).into_iter().flatten().rev() {
                    self.queue.push_front((end.clone(), Some(msg)));
                }
            }
            Sent::BindPeer(conn, to) => {
                self.nodes.get_mut(id).unwrap().peers.insert(to, conn);
            }
            Sent::BindClient(..) => {}
            Sent::Dial(address) => self.dial(id, &address),
            Sent::Udp(msg, None) => {
                let ids: Vec<NodeId> = self.nodes.keys().cloned().collect();
                let from: SocketAddr = ([127, 0, 0, 1], 1).into();
                for to in ids.iter().filter(|to| *to != id) {
                    self.step(to, |node, step| node.handle_udp_message(&msg, from, step));
                }
            }
            Sent::Udp(msg, Some(_)) => {
                self.inboxes.entry((id.clone(), ConnId(0))).or_default().push(msg);
            }
        }
    }

    fn unbind(&mut self, (id, conn): &End) {
        if let Some(node) = self.nodes.get_mut(id) {
            node.peers.retain(|_, bound| bound != conn);
        }
    }

    /// Tells the server at `end` that the other side closed the connection.
    fn end_closed(&mut self, end: &End) {
        self.ends.remove(end);
        self.unbind(end);
        if self.nodes.contains_key(&end.0) {
            self.step(&end.0, |node, step| node.handle_closed(end.1, "reset", step));
        }
    }

    fn send(&mut self, from: End, msg: Envelope) {
        if let Some(to) = self.ends.get(&from).cloned() {
            self.note(|| Event::Sent(from.0, to.0.clone(), msg.clone()));
            self.queue.push_back((to, Some(msg)));
            self.sent += 1;
        } else {
            self.note(|| Event::Told(from.clone(), msg.clone()));
            self.inboxes.entry(from).or_default().push(msg);
        }
    }

    /// From now on, the server knows that the other side of `end` has the cluster's key.
    pub(super) fn trust(&self, (id, conn): &End) {
        self.nodes[id].net.trust(*conn);
    }

    /// From now on, the client at `end` reads nothing.
    pub(super) fn fill(&self, (id, conn): &End) {
        self.nodes[id].net.fill(*conn);
    }

    pub(super) fn new_conn(&mut self) -> ConnId {
        self.next_conn += 1;
        ConnId(self.next_conn)
    }

    fn dial(&mut self, id: &NodeId, address: &str) {
        let relayed = self.strangers.get(address).cloned();
        let seen_at = if relayed.is_some() { ([127, 0, 0, 9], 9).into() } else { OWN_ADDR };
        let (seen_at, far) =
            if self.relays_keep_source { (OWN_ADDR, seen_at) } else { (seen_at, OWN_ADDR) };
        let to = relayed.map_or_else(|| address.trim_end_matches(":1").parse(), Ok);
        let Some(to) = to.ok().filter(|to| self.nodes.contains_key(to)) else {
            let refused = self.down.iter().any(|down| address == format!("{down}:1"));
            match &mut self.far_dials {
                Some(dials) if !refused => dials.push((id.clone(), address.into())),
                _ => self.step(id, |node, step| node.dial_failed(address, refused, step)),
            }
            return;
        };
        // As with TLS: a server that has a key connects only to those that have the same.
        let key = |id| &self.nodes[id].node.config.key;
        let (is_keyed, is_same) = (key(id).is_some(), key(id) == key(&to));
        if self.cuts.is_cut(id, &to) || (is_keyed && !is_same) {
            self.step(id, |node, step| node.dial_failed(address, false, step));
            return;
        }
        let (here, there) = (self.new_conn(), self.new_conn());
        if is_keyed {
            self.trust(&(id.clone(), here));
            self.trust(&(to.clone(), there));
        }
        self.ends.insert((id.clone(), here), (to.clone(), there));
        self.ends.insert((to.clone(), there), (id.clone(), here));
        self.step(&to, |node, step| node.handle_join(there, seen_at, None, step));
        let dialled = Some(address.to_string());
        self.step(id, |node, step| node.handle_join(here, far, dialled, step));
    }

    /// Delivers messages until none are in transit.
    pub(super) fn run(&mut self) {
        for _ in 0..1_000_000 {
            self.sync_all();
            if !self.is_hashing_slow {
                self.hash_all();
            }
            let next = self.queue.iter().position(|((to, conn), _)| {
                let from = self.ends.get(&(to.clone(), *conn)).map(|(from, _)| from.clone());
                !self.asleep.contains(to)
                    && from.is_none_or(|from| {
                        !self.cuts.is_cut(&from, to) && !self.stalled.is_cut(&from, to)
                    })
            });
            let Some((end, msg)) = next.and_then(|at| self.queue.remove(at)) else { return };
            match msg {
                Some(msg) => self.deliver(&end, msg),
                None => self.end_closed(&end),
            }
        }
        panic!(
            "the servers never fall silent: {:?}",
            self.queue.iter().take(10).collect::<Vec<_>>()
        );
    }

    fn deliver(&mut self, end: &End, msg: Envelope) {
        if !self.nodes.contains_key(&end.0) {
            return;
        }
        if let Some(waiting) = self.waiting.get_mut(end) {
            waiting.push_back(msg);
            return;
        }
        // Messages are serialised, as on the wire.
        let mut msg = Envelope::decode(&msg.to_frame()).expect("servers send what they can read");
        if let Some(forge) = &mut self.forged
            && self.ends.get(end).is_some_and(|(from, _)| from.as_str() == "n2")
        {
            forge(&mut msg);
        }
        self.resumed.clear();
        let flow = self.step(&end.0, |node, step| node.process_message(end.1, &msg, step));
        if flow == Flow::Wait && self.resumed.contains(end) {
            self.queue.push_front((end.clone(), Some(msg)));
        } else if flow == Flow::Wait {
            self.waiting.entry(end.clone()).or_default().push_front(msg);
        }
    }

    fn sync_all(&mut self) {
        let ids: Vec<NodeId> = self.nodes.keys().cloned().collect();
        for id in ids {
            let node = self.nodes.get_mut(&id).unwrap();
            let appended = node.log.appended();
            if node.syncs && appended > node.synced && !self.asleep.contains(&id) {
                let before = usize::try_from(node.synced).unwrap();
                node.synced = appended;
                node.log.synced(appended);
                if let Some(story) = &mut self.story {
                    let records = node.log.records().into_iter().skip(before);
                    story.extend(records.map(|msg| Event::Synced(id.clone(), msg)));
                }
                self.step(&id, |node, _| node.on_synced(appended));
            }
            for event in self.nodes[&id].log.take_events() {
                self.step(&id, |node, _| node.on_log_event(event));
            }
            let store = self.stores[&id].clone();
            while store.has_work() && !self.slow_stores.contains(&id) {
                store.work();
                self.step(&id, |_, _| ());
            }
        }
    }

    /// Checks the waiting passwords.
    fn hash_all(&mut self) {
        while let Some((id, job)) = self
            .nodes
            .iter_mut()
            .find_map(|(id, server)| server.node.next_hash_job().map(|job| (id.clone(), job)))
        {
            let hashed = job.run(&[1; 16], &mut HashMemory::remembering());
            self.step(&id, |node, step| node.hashed(hashed, step));
        }
    }

    /// Lets time pass until all servers accept clients, follow one leader, and have applied the same entries.
    #[cfg(test)]
    pub(super) fn await_leader(&mut self) {
        let deadline = self.elapsed + Duration::from_secs(8);
        while !self.has_leader() {
            assert!(self.elapsed < deadline, "the servers agree on no leader");
            self.advance(50);
        }
    }

    /// A leader of `sequencer` counts only if it has the highest id. Any other leader is about to hand over.
    #[cfg(test)]
    fn has_leader(&self) -> bool {
        let (highest_id, TestNode { node: highest, .. }) = self.nodes.last_key_value().unwrap();
        let view = |node: &ServerNode| {
            (node.leader_id(), node.log_engine().map(|log| log.storage.applied()))
        };
        let is_lasting =
            |leader| highest.config.design != "sequencer".into() || leader == *highest_id;
        let mut nodes = self.nodes.values().map(|server| &server.node);
        highest.leader_id().is_some_and(is_lasting)
            && nodes.all(|node| node.is_ready() && view(node) == view(highest))
    }

    /// Lets `ms` milliseconds pass, with all ticks.
    pub(super) fn advance(&mut self, ms: u64) {
        self.run();
        for _ in 0..ms / 50 {
            self.elapsed += Duration::from_millis(50);
            let ids: Vec<NodeId> = self.nodes.keys().cloned().collect();
            for id in ids {
                if self.asleep.contains(&id) {
                    continue;
                }
                self.step(&id, ServerNode::tick_heartbeat);
                self.step(&id, ServerNode::tick_timeouts);
            }
            self.run();
        }
    }
}
