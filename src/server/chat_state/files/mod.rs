//! Which files there are, and to which message each belongs. Their bytes are [outside the log](crate::storage::uploads).
//!
//! ```text
//!   33 UPLOAD      34 FILE_SYNCED n1      35 FILE_SYNCED n2      37 CHAT with the file 33      DELETE 37, or FORGET
//!   reserved       has a hash             is on a majority       has the rights of 37          gone
//!   └───────────── gone after a day, or with CANCEL_UPLOAD ─────┘
//! ```
//!
//! A number is never used again. So a server may remove each file from its disk whose number it has applied, and which is not here.
//!
//! Price: some 300 bytes of memory, and a line in each snapshot, for each file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Relation;
use crate::domain::{Index, NodeId, RoomId, UserId};
use crate::protocol::content::{FileHash, SharedFile};
pub(crate) use crate::protocol::entry::rooms::Reservation;
use crate::storage::backup::NeededFiles;

mod emoji;
mod link_pictures;
mod uploads;

/// How long an upload waits for its message, in milliseconds of log time.
pub(super) const RESERVED_MS: u64 = 24 * 60 * 60 * 1000;
/// The end of an upload whose message waits for another site. It neither expires nor can be cancelled.
pub(super) const HELD: u64 = crate::domain::checked::NUMBER_MAX;
/// The least that a file counts for the quota, in bytes. So the quota limits their number, too.
const COUNTED_BYTES_LEAST: u64 = 64 * 1024;
/// The longest name of a file, in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 255;
/// The most files of a message, without their previews.
pub(crate) const OF_MESSAGE_MAX: usize = 10;

/// A file in the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownFile {
    /// The account whose quota it uses; empty for that of all guests.
    pub(crate) payer: UserId,
    pub(crate) size: u64,
    /// Whether an operator has imported it. It uses no quota then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_imported: bool,
    /// Known once a server has synced it.
    pub(crate) hash: Option<FileHash>,
    /// The site from which it was copied. It then counts as imported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<String>,
    /// Where such a copy has arrived, once it has its message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) arrived: Option<Box<Arrived>>,
    #[serde(flatten)]
    pub(crate) owner: Owner,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Owner {
    Waiting(Box<Waiting>),
    /// The room and the index of its message.
    Message(RoomId, Index),
    /// The account that it shows.
    Photo(UserId),
    /// Its name as an [emoji] of the team.
    Emoji(String),
}

/// An upload without a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Waiting {
    pub(crate) user: UserId,
    /// The session and the message id of its UPLOAD.
    pub(crate) request: (String, String),
    pub(crate) shared: SharedFile,
    pub(crate) until_ms: u64,
    /// The servers that have synced it.
    pub(crate) holders: BTreeSet<NodeId>,
    /// Whether the object store has it. Then it needs no majority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_in_bucket: bool,
}

/// The same two fields as in [`Waiting`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Arrived {
    pub(crate) holders: BTreeSet<NodeId>,
    pub(crate) is_in_bucket: bool,
}

impl KnownFile {
    /// Where the bytes are, for a copy from another site.
    pub(crate) fn arrived(&self) -> Option<Arrived> {
        let waiting = self.source.as_ref().map(|_| self.waiting())?;
        let early = waiting
            .map(|it| Arrived { holders: it.holders.clone(), is_in_bucket: it.is_in_bucket });
        Some(early.or_else(|| self.arrived.as_deref().cloned()).unwrap_or_default())
    }

    pub(crate) fn waiting(&self) -> Option<&Waiting> {
        if let Owner::Waiting(waiting) = &self.owner { Some(waiting) } else { None }
    }

    /// The room and the index of its message.
    pub(crate) fn message(&self) -> Option<(&str, Index)> {
        if let Owner::Message(room_id, index) = &self.owner {
            Some((room_id, *index))
        } else {
            None
        }
    }

    /// Where it stands in [`Files::by_owner`].
    fn key(&self) -> (Option<Index>, u64) {
        match &self.owner {
            Owner::Waiting(waiting) => (None, waiting.until_ms),
            Owner::Message(_, index) => (Some(*index), 0),
            Owner::Photo(_) => (Some(Index::MAX), 0),
            Owner::Emoji(_) => emoji::KEY,
        }
    }
}

