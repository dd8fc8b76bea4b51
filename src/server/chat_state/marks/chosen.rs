//! MARK: what an account notes for itself about messages, threads and rooms. A mark has an index and no text, and gives no right to read.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Followed, Marks};
use crate::domain::ids::partners;
use crate::domain::{Index, UserId};
use crate::protocol::Message;
use crate::protocol::content::home::{Mark, Marking};
use crate::server::chat_state::{Denial, MarkEditor, Noted};

/// The most saved messages of an account.
pub(crate) const SAVED_MAX: usize = 500;
/// The most threads for which an account has made a choice. The oldest thread makes room for another.
const THREADS_MAX: usize = 500;

impl Marks {
    /// The saved messages of `user` with their rooms, the oldest first. It may no longer be allowed to read some.
    pub(crate) fn saved(&self, user: &str) -> impl Iterator<Item = (&str, Index)> {
        let saved = self.by_user.get(user).into_iter().flat_map(|it| &it.saved);
        saved.map(|(index, room_id)| (room_id.as_str(), *index))
    }

    /// The message at `index` was deleted.
    pub(crate) fn unsave_deleted(&mut self, index: Index) {
        for user in self.savers.of(index).cloned().collect::<Vec<_>>() {
            Arc::make_mut(self.by_user.or_default(&user)).saved.remove(&index);
            self.savers.set(index, user, false);
        }
    }

    fn unsave(&mut self, user: &str, index: Index) {
        self.change(user).saved.remove(&index);
        self.savers.set(index, user.into(), false);
    }

    pub(crate) fn choice_of_thread(&self, user: &str, root: Index) -> Option<bool> {
        self.by_user.get(user)?.threads.get(&root).copied()
    }

    /// `user` has replied to `root`, and so wants to hear the answer.
    pub(super) fn rejoin_thread(&mut self, user: &str, root: Index) {
        if self.choice_of_thread(user, root) == Some(false) {
            self.change(user).threads.insert(root, true);
        }
    }

    /// The `participants` of the thread of `root`, with those who have chosen to follow it, and without those who have chosen not to.
    pub(super) fn followers_of_thread(
        &self,
        root: Index,
        mut participants: BTreeSet<UserId>,
    ) -> BTreeSet<UserId> {
        for user in self.choices.of(root) {
            match self.choice_of_thread(user, root) {
                Some(true) => _ = participants.insert(user.into()),
                Some(false) => _ = participants.remove(&**user),
                None => {}
            }
        }
        participants
    }
}

impl MarkEditor<'_> {
    /// Applies a MARK. The sender's server has checked that the message exists.
    pub(crate) fn mark(&mut self, entry: &Message, Mark { mark, index, remove }: Mark) -> Noted {
        let (user, room_id) = (&*entry.sender_id, &*entry.room_id);
        if !self.rights().is_reader(user, room_id) {
            return Err(Denial::NO_READER);
        }
        match mark {
            Marking::Saved if remove => self.marks.unsave(user, index),
            Marking::Saved => self.save(user, room_id, index)?,
            Marking::Unread => self.listed(user, room_id)?.unread_from = (!remove).then_some(index),
            Marking::Favourite => self.listed(user, room_id)?.favourite = !remove,
            Marking::Followed => {
                let threads = &mut self.marks.change(user).threads;
                let is_full = threads.len() >= THREADS_MAX && !threads.contains_key(&index);
                let oldest = is_full.then(|| threads.pop_first()).flatten();
                threads.insert(index, !remove);
                if let Some((root, _)) = oldest {
                    self.marks.choices.set(root, user.into(), false);
                }
                self.marks.choices.set(index, user.into(), true);
            }
        }
        Ok(true)
    }

    /// `room_id` on the list of `user`, for a change. A conversation is put there.
    pub(crate) fn listed(&mut self, user: &str, room_id: &str) -> Result<&mut Followed, Denial> {
        if partners(room_id).is_some() {
            self.add_to_list(user, room_id, 0);
        }
        self.marks.change(user).followed.get_mut(room_id).ok_or(Denial::NOT_LISTED)
    }

    /// On a full list, a message that `user` can no longer see makes room.
    pub(crate) fn save(&mut self, user: &str, room_id: &str, index: Index) -> Result<(), Denial> {
        if self.marks.saved(user).count() >= SAVED_MAX {
            let is_spare = |(room, at): &(&str, Index)| {
                *at == index
                    || *at <= self.messages.forgotten_in(room)
                    || !self.rights().is_reader(user, room)
            };
            let (_, spare) = self.marks.saved(user).find(is_spare).ok_or(Denial::TooManySaved)?;
            self.marks.unsave(user, spare);
        }
        self.marks.change(user).saved.insert(index, room_id.into());
        self.marks.savers.set(index, user.into(), true);
        Ok(())
    }

    /// `user` has read `room_id`, or has written there.
    pub(super) fn end_unread_mark(&mut self, user: &str, room_id: &str) {
        if self.marks.followed(user, room_id).is_some_and(|it| it.unread_from.is_some())
            && let Ok(followed) = self.listed(user, room_id)
        {
            followed.unread_from = None;
        }
    }
}
