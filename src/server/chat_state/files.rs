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

use super::people::PHOTO_BYTES_MAX;
use super::rooms::Noted;
use super::{Denial, ReplicatedStorage};
use crate::domain::content::{FileHash, FileNumber, FileSynced, SharedFile, Upload};
use crate::domain::{ChatText, Index, Message, NodeId};
use crate::storage::backup::NeededFiles;

/// How long an upload waits for its message, in milliseconds of log time.
pub(super) const RESERVED_MS: u64 = 24 * 60 * 60 * 1000;
/// The least that a file counts for the quota, in bytes. So the quota limits their number, too.
const COUNTED_BYTES_LEAST: u64 = 64 * 1024;
/// The longest name of a file, in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 255;
/// The most files of a message, without their previews.
pub(crate) const OF_MESSAGE_MAX: usize = 10;

/// UPLOAD as an entry.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Reservation {
    #[serde(flatten)]
    pub(crate) upload: Upload,
    /// The setting of the sender's server, in bytes.
    pub(crate) quota: u64,
}

/// A file in the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KnownFile {
    /// The account whose quota it uses; empty for that of all guests.
    pub(crate) payer: String,
    pub(crate) size: u64,
    /// Whether an operator has imported it. It uses no quota then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_imported: bool,
    /// Known once a server has synced it.
    pub(crate) hash: Option<FileHash>,
    /// The site from which it was copied. It then counts as imported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<String>,
    #[serde(flatten)]
    pub(super) owner: Owner,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Owner {
    Waiting(Box<Waiting>),
    /// The room and the index of its message.
    Message(String, Index),
    /// The account that it shows.
    Photo(String),
}

/// An upload without a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Waiting {
    pub(super) user: String,
    /// The session and the message id of its UPLOAD.
    pub(super) request: (String, String),
    pub(crate) shared: SharedFile,
    pub(super) until_ms: u64,
    /// The servers that have synced it.
    pub(crate) holders: BTreeSet<NodeId>,
    /// Whether the object store has it. Then it needs no majority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_in_bucket: bool,
}

impl KnownFile {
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
        }
    }
}

/// All files.
#[derive(Clone, Debug, Default)]
pub(super) struct Files {
    /// A snapshot shares them.
    pub(super) by_number: BTreeMap<Index, Arc<KnownFile>>,
    /// First those that wait, by their end; then the others, by their message.
    by_owner: BTreeSet<((Option<Index>, u64), Index)>,
}

impl Files {
    pub(super) fn insert(&mut self, number: Index, file: Arc<KnownFile>) {
        self.remove(number);
        self.by_owner.insert((file.key(), number));
        self.by_number.insert(number, file);
    }

    pub(super) fn remove(&mut self, number: Index) {
        if let Some(file) = self.by_number.remove(&number) {
            self.by_owner.remove(&(file.key(), number));
        }
    }

    /// Removes the uploads that have waited too long at the log time `now_ms`.
    pub(super) fn expire(&mut self, now_ms: u64) {
        while let Some(&((None, until_ms), number)) = self.by_owner.first()
            && until_ms < now_ms
        {
            self.remove(number);
        }
    }

    /// Removes the files of the messages from the index `first` to `last`, in the room `only` or in all rooms.
    pub(super) fn drop_messages(&mut self, only: Option<&str>, first: Index, last: Index) {
        let owned = self.by_owner.range(((Some(first), 0), 0)..=((Some(last), 0), Index::MAX));
        let room_of = |number: &Index| Some(self.by_number.get(number)?.message()?.0);
        let gone =
            owned.map(|(_, number)| *number).filter(|it| only.is_none() || room_of(it) == only);
        gone.collect::<Vec<_>>().into_iter().for_each(|number| self.remove(number));
    }
}

impl ReplicatedStorage {
    /// Applies the UPLOAD at `seq`.
    pub(super) fn reserve(&mut self, entry: &Message, seq: Index) -> Noted {
        let Ok(Reservation { upload, quota }) = entry.content.parse() else { return Ok(false) };
        let (user, size) = (entry.sender_id.clone(), upload.size);
        let payer = if self.accounts.contains_key(&user) { user.clone() } else { String::new() };
        let own =
            self.files.by_number.values().filter(|file| file.payer == payer && !file.is_imported);
        let sizes = own.map(|file| file.size).chain([size]);
        if sizes.map(|size| size.max(COUNTED_BYTES_LEAST)).fold(0, u64::saturating_add) > quota {
            return Err(Denial::QuotaExceeded(quota));
        }
        let owner = self.waiting_for(entry, seq, (user, upload));
        self.files.insert(
            seq,
            KnownFile { payer, size, is_imported: false, hash: None, source: None, owner }.into(),
        );
        Ok(true)
    }

    /// Applies the IMPORT at `seq` of a file of the account `user`.
    pub(super) fn reserve_imported(
        &mut self,
        entry: &Message,
        seq: Index,
        (user, upload): (&str, Upload),
    ) {
        let (payer, size) = (user.into(), upload.size);
        let owner = self.waiting_for(entry, seq, (user.into(), upload));
        self.files.insert(
            seq,
            KnownFile { payer, size, is_imported: true, hash: None, source: None, owner }.into(),
        );
    }

    /// The state of an upload of `user` that `entry` at `seq` has just reserved.
    fn waiting_for(&self, entry: &Message, seq: Index, (user, upload): (String, Upload)) -> Owner {
        Owner::Waiting(Box::new(Waiting {
            user,
            request: (entry.session.clone().unwrap_or_default(), entry.message_id.clone()),
            shared: SharedFile { file: seq, upload, media: None },
            until_ms: self.log_time_ms + RESERVED_MS,
            holders: BTreeSet::new(),
            is_in_bucket: false,
        }))
    }

