//! Which server hosts which room.
//!
//! Only the leader chooses hosts, so that the servers agree. That is the purpose of the election.
//! Every server keeps the whole table, so that it survives the leader.

use std::collections::BTreeMap;

use log::info;

use crate::domain::{Message, MessageType, ServerInfo};
use crate::network::Transport;

/// One server's table of hosts.
#[derive(Debug)]
pub struct MetadataStore {
    /// The id of each room's host, by the room's id.
    pub room_locations: BTreeMap<String, String>,
    /// The id of the node that owns this table.
    node: String,
}

impl MetadataStore {
    /// An empty table.
    pub fn new(server_id: &str) -> MetadataStore {
        MetadataStore { room_locations: BTreeMap::new(), node: server_id.to_string() }
    }

    /// At the leader: gives a room without a live host to the least busy of `servers`.
    pub fn ensure_host(
        &mut self,
        room_id: &str,
        servers: &mut BTreeMap<String, ServerInfo>,
        cm: &impl Transport,
    ) {
        if self.room_locations.get(room_id).is_some_and(|host| servers.contains_key(host)) {
            return;
        }
        // Of equally busy servers, `rev` prefers the highest id.
        if let Some((id, server)) = servers.iter_mut().rev().min_by_key(|(_, s)| s.number_of_rooms)
        {
            // The server will report this itself, but the next room may come sooner.
            server.number_of_rooms = server.number_of_rooms.saturating_add(1);
            self.update_metadata(room_id, id, cm);
        }
    }

    /// At the leader: makes `server_id` the host of a room, and tells all servers.
    pub fn update_metadata(&mut self, room_id: &str, server_id: &str, cm: &impl Transport) {
        info!("{room_id} is hosted by {server_id}");
        self.room_locations.insert(room_id.to_string(), server_id.to_string());
        cm.broadcast_to_all(&self.construct_update(room_id, server_id));
    }

    /// At a follower: sends the table to a new leader, which may have just started.
    pub fn sync_with_leader(&self, leader_id: &str, cm: &impl Transport) {
        for (room_id, host) in &self.room_locations {
            cm.send_to_node(leader_id, &self.construct_update(room_id, host));
        }
    }

    /// Takes a METADATA_UPDATE. The leader's word replaces an entry; a follower's only fills a gap.
    pub fn handle_message(&mut self, msg: Message, is_from_leader: bool) {
        let Message { room_id, sender_id, content: new_host, .. } = msg;
        if is_from_leader || !self.room_locations.contains_key(&room_id) {
            self.room_locations.insert(room_id, new_host);
            return;
        }
        let host = &self.room_locations[&room_id];
        if *host != new_host {
            // Both hosts were chosen, as when a suspended leader returns. Our elections have no
            // numbers, so nobody can tell which choice is the later one. This server keeps its own.
            info!("{room_id} is hosted by {host}, although {sender_id} says {new_host}");
        }
    }

    fn construct_update(&self, room_id: &str, host: &str) -> Message {
        let update = Message::in_room(MessageType::MetadataUpdate, &self.node, room_id);
        Message { content: host.to_string(), ..update }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::Outbox;

    #[test]
    fn a_follower_adopts_each_choice_of_the_leader() {
        let (mut leader, mut follower) = (MetadataStore::new("n3"), MetadataStore::new("n1"));
        let cm = Outbox::default();
        leader.update_metadata("lobby", "n2", &cm);
        leader.update_metadata("lobby", "n3", &cm);
        cm.sent.take().into_iter().for_each(|(_, msg)| follower.handle_message(msg, true));
        assert_eq!(follower.room_locations["lobby"], "n3");
    }

    #[test]
    fn a_new_leader_learns_the_table_but_keeps_its_own_choices() {
        let (mut leader, mut follower) = (MetadataStore::new("n3"), MetadataStore::new("n1"));
        let cm = Outbox::default();
        leader.room_locations.insert("lobby".into(), "n3".into());
        follower.room_locations.extend(["lobby", "rust"].map(|room| (room.into(), "n1".into())));
        follower.sync_with_leader("n3", &cm);
        cm.sent.take().into_iter().for_each(|(_, msg)| leader.handle_message(msg, false));
        assert!(leader.room_locations.values().eq(["n3", "n1"]));
    }
}
