//! Snapshots of the replicated state: made when the log is long, and loaded instead of the entries that they replace.
//!
//! ```text
//!   applied 900 ──freeze──▶ log.compact(900, …)      another thread makes and saves it, while 901, 902 … are applied
//!                                                     saved: the log is discarded, also on disk
//!
//!   applied 300, the leader sent the state after 900:
//!   a member has received … 300 │ 301 … 900 from the room's history, like a returning client │ 901 … as they come
//!                                   its own message 512 is acknowledged once it was sent ─┘
//! ```
//!
//! Promise: members see nothing twice and miss nothing when their server loads a snapshot. A room's history is part of
//! the state, so each member is sent the history after its last message. Acknowledgements wait for that: a client whose
//! message is acknowledged has received it.
//!
//! Price: the node's lock is held briefly to copy the state, which shares its accounts, rooms and sessions with the copy.
//! Serializing happens outside the lock, and the servers of a large chat [take turns](is_turn) with it. Loading a snapshot, at a start or from the leader, happens under it:
//! no client is answered during that time. `cargo run --release --example snapshot_pause` measures these times. They
//! are proportional to the lines of the snapshot, which only names the [blocks in the store](super::super::blocks). So the next snapshot
//! follows after as many entries as the last one has lines, but at least
//! [`COMPACT_AFTER`](crate::server::settings::COMPACT_AFTER).
//!
//! Source: Ongaro and Ousterhout (2014), section 7; Ongaro (2014), section 5.1.3.

use std::time::{Duration, Instant};

use super::LogEngine;
use super::copies::Hashes;
use super::erasure::{period_ms, period_of};
use crate::domain::{Index, NodeId};
use crate::protocol::{Entry, Message};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::consensus::size_of_entry;
use crate::server::core::Core;
use crate::server::core::lifecycle::Stop;
use crate::server::replicated_log::commands::presence::{follow_presence, online};
use crate::server::replicated_log::commands::rename::follow_names;
use crate::server::replicated_log::create_rooms;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;
use crate::storage::LogEvent;

/// How long after the begin of a snapshot the next one may begin, if the disk had no room for it.
const SNAPSHOT_AGAIN: Duration = Duration::from_secs(30);

/// A snapshot is due when the entries since the last one take this part of `--history-memory-max`. The log also holds texts that were
/// deleted or dropped, so the limit on messages does not bound it. It reaches back two snapshots.
const LOG_SHARE: u64 = 8;

/// While a follower catches up, the log may get this many times as long. Otherwise it might need one snapshot after the other.
const LAGGING_FACTOR: u64 = 8;

/// The time that each server has for its snapshot before the next server begins, in milliseconds.
const TURN_MS: u64 = 3000;

/// With fewer accounts, sessions and rooms, a snapshot is too quick to be felt, and does not wait for its turn.
const FELT_ITEMS: usize = 4000;

/// Such a chat also makes its snapshot early, after a pause of this length. Nobody feels it then, and the next start replays no long log.
const PAUSE: Duration = Duration::from_secs(10);

/// For that, the log must have this part of its usual length.
const EARLY_SHARE: u64 = 5;

/// Whether the server with this `rank` among `servers` may begin a snapshot at `log_time_ms`, after it has `waited` for that.
/// All servers have the same log time, whatever their clocks say. It stands still in a quiet chat, so the wait has a limit.
fn is_turn(rank: u64, servers: u64, log_time_ms: u64, waited: Duration) -> bool {
    let (round_ms, start_ms) = (servers * TURN_MS, rank * TURN_MS);
    (start_ms..start_ms + TURN_MS / 3).contains(&(log_time_ms % round_ms))
        || waited >= Duration::from_millis(round_ms + start_ms)
}

/// How often snapshots were used in this incarnation of a server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SnapshotCounts {
    /// Snapshots made and saved here.
    pub made: u64,
    /// Snapshots loaded from disk at the start.
    pub recovered: u64,
    /// Snapshots received from the leader.
    pub installed: u64,
    /// How often old messages were dropped.
    pub forgot: u64,
}

/// When the next snapshot is due.
#[derive(Debug, Default)]
pub(super) struct Compaction {
    /// The index at which the log was last compacted, or could not be.
    index: Index,
    /// The log time at that index, or else that of the first entry that has a time.
    time_ms: Option<u64>,
    /// The number of lines of the rooms in that snapshot.
    lines: u64,
    /// The size of the entries that were applied after that index, in bytes.
    bytes_since: u64,
    /// When the next snapshot may begin, if the last one is not saved by then.
    not_before: Option<Instant>,
    /// Since when a snapshot has been due, and waits for this server's turn.
    due_since: Option<Instant>,
    /// Since when no entry was applied.
    paused_since: Option<Instant>,
    /// Whether this incarnation has loaded its recovered snapshot.
    has_begun: bool,
    /// Whether blocks were lost, given up or fetched again since the last snapshot began.
    pub(super) is_repaired: bool,
}

