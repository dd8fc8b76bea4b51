//! An entry of the replicated log, with its JSON and its [`Change`].
//!
//! ```text
//!   leader    message ─┬─▶ journal              follower   APPEND_ENTRIES ─▶ JSON ─┬─▶ journal
//!                      └─▶ APPEND_ENTRIES                                          └─▶ message
//! ```
//!
//! A follower keeps the JSON, with any field that it does not know, and does not serialise the entry again. The leader keeps none: writing
//! it twice costs less than allocating it.

pub(crate) mod accounts;
pub(crate) mod certificates;
pub(crate) mod change;
pub(crate) mod denial;
pub(crate) mod mail;
pub(crate) mod push;
pub(crate) mod rooms;
pub(crate) mod rules;
pub(crate) mod settings;

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};

use super::{Change, Message};
use crate::domain::Index;

/// A [`Message`] with its index (`seq`) and `term`. Clones share it.
#[derive(Clone)]
pub struct Entry(Arc<Shared>);

/// The JSON and the change are made when they are first needed.
struct Shared {
    msg: Message,
    json: OnceLock<Box<RawValue>>,
    change: OnceLock<Arc<Change>>,
}

impl Entry {
    /// The entry as one JSON object, as another server sent it or as [`Message::serialize`] writes it.
    pub fn json(&self) -> &RawValue {
        // A message has only string keys and infallible serialisers.
        let make = || to_raw_value(&self.0.msg).expect("a message serialises");
        self.0.json.get_or_init(make)
    }

    /// Its [`json`](Self::json), if that exists already.
    pub(crate) fn known_json(&self) -> Option<&RawValue> {
        self.0.json.get().map(Box::as_ref)
    }

    /// What the entry asks of the state. A CHAT, the most frequent entry, needs no allocation for that.
    pub(crate) fn change(&self) -> &Change {
        if self.is_chat() {
            &Change::Chat
        } else {
            self.0.change.get_or_init(|| Change::of(self).into())
        }
    }

    /// The same change, as the entry at `seq` with this `timestamp`.
    pub(crate) fn at(&self, seq: Option<Index>, timestamp: Option<u64>) -> Self {
        let msg = Message { seq, timestamp, ..self.0.msg.clone() };
        Self(Arc::new(Shared { msg, json: OnceLock::new(), change: self.0.change.clone() }))
    }
}

impl From<Message> for Entry {
    fn from(msg: Message) -> Self {
        Self(Arc::new(Shared { msg, json: OnceLock::new(), change: OnceLock::new() }))
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.msg.fmt(f)
    }
}

impl Deref for Entry {
    type Target = Message;

    fn deref(&self) -> &Message {
        &self.0.msg
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.0.msg == other.0.msg
    }
}

impl Serialize for Entry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.known_json() {
            Some(json) => json.serialize(serializer),
            None => Serialize::serialize(&self.0.msg, serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Entry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        let msg = serde_json::from_str(json.get()).map_err(D::Error::custom)?;
        Ok(Self(Arc::new(Shared { msg, json: json.into(), change: OnceLock::new() })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;

    #[test]
    fn it_keeps_the_json_that_it_was_read_from() {
        let text = r#"{"type":"CHAT", "content":"a\u0062c","later":[1]}"#;
        let entry: Entry = serde_json::from_str(text).unwrap();
        assert_eq!(entry.content.text(), "abc");
        assert_eq!(serde_json::to_string(&[&entry]).unwrap(), format!("[{text}]"));
        assert!(serde_json::from_str::<Entry>(r#"{"type":"SHOUT"}"#).is_err());
    }

    #[test]
    fn the_json_of_a_message_is_its_own() {
        let msg = Message::of(RecordType::Noop, "n1");
        assert_eq!(Entry::from(msg.clone()).json().get(), msg.serialize());
    }
}