    /// Applies a CANCEL_UPLOAD.
    pub(super) fn cancel_upload(&mut self, entry: &Message) -> Noted {
        let Ok(FileNumber { file }) = entry.content.parse() else { return Ok(false) };
        self.upload_of(&entry.sender_id, file).ok_or(Denial::NoFile)?;
        self.files.remove(file);
        Ok(true)
    }

    /// Removes the uploads of `user` that have no message.
    pub(super) fn drop_uploads_of(&mut self, user: &str) {
        let own =
            self.waiting_files().filter(|(_, it)| it.waiting().is_some_and(|it| it.user == user));
        for number in own.map(|(number, _)| number).collect::<Vec<_>>() {
            self.files.remove(number);
        }
    }

    /// Applies a FILE_SYNCED. The first hash of a file counts.
    pub(super) fn note_synced(&mut self, entry: &Message) -> bool {
        let Ok(FileSynced { file, hash, media, node, in_bucket }) = entry.content.parse() else {
            return false;
        };
        let Some(known) = self.files.by_number.get_mut(&file).map(Arc::make_mut) else {
            return false;
        };
        let Owner::Waiting(waiting) = &mut known.owner else { return false };
        if known.hash.is_none() {
            (known.hash, waiting.shared.media) = (Some(hash), media);
        }
        waiting.is_in_bucket |= in_bucket && self.is_upgraded && known.hash == Some(hash);
        known.hash == Some(hash) && waiting.holders.insert(node)
    }

    /// The uploads that a CHAT of `user` with this `text` names, and then their previews. Fails unless all are its own, and wait.
    pub(crate) fn uploads_named(
        &self,
        user: &str,
        text: &str,
    ) -> Result<(Vec<&Waiting>, Vec<&Waiting>), Denial> {
        let mut numbers = ChatText::parse(text).files();
        numbers.dedup();
        let find = |number| self.upload_of(user, number).filter(|it| !it.holders.is_empty());
        let named: Option<Vec<&Waiting>> = numbers.into_iter().map(find).collect();
        let named = named.filter(|it| it.len() <= OF_MESSAGE_MAX).ok_or(Denial::NoFile)?;
        let previews: Option<_> =
            named.iter().filter_map(|it| it.shared.upload.preview).map(find).collect();
        Ok((named, previews.ok_or(Denial::NoFile)?))
    }

    /// Gives the CHAT `entry` at `seq` the uploads that it names.
    pub(super) fn attach(
        &mut self,
        entry: &Message,
        seq: Index,
    ) -> Result<Vec<SharedFile>, Denial> {
        let (named, previews) = self.uploads_named(&entry.sender_id, entry.content.text())?;
        let numbers: Vec<Index> = named.iter().chain(&previews).map(|it| it.shared.file).collect();
        let shared = named.iter().map(|it| it.shared.clone()).collect();
        for number in numbers {
            let owner = Owner::Message(entry.room_id.clone(), seq);
            let known = KnownFile::clone(&self.files.by_number[&number]);
            self.files.insert(number, KnownFile { owner, ..known }.into());
        }
        Ok(shared)
    }

    /// Keeps the upload `number` as the photo of `user`.
    pub(super) fn keep_photo(&mut self, user: &str, number: Index) -> Result<(), Denial> {
        let shared = &self.upload_of(user, number).ok_or(Denial::NoFile)?.shared;
        if shared.media.is_none() || shared.upload.size > PHOTO_BYTES_MAX {
            return Err(Denial::NoPhoto);
        }
        let known = KnownFile::clone(&self.files.by_number[&number]);
        self.files.insert(number, KnownFile { owner: Owner::Photo(user.into()), ..known }.into());
        Ok(())
    }

    /// Whether the file `number` is the photo of somebody whom the account of `session` may know.
    pub(crate) fn may_see_photo(&self, session: &str, number: Index) -> bool {
        let Some(KnownFile { owner: Owner::Photo(shown), .. }) = self.file(number) else {
            return false;
        };
        let (user, role) = self.account_of(session);
        role.is_some() && self.may_know_user(user, shown)
    }

    /// The upload `number` of `user`, if it has no message yet.
    pub(crate) fn upload_of(&self, user: &str, number: Index) -> Option<&Waiting> {
        let is_own = |it: &&Waiting| it.user == user && self.owner_since(user) < Some(number);
        self.file(number)?.waiting().filter(is_own)
    }

    /// The upload that the UPLOAD `entry`, or an earlier copy of it, has reserved.
    pub(crate) fn reserved_by(&self, entry: &Message) -> Option<&Waiting> {
        let is_it = |it: &&Waiting| entry.duplicate_key() == Some((&it.request.0, &it.request.1));
        self.waiting_files().filter_map(|(_, file)| file.waiting()).find(is_it)
    }

    pub(crate) fn file(&self, number: Index) -> Option<&KnownFile> {
        self.files.by_number.get(&number).map(AsRef::as_ref)
    }

    /// The files after the number `after`.
    pub(crate) fn files_after(&self, after: Index) -> impl Iterator<Item = (Index, &KnownFile)> {
        self.files.by_number.range(after + 1..).map(|(number, file)| (*number, &**file))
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
        let waiting = self.files.by_owner.iter().take_while(|((message, _), _)| message.is_none());
        waiting.filter_map(|(_, number)| Some((*number, self.file(*number)?)))
    }
}
