//! A client that reconnects.
//!
//! After a timeout it cannot know whether its message was committed. So it repeats the message under
//! the same number until a leader confirms it, and only then sends the next one.

use std::collections::VecDeque;
use std::io::{self, BufRead, Write};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, never};
use textbook::domain::names;
use textbook::error::{Error, Result};
use textbook_wire::{self as wire, Addresses};

use crate::failover;
use crate::message::{Body, Message, Post};

/// The pause between two attempts, and between two requests for new messages.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The most texts that wait. Then the keyboard thread waits too.
const UNSENT_MAX: usize = 64;

pub(crate) struct Client<W> {
    /// The name with a random suffix, because each new process numbers its messages from 1.
    id: String,
    servers: Addresses,
    /// The server in use, as an index into `servers`.
    current: usize,
    connection: Option<TcpStream>,
    /// The number of the last message sent.
    seq: u64,
    /// The position of the last message shown. It means the same at every server.
    position: usize,
    keyboard: Receiver<String>,
    /// The texts that were typed while an earlier one was waiting.
    unsent: VecDeque<String>,
    screen: W,
}

impl<W: Write> Client<W> {
    pub(crate) fn new(name: &str, servers: Addresses, screen: W) -> Client<W> {
        let id = format!("{name}#{}", names::random_id());
        let (keyboard, unsent) = (never(), VecDeque::new());
        Client {
            id,
            servers,
            current: 0,
            connection: None,
            seq: 0,
            position: 0,
            keyboard,
            unsent,
            screen,
        }
    }

