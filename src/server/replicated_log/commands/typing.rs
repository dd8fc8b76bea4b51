//! TYPING: a member is typing. Its server tells the other servers directly, because the notice is useless a few seconds later.

use super::{Core, Handled, LogEngine, Step};
use crate::protocol::content::Typing;
use crate::protocol::{Event, Message, PeerMessage};
use crate::server::core::Incoming;
use crate::server::core::limits::{NOTICE_WORK, REQUEST_WORK};
use crate::server::replicated_log::{notices, sites};

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    typing: Typing,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    engine.must_be_in(core, request)?;
    engine.storage.rights().check_writing(session, user, &msg.room_id).map_err(|it| it.of(msg))?;
    let notice = Message::new(user, typing).in_room(&msg.room_id);
    step.cm.broadcast_to_all(&notice.carrying(PeerMessage::Typing(typing)));
    engine.show_typing(core, &notice, step);
    sites::pass_typing_on(engine, core, &notice, step);
    let told = core.presence.count_sessions_in(&msg.room_id) as u64;
    core.charge(conn, REQUEST_WORK + told * NOTICE_WORK, step);
    Ok(())
}

impl LogEngine {
    /// Sends `notice` to the other users here that are in its room, and may show it.
    pub(crate) fn show_typing(&self, core: &Core, notice: &Message<Typing>, step: &Step) {
        let mut others = self.conns_in(core, &notice.room_id);
        others.retain(|conn| core.is_receiver(*conn, |page| page.may_show(&notice.room_id)));
        if others.is_empty() {
            return;
        }
        let own = core.conns_of(core.presence.sessions_of(&notice.sender_id));
        others.retain(|conn| !own.contains(conn));
        notices::send(core, others, &notice.carrying(Event::Typing(notice.content)), step);
    }
}
