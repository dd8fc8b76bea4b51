//! The parts of a status that need no engine.

use crate::protocol::content::{HeldBack, Liveness, RoomStatus, ServerStatus};
use crate::server::core::Core;
use crate::server::core::room::Room;
use crate::server::step::Step;

/// The most rooms in one answer.
pub(crate) const ROOMS_TOLD: usize = 100;

impl Core {
    /// What all designs know about a room, with at most `members_max` members after the session `after`. If there are more, also
    /// returns the session after which they begin.
    pub(crate) fn room_status(
        &self,
        room_id: &str,
        after: &str,
        members_max: usize,
    ) -> (RoomStatus, Option<String>) {
        let (members, next) = self.presence.users_in(room_id, after, members_max);
        let room = RoomStatus {
            room_id: room_id.into(),
            more_members: self.presence.count_in(room_id).saturating_sub(members.len()) as u64,
            members,
            held_back: self.managed_rooms.get(room_id).map_or_default(held_back),
            ..RoomStatus::default()
        };
        (room, next)
    }

    /// All known servers, this one included.
    pub(crate) fn server_statuses(&self, step: &Step) -> Vec<ServerStatus> {
        let me = ServerStatus {
            id: self.server_id.clone(),
            address: self.config.address.clone(),
            state: Liveness::Alive,
            last_heartbeat_ms: Some(0),
            // This server is answering, so it is healthy.
            healthy: self.failover.as_ref().map(|_| true),
        };
        let others = self.servers.iter().map(|(id, info)| ServerStatus {
            id: id.clone(),
            address: info.address.clone(),
            state: info.liveness,
            last_heartbeat_ms: self
                .failure_detector
                .last_heartbeat(id, step.now)
                .and_then(|silence| u64::try_from(silence.as_millis()).ok()),
            healthy: self.failover.as_ref().map(|failover| failover.is_healthy(id, &info.address)),
        });
        let mut servers: Vec<ServerStatus> = std::iter::once(me).chain(others).collect();
        servers.sort_by(|a, b| a.id.cmp(&b.id));
        servers
    }
}

/// The first `most` of `all`, and whether there are more.
pub(crate) fn first_page<T>(all: impl IntoIterator<Item = T>, most: usize) -> (Vec<T>, bool) {
    let mut all = all.into_iter();
    (all.by_ref().take(most).collect(), all.next().is_some())
}

/// The most held-back messages in a status.
const HELD_BACK_TOLD: usize = 5;

fn held_back(room: &Room) -> Vec<HeldBack> {
    let waiting = room.hold_back_queue.awaited().flat_map(|(awaited, awaited_count, messages)| {
        messages.iter().filter_map(move |msg| {
            let (origin, count) = msg.stamp()?;
            Some(HeldBack {
                sender: msg.sender_id.clone(),
                origin: origin.clone(),
                count,
                awaited: awaited.clone(),
                awaited_count,
                here: room.clock.get(awaited),
            })
        })
    });
    waiting.take(HELD_BACK_TOLD).collect()
}
