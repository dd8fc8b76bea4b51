//! A line-based client. When its connection ends, it catches up at the next node.
//!
//! The protocol has no acknowledgement, but a client gets its own lines back with their numbers. So
//! the client can name each line that the protocol has lost.

use std::collections::VecDeque;
use std::io::{self, BufReader, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, after, bounded, never, select_biased};
use textbook::domain::{Message as Envelope, names};
use textbook::error::{Error, Result};
use textbook::network::{ConnectionManager, TCPConnection};
use textbook::threads;

use crate::Message;
use crate::message::CLIENT;
use crate::transport::TransportLayer;

/// How long the client waits for the next of its lines to come back.
const PATIENCE: Duration = Duration::from_secs(5);

/// Chats until the input ends, or no node is left. A line that was not delivered is an error.
pub(crate) fn run(name: &str, nodes: &[SocketAddr]) -> Result<()> {
    let mut client = Client::default();
    let result = chat(&mut client, name, nodes);
    client.give_up(client.unconfirmed.len());
    client.flush().and(result)?;
    match client.lost {
        0 => Ok(()),
        lost => Err(Error::Invalid(format!("lines that were not delivered: {lost}"))),
    }
}

fn chat(client: &mut Client, name: &str, nodes: &[SocketAddr]) -> Result<()> {
    let mut lines = textbook_wire::start_keyboard(BufReader::new(io::stdin()))?;
    let (mut conn, mut inbox) = connect(nodes, client.last_seq)?;
    let (mut timeout, mut has_input) = (never(), true);
    while has_input || !client.has_history || !client.unconfirmed.is_empty() {
        select_biased! {
            recv(inbox) -> envelope => match envelope {
                Ok(envelope) if client.receive(&envelope) => timeout = after(PATIENCE),
                Ok(_) => {}
                Err(_) => (conn, inbox) = connect(nodes, client.last_seq)?,
            },
            recv(timeout) -> _ => {
                client.give_up(client.unconfirmed.len());
                if !has_input {
                    break;
                }
            },
            recv(lines) -> line => {
                if client.unconfirmed.is_empty() {
                    timeout = after(PATIENCE);
                }
                match line {
                    Err(_) => (lines, has_input) = (never(), false),
                    Ok(text) => client.write(format!("<{name}> {text}"), |chat| conn.send(chat)),
                }
            },
        }
        client.flush()?;
    }
    Ok(())
}

/// Connects to the first node that accepts. The channel closes when that connection ends.
fn connect(
    nodes: &[SocketAddr],
    last_seq: u64,
) -> Result<(Arc<TCPConnection>, Receiver<Envelope>)> {
    for addr in nodes {
        let Ok(conn) = TransportLayer::connect(*addr) else { continue };
        if conn.send(&Message::CatchupReq(last_seq).seal(CLIENT)).is_ok() {
            show(&format!("* connected to {addr}"))?;
            let (reader, (received, inbox)) = (Arc::clone(&conn), bounded(0));
            threads::spawn("reader", move || {
                let _ =
                    ConnectionManager::listen_to_connection(&reader, |it| _ = received.send(it));
            })?;
            return Ok((conn, inbox));
        }
    }
    Err(io::Error::other(format!("no node answers at {nodes:?}")).into())
}

fn show(line: &str) -> Result<()> {
    Ok(writeln!(io::stdout(), "{line}")?)
}

/// What the client has got and written.
#[derive(Default)]
struct Client {
    last_seq: u64,
    /// Whether the first catch-up has ended. An equal line in that history is from an earlier run.
    has_history: bool,
    /// The texts that have not come back, the oldest first.
    unconfirmed: VecDeque<String>,
    /// How many texts were not delivered.
    lost: usize,
    /// The lines to show next.
    output: Vec<String>,
}

