//! INVITE: a member puts a room on the list of another account, and a moderator lets it into a private room, or shuts it out.

use super::{Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN};
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::Invite;
use crate::server::core::Incoming;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    invite: Invite,
) -> Handled {
    check_id(request.msg)?;
    check_name("room name", &request.msg.room_id)?;
    if !engine.storage.moderates(request.session, &request.msg.room_id) {
        engine.must_be_in(core, request)?;
    }
    engine.change_room(core, request, &invite)
}

/// Disconnects the clients that are in a room which they may no longer read.
pub(super) fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        engine.end_invalid_sessions(core, done.step);
    }
}
