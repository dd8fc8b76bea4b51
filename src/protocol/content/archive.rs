//! The lines of the archive that `roundtable export --all` writes. `docs/reference/archive.md` describes each field.
//!
//! Later versions must read it. So a field is only ever added, with a default.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::extras::Extras;
use super::import::{Readers, RoomRights};
use super::{Reaction, Role, Rule};
use crate::domain::{Index, UserId};

/// The names of its entries.
pub(crate) const MANIFEST: &str = "roundtable.json";
pub(crate) const PEOPLE: &str = "people.jsonl";
pub(crate) const ROOMS: &str = "rooms.jsonl";
pub(crate) const MESSAGES: &str = "messages.jsonl";
pub(crate) const EMOJI: &str = "emoji.jsonl";
pub(crate) const TIMERS: &str = "timers.jsonl";
pub(crate) const FORMAT: u32 = 1;
/// Follows a user name if an earlier owner of that name is meant.
pub(crate) const FORMER: &str = "~former";

/// The format, and the number of lines of each entry.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) format: u32,
    pub(crate) people: usize,
    pub(crate) rooms: usize,
    pub(crate) messages: usize,
    #[serde(default)]
    pub(crate) emoji: usize,
    #[serde(default)]
    pub(crate) team: String,
    #[serde(default)]
    pub(crate) timers: usize,
    #[serde(default)]
    pub(crate) groups: super::home::Groups,
    #[serde(default)]
    pub(crate) meeting: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) language: String,
    /// `None` in an archive of version 0.4, which also has neither bots nor required factors.
    pub(crate) lacks: Option<Lacks>,
}

/// For each kind of right that stays behind: the people, rooms or settings that had one.
pub(crate) type Lacks = BTreeMap<String, Vec<String>>;

#[derive(Debug, Default, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the disk")]
pub(crate) struct ArchivedPerson {
    pub(crate) id: String,
    pub(crate) display_name: String,
    pub(crate) role: Role,
    pub(crate) restricted: bool,
    pub(crate) disabled: bool,
    #[serde(default)]
    pub(crate) bot: bool,
    #[serde(default)]
    pub(crate) needs_factor: bool,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) email: String,
    /// The language that the person has chosen.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) language: String,
    /// Only an archive of the whole chat has these fields.
    #[serde(flatten)]
    pub(crate) personal: super::personal::Personal,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ArchivedRoom {
    pub(crate) id: String,
    pub(crate) readers: Readers,
    pub(crate) title: String,
    pub(crate) description: String,
    pub(crate) topic: String,
    pub(crate) archived: bool,
    pub(crate) read_only: bool,
    pub(crate) default: bool,
    pub(crate) members: Vec<UserId>,
    pub(crate) invited: Vec<UserId>,
    pub(crate) moderators: Vec<UserId>,
    pub(crate) rules: Vec<Rule>,
    pub(crate) rights: Option<RoomRights>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ArchivedMessage {
    pub(crate) id: Index,
    pub(crate) room: String,
    pub(crate) by: String,
    pub(crate) ms: u64,
    pub(crate) text: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) action: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) poll: Option<super::poll::Poll>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) thread: Option<Index>,
    #[serde(skip)]
    pub(crate) replies: Vec<Index>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_room: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) pinned: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) edited_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) reactions: Vec<Reaction>,
    /// The people for whom this is the first unread message of its room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) first_unread_of: Vec<UserId>,
    /// The people who have it unread in their inboxes, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) unread_in_inbox_of: BTreeMap<UserId, super::Reason>,
    /// If a wrong clock has set `ms`: the time at which it stands among the other messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) counted_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) files: Vec<ArchivedFile>,
    /// Without what has a number of the exporting chat: `link_picture` and `references` stand for that.
    #[serde(flatten)]
    pub(crate) extras: Extras,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_picture: Option<ArchivedFile>,
    #[serde(default, skip_serializing_if = "ArchivedReferences::is_empty")]
    pub(crate) references: ArchivedReferences,
}

impl ArchivedMessage {
    /// Its files, and the picture of its card.
    pub(crate) fn all_files(&mut self) -> impl Iterator<Item = &mut ArchivedFile> {
        self.files.iter_mut().chain(&mut self.link_picture)
    }
}

/// The other messages that a message or a timer names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ArchivedReferences {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quotes: Option<ArchivedQuote>,
    /// The id of the message for each link with a stamp. The index in such a link may be that of another site.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) links: BTreeMap<String, Index>,
}

impl ArchivedReferences {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ArchivedQuote {
    /// Empty if the archive has no message of that room.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(crate) room: String,
    /// `None` if the archive lacks the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) id: Option<Index>,
}

impl ArchivedQuote {
    /// The id of its room in the chat.
    pub(crate) fn room_id(&self) -> String {
        self.room.replace(FORMER, "")
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ArchivedFile {
    #[serde(skip)]
    pub(crate) number: Index,
    pub(crate) name: String,
    pub(crate) size: u64,
    /// Its entry; `None` if the data folder has lost it.
    pub(crate) path: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ArchivedTimer {
    pub(crate) by: String,
    #[serde(default, skip_serializing_if = "ArchivedReferences::is_empty")]
    pub(crate) references: ArchivedReferences,
    #[serde(flatten)]
    pub(crate) timer: super::timer::Timer,
}
