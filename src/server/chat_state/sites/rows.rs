//! Reads the history of a room for another site.
//!
//! A row has the same stamp everywhere. At its home that follows from its index, and a mirror keeps it in the row's [`Origin`]. Stamps
//! grow with indexes, so a search finds one without a table.

use super::directory::Class;
use super::mirror::PROMPT_MS;
use super::views::Stamps;
use super::{Sites, Stamp};
use crate::domain::Index;
use crate::domain::ids::partners;
use crate::protocol::content::{Cause, Reaction};
pub(crate) use crate::protocol::sites::changes::{Body, Row, RowMarks};
use crate::protocol::{Change, Message};
use crate::server::chat_state::messages::details::{Details, Origin};
use crate::server::chat_state::store::{Item, MessageStore, Read, Seek};
use crate::server::chat_state::upgrade::RulesVersion::{V0_5, V0_10};

/// The most rows of a page.
const PAGE_ROWS: usize = 256;
/// A page ends after about this many bytes.
const PAGE_BYTES: usize = 256 << 10;

impl From<Details> for RowMarks {
    fn from(Details { edited_ms, reactions, pinned, grouped, extras, .. }: Details) -> Self {
        Self { edited_ms, reactions, reactions_of: None, pinned, grouped, extras }
    }
}

impl Row {
    /// Whether it is the next one for a site that has the room up to the stamp `last`.
    pub(crate) fn continues(&self, last: Stamp, sites: &Sites) -> bool {
        // A stamp in between is that of another branch.
        (self.after..self.stamp).contains(&last) && (self.after == last || !sites.has_rules(V0_5))
    }

    /// Its text, and its approximate size in bytes.
    pub(crate) fn text(&self) -> (&str, usize) {
        let (text, marks) = match &self.body {
            Body::Said { msg, marks, .. } => (msg.content.text(), marks),
            Body::Changed { text, marks, .. } => (text.as_deref().unwrap_or_default(), marks),
            Body::Deleted | Body::Dropped => return ("", 0),
        };
        (
            text,
            text.len()
                + 32 * marks.grouped.len()
                + marks.extras.bytes()
                + marks.reactions.iter().map(|it| 32 * it.by.len()).sum::<usize>(),
        )
    }
}

impl Sites {
    pub(super) fn cursor(&self, room_id: &str) -> (Stamp, Index) {
        self.cursors.get(room_id).copied().unwrap_or_default()
    }
}

