//! Changes that users make to rooms, and to what others know of them.

use crate::protocol::content::{Away, Kick, Mode, ReadMarker, ReadPosition, Rename, TopicChange};
use crate::protocol::{Event, Request};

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
    /// The change that `event` reports, if any.
    pub(super) fn of(event: &Event) -> Option<Self> {
        Some(match event {
            Event::Topic(change) => Self::Topic(change.clone()),
            Event::Mode(change) => Self::Mode(change.clone()),
            Event::Kick(change) => Self::Kick(change.clone()),
            Event::Away(change) => Self::Away(change.clone()),
            Event::Read(read) => Self::Read(ReadMarker { until: read.until }),
            Event::Rename(change) => Self::Rename(change.clone()),
            _ => return None,
        })
    }

    /// The request that makes it.
    pub(super) fn into_request(self) -> Request {
        match self {
            Self::Topic(change) => Request::Topic(change),
            Self::Mode(change) => Request::Mode(change),
            Self::Kick(change) => Request::Kick(change),
            Self::Away(change) => Request::Away(change),
            Self::Read(ReadMarker { until }) => Request::Read(ReadPosition { until, up_to: None }),
            Self::Rename(change) => Request::Rename(change),
        }
    }
}
