//! CREATE: an account makes a private room, or finds or makes a group.

use super::{Answer, Core, Handled, Handler, LogEngine, PLAIN, Step, invite, must_have_account};
use crate::domain::sentence::text;
use crate::protocol::Refusal;
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::{Create, Role};
use crate::server::chat_state::{Denial, members_of, members_of_entry};
use crate::server::core::Incoming;
use crate::server::replicated_log::is_used;
use crate::server::replicated_log::queries::names;

/// The most members of a group, and the most first members of a private room.
const MEMBERS_MAX: usize = 50;

pub(super) const HANDLER: Handler = Handler { tell: invite::tell, answer, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    create: Create,
) -> Handled {
    let Incoming { session, msg, .. } = request;
    check_id(msg)?;
    must_have_account(&engine.storage, request)?;

    let entry = request.entry(&create).in_room(&msg.room_id);
    let (members, is_group) = (members_of(request.user, &create.members), msg.room_id.is_empty());
    if members.len() > MEMBERS_MAX || is_group && members.len() < 3 {
        let reason = format!(
            "a group has 3 to {MEMBERS_MAX} members, and a new room at most {MEMBERS_MAX}; INVITE adds more to a room"
        );
        let text = text!(
            "a group has 3 to {count} members, and a new room at most {count}",
            count = MEMBERS_MAX
        );
        return Err(Refusal::invalid(reason).saying(text));
    }
    let is_known_group = is_group && engine.storage.rooms.group_of(&members).is_some();
    let is_new = !is_known_group && !engine.storage.contains(session, &msg.message_id);
    let most = core.config.limits.rooms_max;
    if is_new && !engine.storage.has_space_for_access_list(&msg.room_id, most) {
        let text = text!("there are {count} private rooms and groups", count = most);
        return Err(Refusal::limit_of(text, "--rooms-max"));
    }
    if is_new && !is_group {
        check_name("room name", &msg.room_id)?;
        // Without the right to make a room, nobody can test whether a private room has a name.
        engine.storage.people.must_be(Role::Member, session).map_err(|denial| denial.of(msg))?;
        names::must_be_no_title(engine, core, request, &msg.room_id)?;
        if is_used(&engine.storage, core, &msg.room_id) {
            return Err(Denial::RoomExists.of(msg));
        }
    }
    engine.submit_note(core, request, entry, members.len())
}

/// The ACK names the room.
fn answer(engine: &mut LogEngine, core: &mut Core, answer: &Answer, step: &Step) {
    let entry = &answer.entry;
    if answer.is_connected(core) && !answer.refuse(core, &entry.message_id, step) {
        let group = entry
            .room_id
            .is_empty()
            .then(|| engine.storage.rooms.group_of(&members_of_entry(entry)));
        let ack = core.ack(entry).in_room(group.flatten().as_ref().unwrap_or(&entry.room_id));
        step.cm.send_event(answer.conn, ack);
    }
}
