//! The records of the directory that all sites share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::{ClusterId, Index, RoomId, UserId, provider};
use crate::protocol::Message;
use crate::protocol::content::home::Card;
use crate::protocol::content::personal::TimedStatus;
use crate::protocol::content::{Role, Rule, Topic};
use crate::protocol::entry::rooms::Access;
use crate::protocol::sites::changes::{FileCopy, RemoteRequest, Stamp};

/// Something that has a home and a version. Written like `room:lobby`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct Subject {
    pub(crate) class: Class,
    pub(crate) name: String,
}

/// What a subject is. Each needs only those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Class {
    Site,
    /// The name of the team. Its home is the first site.
    Team,
    Person,
    /// Which sites store a room.
    Room,
    /// Its access list, title and rules. Only those sites have them.
    Rules,
    /// Its history, which is no record.
    Rows,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) home: String,
    pub(crate) version: Stamp,
    pub(crate) value: Value,
    /// `None` under the rules of version 0.4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lineage: Option<Lineage>,
    #[serde(default, skip_serializing_if = "Tenure::is_first")]
    pub(crate) tenure: Tenure,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Value {
    /// The name has a home, which has not used it yet.
    #[default]
    Granted,
    /// A site or an account. Its name is never used again. The home of a removed site is its successor.
    Removed {
        is_erased: bool,
    },
    Site(Site),
    Team(String),
    Person(Box<Person>),
    Room(Audience),
    Rules(Box<Rules>),
}

/// The record of a site.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Site {
    pub(crate) cluster: ClusterId,
    /// The id that the first site had when it became one. It tells chats with the same key apart.
    pub(crate) chat: ClusterId,
    pub(crate) addresses: Vec<String>,
    /// Whether an operator has given the addresses. Otherwise they follow its servers.
    pub(crate) is_fixed: bool,
    /// Where its people log in.
    pub(crate) url: String,
    /// When it was linked. Earlier messages notify nobody there.
    pub(crate) since_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) logins: Option<Box<crate::protocol::entry::settings::SiteLogins>>,
    /// What it has taken away from the accounts of other sites, until their homes have answered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) withdrawals: Vec<RemoteRequest>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Person {
    pub(crate) role: Role,
    pub(crate) is_restricted: bool,
    pub(crate) is_disabled: bool,
    pub(crate) display_name: String,
    /// Without the number of the photo.
    pub(crate) card: Card,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) timed_status: Option<Box<TimedStatus>>,
    pub(crate) photo: Option<FileCopy>,
    pub(crate) away: String,
    pub(crate) rooms: BTreeSet<RoomId>,
    /// The rooms that the account has left while they became private.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) left: BTreeSet<RoomId>,
    /// For those of its `rooms` that it has joined again: the last KICK that came before.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) kicks: BTreeMap<RoomId, Stamp>,
    /// Who it is at the identity provider, so that no other site makes a second account for that person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<provider::Subject>,
}

/// The sites that store a room, each with the last stamp before it began to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Audience {
    pub(crate) sites: BTreeMap<String, Stamp>,
    /// The same for all other sites; `None` if the room is private.
    pub(crate) others: Option<Stamp>,
    /// The present and former titles of a private room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) titles: Vec<String>,
    /// The sites that store the room because a member has moved there. The member's former site may never have seen the room, so the
    /// mentions in the first copy enter the inbox. The account's parcel removes those that the former site had.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) arrivals: BTreeSet<String>,
    /// Whether the room is deleted. Each site then drops what it has of it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_deleted: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Rules {
    pub(crate) access: Option<Access>,
    /// The writers among the invited members. `None` from a site that has the old lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) writers: Option<BTreeSet<UserId>>,
    pub(crate) topic: Option<Topic>,
    pub(crate) has_fixed_topic: bool,
    pub(crate) moderators: BTreeSet<UserId>,
    pub(crate) modes: BTreeSet<Rule>,
    /// The home has dropped the rows up to this stamp, which end at this time.
    pub(crate) dropped: (Stamp, u64),
    /// The last entries that have changed them, each with the version that it has made. Mirrors tell their clients of these.
    pub(crate) causes: Vec<(Stamp, Message)>,
    /// Only under the rules of version 0.7.
    #[serde(skip_serializing_if = "Grants::is_empty")]
    pub(crate) grants: Grants,
    /// The members from other sites who had only joined the room when it became private, each with the site. See `super::leaving`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) kept: BTreeMap<UserId, String>,
}

/// The newest readers of a room, each with the stamp of the last row before its grant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Grants(pub(crate) Vec<(Reader, Stamp)>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Reader {
    /// The room was made public.
    Everybody,
    Invited(UserId),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Lineage {
    /// The last version under the rules of 0.4. It has set the fields without a stamp.
    pub(crate) base: Stamp,
    /// The stamp of its first value. Two branches may have given one name to different rooms.
    pub(crate) born: Stamp,
    /// The first stamp of each epoch, and that of the last change in it.
    pub(crate) past: Vec<(Stamp, Stamp)>,
    /// By the checksum of a field's path.
    pub(crate) changed: BTreeMap<String, Stamp>,
    /// The last removals of rights.
    pub(crate) removed: BTreeSet<(Stamp, String)>,
}

/// Where a subject stands on its way between homes. Any site may write it, and the greater one wins.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Tenure {
    /// Grows when the subject is frozen, and when it gets a home.
    pub(crate) number: u64,
    /// When an operator has last named a next home.
    pub(crate) ordered_ms: u64,
    pub(crate) next: Option<String>,
    pub(crate) is_frozen: bool,
}

/// A change of the list of sites, or of this site's standing.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Turn {
    /// Adds the site `name`. A cluster that is no site yet becomes the `first` one, and the home of its accounts, its rooms and these `rooms`.
    Admit {
        name: String,
        site: Site,
        first: Box<(String, Site)>,
        rooms: Vec<RoomId>,
    },
    /// This cluster is the site `name`, with the `records` that the first site has given it.
    Join {
        name: String,
        records: Vec<(Subject, Arc<Record>)>,
    },
    Describe(Site),
    /// Gives up a site that is lost.
    Remove(String),
    Restored,
    Resume(Site),
    /// This cluster was restored from a backup of the first site that is older than the sites, and ends with the entry `last`. It becomes
    /// the `first` site again, and copies the rest from the `other` one.
    Rejoin {
        first: Box<(String, Site)>,
        other: Box<(String, Site)>,
        rooms: Vec<RoomId>,
        last: Index,
    },
    CaughtUp,
    /// Begins an epoch, with a number that differs between branches. The first one begins the rules of version 0.5.
    Epoch(u64),
    /// Names the next home of a subject.
    Move(Subject, String),
}
