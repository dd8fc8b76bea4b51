//! The commands for display names, invitations, groups and private rooms.

use std::time::Duration;

use super::TerminalClient;
use crate::cli::command::user_and_rest;
use crate::cli::window::Window;
use crate::domain::ids::Name;
use crate::domain::input::name::{self, new_user};
use crate::protocol::Request;
use crate::protocol::content::{Create, Invite, Naming};

/// How long `/group` and `/private` wait for their room, to open it.
const CREATE_LIMIT: Duration = Duration::from_secs(15);
const QUOTE_TITLE: &str = "put a title in quotes: /private \"Secret Plans\" NAME, NAME";

/// The text in quotes with which `words` begin, and the rest.
fn quoted(words: &str) -> Option<(&str, &str)> {
    words.strip_prefix('"')?.split_once('"')
}

/// Whether the first of `words` is written exactly as a stored name is, unlike most words of titles.
fn is_stored_name(words: &str) -> bool {
    words.trim_start_matches([' ', '#', '@']).split([' ', ',']).next().is_some_and(Name::is_valid)
}

impl TerminalClient {
    /// The `argument` of the command `word`, with user names in place of display names.
    pub(super) fn with_user_names(&self, word: &str, argument: &str) -> Result<String, String> {
        let one = |words: &str| self.window.lock().with_user_name(words.trim());
        let list = |words: &str| words.split(',').map(one).collect::<Result<Vec<_>, _>>();
        Ok(match (word, argument.split_once(' ')) {
            ("msg" | "kick", _) => self.window.lock().with_addressee(argument, word == "kick")?,
            ("invite" | "uninvite" | "op" | "deop", _) => one(argument)?,
            ("group", _) => list(argument)?.join(" "),
            ("private", _) if argument.starts_with('"') => {
                let (title, rest) = quoted(argument).ok_or(QUOTE_TITLE)?;
                format!("\"{title}\" {}", list(rest)?.join(" "))
            }
            ("private", Some((room, rest))) if !is_stored_name(room) && !is_stored_name(rest) => {
                return Err(QUOTE_TITLE.into());
            }
            ("private", Some((room, rest))) => format!("{room} {}", list(rest)?.join(" ")),
            ("access" | "user", Some((what, rest))) if !["add", "remove"].contains(&what) => {
                format!("{what} {}", one(rest)?)
            }
            _ => argument.into(),
        })
    }

    pub(super) fn name(&self, text: &str) -> Result<(), String> {
        if text.is_empty() {
            return Err("no name given; use /name TEXT, or /name -delete".into());
        }
        let display_name = if text == "-delete" { "" } else { text }.into();
        let naming = Naming { user: None, display_name };
        self.request(Request::Person(naming))
    }

    pub(super) fn invite(&self, word: &str, argument: &str) -> Result<(), String> {
        let (user, "") = user_and_rest(argument)? else { return Err(format!("use /{word} NAME")) };
        let invite = Invite { user, remove: word == "uninvite" };
        self.request(Request::Invite(invite).in_room(self.here()?))
    }

    /// `/group` and `/private`: makes the room, and opens it.
    pub(super) fn create(&self, word: &str, argument: &str) -> Result<(), String> {
        let titled = quoted(argument).filter(|_| word == "private");
        let argument = titled.map_or(argument, |(_, rest)| rest);
        let mut names = argument.split([' ', ',']).filter(|name| !name.is_empty());
        let room = (word == "private" && titled.is_none())
            .then(|| name::room(names.next().unwrap_or_default()));
        let room = room.transpose().map_err(|fault| format!("the room name {fault}"))?;
        let members = names.map(new_user).collect::<Result<Vec<Name>, _>>();
        let members = members.map_err(|fault| format!("the user name {fault}"))?;
        if let Some((title, _)) = titled {
            return self.make_private_room(title, members);
        }
        if room.is_none() && members.len() < 2 {
            return Err("a group needs two others; use /group NAME NAME, or /msg NAME".into());
        }
        let request = Request::Create(Create { members }).in_room(room.as_deref().unwrap_or(""));
        let create = || {
            self.request(request)?;
            let mut window = self.window.lock();
            let waits = |window: &mut Window| window.awaited.created.is_none();
            self.changed.wait_while_for(&mut window, waits, CREATE_LIMIT);
            let created = window.awaited.created.take();
            created.ok_or("no answer yet; /rooms shows the room once it exists")?
        };
        self.enter_new_room(create).map(drop)
    }
}
