//! Messages as UDP datagrams, for finding processes whose address is unknown.
//!
//! A datagram is one whole message, so it needs no frame. But it may be lost, so senders repeat it.
//!
//! `std` cannot share a UDP port among processes. So that several servers can run on one machine,
//! each takes the first free one of a few neighbouring ports, and a broadcast goes to all of these.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::ops::{ControlFlow, RangeInclusive};

use log::debug;

use crate::domain::Message;
use crate::error::Result;

/// No UDP datagram is longer.
const DATAGRAM_BYTES_MAX: usize = 1 << 16;

/// A UDP socket.
#[derive(Debug)]
pub struct UDPHandler {
    /// The socket.
    pub socket: UdpSocket,
    /// Where a broadcast goes: to this machine alone, or to the whole local network.
    broadcast_ip: Ipv4Addr,
}

impl UDPHandler {
    /// The first discovery port, unless the command line names another.
    pub const DEFAULT_PORT: u16 = 5100;
    /// The number of discovery ports, and so the most servers on one machine.
    pub const PORT_COUNT: u16 = 8;

    /// Takes the first free port from `port` on, or any port if that is 0.
    ///
    /// If `own_ip` is a loopback address, nothing leaves this machine and nothing reaches it.
    /// Otherwise broadcasts go to the network of the machine's default route.
    pub fn bind(own_ip: Ipv4Addr, port: u16) -> Result<UDPHandler> {
        let (bind_ip, broadcast_ip) = if own_ip.is_loopback() {
            (Ipv4Addr::LOCALHOST, Ipv4Addr::LOCALHOST)
        } else {
            (Ipv4Addr::UNSPECIFIED, Ipv4Addr::BROADCAST)
        };
        let socket = Self::ports(port).find_map(|port| UdpSocket::bind((bind_ip, port)).ok());
        let socket = socket.ok_or_else(|| {
            io::Error::other(format!("no UDP port in {:?} is free", Self::ports(port)))
        })?;
        socket.set_broadcast(true)?;
        Ok(UDPHandler { socket, broadcast_ip })
    }

    /// Drops the datagrams that have arrived but were not read.
    pub fn discard_waiting(&self) -> Result<()> {
        let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
        self.socket.set_nonblocking(true)?;
        // Windows reports earlier datagrams to unused ports here, between those that have arrived.
        let is_reset = |error: io::Error| error.kind() == ErrorKind::ConnectionReset;
        while self.socket.recv_from(&mut buffer).err().is_none_or(is_reset) {}
        Ok(self.socket.set_nonblocking(false)?)
    }

    /// Sends `msg` to every discovery port from `port` on.
    pub fn broadcast(&self, msg: &Message, port: u16) -> Result<()> {
        Self::ports(port).try_for_each(|port| self.send_to(msg, (self.broadcast_ip, port).into()))
    }

    /// Sends `msg` to one address. It does not wait for the recipient.
    pub fn send_to(&self, msg: &Message, addr: SocketAddr) -> Result<()> {
        match self.socket.send_to(msg.serialize().as_bytes(), addr) {
            Ok(_) => Ok(()),
            Err(error) => Err(io::Error::other(format!("cannot send to {addr}: {error}")).into()),
        }
    }

    /// Calls `callback` with each message and its source, until it breaks or the socket times out.
    ///
    /// `FnMut` is a closure that may be called many times, and may change what it has captured.
    pub fn listen<T>(
        &self,
        mut callback: impl FnMut(Message, SocketAddr) -> ControlFlow<T>,
    ) -> Result<T> {
        let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
        loop {
            let (length, addr) = match self.socket.recv_from(&mut buffer) {
                Ok(received) => received,
                // This is how Windows reports that an earlier datagram went to an unused port.
                Err(error) if error.kind() == ErrorKind::ConnectionReset => continue,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error.into()),
            };
            match Message::deserialize(&String::from_utf8_lossy(&buffer[..length])) {
                Ok(msg) => {
                    if let ControlFlow::Break(value) = callback(msg, addr) {
                        return Ok(value);
                    }
                }
                Err(error) => debug!("ignoring a datagram from {addr}: {error}"),
            }
        }
    }

    fn ports(first: u16) -> RangeInclusive<u16> {
        first..=first.saturating_add(Self::PORT_COUNT - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::MessageType;

    fn bind(port: u16) -> (UDPHandler, SocketAddr) {
        let handler = UDPHandler::bind(Ipv4Addr::LOCALHOST, port).unwrap();
        let addr = handler.socket.local_addr().unwrap();
        (handler, addr)
    }

    #[test]
    fn a_second_server_takes_a_neighbouring_port_and_stays_on_loopback() {
        let (_first, taken) = bind(0);
        let (second, addr) = bind(taken.port());
        assert!(addr != taken && UDPHandler::ports(taken.port()).contains(&addr.port()));
        assert!(addr.ip().is_loopback() && second.broadcast_ip.is_loopback());
    }

    #[test]
    fn listening_skips_what_is_no_message() {
        let ((sender, from), (receiver, to)) = (bind(0), bind(0));
        let msg = Message::new(MessageType::Discovery, "n1");
        sender.socket.send_to(b"\xff noise", to).unwrap();
        sender.send_to(&msg, to).unwrap();
        let heard = receiver.listen(|msg, addr| ControlFlow::Break((msg, addr)));
        assert_eq!(heard.unwrap(), (msg, from));
    }
}
