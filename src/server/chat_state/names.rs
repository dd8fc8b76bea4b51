//! Converts names of users and rooms that are older than the grammar of [`Name`].
//!
//! ```text
//!   … CHAT of "Bob" in "Lobby" │ NOOP of a leader that knows the grammar │ CHAT of "bob" in "lobby" …
//!      compared by the old rules   all names become valid here, everywhere   compared as valid names
//! ```
//!
//! The snapshots of different servers end at different entries. If each server converted names when it reads its disk,
//! the entries after its snapshot would be applied by other rules than those in it. For example, a guest "bob" could
//! speak beside an account "Bob", and would be refused now. So an entry of the log converts the state, at the same
//! index on every server. Each leader's term begins with such an entry, before any client's message.
//!
//! Names that differ only in case stay apart. One of them keeps the plain name: an account before a guest, then the one in small letters.
//! The others get a checksum, and the state remembers them, so that their owners reach them under the old spelling. An entry of
//! version 0.2.0 merges such names instead.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Effect, Overview, ReplicatedStorage};
use crate::domain::ids::{Name, partners};
use crate::domain::{RoomId, UserId};
use crate::protocol::Message;

/// The `message_id` of an entry that converts names and keeps them apart.
pub(in crate::server) const KEEPS_APART: &str = "apart";

/// What the state knows about names from before the grammar.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OldNames {
    /// Whether the names are not converted yet. `None` before the first term.
    are_in_use: Option<bool>,
    /// The names that got a checksum to stay apart from others, by their old spelling.
    users: BTreeMap<String, Name>,
    rooms: BTreeMap<String, Name>,
}

impl OldNames {
    /// For a snapshot of this `version` that says nothing about them.
    pub(super) fn of_version(version: u32) -> Self {
        Self { are_in_use: Some(version == 1), ..Self::default() }
    }

    /// What a new snapshot has to say about them.
    pub(super) fn to_saved(&self) -> Option<Self> {
        (*self != Self { are_in_use: Some(false), ..Self::default() }).then(|| self.clone())
    }

    /// Whether any text is a name. Then there are no conversations, and `design+dev` is a room.
    pub(crate) fn are_in_use(&self) -> bool {
        self.are_in_use == Some(true)
    }
}

/// The `names` that need a checksum only to stay apart from another one, with their new names.
fn to_keep_apart<'a>(
    names: impl Iterator<Item = &'a str>,
    is_account: impl Fn(&str) -> bool,
) -> BTreeMap<String, Name> {
    let mut names: Vec<&str> = names.collect::<BTreeSet<_>>().into_iter().collect();
    names.sort_by_key(|old| (!is_account(old), !Name::is_valid(old)));
    let mut taken = BTreeSet::new();
    names.retain(|old| old.parse::<Name>().is_ok_and(|name| !taken.insert(name)));
    names.into_iter().map(|old| (old.into(), Name::with_checksum(old))).collect()
}

/// The names that were converted, to log them.
#[derive(Debug)]
pub(crate) struct Renamed(BTreeMap<String, Name>);

impl Renamed {
    /// The valid name for `old`.
    pub(super) fn name(&mut self, old: &str) -> Name {
        if let Some(name) = self.0.get(old) {
            return name.clone();
        }
        let name = Name::of_old(old);
        if *name != *old {
            self.0.insert(old.into(), name.clone());
        }
        name
    }

    fn tell(&self, what: &str) {
        for (old, name) in &self.0 {
            log::info!("the {what} {old:?} is called {name} from now on");
        }
    }
}

impl OldNames {
    /// The name that the user or room `old` got to stay apart from another one.
    #[cfg(test)]
    pub(crate) fn kept_apart(&self, named: crate::domain::ids::Named, old: &str) -> Option<&Name> {
        let OldNames { users, rooms, .. } = self;
        if named == crate::domain::ids::Named::User { users.get(old) } else { rooms.get(old) }
    }
}

impl<'a> Overview<'a> {
    /// Whether a user or a room has a name that is no longer valid.
    pub(super) fn has_old_names(self) -> bool {
        let has_conversations = !self.0.old_names.are_in_use();
        let is_valid =
            |name: &str| Name::is_valid(name) || has_conversations && partners(name).is_some();
        !self.users().chain(self.0.rooms().map(RoomId::as_str)).all(is_valid)
    }

    /// The names of all users; a name may appear several times.
    pub(crate) fn users(self) -> impl Iterator<Item = &'a str> {
        let sessions = self.0.people.sessions().iter().map(|session| session.user.as_str());
        self.0
            .people
            .accounts()
            .keys()
            .map(UserId::as_str)
            .chain(sessions)
            .chain(self.0.messages.senders())
    }
}

impl ReplicatedStorage {
    /// A leader's term begins. Converts old names, if there are any.
    pub(super) fn begin_term(&mut self, entry: &Message, converts: bool) -> Effect {
        if entry.content.is_empty() {
            // Only the first release began its terms without a content.
            self.old_names.are_in_use.get_or_insert(true);
        }
        if converts { self.convert_names(entry.message_id == KEEPS_APART) } else { Effect::Nothing }
    }

    /// Converts old names, if there are any.
    pub(crate) fn convert_names(&mut self, keeps_apart: bool) -> Effect {
        let has_old_names = Overview(self).has_old_names();
        self.old_names.are_in_use = Some(false);
        if !has_old_names {
            return Effect::Nothing;
        }
        if keeps_apart {
            let rooms = self.rooms().map(RoomId::as_str);
            self.old_names.rooms = to_keep_apart(rooms, |_| false);
            self.old_names.users =
                to_keep_apart(Overview(self).users(), |it| self.people.has_account(it));
        }
        let mut users = Renamed(self.old_names.users.clone());
        let mut rooms = Renamed(self.old_names.rooms.clone());
        self.people.rename_all(&mut users);
        let renamed = self.messages.renamed(|old| users.name(old), |old| rooms.name(old));
        self.messages = renamed.with_notes(self.messages.all_pins().clone(), self.forgotten_ms());
        users.tell("user");
        rooms.tell("room");
        Effect::Renamed
    }
}
