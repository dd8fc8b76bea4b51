//! All connections of one program, found by connection, node or session.
//!
//! ```text
//!    step under the node's lock          after the lock is gone
//!    ───────────────────────────         ──────────────────────────────
//!    send_to_node, send_to_conn, …  ──▶  flush(): one write per connection
//!    dial                           ──▶  take_dials()
//!    send_udp                       ──▶  take_datagrams()
//! ```
//!
//! As [`Transport`] and [`Network`] it only queues: it takes leaf locks briefly, never blocks and never calls back. The
//! thread that stepped does the I/O after it has unlocked the node, once for everything that the step sent.
//!
//! Source: the class diagram, `ConnectionManager`. Servers and clients use the same one.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use indexmap::IndexMap;
use parking_lot::Mutex;

use super::admission::Door;
use super::deferred::{BATCH_BYTES, Deferred};
use super::flusher::Flusher;
use super::frames::{Blocks, Frames};
use super::framing::Framing;
use super::host_names;
use super::outgoing::Overflow;
use super::pacer::{Pace, Pacer};
use super::tcp_connection::{ConnectionSettings, Party, TCPConnection};
use super::tls::PublicCertificate;
use super::transport::{ConnId, Network, Transport};
use crate::domain::NodeId;
use crate::domain::fast_map::FastHash;
use crate::protocol::content::Limit;
use crate::protocol::{Envelope, Event, Frame, Message, PeerMessage};
use crate::system::threads::Threads;

/// How long dialling one address may take.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The frame limit between servers is this many times the limit for clients: servers send messages with their stamps,
/// and batches of them.
const PEER_FRAMES: usize = 8;

/// The least frame limit between servers, in bytes. A server batches messages without knowing the other side's limit for clients.
const PEER_FRAME_BYTES_LEAST: usize = 8 * 1024 * 1024;

/// The frame limit of a connection that is not identified yet, in bytes. Its messages are short, and anyone can open
/// thousands of connections.
const STRANGER_FRAME_BYTES_MAX: usize = 16 * 1024;

/// All connections of one program.
#[derive(Debug)]
pub struct ConnectionManager {
    pub(super) settings: ConnectionSettings,
    pub(super) threads: Threads,
    next_id: AtomicU64,
    /// Every connection until its reader has ended. Lock order: this one, then the flusher's list, then the queue of a
    /// connection. The locks below are leaves: nothing else is locked under them.
    pub(super) connections: Mutex<IndexMap<ConnId, Arc<TCPConnection>, FastHash>>,
    pub(crate) active_connections_peer_to_peer: Mutex<BTreeMap<NodeId, Arc<TCPConnection>>>,
    pub(crate) active_connections_server_to_client: Mutex<BTreeMap<String, Arc<TCPConnection>>>,
    /// The name of each connection that is in one of the two maps above.
    bindings: Mutex<BTreeMap<ConnId, Binding>>,
    /// The limits on new connections.
    pub(super) door: Door,
    /// The connections that have something to flush.
    flusher: Arc<Flusher>,
    /// The connections that have deferred frames, for the next [`flush_news`](Self::flush_news).
    deferred: Deferred,
    pacer: Pacer,
    dials: Mutex<Vec<String>>,
    datagrams: Mutex<Vec<Datagram>>,
}

/// A message to send over UDP; to everyone on the discovery port when the address is `None`.
pub type Datagram = (Envelope, Option<SocketAddr>);

#[derive(Debug)]
enum Binding {
    Peer(NodeId),
    Client(String, IpAddr),
}

impl ConnectionManager {
    /// A manager without connections. It starts their threads in `threads`.
    pub fn new(settings: ConnectionSettings, threads: Threads) -> Self {
        Self {
            settings,
            flusher: Flusher::new(threads.clone()),
            threads,
            next_id: AtomicU64::new(1),
            connections: Mutex::default(),
            active_connections_peer_to_peer: Mutex::default(),
            active_connections_server_to_client: Mutex::default(),
            bindings: Mutex::default(),
            door: Door::default(),
            deferred: Deferred::default(),
            pacer: Pacer::default(),
            dials: Mutex::default(),
            datagrams: Mutex::default(),
        }
    }

