//! Limits how many rooms and conversations one user or address may create. Each one uses memory on all servers.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::domain::RoomId;
use crate::protocol::Refusal;
use crate::server::core::limits::Writer;
use crate::server::core::{Core, Handled};
use crate::server::settings::ClientLimits;

/// How many rooms each user may always create while `rooms_max` is not reached. Users with more rooms leave the last
/// free ones to others.
const ROOMS_FEW: usize = 10;
/// How often to look for rooms that no longer exist.
const LOOK_INTERVAL: Duration = Duration::from_secs(60);

impl Core {
    /// Whether `session` may join the room in `msg`, which either `exists` or may be created. The cluster has
    /// `rooms` rooms. Two servers may create the last allowed room at the same time.
    pub(crate) fn may_enter(
        &mut self,
        session: &str,
        room_id: &str,
        exists: bool,
        rooms: usize,
    ) -> Handled {
        let ClientLimits { rooms_max, rooms_per_user, .. } = self.config.limits;
        // When it leaves, all members of its rooms are notified in one step.
        let is_in_enough = self.presence.get(session).is_some_and(|info| {
            let is_in = info.rooms.binary_search_by(|name| name.as_str().cmp(room_id)).is_ok();
            info.rooms.len() >= rooms_per_user && !is_in
        });
        if is_in_enough {
            return self.too_many_rooms("--rooms-per-user", rooms_per_user);
        }
        if exists {
            return Ok(());
        }
        let free = rooms_max.saturating_sub(rooms);
        if free == 0 {
            return self.too_many_rooms("--rooms-max", rooms_max);
        }
        // The limit shrinks with the free rooms, so a person with many names cannot take all of them.
        self.may_make(session, room_id, ROOMS_FEW.max(free / 4))
    }

    /// Whether `session` may make the room or begin the conversation in `msg`. Both use memory on all servers. `few` is a
    /// limit besides `rooms_per_user`.
    pub(crate) fn may_make(&mut self, session: &str, room_id: &str, few: usize) -> Handled {
        if self.quotas.rooms_made.makers.contains_key(room_id) {
            // It waits for its host, or for its first message.
            return Ok(());
        }
        let most = self.config.limits.rooms_per_user;
        let makers: Vec<Writer> = self.writers(session).collect();
        let made = makers.iter().filter_map(|maker| self.quotas.rooms_made.counts.get(maker)).max();
        if made.is_some_and(|made| *made >= most) {
            return self.too_many_rooms("--rooms-per-user", most);
        }
        if made.is_some_and(|made| *made >= few) {
            return self.too_many_rooms("--rooms-max", few);
        }
        self.quotas.rooms_made.note(room_id, makers);
        Ok(())
    }

    fn too_many_rooms(&mut self, setting: &'static str, rooms: usize) -> Handled {
        self.quotas.rooms_made.refused += 1;
        Err(Refusal::too_many_rooms(setting, rooms))
    }
}

/// The rooms and conversations created through this server, and their makers.
#[derive(Debug, Default)]
pub(super) struct RoomsMade {
    /// For each room its makers, the user and the address, and whether it did not exist at the last look. Some rooms never
    /// got a host.
    makers: BTreeMap<RoomId, (Vec<Writer>, bool)>,
    /// When the next look is.
    look_at: Option<Instant>,
    /// The number of rooms that each maker created.
    counts: BTreeMap<Writer, usize>,
    /// How often a room was refused because of a limit.
    pub(super) refused: u64,
}

impl RoomsMade {
    fn note(&mut self, room_id: &str, makers: Vec<Writer>) {
        for maker in &makers {
            *self.counts.entry(maker.clone()).or_default() += 1;
        }
        self.makers.insert(room_id.into(), (makers, false));
    }

    /// Removes the rooms that did not exist at two looks in a row. One look is not enough: a message on its way may create
    /// such a room again, and its maker must still be known then.
    pub(super) fn forget_unused(&mut self, now: Instant, is_used: impl Fn(&str) -> bool) {
        if self.look_at.is_some_and(|at| now < at) {
            return;
        }
        self.look_at = Some(now + LOOK_INTERVAL);
        let counts = &mut self.counts;
        self.makers.retain(|room_id, (makers, was_unused)| {
            let is_unused = !is_used(room_id);
            let is_gone = std::mem::replace(was_unused, is_unused) && is_unused;
            for maker in makers.iter().filter(|_| is_gone) {
                counts.entry(maker.clone()).and_modify(|count| *count -= 1);
            }
            !is_gone
        });
        counts.retain(|_, count| *count > 0);
    }
}
