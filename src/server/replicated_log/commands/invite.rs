//! INVITE: a member puts a room on the list of another account, and a moderator lets it into a private room, or shuts it out.

use super::{Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN};
use crate::domain::content::Invite;
use crate::domain::request_checks::{check_id, check_name, parse};
use crate::server::core::Request;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    check_id(request.msg)?;
    check_name(request.msg, "room name", &request.msg.room_id)?;
    if !engine.storage.moderates(request.session, &request.msg.room_id) {
        engine.must_be_in(core, request)?;
    }
    engine.change_room(core, request, &parse::<Invite>(request.msg)?)
}

/// Disconnects the clients that are in a room which they may no longer read.
pub(super) fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if done.applied == Effect::Noted {
        engine.end_invalid_sessions(core, done.step);
    }
}
