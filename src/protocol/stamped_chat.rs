//! Serialises a stamped CHAT for the log and for members, without building a [`Message`].
//!
//! ```text
//!   log       {"message_id":…,"type":"CHAT","sender_id":…,"room_id":…,"content":… │,"origin":…,"vector_clock":…,"session":…,"timestamp":7}
//!             └──────────────── what members see: the same bytes ─────────────────┘
//!   members   {"message_id":…,"type":"CHAT","sender_id":…,"room_id":…,"content":… │,"timestamp":7,"position":{…}}
//! ```
//!
//! A text is escaped once, for the log; the bytes for members are copied from there. Both forms are valid JSON of a [`Message`].

use super::content::{Position, Release};
use crate::domain::ids::Incarnation;
use crate::domain::vector_clock::VectorClock;
use crate::protocol::json_object::JsonObject;
pub(crate) use crate::protocol::json_object::{push_json, push_text};
use crate::protocol::{Body, Content, Event, Message, Post};

use std::borrow::Cow;

/// A stamped CHAT of the design `ring`; its fields are those of [`Message`].
#[derive(Clone, Copy, Debug)]
pub struct StampedChat<'a> {
    /// Its id.
    pub message_id: &'a str,
    /// The user name.
    pub sender_id: &'a str,
    /// The room.
    pub room_id: &'a str,
    /// The text.
    pub content: ChatBody<'a>,
    /// The incarnation that stamped it.
    pub origin: &'a Incarnation,
    /// Its number among those of `origin`, from 1.
    pub count: u64,
    /// The stamp.
    pub vector_clock: &'a VectorClock,
    /// The session that sent it.
    pub session: Option<&'a str>,
    /// When it was stamped, in milliseconds since 1970.
    pub timestamp: Option<u64>,
}

/// The content of a CHAT.
#[derive(Clone, Copy, Debug)]
pub enum ChatBody<'a> {
    /// A text from a client.
    Text(&'a str),
    /// The content of a message from another server: normally a text as well.
    Any(&'a Content),
}

/// A stamped CHAT, serialised for the log.
#[derive(Clone, Copy, Debug)]
pub struct WrittenChat<'a> {
    /// The summary of the message for the index of a history.
    pub outline: MessageSummary<'a>,
    /// Its JSON.
    pub json: &'a [u8],
    /// How many of these bytes, from the start, are sent to members.
    pub shown_bytes: usize,
    /// When it was stamped, in milliseconds since 1970.
    pub timestamp: Option<u64>,
}

impl<'a> StampedChat<'a> {
    /// Borrows the fields of `msg`; `None` if it is not stamped.
    pub fn of(msg: &'a Message) -> Option<Self> {
        let (origin, count) = msg.stamp()?;
        Some(Self {
            message_id: &msg.message_id,
            sender_id: &msg.sender_id,
            room_id: &msg.room_id,
            content: ChatBody::Any(&msg.content),
            origin,
            count,
            vector_clock: msg.vector_clock.as_ref()?,
            session: msg.session.as_deref(),
            timestamp: msg.timestamp,
        })
    }

    /// Serialises the message for the log. Replaces the contents of `json`.
    pub fn write<'b>(&self, json: &'b mut Vec<u8>) -> WrittenChat<'b>
    where
        'a: 'b,
    {
        json.clear();
        let Self { message_id, origin, vector_clock, session, timestamp, .. } = *self;
        let content_at = push_chat([message_id, self.sender_id, self.room_id], self.content, json);
        let shown_bytes = json.len();
        let outline = MessageSummary {
            origin: origin.as_str(),
            count: self.count,
            key: session.map(|session| (session, message_id)),
            checksum: checksum(&json[content_at..]),
        };
        let mut stamp = JsonObject::continued(json);
        stamp.text("origin", Some(origin.as_str()));
        stamp.clock("vector_clock", vector_clock);
        stamp.text("session", session);
        stamp.value("timestamp", timestamp);
        stamp.end();
        WrittenChat { outline, json, shown_bytes, timestamp: self.timestamp }
    }
}

/// Appends the JSON for members to `out`: the bytes `shown` from the log, the timestamp, and the `position` after the message.
pub fn push_delivered(
    shown: &[u8],
    timestamp: Option<u64>,
    position: &VectorClock,
    out: &mut Vec<u8>,
) {
    out.extend_from_slice(shown);
    let mut seen = JsonObject::continued(out);
    seen.value("timestamp", timestamp);
    seen.clock("position", position);
    seen.end();
}

/// Appends the first fields of a CHAT: its id, sender, room and content. Further fields and the closing brace must follow.
/// Returns where the content starts.
fn push_chat(
    [message_id, sender_id, room_id]: [&str; 3],
    content: ChatBody,
    out: &mut Vec<u8>,
) -> usize {
    let mut chat = JsonObject::new(out);
    let unless_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
    chat.text("message_id", unless_empty(message_id));
    chat.text("type", Some("CHAT"));
    chat.text("sender_id", unless_empty(sender_id));
    chat.text("room_id", unless_empty(room_id));
    if matches!(content, ChatBody::Any(content) if content.is_empty()) {
        return out.len();
    }
    let content_at = chat.field("content").len();
    match content {
        ChatBody::Text(text) => push_text(text, out),
        ChatBody::Any(content) => content.write(out),
    }
    content_at
}

