//! DIRECTORY: the rooms that an account may know, with their descriptions and the numbers of their members.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use super::{Core, Engine, Handled, Incoming, LogEngine, Reader};
use crate::domain::RoomId;
use crate::domain::fragments::Fragment;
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
    let (fragment, most) = (Fragment::anywhere(&query), ROOMS_TOLD + 1);
    let is_listed = |room_id: &str| {
        storage.rooms.group_members(room_id).is_none()
            && (engine.may_know(core, Reader::Session(session), room_id)
                || ChatFault::OpenLists.is_planted())
    };
    let names = if fragment.is_empty() {
        first_rooms(engine, core, &after, most, is_listed)
    } else {
        let by_id = core.room_ids.find(&fragment, &after).filter(|id| is_listed(id)).take(most);
        let described = storage.rooms.described_with(&fragment, &after, most, is_listed);
        let named = core.config.rooms.iter().filter(|id| id.as_str() > after.as_str());
        let named = named.filter(|id| fragment.is_in(&[id]) && is_listed(id));
        by_id.chain(described).chain(named).cloned().collect()
    };
    let (rooms, has_more) =
        first_page(names.iter().map(|it| Overview(storage).outline(user, it)), ROOMS_TOLD);
    let next = rooms.last().filter(|_| has_more).map(|room| room.room_id.clone());
    core.charge_told(conn, rooms.len(), step);
    request.reply(core, Event::Directory(RoomList { rooms, next: next.map(String::from) }));
    Ok(())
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
