//! The questions to a room. Each reads only the blocks whose numbers do not answer it: mostly one.

use std::collections::{BTreeMap, BTreeSet};

use super::super::block::{Head, entry_of};
use super::super::times::Times;
use super::super::{Details, Following, Item, Key, Read, Seek};
use super::Room;
use super::outline::{Outlined, messages_in};
use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::bots::Moment;
use crate::server::chat_state::marks::writing::keeps_unread;
use crate::server::packed::{Row, Rows};

/// At most this many messages of one user with the same id, from different sessions, are found: the latest.
const SAME_ID_MAX: usize = 8;
/// How many blocks are read at once when a message is looked for by its id alone.
const READ_AHEAD: usize = 8;
/// How many parts are searched for a user's own messages among the unread ones. Earlier own messages count as unread.
const OWN_PARTS_MAX: usize = 4;
/// How many parts are read to count imported messages. In later parts, own messages are counted too.
const IMPORTED_PARTS_MAX: usize = 4;

/// A search for the last messages without replies ends when it has read this many bytes. The cache must hold them all.
const SEARCHED_BYTES_MAX: usize = 512 * 1024;

impl Room {
    /// The positions of the parts with an entry after the index `after`.
    fn parts_after(&self, after: Index) -> impl DoubleEndedIterator<Item = usize> {
        (self.part_after(after)..=self.blocks.len()).filter(move |at| self.head(*at).last > after)
    }

    /// The first entry after the index `after` in the part at `at` that `is_wanted`.
    fn first_in(
        &self,
        at: usize,
        after: Index,
        is_wanted: impl Fn(&Item) -> bool,
    ) -> Read<Option<Item>> {
        let head = self.head(at);
        let first = Item::Message(head.first);
        if after < head.first
            && head.tombstones == 0
            && head.last_deletion == 0
            && is_wanted(&first)
        {
            return Ok(Some(first));
        }
        Ok(self
            .rows(at)?
            .iter_from(after.saturating_add(1))
            .map(|row| entry_of(&row))
            .find(is_wanted))
    }

