//! IMPORT: an operator adds the people, rooms and messages of another chat.
//!
//! A *source* names a person or a room of that chat, and is the same in each run of the importer.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::extras::Extras;
use super::{FileHash, Reaction, Role, Rule, Upload, is_zero};
use crate::domain::ids::Name;
use crate::domain::{Index, RoomId, UserId};

/// A request. As an entry of the log it has one item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Import {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) items: Vec<ImportItem>,
    /// Asks for a [`Survey`] instead.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) survey: bool,
    /// Asks for the facts about access, too.  
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) access: bool,
    /// The last fact of the previous page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) after: Option<Fact>,
    /// Asks instead for the index of an imported post, by the source of its room and its key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) find: Option<(String, PostKey)>,
    /// Asks instead for [`StoredPosts`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) list: Option<Listing>,
    /// Asks the leader instead to make these changes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) revisions: Vec<PostRevision>,
}

/// The answer to [`Import::revisions`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Appended {
    /// That of the last entry, which may not be committed yet.
    pub(crate) index: Index,
}

/// Names a page of the imported messages of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listing {
    /// The source of the room.
    pub(crate) room: String,
    pub(crate) after: Index,
    /// The server must have applied the log up to this index.
    pub(crate) as_of: Index,
}

/// The answer to [`Import::list`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredPosts {
    pub(crate) posts: Vec<StoredPost>,
    /// Where the next page begins, unless the room has ended.
    pub(crate) next: Option<Index>,
}

/// An imported message that is not deleted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredPost {
    pub(crate) index: Index,
    pub(crate) key: PostKey,
    pub(crate) by: String,
    /// When it was last edited, in the other chat or here. 0 for never.
    pub(crate) edited_ms: u64,
    /// The CRC-32 of its text.
    pub(crate) checksum: u32,
}

/// What has happened to an imported message in the other chat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PostRevision {
    /// The source of its room.
    pub(crate) room: String,
    pub(crate) index: Index,
    /// Its sender and its new text. `None` if it was deleted.
    pub(crate) edit: Option<(String, String)>,
}

impl Import {
    /// The most items of a request.
    pub(crate) const ITEMS_MAX: usize = 1000;
}

/// The answer to [`Import::find`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FoundPost {
    /// `None` if the post is missing or deleted.
    pub(crate) index: Option<Index>,
    /// All messages that the post has become.
    pub(crate) parts: Vec<StoredPart>,
}

/// One message of an imported post.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredPart {
    /// The last number of its [key](PostKey).
    pub(crate) part: u32,
    pub(crate) is_deleted: bool,
    pub(crate) files: Vec<StoredFile>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StoredFile {
    pub(crate) name: String,
    pub(crate) size: u64,
    pub(crate) hash: Option<FileHash>,
}

/// The ages at which a chat deletes messages, in milliseconds. That of an imported message counts from the import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Ages {
    /// That of `retain`.
    pub(crate) of_chat: Option<u64>,
    /// Those of `retain-room`.
    pub(crate) of_rooms: BTreeMap<RoomId, u64>,
}

impl Ages {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// One thing to add.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ImportItem {
    Person(ImportedPerson),
    Room(ImportedRoom),
    /// Reserves a file for a later post of this account.
    File(Name, Upload),
    Post(ImportedPost),
    /// The source of a room, and how the export describes it.
    Outline(String, Outline),
    /// The source of a person, and a right that the export denies it. It is taken away once, so an admin can give it back.
    Limit(String, Limit),
    /// The name of the team. It counts if the team has none.
    Team(String),
    /// The name of an emoji, and a file of [`EMOJI_UPLOADER`]. It is added once, so an admin can remove it.
    Emoji(String, Index),
    /// A named group, the meeting service or the team's language. It is added once, if the team lacks it.
    Change(super::home::TeamChange),
    /// An account, and a timer of it. It is added once.
    Timer(String, super::timer::Timer),
    /// An account, with its status and its sections. Each is added once, if the account lacks it.
    Personal(String, super::personal::Personal),
}

/// The name under which an import reserves the pictures of emoji. It needs no account.
pub(crate) const EMOJI_UPLOADER: &str = "import";

