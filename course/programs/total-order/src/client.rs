//! A line-based client. When its connection ends, it catches up at the next node.

use std::io::{self, BufReader, Write};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, after, bounded, never, select};
use textbook::domain::Message as Envelope;
use textbook::error::Result;
use textbook::network::{ConnectionManager, TCPConnection};
use textbook::threads;

use crate::Message;
use crate::message::CLIENT;
use crate::transport::TransportLayer;

/// How long the client still listens after its input has ended. The protocol has no acknowledgement
/// for which it could wait.
const LINGER: Duration = Duration::from_secs(1);

/// Chats until the input ends, or no node is left.
pub(crate) fn run(name: &str, nodes: &[SocketAddr]) -> Result<()> {
    let mut lines = textbook_wire::start_keyboard(BufReader::new(io::stdin()))?;
    let (mut end, mut last_seq) = (never(), 0);
    let (mut conn, mut inbox) = connect(nodes, last_seq)?;
    loop {
        select! {
            recv(inbox) -> envelope => if let Ok(envelope) = envelope {
                show(&line_of(&envelope, &mut last_seq))?;
            } else {
                (conn, inbox) = connect(nodes, last_seq)?;
            },
            recv(lines) -> line => match line.as_deref() {
                Err(_) => (lines, end) = (never(), after(LINGER)),
                Ok(text) => {
                    let chat = Message::Chat(CLIENT, format!("<{name}> {text}")).seal(CLIENT);
                    conn.send(&chat).or_else(|error| show(&format!("! not sent: {error}")))?;
                }
            },
            recv(end) -> _ => return Ok(()),
        }
    }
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

fn line_of(envelope: &Envelope, last_seq: &mut u64) -> String {
    match Message::open(envelope) {
        Ok((_, Message::SeqChat(entry))) => {
            *last_seq = entry.seq_no;
            entry.to_string()
        }
        Ok((_, other)) => format!("! unexpected: {other:?}"),
        Err(error) => format!("! {error}"),
    }
}

fn show(line: &str) -> Result<()> {
    Ok(writeln!(io::stdout(), "{line}")?)
}

#[cfg(test)]
mod tests {
    use textbook::error::Error;

    use super::*;
    use crate::Entry;

    #[test]
    fn only_an_entry_moves_the_position() {
        let (entry, mut last_seq) = (Message::SeqChat(Entry::new(42, 1, 1, "hi")).seal(3), 0);
        assert_eq!(line_of(&entry, &mut last_seq), "[seq=42] node_1: hi");
        assert_eq!(
            line_of(&Envelope::error("3", &Error::Invalid("no".into())), &mut last_seq),
            "! no"
        );
        assert_eq!(last_seq, 42);
    }
}
