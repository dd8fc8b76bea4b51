//! What an entry names by a number of its own site: an earlier message, and files.
//!
//! A file travels as its hash. The receiver reserves a number for it, like an upload, and its servers then fetch the bytes as they do
//! from each other.

use std::collections::BTreeSet;

use super::Stamp;
use super::views::Stamps;
use crate::domain::{Index, UserId};
use crate::protocol::content::controls::Revision;
use crate::protocol::content::home::{Link, TeamChange};
use crate::protocol::content::{Deletion, SharedFile, Upload};
use crate::protocol::entry::change::with_index;
pub(crate) use crate::protocol::sites::changes::FileCopy;
use crate::protocol::{Change, Entry, Message, RecordType};
use crate::server::chat_state::files::{Files, KnownFile, Owner, RESERVED_MS, Waiting};
use crate::server::chat_state::messages::revisions::target_of;
use crate::server::chat_state::store::Read;
use crate::server::chat_state::upgrade::RulesVersion::{V0_8, V0_9};
use crate::server::chat_state::{Now, People};

impl FileCopy {
    /// The number that the picture of a link has among `files`.
    pub(super) fn picture_among(files: &[Self]) -> Option<Index> {
        files.iter().find(|file| file.is_of_link).map(|file| file.shared.file)
    }

    /// Those of `files` that their message lists.
    pub(super) fn named(files: &[Self]) -> impl Iterator<Item = &SharedFile> {
        files.iter().map(|it| &it.shared).filter(|it| !it.upload.name.is_empty())
    }
}

/// `entry` with the index `target` in place of the one that it names, and with the numbers of `files`. 0 names nothing.
pub(crate) fn with_references(entry: &Entry, target: Index, files: &[FileCopy]) -> Message {
    let msg = Message::clone(entry);
    if let Change::Edit(edit @ Revision { link_preview: Some(preview), .. }) = entry.change() {
        let link_preview = Some(preview.with_picture(FileCopy::picture_among(files)).into());
        return msg.with_content(&Revision { index: target, link_preview, ..edit.clone() });
    }
    if matches!(
        entry.record_type(),
        RecordType::Edit | RecordType::React | RecordType::Pin | RecordType::Delete
    ) {
        return with_index(msg, target);
    }
    if let Some((name, _)) = new_emoji(entry) {
        // An upload that has expired must not remove the emoji.
        let file = files.first().map_or(crate::domain::checked::NUMBER_MAX, |it| it.shared.file);
        return msg.with_content(&TeamChange::Emoji { name: name.into(), file });
    }
    chat_with_references(msg, target, files)
}

/// The same for a CHAT.
pub(super) fn chat_with_references(entry: Message, target: Index, files: &[FileCopy]) -> Message {
    if !entry.post().has_tags() {
        return entry;
    }
    let numbers: Vec<Index> = FileCopy::named(files).map(|shared| shared.file).collect();
    Message { content: entry.post().renumbered(target, &numbers).into(), ..entry }
}

/// The name and the upload of the emoji that `entry` adds.
fn new_emoji(entry: &Entry) -> Option<(&str, Index)> {
    let Change::Team(TeamChange::Emoji { name, file: file @ 1.. }) = entry.change() else {
        return None;
    };
    Some((name, *file))
}

impl Files {
    pub(super) fn nameless_copy(&self, file: Index) -> Option<FileCopy> {
        let known = self.file(file)?;
        let upload = Upload { size: known.size, ..Upload::default() };
        Some(FileCopy {
            shared: SharedFile { file, upload, media: None },
            hash: known.hash?,
            is_of_link: false,
        })
    }

    /// The `link_picture` of a message, the previews of its `files`, and then these.
    pub(super) fn copies_of(
        &self,
        link_picture: Option<Index>,
        files: &[SharedFile],
    ) -> Vec<FileCopy> {
        let link_picture = link_picture.and_then(|number| self.nameless_copy(number));
        let previews = files.iter().filter_map(|it| self.nameless_copy(it.upload.preview?));
        link_picture
            .map(|copy| FileCopy { is_of_link: true, ..copy })
            .into_iter()
            .chain(previews)
            .chain(files.iter().filter_map(|it| {
                Some(FileCopy {
                    shared: it.clone(),
                    hash: self.file(it.file)?.hash?,
                    is_of_link: false,
                })
            }))
            .collect()
    }

    /// The files that `entry` is to share.
    pub(super) fn uploads_of(&self, people: &People, entry: &Entry) -> Vec<FileCopy> {
        let (mut named, _) =
            self.uploads_named(people, &entry.sender_id, entry.post()).unwrap_or_default();
        named
            .extend(new_emoji(entry).and_then(|it| self.upload_of(people, &entry.sender_id, it.1)));
        let preview = match entry.change() {
            Change::Edit(edit) => edit.link_preview.clone().filter(|_| people.has_rules(V0_9)),
            _ => entry
                .post()
                .link_preview()
                .and_then(Result::ok)
                .filter(|_| people.has_rules(V0_8))
                .map(|card| card.clone().into()),
        };
        let picture =
            preview.and_then(|preview| self.picture_of(people, &entry.sender_id, &preview));
        self.copies_of(
            picture.map(|upload| upload.shared.file),
            &named.iter().map(|it| it.shared.clone()).collect::<Vec<_>>(),
        )
    }

