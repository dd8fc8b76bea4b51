//! Servers and clients find the cluster over UDP, without configuration.
//!
//! ```text
//!   n4, new ── "I exist" ──▶ all               n1 soon broadcasts the same, with the id of its cluster
//!   n4 ── dials ──▶ n1, HELLO, HELLO           only this makes n4 a member
//!   client ── "who is there?" ──▶ all          each server answers to the client's own port
//! ```
//!
//! A server broadcasts that it exists: often while it is alone or starting, rarely afterwards. Everything else uses
//! TCP.
//!
//! Datagrams are easy to forge, so one proves nothing and must cost little. It causes at most one dial, of which only a
//! few run at a time ([`Dials::meet`](crate::server::core::dials::Dials::meet)). An answer is no longer than the
//! question, and few are sent per second.
//!
//! If the cluster has a key, servers [seal](crate::domain::sealed) their datagrams and ignore those of servers that do
//! not.
//!
//! Two clusters may have the same name. So a server that belongs to a cluster ignores datagrams with another cluster
//! id. A server without a cluster joins the one that it finds, unless its own id is taken there: then it founds its
//! own. If it has `--peers`, it listens only to those, and is silent until it knows its cluster.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crate::domain::content::{DiscoveryContent, ServerAddress};
use crate::domain::sealed::{opened, sealed};
use crate::domain::{Address, ClusterId, Incarnation, Message, MessageType, NodeId};
use crate::network::ConnId;
use crate::server::ServerNode;
use crate::server::core::Core;
use crate::server::core::dials::Dials;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::status::ROOMS_TOLD;
use crate::server::engine::{CoreEvent, Reader};
use crate::server::server_node::split_address;
use crate::server::step::Step;

/// The interval between broadcasts while a server is starting or alone.
const EAGER: Duration = Duration::from_millis(250);
/// The interval once it is connected, for servers that start later behind a lossy network.
const CALM: Duration = Duration::from_secs(3);
/// The most clients that are answered over UDP each second: enough for a class that starts at once, too few for a
/// flood.
const ANSWERS_A_SECOND: u32 = 200;
/// The most servers named in an answer over UDP. The client learns the others from the first one.
const ANSWER_SERVERS_MAX: usize = 8;

/// The state of server discovery.
#[derive(Debug, Default)]
pub(crate) struct Discovery {
    /// When this server last broadcast that it exists.
    said_at: Option<Instant>,
    /// Whether a server without a cluster was heard. It is sent a broadcast soon.
    is_awaited: bool,
    /// Whether the cluster found here already has a server with this id.
    pub(crate) keeps_apart: bool,
    /// The start of the current second, and how many clients were answered in it.
    answered: Option<(Instant, u32)>,
}

impl Discovery {
    /// Whether one more client may be answered now.
    fn may_answer(&mut self, now: Instant) -> bool {
        let (since, count) = self
            .answered
            .filter(|(since, _)| now < *since + Duration::from_secs(1))
            .unwrap_or((now, 0));
        self.answered = Some((since, count.saturating_add(1)));
        count < ANSWERS_A_SECOND
    }
}

impl ServerNode {
    /// Other servers now reach this one at `address`. Announces the new address.
    pub fn moved(&mut self, address: &Address, step: &Step) {
        let core = &mut self.core;
        log::info!(
            "other servers now reach this one at {address}, no longer at {}",
            core.config.address
        );
        core.cluster.dials.moved(&core.config.address, address);
        core.config.address = address.clone();
        (core.ip_address, core.port) = split_address(address);
        core.election_module.moved(address);
        self.engine.on_event(core, CoreEvent::Moved(address.clone()), step);
        step.cm.broadcast_to_all(&self.core.news_of_itself());
        self.core.cluster.discovery.said_at = None;
    }

    /// Answers a client's DISCOVERY over TCP, with the rooms that the `reader` may know of.
    pub(in crate::server) fn answer_discovery(
        &mut self,
        conn: ConnId,
        msg: &Message,
        reader: Option<Reader>,
        step: &Step,
    ) {
        let content = DiscoveryContent::Found {
            cluster: self.core.config.cluster.clone(),
            servers: self.core.live_addresses(),
            leader: self.leader_id(),
            rooms: reader.map(|reader| self.room_names(reader, "").0).unwrap_or_default(),
        };
        let answer = self.core.discovery().with_id(&msg.message_id).with_content(&content);
        step.cm.send_to_conn(conn, &answer.to_frame());
        self.core.charge_told(conn, ROOMS_TOLD, step);
    }
}

