//! The HTTP API for programs. `docs/integrate/http-api.md` and `api/openapi.json` describe it.
//!
//! ```text
//!   POST /api/v1/rooms/ci/messages ──▶ Bot ── CLIENT_JOIN, CHAT ──▶ server     a request becomes the messages that any client sends
//!   201 {"id":12}                  ◀── Bot ◀── Inbox ◀── ACK ────── server     their answers become its answer
//! ```
//!
//! The thread that reads the connection answers one request after the other. The connection logs in with its first request, and stays an
//! ordinary session of the token's account. So the server checks all rights and limits.
//!
//! * The session is a [visitor](crate::protocol::content::Wishes::visits): it joins no room, so nobody is told that it comes and goes.
//! * A token has a few [seats] at each server, each with a session of its own. So any number of requests leaves only these sessions behind.
//! * An `Idempotency-Key` becomes a [keyed id](crate::domain::keyed_id), which the account stores once.
//!
//! No cookie counts, and a browser adds no token by itself. So, unlike the page, the API needs no check of Host and Origin.

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: requests have deadlines"
)]

use std::collections::BTreeSet;
use std::fs::File;
use std::io;

use serde::Serialize;

use super::web::body::Body;
use super::web::request::{Head, Method};
use super::web::response::Response;
use super::web::transfer::{self, Download, Files};
use super::web::{Access, Answered, REQUEST_TIMEOUT};
use crate::domain::ids::{Name, Named};
use crate::domain::{RoomId, Token, TokenId, UserId};
use crate::gateway::slack_text::{Imported, SlackId};
use crate::network::{Batch, TCPConnection};
use crate::protocol::content::mail::STOP_PATH;
use crate::protocol::content::webhook;

mod bot;
mod call;
mod commands;
mod controls;
mod error;
mod events;
mod feed;
mod files;
mod form;
mod hooks;
mod inbox;
mod jwt;
mod mail;
mod marks;
mod mentions;
mod messages;
mod names;
mod people;
mod positions;
mod reading;
mod rooms;
mod seats;
mod slack;
mod slack_ids;
mod timers;
mod view;

pub(crate) use bot::Client;
use call::{Call, decoded};
use error::ApiError;
pub(crate) use positions::LogSince;
pub(crate) use seats::Seats;
pub(crate) use slack::OpenSockets;

/// The description for programs.
const OPENAPI: &str = include_str!("api/openapi.json");

/// The server behind the gateway, and one connection.
pub(crate) trait Server {
    fn facts(&self) -> Facts;

    /// The account that has `token`, as far as this server has applied the log.
    fn owner_of(&self, token: TokenId) -> Option<UserId>;

    /// Whether a room has this id, and no other room has it as its title.
    fn is_plain_room(&self, room: &str) -> bool;

    /// Whether the room with this id was deleted for good.
    fn is_deleted(&self, room: &str) -> bool;

    /// A secret value that is the same for all JWTs of the account `name`.
    fn salt_of(&self, name: &str) -> Option<TokenId>;

    /// The token and the room of the webhook of the account `name` that has `secret`, as far as this server has applied the log.
    fn webhook(&self, name: &str, secret: &Token) -> Option<(Token, Name)>;

    /// The names that an import has given to those of `ids` that it has met.
    fn imported(&self, ids: BTreeSet<SlackId>) -> Imported;

    /// The room that `#typed` means in a text for `reader`, who may read that room.
    fn room_named(&self, reader: &str, typed: &str) -> Option<RoomId>;

    /// Whether `user` is a member of `room`. The caller must have checked that its bot may see the room and the user.
    fn is_member(&self, user: &str, room: &str) -> bool;

    /// The rooms of which `user` is a member. The caller must check that its bot may see each one.
    fn rooms_of(&self, user: &str) -> BTreeSet<RoomId>;

    /// The title of `room`, which may be empty, and whether it is private. The caller must have checked that its bot may see the room.
    fn title_of(&self, room: &str) -> (String, bool);

    /// The room and the index of the message that has `file`. The caller must check the right to that message.
    fn message_with(&self, file: u64) -> Option<(RoomId, u64)>;

    /// The connections of Socket Mode, for which an orderly stop waits.
    fn sockets(&self) -> &OpenSockets;

    /// The id that an imported user or room had at Slack.
    fn id_at_slack(&self, named: Named, name: &str) -> Option<String>;

    /// The ids of the tokens of the account `name`.
    fn token_ids(&self, name: &str) -> Vec<TokenId>;

    /// The log, as far as this server has applied it, for a reader that has left at the log time `left_ms`.
    fn log_since(&self, left_ms: u64) -> Option<LogSince>;

    /// Prepares the server for a CLIENT_JOIN from this connection.
    fn open(&self);

    /// Makes the server forget this connection, as if it had ended.
    fn close(&self);

    /// Passes messages of the client to the server. Blocks while the server lets them wait.
    fn pass_on(&self, messages: &Batch);

