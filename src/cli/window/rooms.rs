//! The directory of rooms, and the members of one. Both need an account.

use super::{Errand, NAMES_MAX, Window};
use crate::cli::render::columns;
use crate::client::Question;
use crate::domain::UserId;
use crate::protocol::Request;
use crate::protocol::content::membership::Listing;
use crate::protocol::content::{People, RoomList};

impl Window {
    /// `/rooms`: shows the rooms of the cluster.
    pub(in crate::cli) fn show_directory(&mut self) {
        if self.has_account() {
            self.ask_page(Request::Directory, "", String::new());
        } else {
            self.errands.push(Errand::Question(Question::Rooms));
        }
    }

    /// `/who`: shows who is in `room` now, and its members.
    pub(in crate::cli) fn show_members(&mut self, room: &str) {
        self.errands.push(Errand::Question(Question::Members(room.into())));
        if self.has_account() {
            self.ask_page(Request::Roster, room, String::new());
        }
    }

    fn ask_page(&mut self, request: fn(Listing) -> Request, room: &str, after: String) {
        let asked = Listing { after, ..Listing::default() };
        self.ask(request(asked).in_room(room));
    }

    /// Handles a page of the directory. After a refusal, it asks for the rooms that a guest sees.
    pub(super) fn on_directory(&mut self, page: Option<RoomList>) -> String {
        let Some(RoomList { rooms, next }) = page else {
            self.errands.push(Errand::Question(Question::Rooms));
            return String::new();
        };
        next.into_iter().for_each(|after| self.ask_page(Request::Directory, "", after));
        let free = NAMES_MAX.saturating_sub(self.listed.len());
        self.listed.extend(rooms.iter().take(free).map(|room| room.room_id.to_string()));
        let rows = rooms.into_iter().map(|room| {
            let note = match room.writers.as_deref() {
                Some("nobody") => "archived",
                _ if room.private => "private",
                _ if room.default => "default",
                _ => "",
            };
            [
                room.room_id.into(),
                room.title,
                room.members.to_string(),
                note.into(),
                room.description,
            ]
        });
        let titles = ["ROOM", "TITLE", "MEMBERS", "", "DESCRIPTION"].map(String::from);
        columns(&[titles].into_iter().chain(rows).collect::<Vec<_>>())
    }

    /// Handles a page of the members of `room`.
    pub(super) fn on_roster(&mut self, room: &str, page: People) -> String {
        page.next.into_iter().for_each(|after| self.ask_page(Request::Roster, room, after));
        let names: Vec<UserId> = page.people.into_iter().map(|it| it.name).collect();
        if names.is_empty() {
            return String::new();
        }
        names.iter().for_each(|name| self.meet(name));
        self.remark(&format!("members of {}: {}", self.title(room), names.join(", ")))
    }
}
