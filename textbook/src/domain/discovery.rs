//! The content of a DISCOVERY message.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Room;

/// The three things that discovery says. Each variant of a Rust enum can carry data of its own.
#[derive(Debug, Serialize, Deserialize)]
pub enum Discovery {
    /// A server says "I am here": by UDP to everybody, and as its first message on a connection.
    Server(ServerInfo),
    /// A client asks "where is the room that this message names?"
    Client,
    /// The leader answers the client.
    Rooms(Directory),
}

/// What a server says about itself: the `dict` in the diagram's `servers`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerInfo {
    /// The server's id.
    pub server_id: String,
    /// The address at which it accepts connections.
    pub ip_address: String,
    /// Its TCP port.
    pub port: u16,
    /// How many rooms it hosts. The leader gives a new room to the server with the fewest.
    pub number_of_rooms: usize,
}

/// All that a client needs to find a room.
#[derive(Debug, Serialize, Deserialize)]
pub struct Directory {
    /// The rooms, each with its host.
    pub rooms: Vec<Room>,
    /// The live servers, by id.
    pub servers: BTreeMap<String, ServerInfo>,
}

impl Directory {
    /// The host of the room. If there is none, any server: it can tell the client why.
    pub fn server_for(&self, room_id: &str) -> Option<&ServerInfo> {
        let room = self.rooms.iter().find(|room| room.room_id == room_id);
        let host = room.and_then(|room| self.servers.get(room.host.as_ref()?));
        host.or(self.servers.values().next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_is_sent_to_the_host_of_its_room() {
        let server = |id: &str| {
            let (server_id, ip_address) = (id.to_string(), "127.0.0.1".to_string());
            (id.to_string(), ServerInfo { server_id, ip_address, port: 0, number_of_rooms: 0 })
        };
        let directory = Directory {
            rooms: vec![Room { host: Some("n2".into()), ..Room::new("lobby") }],
            servers: [server("n1"), server("n2")].into(),
        };
        assert_eq!(directory.server_for("lobby").unwrap().server_id, "n2");
        assert_eq!(directory.server_for("unknown").unwrap().server_id, "n1");
    }
}
