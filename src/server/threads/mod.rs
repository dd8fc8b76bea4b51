//! The shell: threads, sockets and files around one [`ServerNode`].
//!
//! ```text
//!   udp-listener ──┐
//!   tcp-accept ────┤ starts a reader per connection; so does irc-accept, with --listen-irc
//!   reader-<peer> ─┤                 ┌─ lock ── step ── settle ── unlock ─┐
//!   election ──────┼──▶ Shell::step ─┤                                    ├─▶ flush, wake, dial
//!   heartbeat-mon. ┤                 └────────────────────────────────────┘
//!   timeout-checker┤
//!   log-writer ────┤
//!   hasher-<n> ────┤  one for every two cores
//!   reach ─────────┤  with a key: connects to a machine that is about to join
//!   log-reader ────┤
//!   store ─────────┤  reads and writes old messages
//!   (workers) ─────┤  the background jobs of `server/workers/`: mail, push, certificates, files, search and others
//!   backlog ───────┤  continues work that did not fit into a step
//!   time-sync ─────┤  with --ntp
//!   health-check ──┘  with the design raft
//!   certificate       with --tls-cert: loads the certificate again when it changes
//!   watchdog          under systemd: tells it that the server makes progress
//!   flusher           under load: sends what the others queued, one write per connection (`network`)
//!   trace-writer      with --trace: writes the trace of the steps (`tracing`)
//! ```
//!
//! Each thread waits for input, updates the node under its lock, then does the queued I/O. The node's lock is the only
//! one held while others are taken (see [`crate::server`] for the order). While it is held, nothing blocks: all I/O is
//! only queued. After unlocking, the thread writes the bytes, wakes the log writer, and starts the dials. Slow work has
//! its own threads: `log-reader` reads old records and encodes snapshots, a `hasher` hashes passwords. Election
//! messages go through a channel to their own thread.
//!
//! **Stop.** The sockets of bots first store their positions. In the designs with one order, a leader then hands over leadership, and waits at most a second for its
//! successor. Then clients are notified, the stop channel is closed, a connection wakes `tcp-accept`, and the sockets
//! are shut down. All threads that step are joined, `log-reader` too. The `log-writer` writes and syncs the rest, and
//! the `trace-writer` ends last. A panic, a failed sync or a server id in use stops the node in the same way, with an
//! exit code.

use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, select};
use ipnet::IpNet;
use parking_lot::{Condvar, Mutex};

use crate::error::StartError;
use crate::gateway::irc::IrcGateway;
use crate::gateway::web::WebGateway;
use crate::network::listener::{accept_loop, wake_listener};
use crate::network::tcp_connection::ConnectionSettings;
use crate::network::{ConnId, ConnectionManager, UDPHandler};
use crate::protocol::Envelope;
use crate::server::server_node::ServerNode;
use crate::server::step::Step;
use crate::storage::FileLog;
use crate::storage::refusers::Refusers;
use crate::system::logging::NodeLabel;
use crate::system::threads::Threads;
use crate::trace::TraceFile;
use address::AddressWatch;
use stepping::StepCombiner;
use tracing::Tracing;

mod address;
mod api;
mod backlog;
mod certificate;
mod connections;
mod discovery;
mod elections;
mod engine_access;
mod hasher;
mod health_check;
mod irc;
mod log_threads;
mod reach;
mod stepping;
mod time_sync;
mod tracing;
mod watchdog;

#[cfg(test)]
mod tests;

/// The interval between checks of the timeouts.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The most election messages in the queue. Others are dropped; a later term repairs that.
const ELECTION_QUEUE: usize = 1024;
/// The longest election message, in bytes. They contain only a few server ids. Without a limit, a server could fill the
/// memory of others.
const ELECTION_BYTES_MAX: usize = 64 * 1024;
/// The most CHATs that are handled between two readings of the clock.
const UNTIMED_MAX: usize = 64;
/// The most passwords hashed at the same time. Each hash needs 19 MiB.
const HASHERS_MAX: usize = 8;
/// How long to wait for the threads to end.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// The I/O that a server node needs to run.
#[derive(Debug)]
pub struct ServerIo {
    /// The socket on which it accepts connections.
    pub listener: TcpListener,
    /// Another one, on which it accepts IRC clients only.
    pub irc_listener: Option<TcpListener>,
    /// The log, already recovered into the node.
    pub log: FileLog,
    /// Where it notes the other servers that refuse guests.
    pub refusers: Refusers,
    /// The settings of the connections.
    pub connections: ConnectionSettings,
    /// The UDP port for discovery, if it is enabled.
    pub discovery_port: Option<u16>,
    /// The advertised address, if the server chose one of the machine's addresses itself. It then follows changes of
    /// that address.
    pub chosen_address: Option<SocketAddr>,
    /// Names of the cluster's servers in browsers, besides their addresses. With a port, or for all ports.
    pub web_hosts: Vec<String>,
    /// Whether only users of this machine can reach the server, so that the pages that watch it may show texts and names.
    pub is_private: bool,
    /// The server's label in the log of the process.
    pub label: NodeLabel,
    /// The trace file, if tracing is enabled.
    pub trace: Option<TraceFile>,
}

