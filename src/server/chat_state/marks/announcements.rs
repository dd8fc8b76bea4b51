//! The messages with `@channel`. Under the rules of 0.10 a room has one list of them, whatever the number of its members.
//!
//! Such an *announcement* mentions each account that had the room on its list then, and had not muted it. It is read when the
//! account's marker has passed it.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Marks;
use crate::domain::{Index, RoomId};
use crate::protocol::content::{InboxItem, Notify, ReadThread};
use crate::server::chat_state::{MarkEditor, SharedTable};

/// Those of each room, by index.
pub(crate) type Announcements = SharedTable<RoomId, Arc<Vec<InboxItem>>>;

impl Marks {
    pub(crate) fn all_announcements(&self) -> &Announcements {
        &self.announcements
    }

    pub(crate) fn with_announcements(announcements: Announcements) -> Self {
        Self { announcements, ..Self::default() }
    }

    fn announcements_in(&self, room_id: &str) -> &[InboxItem] {
        self.announcements.get(room_id).map_or(&[], |items| items)
    }

    /// The announcements from the index `first` on that mention `user`, each with whether it is read. The caller checks the rights.
    pub(crate) fn announcements_for<'a>(
        &'a self,
        user: &str,
        first: Index,
    ) -> Vec<(&'a InboxItem, bool)> {
        let mut found = Vec::new();
        let Some(own) = self.by_user.get(user).filter(|_| !self.announcements.is_empty()) else {
            return found;
        };
        for (room_id, followed) in &own.followed {
            let items = self.announcements_in(room_id);
            if items.is_empty() || followed.notify == Notify::Nothing {
                continue;
            }
            let marker = self.read_marker(user, room_id);
            let is_read = |item: &InboxItem| match item.thread {
                Some(root) => own.announcements_read.get(&root) >= Some(&item.index),
                None => {
                    item.index <= followed.since
                        || marker.is_some_and(|marker| marker.covers(item.index, item.ms))
                }
            };
            let later = items[items.partition_point(|item| item.index < first)..].iter();
            let meant = later.filter(|item| {
                item.added_index.unwrap_or(item.index) > followed.announced_after && item.by != user
            });
            found.extend(meant.map(|item| (item, is_read(item))));
        }
        found
    }

    /// The message at `index` of `room_id` is deleted, or has lost its `@channel`.
    pub(crate) fn withdraw_announcement(&mut self, room_id: &str, index: Index) {
        if let Ok(at) =
            self.announcements_in(room_id).binary_search_by_key(&index, |item| item.index)
        {
            self.change_announcements(room_id, |items| _ = items.remove(at));
        }
    }

    fn change_announcements(&mut self, room_id: &str, change: impl FnOnce(&mut Vec<InboxItem>)) {
        let items = Arc::make_mut(self.announcements.or_default(room_id));
        change(items);
        if items.is_empty() {
            self.announcements.remove(room_id);
        }
        self.announced.insert(room_id.into());
    }

    /// Notes that `user` has `read` a part of a thread, if that has announcements. Returns whether one was unread.
    pub(super) fn read_announcements(
        &mut self,
        user: &str,
        room_id: &str,
        read: ReadThread,
    ) -> bool {
        let ReadThread { index: root, up_to } = read;
        let later =
            self.announcements_in(room_id).iter().rev().take_while(|item| item.index > root);
        let last = later.filter(|item| item.thread == Some(root)).find(|item| item.index <= up_to);
        let known = self.by_user.get(user).and_then(|own| own.announcements_read.get(&root));
        let Some(last) = last.map(|item| item.index).filter(|last| known < Some(last)) else {
            return false;
        };
        self.change(user).announcements_read.insert(root, last);
        true
    }

    /// Whether `user` has an unread announcement in `room_id`.
    pub(super) fn has_unread_announcement(&self, user: &str, room_id: &str) -> bool {
        let (Some(last), Some(followed)) =
            (self.announcements_in(room_id).last(), self.followed(user, room_id))
        else {
            return false;
        };
        let marker = self.read_marker(user, room_id);
        last.index > followed.since
            && !marker.is_some_and(|marker| marker.covers(last.index, last.ms))
    }

    /// Takes the rooms whose announcements have changed since the last call.
    pub(crate) fn take_announced_rooms(&mut self) -> BTreeSet<RoomId> {
        std::mem::take(&mut self.announced)
    }
}

impl MarkEditor<'_> {
    /// Copies the unread announcements of `room_id` into the inbox of `user`, who mutes that room.
    pub(super) fn keep_announcements(&mut self, user: &str, room_id: &str) {
        let all = self.marks.announcements_for(user, 0).into_iter();
        let unread = all.filter(|(item, is_read)| !is_read && item.room_id == room_id);
        for item in unread.map(|(item, _)| item.clone()).collect::<Vec<_>>() {
            self.put_into_inbox(user, &item);
        }
    }

    /// Adds `item` for all followers of its room, and drops the announcements whose messages retention has dropped.
    pub(super) fn add_announcement(&mut self, item: InboxItem) {
        let (room_id, forgotten) =
            (item.room_id.clone(), self.messages.forgotten_in(&item.room_id));
        self.marks.change_announcements(&room_id, |items| {
            items.drain(..items.partition_point(|known| known.index <= forgotten));
            if let Err(at) = items.binary_search_by_key(&item.index, |known| known.index) {
                items.insert(at, item);
            }
        });
    }
}
