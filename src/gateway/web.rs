//! HTTP on the port that all protocols share: the page for browsers, `/health` and `/metrics`.
//!
//! ```text
//!   GET /chat/main.js ──▶ head read ──▶ Host and Origin are of this cluster? ──▶ answer, then the next request
//!   GET /ws           ──▶       the same        ──▶ 101 ──▶ WebSocket frames: an ordinary session from here on
//!   GET /ws/trace     ──▶       the same        ──▶ 101 ──▶ the events of this server, until the page leaves ([`stream`])
//!   POST /api/v1/…    ──▶ a token is its proof ──▶ the HTTP API, in `gateway::api`
//! ```
//!
//! Each connection has a thread, which answers one request after the other. Its reads and writes block, but have a deadline. It does not
//! hold the node's lock: it answers from a cached status, which is at most [`STATUS_AGE_MAX`] old.
//!
//! Any website that a user visits can make the browser send requests to servers on the same machine or network. So the header Host must
//! name this server. If a page sent the request, the page must belong to this cluster ([`hosts`]). Only scripts and styles are served to
//! any page: they are no secret, and without its scripts a page could not say what is wrong.

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: requests have deadlines"
)]

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ipnet::IpNet;
use parking_lot::Mutex;

use super::api::{self, Seats, Server};
use crate::network::tls::PrivateCertificates;
use crate::network::{TCPConnection, TlsSettings};
use crate::protocol::content::ClusterStatus;
use crate::trace::live::Watch;

mod assets;
pub(crate) mod body;
mod bundle;
mod certificate;
mod emoji;
mod files;
mod guide;
pub mod hosts;
mod manifest;
mod metrics;
#[cfg(test)]
mod page_types_test;
mod proxies;
pub mod request;
pub(super) mod response;
mod stream;
pub(crate) mod transfer;

use body::Body;
use hosts::KnownHosts;
use proxies::{Mistake, Warnings};
use request::{Fault, Head, Method};
use response::{NO_UPGRADE, Response};

/// The time limit for receiving a request, and for sending an answer.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The least time between two answers to strangers, over all connections.
const TURN: Duration = Duration::from_micros(500);

/// The maximum age of the cached status. So even many requests cannot keep the node busy.
const STATUS_AGE_MAX: Duration = Duration::from_millis(200);

/// How long a browser refuses plain HTTP for the chat's name: 30 days after its last visit.
const HTTPS_ONLY: &str = "max-age=2592000";

/// The WebSocket with the events of this server.
const TRACE_PATH: &str = "/ws/trace";

/// The answer to a client that must use TLS and does not.
const USE_TLS: &str =
    "This server accepts only encrypted connections: use https:// in the address.";

/// How a connection continues after HTTP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Served {
    /// It ends.
    Closed,
    /// As a WebSocket with the messages that any client sends.
    Messages,
    /// As a WebSocket with the lines of an IRC client.
    Irc,
}

/// How a request with a token or a ticket has ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Answered {
    /// Whether another request may follow.
    pub(super) goes_on: bool,
    /// Whether no session stands behind it. A session pays for its requests with [its share](crate::server::core::limits).
    pub(super) is_of_stranger: bool,
}

/// What a connection may ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Everything,
    /// It came to the port for IRC.
    Irc,
    /// It should use TLS and does not. It gets only what a browser needs to trust the server.
    Certificate,
}

/// The gateway of one server.
#[derive(Debug, Default)]
pub(crate) struct WebGateway {
    /// The operator's names for the servers, with or without a port.
    names: Vec<String>,
    /// Whether only users of this machine can reach the server.
    is_private: bool,
    /// Whether the servers take clients of other machines only with TLS.
    needs_tls: bool,
    /// Whether the page begins with the form for a password.
    refuses_guests: bool,
    /// The proxies whose `X-Forwarded-For` is believed.
    trusted_proxies: Vec<IpNet>,
    /// The authority that people can install, if browsers get its certificates.
    private: Option<Arc<PrivateCertificates>>,
    warnings: Warnings,
    seats: Seats,
    status: Mutex<Option<(Instant, Arc<ClusterStatus>)>>,
    /// When the last request of a stranger was answered, or will be.
    last_turn: Mutex<Option<Instant>>,
}

impl WebGateway {
    /// A gateway for a cluster whose servers have these `names` besides their addresses. `is_private` says that only users of this machine
    /// can reach the server, and `needs_tls` that those of other machines must use TLS.
    pub(crate) fn new(names: Vec<String>, is_private: bool, needs_tls: bool) -> Self {
        Self { names, is_private, needs_tls, ..Self::default() }
    }

