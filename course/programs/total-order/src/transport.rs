//! Component 1, the transport layer: messages over TCP.
//!
//! A node writes to the connections that it has opened, and reads those that it has accepted. Each
//! recipient has a queue and a sender thread, so one that hangs delays nobody else. A message for a
//! recipient that cannot be reached is lost.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;

use crossbeam_channel::{Receiver, Sender, unbounded};
use log::{debug, warn};
use textbook::domain::Message as Envelope;
use textbook::error::Result;
use textbook::network::{ConnectionManager, TCPConnection};
use textbook::threads;
use textbook_wire as wire;

/// The pool of outbound connections.
#[derive(Default)]
pub(crate) struct TransportLayer {
    queues: BTreeMap<SocketAddr, Sender<Envelope>>,
}

impl TransportLayer {
    /// Starts the accept thread, which runs `read` on a reader thread for each connection.
    pub(crate) fn start_server(
        listener: TcpListener,
        read: impl Fn(Arc<TCPConnection>) + Clone + Send + 'static,
    ) -> Result<()> {
        wire::start_accepting(listener, move |socket| {
            match ConnectionManager::wrap_socket(socket) {
                Ok(conn) => read(conn),
                Err(error) => warn!("cannot accept a connection: {error}"),
            }
        })
    }

    /// Opens a connection. This blocks.
    pub(crate) fn connect(addr: SocketAddr) -> Result<Arc<TCPConnection>> {
        ConnectionManager::connect_to(&addr.ip().to_string(), addr.port())
    }

    /// Queues a message. This never blocks.
    pub(crate) fn send_to(&mut self, addr: SocketAddr, envelope: Envelope) -> Result<()> {
        let queue = match self.queues.entry(addr) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let (queue, queued) = unbounded();
                threads::spawn("sender", move || write_queued(addr, &queued))?;
                new.insert(queue)
            }
        };
        queue.send(envelope).expect("the sender thread runs while the queue is open");
        Ok(())
    }

    /// Queues a message for several recipients.
    pub(crate) fn broadcast(&mut self, addrs: &[SocketAddr], envelope: &Envelope) -> Result<()> {
        addrs.iter().try_for_each(|addr| self.send_to(*addr, envelope.clone()))
    }
}

fn write_queued(addr: SocketAddr, queued: &Receiver<Envelope>) {
    let mut pooled: Option<Arc<TCPConnection>> = None;
    for envelope in queued {
        let open = pooled.take().filter(|conn| is_open(conn));
        let conn = open.map_or_else(|| TransportLayer::connect(addr), Ok);
        match conn.and_then(|conn| conn.send(&envelope).map(|()| conn)) {
            Ok(conn) => pooled = Some(conn),
            Err(error) => {
                let lost = 1 + queued.try_iter().count();
                debug!("{lost} messages for {addr} are lost: {error}");
            }
        }
    }
}

/// The first write to a connection that the other side has closed still succeeds, and is lost. Only
/// a read tells beforehand.
fn is_open(conn: &TCPConnection) -> bool {
    let peeked = conn.socket.set_nonblocking(true).and_then(|()| conn.socket.peek(&mut [0]));
    peeked.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        && conn.socket.set_nonblocking(false).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message;

    #[test]
    fn messages_to_one_recipient_share_a_connection_and_keep_their_order() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (addr, (accepted, connections)) = (listener.local_addr().unwrap(), unbounded());
        TransportLayer::start_server(listener, move |conn| accepted.send(conn).unwrap()).unwrap();
        let (mut transport, sent) =
            (TransportLayer::default(), [1, 2].map(|term| Message::Heartbeat(term).seal(1)));
        sent.iter().for_each(|envelope| transport.broadcast(&[addr], envelope).unwrap());
        let conn = connections.recv().unwrap();
        assert_eq!([conn.receive().unwrap(), conn.receive().unwrap()], sent);

        assert!(is_open(&conn));
        drop(transport);
        assert!(conn.receive().is_err() && !is_open(&conn));
    }
}
