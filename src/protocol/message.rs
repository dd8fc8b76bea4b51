//! [`Message`], the form of everything that clients and servers exchange: one JSON object on the wire.
//!
//! ```text
//!   {"message_id":"a-1","type":"CHAT","sender_id":"alice","room_id":"lobby","content":"hello"}
//!    └ chosen by the sender          └ user or node      └ absent = none  └ a text, or an object
//! ```
//!
//! Empty fields are left out. Unknown fields are ignored, so old and new nodes can talk.
//!
//! Source: the class diagram, `Message`. Its `MessageType` is the variant of the content.

use std::io;
use std::sync::Arc;

use serde::Serialize;

use super::Content;
use super::content::{Arrival, Position};
use super::json_object::{JsonObject, push_json};
use crate::domain::{Incarnation, RoomId, Term, UserId, VectorClock};

/// A message that was serialised once (JSON, without framing) and is shared by all its receivers.
pub type Frame = Arc<[u8]>;

/// The usual size of the fields besides the content, in bytes.
pub(crate) const ENVELOPE_BYTES: usize = 256;

/// The types of version 0.2. They are written with an empty object as `"content":{}`, and the later types without a content.
/// The hash chain also tells the two groups apart, so this list is part of the data format.
const TYPES_OF_0_2: &str = "CLIENT_JOIN CLIENT_LEAVE JOIN_ROOM LEAVE_ROOM CHAT DISCOVERY ELECTION ELECTION_OK COORDINATOR HEARTBEAT SYNC \
    METADATA_UPDATE HELLO ACK ERROR STATUS JOIN MEMBERS NOOP REQUEST_VOTE APPEND_ENTRIES INSTALL_SNAPSHOT TIMEOUT_NOW READ_INDEX DELETE \
    FORGET ERASE HISTORY SEARCH STATS MEMBER ACCOUNT TOPIC MODE KICK AWAY READ RENAME USERS";

pub(super) fn is_of_0_2(type_name: &str) -> bool {
    TYPES_OF_0_2.split(' ').any(|name| name == type_name)
}

/// The content of a [`Message`]. It serialises as the field `content`, or as `null` if there is none.
pub trait Body: Serialize {
    /// The field `type`.
    fn type_name(&self) -> &'static str;

    /// Appends the JSON of the content.
    fn write(&self, out: &mut Vec<u8>) {
        push_json(&self, out);
    }

    /// The length of that JSON, in bytes.
    fn bytes(&self) -> usize {
        struct Counter(usize);
        impl io::Write for Counter {
            fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
                self.0 += bytes.len();
                Ok(bytes.len())
            }

            fn flush(&mut self) -> io::Result<()> {
                Ok(())
            }
        }
        let mut counter = Counter(0);
        serde_json::to_writer(&mut counter, self).expect("a content serialises");
        counter.0
    }
}

/// A message with a content of the type `C`. Without a parameter it is a stored message: a record of the journal, or a part of the history.
///
/// The diagram's `timestamp` relation (`*-- VectorClock`) is [`vector_clock`](Self::vector_clock).
#[derive(Clone, Debug, PartialEq)]
#[cfg_attr(test, derive(ts_rs::TS), ts(concrete(C = Content), rename = "StoredChat"))]
#[cfg_attr(test, ts(type = "QuotedMessage & { type: 'CHAT', message_id: string }"))]
pub struct Message<C = Content> {
    /// Chosen by the sender. Together with the session it identifies duplicates. Answers repeat it.
    pub message_id: String,
    /// The user name of a client, or the id of a server.
    pub sender_id: UserId,
    /// The room that the message is about, empty if none.
    pub room_id: RoomId,
    /// The content, which also has the `type`.
    pub content: C,
    /// The incarnation that stamped a CHAT (between servers and in the log).
    pub origin: Option<Incarnation>,
    /// The stamp of a CHAT: the entries that changed since the previous message of `origin`, including its own.
    pub vector_clock: Option<VectorClock>,
    /// The session that sent a CHAT (between servers and in the log).
    pub session: Option<String>,
    /// The index in the log (designs `sequencer` and `raft`).
    pub seq: Option<u64>,
    /// The election in which the sender acts.
    pub term: Option<Term>,
    /// When the message was stamped, in milliseconds since 1970, by the clock of the server that stamped it.
    pub timestamp: Option<u64>,
    /// To clients: how far the session has read this room, to send back as `content.after`. Opaque to them.
    pub position: Option<Position>,
    /// To the leader: when a forwarded change reached the server that forwards it. The log does not store it.
    pub arrival: Option<Box<Arrival>>,
    /// Between servers that [trace](crate::trace): the frame's name. It is parsed and never serialised, so it is not forwarded.
    pub trace: Option<Box<str>>,
}

