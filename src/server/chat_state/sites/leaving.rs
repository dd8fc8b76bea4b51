//! A member leaves a public room while the room's home makes it private.
//!
//! Leaving a public room needs no link to the home, and an account's record lists only public rooms. So the home cannot tell a member who
//! has left from one whose site has learnt that the room is private. Under the rules of version 0.8, two fields settle that:
//!
//! 1. The home lists the members that it has [kept](Rules::kept) on the word of their records, each with the account's site.
//! 2. If that site finds that such a member has left, the account's record names the room as [left](super::people::Person::left).
//! 3. The home ends the membership. The member is then no longer among the kept ones, so a new invitation counts.
//!
//! Under the rules of version 0.9 a member stays among the kept ones if the room becomes public again, because the member's site may
//! not have seen the room as private at all.

use std::collections::{BTreeMap, BTreeSet};

use super::directory::{Class, Directory};
use super::rooms::Rules;
use super::standing::Standing;
use super::views::Publisher;
use super::{Notice, Sites};
use crate::domain::{RoomId, UserId};
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::{Access, ReplicatedStorage};

impl Directory {
    pub(super) fn is_kept(&self, user: &str, room_id: &str) -> bool {
        self.rules(room_id).is_some_and(|rules| rules.kept.contains_key(user))
    }

    /// Whether the home of `room_id` has kept `user`, who had already left.
    pub(super) fn has_left(&self, user: &str, room_id: &str) -> bool {
        self.is_kept(user, room_id)
            && self.person(user).is_some_and(|person| person.left.contains(room_id))
    }
}

impl Sites {
    /// The [kept members](Rules::kept) of `room_id`, whose access has just become `access`.
    pub(super) fn kept_members(
        &self,
        room_id: &str,
        access: Option<&Access>,
        outlasts_opening: bool,
    ) -> BTreeMap<UserId, String> {
        let access = access.filter(|access| access.is_private || outlasts_opening);
        let Some((former, access)) = self.directory.rules(room_id).zip(access) else {
            return BTreeMap::new();
        };
        let mut kept = former.kept.clone();
        kept.retain(|user, _| access.invited.contains(user));
        if !access.is_private || former.access.as_ref().is_some_and(|access| access.is_private) {
            return kept;
        }
        let was_invited =
            |user: &str| former.access.as_ref().is_some_and(|access| access.invited.contains(user));
        let joined = access.invited.iter().filter(|user| {
            !was_invited(user) && self.is_elsewhere(user) && self.has_joined(user, room_id)
        });
        let with_site = |user: &UserId| {
            Some((user.clone(), self.directory.home(&Class::Person.of(user))?.clone()))
        };
        kept.extend(joined.filter_map(with_site));
        kept
    }
}

impl Publisher<'_> {
    /// Publishes which of this site's accounts have left `room_id`, among those that `rules` keep and the `former` rules did not.
    pub(super) fn report_leavers(&mut self, room_id: &str, rules: &Rules, former: &Rules) {
        // A restored site may lack a membership.
        if self.sites.standing != Standing::Linked {
            return;
        }
        for (user, site) in &rules.kept {
            if *site == self.sites.directory.own
                && !former.kept.contains_key(user)
                && self.rooms.member(user, room_id).is_none()
                && !self.sites.has_joined(user, room_id)
            {
                self.publish_person_who_left(user, Some(room_id));
            }
        }
    }
}

impl ReplicatedStorage {
    /// Ends the memberships that were kept for `user` in the rooms that the account has `left`.
    pub(super) fn end_kept_memberships(&mut self, user: &str, left: &BTreeSet<RoomId>) {
        for room_id in left {
            if self.sites.directory.is_kept(user, room_id) {
                self.edit_rooms().change_unrecorded(user, room_id, MemberChange::End);
                self.marks.note_access_changed(room_id);
                self.sites.notify(Notice::Rights(room_id.clone()));
                self.publisher().publish_room(room_id, None);
            }
        }
    }
}
