//! The ring: the live servers in order, and the neighbours of each.
//!
//! ```text
//!      n1 ── n2 ── n3 ── n5        ids in natural order; n4 is dead, so n3 and n5 are neighbours
//!      └──────────────────┘        the highest id's right neighbour is the lowest
//! ```
//!
//! Every server computes the ring from the servers that it considers live. These views may differ for a moment.
//! Elections carry terms and time out, so they complete once the views agree. While a link is cut they never agree, so
//! the design `ring` leaves the ends of that link out of its elections.

use std::time::Instant;

use crate::domain::{Address, Incarnation, NodeId};
use crate::network::ConnId;
use crate::protocol::content::Liveness;
use crate::server::core::Core;
use crate::server::core::dials::Dials;
use crate::server::step::Step;

/// The most servers that are remembered. Clusters are far smaller, since all servers connect to each other.
pub(crate) const SERVERS_MAX: usize = 256;

/// A neighbour of this server on the ring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingNeighbor {
    /// Its id.
    pub server_id: NodeId,
    /// Where it can be dialled, `host:port`.
    pub address: Address,
}

/// What this server knows of another one: an entry of the class diagram's `servers`.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each may hold with each other one")]
pub struct ServerInfo {
    /// Where it can be dialled, `host:port`.
    pub address: Address,
    /// The incarnation that was last connected.
    pub incarnation: Option<Incarnation>,
    /// The random name of its data folder.
    pub disk_id: Option<String>,
    /// The failure detector's verdict. A server that never connected counts as dead.
    pub liveness: Liveness,
    /// The current connection to it.
    pub conn: Option<ConnId>,
    /// Whether that connection was dialled by an address that its server does not advertise.
    pub(crate) is_by_alias: bool,
    /// How many bytes of an unfinished frame had arrived from it at the last check.
    pub(crate) unfinished_bytes: usize,
    /// Whether more of that frame had arrived than at the check before.
    pub(crate) is_receiving: bool,
    /// Whether it was removed from the cluster. Clients are not sent there.
    pub(crate) is_removed: bool,
    /// The version of its program when it last connected.
    pub(crate) version: String,
    /// Whether its last heartbeat reported a full disk. In the design `ring` it then drops new messages.
    pub disk_full: bool,
}

impl ServerInfo {
    /// The lowest version among this program and the live ones of `others`.
    pub(crate) fn oldest_version<'a>(others: impl Iterator<Item = &'a Self>) -> &'a str {
        let numbers = |version: &&str| -> Vec<u32> {
            version.split('.').map_while(|number| number.parse().ok()).collect()
        };
        let versions = others.filter(|info| info.is_live()).map(|info| info.version.as_str());
        versions.fold(env!("CARGO_PKG_VERSION"), |oldest, version| {
            std::cmp::min_by_key(oldest, version, numbers)
        })
    }

    /// A server whose address is known, but that never connected.
    pub(crate) fn heard_of(address: &Address) -> Self {
        Self {
            address: address.clone(),
            incarnation: None,
            disk_id: None,
            liveness: Liveness::Dead,
            conn: None,
            is_by_alias: false,
            unfinished_bytes: 0,
            is_receiving: false,
            is_removed: false,
            version: String::new(),
            disk_full: false,
        }
    }

    /// Whether it counts as live: alive or suspect.
    pub fn is_live(&self) -> bool {
        self.liveness != Liveness::Dead
    }
}

impl Core {
    /// The ids of the live servers in the order of the ring, this one included.
    pub fn ring(&self) -> Vec<NodeId> {
        self.live().into_iter().collect()
    }

    /// The number of live servers, this one included.
    pub fn live_servers(&self) -> usize {
        1 + self.servers.values().filter(|info| info.is_live()).count()
    }

    /// The server `server_id` as a neighbour.
    pub(crate) fn ring_neighbor(&self, server_id: &NodeId) -> RingNeighbor {
        let address =
            self.servers.get(server_id).map_or(&self.config.address, |info| &info.address);
        RingNeighbor { server_id: server_id.clone(), address: address.clone() }
    }

