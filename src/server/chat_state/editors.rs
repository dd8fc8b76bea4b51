//! Which parts each kind of entry may change, and which it only reads.
//!
//! An editor borrows these parts while one entry is applied. Its methods stand in the folder of its first part, and reach the other parts
//! only through their methods. So the compiler proves, for example, that no message changes a right.

use super::audit::Trail;
use super::files::Files;
use super::marks::Marks;
use super::rooms::Rooms;
use super::sites::Sites;
use super::{MessageStorage, Now, People, ReplicatedStorage, Rights};

/// Changes accounts and sessions. An account comes and goes with its rooms, marks and uploads.
pub(crate) struct PeopleEditor<'a> {
    pub(super) people: &'a mut People,
    pub(super) rooms: &'a mut Rooms,
    pub(super) marks: &'a mut Marks,
    pub(super) files: &'a mut Files,
    pub(super) trail: &'a mut Trail,
    pub(super) messages: &'a MessageStorage,
    pub(super) sites: &'a Sites,
    pub(super) now: Now,
}

/// Changes rooms and their members.
pub(crate) struct RoomEditor<'a> {
    pub(super) rooms: &'a mut Rooms,
    pub(super) marks: &'a mut Marks,
    pub(super) trail: &'a mut Trail,
    pub(super) people: &'a People,
    pub(super) messages: &'a MessageStorage,
    pub(super) sites: &'a Sites,
    pub(super) now: Now,
}

/// Adds, changes and deletes messages.
pub(crate) struct MessageEditor<'a> {
    pub(super) messages: &'a mut MessageStorage,
    pub(super) files: &'a mut Files,
    pub(super) marks: &'a mut Marks,
    pub(super) trail: &'a mut Trail,
    pub(super) people: &'a People,
    pub(super) rooms: &'a Rooms,
    pub(super) sites: &'a Sites,
    pub(super) now: Now,
}

/// Changes what people have listed, read and marked, and their inboxes.
pub(crate) struct MarkEditor<'a> {
    pub(super) marks: &'a mut Marks,
    pub(super) people: &'a People,
    pub(super) rooms: &'a Rooms,
    pub(super) messages: &'a MessageStorage,
    pub(super) sites: &'a Sites,
    pub(super) now: Now,
}

impl ReplicatedStorage {
    pub(super) fn edit_people(&mut self) -> PeopleEditor<'_> {
        let Self { people, rooms, marks, files, trail, messages, sites, now, .. } = self;
        PeopleEditor { people, rooms, marks, files, trail, messages, sites, now: *now }
    }

    pub(super) fn edit_rooms(&mut self) -> RoomEditor<'_> {
        let Self { rooms, marks, trail, people, messages, sites, now, .. } = self;
        RoomEditor { rooms, marks, trail, people, messages, sites, now: *now }
    }

    pub(super) fn edit_messages(&mut self) -> MessageEditor<'_> {
        let Self { messages, files, marks, trail, people, rooms, sites, now, .. } = self;
        MessageEditor { messages, files, marks, trail, people, rooms, sites, now: *now }
    }

    pub(super) fn edit_marks(&mut self) -> MarkEditor<'_> {
        let Self { marks, people, rooms, messages, sites, now, .. } = self;
        MarkEditor { marks, people, rooms, messages, sites, now: *now }
    }

    pub(crate) fn rights(&self) -> Rights<'_> {
        let Self { people, rooms, marks, messages, .. } = self;
        Rights { people, rooms, marks, messages }
    }
}

impl PeopleEditor<'_> {
    pub(super) fn edit_rooms(&mut self) -> RoomEditor<'_> {
        let Self { rooms, marks, trail, people, messages, sites, now, .. } = self;
        RoomEditor { rooms, marks, trail, people, messages, sites, now: *now }
    }
}

impl RoomEditor<'_> {
    pub(crate) fn edit_marks(&mut self) -> MarkEditor<'_> {
        let Self { marks, people, rooms, messages, sites, now, .. } = self;
        MarkEditor { marks, people, rooms, messages, sites, now: *now }
    }

    pub(crate) fn rights(&self) -> Rights<'_> {
        let Self { people, rooms, marks, messages, .. } = self;
        Rights { people, rooms, marks, messages }
    }
}

impl MessageEditor<'_> {
    pub(crate) fn edit_marks(&mut self) -> MarkEditor<'_> {
        let Self { marks, people, rooms, messages, sites, now, .. } = self;
        MarkEditor { marks, people, rooms, messages, sites, now: *now }
    }

    pub(crate) fn rights(&self) -> Rights<'_> {
        let Self { people, rooms, marks, messages, .. } = self;
        Rights { people, rooms, marks, messages }
    }
}

impl MarkEditor<'_> {
    pub(crate) fn rights(&self) -> Rights<'_> {
        let Self { people, rooms, marks, messages, .. } = self;
        Rights { people, rooms, marks, messages }
    }
}
