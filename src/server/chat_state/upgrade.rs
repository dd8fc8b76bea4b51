//! UPGRADE: the entry from which on the rules of version 0.4 apply.
//!
//! These rules give some entries another effect than they have in version 0.3: a [key](super::keys) counts for each change, and a
//! [removed account](super::former) is remembered and erased more fully. Titles, default rooms and restricted guests begin here, too.
//! All servers must switch at the same index, and old logs must
//! replay as before. So the leader appends an UPGRADE before the first entry that needs it, once all members run 0.4.
//!
//! Version 0.3 knows neither this type nor the snapshots after it. It refuses them, and so cannot diverge.

use super::effect::noted;
use super::imports::item_of;
use super::messages::revisions::goes_to_room;
use super::people::accounts::AccountEntry;
use super::{Effect, Overview, ReplicatedStorage};
use crate::domain::content::import::ImportItem;
use crate::domain::content::{AccountContent, FileSynced, Release, Role};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Kind, Message};

/// The first release that knows UPGRADE.
pub(crate) const UPGRADE_SINCE: Release = Release(0, 4);

impl Overview<'_> {
    /// Whether an UPGRADE should precede `entry`.
    pub(crate) fn needs_upgrade(self, entry: &Message) -> bool {
        use AccountContent::{Erase, Remove};
        match entry.kind() {
            _ if self.0.now.is_upgraded => false,
            Kind::Chat => {
                self.0.marks.has_new_mentions(&self.0.people, entry) || goes_to_room(entry)
            }
            Kind::Edit if self.0.marks.has_new_mentions(&self.0.people, entry) => true,
            Kind::FileSynced => entry.content.parse().is_ok_and(|it: FileSynced| it.in_bucket),
            Kind::Audit
            | Kind::Enrol
            | Kind::Room
            | Kind::Login
            | Kind::Pin
            | Kind::Mark
            | Kind::Profile
            | Kind::Team
            | Kind::Site => true,
            Kind::ClientJoin if super::accounts::factor::proof_in(entry).is_some() => true,
            Kind::Account => entry.content.parse().is_ok_and(|it: AccountEntry| {
                it.restricted || matches!(it.change, Remove { .. } | Erase { .. })
            }),
            Kind::Import => match item_of(entry) {
                Some(ImportItem::Person(person)) => person.role == Role::Guest,
                Some(ImportItem::Room(room)) => room.default,
                item => item.is_some_and(|it| it.needs_upgrade()),
            },
            _ => KeyedId::parse(&entry.message_id).is_some(),
        }
    }
}

impl ReplicatedStorage {
    /// Applies an UPGRADE.
    pub(super) fn upgrade(&mut self) -> Effect {
        let is_news = !std::mem::replace(&mut self.now.is_upgraded, true);
        self.people.advance(self.now);
        noted(Ok(is_news))
    }
}
