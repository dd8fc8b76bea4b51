//! Access lists: who may read and write in a room.
//!
//! ```text
//!   public    everybody reads      open        everybody who reads may write
//!   private   invited accounts     read-only   invited accounts and moderators write
//!                                  archived    nobody writes
//! ```
//!
//! A room without a list is public and open. A room that a user may not read appears in no list, status or search of that
//! user. A *restricted guest* reads only the rooms to which it is invited, public or not.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::Rooms;
use super::lasting::About;
use crate::domain::content::import::Readers;
use crate::domain::content::{AccessChange, ListedRoom, Notify, Role};
use crate::domain::ids::partners;
use crate::server::chat_state::{Denial, Rights, RoomEditor};

/// Who may write in a room, among those who may read it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Writers {
    #[default]
    Readers,
    Invited,
    Nobody,
}

/// The access list of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_private: bool,
    #[serde(default)]
    pub(crate) writers: Writers,
    /// The names of accounts.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) invited: BTreeSet<String>,
    /// Whether a CREATE has made the room. Then the first user who joins it does not become its moderator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_created: bool,
    /// Whether it is a [group](super::invitations).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_group: bool,
    #[serde(default, skip_serializing_if = "About::is_empty")]
    pub(crate) about: About,
}

/// The access lists by room.
pub(crate) type AccessLists = BTreeMap<String, Access>;

impl Access {
    /// That of a private room which a CREATE makes.
    pub(crate) fn created(invited: BTreeSet<String>, is_group: bool) -> Self {
        Self { is_private: true, invited, is_created: true, is_group, ..Self::default() }
    }

    /// That of an imported room.
    pub(crate) fn imported(
        readers: Readers,
        members: &BTreeSet<String>,
        is_archived: bool,
    ) -> Self {
        let access = match readers {
            Readers::Public | Readers::Partners => Self::default(),
            Readers::Private | Readers::Group => {
                Self::created(members.clone(), readers == Readers::Group)
            }
        };
        let writers = if is_archived { Writers::Nobody } else { Writers::Readers };
        Self { writers, ..access }
    }

    /// Whether the room is public, and not archived.
    pub(crate) fn is_open(&self) -> bool {
        !self.is_private && self.writers != Writers::Nobody
    }
}

impl Rooms {
    /// The members of `room_id`, if it is a group.
    pub(crate) fn group_members(&self, room_id: &str) -> Option<&BTreeSet<String>> {
        self.access.get(room_id).filter(|access| access.is_group).map(|access| &access.invited)
    }

    /// The accounts that are invited to `room_id`.
    pub(crate) fn invited(&self, room_id: &str) -> Vec<String> {
        self.access.get(room_id).into_iter().flat_map(|access| &access.invited).cloned().collect()
    }

    /// What a list of rooms says about the access list of `room_id`.
    pub(crate) fn access_of(&self, room_id: &str) -> ListedRoom {
        let Some(access) = self.access.get(room_id) else { return ListedRoom::default() };
        let writers = match access.writers {
            Writers::Readers => None,
            Writers::Invited => Some("invited".into()),
            Writers::Nobody => Some("nobody".into()),
        };
        let invited = if access.is_group { self.invited(room_id) } else { Vec::new() };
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

    /// Whether any room has an access list.
    pub(crate) fn has_access_lists(&self) -> bool {
        !self.access.is_empty()
    }

    /// Whether `room_id` has an access list, or fewer than `most` rooms have one.
    pub(crate) fn has_space_for_access_list(&self, room_id: &str, most: usize) -> bool {
        self.access.contains_key(room_id) || self.access.len() < most
    }

    /// An account was removed. Another one with the same name is not invited.
    pub(crate) fn exclude(&mut self, name: &str) {
        for access in self.access.values_mut() {
            access.invited.remove(name);
        }
    }

    pub(crate) fn default_notify(&self, room_id: &str) -> Notify {
        let is_personal = partners(room_id).is_some() || self.group_members(room_id).is_some();
        if is_personal { Notify::All } else { Notify::Mentions }
    }
}

impl RoomEditor<'_> {
    /// Applies a change by `session`, or by an operator without one.
    pub(crate) fn change_access(
        &mut self,
        session: Option<&str>,
        room_id: &str,
        change: AccessChange,
    ) -> Result<(), Denial> {
        let (name, role) = session.map_or(("", None), |session| self.people.account_of(session));
        let name = name.to_string();
        let mut access = self.rooms.access.get(room_id).cloned().unwrap_or_default();
        if access.is_group
            || session.is_some()
                && !(role >= Some(Role::Moderator) && self.rights().is_reader(&name, room_id))
        {
            return Err(Denial::NotAllowed);
        }
        let mut excluded = None;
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
            AccessChange::Invite(guest) if !self.people.has_account(&*guest) => {
                return Err(Denial::NoAccount);
            }
            AccessChange::Invite(guest) => _ = access.invited.insert(guest.into()),
            AccessChange::Exclude(guest) => excluded = access.invited.take(&*guest),
        }
        if access == Access::default() {
            self.rooms.access.remove(room_id);
        } else {
            self.rooms.access.insert(room_id.into(), access);
        }
        excluded.iter().for_each(|user| self.confine(user));
        Ok(())
    }
}

impl Rights<'_> {
    /// Whether `room_id` has neither messages nor an access list.
    pub(crate) fn is_unused(self, room_id: &str) -> bool {
        !self.messages.has_room(room_id) && !self.rooms.access.contains_key(room_id)
    }
}
