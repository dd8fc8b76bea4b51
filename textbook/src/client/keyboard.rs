//! The keyboard thread, and what a typed line means.

use std::io::{self, IsTerminal};
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, bounded};

use crate::error::Result;
use crate::{terminal, threads};

/// The most lines that wait for the main thread. Then the keyboard thread waits too.
const LINES_MAX: usize = 1024;

/// What a line of input means. It borrows from that line, and `'a` says that it cannot outlive it.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Input<'a> {
    Say(&'a str),
    Join(&'a str),
    Rooms,
    Quit,
    Nothing,
    Unknown,
}

pub(super) fn parse(line: &str) -> Input<'_> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [] => Input::Nothing,
        ["/join", room_id] => Input::Join(room_id),
        ["/rooms"] => Input::Rooms,
        ["/quit"] => Input::Quit,
        [word, ..] if word.starts_with('/') => Input::Unknown,
        _ => Input::Say(line),
    }
}

/// What the user has typed, and the main thread has not yet taken.
pub(super) struct Keyboard {
    pub(super) lines: Receiver<String>,
    /// Has an item as soon as `/quit` is typed, even if earlier lines still wait for a server.
    quits: Receiver<()>,
    /// Never joined: nothing in `std` wakes a thread that reads the keyboard. It ends with the process.
    thread: JoinHandle<()>,
}

impl Keyboard {
    /// Reading the keyboard blocks, and `select!` can only wait for channels. So a thread turns one
    /// into the other.
    pub(super) fn start() -> Result<Keyboard> {
        let ((typed, lines), (quit, quits)) = (bounded(LINES_MAX), bounded(1));
        let thread = threads::spawn("keyboard", move || {
            for line in terminal::lines() {
                if parse(&line) == Input::Quit {
                    // This fails only for a second `/quit`.
                    let _ = quit.try_send(());
                }
                if typed.send(line).is_err() {
                    break;
                }
            }
        })?;
        Ok(Keyboard { lines, quits, thread })
    }

    /// Whether a `/quit` ends the search for a server. It does not if a script has written other
    /// lines besides that `/quit`: the search goes on, so that those lines can be sent.
    pub(super) fn ends_the_search(&self) -> bool {
        let is_script = self.thread.is_finished() && !io::stdin().is_terminal();
        !self.quits.is_empty() && (!is_script || self.lines.len() <= 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slash_begins_a_command() {
        assert_eq!(parse("  either/or"), Input::Say("  either/or"));
        assert_eq!(parse("/join  rust"), Input::Join("rust"));
        assert_eq!(["/join", "/dance"].map(parse), [Input::Unknown, Input::Unknown]);
        assert_eq!(["", "/rooms", "/quit"].map(parse), [Input::Nothing, Input::Rooms, Input::Quit]);
    }
}
