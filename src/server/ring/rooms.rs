//! Rooms on several servers: which servers replicate a room, and what its members are shown.
//!
//! ```text
//!   replicas(room) = host, its right neighbour, every server with a member in it
//! ```
//!
//! The leader names the host in `room_locations`. The other replicas follow from the ring and the presence of clients,
//! which every server knows, so no messages are needed to agree on them. A server that becomes a replica creates an
//! empty copy and requests what it lacks from another replica ([`sync`](crate::server::ring::sync)).

use std::collections::BTreeSet;

use crate::domain::{NodeId, RoomId, VectorClock};
use crate::protocol::stamped_chat::push_delivered;
use crate::protocol::{Frame, Message, StampedChat};
use crate::server::core::Core;
use crate::server::core::neighbours::ServerInfo;
use crate::server::core::room::Room;
use crate::server::planted;
use crate::server::ring::Ring;
use crate::server::step::Step;

impl Ring {
    /// The live servers that replicate `room_id`.
    pub(crate) fn replicas_of(&self, core: &Core, room_id: &str) -> BTreeSet<NodeId> {
        let mut replicas = core.presence.nodes_in(room_id);
        if let Some(host) = self.metadata_store.host(room_id) {
            replicas.extend(core.keepers_of(host));
        }
        if self.wanted_rooms.contains_key(room_id) || self.candidates.is_on_its_own() {
            replicas.insert(core.server_id.clone());
        }
        replicas.retain(|id| {
            *id == core.server_id || core.servers.get(id).is_some_and(ServerInfo::is_live)
        });
        replicas
    }

    /// The copy of `room_id` here. Created if there is none.
    pub(crate) fn copy_of<'a>(&self, core: &'a mut Core, room_id: &str) -> &'a mut Room {
        let room = core.create_room(room_id);
        room.host = self.metadata_store.host(room_id).cloned();
        room
    }

    /// Updates the replicas of one room. Creates a copy here if this server is now a replica.
    pub(crate) fn reconcile_room(&mut self, core: &mut Core, room_id: &str, step: &Step) {
        let replicas = self.replicas_of(core, room_id);
        let replicates = replicas.contains(&core.server_id);
        if !replicates && !core.managed_rooms.contains_key(room_id) {
            return;
        }
        self.copy_of(core, room_id);
        if !replicates && planted::unshared_retired() {
            core.managed_rooms.swap_remove(room_id);
            self.causal_multicast_handler.drop_room(room_id);
            return;
        }
        let mut others = replicas;
        others.remove(&core.server_id);
        let replication = self.causal_multicast_handler.replication(room_id);
        let newcomers: Vec<NodeId> = others.difference(&replication.replicas).cloned().collect();
        replication.replicas = others;
        // A new replica learns the clock of this copy at once, and then requests what it lacks.
        for node_id in newcomers {
            self.send_clock(core, &node_id, room_id, step);
        }
        self.check_caught_up(core, room_id, step);
        if !replicates {
            // This copy no longer receives new messages. It must catch up before it is used again.
            let replication = self.causal_multicast_handler.replication(room_id);
            (replication.caught_up, replication.target) = (false, None);
        }
        self.causal_multicast_handler.mark_dirty(room_id);
    }

    /// Updates the replicas of every room, after the ring changed.
    pub(crate) fn reconcile_rooms(&mut self, core: &mut Core, step: &Step) {
        let located = self.metadata_store.room_locations().keys();
        let rooms: BTreeSet<RoomId> = located.chain(core.managed_rooms.keys()).cloned().collect();
        for room_id in rooms {
            self.reconcile_room(core, &room_id, step);
        }
    }
}

/// Whether the message at `place` repeats one that was already shown.
pub(crate) fn is_hidden(room: &Room, place: usize) -> bool {
    room.message_history.is_repeat(place) && !planted::no_duplicate_check()
}

/// Advances `position` past the message at `place`, which is shown now or was shown under another stamp.
pub(crate) fn count_shown(room: &Room, place: usize, position: &mut VectorClock) {
    let (origin, count) = room.message_history.stamp_at(place);
    position.raise(origin, count);
    if planted::greatest_stamp() {
        for place in room.message_history.places_of_same(place) {
            let (origin, count) = room.message_history.stamp_at(place);
            position.raise(origin, count);
        }
    }
}

/// Whether `after` covers any stamp of the message at `place`. Repeats of the message have stamps of their own.
pub(crate) fn is_covered(room: &Room, place: usize, after: Option<&VectorClock>) -> bool {
    let Some(after) = after else { return false };
    let stamps = if planted::first_stamp_only() { 1 } else { usize::MAX };
    room.message_history.places_of_same(place).take(stamps).any(|place| {
        let (origin, count) = room.message_history.stamp_at(place);
        after.get(origin) >= count
    })
}

/// A message as members see it: with the position after it, and without the session and the stamp.
pub(crate) fn delivered(msg: &Message, position: &VectorClock) -> Frame {
    let (mut json, mut frame) = (Vec::new(), Vec::new());
    if let Some(chat) = StampedChat::of(msg) {
        let written = chat.write(&mut json);
        push_delivered(&written.json[..written.shown_bytes], msg.timestamp, position, &mut frame);
    }
    frame.into()
}
