//! UPGRADE, MIGRATE, `RULES_0_6` and `RULES_0_7`: the entries from which on the rules of versions 0.4 to 0.7 apply.
//!
//! The rules of 0.4 give some entries another effect than they have in version 0.3: a [key](crate::domain::keyed_id) counts for each change, and a
//! [removed account](super::people::former) is remembered and erased more fully. Titles, default rooms and restricted guests begin here, too.
//! All servers must switch at the same index, and old logs must
//! replay as before. So the leader appends an UPGRADE before the first entry that needs it, once all members run 0.4.
//!
//! Version 0.3 knows neither this type nor the snapshots after it. It refuses them, and so cannot diverge.
//!
//! A MIGRATE does the same for version 0.5, and includes the UPGRADE. It turns the [old lists](super::rooms::old_lists) of each room into
//! records of its members.
//!
//! A `RULES_0_6` follows a MIGRATE. It brings the rules for the [ways into an account](super::accounts::ways_in), the reminder about
//! the people whom a scheduled message has missed, the orders and renewals of [certificates](super::certificates), the
//! [retention](super::retention) that moves with a room, the readings of sites, a KICK that crosses the closing of its room, the return of a first site from a backup that is older than its links,
//! the [commands and positions of bots](super::people::bots), and the ids that an import keeps.
//!
//! A `RULES_0_7` includes the `RULES_0_6`, and takes its place in a chat that already has tokens. It records these
//! [tokens from before 0.6](super::accounts::before_0_6). It also precedes the first [quotation](super::quotations).

use self::RulesVersion::{V0_4, V0_5, V0_6, V0_7};
use super::imports::item_of;
use super::messages::revisions::goes_to_room;
use super::people::accounts::AccountEntry;
use super::rooms::old_lists;
use super::{Effect, Now, Overview, ReplicatedStorage};
use crate::domain::content::Registration;
use crate::domain::content::home::TeamChange;
use crate::domain::content::import::ImportItem;
use crate::domain::content::membership::RoomChange;
use crate::domain::content::quotation::Reference;
use crate::domain::content::timer::TimerRequest;
use crate::domain::content::{AccessChange, AccountContent, FileSynced, Release, Role};
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Kind, Message};

/// The first release that knows UPGRADE.
pub(crate) const UPGRADE_SINCE: Release = Release(0, 4);
/// The first release that knows MIGRATE.
pub(crate) const MIGRATE_SINCE: Release = Release(0, 5);
/// The first release that knows `RULES_0_6`.
pub(crate) const RULES_0_6_SINCE: Release = Release(0, 6);
/// The first release that knows `RULES_0_7`.
pub(crate) const RULES_0_7_SINCE: Release = Release(0, 7);

/// The version whose rules decide what an entry does. Each version includes the rules of the earlier ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RulesVersion {
    #[default]
    V0_2,
    /// Details of messages, and the rooms of accounts. They begin with the first [conversion](super::messages::Conversion).
    V0_3,
    V0_4,
    V0_5,
    V0_6,
    V0_7,
}

impl RulesVersion {
    /// The type of the entry with which these rules begin.
    pub(crate) fn first_entry(self) -> Option<Kind> {
        match self {
            Self::V0_2 | Self::V0_3 => None,
            V0_4 => Some(Kind::Upgrade),
            V0_5 => Some(Kind::Migrate),
            V0_6 => Some(Kind::Rules0_6),
            V0_7 => Some(Kind::Rules0_7),
        }
    }
}

