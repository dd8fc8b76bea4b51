//! A room whose mirror is on another branch than its home, because the home has lost rows and has written others.
//!
//! ```text
//!   home     1 2 ─ 7 8 ─ 3' 4'       adopts the mirror's rows, with new stamps
//!   mirror   1 2 ─ 3 4               then abandons them, withdraws their messages, and copies from 2 on
//! ```
//!
//! A mirror gives up no row before its home has it. That also holds for a room which the mirror may no longer store.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::directory::Class;
use super::dropped::Tail;
use super::rows::{Body, Row, RowMarks};
use super::views::{Mirror, Stamps};
use super::{Sites, Stamp};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::Message;
use crate::protocol::content::{Cause, Reaction, ReadThread};
pub(crate) use crate::protocol::sites::changes::{Identity, Stray};
use crate::server::chat_state::marks::threads::ThreadMarker;
use crate::server::chat_state::messages::details::Details;
use crate::server::chat_state::store::{Key, MessageStore, Read};
use crate::server::chat_state::upgrade::RulesVersion::{V0_7, V0_9};

impl From<&Message> for Identity {
    fn from(msg: &Message) -> Self {
        Self {
            sender: msg.sender_id.clone(),
            session: msg.session.clone(),
            id: msg.message_id.clone(),
        }
    }
}

/// What a mirror has left of another branch of a room.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Abandoned {
    /// Each begins after one index, and ends with another. Its rows have no stamps.
    ranges: Vec<(Index, Index)>,
    /// Whether the last range still has messages.
    has_messages: bool,
    /// The withdrawn messages that people had saved, until they come again.
    saved: Vec<(Identity, UserId)>,
    /// The same for the items that people had read in their inboxes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    read: Vec<(Identity, Vec<UserId>)>,
}

pub(super) type Branches = BTreeMap<RoomId, Abandoned>;

impl Sites {
    /// The index after which the next row of `room_id` with a stamp is sought, instead of `after`.
    pub(super) fn skip_abandoned(&self, room_id: &str, after: Index) -> Index {
        let ranges = self.abandoned.get(room_id).into_iter().flat_map(|it| &it.ranges);
        ranges
            .fold(after, |at, (first, last)| if (*first..*last).contains(&at) { *last } else { at })
    }

    /// The rooms whose messages after an index are to be withdrawn. They take no row until then.
    pub(crate) fn withdrawing(&self) -> impl Iterator<Item = (&RoomId, Index)> {
        let rooms = self.abandoned.iter().filter(|(_, it)| it.has_messages);
        rooms.filter_map(|(room_id, it)| Some((room_id, it.ranges.last()?.0)))
    }

    pub(crate) fn is_withdrawing(&self, room_id: &str) -> bool {
        self.abandoned.get(room_id).is_some_and(|it| it.has_messages)
    }
}

impl Stamps<'_> {
    /// The greatest stamp of `room_id` here that is not above `stamp`, or 0.
    pub(crate) fn floor(self, room_id: &str, stamp: Stamp) -> Read<Stamp> {
        match self.last_stamp(room_id) {
            last if last <= stamp => Ok(last),
            _ => self.stamp_at(room_id, self.index_up_to(room_id, stamp)?),
        }
    }

    /// Whether `stamp` is on this site's branch of `room_id`. Only the home vouches for rows that it has dropped.
    pub(crate) fn knows(self, room_id: &str, stamp: Stamp) -> Read<bool> {
        let (directory, floor) = (&self.sites.directory, self.floor(room_id, stamp)?);
        let (copied, dropped) =
            (self.sites.cursor(room_id).0, directory.rules(room_id).map_or(0, |it| it.dropped.0));
        let may_be_dropped = floor == 0
            && directory.is_own(&Class::Room.of(room_id))
            && (stamp < dropped || stamp < copied && self.messages.forgotten_in(room_id) > 0);
        Ok([floor, copied, dropped].contains(&stamp) || may_be_dropped)
    }

    pub(super) fn identity_at(self, room_id: &str, index: Index) -> Read<Option<Identity>> {
        Ok(self.messages.find(room_id, Key::WithoutText(index))?.last().map(Identity::from))
    }

    /// The index of the message `sought` after the index `after`, or 0. It moves `before` back, so a call after a miss continues.
    pub(crate) fn find(
        self,
        room_id: &str,
        sought: &Identity,
        after: Index,
        before: &mut Index,
    ) -> Read<Index> {
        let (user, message_id) = (&*sought.sender, &*sought.id);
        let is_it = |it: &Message| {
            let is_kept =
                |seq: &Index| *seq > after && self.sites.skip_abandoned(room_id, seq - 1) < *seq;
            it.seq.filter(|seq| it.session == sought.session && is_kept(seq))
        };
        let (mut found, mut next) =
            (Some(self.messages.find(room_id, Key::Id { user, message_id })?), *before);
        while let Some(messages) = found {
            if let Some(index) = messages.iter().rev().find_map(is_it) {
                return Ok(index);
            }
            *before = next;
            found = if next > after {
                self.messages.find_older(room_id, (user, message_id), &mut next)?
            } else {
                None
            };
        }
        Ok(0)
    }

    /// The next rows of `room_id` after the stamp `after`, for a home whose branch leaves this one at `base`.
    pub(crate) fn strays(self, room_id: &str, base: Stamp, after: Stamp) -> Read<Vec<Stray>> {
        let mut strays = Vec::new();
        for row in self.page(room_id, after, true)? {
            let named = if row.target > base { self.index_of(room_id, row.target) } else { Ok(0) };
            match named.and_then(|it| self.identity_at(room_id, it)) {
                Ok(about) => strays.push(Stray { base, row, about }),
                Err(miss) if strays.is_empty() => return Err(miss),
                Err(_) => break,
            }
        }
        Ok(strays)
    }
}

