//! The types of messages, and the table of what a server must know about each, whatever it does with it.
//!
//! The `match` has no default, so a new type does not compile until it has a row.

use strum::{Display, EnumString, IntoStaticStr, VariantArray};

use crate::domain::content::Release;

/// The type of a message; on the wire in SCREAMING_SNAKE_CASE. A type between servers says how its loss is repaired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
// Its name on the wire.
#[derive(Display, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Kind {
    /// A client logs in; between servers: a user came online. Repaired when a link comes up.
    ClientJoin,
    /// Between servers: a user went offline. Repaired when a link comes up.
    ClientLeave,
    /// A client enters a room; to members and between servers: a user entered it. Repaired like CLIENT_JOIN.
    JoinRoom,
    /// A client leaves a room; to members and between servers: a user left it. Repaired like CLIENT_JOIN.
    LeaveRoom,
    /// A chat message. If it is lost between servers, SYNC repairs it.
    Chat,
    /// Finds servers; requests and answers, over UDP and TCP. Repeated every second while a server is alone.
    Discovery,
    /// A message of an election: one of the three by Hirschberg and Sinclair, or the Bully's question to higher ids. If it is lost, the
    /// election restarts in a higher term.
    Election,
    /// The Bully's answer to an ELECTION: a server with a higher id is alive, and campaigns itself. If it is lost, the candidate leads
    /// until the other server's COORDINATOR arrives, which has a higher term.
    ElectionOk,
    /// The Bully's result: the leader, its term and its address. If it is lost, the next heartbeat has the term.
    Coordinator,
    /// The sender is alive. The next one replaces a lost one.
    Heartbeat,
    /// Anti-entropy between replicas: clocks, and the messages that the other one lacks. The timeout checker repeats it.
    Sync,
    /// Which server hosts which room. If it is lost, the version in the next heartbeat shows that, and the server asks the leader.
    MetadataUpdate,
    /// The first frame between servers, in both directions.
    Hello,
    /// Success; between servers: the messages that the sender has received and synced. The next one replaces a lost one.
    Ack,
    /// Failure, with the reason.
    Error,
    /// Asks for the state of the cluster; the answer is a snapshot.
    Status,
    /// A server asks to become a member of the cluster. Repeated until it is one.
    Join,
    /// The members of a cluster, as a log record and as a message. Repeated with the next JOIN.
    Members,
    /// The first entry of a leader's term, which says nothing. It travels and is repaired like other entries.
    Noop,
    /// A candidate asks for a vote, or whether it would get one, and the answers. If one is lost, the candidate asks again in a higher
    /// term.
    RequestVote,
    /// The leader's entries, or none as a heartbeat, and the answers. If one is lost, the next one repeats what is missing.
    AppendEntries,
    /// A snapshot that replaces the discarded beginning of the leader's log, and the answers. Sent again if lost.
    InstallSnapshot,
    /// The leader hands over: the receiver campaigns at once. If it is lost, the leader cancels the transfer.
    TimeoutNow,
    /// Asks the leader up to which index a server must apply the log before it may read, and the answer. Repeated if lost.
    ReadIndex,
    /// Deletes a message: a request from a client, a notice to members, an entry in the log. Repaired like CHAT.
    Delete,
    /// An entry of the log: all servers drop the messages up to an index (`--retain`).
    Forget,
    /// An entry of the log: all servers drop old messages of one room, or a message of a removed account. Since version 0.2.
    Erase,
    /// A client asks for what was said in a room since a time, and the answer.
    History,
    /// A client looks for messages by their words, and the answer.
    Search,
    /// A client asks for statistics of the stored data, and the answer.
    Stats,
    /// An operator adds or removes a server, or lists the members; servers pass it on to the leader; and the answer. If it is lost, the
    /// operator gets an error and can retry.
    Member,
    /// An admin or an operator manages accounts and access lists; the answer; and an entry in the log. Repaired like CHAT.
    Account,
    /// A member sets the topic of a room: a request, an entry in the log, and a notice to members. Repaired like CHAT. So are the
    /// following types up to RENAME.
    Topic,
    /// A moderator changes the rules of a room.
    Mode,
    /// A moderator removes a user from a room.
    Kick,
    /// A user is away, or is back.
    Away,
    /// A user has read a room up to a time.
    Read,
    /// A guest takes another name.
    Rename,
    /// A client asks who is connected, and the answer.
    Users,
    /// The sender of a message replaces its text.
    Edit,
    /// A user adds a reaction to a message, or removes it.
    React,
    /// To clients: the details of a message.
    Update,
    /// A member is typing. It is never in the log, and may be lost.
    Typing,
    /// A member asks for a message and its replies, and the answer.
    Thread,
    /// An account has read the replies of a thread.
    ReadThread,
    /// An account changes its list of rooms.
    Follow,
    /// An account asks for that list; the answer; and the notice that it has changed.
    Rooms,
    /// An account asks for its mentions, replies and invitations, and the answer.
    Inbox,
    /// An account makes a private room or a group.
    Create,
    /// An account makes a room, changes it, or leaves it.
    Room,
    /// An account asks for the rooms that it may know, and the answer.
    Directory,
    /// An account asks for the members of a room, or looks for people; and the answer.
    Roster,
    /// A client asks which of some people are online; the answer; and the notice of changes.
    Presence,
    /// A client that has moved asks for all its rooms from one position, and the answer.
    Resume,
    /// An account invites another one to a room.
    Invite,
    /// An account subscribes a device to notifications, or asks for the key that this needs.
    Push,
    /// A client signs on through the identity provider, or changes how an account logs in; the answer; and an entry in the log.
    Login,
    /// Sets the display name of an account.
    Person,
    /// A client asks for the accounts; the answer; and the notice that they have changed.
    People,
    /// An account pins a message in its room, or unpins it.
    Pin,
    /// An account saves a message, marks it as unread, follows its thread, or makes a room a favourite.
    Mark,
    /// A client asks for the pins of a room, or for its saved messages; and the answer.
    Marked,
    /// An account sets its status, its photo, or when it does not want to be disturbed.
    Profile,
    /// An admin names the team, or manages its groups, its meeting service and the invitations for many.
    Team,
    /// A client asks for what MARK, PROFILE and TEAM have set; the answer; and the notice that it has changed.
    Home,
    /// A client reserves the space for a file, and the answer.
    Upload,
    /// A client frees that space.
    CancelUpload,
    /// A client asks for the path of a file, and the answer.
    Download,
    /// An entry of the log: a server has synced an upload.
    FileSynced,
    /// An admin asks who has changed what, and the answer. As an entry: an act that has no other one.
    Audit,
    /// An operator makes a token for a new server, or that server gets the cluster's key for it.
    Enrol,
    /// An operator adds people, rooms and messages of another chat.
    Import,
    /// An entry of the log: the entries after it follow the rules of version 0.4.
    Upgrade,
    /// An operator links sites; their leaders talk; and as an entry, what another site has decided. Repaired when a link comes up.
    Site,
    /// An entry of the log: the entries after it follow the rules of version 0.5.
    Migrate,
    /// A client or an operator asks which rooms or people some names mean, and the answer.
    Resolve,
    /// An operator lets the cluster order certificates. As an entry also: how far an order is.
    Certificate,
    /// An operator reads or changes the chat's settings. Between servers: what a machine keeps. Repeated when a link comes up.
    Settings,
    /// An account sets, changes, cancels or lists its reminders and later messages; and that list.
    Timer,
    /// A client or an operator asks about e-mail, and the answer. As an entry also: how far a mail is.
    Mail,
    /// An entry of the log: the entries after it follow the rules of version 0.6.
    #[strum(serialize = "RULES_0_6")]
    Rules0_6,
    /// The same for version 0.7.
    #[strum(serialize = "RULES_0_7")]
    Rules0_7,
    /// The same for version 0.8.
    #[strum(serialize = "RULES_0_8")]
    Rules0_8,
    /// An account asks what has happened in its rooms after an index; the answer; and the notice that there is more.
    Events,
    /// An account stores how far its bot has handled these events.
    Delivered,
    /// A person uses the slash command of a bot, or the bot replies to that person alone. It is never in the log, and fails if it is lost.
    Command,
    /// A client asks how to quote a message, or what a message quotes; and the answer.
    Quotation,
    /// An account asks its server for the card of a link; and the answer.
    LinkPreview,
    /// An entry of the log: the entries after it follow the rules of version 0.9.
    #[strum(serialize = "RULES_0_9")]
    Rules0_9,
    /// An operator or an admin lets the rules of the servers' version begin. That ends the way back to the previous version.
    FinishUpgrade,
}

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
    /// Whether a user changes a room with it, or what others know of the user.
    pub(crate) is_note: bool,
    /// How long the entry can take to apply, in parts of [`EFFORT_MAX`]. Messages are limited by their bytes.
    pub(crate) effort: usize,
    /// What a design lacks that refuses the request.
    pub(crate) feature: &'static str,
    /// The release that all servers must run before it is used. `None` if every release that can share a cluster may be sent it.
    pub(crate) since: Option<Release>,
}

