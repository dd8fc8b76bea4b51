//! An upgrade that is not finished, in STATUS and HOME, and between sites.

use serde::{Deserialize, Serialize};

use super::Release;
use crate::domain::sentence::Sentence;

/// A server runs a version whose rules are not in force yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct UpgradeStatus {
    /// Such as `0.9`.
    pub(crate) version: String,
    /// When the trial ends by itself, in milliseconds since 1970. `None` until all servers run this version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) until_ms: Option<u64>,
    /// Whether that time has come, but a jump of the clock is not confirmed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) waits_for_clock: bool,
    /// Why the upgrade cannot be finished here and now, as an English sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) obstacle: Option<String>,
    /// The same in a form that the page can translate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) obstacle_text: Option<Sentence>,
    /// The features that need the new rules.
    pub(crate) held_back: Vec<String>,
}

/// What a site tells another one about its upgrade.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SiteUpgrade {
    /// The oldest release among its servers. `None` if its leader does not know that of each server.
    pub(crate) release: Option<Release>,
    /// The release whose rules are in force there.
    pub(crate) rules: Release,
    /// The end of the trial, which only the first site knows.
    pub(crate) until_ms: Option<u64>,
}
