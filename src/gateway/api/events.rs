//! Follows rooms, as server-sent events.
//!
//! ```text
//!   event: message
//!   data: {"id":15,"room":"ci",…}
//!   id: 12,ci:15,lobby:12,…
//! ```
//!
//! The id of an event has all [`Positions`] of the session, so any server resumes from it without gap or repeat. The session of a stream joins
//! its rooms, and ends with its connection. Events go into the queue of the connection, and have the limits of any client that reads slowly.

use std::io;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::{Value, json};

use super::bot::{Bot, new_id};
use super::call::Call;
use super::inbox::Details;
use super::positions::{LogSince, Positions};
use super::{Answer, ApiError, view};
use crate::domain::content::{Cause, HistoryStart, Kick, Position, TopicChange, Update};
use crate::domain::{ChatText, Kind, Message, TextKind};
use crate::gateway::web::REQUEST_TIMEOUT;
use crate::gateway::web::response::Response;

/// The most rooms of a stream. Each is in the id of each event.
const ROOMS_MAX: usize = 100;
/// How often the reader looks whether the session has ended.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How often the server and the client are told that the other one is there.
const BEAT_EVERY: Duration = Duration::from_secs(5);

/// Turns the messages of a session into events.
#[derive(Debug)]
pub(super) struct Stream {
    user: String,
    positions: Positions,
    log: LogSince,
    /// What has come before the next message.
    details: Details,
    is_chunked: bool,
    /// Why the stream must end, although its session goes on.
    fault: Option<ApiError>,
}

fn event(name: &str, data: &Value, id: &Positions) -> String {
    format!("event: {name}\ndata: {data}\nid: {id}\n\n")
}

impl Stream {
    /// Passes `text` to `send` line by line, without the line feeds: the queue of a connection adds them. An empty text is the end.
    fn write(&self, text: &str, send: &mut dyn FnMut(&[u8])) {
        let chunk = self.is_chunked.then(|| format!("{:x}\r\n{text}\r\n", text.len()));
        chunk
            .as_deref()
            .unwrap_or(text)
            .split_terminator('\n')
            .for_each(|line| send(line.as_bytes()));
    }

    fn event(&mut self, name: &str, data: &Value) -> String {
        self.positions.stamp = Some((self.log.cluster, self.log.time_ms.load(Ordering::Acquire)));
        event(name, data, &self.positions)
    }

    /// The first events. If the log was restored, they keep the `former` id until the reader is told of all gaps.
    fn opening(&mut self, former: Option<&Positions>) -> String {
        let ready = json!({ "user": self.user });
        let Some(former) = former else { return self.event("ready", &ready) };
        let gap =
            |room: Option<&String>, after| json!({ "room": room, "until": 0, "restored": after });
        let mut text = event("ready", &ready, former);
        for (room, after) in &self.positions.rooms {
            text += &event("gap", &gap(Some(room), *after), former);
        }
        text + &self.event("gap", &gap(None, self.positions.others))
    }

    /// Sends the event that tells of `msg`, if there is one.
    pub(super) fn tell(&mut self, msg: &Message, send: &mut dyn FnMut(&[u8])) {
        let Some((name, data)) = self.meaning(msg) else { return };
        if let Some(Position::Sequence(position)) = msg.position.as_ref().filter(|_| name != "gap")
        {
            let known = self.positions.rooms.get_mut(&msg.room_id);
            *known.unwrap_or(&mut self.positions.others) = *position;
        }
        self.details.clear();
        let event = self.event(name, &data);
        self.write(&event, send);
    }

    fn meaning(&mut self, msg: &Message) -> Option<(&'static str, Value)> {
        #[derive(Deserialize)]
        struct Entered {
            starts: HistoryStart,
        }
        let (id, room) = (msg.seq, &msg.room_id);
        if msg.kind() == Kind::Update {
            let update: Update = msg.content.parse().ok()?;
            let reaction = |by, emoji, removed| json!({ "id": id, "room": room, "by": by, "emoji": emoji, "removed": removed });
            return match &update.cause {
                None if msg.position.is_none() => {
                    self.details.insert(id?, update);
                    None
                }
                // Without a cause, reactions were erased.
                Some(Cause::Edit) | None => {
                    Some(("edit", view::message(msg, update.text.as_ref()?, Some(&update))))
                }
                Some(cause @ (Cause::Pin | Cause::Unpin)) => Some((
                    "pin",
                    json!({ "id": id, "room": room, "removed": *cause == Cause::Unpin }),
                )),
                Some(Cause::React { by, emoji }) => Some(("reaction", reaction(by, emoji, false))),
                Some(Cause::Unreact { by, emoji }) => Some(("reaction", reaction(by, emoji, true))),
            };
        }
        match msg.kind() {
            Kind::Chat => {
                Some(("message", view::message(msg, msg.content.text(), self.details.get(&id?))))
            }
            Kind::Topic => {
                let TopicChange { text } = msg.content.parse().ok()?;
                let content = ChatText::new(TextKind::Topic, &text).to_string();
                Some(("message", view::message(msg, &content, None)))
            }
            Kind::Delete => Some(("delete", json!({ "id": id, "room": room }))),
            Kind::Ack => {
                let Entered { starts } = msg.content.parse().ok()?;
                let room = Some(room).filter(|room| !room.is_empty());
                Some(("gap", json!({ "room": room, "until": starts.after })))
            }
            Kind::Kick if msg.content.parse().is_ok_and(|it: Kick| *it.user == self.user) => {
                let reason = format!("a moderator has removed this account from {room}");
                self.fault = Some(ApiError::new("NOT_ALLOWED", reason));
                None
            }
            _ => None,
        }
    }
}

