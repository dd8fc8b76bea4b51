//! PIN and MARK: an account marks a message for its room, which is told as of an [edit](super::edit), or something for itself.

use super::follow::must_name_own_room;
use super::{Core, Handled, LogEngine, must_have_account};
use crate::protocol::content::home::{Mark, Marking, Pin};
use crate::server::chat_state::Denial;
use crate::server::chat_state::store::MessageStore;
use crate::server::core::Incoming;

pub(super) fn pin(engine: &mut LogEngine, core: &mut Core, request: Incoming, pin: Pin) -> Handled {
    must_have_account(&engine.storage, request)?;

    engine.change_message(core, request, pin.index, &pin)
}

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    mut mark: Mark,
) -> Handled {
    let (msg, room_id) = (request.msg, &request.msg.room_id);
    must_name_own_room(&engine.storage, request)?;

    if mark.mark != Marking::Favourite {
        let (index, storage) = (mark.index, &engine.storage);
        let missing = || Denial::NoMessage(index).of(msg);
        if index <= engine.readable_after(core, request.session, room_id) {
            return Err(missing());
        }
        let (Ok(said), Ok(details)) =
            (storage.messages.message(room_id, index), storage.messages.details(room_id, index))
        else {
            return Err(engine.blocks.wait(request));
        };
        // The thread of a deleted message goes on.
        said.filter(|it| it.is_chat() || mark.remove || mark.mark == Marking::Followed)
            .ok_or_else(missing)?;
        mark.index = details.thread.filter(|_| mark.mark == Marking::Followed).unwrap_or(index);
    }
    engine.submit_note(core, request, request.entry(&mark).in_room(room_id), 1)
}
