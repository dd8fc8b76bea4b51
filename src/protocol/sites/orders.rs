//! SITE from an operator, and its answers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;
use crate::domain::{Address, ClusterId, Index, RoomId};
use crate::protocol::content::sites::SitesStatus;
use crate::protocol::sites::directory::{Record, Site, Subject};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Order {
    List,
    /// Asks whether this cluster can become the site `name`.
    Introduce {
        name: Name,
    },
    /// `first` becomes the name of this cluster, unless it is a site already.
    Admit {
        name: Name,
        site: Site,
        first: Name,
    },
    Join {
        name: Name,
        records: Vec<(Subject, Arc<Record>)>,
    },
    /// Without any, the addresses follow the servers.
    Address {
        addresses: Vec<Address>,
    },
    /// It is answered when the site has gone, or `at_once`.
    Remove {
        name: Name,
        lost: bool,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        at_once: bool,
    },
    Resume,
    /// Lets this server also dial the site `name` at these addresses, until the server stops. The link then brings the site's current record.
    Seek {
        name: String,
        addresses: Vec<Address>,
    },
    /// Makes this cluster the first site `name` again. Its backup is older than the link to the `other` site, and ends with the entry `last`.
    Rejoin {
        name: String,
        other: Box<(String, Site)>,
        last: Index,
    },
    /// Asks what this site stores of the rooms that would move with these subjects. The answer is no [`Listing`].
    Stock {
        subjects: BTreeSet<Subject>,
        after: String,
    },
    Move {
        subject: Subject,
        to: Name,
    },
    /// Like `list`, with the survey of these subjects.
    Survey {
        subjects: BTreeSet<Subject>,
    },
}

/// The answer to each order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Listing {
    pub(crate) status: Option<SitesStatus>,
    pub(crate) own: Site,
    /// After `admit`: what the new site needs to find the first one.
    pub(crate) records: Vec<(Subject, Arc<Record>)>,
    #[serde(default)]
    pub(crate) survey: Survey,
    /// The rooms and accounts whose files have not all reached this site, and the number of those files.
    #[serde(default)]
    pub(crate) awaited_files: (BTreeSet<Subject>, usize),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Survey {
    /// The home of each subject that was asked for.
    pub(crate) homes: BTreeMap<Subject, String>,
    /// The first of those that are moving, each with its home, its next home, and whether it is frozen.
    pub(crate) moves: Vec<(Subject, String, String, bool)>,
    /// The number of all that are moving.
    pub(crate) moving: usize,
    /// For a site that was asked for: the number of its accounts.
    pub(crate) accounts: usize,
    /// The number of rooms that only it stores, and the first of them.
    pub(crate) sole_rooms: (usize, Vec<String>),
    /// The cluster id and the addresses of each site. Version 0.5 sends none.
    #[serde(default)]
    pub(crate) sites: BTreeMap<String, (ClusterId, Vec<String>)>,
}

/// What a site stores of some rooms and conversations.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Stock {
    /// For each room: the number of its messages, and whether the site has dropped older ones.
    pub(crate) rooms: BTreeMap<RoomId, (u64, bool)>,
    /// Present if there are more rooms: send it back as `after`.
    pub(crate) next: Option<String>,
}
