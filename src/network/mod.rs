//! TCP and UDP: how messages get from one program to another.
//!
//! Must not know: rooms, elections, clocks. It moves frames and reports which connection they came from.
//!
//! ```text
//!    algorithms ──▶ Transport / Network (traits) ──▶ ConnectionManager ──▶ TCPConnection ──▶ socket
//!    reader thread: socket ──▶ framing ──▶ Message ──▶ callback
//! ```
//!
//! Reading order: [`transport`] (what the algorithms see), [`framing`], [`translator`], `web_socket`, [`frames`], [`batch`], [`tls`],
//! [`tcp_connection`], [`send_queue`], [`outgoing`], [`flusher`], [`deferred`], [`connection_manager`], [`admission`], [`turns`], [`budget`],
//! [`readers`], [`listener`], [`udp_handler`]. [`interfaces`] and [`health_check`] exchange no messages.

pub mod transport;

pub(crate) mod translator;

pub mod framing;

pub mod frames;

pub(crate) mod web_socket;

pub(crate) mod batch;

pub mod tls;

pub(crate) mod tcp_connection;

pub(crate) mod transfer;

mod send_queue;

pub(crate) mod outgoing;

mod flusher;

mod deferred;

mod pacer;

pub mod budget;

pub(crate) mod backoff;
pub(crate) mod fairness;

pub mod connection_manager;

mod admission;

mod turns;

pub mod readers;

pub mod listener;

pub mod udp_handler;

pub mod interfaces;

pub(crate) mod health_check;
pub(crate) mod host_names;

pub(crate) mod http_client;

pub(crate) use admission::CLIENT_SETTINGS;
pub use batch::Batch;
pub(crate) use batch::Inbound;
pub use connection_manager::ConnectionManager;
pub use frames::Frames;
pub(crate) use listener::bind_listener;
pub use listener::{accept_loop, wake_listener};
pub use pacer::Pace;
pub use readers::Received;
pub(crate) use tcp_connection::TlsSettings;
pub use tcp_connection::{ConnectionSettings, TCPConnection};
pub use transport::{ConnId, Network, Transport};
pub use udp_handler::UDPHandler;
