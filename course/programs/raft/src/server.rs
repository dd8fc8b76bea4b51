//! The threads around a [`Node`].
//!
//! ```text
//!   tcp-accept ─▶ reader (many) ─┬─▶ Mutex<Node> ─▶ log-writer ─┬─▶ sender (one for each peer)
//!               timeout-checker ─┘                    syncs     └─▶ the reader of a client
//! ```
//!
//! All output passes the log writer, which syncs first. So no vote or acknowledgement leaves before
//! it is on disk, and yet no thread waits for the disk while it holds the lock.

#![expect(
    clippy::disallowed_methods,
    reason = "a thread reads the clock, an algorithm is told the time"
)]

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, tick};
use log::{debug, info};
use parking_lot::Mutex;
use textbook::error::{Error, Result};
use textbook::threads;
use textbook_wire::{self as wire, Addresses};

use crate::consensus::{Raft, Record, Settings};
use crate::disk::Disk;
use crate::failover::Failover;
use crate::message::{Body, Message};
use crate::node::Node;
use crate::time_sync::Clock;

const TICK_INTERVAL: Duration = Duration::from_millis(20);
/// A connection on which nothing happens for this long is closed, so that its thread ends.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// This many entries with the longest text fit a frame.
const BATCH_MAX: usize = 32;
/// The most messages that wait for one peer.
const QUEUE_MAX: usize = 64;

pub(crate) struct Config {
    pub(crate) id: String,
    pub(crate) address: SocketAddr,
    pub(crate) peers: Addresses,
    pub(crate) data: PathBuf,
    pub(crate) keep: Option<usize>,
    pub(crate) time_servers: Vec<String>,
    pub(crate) clock_skew_seconds: i16,
}

/// What the threads share.
struct Server {
    id: String,
    node: Mutex<Node<Sender<Body>>>,
    clock: Clock,
    wake_log_writer: Sender<()>,
}

/// Starts the threads, which run until the process ends. Returns the address of the server.
pub(crate) fn start(config: Config) -> Result<SocketAddr> {
    let Config { id, address, peers, data, keep, time_servers, clock_skew_seconds } = config;
    let occupied = |error| io::Error::other(format!("cannot listen on {address}: {error}"));
    let listener = TcpListener::bind(address).map_err(occupied)?;
    let time_socket = UdpSocket::bind(address).map_err(occupied)?;
    let (disk, durable) = Disk::open(&data)
        .map_err(|error| Error::Invalid(format!("{}: {error}", data.display())))?;
    let address = listener.local_addr()?;
    info!("{id} has {} entries, and listens on {address}", durable.last_index());

    let seed = RandomState::new().hash_one(());
    let settings =
        Settings { id: id.clone(), peers: peers.keys().cloned().collect(), batch: BATCH_MAX, seed };
    let node = Mutex::new(Node::new(Raft::new(settings, durable)));
    node.lock().keep = keep;
    let (wake_log_writer, wakeups) = bounded(1);
    let server =
        Arc::new(Server { id, node, clock: Clock::new(clock_skew_seconds), wake_log_writer });
    let mut senders = BTreeMap::new();
    for (peer, address) in &peers {
        senders.insert(peer.clone(), wire::start_sender(*address, QUEUE_MAX)?);
    }

    server.spawn("log-writer", move |server| server.write_log(disk, &senders, wakeups))?;
    server.spawn("timeout-checker", |server| server.check_timeouts())?;
    server.spawn("health-monitor", |server| Failover::new(&server.id, peers).monitor())?;
    server.spawn("udp-listener", move |server| server.clock.serve(&time_socket))?;
    server.spawn("time-sync", move |server| server.clock.follow(&time_servers))?;
    wire::start_accepting(listener, move |socket| {
        if let Err(Error::Invalid(reason)) = server.read(&socket) {
            let _ = wire::send(&socket, &server.message(Body::Error { reason }));
        }
    })?;
    Ok(address)
}

impl Server {
    fn spawn(
        self: &Arc<Self>,
        name: &str,
        work: impl FnOnce(&Arc<Self>) + Send + 'static,
    ) -> io::Result<()> {
        let server = Arc::clone(self);
        threads::spawn(name, move || work(&server)).map(drop)
    }