    /// See [`MessageStore::seek`](super::super::MessageStore::seek).
    pub(in super::super) fn seek(&self, seek: Seek) -> Read<Option<Item>> {
        let after = match seek {
            Seek::Entry { after } | Seek::Message { after } => after,
            Seek::Last { count, before } => return self.first_of_last_before_index(count, before),
        };
        let takes_any = matches!(seek, Seek::Entry { .. });
        for at in self.parts_after(after).filter(|at| takes_any || self.head(*at).messages > 0) {
            if let Some(found) = self.first_in(at, after, |it| takes_any || it.is_message())? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn first_of_last_before_index(&self, mut count: usize, before: Index) -> Read<Option<Item>> {
        let Some(last) = before.checked_sub(1).filter(|_| count > 0) else {
            return self.seek(Seek::Entry { after: before.saturating_sub(1) });
        };
        for at in (0..=self.part_after(last)).rev() {
            let head = self.head(at);
            let messages = head.messages as usize;
            if head.first > last || messages == 0 {
                continue;
            }
            if head.last <= last && messages < count {
                count -= messages;
                continue;
            }
            let rows = self.rows(at)?;
            let entries =
                rows.iter_from(0).take_while(|row| row.seq <= last).map(|it| entry_of(&it));
            let said: Vec<Item> = entries.filter(|entry| entry.is_message()).collect();
            match said.len().checked_sub(count) {
                Some(first) => return Ok(said.get(first).copied()),
                None => count -= said.len(),
            }
        }
        self.seek(Seek::Entry { after: 0 })
    }

    /// See [`MessageStorage::last_without_replies`](super::super::MessageStorage::last_without_replies).
    pub(in super::super) fn last_without_replies(
        &self,
        mut count: usize,
        before: Index,
    ) -> Read<(Index, bool)> {
        let is_earlier = |at: &usize| {
            self.head(*at).messages > 0
                && self.head(*at).first < before
                && !self.has_only_replies(*at)
        };
        let (mut first, mut bytes) = (before, 0);
        for at in (0..=self.part_after(before)).rev().filter(is_earlier) {
            let head = self.head(at);
            if count == 0 || bytes >= SEARCHED_BYTES_MAX {
                return Ok((first, count > 0));
            }
            if head.amount().quiet == 0 && head.last < before && (head.messages as usize) < count {
                (first, count) = (head.first, count - head.messages as usize);
                continue;
            }
            let rows = self.rows(at)?;
            let earlier = rows.iter_from(0).take_while(|row| row.seq < before);
            let shown =
                earlier.filter(|row| entry_of(row).is_message() && !self.is_only_in_thread(row));
            let shown: Vec<Index> = shown.map(|row| row.seq).collect();
            if let Some(skipped) = shown.len().checked_sub(count) {
                return Ok((shown[skipped], false));
            }
            (first, count, bytes) = (head.first, count - shown.len(), bytes + rows.bytes());
        }
        Ok((if count == 0 { first } else { 0 }, false))
    }

    /// Whether the numbers of the part at `at` tell that its room shows none of its messages.
    fn has_only_replies(&self, at: usize) -> bool {
        self.forgotten == 0 && self.head(at).has_only_replies()
    }

    /// Whether `row` is a reply that its room does not show.
    fn is_only_in_thread(&self, row: &Row) -> bool {
        Details::are_quiet(row.details)
            && Details::of_bytes(row.details)
                .only_in_thread()
                .is_some_and(|root| root > self.forgotten)
    }

    /// See [`MessageStore::would_discard`](super::super::MessageStore::would_discard).
    pub(in super::super) fn would_discard(&self, after: Index, up_to: Index) -> bool {
        self.parts_after(after).filter(|at| self.head(*at).loses(up_to)).any(|at| {
            let is_lost = |entry: &Item| entry.about() <= up_to;
            self.head(at).last <= up_to || self.first_in(at, after, is_lost) != Ok(None)
        })
    }

    /// The last index with a time before `ms`, if that is after `least`. Messages from a clock that was behind count as `times` says.
    pub(in super::super) fn last_before(
        &self,
        ms: u64,
        least: Index,
        times: &Times,
    ) -> Read<Index> {
        let late = self.notes.floors.iter().find(|(_, floor)| *floor >= ms);
        let end = late.map_or(Index::MAX, |(first, _)| *first);
        let may_be_early = |seq: Index| seq < end && times.corrected_time_of(seq) < Some(ms);
        let is_early = |head: &Head| head.has_times() && head.ms.0 < ms && may_be_early(head.first);
        for at in self.parts_after(least).rev().filter(|at| is_early(self.head(*at))) {
            let head = self.head(at);
            if head.ms.1 < ms && head.last != head.last_deletion && may_be_early(head.last) {
                return Ok(head.last);
            }
            let rows = self.rows(at)?;
            let rows = rows.iter_from(least + 1).take_while(|row| row.seq < end);
            if let Some(row) =
                rows.filter(|row| !row.is_bare() && row.ms < ms && may_be_early(row.seq)).last()
            {
                return Ok(row.seq);
            }
        }
        Ok(least)
    }

    /// The index of the message or tombstone with the time `ms` and this id.
    pub(in super::super) fn find_at_time(&self, ms: u64, id: &str) -> Read<Option<Index>> {
        let may_have = |head: &Head| head.has_times() && (head.ms.0..=head.ms.1).contains(&ms);
        let is_it =
            |row: &Row| row.ms == ms && row.without_text().is_some_and(|it| it.message_id == id);
        for at in self.parts_after(0).rev().filter(|at| may_have(self.head(*at))) {
            if let Some(row) = self.rows(at)?.iter_from(0).find(is_it) {
                return Ok(Some(row.seq));
            }
        }
        Ok(None)
    }

    /// The indexes of the messages and tombstones with the time `ms`, in order.
    pub(in super::super) fn indexes_at(&self, ms: u64) -> Read<Vec<Index>> {
        let may_have = |head: &Head| head.has_times() && (head.ms.0..=head.ms.1).contains(&ms);
        let mut indexes = Vec::new();
        self.visit_parts(self.parts_after(0).filter(|at| may_have(self.head(*at))), 0, |row| {
            indexes.extend((row.ms == ms && !row.is_bare()).then_some(row.seq));
            true
        })?;
        Ok(indexes)
    }

    /// See [`MessageStorage::moments_of`](super::super::MessageStorage::moments_of).
    pub(in super::super) fn moments_of(
        &self,
        indexes: &BTreeSet<Index>,
    ) -> Read<BTreeMap<Index, Moment>> {
        let (mut counts, mut moments) = (BTreeMap::new(), BTreeMap::new());
        let parts: BTreeSet<usize> = indexes.iter().filter_map(|seq| self.part_of(*seq)).collect();
        let (Some(first), Some(last)) = (indexes.first(), indexes.last()) else {
            return Ok(moments);
        };
        self.visit_parts(parts.into_iter(), first.saturating_sub(1), |row| {
            counts.extend((!row.is_bare() && indexes.contains(&row.seq)).then_some((row.ms, 0)));
            row.seq < *last
        })?;
        let may_have = |head: &Head| {
            head.has_times()
                && counts.range(head.ms.0..).next().is_some_and(|(ms, _)| *ms <= head.ms.1)
        };
        let parts: Vec<usize> = self.parts_after(0).filter(|at| may_have(self.head(*at))).collect();
        self.visit_parts(parts.into_iter(), 0, |row| {
            if let Some(count) = counts.get_mut(&row.ms).filter(|_| !row.is_bare()) {
                moments.extend(
                    indexes.contains(&row.seq).then_some((row.seq, Moment(row.ms, *count))),
                );
                *count += 1;
            }
            row.seq < *last
        })?;
        Ok(moments)
    }

    /// Counts the entries after the index `after`.
    pub(in super::super) fn following(&self, after: Index) -> Read<Following> {
        let mut amount = super::Amount::default();
        for at in self.parts_after(after) {
            if after < self.head(at).first {
                amount = amount.plus(self.head(at).amount());
                continue;
            }
            let mut rest = Head::default();
            for row in self.rows(at)?.iter_from(after.saturating_add(1)) {
                rest.add(entry_of(&row), row.ms, "", row.details);
            }
            amount = amount.plus(rest.amount());
        }
        // Each tombstone is followed by its deletion: neither is news.
        let news = amount.messages + amount.deletions.saturating_sub(amount.tombstones);
        let (messages, unread) = (amount.messages, amount.messages.saturating_sub(amount.quiet));
        Ok(Following { entries: amount.entries(), changes: amount.changes, messages, unread, news })
    }

    /// The messages after the index `after` in the part at `at`.
    fn outlined(&self, at: usize, after: Index) -> Read<Vec<Outlined>> {
        let is_later = |(index, _): &Outlined| *index > after;
        Ok(match self.notes.outline.as_ref().filter(|_| at + 1 == self.blocks.len()) {
            Some(outline) => outline.messages(self.head(at)).filter(is_later).collect(),
            None => messages_in(&*self.rows(at)?).filter(is_later).collect(),
        })
    }

    /// See [`MessageStorage::count_unread`](super::super::MessageStorage::count_unread).
    pub(in super::super) fn count_unread(&self, after: Index) -> Read<u64> {
        let of_part = |at: usize| {
            let amount = self.head(at).amount();
            let all = amount.messages.saturating_sub(amount.quiet);
            if all == 0 || after < self.head(at).first {
                return Ok(all);
            }
            Ok(self.outlined(at, after)?.iter().filter(|(_, is_quiet)| !is_quiet).count() as u64)
        };
        self.parts_after(after).map(of_part).sum()
    }

    /// See [`MessageStorage::count_own`](super::super::MessageStorage::count_own).
    pub(in super::super) fn count_own(&self, user: &str, after: Index) -> Read<u64> {
        let last_own = self.notes.senders.get(user).map(|(_, last)| *last);
        let Some(last_own) = last_own.filter(|last| *last > after) else { return Ok(0) };
        let parts = self.parts_after(after).rev().filter(|at| self.head(*at).first <= last_own);
        let is_own = |said: Message| said.sender_id == user && keeps_unread(&said);
        let mut count = 0;
        self.visit_parts(parts.take(OWN_PARTS_MAX), after, |row| {
            let is_counted = entry_of(&row).is_message() && !Details::are_quiet(row.details);
            count += u64::from(is_counted && row.without_text().is_some_and(is_own));
            true
        })?;
        Ok(count)
    }

    /// See [`MessageStorage::count_imported`](super::super::MessageStorage::count_imported).
    pub(in super::super) fn count_imported(&self, user: &str, after: Index) -> Read<u64> {
        let mut parts = self.parts_after(after).filter(|at| self.head(*at).imported() > 0);
        let mut count = 0;
        self.visit_parts(parts.by_ref().take(IMPORTED_PARTS_MAX), after, |row| {
            if entry_of(&row).is_message() && Details::are_quiet(row.details) {
                let is_own = row.without_text().is_some_and(|said| said.sender_id == user);
                count +=
                    u64::from(!is_own && Details::of_bytes(row.details).only_in_thread().is_none());
            }
            true
        })?;
        Ok(count + parts.map(|at| self.head(at).imported()).sum::<u64>())
    }

    /// `after`, or the last of the replies and imported messages that follow it before any unread message.
    pub(in super::super) fn last_quiet(&self, mut after: Index) -> Read<Index> {
        for at in self.parts_after(after) {
            let amount = self.head(at).amount();
            if amount.quiet == 0 && after < self.head(at).first && amount.messages > 0 {
                break;
            }
            if amount.messages <= amount.quiet {
                after = after.max(self.head(at).last);
                continue;
            }
            for (index, is_quiet) in self.outlined(at, after)? {
                if !is_quiet {
                    return Ok(after);
                }
                after = index;
            }
        }
        Ok(after)
    }

    /// The details of the entry at the index `seq`. A reply whose root was discarded is an ordinary message.
    pub(in super::super) fn details(&self, seq: Index) -> Read<Details> {
        let Some(at) = self.part_of(seq) else { return Ok(Details::default()) };
        let rows = self.rows(at)?;
        let row = rows.iter_from(seq).next().filter(|row| row.seq == seq);
        let details = row.map_or_default(|row| self.cache.details(row.details));
        Ok(Details { thread: details.thread.filter(|root| *root > self.forgotten), ..details })
    }

    /// See [`MessageStorage::next_reactions`](super::super::MessageStorage::next_reactions).
    pub(in super::super) fn next_reactions(
        &self,
        user: &str,
        after: Index,
    ) -> Read<Option<(Vec<Item>, Index)>> {
        let next = self.parts_after(after).find(|at| self.head(*at).amount().may_have_reactions());
        let Some(at) = next else { return Ok(None) };
        let rows = self.rows(at)?;
        let is_own = |row: &Row| Details::of_bytes(row.details).has_reaction_of(user);
        let own = rows.iter_from(after + 1).filter(is_own).map(|row| entry_of(&row));
        Ok(Some((own.collect(), self.head(at).last)))
    }

    /// The message or tombstone at the index `seq`.
    pub(super) fn at_index(&self, seq: Index, has_text: bool) -> Read<Option<Message>> {
        let Some(at) = self.part_of(seq) else { return Ok(None) };
        Ok(self
            .rows(at)?
            .iter_from(seq)
            .next()
            .filter(|row| row.seq == seq)
            .and_then(|row| if has_text { row.to_message() } else { row.without_text() }))
    }

    pub(super) fn without_text_at(&self, seq: Index) -> Read<Option<Message>> {
        self.at_index(seq, false)
    }

    /// See [`MessageStore::find`](super::super::MessageStore::find).
    pub(in super::super) fn find(&self, key: Key) -> Read<Vec<Message>> {
        let (user, message_id) = match key {
            Key::Index(seq) => {
                return self.at_index(seq, true).map(Vec::from_iter);
            }
            Key::WithoutText(seq) => return self.without_text_at(seq).map(Vec::from_iter),
            Key::Id { user, message_id } => (user, message_id),
        };
        let (own, mut found) = (self.blocks.partition_point(super::Block::is_shared), Vec::new());
        for at in (own..=self.blocks.len()).rev() {
            let may_have = self.blocks.get(at).is_none_or(|it| it.may_have(user, message_id));
            if may_have && found.len() < SAME_ID_MAX {
                found.splice(..0, with_id(&*self.rows(at)?, user, message_id));
            }
        }
        Ok(found.split_off(found.len().saturating_sub(SAME_ID_MAX)))
    }

    /// See [`MessageStore::find_older`](super::super::MessageStore::find_older).
    pub(in super::super) fn find_older(
        &self,
        (user, message_id): (&str, &str),
        before: &mut Index,
    ) -> Read<Option<Vec<Message>>> {
        let end = self.blocks.partition_point(|it| it.is_shared() && it.head.first < *before);
        let Some(at) = end.checked_sub(1) else { return Ok(None) };
        let rows = self.rows(at).inspect_err(|_| {
            (at.saturating_sub(READ_AHEAD - 1)..at).for_each(|earlier| _ = self.rows(earlier));
        })?;
        *before = self.head(at).first;
        Ok(Some(with_id(&rows, user, message_id)))
    }

    /// Calls `visit` for the rows after the index `after`, in order, until it returns false. Skips the blocks that have only deletions, so that
    /// the size of a page bounds the blocks that it needs. If it `skips_replies`, it may do the same with those.
    pub(in super::super) fn visit_messages(
        &self,
        (after, skips_replies): (Index, bool),
        visit: impl FnMut(Row) -> bool,
    ) -> Read<()> {
        self.visit_parts(
            self.parts_after(after).filter(|at| {
                self.head(*at).has_times() && !(skips_replies && self.has_only_replies(*at))
            }),
            after,
            visit,
        )
    }

    /// See [`MessageStorage::visit_end`](super::super::MessageStorage::visit_end).
    pub(in super::super) fn visit_end(
        &self,
        blocks: usize,
        mut visit: impl FnMut(Row, Details),
    ) -> Read<()> {
        self.visit_parts(self.parts_after(0).rev().take(blocks + 1), self.forgotten, |row| {
            if entry_of(&row).is_message() {
                visit(row, Details::of_bytes(row.details));
            }
            true
        })
    }

    fn visit_parts(
        &self,
        parts: impl Iterator<Item = usize>,
        after: Index,
        mut visit: impl FnMut(Row) -> bool,
    ) -> Read<()> {
        for at in parts {
            if !self.rows(at)?.iter_from(after.saturating_add(1)).all(&mut visit) {
                break;
            }
        }
        Ok(())
    }

    /// Like that, with all rows, for a caller that may wait for the disk. Ends at a block that [cannot be read](super::Cache::unreadable).
    pub(in super::super) fn visit_patiently(
        &self,
        mut after: Index,
        mut visit: impl FnMut(Row) -> bool,
    ) {
        let _ = self.cache.patiently(|| {
            self.visit_parts(self.parts_after(after), after, |row| {
                after = row.seq;
                visit(row)
            })
        });
    }
}

/// The last messages and tombstones of `user` with this id in `rows`, with empty texts.
fn with_id(rows: &Rows, user: &str, message_id: &str) -> Vec<Message> {
    let mut found: Vec<Row> =
        rows.iter_from(0).filter(|row| row.has_id(user, message_id)).collect();
    let last = found.split_off(found.len().saturating_sub(SAME_ID_MAX));
    last.into_iter().filter_map(Row::without_text).collect()
}
