//! Follows what has changed in the other chat since the previous import. What has changed only here stays.

use std::collections::BTreeSet;

use super::Imports;
use crate::domain::UserId;
use crate::domain::ids::partners;
use crate::protocol::content::import::{Limit, Outline};
use crate::protocol::content::{Role, Topic};
use crate::server::chat_state::rooms::access::Writers;
use crate::server::chat_state::rooms::members::{Member, Rank};
use crate::server::chat_state::rooms::membership::MemberChange;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::chat_state::{Denial, Noted, People, PeopleEditor, RoomEditor};

/// Gives `here` the `new` value, if that differs from the `old` one.
fn follow<T: Clone + PartialEq>(here: &mut T, old: &T, new: &T) {
    if old != new {
        here.clone_from(new);
    }
}

fn writers_of(outline: &Outline) -> Writers {
    match (outline.archived, outline.read_only) {
        (true, _) => Writers::Nobody,
        (_, true) => Writers::Invited,
        _ => Writers::Readers,
    }
}

impl Imports {
    /// Applies `limit` to the person `source`, unless that was done before. An admin keeps its rights: it may be the only one.
    pub(crate) fn limit(
        &mut self,
        editor: &mut PeopleEditor,
        source: String,
        limit: Limit,
    ) -> bool {
        let Some(name) = self.imported_name(editor.people, &source).cloned() else { return false };
        let shuts_out = matches!(limit, Limit::Disabled | Limit::Restricted);
        let account =
            editor.people.account_mut(&name).ok().filter(|it| it.role != Role::Admin || !shuts_out);
        let Some(account) = account.filter(|_| self.limits.insert((source.clone(), limit))) else {
            return false;
        };
        match limit {
            Limit::Disabled => {
                (account.is_disabled, account.password_since) = (true, editor.now.index);
            }
            Limit::Restricted => (account.role, account.is_restricted) = (Role::Guest, true),
            Limit::Factor => account.require_factor(true, editor.now.index),
            Limit::Bot => account.came_as_bot = true,
        }
        if limit == Limit::Restricted && editor.now.has_rules(V0_5) {
            self.keep_rooms(&mut editor.edit_rooms(), &source, &name);
        }
        editor.follow_rights(&name);
        true
    }

    /// Lets `user`, the person `source`, stay in the rooms into which an import has put it.
    fn keep_rooms(&self, editor: &mut RoomEditor, source: &str, user: &str) {
        for room in self.rooms.values().filter(|it| partners(&it.name).is_none()) {
            let Some(followed) = editor.marks.followed(user, &room.name) else { continue };
            if room
                .outline
                .as_ref()
                .map_or(followed.since == room.since, |it| it.members.contains(source))
            {
                editor.change_member(user, &room.name, MemberChange::Admit(Rank::Invited));
            }
        }
    }

    /// Applies the `new` outline of the room `source`. A private room never becomes public this way.
    pub(super) fn follow_outline(
        &mut self,
        editor: &mut RoomEditor,
        source: &str,
        mut new: Outline,
    ) -> Noted {
        new.rights.take_if(|_| !editor.now.has_rules(V0_5));
        let known = self.rooms.get_mut(source).filter(|it| partners(&it.name).is_none());
        let known = known.ok_or(Denial::NotFound)?;
        if known.outline.as_ref().is_some_and(|old| old.as_of_ms > new.as_of_ms)
            || editor.rooms.is_deleted(&known.name)
        {
            return Ok(false);
        }
        // The room was made with these.
        let first = || {
            Outline { members: new.members.clone(), topic: new.topic.clone(), ..Outline::default() }
                .into()
        };
        let (old, room_id) =
            (known.outline.replace(new.clone().into()).unwrap_or_else(first), known.name.clone());
        let access = editor.rooms.access_mut(&room_id);
        follow(&mut access.about.title, &old.title, &new.title);
        follow(&mut access.about.description, &old.description, &new.description);
        follow(&mut access.about.is_default, &old.default, &new.default);
        if writers_of(&old) != writers_of(&new) {
            access.set_writers(writers_of(&new), editor.now);
            access.stays_read_only |= new.archived && new.read_only && editor.now.has_rules(V0_5);
        }
        self.follow_rules(editor, &room_id, &old, &new);
        self.follow_members(editor, &room_id, &old, &new);
        self.follow_rights(editor, &room_id, &old, &new);
        editor.rooms.prune_access(&room_id);
        editor.marks.note_access_changed(&room_id);
        let followers = editor.marks.followers_of(&room_id).iter();
        for user in followers
            .filter(|it| !editor.rights().is_reader(it, &room_id))
            .cloned()
            .collect::<Vec<_>>()
        {
            editor.marks.unfollow(&user, &room_id);
        }

        Ok(true)
    }

