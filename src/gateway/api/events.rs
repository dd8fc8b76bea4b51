//! Follows rooms, as server-sent events.
//!
//! ```text
//!   event: message
//!   data: {"id":15,"room":"ci",…}
//!   id: 15,…
//! ```
//!
//! The id of an event has the [`Positions`] of the stream, so any server resumes from it without gap or repeat. The stream follows the
//! account's memberships, unless it lists rooms. Its session joins the listed rooms.

use std::io;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::bot::Bot;
use super::call::Call;
use super::feed::{Command, Feed};
use super::positions::Positions;
use super::rooms::entry_to;
use super::{Answer, ApiError, view};
use crate::domain::ids::partners;
use crate::gateway::web::REQUEST_TIMEOUT;
use crate::gateway::web::response::Response;
use crate::network::TCPConnection;
use crate::protocol::content::Cause;
use crate::protocol::content::bots::{
    Event, EventPage, EventsRequest, Happening, Invocation, OwnRooms, Trigger,
};

/// The most rooms that a stream lists. Each is in the id of each event.
const ROOMS_MAX: usize = 100;
/// How often a silent stream shows that it is alive.
const BEAT_EVERY: Duration = Duration::from_secs(5);

/// The answer that is being sent.
struct Stream<'a> {
    conn: &'a TCPConnection,
    positions: Positions,
    /// Whether the stream follows a list of rooms, which may be empty.
    has_list: bool,
    /// Otherwise: the account's rooms, from the first page on.
    memberships: Option<OwnRooms>,
    is_chunked: bool,
    written_at: Instant,
}

fn event(name: &str, data: &Value, id: &Positions) -> String {
    format!("event: {name}\ndata: {data}\nid: {id}\n\n")
}

/// The name and the data of an event.
fn meaning(Event { index, room_id: room, what }: &Event) -> (&'static str, Value) {
    let (msg, details) = match what {
        Happening::Posted(msg, details) => return ("message", json!(view::message(msg, details))),
        Happening::Changed(msg, details) => (msg, details),
        Happening::Deleted(id) => return ("delete", json!({ "id": id, "room": room })),
        Happening::Joined { user, .. } => return ("member", json!({ "room": room, "user": user })),
        Happening::Gap => {
            let room = Some(room).filter(|room| partners(room).is_none());
            return ("gap", json!({ "room": room, "until": index }));
        }
    };
    let id = msg.seq;
    let reaction = |by, emoji, removed| json!({ "id": id, "room": room, "by": by, "emoji": emoji, "removed": removed });
    match &details.cause {
        // Without a cause, reactions were erased.
        Some(Cause::Edit) | None => ("edit", json!(view::message(msg, details))),
        Some(cause @ (Cause::Pin | Cause::Unpin)) => {
            ("pin", json!({ "id": id, "room": room, "removed": *cause == Cause::Unpin }))
        }
        Some(Cause::React { by, emoji }) => ("reaction", reaction(by, emoji, false)),
        Some(Cause::Unreact { by, emoji }) => ("reaction", reaction(by, emoji, true)),
    }
}

