//! The first step of decoding: the outer fields of a frame, with its content as it has arrived.

use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeOwned, Error as _, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};
use strum::VariantNames;

use super::content::{Arrival, Position};
use super::json_object::{push_json, push_text};
use super::message::is_of_0_2;
use super::{Body, Event, Message, PeerMessage, Post, RecordType, Refusal, Request};
use crate::domain::checked::{Fault, from_json, message_id_fault};
use crate::domain::{Incarnation, RoomId, Term, UserId, VectorClock};

/// A message of any type whose content is not decoded yet. The tests and the laboratory also write one, as a client in another language would.
pub type Envelope = Message<Raw>;

/// A frame that is not valid: its refusal, with the id of the frame if that can be read.
pub type Malformed = Box<Message<Refusal>>;

/// The type and the content of an [`Envelope`].
#[derive(Clone, PartialEq)]
pub struct Raw {
    pub(super) type_name: &'static str,
    pub(super) json: Json,
}

/// The field `content`. An object stays JSON, so a server can store and forward it as it is.
#[derive(Clone, Default)]
pub(super) enum Json {
    #[default]
    Absent,
    Text(Post),
    Object(Arc<RawValue>),
}

impl Json {
    /// The content `value` of a message of the type `type_name`.
    pub(super) fn of(type_name: &str, value: &(impl Serialize + ?Sized)) -> Self {
        // Contents have string keys and no fallible serialisers.
        let raw = to_raw_value(value).expect("a content serialises");
        let json = if raw.get().starts_with('{') {
            Ok(Self::Object(raw.into()))
        } else {
            Self::read(&raw)
        };
        json.expect("a content is an object or a text").normal_for(type_name)
    }

    fn read(raw: &RawValue) -> Result<Self, serde_json::Error> {
        match raw.get().as_bytes().first() {
            Some(b'"') => serde_json::from_str(raw.get()).map(Self::Text),
            Some(b'{') => Ok(Self::Object(raw.to_owned().into())),
            Some(b'n') => Ok(Self::Absent),
            _ => Err(serde_json::Error::custom("content must be a string or an object")),
        }
    }

    /// For the types after version 0.2, an empty object equals no content.
    fn normal_for(self, type_name: &str) -> Self {
        let is_empty = |raw: &RawValue| raw.get()[1..].trim_start().starts_with('}');
        match self {
            Self::Object(raw) if is_empty(&raw) && !is_of_0_2(type_name) => Self::Absent,
            json => json,
        }
    }

    /// The text, or the JSON of an object; empty if there is neither.
    pub(super) fn as_str(&self) -> &str {
        match self {
            Self::Absent => "",
            Self::Text(post) => post.source(),
            Self::Object(raw) => raw.get(),
        }
    }

    /// Parses the object as a `T`; an absent content is parsed as `{}`.
    pub(super) fn parse<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        match self {
            Self::Absent => serde_json::from_str("{}"),
            Self::Object(raw) => serde_json::from_str(raw.get()),
            Self::Text(_) => {
                Err(serde_json::Error::custom("content must be an object, not a text"))
            }
        }
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Self::Text(post) => push_text(post.source(), out),
            json => push_json(json, out),
        }
    }
}

/// Shows only the size of an object, which may have a secret.
impl fmt::Debug for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent => f.write_str("Absent"),
            Self::Text(post) => post.fmt(f),
            Self::Object(raw) => write!(f, "Object({} bytes)", raw.get().len()),
        }
    }
}

impl PartialEq for Json {
    fn eq(&self, other: &Self) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
            && self.as_str() == other.as_str()
    }
}

