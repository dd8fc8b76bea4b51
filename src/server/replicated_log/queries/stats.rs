//! STATS: how much is stored here, in total and for the next rooms and conversations of a session.

use std::cell::Cell;
use std::collections::BTreeSet;

use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::RoomId;
use crate::protocol::Event;
use crate::protocol::content::{RoomStatistics, Statistics, StatsRequest};
use crate::server::chat_state::store::{End, MessageStore};
use crate::server::core::status::{ROOMS_TOLD, first_page};

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: StatsRequest,
) -> Handled {
    let Incoming { conn, session, user, step, .. } = request;
    let after = asked.after.map_or_default(RoomId::from);
    let entered = core.presence.get(session).map_or(&[] as &[RoomId], |info| info.rooms.as_slice());
    let history = engine.storage.messages.history();
    let has_missed = Cell::new(false);
    let in_numbers = |room_id: &RoomId| {
        let (messages, marker) =
            (&engine.storage.messages, engine.storage.marks.read_marker(user, room_id));
        let unread = marker.map_or(Ok(0), |marker| {
            let read = marker.last_read(messages, room_id)?;
            messages.following(room_id, read).map(|later| later.messages)
        });
        // Goes on, so that all missing blocks are read at once.
        has_missed.set(has_missed.get() || unread.is_err());
        RoomStatistics {
            members: core.presence.count_in(room_id) as u64,
            read_until: marker.map(|marker| marker.until),
            unread: unread.unwrap_or(0),
            ..history.summary(room_id).unwrap_or_default().statistics(room_id)
        }
    };
    // The rooms are sorted, so only one page of them is read. One extra room shows whether there is a next page.
    let entered = entered[entered.partition_point(|room_id| *room_id <= after)..]
        .iter()
        .filter(|room_id| engine.storage.may_read(session, room_id))
        .take(ROOMS_TOLD + 1);
    let earlier = asked.since.map_or(0, |ms| history.oldest(End::FirstStampedSince(ms)).up_to);
    let (since, conversations) = engine.storage.rights().readable_conversations(session, earlier);
    let is_kept = |room_id: &&RoomId| {
        room_id.partners().is_none()
            || history.summary(room_id).is_some_and(|room| room.has_entry_after(since))
    };
    let names: BTreeSet<&RoomId> = entered.chain(conversations.filter(|id| **id > after)).collect();
    let (rooms, has_more) =
        first_page(names.into_iter().filter(is_kept).map(in_numbers), ROOMS_TOLD);
    if has_missed.get() {
        return Err(engine.blocks.wait(request));
    }
    let next = rooms.last().filter(|_| has_more).map(|room| room.room_id.clone());
    let statistics =
        Statistics { rooms, next: next.map(String::from), ..engine.storage.statistics() };
    core.charge_told(conn, statistics.rooms.len(), step);
    request.reply(core, Event::Stats(statistics));
    Ok(())
}
