//! The events of a client, in the order in which they happened.

use std::collections::BTreeMap;

use serde::Serialize;

use super::answer::{Answer, Notice};
use super::change::Change;
use super::session::Found;
use crate::domain::{Index, UserId};
use crate::protocol::content::{
    AccountStatus, ClusterStatus, Position, RoomStatus, Statistics, Topic,
};
use crate::protocol::{Message, Post};

/// Something that happened to a [`ChatClient`](super::ChatClient).
#[derive(Clone, Debug, PartialEq)]
#[expect(
    missing_docs,
    private_interfaces,
    reason = "the variants explain their fields; only this crate reads the last three"
)]
pub enum ClientEvent {
    /// The first connection is established.
    Connected { server: String },
    /// The connection was lost a second ago and is not replaced yet. The client tries other servers by itself, and
    /// reports [`Reconnected`](Self::Reconnected) once it has one.
    Disconnected { reason: String },
    /// The connection was lost and replaced within a second. No other event reports the loss.
    Moved { server: String, reason: String, rooms: Vec<String>, resent: usize },
    /// A connection whose loss was reported is replaced. Rooms are joined again and unacknowledged messages sent again.
    Reconnected { server: String, rooms: Vec<String>, resent: usize },
    /// The session is over; the client does not reconnect. No event follows.
    Ended { reason: String },
    /// The session has joined a room.
    Joined { room: String, members: u32, history: u32 },
    /// The topic of a room that the session has joined.
    Topic { room: String, topic: Topic },
    /// A user has changed something: the rules of a room, or what others know of the user.
    Changed { room: String, name: String, change: Change },
    /// A room was joined again, but no live server has all messages that the session had received there.
    Gap { room: String, missing: String },
    /// Some of the requested history of a room is no longer stored.
    HistoryStarts { room: String, after: u64, until: u64, missed: bool },
    /// The history of a room was requested again. This many messages follow.
    History { room: String, count: u32 },
    /// The answer to a request for messages since a time. This many messages follow.
    Since { room: String, count: usize, more: bool },
    /// A message was deleted by its sender.
    Deleted { room: String, message_id: String, name: String },
    /// The session has left a room.
    Left { room: String },
    /// Another user joined a room.
    MemberJoined { room: String, name: String },
    /// Another user left a room.
    MemberLeft { room: String, name: String },
    /// A message was delivered.
    Delivered(Delivery),
    /// A message of this session is acknowledged: the guarantee of the cluster's design holds for it.
    Acked { message_id: String },
    /// A request was refused for good. The client does not repeat it.
    Refused { message_id: String, code: String, reason: String, retryable: bool },
    /// The answer to [`Question::Status`](super::Question::Status).
    Status(Box<ClusterStatus>),
    /// The answer to [`Question::Statistics`](super::Question::Statistics).
    Statistics(Box<Statistics>),
    /// The answer to [`Question::Rooms`](super::Question::Rooms).
    Rooms(Vec<RoomStatus>),
    /// The answer to [`Question::Account`](super::Question::Account): the accounts that were listed.
    Accounts(Vec<AccountStatus>),
    /// The restricted guests among these accounts.
    Restricted(Vec<UserId>),
    /// The answer to [`Question::Account`](super::Question::Account): a change is committed.
    Managed,
    /// The answer to [`Question::Members`](super::Question::Members).
    Members { room: String, names: Vec<UserId>, notes: BTreeMap<UserId, String>, more: u64 },
    /// The answer to the latest search.
    Found(Box<Found>),
    /// A notice of an accepted type.
    Notice(Box<Notice>),
    /// The answer to a [`request`](super::ChatClient::request).
    Answer(Box<Answer>),
}

/// A delivered message. Serialises to a line of `--format json`.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Delivery {
    /// The id that the sender chose.
    pub message_id: String,
    /// The room.
    #[serde(rename = "room_id")]
    pub room: String,
    /// The sender's user name.
    #[serde(rename = "sender_id")]
    pub sender: String,
    /// The text of the message, with its tags.
    #[serde(rename = "content")]
    pub text: Post,
    /// The time at which a server stamped it, by that server's clock, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<u64>,
    /// The position in the room up to which the session has received messages, including this one. Opaque.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub position: Option<Position>,
    /// Whether the message is from the history: it was sent before the session joined, or was requested again.
    pub history: bool,
    /// Whether this session sent it.
    pub own: bool,
}

impl Delivery {
    /// A message of an answer, as if it were delivered to `reader`.
    pub(crate) fn of(chat: &Message, reader: &str, history: bool) -> Self {
        Self::with_post(chat, chat.post().clone(), reader, history)
    }

    /// The same for the outer fields of `chat`, and `text`.
    pub(super) fn with_post<C>(chat: &Message<C>, text: Post, reader: &str, history: bool) -> Self {
        Self {
            message_id: chat.message_id.clone(),
            room: chat.room_id.to_string(),
            sender: chat.sender_id.to_string(),
            text,
            timestamp: chat.timestamp,
            position: chat.seq.map(Position::Sequence),
            history,
            own: chat.sender_id == reader,
        }
    }

    /// The index by which requests and notices name the message. `None` in the design `ring`.
    pub fn index(&self) -> Option<Index> {
        match self.position {
            Some(Position::Sequence(index)) => Some(index),
            _ => None,
        }
    }
}
