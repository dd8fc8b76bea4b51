//! RESOLVE with a room and a text: whom that text notifies there, and whom it misses.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::resolve::ResolveRequest;
use crate::domain::UserId;
use crate::protocol::{Message, Post, Request};

/// The request.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ReachRequest {
    pub(crate) mentions_in: Post,
}

impl ReachRequest {
    /// The request for the `text` of a message in `room_id`. `None` if the text has no `@`.
    pub(crate) fn message(text: &str, room_id: &str) -> Option<Message<Request>> {
        text.contains(['@', '＠']).then(|| {
            let request = Self { mentions_in: text.into() };
            Request::Resolve(ResolveRequest::Mentions(request)).in_room(room_id)
        })
    }
}

/// The answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Reach {
    /// The users who are mentioned by name or through a group, and `channel` or `here`.
    pub(crate) notified: Vec<UserId>,
    pub(crate) missed: Vec<Missed>,
}

/// A mention that does not notify all that it seems to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Missed {
    /// The user name, the group, or the word as it was typed, without the `@`. Empty for the rest of a long text.
    pub(crate) mention: String,
    pub(crate) why: Why,
    /// The users who are not notified.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) users: Vec<UserId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Why {
    Unknown,
    /// Several accounts have this display name.
    Ambiguous,
    NotInRoom,
    Disabled,
    /// The sender is the only member of the group.
    NoOtherMember,
    /// The message exceeds a limit for mentions.
    TooMany,
}

impl fmt::Display for Missed {
    /// A sentence without its full stop. Reminders in the replicated state quote it, so these words are part of the rules of version 0.6.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { mention, why, users } = self;
        let cause = match why {
            Why::Unknown => return write!(f, "@{mention} notifies nobody: nobody has this name"),
            Why::Ambiguous => {
                return write!(f, "@{mention} notifies nobody: choose @{}", users.join(" or @"));
            }
            Why::NoOtherMember => {
                return write!(f, "@{mention} notifies nobody: you are its only member");
            }
            Why::TooMany if users.is_empty() => {
                return f.write_str("further mentions exceed the limits, and may notify nobody");
            }
            Why::TooMany => "the message mentions too many people",
            Why::NotInRoom => "not in the room",
            Why::Disabled => "the account is disabled",
        };
        if users.iter().eq([mention]) {
            write!(f, "@{mention} is not notified: {cause}")
        } else {
            write!(f, "@{mention} does not notify {}: {cause}", users.join(", "))
        }
    }
}
