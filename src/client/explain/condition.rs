//! The names of findings. People's alerts match them in the metric `roundtable_finding` and in the JSON of `explain`, so a released variant keeps its name.

use serde::Serialize;

use super::{Finding, Weight};

/// What a finding is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Condition {
    // Whether people can write.
    Writable,
    NoServerAnswers,
    SeveralClusters,
    Superseded,
    NotFounded,
    NoMajority,
    NoMajorityStores,
    NoLeader,
    NoNewRooms,
    RoomLimit,
    ClusterSplit,
    SiteReadOnly,
    // Servers.
    ServerSilent,
    ServerDead,
    OtherKey,
    ServerWaits,
    ServerAlone,
    ServerLags,
    FormerMember,
    OriginalRuns,
    BothServe,
    Trial,
    OtherLeader,
    LinkDown,
    PortClosed,
    DiskFull,
    DiskSlow,
    ClocksDiffer,
    ClockJumped,
    ClockDiffersFromOwn,
    TimeUnsynchronised,
    // Messages and files.
    StatesDiffer,
    LogDiscarded,
    MessageHeldBack,
    MessageUnacknowledged,
    FilesMissing,
    FilesUnmoved,
    // Risks.
    TwoVoters,
    TooFewVoters,
    DiskFills,
    BackupFailing,
    BackupsAbandoned,
    BackupsEnded,
    NoBackups,
    BackupsLocal,
    PlaceShared,
    UpgradeUnfinished,
    UpgradeOnTrial,
    // Settings, and the services that they name.
    SettingsDiffer,
    SettingsWait,
    SettingUnusable,
    SettingOverruled,
    RetentionUnknown,
    RetentionOfFormerSite,
    BucketUnusable,
    MailFailing,
    MailRefused,
    PushFailing,
    SignOnFailing,
    SignOnRefused,
    // Sites.
    SiteLinked,
    SiteCatchesUp,
    SiteRestored,
    SiteRemoved,
    SiteUnreachable,
    SiteLinkIndirect,
    SiteLags,
    // What a browser gets.
    AddressUnchecked,
    AddressUnserved,
    AddressPortUnserved,
    CertificateOrderFailing,
    CertificateUnchecked,
    CertificateUntrusted,
    CertificateLacksName,
    CertificateExpires,
}

impl Condition {
    /// The name in the metric, such as `two_voters`.
    pub(super) fn name(self) -> String {
        serde_json::json!(self).as_str().unwrap_or_default().into()
    }

    pub(super) fn fine(self, what: String) -> NamedFinding {
        NamedFinding { condition: self, weight: Weight::Fine, what, remedy: None }
    }

    pub(super) fn note(self, what: String, remedy: &str) -> NamedFinding {
        NamedFinding { condition: self, weight: Weight::Note, what, remedy: Some(remedy.into()) }
    }

    pub(super) fn trouble(self, what: String, remedy: impl Into<String>) -> NamedFinding {
        NamedFinding { condition: self, weight: Weight::Trouble, what, remedy: Some(remedy.into()) }
    }
}

/// A [`Finding`] with its condition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct NamedFinding {
    pub(crate) weight: Weight,
    pub(crate) what: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) remedy: Option<String>,
    #[serde(rename = "name")]
    pub(crate) condition: Condition,
}

impl NamedFinding {
    /// Whether `explain --check` fails, and the alert fires. Notes about what passes in a moment, such as a lag, do not count.
    pub(crate) fn needs_action(&self) -> bool {
        use Condition::{FilesMissing, FilesUnmoved, NoLeader, TwoVoters, UpgradeUnfinished};
        self.weight == Weight::Trouble
            || matches!(
                self.condition,
                NoLeader | TwoVoters | FilesMissing | FilesUnmoved | UpgradeUnfinished
            )
    }

    pub(crate) fn lacks_majority(&self) -> bool {
        self.condition == Condition::NoMajority
    }

    pub(crate) fn is_not_founded(&self) -> bool {
        self.condition == Condition::NotFounded
    }

    pub(crate) fn unnamed(self) -> Finding {
        Finding { weight: self.weight, what: self.what, remedy: self.remedy }
    }
}
