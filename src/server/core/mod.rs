//! The state that servers of all designs share: connections, sessions, presence, and the other servers.
//!
//! ```text
//!   ServerNode ──▶ Core     connections, clients, presence, other servers, the rooms and their members here
//!             └──▶ engine   the design: orders messages, replicates them, and decides when they are safe
//! ```
//!
//! [`Core`] never calls the engine, so that both can be borrowed mutably at the same time. Instead it queues events for
//! the engine in its `agenda`. The node above both delivers them after each message or tick.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use indexmap::IndexMap;

use crate::domain::fast_map::FastHash;
use crate::domain::fragments::FragmentIndex;
use crate::domain::{NodeId, RoomId};
use crate::network::ConnId;
use crate::protocol::Refusal;
use crate::server::core::agenda::Agenda;
use crate::server::core::connections::{Conn, LocalClient, Role};
use crate::server::core::effective_settings::EffectiveSettings;
use crate::server::core::failure_detector::FailureDetector;
use crate::server::core::founding::Cluster;
use crate::server::core::health_checks::Failover;
use crate::server::core::heartbeat_stats::HeartbeatStats;
use crate::server::core::jobs::Jobs;
use crate::server::core::key_faults::KeyFaults;
use crate::server::core::lifecycle::Lifecycle;
use crate::server::core::limits::Quotas;
use crate::server::core::neighbours::{RingNeighbor, ServerInfo};
use crate::server::core::presence::Presence;
use crate::server::core::room::Room;
use crate::server::core::time_sync::TimeSync;
use crate::server::election::Election;
use crate::server::engine::CoreEvent;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

mod agenda;
pub(crate) mod clients;
pub(crate) mod connections;
pub mod dials;
pub(crate) mod discovery;
mod effective_settings;
pub mod failure_detector;
pub(crate) mod founding;
pub(crate) mod health_checks;
pub(crate) mod heartbeat_stats;
pub(crate) mod jobs;
mod key_faults;
pub(crate) mod lifecycle;
pub mod limits;
pub(crate) mod members;
pub mod neighbours;
mod other_sites;
pub mod peers;
pub(crate) mod planning;
pub mod presence;
pub(crate) mod receiver;
pub(crate) mod replays;
mod request;
pub mod room;
pub(crate) mod sessions;
pub(crate) mod status;
mod succession;
pub mod time_sync;
pub(crate) mod users;
pub(crate) mod watchers;

pub(crate) use request::{ChatRequest, FromPeer, Handled, Incoming, not_ready};

/// The state that all designs share. It has the attributes of the class diagram's `ServerNode`.
#[derive(Debug)]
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
    pub managed_rooms: IndexMap<RoomId, Room>,
    /// An index of their ids.
    pub(crate) room_ids: FragmentIndex<RoomId>,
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
    /// The open connections. Their order has no meaning.
    pub(crate) conns: IndexMap<ConnId, Conn, FastHash>,
    /// The connections that get the notice PEOPLE whenever any account changes.
    pub(crate) told_of_all_people: BTreeSet<ConnId>,
    /// The clients that are connected here, by session.
    pub(crate) clients: IndexMap<String, LocalClient, FastHash>,
    /// The cluster that this server belongs to, and how it reaches the other servers.
    pub(crate) cluster: Cluster,
    /// What clients have used of their limits.
    pub(crate) quotas: Quotas,
    /// The settings in force, besides those in `config`.
    pub(crate) settings: EffectiveSettings,
    /// The orders of operators, and the reports of the workers for files and backups.
    pub(crate) jobs: Jobs,
    /// Connections without the right cluster key, for the log.
    pub(crate) key_faults: KeyFaults,
    /// The work that is left for a later moment.
    pub(crate) agenda: Agenda,
    /// Whether this server is starting, serves clients, or must stop.
    pub(crate) lifecycle: Lifecycle,
    /// The lateness of this server's heartbeats, and the number of leader changes.
    pub(crate) heartbeat_stats: HeartbeatStats,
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
            room_ids: FragmentIndex::default(),
            election_module: election,
            failure_detector: FailureDetector::new(node.clone(), config.timing.detector),
            presence: Presence::default(),
            time_sync: TimeSync::default(),
            failover: None,
            conns: IndexMap::default(),
            told_of_all_people: BTreeSet::new(),
            clients: IndexMap::default(),
            cluster: Cluster::new(&config, now),
            quotas: Quotas::default(),
            settings: EffectiveSettings::default(),
            jobs: Jobs::default(),
            key_faults: KeyFaults::default(),
            agenda: Agenda::default(),
            lifecycle: Lifecycle::new(now),
            heartbeat_stats: HeartbeatStats::default(),
            server_id: node,
            config,
        }
    }

    /// Whether `conn` is the connection of another server.
    pub(crate) fn is_peer(&self, conn: ConnId) -> bool {
        self.conns.get(&conn).is_some_and(|conn| matches!(conn.role, Role::Peer(_)))
    }

    /// Records for `status` how long a step took, from `from` to `to`. Other threads wait during a step.
    pub(crate) fn note_step(&mut self, from: Instant, to: Instant) {
        self.heartbeat_stats.steps.note(to.saturating_duration_since(from), to);
    }

    /// Cleans up after a connection that ended. `reason` is for the log.
    pub(crate) fn connection_ended(&mut self, conn: ConnId, reason: &str, step: &Step) {
        if let Some(trace) = step.trace {
            trace.closed(conn);
        }
        let Some(ended) = self.conns.swap_remove(&conn) else { return };
        log::debug!("connection {conn} from {} ended: {reason}", ended.addr);
        let drain = self.drain(step);
        self.quotas.work.leave(&ended, drain);
        if let Some(address) = ended.dialled {
            self.cluster.dials.failed(&address, step.now);
        }
        self.agenda.push(CoreEvent::ConnectionEnded(conn));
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
        let frame = Refusal::server_stopping().to_message(self.server_id.as_str(), "").to_frame();
        for (id, conn) in std::mem::take(&mut self.conns).sorted_unstable_by(|a, _, b, _| a.cmp(b))
        {
            if conn.role != Role::New {
                step.cm.send_to_conn(id, &frame);
            }
            step.cm.close(id);
            step.cm.resume(id);
        }
        self.clients.clear();
        self.told_of_all_people.clear();
        self.presence.watchers.of_everybody.clear();
    }

    /// The other servers that are not dead, connected or not.
    pub(crate) fn live_others(&self) -> BTreeSet<NodeId> {
        let live = self.servers.iter().filter(|(_, info)| info.is_live());
        live.map(|(node_id, _)| node_id.clone()).collect()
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

/// Splits `host:port`. The port is 0 if there is none.
fn split_address(address: &str) -> (String, u16) {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    (host.trim_matches(['[', ']']).to_string(), port.parse().unwrap_or(0))
}
