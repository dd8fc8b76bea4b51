//! `ServerNode` of the class diagram: a complete server as a state machine.
//!
//! ```text
//!   the diagram                        here
//!   ServerNode                         ServerNode { core, engine }, which dereferences to `core`
//!   ├ server_id, ip_address, port      fields of `core`: `node.server_id`
//!   ├ left_neighbor, right_neighbor    fields of `core`
//!   ├ servers, managed_rooms           fields of `core`
//!   ├ leader_id, ServerState           `leader_id()`, `state()`: the engine knows them
//!   ├ number_of_rooms                  `number_of_rooms()`: it follows from the MetadataStore
//!   ├ ElectionModule, FailureDetector  `election_module`, `failure_detector`: fields of `core`
//!   ├ MetadataStore                    `metadata_store()`: in the engine of the design `ring`
//!   ├ CausalMulticastHandler           `causal_multicast_handler()`: likewise
//!   └ ConnectionManager, UDPHandler    `step.cm`: the threads own the sockets, and lend them for each step
//! ```
//!
//! The diagram's methods stand in this file. Those that are the same in all designs need only the [`Core`]. Three stand
//! elsewhere: [`start`](ServerNode::start) and [`run`](ServerNode::run) with the threads that they start, and
//! [`create_room`](Core::create_room) below the engines, which call it.
//!
//! A node does no I/O. A thread (or the simulator) locks it, passes in a message, a tick or the end of a sync, calls
//! [`settle`](ServerNode::settle) once for the batch, and unlocks it. Only then is the queued I/O done.

use std::fmt::Display;
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::time::Instant;

use crate::domain::{NodeId, ServerState, Term};
use crate::network::ConnId;
use crate::protocol::checks::check_name;
use crate::protocol::content::{DiscoveryContent, Hello, JoinRoom};
use crate::protocol::sealed::{opened, sealed};
use crate::protocol::{Envelope, Message};
use crate::server::core::connections::Role;
use crate::server::core::neighbours::{RingNeighbor, ServerInfo};
use crate::server::core::replays::REPLAYS_MAX;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::engine::{CoreEvent, Engine};
use crate::server::settings::NodeConfig;
use crate::server::step::{Flow, Step};
use inbound::log_message;

mod chats;
mod clients;
mod designs;
mod inbound;
mod orders;
mod peers;
pub(crate) mod recovery;
mod status;
mod steps;

/// The most servers named in an answer over UDP. The client learns the others from the first one.
const ANSWER_SERVERS_MAX: usize = 8;

/// A server of the cluster, without its sockets, files and threads. It dereferences to the [`Core`] that all designs
/// share: `node.managed_rooms`.
#[derive(Debug)]
pub struct ServerNode {
    /// Connections, sessions and other servers.
    pub core: Core,
    /// The design of this server.
    pub(super) engine: Box<dyn Engine>,
}

impl Deref for ServerNode {
    type Target = Core;

    fn deref(&self) -> &Core {
        &self.core
    }
}

impl DerefMut for ServerNode {
    fn deref_mut(&mut self) -> &mut Core {
        &mut self.core
    }
}

impl ServerNode {
    /// A server that knows no others yet, started at `now`.
    pub fn new(config: NodeConfig, now: Instant) -> Self {
        let engine = designs::engine_of(&config, now);
        Self { core: Core::new(config, now), engine }
    }

    /// The current leader, which may be this server. `None` if none is known.
    pub fn leader_id(&self) -> Option<NodeId> {
        self.engine.leadership(&self.core).leader
    }

    /// The highest known term that had a leader.
    pub fn term(&self) -> Option<&Term> {
        self.engine.leadership(&self.core).term
    }

    /// The role of this server in leader elections.
    pub fn state(&self) -> ServerState {
        self.engine.leadership(&self.core).state
    }

    /// The number of rooms that this server hosts, by `room_locations`.
    pub fn number_of_rooms(&self) -> usize {
        let located = self.metadata_store().into_iter().flat_map(|it| it.room_locations().values());
        located.filter(|host| **host == self.core.server_id).count()
    }

