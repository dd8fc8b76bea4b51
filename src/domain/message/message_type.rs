//! The types of messages.

use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr, VariantArray};

/// The type of a message; on the wire in SCREAMING_SNAKE_CASE. Each says how a loss between servers is repaired.
/// Newer types are a [`TeamType`](super::TeamType).
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum MessageType {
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
    /// A client asks for what was said in a room since a time, and the answer. Without a room it is a
    /// [SEARCH](crate::domain::content::SearchRequest).
    #[serde(alias = "SEARCH")]
    History,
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
}

impl MessageType {
    /// Every type, in the order of declaration.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// The name on the wire, such as `CHAT`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Whether a user changes a room with it, or what others know of the user.
    pub fn is_note(self) -> bool {
        self.rules().is_note
    }
}
