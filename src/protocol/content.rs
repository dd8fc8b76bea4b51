//! The contents of messages: one type per kind of `content`, so that nothing is parsed by hand.
//!
//! `docs/reference/messages.md` has an example of each.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::checked::{Address, ClusterName, session};
use crate::domain::cluster_id::ClusterId;
use crate::domain::ids::{Incarnation, NodeId, Term};
use crate::domain::secret::Secret;
use crate::domain::vector_clock::VectorClock;
use crate::domain::{RoomId, SecretText, UserId};
use crate::protocol::Message;

mod account;
mod account_rooms;
pub(crate) mod ancestry;
pub(crate) mod archive;
pub(crate) mod audit;
pub(crate) mod bots;
pub(crate) mod certificate;
mod chat_store;
mod cluster;
pub(crate) mod controls;
mod election;
pub(crate) mod enrolment;
pub(crate) mod extras;
mod file;
mod held_back;
pub(crate) mod home;
pub(crate) mod import;
mod limits;
mod link;
#[cfg_attr(not(feature = "previews"), allow(dead_code))]
pub(crate) mod link_preview;
pub(crate) mod login;
pub(crate) mod machines;
pub(crate) mod mail;
mod member;
pub(crate) mod membership;
pub(crate) mod notice;
pub(crate) mod operation;
mod people;
pub(crate) mod personal;
pub(crate) mod plan;
pub(crate) mod poll;
mod push;
pub(crate) mod quiet;
pub(crate) mod quotation;
pub mod raft;
pub(crate) mod reach;
pub(crate) mod repeat;
pub(crate) mod resolve;
mod revision;
mod room;
mod rule;
mod search;
pub(crate) mod settings;
pub(crate) mod sites;
mod status;
pub(crate) mod timer;
pub(crate) mod upgrade;
mod user;
pub(crate) mod webhook;

pub use account::{AccessChange, AccountContent, NewLogin, NewToken, Role};
pub(crate) use account::{AccountStatus, TokenStatus};
pub use account_rooms::{Create, Follow, Invite, ReadThread};
pub(crate) use account_rooms::{
    InboxItem, InboxPage, InboxRequest, ListedRoom, Notify, Reason, RoomList, RoomsRequest,
    UnreadThread,
};
pub(crate) use chat_store::is_authenticated;
pub use chat_store::{Connection, Deletion, HistoryPage, Registration, StorageStatus};
pub(crate) use chat_store::{HistoryRequest, HistoryStart, RoomStatistics, Statistics, TermStart};
pub(crate) use cluster::{DiskMark, JoinAck, MembersContent};
pub use cluster::{Join, Member, Members, OrderStatus, Release};
pub use election::{Coordinator, ElectionContent, ElectionOk, Question, Side};
pub(crate) use file::{FileHash, FileKind, FileNumber, FilePath, SharedFile, media_of};
pub use file::{FileSynced, Upload};
pub use held_back::HeldBack;
pub(crate) use limits::{Limit, Limits};
pub(crate) use link::ClusterIds;
pub use link::{Heartbeat, Hello};
pub(crate) use member::{Arrival, MemberStatus, OUTDATED, UNANSWERED};
pub use member::{MemberContent, MemberList, MemberRole};
pub(crate) use people::{Device, Devices, Naming, OwnLogin, PeopleRequest};
pub use people::{People, Person};
pub(crate) use push::Notification;
pub use push::Push;
pub(crate) use push::Subscription;
pub(crate) use revision::ThreadRequest;
pub use revision::{Cause, Edit, React, Reaction, Typing, Update};
pub(crate) use room::ReadPosition;
pub(crate) use room::TOPIC_BYTES_MAX;
pub use room::{Away, JoinRoom, Joined, Kick, Mode, ModeChange, Rename, Topic};
pub(crate) use room::{Entrance, NewName, ReadMarker, TopicChange};
pub use rule::Rule;
pub(crate) use rule::{RULE_BYTES_MAX, matches_mask};
pub use search::SearchPage;
pub(crate) use search::SearchRequest;
pub(crate) use search::{FileListing, ListedFiles};
pub use status::ClusterStatus;
pub(crate) use status::PushStatus;
pub(crate) use status::StatsRequest;
pub(in crate::protocol) use status::is_zero;
pub(crate) use status::{Lateness, LoginStatus, OldestVersion, ServersChanged, StatusRequest};
pub use status::{Liveness, RoomStatus, ServerStatus, TimeState};
pub(crate) use user::{ClientHeartbeat, Screen, UserStatus, UsersRequest};
pub(crate) use user::{Entrant, Wishes};
pub use user::{Leave, Profile, Users};

/// How far a session has read a room. Opaque to clients: they send it back as `content.after`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(untagged)]
pub enum Position {
    /// Design `ring`: an entry is n only if all messages stamped 1 to n were delivered to the session.
    Clock(VectorClock),
    /// Designs with one order: the sequence number of the last message that was delivered to the session.
    Sequence(u64),
}

// ---------------------------------------------------------------- clients

