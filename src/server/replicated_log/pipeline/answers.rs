//! The end of the pipeline: a client learns what its entry has done.

use super::{LogEngine, handler_after};
use crate::network::ConnId;
use crate::protocol::content::Position;
use crate::protocol::{Entry, Message};
use crate::server::chat_state::{Denial, Effect};
use crate::server::core::Core;
use crate::server::replicated_log::notices;
use crate::server::step::Step;

/// An entry that was applied, and the connection that waits for it.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) conn: ConnId,
    pub(crate) entry: Entry,
    /// The effect of the entry.
    pub(crate) applied: Effect,
}

impl Answer {
    /// The session that submitted the entry.
    pub(crate) fn session(&self) -> &str {
        self.entry.session.as_deref().unwrap_or_default()
    }

    /// Whether the session still has the connection.
    pub(crate) fn is_connected(&self, core: &Core) -> bool {
        core.is_connection_of(self.conn, self.session())
    }

    /// Sends an error for the request `message_id` if the entry was refused. Returns whether it was.
    pub(crate) fn refuse(&self, core: &mut Core, message_id: &str, step: &Step) -> bool {
        let Effect::Refused(refusal) = self.applied else { return false };
        if refusal == Denial::Expired {
            // The session cannot resume; its client begins a new one under the same name.
            core.session_left(self.session(), step);
        }
        core.refuse(self.conn, message_id, &refusal.of_entry(&self.entry), step);
        true
    }
}

impl LogEngine {
    /// Answers now. For an entry of a room's history, waits until its session has received the earlier ones.
    pub(crate) fn answer(&mut self, core: &mut Core, answer: Answer, step: &Step) {
        let Answer { entry, applied, .. } = &answer;
        let in_history = entry.rules().in_history && !matches!(applied, Effect::Deferred(_));
        if in_history && self.feeds.is_replaying(answer.session(), &entry.room_id) {
            self.feeds.hold(answer);
        } else {
            (handler_after(entry, *applied).answer)(self, core, &answer, step);
        }
    }

    /// The usual answer: ACK or ERROR, if the client is still connected.
    pub(crate) fn acknowledge(&mut self, core: &mut Core, answer: &Answer, step: &Step) {
        if answer.is_connected(core) && !answer.refuse(core, &answer.entry.message_id, step) {
            self.send_ack(core, answer.conn, &answer.entry, step);
        }
    }

    /// Acknowledges a committed `entry`. Its sender has already received it, if it is a member.
    pub(crate) fn send_ack(&self, core: &Core, conn: ConnId, entry: &Message, step: &Step) {
        let is_member = |session: &String| core.is_member_here(session, &entry.room_id);
        let position =
            entry.session.as_ref().is_some_and(is_member).then(|| self.storage.applied());
        // A visitor was not sent its message, which has the index.
        let index = || self.storage.people.find_keyed(entry, 0).and_then(Result::ok).or(entry.seq);
        let seq = notices::is_visitor(core, conn).then(index).flatten();
        let ack = core.ack(entry).in_room(&entry.room_id);
        step.cm
            .send_event(conn, Message { seq, position: position.map(Position::Sequence), ..ack });
    }
}
