//! A chat room, as one server or client holds it.
//!
//! Every server has a replica of every room, so a room outlives any one server.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use super::{Message, VectorClock, names};
use crate::error::{Error, Result};

/// One replica of a room.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Room {
    /// The room's name.
    pub room_id: String,
    /// The members that are connected to this server.
    pub client_ids: Vec<String>,
    /// The delivered messages. Each stands after all its causes.
    pub message_history: Vec<Message>,
    /// The messages that arrived before one of their causes.
    pub hold_back_queue: Vec<Message>,
    /// The server to which the room's clients are sent, and which keeps all replicas complete.
    /// `None` until the leader has chosen one.
    ///
    /// The diagram has a `ServerNode` here. That node is usually in another process, where no
    /// reference can point, so this is its id.
    pub host: Option<String>,
    /// Counts the messages in `message_history` by their sender.
    pub vector_clock: VectorClock,
}

impl Room {
    /// An empty room without a host.
    pub fn new(room_id: &str) -> Room {
        Room { room_id: room_id.to_string(), ..Room::default() }
    }

    /// A copy for the list of rooms: without members and messages, so that it fits a datagram.
    #[must_use]
    pub fn copy(&self) -> Room {
        Room { host: self.host.clone(), ..Room::new(&self.room_id) }
    }

    /// Whether the client is a member at this server.
    pub fn has_client(&self, client_id: &str) -> bool {
        self.client_ids.iter().any(|id| id == client_id)
    }

    /// Makes the client a member, unless it is one.
    pub fn add_client(&mut self, client_id: &str) {
        if !self.has_client(client_id) {
            self.client_ids.push(client_id.to_string());
        }
    }

    /// Removes the client, if it is a member.
    pub fn remove_client(&mut self, client_id: &str) {
        self.client_ids.retain(|id| id != client_id);
    }

    /// Checks a message that comes straight from its author.
    pub fn check_new_message(&self, msg: &Message) -> Result<()> {
        if !self.has_client(&msg.sender_id) {
            return Err(Error::Invalid(format!("join {} first", self.room_id)));
        }
        // A client has seen only what this replica has delivered, or has brought the rest along when
        // it resumed. So its message cannot be early.
        if !self.vector_clock.is_causally_ready(&msg.vector_clock, &msg.sender_id) {
            return Err(Error::Invalid(format!("the clock must follow {}", self.vector_clock)));
        }
        names::check_text(&msg.content)
    }

    /// Appends a message whose causes are all in the history, and advances the clock.
    ///
    /// `msg` has no `&`: the room takes the message over, and the caller cannot use it afterwards.
    pub fn add_message(&mut self, msg: Message) {
        self.vector_clock.merge(&msg.vector_clock);
        self.message_history.push(msg);
    }

    /// Whether `msg` is in the history. The clocks tell, without a search.
    pub fn has_delivered(&self, msg: &Message) -> bool {
        msg.vector_clock.compare(&self.vector_clock).is_some_and(Ordering::is_le)
    }

    /// The messages that the owner of `clock` has not seen, causes first.
    pub fn messages_after(&self, clock: &VectorClock) -> impl Iterator<Item = &Message> {
        self.message_history.iter().filter(|msg| !msg.is_counted_in(clock))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::MessageType;

    /// Adds a message of a sender that has seen the whole history.
    fn say(room: &mut Room, sender: &str) -> Message {
        let mut msg = Message::in_room(MessageType::Chat, sender, "lobby");
        msg.vector_clock = room.vector_clock.copy();
        msg.vector_clock.increment(sender);
        assert!(!room.has_delivered(&msg));
        room.add_message(msg.clone());
        msg
    }

    #[test]
    fn a_client_is_a_member_once() {
        let mut room = Room::new("lobby");
        ["alice", "bob", "alice"].iter().for_each(|id| room.add_client(id));
        room.remove_client("bob");
        assert_eq!(room.client_ids, ["alice"]);
    }

    #[test]
    fn a_clock_tells_what_was_delivered_and_what_is_missing() {
        let mut room = Room::new("lobby");
        let question = say(&mut room, "alice");
        let answer = say(&mut room, "bob");
        assert!(room.has_delivered(&question) && room.has_delivered(&answer));
        assert!(room.messages_after(&question.vector_clock).eq([&answer]));
    }

    #[test]
    fn a_copy_has_the_host_but_no_messages() {
        let mut room = Room { host: Some("n2".into()), ..Room::new("lobby") };
        say(&mut room, "alice");
        let copy = room.copy();
        assert_eq!((copy.host.as_deref(), copy.message_history.len()), (Some("n2"), 0));
    }
}
