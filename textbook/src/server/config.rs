//! What a server is told when it starts.

use std::net::Ipv4Addr;

use super::SlowLink;
use crate::network::UDPHandler;

/// The settings of one server.
#[derive(Debug)]
pub struct ServerConfig {
    /// The server's name. It must be unique. Ids compare as text, so `n9` is higher than `n10`.
    pub server_id: String,
    /// The address at which it listens.
    pub ip: Ipv4Addr,
    /// The TCP port at which it listens. With 0 the operating system chooses.
    pub port: u16,
    /// The port that it announces instead. Tests and graders put a proxy there, to delay or cut links.
    pub public_port: Option<u16>,
    /// The first discovery port. Servers with the same one form a cluster.
    pub discovery_port: u16,
    /// For experiments: the link on which chat messages arrive late.
    pub slow_link: Option<SlowLink>,
}

impl ServerConfig {
    /// The defaults: on this machine alone, at any free port.
    pub fn new(server_id: &str) -> ServerConfig {
        ServerConfig {
            server_id: server_id.to_string(),
            ip: Ipv4Addr::LOCALHOST,
            port: 0,
            public_port: None,
            discovery_port: UDPHandler::DEFAULT_PORT,
            slow_link: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn by_default_a_server_stays_on_this_machine_and_takes_any_port() {
        let config = ServerConfig::new("n1");
        assert!(config.ip.is_loopback());
        assert_eq!((config.port, config.public_port, config.discovery_port), (0, None, 5100));
    }
}
