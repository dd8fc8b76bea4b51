//! The messages of the first project. `PROTOCOL.md` says when each is sent.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A count of messages for each client. Counts of 0 are left out.
pub(crate) type VectorClock = BTreeMap<String, u64>;

/// The envelope of everything that travels, by TCP and by UDP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(clippy::struct_field_names, reason = "these are the names on the wire")]
pub(crate) struct Message {
    pub(crate) message_id: String,
    pub(crate) message_type: MessageType,
    pub(crate) sender_id: String,
    #[serde(default)]
    pub(crate) room_id: String,
    /// A user's text, or JSON whose form depends on the type.
    #[serde(default)]
    pub(crate) content: String,
    #[serde(default)]
    pub(crate) vector_clock: VectorClock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum MessageType {
    ClientJoin,
    JoinRoom,
    LeaveRoom,
    Chat,
    Discovery,
    Election,
    Heartbeat,
    Sync,
    MetadataUpdate,
}

impl Message {
    /// A message with a random id, and no room, content or clock.
    pub(crate) fn new(message_type: MessageType, sender_id: &str) -> Message {
        Message {
            message_id: format!("{:016x}", RandomState::new().hash_one(())),
            message_type,
            sender_id: sender_id.into(),
            room_id: String::new(),
            content: String::new(),
            vector_clock: VectorClock::new(),
        }
    }

    pub(crate) fn in_room(message_type: MessageType, sender_id: &str, room_id: &str) -> Message {
        Message { room_id: room_id.into(), ..Message::new(message_type, sender_id) }
    }

    /// A message whose content is `body` as JSON.
    pub(crate) fn with_body(
        message_type: MessageType,
        sender_id: &str,
        body: &impl Serialize,
    ) -> Message {
        let content = serde_json::to_string(body).expect("the keys of all maps are strings");
        Message { content, ..Message::new(message_type, sender_id) }
    }

    /// Reads the content back, as the type that the caller names.
    pub(crate) fn body<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_str(&self.content)
    }

    /// An error is a CHAT in no room.
    pub(crate) fn is_error(&self) -> bool {
        self.message_type == MessageType::Chat && self.room_id.is_empty()
    }
}

/// The body of DISCOVERY.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Discovery {
    /// A server's announcement.
    Server(ServerInfo),
    /// A client looks for the leader.
    Client,
    /// The leader's answer. `rooms` stays empty in this project.
    Rooms { rooms: Vec<serde_json::Value>, servers: BTreeMap<String, ServerInfo> },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ServerInfo {
    pub(crate) server_id: String,
    pub(crate) ip_address: String,
    pub(crate) port: u16,
    /// Stays 0 in this project.
    pub(crate) number_of_rooms: usize,
}

/// The body of HEARTBEAT.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    /// What the sender is.
    pub(crate) node_type: NodeType,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum NodeType {
    Server,
    Client,
}

/// The body of ELECTION: the sender's ring, and what it says.
pub(crate) type Election = (Vec<String>, ElectionMessage);

/// `id` is the candidate, `k` its phase, and `d` the hops that the probe has made when it arrives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ElectionMessage {
    Probe { id: String, k: u32, d: u32, direction: Direction },
    Reply { id: String, k: u32, direction: Direction },
    Leader { id: String },
}

/// The way in which a message travels: `Left` to lower ids, `Right` to higher ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Direction {
    Left,
    Right,
}
