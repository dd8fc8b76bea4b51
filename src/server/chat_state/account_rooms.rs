//! The rooms of each account, and how much of them is unread.
//!
//! No message changes a count. A count is the number of messages after an index, which the blocks of the history tell.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::rooms::Noted;
use super::store::{MessageStore, Read};
use super::{Denial, ReplicatedStorage};
use crate::domain::content::{Follow, InboxItem, ListedRoom, Notify, Reason, UnreadThread};
use crate::domain::ids::partners;
use crate::domain::{Index, Message};

/// The most rooms and conversations on the list of an account.
pub(crate) const FOLLOWED_MAX: usize = 1000;

/// What an account follows, and its [inbox](super::inbox).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct AccountRooms {
    pub(super) followed: BTreeMap<String, Followed>,
    /// By index, without their messages.
    pub(super) inbox: Vec<InboxItem>,
    /// The room of each saved message.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) saved: BTreeMap<Index, String>,
    /// By root: whether the account has chosen to follow a thread, or not to.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) threads: BTreeMap<Index, bool>,
}

/// A room on the list of an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Followed {
    /// No message up to this index is unread: the account has come then, or has written.
    pub(super) since: Index,
    pub(super) notify: Notify,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) favourite: bool,
    /// The message that is marked as unread. The read marker itself never moves back, as IRC demands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unread_from: Option<Index>,
}

/// The rooms of all accounts. A snapshot shares them.
#[derive(Clone, Debug, Default)]
pub(super) struct AllAccountRooms {
    pub(super) by_user: BTreeMap<String, Arc<AccountRooms>>,
    /// The accounts whose clients are not told of a change yet. No part of the replicated state.
    changed: BTreeSet<String>,
    /// The same for the rooms that have gained or lost a follower.
    changed_rooms: BTreeSet<String>,
    /// The same for those followers, until other sites are told.
    pub(super) moved: BTreeSet<String>,
    /// An index of `by_user`: the accounts that follow each room, without conversations.
    pub(super) followers: BTreeMap<String, BTreeSet<String>>,
}

impl AllAccountRooms {
    /// Those of `user`, for a change that its clients are told of.
    pub(super) fn change(&mut self, user: &str) -> &mut AccountRooms {
        self.changed.insert(user.into());
        Arc::make_mut(self.by_user.entry(user.into()).or_default())
    }

    /// Replaces all rooms of `user`.
    pub(super) fn replace(&mut self, user: &str, rooms: Option<Arc<AccountRooms>>) {
        let former = self.by_user.remove(user);
        former.iter().flat_map(|it| it.followed.keys()).for_each(|it| self.index(user, it, false));
        rooms.iter().flat_map(|it| it.followed.keys()).for_each(|it| self.index(user, it, true));
        self.by_user.extend(rooms.map(|rooms| (user.into(), rooms)));
    }

    /// Notes whether `user` `follows` the room now.
    fn index(&mut self, user: &str, room_id: &str, follows: bool) {
        if partners(room_id).is_some() {
            return;
        }
        let users = self.followers.entry(room_id.into()).or_default();
        let is_news = if follows { users.insert(user.into()) } else { users.remove(user) };
        self.changed_rooms.extend(is_news.then(|| room_id.into()));
        self.moved.extend(is_news.then(|| user.into()));
        if users.is_empty() {
            self.followers.remove(room_id);
        }
    }

    pub(super) fn followers_of(&self, room_id: &str) -> &BTreeSet<String> {
        static NOBODY: BTreeSet<String> = BTreeSet::new();
        self.followers.get(room_id).unwrap_or(&NOBODY)
    }

    pub(super) fn followed(&self, user: &str, room_id: &str) -> Option<Followed> {
        self.by_user.get(user)?.followed.get(room_id).copied()
    }
}

impl ReplicatedStorage {
    /// Applies the FOLLOW at `seq`.
    pub(super) fn follow(&mut self, entry: &Message, seq: Index, id: &str) -> Noted {
        let Ok(Follow { notify, remove }) = entry.content.parse() else { return Ok(false) };
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if self.account_of(id).1.is_none() {
            return Err(Denial::NotAllowed);
        }
        if remove {
            self.unfollow(user, room_id);
            return Ok(true);
        }
        if !self.is_reader(user, room_id) {
            return Err(Denial::NotAllowed);
        }
        let was_there = partners(room_id).is_some() || self.read_until(user, room_id).is_some();
        self.add_to_list(user, room_id, if was_there { 0 } else { seq });
        let followed = self.account_rooms.change(user).followed.get_mut(room_id);
        let followed = followed.ok_or(Denial::TooManyRooms)?;
        followed.notify = notify.unwrap_or(followed.notify);
        Ok(true)
    }

    /// Puts `room_id` on the list of the account `user`, as read up to the index `since`. Returns false if it is there already, or the list
    /// is full.
    pub(super) fn add_to_list(&mut self, user: &str, room_id: &str, since: Index) -> bool {
        if self.follows(user, room_id) {
            return false;
        }
        let notify = self.default_notify(room_id);
        let followed = &mut self.account_rooms.change(user).followed;
        let is_added = followed.len() < FOLLOWED_MAX
            && followed
                .insert(room_id.into(), Followed { since, notify, ..Followed::default() })
                .is_none();
        self.account_rooms.index(user, room_id, is_added);
        is_added
    }

