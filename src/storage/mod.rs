//! The log: the data that a server needs after a crash.
//!
//! Must not know: what the messages mean. It appends lines, syncs them, reads them back, and removes the oldest files
//! when they are no longer needed. It also stores snapshots, as bytes.
//!
//! Reading order: [`record`] (a line), [`seal`] (who wrote it), `files` (how files are opened), [`segment`] (a file), `scan` (reading it), [`recovery`] (after a
//! crash), `places` (the position of each record), [`packed_bytes`] (compressed memory), [`snapshot`] (the state instead of the history),
//! [`file_log`] (the log and its writer), [`log_reader`] (reading back), [`memory_log`] (without a disk), [`history`] (old messages), [`data_folder`] (everything under
//! `--data`), `identity` (whose it is), `first_format` (older folders), [`key_change`] (another key), [`backup`] (a copy of that), [`stored`] (all of it in memory).

use std::fmt::Debug;

use self::snapshot::Contents;
use crate::protocol::Message;

pub mod record;

pub(crate) mod seal;

pub(crate) mod files;
pub(crate) mod original;
pub mod segment;

mod scan;

pub(crate) mod recovery;

mod places;

pub(crate) mod location;
pub(crate) mod packed_bytes;
pub mod snapshot;
pub(crate) mod uploads;

pub(crate) mod discarded;
pub(crate) mod file_log;
mod log_queue;
pub(crate) mod reserve;

pub(crate) mod log_reader;

pub(crate) mod memory_log;

pub mod history;
use history::NamedBlocks;

pub(crate) mod data_folder;
mod first_format;
mod identity;
pub(crate) mod refusers;

pub(crate) mod key_change;

pub mod backup;
pub mod stored;

pub(crate) mod objects;

#[cfg(test)]
mod tests;

pub(crate) use backup::Verified;
pub(crate) use backup::check_file_names;
pub use backup::{Reader, copy_folder, verify};
pub use data_folder::DataFolder;
pub use file_log::{FileLog, LogOptions};
pub(crate) use key_change::{OldKey, change_key};
pub use memory_log::MemoryLog;
pub use packed_bytes::PackedBytes;
pub use recovery::OnDamage;
pub(crate) use seal::Seal;
pub use stored::Stored;

/// Builds the contents of a snapshot. Called later, on a thread that may take its time.
pub type MakeSnapshot = Box<dyn FnOnce() -> Contents + Send>;

/// The number of a record, from 1. A record is durable when the log has synced up to its index.
///
/// An index is valid for one run of the process. At a start the log numbers its records anew: the nth record that it
/// reads has index n, and appended records continue after the last.
pub type LogIndex = u64;

/// A report of the log, some time after a request. The node receives it in a separate step, never during a call of
/// [`Storage`].
#[derive(Clone, Debug, PartialEq)]
pub enum LogEvent {
    /// Every record up to this index is durable.
    Synced(LogIndex),
    /// The disk is full; the text is the error of the operating system. Records wait in memory.
    Full(String),
    /// The disk accepts records again, and all waiting ones will be written.
    Writable,
    /// The answer to [`Storage::request_records`].
    ReadRecords {
        /// The token of the request.
        token: u64,
        /// The first of the requested records, each with its index. Removed records and those not yet durable are left out.
        records: Vec<(LogIndex, Message)>,
    },
    /// The snapshot with this sequence number survives a power failure.
    SnapshotSaved(u64),
    /// The snapshot `seq` was given up because the disk is full. Earlier snapshots are still there. Request it again
    /// later.
    SnapshotNotSaved {
        /// The sequence number of the snapshot.
        seq: u64,
        /// The error of the operating system.
        reason: String,
    },
}

/// An append-only log of messages, with snapshots. Implemented by [`FileLog`], by [`MemoryLog`], and by the simulator's
/// disk, which loses unsynced records in a crash.
///
/// Threads: these functions are called under the node's lock. They never block, touch a file or call back: each only
/// queues, and takes at most a leaf lock for a moment. Two threads do the queued work, in this order:
///
/// ```text
///   append, forget_before, save_snapshot ──▶ log-writer, in the order of the calls ──▶ Synced, SnapshotSaved, …
///   request_records                      ──▶ log-reader, in the order of the calls ──▶ ReadRecords
///   make_snapshot                        ──▶ log-reader makes the bytes ──▶ then as save_snapshot
/// ```
///
/// Both threads pass their [`LogEvent`]s to the node, each in a step. The events of one thread have no defined order
/// relative to those of the other.
pub trait Storage: Debug {
    /// Queues `msg` for writing and returns its index. The log writer syncs all waiting records together in the
    /// background. Then it reports the index up to which all records are durable (see
    /// [`ServerNode::on_synced`](crate::server::ServerNode::on_synced)).
    fn append(&self, msg: &Message) -> LogIndex;

    /// [`append`](Self::append) for a message that is serialised already, as `json`.
    fn append_json(&self, json: &[u8]) -> LogIndex {
        // Callers pass only valid messages.
        self.append(&Message::read(json).expect("a serialised message"))
    }

    /// The index of the last appended record; 0 before the first.
    fn appended(&self) -> LogIndex;

    /// Why the log cannot be written now (a full disk), as the error of the operating system. `None` when it can be
    /// written. Until then new records wait in memory.
    fn fault(&self) -> Option<String>;

    /// Whether more records should be appended. False while too much waits for the disk: callers then append only what they must.
    fn takes_more(&self) -> bool {
        true
    }

    /// The number of disk syncs in this run of the process; 0 without a disk.
    fn syncs(&self) -> u64 {
        0
    }

    /// Declares that no record below `index` is needed any more. Once everything queued before is synced, the log
    /// writer removes the segments that hold only such records, except the last one. So some records below `index` may
    /// remain, and the next start finds them.
    ///
    /// Records that must survive (a promise, the members) must be appended again *before* this call. On a full disk
    /// nothing is removed while earlier records wait to be written, so call this while there is still space.
    fn forget_before(&self, index: LogIndex);

    /// Queues the reading of these durable `records`, in ascending order: as many of them as fit into `bytes_max` bytes of the
    /// log, but at least one if there is one. Answered by one [`LogEvent::ReadRecords`] with `token`.
    ///
    /// Those between them are skipped, not read. A record that is appended and not yet durable is not returned: the caller
    /// still has it. Nothing bounds the queue but the caller.
    fn request_records(&self, token: u64, records: Vec<LogIndex>, bytes_max: usize);

    /// Queues a snapshot: `contents` is the state after the message with sequence number `seq`. It is saved once
    /// everything queued before is synced. The answer is [`LogEvent::SnapshotSaved`] or [`LogEvent::SnapshotNotSaved`].
    ///
    /// The newest two snapshots are kept. The older one is useful only while the log holds the records after it. So
    /// pass the position of the older one to [`forget_before`](Self::forget_before). Later records may become durable
    /// before the snapshot: the writer lets them overtake it, so that a large snapshot delays no ACK.
    fn save_snapshot(&self, seq: u64, contents: Contents);

    /// [`save_snapshot`](Self::save_snapshot) for a state that is not serialised yet. Serialising a large state takes a second,
    /// too long for the caller's lock. `make` owns a copy of the current state. Without threads it is called at once.
    fn make_snapshot(&self, seq: u64, make: MakeSnapshot) {
        self.save_snapshot(seq, make());
    }

    /// The store for old messages beside this log. Without one they stay in memory, and each snapshot contains them.
    fn history(&self) -> Option<&dyn history::BlockStore> {
        None
    }
}
