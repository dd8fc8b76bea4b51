//! The requests that a page sends for its own state.

use super::{NEVER, Page, put};

impl Page {
    pub(super) fn poll(&mut self) {
        self.ask('x', "STATUS", None, r#"{"after":"zzzzzzzzzzzzzzzzzzzzzzzzzzzzzzzz"}"#);
        self.ask('x', "ACCOUNT", None, r#"{"kind":"own"}"#);
        self.ask('x', "ACCOUNT", None, r#"{"kind":"remember"}"#);
    }

    pub(super) fn ask_lists(&mut self, letter: char) {
        (self.timers.lists, self.timers.rooms) = (NEVER, NEVER);
        self.ask(letter, "ROOMS", None, "");
        self.ask('x', "INBOX", None, "");
    }

    pub(super) fn ask_own_data(&mut self) {
        self.ask('x', "HOME", None, r#"{"emoji":true}"#);
        self.ask_about(&if self.has_history {
            self.known_names()
        } else {
            vec![self.user.clone()]
        });
    }

    pub(super) fn ask(&mut self, letter: char, kind: &str, room: Option<usize>, content: &str) {
        self.session.requests += 1;
        let id = self.session.requests;
        let room = room.map_or_default(|it| format!(r#","room_id":"{}""#, self.rooms[it]));
        let key = if content.is_empty() { "" } else { r#","content":"# };
        let body =
            format!(r#"{{"message_id":"{letter}{id}","type":"{kind}"{room}{key}{content}}}"#);
        put(&body, &mut self.out);
    }
}
