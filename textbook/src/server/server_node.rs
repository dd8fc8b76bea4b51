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
//! `shutdown.rs` shows how the threads end.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::ops::ControlFlow;
use std::sync::{Arc, Weak};
use std::time::Instant;
use std::{io, mem, thread};

use crossbeam_channel::{Receiver, select_biased, tick};
use log::{debug, info, trace, warn};
use parking_lot::Mutex;

use super::election_thread::{self, ElectionEvent, ElectionQueue};
use super::shutdown::{BlocksIn, Shutdown};
use super::{CausalMulticastHandler, ElectionModule, FailureDetector, MetadataStore};
use super::{RingNeighbor, RingPosition, RunningNode, ServerConfig, ServerState, reader_thread};
use crate::domain::{Directory, Discovery, Heartbeat, Message, MessageType};
use crate::domain::{NodeType, Room, ServerInfo, names};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, TCPConnection, Transport, UDPHandler};
use crate::threads;

/// The most rooms. Their list must fit one datagram.
const ROOMS_MAX: usize = 32;

/// The diagram's `start` returns no handle. So it leaves the handle here, for `stop_all`.
static RUNNING_NODES: Mutex<Vec<RunningNode>> = Mutex::new(Vec::new());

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
    pub(super) shutdown: Shutdown,
}

// How a node starts, on the thread that calls `start`. These functions are called without the lock,
// and take it themselves where they need it.
impl ServerNode {
    /// Starts a node, and returns at once. The node then runs on its own threads.
    pub fn start(config: ServerConfig) -> Result<()> {
        let running_node = Self::start_with_handle(config)?;
        RUNNING_NODES.lock().push(running_node);
        Ok(())
    }

    /// Stops each node that `start` has started. The program has one, and calls this at `quit`.
    pub(crate) fn stop_all() -> Result<()> {
        let running_nodes = mem::take(&mut *RUNNING_NODES.lock());
        for running_node in running_nodes {
            running_node.stop()?;
        }
        Ok(())
    }

    /// The steps of `start`: opens the sockets, builds the node, and starts its threads.
    ///
    /// A test that runs several nodes calls this itself, and stops each with its handle.
    pub fn start_with_handle(config: ServerConfig) -> Result<RunningNode> {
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

    /// Starts the five threads that run as long as the node. Readers start with their connections.
    fn start_all_threads(
        node: &SharedNode,
        listener: TcpListener,
        events: Receiver<ElectionEvent>,
    ) -> Result<()> {
        let recv_from = BlocksIn::RecvFrom(Arc::clone(&node.lock().udp_handler));
        Self::start_thread(node, "udp-listener", recv_from, Self::listen_for_discovery)?;

        let accept = BlocksIn::Accept(listener.try_clone()?);
        Self::start_thread(node, "tcp-accept", accept, move |node| Self::run(node, listener))?;

        let elect = move |node: &SharedNode| election_thread::run(node, events);
        Self::start_thread(node, "election", BlocksIn::Select, elect)?;

        Self::start_failure_detection(node)
    }

    /// Starts the two halves of failure detection: one thread shows that this server is alive, and
    /// the other checks that the other nodes are.
    pub fn start_failure_detection(node: &SharedNode) -> Result<()> {
        Self::start_thread(node, "heartbeat-monitor", BlocksIn::Select, Self::send_heartbeats)?;
        Self::start_thread(node, "timeout-checker", BlocksIn::Select, Self::watch_timeouts)
    }

    /// Runs `work` on a new thread. `blocks_in` tells a later stop how to wake that thread.
    pub(super) fn start_thread(
        node: &SharedNode,
        name: &str,
        blocks_in: BlocksIn,
        work: impl FnOnce(&SharedNode) + Send + 'static,
    ) -> Result<()> {
        // A stop takes the same lock. So a thread either is registered in time, or never starts.
        let mut locked = node.lock();
        if locked.shutdown.is_stopping() {
            return Ok(());
        }
        // The thread becomes one more owner of the node: `Arc::clone` copies only the pointer.
        let shared = Arc::clone(node);
        let handle = threads::spawn(name, move || work(&shared))?;
        locked.shutdown.register(handle, blocks_in);
        Ok(())
    }
}

// What the threads do. These functions are called without the lock, and take it for single steps.
// The `reader` and the `election` thread have files of their own.
impl ServerNode {
    /// The `tcp-accept` thread.
    ///
    /// * Waits for: a new TCP connection.
    /// * Locks: the node, to look for a stop and to start the connection's reader.
    /// * Ends: when a stop wakes it with a connection of its own.
    #[expect(clippy::disallowed_methods, reason = "a thread may sleep, an algorithm may not")]
    pub fn run(node: &SharedNode, listener: TcpListener) {
        loop {
            let accepted = listener.accept();
            // `lock` returns a guard, which unlocks when it is dropped: here, after the condition.
            if node.lock().shutdown.is_stopping() {
                return;
            }
            let result = match accepted {
                Ok((sock, addr)) => Self::handle_join(node, sock, addr),
                Err(error) => Err(Error::Io(error)),
            };
            if let Err(error) = result {
                warn!("cannot accept a connection: {error}");
                // The usual cause is too many open connections, so trying again at once would spin.
                thread::sleep(FailureDetector::HEARTBEAT_INTERVAL);
            }
        }
    }

