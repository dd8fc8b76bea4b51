//! The state that servers of all designs share: connections, sessions, presence, and the other servers.
//!
//! ```text
//!   ServerNode ──▶ Core     connections, clients, presence, other servers, the rooms and their members here
//!             └──▶ engine   the design: orders messages, replicates them, and decides when they are safe
//! ```
//!
//! [`Core`] never calls the engine, so that both can be borrowed mutably at the same time. Instead it queues events for
//! the engine in `events`. [`ServerNode`](crate::server::ServerNode) delivers them after each message or tick.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Instant;

use indexmap::IndexMap;

use crate::domain::{ClusterId, NodeId, Room};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::core::connections::{Conn, LocalClient, Role};
use crate::server::core::dials::Dials;
use crate::server::core::discovery::Discovery;
use crate::server::core::failure_detector::FailureDetector;
use crate::server::core::health_checks::Failover;
use crate::server::core::heartbeat_stats::HeartbeatStats;
use crate::server::core::key_faults::KeyFaults;
use crate::server::core::limits::{Account, Accounts};
use crate::server::core::neighbours::{RingNeighbor, ServerInfo};
use crate::server::core::presence::Presence;
use crate::server::core::rooms_made::RoomsMade;
use crate::server::core::sessions::Departure;
use crate::server::core::time_sync::TimeSync;
use crate::server::core::written::Written;
use crate::server::election::Election;
use crate::server::engine::CoreEvent;
use crate::server::server_node::split_address;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

pub(crate) mod clients;
pub(crate) mod connections;
pub mod dials;
pub(crate) mod discovery;
pub mod failure_detector;
pub(crate) mod founding;
mod guests;
pub mod health_checks;
pub(crate) mod heartbeat_stats;
pub(crate) mod inbound;
mod key_faults;
pub mod limits;
pub(crate) mod members;
pub mod neighbours;
pub mod peers;
pub mod presence;
pub(crate) mod replays;
mod rooms_made;
pub(crate) mod sessions;
pub(crate) mod status;
pub mod time_sync;
pub(crate) mod users;
pub mod watchers;
pub(crate) mod written;

/// The state that all designs share. It has the attributes of the class diagram's `ServerNode`.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they change one by one")]
pub struct Core {
    /// This server's id.
    pub server_id: NodeId,
    /// The host part of this server's advertised address.
    pub ip_address: String,
    /// The port of this server's advertised address.
    pub port: u16,
    /// The settings of this server.
    pub config: NodeConfig,
    /// The neighbour with the next lower id, `None` when alone.
    pub left_neighbor: Option<RingNeighbor>,
    /// The neighbour with the next higher id, `None` when alone.
    pub right_neighbor: Option<RingNeighbor>,
    /// All other servers that this one knows of.
    pub servers: BTreeMap<NodeId, ServerInfo>,
    /// The rooms that have a copy here, in order of creation. A hash map, because one message looks its room up many
    /// times, and a tree compares several names for each lookup.
    pub managed_rooms: IndexMap<String, Room>,
    /// The election of a leader.
    pub election_module: Box<dyn Election>,
    /// Detects failed servers and clients.
    pub failure_detector: FailureDetector,
    /// The sessions that are online, on all servers.
    pub presence: Presence,
    /// The time of messages: the system clock, corrected if `--ntp` is given. Set before the start, like `failover`.
    pub time_sync: TimeSync,
    /// The TCP health checks. `None` where they do not run.
    pub failover: Option<Failover>,
    /// How many servers were rejected because of [`SERVERS_MAX`](crate::server::core::neighbours::SERVERS_MAX).
    pub(crate) servers_refused: u64,
    /// The other servers that refused guests when they were last connected.
    pub(crate) refusers: BTreeSet<NodeId>,
    /// The open connections.
    pub(crate) conns: BTreeMap<ConnId, Conn>,
    /// The connections that are new or whose request waits. May contain others for a while. Each tick checks only
    /// these.
    pub(crate) unsettled: BTreeSet<ConnId>,
    /// The clients that are connected here, by session.
    pub(crate) clients: IndexMap<String, LocalClient>,
    /// Sessions that reconnected here, and when. They may not have rejoined all their rooms yet.
    pub(crate) resumed: BTreeMap<String, Instant>,
    /// The work that clients requested, per address.
    pub(crate) accounts: Accounts,
    /// Who created each room.
    pub(crate) rooms_made: RoomsMade,
    /// Sessions that left rooms, where the members still have to be notified.
    pub(crate) departures: VecDeque<Departure>,
    /// How much each user has written.
    pub(crate) written: Written,
    /// The lateness of this server's heartbeats, and the number of leader changes.
    pub(crate) heartbeat_stats: HeartbeatStats,
    /// Addresses to dial, and when.
    pub(crate) dials: Dials,
    /// Connections without the right cluster key, for the log.
    pub(crate) key_faults: KeyFaults,
    /// When this server was started. A [flood of datagrams](Self::note_udp_flood) can make it later.
    pub(crate) started_at: Instant,
    /// Whether clients are accepted: the other servers had time to answer, and there is a leader.
    pub(crate) ready: bool,
    /// How this server finds others and is found by them.
    pub(crate) discovery: Discovery,
    /// The ids of this server's cluster, or of the one that it is joining. See [`founding`].
    pub(crate) founded: BTreeSet<ClusterId>,
    /// Whether something changed that waiting requests may have waited for.
    pub(crate) progress: bool,
    /// Why this server must stop, for example because its id is taken. The shell then stops it.
    pub(crate) fatal: Option<String>,
    /// Whether the data folder is an old copy. The server must not continue with this disk id.
    pub(crate) has_old_copy: bool,
    /// Whether this server must stop because its log differs from the cluster's.
    pub(crate) has_diverged: bool,
    /// Whether this server resigned as leader and its successor does not lead yet.
    pub(crate) hands_over: bool,
    /// Whether passwords are waiting to be checked.
    pub(crate) has_passwords: bool,
    /// Whether the first password for a free name creates its account (`--registration open`).
    pub(crate) is_registration_open: bool,
    /// The random id of this server's cluster, in designs where it never changes.
    pub(crate) cluster_id: Option<ClusterId>,
    /// Whether the engine had more work to do after the last step.
    pub(crate) has_more_to_do: bool,
    /// Events for the engine that were not delivered yet.
    pub(in crate::server) events: VecDeque<CoreEvent>,
    /// How many records were on this server's disk at the start. Sent in HELLO, in designs that count majorities.
    pub(crate) synced_at_start: Option<u64>,
    /// The term and the index of the last entry at the start. Sent in HELLO, too.
    pub(crate) log_end_at_start: Option<(u64, u64)>,
}

