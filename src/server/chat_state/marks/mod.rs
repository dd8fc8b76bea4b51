//! What each person keeps for themselves: the list of rooms, what is unread there, the inbox, saved messages, and timers.
//!
//! No message changes a count. A count is the number of messages after an index, which the blocks of the history tell.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::notes::Notes;
use super::{Denial, MarkEditor, Relation, SharedTable};
use crate::domain::ids::partners;
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::content::{InboxItem, Notify};
pub(crate) use crate::protocol::entry::rooms::Followed;
use crate::server::chat_state::upgrade::RulesVersion::V0_10;

pub(super) mod announcements;
pub(super) mod chosen;
pub(super) mod inbox;
pub(super) mod notes;
mod read;
pub(super) mod threads;
pub(super) mod timers;
pub(super) mod writing;

/// The most rooms and conversations on the list of an account.
pub(crate) const FOLLOWED_MAX: usize = 1000;

/// What an account follows, and its [inbox].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AccountRooms {
    pub(crate) followed: BTreeMap<RoomId, Followed>,
    /// By index, without their messages.
    pub(crate) inbox: Vec<InboxItem>,
    /// By root.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) thread_markers: BTreeMap<Index, threads::ThreadMarker>,
    /// By root: the last of a thread's [announcements] that the account has read.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    announcements_read: BTreeMap<Index, Index>,
    /// The room of each saved message.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) saved: BTreeMap<Index, RoomId>,
    /// By root: whether the account has chosen to follow a thread, or not to.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) threads: BTreeMap<Index, bool>,
    #[serde(skip_serializing_if = "timers::Timers::is_empty")]
    pub(crate) timers: timers::Timers,
}

/// The marks of all users. A snapshot shares them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Marks {
    notes: SharedTable<UserId, Arc<Notes>>,
    by_user: SharedTable<UserId, Arc<AccountRooms>>,
    announcements: announcements::Announcements,
    /// The accounts whose clients are not told of a change yet. No part of the replicated state.
    changed: BTreeSet<UserId>,
    /// The same for the accounts that have gained or lost a room, or a right.
    relisted: BTreeSet<UserId>,
    /// The same for the rooms that their followers may see differently now.
    redescribed: BTreeSet<RoomId>,
    /// The same for the rooms that have gained or lost a follower.
    changed_rooms: BTreeSet<RoomId>,
    /// The same for the rooms whose announcements have changed.
    announced: BTreeSet<RoomId>,
    /// The same for the followers that a room has gained or lost, until other sites are told.
    moved: BTreeSet<UserId>,
    /// An index of `by_user`: the accounts that follow each room, without conversations.
    followers: BTreeMap<RoomId, BTreeSet<UserId>>,
    /// Another one: the time of each account's next timer.
    next_timers: BTreeSet<(u64, UserId)>,
    /// Another one: the latest [`relies_on_ms`](crate::protocol::content::timer::Timer::relies_on_ms) of each account's timers.
    latest_plans: BTreeSet<(u64, UserId)>,
    /// Another one: the root of each thread about which an account has made a choice.
    choices: Relation<Index, UserId>,
    /// Another one: the accounts that have each message in their inbox.
    notified: Relation<Index, UserId>,
    /// Another one: the accounts that have saved each message.
    savers: Relation<Index, UserId>,
    thread_readers: threads::ThreadReaders,
}

impl Marks {
    pub(super) fn by_user(&self) -> &SharedTable<UserId, Arc<AccountRooms>> {
        &self.by_user
    }

    pub(super) fn followers(&self) -> &BTreeMap<RoomId, BTreeSet<UserId>> {
        &self.followers
    }

    /// Takes the accounts whose rooms other sites are not told of yet.
    pub(super) fn take_moved(&mut self) -> BTreeSet<UserId> {
        std::mem::take(&mut self.moved)
    }

