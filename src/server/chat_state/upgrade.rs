//! UPGRADE: the entry from which on the rules of version 0.4 apply.
//!
//! These rules give some entries another effect than they have in version 0.3: a [key](super::keys) counts for each change, and a
//! [removed account](super::former) is remembered and erased more fully. Titles, default rooms and restricted guests begin here, too.
//! All servers must switch at the same index, and old logs must
//! replay as before. So the leader appends an UPGRADE before the first entry that needs it, once all members run 0.4.
//!
//! Version 0.3 knows neither this type nor the snapshots after it. It refuses them, and so cannot diverge.

use super::ReplicatedStorage;
use super::accounts::AccountEntry;
use super::imports::item_of;
use super::revisions::goes_to_room;
use crate::domain::content::import::ImportItem;
use crate::domain::content::{AccountContent, FileSynced, Release, Role};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Kind, Message};

/// The first release that knows UPGRADE.
pub(crate) const UPGRADE_SINCE: Release = Release(0, 4);

impl ReplicatedStorage {
    /// Whether the state has details of messages, and the rooms of accounts. Version 0.2 lacks both, and derives neither from a CHAT. So they
    /// begin at one entry on every server: the first [conversion](super::messages), which precedes the first entry that needs them.
    pub(crate) fn has_teams(&self) -> bool {
        self.messages.has_shared_blocks()
    }

    /// Whether an UPGRADE was applied.
    pub(crate) fn is_upgraded(&self) -> bool {
        self.is_upgraded
    }

    /// Whether an UPGRADE should precede `entry`.
    pub(crate) fn needs_upgrade(&self, entry: &Message) -> bool {
        use AccountContent::{Erase, Remove};
        match entry.kind() {
            _ if self.is_upgraded => false,
            Kind::Chat => self.has_new_mentions(entry) || goes_to_room(entry),
            Kind::Edit if self.has_new_mentions(entry) => true,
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
