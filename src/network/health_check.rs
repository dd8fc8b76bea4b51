//! Checks whether another node accepts connections on its port.
//!
//! No data is sent: the other side sees a connection that closes at once.

use std::io::{self, ErrorKind};
use std::net::ToSocketAddrs;
use std::time::Duration;

use super::connection_manager::dial;

/// Succeeds if `address` (`host:port`) accepts a connection. Blocks up to `timeout`,
/// and while the system resolves the name. Of a name with several addresses it tries the first.
pub fn is_node_alive(address: &str, timeout: Duration) -> io::Result<()> {
    let no_address = || io::Error::new(ErrorKind::NotFound, "the name has no address");
    let address = address.to_socket_addrs()?.next().ok_or_else(no_address)?;
    dial(address, timeout).map(drop)
}

#[cfg(test)]
mod tests;
