//! The server: it owns all parts, and its threads take turns with it.
//!
//! ```text
//!   udp-listener       hears of servers and clients       ─┐
//!   tcp-accept         starts a reader for each connection ┤
//!   reader (many)      handles one connection's messages   ├──▶ Arc<Mutex<ServerNode>>
//!   election           handles what is queued for it       ┤              │
//!   heartbeat-monitor  sends heartbeats, updates the hosts ┤              ▼
//!   timeout-checker    gives up silent nodes              ─┘    queue ──▶ sender thread
//! ```
//!
//! Each thread waits without the lock, locks the node for one step, and waits again. The
//! first parameter of a function tells on which side of the lock it runs:
//!
//! * `node: &SharedNode`: called without the lock. It may block, and takes the lock for each step.
//! * `&self` or `&mut self`: under the lock. It never waits for another node: TCP messages are
//!   only queued. It does write the log, so a paused terminal pauses the whole node.
//!
//! This file has the node's fields and its start. A type may have several `impl` blocks, so the
//! other methods have files by their job:
//!
//! * `server_node/threads.rs`: what each thread waits for. `shutdown.rs` shows how the threads end.
//! * `server_node/ring.rs`: which servers are there.
//! * `server_node/messages.rs`: what a message from a server or a client does to the rooms.

mod messages;
mod ring;
mod threads;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Weak};

use log::info;
use parking_lot::Mutex;

use super::election_thread::ElectionQueue;
use super::shutdown::Shutdown;
use super::{CausalMulticastHandler, ElectionModule, FailureDetector, MetadataStore};
use super::{RingNeighbor, RingPosition, RunningNode, ServerConfig, ServerState, SlowLink};
use crate::domain::{Room, ServerInfo, names};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, TCPConnection, UDPHandler};

/// The node as its threads share it. `Arc` gives it several owners, and `Mutex` lets one at a time
/// in. The node is *inside* the mutex, so code that forgets to lock does not compile.
pub type SharedNode = Arc<Mutex<ServerNode>>;

/// One server. One lock covers all fields, so they always agree and there is no lock order.
pub struct ServerNode {
    /// This server's id.
    pub server_id: String,
    /// The address at which others reach it.
    pub ip_address: String,
    /// The TCP port at which others reach it.
    pub port: u16,
    /// The leader, or `None` until the election ends.
    pub leader_id: Option<String>,
    /// The server before this one in the ring.
    pub left_neighbor: RingNeighbor,
    /// The server after this one in the ring.
    pub right_neighbor: RingNeighbor,
    /// How many rooms this server hosts.
    pub number_of_rooms: usize,
    /// This server and those connected to it. A `BTreeMap` is sorted, so its keys are the ring.
    pub servers: BTreeMap<String, ServerInfo>,
    /// This server's replica of each room.
    pub managed_rooms: BTreeMap<String, Room>,

    /// Where it stands in the election.
    pub state: ServerState,
    /// Its connections to servers and clients.
    pub connection_manager: ConnectionManager,
    /// Its part in the election on the present ring.
    pub election_module: ElectionModule,
    /// Watches all that are connected.
    pub failure_detector: FailureDetector,
    /// The host of each room.
    pub metadata_store: MetadataStore,
    /// Delivers the messages of `managed_rooms`.
    pub causal_multicast_handler: CausalMulticastHandler,
    /// In an `Arc` of its own, because the UDP listener waits on it without the lock.
    pub udp_handler: Arc<UDPHandler>,

    discovery_port: u16,
    election_queue: ElectionQueue,
    /// The connections that this server has opened, whether or not the other server has answered.
    /// A `Weak` does not own its connection, but can tell whether the connection still exists.
    dialed: BTreeMap<String, Weak<TCPConnection>>,
    pub(super) slow_link: Option<SlowLink>,
    pub(super) shutdown: Shutdown,
}

impl ServerNode {
    /// Opens the sockets, builds the node, and starts its threads. It returns at once, and the node
    /// runs until the returned handle stops it.
    pub fn start(config: ServerConfig) -> Result<RunningNode> {
        let addr = SocketAddr::from((config.ip, config.port));
        let listener = TcpListener::bind(addr)
            .map_err(|error| io::Error::other(format!("cannot listen on {addr}: {error}")))?;
        let addr = listener.local_addr()?;

        // `new` opens the UDP socket, and its `ConnectionManager` starts the `sender` thread.
        let (election_queue, events) = ElectionQueue::new();
        let node = Self::new(&config, addr.port(), election_queue)?;
        let node = Arc::new(Mutex::new(node));
        info!("{} listens on {addr}", config.server_id);

        if let Err(error) = Self::start_all_threads(&node, listener, events) {
            RunningNode(node).stop()?; // Half a node must not stay behind.
            return Err(error);
        }
        Ok(RunningNode(node))
    }

    /// Builds the node. It has no lock yet, because no other thread knows it.
    fn new(config: &ServerConfig, port: u16, queue: ElectionQueue) -> Result<ServerNode> {
        let id = &config.server_id;
        names::check_name(id)?;
        if config.ip.is_unspecified() {
            return Err(Error::Invalid("others cannot connect to 0.0.0.0".into()));
        }
        let position = RingPosition::alone(id);
        let mut node = ServerNode {
            server_id: id.clone(),
            ip_address: config.ip.to_string(),
            port: config.public_port.unwrap_or(port),
            leader_id: None,
            left_neighbor: position.left.clone(),
            right_neighbor: position.right.clone(),
            number_of_rooms: 0,
            servers: BTreeMap::new(),
            managed_rooms: BTreeMap::new(),
            state: ServerState::Looking,
            connection_manager: ConnectionManager::new()?,
            election_module: ElectionModule::new(position),
            failure_detector: FailureDetector::new(id),
            metadata_store: MetadataStore::new(id),
            causal_multicast_handler: CausalMulticastHandler::new(id),
            udp_handler: Arc::new(UDPHandler::bind(config.ip, config.discovery_port)?),
            discovery_port: config.discovery_port,
            election_queue: queue,
            dialed: BTreeMap::new(),
            slow_link: config.slow_link.clone(),
            shutdown: Shutdown::new(),
        };
        node.servers.insert(id.clone(), node.info());
        Ok(node)
    }
}

#[cfg(test)]
pub(super) mod tests;