impl Serialize for Json {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Absent => serializer.serialize_unit(),
            Self::Text(post) => post.serialize(serializer),
            Self::Object(raw) => raw.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // Borrows the raw JSON, so that a text is copied only once, when it is unescaped. This works because all JSON is read from memory.
        Self::read(<&RawValue>::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

impl Raw {
    /// The text of a CHAT, with its tags. Empty for anything else.
    pub fn text(&self) -> &str {
        if let Json::Text(post) = &self.json { post.source() } else { "" }
    }

    /// Whether the content is a text.
    pub fn is_text(&self) -> bool {
        matches!(self.json, Json::Text(_))
    }

    /// The JSON of an object; `None` for a text, and without a content.
    pub fn object(&self) -> Option<&str> {
        if let Json::Object(raw) = &self.json { Some(raw.get()) } else { None }
    }

    /// Parses the object as a `T`; an absent content is parsed as `{}`. Of the program, only this folder calls it.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        self.json.parse()
    }

    /// [`parse`](Self::parse), with the refusal for the sender.
    pub(super) fn read<T: DeserializeOwned>(&self) -> Result<T, Refusal> {
        self.parse().map_err(|error| {
            let mut problem = error.to_string();
            // The parser quotes a text of the wrong type, which may be a password.
            if let Some(at) = problem.find("string \"") {
                problem.replace_range(at + "string".len()..=problem.rfind('"').unwrap_or(at), "");
            }
            Refusal::invalid(format!("content of {}: {problem}", self.type_name))
        })
    }

    /// The text of a CHAT.
    pub(super) fn post(&self) -> Result<Post, Refusal> {
        if let Json::Text(post) = &self.json {
            Ok(post.clone())
        } else {
            Err(Refusal::missing("content"))
        }
    }

    /// The same without a copy. Anything else has an empty post.
    pub(super) fn take_post(&mut self) -> Post {
        if let Json::Text(post) = std::mem::take(&mut self.json) { post } else { Post::default() }
    }

    pub(super) fn read_if_present<T: DeserializeOwned>(&self) -> Result<Option<T>, Refusal> {
        self.object().map(|_| self.read()).transpose()
    }

    /// The field `kind` of the object, which says as what type the object is read.
    pub(super) fn tag(&self) -> Result<String, Refusal> {
        #[derive(Deserialize)]
        struct Tagged {
            kind: String,
        }
        self.read().map(|Tagged { kind }| kind)
    }
}

/// Shows only the content of a CHAT. Any other one may have a secret.
impl fmt::Debug for Raw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.type_name {
            "CHAT" => write!(f, "CHAT {:?}", self.json),
            other => write!(f, "{other} ({} bytes)", self.bytes()),
        }
    }
}

impl Serialize for Raw {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

impl Body for Raw {
    fn type_name(&self) -> &'static str {
        self.type_name
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.json.write(out);
    }

    fn bytes(&self) -> usize {
        self.json.as_str().len()
    }
}

impl<C: Body> Message<C> {
    /// The message as its receiver first sees it.
    pub fn to_envelope(&self) -> Envelope {
        let type_name = self.type_name();
        self.carrying(Raw { type_name, json: Json::of(type_name, &self.content) })
    }
}

impl Envelope {
    /// The name of each type of message. A name can occur several times.
    pub fn type_names() -> impl Iterator<Item = &'static str> {
        [PeerMessage::VARIANTS, Request::VARIANTS, Event::VARIANTS, RecordType::VARIANTS]
            .into_iter()
            .flatten()
            .copied()
    }

    /// A message of the type `type_name`, such as `CHAT`, without a content.
    pub fn typed(type_name: &'static str, sender_id: impl Into<UserId>) -> Self {
        Self::new(sender_id, Raw { type_name, json: Json::Absent })
    }

    /// Sets the content: a text, or a value that serialises as an object.
    #[must_use]
    pub fn with_content(mut self, value: &(impl Serialize + ?Sized)) -> Self {
        self.content.json = Json::of(self.content.type_name, value);
        self
    }

    /// The diagram's `deserialize`: parses `data`, or says what is wrong with it.
    pub fn deserialize(data: &str) -> Result<Self, Malformed> {
        Self::decode(data.as_bytes())
    }

    /// Parses one frame. The error names the fault: not JSON, an unknown type, a missing or malformed field.
    pub fn decode(frame: &[u8]) -> Result<Self, Malformed> {
        from_json(frame).map_err(|error| diagnose(frame, &error))
    }

    /// [`decode`](Self::decode) for a frame from a connection: its `message_id` must be well-formed. Messages in the log or inside another
    /// message may be older than this rule, so `decode` does not apply it.
    pub fn receive(frame: &[u8]) -> Result<Self, Malformed> {
        let msg = Self::decode(frame)?;
        let fault =
            Some(&msg.message_id).filter(|id| !id.is_empty()).and_then(|id| message_id_fault(id));
        Fault::check("the message id", &msg.message_id, fault)
            .map_err(|fault| Refusal::invalid(fault.to_string()))?;
        Ok(msg)
    }
}

impl From<Refusal> for Malformed {
    fn from(refusal: Refusal) -> Self {
        Message::new("", refusal).into()
    }
}

impl fmt::Display for Message<Refusal> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.content.fmt(f)
    }
}

impl std::error::Error for Message<Refusal> {}

/// A content that has its JSON.
pub(super) trait HasJson {
    fn json(&self) -> &Json;
}

impl HasJson for Raw {
    fn json(&self) -> &Json {
        &self.json
    }
}