    /// Handles a message from `conn`, by the role of that connection. [`Flow::Wait`] changes nothing: the same message
    /// is handed in again later.
    pub fn process_message(&mut self, conn: ConnId, msg: &Envelope, step: &Step) -> Flow {
        if let Some(trace) = step.trace {
            trace.received(conn, msg);
        }
        let role = self.core.hear(conn, step);
        let sender: &dyn Display =
            if let Some(Role::Peer(node_id)) = &role { node_id } else { &conn };
        log_message(sender, msg.type_name(), &msg.room_id, &msg.message_id);
        let flow = match role {
            None => Flow::Close,
            Some(Role::Peer(from)) => self.process_peer_message(conn, &from, msg, step),
            Some(Role::New) => self.process_request(conn, None, msg, step),
            Some(Role::Client(session)) => self.process_request(conn, Some(&session), msg, step),
        };
        if let Some(trace) = step.trace {
            trace.taken(conn, flow == Flow::Wait, &self.standing());
        }
        flow
    }

    /// Handles JOIN_ROOM. Once the room has a host and its history is here, the client becomes a member, and receives
    /// the ACK and the history that it asked for.
    pub(crate) fn handle_join_room(&mut self, request: Incoming, join: &JoinRoom) -> Handled {
        let Incoming { session, msg, .. } = request;

        check_name("room name", &msg.room_id)?;
        let (exists, rooms) = (self.engine.has_room(&self.core, &msg.room_id), self.count_rooms());
        // The list has its own limit.
        if !self.engine.is_listed(session, &msg.room_id) {
            self.core.may_enter(session, &msg.room_id, exists, rooms)?;
        }
        if self.engine.count_replays(session, None) >= REPLAYS_MAX {
            let reason = "the history of other rooms is still being sent";
            return Err(self.core.must_read_first(session, reason));
        }
        self.engine.join_room(&mut self.core, request, join)
    }

    /// Recomputes the neighbours after a server joined or left, and informs the engine.
    pub(crate) fn recompute_ring(&mut self, step: &Step) {
        let (left, right) = self.core.get_neighbors(&self.core.server_id);
        let ids = |neighbor: &Option<RingNeighbor>| neighbor.as_ref().map(|n| n.server_id.clone());
        let (left_id, right_id) = (ids(&left), ids(&right));
        let changed =
            left_id != ids(&self.core.left_neighbor) || right_id != ids(&self.core.right_neighbor);
        self.core.left_neighbor = left;
        self.core.right_neighbor = right;
        if changed {
            let ring: Vec<String> = self.core.ring().iter().map(NodeId::to_string).collect();
            log::info!("ring: {}", ring.join(" -> "));
        }
        let leader = self.leader_id();
        self.core.watch_near_servers(leader.as_ref(), step);
        self.engine.on_event(&mut self.core, CoreEvent::RingChanged, step);
        self.core.agenda.note_progress();
    }
}

impl Core {
    /// Starts the failure detector for every connected server.
    pub fn start_failure_detection(&mut self, step: &Step) {
        self.failure_detector.start_monitoring(step.now);
    }

    /// A connection was opened: accepted from `addr`, or `dialled` by this server. The socket is known only as `conn`.
    pub fn handle_join(
        &mut self,
        conn: ConnId,
        addr: SocketAddr,
        dialled: Option<String>,
        step: &Step,
    ) {
        let dials_out = dialled.is_some();
        let site = dialled.as_ref().and_then(|it| self.agenda.site_dials.remove(it));
        self.add_connection(conn, addr, dialled, step.now);
        if let Some(site) = site {
            self.agenda.push(CoreEvent::SiteReached(conn, site));
        } else if dials_out {
            self.send_hello(conn, step);
        }
    }

    /// Broadcasts over UDP that this server exists, if it is time.
    pub(crate) fn broadcast_server_discovery(&mut self, step: &Step) {
        if self.begins_broadcast(step.now) {
            step.cm.send_udp(&sealed(self.config.key.as_ref(), &self.news_of_itself()), None);
        }
    }