    /// The gateway of a server with these settings for `tls`, behind the `trusted_proxies`.
    pub(crate) fn with(self, tls: &TlsSettings, trusted_proxies: Vec<IpNet>) -> Self {
        Self {
            trusted_proxies,
            private: tls.accepts.as_ref().and_then(|tls| tls.private().cloned()),
            ..self
        }
    }

    /// The gateway of a server that was started with `--guests no`, or without.
    pub(crate) fn refusing_guests(self, refuses_guests: bool) -> Self {
        Self { refuses_guests, ..self }
    }

    /// Lets the cluster's own authority vouch for the chat's address `url`.
    pub(crate) fn certify(&self, url: &str) {
        self.private.iter().for_each(|it| it.add(hosts::name_in(url).trim_matches(['[', ']'])));
    }

    /// Whether this server has the page `/certificate`.
    fn offers_authority(&self) -> bool {
        self.private.is_some()
    }

    /// Serves requests on `conn` until the client closes it, is silent for too long, or sends an invalid request. The `server` may have
    /// accounts and files. `look` returns a status without names of rooms and users. `watch` starts a stream of the server's events, unless
    /// there are too many. It is told whether the page is a stranger's.
    pub(crate) fn serve_with(
        &self,
        conn: &TCPConnection,
        access: Access,
        server: Option<&dyn Server>,
        look: impl Fn() -> ClusterStatus,
        watch: impl Fn(bool) -> Option<Watch>,
    ) -> Served {
        self.try_serve(conn, access, server, &look, &watch).unwrap_or_else(|error| {
            log::debug!("HTTP with {} ends: {error}", conn.peer());
            Served::Closed
        })
    }

    fn try_serve(
        &self,
        conn: &TCPConnection,
        access: Access,
        server: Option<&dyn Server>,
        look: &impl Fn() -> ClusterStatus,
        watch: &impl Fn(bool) -> Option<Watch>,
    ) -> io::Result<Served> {
        let mut client = server.map(|server| api::Client::new(conn, server, &self.seats));
        loop {
            let Some(head) = receive(conn)? else { return Ok(Served::Closed) };
            let mut body = head.as_ref().ok().map(|head| Body::of(conn, head));
            if let (Ok(head), Some(body)) = (&head, &mut body)
                && let Some(served) =
                    self.serve_programs(conn, (head, body), access, client.as_mut())
            {
                let Answered { goes_on, is_of_stranger } = served?;
                if is_of_stranger {
                    self.wait_for_turn();
                }
                if goes_on {
                    continue;
                }
                // The account's session is not needed for the wait.
                drop(client);
                body.discard();
                return Ok(Served::Closed);
            }
            self.wait_for_turn();
            let request = head.as_ref().ok().map(|head| &head.request);
            let is_trace = request.is_some_and(|request| request.path == TRACE_PATH);
            let irc_protocol = request.and_then(|it| it.irc_protocol).filter(|_| !is_trace);
            let response = match (&head, access) {
                (Err(fault), _) => Response::of_fault(*fault),
                (Ok(_), Access::Irc) if irc_protocol.is_none() => {
                    Response::text(403, "This port is for IRC clients.".into())
                }
                (Ok(head), Access::Certificate) => self.answer_plain(head, look),
                (Ok(head), _) => self.answer(head, &self.status(look)),
            };
            let is_head = request.is_some_and(|request| request.method == Method::Head);
            let goes_on = request.is_some_and(|request| request.keeps_alive);
            if let (Ok(head), true) = (&head, response.is_upgrade()) {
                self.find_client(conn, head);
            } else {
                limit_unsent(conn);
            }
            conn.write_raw(&response.to_bytes(is_head, goes_on), REQUEST_TIMEOUT)?;
            if response.is_upgrade() && is_trace {
                stream::stream(conn, watch(!self.shows_all(look)), || self.shows_all(look))?;
                return Ok(Served::Closed);
            }
            if response.is_upgrade() {
                conn.set_read_timeout(None)?;
                conn.upgrade(irc_protocol == Some("binary.ircv3.net"))?;
                return Ok(if irc_protocol.is_some() { Served::Irc } else { Served::Messages });
            }
            if !goes_on {
                body.iter_mut().for_each(Body::discard);
                return Ok(Served::Closed);
            }
        }
    }

    /// Answers `head` if it has its own proof: a token, or the path of a file.
    fn serve_programs(
        &self,
        conn: &TCPConnection,
        (head, body): (&Head, &mut Body),
        access: Access,
        client: Option<&mut api::Client>,
    ) -> Option<io::Result<Answered>> {
        let path = &head.request.path;
        if api::has(path) && access != Access::Irc {
            self.find_client(conn, head);
            return Some(api::serve(conn, head, body, access, client));
        }
        if head.wants_web_socket && conn.is_translated() {
            // A proxy has reused a connection of the API. It tries again on a new one.
            return Some(Ok(Answered { goes_on: false, is_of_stranger: true }));
        }
        let client =
            client.filter(|_| access == Access::Everything && path.starts_with("/files/"))?;
        Some(transfer::serve(conn, head, body, client.server.files()))
    }

