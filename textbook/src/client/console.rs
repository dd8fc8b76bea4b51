//! The client's main thread: it sends what the user types, and shows what the server sends.

use std::io::{self, Write};

use crossbeam_channel::{Receiver, select};

use super::ChatClient;
use super::keyboard::{self, Input, parse};
use crate::domain::{Message, names};
use crate::error::{Error, Result};

const HELP: &str = "type a message, or /join ROOM, /rooms, /quit";

/// The client's `main` thread.
///
/// * Waits for: a message from the `reader` thread, or a line from the `keyboard` thread.
/// * Locks: nothing. No other thread uses the [`ChatClient`].
/// * Ends: when the user quits, the input ends, or no server is left.
pub fn run(client: ChatClient) -> Result<()> {
    Console { client, keyboard: keyboard::start()?, screen: io::stdout() }.run()
}

/// All that the main thread owns. A test puts a `Vec<u8>` in the place of the screen.
struct Console<W> {
    client: ChatClient,
    keyboard: Receiver<String>,
    screen: W,
}

impl<W: Write> Console<W> {
    fn run(&mut self) -> Result<()> {
        let result = self.chat();
        self.report_unconfirmed(|_| true)?;
        // No server was found, a server has refused the client, or the screen cannot be written.
        if result.is_err() {
            self.report_unsent()?;
        }
        result
    }

    /// The main loop. Receiving from a channel fails when the thread at its other end has ended.
    fn chat(&mut self) -> Result<()> {
        self.show(&format!("* looking for a server, as {}", self.client.username))?;
        self.join(&self.client.room.room_id.clone())?;
        self.show(&format!("* {HELP}"))?;
        loop {
            select! {
                recv(self.client.inbox) -> received => match received {
                    Ok(msg) => self.show_message(msg)?,
                    Err(_) => self.fail_over()?,
                },
                recv(self.keyboard) -> typed => {
                    let input = match &typed {
                        Ok(line) => parse(line),
                        Err(_) => Input::Quit,
                    };
                    if input == Input::Quit {
                        return self.leave();
                    }
                    self.obey(input)?;
                }
            }
        }
    }

    /// A command that fails is shown, and the chat goes on.
    fn obey(&mut self, input: Input) -> Result<()> {
        let result = match input {
            Input::Say(text) => {
                let room_id = self.client.room.room_id.clone();
                self.client.send_message(text, &room_id)
            }
            Input::Join(room_id) if let Err(error) = names::check_name(room_id) => Err(error),
            Input::Join(room_id) => {
                self.leave()?;
                let no_room = |error| Error::Invalid(format!("you are now in no room: {error}"));
                self.join(room_id).map_err(no_room)
            }
            Input::Rooms => self.show_rooms(),
            Input::Unknown => Err(Error::Invalid(format!("{HELP}; //text sends /text"))),
            Input::Quit | Input::Nothing => Ok(()),
        };
        result.or_else(|error| self.show(&format!("! {error}")))
    }

    /// Joins a room at its host. Lines that are typed meanwhile wait in their channel.
    fn join(&mut self, room_id: &str) -> Result<()> {
        let server_id = self.client.join_room(room_id)?;
        self.show(&format!("* you are in {room_id}, on {server_id}"))?;
        // A client that has had to take a new id cannot send the messages of its old id again.
        let id = self.client.client_id.clone();
        self.report_unconfirmed(|msg| msg.sender_id != id)
    }

    /// Resumes at the room's host, after the connection has ended or fallen silent. The client
    /// cannot tell why: a server also ends the connection of a client that was suspended.
    fn fail_over(&mut self) -> Result<()> {
        self.show("* the server is gone, or has dropped this client; looking for another")?;
        self.join(&self.client.room.room_id.clone())
    }

    /// Leaves the room. The server confirms that only after it has sent the user's messages back.
    fn leave(&mut self) -> Result<()> {
        self.client.leave_room();
        // The confirmation ends the connection.
        while self.client.server_connection.is_some() {
            match self.client.inbox.recv() {
                Ok(msg) => self.show_message(msg)?,
                Err(_) if self.client.unconfirmed.is_empty() => break,
                Err(_) => {
                    self.fail_over()?;
                    self.client.leave_room();
                }
            }
        }
        Ok(())
    }

    /// Names and forgets the oldest messages that have not come back, as long as `is_given_up`.
    fn report_unconfirmed(&mut self, is_given_up: impl Fn(&Message) -> bool) -> Result<()> {
        while let Some(msg) = self.client.unconfirmed.pop_front_if(|msg| is_given_up(msg)) {
            self.show(&format!("! this may not have arrived: {}", msg.content))?;
        }
        Ok(())
    }

    /// Names the texts that still wait for a server.
    fn report_unsent(&mut self) -> Result<()> {
        // Only those that wait now: an endless input would refill the channel for ever.
        let waiting: Vec<String> = self.keyboard.try_iter().take(self.keyboard.len()).collect();
        for line in waiting {
            if let Input::Say(text) = parse(&line) {
                self.show(&format!("! this was not sent: {text}"))?;
            }
        }
        Ok(())
    }

    fn show_message(&mut self, msg: Message) -> Result<()> {
        if let Some(line) = self.client.receive_message(msg) {
            self.show(&line)?;
        }
        Ok(())
    }

    fn show_rooms(&mut self) -> Result<()> {
        let port = self.client.discovery_port;
        for room in self.client.discover_server(port, |directory| directory.rooms)? {
            let host = room.host.unwrap_or_default();
            self.show(&format!("* {} is hosted by {host}", room.room_id))?;
        }
        Ok(())
    }

    /// Unlike `println!`, this does not panic when the output is a closed pipe.
    fn show(&mut self, line: &str) -> Result<()> {
        Ok(writeln!(self.screen, "{line}")?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::chat_client::tests::connected;
    use crate::network::TCPConnection;

    /// alice's console with `typed` in its channel, and the server's end of her connection.
    fn console(typed: &str) -> (Console<Vec<u8>>, TCPConnection) {
        let (client, server) = connected("alice");
        let (sender, keyboard) = crossbeam_channel::unbounded();
        typed.lines().for_each(|line| sender.send(line.to_string()).unwrap());
        (Console { client, keyboard, screen: Vec::new() }, server)
    }

    fn screen(console: &Console<Vec<u8>>) -> Vec<&str> {
        str::from_utf8(&console.screen).unwrap().lines().collect()
    }

    #[test]
    fn only_texts_that_have_not_come_back_are_named() {
        let (mut console, server) = console("");
        for text in ["Lunch?", "At noon?", "Outside?"] {
            console.obey(Input::Say(text)).unwrap();
        }
        console.show_message(server.receive().unwrap()).unwrap();
        console.report_unconfirmed(|_| true).unwrap();
        let expected = [
            "alice: Lunch?",
            "! this may not have arrived: At noon?",
            "! this may not have arrived: Outside?",
        ];
        assert_eq!(screen(&console), expected);
    }

    #[test]
    fn texts_that_still_wait_are_named_but_commands_are_not() {
        let (mut console, _server) = console("Lunch?\n/rooms\n\n/quit");
        console.report_unsent().unwrap();
        assert_eq!(screen(&console), ["! this was not sent: Lunch?"]);
    }

    #[test]
    fn a_bad_name_of_a_room_does_not_cost_the_present_room() {
        let (mut console, _server) = console("");
        console.obey(Input::Join("bell\x07")).unwrap();
        assert!(screen(&console)[0].starts_with("! a name must be"));
        assert!(console.client.server_connection.is_some());
    }
}
