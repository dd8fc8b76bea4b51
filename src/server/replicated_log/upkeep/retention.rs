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
//! `--retain-room` gives a room an age of its own. The leader then appends an ERASE, which is a FORGET for one room. It does the same for a
//! room that has [brought its retention](crate::server::chat_state::retention) from another site. Under the rules of version 0.9,
//! a FORGET names the rooms with a longer retention, and leaves them alone.
//!
//! The age of a message depends on the log alone: the log time minus its own. For a day after a [jump](super::clocks) ahead, the time
//! before the jump counts instead.
//!
//! Price: dropping makes a block of each room anew. So it waits until it is worth the cost: up to an eighth more is kept than requested, but
//! no message for more than a period beyond its age. With `--retain`, add an 8,000th of the time that the history covers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::clocks::Clocks;
use super::erasure::{erase_entry, period_ms, period_of};
use super::{Appender, LogEngine};
use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::import::Ages;
use crate::domain::raft_content::{Erase, Forget};
use crate::domain::{Index, Kind, Message};
use crate::server::chat_state::jumps::LONG_WAIT_MS;
use crate::server::chat_state::messages::dropped::{Forgetting, RETENTION_ID};
use crate::server::chat_state::retention::{Retention, Retentions};
use crate::server::chat_state::store::{Count, End, MessageStore, Oldest, Read, WhichRooms};
use crate::server::chat_state::{Change, Decoded, Overview, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::replicated_log::settings::{Rules, keepers, room_list};
use crate::server::settings::{NodeConfig, Retain};
use crate::server::step::Step;

/// The most rooms whose messages are counted in one step. Each may need a block from the disk.
const COUNTED_ROOMS: usize = 64;

/// Leader: its last FORGET. The times of a spared room's messages stay, so the history does not show how far a FORGET has gone.
#[derive(Debug, Default)]
pub(super) struct LastForget {
    up_to: Index,
    /// The version of the settings, and the rooms that they have spared. After a change, such a room may have overdue messages.
    settings: (Index, BTreeSet<String>),
}

/// Before `entry` drops messages: ends the replays that would lose them.
pub(crate) fn prepare(engine: &mut LogEngine, core: &mut Core, entry: &Decoded, step: &Step) {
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
            self.appender().append_own(Message::of(Kind::Noop, me), step);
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
        let all = keepers(self, core, &self.services.settings.values);
        let brought = &self.storage.settings.retentions;
        let ages = room_ages(&all, brought);
        let has_limit =
            !ages.is_empty() || all.iter().all(|rules| rules.retain != Retain::Everything);
        if !has_limit || self.storage.sites.is_receiving() {
            return;
        }
        if room_list::unknown_room(self, core, &all).is_none() {
            self.forget_in_all_rooms(&all, core, step);
        }
        for (room_id, age) in ages {
            if let Some(forget) =
                to_forget_in(&self.storage, &self.clocks, &room_id, age, config, step)
            {
                let Self { storage, log, clocks, pipeline, .. } = self;
                let appender =
                    &mut Appender { storage, log, clocks, notes: &mut pipeline.appender };
                let entry = erase_entry(core, &room_id, &Erase::Old(forget)).with_id(RETENTION_ID);
                appender.append_own(entry, step);
            }
        }
    }

    /// Appends a FORGET for what the `--retain` of `all` members drops, if that is due.
    fn forget_in_all_rooms(&mut self, all: &[Rules], core: &Core, step: &Step) {
        let spared: BTreeSet<String> =
            all.iter().flat_map(Rules::spared_rooms).map(String::from).collect();
        let (settings, last) =
            ((self.storage.settings.version(), spared), &self.upkeep.last_forget);
        let done = if last.settings == settings { last.up_to } else { 0 };
        let each = all.iter().map(|rules| {
            to_forget(&self.storage, &self.clocks, (rules.retain, done), &core.config, step)
        });
        let least = each.min_by_key(|forget| forget.as_ref().map(|forget| forget.up_to));
        let Some(forget) = least.flatten() else { return };
        let (up_to, spared) = (forget.up_to, settings.1.clone());
        let entry = Message::of(Kind::Forget, core.server_id.as_str()).with_id(RETENTION_ID);
        let entry = entry.with_content(&Forgetting { forget, spared });
        if self.appender().append_own(entry, step).is_some() {
            self.upkeep.last_forget = LastForget { up_to, settings };
        }
    }

    /// The last applied index, and the state without messages. Equal on all servers that applied the same entries,
    /// whatever they have discarded.
    pub fn state_without_messages(&self) -> (Index, Vec<u8>) {
        let mut storage = self.storage.clone();
        storage.forget_up_to(storage.applied());
        (storage.applied(), storage.to_snapshot())
    }
}

