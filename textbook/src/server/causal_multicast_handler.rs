//! Causal multicast (Birman, Schiper and Stephenson, 1991): no reply is shown before its cause.
//!
//! A server sends each message of its own clients to all other servers. Each link keeps its order,
//! but one link can be slower than two others:
//!
//! ```text
//!   n1 ── "Lunch?" ──▶ n2 ── "Yes!" ──▶ n3     "Yes!" arrives first, and waits in the
//!    └─ ─ ─ ─ ─ ─ ─ "Lunch?" ─ ─ ─ ─ ─ ─ ┘     hold-back queue until "Lunch?" is delivered.
//! ```
//!
//! Concurrent messages are not ordered: two servers may deliver them in different orders.
//!
//! If n1 dies before its slow message arrives, n3 would wait for ever. So the room's host and the
//! other servers regularly show each other their clocks (SYNC), and send what the other lacks. A
//! server that has just started gets the history in the same way.

use log::{debug, info};

use crate::domain::{Message, MessageType, Room};
use crate::network::Transport;

/// The most messages that wait in one room. Further ones are dropped, and SYNC brings them again.
const HOLD_BACK_MAX: usize = 500;
/// The most messages in answer to one SYNC, so that a long history does not delay heartbeats.
const SYNC_BATCH_MAX: usize = 500;

/// Delivers the messages of all rooms.
///
/// It owns no room, but borrows one for each call: `&mut Room` is the diagram's arrow "modifies".
#[derive(Debug)]
pub struct CausalMulticastHandler {
    /// The id of the node that owns this handler.
    node: String,
}

impl CausalMulticastHandler {
    /// The handler of a server.
    pub fn new(server_id: &str) -> CausalMulticastHandler {
        CausalMulticastHandler { node: server_id.to_string() }
    }

    /// Takes a CHAT, which may be early or a duplicate. Each is delivered once, after its causes.
    pub fn handle_chat_message(&self, msg: Message, room: &mut Room, cm: &impl Transport) {
        // LAB hold-back: Drop a duplicate, deliver what is ready, and `hold_back` the rest.
        if room.has_delivered(&msg) || room.hold_back_queue.contains(&msg) {
            return;
        }
        if room.vector_clock.is_causally_ready(&msg.vector_clock, &msg.sender_id) {
            self.deliver_and_multicast(msg, room, cm);
            self.check_queue_recursively(room, cm);
        } else {
            self.hold_back(msg, room);
        }
        // END LAB
    }

    /// Delivers the waiting messages that have become ready. Each may release another.
    fn check_queue_recursively(&self, room: &mut Room, cm: &impl Transport) {
        // LAB hold-back: Take a ready message out of the queue, deliver it, and look again.
        let is_ready =
            |msg: &Message| room.vector_clock.is_causally_ready(&msg.vector_clock, &msg.sender_id);
        if let Some(index) = room.hold_back_queue.iter().position(is_ready) {
            let msg = room.hold_back_queue.remove(index);
            self.deliver_and_multicast(msg, room, cm);
            self.check_queue_recursively(room, cm);
        }
        // END LAB
    }

    fn hold_back(&self, msg: Message, room: &mut Room) {
        if room.hold_back_queue.len() < HOLD_BACK_MAX {
            let (stamp, clock) = (&msg.vector_clock, &room.vector_clock);
            info!("{} holds back {stamp}: {} is at {clock}", self.node, room.room_id);
            room.hold_back_queue.push(msg);
        }
    }

    fn deliver_and_multicast(&self, msg: Message, room: &mut Room, cm: &impl Transport) {
        // Only this order compiles: `multicast` borrows the message, `add_message` takes it.
        self.multicast(&msg, room, cm);
        room.add_message(msg);
    }

