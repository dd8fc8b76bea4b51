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
//! If the cluster has a key, servers [seal](crate::protocol::sealed) their datagrams and ignore those of servers that do
//! not.
//!
//! Two clusters may have the same name. So a server that belongs to a cluster ignores datagrams with another cluster
//! id. A server without a cluster joins the one that it finds, unless its own id is taken there: then it founds its
//! own. If it has `--peers`, it listens only to those, and is silent until it knows its cluster.

use std::time::{Duration, Instant};

use crate::domain::{Address, ClusterId, Incarnation, NodeId};
use crate::protocol::content::{DiscoveryContent, ServerAddress};
use crate::protocol::{Message, PeerMessage};
use crate::server::core::dials::Dials;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::{Core, split_address};
use crate::server::step::Step;

/// The interval between broadcasts while a server is starting or alone.
const EAGER: Duration = Duration::from_millis(250);
/// The interval once it is connected, for servers that start later behind a lossy network.
const CALM: Duration = Duration::from_secs(3);
/// The most clients that are answered over UDP each second: enough for a class that starts at once, too few for a
/// flood.
const ANSWERS_A_SECOND: u32 = 200;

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

impl Core {
    /// Whether it is time to broadcast that this server exists. If so, the next pause begins.
    pub(crate) fn begins_broadcast(&mut self, now: Instant) -> bool {
        let alone = self.servers.values().all(|info| info.conn.is_none());
        let is_eager = alone || !self.is_ready() || self.cluster.discovery.is_awaited;
        let pause = if is_eager { EAGER } else { CALM };
        let due = self.cluster.discovery.said_at.is_none_or(|at| now >= at + pause);
        if !self.config.discovery || !due || self.waits_for_peers() {
            return false;
        }
        (self.cluster.discovery.said_at, self.cluster.discovery.is_awaited) = (Some(now), false);
        true
    }

    /// Other servers now reach this one at `address`. The next broadcast is due at once.
    pub(crate) fn change_address(&mut self, address: &Address) {
        let old = std::mem::replace(&mut self.config.address, address.clone());
        log::info!("other servers now reach this one at {address}, no longer at {old}");
        self.cluster.dials.moved(&old, address);
        (self.ip_address, self.port) = split_address(address);
        self.election_module.moved(address);
        self.cluster.discovery.said_at = None;
    }

    /// The announcement of this server.
    pub(crate) fn news_of_itself(&self) -> Message<DiscoveryContent> {
        self.announcement_of(&self.config.incarnation, &self.config.address)
    }

    /// The announcement of another server that is connected here.
    pub(crate) fn news_of(&self, info: &ServerInfo) -> Option<Message<PeerMessage>> {
        Some(
            self.announcement_of(info.incarnation.as_ref()?, &info.address)
                .map(PeerMessage::Discovery),
        )
    }

    fn announcement_of(
        &self,
        incarnation: &Incarnation,
        address: &Address,
    ) -> Message<DiscoveryContent> {
        Message::new(
            self.server_id.as_str(),
            DiscoveryContent::Server {
                cluster: self.config.cluster.clone(),
                cluster_id: self.cluster_id(),
                design: self.config.design.to_string(),
                incarnation: incarnation.clone(),
                address: address.clone(),
            },
        )
    }

    /// How many servers are expected to found the cluster.
    pub(crate) fn founders(&self) -> usize {
        self.config.bootstrap_expect.unwrap_or_else(|| self.cluster.dials.founders())
    }

    /// Dials the server `id` that a datagram named, if it may belong to the same cluster. It sent `cluster_id`.
    pub(crate) fn meet(
        &mut self,
        id: &NodeId,
        address: &Address,
        cluster_id: Option<ClusterId>,
        step: &Step,
    ) {
        self.cluster.discovery.is_awaited |= cluster_id.is_none();
        let may_meet = if self.cluster_id().is_some() {
            // A server without a cluster decides itself which one it joins.
            cluster_id.is_some_and(|id| self.cluster.ids().contains(&id))
        } else {
            !self.cluster.dials.has_peers() && !self.cluster.discovery.keeps_apart
        };
        if may_meet && self.servers.get(id).is_none_or(|info| info.conn.is_none()) {
            self.cluster.dials.meet(address, Dials::stagger(&self.server_id, id), step.now);
        }
    }

    /// Whether one more client may be answered over UDP at `now`.
    pub(crate) fn may_answer_client(&mut self, now: Instant) -> bool {
        let answered = &mut self.cluster.discovery.answered;
        let (since, count) =
            answered.filter(|(since, _)| now < *since + Duration::from_secs(1)).unwrap_or((now, 0));
        *answered = Some((since, count.saturating_add(1)));
        count < ANSWERS_A_SECOND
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
