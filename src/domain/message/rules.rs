//! The table of message types: what a server must know about each, whatever it does with it.
//!
//! The `match` has no default, so a new type does not compile until it has a row.

use super::{Message, MessageType, TeamType};

/// The greatest [effort](Rules::effort) of the entries that one step applies: about three milliseconds.
pub(crate) const EFFORT_MAX: usize = 64;

/// What happens to a message of a client that has joined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Handling {
    /// It is refused.
    Never,
    /// The server handles it in every design.
    Basic,
    /// The engine answers it, also while the client is being sent a history.
    Question,
    /// The engine handles it once the client has read its histories.
    Command,
}

/// For whom a server forwards a message to the leader, which appends it to the replicated log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Forwarded {
    /// For nobody.
    Never,
    /// For the user in `sender_id`.
    ForUser,
    /// For a user, or for an operator, who has no name.
    ForAnybody,
}

/// A row of the table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rules {
    pub(crate) request: Handling,
    pub(crate) forwarded: Forwarded,
    /// Whether the entry is part of a room's history. Its sender is answered after it has received that.
    pub(crate) in_history: bool,
    /// Whether the entry can undo a later one, so that it must be appended once, and soon or never.
    pub(crate) is_timely: bool,
    /// See [`MessageType::is_note`].
    pub(crate) is_note: bool,
    /// How long the entry can take to apply, in parts of [`EFFORT_MAX`]. Messages are limited by their bytes.
    pub(crate) effort: usize,
    /// What a design lacks that refuses the request.
    pub(crate) feature: &'static str,
}

/// Only servers send it.
const INTERNAL: Rules = Rules {
    request: Handling::Never,
    forwarded: Forwarded::Never,
    in_history: false,
    is_timely: false,
    is_note: false,
    effort: 0,
    feature: "",
};
const BASIC: Rules = Rules { request: Handling::Basic, ..INTERNAL };
const BASIC_ENTRY: Rules = Rules { forwarded: Forwarded::ForUser, ..BASIC };
const QUESTION: Rules = Rules { request: Handling::Question, ..INTERNAL };
const COMMAND: Rules = Rules { request: Handling::Command, ..BASIC_ENTRY };
const NOTE: Rules =
    Rules { is_note: true, feature: "topics, moderators, absence and read markers", ..COMMAND };

/// The effort of notifying the members of one room.
const ONE_ROOM: usize = 1;
/// The effort of notifying everybody who shares a room with a user.
const MANY_ROOMS: usize = EFFORT_MAX / 8;
/// The effort of rewriting a block of 64 KiB.
const ONE_BLOCK: usize = EFFORT_MAX / 8;
/// The effort of checking the rights of all clients.
const ALL_CLIENTS: usize = EFFORT_MAX / 4;

impl MessageType {
    /// The row of this type.
    #[expect(clippy::match_same_arms, reason = "the rows are grouped by topic")]
    pub(crate) const fn rules(self) -> Rules {
        use MessageType as T;
        match self {
            T::Chat => Rules { in_history: true, ..BASIC_ENTRY },
            T::JoinRoom | T::LeaveRoom => Rules { effort: ONE_ROOM, ..BASIC_ENTRY },
            // It opens a session. It seldom notifies more than one room, with another real name.
            T::ClientJoin => Rules { request: Handling::Never, effort: ONE_ROOM, ..BASIC_ENTRY },
            // Others are notified in later steps.
            T::ClientLeave => BASIC_ENTRY,
            T::Heartbeat | T::Status | T::Discovery => BASIC,

            T::Users => QUESTION,
            T::History => Rules { feature: "history since a time", ..QUESTION },
            T::Stats => Rules { feature: "statistics", ..QUESTION },

            T::Delete => {
                let feature = "deletion of messages";
                Rules { in_history: true, effort: ONE_BLOCK, feature, ..COMMAND }
            }
            T::Topic | T::Mode | T::Kick => Rules { is_timely: true, effort: ONE_ROOM, ..NOTE },
            T::Away => Rules { is_timely: true, effort: MANY_ROOMS, ..NOTE },
            T::Read => NOTE,
            T::Rename => Rules { effort: MANY_ROOMS, feature: "renaming of guests", ..COMMAND },
            T::Account => {
                let feature = "accounts; start all servers with --design raft";
                let forwarded = Forwarded::ForAnybody;
                Rules { forwarded, is_timely: true, effort: ALL_CLIENTS, feature, ..COMMAND }
            }
            // An operator sends it instead of CLIENT_JOIN.
            T::Member => Rules { feature: "voters", ..INTERNAL },

            // Entries that the leader appends by itself.
            T::Erase => Rules { effort: ONE_BLOCK, ..INTERNAL },
            T::Noop | T::Forget | T::Members => INTERNAL,
            // Links, elections and replication.
            T::Hello | T::Ack | T::Error | T::Join | T::Sync | T::MetadataUpdate => INTERNAL,
            T::Election | T::ElectionOk | T::Coordinator | T::RequestVote => INTERNAL,
            T::AppendEntries | T::InstallSnapshot | T::TimeoutNow | T::ReadIndex => INTERNAL,
        }
    }
}

impl TeamType {
    /// The row of this type.
    pub(crate) const fn rules(self) -> Rules {
        use TeamType as T;
        let rules = match self {
            T::Edit | T::React => Rules { is_timely: true, effort: ONE_BLOCK, ..COMMAND },
            T::Follow => Rules { is_timely: true, ..COMMAND },
            T::ReadThread | T::CancelUpload => COMMAND,
            T::Invite => Rules { is_timely: true, effort: ALL_CLIENTS, ..COMMAND },
            T::Create => Rules { effort: ALL_CLIENTS, ..COMMAND },
            T::Push => Rules { is_timely: true, effort: MANY_ROOMS, ..COMMAND },
            T::Upload => Rules { effort: MANY_ROOMS, ..COMMAND },
            T::Person => {
                let forwarded = Forwarded::ForAnybody;
                Rules { forwarded, is_timely: true, effort: MANY_ROOMS, ..COMMAND }
            }
            T::Typing | T::Thread | T::Rooms | T::Inbox | T::People | T::Download => QUESTION,
            // Nearly all are messages. The importer sends only a few people and rooms at once.
            T::Import => Rules { forwarded: Forwarded::ForAnybody, ..COMMAND },
            T::Update | T::Upgrade => INTERNAL,
            T::FileSynced => Rules { forwarded: Forwarded::ForAnybody, ..INTERNAL },
        };
        Rules { feature: "features for teams; start all servers with --design raft", ..rules }
    }
}

impl Message {
    /// The row of its type.
    pub(crate) fn rules(&self) -> Rules {
        self.team_type().map_or_else(|| self.message_type.rules(), TeamType::rules)
    }
}