    /// Changes the node under the lock.
    fn step(&self, change: impl FnOnce(&mut Node<Sender<Body>>)) {
        change(&mut self.node.lock());
        // If the channel is full, the log writer will look anyway.
        let _ = self.wake_log_writer.try_send(());
    }

    /// While it syncs, further steps pile up in the node. They then share the next sync.
    fn write_log(
        &self,
        mut disk: Disk,
        senders: &BTreeMap<String, Sender<Message>>,
        wakeups: Receiver<()>,
    ) {
        let mut commit_index = 0;
        for () in wakeups {
            let output = self.node.lock().take_output();
            disk.append(&output.records).expect("a server that cannot write its log must stop");
            for (peer, body) in output.to_peers {
                let _ = senders[&peer].try_send(self.message(body));
            }
            for (client, body) in output.to_clients {
                let _ = client.try_send(body);
            }
            for record in &output.records {
                debug!("{} {}", self.id, describe(record));
            }
            if output.commit_index > commit_index {
                commit_index = output.commit_index;
                debug!("{} commits up to entry {commit_index}", self.id);
            }
        }
    }

    fn check_timeouts(&self) {
        let (start, mut status) = (Instant::now(), (0, None));
        for _ in tick(TICK_INTERVAL) {
            let before = status.clone();
            self.step(|node| {
                node.raft.tick(start.elapsed());
                status = (node.raft.durable.term(), node.raft.leader());
            });
            if status != before {
                info!("term {}: {} leads", status.0, status.1.as_deref().unwrap_or("nobody"));
            }
        }
    }

    /// A peer gets its answers through its sender thread, and a client on this connection.
    fn read(&self, socket: &TcpStream) -> Result<()> {
        wire::prepare(socket, IDLE_TIMEOUT)?;
        loop {
            let message: Message = wire::receive(socket)?;
            if let Body::Vote { term, granted } = message.body {
                let verb = if granted { "grants" } else { "refuses" };
                debug!("{} {verb} its vote in term {term}", message.from);
            }
            if message.body.term().is_some() {
                self.step(|node| node.raft.receive(&message.from, message.body));
                continue;
            }
            let (client, answer) = bounded(1);
            self.step(|node| node.request(message, client, self.clock.now()));
            // Waits without the lock: the commit needs other threads to take it.
            let Ok(body) = answer.recv_timeout(IDLE_TIMEOUT) else { return Ok(()) };
            wire::send(socket, &self.message(body))?;
        }
    }

    fn message(&self, body: Body) -> Message {
        Message { from: self.id.clone(), body }
    }
}

fn describe(record: &Record) -> String {
    match record {
        Record::Term { term, voted_for: None } => format!("enters term {term}"),
        Record::Term { term, voted_for: Some(id) } => format!("votes for {id} in term {term}"),
        Record::Entry { index, entry } => {
            let text = entry.post.as_ref().map_or("no-op".into(), |it| format!("{:?}", it.text));
            format!("appends entry {index} of term {}: {text}", entry.term)
        }
        Record::Snapshot { snapshot, .. } => {
            format!("saves a snapshot up to entry {}", snapshot.last_index)
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::io::Write;

    use super::*;

    /// A cluster of one server, and its folder.
    pub(crate) fn alone(id: &str) -> (SocketAddr, tempfile::TempDir) {
        let folder = tempfile::tempdir().unwrap();
        let config = Config {
            id: id.into(),
            address: ([127, 0, 0, 1], 0).into(),
            peers: Addresses::new(),
            data: folder.path().into(),
            keep: None,
            time_servers: Vec::new(),
            clock_skew_seconds: 0,
        };
        (start(config).unwrap(), folder)
    }

    #[test]
    fn a_bad_frame_gets_an_error_and_ends_only_its_connection() {
        let (address, _folder) = alone("n1");
        let [good, mut bad] = [(); 2].map(|()| TcpStream::connect(address).unwrap());
        bad.write_all(b"\0\0\0\x01?").unwrap();
        assert!(matches!(wire::receive::<Message>(&bad).unwrap().body, Body::Error { .. }));
        assert!(wire::receive::<Message>(&bad).is_err());
        let request = Message { from: "alice".into(), body: Body::GetStatus };
        assert!(matches!(wire::call(&good, &request).unwrap().body, Body::Status { .. }));
    }
}
