//! The types of stored messages, and the table of what a server must know about each before it decodes the content.
//!
//! The `match` has no default, so a new type does not compile until it has a row.

use strum::{Display, EnumIter, EnumString, IntoStaticStr, VariantNames};

/// The `type` of a record in the journal. It is part of the data format: an entry whose content cannot be read still has the effect of its type.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Display, EnumIter, EnumString, IntoStaticStr, VariantNames,
)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum RecordType {
    /// A chat message.
    Chat,
    /// Deletes a message. In the history: a message that was deleted.
    Delete,
    /// The sender of a message replaces its text.
    Edit,
    /// A user adds a reaction to a message, or removes it.
    React,
    /// An account pins a message in its room, or unpins it.
    Pin,
    /// All servers drop the messages up to an index (`--retain`).
    Forget,
    /// All servers drop old messages of one room, or a message of a removed account.
    Erase,
    /// A person, a room, a message or a file of another chat.
    Import,
    /// Opens or renews a session, or changes its profile.
    ClientJoin,
    /// A session has ended, or has lost its connection.
    ClientLeave,
    /// A session enters a room.
    JoinRoom,
    /// A session leaves a room.
    LeaveRoom,
    /// A guest takes another name.
    Rename,
    /// An account makes a private room or a group.
    Create,
    /// An account makes a room, changes it, or leaves it.
    Room,
    /// An account invites another one to a room.
    Invite,
    /// An account changes its list of rooms.
    Follow,
    /// A member sets the topic of a room.
    Topic,
    /// A moderator changes the rules of a room.
    Mode,
    /// A moderator removes a user from a room.
    Kick,
    /// A user is away, or is back.
    Away,
    /// A user has read a room up to a time.
    Read,
    /// An account has read the replies of a thread.
    ReadThread,
    /// An account saves a message, marks it as unread, follows its thread, or makes a room a favourite.
    Mark,
    /// An account sets, changes or cancels a reminder or a later message.
    Timer,
    /// An account stores how far its bot has handled these events.
    Delivered,
    /// Changes an account or an access list.
    Account,
    /// Changes how an account logs in.
    Login,
    /// Sets the display name of an account.
    Person,
    /// An account sets its status, its photo, or when it does not want to be disturbed.
    Profile,
    /// An admin names the team, or manages its groups, its meeting service and the invitations for many.
    Team,
    /// Changes the subscriptions to notifications, or says how far they are sent.
    Push,
    /// Changes an address, or says how far a mail is.
    Mail,
    /// Reserves the space for a file.
    Upload,
    /// Frees that space.
    CancelUpload,
    /// A server has synced an upload.
    FileSynced,
    /// An act that has no other entry.
    Audit,
    /// Makes or uses the token of a new server.
    Enrol,
    /// Starts or ends the ordering of certificates, or says how far an order is.
    Certificate,
    /// Changes the chat's settings.
    Settings,
    /// What another site has decided, or a change of the sites.
    Site,
    /// The first entry of a leader's term, or a mark that the leader sets.
    Noop,
    /// The entries after it follow the rules of version 0.4.
    Upgrade,
    /// The same for version 0.5.
    Migrate,
    /// The same for version 0.6.
    #[strum(serialize = "RULES_0_6")]
    Rules0_6,
    /// The same for version 0.7.
    #[strum(serialize = "RULES_0_7")]
    Rules0_7,
    /// The same for version 0.8.
    #[strum(serialize = "RULES_0_8")]
    Rules0_8,
    /// The same for version 0.9.
    #[strum(serialize = "RULES_0_9")]
    Rules0_9,
    /// The same for version 0.10.
    #[strum(serialize = "RULES_0_10")]
    Rules0_10,
    /// The members of the cluster. Without an index: a note of this server about its cluster.
    Members,
    /// Not an entry: the term and the vote of this server.
    RequestVote,
    /// Not an entry: a snapshot has replaced the log.
    InstallSnapshot,
}

