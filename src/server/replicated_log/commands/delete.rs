//! DELETE: a user deletes a message. Whether the user may is decided when the entry is applied.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN};
use crate::domain::Content;
use crate::domain::checked::message_id_fault;
use crate::domain::content::Deletion;
use crate::domain::ids::partners;
use crate::domain::request_checks::{check_id, check_name, invalid, parse};
use crate::domain::stamped_chat::deleted;
use crate::server::chat_state::Applied;
use crate::server::core::Request;
use crate::server::core::limits::REWRITE_WORK;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let msg = request.msg;
    check_id(msg)?;
    if partners(&msg.room_id).is_none() {
        check_name(msg, "room name", &msg.room_id)?;
    }
    engine.must_be_in(core, request)?;
    let deletion: Deletion = parse(msg)?;
    // Every server stores both ids, even if there is no such message.
    let ids = || std::iter::once(&deletion.target).chain(&deletion.session);
    if let Some(fault) = ids().find_map(|id| message_id_fault(id)) {
        return Err(invalid(msg, &format!("an id in content {fault}")).into());
    }
    let entry = request.entry(Content::object(&deletion)).in_room(&msg.room_id);
    engine.submit(core, request, entry, ids().map(String::len).sum())?;
    core.charge(request.conn, REWRITE_WORK, request.step);
    Ok(())
}

/// Tells the room which message is gone.
pub(super) fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let (Applied::Deleted(index), entry) = (done.applied, done.entry) else { return };
    if let Some(frames) = done.frames_for_room(engine, core)
        && let Some(gone) = engine.storage.message(&entry.room_id, index)
    {
        frames.push(|out| out.extend_from_slice(&deleted(&gone, entry.seq)));
    }
}
