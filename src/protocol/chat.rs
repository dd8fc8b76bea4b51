//! A CHAT from a client, borrowed from the bytes that were read.
//!
//! Nearly all messages that a busy server reads are plain CHATs. Decoding one as a [`Message`] costs more: that type has thirteen fields,
//! parses the content twice, and allocates memory for each text.

use serde::Deserialize;

use crate::domain::checked::message_id_fault;
use crate::protocol::{Envelope, Message, Request};

/// A CHAT from a client, with all its required fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chat<'a> {
    /// Its id; not empty.
    pub message_id: &'a str,
    /// The user name that the client sent.
    pub sender_id: &'a str,
    /// The room.
    pub room_id: &'a str,
    /// The text.
    pub text: &'a str,
}

/// The fields of a plain CHAT, named as in [`Message`]. A text with an escape sequence cannot be borrowed, so it does not parse.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Plain<'a> {
    message_id: &'a str,
    #[serde(rename = "type")]
    message_type: &'a str,
    #[serde(default)]
    sender_id: &'a str,
    room_id: &'a str,
    content: &'a str,
}

impl<'a> Chat<'a> {
    /// The CHAT in `msg`; `None` if `msg` is not a CHAT with an id.
    pub fn of(msg: &'a Message<Request>) -> Option<Self> {
        let Request::Chat(post) = &msg.content else { return None };
        let Message { message_id, sender_id, room_id, .. } = msg;
        (!message_id.is_empty()).then_some(Self {
            message_id,
            sender_id,
            room_id,
            text: post.source(),
        })
    }

    /// Whether `envelope` is a CHAT with an id and a text.
    pub(crate) fn is_in(envelope: &Envelope) -> bool {
        envelope.type_name() == "CHAT"
            && !envelope.message_id.is_empty()
            && envelope.content.is_text()
    }

    /// Converts it to a [`Message`].
    pub(crate) fn to_message(self) -> Message<Request> {
        Message::new(self.sender_id, Request::Chat(self.text.into()))
            .with_id(self.message_id)
            .in_room(self.room_id)
    }

    /// Decodes `frame` if it is a plain CHAT, with the same result as [`Request::decode`]. `None` means that the general parser must
    /// decide.
    pub fn decode(frame: &'a [u8]) -> Option<Self> {
        let plain: Plain = serde_json::from_str(str::from_utf8(frame).ok()?).ok()?;
        let is_chat = plain.message_type == "CHAT";
        (is_chat && message_id_fault(plain.message_id).is_none()).then_some(Self {
            message_id: plain.message_id,
            sender_id: plain.sender_id,
            room_id: plain.room_id,
            text: plain.content,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn what_clients_send_is_plain() {
        let text = "A text of a usual length, with 0 special characters: ä, €, 🙂.";
        let msg =
            Envelope::typed("CHAT", "alice").with_id("a-1").in_room("lobby").with_content(text);
        let json = msg.serialize();
        let chat = Chat::decode(json.as_bytes()).unwrap();
        let request = Request::decode(&msg, true).unwrap();
        assert_eq!((chat.to_message().to_envelope(), Some(chat)), (msg, Chat::of(&request)));
    }

    #[test]
    fn what_is_not_is_left_to_the_general_parser() {
        let all = r#""message_id":"a","room_id":"r","type":"CHAT""#;
        assert!(Chat::decode(format!("{{{all},\"content\":\"\"}}").as_bytes()).is_some());
        let others = [
            r#"{"type":"STATUS"}"#.to_string(),
            format!("{{{all},\"content\":\"\",\"content\":\"\"}}"),
            format!("{{{all},\"content\":{{}}}}"),
            format!("{{{all},\"content\":\"\\n\"}}"),
            format!("{{{all},\"content\":\"\n\"}}"),
            format!("{{{all},\"content\":\"\",\"later\":\"\"}}"),
            format!("{{{all},\"content\":\"\""),
            format!("{{{all},\"content\":\""),
            format!("{{{all}}}"),
            r#"{"message_id":"","room_id":"r","type":"CHAT","content":""}"#.into(),
            r#"{"message_id":"a","type":"CHAT","content":""}"#.into(),
            String::new(),
        ];
        for frame in others {
            assert_eq!(Chat::decode(frame.as_bytes()), None, "{frame}");
        }
        let no_text = [format!("{{{all},\"content\":\"").as_bytes(), b"\xff\"}"].concat();
        assert_eq!(Chat::decode(&no_text), None);
    }

    proptest! {
        #[test]
        fn what_it_reads_the_general_parser_reads_alike(
            order in Just(vec!["message_id", "type", "sender_id", "room_id", "content"]).prop_shuffle(),
            count in 4..=5usize,
            texts in prop::collection::vec("[ -~é]{0,40}", 5),
            cut in 0..200usize,
        ) {
            let field = |(name, text): (&&str, &String)| {
                if *name == "type" { r#""type":"CHAT""#.into() } else { format!("\"{name}\":\"{text}\"") }
            };
            let fields: Vec<String> = order.iter().zip(&texts).map(field).take(count).collect();
            let whole = format!("{{{}}}", fields.join(","));
            for frame in [whole.as_bytes(), &whole.as_bytes()[..cut.min(whole.len())]] {
                if let Some(chat) = Chat::decode(frame) {
                    let msg = Envelope::decode(frame).unwrap();
                    let request = Request::decode(&msg, true).unwrap();
                    prop_assert_eq!(Chat::of(&request), Some(chat));
                    prop_assert_eq!(chat.to_message().to_envelope(), msg);
                }
            }
        }
    }
}
