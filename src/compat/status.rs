//! The released status, and the types and functions that have one. The program has [`ClusterStatus`].

use serde::{Deserialize, Serialize};

use super::queries::released;
use crate::cli::status::status_table;
use crate::client::explain::{Finding, NamedFinding, ServerAnswer, diagnose, still_to_ask};
use crate::client::{AskError, fetch_status, fetch_status_of_room};
use crate::domain::content::{
    ClusterStatus, Lateness, Limits, LoginStatus, OrderStatus, RoomStatus, ServerStatus,
    StorageStatus, TimeState,
};
use crate::domain::{ClusterId, ClusterName, NodeId};
use crate::network::tls::ClientTls;
use crate::server::{ServerNode, Step};
#[cfg(feature = "web")]
use crate::{
    gateway::web::{Access, Served, WebGateway, hosts::KnownHosts},
    network::TCPConnection,
    trace::live::Watch,
};

/// STATUS: a snapshot of the cluster as one server sees it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(Default))]
pub struct Status {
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
    /// The first rooms by name, or those after the requested `after`; with `room_id` only that room.
    pub rooms: Vec<RoomStatus>,
    /// Present if there are more rooms, or more members if only one room was requested: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// How many rooms are visible only to clients and to holders of the cluster's key; absent if the answer has them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_rooms: Option<u64>,
    /// How far this server has applied the log, in the designs with one order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<StorageStatus>,
    /// The source of the messages' timestamps; absent if no time server is configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<TimeState>,
    /// The state of the replicated log; absent in the design `ring`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<OrderStatus>,
    /// Why the log cannot be written now, in the operating system's words; absent if it can.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_fault: Option<String>,
    /// For how long a record has been waiting for the disk, in milliseconds.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub disk_wait_ms: u64,
    /// The time by this server's clock, in milliseconds since 1970; absent from older servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ms: Option<u64>,
    /// How often the log was synced (`fdatasync`) since the server started.
    #[serde(default)]
    pub syncs: u64,
    /// How late its heartbeats were; absent from older servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heartbeat_lateness: Option<Lateness>,
    /// How long the longest steps took. During a step, every other thread that needs the node waits. Absent from older servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub longest_step: Option<Lateness>,
    /// How often the leader or its term changed since the first leader; absent from older servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_changes: Option<u64>,
    /// Counts of password checks; absent in designs without accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logins: Option<LoginStatus>,
    /// When the certificate that browsers see expires, in milliseconds since 1970; absent without `--tls-cert`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_ms: Option<u64>,
    /// Why this server accepts no clients now, in a sentence; absent if it accepts them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_ready: Option<String>,
    /// The usage of its limits, by name; absent from older servers.
    #[serde(default, skip_serializing_if = "Limits::is_empty")]
    pub limits: Limits,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over references")]
fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Defines the conversions in both directions, from one list of the fields.
macro_rules! conversions {
    ($($field:ident)*) => {
        impl From<ClusterStatus> for Status {
            fn from(status: ClusterStatus) -> Self {
                let status = status.packed();
                Self { $($field: status.$field,)* }
            }
        }

        impl From<Status> for ClusterStatus {
            fn from(status: Status) -> Self {
                Self { $($field: status.$field,)* ..of_oldest_server() }.unpacked()
            }
        }
    };
}

conversions! {
    node state leader term design cluster cluster_id servers ring rooms next hidden_rooms
    storage time order disk_fault disk_wait_ms clock_ms syncs heartbeat_lateness longest_step
    leader_changes logins certificate_expires_ms not_ready limits
}

/// A status in which each later field has its default.
fn of_oldest_server() -> ClusterStatus {
    let json = r#"{"node":"n","state":"","term":0,"design":"","cluster":"c","servers":[],"ring":[],"rooms":[]}"#;
    serde_json::from_str(json).expect("a new field has a default")
}

impl ServerNode {
    /// The status, with the first rooms after the name `after`.
    pub fn status(&self, after: &str, step: &Step) -> Status {
        self.status_for_operator(after, step).into()
    }
}

/// Asks the server at `address` (`host:port`) for the status of the cluster and one page of rooms. The page begins
/// after the name `after`: empty at first, then [`Status::next`] of the page before. A cluster with a key lists its
/// rooms only if `tls` has it, too. Blocks for a few seconds at most.
pub fn query_status(
    address: &str,
    after: &str,
    tls: Option<&ClientTls>,
) -> Result<Status, AskError> {
    fetch_status(address, after, tls).map(Into::into).map_err(released)
}

/// [`query_status`] with the room `room_id` only.
pub fn query_status_of_room(
    address: &str,
    room_id: &str,
    tls: Option<&ClientTls>,
) -> Result<Status, AskError> {
    fetch_status_of_room(address, room_id, tls).map(Into::into).map_err(released)
}

/// The status as lines and tables.
pub fn table(status: &Status) -> String {
    status_table(&status.clone().into())
}

/// The answer of one server, or why there is none.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The address of the server, `host:port`.
    pub address: String,
    /// Its status, or a description of the error.
    pub status: Result<Status, String>,
}

