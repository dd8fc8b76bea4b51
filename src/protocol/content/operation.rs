//! The part of STATUS about what surrounds a server: its disk, its bucket, its backups and other sites.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ancestry::{Ancestry, Successor};
use crate::domain::{Address, ClusterId, Index};
use crate::protocol::Cause;

/// See the module.  
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Operation {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) version: Option<String>,
    /// The lowest version among this server and the other live ones. An open page that is older offers a reload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) oldest_version: Option<String>,
    /// The oldest version that opens this server's replicated log, such as `0.6`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) data_version: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) upgrade: Option<Box<super::upgrade::UpgradeStatus>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) chat_url: Option<String>,
    /// Only for an operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) settings: Option<super::settings::Report>,
    /// For this server's page: the chat's own rule for guests.
    #[serde(skip)]
    pub(crate) takes_guests: Option<bool>,
    /// For this server's metrics, if it leads a chat that sends mail: whether mails wait after a failure.
    #[serde(skip)]
    pub(crate) mail_fails: Option<bool>,
    /// For this server's metrics: how many entries it could not decode since it loaded its state.
    #[serde(skip)]
    pub(crate) unreadable_entries: u64,
    /// For this server's metrics: the name of each finding of `explain` in this status, and whether it needs action.
    #[serde(skip)]
    pub(crate) findings: BTreeMap<String, bool>,
    /// The name of the team, for the login page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) team: String,
    /// The language of the team, for the page of an invitation.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) team_language: String,
    /// The path of the team's logo, for the login page and the installed app.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) logo: String,
    /// For the page: whether a password for a free name creates an account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_registration_open: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) sites: Option<super::sites::SitesStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) disk: Option<DiskStatus>,
    /// While the disk fills: the MiB of each part of the data folder, such as `files`. Small parts are left out.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) disk_use: BTreeMap<String, u64>,
    /// The folders in the data folder that have a discarded log.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) discarded: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bucket: Option<BucketStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backup: Option<BackupStatus>,
    /// To whom the bucket for files belongs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bucket_owner: Option<Ownership>,
    /// The other clusters with this key that have backups in the same place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_chats: Vec<ClusterId>,
    /// Those of `other_chats` that are rehearsals of this chat.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) trials: Vec<ClusterId>,
    /// The other clusters whose backups in the same place all need another key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) chats_with_other_key: Vec<ClusterId>,
    /// The chat that has taken over this chat's backups.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) replaced_by: Option<ClusterId>,
    /// Only for an operator, and only at the server whose data folder was restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) original: Option<Original>,
    #[serde(default, skip_serializing_if = "Ancestry::is_empty")]
    pub(crate) ancestry: Ancestry,
    /// The chat that has taken over from this one. This server then takes no clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) successor: Option<Box<Successor>>,
    /// One of the two chats has taken over while the other was healthy. Both keep serving until an operator decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rival: Option<Box<Successor>>,
    /// The address of a running server of the original, which this server has just met.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) returned_original: Option<Address>,
    /// The recorded addresses of the members that this server has not met since its start.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unmet_members: BTreeSet<Address>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) acme: Option<super::certificate::AcmeStatus>,
    /// Whether the server has a `--trusted-proxy`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_proxy: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) clock_jump: Option<ClockJump>,
}

/// The last jump of the log time, until the time is confirmed or the wait is over. All times are in milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ClockJump {
    /// The leader whose clock has jumped.
    pub(crate) server: String,
    /// The log time now, and what it would be without the jump.
    pub(crate) time_ms: u64,
    pub(crate) former_ms: u64,
    /// The most messages that retention deletes if the date is confirmed.
    pub(crate) old_messages: u64,
    /// For how long timers and the removal of expired things still wait, and the number of timers that are then due.
    pub(crate) timers_wait_ms: u64,
    pub(crate) due_timers: u64,
}

