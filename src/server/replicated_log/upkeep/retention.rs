//! Drops old messages: `--retain`.
//!
//! ```text
//!   dropped │ next to be dropped │ kept: --retain 1GiB, or 30d      │
//!           └────────────────────┴──────────────────────────────────┘ last applied
//!   leader: FORGET up to here ───┘   an entry of the log: every server drops the messages when it applies the entry
//! ```
//!
//! So the messages that are kept are a part of the replicated state, and equal on all servers. Sessions and accounts
//! stay. The limit of the current leader counts.
//!
//! `--retain-room` gives a room a shorter age. The leader then appends an ERASE, which is a FORGET for one room.
//!
//! The age of a message depends on the log alone: the greatest timestamp in the log minus its own. In a quiet cluster the leader
//! appends a NOOP in each [period](super::erasure), so that messages grow old there, too.
//!
//! Price: dropping makes a block of each room anew. So it waits until it is worth the cost: up to an eighth more is kept than requested, but
//! no message for more than a period beyond its age. With `--retain`, add an 8,000th of the time that the history covers.

use std::time::Duration;

use super::LogEngine;
use super::clocks::Clocks;
use super::erasure::{period_ms, period_of};
use crate::domain::raft_content::{Erase, Forget};
use crate::domain::{Entry, Index, Kind, Message};
use crate::server::chat_state::store::{Count, End, MessageStore, Oldest};
use crate::server::chat_state::{ReplicatedStorage, dropped_by};
use crate::server::core::Core;
use crate::server::settings::{NodeConfig, Retain, RoomAge};
use crate::server::step::Step;

/// Before `entry` drops messages: ends the replays that would lose them.
pub(crate) fn prepare(engine: &mut LogEngine, core: &mut Core, entry: &Entry, step: &Step) {
    if let Some((room_id, forget)) = dropped_by(entry) {
        engine.end_replays_that_lose(core, room_id, forget.up_to, step);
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
        if is_quiet && (is_new_period || must_compact || self.logins.expires_by(step.wall_ms)) {
            let timestamp = Some(step.wall_ms);
            self.log.propose(Message { timestamp, ..Message::of(Kind::Noop, me) }, step);
        }
        // Applying the entry may need such a block, and would stop all later ones.
        if self.count_missing_blocks() > 0 {
            return;
        }
        if let Some(forget) = to_forget(&self.storage, &self.clocks, config, step) {
            self.log.propose(Message::of(Kind::Forget, me).with_content(&forget), step);
        }
        for RoomAge { room_id, age } in &config.retain_rooms {
            if let Some(forget) =
                to_forget_in(&self.storage, &self.clocks, room_id, *age, config, step)
            {
                self.upkeep.propose_erase(&mut self.log, core, room_id, &Erase::Old(forget), step);
            }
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

/// What `--retain` allows to drop, if that is worth it.
fn to_forget(
    storage: &ReplicatedStorage,
    clocks: &Clocks,
    config: &NodeConfig,
    step: &Step,
) -> Option<Forget> {
    let history = storage.messages.history();
    let (Oldest { up_to, until_ms, bytes, .. }, overdue) = match config.retain {
        Retain::Everything => return None,
        Retain::Bytes(bytes) => (history.oldest(End::BeforeBytes(bytes)), 0),
        Retain::Age(age) => {
            let [old, overdue] = age_limits(storage, clocks, age, config, step).map(End::BeforeMs);
            (history.oldest(old), history.oldest(overdue).up_to)
        }
    };
    let is_due = bytes > 0 && (bytes >= history.count(Count::DiskBytes) / 8 || overdue > 0);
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
    let limit_ms = storage.log_time_ms().min(clocks.earliest_ms(step)).saturating_sub(age_ms);
    [limit_ms, limit_ms.saturating_sub(period_ms(config))]
}
