//! A client that reconnects.
//!
//! After a timeout it cannot know whether its message was committed. So it repeats the message under
//! the same number until a leader confirms it, and only then sends the next one.

use std::io::{self, BufRead, Write};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, bounded};
use textbook::domain::names;
use textbook::error::{Error, Result};
use textbook::threads;

use crate::failover;
use crate::message::{Body, Message, Post};
use crate::network::{self, Addresses};

/// The pause between two attempts, and between two requests for new messages.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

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
    screen: W,
}

impl<W: Write> Client<W> {
    pub(crate) fn new(name: &str, servers: Addresses, screen: W) -> Client<W> {
        let id = format!("{name}#{}", names::random_id());
        Client { id, servers, current: 0, connection: None, seq: 0, position: 0, screen }
    }

    /// Chats until the input ends. Lines that are typed during a failover wait in the channel.
    pub(crate) fn run(&mut self, input: impl BufRead + Send + 'static) -> Result<()> {
        let (sender, lines) = bounded(64);
        threads::spawn("keyboard", move || {
            input.split(b'\n').map_while(io::Result::ok).all(|line| sender.send(line).is_ok());
        })?;
        loop {
            self.show_new_messages()?;
            match lines.recv_timeout(POLL_INTERVAL) {
                Ok(line) => match String::from_utf8_lossy(&line).trim_end() {
                    "" => {}
                    "/quit" => return Ok(()),
                    "/status" => self.show_status()?,
                    text => self.post(text)?,
                },
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }

    fn post(&mut self, text: &str) -> Result<()> {
        if let Err(error) = names::check_text(text) {
            return Ok(writeln!(self.screen, "! {error}")?);
        }
        self.seq += 1;
        self.call(Body::Post { seq: self.seq, text: text.into() }).map(drop)
    }

    fn show_new_messages(&mut self) -> Result<()> {
        while let Body::Messages { posts } = self.call(Body::Read { after: self.position })?
            && !posts.is_empty()
        {
            for Post { client, text, time, .. } in posts {
                self.position += 1;
                let (author, _) = client.rsplit_once('#').unwrap_or((&client, ""));
                let (h, m, s) = (time / 3_600_000 % 24, time / 60_000 % 60, time / 1000 % 60);
                writeln!(self.screen, "{} {h:02}:{m:02}:{s:02} {author}: {text}", self.position)?;
            }
        }
        Ok(())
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
        }
    }

    fn try_once(&mut self, request: &Message) -> Result<Message> {
        let address = *self.servers.values().nth(self.current).expect("there is a server");
        let socket = self.connection.take().map_or_else(|| network::connect(address), Ok)?;
        network::call(self.connection.insert(socket), request)
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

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
            while let Ok(Message { from, body }) = network::receive(&socket) {
                upstream.id = from;
                match upstream.call(body).unwrap() {
                    Body::Posted { .. } => break,
                    body => drop(network::send(&socket, &Message { from: "n1".into(), body })),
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
}
