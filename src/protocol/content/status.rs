//! Contents of STATUS.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::operation::Operation;
use super::{HeldBack, Limits, OrderStatus, Rule, StorageStatus, Topic};
use crate::domain::checked::{Address, ClusterName};
use crate::domain::cluster_id::ClusterId;
use crate::domain::ids::NodeId;
use crate::domain::timestamp::ago;
use crate::domain::{RoomId, UserId};
use crate::protocol::Cause;

/// STATUS: a snapshot of the cluster as one server sees it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")] // See `limits`.
#[cfg_attr(test, derive(Default, ts_rs::TS))]
pub struct ClusterStatus {
    /// The answering server.
    pub node: NodeId,
    /// `LOOKING`, `FOLLOWER`, `LEADER` or `ELECTION_IN_PROGRESS`.
    pub state: String,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// The number of the last election that ended, 0 before the first.
    pub term: u64,
    /// The design, such as `ring`.
    pub design: String,
    /// The cluster's name.
    pub cluster: ClusterName,
    /// Its random id, once it is founded: two clusters may have the same name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
    /// Every server ever heard of, itself included.
    pub servers: Vec<ServerStatus>,
    /// The ids of the ring's members in order, from the lowest.
    pub ring: Vec<NodeId>,
    /// The first rooms by name, or those after the requested [`StatusRequest::after`]; with `room_id` only that room.
    pub rooms: Vec<RoomStatus>,
    /// Present if there are more rooms, or more members if only one room was requested: send it back as [`StatusRequest::after`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// How many rooms are visible only to clients and to holders of the cluster's key; absent if the answer has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_rooms: Option<u64>,
    /// How far this server has applied the log, in the designs with one order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub storage: Option<StorageStatus>,
    /// The source of the messages' timestamps; absent if no time server is configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub time: Option<TimeState>,
    /// The state of the replicated log; absent in the design `ring`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub order: Option<OrderStatus>,
    /// Why the log cannot be written now, in the operating system's words; absent if it can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_fault: Option<String>,
    /// For how long a record has been waiting for the disk, in milliseconds.
    #[serde(default, skip_serializing_if = "super::is_zero")]
    pub disk_wait_ms: u64,
    /// The time by this server's clock, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ms: Option<u64>,
    /// How often the log was synced (`fdatasync`) since the server started.
    #[serde(default)]
    pub syncs: u64,
    /// How late its heartbeats were.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub heartbeat_lateness: Option<Lateness>,
    /// How long the longest steps took. During a step, every other thread that needs the node waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub longest_step: Option<Lateness>,
    /// How often the leader or its term changed since the first leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_changes: Option<u64>,
    /// Counts of password checks; absent in designs without accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub logins: Option<LoginStatus>,
    /// How people log in; absent if only with passwords.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(skip))]
    pub(crate) sign_on: Option<super::login::SignOnStatus>,
    /// When the certificate that browsers see expires, in milliseconds since 1970; absent without a public one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_ms: Option<u64>,
    /// Why this server accepts no clients now, in a sentence; absent if it accepts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<String>,
    /// The cause of [`OrderStatus::waits_for`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) wait_cause: Option<Cause>,
    /// The usage of its limits, by name.
    #[serde(default, skip_serializing_if = "Limits::is_empty")]
    pub limits: Limits,
    #[serde(default, skip_serializing_if = "Operation::is_empty")]
    #[cfg_attr(test, ts(type = "Partial<OldestVersion>"))]
    pub(crate) operation: Operation,
    /// The number of shared files that this server lacks.
    #[serde(skip)]
    pub(crate) missing_files: u64,
    /// How pushes to closed browsers fare; absent in the design `ring`.
    #[serde(skip)]
    pub(crate) pushes: Option<PushStatus>,
}

impl ClusterStatus {
    /// What the server waits for: the cause, and a sentence for the operator.
    pub(crate) fn obstacle(&self) -> Option<(Cause, &str)> {
        let sentence = self.order.as_ref()?.waits_for.as_deref()?;
        Some((self.wait_cause.unwrap_or_default(), sentence))
    }

    /// Whether this server's chat has a leader, or could get one with this server's vote.
    pub(crate) fn can_serve_chat(&self) -> bool {
        // The first entry has only the members.
        let can_vote = self.order.as_ref().is_none_or(|order| {
            order.last > 1 && order.voters.contains(&self.node) && !order.wiped.contains(&self.node)
        });
        self.operation.successor.is_none() && (can_vote || self.leader.is_some())
    }

