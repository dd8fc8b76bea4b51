//! Finds access lists by their title and other properties, without a look at all of them.
//!
//! The index lags by one entry: the rooms that the last entry has touched are candidates for each search, and are indexed when the next
//! entry begins. So no caller can forget to report a change.

use std::collections::{BTreeMap, BTreeSet};

use super::Rooms;
use super::access::Access;
use crate::domain::RoomId;
use crate::domain::fragments::{Fragment, FragmentIndex};
use crate::domain::ids::Name;
use crate::domain::shown_names::key_of;
use crate::server::chat_state::Relation;

/// What a search for access lists can ask for.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Property {
    /// New accounts enter the room.
    #[default]
    DefaultRoom,
    /// The list names [invited accounts](super::old_lists).
    OldList,
    /// A present or former title: its key, its ASCII lower case, or the id that an older client makes of it.
    Title(String),
}

fn properties_of(access: &Access) -> Vec<Property> {
    let present = Some(&access.about.title).filter(|title| !title.is_empty());
    let forms = (access.about.former.iter().chain(present))
        .flat_map(|title| [key_of(title), title.to_ascii_lowercase(), Name::of_old(title).into()]);
    let default_room = access.about.is_default.then_some(Property::DefaultRoom);
    let old_list = (!access.invited.is_empty()).then_some(Property::OldList);
    forms.map(Property::Title).chain(default_room).chain(old_list).collect()
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub(super) struct AccessIndex {
    rooms: Relation<Property, RoomId>,
    /// What `rooms` has of each room.
    properties: BTreeMap<RoomId, Vec<Property>>,
    /// The titles and descriptions.
    fragments: FragmentIndex<RoomId>,
}

impl AccessIndex {
    /// Notes the present access list of `room_id`.
    pub(super) fn update(&mut self, room_id: &str, access: Option<&Access>) {
        for property in self.properties.remove(room_id).unwrap_or_default() {
            self.rooms.set(property, room_id.into(), false);
        }
        let about = access.map(|access| &access.about);
        self.fragments
            .set(room_id, &about.map_or_default(|about| [&*about.title, &about.description]));
        let properties = access.map_or_default(properties_of);
        properties.iter().for_each(|known| self.rooms.set(known.clone(), room_id.into(), true));
        self.properties.extend((!properties.is_empty()).then(|| (room_id.into(), properties)));
    }
}

impl Rooms {
    /// At least the first `most` rooms after the id `after` that `are_wanted`, and whose title or description has `fragment`.
    pub(crate) fn described_with(
        &self,
        fragment: &Fragment,
        after: &str,
        most: usize,
        are_wanted: impl Fn(&str) -> bool,
    ) -> Vec<&RoomId> {
        let indexed = self.index.fragments.find(fragment, after);
        let indexed = indexed.filter(|id| !self.touched.rooms.contains(*id) && are_wanted(id));
        let touched = self.touched.rooms.iter().filter(|id| {
            let about = self.about(id);
            id.as_str() > after
                && are_wanted(id)
                && fragment.is_in(&[&about.title, &about.description])
        });
        indexed.take(most).chain(touched).collect()
    }

    /// The access lists with `property`, and perhaps a few others, in the order of their rooms.
    pub(crate) fn lists_with(
        &self,
        property: Property,
    ) -> impl Iterator<Item = (&RoomId, &Access)> {
        let rooms: BTreeSet<&RoomId> =
            self.index.rooms.of(property).chain(&self.touched.rooms).collect();
        rooms.into_iter().filter_map(|room_id| Some((room_id, self.access.get(room_id)?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_is_found_during_its_entry_afterwards_and_after_a_restart() {
        let mut rooms = Rooms::default();
        let titled = |rooms: &Rooms, key: &str| -> Vec<String> {
            rooms.lists_with(Property::Title(key.into())).map(|(id, _)| id.into()).collect()
        };
        rooms.access_mut("other").about.title = "Garden".into();
        for (title, key, former) in
            [("Old Board", "old-board", "board"), ("Board", "board", "old-board")]
        {
            rooms.forget_touched();
            rooms.access_mut("b").about.title = title.into();
            assert_eq!(titled(&rooms, key), ["b"]);
            rooms.forget_touched();
            let restored = Rooms::restored(rooms.access.clone(), rooms.joins.clone());
            for rooms in [&rooms, &restored] {
                assert_eq!(titled(rooms, key), ["b"]);
                assert_eq!(titled(rooms, former), [""; 0]);
            }
        }
    }
}
