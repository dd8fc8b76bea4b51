//! DIRECTORY: the rooms that an account may know, with their descriptions and the numbers of their members.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use super::{Core, Engine, Handled, Incoming, LogEngine, Reader};
use crate::domain::RoomId;
use crate::domain::spelling::{folded, spellings};
use crate::protocol::Event;
use crate::protocol::content::RoomList;
use crate::protocol::content::membership::Listing;
use crate::server::chat_state::Overview;
use crate::server::core::status::{ROOMS_TOLD, first_page};
use crate::server::planted::ChatFault;
use crate::server::replicated_log::commands::must_have_account;

pub(crate) fn request(
    engine: &mut LogEngine,
    core: &mut Core,
    request: Incoming,
    Listing { query, after }: Listing,
) -> Handled {
    let Incoming { conn, session, user, step, .. } = request;
    must_have_account(&engine.storage, request)?;
    let storage = &engine.storage;
    let matches = matcher(&query);
    let names = first_rooms(engine, core, &after, ROOMS_TOLD + 1, |room_id| {
        let about = storage.rooms.about(room_id);
        storage.rooms.group_members(room_id).is_none()
            && (engine.may_know(core, Reader::Session(session), room_id)
                || ChatFault::OpenLists.is_planted())
            && matches(&[room_id, &about.title, &about.description])
    });
    let (rooms, has_more) =
        first_page(names.iter().map(|it| Overview(storage).outline(user, it)), ROOMS_TOLD);
    let next = rooms.last().filter(|_| has_more).map(|room| room.room_id.clone());
    let looked_at = if query.is_empty() { rooms.len() } else { core.managed_rooms.len() };
    core.charge_told(conn, looked_at, step);
    request.reply(core, Event::Directory(RoomList { rooms, next: next.map(String::from) }));
    Ok(())
}

/// Tells whether one of some texts contains `query`, in any case and [spelling](crate::domain::spelling).
pub(super) fn matcher(query: &str) -> impl Fn(&[&str]) -> bool {
    let query = folded(query.trim());
    move |texts| {
        query.is_empty()
            || texts.iter().flat_map(|text| spellings(text)).any(|text| text.contains(&query))
    }
}

/// At least the first `most` rooms after the name `after` that `are_wanted`.
pub(crate) fn first_rooms(
    engine: &LogEngine,
    core: &Core,
    after: &str,
    most: usize,
    are_wanted: impl Fn(&str) -> bool,
) -> BTreeSet<RoomId> {
    let (names, is_wanted) = ((Excluded(after), Unbounded), |name: &&RoomId| are_wanted(name));
    // The first names overall are among the first of each source.
    let entered = core.presence.rooms_in(names).filter(is_wanted).take(most);
    let stored = engine.storage.rooms_in(names).filter(is_wanted).take(most);
    let lasting = engine.storage.rights().lasting_rooms(names, most, is_wanted);
    let named = core.config.rooms.iter().filter(|name| name.as_str() > after).filter(is_wanted);
    entered.chain(stored).chain(lasting).chain(named).cloned().collect()
}
