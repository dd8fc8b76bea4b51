//! What a home gives the next one in a [hand-over](super::moves), besides records, rows and files.

use std::collections::BTreeMap;
use std::ops::Bound::Unbounded;

use super::directory::{Class, Subject};
use super::moves::Tenure;
use super::views::{Router, Stamps};
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId};
use crate::protocol::content::timer::Timer;
use crate::protocol::content::{InboxItem, ReadPosition, Reason};
pub(crate) use crate::protocol::sites::changes::{Mark, Parcel};
use crate::server::chat_state::marks::Followed;
use crate::server::chat_state::marks::threads::ThreadMarker;
use crate::server::chat_state::rooms::members::Rank;
use crate::server::chat_state::store::{MessageStore, Read, WhichRooms};
use crate::server::chat_state::upgrade::RulesVersion::V0_8;
use crate::server::chat_state::upgrade::RulesVersion::{V0_7, V0_10};
use crate::server::chat_state::{MarkEditor, Overview};
use crate::server::planted::ChatFault;

/// The most replies, changes and deletions that are skipped to find the first unread message of a room.
const SKIPPED_MAX: usize = 200;

/// The most replies that a parcel lists from the markers of threads. Any further thread keeps only its last reply as unread.
const REPLIES_MAX: usize = 10_000;

impl Parcel {
    /// Replaces each mark after the first `done` ones, and counts it. So a call after a miss continues.
    pub(crate) fn translate(
        &mut self,
        done: &mut usize,
        by: impl Fn(&str, &Mark) -> Read<Mark>,
    ) -> Read<()> {
        for (room_id, mark) in self.marks.iter_mut().chain(&mut self.threads).skip(*done) {
            *mark = by(room_id, mark)?;
            *done += 1;
        }
        self.threads.retain(|(_, mark)| !matches!(mark, Mark::Thread(0, _)));
        Ok(())
    }
}

/// A parcel whose marks are getting stamps. That reads blocks, so it continues after a miss.
#[derive(Debug)]
pub(crate) struct Packing {
    pub(crate) parcel: Parcel,
    /// The account's choices to follow a thread, by the roots that are not found yet. A choice names no room.
    choices: BTreeMap<Index, bool>,
    /// The rooms that may have these roots. The last one is searched next, from the root `sought_from` on.
    rooms: Vec<RoomId>,
    sought_from: Index,
    /// The account's read markers, by room.
    markers: BTreeMap<RoomId, ReadPosition>,
    /// The markers of the account's threads whose replies are not among the marks yet, each with its root.
    unread_threads: Vec<(Index, ThreadMarker)>,
    /// The number of marks that have their stamps.
    packed: usize,
}

impl Packing {
    /// Returns the rooms of the followed threads, whose rows the next home needs first.
    pub(crate) fn finish(&mut self, stamps: Stamps) -> Read<Vec<Subject>> {
        while let Some((root, marker)) = self.unread_threads.last() {
            let room_id = &marker.last.room_id;
            let replies = stamps.messages.details(room_id, *root)?.replies;
            let earlier = marker.unread_among(&replies).rev().skip(1);
            let earlier = earlier.take(REPLIES_MAX.saturating_sub(self.parcel.marks.len()));
            let items = earlier.map(|index| InboxItem { index, ..marker.last.clone() });
            self.parcel.marks.extend(items.map(|item| (room_id.clone(), Mark::Inbox(item))));
            self.unread_threads.pop();
        }
        while let Some(room_id) = self.rooms.last() {
            let last = stamps.messages.summary(room_id).map_or(0, |room| room.last);
            while let Some((&root, &follows)) =
                self.choices.range(self.sought_from..).next().filter(|(root, _)| **root <= last)
            {
                if stamps.stamp_at(room_id, root)? > 0 {
                    self.choices.remove(&root);
                    self.parcel.threads.push((room_id.clone(), Mark::Thread(root, follows)));
                }
                self.sought_from = root + 1;
            }
            self.rooms.pop();
            self.sought_from = 0;
        }
        self.parcel.translate(&mut self.packed, |room_id, mark| {
            stamps.pack(room_id, mark, self.markers.get(room_id).copied())
        })?;
        Ok(self.parcel.threads.iter().map(|(room_id, _)| Class::Rows.of(room_id)).collect())
    }
}

