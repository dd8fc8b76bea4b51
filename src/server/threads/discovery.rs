//! The socket for discovery, and the thread `udp-listener`.

use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::Shell;
use crate::error::StartError;
use crate::network::UDPHandler;
use crate::server::settings::NodeConfig;

impl Shell {
    /// The body of `udp-listener`.
    pub(super) fn listen_udp(self: &Arc<Self>) {
        let Some((udp, _)) = &self.udp else { return };
        let receive = |msg, from| {
            self.step(|node, step| node.handle_udp_message(&msg, from, step));
            self.start_dials();
            ControlFlow::Continue(())
        };
        let mut has_warned = false;
        let is_flooded = || {
            let waits = self.step(|node, step| node.core.note_udp_flood(step));
            if waits && !std::mem::replace(&mut has_warned, true) {
                log::warn!(
                    "the discovery port is flooded, so this server founds no cluster; start it with --peers, or alone with --no-discovery"
                );
            }
        };
        udp.listen_for_floods(self.threads.stopped(), receive, is_flooded);
    }
}

/// The discovery socket of the server at `address`. `None` if it cannot be opened, and the server can do without it.
pub(super) fn open(
    port: u16,
    address: SocketAddr,
    config: &mut NodeConfig,
) -> Result<Option<UDPHandler>, StartError> {
    let is_local = address.ip().is_loopback();
    let opened = if is_local { UDPHandler::bind_local(port) } else { UDPHandler::bind(port) };
    let error = match opened {
        Ok(udp) => return Ok(Some(udp)),
        Err(error) => error,
    };
    let problem = format!("cannot open the UDP port {port} for discovery: {error}");
    // The loopback of macOS has no broadcast address, so no other port would help.
    let is_impossible = is_local && error.kind() == std::io::ErrorKind::AddrNotAvailable;
    if config.peers.is_empty() && !is_impossible {
        let remedy = "choose another --discovery-port, or --no-discovery with --peers";
        return Err(StartError::Other(format!("{problem}; {remedy}")));
    }
    log::warn!("{problem}; going on without it: servers need --peers, and clients --connect");
    config.discovery = false;
    Ok(None)
}
