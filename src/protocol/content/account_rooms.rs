//! Contents about the rooms of an account, and about its inbox.

use serde::{Deserialize, Serialize};

use super::is_zero;
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::Message;

/// What an account wants to be told of a room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Notify {
    /// Each message.
    All,
    /// Mentions, and replies in its threads.
    #[default]
    Mentions,
    /// The room is muted.
    Nothing,
}

/// FOLLOW.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Follow {
    /// Default: as before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notify: Option<Notify>,
    /// Whether the room is taken off the list.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove: bool,
}

/// ROOMS from a client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct RoomsRequest {
    /// `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// Whether to list only the conversations of three or more people.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_groups: bool,
    /// For one room: whether to leave out the members who were let in, and those who may write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_members: bool,
}

/// ROOMS, the answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct RoomList {
    /// The rooms and conversations, by name.
    pub rooms: Vec<ListedRoom>,
    /// Present if there are more: send it back as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A room in a [`RoomList`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct ListedRoom {
    /// Its name.
    pub room_id: RoomId,
    /// How it is shown; empty for its name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// What it is for.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The site without which nobody here can write in it now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) waits_for: Option<String>,
    /// The number of its members, online or not.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub members: u64,
    /// Whether each new account becomes a member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub default: bool,
    /// Whether it is on the account's list.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub followed: bool,
    /// What the account wants to be told.
    pub notify: Notify,
    /// The number of unread messages, without replies.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unread: u64,
    /// The index after which they begin, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_index: Option<Index>,
    /// The number of unread mentions and invitations.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub mentions: u64,
    /// The threads with unread replies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub threads: Vec<UnreadThread>,
    /// The time of its last message, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_ms: Option<u64>,
    /// The index of its last entry. A READ up to this index marks all that this answer counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) last_index: Option<Index>,
    /// Whether only invited accounts may read it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
    /// Whether it is a conversation of three or more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub group: bool,
    /// Who may write: `invited` or `nobody`. Absent if all readers may.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writers: Option<String>,
    /// Whether the account moderates it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moderates: bool,
    /// Whether it moderates the room, but may not make it private, public or archived.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) only_describes: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) favourite: bool,
    /// Whether the account has marked it as unread.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) marked: bool,
    /// The invited accounts: for a group, and in the answer about one room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invited: Vec<UserId>,
    /// In the answer about one room: the members who write while it is read-only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) writing: Vec<UserId>,
    /// Whether the account may read it only as an admin.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) as_admin: bool,
    /// Why the account may not write there, and who can help.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) no_writing: Option<String>,
    /// The number of restricted guests among its members.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) restricted: u64,
}

/// A thread in a [`ListedRoom`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct UnreadThread {
    /// The index of its root.
    pub index: Index,
    /// The number of unread replies.
    pub unread: u64,
    /// The index after which they begin.
    #[serde(default)]
    pub read_index: Index,
}

/// READ_THREAD.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ReadThread {
    /// The index of the root.
    pub index: Index,
    /// The index of the last reply that was read.
    pub up_to: Index,
}

/// INBOX from a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct InboxRequest {
    /// Only items before this index: `next` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Index>,
    /// For INBOX: only the unread mentions, reminders and invitations.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unread_mentions: bool,
}

/// INBOX, the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct InboxPage {
    /// The newest first.
    pub items: Vec<InboxItem>,
    /// Present if there are more: send it back as `before`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<Index>,
}

/// Something that concerns an account.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct InboxItem {
    /// The index of the message or the invitation.
    pub index: Index,
    /// Its room.
    pub room_id: RoomId,
    /// Why it concerns the account.
    pub reason: Reason,
    /// Its sender; empty for an operator.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub by: UserId,
    /// Its time, in milliseconds since 1970.
    pub ms: u64,
    /// The time of the edit that has added the mention. Only in the state, under the rules of 0.7.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) added_ms: Option<u64>,
    /// The index of that edit, which tells whether its clock was wrong. Only in the state, under the rules of 0.9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) added_index: Option<Index>,
    /// If it is a reply: the index of the root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Index>,
    /// Whether the account has read it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_read: bool,
    /// In an [`InboxPage`]: the CHAT, unless it is an invitation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<Box<Message>>,
}

/// Why an [`InboxItem`] concerns an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum Reason {
    /// The message mentions it.
    Mention,
    /// The message is a reply in one of its threads.
    Reply,
    /// It was invited to the room.
    Invitation,
}

/// CREATE.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Create {
    /// The accounts besides that of the sender.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<Name>,
}

/// INVITE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Invite {
    /// The account.
    pub user: Name,
    /// Whether the invitation to a private room is taken back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove: bool,
}
