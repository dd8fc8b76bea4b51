//! Answers for clients that draw on several parts.

use super::ReplicatedStorage;
use super::files::{KnownFile, Owner};
use super::marks::Followed;
use super::store::{MessageStore, Read};
use crate::domain::ids::{GROUP_PREFIX, partners};
use crate::domain::{Index, RoomId};
use crate::protocol::content::{InboxItem, ListedRoom, Notify, Reason, StorageStatus};

/// Reads the state for such an answer.
#[derive(Clone, Copy)]
pub(crate) struct Overview<'a>(pub(crate) &'a ReplicatedStorage);

impl<'a> Overview<'a> {
    /// `room_id` as a directory shows it to `user`.
    pub(crate) fn outline(self, user: &str, room_id: &str) -> ListedRoom {
        let (rights, guests) = (self.0.rights(), self.0.people.restricted());
        let members = rights.members(room_id);
        // A login lists its rooms, and must not cost more in a large one.
        let restricted = if members.len() < guests.len() {
            members.iter().filter(|it| guests.contains(*it)).count()
        } else {
            guests.iter().filter(|it| members.contains(it)).count()
        };
        ListedRoom {
            room_id: room_id.into(),
            followed: self.0.marks.follows(user, room_id),
            members: members.len() as u64,
            restricted: restricted as u64,
            as_admin: rights.reads_as_admin(user, room_id),
            ..self.0.rooms.access_of(room_id)
        }
    }

