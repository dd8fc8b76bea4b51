//! Sockets that carry messages. Nothing here knows of rooms, leaders or causal order.
//!
//! All I/O blocks: a thread that reads sleeps until bytes arrive. That keeps the code sequential,
//! and costs one thread for each socket.

mod connection_manager;
mod tcp_connection;
mod transport;
mod udp_handler;

pub use connection_manager::ConnectionManager;
pub use tcp_connection::TCPConnection;
pub use transport::Transport;
pub use udp_handler::UDPHandler;

#[cfg(test)]
pub(crate) use {tcp_connection::tests::connected_pair, transport::tests::Outbox};
