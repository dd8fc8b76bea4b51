//! What the users of clients without positions have missed.
//!
//! ```text
//!   bob's client leaves ──▶ CLIENT_LEAVE of bob: received until 10:30        his next welcome: missed since 10:30
//!   bob's server dies ──▶ the others know what it had applied at its last heartbeat
//! ```
//!
//! Most clients send their positions when they return. IRC clients cannot. So the log keeps for each user until when such
//! clients have received messages: as a [read marker](ALL_ROOMS) for all rooms, which only servers set.
//!
//! Limit: a user whose other client is still connected has missed nothing.

use std::time::Instant;

use super::PresenceNotes;
use crate::domain::NodeId;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::rooms::ALL_ROOMS;
use crate::server::consensus::LogReplica;
use crate::server::core::Core;
use crate::server::core::presence::SessionInfo;
use crate::server::replicated_log::upkeep::copies::Copies;
use crate::server::step::Step;

impl PresenceNotes {
    /// Since when the user of the new `session` has missed messages, in milliseconds since 1970.
    pub(crate) fn missed_since(
        &self,
        storage: &ReplicatedStorage,
        core: &Core,
        session: &str,
    ) -> Option<u64> {
        let user = &core.clients.get(session)?.user;
        let mut until = storage.read_until(user, ALL_ROOMS);
        let others = core.presence.sessions_of(user).iter().filter(|id| *id != session);
        for other in others.filter_map(|id| core.presence.get(id)).filter(|it| it.wants_missed()) {
            until = until.max(Some(self.lost_at(other)?));
        }
        until
    }

    /// The log time up to which the server of `info` had applied the log, if the server is lost.
    pub(crate) fn lost_at(&self, info: &SessionInfo) -> Option<u64> {
        self.lost.get(&info.node).copied().filter(|_| info.has_lost_server)
    }

    /// The server `node_id` died: notes what its clients have certainly received.
    pub(crate) fn note_lost(
        &mut self,
        storage: &ReplicatedStorage,
        log: &LogReplica,
        copies: &Copies,
        node_id: &NodeId,
    ) {
        let entry = copies.applied_by(node_id).and_then(|seq| log.log().read(seq));
        let until = entry.and_then(|entry| entry.timestamp);
        self.lost.insert(node_id.clone(), until.unwrap_or(storage.log_time_ms()));
    }
}

/// Until when a client here has received messages. One that did not answer has received nothing since it was last heard.
pub(crate) fn received_until(
    storage: &ReplicatedStorage,
    core: &Core,
    heard_at: Option<Instant>,
    step: &Step,
) -> u64 {
    let silence = heard_at.map_or_default(|at| step.now.saturating_duration_since(at));
    let now_ms = storage.log_time_ms();
    if silence <= core.config.timing.detector.client_heartbeat_after {
        return now_ms;
    }
    let silent_ms = u64::try_from(silence.as_millis()).unwrap_or(u64::MAX);
    now_ms.min(step.wall_ms.saturating_sub(silent_ms))
}
