//! ROOM: an account makes a room, changes it, or leaves it. Whether it may is decided when the entry is applied.

use super::person::one_line;
use super::{
    Committed, Core, Effect, Handled, Handler, LogEngine, PLAIN, handler_of, invite,
    must_have_account,
};
use crate::domain::RoomId;
use crate::domain::input::name::readable;
use crate::domain::sentence::text;
use crate::protocol::checks::{check_id, check_name};
use crate::protocol::content::membership::RoomChange;
use crate::protocol::{Cause, Entry, Refusal};
use crate::server::chat_state::Denial;
use crate::server::core::Incoming;
use crate::server::replicated_log::keep_while_used;
use crate::server::replicated_log::queries::names;

/// The longest title, in bytes.
const TITLE_BYTES_MAX: usize = 200;
/// The longest description, in bytes.
const DESCRIPTION_BYTES_MAX: usize = 1000;

pub(super) const HANDLER: Handler = Handler { tell, ..PLAIN };

pub(super) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    asked: RoomChange,
) -> Handled {
    let (msg, storage) = (request.msg, &engine.storage);
    check_id(msg)?;
    must_have_account(storage, request)?;
    let change = checked_change(asked, msg.room_id.is_empty())?;
    let title = change.title.as_deref().filter(|title| !title.is_empty());
    let exists = |room_id: &str| names::exists(engine, core, room_id);
    let namesake = change.title.as_ref().and_then(|title| {
        let here = storage.rooms.namesake(&msg.room_id, title, exists);
        here.or_else(|| storage.rooms.namesake_elsewhere(&msg.room_id, title))
    });
    let is_repeat = storage.contains(request.session, &msg.message_id)
        || storage.people.find_keyed(&request.entry(&change), 0).is_some();
    let room_id = match (change.is_new, namesake, title) {
        (true, Some(made), _) if is_repeat => made,
        (_, Some(_), _) if change.is_new || storage.may_read(request.session, &msg.room_id) => {
            // Without the right to choose a title, nobody can test whether a private room has it.
            let denial = storage.rights().denial_of_change(request.session, &msg.room_id, &change);
            return Err(denial.unwrap_or(Denial::RoomExists).of(msg));
        }
        (true, _, Some(title)) => {
            free_name(title, |id| exists(id) || storage.rooms.mistaken_for(id).is_some())
        }
        (true, _, None) => {
            return Err(Refusal::invalid(text!("a new room needs a title")));
        }
        (false, ..) => {
            check_name("room name", &msg.room_id)?;
            let known = Some(msg.room_id.clone()).filter(|it| change.leave || exists(it));
            known.ok_or_else(|| Denial::NO_READER.of(msg))?
        }
    };
    let most = core.config.limits.rooms_max;
    if !change.leave && !storage.has_space_for_access_list(&room_id, most) {
        let text = text!("{count} rooms have a title or an access list", count = most);
        let refusal = Refusal::limit_of(text, "--rooms-max");
        return Err(Refusal { cause: Cause::TooManyRooms, ..refusal });
    }
    let entry = request.entry(&change).in_room(&room_id);
    if change.is_new {
        core.may_enter(request.session, &room_id, is_repeat, core.managed_rooms.len())?;
    }
    // Each server may then check all clients in the room.
    engine.submit_note(core, request, entry, core.presence.count_sessions_in(&room_id))
}

/// The content of `msg`, as the log gets it.
fn checked_change(asked: RoomChange, is_new: bool) -> Result<RoomChange, Refusal> {
    if asked.leave {
        return Ok(RoomChange { leave: true, ..RoomChange::default() });
    }
    // People type the sign before a room's name.
    let title = asked.title.as_deref().map(|it| it.trim().trim_start_matches('#'));
    let title = title.map(|it| one_line("a title", it, TITLE_BYTES_MAX)).transpose()?;
    let description =
        asked.description.as_deref().map(|it| one_line("a description", it, DESCRIPTION_BYTES_MAX));
    Ok(RoomChange { title, description: description.transpose()?, is_new, ..asked })
}

/// A name that resembles `title`, with a number if a room of that name `exists`.
fn free_name(title: &str, exists: impl Fn(&str) -> bool) -> RoomId {
    let stem = String::from(readable(&[title]));
    let (mut name, mut number) = (stem.clone(), 1);
    while exists(&name) {
        number += 1;
        name = format!("{stem:.24}-{number}");
    }
    name.into()
}

fn tell(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    invite::tell(engine, core, done);
    tell_readers(engine, core, done);
    keep_while_used(&engine.storage, core, &done.entry.room_id);
}

/// Sends the members the message, if any, with which the applied entry has said that their room is public or private now.
pub(super) fn tell_readers(engine: &mut LogEngine, core: &mut Core, done: &mut Committed) {
    let index = engine.storage.applied();
    if let Some(room_id) = done.entry.change().room_with_new_access(done.entry)
        // It was just stored, and is in memory.
        && let Ok(Some(said)) = engine.storage.messages.message(room_id, index)
    {
        let said = Entry::from(said);
        (handler_of(&said).tell)(engine, core, &mut done.as_if(&said, Effect::Stored));
    }
}