    /// Lets the uploads that `entry` is to share expire at `until_ms`.
    pub(super) fn keep_uploads(&mut self, people: &People, entry: &Entry, until_ms: u64) {
        for number in self.uploads_of(people, entry).iter().map(|it| it.shared.file) {
            if let Some(mut known) = self.file(number).cloned()
                && let Owner::Waiting(waiting) = &mut known.owner
            {
                waiting.until_ms = until_ms;
                self.insert(number, known.into());
            }
        }
    }

    /// Removes the uploads that `entry` was to share, and that no message has.
    pub(super) fn drop_uploads_in(&mut self, people: &People, entry: &Entry) {
        for copy in self.uploads_of(people, entry) {
            self.remove(copy.shared.file);
        }
    }

    /// An upload of `user` that can stand for `file`: a copy from another site, or one of the `originals` that its message names at the
    /// sender's site. An equal upload is no substitute, because its sender may still post or cancel it.
    pub(crate) fn upload_like(
        &self,
        people: &People,
        (user, file): (&str, &FileCopy),
        originals: &[Index],
    ) -> Option<&Waiting> {
        let same = self.waiting_files().filter(|(number, known)| {
            known.hash == Some(file.hash) && (known.source.is_some() || originals.contains(number))
        });
        let upload = &file.shared.upload;
        same.filter_map(|(number, _)| self.upload_of(people, user, number))
            .find(|it| upload.name.is_empty() || it.shared.upload == *upload)
    }

    pub(super) fn reserve_copy(
        &mut self,
        now: Now,
        user: UserId,
        source: String,
        FileCopy { shared, hash, .. }: FileCopy,
    ) {
        let (payer, size) = (user.clone(), shared.upload.size);
        let owner = Owner::Waiting(Box::new(Waiting {
            user,
            request: Default::default(),
            shared: SharedFile { file: now.index, ..shared },
            until_ms: now.ms + RESERVED_MS,
            holders: BTreeSet::new(),
            is_in_bucket: false,
        }));
        let known = KnownFile {
            payer,
            size,
            is_imported: true,
            hash: Some(hash),
            source: Some(source),
            arrived: None,
            owner,
        };
        self.insert(now.index, known.into());
    }

    /// Whether the number in `file` is still that of an upload with its bytes.
    pub(super) fn is_reserved(&self, file: &FileCopy) -> bool {
        self.file(file.shared.file)
            .is_some_and(|it| it.waiting().is_some() && it.hash == Some(file.hash))
    }

    pub(super) fn give_file(&mut self, file: &FileCopy, owner: Owner) {
        if let Some(known) = self.file(file.shared.file).cloned() {
            self.insert(file.shared.file, KnownFile { owner, ..known }.into());
        }
    }
}

/// The index of the earlier row that `entry` names, or 0.
pub(super) fn index_named_by(entry: &Message, change: &Change) -> Index {
    let index = match change {
        Change::Delete(deletion) => deletion.index,
        Change::Chat => entry.post().target(),
        change => target_of(entry, change),
    };
    index.filter(|it| Some(*it) < entry.seq).unwrap_or(0)
}

impl Stamps<'_> {
    /// The stamp of the earlier row that `entry` names, or 0.
    pub(crate) fn stamp_named_by(self, entry: &Message, change: &Change) -> Read<Stamp> {
        self.stamp_at(&entry.room_id, index_named_by(entry, change))
    }

    /// The index that the `entry` of another site means by `stamp`. A DELETE has only an id if its message was still in the outbox.
    pub(crate) fn index_named_by(self, entry: &Entry, stamp: Stamp) -> Read<Index> {
        if let Change::Delete(Deletion { target, index: None, .. }) = entry.change() {
            return Ok(self.last_with_id(entry, target).unwrap_or(0));
        }
        self.index_of(&entry.room_id, stamp)
    }

    /// `link` with both numbers, for a reader of `room_id` after the index `after`. `None` if this cluster is no site.
    pub(crate) fn complete_link(
        self,
        room_id: &str,
        link: Link,
        after: Index,
    ) -> Read<Option<Link>> {
        if self.sites.is_empty() {
            return Ok(None);
        }
        let index = if link.stamp > 0 { self.index_of(room_id, link.stamp)? } else { link.index };
        Ok(Some(if index > after {
            Link { index, stamp: self.stamp_at(room_id, index)? }
        } else {
            Link::default()
        }))
    }
}
