//! AWAY: a user is away, or is back. Everybody who shares a room with the user is told.

use super::{
    Committed, Core, Handled, Handler, LogEngine, PLAIN, REASON_BYTES_MAX, Step, check_length,
    notice_of,
};
use crate::protocol::checks::check_id;
use crate::protocol::content::Away;
use crate::protocol::{Change, Event, Message};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Incoming;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    away: Away,
) -> Handled {
    check_id(request.msg)?;
    check_length(&away.text, REASON_BYTES_MAX)?;
    let told = core.count_acquaintances(request.session);
    engine.submit_note(core, request, request.entry(&away), told)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if let Change::Away(away) = done.entry.change()
        && let Some(notice) = notice_of(&engine.storage, done, Event::Away(away.clone()))
    {
        core.tell_acquaintances(&notice.sender_id, &notice.to_frame(), true, done.step);
    }
}

/// After a join: tells the other members here if the user of `session` is away.
pub(crate) fn tell_if_away(
    storage: &ReplicatedStorage,
    core: &Core,
    session: &str,
    room_id: &str,
    step: &Step,
) {
    let Some(info) = core.presence.get(session) else { return };
    let notes = storage.user_notes(&info.user).filter(|notes| !notes.away.is_empty());
    if let Some(notes) = notes {
        let away = Away { text: notes.away.clone() };
        let notice = Message::new(&*info.user, Event::Away(away)).in_room(room_id);
        core.notify_members(&notice, session, step);
    }
}
