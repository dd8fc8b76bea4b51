//! The server: [`ServerNode`] and its parts.
//!
//! Must not know (outside [`threads`], `workers` and `plans`): sockets, files, clocks, threads. Each part receives `now` and a message or a
//! tick, and does I/O only through [`Transport`](crate::network::Transport), [`Network`](crate::network::Network) and
//! [`Storage`](crate::storage::Storage).
//!
//! # Lock order
//!
//! The queues of readers come first, then the node, then the locks of the connections, then leaves. `docs/internals/architecture.md` has the whole
//! order. The node is held for one batch of steps, never across a blocking call, and meanwhile channels are used only with `try_send`.

pub mod step;

pub mod election;

pub(crate) mod server_node;

pub mod core;
mod design;
mod engine;

pub mod ring;

pub mod replicated_log;

pub mod chat_state;
pub mod consensus;
mod packed;

pub mod settings;

pub(crate) mod plans;
pub mod planted;
pub(crate) mod terms;
pub mod threads;
pub(crate) mod workers;

#[cfg(any(test, fuzzing))]
#[cfg_attr(not(test), expect(dead_code, reason = "most of it is for tests"))]
#[expect(clippy::unwrap_used, reason = "Clippy knows tests by `cfg(test)` alone")]
pub(crate) mod test_cluster;
#[cfg(test)]
mod tests;

pub use crate::domain::ServerState;
pub use core::failure_detector::FailureDetector;
pub use core::health_checks::Failover;
pub use core::neighbours::RingNeighbor;
pub use design::Design;
pub use election::ElectionModule;
pub use ring::{metadata::MetadataStore, multicast::CausalMulticastHandler};
pub use server_node::ServerNode;
pub use step::{Flow, Step};
