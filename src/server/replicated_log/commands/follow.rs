//! FOLLOW and READ_THREAD: an account changes its list of rooms, or what is unread there. Its clients are told to ask again.
//!
//! DELIVERED is the read marker of a bot. It covers all rooms, and no client is told.

use super::{Core, Handled, Handler, LogEngine, PLAIN, must_have_account};
use crate::domain::content::bots::Delivered;
use crate::domain::content::{Follow, ReadThread};
use crate::domain::ids::partners;
use crate::domain::request_checks::{check_id, check_name, parse};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Request;
use crate::server::core::limits::REQUEST_WORK;

pub(super) const HANDLER: Handler = Handler { request, ..PLAIN };
pub(super) const READ_THREAD: Handler = Handler { request: read_thread, ..PLAIN };
pub(super) const DELIVERED: Handler = Handler {
    request: |engine, core, request| {
        check_id(request.msg)?;
        must_have_account(&engine.storage, request)?;
        engine.submit_note(core, request, request.entry(&parse::<Delivered>(request.msg)?), 0)
    },
    ..PLAIN
};

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let Request { conn, user, msg, step, .. } = request;
    must_name_own_room(&engine.storage, request)?;
    let follow: Follow = parse(msg)?;
    let follows = engine.storage.marks.follows(user, &msg.room_id);
    if !follows && !follow.remove {
        // Joining has checked the key and the bans of the room.
        engine.must_be_in(core, request)?;
    }
    if follows && follow == Follow::default() && engine.forwards.waiting_of(request.session).0 == 0
    {
        // Clients send it with each join.
        request.send(&core.ack(msg).in_room(&msg.room_id));
        core.charge(conn, REQUEST_WORK, step);
        return Ok(());
    }
    engine.submit_note(core, request, request.entry(&follow).in_room(&msg.room_id), 1)
}

fn read_thread(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    must_name_own_room(&engine.storage, request)?;
    let entry = request.entry(&parse::<ReadThread>(request.msg)?);
    engine.submit_note(core, request, entry.in_room(&request.msg.room_id), 1)
}

/// Refuses `request` unless it has an id and a room or a conversation, and comes from an account.
pub(super) fn must_name_own_room(storage: &ReplicatedStorage, request: Request) -> Handled {
    check_id(request.msg)?;
    if partners(&request.msg.room_id).is_none() {
        check_name(request.msg, "room name", &request.msg.room_id)?;
    }
    Ok(must_have_account(storage, request)?)
}
