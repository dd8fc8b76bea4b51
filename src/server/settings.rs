//! The settings of a server. `config` fills them in from flags, the environment and a file.

use std::str::FromStr;
use std::time::Duration;

use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Address, ClusterId, ClusterName, Incarnation, Key, NodeId, RoomId};
use crate::error::StartError;
use crate::server::Design;
use crate::server::election::{ElectionKind, ElectionTiming};

mod outside;
mod retain;

pub(crate) use outside::Outside;
pub use retain::Retain;
pub(crate) use retain::{RoomAge, parse_age};

/// The number of applied entries after which a snapshot replaces them. So a restart replays at most this many after the
/// snapshot, in a fraction of a second. A follower that was offline only briefly still finds the missing entries in the
/// log.
pub const COMPACT_AFTER: u64 = 50_000;

/// How long a deleted text may stay on a disk. A backup reaches back at least a quarter of this time, so daily backups leave no gap.
pub const ERASE_WITHIN: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// The default size of the largest shared file, in bytes.
pub(crate) const FILE_BYTES_MAX: u64 = 100 << 20;
/// The same for all files of an account.
pub(crate) const FILE_QUOTA: u64 = 5 << 30;

/// The approximate size in bytes of the entries that stay in memory after they were committed, applied and synced. With
/// them a server that was offline briefly can catch up without disk reads.
pub const TAIL_BYTES: usize = 32 << 20;

/// A leader takes no more messages while this many bytes are not committed: the disks are behind.
pub const UNCOMMITTED_BYTES_MAX: usize = 16 << 20;

/// The timeouts of all parts.
#[derive(Clone, Copy, Debug, Default)]
pub struct Timing {
    /// Of the failure detector.
    pub detector: DetectorTiming,
    /// Of the elections.
    pub election: ElectionTiming,
    /// Of the leader of a replicated log (designs `sequencer` and `raft`).
    pub raft: RaftTiming,
}

impl Timing {
    /// How long a server of `design` follows a silent leader at least (designs `sequencer` and `raft`).
    pub(crate) fn leader_timeout(&self, design: Design) -> Duration {
        match design {
            // The Bully chooses the candidate by rank, so the timeout needs no random part, and can be shorter.
            Design::Sequencer => self.raft.election_timeout * 3 / 5,
            _ => self.raft.election_timeout,
        }
    }
}

/// The settings of a server. Addresses are `host:port`.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The server's id.
    pub server_id: NodeId,
    /// The server's current incarnation.
    pub incarnation: Incarnation,
    /// The random name of its data folder.
    pub disk_id: String,
    /// The advertised address, which others dial.
    pub address: Address,
    /// The cluster that it belongs to.
    pub cluster: ClusterName,
    /// The secret that servers of the cluster share. `None` if there is none.
    pub key: Option<Key>,
    /// The design of the cluster.
    pub design: Design,
    /// The election algorithm.
    pub election: ElectionKind,
    /// Servers to dial at the start, besides those that discovery finds.
    pub peers: Vec<String>,
    /// Rooms that exist from the start.
    pub rooms: Vec<RoomId>,
    /// Whether it broadcasts on the discovery port.
    pub discovery: bool,
    /// Which users may join (designs `sequencer` and `raft`).
    pub admission: Admission,
    /// Heartbeats and timeouts.
    pub timing: Timing,
    /// How many servers found the cluster, in the designs with voters. `None`: this server and those in `peers`.
    pub bootstrap_expect: Option<usize>,
    /// The cluster whose other servers are lost for good (designs `sequencer` and `raft`); see
    /// [`LogReplica::tick`](crate::server::consensus::LogReplica).
    pub recover: Option<ClusterId>,
    /// Which disks a message must be on before it is acknowledged (designs `sequencer` and `raft`).
    pub ack: AckRule,
    /// The number of applied entries after which a snapshot replaces them (designs `sequencer` and `raft`).
    pub compact_after: u64,
    /// Which messages are kept (designs `sequencer` and `raft`).
    pub retain: Retain,
    /// The rooms that keep their messages for a shorter time (designs `sequencer` and `raft`).
    pub retain_rooms: Vec<RoomAge>,
    /// How long a deleted text may stay on the disk (designs `sequencer` and `raft`).
    pub erase_within: Duration,
    /// How much of the log's end stays in memory, in bytes; see
    /// [`TAIL_BYTES`] (design `ring`).
    pub log_tail_bytes: usize,
    /// How many bytes of uncommitted messages a leader takes at most; see [`UNCOMMITTED_BYTES_MAX`] (designs `sequencer` and
    /// `raft`).
    pub uncommitted_bytes_max: usize,
    /// What clients may make it do.
    pub limits: ClientLimits,
    /// The seed of the random numbers of this incarnation.
    pub seed: u64,
}

