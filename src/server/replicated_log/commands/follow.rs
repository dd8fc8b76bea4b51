//! FOLLOW and READ_THREAD: an account changes its list of rooms, or what is unread there. Its clients are told to ask again.
//!
//! DELIVERED is the read marker of a bot. It covers all rooms, and no client is told.

use super::{Core, Handled, LogEngine, must_have_account};
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::bots::Delivered;
use crate::protocol::content::{Follow, ReadThread};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Incoming;
use crate::server::core::limits::REQUEST_WORK;

pub(super) fn delivered(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    delivered: Delivered,
) -> Handled {
    check_id(request.msg)?;
    must_have_account(&engine.storage, request)?;
    engine.submit_note(core, request, request.entry(&delivered), 0)
}

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    follow: Follow,
) -> Handled {
    let Incoming { conn, user, msg, step, .. } = request;
    must_name_own_room(&engine.storage, request)?;

    let follows = engine.storage.marks.follows(user, &msg.room_id);
    if !follows && !follow.remove {
        // Joining has checked the key and the bans of the room.
        engine.must_be_in(core, request)?;
    }
    if follows && follow == Follow::default() && engine.forwards.waiting_of(request.session).0 == 0
    {
        // Clients send it with each join.
        request.send(core.ack(msg).in_room(&msg.room_id));
        core.charge(conn, REQUEST_WORK, step);
        return Ok(());
    }
    engine.submit_note(core, request, request.entry(&follow).in_room(&msg.room_id), 1)
}

pub(super) fn read_thread(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    read: ReadThread,
) -> Handled {
    must_name_own_room(&engine.storage, request)?;
    if engine.storage.is_within_unread(request.user, read) {
        let root = engine.storage.messages.must_have_target(&request.msg.room_id, read.index);
        root.map_err(|_| engine.blocks.wait(request))?;
    }
    let entry = request.entry(&read);
    engine.submit_note(core, request, entry.in_room(&request.msg.room_id), 1)
}

/// Refuses `request` unless it has an id and a room or a conversation, and comes from an account.
pub(super) fn must_name_own_room(storage: &ReplicatedStorage, request: Incoming) -> Handled {
    check_id(request.msg)?;
    if request.msg.room_id.partners().is_none() {
        check_name("room name", &request.msg.room_id)?;
    }
    must_have_account(storage, request)
}
