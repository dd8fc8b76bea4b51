//! Contents about rooms and their members: topics, moderators, absence, read markers and new names.
//!
//! A client sends them as requests. They become entries of the log, and the same content tells other users about the change.

use serde::{Deserialize, Serialize};

use super::{HistoryStart, Position, Rule};
use crate::domain::ids::Name;
use crate::domain::{Index, SecretText, UserId};

/// JOIN_ROOM from a client.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct JoinRoom {
    /// How many recent messages to send first; 50 when left out, 0 for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<u32>,
    /// The key of the room, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<SecretText>,
    /// Resume after this position instead: every message since then, without gap or repeat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Position>,
    /// With `after`: continue without messages that no live server has, instead of waiting for them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_gap: bool,
    /// With `history`: send none if many of these messages are replies. The client then asks with HISTORY.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unless_replies: bool,
}

/// ACK of JOIN_ROOM.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Joined {
    /// How many messages of the history follow before the live ones.
    pub history: u32,
    /// Whether the history is left out, as `unless_replies` allows.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub left_out: bool,
    /// How many members the room has now, on all servers.
    pub members: u32,
    /// With `accept_gap`: what the client has seen and this server lacks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<Position>,
    /// Present if the client asked for messages that are no longer stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts: Option<HistoryStart>,
    /// The topic of the room, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<Topic>,
    /// The user's [read marker](ReadMarker), if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_until: Option<u64>,
    /// The index of the read marker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_up_to: Option<Index>,
}

/// The longest topic, in bytes.
pub(crate) const TOPIC_BYTES_MAX: usize = 1000;

/// TOPIC: sets the topic of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct TopicChange {
    /// The new topic. An empty text removes it.
    #[serde(default)]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub text: String,
}

/// The topic of a room, in [`Joined`] and [`RoomStatus`](super::RoomStatus).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Topic {
    /// The text.
    pub text: String,
    /// The user who set it.
    pub by: UserId,
    /// When it was set, in milliseconds since 1970.
    pub at_ms: u64,
}

/// MODE: changes the rules of a room. Only its moderators may do this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Mode {
    /// The change.
    pub change: ModeChange,
}

/// A change of the rules of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum ModeChange {
    /// Makes this user a moderator of the room.
    Moderator(Name),
    /// Makes this moderator an ordinary member.
    Member(Name),
    /// Every member may set the topic. This is the default.
    OpenTopic,
    /// Only moderators may set the topic.
    FixedTopic,
    /// The room has this rule.
    Rule(Rule),
    /// The room no longer has this rule. The text of a key does not matter.
    NoRule(Rule),
}

/// KICK: removes a user from a room, with all sessions. The user may join again. If only invited users may join, because the room is
/// private or has the rule [`Rule::InviteOnly`], the user needs another invitation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Kick {
    /// The user.
    pub user: Name,
    /// The reason, for people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

/// AWAY: the user is absent, or is back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Away {
    /// Why, or until when. An empty text means that the user is back.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
}

/// READ: up to when the user has read a room or a conversation. All sessions of the user share this marker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadMarker {
    /// The timestamp of the last message that was read, in milliseconds since 1970. A marker never goes back.
    #[serde(default)]
    pub until: u64,
}

/// READ with the index of the last message that was read. It extends [`ReadMarker`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct ReadPosition {
    /// The timestamp of that message, in milliseconds since 1970. It decides only if there is no index.
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub(crate) until: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) up_to: Option<Index>,
}

/// JOIN_ROOM as a log entry: a session enters a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entrance {
    /// If nobody uses the room: the index up to which the user's server had applied the log then. The first user becomes the first moderator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unused_at: Option<u64>,
    /// The [key](JoinRoom::key) that the user gave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<SecretText>,
}

/// RENAME as a log entry. Clients receive it as a [`Rename`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewName {
    /// The new name.
    pub name: Name,
    /// The index up to which the guest's server had applied the log when nobody else used the name.
    pub free_at: u64,
}

/// RENAME: a guest takes another name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Rename {
    /// The new name.
    pub name: Name,
}
