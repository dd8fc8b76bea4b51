//! A stored [`Message`]: a record of the journal, or a message of the history.
//!
//! Its content keeps the JSON that was first written. The hash chain covers that JSON, and it may have fields that this version does not know.

mod table;

use std::borrow::Cow;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
pub use table::RecordType;
pub(crate) use table::{EFFORT_MAX, Forwarded};

use super::content::raft::{Configuration, InstallSnapshot, RequestVote};
use super::content::{ClusterIds, MembersContent, TermStart};
use super::envelope::{HasJson, Json};
use super::message::is_of_0_2;
use super::{Body, Envelope, Malformed, Message, Post, Raw, Recorded, Refusal};
use crate::domain::UserId;
use crate::domain::checked::{Fault, check_numbers};

/// The content of a stored message.
#[derive(Clone, Debug, PartialEq)]
pub struct Content {
    record_type: RecordType,
    json: Json,
}

impl Content {
    /// A content that has only its type.
    pub fn empty(record_type: RecordType) -> Self {
        Self { record_type, json: Json::Absent }
    }

    /// The content `value` of a record of `record_type`.
    pub(crate) fn with(record_type: RecordType, value: &impl Serialize) -> Self {
        Self { record_type, json: Json::of(record_type.into(), value) }
    }

    /// The content of `raw`; `None` if its type is never stored.
    pub(super) fn of(raw: Raw) -> Option<Self> {
        Some(Self { record_type: raw.type_name.parse().ok()?, json: raw.json })
    }

    pub(crate) fn record_type(&self) -> RecordType {
        self.record_type
    }

    /// The post of a CHAT. Anything else has an empty one.
    pub fn post(&self) -> &Post {
        if let Json::Text(post) = &self.json { post } else { Post::EMPTY }
    }

    /// The [source](Post::source) of the post.
    pub fn text(&self) -> &str {
        self.post().source()
    }

    /// The text, or the JSON of an object; empty if there is neither.
    pub(crate) fn text_or_json(&self) -> &str {
        self.json.as_str()
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(self.json, Json::Absent)
    }

    pub(crate) fn is_text(&self) -> bool {
        matches!(self.json, Json::Text(_))
    }