/// For a message inside another one. [`Message::serialize_to`] writes the same fields faster.
impl<C: Body + HasJson> Serialize for Message<C> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fn put<M: SerializeMap>(
            map: &mut M,
            name: &str,
            value: Option<impl Serialize>,
        ) -> Result<(), M::Error> {
            value.map_or(Ok(()), |value| map.serialize_entry(name, &value))
        }
        let unless_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
        let mut map = serializer.serialize_map(None)?;
        put(&mut map, "message_id", unless_empty(&self.message_id))?;
        put(&mut map, "type", Some(self.type_name()))?;
        put(&mut map, "sender_id", unless_empty(&self.sender_id))?;
        put(&mut map, "room_id", unless_empty(&self.room_id))?;
        put(&mut map, "content", Some(self.content.json()).filter(|json| **json != Json::Absent))?;
        put(&mut map, "origin", self.origin.as_ref())?;
        put(&mut map, "vector_clock", self.vector_clock.as_ref())?;
        put(&mut map, "session", self.session.as_deref())?;
        put(&mut map, "seq", self.seq)?;
        put(&mut map, "term", self.term.as_ref())?;
        put(&mut map, "timestamp", self.timestamp)?;
        put(&mut map, "position", self.position.as_ref())?;
        put(&mut map, "arrival", self.arrival.as_ref())?;
        map.end()
    }
}

/// The field `type`, if this version knows it.
struct TypeName(&'static str);

impl<'de> Deserialize<'de> for TypeName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;
        impl Visitor<'_> for Name {
            type Value = TypeName;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a type")
            }

            fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<TypeName, E> {
                let known = Envelope::type_names().find(|known| *known == name);
                known
                    .map(TypeName)
                    .ok_or_else(|| E::custom(format_args!("unknown variant `{name}`")))
            }
        }
        deserializer.deserialize_str(Name)
    }
}

/// The fields of an [`Envelope`] as they are read.
#[derive(Deserialize)]
#[serde(expecting = "struct Message")]
struct Fields {
    #[serde(default)]
    message_id: String,
    #[serde(rename = "type")]
    type_name: TypeName,
    #[serde(default)]
    sender_id: UserId,
    #[serde(default)]
    room_id: RoomId,
    #[serde(default)]
    content: Json,
    origin: Option<Incarnation>,
    vector_clock: Option<VectorClock>,
    session: Option<String>,
    seq: Option<u64>,
    term: Option<Term>,
    timestamp: Option<u64>,
    position: Option<Position>,
    arrival: Option<Box<Arrival>>,
    trace: Option<Box<str>>,
}

impl<'de> Deserialize<'de> for Envelope {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Fields {
            type_name: TypeName(type_name),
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
        } = Fields::deserialize(deserializer)?;
        if type_name != "CHAT" && matches!(content, Json::Text(_)) && !is_of_0_2(type_name) {
            return Err(D::Error::custom(format!("the content of {type_name} is an object")));
        }
        let content = Raw { type_name, json: content.normal_for(type_name) };
        Ok(Self {
            message_id,
            sender_id,
            room_id,
            content,
            origin,
            vector_clock,
            session,
            seq,
            term,
            timestamp,
            position,
            arrival,
            trace,
        })
    }
}

/// Some fields of a frame, unparsed. A tree of JSON values would take a hundred times the memory of a hostile frame.
#[derive(Deserialize)]
struct Outline<'a> {
    #[serde(borrow)]
    message_id: Option<&'a RawValue>,
    #[serde(borrow, rename = "type")]
    type_name: Option<&'a RawValue>,
    #[serde(borrow)]
    content: Option<&'a RawValue>,
}

impl Outline<'_> {
    /// `refusal` with the message id, if that is valid.
    fn refused(&self, refusal: Refusal) -> Malformed {
        let id = self.message_id.and_then(|id| serde_json::from_str::<String>(id.get()).ok());
        Message::new("", refusal)
            .with_id(id.filter(|id| message_id_fault(id).is_none()).unwrap_or_default())
            .into()
    }
}

/// Refuses a client's frame that is long although its content is not. The other fields are short names, or are only for servers. A long
/// clock takes twelve times its length in memory.
pub(crate) fn check_envelope(frame: &[u8]) -> Result<(), Malformed> {
    /// The most bytes besides the content.
    const BYTES_MAX: usize = 4096;
    if frame.len() <= BYTES_MAX {
        return Ok(());
    }
    let outline: Outline =
        serde_json::from_slice(frame).map_err(|error| diagnose(frame, &error))?;
    if frame.len() - outline.content.map_or(0, |content| content.get().len()) <= BYTES_MAX {
        return Ok(());
    }
    Err(outline.refused(Refusal::invalid(format!(
        "the fields besides content have more than {BYTES_MAX} bytes"
    ))))
}