impl Overview<'_> {
    /// Whether a MIGRATE should precede `entry`. A chat whose rooms have no members can go back to an earlier version.
    pub(crate) fn needs_migration(self, entry: &Message) -> bool {
        let changes_members =
            matches!(entry.kind(), Kind::Follow | Kind::Create | Kind::Invite | Kind::Import)
                || entry.kind() == Kind::Kick && self.0.count_accounts() > 0;
        let has_names =
            || entry.kind() == Kind::Chat && self.0.people.mentions_by_display_name(entry);
        !self.0.now.has_rules(V0_5)
            && (self.0.now.has_rules(V0_4)
                || changes_members
                || has_names()
                || makes_token(entry)
                || self.needs_rules_0_7(entry)
                || self.needs_upgrade(entry))
    }

    /// Whether a `RULES_0_6` should precede `entry`.
    pub(crate) fn needs_rules_0_6(self, entry: &Message) -> bool {
        match entry.kind() {
            _ if self.0.now.has_rules(V0_6) => false,
            Kind::Certificate | Kind::Login | Kind::Mail | Kind::Timer | Kind::Delivered => true,
            Kind::Team => matches!(entry.content.parse(), Ok(TeamChange::Command { .. })),
            Kind::Import => item_of(entry).is_some_and(|item| item.slack_id().is_some()),
            Kind::Read => !self.0.sites.is_empty(),
            Kind::Account if makes_token(entry) => true,
            Kind::Room | Kind::Account => !self.0.sites.is_empty() && makes_private(entry),
            Kind::Site => super::sites::needs_rules_0_6(&self.0.sites, entry),
            Kind::ClientJoin if self.0.now.has_rules(V0_5) => {
                entry.content.parse().is_ok_and(|login: Registration| login.verifier.is_some())
            }
            _ => false,
        }
    }

    /// Whether a `RULES_0_7` must precede `entry`, because that has a quotation.
    pub(crate) fn needs_rules_0_7(self, entry: &Message) -> bool {
        match entry.kind() {
            _ if self.0.now.has_rules(V0_7) => false,
            Kind::Chat => Reference::sent_in(entry.content.text()).is_some(),
            Kind::Timer => entry.content.parse().as_ref().is_ok_and(TimerRequest::is_quoting),
            Kind::Import => item_of(entry).is_some_and(|item| item.is_quoting()),
            Kind::Site => super::sites::is_quoting(entry),
            _ => false,
        }
    }

    /// Whether a `RULES_0_7` should take the place of a `RULES_0_6`. Without it, version 0.6 can still read the data.
    pub(crate) fn prefers_rules_0_7(self) -> bool {
        self.0.people.has_programs()
    }

    /// Whether an UPGRADE should precede `entry`.
    pub(crate) fn needs_upgrade(self, entry: &Message) -> bool {
        use AccountContent::{Erase, Remove};
        match entry.kind() {
            _ if self.0.now.has_rules(V0_4) => false,
            Kind::Chat => {
                self.0.marks.has_new_mentions(&self.0.people, entry) || goes_to_room(entry)
            }
            Kind::Edit if self.0.marks.has_new_mentions(&self.0.people, entry) => true,
            Kind::FileSynced => entry.content.parse().is_ok_and(|it: FileSynced| it.in_bucket),
            _ if entry.rules().since >= Some(UPGRADE_SINCE) => true,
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

/// Whether `entry` makes a token or a webhook. A new one must not count as one from before version 0.6.
fn makes_token(entry: &Message) -> bool {
    entry.kind() == Kind::Account
        && matches!(entry.content.parse(), Ok(AccountContent::Token { .. }))
}

/// Whether the ROOM or ACCOUNT `entry` makes an existing room private.
fn makes_private(entry: &Message) -> bool {
    if entry.kind() == Kind::Room {
        let change: RoomChange = entry.content.parse().unwrap_or_default();
        return change.private == Some(true) && !change.is_new;
    }
    matches!(
        entry.content.parse(),
        Ok(AccountContent::Access { change: AccessChange::Private, .. })
    )
}

impl Now {
    /// Whether the rules of `version`, or later ones, are in force.
    pub(crate) fn has_rules(self, version: RulesVersion) -> bool {
        self.rules >= version
    }

    /// The history has shared blocks, so the rules of version 0.3 are in force.
    pub(super) fn note_conversion(&mut self) {
        self.rules = self.rules.max(RulesVersion::V0_3);
    }
}

impl ReplicatedStorage {
    /// Applies the entry with which the rules of `version` begin.
    pub(super) fn upgrade(&mut self, version: RulesVersion) -> Effect {
        let lacks_migration = version >= V0_6 && !self.now.has_rules(V0_5);
        if self.now.has_rules(version) || lacks_migration {
            return Effect::Duplicate;
        }
        if version == V0_7 && !self.now.has_rules(V0_6) {
            self.people.record_tokens_before_0_6();
        }
        self.now.rules = version;
        self.people.advance(self.now);
        if version == V0_5 {
            old_lists::migrate(&mut self.edit_rooms());
        }
        Effect::Noted
    }
}
