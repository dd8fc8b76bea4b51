//! What a message is for.

use serde::{Deserialize, Serialize};

/// The kind of a [`Message`](super::Message). It decides what the message's `content` holds.
///
/// On the wire the variants are spelled as in the diagram: `ClientJoin` is `CLIENT_JOIN`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum MessageType {
    /// A client's first message on a connection: it says who the client is.
    ClientJoin,
    /// A client enters a room. The server confirms with the same type, and then sends the history.
    JoinRoom,
    /// A client leaves a room. The server confirms with the same type.
    LeaveRoom,
    /// A user's text, stamped with a vector clock. Without a room it is a server's error message.
    Chat,
    /// Servers and clients find each other. The content is a [`Discovery`](super::Discovery).
    Discovery,
    /// A probe, a reply or the result of an election.
    Election,
    /// A sign of life. The content is a [`Heartbeat`](super::Heartbeat).
    Heartbeat,
    /// A server shows its clock of a room, and so asks for the messages that it lacks. A client
    /// answers with one SYNC for each of those, whose content is the CHAT.
    Sync,
    /// The room has a new host. The content is the host's id.
    MetadataUpdate,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wire_has_the_diagrams_spelling() {
        let json = serde_json::to_string(&MessageType::MetadataUpdate).unwrap();
        assert_eq!(json, r#""METADATA_UPDATE""#);
    }
}
