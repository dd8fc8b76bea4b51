//! The only way into the log. An [`Appender`] does five things for each entry, whether a client has sent it or the leader has made it:
//!
//! 1. It first marks a [jump of the clock](crate::server::chat_state::jumps).
//! 2. It gives a new chat the newest [rules](crate::server::chat_state::upgrade), and an old chat those up to version 0.8 that the entry needs.
//! 3. At a site, a new leader first begins an epoch.
//! 4. It checks that the log has space.
//! 5. It gives the entry its timestamp.

mod frozen_triggers;

use crate::domain::timestamp::{is_jump, not_before};
use crate::domain::{Index, Kind, Message};
use crate::server::chat_state::jumps::JUMP_ID;
use crate::server::chat_state::messages::{BLOCK_BYTES, Conversion};
use crate::server::chat_state::upgrade::FOUNDING_ID;
use crate::server::chat_state::upgrade::RulesVersion::{
    self, V0_3, V0_4, V0_5, V0_6, V0_7, V0_8, V0_9,
};
use crate::server::chat_state::{Change, ReplicatedStorage};
use crate::server::consensus::LogReplica;
use crate::server::replicated_log::blocks::STORE_SINCE;
use crate::server::replicated_log::sites::Epoch;
use crate::server::replicated_log::state_machine::last_timestamp;
use crate::server::replicated_log::upkeep::clocks::Clocks;
use crate::server::step::Step;

/// A log with more entries is not that of a new chat, whatever the entries are.
const BLANK_ENTRIES_MAX: Index = 100;

/// What an [`Appender`] remembers.
#[derive(Debug, Default)]
pub(crate) struct AppenderNotes {
    /// The size of blocks that this server proposes as the leader; `None`: [`BLOCK_BYTES`].
    pub(super) block_bytes: Option<usize>,
    /// The index of its last [`Conversion`].
    converted: Index,
    epoch: Epoch,
    /// Whether a new chat starts with the newest rules. A server that another program embeds switches them on only when it needs them.
    pub(super) founds_with_rules: bool,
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
        self.upgrade_for_jump(step);
        let mark = Message::of(Kind::Noop, self.log.membership.node_id.as_str()).with_id(JUMP_ID);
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

    /// Appends an entry of the leader that has no content, and does not advance the log's time.
    fn append_without_time(&mut self, kind: Kind, step: &Step) -> Option<Index> {
        let entry = Message::of(kind, self.log.membership.node_id.as_str());
        self.log.propose(entry, step)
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

    /// Gives a new chat the newest rules that all its members know.
    pub(crate) fn found_rules(&mut self, step: &Step) {
        let log = self.log.log();
        let is_of_consensus = |index| {
            log.read(index).is_some_and(|entry| matches!(entry.kind(), Kind::Noop | Kind::Members))
        };
        if self.notes.founds_with_rules
            && log.base() == 0
            && log.last() <= BLANK_ENTRIES_MAX
            && (1..=log.last()).all(is_of_consensus)
            && step.log.takes_more()
            && self.mark_jump(step)
        {
            let versions = self.known_versions(|_| true);
            self.switch_on(&versions, FOUNDING_ID, step);
        }
    }

    /// The versions whose entries switch on the newest rules that are wanted, and that all members know. The later entries follow a MIGRATE.
    fn known_versions(&self, is_wanted: impl Fn(RulesVersion) -> bool) -> Vec<RulesVersion> {
        let is_possible = |version: &RulesVersion| {
            is_wanted(*version) && self.log.member_before(version.since()).is_none()
        };
        let (earlier, later) = ([V0_5, V0_4], [V0_9, V0_8, V0_7, V0_6]);
        let newest = |versions: &[RulesVersion]| versions.iter().copied().find(is_possible);
        newest(&earlier).into_iter().chain(newest(&later)).collect()
    }

    /// Appends the first entry of each of `versions`, with the message id `id`.
    fn switch_on(&mut self, versions: &[RulesVersion], id: &str, step: &Step) {
        if !versions.is_empty() && !self.storage.now.has_rules(V0_3) {
            self.convert(step);
        }
        for version in versions {
            let Some(kind) = version.first_entry() else { continue };
            let entry = Message::of(kind, self.log.membership.node_id.as_str()).with_id(id);
            // Only these types have a record in the audit trail, which needs the time.
            let appended = if *version >= V0_7 {
                self.stamp_and_append(entry, step)
            } else {
                self.log.propose(entry, step)
            };
            if let Some(index) = appended {
                log::info!(
                    "from entry {index} on the log needs version {}",
                    version.oldest_reader()
                );
            }
        }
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
