//! The setting `retain-room` is a list, and changes by item: `standup=7d` leaves `legal=forever` alone, and `legal=default` removes it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{LogEngine, Rules, keepers, sites};
use crate::domain::ids::Name;
use crate::domain::input::{keyword, name, trim};
use crate::protocol::content::resolve::{Prefer, Sought};
use crate::protocol::content::settings::NONE;
use crate::server::core::{Core, Incoming};
use crate::server::replicated_log::queries::names::{exists, meaning};
use crate::server::settings::RoomAge;

/// In place of an age, this word removes a room from the list.
const DEFAULT: &str = "default";

/// The whole list after the `typed` items, in which people name rooms by their titles.
pub(super) fn changed(
    engine: &LogEngine,
    core: &Core,
    request: Incoming,
    typed: &str,
    doubts: &mut Vec<String>,
) -> Result<String, String> {
    let refuse = |problem: String| format!("retain-room {typed:?}: {problem}");
    let mut ages = in_force(&keepers(engine, core, &engine.services.settings.values));
    let mut items = Vec::new();
    for item in typed.split(',').filter(|item| !trim(item).is_empty()) {
        let (room, age) = item
            .rsplit_once('=')
            .ok_or_else(|| refuse("give a room and a time, such as lobby=7d".into()))?;
        let is_removal = keyword(age) == DEFAULT;
        let id = match &meaning(engine, core, request, (Sought::Room, trim(room)), Prefer::Neither)
            .ids[..]
        {
            [] => {
                doubts.extend(
                    (!is_removal).then(|| format!("There is no room {:?} yet.", trim(room))),
                );
                room.to_string()
            }
            [id] => {
                let home = sites::other_home(engine, id).filter(|_| !is_removal);
                doubts.extend(home.map(|home| {
                    format!("The home of {:?} is the site {home}, whose retention applies. Set retain-room there.", trim(room))
                }));
                id.clone()
            }
            ids => {
                return Err(format!("{room:?} fits several rooms: {}; rename one", ids.join(", ")));
            }
        };
        if !is_removal {
            items.push(format!("{id}={age}").parse::<RoomAge>().map_err(refuse)?);
        } else if name::room(&id).ok().and_then(|id| ages.remove(&id)).is_none() {
            return Err(refuse(format!("the list has no room {:?}", trim(room))));
        }
    }
    RoomAge::must_agree(&items).map_err(refuse)?;
    ages.extend(items.into_iter().map(|named| (named.room_id, named.age)));
    let texts: Vec<String> =
        ages.into_iter().map(|(room_id, age)| RoomAge { room_id, age }.text()).collect();
    Ok(if texts.is_empty() { NONE.into() } else { texts.join(",") })
}

/// The items on which `all` members act: one member can protect a room, but only all together delete. The longest age counts.
fn in_force(all: &[Rules]) -> BTreeMap<Name, Duration> {
    let is_named_by_all = |named: &&RoomAge| {
        all.iter()
            .all(|rules| rules.retain_rooms.iter().any(|other| other.room_id == named.room_id))
    };
    let mut ages = BTreeMap::new();
    for rules in all {
        for named in
            rules.retain_rooms.iter().filter(is_named_by_all).chain(rules.protected_rooms())
        {
            let age = ages.entry(named.room_id.clone()).or_insert(named.age);
            *age = named.age.max(*age);
        }
    }
    ages
}

/// Lets each item of `rules` mean the room that has its name as a title. If another room has that id, a protection covers both.
pub(super) fn resolve_titles(engine: &LogEngine, core: &Core, rules: &mut Rules) {
    for mut named in rules.retain_rooms.clone() {
        let titled = engine.storage.rooms.mistaken_for(&named.room_id);
        let Some(Ok(titled)) = titled.map(|room_id| room_id.parse::<Name>()) else { continue };
        if !exists(engine, core, &named.room_id) {
            rules.retain_rooms.retain(|other| *other != named);
        } else if titled == named.room_id || !rules.spares(&named.room_id) {
            continue;
        }
        named.room_id = titled;
        rules.retain_rooms.push(named);
    }
}