/// A running server: the node with its connections, log and threads. It has the associations
/// `ServerNode *-- ConnectionManager` and `*-- UDPHandler` of the class diagram.
#[derive(Debug)]
pub struct RunningServer {
    shell: Arc<Shell>,
    threads: Threads,
    log_threads: Threads,
    trace_threads: Threads,
    address: SocketAddr,
    irc_address: Option<SocketAddr>,
}

/// Both ends of a queue.
pub(super) type Queue<T> = (Sender<T>, Receiver<T>);

/// The state that all threads share.
#[derive(Debug)]
pub(super) struct Shell {
    /// Rank 2: taken before all other locks, except for a lock of `combiner`.
    node: Mutex<ServerNode>,
    /// Decides which thread steps next, and which one settles.
    combiner: StepCombiner,
    /// Notified after each step, for threads that wait for a state of the node.
    stepped: Condvar,
    pub(super) cm: Arc<ConnectionManager>,
    log: FileLog,
    refusers: Refusers,
    udp: Option<(UDPHandler, u16)>,
    pub(super) threads: Threads,
    /// The messages for `election`.
    elections: Queue<(ConnId, Envelope)>,
    /// Wakes a hasher. If it is full, all of them are awake and will look for jobs anyway.
    hashers: Queue<()>,
    /// Wakes `backlog`. If it is full, `backlog` will wake anyway.
    backlog: Queue<()>,
    /// Why the node has to stop. Only the first reason is kept.
    failures: Queue<String>,
    label: NodeLabel,
    trace: Tracing,
    irc: IrcGateway,
    pub(super) web: WebGateway,
    sockets: crate::gateway::api::OpenSockets,
    pub(super) uploads: Mutex<Option<Arc<super::workers::files::Kept>>>,
}

impl ServerNode {
    /// Starts the threads. The diagram's `start()`. The server has no search index, because it knows no data folder.
    pub fn start(self, outside: ServerIo) -> Result<RunningServer, StartError> {
        self.start_behind(outside, Vec::new(), None)
    }

    fn start_behind(
        mut self,
        outside: ServerIo,
        proxies: Vec<IpNet>,
        data: Option<&Path>,
    ) -> Result<RunningServer, StartError> {
        self.core.settings.refusers = outside.refusers.read().map_err(|error| {
            StartError::Other(format!("cannot read which servers refuse guests: {error}"))
        })?;
        self.core.warn_of_refusers();
        let address = local_address(&outside.listener)?;
        let udp = match outside.discovery_port {
            None => None,
            Some(port) => discovery::open(port, address, &mut self.core.config)?.zip(Some(port)),
        };
        let threads = Threads::new(self.server_id.as_str());
        let log_threads = Threads::new(self.server_id.as_str());
        let trace_threads = Threads::new(self.server_id.as_str());
        let trace = Tracing::start(&self.config, outside.trace, &trace_threads)
            .map_err(|error| no_thread(&error))?;
        let irc = irc::gateway_of(&self.config);
        let tls = outside.connections.tls.clone();
        let cm = ConnectionManager::new(outside.connections, threads.clone());
        let web = WebGateway::new(outside.web_hosts, outside.is_private, cm.needs_tls())
            .with(&tls, proxies)
            .refusing_guests(self.config.admission != super::settings::Admission::Everyone);
        let shell = Arc::new(Shell {
            node: Mutex::new(self),
            combiner: StepCombiner::default(),
            stepped: Condvar::new(),
            cm: cm.into(),
            log: outside.log,
            refusers: outside.refusers,
            udp,
            threads: threads.clone(),
            elections: bounded(ELECTION_QUEUE),
            hashers: bounded(HASHERS_MAX),
            backlog: bounded(1),
            failures: bounded(1),
            label: outside.label,
            trace,
            irc,
            web,
            sockets: crate::gateway::api::OpenSockets::default(),
            uploads: Mutex::default(),
        });
        let irc_address = outside.irc_listener.as_ref().map(local_address).transpose()?;
        let running =
            RunningServer { shell, threads, log_threads, trace_threads, address, irc_address };
        let watch = outside.chosen_address.map(|told| AddressWatch::new(address.ip(), told));
        let listeners = (outside.listener, outside.irc_listener);
        if let Err(error) = running.spawn_threads(listeners, watch, data) {
            running.stop();
            return Err(no_thread(&error));
        }
        Ok(running)
    }

