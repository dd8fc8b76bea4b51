//! Discovery over UDP: finds servers without a connection.
//!
//! ```text
//!    client, any port ─"DISCOVERY"──▶ broadcast, discovery port ──▶ every server of every host
//!         ▲                                                            │
//!         └────────────────── reply, to the client's own port ─────────┘
//! ```
//!
//! All servers of a host share the discovery port: with `SO_REUSEADDR` each of their sockets gets a copy of every broadcast. A
//! datagram to one address would reach only one of them. Hence replies go to the port from which the request came, which only the
//! client uses. `SO_REUSEPORT` is set only on macOS, which shares no port without it: Linux would choose one of the sockets.
//!
//! A server that listens on loopback alone [shares the port on loopback](UDPHandler::bind_local), so that no outside host can reach it.
//!
//! A datagram holds one message as JSON, at most [`DATAGRAM_BYTES_MAX`] long. Datagrams may be lost, duplicated or forged. A
//! request goes out on each network and on the loopback, so a server may get it several times, and the sender gets it too.
//!
//! Source: the class diagram, `UDPHandler`.

use std::io::{self, ErrorKind};
use std::mem;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, TryRecvError};
use log::{debug, warn};
use socket2::{Domain, Socket, Type};

use super::interfaces::broadcast_addresses;
use super::outgoing::is_timeout;
use super::send_queue::MSG_DONTWAIT;
use crate::protocol::Envelope;

/// The longest message in a datagram, in bytes. It crosses any network without fragmentation.
pub(crate) const DATAGRAM_BYTES_MAX: usize = 1400;

/// How often a listener checks for the stop signal. A datagram to wake it could reach another server's socket.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The pause of a listener after each datagram: it handles at most 1,000 per second, and the system drops the others.
const DATAGRAM_PAUSE: Duration = Duration::from_millis(1);

/// The number of datagrams within [`STOP_CHECK_INTERVAL`] that counts as a flood. A server that starts sends about two in that time.
const FLOOD_DATAGRAMS: u32 = 50;

/// How long a listener pauses after its socket failed.
const FAILURE_PAUSE: Duration = Duration::from_millis(50);

/// Reaches every server of this host, even without a network.
const BROADCAST_LOOPBACK: Ipv4Addr = Ipv4Addr::new(127, 255, 255, 255);

/// A UDP socket that sends and receives messages.
#[derive(Debug)]
pub struct UDPHandler {
    pub(crate) socket: UdpSocket,
    /// Whether it communicates within this host only.
    is_local: bool,
}

impl UDPHandler {
    /// Opens the discovery port `port`, which other servers of this host may have open too. Port 0 opens a port that no
    /// other program uses, for sending requests.
    pub fn bind(port: u16) -> io::Result<Self> {
        // The wildcard address: a socket bound to one address receives no broadcasts.
        Self::bind_to(Ipv4Addr::UNSPECIFIED, port)
    }

    /// Opens the discovery port `port` for this host only: no datagram from outside comes in, and none goes out.
    pub(crate) fn bind_local(port: u16) -> io::Result<Self> {
        // Bound to 127.0.0.1 it would receive no broadcasts.
        Self::bind_to(BROADCAST_LOOPBACK, port)
    }

