//! The versions of the rules by which entries are applied, and the entries with which they begin.
//!
//! All servers must switch at the same index, and old logs must replay as before. So a version's rules begin with an entry, such as
//! `RULES_0_9`. An earlier version knows neither that type nor the snapshots after it. It refuses them, and so cannot diverge.
//!
//! | rules | begin |
//! |---|---|
//! | of a new chat | at once, with the newest entry that all founders know; it has the id [`FOUNDING_ID`] |
//! | of [`OLDEST_SERVED`], in a chat with earlier ones | as soon as a server of this version leads |
//! | of a later version | in one step: by an operator, by an admin, or at the end of the [`trial`] |
//!
//! Rules before [`OLDEST_SERVED`] only replay old logs: no server is ready under them. So only `chat_state` asks about those versions,
//! and `tests/structure.rs` checks that. Converting each data folder instead would be unsafe: servers have different uncommitted tails.
//!
//! A `RULES_0_9` follows a MIGRATE, and includes all earlier rules. A feature only asks [`Now::has_rules`].
//! `docs/internals/develop.md` has the recipe for the next version.

pub(crate) mod trial;

use self::RulesVersion::{V0_4, V0_5, V0_6, V0_7, V0_8, V0_9, V0_10};
use super::rooms::old_lists;
use super::{Effect, Now, ReplicatedStorage};
use crate::domain::sentence::sentence;
use crate::protocol::content::audit::{Act, Record};
use crate::protocol::content::{Release, Role};
pub(crate) use crate::protocol::entry::rules::RulesVersion;
use crate::protocol::{Message, RecordType};

/// The message id of the entries with which a new chat gets its rules.
pub(crate) const FOUNDING_ID: &str = "founding";
/// The message id of the entry with which the leader ends a trial that has lasted its time.
pub(crate) const TRIAL_OVER_ID: &str = "trial-over";

/// The oldest rules under which a server serves clients.  
pub(crate) const OLDEST_SERVED: RulesVersion = V0_9;
/// The newest rules that this program has.
pub(crate) const NEWEST: RulesVersion = V0_10;
/// What a chat lacks until the [`NEWEST`] rules are in force, for operators and admins.
pub(crate) const HELD_BACK: [&str; 5] = [
    sentence!("more than 200 unread mentions and replies for one person"),
    sentence!("closing a poll, and more than 1,000 votes"),
    sentence!("a line in a room when it becomes public or private"),
    sentence!("deleting a room"),
    sentence!("erasing an earlier owner of a user name"),
];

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
            V0_9 => "0.9",
            V0_10 => "0.10",
        }
    }

    /// The id of the NOOP that begins the [trial] of these rules, or continues it in a new term.
    pub(crate) fn trial_id(self) -> String {
        format!("trial-{}", self.oldest_reader())
    }

    /// The first release that knows these rules.
    pub(crate) fn since(self) -> Release {
        Release(0, self as u16)
    }

    /// The type of the entry with which these rules begin.
    pub(crate) fn first_entry(self) -> Option<RecordType> {
        match self {
            Self::V0_2 | Self::V0_3 => None,
            V0_4 => Some(RecordType::Upgrade),
            V0_5 => Some(RecordType::Migrate),
            V0_6 => Some(RecordType::Rules0_6),
            V0_7 => Some(RecordType::Rules0_7),
            V0_8 => Some(RecordType::Rules0_8),
            V0_9 => Some(RecordType::Rules0_9),
            V0_10 => Some(RecordType::Rules0_10),
        }
    }
}

impl Now {
    /// Whether the rules of `version`, or later ones, are in force.
    pub(crate) fn has_rules(self, version: RulesVersion) -> bool {
        self.rules >= version
    }

    /// Whether a server may serve clients under these rules.
    pub(crate) fn is_served(self) -> bool {
        self.has_rules(OLDEST_SERVED)
    }

    /// The rules that an upgrade begins next, unless they are in force. No upgrade skips [`OLDEST_SERVED`].
    pub(crate) fn next_rules(self) -> RulesVersion {
        if self.is_served() { NEWEST } else { OLDEST_SERVED }
    }

    /// Whether the history has been converted once, and whether the log has a MIGRATE. The rules of [`OLDEST_SERVED`] follow both.
    pub(crate) fn is_converted_and_migrated(self) -> (bool, bool) {
        (self.has_rules(RulesVersion::V0_3), self.has_rules(V0_5))
    }

    /// The history has shared blocks, so the rules of version 0.3 are in force.
    pub(super) fn note_conversion(&mut self) {
        self.rules = self.rules.max(RulesVersion::V0_3);
    }
}

impl ReplicatedStorage {
    /// Applies the `entry` with which the rules of `version` begin. If a user has sent it, `session` must be that of an admin.
    pub(super) fn upgrade(
        &mut self,
        version: RulesVersion,
        entry: &Message,
        session: Option<&str>,
    ) -> Effect {
        if let Some(Err(denial)) = session.map(|id| self.people.must_be(Role::Admin, id)) {
            return Effect::Refused(denial);
        }
        let lacks_migration = version >= V0_6 && !self.now.has_rules(V0_5);
        if self.now.has_rules(version) || lacks_migration {
            return Effect::Duplicate;
        }
        if version >= V0_7 && !self.now.has_rules(V0_6) {
            self.people.record_tokens_before_0_6();
        }
        if version == V0_9 {
            self.record_tokens_before_0_8();
        }
        self.now.rules = version;
        self.people.advance(self.now);
        if version == V0_5 {
            old_lists::migrate(&mut self.edit_rooms());
        }
        self.trial.take_if(|trial| trial.release <= version.since());
        // All servers must have the same trail. Older servers record no earlier entry, and version 0.7 records each `RULES_0_7`.
        if version == V0_7 || version > V0_7 && entry.message_id != FOUNDING_ID {
            self.trail.advance(self.now);
            self.trail.act_as(&self.people, session.map_or("", |_| &entry.sender_id));
            self.trail.note(record_of(version, &entry.message_id));
        }
        Effect::Noted
    }
}

/// The audit trail's record of the entry `id`, with which the rules of `version` begin.
pub(super) fn record_of(version: RulesVersion, id: &str) -> Record {
    let act = match id {
        _ if version < V0_9 => Act::UsedNewFeature,
        TRIAL_OVER_ID => Act::LetTrialEnd,
        _ => Act::FinishedUpgrade,
    };
    act.with(&[("version", &version.oldest_reader())])
}