/// Only servers send it.
const INTERNAL: Rules = Rules {
    request: Handling::Never,
    forwarded: Forwarded::Never,
    in_history: false,
    is_timely: false,
    is_note: false,
    effort: 0,
    feature: "features for teams; start all servers with --design raft",
    since: None,
};
const BASIC: Rules = Rules { request: Handling::Basic, ..INTERNAL };
const BASIC_ENTRY: Rules = Rules { forwarded: Forwarded::ForUser, ..BASIC };
const QUESTION: Rules = Rules { request: Handling::Question, ..INTERNAL };
const COMMAND: Rules = Rules { request: Handling::Command, ..BASIC_ENTRY };
const CHANGE: Rules = Rules { is_timely: true, ..COMMAND };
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

impl Rules {
    /// These rules, for a type that needs version 0.`minor`.
    const fn since(self, minor: u16) -> Self {
        Self { since: Some(Release(0, minor)), ..self }
    }
}

impl Kind {
    /// The advice for operators with which the name of a feature can end.
    pub(crate) const NEEDS_RAFT: &str = "; start all servers with --design raft";

    /// Every type, in the order of declaration.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on the wire, such as `CHAT`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// The row of this type.
    #[expect(clippy::match_same_arms, reason = "the rows are grouped by topic")]
    #[expect(clippy::too_many_lines, reason = "one table, with a row for each type")]
    pub(crate) const fn rules(self) -> Rules {
        use Forwarded::ForAnybody;
        use Kind as T;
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
            T::Search => Rules { feature: "search", ..QUESTION },
            T::Thread | T::Rooms | T::Inbox | T::People | T::Typing => QUESTION.since(3),
            // Only the server that is asked has to know these.
            T::Directory | T::Roster | T::Presence | T::Resume | T::Resolve => QUESTION.since(3),
            T::Events | T::Quotation | T::LinkPreview => QUESTION.since(3),
            T::FinishUpgrade => QUESTION.since(3),
            T::Command => QUESTION.since(6),
            T::Delivered => CHANGE.since(6),
            T::Stats => Rules { feature: "statistics", ..QUESTION },

            T::Delete => {
                let feature = "deletion of messages";
                Rules { in_history: true, effort: ONE_BLOCK, feature, ..COMMAND }
            }
            T::Edit | T::React => Rules { effort: ONE_BLOCK, ..CHANGE }.since(3),
            T::Update => INTERNAL.since(3),
            T::Pin => Rules { effort: ONE_BLOCK, ..CHANGE }.since(4),
            T::Mark | T::Profile => CHANGE.since(4),
            T::Timer => CHANGE.since(5),
            T::Team => Rules { effort: ALL_CLIENTS, ..CHANGE }.since(4),
            T::Marked | T::Home => QUESTION.since(4),

            T::Upload => Rules { effort: MANY_ROOMS, ..COMMAND }.since(3),
            T::CancelUpload => COMMAND.since(3),
            T::Download => QUESTION.since(3),
            T::FileSynced => Rules { forwarded: ForAnybody, ..INTERNAL }.since(3),

            T::Create => Rules { effort: ALL_CLIENTS, ..COMMAND }.since(3),
            T::Invite => Rules { effort: ALL_CLIENTS, ..CHANGE }.since(3),
            T::Room => Rules { effort: ALL_CLIENTS, ..CHANGE }.since(4),
            T::Follow => CHANGE.since(3),
            T::Topic | T::Mode | T::Kick => Rules { is_timely: true, effort: ONE_ROOM, ..NOTE },
            T::Away => Rules { is_timely: true, effort: MANY_ROOMS, ..NOTE },
            T::Read => NOTE,
            T::ReadThread => COMMAND.since(3),

            T::Person => Rules { forwarded: ForAnybody, effort: MANY_ROOMS, ..CHANGE }.since(3),
            T::Login => Rules { forwarded: ForAnybody, effort: ALL_CLIENTS, ..CHANGE }.since(4),
            T::Push => Rules { effort: MANY_ROOMS, ..CHANGE }.since(3),
            T::Mail => Rules { forwarded: ForAnybody, effort: MANY_ROOMS, ..CHANGE }.since(5),
            T::Rename => Rules { effort: MANY_ROOMS, feature: "renaming of guests", ..COMMAND },
            T::Account => {
                let feature = "accounts; start all servers with --design raft";
                Rules { forwarded: ForAnybody, effort: ALL_CLIENTS, feature, ..CHANGE }
            }
            // Nearly all are messages. The importer sends only a few people and rooms at once.
            T::Import => Rules { forwarded: ForAnybody, ..COMMAND }.since(3),
            T::Audit => Rules { forwarded: ForAnybody, ..QUESTION }.since(4),
            T::Certificate => Rules { forwarded: ForAnybody, is_timely: true, ..INTERNAL }.since(5),
            T::Enrol => Rules { forwarded: ForAnybody, ..INTERNAL }.since(4),
            T::Site => Rules { forwarded: ForAnybody, effort: ONE_ROOM, ..INTERNAL }.since(4),
            T::Settings => {
                let feature = "settings of the chat; give each server its flags";
                Rules { forwarded: ForAnybody, effort: ALL_CLIENTS, feature, ..INTERNAL }.since(5)
            }
            // An operator sends it instead of CLIENT_JOIN.
            T::Member => Rules { feature: "voters", ..INTERNAL },

            // Entries that the leader appends by itself.
            T::Erase => Rules { effort: ONE_BLOCK, ..INTERNAL },
            T::Noop | T::Forget | T::Members => INTERNAL,
            T::Upgrade => INTERNAL.since(4),
            T::Migrate => Rules { effort: EFFORT_MAX, ..INTERNAL }.since(5),
            T::Rules0_6 => INTERNAL.since(6),
            T::Rules0_7 => Rules { effort: EFFORT_MAX, ..INTERNAL }.since(7),
            T::Rules0_8 => Rules { effort: EFFORT_MAX, ..INTERNAL }.since(8),
            T::Rules0_9 => Rules { forwarded: ForAnybody, effort: EFFORT_MAX, ..INTERNAL }.since(9),
            // Links, elections and replication.
            T::Hello | T::Ack | T::Error | T::Join | T::Sync | T::MetadataUpdate => INTERNAL,
            T::Election | T::ElectionOk | T::Coordinator | T::RequestVote => INTERNAL,
            T::AppendEntries | T::InstallSnapshot | T::TimeoutNow | T::ReadIndex => INTERNAL,
        }
    }
}