/// Appends the JSON for members of a CHAT in the replicated log: with the `post` that they get, without its session and term, with the
/// timestamp `ms`, and with the position after it.
pub(crate) fn push_entry(entry: &Message, post: &Post, ms: Option<u64>, out: &mut Vec<u8>) {
    let names = [entry.message_id.as_str(), &entry.sender_id, &entry.room_id];
    push_chat(names, ChatBody::Text(post.source()), out);
    let mut seen = JsonObject::continued(out);
    seen.value("seq", entry.seq);
    seen.value("timestamp", ms);
    seen.value("position", entry.seq);
    seen.end();
}

/// A stored CHAT as its members get it in a replay.
pub(crate) fn replayed(chat: &Message) -> Message<Event> {
    let position = chat.seq.map(Position::Sequence);
    Message { position, ..shown_as(chat, Event::Chat(chat.post().clone())) }
}

/// A stored message as a page of history has it: without its session and term, and without a position, since it does not change the client's.
pub(crate) fn as_shown(stored: &Message) -> Message {
    shown_as(stored, stored.content.clone())
}

/// The same with another `content`, such as the notice about an entry.
pub(crate) fn shown_as<C>(stored: &Message, content: C) -> Message<C> {
    let shown = Message::new(&stored.sender_id, content)
        .with_id(&stored.message_id)
        .in_room(&stored.room_id);
    Message { seq: stored.seq, timestamp: stored.timestamp, ..shown }
}

/// The notice that the message `of` was deleted: its id, sender and index, and the position after the deletion at `at`.
pub(crate) fn deleted(of: &Message, at: Option<u64>) -> Message<Event> {
    Message { timestamp: None, position: at.map(Position::Sequence), ..shown_as(of, Event::Delete) }
}

/// What the index stores of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageSummary<'a> {
    /// The incarnation that stamped it.
    pub origin: &'a str,
    /// Its number among those of `origin`, from 1.
    pub count: u64,
    /// The key that identifies duplicates: the session and the message id.
    pub key: Option<(&'a str, &'a str)>,
    /// The [`checksum`] of its content, as it is in the log.
    pub checksum: u32,
}

impl<'a> MessageSummary<'a> {
    /// The summary of `msg`; `None` if it is not stamped.
    pub fn of(msg: &'a Message) -> Option<Self> {
        let (origin, count) = msg.stamp()?;
        let checksum = checksum_of(&msg.content);
        Some(Self { origin: origin.as_str(), count, key: msg.duplicate_key(), checksum })
    }
}

/// The checksum of the JSON of a content.
pub(crate) fn checksum(json: &[u8]) -> u32 {
    crc32fast::hash(json)
}

/// The checksum of the JSON that `content` has in the log.
pub(crate) fn checksum_of(content: &Content) -> u32 {
    if content.is_empty() {
        return checksum(&[]);
    }
    // A content always serialises.
    checksum(&serde_json::to_vec(content).unwrap_or_default())
}

/// `entry` with the post that its [readers get](Post::for_readers).
pub(crate) fn for_readers(entry: &Message, release: Release) -> Cow<'_, Message> {
    match entry.post().for_readers(release) {
        Cow::Owned(shown) if entry.is_chat() => Cow::Owned(entry.carrying(shown.into())),
        _ => Cow::Borrowed(entry),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    use crate::domain::checked::NUMBER_MAX;
    use crate::protocol::content::Position;
    use crate::protocol::{Content, RecordType};

    prop_compose! {
        fn any_chat()(
            message_id in "[!-~]{0,40}",
            names in any::<[String; 2]>(),
            text in prop_oneof![Just(None), any::<String>().prop_map(Some)],
            clock in proptest::collection::btree_map(r"n[1-3]\.[1-9]-[0-9a-f]{4}", 1..=NUMBER_MAX, 1..4),
            session in proptest::option::of("[!-~]{1,40}"),
            timestamp in proptest::option::of(0..=NUMBER_MAX),
        ) -> Message {
            let [sender_id, room_id] = names;
            let mut msg =
                Message::of(RecordType::Chat, sender_id).with_id(message_id).in_room(room_id);
            msg.content = text.map_or(Content::empty(RecordType::Chat), Content::from);
            let timestamps = clock.into_iter().map(|(name, count)| (name.into(), count));
            let clock = VectorClock { timestamps: timestamps.collect() };
            msg.origin = clock.timestamps.keys().next_back().cloned();
            msg.vector_clock = Some(clock);
            (msg.session, msg.timestamp) = (session, timestamp);
            msg
        }
    }

    proptest! {
        #[test]
        fn it_is_written_as_a_message_is(msg in any_chat()) {
            let chat = StampedChat::of(&msg).unwrap();
            let mut json = b"something else".to_vec();
            let stored = chat.write(&mut json);
            prop_assert_eq!(std::str::from_utf8(stored.json).unwrap(), msg.serialize());
            prop_assert_eq!(Some(stored.outline), MessageSummary::of(&msg));
            let read = Message::read(stored.json).unwrap();
            prop_assert_eq!(MessageSummary::of(&read), Some(stored.outline));
        }

        #[test]
        fn members_see_a_message_without_session_and_stamp(msg in any_chat(), more in 0..9u64) {
            let mut position = msg.vector_clock.clone().unwrap();
            position.raise(&"n9.1-0000".into(), more);
            let mut json = Vec::new();
            let stored = StampedChat::of(&msg).unwrap().write(&mut json);
            let mut delivered = Vec::new();
            push_delivered(&stored.json[..stored.shown_bytes], msg.timestamp, &position, &mut delivered);
            let seen = Message {
                session: None,
                origin: None,
                vector_clock: None,
                position: Some(Position::Clock(position)),
                ..msg
            };
            prop_assert_eq!(String::from_utf8(delivered).unwrap(), seen.serialize());
        }
    }
}
