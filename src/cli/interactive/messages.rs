//! The commands for edits, reactions and threads.

use super::{SLOW, TerminalClient};
use crate::cli::command::numbered;
use crate::cli::typed_line::{as_typed, text_only};
use crate::cli::window::Numbered;
use crate::domain::emoji::as_reaction;
use crate::domain::visible::visible_lines;
use crate::protocol::content::controls::Revision;
use crate::protocol::content::{React, ThreadRequest};
use crate::protocol::{Draft, Request};

impl TerminalClient {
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
    pub(super) fn edit(&self, argument: &str) -> Result<(), String> {
        let (Numbered { number, index, room, words, .. }, text) = self.chosen(argument, true)?;
        if text.is_empty() {
            *self.begun.lock() = format!("/edit #{number} {}", as_typed(&visible_lines(&words)));
            return Ok(());
        }
        let edit = Revision {
            index,
            text: text_only(text, "the new text of a message")?,
            panel: None,
            remove_preview: false,
            link_preview: None,
            close_poll: false,
        };
        self.window.lock().check_mentions(text, &room);
        self.request(Request::Edit(edit).in_room(room))
    }

    pub(super) fn react(&self, word: &str, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, emoji) = self.chosen(argument, false)?;
        // A number is a vote in a poll.
        let vote = match emoji.parse::<u8>() {
            Ok(10) => Some("🔟".into()),
            Ok(digit @ 1..10) => Some(format!("{digit}\u{fe0f}\u{20e3}")),
            _ => None,
        };
        let emoji = as_reaction(vote.as_deref().unwrap_or(emoji)).ok_or_else(|| {
            format!("{emoji:?} is no emoji; use /{word} 🎉, or /{word} #3 :tada:")
        })?;
        let react = React { index, emoji, remove: word == "unreact" };
        self.request(Request::React(react).in_room(room))
    }

    pub(super) fn reply(&self, word: &str, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, text) = self.chosen(argument, false)?;
        if text.is_empty() {
            return Err(format!("no text given; use /{word} #3 TEXT"));
        }
        let text = &text_only(text, "a reply")?;
        self.send(Draft::words(text).replying_to(index, word == "also").post().source(), &room)
    }

    pub(super) fn thread(&self, argument: &str) -> Result<(), String> {
        let (Numbered { index, room, .. }, "") = self.chosen(argument, false)? else {
            return Err("use /thread #3".into());
        };
        let asked = ThreadRequest { index, ..ThreadRequest::default() };
        self.request(Request::Thread(asked).in_room(room))
    }
}
