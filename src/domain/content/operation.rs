//! The part of STATUS about what surrounds a server: its disk, its bucket, its backups and other sites.

use serde::{Deserialize, Serialize};

/// See the module. Servers before version 0.4 send none of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Operation {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) chat_url: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sites: Option<super::sites::SitesStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) disk: Option<DiskStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bucket: Option<BucketStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backup: Option<BackupStatus>,
}

impl Operation {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The disk of the data folder, in MiB. Anybody may ask, and bytes would reveal the length of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskStatus {
    pub(crate) free_mib: u64,
    pub(crate) size_mib: u64,
}

/// With `--files-at`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BucketStatus {
    /// The number of files on this disk that are not known to be in the bucket.
    pub(crate) unmoved: u64,
    /// Why the bucket cannot be used now.
    pub(crate) fault: Option<String>,
}

/// With `--backup-to`. Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackupStatus {
    /// When the newest complete backup began.
    pub(crate) last_ms: Option<u64>,
    /// Since when this server has had something to back up.
    pub(crate) since_ms: u64,
    pub(crate) every_ms: u64,
    /// What went wrong in the last attempt.
    pub(crate) fault: Option<String>,
}

impl BackupStatus {
    /// For how long there has been no new backup at `now_ms`.
    pub(crate) fn age_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.last_ms.unwrap_or(self.since_ms))
    }
}
