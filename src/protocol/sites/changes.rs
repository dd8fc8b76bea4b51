//! What one site has decided, as an entry in the log of another site.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, RoomId, UserId};
use crate::protocol::Message;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::timer::Timer;
use crate::protocol::content::{Cause, FileHash, InboxItem, Reaction, SharedFile};
use crate::protocol::entry::accounts::Account;
use crate::protocol::entry::denial::Denial;
use crate::protocol::entry::rooms::Followed;
use crate::protocol::entry::settings::Retentions;
use crate::protocol::sites::directory::{Record, Subject, Tenure, Turn};

/// The content of a SITE entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SiteEntry {
    pub(crate) change: Change,
}

/// What a SITE entry does. Each may be repeated. Between sites it names rows by stamps, and in a log by indexes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Change {
    Record(Subject, Arc<Record>),
    /// The next row of a room.
    Row(RoomId, Box<Row>),
    /// At a home: an entry from the outbox of another site.
    Request(Box<RemoteRequest>),
    /// The home has made or refused the entry with this number.
    Outcome(Subject, Stamp, Option<Denial>),
    /// The entry with this number can be decided here.
    Release(Subject, Stamp),
    /// At the first site: a site wants to be the home of a subject.
    Claim(Subject, String),
    /// Gives a number to a file of `user` that the site `source` has.
    File {
        user: UserId,
        source: String,
        file: FileCopy,
    },
    /// Whether a site can be reached.
    Reach(String, bool),
    Turn(Turn),
    /// At a home: a row from another branch of a room.
    Adopt(RoomId, Box<Stray>),
    /// At a mirror whose rows the home has up to `last`: the row to go back to, or none to drop the room.
    Rewind {
        room_id: RoomId,
        last: Stamp,
        base: Option<(Stamp, Index)>,
        /// The last messages of a room that is dropped.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        tail: Tail,
    },
    /// The next abandoned message of a room, or 0 after the last one.
    Withdraw(RoomId, Index),
    /// At the next home of a subject.
    Parcel(Box<Parcel>),
}

/// A number that means the same at all sites: the version of a record, or the name of a row or a request. See `Epochs`.
pub(crate) type Stamp = u64;

/// An entry on its way to its home.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct RemoteRequest {
    pub(crate) from: String,
    pub(crate) subject: Subject,
    pub(crate) number: Stamp,
    /// The sender has the outcomes before this number.
    pub(crate) oldest: Stamp,
    /// If it is a late change of rights: their version that it has seen.
    pub(crate) seen: Option<Stamp>,
    pub(crate) entry: Message,
    /// The row that it names, or 0.
    pub(crate) target: Stamp,
    pub(crate) files: Vec<FileCopy>,
    /// The epoch of its number. Version 0.4 lacks this field and the next ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) epoch: Option<Stamp>,
    /// The message of `target`, which the home may have under another stamp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) about: Option<Identity>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_firm: bool,
    /// Those of a CHAT, or the controls of an EDIT. An older home would show their tags in `entry` to all readers.
    #[serde(flatten)]
    pub(crate) extras: Extras,
}

/// A file for another site. A preview and a photo have no name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct FileCopy {
    pub(crate) shared: SharedFile,
    pub(crate) hash: FileHash,
    /// Whether it is the picture of a link's preview. That has no name either.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_of_link: bool,
}

/// Names a message on any branch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) sender: UserId,
    pub(crate) session: Option<String>,
    pub(crate) id: String,
}

/// An entry of a room's history, as it is now.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Row {
    pub(crate) stamp: Stamp,
    /// The home has no row between this stamp and the row's own.
    pub(crate) after: Stamp,
    /// The row that it replies to, changes or deletes; or 0.
    pub(crate) target: Stamp,
    pub(crate) body: Body,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Body {
    /// A message or its tombstone, with its time at the home.
    Said {
        msg: Box<Message>,
        /// Its time in the sender's log, if that differs from its timestamp. So a wrong clock makes no new message look like history.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        counted_ms: Option<u64>,
        is_imported: bool,
        marks: RowMarks,
        files: Vec<FileCopy>,
    },
    /// With the present marks of the target, and after an edit its present text.
    Changed {
        cause: Option<Cause>,
        marks: RowMarks,
        text: Option<String>,
        /// For a change without a cause, which may have added a card: the picture of that card.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        files: Vec<FileCopy>,
    },
    Deleted,
    /// The home has dropped it.
    Dropped,
}

/// The details of a message that do not follow from other rows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct RowMarks {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) edited_ms: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) reactions: Vec<Reaction>,
    /// If present, `reactions` has only those of this user. So a vote in a large poll does not carry all the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reactions_of: Option<UserId>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) pinned: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) grouped: Vec<UserId>,
    #[serde(flatten)]
    pub(crate) extras: Extras,
}

/// A row that only a mirror has.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Stray {
    /// The last row that both branches have.
    pub(crate) base: Stamp,
    pub(crate) row: Row,
    /// The message that the row names.
    pub(crate) about: Option<Identity>,
}

/// The index and the stamp of each of a room's last messages, the oldest first.
pub(crate) type Tail = Vec<(Index, Stamp)>;

/// Until its subject is frozen, it has nothing but the subject and its tenure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Parcel {
    pub(crate) subject: Subject,
    pub(crate) tenure: Tenure,
    pub(crate) intake: Intake,
    pub(crate) logins: Option<Box<Account>>,
    pub(crate) marks: Vec<(RoomId, Mark)>,
    /// Each is a [`Mark::Thread`], which version 0.6 cannot read among the `marks`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) threads: Vec<(RoomId, Mark)>,
    /// Between sites: what the old home keeps of each room. In the next home's log: only where that site would keep something else.
    #[serde(default, skip_serializing_if = "Retentions::is_empty")]
    pub(crate) retentions: Retentions,
}

/// What a home has taken, by site and subject.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Intake(pub(crate) BTreeMap<String, BTreeMap<Subject, Taken>>);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Taken {
    /// The last number under the rules of 0.4.
    pub(crate) last: Stamp,
    pub(crate) refusals: BTreeMap<Stamp, Denial>,
    /// The numbers whose outcome the sender may lack, each with its epoch.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) recent: BTreeMap<Stamp, Stamp>,
    /// The others: the first and the last number of each epoch.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier: Vec<(Stamp, Stamp)>,
}

/// What an account has noted about a room. Between sites it has stamps in place of indexes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Mark {
    /// The old home had the room up to here. The new one has filled the inbox with what came later.
    Known(Index),
    /// With the time of the read marker, which no site uses. Packing moves `since` up to the marker.
    Listed(Followed, Option<u64>),
    Saved(Index),
    Inbox(InboxItem),
    Timer(Timer),
    /// A root, and whether the account has chosen to follow its thread.
    Thread(Index, bool),
}