    /// Sends a message to the members at this server. If one of them wrote it, also to all servers.
    pub fn multicast(&self, msg: &Message, room: &Room, cm: &impl Transport) {
        debug!("{} delivers {} in {}", self.node, msg.vector_clock, room.room_id);
        if room.has_client(&msg.sender_id) {
            cm.broadcast_to_all(msg);
        }
        for client_id in &room.client_ids {
            cm.send_to_node(client_id, msg);
        }
    }

    /// Asks for what this replica lacks. The host asks everybody; the others ask the host.
    pub fn send_sync(&self, room: &Room, cm: &impl Transport) {
        let sync = self.construct_sync(room);
        match &room.host {
            Some(host) if *host != self.node => cm.send_to_node(host, &sync),
            _ => cm.broadcast_to_all(&sync),
        }
    }

    /// A SYNC that shows the room's clock.
    pub fn construct_sync(&self, room: &Room) -> Message {
        let sync = Message::in_room(MessageType::Sync, &self.node, &room.room_id);
        Message { vector_clock: room.vector_clock.copy(), ..sync }
    }

    /// Answers another server's SYNC.
    pub fn handle_sync(sync: &Message, room: &Room, cm: &impl Transport) {
        for msg in room.messages_after(&sync.vector_clock).take(SYNC_BATCH_MAX) {
            cm.send_to_node(&sync.sender_id, msg);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::VectorClock;
    use crate::network::Outbox;

    /// Messages with the texts 0, 1, 2, …, by alice and bob in turn. Each answers the one before.
    fn dialogue(length: usize) -> Vec<Message> {
        let mut clock = VectorClock::default();
        let message = |(number, sender): (usize, &str)| {
            clock.increment(sender);
            let chat = Message::in_room(MessageType::Chat, sender, "lobby");
            Message { content: number.to_string(), vector_clock: clock.copy(), ..chat }
        };
        (0..length).zip(["alice", "bob"].into_iter().cycle()).map(message).collect()
    }

    /// The room of server n1, with one member, after `messages` have arrived.
    fn receive<'a>(member: &str, messages: impl Iterator<Item = &'a Message>) -> (Room, Outbox) {
        let (mut room, cm) = (Room::new("lobby"), Outbox::default());
        room.add_client(member);
        for msg in messages {
            CausalMulticastHandler::new("n1").handle_chat_message(msg.clone(), &mut room, &cm);
        }
        (room, cm)
    }

    #[test]
    fn replies_wait_for_their_causes_and_duplicates_are_dropped() {
        let messages = dialogue(3);
        let (room, cm) = receive("carol", [2, 1, 2, 0, 1].iter().map(|&i| &messages[i]));
        assert_eq!(cm.take(), ["carol: 0", "carol: 1", "carol: 2"]);
        assert!(room.hold_back_queue.is_empty());
    }

    #[test]
    fn only_the_authors_server_tells_the_other_servers() {
        let (_, cm) = receive("alice", dialogue(2).iter());
        assert_eq!(cm.take(), ["all: 0", "alice: 0", "alice: 1"]);
    }

    #[test]
    fn a_full_queue_drops_messages_and_still_drains() {
        let messages = dialogue(HOLD_BACK_MAX + 9);
        let (room, _) = receive("carol", messages[1..].iter().chain(&messages[..1]));
        assert_eq!(room.message_history, messages[..=HOLD_BACK_MAX]);
    }

    #[test]
    fn a_replica_gets_from_the_host_what_it_lacks() {
        let (messages, cm) = (dialogue(3), Outbox::default());
        let (complete, _) = receive("carol", messages.iter());
        let (mut behind, _) = receive("dave", messages[..1].iter());
        behind.host = Some("n1".into());
        CausalMulticastHandler::new("n2").send_sync(&behind, &cm);
        let (to, sync) = cm.sent.take().remove(0);
        assert_eq!(to, "n1");
        CausalMulticastHandler::handle_sync(&sync, &complete, &cm);
        assert_eq!(cm.take(), ["n2: 1", "n2: 2"]);
    }
}
