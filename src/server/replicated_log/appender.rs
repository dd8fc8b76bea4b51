//! The only way into the log. An [`Appender`] does five things for each entry, whether a client has sent it or the leader has made it:
//!
//! 1. It first marks a [jump of the clock](crate::server::chat_state::jumps).
//! 2. It first appends the entries that switch on the [rules](crate::server::chat_state::upgrade) that the entry needs.
//! 3. At a site, a new leader first begins an epoch.
//! 4. It checks that the log has space.
//! 5. It gives the entry its timestamp.

use crate::domain::keyed_id::KeyedId;
use crate::domain::timestamp::{is_jump, not_before};
use crate::domain::{Index, Kind, Message};
use crate::server::chat_state::jumps::JUMP_ID;
use crate::server::chat_state::messages::revisions::target_of;
use crate::server::chat_state::messages::{BLOCK_BYTES, Conversion};
use crate::server::chat_state::upgrade::RulesVersion::{V0_3, V0_4, V0_5, V0_6, V0_7, V0_8};
use crate::server::chat_state::upgrade::{
    MIGRATE_SINCE, RULES_0_6_SINCE, RULES_0_7_SINCE, RULES_0_8_SINCE, UPGRADE_SINCE,
};
use crate::server::chat_state::{Change, Overview, ReplicatedStorage};
use crate::server::consensus::LogReplica;
use crate::server::replicated_log::blocks::STORE_SINCE;
use crate::server::replicated_log::sites::Epoch;
use crate::server::replicated_log::state_machine::last_timestamp;
use crate::server::replicated_log::upkeep::clocks::Clocks;
use crate::server::step::Step;

/// What an [`Appender`] remembers.
#[derive(Debug, Default)]
pub(crate) struct AppenderNotes {
    /// The size of blocks that this server proposes as the leader; `None`: [`BLOCK_BYTES`].
    pub(super) block_bytes: Option<usize>,
    /// The index of its last [`Conversion`].
    converted: Index,
    epoch: Epoch,
}

/// Appends entries on the leader. Each `step` must have the [corrected](crate::server::replicated_log::upkeep::clocks) time.
pub(crate) struct Appender<'a> {
    pub(crate) storage: &'a ReplicatedStorage,
    pub(crate) log: &'a mut LogReplica,
    pub(crate) clocks: &'a Clocks,
    pub(crate) notes: &'a mut AppenderNotes,
}