impl ImportItem {
    /// The name of a person after an `@` or of a room after a `#`, and its id at Slack.
    pub(crate) fn slack_id(&self) -> Option<(String, String)> {
        match self {
            Self::Person(person) => Some((format!("@{}", person.name), person.slack_id.clone()?)),
            Self::Room(room) => Some((format!("#{}", room.name), room.slack_id.clone()?)),
            _ => None,
        }
    }

    /// Whether version 0.4 cannot read it.
    pub(crate) fn needs_migration(&self) -> bool {
        matches!(
            self,
            Self::Limit(_, Limit::Factor | Limit::Bot)
                | Self::Team(_)
                | Self::Emoji(..)
                | Self::Change(_)
                | Self::Timer(..)
                | Self::Personal(..)
        )
    }
}

/// What a person is, other than a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Limit {
    Restricted,
    Disabled,
    /// It must have a second factor.
    Factor,
    Bot,
}

/// A room as an export describes it. Only what differs from the previous outline is applied, so changes that were made here stay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct Outline {
    /// The time of the export's last message, in milliseconds since 1970. An older outline changes nothing.
    pub(crate) as_of_ms: u64,
    pub(crate) title: String,
    pub(crate) description: String,
    pub(crate) topic: String,
    pub(crate) private: bool,
    pub(crate) archived: bool,
    pub(crate) read_only: bool,
    pub(crate) default: bool,
    /// The sources of its members.
    pub(crate) members: BTreeSet<String>,
    /// Those of the others on its access list.
    pub(crate) invited: BTreeSet<String>,
    pub(crate) moderators: BTreeSet<String>,
    pub(crate) rules: BTreeSet<Rule>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) rights: Option<RoomRights>,
}

/// The part of an outline that version 0.4 ignores.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RoomRights {
    /// Whether somebody has made the room on purpose. Its moderators may then archive it, or make it private.
    pub(crate) created: bool,
    /// Whether only moderators set the topic.
    pub(crate) fixed_topic: bool,
    /// The members of a public room who would stay as restricted guests.
    pub(crate) admitted: BTreeSet<String>,
}

/// An account without a login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ImportedPerson {
    pub(crate) source: String,
    pub(crate) name: Name,
    /// The account exists, and the operator says that it is this person's. It does not change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) exists: bool,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) display_name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) language: String,
    pub(crate) role: Role,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) disabled: bool,
    /// For a guest: whether it reads all public rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unrestricted: bool,
    /// The id at Slack, which bots keep in their settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) slack_id: Option<String>,
}

/// A room or a conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ImportedRoom {
    pub(crate) source: String,
    pub(crate) name: String,
    pub(crate) readers: Readers,
    /// The sources of its members.
    pub(crate) members: Vec<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) topic: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) archived: bool,
    /// Whether it is a default room. Version 0.3 ignores this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) default: bool,
    /// As for a person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) slack_id: Option<String>,
}

/// Who may read an imported room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Readers {
    Public,
    Private,
    Group,
    /// The two users in its name.
    Partners,
}

/// Where a post stands in its room: its time in milliseconds since 1970, its rank among the posts of that time, and its part.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct PostKey(pub(crate) u64, pub(crate) u32, pub(crate) u32);

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "independent fields on the wire")]
pub(crate) struct ImportedPost {
    /// The source of its room.
    pub(crate) room: String,
    pub(crate) key: PostKey,
    /// The post before it in the room of this export.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) after: Option<PostKey>,
    /// The name of an account.
    pub(crate) by: String,
    pub(crate) text: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) action: bool,
    /// Needs the rules of version 0.9.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) poll: Option<super::poll::Poll>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) root: Option<PostKey>,
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) edited_ms: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) reactions: Vec<Reaction>,
    /// The accounts for which this is the first unread message of its room.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) first_unread_of: Vec<UserId>,
    /// The accounts that have it unread in their inboxes, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) unread_in_inbox_of: Vec<(UserId, super::Reason)>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) files: Vec<Index>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) pinned: bool,
    /// For a reply: whether its room shows it, too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) in_room: bool,
    #[serde(flatten)]
    pub(crate) extras: Extras,
    /// Whether it brings a file that an earlier import of its post has lacked. Its key may lie within the [`Runs`], and never joins them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) late: bool,
}