impl RowMarks {
    /// Takes over from the `other` branch what `cause` has changed there. Returns whether its text is the later one.
    fn follow(&mut self, other: &Self, cause: &Cause) -> bool {
        match cause {
            Cause::Edit => {
                let former = self.edited_ms;
                self.edited_ms = former.max(other.edited_ms);
                if former < other.edited_ms {
                    self.extras.panel.clone_from(&other.extras.panel);
                    self.extras.link_preview.take_if(|_| other.extras.link_preview.is_none());
                }
                return former < other.edited_ms;
            }
            Cause::Pin | Cause::Unpin => self.pinned = other.pinned,
            // A vote may have replaced another one.
            Cause::React { by, .. } if other.reactions_of.is_some() => {
                Reaction::replace(&mut self.reactions, by, &other.reactions);
            }
            Cause::React { by, emoji } | Cause::Unreact { by, emoji } => {
                let is_kept =
                    other.reactions.iter().any(|it| it.emoji == *emoji && it.by.contains(by));
                Reaction::set(&mut self.reactions, by, emoji, is_kept);
            }
        }
        false
    }
}

impl Mirror<'_> {
    /// At the home: appends a `row` of another branch as a new one. It was judged there. Its target is an index.
    pub(super) fn adopt(&mut self, room_id: &str, row: Row) {
        if self.sites.cursor(room_id).0 >= self.sites.epochs.stamp(self.now.index) {
            self.sites.begin_epoch(self.now, 0);
        }
        let target = self.messages.message(room_id, row.target).expect("the entry was prepared");
        match (row.body, target.as_ref().filter(|it| it.is_chat())) {
            _ if !self.sites.directory.is_own(&Class::Room.of(room_id)) => {}
            (Body::Said { msg, is_imported, marks, mut files, .. }, _) => {
                files.retain(|it| self.files.is_reserved(it));
                let details = Details { imported: is_imported, ..Details::default() };
                let details = self.marked((room_id, self.now.index), details, marks);
                self.mirror_message(*msg, target.and_then(|it| it.seq), &files, details);
            }
            (Body::Changed { cause: Some(cause), marks, text, .. }, Some(said)) => {
                let details = self.messages.details(room_id, row.target);
                let mut present = RowMarks::from(details.expect("it is in the same row"));
                let is_later = present.follow(&marks, &cause);
                self.mirror_change(
                    said,
                    Some(cause),
                    (present, text.filter(|_| is_later), &[]),
                    Details::default(),
                );
            }
            // The other branch may have removed the card, added one, or closed the poll.
            (Body::Changed { cause: None, marks, files, .. }, Some(said)) => {
                let details = self.messages.details(room_id, row.target);
                let mut present = RowMarks::from(details.expect("it is in the same row"));
                let (card, text) = (marks.extras.link_preview, said.post().text());
                let fits = card
                    .as_ref()
                    .is_none_or(|card| self.now.has_rules(V0_9) && card.is_linked_in(text));
                let has_other_card =
                    fits && card.is_some() != present.extras.link_preview.is_some();
                if has_other_card || marks.extras.is_closed && !present.extras.is_closed {
                    present.extras.link_preview =
                        if has_other_card { card } else { present.extras.link_preview };
                    present.extras.is_closed |= marks.extras.is_closed;
                    self.mirror_change(said, None, (present, None, &files), Details::default());
                }
            }
            (Body::Deleted, Some(_)) => {
                self.mirror_deletion(room_id, row.target, &Details::default());
            }
            _ => {}
        }
    }

    /// The home has all up to the stamp `last`. Goes back to the row `base` with this stamp and index, or drops the room, which ends with `tail`.
    pub(super) fn rewind(
        &mut self,
        room_id: &str,
        last: Stamp,
        base: Option<(Stamp, Index)>,
        tail: Tail,
    ) {
        let (directory, rows) = (&self.sites.directory, Class::Rows.of(room_id));
        match base {
            _ if self.stamps().last_stamp(room_id) != last || directory.is_own(&rows) => {}
            None if !directory.is_held_by(&rows, &directory.own) => {
                if self.now.has_rules(V0_7) && !tail.is_empty() {
                    self.sites.dropped.note(room_id, self.now.index, tail);
                }
                self.drop_room(room_id);
            }
            None => {}
            Some((stamp, index)) => {
                let abandoned = self.sites.abandoned.entry(room_id.into()).or_default();
                abandoned.ranges.retain(|it| it.0 < index);
                abandoned.ranges.push((index, self.now.index));
                abandoned.has_messages = true;
                self.sites.cursors.insert(room_id.into(), (stamp, self.now.index));
                self.sites.untold.subjects.insert(rows);
            }
        }
    }

    pub(super) fn drop_room(&mut self, room_id: &str) {
        // Dropping all blocks reads none.
        self.messages.forget(Some(room_id), self.now.index);
        self.files.drop_messages(Some(room_id), 0, self.now.index);
        self.messages.unpin_all(room_id);
        self.sites.cursors.insert(room_id.into(), (0, self.now.index));
        self.sites.abandoned.remove(room_id);
    }

    /// Deletes the abandoned message at `index`, at this site alone. 0 says that none is left.
    pub(super) fn withdraw(&mut self, room_id: &str, index: Index) {
        let identity = self.stamps().identity_at(room_id, index).expect("the entry was prepared");
        let Some(abandoned) = self.sites.abandoned.get_mut(room_id).filter(|it| it.has_messages)
        else {
            return;
        };
        abandoned.has_messages = index > 0;
        abandoned.ranges.last_mut().into_iter().for_each(|it| it.1 = self.now.index);
        self.sites.cursors.entry(room_id.into()).or_default().1 = self.now.index;
        if let Some(identity) = identity {
            let users = self.marks.by_user().iter().filter(|it| it.1.saved.contains_key(&index));
            abandoned.saved.extend(users.map(|(user, _)| (identity.clone(), user.clone())));
            let readers = self.marks.readers_of_item(index);
            if self.now.has_rules(V0_7) && !readers.is_empty() {
                abandoned.read.push((identity, readers));
            }
            self.mirror_deletion(room_id, index, &Details::default());
        }
    }

    /// `msg` has just reached the inboxes. It stays read for those who had read it on another branch.
    pub(super) fn keep_read(&mut self, msg: &Message) {
        let Some(abandoned) = self.sites.abandoned.get_mut(&msg.room_id) else { return };
        let (seq, identity) = (self.now.index, Identity::from(msg));
        let same = abandoned.read.extract_if(.., |(known, _)| *known == identity);
        for user in same.flat_map(|(_, readers)| readers).collect::<Vec<_>>() {
            self.marks.mark_read(&user, |item| item.index == seq);
            let is_only_reply =
                |(_, marker): &(Index, &ThreadMarker)| marker.unread == 1 && marker.counts(seq);
            let root = self.marks.thread_markers(&user).find(is_only_reply).map(|(root, _)| root);
            if let Some(index) = root {
                let read = ReadThread { index, up_to: seq };
                self.edit_messages().edit_marks().read_thread(&user, &msg.room_id, read);
            }
        }
    }

    /// `msg` is being stored. Those who had saved it on another branch get it back.
    pub(super) fn save_again(&mut self, msg: &Message) {
        let Some(abandoned) = self.sites.abandoned.get_mut(&msg.room_id) else { return };
        let (seq, identity) = (self.now.index, Identity::from(msg));
        for (_, user) in abandoned.saved.extract_if(.., |it| it.0 == identity).collect::<Vec<_>>() {
            if msg.is_chat() && self.people.has_account(&user) {
                _ = self.edit_messages().edit_marks().save(&user, &msg.room_id, seq);
            }
        }
    }
}
