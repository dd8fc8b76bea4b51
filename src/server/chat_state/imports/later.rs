//! Follows what has changed in the other chat since the previous import. What has changed only here stays.

use std::collections::BTreeSet;

use super::Imports;
use crate::domain::content::import::{Limit, Outline};
use crate::domain::content::{Role, Topic};
use crate::domain::ids::partners;
use crate::server::chat_state::rooms::access::Writers;
use crate::server::chat_state::{Access, Denial, Noted, People, PeopleEditor, RoomEditor};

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
        let account = editor.people.account_mut(&name).ok().filter(|it| it.role != Role::Admin);
        let Some(account) = account.filter(|_| self.limits.insert((source, limit))) else {
            return false;
        };
        match limit {
            Limit::Disabled => {
                (account.is_disabled, account.password_since) = (true, editor.now.index)
            }
            Limit::Restricted => (account.role, account.is_restricted) = (Role::Guest, true),
        }
        true
    }

    /// Applies the `new` outline of the room `source`. A private room never becomes public this way.
    pub(crate) fn follow_outline(
        &mut self,
        editor: &mut RoomEditor,
        source: &str,
        new: Outline,
    ) -> Noted {
        let known = self.rooms.get_mut(source).filter(|it| partners(&it.name).is_none());
        let known = known.ok_or(Denial::NotFound)?;
        if known.outline.as_ref().is_some_and(|old| old.as_of_ms > new.as_of_ms) {
            return Ok(false);
        }
        // The room was made with these.
        let first = || {
            Outline { members: new.members.clone(), topic: new.topic.clone(), ..Outline::default() }
                .into()
        };
        let (old, room_id) =
            (known.outline.replace(new.clone().into()).unwrap_or_else(first), known.name.clone());
        let mut access = editor.rooms.set_access(&room_id, None);
        follow(&mut access.about.title, &old.title, &new.title);
        follow(&mut access.about.description, &old.description, &new.description);
        follow(&mut access.about.is_default, &old.default, &new.default);
        follow(&mut access.writers, &writers_of(&old), &writers_of(&new));
        self.follow_members(editor, &room_id, &mut access, &old, &new);
        editor.rooms.set_access(&room_id, Some(access).filter(|it| *it != Access::default()));
        editor.marks.note_access_changed(&room_id);
        let followers = editor.marks.followers_of(&room_id).iter();
        for user in followers
            .filter(|it| !editor.rights().is_reader(it, &room_id))
            .cloned()
            .collect::<Vec<_>>()
        {
            editor.marks.unfollow(&user, &room_id);
        }
        self.follow_rules(editor, &room_id, &old, &new);
        Ok(true)
    }

    /// The accounts of the sources in `these` but not in `others`.
    pub(crate) fn only_in(
        &self,
        people: &People,
        these: &BTreeSet<String>,
        others: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        these.difference(others).filter_map(|it| self.imported_name(people, it)).cloned().collect()
    }

    pub(crate) fn follow_members(
        &mut self,
        editor: &mut RoomEditor,
        room_id: &str,
        access: &mut Access,
        old: &Outline,
        new: &Outline,
    ) {
        let members = self.only_in(editor.people, &new.members, &BTreeSet::new());
        if new.private && !old.private && !access.is_private {
            (access.is_private, access.invited) = (true, members.clone());
        }
        let (left, excluded) = (
            self.only_in(editor.people, &old.members, &new.members),
            self.only_in(editor.people, &old.invited, &new.invited),
        );
        access.invited.retain(|it| {
            !left.contains(it) && (!excluded.contains(it) || new.private && members.contains(it))
        });
        left.iter().for_each(|user| editor.marks.unfollow(user, room_id));
        // A room that was closed only here takes nobody who has joined the open one there.
        if access.is_private && !new.private {
            return;
        }
        let joined = self.only_in(editor.people, &new.members, &old.members);
        joined
            .iter()
            .filter(|_| !new.archived)
            .for_each(|user| _ = editor.edit_marks().list_as_read(user, room_id));
        let guests = members.into_iter().filter(|it| {
            !new.private && editor.people.is_restricted(it) && editor.marks.follows(it, room_id)
        });
        access.invited.extend(
            joined.into_iter().filter(|_| new.private).chain(guests).chain(self.only_in(
                editor.people,
                &new.invited,
                &old.invited,
            )),
        );
    }

    pub(crate) fn follow_rules(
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
        editor.rooms.change_rules(room_id, |rules| {
            if old.topic != new.topic {
                rules.topic = Some(topic).filter(|it| !it.text.is_empty());
            }
            rules.moderators.retain(|user, _| !gone.contains(user));
            rules.moderators.extend(added.into_iter().map(|user| (user, seq)));
            old.rules.difference(&new.rules).for_each(|rule| rules.remove(rule));
            // They have fitted into a room before.
            new.rules.difference(&old.rules).for_each(|rule| _ = rules.add(rule.clone(), seq));
        });
    }
}