impl Client {
    fn write(&mut self, text: String, send: impl FnOnce(&Envelope) -> Result<()>) {
        let chat = Message::Chat(CLIENT, text.clone()).seal(CLIENT);
        match names::check_text(&text).and_then(|()| send(&chat)) {
            Ok(()) => self.unconfirmed.push_back(text),
            Err(error) => {
                self.output.push(format!("! {error}"));
                self.report(&text);
            }
        }
    }

    /// Returns whether the message is one for which the client has waited.
    fn receive(&mut self, envelope: &Envelope) -> bool {
        match Message::open(envelope) {
            Ok((_, Message::SeqChat(entry))) => {
                self.last_seq = entry.seq_no;
                let is_awaited = !self.has_history || self.confirm(&entry.text);
                self.output.push(entry.to_string());
                return is_awaited;
            }
            Ok((_, Message::CatchupReq(_))) => self.has_history = true,
            Ok((_, other)) => self.output.push(format!("! unexpected: {other:?}")),
            Err(error) => {
                // A node's refusal ends with the text, so it names that line already.
                let error = error.to_string();
                let refused = self.unconfirmed.iter().position(|text| error.ends_with(text));
                self.lost +=
                    usize::from(refused.and_then(|at| self.unconfirmed.remove(at)).is_some());
                self.output.push(format!("! {error}"));
            }
        }
        false
    }

    /// One client's lines reach a leader in their order. So those before `text` are lost.
    fn confirm(&mut self, text: &str) -> bool {
        let Some(earlier) = self.unconfirmed.iter().position(|own| own == text) else {
            return false;
        };
        self.give_up(earlier);
        self.unconfirmed.pop_front();
        true
    }

    /// Names the oldest `count` unconfirmed lines, and no longer waits for them.
    fn give_up(&mut self, count: usize) {
        for text in Vec::from_iter(self.unconfirmed.drain(..count)) {
            self.report(&text);
        }
    }

    fn report(&mut self, text: &str) {
        self.lost += 1;
        self.output.push(format!("! not delivered: {}", text.replace(char::is_control, " ")));
    }

    fn flush(&mut self) -> Result<()> {
        self.output.drain(..).try_for_each(|line| show(&line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Entry;

    fn entry(seq_no: u64, text: &str) -> Envelope {
        Message::SeqChat(Entry::new(seq_no, 1, 1, text)).seal(3)
    }

    fn client_that_wrote(texts: &[&str]) -> Client {
        let mut client = Client { has_history: true, ..Client::default() };
        texts.iter().for_each(|text| client.write(text.to_string(), |_| Ok(())));
        client
    }

    #[test]
    fn a_line_that_a_later_one_overtakes_is_named() {
        let mut client = client_that_wrote(&["<a> 1", "<a> 2", "<a> 3"]);
        assert!(!client.receive(&entry(41, "<b> 1")) && client.receive(&entry(42, "<a> 2")));
        let shown = ["[seq=41] node_1: <b> 1", "! not delivered: <a> 1", "[seq=42] node_1: <a> 2"];
        assert_eq!(client.output, shown);
        assert_eq!((client.last_seq, client.lost), (42, 1));
        assert_eq!(client.unconfirmed, ["<a> 3"]);
    }

    #[test]
    fn an_equal_line_in_the_history_confirms_nothing() {
        let mut client = Client { has_history: false, ..client_that_wrote(&["<a> hi"]) };
        client.receive(&entry(1, "<a> hi"));
        client.receive(&Message::CatchupReq(0).seal(3));
        assert_eq!(client.unconfirmed, ["<a> hi"]);
        client.receive(&entry(2, "<a> hi"));
        assert_eq!((client.unconfirmed.len(), client.lost), (0, 0));
    }

    #[test]
    fn a_refused_line_is_named_once_and_moves_no_position() {
        let mut client = client_that_wrote(&["<a> 1", "<a> 2"]);
        client.receive(&Envelope::error("3", &Error::Invalid("no: <a> 2".into())));
        assert_eq!(client.output, ["! no: <a> 2"]);
        assert_eq!((client.last_seq, client.lost), (0, 1));
        assert_eq!(client.unconfirmed, ["<a> 1"]);
    }
}
