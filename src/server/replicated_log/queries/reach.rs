//! RESOLVE with a text: whom its mentions notify in a room, and whom they miss.

use super::{Core, Handled, Incoming, LogEngine};
use crate::domain::ids::{partner, partners};
use crate::protocol::content::reach::{Reach, Why};
use crate::protocol::{Event, Post};
use crate::server::chat_state::Denial;
use crate::server::replicated_log::commands::mentions::as_meant;

pub(super) fn request(
    engine: &LogEngine,
    core: &mut Core,
    request: Incoming,
    post: &Post,
) -> Handled {
    let Incoming { conn, session, user, msg, step } = request;
    let (storage, room_id) = (&engine.storage, &msg.room_id);
    let is_of_others = partners(room_id).is_some() && partner(room_id, user).is_none();
    if is_of_others || !storage.may_read(session, room_id) {
        return Err(Denial::NO_READER.of(msg));
    }
    let post = as_meant(engine, core, (conn, user), post.clone());
    let text = post.text();
    // A guest may not list the accounts.
    let has_account = storage.is_logged_in(session, user);
    let mut reach =
        if has_account { storage.rights().reach(user, room_id, text) } else { Reach::default() };
    // A guest has no inbox, and its client highlights the message.
    let is_guest = |name: &str| {
        !storage.people.has_account(name)
            && core.presence.is_online(name)
            && storage.rights().may_know_user(user, name)
    };
    reach
        .missed
        .retain(|missed| missed.why != Why::Unknown || !is_guest(&missed.mention.to_lowercase()));
    let users: usize = reach.missed.iter().map(|missed| missed.users.len()).sum();
    core.charge_told(conn, reach.notified.len() + users + text.matches('@').count(), step);
    request.reply(core, Event::Reach(reach));
    Ok(())
}
