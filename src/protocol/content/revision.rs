//! Contents about what happens to a message after it was sent: edits, reactions and replies.

use serde::{Deserialize, Serialize};

use super::bots::Context;
use super::controls::Control;
use super::link_preview::LinkPreview;
use super::{SharedFile, is_zero};
use crate::domain::{Index, UserId};
use crate::protocol::Post;

/// EDIT.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edit {
    /// The index of the message.
    pub index: Index,
    /// Its new [text](crate::protocol::Post::text).
    pub text: String,
}

/// REACT.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct React {
    /// The index of the message.
    pub index: Index,
    /// One emoji. A client may also send its name, such as `:tada:`.
    pub emoji: String,
    /// Whether the reaction is taken back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove: bool,
}

/// The users who have reacted to a message with one emoji.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Reaction {
    /// The emoji.
    pub emoji: String,
    /// The users, in the order of their reactions.
    pub by: Vec<UserId>,
}

/// UPDATE: the details of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub struct Update {
    /// If it is a reply: the index of the root of its thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Index>,
    /// The number of replies to it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub replies: u64,
    /// The first users who have replied.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub repliers: Vec<UserId>,
    /// When the last reply was sent, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_reply_ms: Option<u64>,
    /// When it was last edited, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_ms: Option<u64>,
    /// When it was written, if it has reached this site over a second later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) written_ms: Option<u64>,
    /// Its reactions, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reactions: Vec<Reaction>,
    /// Its files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<SharedFile>,
    /// Its buttons and menus.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) controls: Vec<Control>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_preview: Option<Box<LinkPreview>>,
    /// Whether it was deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// Whether it was imported from another chat. It is no news then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub imported: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) pinned: bool,
    /// Whether it is a reply that its room shows, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_room: bool,
    /// After an edit: the current content of the CHAT.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<Post>,
    /// The change that the client is told of.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// Only for a client that has asked for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) context: Option<Box<Context>>,
}

/// A change of a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "UpdateCause"))]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// Its sender has edited it.
    Edit,
    /// A user has reacted.
    React {
        /// The user.
        by: UserId,
        /// The emoji.
        emoji: String,
    },
    /// A user has taken a reaction back.
    Unreact {
        /// The user.
        by: UserId,
        /// The emoji.
        emoji: String,
    },
    /// A user has pinned it.
    Pin,
    /// A user has unpinned it.
    Unpin,
}

/// THREAD from a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ThreadRequest {
    /// The index of the root, or of one of its replies.
    pub index: Index,
    /// Only messages after this index: `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Index>,
}

/// TYPING.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Typing {
    /// The root of the thread in which the user is typing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Index>,
}
