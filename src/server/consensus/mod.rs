//! Consensus: a log of entries that all servers agree on, whatever the entries mean.
//!
//! Must not know: the chat, its state, or the connections of clients.
//!
//! An entry is a [`Message`] with its index (`seq`, from 1) and the `term` of the leader that appended it.
//!
//! | part | what it does |
//! |---|---|
//! | [`raft`] | the log: append, replicate, commit, snapshot, change members |
//! | [`founding`] | how the first members agree that they are a cluster, and the disks of other servers |
//! | [`LogReplica`] | the two together, as an engine uses them |
//!
//! **Journal.** A server appends each entry that it accepts to its log on disk ([`Storage`](crate::storage::Storage)).
//! Other records (promises, votes, members) stand between the entries. Records are never rewritten: a record with the
//! index of an earlier one replaces that one and all after it. [`EntryLog`] applies this rule when it reads the
//! journal.
//!
//! Source: Ongaro and Ousterhout (2014), section 5.3.

use crate::domain::checked::NUMBER_MAX;
use crate::domain::content::TermStart;
use crate::domain::{Index, Message, MessageType, NodeId};
use crate::storage::PackedBytes;

mod entry_log;
pub mod founding;
pub mod raft;
mod record_index;
mod replica;

pub use entry_log::{EntryLog, size_of_entry};
pub use replica::{LogReplica, MemberView};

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

/// The first entry of the term of `leader`: a no-op for the chat, which also converts old names.
pub(in crate::server) fn first_of_term(leader: &NodeId, wall_ms: u64) -> Message {
    let noop = Message::new(MessageType::Noop, leader.as_str())
        .with_id(crate::server::chat_state::KEEPS_APART);
    // The first log time of a cluster is its first leader's.
    Message { timestamp: Some(wall_ms), ..noop }
        .with_content(&TermStart { converts_names: true, ..TermStart::default() })
}
