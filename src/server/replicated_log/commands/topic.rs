//! TOPIC: a member sets the topic of a room.

use super::{Committed, Core, Handled, Handler, LogEngine, PLAIN, check_length, notice_of};
use crate::protocol::content::{Position, TOPIC_BYTES_MAX, TopicChange};
use crate::protocol::{Change, Event};
use crate::server::core::Incoming;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    change: TopicChange,
) -> Handled {
    request.must_be_of_member(core)?;
    check_length(&change.text, TOPIC_BYTES_MAX)?;
    engine.change_room(core, request, &change)
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let Change::Topic(topic) = done.entry.change() else { return };
    let Some(mut notice) = notice_of(&engine.storage, done, Event::Topic(topic.clone())) else {
        return;
    };
    // The history has it too, so a client that returns does not need it again.
    notice.position = done.entry.seq.map(Position::Sequence);
    core.show(&notice.room_id, &notice, done.step);
}