    /// Takes `room_id` off the list of `user`. What its inbox has of the room counts as read.
    pub(super) fn unfollow(&mut self, user: &str, room_id: &str) {
        if self.account_rooms.by_user.contains_key(user) {
            self.account_rooms.change(user).followed.remove(room_id);
            self.account_rooms.index(user, room_id, false);
            self.mark_read(user, |item| item.room_id == room_id);
        }
    }

    /// The account `user` has written in `room_id` at `seq`, so it has seen what came before.
    pub(super) fn note_written(&mut self, user: &str, room_id: &str, seq: Index) {
        if partners(room_id).is_some() && self.accounts.contains_key(user) {
            self.add_to_list(user, room_id, seq);
        }
        self.end_unread_mark(user, room_id);
        let rooms = self.account_rooms.by_user.get_mut(user);
        if let Some(followed) = rooms.and_then(|it| Arc::make_mut(it).followed.get_mut(room_id)) {
            followed.since = seq;
        }
    }

    /// The followers of `room_id` may see it differently now, or not at all.
    pub(super) fn note_access_changed(&mut self, room_id: &str) {
        let followers = self.account_rooms.followers_of(room_id).clone();
        self.account_rooms.changed.extend(followers);
    }

    fn default_notify(&self, room_id: &str) -> Notify {
        let is_personal = partners(room_id).is_some() || self.group_members(room_id).is_some();
        if is_personal { Notify::All } else { Notify::Mentions }
    }

    /// Whether `room_id` is on the list of `user`.
    pub(crate) fn follows(&self, user: &str, room_id: &str) -> bool {
        self.account_rooms.followed(user, room_id).is_some()
    }

    /// Takes the accounts whose list or inbox has changed since the last call.
    pub(crate) fn take_changed_accounts(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.account_rooms.changed)
    }

    /// Takes the rooms whose followers have changed since the last call.
    pub(crate) fn take_changed_rooms(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.account_rooms.changed_rooms)
    }

    /// The rooms on the list of `user`.
    pub(super) fn followed_by(&self, user: &str) -> impl Iterator<Item = &String> + use<'_> {
        self.account_rooms.by_user.get(user).into_iter().flat_map(|rooms| rooms.followed.keys())
    }

    /// `room_id` as a directory shows it to `user`.
    pub(crate) fn outline(&self, user: &str, room_id: &str) -> ListedRoom {
        let (followed, members) = (self.follows(user, room_id), self.members(room_id).len() as u64);
        ListedRoom { room_id: room_id.into(), followed, members, ..self.access_of(room_id) }
    }

    /// The rooms that the account of `session` follows, and its conversations.
    pub(crate) fn listed_rooms(&self, session: &str) -> impl Iterator<Item = &String> {
        let followed = self.followed_by(self.account_of(session).0);
        let readable = followed.filter(move |room_id| self.may_read(session, room_id));
        readable.chain(self.readable_conversations(session, 0).1)
    }

    /// `room_id` as the account of `session` sees it. `unread` are the unread items of its inbox that it may know of.
    pub(crate) fn listed_room(
        &self,
        session: &str,
        room_id: &str,
        unread: &[&InboxItem],
    ) -> Read<ListedRoom> {
        let user = self.account_of(session).0;
        let mut followed = self.account_rooms.followed(user, room_id);
        if partners(room_id).is_some() {
            let known = followed.get_or_insert(Followed {
                since: 0,
                notify: Notify::All,
                ..Followed::default()
            });
            known.since = known.since.max(self.reads_since(session).unwrap_or(Index::MAX));
        }
        let mut room = ListedRoom {
            followed: followed.is_some(),
            waits_for: self.awaited_site(room_id),
            notify: followed.map_or_else(|| self.default_notify(room_id), |it| it.notify),
            last_ms: self.history().summary(room_id).and_then(|it| it.last_ms),
            moderates: partners(room_id).is_none() && self.moderates(session, room_id),
            ..self.outline(user, room_id)
        };
        room.only_describes = room.moderates && !self.may_close(session, room_id);
        if let Some(Followed { since, favourite, unread_from, .. }) = followed {
            (room.favourite, room.marked) = (favourite, unread_from.is_some());
            let marker = self.read_until(user, room_id).map_or(0, |ms| ms.saturating_add(1));
            let read = since.max(self.history().last_before(room_id, marker)?);
            let read = unread_from.map_or(read, |index| index.saturating_sub(1));
            // A marked message counts even if it was imported.
            room.unread = self.history().following(room_id, read)?.unread.max(room.marked.into());
            room.read_index =
                (room.unread > 0).then(|| self.messages.last_quiet(room_id, read)).transpose()?;
        }
        let mut threads = BTreeMap::<Index, u64>::new();
        for item in unread.iter().filter(|item| item.room_id == room_id) {
            room.mentions += u64::from(item.reason != Reason::Reply);
            item.thread.into_iter().for_each(|root| *threads.entry(root).or_default() += 1);
        }
        room.threads =
            threads.into_iter().map(|(index, unread)| UnreadThread { index, unread }).collect();
        Ok(room)
    }
}
