//! Records what happens between the servers, in order, while a test listens.

use std::collections::BTreeMap;

use super::{End, TestCluster};
use crate::domain::{NodeId, RoomId};
use crate::protocol::{Envelope, Message};

/// An event in the story of a test ([`TestCluster::story`]).
pub(in crate::server) enum Event {
    /// The server delivered this message to its copy of the room.
    Held(NodeId, Message),
    /// The server holds this message back until earlier ones arrive.
    HeldBack(NodeId, Message),
    /// The message is on the server's disk.
    Synced(NodeId, Message),
    /// A server sent a message to another one.
    Sent(NodeId, NodeId, Envelope),
    /// A server sent a message to a client.
    Told(End, Envelope),
    /// A server closed a client's connection.
    Closed(End),
}

/// For each room, the number of delivered messages, and those held back.
pub(super) type Rooms = BTreeMap<RoomId, (usize, Vec<Message>)>;

impl TestCluster {
    pub(super) fn note(&mut self, event: impl FnOnce() -> Event) {
        if let Some(story) = &mut self.story {
            story.push(event());
        }
    }

    /// Records the messages that the rooms of `id` delivered or held back since the state `before`.
    pub(super) fn note_rooms(&mut self, id: &NodeId, before: &Rooms) {
        let Some(story) = &mut self.story else { return };
        for (room_id, room) in &self.nodes[id].node.managed_rooms {
            let (held, waiting) = before.get(room_id).cloned().unwrap_or_default();
            let history = &room.message_history;
            for msg in (held..history.len()).filter_map(|place| history.get(place)) {
                story.push(Event::Held(id.clone(), msg));
            }
            for msg in room.hold_back_queue.iter().filter(|msg| !waiting.contains(msg)) {
                story.push(Event::HeldBack(id.clone(), msg.clone()));
            }
        }
    }

    pub(super) fn rooms_of(&self, id: &NodeId) -> Rooms {
        if self.story.is_none() {
            return BTreeMap::new();
        }
        let rooms = self.nodes[id].node.managed_rooms.iter();
        rooms
            .map(|(room_id, room)| {
                let held_back = room.hold_back_queue.iter().cloned().collect();
                (room_id.clone(), (room.message_history.len(), held_back))
            })
            .collect()
    }
}
