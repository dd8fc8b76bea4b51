//! The commands that find, make and change a room by its title.

use std::time::Duration;

use super::TerminalClient;
use crate::cli::window::{Window, refusal};
use crate::client::answer::Reply;
use crate::domain::content::RoomList;
use crate::domain::content::membership::{Listing, RoomChange};
use crate::domain::{Kind, Message};
use crate::input::name;

/// How long the prompt waits for an answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

impl TerminalClient {
    /// The room in which the user starts, once the window has opened it.
    pub(super) fn first_room(&self) -> Option<String> {
        let mut window = self.window.lock();
        let waits = |window: &mut Window| window.awaited.first_room.is_some();
        self.changed.wait_while_for(&mut window, waits, ANSWER_LIMIT);
        window.open_first_room();
        window.room().map(String::from)
    }

    /// The room with the name `typed`, or else the one with that title, or else the name for a new one.
    pub(super) fn find_room(&self, typed: &str) -> Result<String, String> {
        let named =
            name::room(typed).map(String::from).map_err(|fault| format!("the room name {fault}"));
        let wanted = typed.trim_start_matches('#').to_lowercase();
        let window = self.window.lock();
        if !window.has_account() || window.has_room(&wanted) || wanted.is_empty() {
            return named;
        }
        drop(window);
        let (mut titled, mut next) = (None, Some(String::new()));
        while let Some(after) = next {
            let asked = Listing { query: wanted.clone(), after };
            let answer =
                self.await_answer(Message::of(Kind::Directory, "").with_content(&asked))?;
            // An older server has no titles.
            let page: RoomList =
                answer.ok().and_then(|it| it.content.parse().ok()).unwrap_or_default();
            if page.rooms.iter().any(|it| it.room_id == wanted) {
                return named;
            }
            titled = titled.or(page.rooms.into_iter().find(|it| it.title.to_lowercase() == wanted));
            next = page.next;
        }
        titled.map_or(named, |room| Ok(room.room_id))
    }

    /// `/room`.
    pub(super) fn change_room(&self, argument: &str) -> Result<(), String> {
        let (what, text) = argument.split_once(char::is_whitespace).unwrap_or((argument, ""));
        let value = Some(if text.trim() == "-delete" { "" } else { text }.into());
        let mut change = RoomChange::default();
        match (what, text.is_empty()) {
            ("new" | "title", false) => change.title = value,
            ("about", false) => change.description = value,
            ("default" | "optional", true) => change.default = Some(what == "default"),
            ("leave", true) => change.leave = true,
            _ => {
                return Err(
                    "use /room new TITLE, title TEXT, about TEXT, default, optional or leave"
                        .into(),
                );
            }
        }
        let request = Message::of(Kind::Room, "").with_content(&change);
        if what == "new" {
            self.enter(&self.await_answer(request)?.map_err(refusal)?.room_id, None);
            return Ok(());
        }
        let room = self.here()?;
        if change.leave {
            self.window.lock().leave(&room);
            self.run_errands();
        }
        self.request(request.in_room(room))
    }

    fn await_answer(&self, request: Message) -> Result<Reply<Message>, String> {
        self.window.lock().awaited.request = Some(request.clone());
        self.request(request)?;
        let mut window = self.window.lock();
        let waits = |window: &mut Window| window.awaited.reply.is_none();
        self.changed.wait_while_for(&mut window, waits, ANSWER_LIMIT);
        window.awaited.request = None;
        window
            .awaited
            .reply
            .take()
            .ok_or_else(|| "no server has answered yet; /why tells more".into())
    }
}
