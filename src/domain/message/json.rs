//! A [`Message`] as JSON. Empty fields are left out. It is not derived, because a [`Kind`] can stand in two fields.

use std::convert::Infallible;
use std::fmt;

use serde::de::{Error, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use super::message_type::in_memory;
use super::{Arrival, Content, Incarnation, Message, Position};
use super::{Kind, Term, VectorClock};
use crate::domain::json_object::JsonObject;

/// Takes the fields of a message. An absent one is left out.
trait Sink {
    type Error;
    fn value(&mut self, name: &str, value: Option<impl Serialize>) -> Result<(), Self::Error>;
    fn text(&mut self, name: &str, text: Option<&str>) -> Result<(), Self::Error>;
}

/// For a message inside another one.
struct OfSerde<M>(M);

impl<M: SerializeMap> Sink for OfSerde<M> {
    type Error = M::Error;

    fn value(&mut self, name: &str, value: Option<impl Serialize>) -> Result<(), M::Error> {
        value.map_or(Ok(()), |value| self.0.serialize_entry(name, &value))
    }

    fn text(&mut self, name: &str, text: Option<&str>) -> Result<(), M::Error> {
        self.value(name, text)
    }
}

impl Sink for JsonObject<'_> {
    type Error = Infallible;

    fn value(&mut self, name: &str, value: Option<impl Serialize>) -> Result<(), Infallible> {
        JsonObject::value(self, name, value);
        Ok(())
    }

    fn text(&mut self, name: &str, text: Option<&str>) -> Result<(), Infallible> {
        JsonObject::text(self, name, text);
        Ok(())
    }
}

impl Message {
    /// Appends the output of [`serialize`](Self::serialize) to `out`.
    pub fn serialize_to(&self, out: &mut Vec<u8>) {
        let mut object = JsonObject::new(out);
        let Ok(()) = self.put_fields(&mut object);
        object.end();
    }

    fn put_fields<S: Sink>(&self, sink: &mut S) -> Result<(), S::Error> {
        let unless_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
        sink.text("message_id", unless_empty(&self.message_id))?;
        sink.text("type", Some(self.type_name()))?;
        sink.text("sender_id", unless_empty(&self.sender_id))?;
        sink.text("room_id", unless_empty(&self.room_id))?;
        match (self.carried(), &self.content) {
            (Some((_, rest)), _) => {
                // It is valid JSON without its first field, too.
                let content = rest.strip_prefix(',').map(|it| format!("{{{it}"));
                sink.value("content", content.and_then(|it| RawValue::from_string(it).ok()))?;
            }
            (None, Content::Text(text)) => sink.text("content", Some(text))?,
            (None, content) => sink.value("content", Some(content).filter(|it| !it.is_empty()))?,
        }
        sink.value("origin", self.origin.as_ref())?;
        sink.value("vector_clock", self.vector_clock.as_ref())?;
        sink.text("session", self.session.as_deref())?;
        sink.value("seq", self.seq)?;
        sink.value("term", self.term.as_ref())?;
        sink.value("timestamp", self.timestamp)?;
        sink.value("position", self.position.as_ref())?;
        sink.value("arrival", self.arrival.as_ref())
    }
}

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = OfSerde(serializer.serialize_map(None)?);
        self.put_fields(&mut map)?;
        map.0.end()
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;
        impl Visitor<'_> for Name {
            type Value = Kind;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a type")
            }

            fn visit_str<E: Error>(self, name: &str) -> Result<Kind, E> {
                name.parse().map_err(|_| E::custom(format_args!("unknown variant `{name}`")))
            }
        }
        deserializer.deserialize_str(Name)
    }
}

/// The fields of a [`Message`] as they are read.
#[derive(Deserialize)]
#[serde(expecting = "struct Message")]
struct Fields {
    #[serde(default)]
    message_id: String,
    #[serde(rename = "type")]
    kind: Kind,
    #[serde(default)]
    sender_id: String,
    #[serde(default)]
    room_id: String,
    #[serde(default)]
    content: Content,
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

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let read = Fields::deserialize(deserializer)?;
        let (message_type, content) = in_memory(read.kind, read.content)
            .ok_or_else(|| Error::custom(format!("the content of {} is an object", read.kind)))?;
        Ok(Self {
            message_id: read.message_id,
            message_type,
            sender_id: read.sender_id,
            room_id: read.room_id,
            content,
            origin: read.origin,
            vector_clock: read.vector_clock,
            session: read.session,
            seq: read.seq,
            term: read.term,
            timestamp: read.timestamp,
            position: read.position,
            arrival: read.arrival,
            trace: read.trace,
        })
    }
}
