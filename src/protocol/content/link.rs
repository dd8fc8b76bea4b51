//! What two servers tell each other when they connect, and with each heartbeat.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::{MetadataVersion, StorageStatus};
use crate::domain::{Address, ClusterId, ClusterName, Incarnation, NodeId, Term};
use crate::protocol::peer::contents::{Links, ServiceReport};

/// HELLO: the first frame between servers, sent by the dialling side and answered by the other.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Hello {
    /// The cluster's name. The receiver refuses another one.
    pub cluster: ClusterName,
    /// The design. The receiver refuses another one.
    pub design: String,
    /// The election algorithm. The receiver refuses another one, but accepts a HELLO without this field.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub election: String,
    /// The sender's id.
    pub id: NodeId,
    /// The random name of its data folder.
    pub disk_id: String,
    /// The sender's current incarnation.
    pub incarnation: Incarnation,
    /// Where it can be dialled, `host:port`.
    pub address: Address,
    /// The program's version. It decides which types of entries the others may use.
    pub version: String,
    /// The last election that the sender knows.
    pub term: Option<Term>,
    /// The random id of the cluster, once the sender knows it: two clusters may have the same name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
    /// How many records the disk had ever synced when the server started, in designs that count majorities. A disk with fewer records than
    /// it once had is an old copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub synced: Option<u64>,
    /// The term and the index of the last entry when the server started. A log that ends before an entry that it once
    /// [kept](Heartbeat::kept) is an old copy, however many records it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_end: Option<(u64, u64)>,
    /// Ids of clusters that merged with the sender's (design `ring`).
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub merged: BTreeSet<ClusterId>,
    /// Whether the sender dialled the receiver because an operator named it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub named: bool,
    /// The dialling receiver's address as the sender sees it. If it is not the receiver's own, there is a proxy between them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen_at: Option<SocketAddr>,
    /// The answering sender's own address on this connection. If it is not the one dialled, a router has changed the destination.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reached_at: Option<SocketAddr>,
    /// The address that the sender has dialled, if it opened the connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dialled: Option<String>,
    /// Whether the sender refuses users without an account. Then the receiver does so, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refuses_guests: bool,
}

impl Hello {
    /// All ids of the sender's cluster.
    pub(crate) fn cluster_ids(&self) -> BTreeSet<ClusterId> {
        self.merged.iter().copied().chain(self.cluster_id).collect()
    }
}

/// MEMBERS in the design `ring`: the ids of one cluster. It has several if it was founded in parts that merged.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ClusterIds {
    /// All ids; the smallest one is valid.
    pub cluster_ids: BTreeSet<ClusterId>,
}

/// HEARTBEAT between servers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The last election that the sender knows.
    pub term: Option<Term>,
    /// The version of the sender's metadata.
    pub metadata: Option<MetadataVersion>,
    /// How many records its disk has synced since it was made; see [`Hello::synced`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub synced: Option<u64>,
    /// The term and the index of the last entry that is committed, and on its disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<(u64, u64)>,
    /// How far the sender has applied the log; absent in the design `ring`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<StorageStatus>,
    /// The time by the sender's clock, in milliseconds since 1970; absent in the design `ring`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_ms: Option<u64>,
    /// The sender's disk is full: it stores no messages now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disk_full: bool,
    /// With a replicated log: whether nothing has confirmed the sender's clock.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clock_unconfirmed: bool,
    /// With a replicated log: whether the sender knows a leader.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_leader: bool,
    /// With a replicated log: for how long the chat has served without a break.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceReport>,
    /// Design `ring`: the servers that the sender hears.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub links: Option<Links>,
}
