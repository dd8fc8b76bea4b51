//! An entry of the replicated log, with its JSON.
//!
//! ```text
//!   leader    message ─┬─▶ journal              follower   APPEND_ENTRIES ─▶ JSON ─┬─▶ journal
//!                      └─▶ APPEND_ENTRIES                                          └─▶ message
//! ```
//!
//! A follower keeps the JSON, with any field that it does not know, and does not serialise the entry again. The leader keeps none: writing
//! it twice costs less than allocating it.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::{RawValue, to_raw_value};

use super::message::Message;

/// An index in the log, from 1; 0 means "before the first entry".
pub type Index = u64;

/// A [`Message`] with its index (`seq`) and `term`. Clones share it.
#[derive(Clone, Debug)]
pub struct Entry(Arc<WithJson>);

#[derive(Debug)]
struct WithJson {
    msg: Message,
    /// Made when it is first needed.
    json: OnceLock<Box<RawValue>>,
}

impl Entry {
    /// The entry as one JSON object, as another server sent it or as [`Message::serialize`] writes it.
    pub fn json(&self) -> &RawValue {
        // Only string keys and infallible serialisers, as in `Content::object`.
        let make = || to_raw_value(&self.0.msg).expect("a message serialises");
        self.0.json.get_or_init(make)
    }

    /// Its [`json`](Self::json), if that exists already.
    pub(crate) fn known_json(&self) -> Option<&RawValue> {
        self.0.json.get().map(Box::as_ref)
    }
}

impl From<Message> for Entry {
    fn from(msg: Message) -> Self {
        Self(Arc::new(WithJson { msg, json: OnceLock::new() }))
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
        Ok(Self(Arc::new(WithJson { msg, json: json.into() })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Kind;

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
        let msg = Message::of(Kind::Noop, "n1");
        assert_eq!(Entry::from(msg.clone()).json().get(), msg.serialize());
    }
}