/// What `all` members keep of `room_id`: the most that one of them does.
pub(crate) fn retention_of(all: &[Rules], room_id: &str) -> Retention {
    let age_ms = |rules: &Rules| u64::try_from(rules.age_in(room_id)?.as_millis()).ok();
    let bytes = |rules: &Rules| match rules.retain {
        Retain::Bytes(bytes) if !rules.spares(room_id) => Some(bytes),
        _ => None,
    };
    Retention {
        age_ms: all.iter().try_fold(0, |most, rules| Some(age_ms(rules)?.max(most))),
        site_bytes: all.iter().try_fold(0, |most, rules| Some(bytes(rules)?.max(most))),
    }
}

/// The rooms that have an age of their own: one that they have `brought`, or else the longest that `all` members give them.
fn room_ages(all: &[Rules], brought: &Retentions) -> BTreeMap<String, Duration> {
    let named =
        all.iter().flat_map(|rules| &rules.retain_rooms).map(|named| named.room_id.to_string());
    let aged = named.chain(brought.keys().cloned()).filter_map(|room_id| {
        let retention =
            brought.get(&room_id).copied().unwrap_or_else(|| retention_of(all, &room_id));
        Some((room_id, Duration::from_millis(retention.age_ms?)))
    });
    aged.collect()
}

/// The ages at which the members drop messages now.
pub(crate) fn ages(engine: &LogEngine, core: &Core) -> Ages {
    let all = keepers(engine, core, &engine.services.settings.values);
    let rooms = room_ages(&all, &engine.storage.settings.retentions).into_iter();
    let spared = all.iter().flat_map(Rules::spared_rooms).map(|id| (id.into(), NUMBER_MAX));
    let aged = rooms.filter_map(|(id, age)| Some((id, age.as_millis().try_into().ok()?)));
    Ages { of_chat: retention_of(&all, "").age_ms, of_rooms: spared.chain(aged).collect() }
}

/// Whether the `--retain` of `all` members keeps imported messages at `now_ms`, although their original time is older than its age.
pub(crate) fn spares_imported(storage: &ReplicatedStorage, all: &[Rules], now_ms: u64) -> bool {
    retention_of(all, "").age_ms.is_some_and(|age_ms| {
        let limit_ms = now_ms.saturating_sub(age_ms);
        storage.imports.last_before(limit_ms)
            > storage.messages.history().oldest(End::BeforeMs(limit_ms)).up_to
    })
}

/// Counts the messages that the members keep at `now_ms` by their old `rules`, and not by their new ones, in some rooms `from` this name on.
/// Also returns the name to go on from.
pub(crate) fn count_dropped(
    storage: &ReplicatedStorage,
    rules: [(&[Rules], &Retentions); 2],
    from: &str,
    now_ms: u64,
) -> (u64, Option<String>) {
    let history = storage.messages.history();
    let before =
        |age: Duration| now_ms.saturating_sub(age.as_millis().try_into().unwrap_or(u64::MAX));
    let end = |it: &Rules| match it.retain {
        Retain::Everything => 0,
        Retain::Bytes(bytes) => history.oldest(End::BeforeBytes(bytes)).up_to,
        Retain::Age(age) => history.oldest(End::BeforeMs(before(age))).up_to,
    };
    let limits = rules.map(|(all, brought)| (all, brought, all.iter().map(end).min().unwrap_or(0)));
    let count = |room_id: &str| -> Read<u64> {
        let is_spared = |all: &[Rules], brought: &Retentions| {
            brought.contains_key(room_id) || all.iter().any(|rules| rules.spares(room_id))
        };
        let was_spared = is_spared(rules[0].0, rules[0].1);
        let [old, new] = limits.map(|(all, brought, up_to)| {
            let retention =
                brought.get(room_id).copied().unwrap_or_else(|| retention_of(all, room_id));
            let is_named = all
                .iter()
                .flat_map(|rules| &rules.retain_rooms)
                .any(|named| *named.room_id == *room_id);
            let age_ms = retention.age_ms.filter(|_| was_spared || is_named);
            let by_age = |ms| history.last_before(room_id, now_ms.saturating_sub(ms));
            let by_site = match (is_spared(all, brought), retention.site_bytes) {
                (true, _) => 0,
                // What a FORGET has spared is older than all that counts for the size.
                (false, Some(_)) if was_spared => {
                    up_to.max(history.oldest(End::BeforeMs(0)).next - 1)
                }
                (false, _) => up_to,
            };
            history.following(room_id, age_ms.map_or(Ok(0), by_age)?.max(by_site))
        });
        Ok(old?.messages.saturating_sub(new?.messages))
    };
    let mut rooms = history.rooms(WhichRooms::All).filter(|it| it.as_str() >= from);
    // All are tried, so that their blocks are read together.
    let counts: Vec<_> = rooms.by_ref().take(COUNTED_ROOMS).map(|it| (it, count(it))).collect();
    let missed = counts.iter().find(|it| it.1.is_err()).map(|it| it.0);
    (counts.iter().map_while(|it| it.1.ok()).sum(), missed.or_else(|| rooms.next()).cloned())
}

