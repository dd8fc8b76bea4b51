//! The engine of the designs `sequencer` and `raft`: a chat on top of a replicated log.
//!
//! ```text
//!   CHAT ─▶ any server ─▶ leader: propose ─▶ entry 42 ─▶ journals of a majority ─▶ committed
//!                                                              │
//!            every server: take_committed ─▶ 40 41 42 in order ┘─▶ shown to members, acknowledged
//! ```
//!
//! [`consensus`](crate::server::consensus) orders the entries, and [`chat_state`](crate::server::chat_state) is their result. The designs
//! differ only in who campaigns first when there is no leader: see [`LeaderPolicy`]. Every server has all rooms. Members receive committed
//! messages in log order. A member's position is the index of the last message that it received.
//!
//! | part | what it does |
//! |---|---|
//! | `engine` | takes the calls of the core |
//! | `pipeline`, [`forwarding`] | the path of every command: to the leader, into the log, and back to the clients |
//! | `appender` | the only way into the log, also for the leader's own entries |
//! | `commands` | one file for each command |
//! | `queries` | history, statistics, and what else only reads |
//! | `services` | the requests about search, files, push, mail, certificates and sign-on; their threads are in `workers` |
//! | `settings` | the chat's settings and the machine's |
//! | `sites` | the links to other clusters of the same chat |
//! | `notices` | what a client gets only if it has asked for it |
//! | [`login`] | who may use a name |
//! | `blocks` | old messages on their way to the store, back, and between servers |
//! | `upkeep` | snapshots, retention, and the regular checks |
//! | [`offline`] | reads a log without a server, to restore a cluster or to export an account |

use std::collections::BTreeMap;
use std::ops::Bound::Unbounded;

use crate::domain::ids::partners;
use crate::domain::{Index, RoomId};
use crate::network::ConnId;
use crate::protocol::Refusal;
use crate::server::chat_state::Effect;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::consensus::LogReplica;
use crate::server::consensus::raft::LeaderPolicy;
use crate::server::core::Core;
use crate::server::core::replays::ReplayKey;
use crate::server::settings::NodeConfig;
use crate::server::step::Step;

mod appender;
mod blocks;
mod commands;
mod engine;
pub(crate) mod forwarding;
pub mod login;
mod notices;
pub mod offline;
mod pipeline;
mod queries;
pub(super) mod services;
pub(crate) mod settings;
pub(crate) mod sites;
pub(super) mod state_machine;
mod upkeep;

#[cfg(feature = "search")]
pub(super) use services::search::SearchJob;
pub use upkeep::compaction::SnapshotCounts;
pub(super) use upkeep::erasure::period_ms;
pub(super) use upkeep::is_due;
pub(crate) use upkeep::withdrawals::Withdrawal;

/// The state of a server with a replicated log, besides the parts that every server has.
#[derive(Debug)]
pub struct LogEngine {
    /// This server's replica of the log.
    pub log: LogReplica,
    /// The replicated state machine.
    pub storage: ReplicatedStorage,
    /// How often snapshots were used.
    pub snapshots: SnapshotCounts,
    /// The uncommitted entries of this server's clients.
    forwards: forwarding::ForwardQueue,
    pipeline: pipeline::Pipeline,
    /// Requests that wait for their own entry, by session and room: the effect of the entry, once it is applied.
    own_entries: BTreeMap<ReplayKey, Option<Effect>>,
    /// Operators' requests that the leader has to answer, by connection.
    passed_on: BTreeMap<ConnId, commands::member::PassedOn>,
    /// No applied entry after this index has changed an account.
    managed_at: Index,
    presence: commands::presence::PresenceNotes,
    logins: login::Logins,
    reads: queries::Reads,
    pub(super) services: services::Services,
    pub(super) feeds: queries::feeds::Feeds,
    upkeep: upkeep::Upkeep,
    pub(super) clocks: upkeep::clocks::Clocks,
    copies: upkeep::copies::Copies,
    pub(crate) withdrawals: upkeep::withdrawals::Withdrawals,
    blocks: blocks::Blocks,
    lookups: commands::delete::Lookups,
    listeners: notices::Listeners,
}

impl LogEngine {
    /// A server whose log has this leader policy, with nothing applied.
    #[expect(clippy::default_trait_access, reason = "the types stand just above")]
    pub(in crate::server) fn new(policy: LeaderPolicy, config: &NodeConfig) -> Self {
        Self {
            log: LogReplica::new(policy, config, state_machine::CHAT),
            storage: ReplicatedStorage::new(),
            snapshots: Default::default(),
            forwards: Default::default(),
            pipeline: Default::default(),
            own_entries: Default::default(),
            passed_on: Default::default(),
            managed_at: Default::default(),
            presence: Default::default(),
            logins: Default::default(),
            reads: Default::default(),
            services: Default::default(),
            feeds: Default::default(),
            upkeep: Default::default(),
            withdrawals: Default::default(),
            clocks: Default::default(),
            copies: Default::default(),
            blocks: Default::default(),
            lookups: Default::default(),
            listeners: Default::default(),
        }
    }

    /// How many entries of `session` wait for the leader, and how many for their answer.
    #[cfg(test)]
    pub(in crate::server) fn count_waiting(&self, session: &str) -> (usize, usize) {
        (self.forwards.waiting_of(session).0, self.feeds.count_answers(session))
    }
}

/// Creates the rooms that have messages, or last without them.
fn create_rooms(storage: &ReplicatedStorage, core: &mut Core) {
    let lasting = storage.rights().lasting_rooms((Unbounded, Unbounded), usize::MAX, |_| true);
    let is_room =
        |room_id: &&RoomId| partners(room_id).is_none() && !storage.rooms.is_deleted(room_id);
    for room_id in storage.rooms().chain(lasting).filter(is_room) {
        core.create_room(room_id);
    }
}

/// In these designs a room exists while it has members or messages.
fn keep_while_used(storage: &ReplicatedStorage, core: &mut Core, room_id: &str) {
    if is_used(storage, core, room_id) {
        core.create_room(room_id);
    } else {
        core.remove_room(room_id);
    }
}

/// Whether a room has messages or members, or is in the configuration. A conversation exists if it has messages.
fn is_used(storage: &ReplicatedStorage, core: &Core, room_id: &str) -> bool {
    core.presence.count_in(room_id) > 0
        || storage.messages.has_room(room_id) && !storage.rooms.is_deleted(room_id)
        || storage.rights().is_lasting(room_id)
        || core.config.rooms.iter().any(|name| name == room_id)
}

/// Tells the clients on `conns` that this server cannot serve them now, for this `reason`.
fn refuse_all(core: &mut Core, conns: impl IntoIterator<Item = ConnId>, reason: &str, step: &Step) {
    let error = Refusal::not_ready(reason);
    for conn in conns {
        core.refuse(conn, "", &error, step);
    }
}
