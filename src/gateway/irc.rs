//! IRC, so that people can use the clients that they have.
//!
//! ```text
//!   JOIN #lobby ───▶ Session ── JOIN_ROOM, STATUS ──▶ server        a command becomes the messages that any client sends
//!   :n1 366 …   ◀─── Session ◀── ACK, STATUS ── Client ◀── server   their answers become the answer to the command
//!   :bob PRIVMSG ◀───────────────── CHAT ────── Client ◀── server   what others do becomes a line
//! ```
//!
//! An IRC connection is an ordinary session. `#lobby` is the room `lobby`, and the account is the nick. The thread that reads the connection carries
//! out one command after the other, and waits for the answers of the server. So answers leave in the order of the commands. Only messages
//! to one channel, without a label, do not wait for each other.
//!
//! The promises of the server apply here, too:
//!
//! * `echo-message` and the labelled answer to a PRIVMSG come when the message is as durable as the design guarantees.
//! * PONG comes after everything that was committed when PING arrived. If that takes more than 5 s, the connection ends with ERROR, so that
//!   the client tries another server.

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: clients register in time, and answers are not late"
)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::network::outgoing::is_timeout;
use crate::network::{Batch, TCPConnection};

mod account;
mod capabilities;
mod client;
#[cfg(any(test, fuzzing))]
mod fake;
mod further_lines;
mod history;
mod info;
mod line;
mod messages;
mod modes;
mod people;
mod quotations;
mod quotes;
mod registration;
mod render;
mod reply;
mod revisions;
mod rooms;
mod session;
mod split;
mod users;

use capabilities::Capabilities;
use client::Client;
pub use line::Line;
use line::{LINE_BYTES_MAX, is_too_long};
use render::Names;
use session::Session;

/// The name and version of this program.
const VERSION: &str = concat!("roundtable-", env!("CARGO_PKG_VERSION"));

/// The time limit for registration.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(60);

/// The gateway of one server.
#[derive(Debug)]
pub(crate) struct IrcGateway {
    names: Names,

    offered: Capabilities,
}

/// The server behind the gateway, and the connection of one client.
pub trait Link {
    /// Prepares the server for a CLIENT_JOIN from this connection.
    fn open(&self);

    /// Whether the client of another session uses the user name `name` now.
    fn is_in_use(&self, name: &str) -> bool;

    /// Passes messages of the client to the server. Blocks while the server lets them wait.
    fn pass_on(&self, messages: &Batch);

    /// Waits for the next message of the server, at most until `deadline`. False if the connection is closing.
    fn wait(&self, deadline: Instant) -> bool;

    /// Queues a line for the client.
    fn send(&self, line: &[u8]);
}

impl IrcGateway {
    /// The gateway of the server `server` in the cluster `cluster`.
    pub(crate) fn new(server: &str, cluster: &str) -> Self {
        Self { names: Names::new(server, cluster), offered: Capabilities::ALL }
    }

    /// Offers clients only what a server has: a replicated log, and passwords.
    pub(crate) fn offering(self, has_log: bool, has_passwords: bool) -> Self {
        Self { offered: Capabilities::of_server(has_log, has_passwords), ..self }
    }

    /// Links to messages lead to the chat page at the address `page`.
    pub(crate) fn linking_to(mut self, page: String) -> Self {
        self.names.page = page;
        self
    }

    /// Serves the client of `conn` until one of the two ends the connection. `link` leads to the server.
    pub(crate) fn serve(&self, conn: &TCPConnection, link: &dyn Link) {
        let prefix = hex::encode(fastrand::Rng::new().u64(..).to_be_bytes());
        let client = Client::new(self.names.clone(), &prefix).into();
        conn.translate_with(Arc::clone(&client) as _);
        let mut session = Session::new(&self.names, link, &client, prefix, self.offered);
        let registers_until = Instant::now() + REGISTRATION_TIMEOUT;
        let (mut is_cut, mut has_limit) = (false, true);
        loop {
            let received = conn.receive_raw(|bytes| {
                if has_limit {
                    has_limit = !session.is_registered();
                    let rest = registers_until.saturating_duration_since(Instant::now());
                    if has_limit && rest.is_zero() {
                        // It sends all the time, so no read times out.
                        conn.close();
                    }
                    let rest = has_limit.then(|| rest.max(Duration::from_millis(1)));
                    // If this fails, the read fails, too.
                    let _ = conn.set_read_timeout(rest);
                }
                take_lines(bytes)
            });
            if received.as_ref().is_err_and(is_timeout) {
                session.time_out();
            }
            let Ok(Some(lines)) = received else { break };
            let ended = lines.split_inclusive(|byte| *byte == b'\n').try_for_each(|line| {
                let was_cut = std::mem::replace(&mut is_cut, !line.ends_with(b"\n"));
                // The rest of a line that was refused says nothing.
                if was_cut { Ok(()) } else { session.take_line(line) }
            });
            if ended.is_err() {
                break;
            }
            session.pass_on_chats();
            conn.flush();
        }
        session.leave();
        conn.flush();
    }
}

/// Takes the whole lines in `bytes`, or a part of a line that is too long.
fn take_lines(bytes: &[u8]) -> Option<(Vec<u8>, usize)> {
    let end = bytes.iter().rposition(|byte| *byte == b'\n').map(|at| at + 1);
    let end = end.or((bytes.len() > LINE_BYTES_MAX + 2).then_some(bytes.len()))?;
    Some((bytes[..end].to_vec(), end))
}

/// Answers a client that must use TLS and does not.
pub(crate) fn refuse_plain(conn: &TCPConnection) {
    let text = "ERROR :This server accepts only encrypted connections: use TLS\r\n";
    if let Err(error) = conn.write_raw(text.as_bytes(), Duration::from_secs(1)) {
        log::debug!("cannot answer {}: {error}", conn.peer());
    }
}

/// Lets a client send `data` to a server that answers everything, and then get it as a text, for the fuzzer. Returns what the client gets.
#[cfg(any(test, fuzzing))]
pub(crate) fn play(data: &[u8]) -> String {
    fake::Fake::play(data) + &fake::Fake::tell(&String::from_utf8_lossy(data))
}

#[cfg(test)]
mod tests;
