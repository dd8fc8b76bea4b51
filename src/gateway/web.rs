//! HTTP on the port that all protocols share: the page for browsers, `/health` and `/metrics`.
//!
//! ```text
//!   GET /chat/main.js ──▶ head read ──▶ Host and Origin are of this cluster? ──▶ answer, then the next request
//!   GET /ws           ──▶       the same        ──▶ 101 ──▶ WebSocket frames: an ordinary session from here on
//!   GET /ws/trace     ──▶       the same        ──▶ 101 ──▶ the events of this server, until the page leaves ([`stream`])
//! ```
//!
//! Each connection has a thread, which answers one request after the other. Its reads and writes block, but have a deadline. It does not
//! hold the node's lock: it answers from a cached status, which is at most [`STATUS_AGE_MAX`] old.
//!
//! Any website that a user visits can make the browser send requests to servers on the same machine or network. So the header Host must
//! name this server. If a page sent the request, the page must belong to this cluster ([`hosts`]).

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: requests have deadlines"
)]

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::domain::content::Status;
use crate::network::TCPConnection;
use crate::trace::live::Watch;

mod files;
pub mod hosts;
mod metrics;
pub mod request;
mod response;
mod stream;

use hosts::Hosts;
use request::{Fault, Method, Request};
use response::Response;

/// The time limit for receiving a request, and for sending an answer.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The least time between two answers, over all connections.
const TURN: Duration = Duration::from_micros(500);

/// The kernel's buffer for answers. By default it grows to megabytes for a client that does not read.
const UNSENT_BYTES: usize = 32 * 1024;

/// The maximum age of the cached status. So even many requests cannot keep the node busy.
const STATUS_AGE_MAX: Duration = Duration::from_millis(200);

/// The WebSocket with the events of this server.
const TRACE_PATH: &str = "/ws/trace";

/// How a connection continues after HTTP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Served {
    /// It ends.
    Closed,
    /// As a WebSocket with the messages that any client sends.
    Messages,
    /// As a WebSocket with the lines of an IRC client.
    Irc,
}

/// The gateway of one server.
#[derive(Debug, Default)]
pub struct WebGateway {
    /// The operator's names for the servers, with or without a port.
    names: Vec<String>,
    /// Whether only users of this machine can reach the server.
    is_private: bool,
    /// Whether the servers take clients of other machines only with TLS.
    needs_tls: bool,
    status: Mutex<Option<(Instant, Arc<Status>)>>,
    /// When the last request was answered, or will be.
    last_turn: Mutex<Option<Instant>>,
}

impl WebGateway {
    /// A gateway for a cluster whose servers have these `names` besides their addresses. `is_private` says that only users of this machine
    /// can reach the server, and `needs_tls` that those of other machines must use TLS.
    pub fn new(names: Vec<String>, is_private: bool, needs_tls: bool) -> Self {
        Self { names, is_private, needs_tls, ..Self::default() }
    }

    /// Serves requests on `conn` until the client closes the connection, is silent for too long, or sends an invalid request. With
    /// `is_for_irc`, it serves only IRC clients. `look` returns a status without names of rooms and users. `watch` starts a
    /// stream of the server's events, unless there are too many. It is told whether the page is a stranger's.
    pub fn serve(
        &self,
        conn: &TCPConnection,
        is_for_irc: bool,
        look: impl Fn() -> Status,
        watch: impl Fn(bool) -> Option<Watch>,
    ) -> Served {
        self.try_serve(conn, is_for_irc, &look, &watch).unwrap_or_else(|error| {
            log::debug!("HTTP with {} ends: {error}", conn.peer());
            Served::Closed
        })
    }

