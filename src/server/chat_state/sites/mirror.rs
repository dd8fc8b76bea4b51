//! Stores the rows of a room that another site has ordered. A mirror never judges them again.
//!
//! A new message gets the local log time: released clients set read markers by time, so with its own it could be read before it is seen. Its details say
//! when it was written. The messages of a first copy keep their time, and notify nobody, like imported ones. Only a member who moves here finds their mentions in the inbox.

use super::Notice;
use super::directory::Class;
use super::references::{FileCopy, chat_with_references};
use super::rows::{Body, Row, RowMarks};
use super::views::Mirror;
use crate::domain::Index;
use crate::domain::mentions::CHANNEL;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::{Cause, Edit, InboxItem, Reaction, TopicChange};
use crate::protocol::{Content, Entry, Message, RecordType, TextKind};
use crate::server::chat_state::files::Owner;
use crate::server::chat_state::marks::notes::ALL_ROOMS;
use crate::server::chat_state::messages::details::{Details, Origin};
use crate::server::chat_state::store::{Item, MessageStore};
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_7, V0_9};
use crate::server::chat_state::{Effect, ReplicatedStorage};
use crate::server::planted::ChatFault;

const PREPARED: &str = "the entry was prepared";
/// A message that is stored within this time after it was written has only one time, in milliseconds.
pub(super) const PROMPT_MS: u64 = 1000;

