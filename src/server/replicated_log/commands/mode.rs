//! MODE: a moderator changes the rules of a room.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, notice_of};
use crate::domain::sentence::text;
use crate::protocol::content::{Mode, ModeChange, Rule};
use crate::protocol::{Body, Change, Event, Refusal};
use crate::server::core::Incoming;
use crate::server::core::limits::SHORT_BYTES;

/// A room with this many moderators gets no further one. Each STATUS lists them.
const MODERATORS_MAX: usize = 50;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mode: Mode,
) -> Handled {
    let msg = request.msg;
    request.must_be_of_member(core)?;

    if let ModeChange::Rule(rule) = &mode.change
        && let Some(fault) = rule.fault()
    {
        return Err(Refusal::invalid(fault));
    }
    // A rule that is removed need not be valid, but it is in the log, too.
    if msg.content.bytes() > SHORT_BYTES {
        return Err(Refusal::invalid("the rule is too long"));
    }
    if matches!(mode.change, ModeChange::Moderator(_))
        && engine.storage.moderators(&msg.room_id).nth(MODERATORS_MAX - 1).is_some()
    {
        let text = text!("a room has at most {limit} moderators", limit = MODERATORS_MAX);
        return Err(Refusal::no_change(text));
    }
    engine.change_room(core, request, &mode)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    engine.logins.end_unseen_sessions(core, done.step);
    let Change::Mode(mode) = done.entry.change() else { return };
    let mut shown = mode.clone();
    // The members do not learn the key.
    if let ModeChange::Rule(Rule::Key(key)) = &mut shown.change {
        key.clear();
    }
    if let Some(notice) = notice_of(&engine.storage, done, Event::Mode(shown)) {
        core.show(&notice.room_id, &notice, done.step);
    }
}
