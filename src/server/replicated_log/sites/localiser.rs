//! Puts the indexes and file numbers of this site into a change that has [arrived](super::inbox).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::inbox::Arrival;
use super::leader::Context;
use crate::domain::Index;
use crate::protocol::content::raft::{Erase, Forget};
use crate::protocol::{Entry, Message, RecordType};
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::branches::{Identity, Stray};
use crate::server::chat_state::sites::directory::{Class, Record, Value};
use crate::server::chat_state::sites::outbox::RemoteRequest;
use crate::server::chat_state::sites::references::{FileCopy, with_references};
use crate::server::chat_state::sites::rows::{Body, Row};
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::replicated_log::services::files::is_durable;

/// How long a home waits for the files of a new message before it refuses it.
const FETCH_MAX: Duration = Duration::from_secs(6 * 3600);
/// The same where the room's later messages wait, too: before the sites have [agreed on their rules](super::protocol), and for a row of another branch.
const BLOCKING_FETCH_MAX: Duration = Duration::from_secs(600);

pub(super) enum Localised {
    Ready(Box<Change>),
    /// This site has it already.
    Known,
    /// It waits, and others may overtake it.
    LacksFiles,
}

/// How far the work on a change has got when it misses a block.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The marks of a parcel.
    marks: usize,
    /// The index before which its message is sought, and the one that it names.
    sought: [Option<Index>; 2],
}

/// Each method returns `None` if it has to wait.
pub(super) struct Localiser<'a, 'b> {
    pub(super) cx: &'a mut Context<'b>,
    pub(super) arrival: &'a mut Arrival,
    /// Whether the earlier changes of its lane are applied.
    pub(super) is_settled: bool,
    pub(super) files_proposed: &'a mut Index,
}

impl Localiser<'_, '_> {
    pub(super) fn change(&mut self) -> Option<Localised> {
        if let Arrival { change: Change::Parcel(parcel), progress, .. } = self.arrival {
            let stamps = self.cx.storage().stamps();
            parcel
                .translate(&mut progress.marks, |room_id, mark| stamps.localise(room_id, mark))
                .ok()?;
        }
        let mut change = self.cx.may_propose().then(|| self.arrival.change.clone())?;
        let instead = match &mut change {
            Change::Row(room_id, row) => self.row(room_id, row).map(|()| None),
            Change::Request(request) => {
                self.request(request).map(|has_files| (!has_files).then_some(Localised::LacksFiles))
            }
            Change::Adopt(room_id, stray) => {
                self.stray(room_id, stray).map(|is_new| (!is_new).then_some(Localised::Known))
            }
            Change::Record(subject, record) => {
                self.record(&subject.name, Arc::make_mut(record)).map(|()| None)
            }
            Change::Parcel(parcel) => {
                let (own, brought) =
                    (self.cx.retention_by_settings(), &self.cx.storage().settings.retentions);
                parcel.retentions.retain(|id, moved| *moved != own(id) || brought.contains_key(id));
                Some(None)
            }
            _ => Some(None),
        };
        Some(instead?.unwrap_or(Localised::Ready(change.into())))
    }

    /// `index`, or else that of the message `about` after the index `after`, once its blocks are in memory.
    fn target(
        &mut self,
        room_id: &str,
        index: Index,
        about: Option<&Identity>,
        after: Index,
    ) -> Option<Index> {
        let (storage, before) =
            (self.cx.storage(), self.arrival.progress.sought[1].get_or_insert(Index::MAX));
        let sought = about.filter(|_| index == 0);
        let index = sought
            .map_or(Ok(index), |it| storage.stamps().find(room_id, it, after, before))
            .ok()?;
        storage.messages.must_have_target(room_id, index).ok().map(|()| index)
    }

    /// Returns whether the home lacks it.
    fn stray(&mut self, room_id: &str, Stray { base, row, about }: &mut Stray) -> Option<bool> {
        let stamps = self.is_settled.then(|| self.cx.storage().stamps())?;
        let (after, before) =
            (stamps.index_up_to(room_id, *base).ok()?, &mut self.arrival.progress.sought[0]);
        let twin = match &row.body {
            Body::Said { msg, .. } => stamps
                .find(room_id, &Identity::from(&**msg), after, before.get_or_insert(Index::MAX))
                .ok()?,
            _ => 0,
        };
        if twin > 0 || stamps.knows(room_id, row.stamp).ok()? {
            return Some(false);
        }
        row.target = self.target(
            room_id,
            stamps.index_of(room_id, row.target).ok()?,
            about.as_ref(),
            after,
        )?;
        if let Body::Said { msg, files, .. } = &mut row.body {
            self.files(
                &msg.sender_id,
                files,
                &[],
                self.cx.step.now < self.arrival.at + BLOCKING_FETCH_MAX,
            )?;
        }
        self.picture_of_change(room_id, row)?;
        Some(true)
    }

