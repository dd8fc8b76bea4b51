//! READ: a user has read a room up to a message. All sessions of the user are told.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, Urgency, notice_of};
use crate::protocol::Event;
use crate::protocol::checks::check_id;
use crate::protocol::content::ReadPosition;
use crate::server::chat_state::Overview;
use crate::server::core::Incoming;

/// Nearly half of a team's entries are read markers, and nobody is waiting for them.
pub(super) const HANDLER: Handler = Handler { urgency: Urgency::Unhurried, tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: ReadPosition,
) -> Handled {
    check_id(request.msg)?;
    engine.must_be_in(core, request)?;

    let read = Overview(&engine.storage).complete_read(&request.msg.room_id, asked);
    let entry = request.entry(&read.map_err(|_| engine.blocks.wait(request))?);
    let told = core.presence.sessions_of(request.user).len().saturating_sub(1);
    engine.submit_note(core, request, entry.in_room(&request.msg.room_id), told)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let user = &done.entry.sender_id;
    // The requested time may be in the future.
    let marker = engine.storage.marks.read_marker(user, &done.entry.room_id).unwrap_or_default();
    let Some(notice) = notice_of(&engine.storage, done, Event::Read(marker)) else { return };
    let frame = notice.to_frame();
    for conn in core.conns_of(core.presence.sessions_of(user)) {
        done.step.cm.send_to_conn(conn, &frame);
    }
}
