//! PIN and MARK: an account marks a message for its room, which is told as of an [edit], or something for itself.

use super::follow::must_name_own_room;
use super::{Core, Handled, Handler, LogEngine, edit, must_have_account, profile};
use crate::domain::Kind;
use crate::domain::content::home::{Mark, Marking, Pin};
use crate::domain::request_checks::parse;
use crate::server::chat_state::Denial;
use crate::server::chat_state::store::MessageStore;
use crate::server::core::Request;

pub(super) const PIN: Handler = Handler { request: pin, ..edit::HANDLER };
pub(super) const HANDLER: Handler = Handler { request, ..profile::HANDLER };

fn pin(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    must_have_account(&engine.storage, request)?;
    let pin: Pin = parse(request.msg)?;
    engine.change_message(core, request, pin.index, &pin)
}

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    let (msg, room_id) = (request.msg, &request.msg.room_id);
    must_name_own_room(&engine.storage, request)?;
    let mut mark: Mark = parse(msg)?;
    if mark.mark != Marking::Favourite {
        let (index, storage) = (mark.index, &engine.storage);
        let missing = || Denial::NoMessage(index).to_error(&msg.message_id, msg);
        if index <= engine.readable_after(core, request.session, room_id) {
            return Err(missing().into());
        }
        let (Ok(said), Ok(details)) =
            (storage.messages.message(room_id, index), storage.messages.details(room_id, index))
        else {
            return Err(engine.blocks.wait(request));
        };
        // The thread of a deleted message goes on.
        said.filter(|it| it.kind() == Kind::Chat || mark.remove || mark.mark == Marking::Followed)
            .ok_or_else(missing)?;
        mark.index = details.thread.filter(|_| mark.mark == Marking::Followed).unwrap_or(index);
    }
    engine.submit_note(core, request, request.entry(&mark).in_room(room_id), 1)
}