    /// Gives the picture of a card that `row` adds a number of this site. The target of `row` is an index.
    fn picture_of_change(&mut self, room_id: &str, row: &mut Row) -> Option<()> {
        let Body::Changed { files, .. } = &mut row.body else { return Some(()) };
        let storage = self.cx.storage();
        if files.is_empty() {
            return Some(());
        }
        let said = storage.messages.message(room_id, row.target).ok()?;
        let Some(said) = said.filter(Message::is_chat) else {
            files.clear();
            return Some(());
        };
        self.files(&said.sender_id, files, &[], false)
    }

    fn row(&mut self, room_id: &str, row: &mut Row) -> Option<()> {
        let storage = self.cx.storage();
        (self.is_settled || row.target <= storage.stamps().version(&Class::Rows.of(room_id)))
            .then_some(())?;
        row.target = storage.stamps().index_of(room_id, row.target).ok()?;
        storage.messages.must_have_target(room_id, row.target).ok()?;
        if let Body::Said { msg, files, .. } = &mut row.body
            && !files.is_empty()
        {
            let originals = storage.stamps().originals_of(msg);
            self.files(&msg.sender_id, files, &originals, false)?;
        }
        self.picture_of_change(room_id, row)
    }

    /// Returns whether it has its files.
    fn request(
        &mut self,
        RemoteRequest { entry, target, files, about, .. }: &mut RemoteRequest,
    ) -> Option<bool> {
        let storage = (self.is_settled || entry.record_type() != RecordType::Delete)
            .then_some(self.cx.storage())?;
        let decoded = Entry::from(entry.clone());
        let (index, has_rules_0_5) = (
            storage.stamps().index_named_by(&decoded, *target).ok()?,
            storage.sites.has_rules(V0_5),
        );
        let index = self.target(&entry.room_id, index, about.as_ref(), 0)?;
        if self.files(&entry.sender_id, files, &[], true).is_none() {
            if self.cx.step.now
                < self.arrival.at + if has_rules_0_5 { FETCH_MAX } else { BLOCKING_FETCH_MAX }
            {
                return has_rules_0_5.then_some(false);
            }
            files.clear();
        }
        *entry = with_references(&decoded, index, files);
        Some(true)
    }

    fn record(&mut self, name: &str, record: &mut Record) -> Option<()> {
        let storage = self.is_settled.then_some(self.cx.storage())?;
        match &mut record.value {
            Value::Person(person)
                if person.photo.as_ref().map(|it| it.hash)
                    != storage.files.photo_of(&storage.people, name).map(|it| it.hash) =>
            {
                self.files(name, person.photo.as_mut_slice(), &[], false)
            }
            Value::Granted if let Some(picture) = storage.files.lacking_emoji(name) => {
                self.files("", &mut [picture], &[], false)
            }
            Value::Rules(rules)
                if self.cx.directory().rules(name).map_or_default(|known| known.dropped)
                    < rules.dropped
                    && storage.messages.has_room(name) =>
            {
                (self.cx.engine.count_missing_blocks() == 0).then_some(())?;
                let forget = Forget {
                    up_to: storage.stamps().index_up_to(name, rules.dropped.0).ok()?,
                    until_ms: rules.dropped.1,
                };
                self.cx
                    .append_entry(Message::entry("", &Erase::Old(forget)).in_room(name))
                    .map(drop)
            }
            _ => Some(()),
        }
    }

    /// Gives the `files` of `user` numbers of this site, for the entry that is appended next. A home `needs_bytes` on a majority first.
    /// The sender's site has the `originals`, and needs no copies.
    fn files(
        &mut self,
        user: &str,
        files: &mut [FileCopy],
        originals: &[Index],
        needs_bytes: bool,
    ) -> Option<()> {
        if files.is_empty() {
            return Some(());
        }
        (*self.files_proposed <= self.cx.storage().applied()).then_some(())?;
        let (mut numbers, mut are_durable) = (BTreeMap::new(), true);
        for file in files {
            file.shared.upload.preview =
                file.shared.upload.preview.and_then(|it| numbers.get(&it).copied());
            let Some(upload) = self.cx.storage().files.upload_like(
                &self.cx.storage().people,
                (user, file),
                originals,
            ) else {
                let reserve = Change::File {
                    user: user.into(),
                    source: self.arrival.from.clone(),
                    file: file.clone(),
                };
                *self.files_proposed = self.cx.append(reserve)?;
                return None;
            };
            are_durable &= is_durable(self.cx.engine, upload);
            numbers.insert(
                std::mem::replace(&mut file.shared.file, upload.shared.file),
                upload.shared.file,
            );
        }
        (are_durable || !needs_bytes).then(|| *self.files_proposed = self.cx.engine.log.last() + 1)
    }
}