impl Stream<'_> {
    /// An empty text is the end.
    fn write(&mut self, text: &str) -> io::Result<()> {
        let chunk = self.is_chunked.then(|| format!("{:x}\r\n{text}\r\n", text.len()));
        self.written_at = Instant::now();
        self.conn.write_raw(chunk.as_deref().unwrap_or(text).as_bytes(), REQUEST_TIMEOUT)
    }

    /// The first events of a stream that begins at `start`. If the log was restored, they keep the `former` id until the reader is told of all gaps.
    fn opening(&self, user: &str, start: &Positions, former: Option<&Positions>) -> String {
        let own = self.memberships.iter().flat_map(|rooms| rooms.keys());
        let own = own.map(|room| (room.as_str(), start.others));
        let listed = start.rooms.iter().map(|(room, after)| (room.as_str(), *after));
        let rooms: Vec<_> = own.chain(listed).collect();
        let ready = json!({ "user": user, "rooms": rooms.iter().map(|(room, _)| room).collect::<Vec<_>>() });
        let Some(former) = former else { return event("ready", &ready, start) };
        let gap =
            |room: Option<&str>, after| json!({ "room": room, "until": 0, "restored": after });
        let mut text = event("ready", &ready, former);
        for (room, after) in rooms {
            text += &event("gap", &gap(Some(room), after), former);
        }
        text + &event("gap", &gap(None, start.others), start)
    }

    fn events_of(&mut self, page: EventPage) -> String {
        let (mut text, rooms) = (String::new(), page.rooms.unwrap_or_default());
        self.positions.stamp.iter_mut().for_each(|(_, ms)| *ms = page.log_time);
        if let Some(former) = self.memberships.as_ref().filter(|former| **former != rooms) {
            let joined = rooms.keys().filter(|room| !former.contains_key(*room));
            let left = former.keys().filter(|room| !rooms.contains_key(*room));
            let joined = joined.map(|room| ("joined", room));
            for (name, room) in joined.chain(left.map(|room| ("left", room))) {
                text += &event(name, &json!({ "room": room }), &self.positions);
            }
        }
        self.memberships = Some(rooms);
        for happened in &page.events {
            let (name, data) = meaning(happened);
            self.positions.advance(happened.index);
            text += &event(name, &data, &self.positions);
        }
        self.positions.advance(page.until);
        text
    }

    /// What the feed has now. A comment shows a silent stream to be alive.
    fn next_text(&mut self, feed: &mut Feed) -> Result<String, ApiError> {
        if let Some(room) = feed.take_lost_room().filter(|_| self.has_list) {
            let reason = format!("a moderator has removed this account from {room}");
            return Err(ApiError::new("NOT_ALLOWED", reason));
        }
        let rooms = self.has_list.then(|| {
            self.positions.rooms.iter().map(|(room, after)| (room.into(), *after)).collect()
        });
        let page = feed.read(EventsRequest {
            after: Some(self.positions.others),
            rooms,
            ..EventsRequest::default()
        })?;
        let mut text = page.map_or_default(|page| self.events_of(page));
        for Command { id, text: words, control, menus } in feed.take_commands() {
            let Some(Invocation { user, trigger, room_id, .. }) = Invocation::parse(&id) else {
                continue;
            };
            let (name, mut data) = match (trigger, control) {
                (Trigger::Command(name), _) => {
                    ("command", json!({ "command": name, "text": words }))
                }
                (Trigger::Click(index), Some(control)) => (
                    "click",
                    json!({ "message": index, "control": control.id, "group": control.group, "value": words }),
                ),
                _ => continue,
            };
            if !menus.is_empty() {
                let choices = menus.iter().map(|menu| {
                    let value = menu.options.first().map(|option| &option.value);
                    json!({ "control": menu.id, "group": menu.group, "value": value })
                });
                data["menus"] = choices.collect();
            }
            (data["id"], data["sender"], data["room"]) = (json!(id), user.into(), room_id.into());
            text += &event(name, &data, &self.positions);
        }
        if text.is_empty() && self.written_at.elapsed() >= BEAT_EVERY {
            text += ":\n\n";
        }
        Ok(text)
    }

    /// Joins the listed rooms, and reads the first page. That has the memberships, so each change after `ready` is an event.
    fn first_text(&mut self, feed: &mut Feed) -> Result<String, ApiError> {
        for room in self.positions.rooms.keys() {
            feed.ask(entry_to(room))?;
        }
        self.next_text(feed)
    }

    /// Sends the [`opening`](Self::opening), and then events until the client leaves or its session ends.
    fn run(&mut self, mut feed: Feed, user: &str, former: Option<&Positions>) -> io::Result<()> {
        let conn = self.conn;
        // A client sends nothing more.
        let is_quiet = || {
            let received = conn.receive_raw(|bytes| (!bytes.is_empty()).then_some(((), 0)));
            received.is_err_and(|error| error.kind() == io::ErrorKind::TimedOut)
        };
        // Otherwise nginx holds events back.
        let mut response = Response::new(200, "text/event-stream; charset=utf-8", Vec::new())
            .with_header("X-Accel-Buffering", "no");
        if self.is_chunked {
            response = response.with_header("Transfer-Encoding", "chunked");
        }
        let start = self.positions.clone();
        let mut next = self.first_text(&mut feed);
        conn.write_raw(&response.head(None, false), REQUEST_TIMEOUT)?;
        self.write(&self.opening(user, &start, former))?;
        while let Ok(text) = &next {
            if !text.is_empty() {
                self.write(text)?;
            }
            if feed.has_input() && !is_quiet() || conn.is_closing() && feed.client.is_open() {
                break;
            }
            next = feed
                .wait(BEAT_EVERY.saturating_sub(self.written_at.elapsed()), true)
                .and_then(|()| self.next_text(&mut feed));
        }
        if let Err(error) = next {
            self.write(&event("error", &error.to_json(), &self.positions))?;
        }
        self.write("")
    }
}

/// The ids of the rooms in `list`, if `bot` may read them all.
fn listed_rooms(bot: &mut Bot, list: &str) -> Result<Vec<String>, ApiError> {
    let names = list.split(',').filter(|_| !list.is_empty());
    if names.clone().count() > ROOMS_MAX {
        return Err(ApiError::invalid(format!("a stream lists at most {ROOMS_MAX} rooms")));
    }
    let known = names.map(|name| {
        let room = bot.room(name)?;
        bot.must_know(&room).map(|()| room).map_err(|error| match error.status() {
            403 => ApiError::new(error.code(), format!("{name}: {}", error.reason())),
            _ => error,
        })
    });
    known.collect()
}

pub(super) fn follow(call: &mut Call) -> Result<Answer, ApiError> {
    let (head, list) = (call.head, call.text("rooms")?);
    let memberships = call.flag("memberships")?;
    if memberships == Some(true) && list.is_some() {
        return Err(ApiError::invalid("give either rooms or memberships=true"));
    }
    let last = head.header("last-event-id").filter(|id| !id.is_empty()).map(String::from);
    let last = last.or(call.text("after")?);
    let mut bot = call.bot()?;
    let last = last.map(|id| Positions::parse(&id)).transpose()?;
    // What can be refused with a status is checked in the session of a seat, before the answer begins.
    let now = bot.log_in()?;
    let rooms = listed_rooms(&mut bot, list.as_deref().unwrap_or_default())?;
    bot.catch_up()?;
    let last = last.unwrap_or(Positions { others: now, ..Positions::default() });
    let log = bot.client.server.log_since(last.stamp.map_or(0, |(_, ms)| ms));
    let log = log.ok_or_else(|| ApiError::new("NOT_READY", "this server is catching up"))?;
    let (mut positions, is_restored) = last.resume(rooms, &log)?;
    positions.stamp = Some((log.cluster, log.time_ms));
    let has_list = list.is_some() || memberships == Some(false);
    let (conn, is_chunked) = (bot.client.conn, head.is_new);
    let written_at = Instant::now();
    let mut stream =
        Stream { conn, positions, has_list, memberships: None, is_chunked, written_at };
    let user = bot.name.clone();
    let outcome =
        stream.run(Feed::begin(&mut bot, BEAT_EVERY)?, &user, is_restored.then_some(&last));
    if let Err(error) = outcome {
        log::debug!("the events for {user} end: {error}");
    }
    Ok(Answer::Streamed)
}
