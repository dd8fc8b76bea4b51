//! The only way into the log. An [`Appender`] does five things for each entry, whether a client has sent it or the leader has made it:
//!
//! 1. It first marks a [jump of the clock](crate::server::chat_state::jumps).
//! 2. Under [rules that only replay](crate::server::chat_state::upgrade), it takes only the entry that ends them.
//! 3. At a site, a new leader first begins an epoch.
//! 4. It checks that the log has space.
//! 5. It gives the entry its timestamp.

use crate::domain::timestamp::{is_jump, not_before};
use crate::domain::{Index, Secret};
use crate::protocol::content::{AccountContent, Registration};
use crate::protocol::{Message, RecordType};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::accounts::AccountEntry;
use crate::server::chat_state::jumps::JUMP_ID;
use crate::server::chat_state::messages::{BLOCK_BYTES, Conversion};
use crate::server::chat_state::upgrade::{FOUNDING_ID, NEWEST, OLDEST_SERVED, RulesVersion};
use crate::server::consensus::LogReplica;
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
        (step.log.takes_more() && self.prepare_for(&entry, step))
            .then(|| self.stamp_and_append(entry, step))?
    }

    /// Appends `change` as an operator would.
    pub(crate) fn append_change(&mut self, change: AccountContent, step: &Step) -> Option<Index> {
        let content =
            AccountEntry { change, device: String::new(), webhook: None, restricted: false };
        let entry = Message::entry("", &content);
        self.append_own(self.in_own_session("", entry), step)
    }

    /// Appends `entries` as their `user` would, after a login that needs no secret. `None` if the account takes no such login: it is
    /// disabled, or has a second factor and no token.
    pub(crate) fn append_as(
        &mut self,
        user: &str,
        entries: Vec<Message>,
        step: &Step,
    ) -> Option<Index> {
        let (since, checked) = (self.storage.log_time_ms(), self.storage.applied());
        let token = self.storage.account(user)?.leaders_login(since)?.token();
        let login =
            Registration { since, authenticated: true, checked, token, ..Registration::default() };
        let login = Message::entry(user, &login);
        let append = |_, entry| self.append_own(self.in_own_session(user, entry), step);
        std::iter::once(login).chain(entries).try_fold(0, append)
    }

    /// `entry` with an unused id, in the session that leaders use for `user`. No client can have that session.
    fn in_own_session(&self, user: &str, entry: Message) -> Message {
        let session = Some(Secret::id_without(&format!("leader {user}")));
        Message { session, ..entry.with_id(format!("leader-{}", self.log.last())) }
    }

    /// Appends the entries that must precede `entry`, and returns whether the log then has space for `entry`.
    pub(super) fn prepare_for(&mut self, entry: &Message, step: &Step) -> bool {
        if self.storage.now.is_served() {
            if !self.mark_jump(step) {
                return false;
            }
            self.begin_epoch(step);
        } else if Some(entry.record_type()) != OLDEST_SERVED.first_entry() || !self.migrate(step) {
            return false;
        }
        step.log.takes_more() && self.log.takes_proposals()
    }

    /// The log time after all entries, also those that are not applied.
    pub(crate) fn latest_ms(&self) -> u64 {
        last_timestamp(self.log.log(), self.storage.applied()).unwrap_or(self.storage.log_time_ms())
    }

    fn is_unconfirmed_jump(&self, step: &Step) -> bool {
        let latest_ms = self.latest_ms();
        latest_ms != 0 && is_jump(latest_ms, step.wall_ms) && !self.clocks.confirm(step)
    }

    /// Marks a jump of the clock that nothing confirms. Returns whether an entry with the time of `step` may follow.
    fn mark_jump(&mut self, step: &Step) -> bool {
        if !self.is_unconfirmed_jump(step) {
            return true;
        }
        let (latest_ms, clock_ms) = (self.latest_ms(), step.wall_ms);
        // What the jump lets expire is known when all entries are applied.
        if self.storage.applied() < self.log.last() || !step.log.takes_more() {
            return false;
        }
        let mark =
            Message::of(RecordType::Noop, self.log.membership.node_id.as_str()).with_id(JUMP_ID);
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
        // Earlier rules would let things expire at a jump. So the log time stands still until the served rules are in force.
        let has_time = self.storage.now.is_served() || !self.is_unconfirmed_jump(step);
        let timestamp = has_time.then(|| not_before(self.storage.log_time_ms(), step.wall_ms));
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

    /// Converts the next part of the history to shared blocks, once a room is long enough.
    pub(crate) fn convert_when_due(&mut self, step: &Step) {
        let block_bytes = self.notes.block_bytes.unwrap_or(BLOCK_BYTES);
        let is_under_way =
            (self.storage.applied() + 1..=self.log.last()).contains(&self.notes.converted);
        if is_under_way
            || self.storage.old_names.are_in_use()
            || !self.storage.messages.needs_conversion(block_bytes)
        {
            return;
        }
        self.convert(step);
    }

    /// Gives a new chat the newest rules that all its members know. Returns whether the chat is new.
    pub(crate) fn found_rules(&mut self, step: &Step) -> bool {
        let log = self.log.log();
        let is_of_consensus = |index| {
            log.read(index).is_some_and(|entry| {
                matches!(entry.record_type(), RecordType::Noop | RecordType::Members)
            })
        };
        let is_new = log.base() == 0
            && log.last() <= BLANK_ENTRIES_MAX
            && (1..=log.last()).all(is_of_consensus);
        if is_new {
            let is_known = self.log.member_before(NEWEST.since()).is_none();
            self.switch_on(if is_known { NEWEST } else { OLDEST_SERVED }, FOUNDING_ID, step);
        }
        is_new
    }

    /// Appends the entries that take a chat from rules that only replay to those of `version`. The last one has the message id `id`.
    pub(crate) fn switch_on(&mut self, version: RulesVersion, id: &str, step: &Step) {
        let Some(kind) = version.first_entry().filter(|_| self.migrate(step)) else { return };
        let entry = Message::of(kind, self.log.membership.node_id.as_str()).with_id(id);
        if let Some(index) = self.stamp_and_append(entry, step) {
            log::info!("from entry {index} on the log needs version {}", version.oldest_reader());
        }
    }

    /// Appends the conversion and the MIGRATE that the served rules must follow, and returns whether the log has both.
    /// A second one of either does no harm.
    fn migrate(&mut self, step: &Step) -> bool {
        let (is_converted, is_migrated) = self.storage.now.is_converted_and_migrated();
        let migrate = Message::of(RecordType::Migrate, self.log.membership.node_id.as_str());
        step.log.takes_more()
            && (is_converted || self.convert(step))
            && (is_migrated || self.log.propose(migrate, step).is_some())
    }

    fn convert(&mut self, step: &Step) -> bool {
        let block_bytes = self.notes.block_bytes.unwrap_or(BLOCK_BYTES);
        let entry = Message::of(RecordType::Noop, self.log.membership.node_id.as_str());
        let index = self.log.propose(entry.with_id(Conversion { block_bytes }.id()), step);
        index.inspect(|index| self.notes.converted = *index).is_some()
    }
}