fn converted(answers: &[Answer]) -> Vec<ServerAnswer> {
    let convert =
        |Answer { address, status }| ServerAnswer { address, status: status.map(Into::into) };
    answers.iter().cloned().map(convert).collect()
}

/// Explains `answers`: first whether users can write, then other findings, the most severe first.
pub fn explain(answers: &[Answer]) -> Vec<Finding> {
    diagnose(&converted(answers)).into_iter().map(NamedFinding::unnamed).collect()
}

/// The addresses of all servers that the answers name and that were not asked yet.
pub fn not_asked(answers: &[Answer]) -> Vec<String> {
    still_to_ask(&converted(answers))
}

/// The names of a server and of its cluster.
#[cfg(feature = "web")]
#[derive(Clone, Copy, Debug)]
pub struct Hosts<'a> {
    /// The operator's names for the servers, with or without a port.
    pub names: &'a [String],
    /// Where the servers of the cluster can be reached.
    pub status: &'a Status,
    /// Whether the servers take clients of other machines only with TLS.
    pub needs_tls: bool,
}

#[cfg(feature = "web")]
impl Hosts<'_> {
    /// Refuses a request that names another server, or that comes from another server's page. The error names the remedy.
    pub fn check(&self, host: Option<&str>, origin: Option<&str>) -> Result<(), String> {
        let Self { names, status, needs_tls } = *self;
        KnownHosts { names, servers: &status.servers, needs_tls }.check(host, origin)
    }
}

#[cfg(feature = "web")]
impl WebGateway {
    /// Serves requests on `conn` until the client closes the connection, is silent for too long, or sends an invalid request. With
    /// `is_for_irc`, it serves only IRC clients. `look` returns a status without names of rooms and users. `watch` starts a
    /// stream of the server's events, unless there are too many. It is told whether the page is a stranger's.
    pub fn serve(
        &self,
        conn: &TCPConnection,
        is_for_irc: bool,
        look: impl Fn() -> Status,
        watch: impl Fn(bool) -> Option<Watch>,
    ) -> Served {
        let access = if is_for_irc { Access::Irc } else { Access::Everything };
        self.serve_with(conn, access, None, || look().into(), watch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::content::{Limit, PushStatus};

    #[test]
    fn files_and_pushes_are_limits_in_the_released_status_and_in_json() {
        let pushes = Some(PushStatus { devices: 8, failing: 1, failures: 5 });
        let own = ClusterStatus { missing_files: 2, pushes, ..of_oldest_server() };
        let released = Status::from(own.clone());
        assert_eq!(released.limits["failing_pushes"], Limit { now: 1, most: 8, refused: 5 });
        assert_eq!(released.limits["missing_files"], Limit { now: 2, most: 0, refused: 0 });
        let json = serde_json::to_string(&own).unwrap();
        assert_eq!(serde_json::from_str::<Status>(&json).unwrap(), released);
        assert_eq!(serde_json::from_str::<ClusterStatus>(&json).unwrap(), own);
        let lines = "files    2 missing here\nlimits   failing pushes 1 of 8 (5 refused)\n";
        assert!(table(&released).contains(lines), "{}", table(&released));
        assert_eq!(ClusterStatus::from(released), own);
        assert!(Status::from(of_oldest_server()).limits.is_empty());
    }
}
