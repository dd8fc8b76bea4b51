//! The types of messages that came after version 0.2.
//!
//! Programs match on all variants of [`MessageType`], and build a [`Message`] from all its fields. So neither can grow. In memory, a message
//! of a newer type has the type [`CARRIER`], and its content begins with the real one. On the wire and in the log it is like any other:
//!
//! ```text
//!   wire     "type":"EDIT","content":{"index":12,…}
//!   memory   MetadataUpdate, {"$":"EDIT","index":12,…}
//! ```

use serde_json::value::RawValue;
use strum::{Display, EnumString, IntoStaticStr, VariantArray};

use super::{Content, Message, MessageType};

/// No client sends or receives this type, and no log has it.
pub(super) const CARRIER: MessageType = MessageType::MetadataUpdate;

/// What the content in memory begins with. Parsing it as a type ignores that field.
const MARK: &str = r#"{"$":""#;

/// A type of message for teams; see `docs/team-messages.md`. `docs/development.md` lists what to change to add one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[non_exhaustive]
pub enum TeamType {
    /// The sender of a message replaces its text.
    Edit,
    /// A user adds a reaction to a message, or removes it.
    React,
    /// To clients: the details of a message.
    Update,
    /// A member is typing. It is never in the log, and may be lost.
    Typing,
    /// A member asks for a message and its replies, and the answer.
    Thread,
    /// An account has read the replies of a thread.
    ReadThread,
    /// An account changes its list of rooms.
    Follow,
    /// An account asks for that list; the answer; and the notice that it has changed.
    Rooms,
    /// An account asks for its mentions, replies and invitations, and the answer.
    Inbox,
    /// An account makes a private room or a group.
    Create,
    /// An account invites another one to a room.
    Invite,
    /// An account subscribes a device to notifications, or asks for the key that this needs.
    Push,
    /// Sets the display name of an account.
    Person,
    /// A client asks for the accounts; the answer; and the notice that they have changed.
    People,
    /// A client reserves the space for a file, and the answer.
    Upload,
    /// A client frees that space.
    CancelUpload,
    /// A client asks for the path of a file, and the answer.
    Download,
    /// An entry of the log: a server has synced an upload.
    FileSynced,
    /// An operator adds people, rooms and messages of another chat.
    Import,
    /// An entry of the log: the entries after it follow the rules of version 0.4.
    Upgrade,
}

impl TeamType {
    /// Every type, in the order of declaration.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on the wire, such as `EDIT`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The form in memory of `content`, an object or nothing.
    pub(super) fn mark(self, content: &Content) -> Content {
        let fields = content.text_or_json().strip_prefix('{').map_or("}", str::trim_start);
        let comma = if fields.starts_with('}') { "" } else { "," };
        let json = RawValue::from_string(format!("{MARK}{self}\"{comma}{fields}"));
        Content::Object(json.expect("an object with one more field is JSON").into())
    }
}

impl MessageType {
    /// How an error that knows only this type names its request.
    pub(crate) fn in_errors(self) -> &'static str {
        if self == CARRIER { "this type" } else { self.as_str() }
    }
}

impl Message {
    /// A message of `team_type` from `sender_id`. Give it a content only by [`with_content`](Self::with_content).
    pub fn team(team_type: TeamType, sender_id: impl Into<String>) -> Self {
        Self { content: team_type.mark(&Content::Empty), ..Self::new(CARRIER, sender_id) }
    }

    /// The type, if it is one for teams. [`message_type`](Self::message_type) means nothing then.
    pub fn team_type(&self) -> Option<TeamType> {
        self.team_parts().map(|(team_type, _)| team_type)
    }

    /// The name of the type on the wire.
    pub fn type_name(&self) -> &'static str {
        self.team_type().map_or_else(|| self.message_type.as_str(), TeamType::as_str)
    }

    /// A message of the same type from `sender_id`; all other fields are empty.
    pub(crate) fn of_same_type(&self, sender_id: impl Into<String>) -> Self {
        match self.team_type() {
            Some(team_type) => Self::team(team_type, sender_id),
            None => Self::new(self.message_type, sender_id),
        }
    }

    /// The type for teams, and the JSON that follows it in the content.
    pub(super) fn team_parts(&self) -> Option<(TeamType, &str)> {
        let (CARRIER, Content::Object(raw)) = (self.message_type, &self.content) else {
            return None;
        };
        let (name, rest) = raw.get().strip_prefix(MARK)?.split_once('"')?;
        Some((name.parse().ok()?, rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::Edit;

    #[test]
    fn each_type_has_its_own_name_on_the_wire() {
        for team_type in TeamType::ALL {
            let line = format!(r#"{{"type":"{team_type}"}}"#);
            assert_eq!(Message::team(*team_type, "").serialize(), line);
            assert_eq!(Message::deserialize(&line).unwrap().team_type(), Some(*team_type));
        }
    }

    #[test]
    fn a_content_is_read_and_written_like_any_other() {
        let line = r#"{"type":"EDIT","content":{"index":12,"text":"hi"}}"#;
        let edit = Edit { index: 12, text: "hi".into() };
        assert_eq!(Message::team(TeamType::Edit, "").with_content(&edit).serialize(), line);
        assert_eq!(Message::deserialize(line).unwrap().content.parse::<Edit>().unwrap(), edit);
        let spaced = Message::deserialize(r#"{"content":{ },"type":"ROOMS"}"#).unwrap();
        assert_eq!(spaced, Message::team(TeamType::Rooms, ""));
        let text = Message::deserialize(r#"{"type":"EDIT","content":"hi"}"#).unwrap_err();
        assert_eq!(text.code(), "INVALID_FIELD");
    }
}
