//! Which servers are there: how servers find each other, and the ring that they form.
//!
//! ```text
//!   n2 ── DISCOVERY (UDP) ──▶ everybody   twice a second
//!   n1 ── DISCOVERY (TCP) ──▶ n2          the lower id connects; n2 puts n1 into its ring
//!   n1 ◀─ DISCOVERY (TCP) ─── n2          n1 puts n2 into its ring
//! ```
//!
//! A server stays in the ring as long as its connection lasts. Each change starts an election.

use std::sync::Arc;

use log::{info, warn};

use super::{ServerNode, SharedNode};
use crate::domain::{Discovery, Message, MessageType, ServerInfo};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, Transport};
use crate::server::election_thread::ElectionEvent;
use crate::server::{ElectionModule, RingNeighbor, RingPosition, ServerState};

impl ServerNode {
    /// Takes a server's announcement, and connects to that server if it is new.
    pub(super) fn handle_server_discovery(node: &SharedNode, server: ServerInfo) -> Result<()> {
        // Decide under the lock.
        let mut locked = node.lock();
        locked.update_known_server(&server)?;
        if !locked.should_connect_to(&server.server_id) {
            return Ok(());
        }
        let hello = locked.construct_discovery();
        drop(locked);

        // Connect without the lock, because connecting and writing block.
        let conn = ConnectionManager::connect_to(&server.ip_address, server.port)?;
        conn.send(&hello)?;

        // The server enters the ring when the reader gets its answer. Until then, this entry keeps
        // its further announcements from opening more connections.
        node.lock().dialed.insert(server.server_id, Arc::downgrade(&conn));
        Self::start_reader(node, conn)
    }

    pub(super) fn info(&self) -> ServerInfo {
        ServerInfo {
            server_id: self.server_id.clone(),
            ip_address: self.ip_address.clone(),
            port: self.port,
            number_of_rooms: self.number_of_rooms,
        }
    }

    pub(super) fn construct_discovery(&self) -> Message {
        Message::with_body(MessageType::Discovery, &self.server_id, &Discovery::Server(self.info()))
    }

    /// If `server` is in the ring, notes how busy it is. Fails if another server has the same id.
    fn update_known_server(&mut self, server: &ServerInfo) -> Result<()> {
        let Some(known) = self.servers.get_mut(&server.server_id) else {
            return Ok(());
        };
        let known_addr = format!("{}:{}", known.ip_address, known.port);
        let addr = format!("{}:{}", server.ip_address, server.port);
        if known_addr != addr {
            let fault = format!("{known_addr} and {addr} both have this id");
            let remedy = "stop one, or if one is not yours, choose your own --discovery-port";
            return Err(Error::Invalid(format!("{fault}; {remedy}")));
        }
        known.number_of_rooms = server.number_of_rooms;
        Ok(())
    }

    /// Of two servers only the one with the lower id connects, so that they have one connection.
    pub(super) fn should_connect_to(&mut self, id: &str) -> bool {
        // Forget the connections that have ended: no thread owns those any more.
        self.dialed.retain(|_, conn| conn.strong_count() > 0);
        let has_connection = self.servers.contains_key(id) || self.dialed.contains_key(id);
        self.server_id.as_str() < id && !has_connection
    }

    pub(super) fn broadcast_server_discovery(&self) {
        let hello = self.construct_discovery();
        if let Err(error) = self.udp_handler.broadcast(&hello, self.discovery_port) {
            warn!("{error}");
        }
    }

    /// Puts the server that sent `hello` into the ring, which restarts the election.
    ///
    /// The name is the diagram's. The new server need not become a neighbour.
    pub fn update_neighbour_id(&mut self, hello: &Message) -> Result<()> {
        let Discovery::Server(server) = hello.body()? else {
            return Err(Error::Invalid("only a server may connect with DISCOVERY".into()));
        };
        // The server with the lower id has opened the connection and sent its DISCOVERY. It needs
        // ours in return, to put this server into its own ring.
        if hello.sender_id < self.server_id {
            self.connection_manager.send_to_node(&hello.sender_id, &self.construct_discovery());
        }
        self.servers.insert(hello.sender_id.clone(), server);
        self.recompute_ring();
        Ok(())
    }

    /// Takes a dead server out of the ring. The next leader will move its rooms.
    pub fn remove_server(&mut self, id: &str) {
        self.servers.remove(id);
        self.recompute_ring();
    }

    /// Closes the ring over the live servers. Every new ring elects its leader anew.
    fn recompute_ring(&mut self) {
        (self.left_neighbor, self.right_neighbor) = self.get_neighbors(&self.server_id);
        let members: Vec<String> = self.servers.keys().cloned().collect();
        info!("the ring is {}", members.join(" "));
        self.election_module = ElectionModule::new(RingPosition {
            server_id: self.server_id.clone(),
            left: self.left_neighbor.clone(),
            right: self.right_neighbor.clone(),
            members,
        });
        (self.state, self.leader_id) = (ServerState::Looking, None);
        self.election_queue.push(ElectionEvent::RingChanged);
    }

    /// The next lower and the next higher id. At either end, the ring wraps around.
    pub fn get_neighbors(&self, my_id: &str) -> (RingNeighbor, RingNeighbor) {
        let ids = || self.servers.keys().map(String::as_str);
        let left = ids().rfind(|id| *id < my_id).or(ids().next_back());
        let right = ids().find(|id| *id > my_id).or(ids().next());
        (RingNeighbor::new(left.unwrap_or(my_id)), RingNeighbor::new(right.unwrap_or(my_id)))
    }
}