impl Mark {
    /// Replaces the number of each message by `exact`, and that of each boundary by `up_to`.
    fn translated(
        &self,
        exact: impl Fn(u64) -> Read<u64>,
        up_to: impl Fn(u64) -> Read<u64>,
    ) -> Read<Self> {
        let optional = |it: Option<u64>| Ok(it.map(&exact).transpose()?.filter(|it| *it > 0));
        Ok(match self.clone() {
            Self::Known(at) => Self::Known(up_to(at)?),
            Self::Listed(it, ms) => Self::Listed(
                Followed {
                    since: up_to(it.since)?,
                    unread_from: optional(it.unread_from)?,
                    announced_after: if it.announced_after > 0 {
                        up_to(it.announced_after)?
                    } else {
                        0
                    },
                    ..it
                },
                ms,
            ),
            timer @ Self::Timer(_) => timer,
            Self::Saved(at) => Self::Saved(exact(at)?),
            Self::Thread(root, follows) => Self::Thread(exact(root)?, follows),
            Self::Inbox(it) => Self::Inbox(InboxItem {
                index: exact(it.index)?,
                thread: optional(it.thread)?,
                // A server of version 0.6 at the next site would drop it.
                added_ms: None,
                added_index: None,
                ..it
            }),
        })
    }
}

impl Stamps<'_> {
    fn pack(self, room_id: &str, mark: &Mark, marker: Option<ReadPosition>) -> Read<Mark> {
        let mut mark = mark.clone();
        if let (Mark::Listed(followed, _), Some(marker)) = (&mut mark, marker) {
            // After an earlier move, the mark stands at a copy that may have the time of the marker.
            let exact = marker.up_to.filter(|_| followed.unread_from.is_some());
            let read = exact.map_or_else(|| marker.last_read(self.messages, room_id), Ok)?;
            followed.since = followed.since.max(read);
        }
        let up_to = |index| {
            let next = self.next_row(room_id, index)?;
            Ok(next.map_or(self.last_stamp(room_id), |(_, stamp)| stamp.saturating_sub(1)))
        };
        mark.translated(|index| self.stamp_at(room_id, index), up_to)
    }

    pub(crate) fn localise(self, room_id: &str, mark: &Mark) -> Read<Mark> {
        let mut mark =
            mark.translated(|it| self.index_of(room_id, it), |it| self.index_up_to(room_id, it))?;
        // The messages of a first copy do not count as unread by themselves.
        if let Mark::Listed(followed, _) = &mut mark
            && followed.unread_from.is_none()
        {
            followed.unread_from = self.first_copied_after(room_id, followed.since)?;
        }
        Ok(mark)
    }

    /// The first message after the index `after` that its room shows, if that has come with a first copy.
    fn first_copied_after(self, room_id: &str, mut after: Index) -> Read<Option<Index>> {
        for _ in 0..SKIPPED_MAX {
            let Some((next, _)) = self.next_row(room_id, after)? else { break };
            after = next.seq();
            let details = self.messages.details(room_id, after)?;
            let was_imported = details.origin.map_or(details.imported, |origin| origin.imported);
            if next.is_message() && details.only_in_thread().is_none() && !was_imported {
                return Ok(details.imported.then_some(after));
            }
        }
        Ok(None)
    }
}

