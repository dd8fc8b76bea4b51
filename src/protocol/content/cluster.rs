//! Contents of messages between servers about cluster membership (designs `sequencer` and `raft`).
//!
//! For examples see `docs/reference/messages.md`. Messages about the log are in [`raft_content`](crate::protocol::content::raft).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::ServerAddress;
use crate::domain::Address;
use crate::domain::cluster_id::ClusterId;
use crate::domain::ids::{Incarnation, NodeId};
use crate::protocol::content::raft::{Configuration, Learner};

/// ACK to a JOIN.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum JoinAck {
    /// The first members, and the leader.
    Joined {
        /// The members; `None` before the cluster is founded.
        members: Option<Members>,
        /// The leader, if one is known.
        leader: Option<ServerAddress>,
        /// Whether the receiver, with its current disk, was removed from the cluster.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        removed: bool,
    },
}

/// The state of a server's replicated log, in [`ClusterStatus`](super::ClusterStatus).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderStatus {
    /// The commit index.
    pub committed: u64,
    /// The index of the last entry in this server's log, committed or not.
    pub last: u64,
    /// The term of that entry. A log with a greater one is more complete, whatever its length.
    #[serde(default)]
    pub last_term: u64,
    /// The index before the first stored entry; 0 if all are stored.
    pub starts_after: u64,
    /// The voters. Empty before the cluster is founded.
    pub voters: Vec<NodeId>,
    /// The servers that receive the log and do not vote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub learners: Vec<NodeId>,
    /// Voters that lost their disks: they count for the size of a majority, but cannot vote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub wiped: Vec<NodeId>,
    /// What this server, or the cluster, waits for, in a sentence for its operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
}

/// A server in [`Members`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Its address, `host:port`.
    pub address: Address,
    /// The random name of its data folder. A voter that has another one is wiped, and cannot vote.
    pub disk_id: String,
}

/// The members of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    /// The random id of the cluster. Servers of other clusters are refused.
    pub cluster_id: ClusterId,
    /// Grows with each change, from 1.
    pub version: u64,
    /// The servers that vote.
    pub voters: BTreeMap<NodeId, Member>,
    /// The servers that receive the log and do not vote.
    pub learners: BTreeMap<NodeId, Member>,
}

impl Members {
    /// The voter or learner `id`.
    pub fn get(&self, id: &NodeId) -> Option<&Member> {
        self.voters.get(id).or_else(|| self.learners.get(id))
    }

    /// The same servers, as the log names them.
    pub(crate) fn configuration(&self) -> Configuration {
        let learner = |it: &Member| Learner { disk: it.disk_id.clone(), promote: false };
        Configuration {
            voters: self.voters.iter().map(|(id, it)| (id.clone(), it.disk_id.clone())).collect(),
            learners: self.learners.iter().map(|(id, it)| (id.clone(), learner(it))).collect(),
            removed: BTreeMap::new(),
        }
    }
}

/// JOIN: a server introduces itself and asks for the members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// Its address and disk.
    pub member: Member,
    /// The id of its cluster, if it belongs to one already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<ClusterId>,
}

/// MEMBERS, as a message and as a record. As an entry of the log it has a
/// [`Configuration`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum MembersContent {
    /// Proposes the first members. As a log record: the server has accepted this proposal.
    Proposed {
        /// The proposing server.
        proposer: NodeId,
        /// The proposed members.
        members: Members,
    },
    /// To the proposer: the sender has accepted the proposal, and it is on its disk.
    Taken {
        /// The cluster id in the proposal.
        cluster_id: ClusterId,
    },
    /// The first members, as founded.
    Valid {
        /// The members.
        members: Members,
    },
    /// Only as a log record: what the server knows about the disks of the others.
    Disks {
        /// The number of this record among all that its disk has ever had, from 1.
        number: u64,
        /// The last known state of each other disk.
        known: BTreeMap<NodeId, DiskMark>,
        /// The commit index that the server knew then.
        #[serde(default)]
        committed: u64,
        /// The index of the last entry in its log then.
        #[serde(default, skip_serializing_if = "super::is_zero")]
        last: u64,
        /// Its term then.
        #[serde(default, skip_serializing_if = "super::is_zero")]
        term: u64,
        /// The head of its hash chain. With a key, the checksum of this record signs it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        head: Option<crate::domain::ChainHead>,
    },
}

/// The state of a server's disk, as that server reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskMark {
    /// The random name of the data folder.
    pub disk_id: String,
    /// The last incarnation of the server on it.
    pub incarnation: Incarnation,
    /// How many records it had synced since it was made.
    pub synced: u64,
    /// The term and the index of the last committed entry that it had.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<(u64, u64)>,
    /// Only in a mark from a HELLO: the term and the index of its last entry.
    #[serde(skip)]
    pub log_end: Option<(u64, u64)>,
    /// The release that the server ran on it.
    #[serde(default)]
    pub release: Release,
    /// The server's earlier disk, as long as that one has its vote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub voting: Option<Box<Self>>,
}

impl DiskMark {
    /// This mark or that of the earlier disk, whichever is of `disk_id`.
    pub(crate) fn of_disk(&self, disk_id: &str) -> Option<&Self> {
        [Some(self), self.voting.as_deref()].into_iter().flatten().find(|it| it.disk_id == disk_id)
    }
}

/// The first two numbers of a version. Later releases know more types of entries. The default is older than all releases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Release(pub u16, pub u16);

impl Release {
    /// Servers and sites of an earlier release are refused.
    pub(crate) const OLDEST_PEER: Self = Self(0, 9);

    /// The release of a version such as `0.2.1`; the default if `version` is something else.
    pub fn of(version: &str) -> Self {
        let mut numbers = version.split('.').map_while(|number| number.parse().ok());
        numbers
            .next()
            .zip(numbers.next())
            .map_or_else(Self::default, |(major, minor)| Self(major, minor))
    }
}
