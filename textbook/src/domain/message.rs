//! The one envelope for everything that travels between processes.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{MessageType, VectorClock, names};
use crate::error::{Error, Result};

/// A message. It owns its type and its clock: the diagram's filled diamond is a plain field.
///
/// `derive` writes the conversion to and from JSON. A field with `default` may be missing there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// Stays the same when the message is forwarded or sent again, so a client can show it once.
    pub message_id: String,
    /// What the message is for.
    pub message_type: MessageType,
    /// The author. A server that forwards a CHAT leaves the client's id here.
    pub sender_id: String,
    /// The room that the message is about, or empty.
    #[serde(default)]
    pub room_id: String,
    /// A user's text, or JSON whose form depends on the type.
    #[serde(default)]
    pub content: String,
    /// In a CHAT, a JOIN_ROOM and a server's SYNC: what the sender had seen of the room.
    #[serde(default)]
    pub vector_clock: VectorClock,
}

impl Message {
    /// A message with a new id, and no room, content or clock.
    pub fn new(message_type: MessageType, sender_id: &str) -> Message {
        Message {
            message_id: names::random_id(),
            message_type,
            sender_id: sender_id.to_string(),
            room_id: String::new(),
            content: String::new(),
            vector_clock: VectorClock::default(),
        }
    }

    /// A message about a room.
    pub fn in_room(message_type: MessageType, sender_id: &str, room_id: &str) -> Message {
        Message { room_id: room_id.to_string(), ..Message::new(message_type, sender_id) }
    }

    /// A message whose content is `body` as JSON.
    pub fn with_body(message_type: MessageType, sender_id: &str, body: &impl Serialize) -> Message {
        Message { content: to_json(body), ..Message::new(message_type, sender_id) }
    }

    /// Reads the content back. The caller names the type that it expects.
    pub fn body<T: DeserializeOwned>(&self) -> Result<T> {
        Ok(serde_json::from_str(&self.content)?)
    }

    /// A server's answer to bad input. The diagram has no type for it, so it is a CHAT in no room.
    pub fn error(server_id: &str, error: &Error) -> Message {
        Message { content: error.to_string(), ..Message::new(MessageType::Chat, server_id) }
    }

    /// Whether [`Message::error`] made this message.
    pub fn is_error(&self) -> bool {
        self.message_type == MessageType::Chat && self.room_id.is_empty()
    }

    /// Whether the owner of `clock` has this CHAT already.
    pub fn is_counted_in(&self, clock: &VectorClock) -> bool {
        self.vector_clock.get(&self.sender_id) <= clock.get(&self.sender_id)
    }

    /// The message as JSON.
    pub fn serialize(&self) -> String {
        to_json(self)
    }

    /// Reads and checks a message. All input from the network enters here.
    ///
    /// It has no `self`: this is Rust's form of the diagram's static method.
    pub fn deserialize(data: &str) -> Result<Message> {
        let msg: Message = serde_json::from_str(data)?;
        for id in [&msg.message_id, &msg.sender_id, &msg.room_id] {
            names::check_id(id)?;
        }
        for (node_id, count) in &msg.vector_clock.timestamps {
            names::check_id(node_id)?;
            if *count == 0 {
                return Err(Error::Invalid("a clock leaves out the entries that are 0".into()));
            }
        }
        Ok(msg)
    }
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("only a map whose keys are not strings has no JSON")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_survives_the_trip_through_json() {
        let mut msg = Message::in_room(MessageType::Chat, "alice", "lobby");
        msg.content = r#"a "quote", a \ and a 🦀"#.to_string();
        msg.vector_clock.increment("alice");
        assert_eq!(Message::deserialize(&msg.serialize()).unwrap(), msg);
    }

    #[test]
    fn a_body_comes_back_only_in_its_own_type() {
        let msg = Message::with_body(MessageType::Election, "n1", &[1, 2]);
        assert_eq!(msg.body::<Vec<u8>>().unwrap(), [1, 2]);
        assert!(msg.body::<String>().is_err());
    }

    #[test]
    fn bad_input_is_an_error() {
        let good =
            r#"{"message_id":"1","message_type":"CHAT","sender_id":"a","vector_clock":{"a":1}}"#;
        assert!(Message::deserialize(good).is_ok());
        for (from, to) in
            [("}}", ""), ("CHAT", "SHOUT"), (":1", ":0"), (":1", ":-1"), ("\"1", "\" ")]
        {
            let result = Message::deserialize(&good.replace(from, to));
            assert!(matches!(result, Err(Error::Invalid(_))), "{from} -> {to}");
        }
    }
}
