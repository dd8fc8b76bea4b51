//! The marker of a followed thread that has unread replies. It needs the rules of 0.10.
//!
//! The replies after the marker are unread, however many they are. Their number is kept beside the marker, so that a list of rooms reads no
//! block. A thread that is read has no marker: its next reply makes one.

use serde::{Deserialize, Serialize};

use super::Marks;
use super::inbox::ITEMS_MAX;
use crate::domain::{Index, UserId};
use crate::protocol::content::{InboxItem, ReadThread};
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::{MarkEditor, Relation};

/// See the module.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct ThreadMarker {
    /// The replies up to this index are read.
    pub(crate) read: Index,
    /// The last unread reply. It names no sender, because a deletion makes an earlier reply the last one.
    pub(crate) last: InboxItem,
    /// The number of unread replies.
    pub(crate) unread: u64,
    /// The later replies that are not unread: the account's own, and those that the room shows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    skipped: Vec<Index>,
}

impl ThreadMarker {
    /// Whether the reply at `index` is among the unread ones.
    pub(crate) fn counts(&self, index: Index) -> bool {
        self.read < index && index <= self.last.index && self.skipped.binary_search(&index).is_err()
    }

    /// The unread ones among all `replies` of the thread.
    pub(crate) fn unread_among(&self, replies: &[Index]) -> impl DoubleEndedIterator<Item = Index> {
        replies.iter().copied().filter(|index| self.counts(*index))
    }

    /// Counts the unread ones among all `replies` of the thread, without a look at each.
    fn count(&mut self, replies: &[Index]) {
        self.skipped.retain(|index| *index > self.read && replies.binary_search(index).is_ok());
        let up_to = |all: &[Index], last: Index| all.partition_point(|index| *index <= last);
        let later = replies[..up_to(replies, self.last.index)].get(up_to(replies, self.read)..);
        let later = later.unwrap_or_default();
        self.unread = (later.len() - up_to(&self.skipped, self.last.index)) as u64;
        let last = self.unread_among(later).next_back();
        self.last.index = last.unwrap_or(self.last.index);
    }
}

/// The accounts that have a marker in each thread, by its root.
pub(super) type ThreadReaders = Relation<Index, UserId>;

impl Marks {
    /// The markers of `user`, each with the root of its thread.
    pub(crate) fn thread_markers(
        &self,
        user: &str,
    ) -> impl Iterator<Item = (Index, &ThreadMarker)> + use<'_> {
        let markers = self.by_user.get(user).into_iter().flat_map(|rooms| &rooms.thread_markers);
        markers.map(|(root, marker)| (*root, marker))
    }

    pub(crate) fn thread_marker(&self, user: &str, root: Index) -> Option<&ThreadMarker> {
        self.by_user.get(user)?.thread_markers.get(&root)
    }

    pub(super) fn take_thread_marker(&mut self, user: &str, root: Index) -> Option<ThreadMarker> {
        self.thread_marker(user, root)?;
        self.thread_readers.set(root, user.into(), false);
        self.change(user).thread_markers.remove(&root)
    }

    /// The reply at `index` does not count for the readers of the thread that it `is_skipped_by`.
    pub(super) fn skip_reply(
        &mut self,
        root: Index,
        index: Index,
        is_skipped_by: impl Fn(&UserId) -> bool,
    ) {
        let users = self.thread_readers.of(root).filter(|user| is_skipped_by(user));
        for user in users.cloned().collect::<Vec<_>>() {
            let marker = self.change(&user).thread_markers.entry(root);
            marker.and_modify(|marker| marker.skipped.push(index));
        }
    }
}

impl MarkEditor<'_> {
    /// `reply` is the last of the `replies` to `root`, and is unread for `user`.
    pub(super) fn add_reply(
        &mut self,
        user: &str,
        root: Index,
        reply: &InboxItem,
        replies: &[Index],
    ) {
        if self.marks.thread_marker(user, root).is_none() {
            self.prune_thread_markers(user);
            self.marks.thread_readers.set(root, user.into(), true);
        }
        let last = InboxItem { by: UserId::default(), ..reply.clone() };
        let marker = self.marks.change(user).thread_markers.entry(root);
        let marker = marker.or_insert_with(|| ThreadMarker {
            read: reply.index - 1,
            last: last.clone(),
            unread: 0,
            skipped: Vec::new(),
        });
        marker.last = last;
        marker.count(replies);
    }

    /// Drops the oldest marker of `user` if retention has dropped its root, or if a bot has too many.
    fn prune_thread_markers(&mut self, user: &str) {
        let Some((root, oldest)) = self.marks.thread_markers(user).next() else { return };
        if root <= self.messages.forgotten_in(&oldest.last.room_id)
            || self.is_bot(user) && self.marks.thread_markers(user).nth(ITEMS_MAX - 1).is_some()
        {
            self.marks.take_thread_marker(user, root);
        }
    }

    /// Applies a READ_THREAD in `room_id`. Returns whether anything was unread.
    pub(crate) fn read_thread(&mut self, user: &str, room_id: &str, read: ReadThread) -> bool {
        let ReadThread { index: root, up_to } = read;
        let of_items =
            self.marks.mark_read(user, |item| item.thread == Some(root) && item.index <= up_to);
        let of_announcements = self.marks.read_announcements(user, room_id, read);
        let marker = self.marks.thread_marker(user, root).filter(|marker| marker.read < up_to);
        let Some(last) = marker.map(|marker| marker.last.clone()) else {
            return of_items || of_announcements;
        };
        if up_to >= last.index {
            self.marks.take_thread_marker(user, root);
            self.keep_as_read(user, last);
        } else if last.room_id == room_id {
            let marker = self.marks.change(user).thread_markers.entry(root);
            marker.and_modify(|marker| marker.read = up_to);
            self.recount_thread(room_id, root, vec![user.into()]);
        }
        true
    }

    /// The message at `index` of `room_id` was deleted, and may have been an unread reply.
    pub(crate) fn remove_reply(&mut self, room_id: &str, index: Index) {
        let details = self.messages.details(room_id, index).expect("the entry was prepared");
        if let Some(root) = details.thread {
            let users = self.marks.thread_readers.of(root).cloned().collect();
            self.recount_thread(room_id, root, users);
        }
    }

    fn recount_thread(&mut self, room_id: &str, root: Index, users: Vec<UserId>) {
        let replies = self.messages.details(room_id, root).expect("the entry was prepared").replies;
        for user in users {
            let Some(marker) = self.marks.change(&user).thread_markers.get_mut(&root) else {
                continue;
            };
            marker.count(&replies);
            if marker.unread == 0 {
                self.marks.take_thread_marker(&user, root);
            }
        }
    }
}