    /// Calls [`start`](Self::start), then serves until `stop` is signalled or something fails. The diagram's `run()`.
    pub fn run(self, outside: ServerIo, stop: &Receiver<()>) -> Result<(), StartError> {
        self.run_behind(outside, Vec::new(), None, stop)
    }

    /// [`run`](Self::run) behind reverse `proxies`, which are trusted to name their clients. With a search index in the folder `data`.
    pub(crate) fn run_behind(
        self,
        outside: ServerIo,
        proxies: Vec<IpNet>,
        data: Option<&Path>,
        stop: &Receiver<()>,
    ) -> Result<(), StartError> {
        let running = self.start_behind(outside, proxies, data)?;
        let failure = running.wait(stop);
        let ended = running.with_node(|node, _| match node.has_diverged() {
            true => StartError::Diverged,
            // The only voter may have acknowledged entries that nobody else has.
            false if node.has_old_copy() && node.engine.decides_alone(&node.core) => {
                StartError::Diverged
            }
            false if node.has_old_copy() => StartError::OldCopy,
            false => StartError::Other,
        });
        running.stop();
        failure.map_or(Ok(()), |reason| Err(ended(reason)))
    }
}

impl RunningServer {
    /// The address that it listens on, with the actual port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The connections of this server: the diagram's `ServerNode *-- ConnectionManager`.
    pub fn connection_manager(&self) -> &ConnectionManager {
        &self.shell.cm
    }

    /// The discovery socket, if there is one: the diagram's `ServerNode *-- UDPHandler`.
    pub fn udp_handler(&self) -> Option<&UDPHandler> {
        self.shell.udp.as_ref().map(|(udp, _)| udp)
    }

    /// Reads or steps the node under its lock.
    pub(crate) fn with_node<R>(&self, look: impl FnOnce(&mut ServerNode, &Step) -> R) -> R {
        self.shell.step(look)
    }

    /// Waits until `stop` is signalled (`None`), or until the node has to stop (the reason).
    pub fn wait(&self, stop: &Receiver<()>) -> Option<String> {
        select! {
            recv(stop) -> _ => None,
            recv(self.shell.failures.1) -> reason => reason.ok(),
            recv(self.threads.panics()) -> report => report.ok(),
            recv(self.log_threads.panics()) -> report => report.ok(),
            recv(self.trace_threads.panics()) -> report => report.ok(),
        }
    }

    /// Stops everything in order. See the module documentation.
    pub fn stop(self) {
        let Self { shell, threads, log_threads, trace_threads, address, irc_address } = self;
        shell.sockets.end_all();
        shell.hand_over();
        shell.drain();
        shell.step(|node, step| node.stop(step));
        threads.stop();
        wake_listener(address);
        irc_address.into_iter().for_each(wake_listener);
        shell.cm.close_all();
        if !threads.join(STOP_LIMIT) {
            log::warn!("these threads did not end: {}", threads.running().join(", "));
        }
        shell.log.close();
        log_threads.stop();
        if !log_threads.join(STOP_LIMIT) {
            log::warn!("the log writer did not end; unsynced records may be lost");
        }
        // Last, because the final syncs of the log writer belong to the trace.
        shell.trace.stop();
        trace_threads.stop();
        if !trace_threads.join(STOP_LIMIT) {
            log::warn!("the trace writer did not end; the end of the trace may be missing");
        }
        log::info!("stopped");
    }

