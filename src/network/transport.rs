//! The network as the algorithms see it: the `cm` of the class diagram as a trait.
//!
//! [`ConnectionManager`](super::ConnectionManager) implements it with sockets, and an [`Outbox`] records messages for
//! unit tests. The simulator delivers them from a queue. No method blocks, fails or calls back. A message to a node
//! that is not connected is lost, and each [`PeerMessage`] documents what repairs that. Messages to the same node
//! arrive in the order in which they were sent. If the connection breaks, a message and all later ones are lost.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use parking_lot::Mutex;

use super::frames::Frames;
use super::pacer::Pace;
use crate::domain::NodeId;
use crate::protocol::content::Limit;
use crate::protocol::{Envelope, Event, Frame, Message, PeerMessage};

/// Sends messages to servers.
pub trait Transport {
    /// Queues `msg` for the server `node_id`. The message is lost if there is no connection to it.
    fn send_to_node(&self, node_id: &NodeId, msg: &Message<PeerMessage>);

    /// [`send_to_node`](Self::send_to_node) for a message that is serialised already.
    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame);

    /// Queues `msg` for every connected server.
    fn broadcast_to_all(&self, msg: &Message<PeerMessage>);
}

/// The id of a connection in this process. Ids are never reused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

impl fmt::Debug for ConnId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", self.0)
    }
}

impl fmt::Display for ConnId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "c{}", self.0)
    }
}

/// All I/O of a [`ServerNode`](crate::server::ServerNode) except its log.
pub trait Network: Transport {
    /// Queues one serialised message on a connection to a server or a client.
    fn send_to_conn(&self, conn: ConnId, frame: &Frame);

    /// Queues `event` for one client, and returns its size in bytes. A gateway in this process gets the value, and not its JSON.
    fn send_event(&self, conn: ConnId, event: Message<Event>) -> usize {
        let frame = event.to_frame();
        self.send_to_conn(conn, &frame);
        frame.len()
    }

    /// Queues `frames`, in this order, on each of `conns`.
    fn send_to_conns(&self, conns: &[ConnId], frames: Frames) {
        for frame in frames.iter() {
            let frame = frame.into();
            for conn in conns {
                self.send_to_conn(*conn, &frame);
            }
        }
    }

    /// Queues `frame` on each of `conns`. It may be sent a moment later, so that ten thousand clients that join rooms of
    /// fifty do not take half a million writes. Frames that are queued later stay behind it.
    fn send_deferred(&self, conns: &[ConnId], frame: &Frame) {
        for conn in conns {
            self.send_to_conn(*conn, frame);
        }
    }

    /// Like [`send_to_conns`](Self::send_to_conns), but the frames may wait for two seconds, or until another one takes them along.
    fn send_batched(&self, conns: &[ConnId], frames: Frames) {
        self.send_to_conns(conns, frames);
    }

    /// From now on the deferred and batched frames of `conn` wait for the next turn of `pace`. Those that are queued leave at once.
    fn set_pace(&self, _conn: ConnId, _pace: Option<Pace>) {}

    /// The number of bytes that can be queued on a connection so that it stays well below its limit. 0 when enough is
    /// queued already; also when it is gone.
    fn spare_bytes(&self, conn: ConnId) -> usize;

    /// Why `conn` cannot become the client `session` now, as a sentence: there are too many clients. `None` when it can.
    fn why_no_client(&self, _conn: ConnId, _session: &str) -> Option<String> {
        None
    }

    /// Whether `conn` is a WebSocket, or has come through a proxy.
    fn is_relayed(&self, _conn: ConnId) -> bool {
        false
    }

    /// The current use of each limit on connections, memory and threads, by name.
    fn limits(&self) -> Vec<(&'static str, Limit)> {
        Vec::new()
    }

    /// When the certificate that browsers see expires, since 1970. `None` if there is none of its own.
    fn certificate_expires(&self) -> Option<Duration> {
        None
    }

    /// Whether `conn` is known to understand messages. An accepted connection that has sent nothing may still speak HTTP.
    fn speaks_messages(&self, _conn: ConnId) -> bool {
        true
    }

    /// The number of received bytes of an unfinished frame. 0 between two frames, and where the number is not known.
    fn unfinished_bytes(&self, _conn: ConnId) -> usize {
        0
    }

    /// Sends what is queued, then closes. The end is reported like that of any other lost connection.
    fn close(&self, conn: ConnId);

    /// Lets the reader of a connection continue after [`Flow::Wait`](crate::server::Flow::Wait).
    fn resume(&self, conn: ConnId);

    /// Whether the client of `conn` uses another protocol, and may answer a HEARTBEAT late.
    fn answers_late(&self, _conn: ConnId) -> bool {
        false
    }

    /// This side's address on `conn`. `None` where there are no sockets.
    fn local_addr(&self, _conn: ConnId) -> Option<SocketAddr> {
        None
    }

    /// Whether the other side of `conn` has proven that it has the cluster's key. True where there are no sockets.
    fn has_key(&self, _conn: ConnId) -> bool {
        true
    }

    /// Makes `conn` the connection to the server `node_id`. An earlier connection to it is closed.
    fn bind_peer(&self, conn: ConnId, node_id: &NodeId);

    /// Makes `conn` the connection of the session `session`. An earlier connection of it is closed.
    fn bind_client(&self, conn: ConnId, session: &str);

