//! The settings of connections.

use std::sync::Arc;

use crate::network::budget::{BUFFER_BYTES_MAX, Budget};
use crate::network::framing::FRAME_BYTES_MAX;
use crate::network::tls::{ClientTls, ServerTls};

/// The default limit for unidentified connections. Each can make the server hold about 100 KB, which no budget counts.
const STRANGERS_MAX: usize = 2048;

/// The settings of connections, shared by all connections of a program.
#[derive(Clone, Debug)]
pub struct ConnectionSettings {
    /// The longest frame that is accepted, in bytes.
    pub frame_bytes_max: usize,
    /// The queue limit for a client, in bytes. When it is exceeded, the client is closed with SLOW_CONSUMER.
    pub client_queue_bytes_max: usize,
    /// The queue limit for another server, in bytes. When it is exceeded, the link is reset.
    pub peer_queue_bytes_max: usize,
    /// The `sender_id` of a SLOW_CONSUMER error: the id of this server.
    pub sender_id: Arc<str>,
    /// The most connections ([`ConnectionManager::admit`](crate::network::ConnectionManager::admit)).
    pub connections_max: usize,
    /// The most connections that may be clients.
    pub clients_max: usize,
    /// The most connections that have not identified themselves. Half of them may be from one address of another machine.
    pub strangers_max: usize,
    /// The most clients from one address. Clients on this machine are not counted.
    pub clients_per_address_max: Option<usize>,
    /// The limit on the memory of all clients together. Clones share it.
    pub budget: Arc<Budget>,
    /// The use of TLS.
    pub tls: TlsSettings,
}

/// The use of TLS by a program. The default is none.
#[derive(Clone, Debug, Default)]
pub struct TlsSettings {
    /// For connections that it accepts.
    pub accepts: Option<Arc<ServerTls>>,
    /// For connections that it dials.
    pub dials: Option<ClientTls>,
}

impl ConnectionSettings {
    /// The defaults: frames of 1 MiB, queues of 8 MiB for a client and 64 MiB for a server, 256 MiB for all clients,
    /// and any number of identified connections.
    pub fn new(sender_id: &str) -> Self {
        Self {
            frame_bytes_max: FRAME_BYTES_MAX,
            client_queue_bytes_max: 8 * 1024 * 1024,
            peer_queue_bytes_max: 64 * 1024 * 1024,
            sender_id: sender_id.into(),
            connections_max: usize::MAX,
            clients_max: usize::MAX,
            strangers_max: STRANGERS_MAX,
            clients_per_address_max: None,
            budget: Budget::new(BUFFER_BYTES_MAX),
            tls: TlsSettings::default(),
        }
    }
}
