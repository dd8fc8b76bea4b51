//! The released events of a client. The program has [`ClientEvent`].

use std::collections::BTreeMap;

use super::status::Status;
use crate::cli::render::{Style, event_line};
use crate::client::{Change, ClientEvent, Delivery};
use crate::domain::Message;
use crate::domain::content::{AccountStatus, ErrorContent, RoomStatus, Statistics, Topic};

/// What a client reports after [`accept`](crate::client::ChatClient::accept). [`Event`] cannot grow, because programs match on all its variants.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum News {
    /// An event.
    Event(Event),
    /// A notice of an accepted type, as the server sent it.
    Notice(Box<Message>),
    /// The answer to a [`request`](crate::client::ChatClient::request).
    Answer {
        /// The request, with its id.
        request: Box<Message>,
        /// An ACK or a message of the same type, or else the refusal.
        answer: Result<Box<Message>, ErrorContent>,
    },
}

/// Something that happened to a [`ChatClient`](crate::client::ChatClient).
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// The first connection is established.
    Connected {
        /// The address of the server, `host:port`.
        server: String,
    },
    /// The connection was lost a second ago and is not replaced yet. The client tries other servers by itself, and
    /// reports [`Reconnected`](Self::Reconnected) once it has one.
    Disconnected {
        /// The reason, as a sentence without a full stop that names the server.
        reason: String,
    },
    /// The connection was lost and replaced within a second. No other event reports the loss.
    Moved {
        /// The address of the new server, `host:port`.
        server: String,
        /// The reason, as a sentence without a full stop that names the former server.
        reason: String,
        /// The rooms that the session has joined again, by name.
        rooms: Vec<String>,
        /// The number of messages that were sent again.
        resent: usize,
    },
    /// A connection whose loss was reported is replaced. Rooms are joined again and unacknowledged messages sent again.
    Reconnected {
        /// The address of the new server, `host:port`.
        server: String,
        /// The rooms that the session has joined again, by name.
        rooms: Vec<String>,
        /// The number of messages that were sent again.
        resent: usize,
    },
    /// The session is over; the client does not reconnect. No event follows.
    Ended {
        /// The reason, as a sentence without a full stop.
        reason: String,
    },
    /// The session has joined a room.
    Joined {
        /// The room.
        room: String,
        /// The number of members now, on all servers.
        members: u32,
        /// The number of messages from the history that follow.
        history: u32,
    },
    /// The topic of a room that the session has joined.
    Topic {
        /// The room.
        room: String,
        /// The topic.
        topic: Topic,
    },
    /// A user has changed something: the rules of a room, or what others know of the user.
    Changed {
        /// The room; empty if the change has none.
        room: String,
        /// The user name.
        name: String,
        /// The change.
        change: Change,
    },
    /// A room was joined again, but no live server has all messages that the session had received there.
    Gap {
        /// The room.
        room: String,
        /// A description of what is missing.
        missing: String,
    },
    /// Some of the requested history of a room is no longer stored.
    HistoryStarts {
        /// The room; empty for the private messages of all conversations.
        room: String,
        /// The index of the last message that is gone.
        after: u64,
        /// An upper limit for the time of that message, in milliseconds since 1970.
        until: u64,
        /// Whether the session missed some of these messages while it was disconnected.
        missed: bool,
    },
    /// The history of a room was requested again. This many messages follow.
    History {
        /// The room.
        room: String,
        /// The number of messages.
        count: u32,
    },
    /// The answer to a request for messages since a time. This many messages follow.
    Since {
        /// The room.
        room: String,
        /// The number of messages.
        count: usize,
        /// Whether there are more messages after these.
        more: bool,
    },
    /// A message was deleted by its sender.
    Deleted {
        /// The room.
        room: String,
        /// The id of the message.
        message_id: String,
        /// The user name of the sender.
        name: String,
    },
    /// The session has left a room.
    Left {
        /// The room.
        room: String,
    },
    /// Another user joined a room.
    MemberJoined {
        /// The room.
        room: String,
        /// The user name.
        name: String,
    },
    /// Another user left a room.
    MemberLeft {
        /// The room.
        room: String,
        /// The user name.
        name: String,
    },
    /// A message was delivered.
    Delivered(Delivery),
    /// A message of this session is acknowledged: the guarantee of the cluster's design holds for it.
    Acked {
        /// The id of the message.
        message_id: String,
    },
    /// A request was refused for good. The client does not repeat it.
    Refused {
        /// The id of the request. For a message, the id that `send_message` returned.
        message_id: String,
        /// The error code, such as `NOT_A_MEMBER`. Codes never change.
        code: String,
        /// A sentence that explains what to do.
        reason: String,
        /// Whether the same request can succeed on another server or later.
        retryable: bool,
    },
    /// The answer to [`Question::Status`](crate::client::Question::Status).
    Status(Box<Status>),
    /// The answer to [`Question::Statistics`](crate::client::Question::Statistics).
    Statistics(Box<Statistics>),
    /// The answer to [`Question::Rooms`](crate::client::Question::Rooms).
    Rooms(Vec<RoomStatus>),
    /// The answer to [`Question::Account`](crate::client::Question::Account): the accounts that were listed.
    Accounts(Vec<AccountStatus>),
    /// The answer to [`Question::Account`](crate::client::Question::Account): a change is committed.
    Managed,
    /// The answer to [`Question::Members`](crate::client::Question::Members).
    Members {
        /// The room.
        room: String,
        /// User names on all servers, sorted. In a large room the list is incomplete.
        names: Vec<String>,
        /// What else is known of some of them, such as `moderator` or `away: lunch`.
        notes: BTreeMap<String, String>,
        /// The number of further members.
        more: u64,
    },
}