impl Router<'_> {
    /// The rooms and conversations that the next home of `subject` must have.
    pub(crate) fn rooms_of(self, subject: &Subject) -> Vec<RoomId> {
        let (state, user) = (self.0, &*subject.name);
        match subject.class {
            Class::Room => vec![subject.name.as_str().into()],
            Class::Person => {
                let mut rooms = state.rooms.rooms_of(user, Rank::Joined);
                rooms.extend(
                    state
                        .messages
                        .history()
                        .rooms(WhichRooms::Conversations { user, after: 0 })
                        .cloned(),
                );
                rooms.extend(state.marks.saved(user).map(|it| it.0.into()));
                rooms.extend(
                    Overview(state)
                        .inbox_items(user)
                        .into_iter()
                        .map(|(item, _)| item.room_id.clone()),
                );
                rooms.retain(|it| partners(it).is_some() || state.rights().is_notified(user, it));
                rooms.into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// Begins the parcel for `subject`.
    pub(crate) fn packing(self, subject: &Subject, tenure: Tenure) -> Packing {
        let (state, user, parcel) = (self.0, &*subject.name, self.parcel(subject, tenure));
        let marks = state.marks.by_user().get(user).filter(|_| parcel.logins.is_some());
        let choices: BTreeMap<_, _> = marks.map_or_default(|marks| marks.threads.clone());
        let mut rooms = Vec::new();
        if !choices.is_empty() {
            // A person can follow a thread in a public room without being its member.
            let own = self.rooms_of(subject);
            let all = state.messages.history().rooms(WhichRooms::Public((Unbounded, Unbounded)));
            let is_other = |room_id: &&RoomId| {
                state.rights().is_notified(user, room_id) && own.binary_search(room_id).is_err()
            };
            rooms.extend(all.filter(is_other).cloned());
            rooms.extend(own);
        }
        let markers = state.marks.read_markers(user);
        let unread_threads = marks.map_or_default(|marks| marks.thread_markers.clone());
        let unread_threads = unread_threads.into_iter().collect();
        Packing { parcel, choices, rooms, sought_from: 0, markers, unread_threads, packed: 0 }
    }

    /// The parcel for `subject`, with the indexes of this site, and without its threads.
    fn parcel(self, subject: &Subject, tenure: Tenure) -> Parcel {
        let (state, user, is_last) = (self.0, &*subject.name, tenure.is_frozen);
        let (intake, logins, marks, threads, retentions) = Default::default();
        let mut parcel =
            Parcel { subject: subject.clone(), tenure, intake, logins, marks, threads, retentions };
        if !is_last || ChatFault::EmptyParcel.is_planted() {
            return parcel;
        }
        let rooms = self.rooms_of(subject);
        let own = rooms.iter().filter(|it| partners(it).is_some_and(|it| it.0 == user));
        let subjects: Vec<_> = own.map(|it| Class::Room.of(it)).chain([subject.clone()]).collect();
        parcel.intake = state.sites.intake.part(&subjects);
        let Some(account) = state.account(user).filter(|_| subject.class == Class::Person) else {
            return parcel;
        };
        parcel.logins = Some(account.clone().into());
        for room_id in rooms {
            let unlisted =
                Followed { notify: state.rooms.default_notify(&room_id), ..Followed::default() };
            let listed =
                state.marks.followed(user, &room_id).or(partners(&room_id).map(|_| unlisted));
            // The parcel has the earlier announcements as items.
            let announced_after = if state.now.has_rules(V0_10) { state.now.index } else { 0 };
            let listed = listed.map(|followed| Followed { announced_after, ..followed });
            let listed = listed.map(|it| Mark::Listed(it, state.marks.read_until(user, &room_id)));
            let marks = [Mark::Known(state.now.index)].into_iter().chain(listed);
            parcel.marks.extend(marks.map(|it| (room_id.clone(), it)));
        }
        parcel
            .marks
            .extend(state.marks.saved(user).map(|(room_id, at)| (room_id.into(), Mark::Saved(at))));
        let inbox = Overview(state)
            .inbox_items(user)
            .into_iter()
            .map(|(item, is_read)| InboxItem { is_read, ..item.clone() })
            .filter(|it| it.reason != Reason::Invitation);
        parcel.marks.extend(inbox.map(|it| (it.room_id.clone(), Mark::Inbox(it))));
        parcel.marks.extend(
            state.marks.timers(user).iter().map(|it| (RoomId::default(), Mark::Timer(it.clone()))),
        );
        parcel
    }
}

impl MarkEditor<'_> {
    /// Gives the account `user` the `marks` that it had at its former home.
    pub(super) fn unpack(&mut self, user: &str, marks: Vec<(RoomId, Mark)>) {
        let mut own = self.marks.by_user().get(user).map_or_default(|it| (**it).clone());
        own.inbox.retain(|it| it.reason != Reason::Invitation);
        let mut timers = Vec::new();
        for (room_id, mark) in marks {
            match mark {
                Mark::Known(last) => {
                    own.inbox.retain(|it| it.room_id != room_id || it.index > last);
                }
                Mark::Listed(it, _)
                    if own.followed.contains_key(&room_id)
                        || self.rooms.member(user, &room_id).is_some()
                        || partners(&room_id).is_some() =>
                {
                    own.followed.insert(room_id, it);
                }
                Mark::Timer(timer) => {
                    let quote = timer.quote.filter(|_| self.now.has_rules(V0_7));
                    let link_preview = timer.link_preview.filter(|_| self.now.has_rules(V0_8));
                    timers.push(Timer { quote, link_preview, ..timer }.under(self.now));
                }
                Mark::Saved(index @ 1..) => _ = own.saved.insert(index, room_id),
                Mark::Thread(root, follows) => _ = own.threads.insert(root, follows),
                Mark::Inbox(item) if item.index > 0 => own.inbox.push(item),
                _ => {}
            }
        }
        own.inbox.sort_by_key(|it| it.index);
        own.inbox.dedup_by_key(|it| it.index);
        self.marks.replace(user, Some(own.into()));
        self.marks.set_timers(user, timers);
        self.marks.set_received(user, Some(self.now.ms));
    }

    /// The account `user` has another home now, and has only its list of rooms here.
    pub(super) fn keep_list_only(&mut self, user: &str) {
        let mut own = self.marks.by_user().get(user).map_or_default(|it| (**it).clone());
        (own.inbox, own.thread_markers, own.saved, own.threads, own.timers) = Default::default();
        self.marks.replace(user, Some(own.into()));
    }
}
