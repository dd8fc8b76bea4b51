//! TOPIC: a member sets the topic of a room.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, notice_of};
use crate::domain::content::{Position, TOPIC_BYTES_MAX, TopicChange};
use crate::server::core::Request;

pub(super) const HANDLER: Handler = Handler { request, tell, ..PLAIN };

fn request(engine: &mut LogEngine, core: &mut Core, request: Request) -> Handled {
    request.must_be_of_member(core)?;
    let change = request.parse(|it: &TopicChange| &it.text, TOPIC_BYTES_MAX)?;
    engine.change_room(core, request, &change)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let Some(mut notice) = notice_of(&engine.storage, done) else { return };
    // The history has it too, so a client that returns does not need it again.
    notice.position = done.entry.seq.map(Position::Sequence);
    core.show(&notice.room_id, &notice.to_frame(), done.step);
}
