//! The part of STATUS about the other sites of a chat.

use crate::domain::sentence::sentence;
use serde::{Deserialize, Serialize};

/// What a site may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Standing {
    #[default]
    Linked,
    CatchingUp,
    Restored,
    Removed,
}

impl Standing {
    pub(crate) fn meaning(self) -> &'static str {
        match self {
            Self::Linked => "this site is linked",
            Self::CatchingUp => {
                sentence!(
                    "this site copies its rooms from their mirrors, and changes wait for that"
                )
            }
            Self::Restored => {
                sentence!(
                    "this site was restored, or replaced by a restored copy, and takes no changes until an operator runs: roundtable site resume"
                )
            }
            Self::Removed => sentence!("this site was removed from the chat, and can only be read"),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SitesStatus {
    pub(crate) name: String,
    /// The site that grants new names.
    pub(crate) first: String,
    pub(crate) standing: Standing,
    /// One for each other site.
    pub(crate) links: Vec<LinkStatus>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LinkStatus {
    pub(crate) site: String,
    pub(crate) state: LinkState,
    /// The third site, if the line between the two is broken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) through: Option<String>,
    /// How long the oldest thing has waited for this link, or how long it has been down.
    pub(crate) lag_ms: u64,
    /// The number of rooms and records of which that site has offered more than this one has.
    pub(crate) behind: u64,
    /// The number of entries that wait for that site.
    pub(crate) outbox: u64,
    /// `None` without a link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) upgrade: Option<super::upgrade::SiteUpgrade>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum LinkState {
    Up,
    Connecting,
    Down,
    /// No direct link is needed.
    #[default]
    Idle,
}

/// SITE to a client that accepts it: the request with its id waits in the outbox, and gets no other answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Waiting {
    pub(crate) waits_for: String,
}

impl Waiting {
    pub(crate) fn reason(&self) -> String {
        format!(
            "this waits in the outbox for the site {}, and will be delivered once",
            self.waits_for
        )
    }
}