impl Compaction {
    pub(super) fn note_applied(&mut self, entry: &Entry) {
        self.bytes_since += size_of_entry(entry) as u64;
        (self.time_ms, self.paused_since) = (self.time_ms.or(entry.timestamp), None);
    }

    /// The latest snapshot has `state`.
    fn begin_at(&mut self, state: &ReplicatedStorage) {
        (self.index, self.time_ms) = (state.applied(), Some(state.log_time_ms()));
        (self.lines, self.due_since) = (state.messages.count_lines(), None);
    }

    /// Whether a snapshot that is due must wait for this server's turn. Limits on memory and on deleted texts come first.
    fn waits_for_turn(&mut self, state: &ReplicatedStorage, core: &Core, now: Instant) -> bool {
        let (config, servers) = (&core.config, 1 + core.servers.len() as u64);
        let rank = core.servers.range(..core.server_id.clone()).count() as u64;
        let can_wait = servers > 1
            && state.count_items() >= FELT_ITEMS
            && !self.is_large(config)
            && period_ms(config) > 2 * servers * TURN_MS;
        let waited = now.saturating_duration_since(*self.due_since.get_or_insert(now));
        can_wait && !is_turn(rank, servers, state.log_time_ms(), waited)
    }

    fn is_large(&self, config: &NodeConfig) -> bool {
        self.bytes_since > config.limits.history_memory_max / LOG_SHARE
    }

    /// Whether a snapshot is wanted, and `state` has no entry after the last one.
    pub(super) fn needs_entry(&self, state: &ReplicatedStorage) -> bool {
        self.is_repaired && state.applied() == self.index
    }

    /// The next snapshot is due as soon as it may begin.
    fn make_due(&mut self) {
        (self.index, self.time_ms) = (0, Some(0));
    }

    /// Whether the log is long or large enough, or the log time is in a new [period](super::erasure), or a large chat [pauses](PAUSE).
    fn is_due(
        &mut self,
        state: &ReplicatedStorage,
        config: &NodeConfig,
        one_lags: impl Fn() -> bool,
        now: Instant,
    ) -> bool {
        let entries = state.applied().saturating_sub(self.index);
        let usual = config.compact_after.max(self.lines).max(1);
        let is_early = now >= *self.paused_since.get_or_insert(now) + PAUSE
            && entries > usual / EARLY_SHARE
            && state.count_items() >= FELT_ITEMS;
        let is_long =
            entries / usual >= LAGGING_FACTOR || (entries >= usual || is_early) && !one_lags();
        let is_large = self.is_large(config);
        let period = |ms| period_of(ms, config);
        let is_new_period =
            self.time_ms.is_some_and(|ms| period(ms) != period(state.log_time_ms()));
        (is_long || is_large || is_new_period || self.is_repaired && state.applied() > self.index)
            && self.not_before.is_none_or(|at| now >= at)
    }
}

impl LogEngine {
    /// Loads the snapshot that the log has instead of entries, if there is one.
    // A whole state is large. Inlined, it would enlarge the stack of each connection's thread by a page.
    #[inline(never)]
    pub(crate) fn take_over_snapshot(&mut self, core: &mut Core, step: &Step) {
        let recovers = !std::mem::replace(&mut self.upkeep.compaction.has_begun, true);
        if recovers {
            self.keeper().attach_store(step);
        }
        let Some(snapshot) = self.log.take_snapshot() else { return };
        let (seq, state) = (snapshot.seq(), snapshot.state());
        let shown = self.storage.applied();
        if seq <= shown {
            return;
        }
        match ReplicatedStorage::read(state.reader(), self.storage.messages.cache().clone()) {
            Ok(storage) => {
                self.copies.applied(storage.applied(), Hashes::of(&storage));
                self.storage = storage;
            }
            Err(error) => {
                core.fail(Stop::Other, snapshot_unreadable(seq, &error.to_string()));
                return;
            }
        }
        log::info!("goes on from a snapshot of {} bytes, after entry {seq}", state.len());
        self.upkeep.compaction.begin_at(&self.storage);
        if recovers {
            self.keeper().recover_blocks(step);
        } else {
            mark_if_upgraded(&self.storage, step);
        }
        self.managed_at = seq;
        self.skip_to(seq);
        self.snapshots.recovered += u64::from(recovers);
        self.snapshots.installed += u64::from(!recovers);
        create_rooms(&self.storage, core);
        follow_names(&self.storage, core, step);
        self.follow_removals(core, shown, step);
        follow_presence(&mut self.storage, core, step);
        self.end_all_invalid_sessions(core, step);
        self.feed_from_snapshot(core, shown, step);
        super::super::sites::after_snapshot(self, core, step);
        core.agenda.note_progress();
    }

