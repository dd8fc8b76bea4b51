//! The messages, and how they travel in the frames of the class diagram's program.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use textbook::domain::{Message as Envelope, MessageType, names};
use textbook::error::{Error, Result};

/// A node's id, from 1. It is also the node's priority in an election.
pub type Id = u32;

/// The number of an election. Each new leader counts it up.
pub(crate) type Term = u64;

/// A time, in milliseconds since any fixed moment, or a span of time.
pub(crate) type Millis = u64;

/// The nodes of a cluster, with their addresses.
pub(crate) type Members = BTreeMap<Id, SocketAddr>;

/// The id under which all clients send.
pub(crate) const CLIENT: Id = 0;

/// A chat message with its sequence number: one line of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Entry {
    /// Its position in the total order, from 1.
    pub seq_no: u64,
    /// The term of the leader that gave it its number.
    pub term: Term,
    /// The node at which it was written.
    pub sender_id: Id,
    /// What was written.
    pub text: String,
}

impl Entry {
    /// An entry with these fields.
    pub fn new(seq_no: u64, term: Term, sender_id: Id, text: &str) -> Entry {
        Entry { seq_no, term, sender_id, text: text.to_string() }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[seq={}] node_{}: {}", self.seq_no, self.sender_id, self.text)
    }
}

/// What nodes and clients send. In JSON it looks like `{"CATCHUP_REQ":40}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[non_exhaustive]
pub enum Message {
    /// The sender's term, and the members that it knows, itself included.
    Join(Term, Members),
    /// The leader of this term is alive.
    Heartbeat(Term),
    /// Asks whether a higher id is alive.
    Election,
    /// The answer of a higher id.
    ElectionOk,
    /// The sender leads in this term.
    Coordinator(Term),
    /// A text on its way to the leader, and the node at which it was written.
    Chat(Id, String),
    /// A text with its sequence number.
    SeqChat(Entry),
    /// Requests all entries after this sequence number. A client gets its request back after them.
    CatchupReq(u64),
}

impl Message {
    /// The envelope's own type has no meaning here: the content names ours.
    pub(crate) fn seal(&self, from: Id) -> Envelope {
        Envelope::with_body(MessageType::Sync, &from.to_string(), self)
    }

    /// The sender and the message. All input from the network enters here.
    pub(crate) fn open(envelope: &Envelope) -> Result<(Id, Message)> {
        if envelope.is_error() {
            return Err(Error::Invalid(envelope.content.clone()));
        }
        let message = envelope.body()?;
        if let Message::Chat(_, text) | Message::SeqChat(Entry { text, .. }) = &message {
            names::check_text(text)?;
        }
        Ok((serde_json::from_str(&envelope.sender_id)?, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_travels_under_its_name() {
        let envelope = Message::CatchupReq(40).seal(2);
        assert_eq!(envelope.content, r#"{"CATCHUP_REQ":40}"#);
        assert_eq!(Message::open(&envelope).unwrap(), (2, Message::CatchupReq(40)));
    }

    #[test]
    fn bad_input_is_an_error() {
        assert!(Message::open(&Message::Chat(1, "\x1b[2J".into()).seal(1)).is_err());
        let nameless = Envelope { sender_id: "n1".into(), ..Message::Election.seal(1) };
        assert!(Message::open(&nameless).is_err());
    }
}