    /// The live servers that replicate the rooms of `host`: the host, then the servers to its right until two of them
    /// have free disk space. With healthy disks these are the host and its right neighbour.
    pub(crate) fn keepers_of(&self, host: &NodeId) -> Vec<NodeId> {
        let ring = self.ring();
        let Some(at) = ring.iter().position(|id| id == host) else { return Vec::new() };
        let mut healthy = 0;
        let is_needed = |id: &&NodeId| {
            let is_needed = healthy < 2;
            healthy += usize::from(!self.has_full_disk(id));
            is_needed
        };
        ring.iter().cycle().skip(at).take(ring.len()).take_while(is_needed).cloned().collect()
    }

    fn has_full_disk(&self, node_id: &NodeId) -> bool {
        match self.servers.get(node_id) {
            Some(info) => info.disk_full,
            None => self.failure_detector.own_status.is_full,
        }
    }

    /// Counts any received byte as a sign of life. On a slow link a large frame can take longer than the server
    /// timeout, and it delays the heartbeats behind it.
    pub(crate) fn hear_unfinished_frames(&mut self, step: &Step) {
        for (node_id, info) in &mut self.servers {
            let Some(conn) = info.conn else { continue };
            let bytes = step.cm.unfinished_bytes(conn);
            let is_receiving = bytes > 0 && bytes != info.unfinished_bytes;
            (info.unfinished_bytes, info.is_receiving) = (bytes, is_receiving);
            if is_receiving && self.failure_detector.heard_server(node_id, step.now).is_some() {
                info.liveness = Liveness::Alive;
            }
        }
    }

    pub(crate) fn set_liveness(&mut self, node_id: &NodeId, liveness: Liveness) {
        if let Some(info) = self.servers.get_mut(node_id)
            && info.liveness != liveness
            && info.is_live()
        {
            info.liveness = liveness;
            log::debug!("{node_id} is {liveness:?}");
        }
    }

    /// Dials all known servers that are not connected.
    pub(crate) fn dial_servers(&mut self, step: &Step) {
        let connected = |info: &ServerInfo| info.conn.is_some();
        let missing: Vec<Address> = self
            .servers
            .values()
            .filter(|info| !connected(info))
            .map(|info| info.address.clone())
            .collect();
        for address in &missing {
            self.cluster.dials.want(address, step.now);
        }
        let connected_ids: Vec<&NodeId> =
            self.servers.iter().filter(|(_, info)| connected(info)).map(|(id, _)| id).collect();
        if self.cluster_id().is_some() {
            let advertised = self.servers.values().filter(|info| connected(info));
            let advertised = advertised.map(|info| &*info.address).chain([&*self.config.address]);
            self.cluster.dials.doubt(&missing, advertised, &connected_ids, step.now);
        }
        for address in self.cluster.dials.due(step.now, &connected_ids) {
            step.cm.dial(&address);
        }
    }

    /// Whether one more server can be remembered. A full list drops a dead server, preferably one that never connected,
    /// because strangers can invent many.
    pub(crate) fn has_room_for_server(&mut self) -> bool {
        if self.servers.len() < SERVERS_MAX {
            return true;
        }
        self.quotas.servers_refused += 1;
        let away = self.servers.iter().filter(|(_, info)| !info.is_live() && info.conn.is_none());
        let least = away.min_by_key(|(_, info)| info.incarnation.is_some());
        let Some((id, info)) = least else { return false };
        let (id, address) = (id.clone(), info.address.clone());
        self.servers.remove(&id);
        self.cluster.dials.forget(&address);
        true
    }

    /// Remembers a server that another one named, and dials it. True if it is new.
    pub(crate) fn hear_of_server(&mut self, id: &NodeId, address: &Address, now: Instant) -> bool {
        if *id == self.server_id {
            return false;
        }
        let new = !self.servers.contains_key(id);
        if new && !self.has_room_for_server() {
            return false;
        }
        let info = self.servers.entry(id.clone()).or_insert_with(|| ServerInfo::heard_of(address));
        if info.conn.is_none() {
            // The server may have returned at another address.
            info.address = address.clone();
            self.cluster.dials.want_after(address, Dials::stagger(&self.server_id, id), now);
        }
        new
    }
}
