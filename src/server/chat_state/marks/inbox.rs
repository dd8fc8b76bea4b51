//! The inbox of each account: the messages that mention it, the replies in its threads, and its invitations.
//!
//! An item names its message by index, and has no text. So a deletion or an edit leaves nothing here to erase.
//!
//! Under the rules of 0.10, [threads](super::threads) and [`@channel`](super::announcements) need no items, and no unread item of a
//! person is dropped. [`inbox_view`](crate::server::chat_state::inbox_view) joins the three.

use std::collections::BTreeSet;

use super::Marks;
use crate::domain::ids::partners;
use crate::domain::mentions::{CHANNEL, HERE};
use crate::domain::{Index, UserId};
use crate::protocol::Message;
use crate::protocol::content::{InboxItem, Notify, Reason};
use crate::server::chat_state::firing::{is_fired, is_reminder};
use crate::server::chat_state::messages::details::Details;
use crate::server::chat_state::messages::revisions::Thread;
use crate::server::chat_state::rooms::members::MemberNames;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_5, V0_7, V0_9, V0_10};
use crate::server::chat_state::{Account, MarkEditor};

/// Beyond this number of items, an account loses the oldest that it has read. A bot, which need not read at all, also loses unread ones.
pub(crate) const ITEMS_MAX: usize = 200;

impl Marks {
    /// The message at `index` mentions only `names` now. For the others a reply stays a reply.
    fn withdraw_mentions(&mut self, index: Index, names: &[UserId]) {
        for (user, at) in self.items_at(index).into_iter().filter(|it| !names.contains(&it.0)) {
            let inbox = &mut self.change(&user).inbox;
            if inbox[at].thread.is_some() {
                inbox[at].reason = Reason::Reply;
            } else {
                self.remove_item(&user, at);
            }
        }
    }

    pub(crate) fn has_muted(&self, user: &str, room_id: &str) -> bool {
        self.followed(user, room_id).is_some_and(|it| it.notify == Notify::Nothing)
    }

    /// Marks the items of `user` as read that `are_meant`. Returns whether any was unread.
    pub(crate) fn mark_read(&mut self, user: &str, are_meant: impl Fn(&InboxItem) -> bool) -> bool {
        let is_news = self.inbox(user).iter().any(|item| !item.is_read && are_meant(item));
        if is_news {
            let inbox = self.change(user).inbox.iter_mut();
            inbox.for_each(|item| item.is_read |= are_meant(item));
        }
        is_news
    }

    /// Adds `item` without a check of rights.
    fn insert_item(&mut self, user: &str, item: &InboxItem) {
        let inbox = &mut self.change(user).inbox;
        match inbox.binary_search_by_key(&item.index, |known| known.index) {
            Ok(at) if item.reason == Reason::Mention && inbox[at].reason != Reason::Mention => {
                inbox[at].reason = Reason::Mention;
                (inbox[at].added_ms, inbox[at].added_index) = (item.added_ms, item.added_index);
            }
            Ok(_) => {}
            Err(at) => inbox.insert(at, item.clone()),
        }
        self.notified.set(item.index, user.into(), true);
    }

    fn remove_item(&mut self, user: &str, at: usize) {
        let item = self.change(user).inbox.remove(at);
        self.notified.set(item.index, user.into(), false);
    }

    /// The message at `index` was deleted.
    pub(crate) fn remove_from_inboxes(&mut self, index: Index) {
        for (user, at) in self.items_at(index) {
            self.remove_item(&user, at);
        }
    }

    /// The accounts whose inbox has the message at `index` as read.
    pub(crate) fn readers_of_item(&self, index: Index) -> Vec<UserId> {
        let items = self.items_at(index).into_iter();
        items.filter(|(user, at)| self.inbox(user)[*at].is_read).map(|(user, _)| user).collect()
    }

    /// The accounts whose inbox has the message at `index`, and where.
    fn items_at(&self, index: Index) -> Vec<(UserId, usize)> {
        let at = |user: &str| {
            let at = self.inbox(user).binary_search_by_key(&index, |item| item.index).ok()?;
            Some((user.into(), at))
        };
        self.notified.of(index).filter_map(|user| at(user)).collect()
    }