    /// At least the first `most` rooms and conversations after the id `after` on the list of the account of `session`.
    pub(crate) fn listed_rooms(self, session: &str, after: &str, most: usize) -> Vec<&'a RoomId> {
        let conversations = self.0.rights().readable_conversations(session, 0).1;
        let mut rooms: Vec<_> = conversations.filter(|id| id.as_str() > after).collect();
        if rooms.len() > most {
            rooms.select_nth_unstable(most);
            rooms.truncate(most);
        }
        let followed = self.0.marks.followed_after(self.0.people.account_of(session).0, after);
        rooms.extend(followed.filter(|room_id| self.0.may_read(session, room_id)).take(most));
        rooms
    }

    /// The same for its groups alone.
    pub(crate) fn listed_groups(self, session: &str, after: &str, most: usize) -> Vec<&'a RoomId> {
        let user = self.0.people.account_of(session).0;
        let later = self.0.marks.followed_after(user, after.max(GROUP_PREFIX));
        let groups = later.take_while(|room_id| room_id.starts_with(GROUP_PREFIX));
        let groups = groups.filter(|room_id| self.0.rooms.group_members(room_id).is_some());
        groups.filter(|room_id| self.0.may_read(session, room_id)).take(most).collect()
    }

    /// `room_id` as the account of `session` sees it. `unread` are the unread items of that room that it may know of.
    pub(crate) fn listed_room(
        self,
        session: &str,
        room_id: &str,
        unread: &[&InboxItem],
    ) -> Read<ListedRoom> {
        let user = self.0.people.account_of(session).0;
        let owned_since = self.0.reads_since(session).unwrap_or(Index::MAX);
        let followed = self.followed(user, room_id, owned_since);
        let summary = self.0.messages.summary(room_id);
        let mut room = ListedRoom {
            followed: followed.is_some(),
            waits_for: self.0.sites.awaited_site(room_id),
            notify: followed.map_or_else(|| self.0.rooms.default_notify(room_id), |it| it.notify),
            last_ms: summary.and_then(|room| room.last_ms),
            last_index: summary.filter(|room| room.last_ms.is_some()).map(|room| room.last),
            moderates: partners(room_id).is_none() && self.0.moderates(session, room_id),
            ..self.outline(user, room_id)
        };
        if let Err(denial) = self.0.rights().check_writing(session, user, room_id) {
            room.no_writing = denial.own_words().map(Into::into);
        }
        room.only_describes = room.moderates && !self.0.rights().may_close(session, room_id);
        if let Some(Followed { favourite, unread_from, .. }) = followed {
            (room.favourite, room.marked) = (favourite, unread_from.is_some());
        }
        if let Some((read, count @ 1..)) = self.unread(user, room_id, owned_since)? {
            (room.read_index, room.unread) = (Some(read), count);
        }
        let unread = unread.iter().copied();
        room.mentions = unread.clone().filter(|item| item.reason != Reason::Reply).count() as u64;
        room.threads = self.unread_threads(user, unread);
        Ok(room)
    }

    /// `room_id` on the list of `user`. A conversation is always listed, and begins when the user has got the name: at `owned_since`.
    fn followed(self, user: &str, room_id: &str, owned_since: Index) -> Option<Followed> {
        let followed = self.0.marks.followed(user, room_id);
        if partners(room_id).is_none() {
            return followed;
        }
        let known = followed.unwrap_or(Followed { notify: Notify::All, ..Followed::default() });
        Some(Followed { since: known.since.max(owned_since), ..known })
    }

    /// The index after which the unread messages of `user` begin, and their number. `None` if `room_id` is not on the user's list.
    pub(super) fn unread(
        self,
        user: &str,
        room_id: &str,
        owned_since: Index,
    ) -> Read<Option<(Index, u64)>> {
        let Some(followed) = self.followed(user, room_id, owned_since) else { return Ok(None) };
        let messages = &self.0.messages;
        // From a marked message on, the user's own messages count too. So do imported ones, if the marked message is one.
        if let Some(first) = followed.unread_from {
            let read = first.saturating_sub(1);
            let mut count = messages.count_unread(room_id, read)?;
            let exists = messages.message(room_id, first)?.is_some_and(|said| said.is_chat());
            if !exists || messages.details(room_id, first)?.imported {
                count += messages.count_imported(room_id, user, read)?;
            }
            return Ok(Some((read, count.max(exists.into()))));
        }
        // The time of a marker with an index adds only messages that never count, and looking for that time may need a block.
        let index = self.0.marks.read_marker(user, room_id).and_then(|marker| marker.up_to);
        let read = followed.since.max(index.map_or_else(|| self.last_read(user, room_id), Ok)?);
        Ok(Some(match messages.count_unread(room_id, read)? {
            0 => (read, 0),
            later => {
                let own = messages.count_own(room_id, user, read)?;
                (messages.last_quiet(room_id, read)?, later.saturating_sub(own))
            }
        }))
    }

    /// Whether `user` follows the thread of `root`: by choice, or by having a part in it.
    pub(crate) fn follows_thread(self, user: &str, room_id: &str, root: Index) -> Read<bool> {
        let Some(said) = self.0.messages.message(room_id, root)? else { return Ok(false) };
        let details = self.0.messages.details(room_id, root)?;
        let of_root = if details.replies.is_empty() {
            self.0.people.mentioned_accounts(&said)
        } else {
            Vec::new()
        };
        let named = [of_root, vec![said.sender_id], details.repliers, details.mentioned].concat();
        let is_personal =
            partners(room_id).is_some() || self.0.rooms.group_members(room_id).is_some();
        Ok(self
            .0
            .marks
            .choice_of_thread(user, root)
            .unwrap_or(is_personal || named.iter().any(|it| it == user)))
    }

    /// Whether the file `number` is an emoji, or the photo of somebody whom the account of `session` may know.
    pub(crate) fn may_see_photo(self, session: &str, number: Index) -> bool {
        let (user, role) = self.0.people.account_of(session);
        match self.0.files.file(number) {
            Some(KnownFile { owner: Owner::Photo(shown), .. }) => {
                role.is_some() && self.0.rights().may_know_user(user, shown)
            }
            Some(KnownFile { owner: Owner::Emoji(_), .. }) => {
                self.0.people.reads_since(session).is_some()
            }
            _ => false,
        }
    }

    /// The last applied index and the hashes of this server's state.
    pub(crate) fn storage_status(self) -> StorageStatus {
        let digest = format!("{:08x}", self.0.digest());
        StorageStatus { applied: self.0.applied(), digest, head: self.0.head() }
    }
}
