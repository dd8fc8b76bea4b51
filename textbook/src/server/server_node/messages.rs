//! What the messages of clients and of other servers do to the rooms. Begin at `process_message`.
//!
//! Every function here is called with the lock held.

use std::net::SocketAddr;
use std::time::Instant;

use log::trace;

use super::ServerNode;
use crate::domain::{Directory, Discovery, Heartbeat, Message, MessageType, NodeType, Room, names};
use crate::error::{Error, Result};
use crate::network::Transport;
use crate::server::election_thread::ElectionEvent;
use crate::server::{CausalMulticastHandler, ServerState};

/// The most rooms. Their list must fit one datagram.
pub(super) const ROOMS_MAX: usize = 32;

impl ServerNode {
    /// Handles one message from the connection of `from`. This `match` is the whole protocol.
    pub fn process_message(
        &mut self,
        msg: Message,
        from: &str,
        node_type: NodeType,
        now: Instant,
    ) -> Result<()> {
        use NodeType::{Client, Server};
        trace!("handles {:?} of {from}", msg.message_type);
        match (node_type, msg.message_type) {
            (Server, MessageType::Chat) => self.handle_chat(msg)?,
            // The CHAT above may be forwarded. All messages below must come from their author.
            _ if msg.sender_id != from => return Err(Error::Invalid(format!("you are {from}"))),
            (Client, MessageType::Chat) => self.handle_new_chat(msg)?,
            (Client, MessageType::Sync) => self.handle_resent_chat(&msg)?,
            (Client, MessageType::JoinRoom) => self.handle_join_room(&msg)?,
            (Client, MessageType::LeaveRoom) => self.handle_leave_room(&msg),
            (_, MessageType::Heartbeat) => self.handle_heartbeat(from, msg.body()?, now),
            (Server, MessageType::Election) => {
                self.election_queue.push(ElectionEvent::Received(msg));
            }
            (Server, MessageType::Sync) => self.handle_sync(&msg)?,
            (Server, MessageType::MetadataUpdate) => self.handle_metadata_update(msg)?,
            (_, other) => return Err(Error::Invalid(format!("{other:?} is not expected here"))),
        }
        Ok(())
    }

    /// Whether this server knows `id` as the leader.
    pub fn is_leader(&self, id: &str) -> bool {
        self.leader_id.as_deref() == Some(id)
    }

    fn handle_heartbeat(&mut self, from: &str, heartbeat: Heartbeat, now: Instant) {
        self.failure_detector.reset_timer(from, heartbeat.node_type, now);
        if self.is_leader(from) {
            self.metadata_store.room_locations.extend(heartbeat.room_locations);
        }
    }

    fn handle_metadata_update(&mut self, msg: Message) -> Result<()> {
        self.create_room(&msg.room_id)?;
        let is_from_leader = self.is_leader(&msg.sender_id);
        // A follower's table names a dead host until the leader's new choice arrives there.
        if is_from_leader || self.servers.contains_key(&msg.content) {
            self.metadata_store.handle_message(msg, is_from_leader);
        }
        Ok(())
    }

    /// This server's replica of the room. It is created if it does not exist.
    pub fn create_room(&mut self, room_id: &str) -> Result<&mut Room> {
        names::check_name(room_id)?;
        if self.managed_rooms.len() >= ROOMS_MAX && !self.managed_rooms.contains_key(room_id) {
            return Err(Error::Invalid(format!("there are {ROOMS_MAX} rooms; join one of them")));
        }
        Ok(self.managed_rooms.entry(room_id.to_string()).or_insert_with(|| Room::new(room_id)))
    }

    /// Brings `Room::host` and `number_of_rooms` up to date. The leader first fills the vacancies.
    pub(super) fn update_hosts(&mut self) {
        let store = &mut self.metadata_store;
        for (room_id, room) in &mut self.managed_rooms {
            if self.state == ServerState::Leader {
                store.ensure_host(room_id, &mut self.servers, &self.connection_manager);
            }
            room.host = store.room_locations.get(room_id).cloned();
        }
        let hosts = store.room_locations.values();
        self.number_of_rooms = hosts.filter(|host| **host == self.server_id).count();
    }

