//! [`Message`], the type of everything that clients and servers exchange: one JSON object on the wire.
//!
//! ```text
//!   {"message_id":"a-1","type":"CHAT","sender_id":"alice","room_id":"lobby","content":"hello"}
//!    └ chosen by the sender          └ user or node      └ absent = none  └ a text, or an object
//! ```
//!
//! `content` is a string in CHAT and a typed object ([`super::content`]) in every other type. Unknown
//! fields are ignored, so old and new nodes can talk.
//!
//! Source: the class diagram, `Message` and `MessageType`. The diagram lacks some types that a running system needs: HELLO, ACK, ERROR,
//! STATUS and CLIENT_LEAVE. ELECTION_OK, COORDINATOR, JOIN, SEQ_CHAT and CATCHUP_REQ are those of a sequencer. The types from NOOP on
//! are Raft's.

use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use super::checked::{Fault, from_json, message_id_fault};
use super::content::{Arrival, Position};
use super::ids::{Incarnation, Term};
use super::request_error::RequestError;
use super::vector_clock::VectorClock;

mod json;
pub(crate) mod kind;
mod message_type;

pub use kind::Kind;
pub use message_type::MessageType;

/// A message that was serialised once (JSON, without framing) and is shared by all its receivers.
pub type Frame = Arc<[u8]>;

/// The usual size of the fields besides the content, in bytes.
pub(crate) const ENVELOPE_BYTES: usize = 256;

/// The content of a message. An object stays raw JSON until it is parsed as a type, so a server can forward it without parsing and
/// serialising it.
#[derive(Clone, Default)]
pub enum Content {
    /// Nothing (`content` is absent).
    #[default]
    Empty,
    /// The text of a CHAT.
    Text(String),
    /// Everything else; see [`super::content`] for the types.
    Object(Arc<RawValue>),
}

/// Hides contents that may have a password or a secret.
impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str("Empty"),
            Self::Text(text) => write!(f, "Text({text:?})"),
            Self::Object(raw) if has_secret(raw.get()) => f.write_str("Object(…)"),
            Self::Object(raw) => write!(f, "Object({})", raw.get()),
        }
    }
}

/// The text of `frame` for a trace, unless it may contain a password or a secret.
pub(crate) fn without_secrets(frame: &str) -> &str {
    if has_secret(frame) { "(hidden: it may contain a password or a secret)" } else { frame }
}

/// The fields that have a password, a secret, the hash of a password, the key of a room, a piece of a snapshot, or where pushes or mails go;
/// and the type of a login. Without their closing quotes they also match inside a text.
const SECRETS: [&str; 10] = [
    "\"password",
    "\"new_password",
    "\"secret",
    "\"verifier",
    "\"key",
    "\"data",
    "\"endpoint",
    "\"email",
    "\"smtp-password",
    "\"CLIENT_JOIN",
];

/// Whether a JSON object may contain one of [`SECRETS`], even if the name of the field has escaped letters.
fn has_secret(object: &str) -> bool {
    // The key of a refusal's text is a sentence.
    let (before, after) = object.split_once(r#""text":{"key":"#).unwrap_or((object, ""));
    let names_secret = |part: &str| SECRETS.iter().any(|name| part.contains(name));
    object.contains("\\u") || names_secret(before) || names_secret(after)
}

impl Content {
    /// Serialises `value`, which must give a JSON object.
    pub fn object<T: Serialize>(value: &T) -> Self {
        // The types of `content.rs` have string keys and no fallible serialisers, so this cannot fail.
        let raw = serde_json::value::to_raw_value(value).expect("typed contents serialise");
        Self::Object(raw.into())
    }

    /// The text of a CHAT, empty for anything else.
    pub fn text(&self) -> &str {
        match self {
            Self::Text(text) => text,
            Self::Empty | Self::Object(_) => "",
        }
    }

    /// The text, or the JSON of an object; empty if there is neither.
    pub(crate) fn text_or_json(&self) -> &str {
        match self {
            Self::Object(raw) => raw.get(),
            content => content.text(),
        }
    }

    /// Parses the object as a `T`; an absent content is parsed as `{}`.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        match self {
            Self::Empty => serde_json::from_str("{}"),
            // The parser's errors quote the input, which may be a secret.
            Self::Object(raw) => serde_json::from_str(raw.get()).map_err(|error| {
                let at = error.column();
                let hidden = || serde_json::Error::custom(format!("invalid content at byte {at}"));
                if has_secret(raw.get()) { hidden() } else { error }
            }),
            Self::Text(_) => {
                Err(serde_json::Error::custom("content must be an object, not a text"))
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(self, Self::Empty)
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Empty, Self::Empty) => true,
            (Self::Text(a), Self::Text(b)) => a == b,
            (Self::Object(a), Self::Object(b)) => a.get() == b.get(),
            _ => false,
        }
    }
}

