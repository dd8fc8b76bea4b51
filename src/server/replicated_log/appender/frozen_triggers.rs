//! Switches on the rules of versions 0.3 to 0.8 before the first entry that needs them. This never changes: later rules
//! [begin in one step](crate::server::chat_state::upgrade).

use super::Appender;
use crate::domain::keyed_id::KeyedId;
use crate::domain::{Kind, Message};
use crate::server::chat_state::messages::revisions::target_of;
use crate::server::chat_state::upgrade::RULES_0_8_SINCE;
use crate::server::chat_state::upgrade::RulesVersion::{V0_3, V0_6, V0_7, V0_8};
use crate::server::chat_state::{Change, Overview};
use crate::server::replicated_log::blocks::STORE_SINCE;
use crate::server::step::Step;

impl Appender<'_> {
    /// Appends the entries that switch on what `entry`, which follows, needs.
    pub(crate) fn upgrade_for(&mut self, entry: &Message, change: &Change, step: &Step) {
        self.found_rules(step);
        let state = Overview(self.storage);
        let needs = |version| version <= V0_8 && state.needs_rules(version, entry, change);
        let versions = self.known_versions(|version| {
            needs(version) || version == V0_7 && needs(V0_6) && state.prefers_rules_0_7()
        });
        if versions.is_empty()
            && !self.storage.now.has_rules(V0_3)
            && self.needs_conversion(entry, change)
        {
            self.convert(step);
        }
        self.switch_on(&versions, "", step);
    }

    /// The same before the mark of a jump to the time of `step`.
    pub(super) fn upgrade_for_jump(&mut self, step: &Step) {
        if Overview(self.storage).needs_rules_for_jump(step.wall_ms)
            && self.log.member_before(RULES_0_8_SINCE).is_none()
            && let Some(index) = self.append_without_time(Kind::Rules0_8, step)
        {
            log::info!("from entry {index} on the log needs version 0.8");
        }
    }

    /// Whether `entry` needs the rules of version 0.3, which begin with the first conversion. A second one does no harm.
    fn needs_conversion(&self, entry: &Message, change: &Change) -> bool {
        let is_new_chat = || {
            (target_of(entry, change).is_some()
                || KeyedId::parse(&entry.message_id).is_some()
                || self.storage.count_accounts() > 0
                    && !self.storage.people.mentioned_accounts(entry).is_empty())
                && self.log.why_not_all_run(STORE_SINCE).is_none()
        };
        let is_webhook = matches!(change, Change::Account(order) if order.webhook.is_some());
        entry.rules().since.is_some() || is_webhook || is_new_chat()
    }
}
