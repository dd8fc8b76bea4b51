//! Contents about what happens to a message after it was sent: edits, reactions and replies.

use serde::{Deserialize, Serialize};

use super::bots::Context;
use super::controls::Control;
use super::extras::NewReaders;
use super::link_preview::LinkPreview;
use super::poll::Tally;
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

impl Reaction {
    /// The reactions of `user` among `all`.
    pub(crate) fn of_user(all: &[Self], user: &UserId) -> Vec<Self> {
        let own = all.iter().filter(|given| given.by.contains(user));
        own.map(|given| Self { emoji: given.emoji.clone(), by: vec![user.clone()] }).collect()
    }

    /// Adds the reaction `emoji` of `user` to `all`, or removes it.
    pub(crate) fn set(all: &mut Vec<Self>, user: &UserId, emoji: &str, is_given: bool) {
        match all.iter_mut().find(|known| known.emoji == emoji) {
            Some(known) if !is_given => known.by.retain(|by| by != user),
            Some(known) if !known.by.contains(user) => known.by.push(user.clone()),
            None if is_given => all.push(Self { emoji: emoji.into(), by: vec![user.clone()] }),
            _ => {}
        }
        all.retain(|known| !known.by.is_empty());
    }

    /// Makes `own` the only reactions of `user` among `all`.
    pub(crate) fn replace(all: &mut Vec<Self>, user: &UserId, own: &[Self]) {
        let former = Self::of_user(all, user);
        for Self { emoji, .. } in former.iter().chain(own) {
            Self::set(all, user, emoji, own.iter().any(|given| given.emoji == *emoji));
        }
    }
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
    /// The number of all users who have replied, if `repliers` is full and the number is known.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) replier_count: u64,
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
    /// If present, `reactions` has only those of this user, and the others are unchanged. Only for a client that has asked for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reactions_of: Option<UserId>,
    /// If it is a poll that has votes or is closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) poll: Option<Box<Tally>>,
    /// If it says that its room has become public or private.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) readers: Option<NewReaders>,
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

impl Cause {
    /// The user whose reaction it is.
    pub(crate) fn reactor(&self) -> Option<&UserId> {
        if let Self::React { by, .. } | Self::Unreact { by, .. } = self { Some(by) } else { None }
    }
}

impl Update {
    /// This update with only the reactions of the user who has caused it. `None` if its cause is no reaction.
    pub(crate) fn as_change(&self) -> Option<Self> {
        let user = self.cause.as_ref()?.reactor()?;
        let reactions = Reaction::of_user(&self.reactions, user);
        Some(Self { reactions, reactions_of: Some(user.clone()), ..self.clone() })
    }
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
    /// Begins the page this many messages earlier: before those that follow `after`, or without that before the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lead: Option<u32>,
}

/// TYPING.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Typing {
    /// The root of the thread in which the user is typing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Index>,
}