    /// Chats until the input ends.
    pub(crate) fn run(&mut self, input: impl BufRead + Send + 'static) -> Result<()> {
        self.keyboard = wire::start_keyboard(input)?;
        loop {
            self.show_new_messages()?;
            if let Some(text) = self.unsent.pop_front() {
                self.post(&text)?;
                continue;
            }
            match self.keyboard.recv_timeout(POLL_INTERVAL) {
                Ok(line) => self.take_line(line)?,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }

    /// A text waits for its turn. `/status` does not, because it is needed most when texts wait.
    fn take_line(&mut self, line: String) -> io::Result<()> {
        if line == "/status" {
            return self.show_status();
        }
        self.unsent.push_back(line);
        Ok(())
    }

    fn post(&mut self, text: &str) -> Result<()> {
        if let Err(error) = names::check_text(text) {
            return Ok(writeln!(self.screen, "! {error}")?);
        }
        self.seq += 1;
        self.call(Body::Post { seq: self.seq, text: text.into() }).map(drop)
    }

    fn show_new_messages(&mut self) -> Result<()> {
        loop {
            let posts = match self.call(Body::Read { after: self.position })? {
                Body::Messages { posts } if !posts.is_empty() => posts,
                Body::Forgotten { up_to } if up_to > self.position => {
                    writeln!(self.screen, "* the messages up to {up_to} are no longer kept")?;
                    self.position = up_to;
                    continue;
                }
                _ => return Ok(()),
            };
            for Post { client, text, time, .. } in posts {
                self.position = self.position.saturating_add(1);
                let (author, _) = client.rsplit_once('#').unwrap_or((&client, ""));
                let (h, m, s) = (time / 3_600_000 % 24, time / 60_000 % 60, time / 1000 % 60);
                writeln!(self.screen, "{} {h:02}:{m:02}:{s:02} {author}: {text}", self.position)?;
            }
        }
    }

    fn show_status(&mut self) -> io::Result<()> {
        self.servers.iter().try_for_each(|(id, address)| {
            match failover::status(&self.id, *address) {
                Some((term, Some(leader))) => {
                    writeln!(self.screen, "* {id}: {leader} leads term {term}")
                }
                Some((term, None)) => writeln!(self.screen, "* {id}: nobody leads term {term}"),
                None => writeln!(self.screen, "* {id} does not answer"),
            }
        })
    }

    /// Tries one server after another, until one gives a final answer.
    #[expect(clippy::disallowed_methods, reason = "the client has nothing else to do meanwhile")]
    fn call(&mut self, body: Body) -> Result<Body> {
        let (request, mut failures) = (Message { from: self.id.clone(), body }, 0);
        loop {
            let hint = match self.try_once(&request) {
                Ok(Message { body: Body::NotLeader { leader }, .. }) => leader,
                Ok(Message { body: Body::Error { reason }, .. }) => {
                    return Err(Error::Invalid(reason));
                }
                Ok(Message { from, body }) => {
                    if failures > 0 {
                        writeln!(self.screen, "* you are on {from}")?;
                    }
                    return Ok(body);
                }
                Err(_) => None,
            };
            failures += 1;
            if failures == self.servers.len() {
                writeln!(
                    self.screen,
                    "* waiting for a leader; a majority of the servers must run"
                )?;
            }
            let leader = self.servers.keys().position(|id| Some(id) == hint.as_ref());
            self.current = leader.unwrap_or((self.current + 1) % self.servers.len());
            // On the old connection, a late answer could be taken for that of the next request.
            self.connection = None;
            thread::sleep(POLL_INTERVAL);
            while self.unsent.len() < UNSENT_MAX
                && let Ok(line) = self.keyboard.try_recv()
            {
                self.take_line(line)?;
            }
        }
    }

    fn try_once(&mut self, request: &Message) -> Result<Message> {
        let address = *self.servers.values().nth(self.current).expect("there is a server");
        let socket = self.connection.take().map_or_else(|| wire::connect(address), Ok)?;
        wire::call(self.connection.insert(socket), request)
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use textbook::threads;

    use super::*;

    #[test]
    fn a_message_whose_confirmation_is_lost_appears_once() {
        let (real, _folder) = crate::server::tests::alone("n2");
        let relay = TcpListener::bind("127.0.0.1:0").unwrap();
        let servers = [("n1".into(), relay.local_addr().unwrap()), ("n2".into(), real)];
        // n1 passes requests on to n2, and dies when it should confirm a message.
        let n1 = threads::spawn("n1", move || {
            let mut upstream = Client::new("", [("n2".into(), real)].into(), io::sink());
            let (socket, _) = relay.accept().unwrap();
            while let Ok(Message { from, body }) = wire::receive(&socket) {
                upstream.id = from;
                match upstream.call(body).unwrap() {
                    Body::Posted { .. } => break,
                    body => drop(wire::send(&socket, &Message { from: "n1".into(), body })),
                }
            }
        });
        let mut client = Client::new("alice", servers.into(), Vec::new());
        client.run(&b"One\n\x1b\nTwo\n"[..]).unwrap();
        n1.unwrap().join().unwrap();
        let screen = String::from_utf8(client.screen).unwrap();
        let texts: Vec<_> =
            screen.lines().filter_map(|line| line.split(" alice: ").nth(1)).collect();
        assert_eq!(texts, ["One", "Two"]);
        assert!(screen.contains("* you are on n2") && screen.contains("! a text"), "{screen}");
    }

    #[test]
    fn status_is_answered_while_a_text_waits() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let servers = [("n1".into(), listener.local_addr().unwrap())];
        // n1 confirms nothing until it has been asked for its status.
        let (asked, questions) = crossbeam_channel::unbounded();
        let serve = move |socket| {
            while let Ok(Message { body, .. }) = wire::receive(&socket) {
                let body = match body {
                    Body::GetStatus => {
                        asked.send(()).unwrap();
                        Body::Status { term: 7, leader: None }
                    }
                    Body::Post { .. } if questions.is_empty() => Body::NotLeader { leader: None },
                    Body::Post { seq, .. } => Body::Posted { seq, position: 1 },
                    _ => Body::Messages { posts: Vec::new() },
                };
                let _ = wire::send(&socket, &Message { from: "n1".into(), body });
            }
        };
        wire::start_accepting(listener, serve).unwrap();
        let mut client = Client::new("alice", servers.into(), Vec::new());
        client.run(&b"One\nTwo\n/status\n"[..]).unwrap();
        assert_eq!(client.seq, 2);
        assert!(String::from_utf8(client.screen).unwrap().contains("nobody leads term 7"));
    }
}
