//! Contents for bots: the events of their rooms, slash commands and clicks.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Update;
use super::controls::{Click, Control};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Index, NodeId, RoomId, UserId};
use crate::protocol::Message;

/// The longest text of a command or of its private reply, in bytes.
pub(crate) const COMMAND_BYTES_MAX: usize = 40_000;

/// The commands of the page and the terminal. A bot cannot have one of them.
pub(crate) const BUILT_IN_COMMANDS: &str = "access also away call commands delete deop doing download edit exit favourite follow group \
    groups help history invite join kick later leave me mentions more msg mute name nick op people pin pins private quiet quit react \
    remind reply room rooms save saved search stats status thread timers topic unfavourite unfollow uninvite unmute unpin unreact \
    unread unsave upload user who why";

/// The time of a message in milliseconds since 1970, and how many earlier messages of its room have the same time. Unlike the time alone,
/// this identifies the message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Moment(pub(crate) u64, pub(crate) u64);

/// RESOLVE with a room: asks which message has this moment.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct MomentRequest {
    pub(crate) moment: Moment,
}

/// The answer. The message may be deleted.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Located {
    pub(crate) index: Index,
}

/// What a program cannot work out from a message alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Context {
    pub(crate) moment: Moment,
    /// For a reply: the moment of its root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) root: Option<Moment>,
    /// Whether the sender is a bot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_bot: bool,
    /// The users that it mentions, also by their display names, and `channel` and `here`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) mentions: Vec<UserId>,
    /// The named groups that it mentions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) groups: Vec<String>,
    /// Each display name after an `@`, as it was typed, with its user unless several have that name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) display_names: BTreeMap<String, Option<UserId>>,
    /// What the message quotes, as one line for this reader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quotation: Option<String>,
    /// See [`Panel::source`](super::controls::Panel::source).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<String>,
}

impl Context {
    /// The users and the groups that the message mentions.
    pub(crate) fn mentioned(&self) -> impl Iterator<Item = &str> {
        self.mentions.iter().map(UserId::as_str).chain(self.groups.iter().map(String::as_str))
    }
}

/// EVENTS from a client.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct EventsRequest {
    /// Default: now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) after: Option<Index>,
    /// The rooms to read besides the conversations, each after its own index. Default: the account's rooms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rooms: Option<BTreeMap<RoomId, Index>>,
    /// Whether the client wants [`Happening::Joined`] for the account's rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) joins: bool,
    /// Whether the answer may leave out the account's rooms, if they are those of the last answer on this connection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) knows_rooms: bool,
}

/// The rooms of an account. Two copies of one list compare in constant time.
pub(crate) type OwnRooms = Arc<BTreeMap<RoomId, RoomKind>>;

/// EVENTS, the answer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct EventPage {
    /// In the order of the log.
    pub(crate) events: Vec<Event>,
    /// The value of `after` for the next request.
    pub(crate) until: Index,
    /// Whether that request should follow at once. Otherwise a notice says when.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_more: bool,
    pub(crate) log_time: u64,
    /// The account's rooms, or none if the request has listed some. Absent if the client knows them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rooms: Option<OwnRooms>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) delivery: Option<DeliveryStatus>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RoomKind {
    Public,
    Private,
    /// A conversation of three or more.
    Group,
}

/// An entry in the history of a room.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Event {
    pub(crate) index: Index,
    pub(crate) room_id: RoomId,
    pub(crate) what: Happening,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Happening {
    /// A new message, as it is now.
    Posted(Box<Message>, Box<Update>),
    /// The same for an earlier message. Its details have the cause of the change.
    Changed(Box<Message>, Box<Update>),
    /// The message with this index was deleted.
    Deleted(Index),
    /// The entries up to here are no longer stored.
    Gap,
    /// This user has become a member.
    Joined { user: UserId, inviter: Option<UserId> },
}

/// DELIVERED. With an index: the account's bot has handled the events up to there. Without one: this session delivers them from now on.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Delivered {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) index: Option<Index>,
}

/// What the DELIVERED entries of an account have set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Delivery {
    pub(crate) session: String,
    pub(crate) index: Index,
}

/// A [`Delivery`], as one session sees it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct DeliveryStatus {
    pub(crate) index: Index,
    pub(crate) by: Deliverer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Deliverer {
    ThisSession,
    OtherSession,
    /// The session has lost its connection.
    Nobody,
}

/// A slash command that an admin has given to a bot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct BotCommand {
    pub(crate) bot: UserId,
    /// What the command does, for the list of suggestions.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) hint: String,
}

/// The slash commands of bots, by their names without the slash.
pub(crate) type BotCommands = BTreeMap<String, BotCommand>;

/// COMMAND.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum CommandStep {
    /// From a person.
    Run {
        name: String,
        #[serde(default)]
        #[cfg_attr(test, ts(as = "Option<_>", optional))]
        text: String,
    },
    /// From a person.
    Click(Click),
    /// To one connection of the bot. Between servers it has the `servers` to try next.
    Invoked {
        id: String,
        text: String,
        /// For a click. The text is then the value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        control: Option<Box<Control>>,
        /// For a click: see [`Panel::menus_at`](super::controls::Panel::menus_at).
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        menus: Vec<Control>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        servers: Option<Vec<NodeId>>,
    },
    /// From the bot, and then to the person. An empty text only acknowledges the command.
    Reply {
        id: String,
        #[serde(default)]
        text: String,
        /// Whether the person's client should remove the earlier replies with this id.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        replaces: bool,
    },
    /// Between servers: no connection of the bot takes commands.
    Unheard { id: String },
}

impl CommandStep {
    /// The id of its [`Invocation`], which a person's request does not have yet.
    pub(crate) fn id_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Invoked { id, .. } | Self::Reply { id, .. } | Self::Unheard { id } => Some(id),
            Self::Run { .. } | Self::Click(_) => None,
        }
    }
}

/// What a bot replies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger<'a> {
    /// The slash command with this name.
    Command(&'a str),
    /// A click in the message with this index. In an id that is `=12`.
    Click(Index),
    /// The bot writes to the person unasked. In an id that is `=`.
    Unasked,
}

/// The parts of the id of one command or click, such as `alice.deploy.ops.n1.1-cb0f.7`. Any server can route a reply by them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Invocation<'a> {
    pub(crate) user: &'a str,
    pub(crate) trigger: Trigger<'a>,
    /// Where a public reply goes.
    pub(crate) room_id: &'a str,
    pub(crate) unique: &'a str,
}

impl<'a> Invocation<'a> {
    pub(crate) fn parse(id: &'a str) -> Option<Self> {
        let mut parts = id.splitn(4, '.');
        let (user, name, room_id) = (parts.next()?, parts.next()?, parts.next()?);
        let trigger = match name.strip_prefix('=') {
            None => Trigger::Command(name),
            Some("") => Trigger::Unasked,
            Some(digits) => {
                Trigger::Click(digits.parse().ok().filter(|index| *index < NUMBER_MAX)?)
            }
        };
        Some(Self { user, trigger, room_id, unique: parts.next()? })
    }

    pub(crate) fn id(self) -> String {
        let name = match self.trigger {
            Trigger::Command(name) => name.into(),
            Trigger::Click(index) => format!("={index}"),
            Trigger::Unasked => "=".into(),
        };
        format!("{}.{name}.{}.{}", self.user, self.room_id, self.unique)
    }
}
