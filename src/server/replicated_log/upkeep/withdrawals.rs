//! After a restore to an earlier time: withdraws the logins and roles that the original chat had withdrawn since, and sets its
//! [later protections](crate::server::replicated_log::settings::protections).
//!
//! The restore cannot add these entries itself, because their indexes and terms would be those of other entries of the original.

use serde::{Deserialize, Serialize};

use super::LogEngine;
use crate::domain::Secret;
use crate::protocol::Message;
use crate::protocol::content::settings::Values;
use crate::protocol::content::sites::Standing;
use crate::server::chat_state::people::accounts::AccountEntry;
use crate::server::chat_state::settings::{Choice, SettingsEntry};
use crate::server::core::Core;
use crate::server::step::Step;

/// What one entry changes.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Withdrawal {
    Account(Box<AccountEntry>),
    Settings(Values),
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Withdrawals {
    /// Empty once all are applied.
    pub(crate) pending: Vec<Withdrawal>,
    /// How many of them this server has appended in its term.
    pub(super) appended: usize,
}

impl LogEngine {
    /// Whether clients and retention must wait. A restored site takes no entry until an operator resumes it, and then gets the other sites' revocations.
    pub(super) fn awaits_withdrawals(&self) -> bool {
        !self.withdrawals.pending.is_empty() && self.storage.sites.standing() != Standing::Restored
    }

    /// Leader: appends the pending entries, and forgets them when they are applied.
    pub(super) fn withdraw(&mut self, core: &Core, step: &Step) {
        if !self.awaits_withdrawals()
            || self.log.cluster_id() == core.config.recover
            || self.storage.applied() < self.log.last()
        {
            return;
        }
        if self.withdrawals.appended == self.withdrawals.pending.len() {
            self.withdrawals = Withdrawals::default();
        }
        while let Some(change) = self.withdrawals.pending.get(self.withdrawals.appended) {
            let id = format!("withdrawal-{}", self.withdrawals.appended);
            let mut entry = match change {
                Withdrawal::Account(change) => Message::entry("", &**change),
                Withdrawal::Settings(values) => Message::entry("", &self.setting(values, step)),
            }
            .with_id(id);
            entry.session =
                Some(Secret::id_without(&format!("restore {}", core.config.incarnation)));
            if self.appender().append_own(entry, step).is_none() {
                return;
            }
            self.withdrawals.appended += 1;
        }
    }

    /// The entry that gives the chat these `values`.
    fn setting(&self, values: &Values, step: &Step) -> SettingsEntry {
        let settings = &self.storage.settings;
        let choices = values.iter().map(|(name, text)| {
            let stamp =
                settings.choices().get(name).map_or(0, |old| old.stamp + 1).max(step.wall_ms);
            (name.clone(), Choice { stamp, text: Some(text.clone()), of: None })
        });
        SettingsEntry { version: settings.version(), choices: choices.collect() }
    }
}
