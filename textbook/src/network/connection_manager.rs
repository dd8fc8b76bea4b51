//! The connections of one process, found by the id of the node at their other end.
//!
//! ```text
//!   any thread ── send_to_node ──▶ queue ──▶ sender thread ── TCPConnection::send ──▶ socket
//!   callback ◀── listen_to_connection ◀───── reader thread ◀─ TCPConnection::receive ── socket
//! ```
//!
//! A write blocks while the recipient does not read. A server sends while it holds its lock, so a
//! blocked write there would stop all its threads. So it only queues, and one more thread writes.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, TcpStream};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender};
use log::{debug, trace};

use super::{TCPConnection, Transport};
use crate::domain::{Message, NodeType};
use crate::error::{Error, Result};
use crate::threads;

/// How long a machine may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// A message in the queue, and where it goes.
type Outgoing = (Arc<TCPConnection>, Message);

/// The connections.
///
/// Each has several owners: a map here, its reader thread, and its messages in the queue. `Arc`
/// counts the owners, and drops the connection with the last one. It is the diagram's hollow
/// diamond.
#[derive(Debug)]
pub struct ConnectionManager {
    /// The connections to other servers.
    pub active_connections_peer_to_peer: BTreeMap<String, Arc<TCPConnection>>,
    /// The connections to clients.
    pub active_connections_server_to_client: BTreeMap<String, Arc<TCPConnection>>,
    /// The sending end of the queue. When it is dropped, the sender thread finishes and ends.
    queue: Sender<Outgoing>,
    sender_thread: JoinHandle<()>,
}

impl ConnectionManager {
    /// A recipient that takes no byte for this long is disconnected. Until then, the messages for
    /// all other recipients wait in the queue, because one thread writes them all.
    pub const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

    /// Starts the sender thread.
    pub fn new() -> Result<ConnectionManager> {
        let (queue, queued) = crossbeam_channel::unbounded();
        let sender_thread = threads::spawn("sender", move || write_queued(queued))?;
        Ok(ConnectionManager {
            active_connections_peer_to_peer: BTreeMap::new(),
            active_connections_server_to_client: BTreeMap::new(),
            queue,
            sender_thread,
        })
    }

    /// Closes the queue, and waits until the sender thread has emptied it and ended.
    pub(crate) fn stop(self) {
        drop(self.queue);
        threads::join(self.sender_thread);
    }

    /// Opens a connection. This blocks, so it takes no `self`: the caller needs no lock for it.
    pub fn connect_to(ip: &str, port: u16) -> Result<Arc<TCPConnection>> {
        let ip: IpAddr = ip.parse().map_err(|_| Error::Invalid(format!("{ip:?} is no address")))?;
        Self::wrap_socket(TcpStream::connect_timeout(&(ip, port).into(), CONNECT_TIMEOUT)?)
    }

    /// Prepares a connected socket for messages.
    pub fn wrap_socket(socket: TcpStream) -> Result<Arc<TCPConnection>> {
        // Otherwise TCP delays a short message in the hope of more bytes.
        socket.set_nodelay(true)?;
        socket.set_write_timeout(Some(Self::WRITE_TIMEOUT))?;
        Ok(Arc::new(TCPConnection { socket }))
    }

    /// The loop of a reader thread: calls `callback` with each message, until receiving fails.
    pub fn listen_to_connection(
        conn: &TCPConnection,
        mut callback: impl FnMut(Message),
    ) -> Result<()> {
        loop {
            callback(conn.receive()?);
        }
    }

    /// Records who is at the other end of `conn`. An id can have only one connection.
    pub fn add(&mut self, id: &str, node_type: NodeType, conn: &Arc<TCPConnection>) -> Result<()> {
        if self.connection(id).is_some() {
            // Usually the reader of the old connection is about to notice its end. So this is no
            // `Error::Invalid`: the next attempt may succeed.
            return Err(io::Error::other(format!("{id} is connected already")).into());
        }
        let connections = match node_type {
            NodeType::Server => &mut self.active_connections_peer_to_peer,
            NodeType::Client => &mut self.active_connections_server_to_client,
        };
        connections.insert(id.to_string(), Arc::clone(conn));
        Ok(())
    }

