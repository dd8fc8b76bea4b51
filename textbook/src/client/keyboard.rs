//! The keyboard thread, and what a typed line means.

use std::io::{self, BufRead};

use crossbeam_channel::{Receiver, Sender, bounded};

use crate::error::Result;
use crate::threads;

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
        // `//etc` is the text `/etc`.
        [word, ..] if word.starts_with("//") => Input::Say(&line.trim_start()[1..]),
        [word, ..] if word.starts_with('/') => Input::Unknown,
        _ => Input::Say(line),
    }
}

/// Reading the input blocks, and `select!` can only wait for channels. So a thread turns one into
/// the other. The channel closes when the input ends.
pub(super) fn start() -> Result<Receiver<String>> {
    let (sender, lines) = bounded(LINES_MAX);
    threads::spawn("keyboard", move || pass_on_lines(&sender))?;
    Ok(lines)
}

/// The `keyboard` thread.
///
/// * Waits for: a line of input.
/// * Locks: only the input. It passes each line to the main thread through a channel.
/// * Ends: with the input, or with the process. Nothing in `std` wakes a thread that reads a
///   terminal, so this thread is never joined.
fn pass_on_lines(sender: &Sender<String>) {
    // `lines()` would fail on a line that is not UTF-8.
    for bytes in io::stdin().lock().split(b'\n').map_while(io::Result::ok) {
        if sender.send(String::from_utf8_lossy(&bytes).trim_end().to_string()).is_err() {
            return; // The main thread has dropped the channel.
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slash_begins_a_command_and_two_begin_a_text() {
        assert_eq!(parse("  either/or"), Input::Say("  either/or"));
        assert_eq!(parse(" //quit ends it"), Input::Say("/quit ends it"));
        assert_eq!(parse("/join  rust"), Input::Join("rust"));
        assert_eq!(["/join", "/dance"].map(parse), [Input::Unknown, Input::Unknown]);
        assert_eq!(["", "/rooms", "/quit"].map(parse), [Input::Nothing, Input::Rooms, Input::Quit]);
    }
}
