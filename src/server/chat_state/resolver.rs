//! Which room or account a name means. Every way into the chat asks here.
//!
//! A room has an id and is shown by its title, and an account has a user name and is shown by its display name. `docs/reference/rules.md` has
//! the rules. Titles and display names have an index.

use unicode_normalization::UnicodeNormalization as _;

use super::rooms::Rooms;
use super::rooms::access_index::Property;
use super::upgrade::RulesVersion::V0_5;
use super::{Access, Denial, People, RoomEditor};
use crate::domain::ids::Name;
use crate::domain::input::name::ID_MARK;
use crate::domain::shown_names::key_of;
use crate::domain::{RoomId, UserId};
use crate::protocol::content::resolve::Prefer;

/// `typed` without its `sign`, in the form in which titles and display names are stored.
fn bare(typed: &str, sign: char) -> String {
    let words: Vec<_> = typed.trim().trim_start_matches(sign).split_whitespace().collect();
    words.join(" ").nfc().collect()
}

/// The rooms among `lists` that have a title, with that title.
fn titles_of<'a>(
    lists: impl Iterator<Item = (&'a RoomId, &'a Access)>,
) -> impl Iterator<Item = (&'a RoomId, &'a String)> {
    lists.map(|(id, list)| (id, &list.about.title)).filter(|(_, title)| !title.is_empty())
}

impl Rooms {
    /// The rooms that `typed` means, among those that `are_known`: that exist, and of which the asker may know.
    pub(crate) fn named(
        &self,
        typed: &str,
        prefer: Prefer,
        are_known: impl Fn(&str) -> bool,
    ) -> Vec<RoomId> {
        let name = bare(typed, '#');
        if let Some(id) = name.strip_prefix(ID_MARK).map(str::to_ascii_lowercase) {
            return Vec::from_iter(Some(id).filter(|id| are_known(id)).map(RoomId::from));
        }
        // A program that still posts to a deleted room must not reach a new room with its title, which may have other readers.
        if prefer != Prefer::Title && self.is_deleted(&key_of(&name)) {
            return Vec::new();
        }
        let mut shown = self.shown_as(&name, &are_known);
        // A room of version 0.1 is also found by the name that it had then.
        let ids: [RoomId; 2] = [name.to_ascii_lowercase().into(), Name::of_old(&name).into()];
        let Some(id) = ids.into_iter().find(|id| are_known(id)) else { return shown };
        // Two sites may have chosen one title during a cut. Text for the private room must not reach the public one.
        let has_private_twin = !self.is_private(&id)
            && (name != id || shown.contains(&id))
            && shown.iter().any(|other| self.is_private(other));
        match prefer {
            Prefer::Title if !shown.is_empty() && !shown.contains(&id) => shown,
            Prefer::Title | Prefer::Id if !has_private_twin => vec![id],
            Prefer::Title | Prefer::Id | Prefer::Neither => {
                shown.extend((!shown.contains(&id)).then_some(id));
                shown
            }
        }
    }

    /// The rooms that `exist` and are shown as `title`. One without a title is shown by its id.
    fn shown_as(&self, title: &str, exist: impl Fn(&str) -> bool) -> Vec<RoomId> {
        let key = key_of(title);
        let titles = titles_of(self.lists_with(Property::Title(key.clone())));
        let titled = titles.filter(|(_, title)| key_of(title) == key).map(|(id, _)| id);
        let untitled = Some(RoomId::from(&key)).filter(|id| {
            Name::is_valid(id) && self.about(id).title.is_empty() && !self.is_deleted(id)
        });
        titled.cloned().chain(untitled).filter(|id| exist(id)).collect()
    }

    /// Another room among those that `exist`, which `room_id` would look like if it got `title`.
    pub(crate) fn namesake(
        &self,
        room_id: &str,
        title: &str,
        exist: impl Fn(&str) -> bool,
    ) -> Option<RoomId> {
        // Rooms of earlier versions may share a title, and can keep it.
        if self.about(room_id).title == title {
            return None;
        }
        let shown = if title.is_empty() { room_id } else { title };
        self.shown_as(shown, exist).into_iter().find(|other| other != room_id)
    }

    /// A private room of another site that has `title`. This site knows only that room's titles, the present one last.
    pub(crate) fn namesake_elsewhere(&self, room_id: &str, title: &str) -> Option<RoomId> {
        if self.about(room_id).title == title {
            return None;
        }
        let key = key_of(if title.is_empty() { room_id } else { title });
        let lists = self.lists_with(Property::Title(key.clone()));
        let closed = lists.filter(|(id, access)| *id != room_id && access.is_group);
        let mut titled = closed.filter_map(|(id, access)| Some((id, access.about.former.last()?)));
        titled.find(|(_, present)| key_of(present) == key).map(|(id, _)| id.clone())
    }