/// CLIENT_JOIN from a client. `sender_id` is the user name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ClientJoin {
    /// Identifies the session across reconnects, and proves that it belongs to this client. Without a secret the session ends with its
    /// connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
    /// In designs with accounts: the password of the user's account, or one of its tokens.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<SecretText>,
    /// If `password` is an invitation: the password that the user has chosen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_password: Option<SecretText>,
    /// `log_time` of the session's first [`Welcome`]. If a day of log time has passed and the server does not know the session, it answers
    /// SESSION_EXPIRED. Otherwise it could accept a message twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
    /// Counts the client's connections for this session, from 1. An earlier connection that a server notices late does not replace a later
    /// one. Without this number the last connection that a server notices wins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<u64>,
    /// The position of the last private message that the session received, or [`Welcome::position`]. The private messages that it missed
    /// since then follow the welcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Position>,
    /// How the user wants to be shown to others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Profile>,
}

/// ACK of CLIENT_JOIN: the server, and the other servers that the client could use.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(Default, ts_rs::TS))]
pub(crate) struct Welcome {
    /// The cluster's name.
    pub cluster: ClusterName,
    /// The cluster's design, such as `ring`.
    pub design: String,
    /// All servers that this one considers alive, itself first.
    pub servers: Vec<ServerAddress>,
    /// In the designs with one order: the current log time, in milliseconds; for [`ClientJoin::since`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_time: Option<u64>,
    /// The session's public id.
    #[serde(default)]
    pub session: String,
    /// The session has logged in to its user's account. From now on its secret is enough, at any server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub authenticated: bool,
    /// In the designs with one order: the position after which the session receives private messages; for [`ClientJoin::after`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<Position>,
    /// Present if some of the private messages after [`ClientJoin::after`] are no longer stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts: Option<HistoryStart>,
    /// If the client [has no positions](Profile::has_no_positions): since when the user has missed messages, in milliseconds since 1970; for
    /// HISTORY.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_since: Option<u64>,
    /// The address of the chat page, if the operator has set one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chat_url: Option<String>,
    /// The user name, after a login with an e-mail address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<UserId>,
    /// Only in a chat that has recovered or taken over. A client that has known another id must forget its positions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
    /// Whether the client gets the notice STATUS, and so need not repeat any question.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tells_changes: bool,
}

/// A server and where it can be reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ServerAddress {
    /// Its id.
    pub id: NodeId,
    /// The advertised address, `host:port`.
    pub address: Address,
}

/// DISCOVERY: requests and answers, over UDP and TCP. Servers also use it to tell each other their connected peers, so membership spreads
/// from one peer to all.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum DiscoveryContent {
    /// A client looks for servers of a cluster.
    Client {
        /// The cluster's name; servers of other clusters do not answer.
        cluster: ClusterName,
        /// Over UDP: the answer is no longer than this padding, so a request with a forged sender address cannot amplify traffic.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        padding: String,
    },
    /// A server announces itself or another server.
    Server {
        /// The cluster's name.
        cluster: ClusterName,
        /// Its random id; absent while the server belongs to no cluster.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cluster_id: Option<ClusterId>,
        /// The design that it runs.
        design: String,
        /// The server's current incarnation.
        incarnation: Incarnation,
        /// Where to dial it, `host:port`.
        address: Address,
    },
    /// Over UDP, if the cluster has a key: another DISCOVERY, with the proof that its sender knows the key.
    Sealed {
        /// The whole DISCOVERY message, as JSON in a string: the seal covers its bytes.
        message: String,
        /// The [seal](crate::domain::Key::seal).
        seal: String,
    },
    /// The answer to a client: the live servers, the leader, the rooms.
    Found {
        /// The cluster's name.
        cluster: ClusterName,
        /// Live servers, the answering one first.
        servers: Vec<ServerAddress>,
        /// The leader, if there is one.
        leader: Option<NodeId>,
        /// The first rooms by name; STATUS lists the others. Empty over UDP.
        #[serde(default)]
        rooms: Vec<RoomId>,
    },
}

// ---------------------------------------------------------------- servers

/// The version of `room_locations`: the leader's term, then the number of the change in that term. The higher version wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MetadataVersion {
    /// The term of the leader that made it.
    pub term: Term,
    /// The number of the change in that term, from 1.
    pub counter: u64,
}

/// METADATA_UPDATE between servers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum MetadataContent {
    /// To the leader: a client wants this room; assign it a host.
    Request {
        /// The room.
        room_id: RoomId,
    },
    /// From a new leader, or after a server died: asks for a report.
    Collect {
        /// The leader's term.
        term: Term,
    },
    /// To the leader: the rooms on the sender's disk, and the hosts that it knows.
    Report {
        /// Rooms with messages on the sender's disk, and how many messages.
        held: BTreeMap<RoomId, u64>,
        /// The room locations that the sender knows.
        room_locations: BTreeMap<RoomId, NodeId>,
        /// Their version.
        version: Option<MetadataVersion>,
    },
    /// From the leader: the changes since `base`, or the whole map if `base` is absent.
    Update {
        /// The version after the change.
        version: MetadataVersion,
        /// The version that it changes.
        base: Option<MetadataVersion>,
        /// Room to host.
        room_locations: BTreeMap<RoomId, NodeId>,
    },
}