pub(super) fn follow(call: &mut Call) -> Result<Answer, ApiError> {
    let (head, listed) = (call.head, call.text("rooms")?.unwrap_or_default());
    let last = head.header("last-event-id").filter(|id| !id.is_empty()).map(String::from);
    let last = last.or(call.text("after")?);
    let mut bot = call.bot()?;
    let last = last.map(|id| Positions::parse(&id)).transpose()?;
    let rooms = listed.split(',').filter(|_| !listed.is_empty());
    if rooms.clone().count() > ROOMS_MAX {
        return Err(ApiError::invalid(format!("a stream has at most {ROOMS_MAX} rooms")));
    }
    // What can be refused with a status is checked in the session of a seat, before the answer begins.
    let now = bot.log_in()?;
    let rooms: Vec<String> = rooms.map(|room| bot.room(room)).collect::<Result<_, _>>()?;
    rooms.iter().try_for_each(|room| bot.must_know(room))?;
    bot.catch_up()?;
    let last = last.unwrap_or(Positions { others: now, ..Positions::default() });
    let log = bot.client.server.log_since(last.stamp.map_or(0, |(_, ms)| ms));
    let log = log.ok_or_else(|| ApiError::new("NOT_READY", "this server is catching up"))?;
    let (positions, is_restored) = last.resume(rooms, &log)?;
    bot.client.log_out();
    bot.stand_up();
    let (user, is_chunked) = (bot.name.clone(), head.is_new);
    let stream = Stream { user, positions, log, details: Details::new(), is_chunked, fault: None };
    if let Err(error) = send(&mut bot, stream, is_restored.then_some(&last)) {
        log::debug!("the events for {} end: {error}", bot.name);
    }
    Ok(Answer::Streamed)
}

/// Sends the answer, until the client leaves or its session ends.
fn send(bot: &mut Bot, stream: Stream, former: Option<&Positions>) -> io::Result<()> {
    let conn = bot.client.conn;
    // Otherwise nginx holds events back.
    let mut response = Response::new(200, "text/event-stream; charset=utf-8", Vec::new())
        .with_header("X-Accel-Buffering", "no");
    if stream.is_chunked {
        response = response.with_header("Transfer-Encoding", "chunked");
    }
    conn.write_raw(&response.head(None, false), REQUEST_TIMEOUT)?;
    conn.set_read_timeout(Some(LOOK_EVERY))?;
    let Positions { others, rooms, .. } = &stream.positions;
    let (login, rooms) =
        (bot.login(json!({ "after": others, "all_changes": true })), rooms.clone());
    bot.client.inbox.0.lock().stream = Some(stream);
    write(bot, |stream| stream.opening(former));
    let outcome = bot.client.log_in(&bot.name, &login).and_then(|_| {
        for (room, after) in rooms {
            let join = Message::of(Kind::JoinRoom, "").with_id(new_id()).in_room(room);
            bot.client.exchange(&join.with_content(&json!({ "after": after })))?;
        }
        stay(bot)
    });
    bot.client.log_out();
    if let Err(error) = outcome {
        write(bot, |stream| stream.event("error", &error.to_json()));
    }
    write(bot, |_| String::new());
    Ok(())
}

/// Sends a `text` between the events that other threads send.
fn write(bot: &Bot, text: impl FnOnce(&mut Stream) -> String) {
    let (conn, mut mail) = (bot.client.conn, bot.client.inbox.0.lock());
    if let Some(stream) = &mut mail.stream {
        let text = text(stream);
        stream.write(&text, &mut |line| conn.queue_line(line));
    }
    drop(mail);
    conn.flush();
}

/// Keeps the session alive until the client leaves.
fn stay(bot: &mut Bot) -> Result<(), ApiError> {
    let (conn, mut beat_at) = (bot.client.conn, Instant::now() + BEAT_EVERY);
    // A client sends nothing more.
    let is_quiet = || {
        let received = conn.receive_raw(|bytes| (!bytes.is_empty()).then_some(((), 0)));
        received.is_err_and(|error| error.kind() == io::ErrorKind::TimedOut)
    };
    while is_quiet() && !conn.is_closing() {
        if !bot.client.is_open() {
            return bot.client.take_answer().map(drop);
        }
        let fault = bot.client.inbox.0.lock().stream.as_mut().and_then(|it| it.fault.take());
        fault.map_or(Ok(()), Err)?;
        if Instant::now() >= beat_at {
            beat_at = Instant::now() + BEAT_EVERY;
            bot.client.send(&Message::of(Kind::Heartbeat, ""))?;
            write(bot, |_| ":\n\n".into());
        }
    }
    Ok(())
}