    /// Whether the id `room_id` is also the present title of another room, at any site. It is quick, because each request of a program asks.
    pub(crate) fn is_title_of_other(&self, room_id: &str) -> bool {
        let lists = self.lists_with(Property::Title(room_id.into()));
        lists.filter(|(id, _)| *id != room_id).any(|(_, access)| {
            let elsewhere = access.about.former.last().filter(|_| access.is_group);
            key_of(elsewhere.unwrap_or(&access.about.title)) == room_id
        })
    }

    /// The room whose present or former title a client has taken for the id `room_id`. Older clients convert a title that is no valid id.
    pub(crate) fn mistaken_for(&self, room_id: &str) -> Option<&RoomId> {
        let has_checksum = room_id.rsplit_once('-').is_some_and(|(_, end)| end.len() == 8);
        let fits = |title: &str| {
            key_of(title) == room_id || has_checksum && *Name::of_old(title) == *room_id
        };
        let lists = || self.lists_with(Property::Title(room_id.into()));
        let former =
            lists().flat_map(|(id, list)| list.about.former.iter().map(move |title| (id, title)));
        titles_of(lists()).chain(former).find(|(_, title)| fits(title)).map(|(id, _)| id)
    }
}

/// Each server checks names before it forwards a request. These checks decide between the requests of two servers.
impl RoomEditor<'_> {
    fn has_room(&self, room_id: &str) -> bool {
        !self.rights().is_unused(room_id) || self.rights().is_lasting(room_id)
    }

    /// Refuses to make `room_id` if that is the title of another room.
    pub(super) fn check_id(&self, room_id: &str) -> Result<(), Denial> {
        let is_twin = self.now.has_rules(V0_5)
            && !self.has_room(room_id)
            && self.rooms.mistaken_for(room_id).is_some();
        if is_twin { Err(Denial::NO_READER) } else { Ok(()) }
    }

    /// Refuses to give `room_id` the `title` of another room.
    pub(super) fn check_title(&self, room_id: &str, title: &str) -> Result<(), Denial> {
        let is_twin = self.now.has_rules(V0_5)
            && self.rooms.namesake(room_id, title, |it| self.has_room(it)).is_some();
        if is_twin { Err(Denial::RoomExists) } else { Ok(()) }
    }
}

impl People {
    /// The accounts that `typed` means. Anybody can choose any display name, so a user name counts first.
    /// Only the accounts that `are_known` count, so another one hides no namesake.
    pub(crate) fn named(&self, typed: &str, are_known: impl Fn(&str) -> bool) -> Vec<UserId> {
        let name = bare(typed, '@');
        match Name::of_old(&name) {
            user if self.has_account(&user) && are_known(&user) => vec![user.into()],
            _ => self.known_as(&name, are_known).into_iter().cloned().collect(),
        }
    }

    /// Like [`shown_at`](Self::shown_at), as if there were only the accounts that `are_known`.
    pub(crate) fn known_at<'a>(
        &self,
        text: &'a str,
        are_known: impl Fn(&str) -> bool,
    ) -> Option<(&'a str, Vec<&UserId>)> {
        let is_group =
            |name: &str| self.group(name).is_some_and(|all| all.iter().any(|user| are_known(user)));
        let is_user = |name: &str| self.has_account(name) && are_known(name) || is_group(name);
        let name = self.shown().leading_among(text, is_user, &are_known)?;
        Some((name, self.known_as(name, &are_known)))
    }

    /// The display name with which `text` begins, after an `@`, and the accounts that have it.
    pub(crate) fn shown_at<'a>(&self, text: &'a str) -> Option<(&'a str, Vec<&UserId>)> {
        let name = self.shown().leading(text, |name| self.can_be_mentioned(name))?;
        Some((name, self.shown_as(name)))
    }

    /// The accounts with the display name `name`. Disabled ones count only if there is no other.
    pub(super) fn shown_as(&self, name: &str) -> Vec<&UserId> {
        self.known_as(name, |_| true)
    }

    /// The same among the accounts that `are_known`.
    fn known_as(&self, name: &str, are_known: impl Fn(&str) -> bool) -> Vec<&UserId> {
        let is_disabled = |user: &&UserId| self.account(user).is_some_and(|it| it.is_disabled);
        let known = self.shown().bearers(name).filter(|user| are_known(user));
        let (disabled, others): (Vec<_>, _) = known.partition(is_disabled);
        if others.is_empty() { disabled } else { others }
    }
}