    /// Lets the request of a stranger wait. This is short: only the few readers that may compute get here.
    fn wait_for_turn(&self) {
        std::thread::sleep(self.take_turn(Instant::now()));
    }

    /// How long it has to wait. Anybody can send thousands at once, and side by side they would leave no processor time for
    /// heartbeats.
    fn take_turn(&self, now: Instant) -> Duration {
        let mut last = self.last_turn.lock();
        let turn = last.map_or(now, |last| now.max(last + TURN));
        *last = Some(turn);
        turn - now
    }

    /// Tells `conn` the address of its client, if it comes from a trusted proxy.
    fn find_client(&self, conn: &TCPConnection, head: &Head) {
        let peer = conn.peer().ip().to_canonical();
        match proxies::client(&self.trusted_proxies, peer, &head.forwarded_for) {
            Some(client) => conn.forward_for(client),
            None if head.is_proxied => self.warn(Mistake::UntrustedProxy, &format!(
                "All clients behind {peer} share its limits and its pause after wrong passwords. If it is your proxy, \
                 let it set X-Forwarded-For, and start the server with --trusted-proxy {peer}"
            )),
            None => {}
        }
    }

    fn warn(&self, mistake: Mistake, text: &str) {
        if self.warnings.is_due(mistake, Instant::now()) {
            log::warn!("HTTP: {text}");
        }
    }

    /// Answers a client that must use TLS and does not.
    fn answer_plain(&self, head: &Head, look: &impl Fn() -> ClusterStatus) -> Response {
        if !self.offers_authority() {
            return Response::text(403, USE_TLS.into());
        }
        if head.request.path.starts_with("/certificate") && head.request.irc_protocol.is_none() {
            return self.answer(head, &self.status(look));
        }
        let hint = "If your browser warns there, open /certificate here first.";
        Response::text(403, format!("{USE_TLS} {hint}"))
    }

    /// Refuses a request with a name or from a page that the server does not know.
    fn check(&self, hosts: &KnownHosts, request: &request::Request) -> Result<(), String> {
        let host = request.host.as_deref();
        hosts.check(host, None).inspect_err(|reason| self.warn(Mistake::UnknownHost, reason))?;
        let is_file = request.irc_protocol.is_none()
            && request.path.contains('.')
            && assets::find(&request.path).is_some();
        let origin = request.origin.as_deref().filter(|_| !is_file);
        hosts.check(host, origin).inspect_err(|reason| self.warn(Mistake::UnknownOrigin, reason))
    }

    fn answer(&self, head: &Head, status: &ClusterStatus) -> Response {
        let request = &head.request;
        let of_chat = status.operation.chat_url.as_deref().map(hosts::name_in);
        let mut names = self.names.clone();
        names.extend(of_chat.map(String::from));
        // A member that died before this server started is not among the servers, but its pages come here.
        names.extend(status.operation.unmet_members.iter().map(ToString::to_string));
        let hosts =
            KnownHosts { names: &names, servers: &status.servers, needs_tls: self.needs_tls };
        if let Err(reason) = self.check(&hosts, request) {
            return Response::text(403, reason);
        }
        let is_for_irc = request.irc_protocol.is_some() && request.path != TRACE_PATH;
        if is_for_irc || ["/ws", TRACE_PATH].contains(&&*request.path) {
            if head.wants_web_socket && request.web_socket_key.is_none() {
                self.warn(Mistake::NoUpgrade, NO_UPGRADE);
            }
            return Response::upgrade(request);
        }
        // The health checks of HAProxy use OPTIONS.
        if request.method == Method::Other
            && !(head.method == "OPTIONS" && request.path == "/health")
        {
            let text = "Only GET and HEAD are served here. Programs use /api/v1/openapi.json";
            return Response::text(405, text.into()).with_header("Allow", "GET, HEAD");
        }
        match request.path.as_str() {
            "/health" => match &status.not_ready {
                None => Response::text(200, "ready".into()),
                Some(reason) => Response::text(503, format!("not ready: {reason}")),
            },
            "/" if let Some(page) = page_of_successor(head, status) => {
                Response::text(307, page.clone())
                    .with_header("Location", &format!("{page}#from=old-server"))
            }
            "/metrics" => Response::metrics(metrics::text(status)),
            "/cluster/servers" => Response::servers(status),
            path if let Some(full_name) = path.strip_prefix("/user-name/") => {
                Response::user_name(full_name)
            }
            path if certificate::has(path) => {
                certificate::answer(head, self.private.as_deref(), status)
            }
            path => match assets::find(path) {
                Some((file, is_fixed)) => {
                    let facts = assets::Facts {
                        takes_guests: status.operation.takes_guests.unwrap_or(!self.refuses_guests),
                        is_proxied: head.is_proxied,
                        offers_authority: self.offers_authority(),
                        has_accounts: status.order.is_some(),
                    };
                    if path == "/manifest.webmanifest" {
                        let (team, logo) = (&status.operation.team, &status.operation.logo);
                        let body = manifest::of_team(&file.bytes(facts), team, logo);
                        return Response::new(200, file.media_type(), body);
                    }
                    let response = Response::file(&file, facts, is_fixed, head, &hosts);
                    if path == "/" && self.insists_on_https(head, status) {
                        return response.with_header("Strict-Transport-Security", HTTPS_ONLY);
                    }
                    response
                }
                None => Response::text(404, "There is no such page. The chat is at /".into()),
            },
        }
    }

