//! The terminal: lines in, lines out.

use std::io::{self, BufRead, Write};
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, bounded, select};

use super::ChatClient;
use crate::domain::names;
use crate::error::{Error, Result};
use crate::threads;

const HELP: &str = "type a message, or /join ROOM, /rooms, /quit";
/// The most lines that wait for the main thread. Then the keyboard thread waits too.
const LINES_MAX: usize = 1024;

/// What a line of input means. It borrows from that line, and `'a` says that it cannot outlive it.
#[derive(Debug, PartialEq, Eq)]
enum Input<'a> {
    Say(&'a str),
    Join(&'a str),
    Rooms,
    Quit,
    Nothing,
    Unknown,
}

fn parse(line: &str) -> Input<'_> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        [] => Input::Nothing,
        ["/join", room_id] => Input::Join(room_id),
        ["/rooms"] => Input::Rooms,
        ["/quit"] => Input::Quit,
        [word, ..] if word.starts_with('/') => Input::Unknown,
        _ => Input::Say(line),
    }
}

/// Chats until the user quits, the input ends, or no server is left.
pub fn run(client: ChatClient) -> Result<()> {
    let keyboard = start_keyboard()?;
    match chat(client, &keyboard) {
        Err(Error::Io(_)) if keyboard.ends_the_search() => Ok(()),
        result => result,
    }
}

/// Receiving from a channel fails when the thread at its other end has ended.
fn chat(mut client: ChatClient, keyboard: &Keyboard) -> Result<()> {
    show("* looking for a server")?;
    rejoin(&mut client, keyboard)?;
    show(&format!("* {HELP}"))?;
    loop {
        select! {
            recv(client.inbox) -> msg => if let Ok(msg) = msg {
                client.receive_message(msg).iter().try_for_each(|line| show(line))?;
            } else {
                show("* the server is gone; looking for another")?;
                rejoin(&mut client, keyboard)?;
            },
            recv(keyboard.lines) -> line => match line.as_deref().map_or(Input::Quit, parse) {
                Input::Quit => return leave(&mut client),
                input => obey(&mut client, input).or_else(|error| show(&format!("! {error}")))?,
            },
        }
    }
}

fn obey(client: &mut ChatClient, input: Input) -> Result<()> {
    match input {
        Input::Say(text) => client.send_message(text, &client.room_id.clone()),
        Input::Join(room_id) => {
            names::check_name(room_id)?;
            leave(client)?;
            show_room(room_id, &client.join_room(room_id)?)
        }
        Input::Rooms => {
            for room in
                client.discover_server(client.discovery_port, |directory| directory.rooms)?
            {
                show(&format!(
                    "* {} is hosted by {}",
                    room.room_id,
                    room.host.unwrap_or_default()
                ))?;
            }
            Ok(())
        }
        Input::Unknown => Err(Error::Invalid(HELP.into())),
        Input::Quit | Input::Nothing => Ok(()),
    }
}

fn show_room(room_id: &str, server_id: &str) -> Result<()> {
    show(&format!("* you are in {room_id}, on {server_id}"))
}

fn rejoin(client: &mut ChatClient, keyboard: &Keyboard) -> Result<()> {
    let room_id = client.room_id.clone();
    show_room(&room_id, &client.join_room_unless(&room_id, || keyboard.ends_the_search())?)
}

fn leave(client: &mut ChatClient) -> Result<()> {
    client.leave_room().iter().try_for_each(|line| show(line))
}

/// What the user has typed, and the main thread has not yet taken.
struct Keyboard {
    lines: Receiver<String>,
    /// Has an item as soon as `/quit` is typed, even if earlier lines still wait for a server.
    quits: Receiver<()>,
    thread: JoinHandle<()>,
}

impl Keyboard {
    /// Whether a `/quit` ends the search for a server. A script, whose input has already ended,
    /// first gets to send its earlier lines.
    fn ends_the_search(&self) -> bool {
        let is_script_with_lines = self.thread.is_finished() && self.lines.len() > 1;
        !self.quits.is_empty() && !is_script_with_lines
    }
}

/// Reading the keyboard blocks, and `select!` can only wait for channels. So a thread turns one
/// into the other.
fn start_keyboard() -> Result<Keyboard> {
    let ((typed, lines), (quit, quits)) = (bounded(LINES_MAX), bounded(1));
    let thread = threads::spawn("keyboard", move || {
        for bytes in io::stdin().lock().split(b'\n').map_while(io::Result::ok) {
            let line = without_keys(String::from_utf8_lossy(&bytes).trim_end());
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

/// Drops the arrow keys and their like, which a terminal puts into the line: left is `ESC [ D`.
fn without_keys(line: &str) -> String {
    let mut parts = line.split('\x1b');
    let start = parts.next().unwrap_or_default().to_string();
    parts.fold(start, |text, part| {
        let key = part.strip_prefix(['[', 'O']).and_then(|key| key.split_once(|c| c >= '@'));
        text + key.map_or(part, |(_, after)| after)
    })
}

/// Unlike `println!`, this does not panic when the output is a closed pipe.
fn show(line: &str) -> Result<()> {
    Ok(writeln!(io::stdout(), "{line}")?)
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