impl Operation {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The cluster from which this one was restored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Original {
    pub(crate) cluster: ClusterId,
    /// The addresses of its servers, as far as the backup names them.
    pub(crate) addresses: BTreeSet<String>,
    /// The index of the last entry that both clusters have.
    pub(crate) last: Index,
    /// The time of the restore, in milliseconds since 1970.
    pub(crate) restored_ms: u64,
    /// What the restore saw of the original. Versions before 0.9 did not record that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen: Option<SeenCopies>,
    /// False after a restore by version 0.6. Such a chat has always pushed, and an upgrade must not end that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) disables_push: bool,
}

/// The copies of a chat at the source of a restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct SeenCopies {
    /// The highest index in any of the copies.
    pub(crate) last: Index,
    /// The generations that its key opens, by the times in their names. It is empty if the source was a data folder.
    pub(crate) backups_ms: BTreeSet<u64>,
    /// The backup location. Version 0.9 did not record it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) place: Option<String>,
}

/// The disk of the data folder, in MiB. Anybody may ask, and bytes would reveal the length of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskStatus {
    pub(crate) free_mib: u64,
    pub(crate) size_mib: u64,
}

impl DiskStatus {
    /// Whether an operator must act.
    pub(crate) fn is_filling(self) -> bool {
        self.free_mib < (self.size_mib / 10).clamp(512, 10 * 1024)
    }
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
    /// What is wrong with the backups.
    pub(crate) fault: Option<String>,
    /// Whether generations have vanished or were damaged, which no further attempt mends.
    #[serde(default)]
    pub(crate) has_loss: bool,
    /// The names of the chat's generations that its log does not continue.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) abandoned: Vec<String>,
    /// Whether a restore would not choose the newest generation of this server's log.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_outranked: bool,
}

impl BackupStatus {
    /// For how long there has been no new backup at `now_ms`.
    pub(crate) fn age_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.last_ms.unwrap_or(self.since_ms))
    }
}

/// The cluster that writes and deletes in a bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Ownership {
    Own,
    Other(ClusterId),
    /// Another one, which has left no id.
    Unnamed,
}

/// STATUS, as an operator's request for work outside the log. The first request begins the work, and repeats ask for its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    /// Random.
    pub(crate) id: u32,
    pub(crate) task: Task,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Task {
    /// Write one small object to each place.
    TryWriting,
    BackUp {
        accepts_loss: bool,
    },
    TakeOver {
        from: Option<ClusterId>,
    },
    /// Give the reserved disk space to the log.
    FreeReserve,
    /// Connect to a machine that is about to join. It sends the `greeting`.
    Reach {
        address: Address,
        greeting: u32,
    },
}

/// The answer to an [`Order`].  
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Ordered {
    progress: Progress,
    /// Why the order was skipped.  
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<Cause>,
}

impl Ordered {
    pub(crate) fn new(progress: Progress) -> Self {
        let cause = if let Progress::Skipped(skip) = &progress { Some(skip.cause) } else { None };
        Self { progress, cause }
    }

    pub(crate) fn into_progress(mut self) -> Progress {
        if let Progress::Skipped(skip) = &mut self.progress {
            skip.cause = self.cause.unwrap_or_default();
        }
        self.progress
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Progress {
    Working,
    Done(String),
    /// It is no work for this server.
    Skipped(Skip),
    Failed(String),
}

/// Why a server skips an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Skip {
    pub(crate) reason: String,
    #[serde(skip)]
    pub(crate) cause: Cause,
}

impl Skip {
    /// The server has no place for backups.
    pub(crate) fn no_place() -> Self {
        Self { reason: "it has no --backup-to".into(), cause: Cause::NoBackupPlace }
    }
}

impl From<&str> for Skip {
    fn from(reason: &str) -> Self {
        Self { reason: reason.into(), cause: Cause::Other }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skipped_order_keeps_its_cause() {
        let skipped = Progress::Skipped(Skip::no_place());
        let json = serde_json::to_string(&Ordered::new(skipped.clone())).unwrap();
        assert_eq!(
            json,
            r#"{"progress":{"skipped":"it has no --backup-to"},"cause":"no_backup_place"}"#
        );
        assert_eq!(serde_json::from_str::<Ordered>(&json).unwrap().into_progress(), skipped);
    }
}
