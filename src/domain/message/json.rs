//! A [`Message`] as JSON. Empty fields are left out. It is not derived, because a [`TeamType`] stands in two fields.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{Error, Visitor};
use serde::ser::{Error as _, SerializeMap};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use super::team_type::CARRIER;
use super::{Arrival, Content, Incarnation, Message, MessageType, Position};
use super::{TeamType, Term, VectorClock};

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fn put<M: SerializeMap, T: Serialize>(
            map: &mut M,
            name: &str,
            value: Option<&T>,
        ) -> Result<(), M::Error> {
            value.map_or(Ok(()), |value| map.serialize_entry(name, value))
        }
        let text = |text| Some(text).filter(|text: &&String| !text.is_empty());
        let mut map = serializer.serialize_map(None)?;
        put(&mut map, "message_id", text(&self.message_id))?;
        map.serialize_entry("type", self.type_name())?;
        put(&mut map, "sender_id", text(&self.sender_id))?;
        put(&mut map, "room_id", text(&self.room_id))?;
        if let Some((_, rest)) = self.team_parts() {
            let content = rest.strip_prefix(',').map(|it| RawValue::from_string(format!("{{{it}")));
            put(&mut map, "content", content.transpose().map_err(S::Error::custom)?.as_ref())?;
        } else {
            put(&mut map, "content", Some(&self.content).filter(|it| !it.is_empty()))?;
        }
        put(&mut map, "origin", self.origin.as_ref())?;
        put(&mut map, "vector_clock", self.vector_clock.as_ref())?;
        put(&mut map, "session", self.session.as_ref())?;
        put(&mut map, "seq", self.seq.as_ref())?;
        put(&mut map, "term", self.term.as_ref())?;
        put(&mut map, "timestamp", self.timestamp.as_ref())?;
        put(&mut map, "position", self.position.as_ref())?;
        put(&mut map, "arrival", self.arrival.as_ref())?;
        map.end()
    }
}

/// The field `type`.
pub(super) enum AnyType {
    Released(MessageType),
    Team(TeamType),
}

impl<'de> Deserialize<'de> for AnyType {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;
        impl Visitor<'_> for Name {
            type Value = AnyType;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a type")
            }

            fn visit_str<E: Error>(self, name: &str) -> Result<AnyType, E> {
                let released = |_| MessageType::deserialize(StrDeserializer::new(name));
                name.parse().map(AnyType::Team).or_else(|it| released(it).map(AnyType::Released))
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
    message_type: AnyType,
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
        let (message_type, content) = match (read.message_type, read.content) {
            (AnyType::Released(message_type), content) => (message_type, content),
            (AnyType::Team(team_type), Content::Text(_)) => {
                return Err(Error::custom(format!("the content of {team_type} is an object")));
            }
            (AnyType::Team(team_type), content) => (CARRIER, team_type.mark(&content)),
        };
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