/// All files.
#[derive(Clone, Debug, Default)]
pub(crate) struct Files {
    /// A snapshot shares them.
    by_number: BTreeMap<Index, Arc<KnownFile>>,
    /// First those that wait, by their end; then the others, by their message.
    by_owner: BTreeSet<((Option<Index>, u64), Index)>,
    /// The uploads without a message, by their user.
    waiting_by_user: Relation<UserId, Index>,
    /// The same by the request that has reserved them.
    waiting_by_request: Relation<(String, String), Index>,
    /// The bytes that count for the quota of each payer.
    counted_bytes: BTreeMap<UserId, u128>,
}

impl Files {
    pub(super) fn by_number(&self) -> &BTreeMap<Index, Arc<KnownFile>> {
        &self.by_number
    }

    pub(crate) fn insert(&mut self, number: Index, file: Arc<KnownFile>) {
        self.remove(number);
        self.by_owner.insert((file.key(), number));
        self.index(number, &file, true);
        self.by_number.insert(number, file);
    }

    pub(crate) fn remove(&mut self, number: Index) {
        if let Some(file) = self.by_number.remove(&number) {
            self.by_owner.remove(&(file.key(), number));
            self.index(number, &file, false);
        }
    }

    /// The `file` was added or removed.
    fn index(&mut self, number: Index, file: &KnownFile, is_present: bool) {
        if let Some(Waiting { user, request, .. }) = file.waiting() {
            self.waiting_by_user.set(user.clone(), number, is_present);
            self.waiting_by_request.set(request.clone(), number, is_present);
        }
        if !file.is_imported {
            let bytes = u128::from(file.size.max(COUNTED_BYTES_LEAST));
            let former = self.counted_bytes.remove(&file.payer).unwrap_or(0);
            let sum = if is_present { former + bytes } else { former - bytes };
            self.counted_bytes.extend((sum > 0).then(|| (file.payer.clone(), sum)));
        }
    }

    /// The first upload that has waited too long at the log time `now_ms`.
    pub(super) fn first_expired(&self, now_ms: u64) -> Option<Index> {
        let ((room_id, until_ms), number) = self.by_owner.first()?;
        (room_id.is_none() && *until_ms < now_ms).then_some(*number)
    }

    /// Removes all such uploads.
    pub(crate) fn expire(&mut self, now_ms: u64) {
        while let Some(number) = self.first_expired(now_ms) {
            self.remove(number);
        }
    }

    /// Removes the files of the messages from the index `first` to `last`, in the room `only` or in all rooms.
    pub(super) fn drop_messages(&mut self, only: Option<&str>, first: Index, last: Index) {
        self.drop_messages_where(|room_id| only.is_none_or(|only| only == room_id), first, last);
    }

    /// The same in the rooms that `is_dropped` chooses.
    pub(super) fn drop_messages_where(
        &mut self,
        is_dropped: impl Fn(&str) -> bool,
        first: Index,
        last: Index,
    ) {
        let owned = self.by_owner.range(((Some(first), 0), 0)..=((Some(last), 0), Index::MAX));
        let room_of = |number: &Index| Some(self.by_number.get(number)?.message()?.0);
        let gone = owned
            .map(|(_, number)| *number)
            .filter(|number| is_dropped(room_of(number).unwrap_or_default()));
        gone.collect::<Vec<_>>().into_iter().for_each(|number| self.remove(number));
    }

    pub(crate) fn file(&self, number: Index) -> Option<&KnownFile> {
        self.by_number.get(&number).map(AsRef::as_ref)
    }

    /// The files after the number `after`.
    pub(crate) fn files_after(&self, after: Index) -> impl Iterator<Item = (Index, &KnownFile)> {
        self.by_number.range(after + 1..).map(|(number, file)| (*number, &**file))
    }

    /// The files that a server has synced.
    pub(crate) fn needed_files(&self) -> NeededFiles {
        let needed = self.files_after(0).filter_map(|(number, file)| {
            let message = file.message().map(|(room_id, index)| (room_id.into(), index));
            Some(((number, file.hash?), message))
        });
        needed.collect()
    }

    /// The files without a message.
    pub(crate) fn waiting_files(&self) -> impl Iterator<Item = (Index, &KnownFile)> {
        let waiting = self.by_owner.iter().take_while(|((message, _), _)| message.is_none());
        waiting.filter_map(|(_, number)| Some((*number, self.file(*number)?)))
    }
}