    /// Whether the browser should use only HTTPS for the name in `head`. That affects all ports of the name, so the chat must have the
    /// default port. With the cluster's own certificate authority, people need plain HTTP to fetch a new one.
    fn insists_on_https(&self, head: &Head, status: &ClusterStatus) -> bool {
        let url = status.operation.chat_url.as_deref().unwrap_or_default();
        let name = hosts::name_in(url);
        let is_name =
            |host: &str| host.strip_suffix(":443").unwrap_or(host).eq_ignore_ascii_case(name);
        url.strip_prefix("https://").is_some_and(|rest| is_name(rest.trim_end_matches('/')))
            && !hosts::is_loopback(name)
            && head.request.host.as_deref().is_some_and(is_name)
            // RFC 6797 forbids the header without TLS. A proxy has its own.
            && (head.is_proxied || head.is_encrypted)
            && (head.is_proxied || status.operation.acme.is_some() || !self.offers_authority())
    }

    /// Whether the page of the cluster shows texts and names, which private rooms must not have there.
    fn shows_all(&self, look: &impl Fn() -> ClusterStatus) -> bool {
        let has_accounts = || self.status(look).limits.get("accounts").is_some_and(|it| it.now > 0);
        let is_local = |url: &str| hosts::is_loopback(hosts::name_in(url));
        self.is_private
            && !has_accounts()
            && self.status(look).operation.chat_url.as_deref().is_none_or(is_local)
    }

    /// The cached status, renewed if it is too old. During the renewal the lock is free, and other requests get the old status.
    fn status(&self, look: &impl Fn() -> ClusterStatus) -> Arc<ClusterStatus> {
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

/// Where a browser finds the chat, if another chat has taken over from this server's. The chat's address may still lead here.
fn page_of_successor(head: &Head, status: &ClusterStatus) -> Option<String> {
    let (successor, asked) = (status.operation.successor.as_ref()?, head.request.host.as_deref()?);
    let leads_elsewhere = |url: &String| {
        let host = url.split('/').nth(2).unwrap_or_default();
        !url.contains(char::is_control) && !host.eq_ignore_ascii_case(asked)
    };
    successor.chat_url.iter().cloned().chain(successor.server_url()).find(leads_elsewhere)
}

/// Limits the bytes that wait in the kernel, which by default grow to megabytes for a client that does not read. A small `SO_SNDBUF` would
/// also limit the bytes in flight, for as long as the socket lives, and so slow down a later download.
#[cfg_attr(not(target_os = "linux"), expect(unused_variables, reason = "an option of Linux"))]
fn limit_unsent(conn: &TCPConnection) {
    #[cfg(target_os = "linux")]
    let _ = socket2::SockRef::from(conn.socket()).set_tcp_notsent_lowat(32 * 1024);
}

/// Receives the next request, or its fault. `None` if the client closed the connection or was silent for too long.
fn receive(conn: &TCPConnection) -> io::Result<Option<Result<Head, Fault>>> {
    let (deadline, is_encrypted) = (Instant::now() + REQUEST_TIMEOUT, conn.is_encrypted());
    let received = conn.receive_raw(|bytes| {
        let rest = deadline.saturating_duration_since(Instant::now());
        let with_tls = |mut head: Head| {
            head.is_encrypted = is_encrypted;
            head
        };
        let parsed = Head::parse(bytes).map(|(head, length)| (Some(head.map(with_tls)), length));
        if parsed.is_none() {
            // If this fails, the read fails, too.
            let _ = conn.set_read_timeout(Some(rest.max(Duration::from_millis(1))));
        }
        parsed.or(rest.is_zero().then_some((None, 0)))
    });
    match received {
        Err(error) if error.kind() == ErrorKind::TimedOut => Ok(None),
        received => received.map(Option::flatten),
    }
}

#[cfg(test)]
mod tests;
