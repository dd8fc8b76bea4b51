//! A simulated server machine: a disk, a clock, and a [`ServerNode`] while it runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::agenda::{Event, Micros};
use roundtable::domain::{Address, Frame, Message, NodeId, Term};
use roundtable::network::ConnId;
use roundtable::network::transport::{Network, Transport};
use roundtable::server::ServerNode;
use roundtable::server::replicated_log::SnapshotCounts;
use roundtable::trace::Tracer;

mod disk;

pub(super) use disk::Disk;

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
    window: usize,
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
    fn send_to_node(&self, node_id: &NodeId, msg: &Message) {
        self.send_frame_to_node(node_id, &msg.to_frame());
    }
    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame) {
        self.push(Effect::ToNode(node_id.clone(), frame.clone()));
    }
    fn broadcast_to_all(&self, msg: &Message) {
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
    fn send_udp(&self, msg: &Message, to: Option<SocketAddr>) {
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

#[cfg(test)]
mod tests {
    use roundtable::storage::snapshot::Contents;
    use roundtable::storage::{LogEvent, LogIndex, Storage};

    use super::*;
    use roundtable::domain::MessageType;

    fn record(number: u64) -> Message {
        let mut record = Message::new(MessageType::Chat, "alice");
        record.seq = Some(number);
        record
    }

    fn disk_with(records: u64) -> Disk {
        let disk = Disk::default();
        for number in 1..=records {
            assert_eq!(disk.append(&record(number)), number);
        }
        disk
    }

    fn sync(disk: &mut Disk) {
        let index = disk.begin_sync().expect("something to sync");
        disk.end_sync(index);
    }

    fn read(disk: &Disk, from: LogIndex, bytes_max: usize) -> Vec<u64> {
        disk.request_records(7, (from..from + 50).collect(), bytes_max);
        match disk.take_events().pop() {
            Some(LogEvent::ReadRecords { token: 7, records }) => {
                records.iter().filter_map(|(_, record)| record.seq).collect()
            }
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn only_what_is_synced_is_read_and_whole_segments_are_forgotten() {
        let mut disk = disk_with(40);
        assert_eq!(read(&disk, 1, usize::MAX), [0; 0]);
        sync(&mut disk);
        disk.append(&record(41));
        assert_eq!(read(&disk, 39, usize::MAX), [39, 40]);
        assert_eq!(read(&disk, 3, 1), [3]);
        assert_eq!(read(&disk, 42, usize::MAX), [0; 0]);
        disk.forget_before(40);
        assert_eq!(read(&disk, 1, 1), [1], "nothing goes before all is synced");
        sync(&mut disk);
        assert_eq!(read(&disk, 1, 1), [33]);
        assert_eq!(disk.append(&record(42)), 42);
    }

    #[test]
    fn a_snapshot_is_saved_behind_the_records_and_may_be_lost_before() {
        let mut disk = disk_with(1);
        disk.save_snapshot(1, Contents::new("head", b"one"));
        assert!(!disk.has_events());
        sync(&mut disk);
        assert_eq!(disk.take_events(), [LogEvent::SnapshotSaved(1)]);
        let mut found = [false; 2];
        for seed in 0..20 {
            let mut disk = disk_with(1);
            sync(&mut disk);
            disk.save_snapshot(1, Contents::new("head", b"one"));
            assert_eq!(disk.crash(&mut fastrand::Rng::with_seed(seed)), 0);
            assert!(!disk.has_events(), "nobody is left to be told");
            found[usize::from(disk.snapshot().is_some())] = true;
        }
        assert_eq!(found, [true, true]);
    }

    #[test]
    fn a_full_disk_keeps_records_waiting_and_gives_snapshots_up() {
        use LogEvent::{Full, SnapshotNotSaved, Writable};
        let mut disk = disk_with(1);
        disk.set_full(true);
        disk.save_snapshot(1, Contents::new("head", b"one"));
        assert_eq!((disk.begin_sync(), disk.fault().is_some()), (None, true));
        disk.set_full(false);
        sync(&mut disk);
        assert_eq!((disk.synced, disk.snapshot(), disk.fault()), (1, None, None));
        assert!(matches!(
            disk.take_events()[..],
            [Full(_), SnapshotNotSaved { seq: 1, .. }, Writable]
        ));
    }

    #[test]
    fn a_start_after_a_crash_counts_from_one_again() {
        let mut disk = disk_with(40);
        sync(&mut disk);
        disk.forget_before(20);
        sync(&mut disk);
        disk.crash(&mut fastrand::Rng::with_seed(1));
        assert_eq!(disk.kept(), 24);
        assert_eq!(disk.append(&record(41)), 25);
        assert_eq!(read(&disk, 24, usize::MAX), [40]);
    }
}