    /// Takes a connection that another server or a client has opened.
    pub fn handle_join(node: &SharedNode, sock: TcpStream, addr: SocketAddr) -> Result<()> {
        debug!("connection from {addr}");
        let accepted = ConnectionManager::wrap_socket(sock)?;
        Self::start_reader(node, accepted)
    }

    /// Gives a connection its `reader` thread, whichever side has opened the connection.
    fn start_reader(node: &SharedNode, conn: Arc<TCPConnection>) -> Result<()> {
        let read = BlocksIn::Read(Arc::downgrade(&conn));
        Self::start_thread(node, "reader", read, move |node| reader_thread::run(node, &conn))
    }

    /// The `udp-listener` thread.
    ///
    /// * Waits for: a datagram. If that announces a new server, also for the connection to it.
    /// * Locks: the node, to look for a stop, to note a server, or to tell a client the rooms.
    /// * Ends: when a stop wakes it with a datagram of its own.
    fn listen_for_discovery(node: &SharedNode) {
        let udp_handler = Arc::clone(&node.lock().udp_handler);
        let listening = udp_handler.listen(|msg, addr| {
            if node.lock().shutdown.is_stopping() {
                return ControlFlow::Break(());
            }
            if let Err(error) = Self::handle_udp_message(node, &msg, addr) {
                warn!("discovery by {}: {error}", msg.sender_id);
            }
            ControlFlow::Continue(())
        });
        listening.expect("a server cannot work without its UDP socket");
    }

    fn handle_udp_message(node: &SharedNode, msg: &Message, addr: SocketAddr) -> Result<()> {
        match msg.body()? {
            Discovery::Server(server) => Self::handle_server_discovery(node, server),
            Discovery::Client => node.lock().handle_client_discovery(msg, addr),
            Discovery::Rooms(_) => Ok(()),
        }
    }

