//! The values that servers and clients share. Nothing here knows of sockets, threads or time.

mod discovery;
mod heartbeat;
mod message;
mod message_type;
pub mod names;
mod room;
mod vector_clock;

pub use discovery::{Directory, Discovery, ServerInfo};
pub use heartbeat::{Heartbeat, NodeType};
pub use message::Message;
pub use message_type::MessageType;
pub use room::Room;
pub use vector_clock::VectorClock;
