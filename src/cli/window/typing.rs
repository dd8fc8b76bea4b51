//! What the window does by its clock: it tells who is typing, and sends the read markers.

use std::collections::BTreeMap;

use super::{NAMES_MAX, Window};
use crate::cli::typed_line::command_in;
use crate::protocol::Request;
use crate::protocol::content::Typing;
use crate::protocol::content::home::HomeRequest;

/// For this many [ticks](Window::tick) after a line about a user, no line says that the user is typing: a minute.
const QUIET_TICKS: u64 = 120;
/// The ticks between two TYPING of the user.
const TYPING_TICKS: u64 = 7;
/// The ticks between two changes of the read markers. Each change is an entry in the log.
const MARKER_TICKS: u64 = 4;

/// The clock of a window.
#[derive(Debug, Default)]
pub(super) struct Pace {
    ticks: u64,
    /// The tick of the last line about each user in the open room.
    heard: BTreeMap<String, u64>,
    /// The tick from which the user's typing is told again.
    types_from: u64,
}

impl Window {
    /// Call twice a second.
    pub(in crate::cli) fn tick(&mut self) {
        let Some(pace) = &mut self.pace else { return };
        pace.ticks += 1;
        let now = pace.ticks;
        pace.heard.retain(|_, then| now - *then < QUIET_TICKS);
        if now.is_multiple_of(MARKER_TICKS) {
            self.send_markers();
        }
    }

    /// Call when the user has changed `line`.
    pub(in crate::cli) fn typed(&mut self, line: &str) {
        if line == "/" && self.people.is_answered {
            // The answer is there before the user asks for suggestions.
            self.ask(Request::Home(HomeRequest::default()));
        }
        let is_text = !line.is_empty() && command_in(line).is_none() && self.people.is_answered;
        let (Some(pace), Some(room)) = (&mut self.pace, self.rooms.last()) else { return };
        if is_text && pace.ticks >= pace.types_from {
            pace.types_from = pace.ticks + TYPING_TICKS;
            let typing = Request::Typing(Typing::default()).in_room(room);
            self.ask(typing);
        }
    }

    /// Notes a line about `user` in the open room. Returns whether the last one was long ago.
    pub(super) fn hear(&mut self, user: &str) -> bool {
        let pace = self.pace.as_mut().filter(|pace| pace.heard.len() < NAMES_MAX);
        pace.is_some_and(|pace| pace.heard.insert(user.into(), pace.ticks).is_none())
    }

    /// The line that says that `user` is typing in `room`, if one is due.
    pub(super) fn on_typing(&mut self, room: &str, user: &str) -> Option<String> {
        if self.room() != Some(room) || user == self.username {
            return None;
        }
        self.people.meet(user);
        self.hear(user).then(|| self.remark(&format!("{} is typing…", self.people.called(user))))
    }
}