    fn bind_to(ip: Ipv4Addr, port: u16) -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
        if port != 0 {
            socket.set_reuse_address(true)?;
            #[cfg(target_vendor = "apple")]
            socket.set_reuse_port(true)?;
        }
        socket.set_broadcast(true)?;
        socket.bind(&SocketAddr::from((ip, port)).into())?;
        Ok(Self { socket: socket.into(), is_local: ip == BROADCAST_LOOPBACK })
    }

    /// The port to which replies to this socket's requests are sent.
    pub fn port(&self) -> io::Result<u16> {
        self.socket.local_addr().map(|address| address.port())
    }

    /// Passes each received message to `callback`, with the address for a reply, until `stop` is signalled or the
    /// callback returns `Break`. Invalid datagrams are ignored.
    pub fn listen(
        &self,
        stop: &Receiver<()>,
        callback: impl FnMut(Envelope, SocketAddr) -> ControlFlow<()>,
    ) {
        self.listen_for_floods(stop, callback, || {});
    }

    /// Like [`listen`](Self::listen). During a flood it also calls `is_flooded` repeatedly, because the system may drop datagrams.
    #[expect(clippy::disallowed_methods, reason = "the shell reads the clock")]
    pub(crate) fn listen_for_floods(
        &self,
        stop: &Receiver<()>,
        mut callback: impl FnMut(Envelope, SocketAddr) -> ControlFlow<()>,
        mut is_flooded: impl FnMut(),
    ) {
        let (mut count, mut since) = (0, Instant::now());
        while stop.try_recv() != Err(TryRecvError::Disconnected) {
            count = (count + 1) % FLOOD_DATAGRAMS;
            if count == 0
                && mem::replace(&mut since, Instant::now()).elapsed() < STOP_CHECK_INTERVAL
            {
                is_flooded();
            }
            match self.receive(STOP_CHECK_INTERVAL) {
                Ok(Some((msg, from))) => {
                    if callback(msg, from).is_break() {
                        break;
                    }
                }
                Ok(None) => {}
                Err(error) => {
                    warn!("cannot receive datagrams for the moment: {error}");
                    let _ = stop.recv_timeout(FAILURE_PAUSE);
                }
            }
            let _ = stop.recv_timeout(DATAGRAM_PAUSE);
        }
    }

    /// Waits at most `timeout` for one datagram. `None` if none came or it was invalid.
    pub fn receive(&self, timeout: Duration) -> io::Result<Option<(Envelope, SocketAddr)>> {
        // Zero would mean no timeout.
        self.socket.set_read_timeout(Some(timeout.max(Duration::from_millis(1))))?;
        // One byte more than allowed: a datagram that fills the buffer is too long.
        let mut buffer = vec![0; DATAGRAM_BYTES_MAX + 1];
        let (count, from) = match self.socket.recv_from(&mut buffer) {
            Ok(received) => received,
            Err(error) if is_timeout(&error) || error.kind() == ErrorKind::Interrupted => {
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        if count > DATAGRAM_BYTES_MAX {
            debug!("ignoring a datagram of more than {DATAGRAM_BYTES_MAX} bytes from {from}");
            return Ok(None);
        }
        let ignore = |error: &_| debug!("ignoring a datagram from {from}: {error}");
        Ok(Envelope::decode(&buffer[..count]).inspect_err(ignore).ok().map(|msg| (msg, from)))
    }

    /// Broadcasts `msg` to `port` in all networks of this host and on its loopback. Failures are ignored: a host
    /// without a network still has its loopback.
    pub fn broadcast(&self, msg: &Envelope, port: u16) {
        let networks = if self.is_local { Vec::new() } else { broadcast_addresses() };
        for ip in networks.into_iter().chain([BROADCAST_LOOPBACK]) {
            let to = SocketAddrV4::new(ip, port).into();
            if let Err(error) = self.send_to(msg, to) {
                debug!("cannot broadcast to {to}: {error}");
            }
        }
    }

    /// Sends `msg` to `to`. Fails if the message is longer than [`DATAGRAM_BYTES_MAX`].
    pub fn send_to(&self, msg: &Envelope, to: SocketAddr) -> io::Result<()> {
        let frame = msg.to_frame();
        if frame.len() > DATAGRAM_BYTES_MAX {
            let text = format!("{} bytes, a datagram holds {DATAGRAM_BYTES_MAX}", frame.len());
            return Err(io::Error::new(ErrorKind::InvalidInput, text));
        }
        // Answers to forged addresses can fill the socket's buffer for seconds. Then datagrams are lost, and no thread waits.
        socket2::SockRef::from(&self.socket)
            .send_to_with_flags(&frame, &to.into(), MSG_DONTWAIT)
            .map(drop)
    }
}

#[cfg(test)]
mod tests;
