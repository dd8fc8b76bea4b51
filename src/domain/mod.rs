//! The data types that servers and clients share.
//!
//! Must not know: sockets, files, locks, threads, clocks. Everything here is plain data with deterministic methods, so the simulator, the
//! servers and the clients can all use it.
//!
//! Reading order: [`ids`], [`checked`], [`key`], [`secret`], [`vector_clock`], [`message`], [`content`], [`raft_content`], [`request_error`],
//! [`hold_back`], [`timestamp`], [`history`], [`room`].

mod chain_head;
pub mod checked;
pub mod cluster_id;
pub mod ids;
pub mod key;
pub(crate) mod sealed;
pub mod vector_clock;
pub(crate) mod webhook;

pub mod chat;
mod chat_text;
pub(crate) mod emoji;
pub(crate) mod excluded;
pub(crate) mod formatting;
pub(crate) mod host_name;
pub(crate) mod keyed_id;
pub(crate) mod letters;
pub(crate) mod markup;
pub mod mentions;
pub mod message;
pub(crate) mod message_link;
pub(crate) mod shown_names;
pub(crate) mod sight;
pub(crate) mod spelling;

pub mod content;
mod entry;
pub(crate) mod outbound;
pub(crate) mod plural;
pub(crate) mod provider;
pub mod raft_content;

pub(crate) mod refusal;
pub(crate) mod refusal_text;
pub(crate) mod request_checks;
pub(crate) mod request_error;
pub mod secret;
mod server_state;
pub(crate) mod ticket;
pub mod token;

pub(crate) mod hold_back;

pub(crate) mod columns;

pub mod history;
pub mod timestamp;

pub mod room;

pub(crate) mod fast_map;
pub(crate) mod hash;
mod json_object;
pub mod stamped_chat;

pub mod input;
pub mod visible;
pub(crate) mod wire;

pub use chain_head::ChainHead;
pub use chat::Chat;
pub(crate) use chat_text::{ChatText, TextKind};
pub use checked::Address;
pub(crate) use checked::ClusterName;
pub use cluster_id::ClusterId;
pub use entry::{Entry, Index};
pub use history::History;
pub use hold_back::HoldBackQueue;
pub use ids::{Incarnation, NodeId, Term};
pub use key::Key;
pub use message::{Content, Frame, Kind, Message, MessageType};
pub(crate) use refusal::{Cause, ErrorReply, RefusedRequest};
pub(crate) use request_error::RequestError;
pub use room::Room;
pub use secret::Secret;
pub use server_state::ServerState;
pub use stamped_chat::{StampedChat, WrittenChat};
pub use token::Token;
pub(crate) use token::TokenId;
pub use vector_clock::VectorClock;
