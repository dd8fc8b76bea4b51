//! The replicated log of the designs `sequencer` and `raft`.
//!
//! ```text
//!   CHAT ─▶ any server ─▶ leader: propose ─▶ entry 42 ─▶ journals of a majority ─▶ committed
//!                                                              │
//!            every server: take_committed ─▶ 40 41 42 in order ┘─▶ shown to members, acknowledged
//! ```
//!
//! Both designs keep a log of *entries* that all servers agree on. An entry is a [`Message`] with its index (`seq`,
//! from 1) and the `term` of the leader that appended it. The designs differ only in who campaigns first when there is
//! no leader: see [`LeaderPolicy`](raft::LeaderPolicy).
//!
//! | part | what it does |
//! |---|---|
//! | [`raft`] | the log: append, replicate, commit, snapshot, change members |
//! | `replica`, [`membership`] | the log with its founding, and the disks of other servers |
//! | `log_engine`, `chat` | the [engine](crate::server::engine): passes messages from clients to the log and back |
//! | [`replicated`] | the state machine: rooms, messages, sessions, accounts |
//! | [`logins`], `accounts`, `rename` | who may use a name |
//! | `presence` | who is online, and in which rooms |
//! | `notes`, `private`, `missed` | topics, rules of rooms, absence, read markers; private messages; what users have missed |
//! | `compaction`, `retention`, `erasure` | snapshots; which messages are dropped; when they leave the disks |
//! | `clocks`, `copies` | what the heartbeats of others reveal: a wrong clock, a changed log |
//! | [`offline`] | reads a log without a server, to restore a cluster or to export an account |
//!
//! **Journal.** A server appends each entry that it accepts to its log on disk ([`Storage`](crate::storage::Storage)).
//! Other records (promises, votes, members) stand between the entries. Records are never rewritten: a record with the
//! index of an earlier one replaces that one and all after it. [`EntryLog`] applies this rule when it reads the
//! journal.
//!
//! Source: Ongaro and Ousterhout (2014), section 5.3.

use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::TermStart;
use crate::domain::{Message, MessageType, NodeId};
use crate::storage::PackedBytes;

mod accounts;
mod changes;
mod chat;
mod clocks;
mod compaction;
mod copies;
mod engine;
mod entry_log;
mod erasure;
pub mod forwarding;
mod history;
mod lasting;
mod log_engine;
mod login_queue;
pub mod logins;
mod members;
pub mod membership;
mod missed;
mod node;
mod notes;
pub mod offline;
mod packed;
pub mod password;
mod presence;
mod private;
pub mod raft;
mod record_index;
mod recovery;
mod registrations;
mod rename;
mod replay;
mod replica;
pub mod replicated;
mod retention;

pub use crate::domain::Entry;
pub use compaction::SnapshotCounts;
pub use entry_log::{EntryLog, size_of_entry};
pub use log_engine::LogEngine;
pub use members::MemberView;
pub use replica::LogReplica;
pub use replicated::ReplicatedStorage;

/// At most this many entries are applied in one step. After a start there can be millions, and other threads need the
/// node's lock, too.
pub const APPLIED_MAX: Index = 512;

/// Serializes a snapshot. It owns a copy of the state, so it can run outside the node's lock.
pub type MakeState = Box<dyn FnOnce() -> PackedBytes + Send>;

/// Checks a snapshot that another server sent; the second argument is the index of its last entry. The error says why
/// the snapshot cannot be installed. Called before anything is replaced. Takes as long as installing the snapshot.
pub type CheckState = fn(&PackedBytes, Index) -> Result<(), String>;

/// The highest index at which a snapshot from another server may end. The other half of the indexes remains for later
/// entries.
pub const SNAPSHOT_INDEX_MAX: Index = NUMBER_MAX / 2;

/// An index in the log, from 1; 0 means "before the first entry".
pub type Index = u64;

/// The first entry of the term of `leader`: a no-op for the chat, which also converts old names.
pub(in crate::server) fn first_of_term(leader: &NodeId, wall_ms: u64) -> Message {
    let noop = Message::new(MessageType::Noop, leader.as_str()).with_id(replicated::KEEPS_APART);
    // The first log time of a cluster is its first leader's.
    Message { timestamp: Some(wall_ms), ..noop }
        .with_content(&TermStart { converts_names: true, ..TermStart::default() })
}
