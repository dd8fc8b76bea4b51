//! MODE: a moderator changes the rules of a room.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, notice_of};
use crate::domain::Content;
use crate::domain::content::{Mode, ModeChange, Rule};
use crate::domain::request_checks::{invalid, parse};
use crate::server::chat_state::{Change, Denial};
use crate::server::core::Request;
use crate::server::core::limits::SHORT_BYTES;

/// A room with this many moderators gets no further one. Each STATUS lists them.
const MODERATORS_MAX: usize = 50;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let msg = request.msg;
    request.must_be_of_member(core)?;
    let mode: Mode = parse(msg)?;
    if let ModeChange::Rule(rule) = &mode.change
        && let Some(fault) = rule.fault()
    {
        return Err(invalid(msg, fault).into());
    }
    // A rule that is removed need not be valid, but it is in the log, too.
    if matches!(&msg.content, Content::Object(raw) if raw.get().len() > SHORT_BYTES) {
        return Err(invalid(msg, "the rule is too long").into());
    }
    if matches!(mode.change, ModeChange::Moderator(_))
        && engine.storage.moderators(&msg.room_id).nth(MODERATORS_MAX - 1).is_some()
    {
        return Err(Denial::TooManyRules.to_error(&msg.message_id, msg).into());
    }
    engine.change_room(core, request, &mode)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    engine.logins.end_unseen_sessions(core, done.step);
    let Some(mut notice) = notice_of(&engine.storage, done) else { return };
    if let Change::Mode(Mode { change: ModeChange::Rule(Rule::Key(_)) }) = done.entry.change() {
        // A user who was removed could return with it.
        notice = notice.with_content(&Mode { change: ModeChange::Rule(Rule::Key(String::new())) });
    }
    core.show(&notice.room_id, &notice.to_frame(), done.step);
}
