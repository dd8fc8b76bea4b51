//! The content of a HEARTBEAT message.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The two kinds of process. The diagram uses a `String`; an enum cannot be misspelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NodeType {
    /// A `ServerNode`.
    Server,
    /// A `ChatClient`.
    Client,
}

/// A sign of life. A server sends one at regular intervals, and a client answers each that it gets.
#[derive(Debug, Serialize, Deserialize)]
pub struct Heartbeat {
    /// What the sender is. With the sender's id it names the timer that this heartbeat resets.
    pub node_type: NodeType,
    /// A server's table of hosts. Followers adopt the leader's, in case they missed an update.
    #[serde(default)]
    pub room_locations: BTreeMap<String, String>,
}

impl Heartbeat {
    /// A client's answer.
    pub fn of_client() -> Heartbeat {
        Heartbeat { node_type: NodeType::Client, room_locations: BTreeMap::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_need_not_send_a_table() {
        let heartbeat: Heartbeat = serde_json::from_str(r#"{"node_type":"Client"}"#).unwrap();
        assert_eq!((heartbeat.node_type, heartbeat.room_locations.len()), (NodeType::Client, 0));
    }
}