    /// Takes a server's announcement, and connects to that server if it is new.
    fn handle_server_discovery(node: &SharedNode, server: ServerInfo) -> Result<()> {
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

    /// The `heartbeat-monitor` thread. It only sends: the readers receive the heartbeats of other
    /// nodes, and the `timeout-checker` notices when those stop.
    ///
    /// * Waits for: the next [`FailureDetector::HEARTBEAT_INTERVAL`].
    /// * Locks: the node, for [`Self::do_periodic_tasks`].
    /// * Ends: when a stop closes the stop channel.
    fn send_heartbeats(node: &SharedNode) {
        let stop = node.lock().shutdown.stop_channel();
        let ticker = tick(FailureDetector::HEARTBEAT_INTERVAL);
        loop {
            // This waits until one of the channels is ready, and prefers the first.
            select_biased! {
                recv(stop) -> _ => return,
                recv(ticker) -> _ => node.lock().do_periodic_tasks(),
            }
        }
    }

    /// The `timeout-checker` thread.
    ///
    /// * Waits for: the next [`FailureDetector::HEARTBEAT_INTERVAL`].
    /// * Locks: the node, to close the connections that have been silent for too long.
    /// * Ends: when a stop closes the stop channel.
    fn watch_timeouts(node: &SharedNode) {
        let stop = node.lock().shutdown.stop_channel();
        let ticker = tick(FailureDetector::HEARTBEAT_INTERVAL);
        loop {
            select_biased! {
                recv(stop) -> _ => return,
                recv(ticker) -> now => {
                    let now = now.expect("a ticker never closes");
                    node.lock().close_silent_connections(now);
                }
            }
        }
    }
}

// Who is there: discovery and the ring. `new` builds the node before it has a lock. Every other
// function from here to the end of the file is called with the lock held.
impl ServerNode {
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
            shutdown: Shutdown::new(),
        };
        node.servers.insert(id.clone(), node.info());
        Ok(node)
    }

    fn info(&self) -> ServerInfo {
        ServerInfo {
            server_id: self.server_id.clone(),
            ip_address: self.ip_address.clone(),
            port: self.port,
            number_of_rooms: self.number_of_rooms,
        }
    }

    fn construct_discovery(&self) -> Message {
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
    fn should_connect_to(&mut self, id: &str) -> bool {
        // Forget the connections that have ended: no thread owns those any more.
        self.dialed.retain(|_, conn| conn.strong_count() > 0);
        let has_connection = self.servers.contains_key(id) || self.dialed.contains_key(id);
        self.server_id.as_str() < id && !has_connection
    }

    /// All that a server does at regular intervals. Repeating is the simplest cure for loss.
    fn do_periodic_tasks(&mut self) {
        // The leader gives each room without a live host a new one. Its heartbeat carries the hosts.
        self.update_hosts();
        // DISCOVERY: "I am here."
        self.broadcast_server_discovery();
        // HEARTBEAT: "I am alive."
        self.failure_detector.send_heartbeat(&self.connection_manager, &self.metadata_store);
        // SYNC: "Send me the messages that I lack."
        for room in self.managed_rooms.values() {
            self.causal_multicast_handler.send_sync(room, &self.connection_manager);
        }
    }

    /// Closing a connection wakes its reader, which then removes the server or the client.
    fn close_silent_connections(&mut self, now: Instant) {
        self.failure_detector.check_timeouts(&self.connection_manager, now);
    }

    fn broadcast_server_discovery(&self) {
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

// Rooms and their messages.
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
            (Server, MessageType::MetadataUpdate) => {
                self.create_room(&msg.room_id)?;
                self.metadata_store.handle_message(msg, self.is_leader(from));
            }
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

    /// This server's replica of the room. It is created if it does not exist.
    pub fn create_room(&mut self, room_id: &str) -> Result<&mut Room> {
        names::check_name(room_id)?;
        if self.managed_rooms.len() >= ROOMS_MAX && !self.managed_rooms.contains_key(room_id) {
            return Err(Error::Invalid(format!("there are {ROOMS_MAX} rooms; join one of them")));
        }
        Ok(self.managed_rooms.entry(room_id.to_string()).or_insert_with(|| Room::new(room_id)))
    }

    /// Brings `Room::host` and `number_of_rooms` up to date. The leader first fills the vacancies.
    fn update_hosts(&mut self) {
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
    fn handle_client_discovery(&mut self, msg: &Message, addr: SocketAddr) -> Result<()> {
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

#[cfg(test)]
pub(super) mod tests;