    /// Starts a snapshot if one is due.
    // For the same reason as `take_over_snapshot`.
    #[inline(never)]
    pub(super) fn compact_when_due(&mut self, core: &Core, step: &Step) {
        let compaction = &mut self.upkeep.compaction;
        let is_linked =
            |id: &NodeId| core.servers.get(id).is_some_and(|server| server.conn.is_some());
        let one_lags = || {
            self.log
                .lags()
                .iter()
                .any(|(id, lag)| *lag > core.config.compact_after && is_linked(id))
        };
        if !compaction.is_due(&self.storage, &core.config, one_lags, step.now)
            || !self.log.may_compact()
            || compaction.waits_for_turn(&self.storage, core, step.now)
        {
            return;
        }
        let (frozen, sessions) = (self.storage.freeze(), core.presence.freeze());
        let to_bytes = move || frozen.with_online(online(&sessions)).to_bytes();
        compaction.begin_at(&self.storage);
        compaction.bytes_since = 0;
        let Compaction { index, lines, .. } = *compaction;
        if self.log.compact(index, Box::new(to_bytes), step) {
            log::info!("makes a snapshot of {lines} messages and blocks, after entry {index}");
            compaction.not_before = Some(step.now + SNAPSHOT_AGAIN);
            compaction.is_repaired = false;
            self.keeper().name_blocks();
            mark_if_upgraded(&self.storage, step);
        }
    }

    /// Notes whether the snapshot that was made here was saved.
    pub(crate) fn note_log_event(&mut self, event: &LogEvent) {
        if let LogEvent::SnapshotSaved(seq) = event {
            self.keeper().note_snapshot_saved(*seq);
        }
        let compaction = &mut self.upkeep.compaction;
        match event {
            LogEvent::SnapshotSaved(seq) if *seq == compaction.index => {
                log::info!("the snapshot of entry {seq} is saved and replaces the log up to it");
                compaction.not_before = None;
                self.snapshots.made += 1;
            }
            LogEvent::SnapshotNotSaved { seq, .. } if *seq == compaction.index => {
                compaction.make_due();
            }
            _ => {}
        }
    }
}

/// A snapshot replaces the [UPGRADE](crate::server::chat_state::upgrade). So a record of that type follows it, which is no entry. It
/// makes an earlier version refuse the folder before it changes anything.
fn mark_if_upgraded(storage: &ReplicatedStorage, step: &Step) {
    if let Some(kind) = storage.now.rules.first_entry() {
        step.log.append(&Message::of(kind, ""));
    }
}

/// The error message for a snapshot of entry `seq` that is undamaged and cannot be read.
pub(crate) fn snapshot_unreadable(seq: Index, reason: &str) -> String {
    format!(
        "the snapshot of entry {seq} cannot be read: {reason}; if this program is older than the one that wrote \
         it, start the newer one; otherwise start with an empty data folder"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;
    use crate::server::chat_state::store::MessageStore;
    use crate::server::test_cluster::config;

    #[test]
    fn snapshots_that_are_due_together_begin_two_seconds_apart() {
        for (due_ms, is_quiet) in (0..9000).step_by(250).flat_map(|ms| [(ms, false), (ms, true)]) {
            let mut starts = [0, 1, 2].map(|rank| {
                let log_time_ms = |waited_ms| due_ms + if is_quiet { 0 } else { waited_ms };
                let begins =
                    |ms: &u64| is_turn(rank, 3, log_time_ms(*ms), Duration::from_millis(*ms));
                (0..=15_000).step_by(50).find(begins).unwrap()
            });
            starts.sort_unstable();
            assert!(starts.windows(2).all(|pair| pair[1] - pair[0] >= 2000), "{starts:?}");
        }
    }

    #[test]
    fn only_a_large_chat_uses_a_pause_for_an_early_snapshot() {
        let config = NodeConfig { compact_after: 100, ..config("n1", &[], 1) };
        let (mut state, mut compaction) = (ReplicatedStorage::new(), Compaction::default());
        let start = crate::testing::start();
        let mut is_due =
            |state: &ReplicatedStorage, now| compaction.is_due(state, &config, || false, now);
        state.now.index = 21;
        assert!(!is_due(&state, start) && !is_due(&state, start + PAUSE));
        for number in 1..=FELT_ITEMS as u64 {
            let chat = Message::of(RecordType::Chat, "ann").in_room(format!("r{number}"));
            MessageStore::store(&mut state.messages, number, &chat, 0);
        }
        assert!(!is_due(&state, start + PAUSE / 2) && is_due(&state, start + PAUSE));
        state.now.index = 20;
        assert!(!is_due(&state, start + PAUSE));
    }
}
