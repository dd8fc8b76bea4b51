//! What the cluster page shows of the design `ring`: this server's copy of one room.

use std::cmp::Reverse;

use crate::domain::{Incarnation, RoomId};
use crate::protocol::Message;
use crate::server::core::Core;
use crate::server::core::room::Room;
use crate::trace::view::{HeldView, ITEMS_MAX, RoomView, Stamp};

/// The room that clients enter by default.
const DEFAULT_ROOM: &str = "lobby";

/// The copy of the first room of `--rooms`, or else of the default room. So all servers show the same one.
pub(super) fn room_view(core: &Core) -> Option<RoomView> {
    let name = core.config.rooms.first().map_or(DEFAULT_ROOM, RoomId::as_str);
    let room = core.managed_rooms.get(name)?;
    let history = &room.message_history;
    let last = history.len().saturating_sub(ITEMS_MAX)..history.len();
    Some(RoomView {
        name: Some(name.into()),
        clock: latest_entries(room),
        delivered: last.map(|index| owned(history.stamp_at(index))).collect(),
        held_count: room.hold_back_queue.len(),
        held: held_back(room).take(ITEMS_MAX).collect(),
    })
}

fn latest_entries(room: &Room) -> Vec<Stamp> {
    let mut entries: Vec<_> =
        room.clock.timestamps.iter().map(|(origin, n)| (origin, *n)).collect();
    entries.sort_by_cached_key(|(origin, _)| Reverse(origin.start()));
    entries.into_iter().take(ITEMS_MAX).map(owned).collect()
}

fn held_back(room: &Room) -> impl Iterator<Item = HeldView> {
    room.hold_back_queue.awaited().flat_map(|(origin, count, messages)| {
        let stamps = messages.iter().filter_map(Message::stamp);
        stamps.map(move |stamp| HeldView { stamp: owned(stamp), awaits: owned((origin, count)) })
    })
}

fn owned((origin, count): (&Incarnation, u64)) -> Stamp {
    (origin.clone(), count)
}
