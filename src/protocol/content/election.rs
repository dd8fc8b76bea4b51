//! Contents of election messages: those of Hirschberg and Sinclair, and those of the Bully.

use serde::{Deserialize, Serialize};

use crate::domain::{Address, NodeId, Term};

/// ELECTION: Hirschberg and Sinclair's three messages. `counter` is the round that they belong to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ElectionContent {
    /// A candidate asks `2^k` servers on one side whether one of them outranks it.
    Probe {
        /// The candidate.
        id: NodeId,
        /// The election's round.
        counter: u64,
        /// The phase, from 0.
        k: u32,
        /// How many hops it has travelled, from 1.
        d: u64,
        /// The direction in which it travels.
        toward: Side,
    },
    /// No server within `2^k` hops on this side outranks the candidate.
    Reply {
        /// The candidate that asked.
        id: NodeId,
        /// The election's round.
        counter: u64,
        /// The phase that it answers.
        k: u32,
        /// How many hops it has travelled, from 1: no more than the probe did. Without this bound it could circle for ever if two servers
        /// see different rings.
        d: u64,
        /// The direction in which it travels, back to the candidate.
        toward: Side,
    },
    /// The winner announces itself, once round the ring.
    Announcement {
        /// The winner.
        id: NodeId,
        /// The election's round with the winner's incarnation.
        term: Term,
    },
}

/// A direction on the ring. Ids grow to the right; the right neighbour of the highest id is the lowest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Side {
    /// Towards lower ids.
    Left,
    /// Towards higher ids.
    Right,
}

impl Side {
    /// The opposite direction.
    #[must_use]
    pub(crate) fn opposite(self) -> Self {
        match self {
            Self::Left => Self::Right,
            Self::Right => Self::Left,
        }
    }
}

/// ELECTION of the Bully: the candidate asks each server with a higher id whether it is alive. A live one answers, and campaigns itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    /// The candidate. The field is not called `id`, so that the message is never mistaken for a probe.
    pub candidate: NodeId,
    /// The election's round.
    pub counter: u64,
}

/// ELECTION_OK of the Bully: the sender is alive and has a higher id; the receiver waits for the outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElectionOk {
    /// The answering server.
    pub id: NodeId,
    /// The highest round that it knows.
    pub counter: u64,
}

/// COORDINATOR of the Bully, from the winner to all servers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coordinator {
    /// The election's round with the winner's incarnation.
    pub term: Term,
    /// The winner's address, `host:port`.
    pub address: Address,
}
