//! RESOLVE: which rooms or people some texts mean.

use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::collections::BTreeMap;

use super::bots::{Moment, MomentRequest};
use super::is_zero;
use super::reach::ReachRequest;
use crate::domain::ids::Name;
use crate::domain::input::name::ID_MARK;
use crate::domain::{Index, UserId};
use crate::protocol::{Post, Request};

/// What a text names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Sought {
    Room,
    Person,
    /// The text follows an `@`, and may begin with a display name.
    Mention,
}

/// What counts if a text is the title of one room and the id of another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Prefer {
    /// For what a person types.
    #[default]
    Title,
    /// For an id that a server has given out.
    Id,
    /// For the destination of a program: both rooms fit.
    Neither,
}

/// RESOLVE from a client or an operator.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Resolve {
    pub(crate) of: Sought,
    pub(crate) names: Vec<String>,
    #[serde(default)]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub(crate) prefer: Prefer,
}

impl Resolve {
    /// The request for one `name`.
    pub(crate) fn one(of: Sought, name: &str, prefer: Prefer) -> Request {
        Request::Resolve(ResolveRequest::Names(Self { of, names: vec![name.into()], prefer }))
    }
}

/// RESOLVE, the answer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Resolved {
    /// One for each name.
    pub(crate) found: Vec<Meaning>,
}

impl Resolved {
    /// The [only] id in the answer about one `name`.
    pub(crate) fn only(mut self, name: &str) -> Result<Option<String>, String> {
        let Meaning { ids, is_other_title, .. } = self.found.pop().unwrap_or_default();
        if is_other_title {
            let marked: Vec<String> = ids.iter().map(|id| format!("{ID_MARK}{id}")).collect();
            return Err(format!(
                "{name:?} is the name of one room and the title of another; say which one you mean, as in {}",
                marked.join(" or ")
            ));
        }
        only(name, ids)
    }
}

/// What one text means.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Meaning {
    /// The ids of the rooms that fit, or the user names.
    pub(crate) ids: Vec<String>,
    /// The length of a mention, in code points.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) chars: u64,
    /// For a mention: the index of the entry that has made each account that the text can mean. An earlier message does not mean that account.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) joined: BTreeMap<UserId, Index>,
    /// In the answer for a single name, to an operator or an admin: whether a removed account had it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) was_removed: bool,
    /// In that answer, if an account has or had this user name: a similar one for a new account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) free_name: Option<Name>,
    /// In that answer to an operator: how many messages are stored under that name, at most. Also the answer to an admin's `messages_of`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) messages: u64,
    /// In the answer for a single name, to an operator or an admin: whether an earlier account had the name of the present one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_namesake: bool,
    /// The answer to `contents_of`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) contents: Option<RoomContents>,
    /// With [`Prefer::Neither`]: whether the name is the id of one room and the title of another, which the asker may not know.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_other_title: bool,
}

/// What the deletion of a room would remove, as far as this site has it.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct RoomContents {
    pub(crate) messages: u64,
    pub(crate) file_bytes: u64,
    pub(crate) members: u64,
    pub(crate) webhooks: u64,
    /// The messages that wait to be sent there later.
    pub(crate) scheduled: u64,
}

/// The one of `ids`, if there is any. If `name` fits several, the error lists them.
pub(crate) fn only<T: Borrow<str>>(name: &str, mut ids: Vec<T>) -> Result<Option<T>, String> {
    if ids.len() > 1 {
        return Err(format!("{name:?} can mean {}; give one of these", ids.join(" or ")));
    }
    Ok(ids.pop())
}

/// RESOLVE from a client. It has no tag: its fields say what it asks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(untagged, try_from = "ResolveFields")]
pub(crate) enum ResolveRequest {
    Mentions(ReachRequest),
    Moment(MomentRequest),
    MessagesOf { messages_of: Name },
    ContentsOf { contents_of: Name },
    Names(Resolve),
}

#[derive(Deserialize)]
struct ResolveFields {
    mentions_in: Option<Post>,
    moment: Option<Moment>,
    messages_of: Option<Name>,
    contents_of: Option<Name>,
    of: Option<Sought>,
    names: Option<Vec<String>>,
    #[serde(default)]
    prefer: Prefer,
}

impl TryFrom<ResolveFields> for ResolveRequest {
    type Error = &'static str;

    fn try_from(fields: ResolveFields) -> Result<Self, Self::Error> {
        match fields {
            ResolveFields { mentions_in: Some(mentions_in), .. } => {
                Ok(Self::Mentions(ReachRequest { mentions_in }))
            }
            ResolveFields { moment: Some(moment), .. } => {
                Ok(Self::Moment(MomentRequest { moment }))
            }
            ResolveFields { of: Some(of), names: Some(names), prefer, .. } => {
                Ok(Self::Names(Resolve { of, names, prefer }))
            }
            ResolveFields { messages_of: Some(messages_of), .. } => {
                Ok(Self::MessagesOf { messages_of })
            }
            ResolveFields { contents_of: Some(contents_of), .. } => {
                Ok(Self::ContentsOf { contents_of })
            }
            ResolveFields { of: None, .. } => Err("missing field `of`"),
            ResolveFields { names: None, .. } => Err("missing field `names`"),
        }
    }
}