    /// Other sites must be told anew of the followers of `room_id`.
    pub(super) fn note_moved(&mut self, room_id: &str) {
        self.moved.extend(self.followers_of(room_id).clone());
    }

    /// Those of `user`, for a change that its clients are told of.
    fn change(&mut self, user: &str) -> &mut AccountRooms {
        self.changed.insert(user.into());
        Arc::make_mut(self.by_user.or_default(user))
    }

    /// Replaces all rooms of `user`.
    pub(crate) fn replace(&mut self, user: &str, rooms: Option<Arc<AccountRooms>>) {
        let former = self.by_user.get(user).cloned();
        former.iter().flat_map(|it| it.followed.keys()).for_each(|it| self.index(user, it, false));
        rooms.iter().flat_map(|it| it.followed.keys()).for_each(|it| self.index(user, it, true));
        former.iter().for_each(|former| self.index_messages(user, former, false));
        rooms.iter().for_each(|rooms| self.index_messages(user, rooms, true));
        self.with_timers_indexed(user, |it| {
            it.by_user.remove(user);
            if let Some(rooms) = rooms {
                it.by_user.insert(user.into(), rooms);
            }
        });
    }

    /// Adds or removes the messages that the `rooms` of `user` name.
    fn index_messages(&mut self, user: &str, rooms: &AccountRooms, is_present: bool) {
        rooms.threads.keys().for_each(|root| self.choices.set(*root, user.into(), is_present));
        rooms.inbox.iter().for_each(|item| self.notified.set(item.index, user.into(), is_present));
        let unread = rooms.thread_markers.keys();
        unread.for_each(|root| self.thread_readers.set(*root, user.into(), is_present));
        rooms.saved.keys().for_each(|index| self.savers.set(*index, user.into(), is_present));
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
        self.relisted.extend(is_news.then(|| user.into()));
        if users.is_empty() {
            self.followers.remove(room_id);
        }
    }

    pub(crate) fn followers_of(&self, room_id: &str) -> &BTreeSet<UserId> {
        static NOBODY: BTreeSet<UserId> = BTreeSet::new();
        self.followers.get(room_id).unwrap_or(&NOBODY)
    }

    pub(super) fn followed(&self, user: &str, room_id: &str) -> Option<Followed> {
        self.by_user.get(user)?.followed.get(room_id).copied()
    }

    /// Takes `room_id` off the list of `user`. What its inbox has of the room counts as read.
    pub(super) fn unfollow(&mut self, user: &str, room_id: &str) {
        if self.by_user.contains_key(user) {
            self.change(user).followed.remove(room_id);
            self.index(user, room_id, false);
            self.mark_read(user, |item| item.room_id == room_id);
            let threads =
                self.thread_markers(user).filter(|(_, marker)| marker.last.room_id == room_id);
            for root in threads.map(|(root, _)| root).collect::<Vec<_>>() {
                self.take_thread_marker(user, root);
            }
        }
    }

    /// Removes all that anybody has noted about `room_id`, which is deleted. Looks at all accounts.
    pub(super) fn forget_room(&mut self, room_id: &str) {
        self.announcements.remove(room_id);
        for (user, known) in self.by_user.clone().iter() {
            let mut own = AccountRooms::clone(known);
            own.followed.remove(room_id);
            own.inbox.retain(|item| item.room_id != room_id);
            own.thread_markers.retain(|_, marker| marker.last.room_id != room_id);
            own.saved.retain(|_, room| room != room_id);
            own.timers = own.timers.without_room(room_id);
            if own != **known {
                self.replace(user, Some(own.into()));
                self.changed.insert(user.clone());
            }
        }
        for user in self.notes.names_where(|notes| notes.released.read.contains_key(room_id)) {
            self.change_notes(&user, |notes| {
                notes.released.read.remove(room_id);
                notes.read_up_to.remove(room_id);
            });
        }
    }

