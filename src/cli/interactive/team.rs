//! The commands of the terminal client for edits, reactions, threads, people, groups and private rooms.

use std::time::Duration;

use super::{SLOW, TerminalClient};
use crate::cli::command::{numbered, user_and_rest};
use crate::cli::window::{Errand, Numbered, Window};
use crate::domain::content::{Create, Edit, Invite, Naming, React, ThreadRequest, emoji_of};
use crate::domain::ids::Name;
use crate::domain::{ChatText, Message, TeamType};
use crate::input::name::{self, new_user};
use crate::visible::visible_lines;

/// How long `/group` and `/private` wait for their room, to open it.
const CREATE_LIMIT: Duration = Duration::from_secs(15);

impl TerminalClient {
    /// Executes the command `word`. `None` if it is none of these.
    pub(super) fn obey_team(&self, word: &str, argument: &str) -> Option<Result<(), String>> {
        let command: fn(&Self, &str, &str) -> Result<(), String> = match (word, argument) {
            ("edit", _) => |it, _, argument| it.edit(argument),
            ("react" | "unreact", _) => Self::react,
            ("reply", _) => |it, _, argument| it.reply(argument),
            ("thread", _) => |it, _, argument| it.thread(argument),
            ("mentions", "" | "more") => {
                |it, _, more| it.window.lock().show_inbox(!more.is_empty())
            }
            ("mute" | "unmute", "") => {
                |it, word, _| it.here().map(|room| it.window.lock().mute(&room, word == "mute"))
            }
            ("people", "") => |it, _, _| {
                it.window.lock().show_people();
                Ok(())
            },
            ("name", _) => |it, _, argument| it.name(argument),
            ("group" | "private", _) => Self::create,
            ("invite" | "uninvite", _) => Self::invite,
            #[cfg(feature = "web")]
            ("upload", _) => |it, _, argument| it.upload(argument),
            #[cfg(feature = "web")]
            ("download", _) => |it, _, argument| it.download(argument),
            _ => return None,
        };
        if !self.window.lock().has_team() {
            return Some(Err(format!("/{word} needs a cluster with the design raft or sequencer")));
        }
        Some(command(self, word, argument))
    }

    /// Does what the window needs from the client.
    pub(super) fn run_errands(&self) {
        let errands = self.window.lock().take_errands();
        for errand in errands {
            match errand {
                // These are short, and the end of the session has an event of its own.
                Errand::Ask(request) => drop(self.client.request(*request)),
                Errand::Join(room, history) => {
                    self.client.join_room_with_history(&room, Some(history));
                }
                Errand::Leave(room) => self.client.leave_room(&room),
            }
        }
    }

    pub(super) fn request(&self, request: Message) -> Result<(), String> {
        self.client.request(request).map(drop).map_err(|error| format!("not sent: {error}"))
    }

    /// The message that `argument` begins with, or the last one, and the rest of `argument`.
    pub(super) fn chosen<'a>(
        &self,
        argument: &'a str,
        own: bool,
    ) -> Result<(Numbered, &'a str), String> {
        let (number, rest) = numbered(argument);
        let mut window = self.window.lock();
        // The user's last message may still be on its way.
        if own
            && number.is_none()
            && self
                .changed
                .wait_while_for(&mut window, |it| it.awaited.sent.is_some(), SLOW)
                .timed_out()
        {
            return Err("your last message is not acknowledged yet; try again".into());
        }
        Ok((window.chosen(number, own)?, rest))
    }

    /// `/edit`. Without a text, the next line begins as this command with the current text.
    fn edit(&self, argument: &str) -> Result<(), String> {
        let (Numbered { number, index, room, words, .. }, text) = self.chosen(argument, true)?;
        if text.is_empty() {
            *self.begun.lock() = format!("/edit #{number} {}", visible_lines(&words));
            return Ok(());
        }
        let edit = Edit { index, text: text.into() };
        self.request(Message::team(TeamType::Edit, "").in_room(room).with_content(&edit))
    }

    fn react(&self, word: &str, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, emoji) = self.chosen(argument, false)?;
        let emoji = emoji_of(emoji).ok_or_else(|| {
            format!("{emoji:?} is no emoji; use /{word} 🎉, or /{word} #3 :tada:")
        })?;
        let react = React { index, emoji: emoji.into(), remove: word == "unreact" };
        self.request(Message::team(TeamType::React, "").in_room(room).with_content(&react))
    }

    fn reply(&self, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, text) = self.chosen(argument, false)?;
        if text.is_empty() {
            return Err("no text given; use /reply #3 TEXT".into());
        }
        let tags = &format!("+draft/reply={index}");
        self.send(&ChatText { tags, text, ..ChatText::default() }.to_string(), &room)
    }

    fn thread(&self, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, "") = self.chosen(argument, false)? else {
            return Err("use /thread #3".into());
        };
        let asked = ThreadRequest { index, after: None };
        self.request(Message::team(TeamType::Thread, "").in_room(room).with_content(&asked))
    }

    fn name(&self, text: &str) -> Result<(), String> {
        if text.is_empty() {
            return Err("no name given; use /name TEXT, or /name -delete".into());
        }
        let display_name = if text == "-delete" { "" } else { text }.into();
        let naming = Naming { user: None, display_name };
        self.request(Message::team(TeamType::Person, "").with_content(&naming))
    }

    fn invite(&self, word: &str, argument: &str) -> Result<(), String> {
        let (user, "") = user_and_rest(argument)? else { return Err(format!("use /{word} NAME")) };
        let invite = Invite { user, remove: word == "uninvite" };
        self.request(
            Message::team(TeamType::Invite, "").in_room(self.here()?).with_content(&invite),
        )
    }

    /// `/group` and `/private`: makes the room, and opens it.
    fn create(&self, word: &str, argument: &str) -> Result<(), String> {
        let mut names = argument.split([' ', ',']).filter(|name| !name.is_empty());
        let room = (word == "private").then(|| name::room(names.next().unwrap_or_default()));
        let room = room.transpose().map_err(|fault| format!("the room name {fault}"))?;
        let members = names.map(new_user).collect::<Result<Vec<Name>, _>>();
        let members = members.map_err(|fault| format!("the user name {fault}"))?;
        if room.is_none() && members.len() < 2 {
            return Err("a group needs two others; use /group NAME NAME, or /msg NAME".into());
        }
        let request = Message::team(TeamType::Create, "").in_room(room.as_deref().unwrap_or(""));
        self.window.lock().awaited.is_creating = true;
        let sent = self.request(request.with_content(&Create { members }));
        let mut window = self.window.lock();
        let waits = |window: &mut Window| sent.is_ok() && window.awaited.created.is_none();
        self.changed.wait_while_for(&mut window, waits, CREATE_LIMIT);
        window.awaited.is_creating = false;
        let created = window.awaited.created.take();
        drop(window);
        sent?;
        self.enter(&created.ok_or("no answer yet; /rooms shows the room once it exists")??, None);
        Ok(())
    }
}
