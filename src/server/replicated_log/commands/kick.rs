//! KICK: a moderator removes a user from a room.

use super::{
    Committed, Core, Handled, Handler, LogEngine, PLAIN, REASON_BYTES_MAX, Step, check_length,
    notice_of,
};
use crate::domain::Index;
use crate::domain::sentence::text;
use crate::protocol::content::Kick;
use crate::protocol::{Change, Event, Message, Refusal};
use crate::server::core::Incoming;
use crate::server::engine::CoreEvent;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    kick: Kick,
) -> Handled {
    request.must_be_of_member(core)?;
    check_length(&kick.reason, REASON_BYTES_MAX)?;
    let room_id = &request.msg.room_id;
    if !core.presence.has_other_session(&kick.user, room_id, "")
        && !engine.storage.rights().members(room_id).contains(&kick.user)
    {
        let text = text!("{name} is not in {room_id}", name = kick.user, room_id);
        return Err(Refusal::unknown_user(text));
    }
    engine
        .storage
        .rights()
        .check_removing(request.session, &kick.user, room_id)
        .map_err(|it| it.of(request.msg))?;
    engine.change_room(core, request, &kick)
}

/// Removes the user's sessions, on all servers, from the room.
fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    engine.logins.end_unseen_sessions(core, done.step);
    let Change::Kick(kick @ Kick { user, .. }) = done.entry.change() else { return };
    let Some(notice) = notice_of(&engine.storage, done, Event::Kick(kick.clone())) else { return };
    let (sessions, room_id) = (core.presence.sessions_of(user).iter(), &notice.room_id);
    let sessions: Vec<String> =
        sessions.filter(|it| core.presence.is_in(it, room_id)).cloned().collect();
    if !sessions.is_empty() {
        core.show(room_id, &notice, done.step);
    }
    for session in sessions {
        engine.remove_from_room(core, &session, room_id);
    }
}

impl LogEngine {
    /// Ends the membership of `session` in `room_id`, without a notice.
    pub(crate) fn remove_from_room(&mut self, core: &mut Core, session: &str, room_id: &str) {
        self.end_replays(session, Some(room_id));
        core.unsubscribe(session, room_id);
        core.presence.leave(session, room_id);
        core.agenda.push(CoreEvent::RoomChanged(room_id.into()));
    }

    /// After a snapshot was loaded: removes the clients here that were removed from rooms by entries after the index
    /// `after`, and tells them by whom.
    pub(crate) fn follow_removals(&mut self, core: &mut Core, after: Index, step: &Step) {
        let mut removed = Vec::new();
        for (session, client) in &core.clients {
            let rooms = core.presence.get(session).map_or(&[][..], |info| &info.rooms);
            removed.extend(rooms.iter().filter_map(|room_id| {
                let by = self.storage.removal(&client.user, room_id, after)?.by.clone();
                Some((session.clone(), client.user.clone(), room_id.clone(), by))
            }));
        }
        for (session, user, room_id, by) in removed {
            if let Ok(user) = user.parse() {
                let kick = Kick { user, reason: String::new() };
                let notice = Message::new(by, Event::Kick(kick)).in_room(&room_id);
                core.show(&room_id, &notice, step);
            }
            self.remove_from_room(core, &session, &room_id);
        }
    }
}
