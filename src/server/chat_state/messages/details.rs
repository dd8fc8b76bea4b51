//! What a row of the history has besides its message: its thread, its reactions, its files, and that it was edited.
//!
//! ```text
//!   12 "hello, world" {replies: [15], reactions: 🎉 bob}    15 "me too" {thread: 12}    16 change of 12 {edit}    17 change of 12 {react}
//! ```
//!
//! An edit, a reaction and a reply make the block of their target anew, as a deletion does. So a message is read with all its details, and
//! a former text is erased like a deleted one. The rows of the changes tell a client that returns which messages to read again.

use serde::{Deserialize, Serialize};

use super::revisions::PARTICIPANTS_MAX;
use crate::domain::{Index, UserId};
use crate::protocol::content::extras::Extras;
use crate::protocol::content::{Cause, Reaction, SharedFile, Update};

/// In a row, the details are this byte or 0, and then JSON. So blocks count their unread messages without parsing.
const QUIET: u8 = 1;
/// The same for a row that has nothing but its [`Origin`].
const PLAIN: u8 = 2;
/// The same for a quiet row that is [counted as a reply](Details::counts_as_reply).
const REPLY: u8 = 3;

/// Where a row stands at the [site](crate::server::chat_state::sites) from which it was copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    pub(crate) stamp: u64,
    /// From the stamp of the row before it.
    pub(crate) distance: u64,
    /// The time of its message there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ms: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) imported: bool,
}

/// The details of a row. Most rows have none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the disk")]
pub(crate) struct Details {
    /// For a reply: the index of its root.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) thread: Option<Index>,
    /// For a root: the indexes of its replies.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) replies: Vec<Index>,
    /// The users who have replied. Before the rules of 0.10, only the first ones.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) repliers: Vec<UserId>,
    /// Whether `repliers` fills an UPDATE, and still lacks nobody.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_all_repliers: bool,
    /// Likewise, the accounts that the root or a reply has mentioned by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) mentioned: Vec<UserId>,
    /// Who was in the named groups that it mentions. They may have changed when it is edited, or reaches another site.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) grouped: Vec<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) last_reply_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) edited_ms: Option<u64>,
    /// When it was written, if it has reached this site much later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) written_ms: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) reactions: Vec<Reaction>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) files: Vec<SharedFile>,
    #[serde(flatten)]
    pub(crate) extras: Extras,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) imported: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) pinned: bool,
    /// For a reply: whether it also counts as a message of its room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_room: bool,
    /// For a reply that its room does not show: whether its block counts it apart from imported messages. Needs the rules of 0.10.
    #[serde(rename = "reply", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) counts_as_reply: bool,
    /// For the row of a change, which has nothing else.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<Cause>,
    /// For the row of a change, in place of its cause: it was about a reaction that is erased, or has removed the preview of a link.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_erased: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) origin: Option<Origin>,
}

impl Details {
    /// Whether there is nothing to tell clients.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self { origin: self.origin, ..Self::default() }
    }

    /// The same for their `bytes` in a row.
    pub(super) fn are_empty(bytes: &[u8]) -> bool {
        bytes.first().is_none_or(|it| *it == PLAIN)
    }

    /// The root, for a reply that its room does not show.
    pub(crate) fn only_in_thread(&self) -> Option<Index> {
        self.thread.filter(|_| !self.in_room)
    }

    /// The details that a row has as `bytes`.
    pub(super) fn of_bytes(bytes: &[u8]) -> Self {
        bytes.get(1..).and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default()
    }

    /// Their form in a row; empty if there are none.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        if *self != Self::default() {
            bytes.push(match self.only_in_thread() {
                Some(_) if self.counts_as_reply => REPLY,
                Some(_) => QUIET,
                None if self.imported => QUIET,
                None if self.is_empty() => PLAIN,
                None => 0,
            });
            serde_json::to_writer(&mut bytes, self).expect("details serialise");
        }
        bytes
    }

    /// Whether a message with these `bytes` of details never counts as unread in its room.
    pub(super) fn are_quiet(bytes: &[u8]) -> bool {
        matches!(bytes.first(), Some(&(QUIET | REPLY)))
    }

    /// Whether they are those of a message that [counts as a reply](Self::counts_as_reply).
    pub(super) fn are_of_reply(bytes: &[u8]) -> bool {
        bytes.first() == Some(&REPLY)
    }

    /// Whether `user` has reacted to this message, or is the one whose reaction this change notes.
    pub(crate) fn has_reaction_of(&self, user: &str) -> bool {
        matches!(&self.cause, Some(Cause::React { by, .. } | Cause::Unreact { by, .. }) if by == user)
            || self.reactions.iter().flat_map(|it| &it.by).any(|by| by == user)
    }

    /// What a tombstone keeps: its thread.
    pub(crate) fn of_tombstone(self) -> Self {
        Self {
            edited_ms: None,
            reactions: Vec::new(),
            files: Vec::new(),
            extras: Extras::default(),
            pinned: false,
            grouped: Vec::new(),
            ..self
        }
    }

    /// The reply at `seq` was deleted.
    pub(super) fn remove_reply(&mut self, seq: Index) {
        self.replies.retain(|reply| *reply != seq);
        if self.replies.is_empty() {
            (self.repliers, self.has_all_repliers, self.mentioned, self.last_reply_ms) =
                Default::default();
        }
    }

    /// What clients are told, apart from the result of a poll.
    pub(crate) fn to_update(&self) -> Update {
        let Self { thread, last_reply_ms, edited_ms, imported, .. } = *self;
        let (reactions, files) = (self.reactions.clone(), self.files.clone());
        let replies = self.replies.len() as u64;
        let repliers = self.repliers.iter().take(PARTICIPANTS_MAX).cloned().collect();
        Update {
            replier_count: if self.has_all_repliers { self.repliers.len() as u64 } else { 0 },
            readers: self.extras.readers,
            thread,
            replies,
            repliers,
            last_reply_ms,
            edited_ms,
            reactions,
            files,
            imported,
            pinned: self.pinned,
            controls: self.extras.panel.iter().flat_map(|panel| &panel.controls).cloned().collect(),
            written_ms: self.written_ms,
            link_preview: self.extras.link_preview.clone(),
            in_room: self.in_room,
            ..Update::default()
        }
    }
}
