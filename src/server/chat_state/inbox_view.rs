//! The inbox as its owner sees it: the account's own [items](super::marks::inbox), its threads, and the announcements of its rooms.
//!
//! Some items may be of rooms that the account may no longer read.

use std::collections::{BTreeMap, BTreeSet};

use super::Overview;
use super::marks::inbox::ITEMS_MAX;
use super::marks::threads::ThreadMarker;
use super::store::{MessageStore, Read};
use crate::domain::Index;
use crate::protocol::content::{InboxItem, Reason, UnreadThread};

impl<'a> Overview<'a> {
    /// The markers of `user` in threads whose roots are still stored.
    fn open_threads(self, user: &str) -> impl Iterator<Item = &'a ThreadMarker> + use<'a> {
        let markers = self.0.marks.thread_markers(user);
        markers
            .filter(move |(root, marker)| {
                *root > self.0.messages.forgotten_in(&marker.last.room_id)
            })
            .map(|(_, marker)| marker)
    }

    fn announcements(self, user: &str, first: Index) -> Vec<(&'a InboxItem, bool)> {
        let is_here = self.0.sites.has_inbox_of(user);
        if is_here { self.0.marks.announcements_for(user, first) } else { Vec::new() }
    }

    /// The unread items of `user` from the index `first` on, the oldest first. A thread with a marker has only its last reply among them.
    pub(crate) fn unread_items(self, user: &str, first: Index) -> Vec<&'a InboxItem> {
        let own = self.0.marks.inbox(user);
        let is_own =
            |item: &InboxItem| own.binary_search_by_key(&item.index, |own| own.index).is_ok();
        let announced = self.announcements(user, first).into_iter();
        let announced = announced.filter(|(item, is_read)| !is_read && !is_own(item));
        let mut items: Vec<_> = own[own.partition_point(|item| item.index < first)..]
            .iter()
            .filter(|item| !item.is_read)
            .chain(announced.map(|(item, _)| item))
            .chain(self.open_threads(user).map(|marker| &marker.last))
            .filter(|item| item.index >= first)
            .collect();
        items.sort_by_key(|item| (item.index, item.reason == Reason::Reply));
        items.dedup_by_key(|item| item.index);
        items
    }

    /// The unread items of `user`, and the latest of those that are read, the oldest first. Each comes with whether it is read.
    pub(crate) fn inbox_items(self, user: &str) -> Vec<(&'a InboxItem, bool)> {
        let announced = self.announcements(user, 0).into_iter().filter(|(_, is_read)| *is_read);
        let own = self.0.marks.inbox(user).iter().filter(|item| item.is_read);
        let mut read: Vec<_> = own.chain(announced.map(|(item, _)| item)).collect();
        read.sort_by_key(|item| item.index);
        let read = read.into_iter().rev().take(ITEMS_MAX).map(|item| (item, true));
        let unread = self.unread_items(user, 0).into_iter().map(|item| (item, false));
        let mut items: Vec<_> = unread.chain(read).collect();
        items.sort_by_key(|(item, _)| item.index);
        items.dedup_by_key(|(item, _)| item.index);
        items
    }

    /// The same, the newest first, and with only the last reply of each thread. Each mention keeps its own row.
    pub(crate) fn inbox_rows(
        self,
        user: &str,
    ) -> impl Iterator<Item = (&'a InboxItem, bool)> + use<'a> {
        let mut threads = BTreeSet::new();
        self.inbox_items(user).into_iter().rev().filter(move |(row, _)| {
            let is_last = row.thread.is_none_or(|root| threads.insert(root));
            is_last || row.reason != Reason::Reply
        })
    }

    /// The threads with unread replies among the [`unread`](Self::unread_items) items of `user`.
    pub(super) fn unread_threads<'b>(
        self,
        user: &str,
        unread: impl Iterator<Item = &'b InboxItem>,
    ) -> Vec<UnreadThread> {
        let mut threads = BTreeMap::new();
        for (root, item) in unread.filter_map(|item| Some((item.thread?, item))) {
            let marker = self.0.marks.thread_marker(user, root);
            let thread = threads.entry(root).or_insert_with(|| UnreadThread {
                index: root,
                unread: marker.map_or(0, |marker| marker.unread),
                read_index: marker.map_or(Index::MAX, |marker| marker.read),
            });
            thread.unread += u64::from(marker.is_none_or(|marker| !marker.counts(item.index)));
            thread.read_index = thread.read_index.min(item.index.saturating_sub(1));
        }
        threads.into_values().collect()
    }

    /// The indexes of the unread messages of `user` for which `item` stands: its own, and the earlier replies in a thread with a marker.
    pub(crate) fn unread_with(self, user: &str, item: &InboxItem) -> Read<Vec<Index>> {
        let marker =
            item.thread.and_then(|root| Some((root, self.0.marks.thread_marker(user, root)?)));
        let Some((root, marker)) = marker.filter(|(_, marker)| marker.last.index == item.index)
        else {
            return Ok(vec![item.index]);
        };
        Ok(marker.unread_among(&self.0.messages.details(&item.room_id, root)?.replies).collect())
    }
}
