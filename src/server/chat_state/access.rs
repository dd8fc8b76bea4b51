//! Access lists: who may read and write in a room.
//!
//! ```text
//!   public    everybody reads      open        everybody who reads may write
//!   private   invited accounts     read-only   invited accounts and moderators write
//!                                  archived    nobody writes
//! ```
//!
//! A room without a list is public and open. A room that a user may not read appears in no list, status or search of that
//! user.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Denial, ReplicatedStorage};
use crate::domain::content::import::Readers;
use crate::domain::content::{AccessChange, ListedRoom, Role};
use crate::domain::ids::{partner, partners};

/// Who may write in a room, among those who may read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Writers {
    #[default]
    Readers,
    Invited,
    Nobody,
}

/// The access list of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_private: bool,
    #[serde(default)]
    writers: Writers,
    /// The names of accounts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) invited: BTreeSet<String>,
    /// Whether a CREATE has made the room. Then the first user who joins it does not become its moderator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_created: bool,
    /// Whether it is a [group](super::invitations).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_group: bool,
}

/// The access lists by room.
pub(super) type AccessLists = BTreeMap<String, Access>;

impl Access {
    /// That of a private room which a CREATE makes.
    pub(super) fn created(invited: BTreeSet<String>, is_group: bool) -> Self {
        Self { is_private: true, invited, is_created: true, is_group, writers: Writers::Readers }
    }

    /// That of an imported room; `None` if it needs none.
    pub(super) fn imported(
        readers: Readers,
        members: &BTreeSet<String>,
        is_archived: bool,
    ) -> Option<Self> {
        let access = match readers {
            Readers::Public | Readers::Partners => Self::default(),
            Readers::Private | Readers::Group => {
                Self::created(members.clone(), readers == Readers::Group)
            }
        };
        let writers = if is_archived { Writers::Nobody } else { Writers::Readers };
        Some(Self { writers, ..access }).filter(|access| *access != Self::default())
    }

    /// Whether an account with this name and role may read the room. Without an account the role is `None`.
    fn may_read(&self, name: &str, role: Option<Role>) -> bool {
        !self.is_private || role == Some(Role::Admin) && !self.is_group || self.invites(name, role)
    }

    /// Like [`may_read`](Self::may_read), for writing.
    fn may_write(&self, name: &str, role: Option<Role>) -> bool {
        self.may_read(name, role)
            && match self.writers {
                Writers::Readers => true,
                Writers::Invited => role >= Some(Role::Moderator) || self.invites(name, role),
                Writers::Nobody => false,
            }
    }

    /// The account `name` was removed from the room. In a public room it may still write.
    pub(super) fn shut_out(&mut self, name: &str) {
        if self.is_private {
            self.invited.remove(name);
        }
    }

    fn invites(&self, name: &str, role: Option<Role>) -> bool {
        role >= Some(Role::Member) && self.invited.contains(name)
    }
}

impl ReplicatedStorage {
    /// Whether `session` may read `room_id`. An unknown session is a stranger's.
    pub fn may_read(&self, session: &str, room_id: &str) -> bool {
        self.access.get(room_id).is_none_or(|access| {
            let (name, role) = self.account_of(session);
            access.may_read(name, role)
        })
    }

    /// Whether `session` may write in `room_id`.
    pub fn may_write(&self, session: &str, room_id: &str) -> bool {
        self.access.get(room_id).is_none_or(|access| {
            let (name, role) = self.account_of(session);
            access.may_write(name, role)
        })
    }

    /// Whether `user` is an account that may read the room or conversation `room_id`.
    pub(super) fn is_reader(&self, user: &str, room_id: &str) -> bool {
        self.accounts.get(user).is_some_and(|account| match self.access.get(room_id) {
            Some(access) => access.may_read(user, Some(account.role)),
            None => partners(room_id).is_none() || partner(room_id, user).is_some(),
        })
    }

    /// The members of `room_id`, if it is a group.
    pub(super) fn group_members(&self, room_id: &str) -> Option<&BTreeSet<String>> {
        self.access.get(room_id).filter(|access| access.is_group).map(|access| &access.invited)
    }

    /// The accounts that are invited to `room_id`.
    pub(crate) fn invited(&self, room_id: &str) -> Vec<String> {
        self.access.get(room_id).into_iter().flat_map(|access| &access.invited).cloned().collect()
    }

    /// What a list of rooms says about the access list of `room_id`.
    pub(super) fn access_of(&self, room_id: &str) -> ListedRoom {
        let Some(access) = self.access.get(room_id) else { return ListedRoom::default() };
        let writers = match access.writers {
            Writers::Readers => None,
            Writers::Invited => Some("invited".into()),
            Writers::Nobody => Some("nobody".into()),
        };
        let invited = if access.is_group { self.invited(room_id) } else { Vec::new() };
        ListedRoom {
            private: access.is_private,
            group: access.is_group,
            writers,
            invited,
            ..ListedRoom::default()
        }
    }

    /// Whether `room_id` has neither messages nor an access list.
    pub(crate) fn is_unused(&self, room_id: &str) -> bool {
        !self.has_room(room_id) && !self.access.contains_key(room_id)
    }

    /// Whether any room has an access list.
    pub fn has_access_lists(&self) -> bool {
        !self.access.is_empty()
    }

    /// Whether `room_id` has an access list, or fewer than `most` rooms have one.
    pub fn has_space_for_access_list(&self, room_id: &str, most: usize) -> bool {
        self.access.contains_key(room_id) || self.access.len() < most
    }

    /// Applies a change by `session`, or by an operator without one.
    pub(super) fn change_access(
        &mut self,
        session: Option<&str>,
        room_id: &str,
        change: AccessChange,
    ) -> Result<(), Denial> {
        let (name, role) = session.map_or(("", None), |session| self.account_of(session));
        let name = name.to_string();
        let mut access = self.access.get(room_id).cloned().unwrap_or_default();
        if access.is_group
            || session.is_some() && !(role >= Some(Role::Moderator) && access.may_read(&name, role))
        {
            return Err(Denial::NotAllowed);
        }
        match change {
            AccessChange::Public => access.is_private = false,
            AccessChange::Private => {
                access.is_private = true;
                // A moderator must not lose the room.
                access.invited.extend(Some(name).filter(|name| !name.is_empty()));
            }
            AccessChange::Open => access.writers = Writers::Readers,
            AccessChange::ReadOnly => access.writers = Writers::Invited,
            AccessChange::Archived => access.writers = Writers::Nobody,
            AccessChange::Invite(guest) if !self.accounts.contains_key(&*guest) => {
                return Err(Denial::NoAccount);
            }
            AccessChange::Invite(guest) => _ = access.invited.insert(guest.into()),
            AccessChange::Exclude(guest) => _ = access.invited.remove(&*guest),
        }
        if access == Access::default() {
            self.access.remove(room_id);
        } else {
            self.access.insert(room_id.into(), access);
        }
        Ok(())
    }

    /// An account was removed. Another one with the same name is not invited.
    pub(super) fn exclude(&mut self, name: &str) {
        for access in self.access.values_mut() {
            access.invited.remove(name);
        }
    }
}
