//! The types of messages as versions 0.2 and 0.3 name them. The program uses [`Kind`].

use strum::{Display, EnumString, IntoStaticStr, VariantArray};

use crate::domain::{Frame, Kind, Message, MessageType};

/// The types of messages that version 0.3 added. [`Kind`] has all types, and describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[non_exhaustive]
#[expect(missing_docs, reason = "`Kind` has them")]
pub enum TeamType {
    Edit,
    React,
    Update,
    Typing,
    Thread,
    ReadThread,
    Follow,
    Rooms,
    Inbox,
    Create,
    Invite,
    Push,
    Person,
    People,
    Upload,
    CancelUpload,
    Download,
    FileSynced,
    Import,
}

impl TeamType {
    /// Every type, in the order of declaration.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on the wire, such as `EDIT`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub(crate) fn kind(self) -> Kind {
        self.as_str().parse().expect("each is a kind")
    }
}

impl MessageType {
    /// Every type, in the order of declaration.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on the wire, such as `CHAT`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether a user changes a room with it, or what others know of the user.
    pub fn is_note(self) -> bool {
        self.kind().rules().is_note
    }
}

impl Message {
    /// Like [`of`](Self::of).
    pub fn team(team_type: TeamType, sender_id: impl Into<String>) -> Self {
        Self::of(team_type.kind(), sender_id)
    }

    /// The [kind](Self::kind), if version 0.3 added it.
    pub fn team_type(&self) -> Option<TeamType> {
        self.type_name().parse().ok()
    }

    /// Whether this is a SEARCH or its answer.
    pub fn is_search(&self) -> bool {
        self.kind() == Kind::Search
    }
}

/// The same as [`Message::to_frame`].
pub fn search_frame(msg: &Message) -> Frame {
    msg.to_frame()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::SearchRequest;

    #[test]
    fn each_released_type_is_read_back() {
        for team_type in TeamType::ALL {
            let read = Message::decode(&Message::team(*team_type, "").to_frame()).unwrap();
            assert_eq!(read.team_type(), Some(*team_type));
        }
    }

    #[test]
    fn a_search_has_its_own_type_on_the_wire() {
        let asked = SearchRequest { query: "tea".into(), ..SearchRequest::default() };
        let search = Message::new(MessageType::History, "").with_id("s1").with_content(&asked);
        let line = br#"{"message_id":"s1","type":"SEARCH","content":{"query":"tea"}}"#;
        assert_eq!(*search_frame(&search), *line);
        for msg in [search.clone(), search.with_id(r#""type":"HISTORY""#)] {
            assert_eq!(Message::decode(&search_frame(&msg)), Ok(msg.clone()));
            let history = msg.in_room("lobby");
            assert_eq!(search_frame(&history), history.to_frame());
        }
    }
}