impl Mirror<'_> {
    /// `written_ms`, if that is well before `stored_ms`.
    fn if_late(&self, written_ms: Option<u64>, stored_ms: u64) -> Option<u64> {
        written_ms
            .filter(|it| self.sites.has_rules(V0_5) && it.saturating_add(PROMPT_MS) < stored_ms)
    }

    /// The message that was just stored in `room_id` has waited in an outbox since `written_ms`.
    pub(super) fn note_written(&mut self, room_id: &str, written_ms: Option<u64>) {
        let (seq, written_ms) = (self.now.index, self.if_late(written_ms, self.now.ms));
        if written_ms.is_some()
            && let Some(msg) = self.messages.message(room_id, seq).expect(PREPARED)
        {
            let details = self.messages.details(room_id, seq).expect(PREPARED);
            self.messages.revise(&msg, &Details { written_ms, ..details });
        }
    }

    pub(super) fn mirror_message(
        &mut self,
        msg: Message,
        target: Option<Index>,
        files: &[FileCopy],
        details: Details,
    ) {
        let (seq, now_ms) = (self.now.index, self.now.ms);
        let keeps_time = details.imported || ChatFault::BornRead.is_planted();
        let copied = details.origin.filter(|origin| details.imported && !origin.imported);
        let earliest_ms =
            copied.map_or(0, |origin| self.sites.readings.earliest_ms(&msg.room_id, origin.stamp));
        let ms = msg
            .timestamp
            .filter(|_| keeps_time)
            .map_or(now_ms, |ms| ms.max(earliest_ms).min(now_ms));
        let details = Details { written_ms: self.if_late(msg.timestamp, ms), ..details };
        let mut msg = Message { seq: Some(seq), timestamp: Some(ms), ..msg };

        // Its sender was erased here while it was on its way.
        if self.sites.directory.is_erased(&msg.sender_id) {
            msg.content = Content::empty(RecordType::Delete);
            self.messages.unpin(&msg.room_id, seq);
        }
        self.save_again(&msg);
        match msg.record_type() {
            RecordType::Chat => {
                files.iter().for_each(|it| {
                    self.files.give_file(it, Owner::Message(msg.room_id.clone(), seq));
                });
                let details = Details {
                    files: FileCopy::named(files).cloned().collect(),
                    extras: details.extras.with_picture(FileCopy::picture_among(files)),
                    ..details
                };
                self.store_copy(
                    chat_with_references(msg, target.unwrap_or(0), files).into(),
                    ms,
                    details,
                );
            }
            RecordType::Delete => {
                self.messages
                    .append_tombstone(&msg, &Details { thread: target, ..details.of_tombstone() });
            }
            _ => {}
        }
    }

    fn store_copy(&mut self, msg: Entry, ms: u64, mut details: Details) {
        let (seq, text) = (self.now.index, msg.post());
        let thread = self.edit_messages().join_thread(&msg, seq, ms);
        (details.thread, details.in_room) =
            thread.as_ref().map_or((None, false), |it| (Some(it.root), it.in_room));
        details.counts_as_reply = thread.as_ref().is_some_and(|thread| thread.counts_as_reply);
        if details.imported {
            self.messages.store_imported(seq, &msg, (ms, self.now.ms), &details);
            self.imports.note_time(seq, ms);
            if self.now.has_rules(V0_7) && details.origin.is_some_and(|origin| !origin.imported) {
                self.mention_arriving(&msg, ms, &details);
            }
            return self.sites.notify(Notice::OldMessage(msg));
        }
        self.messages.store_with(seq, &msg, ms, &details);
        if text.kind() == TextKind::Topic {
            let topic = Message::of(RecordType::Topic, &*msg.sender_id)
                .in_room(&msg.room_id)
                .with_id(&msg.message_id);
            let topic = Message {
                session: msg.session.clone(),
                ..topic.with_content(&TopicChange { text: text.text().into() })
            };
            return self.sites.notify(Notice::Like(self.now.stamp(topic), Effect::Noted));
        }
        self.edit_messages().edit_marks().announce(&msg, thread, &details.grouped);
        self.keep_read(&msg);
        self.sites.notify(Notice::Like(msg, Effect::Stored));
    }

    /// Puts a message of a first copy into the inboxes of the members who are moving here, or have just done so.
    fn mention_arriving(&mut self, msg: &Message, ms: u64, details: &Details) {
        let Some(members) = self.sites.directory.members_at_arrival(&msg.room_id) else { return };
        let names = [self.people.mentioned_in(msg), details.grouped.clone()].concat();
        // An account of a lost site has had no parcel, and has read most of these messages.
        let is_arriving = |user: &str| {
            self.sites.has_inbox_of(user)
                && (self.sites.is_elsewhere(user)
                    || self.marks.read_until(user, ALL_ROOMS).is_some())
        };
        let is_mentioned = |user: &str| names.iter().any(|name| name == user || name == CHANNEL);
        let users = members
            .into_iter()
            .filter(|user| *user != msg.sender_id && is_mentioned(user) && is_arriving(user));
        for user in users.map(String::from).collect::<Vec<_>>() {
            let item = self.edit_messages().edit_marks().item_of(msg, details.only_in_thread());
            // The room is closed during its first copy, so its rights cannot be checked yet.
            self.edit_messages().edit_marks().put_into_inbox(&user, &InboxItem { ms, ..item });
        }
    }

    /// `details` with `marks`, for the message at this index of this room.
    pub(crate) fn marked(
        &mut self,
        (room_id, index): (&str, Index),
        details: Details,
        marks: RowMarks,
    ) -> Details {
        let RowMarks { edited_ms, mut reactions, reactions_of, pinned, grouped, mut extras } =
            marks;
        if let Some(user) = reactions_of {
            let own = std::mem::replace(&mut reactions, details.reactions.clone());
            Reaction::replace(&mut reactions, &user, &own);
        }
        extras.quote = details.extras.quote.clone().or(extras.quote);
        let extras = extras.known_to(self.now.rules.since());
        reactions.retain_mut(|reaction| {
            reaction
                .by
                .retain(|it| !self.sites.has_rules(V0_5) || !self.sites.directory.is_erased(it));
            !reaction.by.is_empty()
        });
        self.messages.unpin(room_id, index);
        if pinned {
            self.messages.copy_pin(room_id, index);
        }
        Details { grouped, edited_ms, reactions, extras, pinned, ..details }
    }

    /// The `extras` of another site, with the card that `said` is to have here. The card in `known` has this site's number of its
    /// picture. Only a change that has `files`, which may be none, can add a card.
    fn with_own_card(
        &mut self,
        said: &Message,
        known: &mut Details,
        extras: Extras,
        files: Option<&[FileCopy]>,
    ) -> Extras {
        let [own, other] = [&known.extras, &extras]
            .map(|extras| extras.link_preview.as_ref().map(|card| &card.url));
        let (is_gone, brought) = (other.is_none(), files.filter(|_| own != other));
        if is_gone || brought.is_some() {
            self.files.remove_preview(known);
        }
        let Some(files) = brought.filter(|_| !is_gone) else {
            return Extras { link_preview: known.extras.link_preview.take(), ..extras };
        };
        let picture = files.iter().find(|file| file.is_of_link && self.files.is_reserved(file));
        if let Some(file) = picture {
            self.files.give_file(
                file,
                Owner::Message(said.room_id.clone(), said.seq.unwrap_or_default()),
            );
        }
        extras.with_picture(picture.map(|file| file.shared.file))
    }

    pub(super) fn mirror_change(
        &mut self,
        said: &Message,
        cause: Option<Cause>,
        (mut marks, text, files): (RowMarks, Option<String>, &[FileCopy]),
        row: Details,
    ) {
        let (room_id, index) = (&said.room_id, said.seq.unwrap_or_default());
        if said.is_chat() {
            let mut known = self.messages.details(room_id, index).expect(PREPARED);
            let grouped = std::mem::take(&mut known.grouped);
            let may_add = cause.is_none() && self.now.has_rules(V0_9);
            marks.extras =
                self.with_own_card(said, &mut known, marks.extras, may_add.then_some(files));
            let details = self.marked((room_id, index), known, marks);
            let (old, mut new) = (said.post(), said.clone());
            if let Some(text) = text.as_ref().filter(|it| *it != old.text()) {
                new.content = old.with_text(text).into();
                let former = [self.people.mentioned_in(said), grouped].concat();
                self.edit_messages().edit_marks().mention_by_edit(&new, &former, &details);
            }
            self.messages.revise(&new, &details);
        }
        self.messages.append_change(
            room_id,
            index,
            self.now.index,
            &Details { is_erased: cause.is_none(), cause, ..row },
        );
        let edit = Message::entry("", &Edit { index, text: String::new() }).in_room(room_id);
        self.sites.notify(Notice::Like(self.now.stamp(edit), Effect::Noted));
    }

    pub(super) fn mirror_deletion(&mut self, room_id: &str, of: Index, details: &Details) {
        let seq = self.now.index;
        if !self.messages.delete(room_id, of, seq) {
            // It came as a tombstone. A site that copies from this one may have the text.
            return self.messages.append_link(room_id, Item::Deletion { seq, of }, details);
        }
        self.messages.revise_change(room_id, seq, details);
        self.edit_messages().forget_deleted(room_id, of);
        self.sites.notify(Notice::Like(
            self.now.stamp(Message::of(RecordType::Delete, "").in_room(room_id)),
            Effect::Deleted(of),
        ));
    }

    /// If an ERASE has just added a row to a room that this site is copying, that repeats the last `stamp`. So it is sent to no other site.
    pub(super) fn keep_row_local(&mut self, room_id: &str, stamp: super::Stamp) {
        let seq = self.now.index;
        let has_row = self.messages.summary(room_id).is_some_and(|it| it.last == seq);
        if has_row && !self.sites.publishes(&Class::Room.of(room_id)) {
            let origin = Some(Origin { stamp, distance: 0, ms: None, imported: false });
            let details = Details {
                origin,
                ..self.messages.details(room_id, seq).expect("it was just made")
            };
            self.messages.revise_change(room_id, seq, &details);
            self.sites.cursors.insert(room_id.into(), (stamp, seq));
        }
    }
}

