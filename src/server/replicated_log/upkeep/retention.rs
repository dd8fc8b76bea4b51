//! Drops old messages: `--retain`.
//!
//! ```text
//!   dropped │ next to be dropped │ kept: --retain 1GiB, or 30d      │
//!           └────────────────────┴──────────────────────────────────┘ last applied
//!   leader: FORGET up to here ───┘   an entry of the log: every server drops the messages when it applies the entry
//! ```
//!
//! So the messages that are kept are a part of the replicated state, and equal on all servers. Sessions and accounts
//! stay. If the machines differ, the leader drops only what [all of them](crate::server::replicated_log::settings) would drop.
//!
//! The [`Policy`] says which rule applies to a room. A FORGET names the rooms that it leaves alone. For a room with an age of its own, the
//! leader appends an ERASE, which is a FORGET for one room.
//!
//! The age of a message depends on the log alone: the log time minus that of its entry. A [jump](super::clocks) ahead does not count
//! until somebody confirms the date.
//!
//! Price: dropping makes a block of each room anew. So it waits until it is worth the cost: up to an eighth more is kept than requested, but
//! no message for more than a period beyond its age. With `--retain`, add an 8,000th of the time that the history covers.

use std::collections::BTreeSet;
use std::time::Duration;

use super::LogEngine;
use super::erasure::{erase_entry, period_ms, period_of};
use crate::domain::{Index, RoomId};
use crate::protocol::content::raft::{Erase, Forget};
use crate::protocol::{Change, Entry, Message, RecordType};
use crate::server::chat_state::Overview;
use crate::server::chat_state::messages::dropped::{Forgetting, RETENTION_ID};
use crate::server::chat_state::store::{Count, End, MessageStore, Oldest, WhichRooms};
use crate::server::core::Core;
use crate::server::settings::{NodeConfig, Retain};
use crate::server::step::Step;

mod forecast;
mod policy;

pub(crate) use policy::Policy;

/// The most bytes of the names that a FORGET spares: half of the least frame between servers.
const SPARED_BYTES_MAX: usize = 4 << 20;

/// Leader: its last FORGET. The times of a spared room's messages stay, so the history does not show how far a FORGET has gone.
#[derive(Debug, Default)]
pub(super) struct LastForget {
    up_to: Index,
    /// The version of the settings, and the rooms that they have spared. After a change, such a room may have overdue messages.
    settings: (Index, BTreeSet<RoomId>),
    /// Whether it spared too many rooms, and so was not appended.
    is_too_long: bool,
}

/// Before `entry` drops messages: ends the replays that would lose them.
pub(crate) fn prepare(engine: &mut LogEngine, core: &mut Core, entry: &Entry, step: &Step) {
    if let Some((only, forget)) = entry.change().dropped(&entry.room_id) {
        let is_dropped = |room_id: &str| match entry.change() {
            Change::Forget(forgetting) => !forgetting.spared.contains(room_id),
            _ => only == Some(room_id),
        };
        engine.end_replays_that_lose(core, is_dropped, forget.up_to, step);
    }
}

impl LogEngine {
    /// Leader: lets the log time pass in a quiet cluster, and lets the servers drop old messages if there are enough of them.
    pub(crate) fn forget_when_due(&mut self, core: &Core, step: &Step) {
        let (config, me) = (&core.config, core.server_id.as_str());
        // If the log cannot take an entry now, the next look finds the same.
        let is_quiet = self.storage.applied() == self.log.last();
        let is_new_period =
            period_of(step.wall_ms, config) > period_of(self.storage.log_time_ms(), config);
        let must_compact = self.upkeep.compaction.needs_entry(&self.storage);
        if is_quiet && (is_new_period || must_compact || self.has_expiry_by(step.wall_ms)) {
            self.appender().append_own(Message::of(RecordType::Noop, me), step);
        }
        // Applying the entry may need such a block, and would stop all later ones.
        if self.count_missing_blocks() > 0 {
            return;
        }
        // An entry of an earlier term may lift a limit.
        let next = self.log.log().read(self.storage.applied() + 1);
        if !is_quiet && next.is_none_or(|it| it.term.as_ref() != self.log.term()) {
            return;
        }
        if self.storage.sites.is_receiving() || self.awaits_withdrawals() {
            return;
        }
        let policy = Policy::current(self, core);
        let (mut spared, mut erasures) = (BTreeSet::new(), Vec::new());
        for (room_id, rule) in policy.exceptions() {
            let forget =
                rule.own_age.and_then(|age| policy.to_forget_in(&room_id, age, config, step));
            erasures.extend(forget.map(|forget| erase_entry(core, &room_id, &Erase::Old(forget))));
            spared.extend((!rule.follows_retain).then_some(room_id));
        }
        let (settings, last) =
            ((self.storage.settings.version(), spared), &self.upkeep.last_forget);
        let done = if last.settings == settings { last.up_to } else { 0 };
        if let Some(forgetting) = policy.forgetting(done, config, step) {
            let up_to = forgetting.forget.up_to;
            let bytes: usize = forgetting.spared.iter().map(|room_id| room_id.len() + 3).sum();
            let is_too_long = bytes > SPARED_BYTES_MAX;
            let entry = Message::of(RecordType::Forget, me).with_id(RETENTION_ID);
            if is_too_long
                || self.appender().append_own(entry.with_content(&forgetting), step).is_some()
            {
                self.upkeep.last_forget = LastForget { up_to, settings, is_too_long };
            }
        }
        for entry in erasures {
            self.appender().append_own(entry.with_id(RETENTION_ID), step);
        }
    }