    /// Gives `conn` the limits of a server, although it leads to another cluster.
    fn bind_site(&self, _conn: ConnId) {}

    /// Dials `address` (`host:port`) in the background. A success is reported as a new connection.
    fn dial(&self, address: &str);

    /// Sends `msg` to `to` over UDP, or broadcasts it to the discovery port when `to` is `None`.
    fn send_udp(&self, msg: &Envelope, to: Option<SocketAddr>);
}

/// The local address of each connection of an [`Outbox`].
pub(crate) const OWN_ADDR: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 1);

/// A [`Network`] that only records calls, for unit tests and simulations.
#[derive(Debug, Default)]
pub struct Outbox {
    sent: Mutex<Vec<Sent>>,
    /// The connections whose other side has the cluster's key.
    with_key: Mutex<BTreeSet<ConnId>>,
    /// The connections whose other side does not read.
    full: Mutex<BTreeSet<ConnId>>,
}

/// One recorded call.
#[derive(Clone, Debug, PartialEq)]
pub enum Sent {
    /// `send_to_node`.
    ToNode(NodeId, Envelope),
    /// `broadcast_to_all`.
    ToAll(Envelope),
    /// `send_to_conn`, decoded again.
    ToConn(ConnId, Envelope),
    /// `close`.
    Close(ConnId),
    /// `resume`.
    Resume(ConnId),
    /// `bind_peer`.
    BindPeer(ConnId, NodeId),
    /// `bind_client`.
    BindClient(ConnId, String),
    /// `dial`.
    Dial(String),
    /// `send_udp`.
    Udp(Envelope, Option<SocketAddr>),
}

impl Outbox {
    /// An empty outbox.
    pub fn new() -> Self {
        Self::default()
    }

    /// From now on, the other side of `conn` counts as one that has proven that it has the cluster's key.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn trust(&self, conn: ConnId) {
        self.with_key.lock().insert(conn);
    }

    /// From now on, the other side of `conn` reads nothing, so that `conn` takes no more history.
    pub fn fill(&self, conn: ConnId) {
        self.full.lock().insert(conn);
    }

    /// Removes and returns the calls since the last `take`, in order.
    pub fn take(&self) -> Vec<Sent> {
        std::mem::take(&mut self.sent.lock())
    }

    /// Like [`take`](Self::take), but returns only the messages to servers. `None` means all servers.
    pub fn take_to_nodes(&self) -> Vec<(Option<NodeId>, Envelope)> {
        let sent = self.take();
        sent.into_iter()
            .filter_map(|sent| match sent {
                Sent::ToNode(node_id, msg) => Some((Some(node_id), msg)),
                Sent::ToAll(msg) => Some((None, msg)),
                _ => None,
            })
            .collect()
    }

    fn push(&self, sent: Sent) {
        self.sent.lock().push(sent);
    }
}

impl Transport for Outbox {
    fn send_to_node(&self, node_id: &NodeId, msg: &Message<PeerMessage>) {
        self.push(Sent::ToNode(node_id.clone(), msg.to_envelope()));
    }
    fn send_frame_to_node(&self, node_id: &NodeId, frame: &Frame) {
        // Recorded like a message on a connection.
        self.push(Sent::ToNode(
            node_id.clone(),
            Envelope::decode(frame).expect("a serialised message"),
        ));
    }
    fn broadcast_to_all(&self, msg: &Message<PeerMessage>) {
        self.push(Sent::ToAll(msg.to_envelope()));
    }
}

impl Network for Outbox {
    fn send_to_conn(&self, conn: ConnId, frame: &Frame) {
        // Servers send only valid messages, and an Outbox exists in tests only.
        let msg = Envelope::decode(frame).expect("a serialised message");
        self.push(Sent::ToConn(conn, msg));
    }
    fn spare_bytes(&self, conn: ConnId) -> usize {
        if self.full.lock().contains(&conn) { 0 } else { usize::MAX }
    }
    fn close(&self, conn: ConnId) {
        self.push(Sent::Close(conn));
    }
    fn resume(&self, conn: ConnId) {
        self.push(Sent::Resume(conn));
    }
    fn local_addr(&self, _conn: ConnId) -> Option<SocketAddr> {
        Some(OWN_ADDR)
    }
    fn has_key(&self, conn: ConnId) -> bool {
        self.with_key.lock().contains(&conn)
    }
    fn bind_peer(&self, conn: ConnId, node_id: &NodeId) {
        self.push(Sent::BindPeer(conn, node_id.clone()));
    }
    fn bind_client(&self, conn: ConnId, session: &str) {
        self.push(Sent::BindClient(conn, session.into()));
    }
    fn dial(&self, address: &str) {
        self.push(Sent::Dial(address.into()));
    }
    fn send_udp(&self, msg: &Envelope, to: Option<SocketAddr>) {
        self.push(Sent::Udp(msg.clone(), to));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outbox_gives_back_what_was_sent_in_order_and_once() {
        let outbox = Outbox::new();
        let beat = Message::new("n1", PeerMessage::Heartbeat(Box::default()));
        outbox.send_to_node(&"n2".into(), &beat);
        outbox.broadcast_to_all(&beat);
        outbox.close(ConnId(7));
        let beat = beat.to_envelope();
        let expected =
            [Sent::ToNode("n2".into(), beat.clone()), Sent::ToAll(beat), Sent::Close(ConnId(7))];
        assert_eq!(outbox.take(), expected);
        assert_eq!(outbox.take(), []);
    }
}
