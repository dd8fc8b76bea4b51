//! ROOM: a room that stays without messages and connections, with a title and a description.
//!
//! Its name is its id, and never changes. So links, webhooks and clients still reach a room that has a new title.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::access::{Access, Writers};
use super::membership::MemberChange;
use super::{Rooms, old_lists};
use crate::domain::RoomId;
use crate::protocol::Message;
use crate::protocol::content::Role;
use crate::protocol::content::membership::RoomChange;
pub(crate) use crate::protocol::entry::rooms::About;
use crate::server::chat_state::audit::acts;
use crate::server::chat_state::upgrade::RulesVersion::{V0_4, V0_5};
use crate::server::chat_state::{Denial, Noted, Rights, RoomEditor};

const FORMER_TITLES_MAX: usize = 5;

impl About {
    fn rename(&mut self, title: String, remembers: bool) {
        let former = std::mem::replace(&mut self.title, title);
        if remembers && !former.is_empty() && former != self.title {
            self.former.insert(0, former);
            self.former.truncate(FORMER_TITLES_MAX);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Rooms {
    /// The title and the description of `room_id`.
    pub(crate) fn about(&self, room_id: &str) -> &About {
        static NOTHING: About = About {
            title: String::new(),
            description: String::new(),
            is_default: false,
            former: Vec::new(),
        };
        self.access.get(room_id).map_or(&NOTHING, |access| &access.about)
    }
}

impl RoomEditor<'_> {
    /// Applies a ROOM of the session `id`.
    pub(crate) fn change_room(&mut self, entry: &Message, change: RoomChange, id: &str) -> Noted {
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if change.is_new && (!self.rights().is_unused(room_id) || self.rights().is_lasting(room_id))
        {
            return Err(Denial::RoomExists);
        }
        let mut access = self.rooms.access.get(room_id).cloned().unwrap_or_default();
        if !self.now.has_rules(V0_4) {
            return Err(Denial::NotAllowed);
        }
        self.rights().check_room_change(id, room_id, &access, &change)?;
        if change.leave {
            self.change_unrecorded(user, room_id, MemberChange::End);
            return Ok(true);
        }
        change.title.iter().try_for_each(|title| self.check_title(room_id, title))?;
        let closes = change.private == Some(true) && !access.is_private;
        access.is_private = change.private.unwrap_or(access.is_private);
        let writers = match (change.archived, access.writers) {
            (Some(true), _) => Writers::Nobody,
            (Some(false), _) if access.is_read_only() => Writers::Invited,
            (Some(false), _) => Writers::Readers,
            (_, writers) => writers,
        };
        access.set_writers(writers, self.now);
        if change.default == Some(true) && !access.is_open() {
            return Err(Denial::ClosedDefault);
        }
        let record = acts::of_room(&change, room_id);
        access.about.is_default =
            change.default.unwrap_or(access.about.is_default) && access.is_open();
        access.about.description = change.description.unwrap_or(access.about.description);
        if let Some(title) = change.title {
            access.about.rename(title, access.is_private && self.now.has_rules(V0_5));
        }
        if change.is_new {
            self.found_room(room_id, Access { is_created: true, ..access }, Some(user));
            self.enter(user, room_id);
        } else {
            if closes {
                self.keep_members(room_id);
                old_lists::admit_closer(self, user, room_id);
            }
            let known = self.rooms.access_mut(room_id);
            *known = Access { invited: std::mem::take(&mut known.invited), ..access };
            self.trail.note(record);
            self.marks.note_access_changed(room_id);
        }
        Ok(true)
    }
}

impl<'a> Rights<'a> {
    /// The first user who happened to join a room moderates it, and may describe it. To close it takes more.
    fn check_room_change(
        self,
        id: &str,
        room_id: &str,
        access: &Access,
        change: &RoomChange,
    ) -> Result<(), Denial> {
        let differs = |wanted: Option<bool>, now| wanted.is_some_and(|wanted| wanted != now);
        let changes_access = differs(change.private, access.is_private)
            || differs(change.archived, access.writers == Writers::Nobody);
        let least = if change.leave {
            Role::Guest
        } else if differs(change.default, access.about.is_default)
            || changes_access && access.about.is_default
        {
            Role::Admin
        } else if changes_access && !access.is_created && !change.is_new {
            Role::Moderator
        } else {
            Role::Member
        };
        if change.leave && access.is_group {
            return Err(Denial::FIXED_GROUP);
        }
        if !change.leave && !change.is_new {
            self.check_managing(id, room_id)?;
        }
        self.people.must_be(least, id)
    }

    /// Why the session `id` may not make `change`, whatever its title.
    pub(crate) fn denial_of_change(
        self,
        id: &str,
        room_id: &str,
        change: &RoomChange,
    ) -> Option<Denial> {
        let open = Access::default();
        self.check_room_change(id, room_id, self.rooms.access.get(room_id).unwrap_or(&open), change)
            .err()
    }

    /// Whether the session `id` may make `room_id` private, public or archived.
    pub(crate) fn may_close(self, id: &str, room_id: &str) -> bool {
        let private = Some(!self.rooms.is_private(room_id));
        self.denial_of_change(id, room_id, &RoomChange { private, ..RoomChange::default() })
            .is_none()
    }

    /// Whether `room_id` stays without messages, because it is described or followed.
    pub(crate) fn is_lasting(self, room_id: &str) -> bool {
        !self.rooms.about(room_id).is_empty() || !self.marks.followers_of(room_id).is_empty()
    }

    /// At least the first `most` lasting rooms among `names` that `are_wanted`.
    pub(crate) fn lasting_rooms(
        self,
        names: (Bound<&str>, Bound<&str>),
        most: usize,
        are_wanted: impl Fn(&&RoomId) -> bool,
    ) -> BTreeSet<&'a RoomId> {
        let followed = self.marks.followers().range::<str, _>(names).map(|(room_id, _)| room_id);
        let mut rooms: BTreeSet<_> = followed.filter(&are_wanted).take(most).collect();
        let last = rooms.last().copied().filter(|_| rooms.len() == most);
        let lists = self.rooms.access.range::<str, _>(names);
        let lists = lists.take_while(|(room_id, _)| last.is_none_or(|last| *room_id < last));
        let described = lists.filter(|(_, list)| !list.about.is_empty());
        rooms.extend(described.map(|(room_id, _)| room_id).filter(&are_wanted).take(most));
        rooms
    }
}