    /// Handles a datagram.
    pub fn handle_udp_message(&mut self, datagram: &Envelope, from: SocketAddr, step: &Step) {
        let opened = opened(self.config.key.as_ref(), datagram);
        match opened.as_ref().map(|(msg, is_proven)| (msg, &msg.content, *is_proven)) {
            // An announcement makes this server dial, so with a key it must be sealed.
            Some((_, content @ DiscoveryContent::Server { .. }, is_proven))
                if is_proven || self.config.key.is_none() =>
            {
                self.handle_server_discovery(content, None, step);
            }
            Some((msg, DiscoveryContent::Client { cluster, padding }, _)) => {
                self.handle_client_discovery(cluster, padding.len(), msg, from, step);
            }
            _ => log::debug!("ignoring a datagram from {from} on the discovery port"),
        }
    }

    /// Another server exists: the connected server `from` says so, or an unverified datagram.
    pub(crate) fn handle_server_discovery(
        &mut self,
        content: &DiscoveryContent,
        from: Option<&NodeId>,
        step: &Step,
    ) {
        let DiscoveryContent::Server { cluster, cluster_id, design, incarnation, address } =
            content
        else {
            return;
        };
        if *cluster != self.config.cluster
            || *design != self.config.design.name()
            || *incarnation == self.config.incarnation
        {
            return;
        }
        let id = incarnation.node_id();
        let Some(from) = from else { return self.meet(&id, address, *cluster_id, step) };
        self.hear_of_server(&id, address, step.now);
        if let Some(info) = self.servers.get_mut(&id).filter(|_| id == *from) {
            info.address.clone_from(address);
        }
    }

    /// Handles a client's search for servers. The answer may have at most `bytes_max`.
    pub(crate) fn handle_client_discovery(
        &mut self,
        cluster: &str,
        bytes_max: usize,
        msg: &Message<DiscoveryContent>,
        to: SocketAddr,
        step: &Step,
    ) {
        if *cluster == *self.config.cluster && self.is_ready() && self.may_answer_client(step.now) {
            self.send_rooms_to_client(msg, bytes_max, to, step);
        }
    }

    /// Answers a client over UDP with the servers that fit. The rooms follow over TCP.
    pub(crate) fn send_rooms_to_client(
        &self,
        msg: &Message<DiscoveryContent>,
        bytes_max: usize,
        to: SocketAddr,
        step: &Step,
    ) {
        let mut servers = self.live_addresses();
        servers.truncate(ANSWER_SERVERS_MAX);
        while !servers.is_empty() {
            let content = DiscoveryContent::Found {
                cluster: self.config.cluster.clone(),
                servers: servers.clone(),
                leader: None,
                rooms: Vec::new(),
            };
            let answer = Message::new(self.server_id.as_str(), content).with_id(&msg.message_id);
            let answer = sealed(self.config.key.as_ref(), &answer);
            if answer.to_frame().len() <= bytes_max {
                step.cm.send_udp(&answer, Some(to));
                return;
            }
            servers.pop();
        }
    }

    /// The left and right neighbours of `my_id` among the live servers. `None` if there is no other server.
    pub fn get_neighbors(&self, my_id: &NodeId) -> (Option<RingNeighbor>, Option<RingNeighbor>) {
        let ring = self.ring();
        let Some(at) = ring.iter().position(|id| id == my_id) else { return (None, None) };
        if ring.len() == 1 {
            return (None, None);
        }
        let left = &ring[(at + ring.len() - 1) % ring.len()];
        let right = &ring[(at + 1) % ring.len()];
        (Some(self.ring_neighbor(left)), Some(self.ring_neighbor(right)))
    }

    /// Updates what is known of a server from its HELLO.
    pub fn update_neighbour_id(&mut self, hello: &Hello) -> &mut ServerInfo {
        let info = self
            .servers
            .entry(hello.id.clone())
            .or_insert_with(|| ServerInfo::heard_of(&hello.address));
        info.address.clone_from(&hello.address);
        info.incarnation = Some(hello.incarnation.clone());
        info.disk_id = Some(hello.disk_id.clone());
        info.version.clone_from(&hello.version);
        info
    }
}
