//! The data types that servers and clients share.
//!
//! Must not know: sockets, files, locks, threads, clocks. Everything here is plain data with deterministic methods, so the simulator, the
//! servers and the clients can all use it.
//!
//! Reading order: [`ids`], [`checked`], [`key`], [`secret`], [`vector_clock`], [`timestamp`]. [`protocol`](crate::protocol) builds on them.

mod chain_head;
pub mod checked;
pub mod cluster_id;
pub mod ids;
pub mod key;
pub mod vector_clock;

pub(crate) mod email;
pub(crate) mod emoji;
pub(crate) mod excluded;
pub(crate) mod formatting;
pub(crate) mod fragments;
pub(crate) mod host_name;
pub(crate) mod keyed_id;
pub(crate) mod letters;
pub(crate) mod markup;
pub mod mentions;
pub(crate) mod message_link;
pub(crate) mod shown_names;
pub(crate) mod sight;
pub(crate) mod spelling;

pub(crate) mod outbound;
pub(crate) mod plural;
pub(crate) mod provider;

pub mod secret;
pub(crate) mod sentence;
mod server_state;
pub(crate) mod ticket;
pub mod token;

pub(crate) mod columns;

pub mod timestamp;

pub(crate) mod fast_map;
pub(crate) mod hash;

pub mod input;
pub mod visible;

pub use chain_head::ChainHead;
pub use checked::Address;
pub(crate) use checked::ClusterName;
pub use cluster_id::ClusterId;
pub use ids::{Incarnation, Index, NodeId, RoomId, Term, UserId};
pub use key::Key;
pub use secret::{Secret, SecretText};
pub use server_state::ServerState;
pub use token::Token;
pub(crate) use token::TokenId;
pub use vector_clock::VectorClock;