    /// Dials `ip` (an address or a name) and waits at most [`CONNECT_TIMEOUT`] for each address of a name, and for a TLS
    /// handshake if the [settings](ConnectionSettings::tls) demand it. Frames sent on the connection are length-prefixed.
    /// Blocks.
    pub fn connect_to(&self, ip: &str, port: u16) -> io::Result<Arc<TCPConnection>> {
        let mut last_error = io::Error::new(ErrorKind::NotFound, "the name has no address");
        let mut handshake_error = None;
        for address in host_names::resolve(ip, port)? {
            let greeted = dial(address, CONNECT_TIMEOUT).map(|socket| self.greet(socket, ip));
            host_names::record_dial(ip, address, matches!(greeted, Ok(Ok(_))));
            match greeted {
                Ok(Ok(conn)) => return Ok(conn),
                Ok(Err(error)) => _ = handshake_error.get_or_insert(error),
                Err(error) => last_error = error,
            }
        }
        Err(handshake_error.unwrap_or(last_error))
    }

    /// [`connect_to`](Self::connect_to) for an address of the form `host:port`.
    pub fn connect_to_address(&self, address: &str) -> io::Result<Arc<TCPConnection>> {
        let (host, port) = split_address(address)?;
        self.connect_to(host, port)
    }

    /// Makes a connection of a `socket` to `host`.
    fn greet(&self, socket: TcpStream, host: &str) -> io::Result<Arc<TCPConnection>> {
        let session = self.settings.tls.dials.as_ref().map(|tls| tls.dial(host)).transpose()?;
        let conn = self.register(socket, Some(Framing::LengthPrefixed))?;
        if let Some(session) = session
            && let Err(error) = conn.begin_tls(session)
        {
            conn.close();
            self.forget(conn.id());
            return Err(error);
        }
        Ok(conn)
    }

    /// The certificate that this program shows to browsers, if it has one.
    pub(crate) fn public_certificate(&self) -> Option<&Arc<PublicCertificate>> {
        self.accepted_tls()?.public()
    }

    /// How this program accepts TLS, if it does.
    pub(crate) fn accepted_tls(&self) -> Option<&Arc<super::tls::ServerTls>> {
        self.settings.tls.accepts.as_ref()
    }

    /// The longest frame of a client, in bytes.
    pub(crate) fn frame_bytes_max(&self) -> usize {
        self.settings.frame_bytes_max
    }

    /// Whether clients on other machines must use TLS.
    pub(crate) fn needs_tls(&self) -> bool {
        let elsewhere = std::net::Ipv4Addr::UNSPECIFIED.into();
        self.settings.tls.accepts.as_ref().is_some_and(|tls| tls.is_required(elsewhere))
    }

    /// Whether `conn` must not be served, because it is not encrypted.
    pub(crate) fn must_encrypt(&self, conn: &TCPConnection) -> bool {
        let tls = self.settings.tls.accepts.as_ref();
        tls.is_some_and(|tls| tls.is_required(conn.socket_peer().ip())) && !conn.is_encrypted()
    }

    /// Makes a connection of an accepted socket. Its first byte decides the framing. Fails when the other side is gone
    /// already.
    pub fn wrap_socket(&self, socket: TcpStream) -> io::Result<Arc<TCPConnection>> {
        self.register(socket, None)
    }

    /// Limits `conn` to short frames and few threads until it is bound.
    pub(crate) fn limit_stranger(&self, conn: &TCPConnection) {
        conn.set_frame_bytes_max(self.settings.frame_bytes_max.min(STRANGER_FRAME_BYTES_MAX));
        conn.mark_stranger();
    }

    /// Removes a connection from all maps. [`read_connection`](Self::read_connection) calls this at its end.
    pub fn forget(&self, conn: ConnId) {
        let forgotten = self.connections.lock().swap_remove(&conn);
        if let Some(forgotten) = forgotten {
            self.pacer.set(&forgotten, None);
        }
        self.door.is_no_stranger(conn);
        self.unbind(conn);
    }