/// CLIENT_JOIN, CLIENT_LEAVE, JOIN_ROOM and LEAVE_ROOM between servers; `sender_id` is the user.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Presence {
    /// The user's session.
    #[serde(deserialize_with = "session")]
    pub session: String,
    /// Grows with each reconnect of the session, so that all servers agree on the latest connection.
    pub epoch: u64,
    /// Whether it has logged in to an account. All sessions of an account share its name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub logged_in: bool,
    /// With CLIENT_LEAVE: only the connection was lost, and the user may reconnect soon.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub away: bool,
    /// With CLIENT_LEAVE, to the server of the session: asks whether its client is gone, since another session wants the name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub doubted: bool,
    /// With CLIENT_LEAVE and LEAVE_ROOM: the reason, for people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// With CLIENT_JOIN: how the user wants to be shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Arc<Profile>>,
    /// With CLIENT_LEAVE in the log: until when a client [without positions](Profile::has_no_positions) has received messages, in milliseconds
    /// since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub received: Option<u64>,
}

/// ACK between servers: how many of the receiver's own messages the sender has. One ACK covers all rooms, because a step
/// may deliver in hundreds of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Held {
    /// The receiver's incarnation that stamped the messages.
    pub origin: Incarnation,
    /// The rooms whose counts changed.
    pub rooms: BTreeMap<RoomId, HeldCount>,
}

/// How many messages of another server a server has in one room.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct HeldCount {
    /// The last one that it has delivered.
    pub held: u64,
    /// The last one that is on its disk.
    pub synced: u64,
}

/// SYNC between servers. Externally tagged (`{"messages": {…}}`), unlike the others: so a batch is read in one pass, and the contents of
/// its messages stay raw.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SyncContent {
    /// How far the sender is with these rooms.
    Clocks {
        /// The rooms.
        rooms: BTreeMap<RoomId, RoomClock>,
        /// Whether the receiver should answer with its own clocks.
        reply: bool,
    },
    /// Messages that the receiver lacks (`room_id` names the room), in an order in which they can be delivered.
    Messages {
        /// Stamped CHATs.
        messages: Vec<Message>,
        /// The sender's clock when it sent the last of them.
        clock: VectorClock,
        /// Whether the sender has more. The receiver asks for more after it has processed these.
        more: bool,
    },
    /// The sender's online sessions and their rooms, sorted by session; several messages may be needed for all. The message replaces what
    /// the receiver knew of the sender's sessions from `after` to the last session here. Without `more` it replaces all after `after`.
    Presence {
        /// The last session of the previous message; empty in the first one.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        after: String,
        /// Session to user and rooms.
        sessions: BTreeMap<String, SessionPresence>,
        /// Whether another message with later sessions follows.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        more: bool,
    },
}

/// How far a replica is with a room.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a field on the wire")]
pub(crate) struct RoomClock {
    /// The messages that it has delivered.
    pub held: VectorClock,
    /// The messages that are on its disk.
    pub synced: VectorClock,
    /// Whether the receiver should send what this replica lacks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub want: bool,
    /// Whether to send again what was already sent on this connection, because it did not arrive in time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub again: bool,
    /// Whether the replica has caught up with another one since its server started. If not, it is still an incomplete copy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub complete: bool,
    /// Checksum of all contents: replicas with the same messages have the same value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checksum: Option<u32>,
    /// Whether the messages were read from the log at the start and no other replica has matched them since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unconfirmed: bool,
}

/// One session in [`SyncContent::Presence`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SessionPresence {
    /// The user's name.
    pub user: UserId,
    /// See [`Presence::epoch`].
    pub epoch: u64,
    /// See [`Presence::logged_in`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub logged_in: bool,
    /// The rooms that it is in.
    pub rooms: Vec<RoomId>,
    /// See [`Presence::profile`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Arc<Profile>>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Envelope, RecordType};

    #[test]
    fn a_batch_of_messages_reads_back_the_same() {
        let chat = Message::chat("alice", "hello").with_id("a-1").in_room("lobby");
        let messages =
            vec![chat, Message::of(RecordType::JoinRoom, "n1").with_content(&Joined::default())];
        let content = SyncContent::Messages { messages, clock: VectorClock::new(), more: true };
        let sync = Envelope::typed("SYNC", "n1").with_content(&content);
        let read = Envelope::deserialize(&sync.serialize()).unwrap();
        assert_eq!(read.content.parse::<SyncContent>().unwrap(), content);
    }

    #[test]
    fn a_position_is_a_clock_or_a_number() {
        let clock: Position = serde_json::from_str(r#"{"n1.1-0000":3}"#).unwrap();
        assert!(matches!(clock, Position::Clock(clock) if clock.get(&"n1.1-0000".into()) == 3));
        assert_eq!(serde_json::from_str::<Position>("7").unwrap(), Position::Sequence(7));
    }
}