impl From<&str> for Content {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Empty => serializer.serialize_unit(),
            Self::Text(text) => serializer.serialize_str(text),
            Self::Object(raw) => raw.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // Borrows the raw JSON, so that a text is copied only once, when it is unescaped. This works because all JSON is read from memory.
        let raw = <&RawValue>::deserialize(deserializer)?;
        match raw.get().as_bytes().first() {
            Some(b'"') => serde_json::from_str(raw.get()).map(Self::Text).map_err(D::Error::custom),
            Some(b'{') => Ok(Self::Object(raw.to_owned().into())),
            Some(b'n') => Ok(Self::Empty),
            _ => Err(D::Error::custom("content must be a string or an object")),
        }
    }
}

/// A message in the form in which clients and servers send it and the log stores it.
///
/// The diagram's `String content` is a [`Content`]; its `timestamp` relation (`*-- VectorClock`) is
/// [`vector_clock`](Self::vector_clock).
#[derive(Clone, Debug, PartialEq)]
pub struct Message {
    /// Chosen by the sender. Together with the session it identifies duplicates. Answers repeat it.
    pub message_id: String,
    /// The type of the message, if version 0.2 has it. Use [`kind`](Self::kind), which knows all types.
    pub message_type: MessageType,
    /// The user name of a client, or the id of a server.
    pub sender_id: String,
    /// The room that the message is about, empty if none.
    pub room_id: String,
    /// A text in CHAT, a typed object elsewhere.
    pub content: Content,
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

impl Message {
    /// A message of `message_type` from `sender_id`; all other fields are empty.
    pub fn new(message_type: MessageType, sender_id: impl Into<String>) -> Self {
        Self {
            message_id: String::new(),
            message_type,
            sender_id: sender_id.into(),
            room_id: String::new(),
            content: Content::Empty,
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

    /// The name of the type on the wire.
    pub(crate) fn type_name(&self) -> &'static str {
        self.kind().as_str()
    }

    /// The row of its type.
    pub(crate) fn rules(&self) -> kind::Rules {
        self.kind().rules()
    }

    /// Sets the message id.
    #[must_use]
    pub fn with_id(mut self, message_id: impl Into<String>) -> Self {
        self.message_id = message_id.into();
        self
    }

    /// Sets the room.
    #[must_use]
    pub fn in_room(mut self, room_id: impl Into<String>) -> Self {
        self.room_id = room_id.into();
        self
    }

    /// Sets `value`, a typed content.
    #[must_use]
    pub fn with_content<T: Serialize>(mut self, value: &T) -> Self {
        self.set(self.kind(), Content::object(value));
        self
    }

    /// The diagram's `serialize`: one line of JSON, no framing.
    pub fn serialize(&self) -> String {
        // Only string keys and infallible serialisers, as in `Content::object`.
        serde_json::to_string(self).expect("a message serialises")
    }

    /// [`serialize`](Self::serialize), as a frame that many receivers can share.
    pub fn to_frame(&self) -> Frame {
        let mut json = Vec::with_capacity(ENVELOPE_BYTES + self.content.text_or_json().len());
        self.serialize_to(&mut json);
        json.into()
    }

    /// The diagram's `deserialize`: parses `data`, or says what is wrong with it.
    pub fn deserialize(data: &str) -> Result<Self, RequestError> {
        Self::decode(data.as_bytes())
    }

    /// Parses one frame. The error names the fault: not JSON, an unknown type, a missing or malformed field.
    pub fn decode(frame: &[u8]) -> Result<Self, RequestError> {
        from_json(frame).map_err(|error| diagnose(frame, &error))
    }

    /// [`decode`](Self::decode) for a frame from a connection: its `message_id` must be well-formed. Messages in the log or inside another
    /// message may be older than this rule, so `decode` does not apply it.
    pub fn receive(frame: &[u8]) -> Result<Self, RequestError> {
        let msg = Self::decode(frame)?;
        msg.check_id().map(|()| msg)
    }

    /// Refuses a `message_id` that is not well-formed.
    pub(crate) fn check_id(&self) -> Result<(), RequestError> {
        let fault =
            Some(&self.message_id).filter(|id| !id.is_empty()).and_then(|id| message_id_fault(id));
        Fault::check("the message id", &self.message_id, fault).map_err(|fault| {
            RequestError::InvalidField { message_id: String::new(), reason: fault.to_string() }
        })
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

/// Some fields of a frame, unparsed. A tree of JSON values would take a hundred times the memory of a hostile frame.
#[derive(Deserialize)]
struct Outline<'a> {
    #[serde(borrow)]
    message_id: Option<&'a RawValue>,
    #[serde(borrow, rename = "type")]
    message_type: Option<&'a RawValue>,
    #[serde(borrow)]
    content: Option<&'a RawValue>,
}

impl Outline<'_> {
    /// The message id, or an empty one if it is not valid.
    fn message_id(&self) -> String {
        let id = self.message_id.and_then(|id| serde_json::from_str::<String>(id.get()).ok());
        id.filter(|id| message_id_fault(id).is_none()).unwrap_or_default()
    }
}

/// Refuses a client's frame that is long although its content is not. The other fields are short names, or are only for servers. A long
/// clock takes twelve times its length in memory.
pub(crate) fn check_envelope(frame: &[u8]) -> Result<(), RequestError> {
    /// The most bytes besides the content.
    const BYTES_MAX: usize = 4096;
    if frame.len() <= BYTES_MAX {
        return Ok(());
    }
    let outline: Outline =
        serde_json::from_slice(frame).map_err(|error| diagnose(frame, &error))?;
    if frame.len() - outline.content.map_or(0, |it| it.get().len()) <= BYTES_MAX {
        return Ok(());
    }
    let reason = format!("the fields besides content have more than {BYTES_MAX} bytes");
    Err(RequestError::InvalidField { message_id: outline.message_id(), reason })
}

/// Parses a frame with an error again, to find out which field is wrong.
fn diagnose(frame: &[u8], error: &serde_json::Error) -> RequestError {
    let reason = error.to_string();
    if !serde_json::from_slice::<&RawValue>(frame).is_ok_and(|json| json.get().starts_with('{')) {
        let reason = if error.is_data() { "a message is one JSON object".into() } else { reason };
        return RequestError::InvalidJson { reason };
    }
    let Ok(outline) = serde_json::from_slice::<Outline>(frame) else {
        return RequestError::InvalidField { message_id: String::new(), reason };
    };
    let message_id = outline.message_id();
    match outline.message_type.map(RawValue::get) {
        None => RequestError::MissingField { message_id, field: "type" },
        Some(name) if serde_json::from_str::<Kind>(name).is_err() => {
            let name = serde_json::from_str(name).unwrap_or_else(|_| name.to_string());
            RequestError::UnknownType { message_id, name: name.chars().take(64).collect() }
        }
        Some(_) => RequestError::InvalidField { message_id, reason },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::ErrorContent;

    fn chat() -> Message {
        let mut chat = Message::new(MessageType::Chat, "alice").with_id("a-1").in_room("lobby");
        chat.content = "hello".into();
        chat
    }

    #[test]
    fn only_the_content_of_a_client_s_frame_may_be_long() {
        let long = "x".repeat(5000);
        let with_text = Message { content: long.as_str().into(), ..chat() };
        assert_eq!(check_envelope(&with_text.to_frame()), Ok(()));
        let refused = check_envelope(&chat().in_room(long).to_frame()).unwrap_err();
        assert_eq!((refused.code(), refused.closes()), ("INVALID_FIELD", false));
    }

    #[test]
    fn a_chat_is_one_small_line() {
        assert_eq!(
            chat().serialize(),
            r#"{"message_id":"a-1","type":"CHAT","sender_id":"alice","room_id":"lobby","content":"hello"}"#
        );
    }

    #[test]
    fn what_was_serialised_reads_back_the_same() {
        let mut stamped = chat();
        stamped.origin = Some("n1.1-00ff".into());
        stamped.vector_clock = Some(VectorClock::new());
        stamped.vector_clock.as_mut().unwrap().increment(&"n1.1-00ff".into());
        stamped.term = Some(Term { counter: 3, leader: "n3.1-0001".into() });
        let error = Message::new(MessageType::Error, "n1").with_content(&ErrorContent {
            code: "X".into(),
            reason: "y".into(),
            retryable: false,
            retry_after_s: Some(5),
        });
        for message in [chat(), stamped.clone(), error] {
            assert_eq!(Message::deserialize(&message.serialize()).unwrap(), message);
        }
        assert_eq!(stamped.stamp(), Some((&"n1.1-00ff".into(), 1)));
    }

    #[test]
    fn secrets_do_not_show() {
        let lines = [
            r#"{"type":"CLIENT_JOIN","content":{"session":"s","password":"hunter2"}}"#,
            "{\"type\":\"CLIENT_JOIN\",\"content\":{\"pass\\u0077ord\":\"hunter2\"}}",
            r#"{"type":"CLIENT_JOIN","content":{"secret":"hunter2"}}"#,
            r#"{"type":"CLIENT_JOIN","content":{"password":["hunter2"]}}"#,
            r#"{"type":"CLIENT_JOIN","content":{"new_password":"hunter2"}}"#,
            r#"{"type":"ACCOUNT","content":{"login":{"verifier":"hunter2"}}}"#,
        ];
        for line in lines {
            let message = Message::deserialize(line).unwrap();
            assert!(!format!("{message:?}").contains("hunter2"), "{message:?}");
            assert!(!without_secrets(line).contains("hunter2"));
            if let Err(error) = message.content.parse::<crate::domain::content::ClientJoin>() {
                assert!(!error.to_string().contains("hunter2"), "{error}");
            }
        }
    }

    #[test]
    fn unknown_fields_are_ignored() {
        let message = Message::deserialize(r#"{"type":"STATUS","later":{"x":[1]}}"#).unwrap();
        assert_eq!(message, Message::new(MessageType::Status, ""));
    }

    #[test]
    fn faults_are_named() {
        let table = [
            ("{", "INVALID_JSON"),
            ("[1]", "INVALID_JSON"),
            (r#"{"message_id":"m"}"#, "MISSING_FIELD"),
            (r#"{"type":"SHOUT"}"#, "UNKNOWN_TYPE"),
            (r#"{"type":7}"#, "UNKNOWN_TYPE"),
            (r#"{"type":"CHAT","sender_id":7}"#, "INVALID_FIELD"),
            (r#"{"type":"CHAT","content":[1]}"#, "INVALID_FIELD"),
        ];
        for (text, code) in table {
            assert_eq!(Message::deserialize(text).unwrap_err().code(), code, "{text}");
        }
    }

    #[test]
    fn every_type_has_the_name_that_serde_gives_it() {
        for message_type in <MessageType as strum::VariantArray>::VARIANTS {
            let quoted = serde_json::to_string(&message_type).unwrap();
            assert_eq!(quoted, format!("\"{message_type}\""));
        }
    }

    proptest::proptest! {
        #[test]
        fn decoding_never_panics(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            let _ = Message::decode(&bytes);
        }
    }
}