/// The limits that an operator can configure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientLimits {
    /// The most rooms in the cluster. In the design `ring` a change of servers processes all rooms in one step: 5,000
    /// take 0.1 s.
    pub rooms_max: usize,
    /// The most rooms that one user may be in, and that one user or address may create on this server.
    pub rooms_per_user: usize,
    /// The share of the server's time that one guest or user may use, in percent.
    pub request_share: u32,
    /// How much one user or address may write to this server per day, in bytes.
    pub bytes_per_day: u64,
    /// The most memory for stored messages, in bytes.
    pub history_memory_max: u64,
    /// The most accounts in the cluster.
    pub accounts_max: usize,
}

impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            rooms_max: 5_000,
            rooms_per_user: 500,
            request_share: 10,
            bytes_per_day: 1 << 30,
            history_memory_max: NUMBER_MAX,
            accounts_max: 100_000,
        }
    }
}

/// The intervals and timeouts of the failure detector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DetectorTiming {
    /// From one heartbeat to the next.
    pub heartbeat_interval: Duration,
    /// After this much silence a neighbour or the leader is dead. It is suspect after half of it.
    pub server_timeout: Duration,
    /// After this much silence a client is sent a HEARTBEAT.
    pub client_heartbeat_after: Duration,
    /// After this much silence a client is considered gone.
    pub client_timeout: Duration,
}

impl Default for DetectorTiming {
    /// Up to eight heartbeats in a row may be lost before a server is declared dead. A phone may sleep for 30 s.
    fn default() -> Self {
        Self {
            heartbeat_interval: Duration::from_millis(100),
            server_timeout: Duration::from_millis(800),
            client_heartbeat_after: Duration::from_secs(10),
            client_timeout: Duration::from_secs(30),
        }
    }
}

/// Which users may join.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Admission {
    /// Users with an account, and guests under any other name.
    #[default]
    Everyone,
    /// Only users with an account, or in the design `ring` those who know the [shared password](crate::domain::Key::shared_password).
    Accounts,
}

/// When a message of the design `sequencer` counts as committed. Only then is it shown and acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AckRule {
    /// When it is on the disks of a majority of the voters. It survives the failure of any minority.
    #[default]
    Majority,
    /// When it is on the leader's disk: the rule of a naive sequencer, for comparison. Messages that the leader has
    /// not replicated when it fails are lost.
    Leader,
}

impl FromStr for AckRule {
    type Err = StartError;

    fn from_str(text: &str) -> Result<Self, StartError> {
        match text {
            "majority" => Ok(Self::Majority),
            "leader" => Ok(Self::Leader),
            _ => Err(StartError::Usage(format!(
                "--ack {text:?} is invalid; choose majority or leader"
            ))),
        }
    }
}

/// How patient a server is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaftTiming {
    /// After hearing no leader for this time plus a random part of up to the same length, a follower starts a campaign.
    /// The paper requires about ten times the duration of a message and a sync. Heartbeats should be five times as
    /// frequent.
    pub election_timeout: Duration,
}

impl Default for RaftTiming {
    fn default() -> Self {
        Self { election_timeout: Duration::from_secs(1) }
    }
}