    fn spawn_threads(
        &self,
        (listener, irc_listener): (TcpListener, Option<TcpListener>),
        mut watch: Option<AddressWatch>,
        data: Option<&Path>,
    ) -> std::io::Result<()> {
        let (threads, shell) = (&self.threads, &self.shell);
        let spawn_in = |threads: &Threads, name: &str, body: fn(&Arc<Shell>)| {
            let shell = shell.clone();
            threads.spawn(name, move || body(&shell))
        };
        let spawn = |name: &str, body| spawn_in(threads, name, body);
        spawn_in(&self.log_threads, "log-writer", Shell::write_log)?;
        #[cfg(feature = "deadlock-detection")]
        spawn("deadlock-watch", watch_for_deadlocks)?;
        spawn("log-reader", Shell::read_log)?;
        if shell.node.lock().log_engine().is_some() {
            super::workers::start(shell, data, self.address)?;
        }
        for (name, listener, is_for_irc) in
            [("tcp-accept", Some(listener), false), ("irc-accept", irc_listener, true)]
        {
            let (Some(listener), accepting) = (listener, shell.clone()) else { continue };
            threads.spawn(name, move || {
                let stop = accepting.threads.stopped().clone();
                accept_loop(&listener, &stop, |socket| accepting.accept(socket, is_for_irc));
            })?;
        }
        if shell.udp.is_some() {
            spawn("udp-listener", Shell::listen_udp)?;
        }
        spawn("election", Shell::run_elections)?;
        spawn("backlog", Shell::send_backlog)?;
        let heartbeat_interval = shell.step(|node, step| {
            node.start_failure_detection(step);
            node.config.timing.detector.heartbeat_interval
        });
        shell.spawn_ticker("heartbeat-monitor", heartbeat_interval, |shell| {
            shell.step(ServerNode::tick_heartbeat);
        })?;
        shell.spawn_ticker("timeout-checker", CHECK_INTERVAL, move |shell| {
            shell.step(ServerNode::tick_timeouts);
            // Not on the heartbeat thread, because there may be many to write to, or to free.
            shell.cm.flush_news();
            shell.cm.free_buffers();
            watch.iter_mut().for_each(|watch| watch.tick(shell));
        })?;
        // The threads that only some servers have.
        let (syncs_time, checks_health) =
            shell.step(|node, _| (!node.time_sync.servers.is_empty(), node.failover.is_some()));
        if syncs_time {
            spawn("time-sync", Shell::sync_time)?;
        }
        if checks_health {
            spawn("health-check", Shell::monitor_nodes)?;
        }
        if shell.node.lock().log_engine().is_some() {
            spawn("store", Shell::run_store)?;
            for number in 1..=hasher::count() {
                spawn(&format!("hasher-{number}"), Shell::hash_passwords)?;
            }
        }
        if let Some(systemd) = std::env::var_os("NOTIFY_SOCKET") {
            let shell = shell.clone();
            threads.spawn("watchdog", move || shell.feed_watchdog(systemd.as_ref()))?;
        }
        shell.spawn_for_tls()
    }
}

impl Shell {
    /// Stops the node. Only the first reason is kept.
    pub(super) fn fail(&self, reason: String) {
        let _ = self.failures.0.try_send(reason);
    }

    /// Starts the threads of a server with a key.
    fn spawn_for_tls(self: &Arc<Self>) -> std::io::Result<()> {
        let Some(tls) = self.cm.accepted_tls() else { return Ok(()) };
        if let Some(certificate) = tls.public().cloned() {
            let shell = self.clone();
            self.threads.spawn("certificate", move || shell.watch_certificate(&certificate))?;
        }
        self.spawn_ticker("reach", reach::INTERVAL, Self::reach_machine)
    }

    /// Starts a thread that calls `tick` every `interval`.
    pub(super) fn spawn_ticker(
        self: &Arc<Self>,
        name: &str,
        interval: Duration,
        mut tick: impl FnMut(&Self) + Send + 'static,
    ) -> std::io::Result<()> {
        let shell = self.clone();
        self.threads.spawn(name, move || {
            let ticker = crossbeam_channel::tick(interval);
            while shell.threads.next(&ticker).is_some() {
                tick(&shell);
                shell.start_dials();
            }
        })
    }
}

/// Panics if threads are deadlocked, which stops the node with a report.
#[cfg(feature = "deadlock-detection")]
fn watch_for_deadlocks(shell: &Arc<Shell>) {
    while shell.threads.wait(Duration::from_secs(1)) {
        let circles = parking_lot::deadlock::check_deadlock();
        let threads = circles.iter().flatten();
        let report: Vec<String> =
            threads.map(|thread| format!("{:?}", thread.backtrace())).collect();
        assert!(report.is_empty(), "deadlock of {} threads: {}", report.len(), report.join("\n"));
    }
}

fn no_thread(error: &std::io::Error) -> StartError {
    StartError::Other(format!("cannot start a thread: {error}"))
}

fn local_address(listener: &TcpListener) -> Result<SocketAddr, StartError> {
    listener
        .local_addr()
        .map_err(|source| StartError::Listen { address: "the given address".into(), source })
}
