//! Consensus: a log of entries that all servers agree on, whatever the entries mean.
//!
//! Must not know: the state that the entries build, or the connections of clients.
//!
//! An entry is a [`Message`] with its index (`seq`, from 1) and the `term` of the leader that appended it.
//!
//! | part | what it does |
//! |---|---|
//! | [`raft`] | the log: append, replicate, commit, snapshot, change members |
//! | [`founding`] | how the first members agree that they are a cluster, and the disks of other servers |
//! | [`LogReplica`] | the two together, as an engine uses them |
//! | [`StateMachine`] | the functions through which the log asks what an entry means |
//!
//! **Journal.** A server appends each entry that it accepts to its log on disk ([`Storage`](crate::storage::Storage)).
//! Other records (promises, votes, members) stand between the entries. Records are never rewritten: a record with the
//! index of an earlier one replaces that one and all after it. [`EntryLog`] applies this rule when it reads the
//! journal.
//!
//! Source: Ongaro and Ousterhout (2014), section 5.3.

use crate::domain::checked::NUMBER_MAX;
use crate::domain::{Index, NodeId};
use crate::protocol::{Entry, Message};
use crate::storage::PackedBytes;

mod entry_log;
pub(crate) mod founding;
pub mod raft;
mod record_index;
mod replica;

pub use entry_log::EntryLog;
pub(crate) use entry_log::size_of_entry;
pub(crate) use replica::{LogReplica, MemberView};

/// At most this many entries are applied in one step. After a start there can be millions, and other threads need the
/// node's lock, too.
pub(crate) const APPLIED_MAX: Index = 512;

/// Serializes a snapshot. It owns a copy of the state, so it can run outside the node's lock.
pub type MakeState = Box<dyn FnOnce() -> PackedBytes + Send>;

/// Checks a snapshot that another server sent; the second argument is the index of its last entry. The error says why
/// the snapshot cannot be installed. Called before anything is replaced. Takes as long as installing the snapshot.
pub(crate) type CheckState = fn(&PackedBytes, Index) -> Result<(), String>;

/// The highest index at which a snapshot from another server may end. The other half of the indexes remains for later
/// entries.
pub(crate) const SNAPSHOT_INDEX_MAX: Index = NUMBER_MAX / 2;

/// All that the log knows about the meaning of its entries. The layer above provides it.
#[derive(Clone, Copy, Debug)]
pub(in crate::server) struct StateMachine {
    /// The NOOP with which a leader begins its term after this log, at this time of its wall clock.
    pub(in crate::server) first_of_term: fn(&NodeId, &EntryLog, u64) -> Message,
    /// How many of these committed entries are applied in one step: at least the first.
    pub(in crate::server) count_for_step: fn(&[Entry]) -> usize,
    pub(in crate::server) check_snapshot: CheckState,
    /// Whether a snapshot may name data outside of itself. One from the leader is then [held](raft::RaftNode::held_snapshot).
    pub(in crate::server) completes_snapshots: bool,
    /// The author of an entry, if the cluster page may show it.
    pub(in crate::server) public_author: fn(&Message) -> Option<String>,
}

/// How many of `voters` are a majority.
fn majority_of(voters: usize) -> usize {
    voters / 2 + 1
}
