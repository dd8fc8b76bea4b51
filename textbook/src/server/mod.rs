//! The server: four algorithms, and the [`ServerNode`] that owns them and runs them on threads.
//!
//! | part | question that it answers |
//! |---|---|
//! | [`CausalMulticastHandler`] | When may a message be shown? |
//! | [`FailureDetector`] | Who is still alive? |
//! | [`ElectionModule`] | Who leads? |
//! | [`MetadataStore`] | Which server hosts which room? |
//!
//! The parts have no thread, lock, socket or clock. They are given a message or the time, and send
//! through a [`Transport`](crate::network::Transport). So each can be read, and tested, on its own.
//!
//! In the diagram, two parts point back to their `ServerNode`. In Rust the node owns its parts.
//! With a reference back, a method of `ElectionModule` could reach the module as `self` and also as
//! `self.node.election_module`. Rust forbids that: `&mut self` must be the only way to the module.
//! So a part's field `node` holds just what the part must know about its node, and what the node
//! must learn is a return value.

mod causal_multicast_handler;
mod config;
mod election_message;
mod election_module;
mod election_thread;
mod failure_detector;
mod metadata_store;
mod reader_thread;
mod ring_neighbor;
mod server_node;
mod server_state;
mod shutdown;
mod slow_link;

pub use causal_multicast_handler::CausalMulticastHandler;
pub use config::ServerConfig;
pub use election_message::{Direction, ElectionMessage};
pub use election_module::ElectionModule;
pub use failure_detector::FailureDetector;
pub use metadata_store::MetadataStore;
pub use ring_neighbor::{RingNeighbor, RingPosition};
pub use server_node::{ServerNode, SharedNode};
pub use server_state::ServerState;
pub use shutdown::RunningNode;
pub use slow_link::SlowLink;