impl ReplicatedStorage {
    /// Applies `row` if it is the next one. Its target is an index.
    pub(crate) fn take_row(&mut self, room_id: &str, row: Row) {
        let (directory, last) = (&self.sites.directory, self.stamps().last_stamp(room_id));
        let (subject, first_copy) = (Class::Rows.of(room_id), directory.end_of_first_copy(room_id));
        if !row.continues(last, &self.sites)
            || self.sites.is_withdrawing(room_id)
            || !directory.is_held_by(&subject, &directory.own)
        {
            return;
        }
        let origin =
            Origin { stamp: row.stamp, distance: row.stamp - row.after, ms: None, imported: false };
        let (details, target) = (
            Details { origin: Some(origin), ..Details::default() },
            self.messages.message(room_id, row.target).expect(PREPARED),
        );
        match (row.body, target) {
            (Body::Said { msg, files, .. }, _)
                if msg.room_id != room_id || !files.iter().all(|it| self.files.is_reserved(it)) =>
            {
                return;
            }
            (Body::Said { msg, counted_ms, is_imported, marks, files }, target) => {
                let ms = counted_ms.filter(|_| self.now.has_rules(V0_9)).or(msg.timestamp);
                let is_old = row.stamp <= first_copy || ms < directory.stores_since_ms(room_id);
                let origin = Some(Origin { ms: msg.timestamp, imported: is_imported, ..origin });
                let at = (room_id, self.now.index);
                let details = self.mirror().marked(
                    at,
                    Details { origin, imported: is_old || is_imported, ..details },
                    marks,
                );
                let subject = Class::Room.of(room_id);
                let own = self.sites.outbox.find_chat(&subject, &msg);
                self.mirror().mirror_message(*msg, target.and_then(|it| it.seq), &files, details);
                own.into_iter().for_each(|number| self.finish(&subject, number, None));
            }
            (Body::Changed { cause, marks, text, files }, Some(said)) => {
                self.mirror().mirror_change(&said, cause, (marks, text, &files), details);
            }
            (Body::Deleted, Some(_)) => {
                self.mirror().mirror_deletion(room_id, row.target, &details);
            }
            (Body::Dropped, _) | (_, None) => {
                _ = self.sites.untold.subjects.insert(subject.clone());
            }
        }
        self.sites.cursors.insert(room_id.into(), (row.stamp, self.now.index));
        self.publisher().note_behind(&subject);
        if self.sites.has_rules(V0_5)
            && self.sites.directory.is_own(&subject)
            && row.stamp >= self.sites.epochs.stamp(self.now.index)
        {
            self.sites.begin_epoch(self.now, 0);
        }
        let rules = self.sites.directory.rules(room_id);
        let grants = rules.is_some_and(|rules| rules.grants.is_due_between(last, row.stamp));
        if grants || last < first_copy && first_copy <= row.stamp {
            self.install_rules(room_id);
        }
    }
}