    /// Parses the object as a `T`; an absent content is parsed as `{}`. Of the program, only this folder and the readers of old formats call it.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        self.json.parse()
    }

    /// Refuses an object with a number that no server would read.
    pub(crate) fn check_numbers(&self) -> Result<(), Fault> {
        if let Json::Object(raw) = &self.json {
            check_numbers(raw.get().as_bytes())
        } else {
            Ok(())
        }
    }

    /// The type and the content that the hash chain covers. This is part of the data format: a type that is newer than version 0.2 counts as
    /// a METADATA_UPDATE whose first field names the type.
    ///
    /// ```text
    ///   stored   EDIT              {"index":12,…}
    ///   hashed   METADATA_UPDATE   {"$":"EDIT","index":12,…}
    /// ```
    pub(crate) fn as_hashed(&self) -> (&'static str, Cow<'_, str>) {
        let (name, json) = (self.type_name(), self.json.as_str());
        if self.is_of_0_2() {
            return (name, json.into());
        }
        let fields = json.strip_prefix('{').map_or("}", str::trim_start);
        let comma = if fields.starts_with('}') { "" } else { "," };
        ("METADATA_UPDATE", format!(r#"{{"$":"{name}"{comma}{fields}"#).into())
    }

    /// Whether version 0.2 has the type.
    pub(crate) fn is_of_0_2(&self) -> bool {
        self.record_type == RecordType::Chat || is_of_0_2(self.type_name())
    }
}

/// The content of a CHAT.
impl<T: Into<Post>> From<T> for Content {
    fn from(post: T) -> Self {
        Self { record_type: RecordType::Chat, json: Json::Text(post.into()) }
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

impl HasJson for Content {
    fn json(&self) -> &Json {
        &self.json
    }
}

impl Body for Content {
    fn type_name(&self) -> &'static str {
        self.record_type.into()
    }

    fn write(&self, out: &mut Vec<u8>) {
        self.json.write(out);
    }

    fn bytes(&self) -> usize {
        self.json.as_str().len()
    }
}

impl Message {
    /// A record of `record_type` from `sender_id`; all other fields are empty.
    pub fn of(record_type: RecordType, sender_id: impl Into<UserId>) -> Self {
        Self::new(sender_id, Content::empty(record_type))
    }

    /// A CHAT from `sender_id`.
    pub fn chat(sender_id: impl Into<UserId>, post: impl Into<Post>) -> Self {
        Self::new(sender_id, Content::from(post))
    }

    /// The entry from `sender_id` that has `content`.
    pub(crate) fn entry<T: Recorded>(sender_id: impl Into<UserId>, content: &T) -> Self {
        Self::of(T::TYPE, sender_id).with_content(content)
    }

    /// Replaces the content by the object `value`, and keeps the type.
    #[must_use]
    pub fn with_content(mut self, value: &impl Serialize) -> Self {
        self.content = Content::with(self.record_type(), value);
        self
    }

    /// Parses the JSON of a record.
    pub fn read(json: &[u8]) -> Result<Self, Malformed> {
        Ok(Envelope::decode(json)?.try_into()?)
    }

    /// The type of the record.
    #[inline]
    pub fn record_type(&self) -> RecordType {
        self.content.record_type
    }

    /// Whether it is a CHAT. In the history, any other message is one that was deleted.
    #[inline]
    pub fn is_chat(&self) -> bool {
        self.record_type() == RecordType::Chat
    }

    /// The [post](Content::post) of its content.
    #[inline]
    pub fn post(&self) -> &Post {
        self.content.post()
    }

    /// The row of its type.
    pub(crate) fn rules(&self) -> table::Rules {
        self.record_type().rules()
    }

    /// The content as a `T`, if the record has the type `record_type`.
    fn content_of<T: DeserializeOwned>(&self, record_type: RecordType) -> Option<T> {
        (self.record_type() == record_type).then(|| self.content.parse().ok())?
    }
}

/// The records that consensus and the ring read. To them, all other entries are opaque.
impl Message {
    pub(crate) fn term_start(&self) -> Option<TermStart> {
        self.content_of(RecordType::Noop)
    }

    pub(crate) fn configuration(&self) -> Option<Configuration> {
        self.content_of(RecordType::Members)
    }

    pub(crate) fn members_note(&self) -> Option<MembersContent> {
        self.content_of(RecordType::Members)
    }

    pub(crate) fn cluster_ids(&self) -> Option<ClusterIds> {
        self.content_of(RecordType::Members)
    }

    pub(crate) fn vote(&self) -> Option<RequestVote> {
        self.content_of(RecordType::RequestVote)
    }

    pub(crate) fn installation(&self) -> Option<InstallSnapshot> {
        self.content_of(RecordType::InstallSnapshot)
    }
}

impl TryFrom<Envelope> for Message {
    type Error = Refusal;

    fn try_from(mut envelope: Envelope) -> Result<Self, Refusal> {
        let (type_name, json) = (envelope.type_name(), std::mem::take(&mut envelope.content.json));
        let content =
            Content::of(Raw { type_name, json }).ok_or_else(|| Refusal::unknown_type(type_name))?;
        Ok(envelope.map(|_| content))
    }
}

impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <Envelope as Deserialize>::deserialize(deserializer)?.try_into().map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_chain_covers_a_later_type_inside_the_content() {
        let table = [
            (r#"{"type":"CHAT","content":"hi"}"#, "CHAT", "hi"),
            (r#"{"type":"TOPIC","content":{ "text":"a"}}"#, "TOPIC", r#"{ "text":"a"}"#),
            (r#"{"type":"NOOP"}"#, "NOOP", ""),
            (
                r#"{"type":"EDIT","content":{ "index":1 }}"#,
                "METADATA_UPDATE",
                r#"{"$":"EDIT","index":1 }"#,
            ),
            (r#"{"type":"FOLLOW","content":{ }}"#, "METADATA_UPDATE", r#"{"$":"FOLLOW"}"#),
            (r#"{"type":"RULES_0_9"}"#, "METADATA_UPDATE", r#"{"$":"RULES_0_9"}"#),
            (r#"{"type":"RULES_0_10"}"#, "METADATA_UPDATE", r#"{"$":"RULES_0_10"}"#),
        ];
        for (json, type_name, content) in table {
            assert_eq!(
                Message::read(json.as_bytes()).unwrap().content.as_hashed(),
                (type_name, content.into())
            );
        }
    }
}
