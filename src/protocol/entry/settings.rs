//! Entries about settings, and about the tokens of new servers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::domain::{ClusterId, Index, NodeId};
use crate::domain::{RoomId, SecretText};

/// ENROL as an entry. Tokens and attempts are hashed.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum EnrolEntry {
    Issue { token: String, lasts_ms: u64 },
    Redeem { token: String, attempt: String, server: NodeId },
}

/// SETTINGS as an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SettingsEntry {
    /// The version with which the change was checked. So neither a late entry nor a copy can undo a later change.
    pub(crate) version: Index,
    pub(crate) choices: Choices,
}

pub(crate) type Choices = BTreeMap<String, Choice>;

/// What an operator has chosen for one setting. Between sites the greater one wins.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Choice {
    /// The time in milliseconds, but greater than that of the choice which it replaces.
    pub(crate) stamp: u64,
    /// `None` if it is left to the machines.
    pub(crate) text: Option<SecretText>,
    /// The only cluster for which it counts. A restored chat has another id, and so leaves the places of its original alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) of: Option<ClusterId>,
}

/// By room.
pub(crate) type Retentions = BTreeMap<RoomId, Retention>;

/// What a site keeps of one room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Retention {
    /// The age at which its messages are dropped, in milliseconds.
    pub(crate) age_ms: Option<u64>,
    /// The limit on the site's whole history. It is compared, but does not move, because it protects that site's disks.
    pub(crate) site_bytes: Option<u64>,
}

/// The rules for logins, in the record of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SiteLogins {
    pub(crate) choices: Choices,
    /// The number of sites that read them. Version 0.4 stores the record without them, so it must be a new one after each upgrade.
    pub(crate) readers: usize,
}