    fn try_serve(
        &self,
        conn: &TCPConnection,
        is_for_irc: bool,
        look: &impl Fn() -> Status,
        watch: &impl Fn(bool) -> Option<Watch>,
    ) -> io::Result<Served> {
        loop {
            let Some(request) = receive(conn)? else { return Ok(Served::Closed) };
            // This is short: only the few readers that may compute get here.
            std::thread::sleep(self.take_turn(Instant::now()));
            let for_chat = request.as_ref().ok().filter(|request| request.path != TRACE_PATH);
            let irc_protocol = for_chat.and_then(|request| request.irc_protocol);
            let response = match &request {
                Ok(_) if is_for_irc && irc_protocol.is_none() => {
                    Response::text(403, "This port is for IRC clients.".into())
                }
                Ok(request) => self.answer(request, &self.status(look)),
                Err(fault) => Response::of_fault(*fault),
            };
            let is_head = matches!(&request, Ok(request) if request.method == Method::Head);
            let goes_on = matches!(&request, Ok(request) if request.keeps_alive);
            if !response.is_upgrade() {
                let _ = socket2::SockRef::from(conn.socket()).set_send_buffer_size(UNSENT_BYTES);
            }
            conn.write_raw(&response.to_bytes(is_head, goes_on), REQUEST_TIMEOUT)?;
            if response.is_upgrade() && request.is_ok_and(|request| request.path == TRACE_PATH) {
                stream::stream(conn, watch(!self.shows_all(look)), || self.shows_all(look))?;
                return Ok(Served::Closed);
            }
            if response.is_upgrade() {
                conn.set_read_timeout(None)?;
                conn.upgrade(irc_protocol == Some("binary.ircv3.net"))?;
                return Ok(if irc_protocol.is_some() { Served::Irc } else { Served::Messages });
            }
            if !goes_on {
                return Ok(Served::Closed);
            }
        }
    }

    /// How long a request has to wait. Anybody can send thousands at once, and side by side they would leave no processor time for
    /// heartbeats.
    fn take_turn(&self, now: Instant) -> Duration {
        let mut last = self.last_turn.lock();
        let turn = last.map_or(now, |last| now.max(last + TURN));
        *last = Some(turn);
        turn - now
    }

    fn answer(&self, request: &Request, status: &Status) -> Response {
        let hosts = Hosts { names: &self.names, status, needs_tls: self.needs_tls };
        if let Err(reason) = hosts.check(request.host.as_deref(), request.origin.as_deref()) {
            return Response::text(403, reason);
        }
        let is_for_irc = request.irc_protocol.is_some() && request.path != TRACE_PATH;
        if is_for_irc || ["/ws", TRACE_PATH].contains(&&*request.path) {
            return Response::upgrade(request);
        }
        if request.method == Method::Other {
            return Response::text(405, "Only GET and HEAD are served.".into());
        }
        match request.path.as_str() {
            "/health" => match &status.not_ready {
                None => Response::text(200, "ready".into()),
                Some(reason) => Response::text(503, format!("not ready: {reason}")),
            },
            "/metrics" => Response::metrics(metrics::text(status)),
            "/cluster/servers" => Response::servers(status),
            path => match files::find(path) {
                Some((file, is_fixed)) => Response::file(file, is_fixed, request, &hosts),
                None => Response::text(404, "There is no such page. The chat is at /".into()),
            },
        }
    }

    /// Whether the page of the cluster shows texts and names, which private rooms must not have there.
    fn shows_all(&self, look: &impl Fn() -> Status) -> bool {
        let has_accounts = || self.status(look).limits.get("accounts").is_some_and(|it| it.now > 0);
        self.is_private && !has_accounts()
    }

    /// The cached status, renewed if it is too old. During the renewal the lock is free, and other requests get the old status.
    fn status(&self, look: &impl Fn() -> Status) -> Arc<Status> {
        if let Some((at, status)) = &mut *self.status.lock() {
            if at.elapsed() < STATUS_AGE_MAX {
                return Arc::clone(status);
            }
            *at = Instant::now();
        }
        let status = Arc::new(look());
        *self.status.lock() = Some((Instant::now(), Arc::clone(&status)));
        status
    }
}

/// Receives the next request, or its fault. `None` if the client closed the connection or was silent for too long.
fn receive(conn: &TCPConnection) -> io::Result<Option<Result<Request, Fault>>> {
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    let received = conn.receive_raw(|bytes| {
        let rest = deadline.saturating_duration_since(Instant::now());
        // If this fails, the read fails, too.
        let _ = conn.set_read_timeout(Some(rest.max(Duration::from_millis(1))));
        let parsed = Request::parse(bytes).map(|(request, length)| (Some(request), length));
        parsed.or(rest.is_zero().then_some((None, 0)))
    });
    match received {
        Err(error) if error.kind() == ErrorKind::TimedOut => Ok(None),
        received => received.map(Option::flatten),
    }
}

/// Answers a client that must use TLS and does not.
pub fn refuse_plain(conn: &TCPConnection) {
    let text = "This server accepts only encrypted connections: use https:// in the address.";
    let refusal = Response::text(403, text.into()).to_bytes(false, false);
    if let Err(error) = conn.write_raw(&refusal, REQUEST_TIMEOUT) {
        log::debug!("cannot answer {}: {error}", conn.peer());
    }
}

#[cfg(test)]
mod tests;