    /// Why `retain` deletes nothing now.
    pub(crate) fn retention_fault(&self, core: &Core) -> Option<String> {
        let LastForget { settings: (version, _), is_too_long, .. } = self.upkeep.last_forget;
        let too_long = (is_too_long && version == self.storage.settings.version()).then(|| {
            "too many rooms have their home at another site; use retain-room instead".into()
        });
        let reason = Policy::current(self, core).hold.or(too_long)?;
        Some(format!("retain deletes nothing, because {reason}"))
    }

    /// The last applied index, and the state without messages. Equal on all servers that applied the same entries,
    /// whatever they have discarded.
    pub fn state_without_messages(&self) -> (Index, Vec<u8>) {
        let mut storage = self.storage.clone();
        storage.forget_up_to(storage.applied());
        (storage.applied(), storage.to_snapshot())
    }
}

impl Policy<'_> {
    /// The FORGET for what the `retain` of all members drops, if that is due. An earlier FORGET has gone up to the index `done`.
    fn forgetting(&self, done: Index, config: &NodeConfig, step: &Step) -> Option<Forgetting> {
        let each =
            self.members.iter().map(|rules| self.to_forget(rules.retain, done, config, step));
        let least = each.min_by_key(|forget| forget.as_ref().map(|forget| forget.up_to));
        let forget = least.flatten().filter(|_| self.hold.is_none())?;
        let rooms = self.engine.storage.messages.history().rooms(WhichRooms::All);
        // The state itself spares the rooms that have brought their retention.
        let spared = rooms.filter(|room_id| {
            !self.rule(room_id).follows_retain && !self.brought.contains_key(*room_id)
        });
        Some(Forgetting { forget, spared: spared.cloned().collect() })
    }

    /// What `retain` allows to drop, if that is worth it.
    fn to_forget(
        &self,
        retain: Retain,
        done: Index,
        config: &NodeConfig,
        step: &Step,
    ) -> Option<Forget> {
        let history = self.engine.storage.messages.history();
        let (Oldest { up_to, until_ms, bytes, .. }, overdue) = match retain {
            Retain::Everything => return None,
            Retain::Bytes(bytes) => {
                // What a FORGET has spared no longer counts for the size.
                let all_bytes = history.count(Count::DiskBytes).max(bytes);
                let [old, uncounted] = [bytes, all_bytes].map(End::BeforeBytes);
                (history.oldest(old), history.oldest(uncounted).up_to)
            }
            Retain::Age(age) => {
                let [old, overdue] = self.age_limits(age, config, step).map(End::BeforeMs);
                (history.oldest(old), history.oldest(overdue).up_to)
            }
        };
        let is_due = overdue > done || bytes > 0 && bytes >= history.count(Count::DiskBytes) / 8;
        is_due.then_some(Forget { up_to, until_ms })
    }

    /// The messages of `room_id` that are older than `age`, if it is worth it to drop them.
    fn to_forget_in(
        &self,
        room_id: &str,
        age: Duration,
        config: &NodeConfig,
        step: &Step,
    ) -> Option<Forget> {
        let history = self.engine.storage.messages.history();
        let [old_ms, overdue_ms] = self.age_limits(age, config, step);
        // After a miss, the next look finds the block in memory.
        let [up_to, overdue] =
            [old_ms, overdue_ms].map(|ms| self.last_stored_before(room_id, ms).ok());
        let [kept, not_overdue] = [up_to, overdue].map(|seq| history.following(room_id, seq?).ok());
        let (up_to, all) = (up_to?, history.summary(room_id)?.entries);
        let is_due = all - kept?.entries > all / 8 || not_overdue?.entries < all;
        let known = history.oldest(End::BeforeMs(old_ms));
        is_due.then_some(Forget {
            up_to,
            until_ms: if known.up_to == up_to { known.until_ms } else { old_ms },
        })
    }

    /// The time before which messages are older than `age`, and that before which they are a period older still.
    fn age_limits(&self, age: Duration, config: &NodeConfig, step: &Step) -> [u64; 2] {
        let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        // A clock that is ahead must not make the servers drop too much.
        let running_ms = Overview(&self.engine.storage).running_ms(age_ms);
        let limit_ms = running_ms.min(self.engine.clocks.earliest_ms(step)).saturating_sub(age_ms);
        [limit_ms, limit_ms.saturating_sub(period_ms(config))]
    }
}