    fn files(&self) -> &dyn Files;

    /// A file without a name.
    fn spool(&self) -> io::Result<File>;

    /// How many bytes of files the disk has room for.
    fn free_bytes(&self) -> u64;
}

/// What never changes about a server.
#[derive(Clone, Debug)]
pub(crate) struct Facts {
    pub(crate) node: String,
    pub(crate) frame_bytes_max: usize,
    pub(crate) file_bytes_max: u64,
}

/// What a request is answered with.
enum Answer {
    Whole(Response),
    File(Download),
    /// The answer was sent, and the connection ends.
    Streamed,
}

impl From<Response> for Answer {
    fn from(response: Response) -> Self {
        Self::Whole(response)
    }
}

/// An answer in JSON.
fn json(status: u16, value: &impl Serialize) -> Response {
    let mut body = serde_json::to_vec(value).expect("answers have string keys");
    body.push(b'\n');
    Response::new(status, "application/json", body)
}

/// Whether `path` is one of the API.
pub(super) fn has(path: &str) -> bool {
    ["/api/", webhook::PREFIX, STOP_PATH].iter().any(|it| path.starts_with(it))
}

/// Answers `head`. There is no `client` if the design has no accounts.
pub(super) fn serve(
    conn: &TCPConnection,
    head: &Head,
    body: &mut Body,
    access: Access,
    mut client: Option<&mut Client>,
) -> io::Result<Answered> {
    conn.end_turn();
    let answer = match client.as_deref_mut() {
        _ if access == Access::Certificate => {
            Err(ApiError::new("TLS_NEEDED", "this server accepts only encrypted connections"))
        }
        None => Err(ApiError::new("UNSUPPORTED", "the design of this cluster has no accounts")),
        Some(client) if let Some(rest) = head.request.path.strip_prefix(STOP_PATH) => {
            mail::stop(&mut Call { head, body, client }, rest)
        }
        Some(client) => route(&mut Call { head, body, client }),
    };
    // The next request of a proxy may be that of another address.
    let goes_on = head.goes_on_after_body && body.is_over() && !head.is_proxied;
    let is_of_stranger = !client.is_some_and(|client| std::mem::take(&mut client.has_paid));
    let answered = Answered { goes_on, is_of_stranger };
    let response = match answer {
        Ok(Answer::Whole(response)) => response,
        Ok(Answer::File(download)) => {
            return transfer::send(conn, head, download, goes_on).map(|()| answered);
        }
        Ok(Answer::Streamed) => return Ok(Answered { goes_on: false, ..answered }),
        Err(error) => error.to_response(),
    };
    let bytes = response.to_bytes(head.request.method == Method::Head, goes_on);
    conn.write_raw(&bytes, REQUEST_TIMEOUT).map(|()| answered)
}

/// The parameters that a request may have in its query. A mistyped one could change where a message goes.
fn parameters_of(method: &str, path: &[&str]) -> &'static [&'static str] {
    match (method, path) {
        ("GET", ["search"]) => &["q", "similar", "before"],
        ("GET", ["events"]) => &["rooms", "memberships", "after"],
        ("GET", ["people"]) => &["q", "after"],
        ("GET", ["rooms"] | ["rooms", _, "members"] | ["rooms", _, "threads", _]) => &["after"],
        ("GET", ["rooms", _, "pins"] | ["me", "saved"]) => &["before"],
        ("GET", ["rooms", _, "messages"]) => &["after", "before", "limit"],
        ("POST", ["rooms", _, "messages"]) => &["thread"],
        ("POST", ["rooms", _, "files"]) => &["name", "text", "thread", "unchanged"],
        ("PUT", ["me", "timers", _]) => &["at", "room"],
        _ => &[],
    }
}