    /// The addresses of the servers, then those of members that have been down since the answering server started.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = &Address> {
        self.servers.iter().map(|server| &server.address).chain(&self.operation.unmet_members)
    }
}

/// Pushes, in [`ClusterStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PushStatus {
    /// The subscribed devices.
    pub devices: u64,
    /// How many of them are failing.
    pub failing: u64,
    /// The attempts that have failed since the server started.
    pub failures: u64,
}

/// Logins with a password, in [`ClusterStatus`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginStatus {
    /// How many logins are waiting for their check now.
    pub waiting: u64,
    /// How many were refused without a check since the server started: too many at once, or too many wrong passwords before.
    pub refused: u64,
    /// How many passwords were wrong since the server started.
    pub wrong: u64,
}

/// STATUS, the request. Without content it asks for the first rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct StatusRequest {
    /// Asks for what follows: [`ClusterStatus::next`] of the previous answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

/// STATS, the request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct StatsRequest {
    /// `next` of the previous answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// The answer may leave out the conversations without a message since this time, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<u64>,
}

/// The maximum of a duration, in [`ClusterStatus`]: how late a heartbeat was sent, or how long a step took.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lateness {
    /// In the last minute, in milliseconds.
    pub last_minute_ms: u64,
    /// Since the server started, in milliseconds.
    pub since_start_ms: u64,
}

/// The source of a server's time, in [`ClusterStatus`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum TimeState {
    /// The server uses the system clock unchanged.
    Unsynchronised {
        /// The reason, in words.
        reason: String,
    },
    /// The server uses a time server.
    Synchronised {
        /// Its address, `host:port`.
        server: String,
        /// The correction of the system clock, in milliseconds.
        offset_ms: f64,
        /// The round-trip time of the answer in use, in milliseconds.
        delay_ms: f64,
        /// Milliseconds since the last answer of the time server.
        age_ms: u64,
    },
}

impl fmt::Display for TimeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unsynchronised { reason } => {
                write!(f, "not synchronised, using the system clock: {reason}")
            }
            Self::Synchronised { server, offset_ms, delay_ms, age_ms } => {
                write!(f, "{server}, offset {offset_ms:+.3} ms, delay {delay_ms:.3} ms, ")?;
                write!(f, "heard {}", ago(*age_ms))
            }
        }
    }
}

/// A server in [`ClusterStatus`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ServerStatus {
    /// Its id.
    pub id: NodeId,
    /// Its address, `host:port`.
    pub address: Address,
    /// `alive`, `suspect` or `dead`.
    pub state: Liveness,
    /// Milliseconds since it was last heard; 0 for the answering server, `null` if never.
    pub last_heartbeat_ms: Option<u64>,
    /// Whether the last health check could connect to its port; absent where no health checks run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy: Option<bool>,
}

/// A failure detector's verdict on a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "lowercase")]
pub enum Liveness {
    /// Heard within half its timeout.
    Alive,
    /// Silent for longer than that, or its connection was lost.
    Suspect,
    /// Silent for the whole timeout; not counted until it is heard again.
    Dead,
}

/// A room in [`ClusterStatus`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct RoomStatus {
    /// The room's name.
    pub room_id: RoomId,
    /// The server named in `room_locations`.
    pub host: Option<NodeId>,
    /// The servers that keep the room's messages.
    pub replicas: Vec<NodeId>,
    /// User names on all servers, sorted; in a large room only a part of them.
    pub members: Vec<UserId>,
    /// How many other members there are.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub more_members: u64,
    /// Messages that the answering server stores; 0 if it is no replica.
    pub messages: u64,
    /// The first messages in its hold-back queue (design `ring`).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(skip))]
    pub held_back: Vec<HeldBack>,
    /// How many messages of the answering server's clients wait for their acknowledgement; absent if none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unacknowledged: Option<u64>,
    /// Its topic, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<Topic>,
    /// Its moderators, whether they are present or not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moderators: Vec<UserId>,
    /// Its rules. The text of its key is missing. If the status has several rooms, the rules for some users are missing, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<Rule>,
    /// The listed members that are away, with the text of their [`Away`](super::Away). It is empty if only the connection was lost.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub away: BTreeMap<UserId, String>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over references")]
pub(in crate::protocol) fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The notice STATUS: the parts of [`ClusterStatus`] that a page follows.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ServersChanged {
    pub(crate) operation: OldestVersion,
    pub(crate) servers: Vec<ServerStatus>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct OldestVersion {
    pub(crate) oldest_version: String,
}
