//! How a [`Message`] holds its [`Kind`]. No other module knows this.
//!
//! The hash chain covers the form in memory, so that form is part of the data format. In memory, a SEARCH
//! is a HISTORY without a room. Any other newer type is the [`CARRIER`], with a content that begins with the real type. On the wire and in
//! the log all types are alike:
//!
//! ```text
//!   wire     "type":"EDIT","content":{"index":12,…}
//!   memory   MetadataUpdate, {"$":"EDIT","index":12,…}
//! ```

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use strum::{Display, IntoStaticStr, VariantArray};

use super::{Content, Kind, Message};
use crate::domain::request_error::{RequestError, join_first, unexpected};

/// No client sends or receives this type, and no log has it.
const CARRIER: MessageType = MessageType::MetadataUpdate;

/// What the content in memory begins with. Parsing it as a type ignores that field.
const MARK: &str = r#"{"$":""#;

/// Declares [`MessageType`], and converts between its variants and those of [`Kind`] with the same names.
macro_rules! message_types {
    ($($(#[$attribute:meta])* $name:ident,)*) => {
        /// The diagram's `MessageType`: the types of version 0.2. [`Kind`] has all types.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[derive(Display, IntoStaticStr, VariantArray)]
        #[serde(rename_all = "SCREAMING_SNAKE_CASE")]
        #[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
        pub enum MessageType {
            $(#[doc = concat!("See [`Kind::", stringify!($name), "`].")] $(#[$attribute])* $name,)*
        }

        impl MessageType {
            pub(crate) const fn kind(self) -> Kind {
                match self {
                    $(Self::$name => Kind::$name,)*
                }
            }

            /// `None` if `kind` needs the [`CARRIER`].
            const fn of(kind: Kind) -> Option<Self> {
                match kind {
                    $(Kind::$name => Some(Self::$name),)*
                    Kind::Search => Some(Self::History),
                    _ => None,
                }
            }
        }
    };
}

message_types! {
    ClientJoin, ClientLeave, JoinRoom, LeaveRoom, Chat, Discovery, Election, ElectionOk,
    Coordinator, Heartbeat, Sync, MetadataUpdate, Hello, Ack, Error, Status, Join, Members,
    Noop, RequestVote, AppendEntries, InstallSnapshot, TimeoutNow, ReadIndex, Delete, Forget,
    Erase, #[serde(alias = "SEARCH")] History, Stats, Member, Account, Topic, Mode, Kick, Away,
    Read, Rename, Users,
}

/// The type and the content in memory of a message of `kind`. `None` if `content` is a text, and `kind` cannot have one.
pub(super) fn in_memory(kind: Kind, content: Content) -> Option<(MessageType, Content)> {
    match (MessageType::of(kind), content) {
        (Some(message_type), content) => Some((message_type, content)),
        (None, Content::Text(_)) => None,
        (None, content) => {
            let fields = content.text_or_json().strip_prefix('{').map_or("}", str::trim_start);
            let comma = if fields.starts_with('}') { "" } else { "," };
            let json = RawValue::from_string(format!("{MARK}{kind}\"{comma}{fields}"));
            Some((CARRIER, Content::Object(json.ok()?.into())))
        }
    }
}

impl Message {
    /// A message of `kind` from `sender_id`; all other fields are empty. Give it an object as content only by
    /// [`with_content`](Self::with_content).
    pub fn of(kind: Kind, sender_id: impl Into<String>) -> Self {
        let mut msg = Self::new(CARRIER, sender_id);
        msg.set(kind, Content::Empty);
        msg
    }

    /// The type of the message.
    #[inline]
    pub fn kind(&self) -> Kind {
        match self.message_type {
            MessageType::History if self.room_id.is_empty() => Kind::Search,
            CARRIER if let Some((kind, _)) = self.carried() => kind,
            message_type => message_type.kind(),
        }
    }

    /// Replaces the type and the content.
    #[inline]
    pub(crate) fn set(&mut self, kind: Kind, content: Content) {
        (self.message_type, self.content) = in_memory(kind, content).expect("a text is a CHAT");
    }

    /// The name of the type in the hash chain, which covers the content as it is in memory. This is part of the data format.
    pub(crate) fn type_in_hash(&self) -> &'static str {
        self.message_type.into()
    }

    /// The error for a request that its connection may not send, and its reason, which names any type.
    pub(crate) fn out_of_place(&self, has_joined: bool) -> (RequestError, String) {
        let (message_id, message_type) = (self.message_id.clone(), self.message_type);
        let kind = self.kind();
        if has_joined {
            (RequestError::UnexpectedType { message_id, message_type }, unexpected(kind))
        } else {
            (RequestError::JoinFirst { message_id, message_type }, join_first(kind))
        }
    }

    /// The type that the [`CARRIER`] carries, and the JSON that follows it in the content.
    pub(super) fn carried(&self) -> Option<(Kind, &str)> {
        let (CARRIER, Content::Object(raw)) = (self.message_type, &self.content) else {
            return None;
        };
        let (name, rest) = raw.get().strip_prefix(MARK)?.split_once('"')?;
        Some((name.parse().ok().filter(|kind| MessageType::of(*kind).is_none())?, rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::Edit;

    #[test]
    fn each_type_has_its_own_name_on_the_wire() {
        for kind in Kind::ALL {
            let room_id = if *kind == Kind::Search { "" } else { "lobby" };
            let line = Message::of(*kind, "").in_room(room_id).serialize();
            assert_eq!(
                line.replace(r#","room_id":"lobby""#, ""),
                format!(r#"{{"type":"{kind}"}}"#)
            );
            assert_eq!(Message::deserialize(&line).unwrap().kind(), *kind);
        }
    }

    #[test]
    fn a_content_cannot_pose_as_a_type_that_needs_no_carrier() {
        let line = r#"{"type":"METADATA_UPDATE","content":{"$":"CHAT"}}"#;
        assert_eq!(Message::deserialize(line).unwrap().kind(), Kind::MetadataUpdate);
    }

    #[test]
    fn a_content_is_read_and_written_like_any_other() {
        let line = r#"{"type":"EDIT","content":{"index":12,"text":"hi"}}"#;
        let edit = Edit { index: 12, text: "hi".into() };
        assert_eq!(Message::of(Kind::Edit, "").with_content(&edit).serialize(), line);
        assert_eq!(Message::deserialize(line).unwrap().content.parse::<Edit>().unwrap(), edit);
        let spaced = Message::deserialize(r#"{"content":{ },"type":"ROOMS"}"#).unwrap();
        assert_eq!(spaced, Message::of(Kind::Rooms, ""));
        let text = Message::deserialize(r#"{"type":"EDIT","content":"hi"}"#).unwrap_err();
        assert_eq!(text.code(), "INVALID_FIELD");
    }
}
