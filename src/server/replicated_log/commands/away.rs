//! AWAY: a user is away, or is back. Everybody who shares a room with the user is told.

use super::{
    Committed, Core, Handled, Handler, LogEngine, PLAIN, REASON_BYTES_MAX, Step, notice_of,
};
use crate::domain::content::Away;
use crate::domain::request_checks::check_id;
use crate::domain::{Kind, Message};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::core::Request;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    check_id(request.msg)?;
    let away = request.parse(|it: &Away| &it.text, REASON_BYTES_MAX)?;
    let told = core.count_acquaintances(request.session);
    engine.submit_note(core, request, request.entry(&away), told)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    if let Some(notice) = notice_of(&engine.storage, done) {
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
        let notice = Message::of(Kind::Away, &*info.user).in_room(room_id);
        core.notify_members(&notice.with_content(&away), session, step);
    }
}
