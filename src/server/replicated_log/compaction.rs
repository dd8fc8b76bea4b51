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
//! Price: the node's lock is held briefly to copy the state, which shares its blocks of messages and its sessions with
//! the copy. Serializing happens outside the lock. Loading a snapshot, at a start or from the leader, happens under it:
//! no client is answered during that time. `cargo run --release --example snapshot_pause` measures these times. They
//! are proportional to the size of the state. So the next snapshot
//! follows after 2 N entries, where N is the number of messages in the last one, but at least
//! [`COMPACT_AFTER`](crate::server::settings::COMPACT_AFTER). In total, each message is then written about once more.
//! Leaves out: incremental snapshots.
//!
//! Source: Ongaro and Ousterhout (2014), section 7; Ongaro (2014), section 5.1.3.

use std::time::Duration;

use super::LogEngine;
use super::copies::Hashes;
use super::erasure::period_of;
use super::private::replay_of;
use crate::domain::{Entry, Index, Message, MessageType};
use crate::network::ConnId;
use crate::server::chat_state::{Applied, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::core::lifecycle::Stop;
use crate::server::step::Step;
use crate::storage::LogEvent;

/// How long after the begin of a snapshot the next one may begin, if the disk had no room for it.
const SNAPSHOT_AGAIN: Duration = Duration::from_secs(30);

/// A snapshot is due when the entries since the last one take this part of `--history-memory-max`. The log also holds texts that were
/// deleted or dropped, so the limit on messages does not bound it. It reaches back two snapshots.
const LOG_SHARE: u64 = 8;

/// An answer that waits until its session has received the earlier messages of the room.
#[derive(Clone, Debug)]
pub(super) struct PendingAck {
    /// The connection that sent the message.
    pub(super) conn: ConnId,
    /// The message.
    pub(super) entry: Entry,
    /// The effect of the message.
    pub(super) applied: Applied,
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

impl LogEngine {
    /// Loads the snapshot that the log has instead of entries, if there is one.
    pub(super) fn take_over_snapshot(&mut self, core: &mut Core, step: &Step) {
        let recovers = !std::mem::replace(&mut self.has_begun, true);
        let Some(snapshot) = self.log.take_snapshot() else { return };
        let (seq, state) = (snapshot.seq(), snapshot.state());
        let shown = self.storage.applied();
        if seq <= shown {
            return;
        }
        match ReplicatedStorage::from_snapshot(state.reader()) {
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
        (self.compacted, self.compacted_ms) = (seq, Some(self.storage.log_time_ms()));
        (self.messages_then, self.managed_at) = (self.storage.message_storage().len(), seq);
        self.recent.unknown_until = seq;
        self.snapshots.recovered += u64::from(recovers);
        self.snapshots.installed += u64::from(!recovers);
        self.create_rooms(core);
        self.follow_names(core, step);
        self.follow_removals(core, shown, step);
        self.follow_presence(core, step);
        self.end_invalid_sessions(core, step);
        self.replay_to_members(core, shown);
        self.replay_to_users(core, shown);
        self.skip_to_snapshot(core, shown, step);
        self.ack_replaced();
        core.agenda.note_progress();
    }

    /// Acknowledges messages of clients here that the snapshot contains, like any others. The remaining ones are
    /// forwarded again: those that were refused among the replaced entries are refused again.
    fn ack_replaced(&mut self) {
        let storage = &self.storage;
        let done: Vec<Message> =
            self.forwards.messages().filter(|msg| is_applied(storage, msg)).cloned().collect();
        for msg in done {
            let Some((session, message_id)) = msg.duplicate_key() else { continue };
            let Some(outgoing) = self.forwards.done(session, message_id) else { continue };
            let (conn, applied) = (outgoing.conn, Applied::Stored);
            let key = (session.to_string(), replay_of(&msg.room_id).to_string());
            self.ended_replays.push(key.clone());
            let pending = PendingAck { conn, entry: msg.into(), applied };
            self.pending_acks.entry(key).or_default().push(pending);
        }
        self.forwards.restart();
    }

    /// Sends the answers that need not wait any longer.
    pub(super) fn send_pending_acks(&mut self, core: &mut Core, step: &Step) {
        for key in std::mem::take(&mut self.ended_replays) {
            for pending in self.pending_acks.remove(&key).unwrap_or_default() {
                self.answer_when_sent(core, pending, step);
            }
        }
    }

    /// Sends an answer. That to a message or deletion waits until its session has received the earlier ones of the room.
    pub(super) fn answer_when_sent(&mut self, core: &mut Core, pending: PendingAck, step: &Step) {
        let entry = &pending.entry;
        let session = entry.session.as_deref().unwrap_or_default();
        let is_shown = entry.message_type.rules().in_history;
        if is_shown && self.is_replaying(session, &entry.room_id) {
            let key = (session.to_string(), replay_of(&entry.room_id).to_string());
            self.pending_acks.entry(key).or_default().push(pending);
        } else {
            self.answer(core, pending.conn, &pending.entry, pending.applied, step);
        }
    }

    /// The number of answers that wait until `session` has received its messages.
    pub(in crate::server) fn count_pending_acks(&self, session: &str) -> usize {
        if self.pending_acks.is_empty() {
            return 0;
        }
        let of_session = self.pending_acks.range((session.to_string(), String::new())..);
        let of_session = of_session.take_while(|((its, _), _)| its == session);
        of_session.map(|(_, pending)| pending.len()).sum()
    }

    /// Starts a snapshot if the log is long or large enough, or if the log time is in a new [period](super::erasure).
    pub(super) fn compact_when_due(&mut self, core: &mut Core, step: &Step) {
        let applied: Index = self.storage.applied();
        let messages = self.storage.message_storage().len();
        let due = self.compacted + core.config.compact_after.max(2 * self.messages_then);
        let waits = self.no_snapshot_before.is_some_and(|at| step.now < at);
        let now_ms = self.storage.log_time_ms();
        let period = |ms| period_of(ms, &core.config);
        let is_new_period = self.compacted_ms.is_some_and(|ms| period(ms) != period(now_ms));
        let is_large = self.bytes_since > core.config.limits.history_memory_max / LOG_SHARE;
        if applied < due && !is_large && !is_new_period || waits || !self.log.may_compact() {
            return;
        }
        let frozen = self.storage.freeze().with_online(Self::online(core));
        (self.compacted, self.compacted_ms, self.messages_then) = (applied, Some(now_ms), messages);
        self.bytes_since = 0;
        if self.log.compact(applied, Box::new(move || frozen.to_bytes()), step) {
            log::info!("makes a snapshot of {messages} messages, after entry {applied}");
            self.no_snapshot_before = Some(step.now + SNAPSHOT_AGAIN);
        }
    }

    /// Notes whether the snapshot that was made here was saved.
    pub(in crate::server) fn note_log_event(&mut self, event: &LogEvent) {
        match event {
            LogEvent::SnapshotSaved(seq) if *seq == self.compacted => {
                log::info!("the snapshot of entry {seq} is saved and replaces the log up to it");
                self.no_snapshot_before = None;
                self.snapshots.made += 1;
            }
            // The next one is due as soon as it may begin.
            LogEvent::SnapshotNotSaved { seq, .. } if *seq == self.compacted => {
                (self.compacted, self.compacted_ms) = (0, Some(0));
            }
            _ => {}
        }
    }
}

/// The error message for a snapshot of entry `seq` that is undamaged and cannot be read.
pub(super) fn snapshot_unreadable(seq: Index, reason: &str) -> String {
    format!(
        "the snapshot of entry {seq} cannot be read: {reason}; if this program is older than the one that wrote \
         it, start the newer one, else an empty data folder"
    )
}

/// Whether the forwarded message `msg` was certainly applied.
fn is_applied(storage: &ReplicatedStorage, msg: &Message) -> bool {
    let Some((id, message_id)) = msg.duplicate_key() else { return false };
    msg.message_type == MessageType::Chat && storage.contains(id, message_id)
}
