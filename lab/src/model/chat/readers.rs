//! The lines with which a room says that it has become public or private.

use super::sight::{Sight, Way, must_if};
use super::{Chat, Name, Place, Promise};

#[derive(Clone, Debug, Default)]
pub(crate) struct Lines {
    /// Each line's room and sender, and whether the servers must have written it.
    pub(crate) all: Vec<(Place, Name, Promise)>,
    /// During the trial of an upgrade the servers write none.
    pub(crate) is_on_trial: bool,
}

/// The lines follow from changes that the chat has elsewhere.
impl PartialEq for Lines {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Chat {
    /// `who` has changed the readers of `id`. A room that is closed before its first message says nothing.
    pub(super) fn tell_readers(&mut self, who: &str, id: &str) {
        // A message from another site may still be on its way.
        let has_message = self.people.values().all(|person| person.home == self.rooms[id].home)
            && self.messages.values().any(|message| message.place == id);
        let promise = must_if(!self.readers.is_on_trial && (has_message || !self.is_private(id)));
        self.readers.all.push((id.into(), who.into(), promise));
    }

    /// The last line of each room says who reads it now.
    pub(super) fn sight_of_readers(&self, who: &str) -> Sight {
        let lines = self.readers.all.iter().filter(|(id, ..)| self.reads(who, id));
        let seen = lines.map(|(id, _, promise)| {
            let promise = must_if(self.stores(self.people[who].home, id)).min(*promise);
            let readers = if self.is_private(id) { "members" } else { "everybody" };
            ((Way::History, format!("the readers of {id}")), (promise, readers.into()))
        });
        seen.collect()
    }
}
