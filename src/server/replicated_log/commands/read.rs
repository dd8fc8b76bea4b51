//! READ: a user has read a room up to a message. All sessions of the user are told.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, Urgency, notice_of};
use crate::domain::content::ReadPosition;
use crate::domain::request_checks::{check_id, parse};
use crate::server::chat_state::Overview;
use crate::server::core::Request;

/// Nearly half of a team's entries are read markers, and nobody is waiting for them.
pub(super) const HANDLER: Handler = Handler { request, urgency: Urgency::Unhurried, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    check_id(request.msg)?;
    engine.must_be_in(core, request)?;
    let asked = parse::<ReadPosition>(request.msg)?;
    let read = Overview(&engine.storage).complete_read(&request.msg.room_id, asked);
    let entry = request.entry(&read.map_err(|_| engine.blocks.wait(request))?);
    let told = core.presence.sessions_of(request.user).len().saturating_sub(1);
    engine.submit_note(core, request, entry.in_room(&request.msg.room_id), told)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let Some(notice) = notice_of(&engine.storage, done) else { return };
    let user = &done.entry.sender_id;
    // The requested time may be in the future.
    let marker = engine.storage.marks.read_marker(user, &notice.room_id).unwrap_or_default();
    let frame = notice.with_content(&marker).to_frame();
    for conn in core.conns_of(core.presence.sessions_of(user)) {
        done.step.cm.send_to_conn(conn, &frame);
    }
}
