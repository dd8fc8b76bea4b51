//! The commands that find, make and change a room by its title.

use std::time::Duration;

use super::TerminalClient;
use crate::cli::window::{Window, refusal};
use crate::client::answer::Reply;
use crate::domain::ids::Name;
use crate::domain::input::name;
use crate::protocol::content::Invite;
use crate::protocol::content::membership::RoomChange;
use crate::protocol::content::resolve::{Prefer, Resolve, Resolved, Sought};
use crate::protocol::{Event, FromEvent, Message, Request};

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

    /// The room with the title `typed`, or else with that id. Only a guest makes a room by naming it.
    pub(super) fn find_room(&self, typed: &str) -> Result<String, String> {
        let named =
            name::room(typed).map(String::from).map_err(|fault| format!("the room name {fault}"));
        let (wanted, window) = (typed.trim_start_matches('#'), self.window.lock());
        // The user can change rooms without a server.
        if let Some(own) = window.own_room(wanted) {
            return Ok(own);
        }
        if !window.has_notices() || wanted.is_empty() {
            return named;
        }
        drop(window);
        // The design `ring` knows only ids.
        let Ok(answer) = self.await_answer(Resolve::one(Sought::Room, wanted, Prefer::Title))?
        else {
            return named;
        };
        match Resolved::from_event(answer.content).unwrap_or_default().only(wanted)? {
            Some(room) => Ok(room),
            None if self.window.lock().has_account() => Err(format!(
                "you can see no room {wanted:?}; /rooms lists them, and /room new {wanted} makes one"
            )),
            None => named,
        }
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
            ("private" | "public", true) => change.private = Some(what == "private"),
            ("leave", true) => change.leave = true,
            _ => {
                return Err(
                    "use /room new TITLE, title TEXT, about TEXT, private, public, default, optional or leave"
                        .into(),
                );
            }
        }
        if what == "new" {
            return self.make_room(change).map(drop);
        }
        let room = self.here()?;
        if change.leave {
            self.window.lock().leave(&room);
            self.run_errands();
        }
        self.request(Request::Room(change).in_room(room))
    }

    /// Makes a private room with `title`, opens it, and invites `members`.
    pub(super) fn make_private_room(&self, title: &str, members: Vec<Name>) -> Result<(), String> {
        let change =
            RoomChange { title: Some(title.into()), private: Some(true), ..RoomChange::default() };
        let room = self.make_room(change)?;
        members.into_iter().try_for_each(|user| {
            let invite = Invite { user, remove: false };
            self.request(Request::Invite(invite).in_room(&room))
        })
    }

    /// Makes a room, opens it, and returns its id.
    fn make_room(&self, change: RoomChange) -> Result<String, String> {
        let request = Request::Room(change);
        self.enter_new_room(|| Ok(self.await_answer(request)?.map_err(refusal)?.room_id.into()))
    }

    /// Opens the room whose id `create` returns. The window's errands wait meanwhile.
    pub(super) fn enter_new_room(
        &self,
        create: impl FnOnce() -> Result<String, String>,
    ) -> Result<String, String> {
        self.window.lock().awaited.is_creating = true;
        let room = create().inspect(|room| self.enter(room, None));
        let awaited = &mut self.window.lock().awaited;
        (awaited.is_creating, awaited.created) = (false, None);
        room
    }

    fn await_answer(&self, request: Request) -> Result<Reply<Message<Event>>, String> {
        let reply = self.client.exchange(request.into(), ANSWER_LIMIT);
        let reply = reply.map_err(|error| format!("not sent: {error}"))?;
        reply.ok_or_else(|| "no server has answered yet; /why tells more".into())
    }
}
