//! SEARCH: finds messages by their words.

use serde::{Deserialize, Serialize};

use super::FileKind;
use crate::domain::Index;
use crate::protocol::Message;

/// SEARCH from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct SearchRequest {
    /// What the user has typed: words, "phrases", `-word`, `from:`, `in:`, `before:` and `after:`.
    pub query: String,
    /// `next` of the previous page. With an index, the page has only messages before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// How far the user's clock is ahead of UTC, in minutes, for the dates in the query. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub utc_offset_min: Option<i32>,
    /// The user's time zone, such as `Europe/Berlin`. If the server knows it, each date has the offset of its day.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) time_zone: Option<String>,
    /// Whether a person has typed the query. Then `in:` means a title rather than an id.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) typed: bool,
    /// Whether to leave out the private rooms that the user may read only as an admin. Default: yes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) as_member: Option<bool>,
    /// Whether to leave out the hits that have only a similar word.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub exact: bool,
    /// Asks for a list of files. Of the query, only `in:` and `from:` count then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) files: Option<FileListing>,
}

/// Which files a search lists, the newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct FileListing {
    /// Default: all kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) kinds: Option<Vec<FileKind>>,
    /// The first and the last time of their messages, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) times: Option<(u64, u64)>,
    /// How many files precede the page.
    pub(crate) skip: u64,
    /// The most files of the page. It may have fewer.
    pub(crate) count: u64,
}

/// The files of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ListedFiles {
    /// Their numbers. A file whose message was just deleted is among them, but its message is not on the page.
    pub(crate) numbers: Vec<Index>,
    /// How many files all pages have.
    pub(crate) total: u64,
}

/// SEARCH, the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct SearchPage {
    /// CHATs as in a [`HistoryPage`](super::HistoryPage), but the exact hits first, and in each group the newest first.
    pub messages: Vec<Message>,
    /// For each message the parts of its content that match, in order: start and end in Unicode code points, without the end.
    #[serde(default)]
    pub marks: Vec<Vec<(usize, usize)>>,
    /// The indexes of the messages that match only with a similar word. They end the page, and no later page has an exact hit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub similar: Vec<u64>,
    /// Present if there may be more messages: send it back as `before`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// Whether messages may be missing, because the search took too long or the index is still being built.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// If the request has asked for files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) files: Option<ListedFiles>,
}