/// The greatest [effort](Rules::effort) of the entries that one step applies: about three milliseconds.
pub(crate) const EFFORT_MAX: usize = 64;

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
    pub(crate) forwarded: Forwarded,
    /// Whether the entry is part of a room's history. Its sender is answered after it has received that.
    pub(crate) in_history: bool,
    /// Whether the entry can undo a later one, so that it must be appended once, and soon or never.
    pub(crate) is_timely: bool,
    /// How long the entry can take to apply, in parts of [`EFFORT_MAX`]. Messages are limited by their bytes.
    pub(crate) effort: usize,
}

/// Only the leader writes it.
const INTERNAL: Rules =
    Rules { forwarded: Forwarded::Never, in_history: false, is_timely: false, effort: 0 };
const COMMAND: Rules = Rules { forwarded: Forwarded::ForUser, ..INTERNAL };
const CHANGE: Rules = Rules { is_timely: true, ..COMMAND };
const ORDER: Rules = Rules { forwarded: Forwarded::ForAnybody, ..INTERNAL };
const TIMELY_ORDER: Rules = Rules { is_timely: true, ..ORDER };

/// The effort of notifying the members of one room.
const ONE_ROOM: usize = 1;
/// The effort of notifying everybody who shares a room with a user.
const MANY_ROOMS: usize = EFFORT_MAX / 8;
/// The effort of rewriting a block of 64 KiB.
const ONE_BLOCK: usize = EFFORT_MAX / 8;
/// The effort of checking the rights of all clients.
const ALL_CLIENTS: usize = EFFORT_MAX / 4;

impl RecordType {
    /// The row of this type.
    #[expect(clippy::match_same_arms, reason = "the rows are grouped by topic")]
    pub(crate) const fn rules(self) -> Rules {
        use RecordType as T;
        match self {
            T::Chat => Rules { in_history: true, ..COMMAND },
            T::Delete => Rules { in_history: true, effort: ONE_BLOCK, ..COMMAND },
            T::Edit | T::React | T::Pin => Rules { effort: ONE_BLOCK, ..CHANGE },
            T::Read | T::ReadThread => COMMAND,
            T::Delivered | T::Mark | T::Profile | T::Timer | T::Follow => CHANGE,
            // Nearly all are messages. The importer sends only a few people and rooms at once.
            T::Import => ORDER,

            // CLIENT_JOIN seldom notifies more than one room, with another real name.
            T::ClientJoin | T::JoinRoom | T::LeaveRoom => Rules { effort: ONE_ROOM, ..COMMAND },
            // Others are notified in later steps.
            T::ClientLeave => COMMAND,
            T::Rename => Rules { effort: MANY_ROOMS, ..COMMAND },

            T::Upload => Rules { effort: MANY_ROOMS, ..COMMAND },
            T::CancelUpload => COMMAND,
            T::FileSynced => ORDER,

            T::Create => Rules { effort: ALL_CLIENTS, ..COMMAND },
            T::Invite | T::Room | T::Team => Rules { effort: ALL_CLIENTS, ..CHANGE },
            T::Topic | T::Mode | T::Kick => Rules { effort: ONE_ROOM, ..CHANGE },
            T::Away | T::Push => Rules { effort: MANY_ROOMS, ..CHANGE },

            T::Person | T::Mail => Rules { effort: MANY_ROOMS, ..TIMELY_ORDER },
            T::Account | T::Login => Rules { effort: ALL_CLIENTS, ..TIMELY_ORDER },
            T::Audit | T::Enrol => ORDER,
            T::Certificate => TIMELY_ORDER,
            T::Site => Rules { effort: ONE_ROOM, ..ORDER },
            T::Settings => Rules { effort: ALL_CLIENTS, ..ORDER },
            T::Rules0_9 | T::Rules0_10 => Rules { effort: EFFORT_MAX, ..ORDER },

            T::Erase => Rules { effort: ONE_BLOCK, ..INTERNAL },
            T::Migrate | T::Rules0_7 | T::Rules0_8 => Rules { effort: EFFORT_MAX, ..INTERNAL },
            T::Noop | T::Forget | T::Members | T::Upgrade | T::Rules0_6 => INTERNAL,
            T::RequestVote | T::InstallSnapshot => INTERNAL,
        }
    }
}
