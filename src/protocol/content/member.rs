//! Messages between an operator and the servers about cluster membership.
//!
//! For examples see `docs/reference/messages.md`.

use serde::{Deserialize, Serialize};

use crate::domain::Address;
use crate::domain::ids::NodeId;

/// MEMBER: adds or removes a server, or lists the members. Anyone may send it to any server, before CLIENT_JOIN. The server passes it on to
/// the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum MemberContent {
    /// Lists the members.
    List,
    /// Makes this server a voter. It joins as a learner, and votes once it has caught up.
    Add {
        /// The server's id.
        id: NodeId,
        /// Its address, `host:port`, if it is not connected yet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        address: Option<Address>,
    },
    /// Removes this server, a voter or a learner.
    Remove {
        /// The server's id.
        id: NodeId,
    },
    /// The answer: the members, with the requested change included.
    Listed(MemberList),
    /// Between servers: the leader refuses the request. The server that received it answers ERROR.
    Refused {
        /// The reason, and what to do.
        reason: String,
        /// Whether the same request can succeed a moment later.
        retryable: bool,
    },
}

/// The members of the cluster, as one server sees them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberList {
    /// The server with this view: the leader, or without one the server that was asked.
    pub node: NodeId,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// The current term.
    pub term: u64,
    /// Whether the latest change is committed. Until then no other change is accepted.
    pub settled: bool,
    /// The members, by id.
    pub members: Vec<MemberStatus>,
}

/// A member in [`MemberList`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// Its id.
    pub id: NodeId,
    /// Its address, `host:port`; absent if the answering server never met it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<Address>,
    /// Its role.
    pub role: MemberRole,
    /// Whether the answering server is connected to it, or is it.
    pub connected: bool,
    /// How many entries of the leader's log it lacks; `null` if unknown.
    pub behind: Option<u64>,
}

/// The role of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum MemberRole {
    /// It votes.
    Voter,
    /// It receives the log and does not vote.
    Learner,
    /// A learner that becomes a voter as soon as it has caught up.
    #[strum(serialize = "learner, becomes voter")]
    Joining,
    /// A voter that lost its disk. It counts for the size of a majority, but cannot vote.
    Wiped,
}

impl MemberList {
    /// The member `id`.
    pub fn get(&self, id: &NodeId) -> Option<&MemberStatus> {
        self.members.iter().find(|member| member.id == *id)
    }
}

/// Why a change of accounts or members is refused, if they were changed after the `position` of the request.
pub(crate) const OUTDATED: &str = "another change came after this request was made; try again";

/// Why a change of members is refused, although it may have been made.
pub(crate) const UNANSWERED: &str =
    "the leader changed before it answered; member list shows what came of it";

/// When a change reached the server that forwards it to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// The index up to which that server had applied the log.
    pub applied: u64,
    /// The time by the leader's clock, as far as that server knows it, in milliseconds since 1970.
    pub clock_ms: u64,
}
