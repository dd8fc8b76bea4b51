//! Serialises a stamped CHAT for the log and for members, without building a [`Message`].
//!
//! ```text
//!   log       {"message_id":…,"type":"CHAT","sender_id":…,"room_id":…,"content":… │,"origin":…,"vector_clock":…,"session":…,"timestamp":7}
//!             └──────────────── what members see: the same bytes ─────────────────┘
//!   members   {"message_id":…,"type":"CHAT","sender_id":…,"room_id":…,"content":… │,"timestamp":7,"position":{…}}
//! ```
//!
//! A text is escaped once, for the log; the bytes for members are copied from there. Both forms are valid JSON of a [`Message`].

use super::history::{MessageSummary, checksum};
use super::ids::Incarnation;
use super::json_object::JsonObject;
pub(crate) use super::json_object::{push_json, push_text};
use super::message::{Content, Frame, Kind, Message};
use super::vector_clock::VectorClock;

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
    chat.text("type", Some(Kind::Chat.as_str()));
    chat.text("sender_id", unless_empty(sender_id));
    chat.text("room_id", unless_empty(room_id));
    if matches!(content, ChatBody::Any(Content::Empty)) {
        return out.len();
    }
    let content_at = chat.field("content").len();
    match content {
        ChatBody::Text(text) => push_text(text, out),
        ChatBody::Any(Content::Text(text)) => push_text(text, out),
        ChatBody::Any(content) => push_json(content, out),
    }
    content_at
}

/// [`push_entry`] as a frame of its own.
pub(crate) fn shown_entry(entry: &Message, ms: Option<u64>) -> Frame {
    let mut json = Vec::with_capacity(200 + entry.content.text().len());
    push_entry(entry, ms, &mut json);
    json.into()
}

/// Appends the JSON for members of a CHAT in the replicated log: without its session and term, with the timestamp `ms`, and with the
/// position after it.
pub(crate) fn push_entry(entry: &Message, ms: Option<u64>, out: &mut Vec<u8>) {
    let names = [entry.message_id.as_str(), &entry.sender_id, &entry.room_id];
    push_chat(names, ChatBody::Any(&entry.content), out);
    let mut seen = JsonObject::continued(out);
    seen.value("seq", entry.seq);
    seen.value("timestamp", ms);
    seen.value("position", entry.seq);
    seen.end();
}

/// The ACK of `server_id` for `entry`. A [`Message`] would copy each name first.
pub(crate) fn ack_of(
    entry: &Message,
    server_id: &str,
    seq: Option<u64>,
    position: Option<u64>,
) -> Frame {
    let mut json = Vec::with_capacity(super::message::ENVELOPE_BYTES);
    let mut ack = JsonObject::new(&mut json);
    let unless_empty = |text| Some(text).filter(|text: &&str| !text.is_empty());
    ack.text("message_id", unless_empty(&entry.message_id));
    ack.text("type", Some(Kind::Ack.as_str()));
    ack.text("sender_id", Some(server_id));
    ack.text("room_id", unless_empty(&entry.room_id));
    ack.value("seq", seq);
    ack.value("position", position);
    ack.end();
    json.into()
}

/// An entry as a page of history or a notice has it: like [`shown_entry`], without a position, since it does not change
/// the client's.
pub(crate) fn as_shown(entry: &Message) -> Message {
    let mut shown = Message::of(entry.kind(), entry.sender_id.as_str())
        .with_id(entry.message_id.as_str())
        .in_room(entry.room_id.as_str());
    shown.content = entry.content.clone();
    shown.timestamp = entry.timestamp;
    shown.seq = entry.seq;
    shown
}

/// The notice that the message `of` was deleted: its id, sender and index, and the position after the deletion at `at`.
pub(crate) fn deleted(of: &Message, at: Option<u64>) -> Frame {
    let mut msg = Message::of(Kind::Delete, of.sender_id.as_str())
        .with_id(of.message_id.as_str())
        .in_room(of.room_id.as_str());
    (msg.seq, msg.position) = (of.seq, at.map(super::content::Position::Sequence));
    msg.to_frame()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::domain::Kind;

    #[test]
    fn an_ack_is_written_like_its_message() {
        for (id, room_id, seq, position) in
            [("a\"1", "lobby", Some(3), Some(4)), ("", "", None, None)]
        {
            let mut ack = Message::of(Kind::Ack, "n1").with_id(id).in_room(room_id);
            (ack.seq, ack.position) = (seq, position.map(Position::Sequence));
            let entry = Message::of(Kind::Chat, "alice").with_id(id).in_room(room_id);
            assert_eq!(ack_of(&entry, "n1", seq, position), ack.to_frame());
        }
    }
    use crate::domain::checked::NUMBER_MAX;
    use crate::domain::content::Position;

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
                Message::of(Kind::Chat, sender_id).with_id(message_id).in_room(room_id);
            msg.content = text.map_or(Content::Empty, Content::Text);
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
            let read = Message::decode(stored.json).unwrap();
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