impl Core {
    /// A server that knows no others yet, started at `now`.
    pub(crate) fn new(config: NodeConfig, now: Instant) -> Self {
        let (ip_address, port) = split_address(&config.address);
        let node = config.server_id.clone();
        let (incarnation, address) = (config.incarnation.clone(), config.address.clone());
        let election =
            config.election.make(node.clone(), incarnation, address, config.timing.election);
        Self {
            ip_address,
            port,
            left_neighbor: None,
            right_neighbor: None,
            servers: BTreeMap::new(),
            managed_rooms: IndexMap::new(),
            election_module: election,
            failure_detector: FailureDetector::new(node.clone(), config.timing.detector),
            presence: Presence::default(),
            time_sync: TimeSync::default(),
            failover: None,
            servers_refused: 0,
            refusers: BTreeSet::new(),
            conns: BTreeMap::new(),
            unsettled: BTreeSet::new(),
            clients: IndexMap::new(),
            resumed: BTreeMap::new(),
            accounts: Accounts::default(),
            rooms_made: RoomsMade::default(),
            departures: VecDeque::new(),
            written: Written::default(),
            heartbeat_stats: HeartbeatStats::default(),
            dials: Dials::new(&config.peers, &config.address, now),
            key_faults: KeyFaults::default(),
            started_at: now,
            ready: false,
            discovery: Discovery::default(),
            founded: BTreeSet::new(),
            progress: false,
            fatal: None,
            has_old_copy: false,
            has_diverged: false,
            hands_over: false,
            has_passwords: false,
            is_registration_open: false,
            cluster_id: None,
            has_more_to_do: false,
            events: VecDeque::new(),
            synced_at_start: None,
            log_end_at_start: None,
            server_id: node,
            config,
        }
    }

    /// Whether clients are accepted.
    pub fn is_ready(&self) -> bool {
        self.ready
    }

    /// Whether `conn` is the connection of another server.
    pub fn is_peer(&self, conn: ConnId) -> bool {
        self.conns.get(&conn).is_some_and(|conn| matches!(conn.role, Role::Peer(_)))
    }

    /// Why this server must stop, if it must. The shell checks this after every step.
    pub fn fatal(&self) -> Option<&str> {
        self.fatal.as_deref()
    }

    /// Whether it must stop because its disk has lost records that other servers rely on. It may be started again with
    /// a new disk id.
    pub fn has_old_copy(&self) -> bool {
        self.has_old_copy
    }

    /// Whether it must stop because its log differs from the cluster's. It may be started again without that log.
    pub fn has_diverged(&self) -> bool {
        self.has_diverged
    }

