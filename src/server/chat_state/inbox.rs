//! The inbox of each account: the messages that mention it, the replies in its threads, and its invitations.
//!
//! An item names its message by index, and has no text. So a deletion or an edit leaves nothing here to erase.
//!
//! Price: `@channel`, a deletion and an edit that changes mentions look at all accounts.

use std::collections::BTreeSet;

use super::ReplicatedStorage;
use super::revisions::Thread;
use super::store::MessageStore;
use crate::domain::content::{Edit, InboxItem, Notify, ReadThread, Reason};
use crate::domain::ids::partners;
use crate::domain::mentions::{CHANNEL, HERE, known_mentions, old};
use crate::domain::{ChatText, Index, Kind, Message};

/// The most items of an account. The oldest one that was read makes room for another, or else the oldest.
const ITEMS_MAX: usize = 200;

impl ReplicatedStorage {
    /// The accounts that the CHAT `msg` mentions, and [`CHANNEL`] and [`HERE`].
    pub(crate) fn mentioned_in(&self, msg: &Message) -> Vec<String> {
        self.mentions_by_rules(ChatText::parse(msg.content.text()).text, self.is_upgraded)
    }

    fn mentions_by_rules(&self, text: &str, is_upgraded: bool) -> Vec<String> {
        let is_known =
            |name: &str| [CHANNEL, HERE].contains(&name) || self.accounts.contains_key(name);
        if is_upgraded {
            return known_mentions(text, is_known);
        }
        old::mentions(text).into_iter().filter(|name| is_known(name)).collect()
    }

    /// Whether version 0.3 may fill the inboxes otherwise for the CHAT or EDIT `entry`.
    pub(super) fn has_new_mentions(&self, entry: &Message) -> bool {
        if self.accounts.is_empty() {
            return false;
        }
        if entry.kind() == Kind::Chat {
            let text = ChatText::parse(entry.content.text()).text;
            return self.mentions_by_rules(text, true) != self.mentions_by_rules(text, false);
        }
        entry.content.parse().is_ok_and(|Edit { index, text }| {
            text.contains(['@', '＠']) || !self.items_at(index).is_empty()
        })
    }

    /// The accounts that the CHAT `msg` mentions by name.
    pub(crate) fn mentioned_accounts(&self, msg: &Message) -> Vec<String> {
        self.mentioned_in(msg).into_iter().filter(|name| self.accounts.contains_key(name)).collect()
    }

    /// Tells the accounts of the CHAT `entry`, which was just stored, perhaps in a `thread`.
    pub(super) fn announce(&mut self, entry: &Message, thread: Option<Thread>) {
        let (room_id, item) = (
            &entry.room_id,
            self.item_of(entry, thread.as_ref().filter(|it| !it.in_room).map(|it| it.root)),
        );
        let mut members: Vec<String> =
            self.group_members(room_id).into_iter().flatten().cloned().collect();
        // A group that somebody has closed returns with its next message.
        members.iter().for_each(|user| _ = self.add_to_list(user, room_id, item.index - 1));
        let names = self.mentioned_in(entry);
        names.iter().for_each(|user| self.add_to_inbox(user, &item));
        if names.iter().any(|name| name == CHANNEL) {
            let users = self.account_rooms.by_user.keys();
            let followers = users.filter(|user| self.follows(user, room_id)).cloned().collect();
            self.add_unless_muted(followers, &item);
        }
        let Some(Thread { root, participants, in_room }) = thread else {
            return self.note_written(&entry.sender_id, room_id, item.index);
        };
        if in_room {
            self.note_written(&entry.sender_id, room_id, item.index);
        }
        // In a conversation, a reply that the other one is not told of would be overlooked.
        members.extend(partners(room_id).into_iter().flat_map(|(a, b)| [a.into(), b.into()]));
        self.mark_read(&entry.sender_id, |known| known.thread == Some(root));
        let reply = InboxItem { reason: Reason::Reply, ..item };
        self.rejoin_thread(&entry.sender_id, root);
        let told =
            self.followers_of_thread(root, members.into_iter().chain(participants).collect());
        self.add_unless_muted(told, &reply);
    }

    /// The CHAT `entry`, which was just stored, mentions the `users` that are in its room.
    pub(crate) fn mention_here(&mut self, entry: &Message, users: BTreeSet<String>) {
        let details = self.history().details(&entry.room_id, self.applied);
        let item = self.item_of(entry, details.ok().and_then(|it| it.only_in_thread()));
        self.add_unless_muted(users, &item);
    }

    /// The message `edited` may mention other accounts than its `former` names. Who is in the room is no part of this state, so
    /// an `@here` that an edit adds reaches all members.
    pub(super) fn mention_by_edit(
        &mut self,
        edited: &Message,
        former: &[String],
        thread: Option<Index>,
    ) {
        let (index, ms) = (edited.seq.unwrap_or_default(), edited.timestamp.unwrap_or_default());
        let (names, mut users) = (self.mentioned_in(edited), self.mentioned_accounts(edited));
        let means_all = |names: &[String]| names.iter().any(|it| it == CHANNEL || it == HERE);
        if self.is_upgraded && names != former {
            if !means_all(&names) {
                self.withdraw_mentions(index, &names);
            } else if !means_all(former) {
                let followers = self.account_rooms.followers_of(&edited.room_id).iter();
                users.extend(followers.filter(|it| !self.has_muted(it, &edited.room_id)).cloned());
            }
        }
        for user in users {
            let is_read = thread.is_none() && self.read_until(&user, &edited.room_id) >= Some(ms);
            self.add_to_inbox(
                &user,
                &InboxItem { index, ms, is_read, ..self.item_of(edited, thread) },
            );
        }
    }

    /// The message at `index` mentions only `names` now. For the others a reply stays a reply.
    fn withdraw_mentions(&mut self, index: Index, names: &[String]) {
        for (user, at) in self.items_at(index).into_iter().filter(|it| !names.contains(&it.0)) {
            let inbox = &mut self.account_rooms.change(&user).inbox;
            if inbox[at].thread.is_some() {
                inbox[at].reason = Reason::Reply;
            } else {
                inbox.remove(at);
            }
        }
    }

    fn has_muted(&self, user: &str, room_id: &str) -> bool {
        self.account_rooms.followed(user, room_id).is_some_and(|it| it.notify == Notify::Nothing)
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
            if !self.has_muted(&user, &item.room_id) {
                self.add_to_inbox(&user, item);
            }
        }
    }

    /// Adds `item` for `user`, if that is another account that may read its room. A mention replaces a reply.
    pub(super) fn add_to_inbox(&mut self, user: &str, item: &InboxItem) {
        if user == item.by
            || self.is_elsewhere(user)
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
        for (user, at) in self.items_at(index) {
            self.account_rooms.change(&user).inbox.remove(at);
        }
    }

    /// The accounts whose inbox has the message at `index`, and where.
    fn items_at(&self, index: Index) -> Vec<(String, usize)> {
        let at = |user: &String| {
            let at = self.inbox(user).binary_search_by_key(&index, |item| item.index).ok()?;
            Some((user.clone(), at))
        };
        self.account_rooms.by_user.keys().filter_map(at).collect()
    }

    /// The items of `user`, the oldest first. Some may be of rooms that it may no longer read.
    pub(crate) fn inbox(&self, user: &str) -> &[InboxItem] {
        self.account_rooms.by_user.get(user).map_or(&[], |rooms| &rooms.inbox)
    }
}