impl Core {
    /// Broadcasts over UDP that this server exists, if it is time. The diagram's `_broadcast_server_discovery`.
    pub(crate) fn broadcast_server_discovery(&mut self, step: &Step) {
        let alone = self.servers.values().all(|info| info.conn.is_none());
        let is_eager = alone || !self.is_ready() || self.cluster.discovery.is_awaited;
        let pause = if is_eager { EAGER } else { CALM };
        let due = self.cluster.discovery.said_at.is_none_or(|at| step.now >= at + pause);
        if !self.config.discovery || !due || self.waits_for_peers() {
            return;
        }
        (self.cluster.discovery.said_at, self.cluster.discovery.is_awaited) =
            (Some(step.now), false);
        let news = sealed(self.config.key.as_ref(), self.news_of_itself());
        step.cm.send_udp(&news, None);
    }

    /// The announcement of this server.
    fn news_of_itself(&self) -> Message {
        self.announcement_of(&self.config.incarnation, &self.config.address)
    }

    /// The announcement of another server that is connected here.
    pub(crate) fn news_of(&self, info: &ServerInfo) -> Option<Message> {
        Some(self.announcement_of(info.incarnation.as_ref()?, &info.address))
    }

    fn announcement_of(&self, incarnation: &Incarnation, address: &Address) -> Message {
        self.discovery().with_content(&DiscoveryContent::Server {
            cluster: self.config.cluster.clone(),
            cluster_id: self.cluster_id(),
            design: self.config.design.to_string(),
            incarnation: incarnation.clone(),
            address: address.clone(),
        })
    }

    fn discovery(&self) -> Message {
        Message::new(MessageType::Discovery, self.server_id.as_str())
    }

    /// How many servers are expected to found the cluster.
    pub(crate) fn founders(&self) -> usize {
        self.config.bootstrap_expect.unwrap_or_else(|| self.cluster.dials.founders())
    }

    /// Handles a datagram. The diagram's `_handle_udp_message`.
    pub fn handle_udp_message(&mut self, msg: &Message, from: SocketAddr, step: &Step) {
        match opened(self.config.key.as_ref(), msg) {
            Some((_, content @ DiscoveryContent::Server { .. }, is_proven))
                if is_proven || self.config.key.is_none() =>
            {
                self.handle_server_discovery(&content, None, step);
            }
            Some((msg, DiscoveryContent::Client { cluster, padding }, _)) => {
                self.handle_client_discovery(&cluster, padding.len(), &msg, from, step);
            }
            _ => log::debug!("ignoring a datagram from {from} on the discovery port"),
        }
    }

    /// Another server exists: the connected server `from` says so, or an unverified datagram. The diagram's
    /// `_handle_server_discovery`.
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
        if let Some(from) = from {
            self.hear_of_server(&id, address, step.now);
            if let Some(info) = self.servers.get_mut(&id).filter(|_| id == *from) {
                info.address.clone_from(address);
            }
            return;
        }
        self.cluster.discovery.is_awaited |= cluster_id.is_none();
        let is_connected = self.servers.get(&id).is_some_and(|info| info.conn.is_some());
        if !is_connected && self.may_meet(*cluster_id) {
            self.cluster.dials.meet(address, Dials::stagger(&self.server_id, &id), step.now);
        }
    }

    /// Whether a server known only from a datagram may belong to the same cluster. `cluster_id` is the id that it sent.
    fn may_meet(&self, cluster_id: Option<ClusterId>) -> bool {
        if self.cluster_id().is_some() {
            // A server without a cluster decides itself which one it joins.
            cluster_id.is_some_and(|id| self.is_own_cluster(id))
        } else {
            !self.cluster.dials.has_peers() && !self.cluster.discovery.keeps_apart
        }
    }

    /// Handles a client's search for servers. The answer may have at most `bytes_max`. The diagram's
    /// `_handle_client_discovery`.
    pub(crate) fn handle_client_discovery(
        &mut self,
        cluster: &str,
        bytes_max: usize,
        msg: &Message,
        to: SocketAddr,
        step: &Step,
    ) {
        if *cluster == *self.config.cluster
            && self.is_ready()
            && self.cluster.discovery.may_answer(step.now)
        {
            self.send_rooms_to_client(msg, bytes_max, to, step);
        }
    }

    /// Answers a client over UDP with the servers that fit. The rooms follow over TCP. The diagram's
    /// `_send_rooms_to_client(addr)`.
    pub(crate) fn send_rooms_to_client(
        &self,
        msg: &Message,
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
            let answer = self.discovery().with_id(&msg.message_id).with_content(&content);
            let answer = sealed(self.config.key.as_ref(), answer);
            if answer.to_frame().len() <= bytes_max {
                step.cm.send_udp(&answer, Some(to));
                return;
            }
            servers.pop();
        }
    }

    /// The servers that accept clients, this one first.
    pub(crate) fn live_addresses(&self) -> Vec<ServerAddress> {
        let me = ServerAddress { id: self.server_id.clone(), address: self.config.address.clone() };
        let takes_clients = |(_, info): &(&NodeId, &ServerInfo)| info.is_live() && !info.is_removed;
        let others = self.servers.iter().filter(takes_clients);
        let others = others
            .map(|(id, info)| ServerAddress { id: id.clone(), address: info.address.clone() });
        std::iter::once(me).chain(others).collect()
    }
}
