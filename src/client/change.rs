//! Changes that users make to rooms, and to what others know of them.

use crate::domain::content::{Away, Kick, Mode, ReadMarker, Rename, TopicChange};
use crate::domain::{Content, Kind, Message};

/// A change, as a request and as news from others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The topic of a room.
    Topic(TopicChange),
    /// The rules of a room.
    Mode(Mode),
    /// A user is removed from a room.
    Kick(Kick),
    /// The user is away, or is back. It has no room.
    Away(Away),
    /// The user has read a room or a conversation.
    Read(ReadMarker),
    /// A guest has another name. It has no room.
    Rename(Rename),
}

impl Change {
    /// The change in a message of a server. `None` if it has none, or is invalid.
    pub(super) fn of(msg: &Message) -> Option<Self> {
        let content = &msg.content;
        match msg.kind() {
            Kind::Topic => content.parse().map(Self::Topic).ok(),
            Kind::Mode => content.parse().map(Self::Mode).ok(),
            Kind::Kick => content.parse().map(Self::Kick).ok(),
            Kind::Away => content.parse().map(Self::Away).ok(),
            Kind::Read => content.parse().map(Self::Read).ok(),
            Kind::Rename => content.parse().map(Self::Rename).ok(),
            _ => None,
        }
    }

    /// The type and the content of the request.
    pub(super) fn to_parts(&self) -> (Kind, Content) {
        match self {
            Self::Topic(change) => (Kind::Topic, Content::object(change)),
            Self::Mode(change) => (Kind::Mode, Content::object(change)),
            Self::Kick(change) => (Kind::Kick, Content::object(change)),
            Self::Away(change) => (Kind::Away, Content::object(change)),
            Self::Read(change) => (Kind::Read, Content::object(change)),
            Self::Rename(change) => (Kind::Rename, Content::object(change)),
        }
    }
}
