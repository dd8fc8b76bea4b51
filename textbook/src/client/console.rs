//! The client's main thread: it sends what the user types, and shows what the server sends.

use std::io::{self, Write};

use crossbeam_channel::select;

use super::ChatClient;
use super::keyboard::{Input, Keyboard, parse};
use crate::domain::names;
use crate::error::{Error, Result};

const HELP: &str = "type a message, or /join ROOM, /rooms, /quit";

/// Chats until the user quits, the input ends, or no server is left.
pub fn run(client: ChatClient) -> Result<()> {
    let keyboard = Keyboard::start()?;
    match chat(client, &keyboard) {
        Err(Error::Io(_)) if keyboard.ends_the_search() => Ok(()),
        result => result,
    }
}

/// Receiving from a channel fails when the thread at its other end has ended.
fn chat(mut client: ChatClient, keyboard: &Keyboard) -> Result<()> {
    show(&format!("* looking for a server, as {}", client.username))?;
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
            let explain = |error| Error::Invalid(format!("you are now in no room: {error}"));
            show_room(room_id, &client.join_room(room_id).map_err(explain)?)
        }
        Input::Rooms => {
            for room in client.discover_server(client.discovery_port, |list| list.rooms)? {
                let host = room.host.unwrap_or_default();
                show(&format!("* {} is hosted by {host}", room.room_id))?;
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

/// Unlike `println!`, this does not panic when the output is a closed pipe.
fn show(line: &str) -> Result<()> {
    Ok(writeln!(io::stdout(), "{line}")?)
}