/// The posts that a room has got: the first and the last key of each run without a gap.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Runs(Vec<(PostKey, PostKey)>);

impl Runs {
    pub(crate) fn contain(&self, key: PostKey) -> bool {
        self.0.iter().any(|(first, last)| (*first..=*last).contains(&key))
    }

    /// The first key of each run.
    pub(crate) fn starts(&self) -> impl Iterator<Item = PostKey> {
        self.0.iter().map(|(first, _)| *first)
    }

    /// Adds the new `key`, which follows `after`. Returns false if that is missing.
    pub(crate) fn add(&mut self, key: PostKey, after: Option<PostKey>) -> bool {
        let Some(after) = after else {
            self.0.push((key, key));
            return true;
        };
        let run = self.0.iter_mut().find(|(first, last)| (*first..=*last).contains(&after));
        run.filter(|_| after < key).map(|(_, last)| *last = key).is_some()
    }
}

/// A page of what an importer must know before it chooses names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Survey {
    /// In order. The page after the last one is empty.
    pub(crate) facts: Vec<Fact>,
    /// The longest file, in bytes. `None` if the server stores no files.
    pub(crate) file_bytes_max: Option<u64>,
    #[serde(default, skip_serializing_if = "Ages::is_empty")]
    pub(crate) ages: Ages,
    /// On the last page: the emoji that the team has, or that an earlier import has brought.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) emoji: BTreeSet<String>,
    /// On the last page: the number of posts that a room has got, by its source.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) posts: BTreeMap<String, u64>,
    /// On the last page: the accounts that are no members.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) roles: BTreeMap<UserId, Role>,
    /// On the last page: the names of the named groups.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) groups: BTreeSet<String>,
}

/// A name that is taken, the result of an earlier import, or who has access to that.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Fact {
    /// The name of an account, and whether that is a person's who can be invited: it is enabled, and has no password.
    Account(String, bool),
    /// The name of a room, and whether that is public and has no messages, so that a public room may take it.
    Room(String, bool),
    /// A source, and the name of its account unless that was removed.
    ImportedPerson(String, Option<String>),
    /// A source, the name of its room, and the posts of that.
    ImportedRoom(String, String, Runs),
    /// The name of an account that is disabled.
    Disabled(String),
    /// The name of a restricted guest.
    Restricted(String),
    /// The name of an imported room that is private.
    Private(String),
    /// The name of such a room, and an account that is invited to it. Admins, who read it anyway, are left out.
    Invited(String, String),
}

/// The name of an export of Slack, unless `--source` has added to it.
pub(crate) const SLACK_EXPORT: &str = "slack ";

/// The source of the person or room `id` of the chat `export`, such as `slack `. It is a hash, because an id may be long, or a name that
/// has to be erased one day.
pub(crate) fn source_of(export: &str, kind: &str, id: &str) -> String {
    use sha2::Digest as _;
    hex::encode(&sha2::Sha256::digest(format!("{export}\0{kind}\0{id}"))[..10])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exports_may_overlap_and_come_in_any_order_but_leave_no_gap() {
        let (key, mut runs) = (|ms| PostKey(ms, 0, 0), Runs::default());
        let mut import = |times: &[u64]| {
            let (mut after, mut added) = (None, Vec::new());
            for ms in times {
                if !runs.contain(key(*ms)) {
                    assert!(runs.add(key(*ms), after));
                    added.push(*ms);
                }
                after = Some(key(*ms));
            }
            added
        };
        assert_eq!(import(&[5, 6]), [5, 6]);
        assert_eq!(import(&[1, 2]), [1, 2]);
        assert_eq!(import(&[1, 2, 3, 5, 6, 7]), [3, 7]);
        assert_eq!(import(&[1, 2, 3, 5, 6, 7]), [0; 0]);
        assert!(!runs.add(key(9), Some(key(8))));
    }
}