    /// The accounts of the sources in `these` but not in `others`.
    fn only_in(
        &self,
        people: &People,
        these: &BTreeSet<String>,
        others: &BTreeSet<String>,
    ) -> BTreeSet<UserId> {
        these.difference(others).filter_map(|it| self.imported_name(people, it)).cloned().collect()
    }

    fn follow_members(&self, editor: &mut RoomEditor, room_id: &str, old: &Outline, new: &Outline) {
        let (people, admit) = (editor.people, MemberChange::Admit(Rank::Invited));
        let members = self.only_in(people, &new.members, &BTreeSet::new());
        if new.private && !old.private && !editor.rooms.is_private(room_id) {
            editor.rooms.access_mut(room_id).is_private = true;
            members.iter().for_each(|user| editor.change_member(user, room_id, admit));
            editor.drop_uninvited(room_id);
            for user in
                editor.rights().members(room_id).to_vec().iter().filter(|it| !members.contains(*it))
            {
                editor.change_member(user, room_id, MemberChange::Exclude);
            }
        }
        for user in self.only_in(people, &old.members, &new.members) {
            editor.change_member(&user, room_id, MemberChange::Exclude);
            editor.change_member(&user, room_id, MemberChange::End);
        }
        for user in self.only_in(people, &old.invited, &new.invited) {
            if members.contains(&user)
                && editor.rights().needs_invitation(&user, room_id)
                && editor.now.has_rules(V0_5)
            {
                let member = editor.rooms.member(&user, room_id);
                editor.put_member(
                    &user,
                    room_id,
                    member.map(|it| Member { rank: Rank::Invited, ..it }),
                );
            } else if !(new.private && members.contains(&user)) {
                editor.change_member(&user, room_id, MemberChange::Exclude);
            }
        }
        // A room that was closed only here takes nobody who has joined the open one there.
        if editor.rooms.is_private(room_id) && !new.private {
            return;
        }
        let joined = self.only_in(people, &new.members, &old.members);
        for user in &members {
            let enters = joined.contains(user) && (!new.archived || editor.now.has_rules(V0_5));
            let is_guest =
                people.is_restricted(user) && (enters || editor.marks.follows(user, room_id));
            if new.private && joined.contains(user) || !new.private && is_guest {
                editor.change_member(user, room_id, admit);
            }
            if enters {
                editor.enter(user, room_id);
            }
        }
        for user in self.only_in(people, &new.invited, &old.invited) {
            editor.change_member(&user, room_id, MemberChange::Admit(Rank::Writer));
        }
    }

    fn follow_rights(&self, editor: &mut RoomEditor, room_id: &str, old: &Outline, new: &Outline) {
        let Some(new) = new.rights.as_ref().filter(|it| Some(*it) != old.rights.as_ref()) else {
            return;
        };
        let old = old.rights.clone().unwrap_or_default();
        editor.rooms.access_mut(room_id).is_created = new.created;
        editor.rooms.change_rules(room_id, |it| {
            follow(&mut it.has_fixed_topic, &old.fixed_topic, &new.fixed_topic);
        });
        for user in self.only_in(editor.people, &new.admitted, &old.admitted) {
            if editor.rooms.member(&user, room_id).is_some() {
                editor.change_unrecorded(&user, room_id, MemberChange::Admit(Rank::Invited));
            }
        }
    }

    fn follow_rules(
        &mut self,
        editor: &mut RoomEditor,
        room_id: &str,
        old: &Outline,
        new: &Outline,
    ) {
        let (gone, added) = (
            self.only_in(editor.people, &old.moderators, &new.moderators),
            self.only_in(editor.people, &new.moderators, &old.moderators),
        );
        let (topic, seq) = (
            Topic { text: new.topic.clone(), by: "import".into(), at_ms: editor.now.ms },
            editor.now.index,
        );
        gone.iter().for_each(|it| editor.change_member(it, room_id, MemberChange::Moderate(false)));
        added.iter().for_each(|it| editor.change_member(it, room_id, MemberChange::Moderate(true)));
        editor.rooms.change_rules(room_id, |rules| {
            if old.topic != new.topic {
                rules.topic = Some(topic).filter(|it| !it.text.is_empty());
            }

            old.rules.difference(&new.rules).for_each(|rule| rules.remove(rule));
            // They have fitted into a room before.
            new.rules.difference(&old.rules).for_each(|rule| _ = rules.add(rule.clone(), seq));
        });
    }
}
