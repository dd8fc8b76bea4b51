//! What an export contains, in terms that belong to no format.
//!
//! ```text
//!   Export::read ──▶ Sink::person, Sink::room     each before its first use
//!                ──▶ Sink::post                   in any order: the sink sorts them on disk
//!                ──▶ Sink::left_out, progress     at any time
//!   Export::open ◀── later, for each attachment
//! ```
//!
//! An *id* is the export's own, and is the same in each export of one team. A reader passes names and texts on as they are, however long
//! or strange. The sink chooses valid names, splits long texts, drops repeated ids, and reports what refers to nothing.

use std::io::Read;

use serde::{Deserialize, Serialize};

use crate::protocol::content::archive::ArchivedReferences;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::home::Groups;
use crate::protocol::content::import::RoomRights;
use crate::protocol::content::personal::Personal;
use crate::protocol::content::timer::Timer;
use crate::protocol::content::{Role, Rule};

/// Why an import cannot go on: a sentence for the operator, with the entry or line, and what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct ImportError(pub(crate) String);

/// The bytes of a file; `None` if they are gone for good. If those of a remote file cannot be read, a later run may get them.
pub(crate) type Opened<'a> = Result<Option<Box<dyn Read + 'a>>, ImportError>;

/// An export that is open.
pub(crate) trait Export {
    /// Passes all of the export to `sink`. It holds no more than one day of one room in memory, or one line.
    fn read(&mut self, sink: &mut dyn Sink) -> Result<(), ImportError>;

    /// The bytes of `attachment`.
    fn open(&mut self, attachment: &Attachment) -> Opened<'_>;
}

/// Takes the records of an export.
pub(crate) trait Sink {
    /// Adds a person or a bot, and chooses its name. A repeated id is ignored.
    fn person(&mut self, person: Person);

    /// Adds a room or a conversation, and chooses its name. A repeated id is ignored.
    fn room(&mut self, room: Room);

    /// Adds a message.
    fn post(&mut self, post: Post) -> Result<(), ImportError>;

    /// Names the team.
    fn team(&mut self, _name: &str) {}

    /// Sets the language of the team, unless the tag is empty.
    fn team_language(&mut self, _tag: String) {}

    /// Adds the named groups, with the ids of their members, and the meeting service unless that is empty.
    fn groups(&mut self, _groups: Groups, _meeting: String) {}

    /// Adds a timer of the person with this id. It names its room by the id, too.
    fn timer(&mut self, _by: &str, _timer: Timer, _references: ArchivedReferences) {}

    /// Adds the status and the sections of the person with this id. The sections name their rooms by the ids, too.
    fn personal(&mut self, _of: &str, _personal: Personal) {}

    /// Adds one of the team's own emoji, which has the name of its `picture`.
    fn emoji(&mut self, _picture: Attachment) {}

    /// Notes a right of a person or a room that the import cannot carry. `what` is a plural with the remedy. `whose` is the id of a person, or any words.
    fn lost_right(&mut self, _what: &str, _whose: &str) {}

    /// Counts one thing that is not imported. `what` is a plural with the reason, such as `files that the export only links to`. The report
    /// shows the first few of `example`, such as a name or an entry.
    fn left_out(&mut self, what: &'static str, example: &str);

    /// Like [`left_out`](Self::left_out), for messages that people will miss. The import then fails at its end.
    fn skipped(&mut self, what: &'static str, example: &str) {
        self.left_out(what, example);
    }

    /// Counts `messages` and `files` that the export has. Each is then passed on or reported, so that the report adds up.
    fn found(&mut self, _messages: usize, _files: usize) {}

    /// Reports the files of a message that is left out or skipped.
    fn left_out_files(&mut self, count: usize) {
        (0..count).for_each(|_| self.left_out(FILES_OF_OTHERS, ""));
    }

    /// `done` of `total` are read, in any unit.
    fn progress(&mut self, done: u64, total: u64);

    /// The user name of the person `id`, if that was added. A mention is `@` and this name.
    fn user_name(&self, id: &str) -> Option<&str>;

    /// The name of the room `id`, if that was added. A text refers to it by `#` and this name.
    fn room_name(&self, id: &str) -> Option<&str>;
}

/// A person or a bot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts of an export")]
pub(crate) struct Person {
    /// Slack's `U024BE7LH`, or Mattermost's user name.
    pub(crate) id: String,
    /// The user name in the export.
    pub(crate) name: String,
    /// The full name. May be empty.
    pub(crate) display_name: String,
    /// Only used for the invitation. May be empty.
    pub(crate) email: String,
    /// The tag of the language that the person has chosen. May be empty.
    pub(crate) language: String,
    pub(crate) kind: PersonKind,
    /// Only an archive of Roundtable has it, with whether a guest is restricted.
    pub(crate) role: Option<(Role, bool)>,
    pub(crate) is_bot: bool,
    /// Whether it was deactivated, or belongs to another organisation. An admin may enable it later, so its `kind` still counts.
    pub(crate) is_disabled: bool,
    pub(crate) needs_factor: bool,
    /// Whether the export has it only as an author, so that the account of an earlier import keeps its rights.
    pub(crate) is_only_author: bool,
}

impl Person {
    /// Somebody whom the export names, but does not describe.
    pub(super) fn unlisted(id: &str) -> Self {
        let kind = PersonKind::Unknown;
        Self { id: id.into(), name: id.into(), kind, is_disabled: true, ..Self::default() }
    }