#[expect(clippy::match_same_arms, reason = "the arms are grouped by path")]
#[expect(clippy::too_many_lines, reason = "one table, with a row for each path")]
fn route(call: &mut Call) -> Result<Answer, ApiError> {
    let head = call.head;
    call.client.jwt = call.bearer().ok().and_then(jwt::request_for);
    if head.request.path.starts_with(webhook::PREFIX) {
        return Ok(hooks::serve(call));
    }
    if let Some(answer) = slack::serve(call) {
        return Ok(answer);
    }
    let path = head.request.path.strip_prefix("/api/v1/").unwrap_or_default();
    let parts = path.strip_suffix('/').unwrap_or(path).split('/');
    let parts: Vec<String> = parts.map(decoded).collect::<Result<_, _>>()?;
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
    let method = if head.request.method == Method::Head { "GET" } else { &head.method };
    if call.bearer().is_ok() {
        call.must_have_only(parameters_of(method, &parts))?;
    }
    let allowed = match (method, &parts[..]) {
        ("GET", ["openapi.json"]) => {
            return Ok(Response::new(200, "application/json", OPENAPI.into()).into());
        }
        ("GET", ["search"]) => return reading::search(call),
        ("GET", ["files", file]) => return files::download(call, file),
        (_, ["openapi.json" | "search"] | ["files", _]) => "GET, HEAD",

        (_, ["events"]) if head.method == "GET" => return events::follow(call),
        (_, ["events"]) => "GET",

        ("GET", ["rooms"]) => return rooms::list(call),
        ("POST", ["rooms"]) => return rooms::make(call),
        (_, ["rooms"]) => "GET, HEAD, POST",

        ("GET", ["rooms", room]) => return rooms::one(call, room),
        ("PATCH", ["rooms", room]) => return rooms::change(call, room),
        (_, ["rooms", _]) => "GET, HEAD, PATCH",

        ("GET", ["me"]) => return people::one(call, None),
        ("GET", ["people"]) => return people::list(call),
        ("GET", ["people", name]) => return people::one(call, Some(name)),
        (_, ["me" | "people"] | ["people", _]) => "GET, HEAD",

        ("POST", ["commands", id]) => return commands::reply(call, id),
        (_, ["commands", _]) => "POST",

        ("PUT", ["rooms", room, "members", name]) => return rooms::invite(call, room, name),
        (_, ["rooms", _, "members", _]) => "PUT",

        ("GET", ["rooms", room, "members"]) => return rooms::members(call, room),
        (_, ["rooms", _, "members"]) => "GET, HEAD",

        ("DELETE", ["rooms", room, "membership"]) => return rooms::leave(call, room),
        ("PUT", ["rooms", room, "membership"]) => return rooms::join(call, room),
        (_, ["rooms", _, "membership"]) => "PUT, DELETE",

        ("POST", ["rooms", room, "files"]) => return files::upload(call, room),
        (_, ["rooms", _, "files"]) => "POST",

        ("GET", ["rooms", room, "messages"]) => return reading::history(call, room),
        ("POST", ["rooms", room, "messages"]) => return messages::post(call, room),
        (_, ["rooms", _, "messages"]) => "GET, HEAD, POST",

        ("GET", ["rooms", room, "messages", id]) => return reading::message(call, room, id),
        ("PATCH", ["rooms", room, "messages", id]) => return messages::edit(call, room, id),
        ("DELETE", ["rooms", room, "messages", id]) => return messages::delete(call, room, id),
        (_, ["rooms", _, "messages", _]) => "GET, HEAD, PATCH, DELETE",

        ("GET", ["rooms", room, "threads", id]) => {
            return reading::thread(call, room, id);
        }
        (_, ["rooms", _, "threads", _]) => "GET, HEAD",

        ("PUT" | "DELETE", ["rooms", room, "messages", id, "reactions", emoji]) => {
            return messages::react(call, room, id, emoji);
        }
        (_, ["rooms", _, "messages", _, "reactions", _]) => "PUT, DELETE",

        ("PUT" | "DELETE", ["rooms", room, "messages", id, what @ ("pin" | "saved")]) => {
            return marks::set(call, room, id, what);
        }
        ("PUT" | "DELETE", ["me", "status"]) => return marks::status(call),
        (_, ["rooms", _, "messages", _, "pin" | "saved"] | ["me", "status"]) => "PUT, DELETE",

        ("GET", ["rooms", room, "pins"]) => return marks::list(call, Some(room)),
        ("GET", ["me", "saved"]) => return marks::list(call, None),
        ("GET", ["me", "timers"]) => return timers::list(call),
        ("GET", ["groups"]) => return timers::groups(call),
        (_, ["rooms", _, "pins"] | ["me", "saved" | "timers"] | ["groups"]) => "GET, HEAD",

        ("PUT", ["me", "timers", id]) => return timers::set(call, id),
        ("DELETE", ["me", "timers", id]) => return timers::cancel(call, id),
        (_, ["me", "timers", _]) => "PUT, DELETE",

        _ => return Err(ApiError::new("UNKNOWN_PATH", "the API has no such path")),
    };
    let error = ApiError::new("WRONG_METHOD", format!("this path takes only {allowed}"));
    Ok(error.to_response().with_header("Allow", allowed).into())
}

/// Parses `data` as each part of a request, for the fuzzer.
#[cfg(any(test, fuzzing))]
pub(crate) fn play(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    for is_first in [true, false] {
        let taken = super::web::body::next_chunk(data, is_first).map_or(0, |(_, taken)| taken);
        assert!(taken <= data.len());
    }
    let _ = (call::form_value(&text, "q"), names::id_in(&text, "bot"));
    let _ = (hooks::parse_payload((data, ""), &Imported::new()), rooms::parse_change(data));
    let _ = [true, false].map(|is_json| messages::Draft::parse(data, is_json, messages::OF_POST));
    let _ = commands::Reply::parse(data, true);
    slack::play(data);
    if let Ok(positions) = positions::Positions::parse(&text) {
        assert_eq!(positions::Positions::parse(&positions.to_string()).ok(), Some(positions));
    }
}