    /// The rights of `user` in its rooms may have changed.
    pub(super) fn note_changed(&mut self, user: &str) {
        if self.by_user.contains_key(user) {
            self.changed.insert(user.into());
            self.relisted.insert(user.into());
        }
    }

    /// The followers of `room_id` may see it differently now, or not at all.
    pub(super) fn note_access_changed(&mut self, room_id: &str) {
        self.redescribed.insert(room_id.into());
    }

    /// Whether `room_id` is on the list of `user`.
    pub(crate) fn follows(&self, user: &str, room_id: &str) -> bool {
        self.followed(user, room_id).is_some()
    }

    /// Takes the accounts whose list or inbox has changed since the last call.
    pub(crate) fn take_changed_accounts(&mut self) -> BTreeSet<UserId> {
        std::mem::take(&mut self.changed)
    }

    /// Takes the accounts that have gained or lost a room or a right since the last call.
    pub(crate) fn take_relisted_accounts(&mut self) -> BTreeSet<UserId> {
        std::mem::take(&mut self.relisted)
    }

    /// Takes the rooms whose title or access has changed since the last call.
    pub(crate) fn take_redescribed_rooms(&mut self) -> BTreeSet<RoomId> {
        std::mem::take(&mut self.redescribed)
    }

    /// Takes the rooms whose followers have changed since the last call.
    pub(crate) fn take_changed_rooms(&mut self) -> BTreeSet<RoomId> {
        std::mem::take(&mut self.changed_rooms)
    }

    /// The rooms on the list of `user`.
    pub(super) fn followed_by(&self, user: &str) -> impl Iterator<Item = &RoomId> + use<'_> {
        self.by_user.get(user).into_iter().flat_map(|rooms| rooms.followed.keys())
    }

    /// The same after the id `after`.
    pub(crate) fn followed_after(
        &self,
        user: &str,
        after: &str,
    ) -> impl Iterator<Item = &RoomId> + use<'_> {
        let later = (Excluded(after), Unbounded);
        let followed = self.by_user.get(user).map(|rooms| rooms.followed.range::<str, _>(later));
        followed.into_iter().flatten().map(|(room_id, _)| room_id)
    }

    pub(crate) fn count_followed(&self, user: &str) -> usize {
        self.by_user.get(user).map_or(0, |rooms| rooms.followed.len())
    }
}

impl MarkEditor<'_> {
    /// Sets what `user` is told of `room_id`. Fails if the list was too full for that room.
    pub(super) fn set_notify(
        &mut self,
        user: &str,
        room_id: &str,
        notify: Option<Notify>,
    ) -> Result<(), Denial> {
        let is_muted = self.marks.has_muted(user, room_id);
        let changes_muting = notify.is_some_and(|notify| is_muted != (notify == Notify::Nothing));
        let moves_start = changes_muting && self.now.has_rules(V0_10);
        if moves_start {
            self.keep_announcements(user, room_id);
        }
        let followed =
            self.marks.change(user).followed.get_mut(room_id).ok_or(Denial::TooManyRooms)?;
        followed.notify = notify.unwrap_or(followed.notify);
        if moves_start {
            followed.announced_after = self.now.index;
        }
        Ok(())
    }

    /// Puts `room_id` on the list of the account `user`, as read up to the index `since`. Returns false if it is there already, or the list
    /// is full.
    pub(super) fn add_to_list(&mut self, user: &str, room_id: &str, since: Index) -> bool {
        if self.marks.follows(user, room_id) {
            return false;
        }
        let notify = self.rooms.default_notify(room_id);
        let announced_after = if self.now.has_rules(V0_10) { self.now.index - 1 } else { 0 };
        let followed = &mut self.marks.change(user).followed;
        let is_added = followed.len() < FOLLOWED_MAX
            && followed
                .insert(
                    room_id.into(),
                    Followed { since, notify, announced_after, ..Followed::default() },
                )
                .is_none();
        self.marks.index(user, room_id, is_added);
        is_added
    }
}
