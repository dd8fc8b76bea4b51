//! Binds a log and its snapshots to their cluster.
//!
//! ```text
//!   journal   cluster a, version 1 … --recover … cluster b, version 2
//!   snapshot  of a: an earlier state of b       of b: counts only with the second record
//! ```
//!
//! Servers refuse a server with another cluster id. That id is a record of the journal, and anybody can cut a journal. The rest
//! could then pass for a new server, or for one of the cluster before `--recover`, and win an election with foreign data. So a log
//! without that record counts as lost, and so does one with the snapshot of another cluster.
//!
//! Files from the time before a server joined or founded its cluster have other [checksums](crate::storage::seal).
//!
//! Not detected: a snapshot of another cluster that version 0.1 wrote. It does not name its cluster.

use serde::{Deserialize, Serialize};

use super::RaftNode;
use crate::domain::ClusterId;
use crate::protocol::content::Members;

/// The cluster of a log or a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin {
    cluster_id: ClusterId,
    /// That of the first members. It grows with each `--recover`.
    version: u64,
}

/// The cluster of this server's log, and the one that its recovered snapshot names.
#[derive(Debug, Default)]
pub(in crate::server) struct Origins {
    own: Option<Origin>,
    of_snapshot: Option<Origin>,
}

impl Origins {
    /// The cluster of the log, once it is known. Each snapshot is saved with it.
    pub(super) fn own(&self) -> Option<Origin> {
        self.own
    }

    /// The log belongs to the cluster with these first members.
    pub(in crate::server) fn set_own(&mut self, first: Option<&Members>) {
        self.own = first.map(|it| Origin { cluster_id: it.cluster_id, version: it.version });
    }

    pub(super) fn set_of_snapshot(&mut self, origin: Option<Origin>) {
        self.of_snapshot = origin;
    }
}

impl RaftNode {
    /// Checks after a replay that the log names its cluster, and that the snapshot belongs to it.
    pub(in crate::server) fn check_origin(&self) -> Result<(), String> {
        match (self.origins.own, self.origins.of_snapshot) {
            (None, _) if self.log.last() > 0 => Err("the log lacks the id of its cluster".into()),
            (Some(own), Some(other)) if other != own && other.version >= own.version => {
                Err(format!(
                    "the log belongs to the cluster {}, and the snapshot to the cluster {}",
                    own.cluster_id, other.cluster_id
                ))
            }
            _ => Ok(()),
        }
    }

    /// The version of the first members that the recovered snapshot names; 1 if it names none.
    pub(in crate::server) fn snapshot_version(&self) -> u64 {
        self.origins.of_snapshot.map_or(1, |origin| origin.version)
    }
}
