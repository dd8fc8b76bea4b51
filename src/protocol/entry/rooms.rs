//! Entries about rooms, their messages and files, and the records that sites exchange about them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::raft::Forget;
use crate::protocol::content::{Notify, Upload, is_zero};

/// FORGET. [`Forget`] has no field for the rooms that keep their messages longer than the chat.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Forgetting {
    #[serde(flatten)]
    pub(crate) forget: Forget,
    /// Under the rules of version 0.9: those rooms. The entry names them, because a machine's flags are not replicated.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) spared: BTreeSet<RoomId>,
}

/// An ERASE that removes the reactions of a user from a row of its room: a message, or the note of a reaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct EraseReactions {
    pub(crate) reactions_of: UserId,
    pub(crate) index: Index,
    /// Under the rules of 0.7: the only reaction to remove. The others may be from another owner of the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) emoji: Option<String>,
}

/// UPLOAD as an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Reservation {
    #[serde(flatten)]
    pub(crate) upload: Upload,
    /// The setting of the sender's server, in bytes.
    pub(crate) quota: u64,
}

/// The access list of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the disk")]
pub struct Access {
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_private: bool,
    #[serde(default)]
    pub(crate) writers: Writers,
    /// While it is archived: whether it was read-only before, and will be so again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) stays_read_only: bool,
    /// One of the old lists.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) invited: BTreeSet<UserId>,
    /// Whether a CREATE has made the room. Then the first user who joins it does not become its moderator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_created: bool,
    /// Whether it is a group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_group: bool,
    /// Whether the room is deleted. The list then only keeps its id from being used again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_deleted: bool,
    #[serde(default, skip_serializing_if = "About::is_empty")]
    pub(crate) about: About,
}

/// Who may write in a room, among those who may read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Writers {
    #[default]
    Readers,
    Invited,
    Nobody,
}

/// What a room says about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct About {
    /// Empty if the room is shown by its name.
    pub(crate) title: String,
    pub(crate) description: String,
    /// Whether new accounts become members, while the room is public and not archived.
    pub(crate) is_default: bool,
    /// Its last titles as a private room. A program that still uses one must not make a public room by that.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former: Vec<String>,
}

/// A room on the list of an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Followed {
    /// No message up to this index is unread: the account has come then, or has written.
    pub(crate) since: Index,
    pub(crate) notify: Notify,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) favourite: bool,
    /// The message that is marked as unread. The read marker itself never moves back, as IRC demands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unread_from: Option<Index>,
    /// Under the rules of 0.10: no `@channel` up to this index mentions the account.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) announced_after: Index,
}