impl Stamps<'_> {
    fn last_index(self, room_id: &str) -> Index {
        self.messages.summary(room_id).map_or(0, |room| room.last)
    }

    /// The stamp up to which this site has `room_id`.
    pub(super) fn last_stamp(self, room_id: &str) -> Stamp {
        let ((copied, at), last) = (self.sites.cursor(room_id), self.last_index(room_id));
        if last > at.max(self.end_of_former_owners(room_id)) {
            self.sites.epochs.stamp(last)
        } else {
            copied
        }
    }

    /// Up to this index, a conversation was that of others who had these names. That part stays at this site.
    fn end_of_former_owners(self, room_id: &str) -> Index {
        let users = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
        users
            .filter_map(|it| {
                self.people
                    .account(it)
                    .map(|it| it.since)
                    .or_else(|| Some(self.people.removed().former.get(it)?.0))
            })
            .max()
            .unwrap_or(0)
    }

    /// The first row after the index `after`, and its stamp.
    pub(super) fn next_row(self, room_id: &str, after: Index) -> Read<Option<(Item, Stamp)>> {
        let after = self.sites.skip_abandoned(room_id, after);
        let Some(item) = self.messages.seek(room_id, Seek::Entry { after })? else {
            return Ok(None);
        };
        if self.sites.skip_abandoned(room_id, item.seq() - 1) >= item.seq() {
            return self.next_row(room_id, item.seq());
        }
        let origin = self.messages.details(room_id, item.seq())?.origin;
        Ok(Some((item, origin.map_or_else(|| self.sites.epochs.stamp(item.seq()), |it| it.stamp))))
    }

    /// The stamp of the row at `index`; 0 if there is none.
    pub(crate) fn stamp_at(self, room_id: &str, index: Index) -> Read<Stamp> {
        let Some(before) = index.checked_sub(1) else { return Ok(0) };
        Ok(self
            .next_row(room_id, before)?
            .filter(|(item, _)| item.seq() == index)
            .map_or(0, |(_, stamp)| stamp))
    }

    /// The index of the row with `stamp`; 0 if there is none.
    pub(crate) fn index_of(self, room_id: &str, stamp: Stamp) -> Read<Index> {
        let Some(before) = stamp.checked_sub(1) else { return Ok(0) };
        let found = self.next_row(room_id, self.index_up_to(room_id, before)?)?;
        Ok(found.filter(|(_, its)| *its == stamp).map_or(0, |(item, _)| item.seq()))
    }

    /// The index after which all rows are later than `stamp`. The search gallops back from the end, where most are, and reads few blocks.
    pub(crate) fn index_up_to(self, room_id: &str, stamp: Stamp) -> Read<Index> {
        let (mut low, mut high, mut stride) =
            (self.end_of_former_owners(room_id), self.last_index(room_id), 1_u64);
        while low < high && stamp > 0 {
            let probe = high.saturating_sub(stride).max(low.midpoint(high));
            match self.next_row(room_id, probe)? {
                Some((item, its)) if its <= stamp => low = item.seq(),
                _ => (high, stride) = (probe, stride.saturating_mul(4)),
            }
        }
        Ok(low)
    }

    /// The next rows of `room_id` for a site that has it up to the stamp `after`, and was promised it up to `promised`.
    pub(crate) fn rows_after(self, room_id: &str, after: Stamp, promised: Stamp) -> Read<Vec<Row>> {
        let is_home = self.sites.directory.is_own(&Class::Room.of(room_id));
        if self.sites.has_rules(V0_5) && !self.knows(room_id, after)? {
            return Ok(Vec::new());
        }
        // Only the home can vouch for a gap.
        let (mut rows, mut last) = (self.page(room_id, after, is_home)?, after);
        rows.iter_mut().for_each(|row| row.after = std::mem::replace(&mut last, row.stamp));
        if rows.is_empty() && is_home && after < promised {
            rows.push(Row { stamp: promised, after, target: 0, body: Body::Dropped });
        }
        Ok(rows)
    }

    /// The next rows after the stamp `after`. They end at a gap, unless it `spans_gaps`.
    pub(super) fn page(self, room_id: &str, mut after: Stamp, spans_gaps: bool) -> Read<Vec<Row>> {
        let (mut index, mut rows, mut bytes) = (self.index_up_to(room_id, after)?, Vec::new(), 0);
        while rows.len() < PAGE_ROWS && bytes < PAGE_BYTES {
            match self.read_row(room_id, &mut index, after) {
                Ok(Some(row)) if row.stamp <= after => {}
                Ok(Some(row)) if spans_gaps || row.after <= after => {
                    (bytes, after) = (bytes + row.text().1, row.stamp);
                    rows.push(row);
                }
                Err(miss) if rows.is_empty() => return Err(miss),
                _ => break,
            }
        }
        Ok(rows)
    }

    /// The row after `index`, which is moved to it. `previous` is the stamp of the one before.
    fn read_row(self, room_id: &str, index: &mut Index, previous: Stamp) -> Read<Option<Row>> {
        let Some((item, stamp)) = self.next_row(room_id, *index)? else { return Ok(None) };
        *index = item.seq();
        let details = self.messages.details(room_id, item.seq())?;
        let after = details.origin.map_or(previous, |it| it.stamp.saturating_sub(it.distance));
        let (target, body) = match (item, self.messages.message(room_id, item.about())?) {
            (_, None) => (0, Body::Dropped),
            (Item::Deletion { of, .. }, _) => (self.stamp_at(room_id, of)?, Body::Deleted),
            (Item::Change { of, .. }, Some(said)) => {
                let is_edit = details.cause == Some(Cause::Edit) && said.is_chat();
                let text = is_edit.then(|| said.post().text().into());
                let mut marks: RowMarks = self.messages.details(room_id, of)?.into();
                if let Some(user) = details.cause.as_ref().and_then(Cause::reactor)
                    && self.now.has_rules(V0_10)
                    && said.post().poll().is_some()
                {
                    marks.reactions = Reaction::of_user(&marks.reactions, user);
                    marks.reactions_of = Some(user.clone());
                }
                let picture = marks.extras.picture().filter(|_| details.cause.is_none());
                let files = self.files.copies_of(picture, &[]);
                (
                    self.stamp_at(room_id, of)?,
                    Body::Changed { cause: details.cause, marks, text, files },
                )
            }
            (Item::Message(_), Some(said)) => {
                (self.stamp_named_by(&said, &Change::Chat)?, self.said(said, details))
            }
            (Item::Tombstone { .. }, Some(said)) => {
                (self.stamp_at(room_id, details.thread.unwrap_or(0))?, self.said(said, details))
            }
        };
        Ok(Some(Row { stamp, after, target, body }))
    }

    pub(crate) fn said(self, msg: Message, details: Details) -> Body {
        let own = (details.written_ms.or(msg.timestamp), details.imported);
        let (timestamp, is_imported) =
            details.origin.map_or(own, |Origin { ms, imported, .. }| (ms, imported));
        let corrected = msg.seq.and_then(|seq| self.messages.corrected_time_of(seq));
        let is_far = |ms: &u64| timestamp.is_some_and(|stamp| stamp.abs_diff(*ms) > PROMPT_MS);
        let counted_ms = corrected.or(msg.timestamp.filter(is_far)).filter(|_| !details.imported);
        let (msg, files) = (
            Message { seq: None, term: None, timestamp, ..msg }.into(),
            self.files.copies_of(details.extras.picture(), &details.files),
        );
        Body::Said { msg, counted_ms, is_imported, marks: details.into(), files }
    }
}
