//! Contents about lasting rooms, their members, and who of these is online.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, RoomId, UserId};

/// ROOM. What is absent stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct RoomChange {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) title: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) description: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) private: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) archived: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) default: Option<bool>,
    /// Whether the sender ends its membership. The other fields are then ignored.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) leave: bool,
    /// In the log: whether the entry makes the room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_new: bool,
}

/// DIRECTORY and ROSTER from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Listing {
    /// A text that a name must contain, in any case.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) query: String,
    /// `next` of the previous page.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) after: String,
}

/// PRESENCE from a client: the people whom it shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Watched {
    #[serde(default)]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub(crate) names: Vec<UserId>,
}

/// PRESENCE, the answer and the notice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Hints {
    /// Each with the text of its AWAY, which may be empty.
    pub(crate) online: BTreeMap<UserId, String>,
    pub(crate) offline: Vec<UserId>,
    /// The cards of these users. Those that are missing are empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) cards: BTreeMap<UserId, std::sync::Arc<super::home::Card>>,
}

/// RESUME from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Resume {
    /// The client has all entries of its rooms up to this index.
    pub(crate) after: Index,
}

/// RESUME, the answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Resumed {
    /// The rooms whose entries the client is sent.
    pub(crate) rooms: Vec<RoomId>,
}