/// Parses a frame with an error again, to find out which field is wrong.
fn diagnose(frame: &[u8], error: &serde_json::Error) -> Malformed {
    let reason = error.to_string();
    if !serde_json::from_slice::<&RawValue>(frame).is_ok_and(|json| json.get().starts_with('{')) {
        return Refusal::invalid_json(if error.is_data() {
            "a message is one JSON object"
        } else {
            &reason
        })
        .into();
    }
    let Ok(outline) = serde_json::from_slice::<Outline>(frame) else {
        return Refusal::invalid(reason).into();
    };
    outline.refused(match outline.type_name.map(RawValue::get) {
        None => Refusal::missing("type"),
        Some(name) if serde_json::from_str::<TypeName>(name).is_err() => {
            let name: String = serde_json::from_str(name).unwrap_or_else(|_| name.to_string());
            Refusal::unknown_type(&name.chars().take(64).collect::<String>())
        }
        Some(_) => Refusal::invalid(reason),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::Edit;

    fn chat() -> Envelope {
        Envelope::typed("CHAT", "alice").with_id("a-1").in_room("lobby").with_content("hello")
    }

    #[test]
    fn only_the_content_of_a_client_s_frame_may_be_long() {
        let long = "x".repeat(5000);
        assert_eq!(check_envelope(&chat().with_content(&long).to_frame()), Ok(()));
        let refused = check_envelope(&chat().in_room(long).to_frame()).unwrap_err();
        assert_eq!((refused.content.code.as_str(), &*refused.message_id), ("INVALID_FIELD", "a-1"));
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
        let error = Refusal::too_many_logins("y", 5).to_message("n1", "a-1").to_envelope();
        for message in [chat(), stamped.clone(), error, Envelope::typed("NOOP", "")] {
            assert_eq!(Envelope::deserialize(&message.serialize()).unwrap(), message);
            assert_eq!(serde_json::to_string(&message).unwrap(), message.serialize());
        }
        assert_eq!(stamped.stamp(), Some((&"n1.1-00ff".into(), 1)));
    }

    #[test]
    fn each_type_has_its_own_name_on_the_wire() {
        for name in Envelope::type_names() {
            let line = Envelope::typed(name, "").serialize();
            assert_eq!(line, format!(r#"{{"type":"{name}"}}"#));
            assert_eq!(Envelope::deserialize(&line).unwrap().type_name(), name);
        }
    }

    #[test]
    fn only_the_first_types_keep_an_empty_object() {
        let line = r#"{"type":"EDIT","content":{"index":12,"text":"hi"}}"#;
        let edit = Edit { index: 12, text: "hi".into() };
        assert_eq!(Envelope::typed("EDIT", "").with_content(&edit).serialize(), line);
        let written = |line| Envelope::deserialize(line).unwrap().serialize();
        assert_eq!(written(r#"{"content":{ },"type":"ROOMS"}"#), r#"{"type":"ROOMS"}"#);
        assert_eq!(
            written(r#"{"content":{},"type":"STATUS"}"#),
            r#"{"type":"STATUS","content":{}}"#
        );
    }

    #[test]
    fn secrets_do_not_show() {
        let lines = [
            r#"{"type":"CLIENT_JOIN","content":{"session":"s","password":"hunter2"}}"#,
            "{\"type\":\"CLIENT_JOIN\",\"content\":{\"pass\\u0077ord\":\"hunter2\"}}",
            r#"{"type":"CLIENT_JOIN","content":{"secret":"hunter2"}}"#,
            r#"{"type":"CLIENT_JOIN","content":{"password":["hunter2"]}}"#,
            r#"{"type":"CLIENT_JOIN","content":{"since":"hunter2"}}"#,
            r#"{"type":"CLIENT_JOIN","content":{"new_password":"hunter2"}}"#,
            r#"{"type":"ACCOUNT","content":{"login":{"verifier":"hunter2"}}}"#,
        ];
        for line in lines {
            let message = Envelope::deserialize(line).unwrap();
            let shown = format!("{message:?} {:?}", Request::decode(&message, false));
            assert!(!shown.contains("hunter2"), "{shown}");
        }
    }

    #[test]
    fn unknown_fields_are_ignored() {
        let message = Envelope::deserialize(r#"{"type":"STATUS","later":{"x":[1]}}"#).unwrap();
        assert_eq!(message, Envelope::typed("STATUS", ""));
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
            (r#"{"type":"EDIT","content":"hi"}"#, "INVALID_FIELD"),
        ];
        for (text, code) in table {
            assert_eq!(
                Envelope::deserialize(text).unwrap_err().content.code.as_str(),
                code,
                "{text}"
            );
        }
    }

    proptest::proptest! {
        #[test]
        fn decoding_never_panics(bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..200)) {
            let _ = Envelope::decode(&bytes);
        }
    }
}