impl Appender<'_> {
    /// Appends an entry that the leader has made. `None` if the log cannot take it now, or this server does not lead.
    pub(crate) fn append_own(&mut self, entry: Message, step: &Step) -> Option<Index> {
        (step.log.takes_more() && self.prepare_for(&entry, &Change::of(&entry), step))
            .then(|| self.stamp_and_append(entry, step))?
    }

    /// Appends the entries that must precede `entry`, and returns whether the log then has space for `entry`.
    pub(super) fn prepare_for(&mut self, entry: &Message, change: &Change, step: &Step) -> bool {
        if !self.mark_jump(step) {
            return false;
        }
        self.upgrade_for(entry, change, step);
        self.begin_epoch(step);
        step.log.takes_more() && self.log.takes_proposals()
    }

    /// The log time after all entries, also those that are not applied.
    pub(crate) fn latest_ms(&self) -> u64 {
        last_timestamp(self.log.log(), self.storage.applied()).unwrap_or(self.storage.log_time_ms())
    }

    /// Marks a jump of the clock that nothing confirms. Returns whether an entry with the time of `step` may follow.
    fn mark_jump(&mut self, step: &Step) -> bool {
        let (latest_ms, clock_ms) = (self.latest_ms(), step.wall_ms);
        if latest_ms == 0 || !is_jump(latest_ms, clock_ms) || self.clocks.confirm(step) {
            return true;
        }
        // What the jump lets expire is known when all entries are applied.
        if self.storage.applied() < self.log.last() || !step.log.takes_more() {
            return false;
        }
        let leader = self.log.membership.node_id.clone();
        if Overview(self.storage).needs_rules_for_jump(clock_ms)
            && self.log.member_before(RULES_0_8_SINCE).is_none()
            && let Some(index) =
                self.log.propose(Message::of(Kind::Rules0_8, leader.as_str()), step)
        {
            log::info!("from entry {index} on the log needs version 0.8");
        }
        let mark = Message::of(Kind::Noop, leader.as_str()).with_id(JUMP_ID);
        let is_marked = self.stamp_and_append(mark, step).is_some();
        if is_marked {
            let minutes = latest_ms.abs_diff(clock_ms) / 60_000;
            let side = if clock_ms < latest_ms { "behind" } else { "ahead of" };
            log::warn!(
                "the clock is {minutes} min {side} the log; roundtable explain says what waits"
            );
        }
        is_marked
    }

    pub(super) fn stamp_and_append(&mut self, entry: Message, step: &Step) -> Option<Index> {
        let timestamp = Some(not_before(self.storage.log_time_ms(), step.wall_ms));
        self.log.propose(Message { timestamp, ..entry }, step)
    }

    /// Begins an epoch if this server is the new leader of a site.
    pub(crate) fn begin_epoch(&mut self, step: &Step) {
        if let Some(entry) = self.notes.epoch.due_entry(self.storage, self.log, step)
            && self.log.propose(entry, step).is_some()
        {
            self.notes.epoch.note_begun(self.log);
        }
    }

    /// Converts the next part of the history to shared blocks, once a room is long enough and all members know them. Until then
    /// each server can go back to version 0.2.
    pub(crate) fn convert_when_due(&mut self, step: &Step) {
        let block_bytes = self.notes.block_bytes.unwrap_or(BLOCK_BYTES);
        let is_under_way =
            (self.storage.applied() + 1..=self.log.last()).contains(&self.notes.converted);
        if is_under_way
            || self.storage.old_names.are_in_use()
            || self.log.member_before(STORE_SINCE).is_some()
            || !self.storage.messages.needs_conversion(block_bytes)
        {
            return;
        }
        self.convert(step);
    }

    /// Appends the entries that switch on what `entry`, which follows, needs.
    pub(crate) fn upgrade_for(&mut self, entry: &Message, change: &Change, step: &Step) {
        let (state, all_run) = (Overview(self.storage), |it| self.log.member_before(it).is_none());
        let needs = |version| state.needs_rules(version, entry, change);
        let earlier = if needs(V0_5) && all_run(MIGRATE_SINCE) {
            Some((Kind::Migrate, "0.5"))
        } else {
            (needs(V0_4) && all_run(UPGRADE_SINCE)).then_some((Kind::Upgrade, "0.4"))
        };
        let needs_0_6 = needs(V0_6);
        let needs_0_7 = needs(V0_7) || needs_0_6 && state.prefers_rules_0_7();
        let latest = if needs(V0_8) && all_run(RULES_0_8_SINCE) {
            Some((Kind::Rules0_8, "0.8"))
        } else if needs_0_7 && all_run(RULES_0_7_SINCE) {
            Some((Kind::Rules0_7, "0.7"))
        } else {
            (needs_0_6 && all_run(RULES_0_6_SINCE)).then_some((Kind::Rules0_6, "0.6"))
        };
        let upgrade = |kind| Message::of(kind, self.log.membership.node_id.as_str());
        let upgrades: Vec<_> = earlier
            .into_iter()
            .chain(latest)
            .map(|(kind, version)| (upgrade(kind), version))
            .collect();
        if !self.storage.now.has_rules(V0_3)
            && (!upgrades.is_empty() || self.needs_conversion(entry, change))
        {
            self.convert(step);
        }
        for (upgrade, version) in upgrades {
            // Only these types have a record in the audit trail, which needs the time.
            let appended = if matches!(upgrade.kind(), Kind::Rules0_7 | Kind::Rules0_8) {
                self.stamp_and_append(upgrade, step)
            } else {
                self.log.propose(upgrade, step)
            };
            if let Some(index) = appended {
                log::info!("from entry {index} on the log needs version {version}");
            }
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

    fn convert(&mut self, step: &Step) {
        let block_bytes = self.notes.block_bytes.unwrap_or(BLOCK_BYTES);
        let entry = Message::of(Kind::Noop, self.log.membership.node_id.as_str());
        let Some(index) = self.log.propose(entry.with_id(Conversion { block_bytes }.id()), step)
        else {
            return;
        };
        self.notes.converted = index;
        if !self.storage.messages.has_shared_blocks() {
            log::info!(
                "from entry {index} on the log needs version 0.3, and old messages move to the store"
            );
        }
    }
}
