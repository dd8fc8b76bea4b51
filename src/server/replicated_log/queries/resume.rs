//! RESUME: a client that has moved gets all its rooms from one position.
//!
//! The session is still in its rooms, so only this server has something to do, and the log gets no entry. The answer follows the last
//! missed message. From then on all rooms arrive in the order of the log, so one position is enough for the next move, too.

use super::replay::OrderedReplay;
use super::{Core, Handled, Incoming, LogEngine, not_ready};
use crate::protocol::content::Position;
use crate::protocol::content::membership::{Resume, Resumed};
use crate::protocol::{Event, Message};
use crate::server::chat_state::store::MessageStore;
use crate::server::core::replays::REPLAYS_MAX;
use crate::server::replicated_log::commands::presence::is_settled;

/// It is handled again whenever a history has been sent, and goes on with the rooms that are left.
pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    Resume { after }: Resume,
) -> Handled {
    let Incoming { conn, session, step, .. } = request;
    let applied = engine.storage.applied();
    engine.must_have_applied(after)?;
    if !is_settled(engine, core, session) {
        return Err(not_ready("earlier requests are not committed yet"));
    }
    let here = core
        .presence
        .get(session)
        .filter(|it| it.server.as_ref() == Some(&core.config.incarnation));
    let mut rooms = here.map_or_default(|info| info.rooms.clone());
    core.charge_told(conn, rooms.len(), step);
    core.agenda.note_rejoining(session, step.now);
    for room_id in &rooms {
        let stored = engine.storage.messages.summary(room_id).unwrap_or_default();
        let is_served =
            core.is_member_here(session, room_id) || engine.feeds.is_replaying(session, room_id);
        // JOIN_ROOM tells a client what is wrong with such a room.
        if is_served || stored.forgotten > after || !engine.storage.may_read(session, room_id) {
            continue;
        }
        if !stored.has_entry_after(after) {
            core.subscribe(session, room_id);
        } else if engine.feeds.count(session, None) < REPLAYS_MAX {
            engine.feeds.begin(session, room_id, OrderedReplay::new(after, after, applied));
        }
    }
    if engine.feeds.count(session, None) > 0 {
        return Err(core.must_read_room(session));
    }
    rooms.retain(|room_id| core.is_member_here(session, room_id));
    let position = Some(Position::Sequence(applied));
    request.send(Message { position, ..request.answer(core, Event::Resume(Resumed { rooms })) });
    Ok(())
}