    /// The own items of `user`, the oldest first. Some may be of rooms that it may no longer read.
    pub(crate) fn inbox(&self, user: &str) -> &[InboxItem] {
        self.by_user.get(user).map_or(&[], |rooms| &rooms.inbox)
    }
}

impl MarkEditor<'_> {
    /// Tells the accounts of the CHAT `entry`, which was just stored, perhaps in a `thread`. It also mentions the `grouped` ones.
    pub(crate) fn announce(&mut self, entry: &Message, thread: Option<Thread>, grouped: &[UserId]) {
        let (room_id, item) = (
            &entry.room_id,
            self.item_of(entry, thread.as_ref().filter(|it| !it.in_room).map(|it| it.root)),
        );
        if is_reminder(entry) {
            return self.remind(&entry.sender_id, &item);
        }
        let mut members: Vec<UserId> =
            self.rooms.group_members(room_id).map_or_default(MemberNames::to_vec);
        // A group that somebody has closed returns with its next message.
        members.iter().for_each(|user| _ = self.add_to_list(user, room_id, item.index - 1));
        let names = self.people.mentioned_in(entry);
        names.iter().chain(grouped).for_each(|user| self.add_to_inbox(user, &item));
        let means_all = names.iter().any(|name| name == CHANNEL);
        if means_all && self.shares_announcements(room_id) {
            self.add_announcement(item.clone());
        } else if means_all {
            let of_conversation = partners(room_id).into_iter().flat_map(<[&str; 2]>::from);
            let users = of_conversation.filter(|user| self.marks.follows(user, room_id));
            let mut followers = self.marks.followers_of(room_id).clone();
            followers.extend(users.map(UserId::from));
            self.add_unless_muted(followers, &item);
        }
        let Some(Thread { root, participants, replies, in_room, .. }) = thread else {
            // The owner of a timer may be away, and has not seen what came before.
            if !is_fired(entry) {
                self.note_chat(entry, true, None);
            }
            return;
        };
        self.note_chat(entry, in_room, Some(root));
        // In a conversation, a reply that the other one is not told of would be overlooked.
        members.extend(partners(room_id).into_iter().flat_map(|(a, b)| [a.into(), b.into()]));
        let reply = InboxItem { reason: Reason::Reply, ..item };
        self.marks.rejoin_thread(&entry.sender_id, root);
        let told =
            self.marks.followers_of_thread(root, members.into_iter().chain(participants).collect());
        self.marks.skip_reply(root, reply.index, |user| in_room || *user == reply.by);
        for user in told {
            if user == reply.by
                || self.marks.has_muted(&user, room_id)
                || !self.reaches(&user, &reply)
            {
                continue;
            }
            // The parcel of an account that is moving here tells item by item what is read.
            if self.now.has_rules(V0_10) && !in_room && !self.sites.is_elsewhere(&user) {
                self.add_reply(&user, root, &reply, &replies);
            } else {
                self.put_into_inbox(&user, &reply);
            }
        }
    }

    /// Whether `@channel` in `room_id` is stored once for all members.
    fn shares_announcements(&self, room_id: &str) -> bool {
        self.now.has_rules(V0_10) && partners(room_id).is_none()
    }

    /// The CHAT `entry`, which was just stored, mentions the `users` that are in its room.
    pub(crate) fn mention_here(&mut self, entry: &Message, users: BTreeSet<UserId>) {
        let details = self.messages.details(&entry.room_id, self.now.index);
        let item = self.item_of(entry, details.ok().and_then(|it| it.only_in_thread()));
        self.add_unless_muted(users, &item);
    }

    /// The message `edited` may mention other accounts than its `former` names. Who is in the room is no part of this state, so
    /// an `@here` that an edit adds reaches all members.
    pub(crate) fn mention_by_edit(
        &mut self,
        edited: &Message,
        former: &[UserId],
        details: &Details,
    ) {
        let thread = details.only_in_thread();
        let (index, ms) = (edited.seq.unwrap_or_default(), edited.timestamp.unwrap_or_default());
        let [names, mut users] =
            [self.people.mentioned_in(edited), self.people.mentioned_accounts(edited)]
                .map(|it| [it, details.grouped.clone()].concat());
        let means_all = |names: &[UserId]| names.iter().any(|it| it == CHANNEL || it == HERE);
        let added_ms = self.now.has_rules(V0_7).then_some(self.now.ms);
        let added_index = self.now.has_rules(V0_9).then_some(self.now.index);
        let item = InboxItem { index, ms, added_ms, added_index, ..self.item_of(edited, thread) };
        if self.now.has_rules(V0_4) && names != former {
            if !means_all(&names) {
                self.marks.withdraw_mentions(index, &names);
                self.marks.withdraw_announcement(&edited.room_id, index);
            } else if !means_all(former) && self.shares_announcements(&edited.room_id) {
                self.add_announcement(item.clone());
            } else if !means_all(former) {
                let followers = self.marks.followers_of(&edited.room_id).iter();
                users.extend(
                    followers.filter(|it| !self.marks.has_muted(it, &edited.room_id)).cloned(),
                );
            }
        }
        for user in users {
            let marker = self.marks.read_marker(&user, &edited.room_id);
            let is_read = thread.is_none() && marker.is_some_and(|read| read.covers(index, ms));
            self.add_to_inbox(&user, &InboxItem { is_read, ..item.clone() });
        }
    }

    /// The mention by `entry`, which is being applied.
    pub(crate) fn item_of(&self, entry: &Message, thread: Option<Index>) -> InboxItem {
        InboxItem {
            index: self.now.index,
            room_id: entry.room_id.clone(),
            reason: Reason::Mention,
            by: entry.sender_id.clone(),
            ms: self.now.ms,
            added_ms: None,
            added_index: None,
            thread,
            is_read: false,
            message: None,
        }
    }

    fn add_unless_muted(&mut self, users: BTreeSet<UserId>, item: &InboxItem) {
        for user in users {
            if !self.marks.has_muted(&user, &item.room_id) {
                self.add_to_inbox(&user, item);
            }
        }
    }

    /// Adds `item` for `user`, if that is another account that may read its room. A mention replaces a reply.
    pub(crate) fn add_to_inbox(&mut self, user: &str, item: &InboxItem) {
        if user != item.by {
            self.remind(user, item);
        }
    }

    /// The same, also for a message of its own.
    fn remind(&mut self, user: &str, item: &InboxItem) {
        if self.reaches(user, item) {
            self.put_into_inbox(user, item);
        }
    }

    fn reaches(&self, user: &str, item: &InboxItem) -> bool {
        self.sites.has_inbox_of(user)
            && self.rights().is_reader(user, &item.room_id)
            && (!self.now.has_rules(V0_5) || self.rights().is_notified(user, &item.room_id))
            && self.people.owner_since(user) <= Some(item.index)
    }

    pub(super) fn is_bot(&self, user: &str) -> bool {
        self.people.account(user).is_some_and(Account::is_bot)
    }

    /// Adds `item` without a check of rights.
    pub(crate) fn put_into_inbox(&mut self, user: &str, item: &InboxItem) {
        self.marks.insert_item(user, item);
        while let inbox @ [oldest, ..] = self.marks.inbox(user)
            && inbox.len() > ITEMS_MAX
        {
            let may_lose_oldest = !self.now.has_rules(V0_10)
                || self.is_bot(user)
                || oldest.index <= self.messages.forgotten_in(&oldest.room_id);
            let spare = inbox.iter().position(|known| known.is_read);
            let Some(at) = spare.or(may_lose_oldest.then_some(0)) else { return };
            self.marks.remove_item(user, at);
            if !self.now.has_rules(V0_10) {
                return;
            }
        }
    }

    /// `user` has read a thread to its `last` reply. That reply stands for the thread among the items that are read.
    pub(super) fn keep_as_read(&mut self, user: &str, last: InboxItem) {
        let is_earlier =
            |item: &InboxItem| item.thread == last.thread && item.reason == Reason::Reply;
        if let Some(at) = self.marks.inbox(user).iter().position(is_earlier) {
            self.marks.remove_item(user, at);
        }
        self.put_into_inbox(user, &InboxItem { is_read: true, ..last });
    }
}