    /// Only the leader answers a client, because only it can give a new room a host.
    pub(super) fn handle_client_discovery(
        &mut self,
        msg: &Message,
        addr: SocketAddr,
    ) -> Result<()> {
        if self.state != ServerState::Leader {
            return Ok(());
        }
        // A client whose room is refused gets the list all the same, and the reason when it joins.
        let created = self.create_room(&msg.room_id).map(|_| ());
        self.update_hosts();
        self.send_rooms_to_client(addr)?;
        created
    }

    fn send_rooms_to_client(&self, addr: SocketAddr) -> Result<()> {
        let rooms = self.managed_rooms.values().map(Room::copy).collect();
        let body = Discovery::Rooms(Directory { rooms, servers: self.servers.clone() });
        let answer = Message::with_body(MessageType::Discovery, &self.server_id, &body);
        self.udp_handler.send_to(&answer, addr)
    }

    /// Queues the confirmation, and then the room's history. The lock is held throughout, so the
    /// client gets any new message of the room only after the whole history.
    fn handle_join_room(&mut self, msg: &Message) -> Result<()> {
        self.create_room(&msg.room_id)?.add_client(&msg.sender_id);
        let room = &self.managed_rooms[&msg.room_id];
        // A client with a clock resumes. It may have messages that died with its previous server.
        if !msg.vector_clock.timestamps.is_empty() {
            let sync = self.causal_multicast_handler.construct_sync(room);
            self.connection_manager.send_to_node(&msg.sender_id, &sync);
        }
        self.confirm(msg);
        for chat in &room.message_history {
            self.connection_manager.send_to_node(&msg.sender_id, chat);
        }
        Ok(())
    }

    fn handle_leave_room(&mut self, msg: &Message) {
        if let Some(room) = self.managed_rooms.get_mut(&msg.room_id) {
            room.remove_client(&msg.sender_id);
        }
        self.confirm(msg);
    }

    fn confirm(&self, request: &Message) {
        let answer = Message::in_room(request.message_type, &self.server_id, &request.room_id);
        self.connection_manager.send_to_node(&request.sender_id, &answer);
    }

    fn handle_new_chat(&mut self, msg: Message) -> Result<()> {
        let Some(room) = self.managed_rooms.get(&msg.room_id) else {
            return Err(Error::Invalid("there is no such room".into()));
        };
        room.check_new_message(&msg)?;
        self.handle_chat(msg)
    }

    /// Takes a CHAT of any author from a client that resumes. Another server may have been quicker,
    /// so a duplicate is no error here.
    fn handle_resent_chat(&mut self, sync: &Message) -> Result<()> {
        let chat = Message::deserialize(&sync.content)?;
        let room = self.managed_rooms.get(&chat.room_id);
        let is_member = room.is_some_and(|room| room.has_client(&sync.sender_id));
        if chat.message_type != MessageType::Chat || !is_member {
            return Err(Error::Invalid("a SYNC must hold a CHAT of your room".into()));
        }
        names::check_text(&chat.content)?;
        self.handle_chat(chat)
    }

    fn handle_chat(&mut self, msg: Message) -> Result<()> {
        // The room that `create_room` returns borrows all of `self`. One from the map borrows only
        // that field, and leaves `causal_multicast_handler` and `connection_manager` free.
        self.create_room(&msg.room_id)?;
        let room = self.managed_rooms.get_mut(&msg.room_id).expect("it was just created");
        self.causal_multicast_handler.handle_chat_message(msg, room, &self.connection_manager);
        Ok(())
    }

    /// A server that has just started learns of the rooms in this way.
    fn handle_sync(&mut self, msg: &Message) -> Result<()> {
        self.create_room(&msg.room_id)?;
        let room = &self.managed_rooms[&msg.room_id];
        CausalMulticastHandler::handle_sync(msg, room, &self.connection_manager);
        Ok(())
    }
}