    /// The connection `conn`, until it is forgotten.
    pub fn connection(&self, conn: ConnId) -> Option<Arc<TCPConnection>> {
        self.connections.lock().get(&conn).cloned()
    }

    /// The connection to `node_id`, if one is bound.
    pub fn peer(&self, node_id: &NodeId) -> Option<Arc<TCPConnection>> {
        self.active_connections_peer_to_peer.lock().get(node_id).cloned()
    }

    /// The connection of the session `session`, if one is bound.
    pub fn client(&self, session: &str) -> Option<Arc<TCPConnection>> {
        self.active_connections_server_to_client.lock().get(session).cloned()
    }

    /// How many connections there are, bound or not.
    pub fn count(&self) -> usize {
        self.connections.lock().len()
    }

    /// Writes what was queued, with one write per connection. If another thread is flushing, that thread writes it.
    /// Never blocks.
    pub fn flush(&self) {
        self.flusher.flush();
    }

    /// Writes the deferred frames, with one write per connection. Call it many times a second. While a crowd logs in, it writes only to some.
    pub(crate) fn flush_news(&self) {
        let due = self.deferred.tick(self.door.turns.has_crowd());
        for conn in due.into_iter().filter_map(|conn| self.connection(conn)) {
            conn.flush();
        }
        let pulse = Message::new(&*self.settings.sender_id, PeerMessage::Pulse).to_frame();
        self.pacer.tick(&pulse).iter().for_each(|conn| conn.flush());
    }

    /// Takes the addresses (`host:port`) to dial.
    pub(crate) fn take_dials(&self) -> Vec<String> {
        std::mem::take(&mut self.dials.lock())
    }

    /// Takes the messages to send over UDP.
    pub(crate) fn take_datagrams(&self) -> Vec<Datagram> {
        std::mem::take(&mut self.datagrams.lock())
    }

    /// For shutdown: sends what the sockets take at once and closes every connection. Call it after the stop signal: a
    /// connection that is registered later closes itself.
    pub fn close_all(&self) {
        let connections: Vec<_> = self.connections.lock().values().cloned().collect();
        for conn in connections {
            conn.flush();
            conn.close();
        }
    }

    fn register(
        &self,
        socket: TcpStream,
        framing: Option<Framing>,
    ) -> io::Result<Arc<TCPConnection>> {
        let id = ConnId(self.next_id.fetch_add(1, Ordering::Relaxed));
        let conn = TCPConnection::new(id, socket, framing, &self.settings, &self.threads)?;
        let conn = Arc::new(conn);
        self.connections.lock().insert(id, Arc::clone(&conn));
        // `close_all` may have run before the insertion. Then the stop signal was given before this check.
        if self.threads.is_stopped() {
            conn.close();
            self.forget(id);
            return Err(io::Error::new(ErrorKind::ConnectionAborted, "this program is stopping"));
        }
        Ok(conn)
    }

    fn queue(&self, conn: &Arc<TCPConnection>, frame: &[u8]) {
        conn.queue(frame);
        self.flusher.mark(conn);
    }

    /// Closes `conn` with the next flush. Its name can be bound again at once.
    fn close_later(&self, conn: &Arc<TCPConnection>) {
        self.unbind(conn.id());
        conn.stop_queueing();
        self.flusher.mark(conn);
    }

    /// Removes the binding of `conn`, unless another connection has replaced it.
    pub(super) fn unbind(&self, conn: ConnId) {
        let binding = self.bindings.lock().remove(&conn);
        match binding {
            Some(Binding::Peer(node_id)) => {
                remove_if(&mut self.active_connections_peer_to_peer.lock(), &node_id, conn);
            }
            Some(Binding::Client(session, ip)) => {
                self.door.count_client(ip, false);
                remove_if(&mut self.active_connections_server_to_client.lock(), &session, conn);
            }
            None => {}
        }
    }

    /// Closes the former connection, and removes the binding again if the reader of `conn` has already ended.
    fn after_bind(&self, conn: &Arc<TCPConnection>, former: Option<Arc<TCPConnection>>) {
        if let Some(former) = former.filter(|former| former.id() != conn.id()) {
            self.close_later(&former);
        }
        if conn.is_closing() || self.connection(conn.id()).is_none() {
            self.unbind(conn.id());
        }
    }
}