impl<C> Message<C> {
    /// A message from `sender_id`; all other outer fields are empty.
    pub fn new(sender_id: impl Into<UserId>, content: C) -> Self {
        Self {
            message_id: String::new(),
            sender_id: sender_id.into(),
            room_id: RoomId::default(),
            content,
            origin: None,
            vector_clock: None,
            session: None,
            seq: None,
            term: None,
            timestamp: None,
            position: None,
            arrival: None,
            trace: None,
        }
    }

    /// Sets the message id.
    #[must_use]
    pub fn with_id(mut self, message_id: impl Into<String>) -> Self {
        self.message_id = message_id.into();
        self
    }

    /// Sets the room.
    #[must_use]
    pub fn in_room(mut self, room_id: impl Into<RoomId>) -> Self {
        self.room_id = room_id.into();
        self
    }

    /// The same outer fields, with a converted content.
    pub fn map<D>(self, convert: impl FnOnce(C) -> D) -> Message<D> {
        let Self {
            content,
            message_id,
            sender_id,
            room_id,
            origin,
            vector_clock,
            session,
            seq,
            term,
            timestamp,
            position,
            arrival,
            trace,
        } = self;
        Message {
            content: convert(content),
            message_id,
            sender_id,
            room_id,
            origin,
            vector_clock,
            session,
            seq,
            term,
            timestamp,
            position,
            arrival,
            trace,
        }
    }

    /// A copy of the outer fields, with another `content`.
    pub fn carrying<D>(&self, content: D) -> Message<D> {
        Message {
            content,
            message_id: self.message_id.clone(),
            sender_id: self.sender_id.clone(),
            room_id: self.room_id.clone(),
            origin: self.origin.clone(),
            vector_clock: self.vector_clock.clone(),
            session: self.session.clone(),
            seq: self.seq,
            term: self.term.clone(),
            timestamp: self.timestamp,
            position: self.position.clone(),
            arrival: self.arrival.clone(),
            trace: self.trace.clone(),
        }
    }

    /// The stamp of a CHAT: its origin, and its number among that origin's messages. `None` if it is not stamped.
    pub(crate) fn stamp(&self) -> Option<(&Incarnation, u64)> {
        let origin = self.origin.as_ref()?;
        let count = self.vector_clock.as_ref()?.get(origin);
        (count > 0).then_some((origin, count))
    }

    /// The key that identifies duplicates: `(session, message_id)`.
    pub(crate) fn duplicate_key(&self) -> Option<(&str, &str)> {
        Some((self.session.as_deref()?, &self.message_id))
    }
}

impl<C: Body> Message<C> {
    /// The name of the type on the wire, such as `CHAT`.
    pub fn type_name(&self) -> &'static str {
        self.content.type_name()
    }

    /// The diagram's `serialize`: one line of JSON, no framing.
    pub fn serialize(&self) -> String {
        let mut json = Vec::with_capacity(ENVELOPE_BYTES);
        self.serialize_to(&mut json);
        String::from_utf8(json).expect("JSON is UTF-8")
    }

    /// [`serialize`](Self::serialize), as a frame that many receivers can share.
    pub fn to_frame(&self) -> Frame {
        let mut json = Vec::with_capacity(2 * ENVELOPE_BYTES);
        self.serialize_to(&mut json);
        json.into()
    }

    /// Appends the output of [`serialize`](Self::serialize) to `out`.
    pub fn serialize_to(&self, out: &mut Vec<u8>) {
        let unless_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
        let mut object = JsonObject::new(out);
        object.text("message_id", unless_empty(&self.message_id));
        object.text("type", Some(self.type_name()));
        object.text("sender_id", unless_empty(&self.sender_id));
        object.text("room_id", unless_empty(&self.room_id));

        let field_at = out.len();
        let content_at = JsonObject::continued(out).field("content").len();
        self.content.write(out);
        let content = &out[content_at..];
        if content == b"null" || content == b"{}" && !is_of_0_2(self.type_name()) {
            out.truncate(field_at);
        }

        let mut object = JsonObject::continued(out);
        object.value("origin", self.origin.as_ref());
        object.value("vector_clock", self.vector_clock.as_ref());
        object.text("session", self.session.as_deref());
        object.value("seq", self.seq);
        object.value("term", self.term.as_ref());
        object.value("timestamp", self.timestamp);
        object.value("position", self.position.as_ref());
        object.value("arrival", self.arrival.as_ref());
        object.end();
    }
}
