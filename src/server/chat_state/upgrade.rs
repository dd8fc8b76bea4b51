//! UPGRADE, MIGRATE, and `RULES_0_6` to `RULES_0_8`: the entries from which on the rules of versions 0.4 to 0.8 apply.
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
//! [tokens from before 0.6](super::accounts::before_0_6). It also precedes the first [quotation](super::quotations),
//! and the first refused [mail](super::mail), replaced address or forgotten password. At a site, it precedes the first deletion, edit, change of a home or dropped room.
//! It also precedes an edit whose mention may be mailed, and the erasure of one among several reactions under a name.
//!
//! A `RULES_0_8` follows a MIGRATE, and includes the `RULES_0_7`. From there on, the removal of expired things waits after a
//! [jump of the clock](super::jumps), and read markers from the future are set back. It precedes the first of these:
//!
//! * an unconfirmed jump that lets a token, an invitation or an upload expire
//! * a message that has to [leave earlier ones unread](super::marks::writing)
//! * the entry that [settles the meaning of old tokens](super::accounts::before_0_6), and a TOPIC with a key
//! * a file that a repeated [import](super::imports) adds, and the return of a restored first site
//! * at a site, a room that becomes private, and a join, an invitation or a repeat while that member's removal is in the outbox
//! * a [language](super::people::languages) that a person or an admin chooses
//! * a section of a sidebar, a status with an end or from an import, and the team's logo
//!
//! A new chat starts with the newest of these entries that all its founders know. They have the message id [`FOUNDING_ID`].

use self::RulesVersion::{V0_4, V0_5, V0_6, V0_7, V0_8};
use super::rooms::old_lists;
use super::{Effect, Now, ReplicatedStorage};
use crate::domain::Kind;
use crate::domain::content::Release;
use crate::domain::content::audit::Record;

/// The first release that knows UPGRADE.
pub(crate) const UPGRADE_SINCE: Release = Release(0, 4);
/// The first release that knows MIGRATE.
pub(crate) const MIGRATE_SINCE: Release = Release(0, 5);
/// The first release that knows `RULES_0_6`.
pub(crate) const RULES_0_6_SINCE: Release = Release(0, 6);
/// The first release that knows `RULES_0_7`.
pub(crate) const RULES_0_7_SINCE: Release = Release(0, 7);
/// The first release that knows `RULES_0_8`.
pub(crate) const RULES_0_8_SINCE: Release = Release(0, 8);
/// The message id of the entries with which a new chat gets its rules.
pub(crate) const FOUNDING_ID: &str = "founding";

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
    V0_8,
}

impl RulesVersion {
    /// The oldest version that opens data with these rules.
    pub(crate) fn oldest_reader(self) -> &'static str {
        match self {
            Self::V0_2 => "0.2",
            Self::V0_3 => "0.3",
            V0_4 => "0.4",
            V0_5 => "0.5",
            V0_6 => "0.6",
            V0_7 => "0.7",
            V0_8 => "0.8",
        }
    }

    /// The type of the entry with which these rules begin.
    pub(crate) fn first_entry(self) -> Option<Kind> {
        match self {
            Self::V0_2 | Self::V0_3 => None,
            V0_4 => Some(Kind::Upgrade),
            V0_5 => Some(Kind::Migrate),
            V0_6 => Some(Kind::Rules0_6),
            V0_7 => Some(Kind::Rules0_7),
            V0_8 => Some(Kind::Rules0_8),
        }
    }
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
    /// Applies the entry with which the rules of `version` begin. `id` is its message id.
    pub(super) fn upgrade(&mut self, version: RulesVersion, id: &str) -> Effect {
        let lacks_migration = version >= V0_6 && !self.now.has_rules(V0_5);
        if self.now.has_rules(version) || lacks_migration {
            return Effect::Duplicate;
        }
        if version >= V0_7 && !self.now.has_rules(V0_6) {
            self.people.record_tokens_before_0_6();
        }
        self.now.rules = version;
        self.people.advance(self.now);
        if version == V0_5 {
            old_lists::migrate(&mut self.edit_rooms());
        }
        // All servers must have the same trail. Older servers record no earlier entry, and version 0.7 records each `RULES_0_7`.
        if version == V0_7 || version > V0_7 && id != FOUNDING_ID {
            let reader = version.oldest_reader();
            let act = format!(
                "upgraded to {reader}, and a new feature is now in use: the servers cannot go back to an earlier version"
            );
            self.trail.act_as(&self.people, "");
            self.trail.note(Record::new(act, "", ""));
        }
        Effect::Noted
    }
}
