//! Contents that only servers exchange.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::domain::{Index, NodeId};
use crate::protocol::content::ancestry::{Introduced, LogEnd};
use crate::protocol::content::raft::{HexBytes, SnapshotHead};
use crate::protocol::content::{Hello, MemberContent, Presence};
use crate::protocol::{Cause, PeerMessage, RecordType};

/// The content of SYNC in the designs with a replicated log.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Transfer {
    Want(Vec<BlockId>, Asked),
    /// The answer about the first of these blocks.
    Blocks(Vec<(BlockId, Piece)>),
    /// Asks for the latest snapshot from this offset on; see `skipping`.
    WantSnapshot(u64),
    /// The answer: the head of the snapshot, the offset, and the bytes.
    Snapshot(SnapshotHead, u64, HexBytes),
}

/// The first half of the `BLAKE2b` hash of a block. It covers the uncompressed bytes, which do not depend on a compressor's version.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BlockId(#[serde(with = "hex")] pub(crate) [u8; 16]);

/// What a request says besides its blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Asked {
    /// The number of bytes of the first block that the sender has.
    pub(crate) offset: usize,
    /// The index of the last entry that it has applied.
    pub(crate) applied: Index,
}

/// What a server has of a block.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Piece {
    /// Its compressed bytes from `offset` on, of `total` ones.
    Bytes {
        offset: usize,
        total: usize,
        data: HexBytes,
    },
    Missing,
    /// It is missing because later entries have changed or dropped its messages.
    Replaced,
}

/// The period of service, in the heartbeat of a server that knows a leader.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct ServiceReport {
    /// The end of the leader's log when the period began.
    pub(crate) since: LogEnd,
    pub(crate) served_ms: u64,
}

/// The leader's answer, with the cause of a refusal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MemberAnswer {
    #[serde(flatten)]
    pub(crate) content: MemberContent,
    /// Absent from a list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cause: Option<Cause>,
}

/// What a server reports about its links.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Links {
    /// The servers that it has heard within the last timeout.
    pub(crate) hears: BTreeSet<NodeId>,
    /// The servers that are dead for it, although others hear them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) misses: BTreeSet<NodeId>,
}

/// All of HELLO: two groups of fields in one object.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Greeting {
    #[serde(flatten)]
    pub(crate) hello: Hello,
    #[serde(flatten)]
    pub(crate) introduced: Introduced,
}

/// How the presence of a session changes. The design `ring` tells the other servers, and the others append an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Passage {
    ClientJoin,
    ClientLeave,
    JoinRoom,
    LeaveRoom,
}

impl Passage {
    pub(crate) fn for_peers(self, presence: Presence) -> PeerMessage {
        match self {
            Self::ClientJoin => PeerMessage::ClientJoin(presence),
            Self::ClientLeave => PeerMessage::ClientLeave(presence),
            Self::JoinRoom => PeerMessage::JoinRoom(presence),
            Self::LeaveRoom => PeerMessage::LeaveRoom(presence),
        }
    }

    pub(crate) fn record_type(self) -> RecordType {
        match self {
            Self::ClientJoin => RecordType::ClientJoin,
            Self::ClientLeave => RecordType::ClientLeave,
            Self::JoinRoom => RecordType::JoinRoom,
            Self::LeaveRoom => RecordType::LeaveRoom,
        }
    }
}