impl Transport for ConnectionManager {
    fn send_to_node(&self, node_id: &NodeId, msg: &Message<PeerMessage>) {
        if let Some(conn) = self.peer(node_id) {
            self.queue(&conn, &msg.to_frame());
        }
    }

    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame) {
        if let Some(conn) = self.peer(node_id) {
            self.queue(&conn, frame);
        }
    }

    fn broadcast_to_all(&self, msg: &Message<PeerMessage>) {
        let peers: Vec<_> = self.active_connections_peer_to_peer.lock().values().cloned().collect();
        let frame = msg.to_frame();
        for conn in peers {
            self.queue(&conn, &frame);
        }
    }
}

impl Network for ConnectionManager {
    fn send_to_conn(&self, conn: ConnId, frame: &Frame) {
        if let Some(conn) = self.connection(conn) {
            self.queue(&conn, frame);
        }
    }

    fn send_event(&self, conn: ConnId, event: Message<Event>) -> usize {
        let Some(conn) = self.connection(conn) else { return 0 };
        let bytes = conn.queue_event(event);
        self.flusher.mark(&conn);
        bytes
    }

    fn send_to_conns(&self, conns: &[ConnId], frames: Frames) {
        if frames.is_empty() {
            return;
        }
        if let ([conn], 1) = (conns, frames.len()) {
            // Copied into the connection's own buffer: no other connection needs it.
            if let Some(conn) = self.connection(*conn) {
                frames.iter().for_each(|frame| self.queue(&conn, frame));
            }
            return;
        }
        let mut blocks = Blocks::counted(frames, &self.settings.budget);
        let connections = self.connections.lock();
        let found = conns.iter().filter_map(|id| connections.get(id));
        if self.deferred.holds_messages() {
            found.for_each(|conn| conn.queue_blocks(&mut blocks));
            drop(connections);
            return self.deferred.add(conns);
        }
        // Mark each connection after queueing. Otherwise a flush in between would take the mark away and leave the bytes.
        self.flusher.mark_all(found.inspect(|conn| conn.queue_blocks(&mut blocks)));
    }

    fn send_batched(&self, conns: &[ConnId], frames: Frames) {
        let mut blocks = Blocks::counted(frames, &self.settings.budget);
        let (connections, mut unpaced) = (self.connections.lock(), Vec::new());
        for conn in conns.iter().filter_map(|id| connections.get(id)) {
            conn.queue_blocks(&mut blocks);
            if conn.waiting() >= BATCH_BYTES {
                self.flusher.mark(conn);
            }
            unpaced.extend((!conn.is_paced()).then(|| Arc::clone(conn)));
        }
        drop(connections);
        self.pacer.add_turns(unpaced);
    }

    fn send_deferred(&self, conns: &[ConnId], frame: &Frame) {
        let mut unpaced = Vec::new();
        for conn in conns.iter().filter_map(|conn| self.connection(*conn)) {
            conn.queue(frame);
            unpaced.extend((!conn.is_paced() || conn.waiting() >= BATCH_BYTES).then(|| conn.id()));
        }
        self.deferred.add(&unpaced);
    }

    fn set_pace(&self, conn: ConnId, pace: Option<Pace>) {
        if let Some(conn) = self.connection(conn) {
            self.pacer.set(&conn, pace);
            self.flusher.mark(&conn);
        }
    }

    fn spare_bytes(&self, conn: ConnId) -> usize {
        let waiting = self.connection(conn).map_or(usize::MAX, |conn| conn.waiting());
        (self.settings.client_queue_bytes_max / 4).saturating_sub(waiting)
    }

    fn why_no_client(&self, conn: ConnId, session: &str) -> Option<String> {
        Self::why_no_client(self, conn, session)
    }

    fn limits(&self) -> Vec<(&'static str, Limit)> {
        self.limits_used()
    }

    fn certificate_expires(&self) -> Option<Duration> {
        self.public_certificate().map(|certificate| certificate.expires())
    }

    fn speaks_messages(&self, conn: ConnId) -> bool {
        self.connection(conn).is_some_and(|conn| conn.has_framing())
    }

