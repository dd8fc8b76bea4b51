//! Checks whether another node accepts connections on its port.
//!
//! No data is sent: the other side sees a connection that closes at once.

use std::io::{self, ErrorKind};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use super::connection_manager::dial;

/// Succeeds if `address` (`host:port`) accepts a connection. Blocks up to `timeout`,
/// and while the system resolves the name. Of a name with several addresses it tries the first.
pub(crate) fn is_node_alive(address: &str, timeout: Duration) -> io::Result<()> {
    let no_address = || io::Error::new(ErrorKind::NotFound, "the name has no address");
    let address = address.to_socket_addrs()?.next().ok_or_else(no_address)?;
    dial(address, timeout).map(drop)
}

/// Connects to `address` (`host:port`) for a short check. Each address of its name, each read and each write may take three seconds.
pub(crate) fn connect(address: &str) -> io::Result<TcpStream> {
    let timeout = Duration::from_secs(3);
    let mut socket = Err(io::Error::new(ErrorKind::NotFound, "the name has no address"));
    for address in address.to_socket_addrs()? {
        socket = socket.or_else(|_| dial(address, timeout));
    }
    let socket = socket?;
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))?;
    Ok(socket)
}

#[cfg(test)]
mod tests;