    /// Whether this server resigned as leader and its successor does not lead yet.
    pub fn hands_over(&self) -> bool {
        self.hands_over
    }

    /// Records for `status` how long a step took, from `from` to `to`. Other threads wait during a step.
    pub(crate) fn note_step(&mut self, from: Instant, to: Instant) {
        self.heartbeat_stats.steps.note(to.saturating_duration_since(from), to);
    }

    /// A connection was opened: accepted from `addr`, or `dialled` by this server. The diagram's
    /// `handle_join(sock, addr)`; the core knows the socket only as `conn`.
    pub fn handle_join(
        &mut self,
        conn: ConnId,
        addr: SocketAddr,
        dialled: Option<String>,
        step: &Step,
    ) {
        let dials_out = dialled.is_some();
        let (role, opened_at) = (Role::New, step.now);
        let (heard_at, waiting, account) = (None, None, Account::default());
        let opened = Conn {
            role,
            addr,
            dialled,
            opened_at,
            heard_at,
            waiting,
            account,
            login: None,
            first: None,
        };
        self.conns.insert(conn, opened);
        self.unsettled.insert(conn);
        if dials_out {
            step.cm.send_to_conn(conn, &self.hello(conn).to_frame());
        }
    }

    /// Cleans up after a connection that ended. `reason` is for the log.
    pub(crate) fn connection_ended(&mut self, conn: ConnId, reason: &str, step: &Step) {
        if let Some(trace) = step.trace {
            trace.closed(conn);
        }
        let Some(ended) = self.conns.remove(&conn) else { return };
        log::debug!("connection {conn} from {} ended: {reason}", ended.addr);
        self.accounts.leave(&ended, step.now, self.config.limits.request_share);
        if let Some(address) = ended.dialled {
            self.dials.failed(&address, step.now);
        }
        self.events.push_back(CoreEvent::ConnectionEnded(conn));
        match ended.role {
            Role::New => {}
            Role::Peer(node_id) => self.link_down(&node_id, (conn, ended.opened_at), reason, step),
            Role::Client(session) => {
                let heard_at = ended.heard_at.unwrap_or(ended.opened_at);
                self.client_gone(&session, conn, heard_at, step);
            }
        }
    }

    /// Notifies all clients and servers, then closes their connections. The other servers close the ring at once.
    pub fn stop(&mut self, step: &Step) {
        let frame = RequestError::ServerStopping.to_message(self.server_id.as_str()).to_frame();
        for (id, conn) in std::mem::take(&mut self.conns) {
            if conn.role != Role::New {
                step.cm.send_to_conn(id, &frame);
            }
            step.cm.close(id);
            step.cm.resume(id);
        }
        self.clients.clear();
    }

    /// The other servers that are not dead, connected or not.
    pub(crate) fn live_others(&self) -> BTreeSet<NodeId> {
        let live = self.servers.iter().filter(|(_, info)| info.is_live());
        live.map(|(node_id, _)| node_id.clone()).collect()
    }

    /// Whether this server may hold elections. After a start it waits for one detection period, or until all of its
    /// `--peers` have answered.
    pub(crate) fn may_elect(&self, step: &Step) -> bool {
        let waited = step.now >= self.started_at + self.config.timing.detector.server_timeout;
        waited
            || (self.dials.all_reached()
                && self.servers.values().all(|info| info.incarnation.is_some()))
    }

    /// Accepts clients once there is a `leader`, if it `can_serve` them. Unless this server `is_alone`, others have time to
    /// tell who is connected to them.
    pub(crate) fn note_ready(
        &mut self,
        leader: Option<&NodeId>,
        can_serve: bool,
        is_alone: bool,
        step: &Step,
    ) {
        let has_waited = is_alone || self.may_elect(step);
        if !self.ready && can_serve && leader.is_some() && has_waited {
            self.ready = true;
            self.progress = true;
            log::info!("ready, accepts clients at {}", self.config.address);
        }
    }

    /// Tells the failure detector which servers are near.
    pub(crate) fn watch_near_servers(&mut self, leader: Option<&NodeId>, step: &Step) {
        let neighbors = [&self.left_neighbor, &self.right_neighbor];
        let neighbors =
            neighbors.into_iter().flatten().map(|neighbor| neighbor.server_id.clone()).collect();
        self.failure_detector.set_near(neighbors, leader, step.now);
    }

    /// The servers that are not dead, this one included.
    pub(crate) fn live(&self) -> BTreeSet<NodeId> {
        let mut live = self.live_others();
        live.insert(self.server_id.clone());
        live
    }
}
