//! The node's threads: how they start, and what each waits for.
//!
//! The `reader` and the `election` thread have files of their own, `reader_thread.rs` and
//! `election_thread.rs`.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::thread;
use std::time::Instant;

use crossbeam_channel::{Receiver, select_biased, tick};
use log::{debug, warn};

use super::{ServerNode, SharedNode};
use crate::domain::{Discovery, Message};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, TCPConnection};
use crate::server::election_thread::{self, ElectionEvent};
use crate::server::shutdown::BlocksIn;
use crate::server::{FailureDetector, reader_thread};
use crate::threads;

// How the threads start.
impl ServerNode {
    /// Starts the five threads that run as long as the node. Readers start with their connections.
    pub(super) fn start_all_threads(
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
    pub(in crate::server) fn start_thread(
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

// What the threads do.
impl ServerNode {
    /// The `tcp-accept` thread.
    ///
    /// * Waits for: a new TCP connection.
    /// * Locks: the node, to look for a stop and to start the connection's reader.
    /// * Ends: when a stop wakes it with a connection of its own.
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
    pub(super) fn start_reader(node: &SharedNode, conn: Arc<TCPConnection>) -> Result<()> {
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
}
