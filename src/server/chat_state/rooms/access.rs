//! Access lists: who may read and write in a room.
//!
//! ```text
//!   public    everybody reads      open        everybody who reads may write
//!   private   members read         read-only   writers, and accounts with the role moderator
//!                                  archived    nobody writes
//! ```
//!
//! A room without a list is public and open. A room that a user may not read appears in no list, status or search of that
//! user. A *restricted guest* reads only the rooms of which it is a member, public or not.

use super::members::{MemberNames, Rank};
use super::membership::MemberChange;
use super::{Rooms, old_lists};
use crate::domain::RoomId;
use crate::domain::ids::partners;
use crate::protocol::content::import::Readers;
use crate::protocol::content::{AccessChange, ListedRoom, Notify};
pub use crate::protocol::entry::rooms::Access;
pub(crate) use crate::protocol::entry::rooms::Writers;
use crate::server::chat_state::SharedMap;
use crate::server::chat_state::audit::acts;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Now, Rights, RoomEditor};

/// The access lists by room.
pub(crate) type AccessLists = SharedMap<RoomId, Access>;

impl Access {
    /// That of a private room which a CREATE makes.
    pub(crate) fn created(is_group: bool) -> Self {
        Self { is_private: true, is_created: true, is_group, ..Self::default() }
    }

    /// That of an imported room.
    pub(crate) fn imported(readers: Readers, is_archived: bool) -> Self {
        let access = match readers {
            Readers::Public | Readers::Partners => Self::default(),
            Readers::Private | Readers::Group => Self::created(readers == Readers::Group),
        };
        let writers = if is_archived { Writers::Nobody } else { Writers::Readers };
        Self { writers, ..access }
    }

    pub(crate) fn is_read_only(&self) -> bool {
        self.writers == Writers::Invited || self.stays_read_only
    }

    pub(crate) fn set_writers(&mut self, writers: Writers, now: Now) {
        self.stays_read_only =
            writers == Writers::Nobody && self.is_read_only() && now.has_rules(V0_5);
        self.writers = writers;
    }

    /// Whether the room is public, and not archived.
    pub(crate) fn is_open(&self) -> bool {
        !self.is_private && self.writers != Writers::Nobody
    }
}

impl Rooms {
    /// The members of `room_id`, if it is a group.
    pub(crate) fn group_members(&self, room_id: &str) -> Option<MemberNames<'_>> {
        self.access
            .get(room_id)
            .filter(|access| access.is_group)
            .map(|_| self.member_names(room_id))
    }

    pub(crate) fn is_private(&self, room_id: &str) -> bool {
        self.access.get(room_id).is_some_and(|access| access.is_private)
    }

    /// The access list of `room_id`, for a change.
    pub(crate) fn access_mut(&mut self, room_id: &str) -> &mut Access {
        self.touched.rooms.insert(room_id.into());
        self.access.or_default(room_id)
    }

    /// Drops the access list of `room_id` if it says nothing.
    pub(crate) fn prune_access(&mut self, room_id: &str) {
        if self.access.get(room_id) == Some(&Access::default()) {
            self.access.remove(room_id);
        }
    }

    /// What a list of rooms says about the access list of `room_id`.
    pub(crate) fn access_of(&self, room_id: &str) -> ListedRoom {
        let Some(access) = self.access.get(room_id) else { return ListedRoom::default() };
        let writers = match access.writers {
            Writers::Readers => None,
            Writers::Invited => Some("invited".into()),
            Writers::Nobody => Some("nobody".into()),
        };
        let invited =
            if access.is_group { self.member_names(room_id).to_vec() } else { Vec::new() };
        ListedRoom {
            title: access.about.title.clone(),
            description: access.about.description.clone(),
            default: access.about.is_default && access.is_open(),
            private: access.is_private,
            group: access.is_group,
            writers,
            invited,
            ..ListedRoom::default()
        }
    }

    /// Whether `room_id` has an access list, or fewer than `most` rooms have one. Deleted rooms do not count.
    pub(crate) fn has_space_for_access_list(&self, room_id: &str, most: usize) -> bool {
        let in_use = || self.access.values().filter(|access| !access.is_deleted).count();
        self.access.contains_key(room_id) || self.access.len() < most || in_use() < most
    }

    pub(crate) fn default_notify(&self, room_id: &str) -> Notify {
        let is_personal = partners(room_id).is_some() || self.group_members(room_id).is_some();
        if is_personal { Notify::All } else { Notify::Mentions }
    }
}

impl RoomEditor<'_> {
    /// Applies a change by `session`, which has the role `moderator`, or by an operator without one.
    pub(crate) fn change_access(
        &mut self,
        session: Option<&str>,
        room_id: &str,
        change: &AccessChange,
    ) -> Result<(), Denial> {
        if self.rooms.is_deleted(room_id) {
            return Err(Denial::DELETED_ROOM);
        }
        let by = session.map(|session| self.people.account_of(session).0);
        if by.is_some_and(|by| !self.rights().is_reader(by, room_id)) {
            return Err(Denial::NO_READER);
        }
        if self.rooms.group_members(room_id).is_some() {
            return Err(Denial::FIXED_GROUP);
        }
        if matches!(change, AccessChange::Invite(user) if !self.people.has_account(user)) {
            return Err(Denial::NoAccount);
        }
        self.check_id(room_id)?;
        self.trail.note(acts::of_access(change, room_id));
        let (access, as_writer) =
            (self.rooms.access_mut(room_id), MemberChange::Admit(Rank::Writer));
        match change {
            AccessChange::Public => access.is_private = false,
            // Programs rely on it to shut out all who are not invited, apart from its sender. ROOM keeps the members.
            AccessChange::Private => {
                if !std::mem::replace(&mut access.is_private, true) || !self.now.has_rules(V0_5) {
                    by.into_iter().for_each(|by| self.change_unrecorded(by, room_id, as_writer));
                    self.drop_uninvited(room_id);
                }
            }
            AccessChange::Open => access.set_writers(Writers::Readers, self.now),
            AccessChange::ReadOnly => access.set_writers(Writers::Invited, self.now),
            AccessChange::Archived => access.set_writers(Writers::Nobody, self.now),
            AccessChange::Invite(user) => self.change_unrecorded(user, room_id, as_writer),
            AccessChange::Exclude(user) => self.exclude(user, room_id),
        }
        self.rooms.prune_access(room_id);
        Ok(())
    }

    /// Takes back that `user` was let into `room_id`.
    pub(crate) fn exclude(&mut self, user: &str, room_id: &str) {
        if self.rooms.member(user, room_id).is_some() {
            self.change_unrecorded(user, room_id, MemberChange::Exclude);
            old_lists::confine(self, user);
        }
        self.rooms.prune_access(room_id);
    }
}

impl Rights<'_> {
    /// Whether `room_id` has no messages, no access list and no invited member.
    pub(crate) fn is_unused(self, room_id: &str) -> bool {
        !self.messages.has_room(room_id)
            && !self.rooms.access.contains_key(room_id)
            && self.rooms.records(room_id).all(|it| it.1.rank < Rank::Invited)
    }
}
