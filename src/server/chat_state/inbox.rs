//! The inbox of each account: the messages that mention it, the replies in its threads, and its invitations.
//!
//! An item names its message by index, and has no text. So a deletion or an edit leaves nothing here to erase.
//!
//! Price: `@channel` and a deletion look at all accounts.

use std::collections::BTreeSet;

use super::ReplicatedStorage;
use super::revisions::Thread;
use super::store::MessageStore;
use crate::domain::content::{InboxItem, Notify, ReadThread, Reason};
use crate::domain::ids::partners;
use crate::domain::mentions::{CHANNEL, mentions};
use crate::domain::{ChatText, Index, Message};

/// The most items of an account. The oldest one that was read makes room for another, or else the oldest.
const ITEMS_MAX: usize = 200;

/// The names that the CHAT `msg` mentions.
pub(crate) fn mentioned_in(msg: &Message) -> Vec<String> {
    mentions(ChatText::parse(msg.content.text()).text)
}

impl ReplicatedStorage {
    /// The accounts that the CHAT `msg` mentions by name.
    pub(crate) fn mentioned_accounts(&self, msg: &Message) -> Vec<String> {
        mentioned_in(msg).into_iter().filter(|name| self.accounts.contains_key(name)).collect()
    }

    /// Tells the accounts of the CHAT `entry`, which was just stored, perhaps in a `thread`.
    pub(super) fn announce(&mut self, entry: &Message, thread: Option<Thread>) {
        let (room_id, item) =
            (&entry.room_id, self.item_of(entry, thread.as_ref().map(|it| it.root)));
        let mut members: Vec<String> =
            self.group_members(room_id).into_iter().flatten().cloned().collect();
        // A group that somebody has closed returns with its next message.
        members.iter().for_each(|user| _ = self.add_to_list(user, room_id, item.index - 1));
        let names = mentioned_in(entry);
        names.iter().for_each(|user| self.add_to_inbox(user, &item));
        if names.iter().any(|name| name == CHANNEL) {
            let users = self.account_rooms.by_user.keys();
            let followers = users.filter(|user| self.follows(user, room_id)).cloned().collect();
            self.add_unless_muted(followers, &item);
        }
        let Some(Thread { participants, .. }) = thread else {
            return self.note_written(&entry.sender_id, room_id, item.index);
        };
        // In a conversation, a reply that the other one is not told of would be overlooked.
        members.extend(partners(room_id).into_iter().flat_map(|(a, b)| [a.into(), b.into()]));
        self.mark_read(&entry.sender_id, |known| known.thread == item.thread);
        let reply = InboxItem { reason: Reason::Reply, ..item };
        self.add_unless_muted(members.into_iter().chain(participants).collect(), &reply);
    }

    /// The CHAT `entry`, which was just stored, mentions the `users` that are in its room.
    pub(crate) fn mention_here(&mut self, entry: &Message, users: BTreeSet<String>) {
        let details = self.history().details(&entry.room_id, self.applied);
        let item = self.item_of(entry, details.ok().and_then(|it| it.thread));
        self.add_unless_muted(users, &item);
    }

    /// The message `edited` may mention accounts that it did not before.
    pub(super) fn mention_by_edit(&mut self, edited: &Message, thread: Option<Index>) {
        let (index, ms) = (edited.seq.unwrap_or_default(), edited.timestamp.unwrap_or_default());
        for user in self.mentioned_accounts(edited) {
            let is_read = thread.is_none() && self.read_until(&user, &edited.room_id) >= Some(ms);
            self.add_to_inbox(
                &user,
                &InboxItem { index, ms, is_read, ..self.item_of(edited, thread) },
            );
        }
    }

    /// The mention by `entry`, which is being applied.
    pub(super) fn item_of(&self, entry: &Message, thread: Option<Index>) -> InboxItem {
        InboxItem {
            index: self.applied,
            room_id: entry.room_id.clone(),
            reason: Reason::Mention,
            by: entry.sender_id.clone(),
            ms: self.log_time_ms,
            thread,
            is_read: false,
            message: None,
        }
    }

    fn add_unless_muted(&mut self, users: BTreeSet<String>, item: &InboxItem) {
        for user in users {
            let followed = self.account_rooms.followed(&user, &item.room_id);
            if followed.is_none_or(|it| it.notify != Notify::Nothing) {
                self.add_to_inbox(&user, item);
            }
        }
    }

    /// Adds `item` for `user`, if that is another account that may read its room. A mention replaces a reply.
    pub(super) fn add_to_inbox(&mut self, user: &str, item: &InboxItem) {
        if user == item.by
            || !self.is_reader(user, &item.room_id)
            || self.owner_since(user) > Some(item.index)
        {
            return;
        }
        let inbox = &mut self.account_rooms.change(user).inbox;
        match inbox.binary_search_by_key(&item.index, |known| known.index) {
            Ok(at) if item.reason == Reason::Mention => inbox[at].reason = Reason::Mention,
            Ok(_) => {}
            Err(at) => inbox.insert(at, item.clone()),
        }
        if inbox.len() > ITEMS_MAX {
            inbox.remove(inbox.iter().position(|known| known.is_read).unwrap_or(0));
        }
    }

    /// Marks the items of `user` as read that `are_meant`. Returns whether any was unread.
    pub(super) fn mark_read(&mut self, user: &str, are_meant: impl Fn(&InboxItem) -> bool) -> bool {
        let is_news = self.inbox(user).iter().any(|item| !item.is_read && are_meant(item));
        if is_news {
            let inbox = self.account_rooms.change(user).inbox.iter_mut();
            inbox.for_each(|item| item.is_read |= are_meant(item));
        }
        is_news
    }

    /// Applies a READ_THREAD.
    pub(super) fn read_thread(&mut self, entry: &Message) -> bool {
        let Ok(ReadThread { index, up_to }) = entry.content.parse() else { return false };
        self.mark_read(&entry.sender_id, |item| item.thread == Some(index) && item.index <= up_to)
    }

    /// The message at `index` was deleted.
    pub(super) fn remove_from_inboxes(&mut self, index: Index) {
        let at = |user: &String| {
            let at = self.inbox(user).binary_search_by_key(&index, |item| item.index).ok()?;
            Some((user.clone(), at))
        };
        for (user, at) in self.account_rooms.by_user.keys().filter_map(at).collect::<Vec<_>>() {
            self.account_rooms.change(&user).inbox.remove(at);
        }
    }

    /// The items of `user`, the oldest first. Some may be of rooms that it may no longer read.
    pub(crate) fn inbox(&self, user: &str) -> &[InboxItem] {
        self.account_rooms.by_user.get(user).map_or(&[], |rooms| &rooms.inbox)
    }
}