    /// Forgets the connection of `id`.
    pub fn remove(&mut self, id: &str) {
        self.active_connections_peer_to_peer.remove(id);
        self.active_connections_server_to_client.remove(id);
    }

    /// Queues `msg` for a connection, which need not be in the maps.
    pub fn send(&self, conn: &Arc<TCPConnection>, msg: &Message) {
        trace!("queues {:?} for {:?}", msg.message_type, conn.socket.peer_addr());
        let outgoing = (Arc::clone(conn), msg.clone());
        self.queue.send(outgoing).expect("the sender thread runs while the queue is open");
    }

    fn connection(&self, id: &str) -> Option<&Arc<TCPConnection>> {
        let server = self.active_connections_peer_to_peer.get(id);
        server.or(self.active_connections_server_to_client.get(id))
    }
}

impl Transport for ConnectionManager {
    fn send_to_node(&self, node_id: &str, msg: &Message) {
        if let Some(conn) = self.connection(node_id) {
            self.send(conn, msg);
        }
    }

    fn broadcast_to_all(&self, msg: &Message) {
        for conn in self.active_connections_peer_to_peer.values() {
            self.send(conn, msg);
        }
    }

    fn disconnect(&self, node_id: &str) {
        if let Some(conn) = self.connection(node_id) {
            conn.close();
        }
    }
}

/// The `sender` thread, of which each server and each client has one.
///
/// * Waits for: a message in the queue, and then for the socket to take it.
/// * Locks: nothing. Each message in the queue brings its connection along.
/// * Ends: when the queue is empty and its sending end has been dropped, which ends the `for`.
fn write_queued(queued: Receiver<Outgoing>) {
    for (conn, msg) in queued {
        if let Err(error) = conn.send(&msg) {
            debug!("cannot send: {error}");
            // Half a frame may have left. Closing wakes the reader thread, which cleans up.
            conn.close();
        }
        trace!("is done with {:?}", msg.message_type);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::MessageType;
    use crate::network::connected_pair;

    /// Adds a connection, and returns its other end.
    fn add(cm: &mut ConnectionManager, id: &str, node_type: NodeType) -> Result<TCPConnection> {
        let (near, far) = connected_pair();
        cm.add(id, node_type, &Arc::new(near)).map(|()| far)
    }

    fn senders_until_closed(conn: &TCPConnection) -> Vec<String> {
        let mut senders = Vec::new();
        ConnectionManager::listen_to_connection(conn, |msg| senders.push(msg.sender_id))
            .unwrap_err();
        senders
    }

    #[test]
    fn a_broadcast_reaches_servers_only_and_the_queue_outlives_its_manager() {
        let mut cm = ConnectionManager::new().unwrap();
        let server = add(&mut cm, "n2", NodeType::Server).unwrap();
        let client = add(&mut cm, "alice", NodeType::Client).unwrap();
        cm.broadcast_to_all(&Message::new(MessageType::Chat, "first"));
        for id in ["n2", "alice", "nobody"] {
            cm.send_to_node(id, &Message::new(MessageType::Chat, "second"));
        }
        drop(cm);
        assert_eq!(senders_until_closed(&server), ["first", "second"]);
        assert_eq!(senders_until_closed(&client), ["second"]);
    }

    #[test]
    fn an_id_is_taken_until_its_connection_is_removed() {
        let mut cm = ConnectionManager::new().unwrap();
        let server = add(&mut cm, "n2", NodeType::Server).unwrap();
        cm.disconnect("n2");
        assert!(server.receive().is_err());
        assert!(add(&mut cm, "n2", NodeType::Client).is_err());
        cm.remove("n2");
        assert!(add(&mut cm, "n2", NodeType::Server).is_ok());
    }
}