    fn unfinished_bytes(&self, conn: ConnId) -> usize {
        self.connection(conn).map_or(0, |conn| conn.unfinished_bytes())
    }

    fn close(&self, conn: ConnId) {
        let Some(conn) = self.connection(conn) else { return };
        if conn.ends_with_session() {
            self.close_later(&conn);
        } else {
            self.unbind(conn.id());
        }
    }

    fn resume(&self, conn: ConnId) {
        if let Some(conn) = self.connection(conn) {
            conn.resume();
        }
    }

    fn is_relayed(&self, conn: ConnId) -> bool {
        self.connection(conn).is_some_and(|conn| conn.is_relayed())
    }

    fn answers_late(&self, conn: ConnId) -> bool {
        self.connection(conn).is_some_and(|conn| conn.is_translated())
    }

    fn local_addr(&self, conn: ConnId) -> Option<SocketAddr> {
        self.connection(conn)?.socket().local_addr().ok()
    }

    fn has_key(&self, conn: ConnId) -> bool {
        self.connection(conn).is_some_and(|conn| conn.has_key())
    }

    fn bind_site(&self, conn: ConnId) {
        let Some(conn) = self.connection(conn) else { return };
        self.unbind(conn.id());
        conn.set_party(Party::Server);
        conn.set_bound(self.settings.peer_queue_bytes_max, Overflow::Reset);
        let bytes_max = self.settings.frame_bytes_max.saturating_mul(PEER_FRAMES);
        conn.set_frame_bytes_max(bytes_max.max(PEER_FRAME_BYTES_LEAST));
        self.door.is_no_stranger(conn.id());
    }

    fn bind_peer(&self, conn: ConnId, node_id: &NodeId) {
        self.bind_site(conn);
        let Some(conn) = self.connection(conn) else { return };
        self.bindings.lock().insert(conn.id(), Binding::Peer(node_id.clone()));
        let former =
            self.active_connections_peer_to_peer.lock().insert(node_id.clone(), Arc::clone(&conn));
        self.after_bind(&conn, former);
    }

    fn bind_client(&self, conn: ConnId, session: &str) {
        let Some(conn) = self.connection(conn) else { return };
        self.unbind(conn.id());
        conn.set_party(Party::Client);
        conn.set_frame_bytes_max(self.settings.frame_bytes_max);
        self.door.is_no_stranger(conn.id());
        let ip = conn.peer().ip();
        self.door.count_client(ip, true);
        self.bindings.lock().insert(conn.id(), Binding::Client(session.into(), ip));
        let former = self
            .active_connections_server_to_client
            .lock()
            .insert(session.into(), Arc::clone(&conn));
        self.after_bind(&conn, former);
    }

    fn dial(&self, address: &str) {
        self.dials.lock().push(address.into());
    }

    fn send_udp(&self, msg: &Envelope, to: Option<SocketAddr>) {
        self.datagrams.lock().push((msg.clone(), to));
    }
}

/// Splits `host:port`. An IPv6 address must be in brackets.
pub(crate) fn split_address(address: &str) -> io::Result<(&str, u16)> {
    let split = address.rsplit_once(':');
    let parts = split.and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = parts.ok_or_else(|| {
        io::Error::new(ErrorKind::InvalidInput, "not HOST:PORT, such as 127.0.0.1:7001")
    })?;
    Ok((host.trim_matches(['[', ']']), port))
}

/// Connects to `address` within `timeout`.
pub(super) fn dial(address: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
    let socket = TcpStream::connect_timeout(&address, timeout)?;
    // Dialling a free port of this machine can, rarely, connect a socket to itself: the system had chosen that very
    // port for the calling side.
    if socket.local_addr()? == socket.peer_addr()? {
        return Err(ErrorKind::ConnectionRefused.into());
    }
    Ok(socket)
}

fn remove_if<K: Ord>(map: &mut BTreeMap<K, Arc<TCPConnection>>, key: &K, conn: ConnId) {
    if map.get(key).is_some_and(|bound| bound.id() == conn) {
        map.remove(key);
    }
}

#[cfg(test)]
mod tests;