    /// Whether it is an active person who reads all public rooms.
    pub(super) fn is_colleague(&self) -> bool {
        self.kind == PersonKind::Member && !self.is_bot && !self.is_disabled
    }
}

pub(super) const FILES_OF_OTHERS: &str = "files of messages that are not imported";

/// What [`Sink::lost_right`] says of the admins of another chat. An admin here reads all private rooms, so the operator decides.
pub(super) const ADMINS: &str =
    "admins and owners, who are members until `roundtable user role NAME admin`";
pub(super) const FACTORS: &str =
    "second factors, which `roundtable factor require NAME` demands again";

/// Which rooms a person may read while the account is enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PersonKind {
    /// All public rooms. Also an owner or an admin of another chat.
    #[default]
    Member,
    /// Only the own rooms.
    Guest,
    /// The export does not say. A new account is then a guest, and the account of an earlier import keeps its role.
    Unknown,
}

/// A room or a conversation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Room {
    /// Slack's `C024BE91L`. For Mattermost `TEAM/CHANNEL`, or the sorted members of a conversation.
    pub(crate) id: String,
    /// The name in the export. Unused for a conversation.
    pub(crate) name: String,
    pub(crate) kind: RoomKind,
    /// What people call it, if that is not its name.
    pub(crate) title: String,
    pub(crate) description: String,
    pub(crate) topic: String,
    /// The ids of its members.
    pub(crate) members: Vec<String>,
    pub(crate) is_archived: bool,
    /// If the export does not say, a public room that has everybody is a default room.
    pub(crate) is_default: Option<bool>,
    /// Whether only the invited people and moderators write.
    pub(crate) is_read_only: bool,
    /// The ids of those on the access list of a public room.
    pub(crate) invited: Vec<String>,
    pub(crate) moderators: Vec<String>,
    /// They name people by their ids.
    pub(crate) rules: Vec<Rule>,
    /// Only an archive of Roundtable says this.
    pub(crate) rights: Option<RoomRights>,
}

/// Who may read a room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RoomKind {
    Public,
    #[default]
    Private,
    /// Direct messages among one, two or more people.
    Conversation,
    /// The same, which stays a group however few they are.
    Group,
}

/// A message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts of an export")]
pub(crate) struct Post {
    /// The id of its room.
    pub(crate) room: String,
    /// Unique in the room: Slack's `ts`. For Mattermost the time, the sender and, to tell equal ones apart, a checksum of the text.
    pub(crate) id: String,
    /// The id of its sender.
    pub(crate) sender: String,
    /// When it was sent, in milliseconds since 1970. Messages of the same time keep the order in which they were added.
    pub(crate) time_ms: u64,
    /// Markdown, with the final names in its mentions. May be empty if there are attachments.
    pub(crate) text: String,
    /// Whether it says what the sender does, as `/me` does.
    pub(crate) is_action: bool,
    pub(crate) poll: Option<crate::protocol::content::poll::Poll>,
    /// For a reply: the id of the root of its thread.
    pub(crate) thread: Option<String>,
    /// The time of that root, by which it is found if an earlier export had it.
    pub(crate) thread_ms: Option<u64>,
    /// For a reply: whether it also went to the room.
    pub(crate) is_in_room: bool,
    pub(crate) is_pinned: bool,
    /// Whether it only holds the place of a deleted message, for the replies to that.
    pub(crate) is_tombstone: bool,
    /// When it was last edited.
    pub(crate) edited_ms: Option<u64>,
    pub(crate) reactions: Vec<Reaction>,
    /// The ids of the people for whom this is the first unread message of its room.
    pub(crate) first_unread_of: Vec<String>,
    /// The ids of the people who have it unread in their inboxes, each with the reason.
    pub(crate) unread_in_inbox_of: Vec<(String, crate::protocol::content::Reason)>,
    pub(crate) attachments: Vec<Attachment>,
    /// `None` unless the export is an archive of Roundtable. Only there does a link name a message of the export.
    pub(crate) references: Option<ArchivedReferences>,
    /// Without a quotation, which is among the `references`.
    pub(crate) extras: Extras,
    pub(crate) link_picture: Option<Attachment>,
}

/// One person's reaction to a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reaction {
    /// The emoji itself. For one that the reader does not know, its `:name:`.
    pub(crate) emoji: String,
    /// The id of the person.
    pub(crate) by: String,
}

/// A file whose bytes are in the export, or can be downloaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Attachment {
    /// The name that people see.
    pub(crate) name: String,
    /// Its size in bytes.
    pub(crate) size: u64,
    /// What [`Export::open`] finds it by. Only the reader interprets it.
    pub(crate) entry: String,
    /// Whether it is downloaded. Its size is then only about right.
    pub(crate) is_remote: bool,
}
