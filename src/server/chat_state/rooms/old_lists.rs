//! Who is in a room by the rules of versions 0.2 to 0.4, and the migration from there to [records](super::members).
//!
//! These versions have three lists for a room: the *invited* accounts, the accounts that *follow* it, and its moderators. The members of a
//! private room are the invited accounts, and those of a public room its followers. The lists hold until the log has a
//! [MIGRATE](crate::server::chat_state::upgrade), so that old logs replay as before and a mixed cluster agrees. They keep their faults on
//! purpose: an invitation or the right to moderate can outlast the membership.

use std::collections::{BTreeMap, BTreeSet};

use super::Rooms;
use super::access::{Access, Writers};
use super::access_index::Property;
use super::members::{Member, MemberNames, Rank};
use super::membership::MemberChange;
use crate::domain::{RoomId, UserId};
use crate::protocol::Message;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Rights, RoomEditor};

/// Empty after the migration.
pub(super) fn invited<'a>(rooms: &'a Rooms, room_id: &str) -> &'a BTreeSet<UserId> {
    static NOBODY: BTreeSet<UserId> = BTreeSet::new();
    rooms.access.get(room_id).map_or(&NOBODY, |access| &access.invited)
}

/// The rooms to which `user` is invited.
pub(super) fn rooms_inviting(rooms: &Rooms, user: &str) -> Vec<RoomId> {
    let lists = rooms.lists_with(Property::OldList).filter(|(_, list)| list.invited.contains(user));
    lists.map(|(room_id, _)| room_id.clone()).collect()
}

/// An invitation gives all rights of a member, and following gives none.
pub(super) fn member(access: &Access, user: &str) -> Option<Member> {
    access.invited.contains(user).then_some(Member { rank: Rank::Writer, moderates: false })
}

/// The members of `room_id`, if they are its followers.
pub(crate) fn followers<'a>(rights: Rights<'a>, room_id: &str) -> Option<MemberNames<'a>> {
    let are_members =
        !rights.rooms.members.contains_key(room_id) && !rights.rooms.is_private(room_id);
    are_members.then(|| MemberNames::Listed(rights.marks.followers_of(room_id)))
}

pub(super) fn change_lists(
    editor: &mut RoomEditor,
    user: &str,
    room_id: &str,
    wanted: MemberChange,
) {
    match wanted {
        MemberChange::Follow(since) => _ = editor.edit_marks().add_to_list(user, room_id, since),
        MemberChange::Unfollow => editor.marks.unfollow(user, room_id),
        MemberChange::Admit(_) => {
            _ = editor.rooms.access_mut(room_id).invited.insert(user.into());
        }
        MemberChange::Exclude => {
            editor.rooms.touched.users.insert(user.into());
            editor.rooms.access.get_mut(room_id).map(|access| access.invited.remove(user));
        }
        MemberChange::End => {
            if editor.rights().needs_invitation(user, room_id) {
                change_lists(editor, user, room_id, MemberChange::Exclude);
            }
            editor.marks.unfollow(user, room_id);
        }
        MemberChange::Moderate(moderates) => editor.set_operator(user, room_id, moderates),
    }
}

/// The user who makes a room private becomes its member.
pub(super) fn admit_closer(editor: &mut RoomEditor, user: &str, room_id: &str) {
    if !editor.now.has_rules(V0_5) {
        change_lists(editor, user, room_id, MemberChange::Admit(Rank::Invited));
    }
}

/// A moderator changes the rules and removes users only where it may write.
pub(crate) fn check_managing(editor: &RoomEditor, entry: &Message, id: &str) -> Result<(), Denial> {
    if editor.now.has_rules(V0_5) {
        return Ok(());
    }
    editor.rights().check_writing(id, &entry.sender_id, &entry.room_id)
}

/// If `user` is a restricted guest, takes the rooms that it may not read off its list.
pub(crate) fn confine(editor: &mut RoomEditor, user: &str) {
    let is_closed =
        |it: &&RoomId| editor.people.is_restricted(user) && !editor.rights().is_reader(user, it);
    let closed: Vec<RoomId> = editor.marks.followed_by(user).filter(is_closed).cloned().collect();
    closed.iter().for_each(|room_id| editor.marks.unfollow(user, room_id));
}

/// An account was removed. Another one with the same name is not invited.
pub(crate) fn exclude_everywhere(rooms: &mut Rooms, user: &str) {
    for room_id in rooms_inviting(rooms, user) {
        rooms.access.or_default(&room_id).invited.remove(user);
    }
}

/// Takes over the lists in `access` from the room's home at another site. `cause` has changed them last.
pub(crate) fn copy_lists(
    editor: &mut RoomEditor,
    room_id: &str,
    access: Option<Access>,
    cause: &Message,
) {
    let (new, old) = (access.clone().unwrap_or_default(), editor.rooms.set_access(room_id, access));
    for user in old.invited.difference(&new.invited) {
        if editor.rights().needs_invitation(user, room_id) {
            editor.marks.unfollow(user, room_id);
        }
    }
    for user in new.invited.difference(&old.invited).filter(|_| !new.is_group) {
        if editor.people.has_account(user) {
            editor.tell_invited(user, room_id, cause);
        }
    }
}

/// The ranks that the `invited` accounts of `room_id` get. In a public room, an account that does not follow it gets none, unless it needs
/// the invitation now: it may be a member who has left.
pub(crate) fn ranks(
    rights: Rights,
    room_id: &str,
    invited: BTreeSet<UserId>,
) -> BTreeMap<UserId, Rank> {
    let is_read_only =
        rights.rooms.access.get(room_id).is_some_and(|it| it.writers == Writers::Invited);
    let rank_of = |user: &str| {
        let is_webhook = rights.people.rooms_of_webhooks(user).iter().any(|it| **it == *room_id);
        if rights.needs_invitation(user, room_id) {
            return Some(if is_read_only || is_webhook { Rank::Writer } else { Rank::Invited });
        }
        let is_needed = is_webhook || is_read_only && rights.removal(user, room_id, 0).is_none();
        (is_needed || rights.marks.follows(user, room_id)).then_some(Rank::Writer)
    };
    invited.into_iter().filter_map(|user| rank_of(&user).map(|rank| (user, rank))).collect()
}

/// Replaces the lists by records. That gives nobody a right, and takes none from a member.
pub(crate) fn migrate(editor: &mut RoomEditor) {
    let known = editor.rooms.access.keys().chain(editor.rooms.rules.keys());
    for room_id in &known.chain(editor.marks.followers().keys()).cloned().collect::<BTreeSet<_>>() {
        let invited =
            editor.rooms.access.get_mut(room_id).map(|it| std::mem::take(&mut it.invited));
        editor.rooms.index.update(room_id, editor.rooms.access.get(room_id));
        for (user, rank) in ranks(editor.rights(), room_id, invited.unwrap_or_default()) {
            editor.admit(&user, room_id, rank);
        }
        for user in editor.marks.followers_of(room_id).clone() {
            if !editor.rights().needs_invitation(&user, room_id) {
                editor.admit(&user, room_id, Rank::Joined);
            } else if editor.rooms.member(&user, room_id).is_none() {
                editor.marks.unfollow(&user, room_id);
            }
        }
        // The moderators who are left are no members. One who was not removed may use a client that follows no room.
        let others = editor.rooms.rules(room_id).map(|it| it.moderators.clone());
        for (user, since) in others.unwrap_or_default() {
            let rights = editor.rights();
            if rights.needs_invitation(&user, room_id)
                || rights.removal(&user, room_id, since).is_some()
            {
                editor.set_operator(&user, room_id, false);
            }
        }
    }
}