/// At most this many messages have reached the age of their retention at the log time.
pub(super) fn count_old_messages(engine: &LogEngine, core: &Core) -> u64 {
    let (all, storage) = (keepers(engine, core, &engine.services.settings.values), &engine.storage);
    let count = |room_id: &String| {
        let brought = storage.settings.retentions.get(room_id).copied();
        let age_ms = brought.unwrap_or_else(|| retention_of(&all, room_id)).age_ms?;
        Some(
            storage
                .messages
                .count_at_most_before(room_id, storage.log_time_ms().saturating_sub(age_ms)),
        )
    };
    storage.messages.history().rooms(WhichRooms::All).filter_map(count).sum()
}

/// What `--retain` allows to drop, if that is worth it. An earlier FORGET has dropped all that is due up to the index `done`.
fn to_forget(
    storage: &ReplicatedStorage,
    clocks: &Clocks,
    (retain, done): (Retain, Index),
    config: &NodeConfig,
    step: &Step,
) -> Option<Forget> {
    let history = storage.messages.history();
    let (Oldest { up_to, until_ms, bytes, .. }, overdue) = match retain {
        Retain::Everything => return None,
        Retain::Bytes(bytes) => {
            // What a FORGET has spared no longer counts for the size.
            let all_bytes = history.count(Count::DiskBytes).max(bytes);
            let [old, uncounted] = [bytes, all_bytes].map(End::BeforeBytes);
            (history.oldest(old), history.oldest(uncounted).up_to)
        }
        Retain::Age(age) => {
            let [old, overdue] = age_limits(storage, clocks, age, config, step).map(End::BeforeMs);
            (history.oldest(old), history.oldest(overdue).up_to)
        }
    };
    let is_due = overdue > done || bytes > 0 && bytes >= history.count(Count::DiskBytes) / 8;
    is_due.then_some(Forget { up_to, until_ms })
}

/// The messages of `room_id` that are older than `age`, if it is worth it to drop them.
fn to_forget_in(
    storage: &ReplicatedStorage,
    clocks: &Clocks,
    room_id: &str,
    age: Duration,
    config: &NodeConfig,
    step: &Step,
) -> Option<Forget> {
    let (history, [old_ms, overdue_ms]) =
        (storage.messages.history(), age_limits(storage, clocks, age, config, step));
    // After a miss, the next look finds the block in memory.
    let [up_to, overdue] = [old_ms, overdue_ms].map(|ms| history.last_before(room_id, ms).ok());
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
fn age_limits(
    storage: &ReplicatedStorage,
    clocks: &Clocks,
    age: Duration,
    config: &NodeConfig,
    step: &Step,
) -> [u64; 2] {
    let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
    // A clock that is ahead must not make the servers drop too much.
    let safe_ms = Overview(storage).safe_ms(storage.log_time_ms(), LONG_WAIT_MS);
    let limit_ms = safe_ms.min(clocks.earliest_ms(step)).saturating_sub(age_ms);
    [limit_ms, limit_ms.saturating_sub(period_ms(config))]
}
