//! A simulated server machine: a disk, a clock, and a [`ServerNode`] while it runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::agenda::{Event, Micros};
use crate::testkit::disk::Disk;
use roundtable::domain::{Address, ClusterId, NodeId, Term};
use roundtable::network::ConnId;
use roundtable::network::transport::{Network, Transport};
use roundtable::protocol::{Envelope, Frame, Message, PeerMessage};
use roundtable::server::ServerNode;
use roundtable::server::replicated_log::SnapshotCounts;
use roundtable::trace::Tracer;

/// How many records a disk discards at a time.
const SEGMENT_RECORDS: u64 = 16;

/// An empty disk with a random name.
pub(super) fn new_disk(rng: &mut fastrand::Rng) -> Disk {
    Disk::new(format!("{:016x}", rng.u64(..)), SEGMENT_RECORDS)
}

/// A call of a step to the network.
#[derive(Clone, Debug)]
pub(super) enum Effect {
    /// `send_to_node`.
    ToNode(NodeId, Frame),
    /// `broadcast_to_all`.
    ToAll(Frame),
    /// `send_to_conn`.
    ToConn(ConnId, Frame),
    /// `close`.
    Close(ConnId),
    /// `resume`.
    Resume(ConnId),
    /// `bind_peer`.
    BindPeer(ConnId, NodeId),
    /// `bind_client`.
    BindClient(ConnId, String),
    /// `dial`.
    Dial(String),
    /// `send_udp`.
    Udp(Frame, Option<SocketAddr>),
}

/// A [`Network`] that records the calls of a step, with serialised frames.
#[derive(Debug)]
pub(super) struct Wires {
    effects: RefCell<Vec<Effect>>,
    /// Bytes in flight on each connection to a client.
    waiting: RefCell<BTreeMap<ConnId, usize>>,
    pub(super) window: usize,
}

impl Wires {
    /// Starts empty; at most `window` bytes may be in flight on one connection.
    pub(super) fn new(window: usize) -> Self {
        Self { effects: RefCell::default(), waiting: RefCell::default(), window }
    }

    /// Returns the calls since the last time.
    pub(super) fn take(&self) -> Vec<Effect> {
        std::mem::take(&mut self.effects.borrow_mut())
    }

    /// Records that `bytes` more are in flight on `conn`.
    pub(super) fn sent(&self, conn: ConnId, bytes: usize) {
        *self.waiting.borrow_mut().entry(conn).or_default() += bytes;
    }

    /// Records that `bytes` have arrived.
    pub(super) fn arrived(&self, conn: ConnId, bytes: usize) {
        if let Some(waiting) = self.waiting.borrow_mut().get_mut(&conn) {
            *waiting = waiting.saturating_sub(bytes);
        }
    }

    /// Removes `conn`, which is closed.
    pub(super) fn forget(&self, conn: ConnId) {
        self.waiting.borrow_mut().remove(&conn);
    }

    fn push(&self, effect: Effect) {
        self.effects.borrow_mut().push(effect);
    }
}

impl Transport for Wires {
    fn send_to_node(&self, node_id: &NodeId, msg: &Message<PeerMessage>) {
        self.send_frame_to_node(node_id, &msg.to_frame());
    }
    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame) {
        self.push(Effect::ToNode(node_id.clone(), frame.clone()));
    }
    fn broadcast_to_all(&self, msg: &Message<PeerMessage>) {
        self.push(Effect::ToAll(msg.to_frame()));
    }
}

impl Network for Wires {
    fn send_to_conn(&self, conn: ConnId, frame: &Frame) {
        self.push(Effect::ToConn(conn, frame.clone()));
    }
    fn spare_bytes(&self, conn: ConnId) -> usize {
        let waiting = self.waiting.borrow().get(&conn).copied().unwrap_or_default();
        self.window.saturating_sub(waiting)
    }
    fn close(&self, conn: ConnId) {
        self.push(Effect::Close(conn));
    }
    fn resume(&self, conn: ConnId) {
        self.push(Effect::Resume(conn));
    }
    fn bind_peer(&self, conn: ConnId, node_id: &NodeId) {
        self.push(Effect::BindPeer(conn, node_id.clone()));
    }
    fn bind_client(&self, conn: ConnId, session: &str) {
        self.push(Effect::BindClient(conn, session.into()));
    }
    fn dial(&self, address: &str) {
        self.push(Effect::Dial(address.into()));
    }
    fn send_udp(&self, msg: &Envelope, to: Option<SocketAddr>) {
        self.push(Effect::Udp(msg.to_frame(), to));
    }
}

/// A running server.
#[derive(Debug)]
pub(super) struct Running {
    /// The logic.
    pub(super) node: ServerNode,
    /// The network calls that it makes.
    pub(super) cm: Wires,
    /// Its open connections to other servers.
    pub(super) peers: BTreeMap<NodeId, ConnId>,
    /// The connections of sessions.
    pub(super) clients: BTreeMap<String, ConnId>,
    /// The highest term that it has been in.
    pub(super) term: Option<Term>,
    /// Its last state in the trace.
    pub(super) told: String,
    /// How often snapshots were used, up to the last count.
    pub(super) snapshots: SnapshotCounts,
    /// Its trace, if it has one.
    pub(super) tracer: Option<Tracer>,
}

/// A machine with a disk.
#[derive(Debug)]
pub(super) struct Machine {
    /// Its server's id.
    pub(super) id: NodeId,
    /// Its address.
    pub(super) address: Address,
    /// The running server, if any.
    pub(super) running: Option<Box<Running>>,
    /// The disk.
    pub(super) disk: Disk,
    /// An earlier copy of the disk, made while the server ran.
    pub(super) copy: Option<Disk>,
    /// Its server's `--recover`.
    pub(super) recover: Option<ClusterId>,
    /// The number of starts, including those after a lost disk.
    pub(super) life: u64,
    /// When it last woke up.
    pub(super) woke_at: Option<Micros>,
    /// The events that arrived while it was paused; `None` if it is awake.
    pub(super) asleep: Option<Vec<Event>>,
    /// It will crash at its next write.
    pub(super) doomed: bool,
    /// That crash is scheduled. It is cancelled if the fault ends before.
    pub(super) fated: bool,
    /// Its random generator.
    pub(super) rng: fastrand::Rng,
    /// How much its clock is too fast, in millionths.
    pub(super) drift: i64,
    /// How much its wall clock is ahead of virtual time, in milliseconds: a small error, and the nights of a year.
    pub(super) wall_offset: u64,
    /// The error of its wall clock during a fault, in milliseconds.
    pub(super) wall_error: i64,
}

impl Machine {
    /// The time of its own clock at the true time `now`.
    pub(super) fn clock(&self, now: Micros) -> Micros {
        scale(now, 1_000_000 + self.drift)
    }

    /// The true duration of `span` on its own clock.
    pub(super) fn truly(&self, span: Micros) -> Micros {
        scale(span, 1_000_000 - self.drift).max(1)
    }
}

/// `span` times `millionths`. Does not overflow for hours.
fn scale(span: Micros, millionths: i64) -> Micros {
    span * millionths.unsigned_abs() / 1_000_000
}