/// Defines the conversions in both directions, from one list of the variants that are the same.
macro_rules! conversions {
    ($($variant:ident $({ $($field:ident),* })? $(($value:ident))?,)*) => {
        impl Event {
            /// `None` for an event that no release had.
            pub(super) fn of(event: ClientEvent) -> Option<Self> {
                Some(match event {
                    $(ClientEvent::$variant $({ $($field),* })? $(($value))? =>
                        Self::$variant $({ $($field),* })? $(($value))?,)*
                    ClientEvent::Status(status) => Self::Status(Box::new((*status).into())),
                    _ => return None,
                })
            }
        }

        impl From<Event> for ClientEvent {
            fn from(event: Event) -> Self {
                match event {
                    $(Event::$variant $({ $($field),* })? $(($value))? =>
                        Self::$variant $({ $($field),* })? $(($value))?,)*
                    Event::Status(status) => Self::Status(Box::new((*status).into())),
                }
            }
        }
    };
}

conversions! {
    Connected { server },
    Disconnected { reason },
    Moved { server, reason, rooms, resent },
    Reconnected { server, rooms, resent },
    Ended { reason },
    Joined { room, members, history },
    Topic { room, topic },
    Changed { room, name, change },
    Gap { room, missing },
    HistoryStarts { room, after, until, missed },
    History { room, count },
    Since { room, count, more },
    Deleted { room, message_id, name },
    Left { room },
    MemberJoined { room, name },
    MemberLeft { room, name },
    Delivered(it),
    Acked { message_id },
    Refused { message_id, code, reason, retryable },
    Statistics(it),
    Rooms(it),
    Accounts(it),
    Managed,
    Members { room, names, notes, more },
}

impl News {
    pub(super) fn of(event: ClientEvent) -> Option<Self> {
        match event {
            ClientEvent::Notice(_, msg) => Some(Self::Notice(msg)),
            ClientEvent::Answer(_, exchange) => {
                let (request, answer) = *exchange;
                Some(Self::Answer { request: request.into(), answer: answer.map(Box::new) })
            }
            other => Event::of(other).map(Self::Event),
        }
    }

    pub(super) fn into_event(self, reader: &str) -> ClientEvent {
        match self {
            Self::Event(event) => event.into(),
            Self::Notice(msg) => ClientEvent::of_notice(*msg, reader),
            Self::Answer { request, answer } => {
                ClientEvent::of_answer(*request, answer.map(|it| *it))
            }
        }
    }
}

/// A line that describes `event`. `None` if the event has no line of its own.
pub fn notice(event: &Event) -> Option<String> {
    event_line(&event.clone().into())
}

/// [`notice`], dim on a terminal with colours.
pub fn notice_for_terminal(event: &Event, style: Style) -> Option<String> {
    notice(event).map(|text| style.paint("2", &text))
}
