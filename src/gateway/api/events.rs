//! Follows rooms, as server-sent events.
//!
//! ```text
//!   event: message                          the position in the bot's conversations, and in each room
//!   data: {"id":15,"room":"ci",…}           │
//!   id: 12,ci:15,lobby:12  ◀────────────────┘
//! ```
//!
//! The id of an event has all positions of the session, so any server resumes from it without gap or repeat. The session of a stream joins
//! its rooms, and ends with its connection. Events go into the queue of the connection, and have the limits of any client that reads slowly.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use std::{fmt, io};

use serde::Deserialize;
use serde_json::{Value, json};

use super::bot::{Bot, new_id};
use super::call::{Call, name_of, number_of};
use super::inbox::Details;
use super::{Answer, ApiError, view};
use crate::domain::content::{Cause, HistoryStart, Kick, Position, TopicChange, Update};
use crate::domain::{ChatText, Index, Message, MessageType, TeamType, TextKind};
use crate::gateway::web::REQUEST_TIMEOUT;
use crate::gateway::web::response::Response;

/// The most rooms of a stream. Each is in the id of each event.
const ROOMS_MAX: usize = 100;
/// How often the reader looks whether the session has ended.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How often the server and the client are told that the other one is there.
const BEAT_EVERY: Duration = Duration::from_secs(5);

/// How far a client has read.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Positions {
    /// In its conversations, and in the rooms that are not listed.
    others: Index,
    rooms: BTreeMap<String, Index>,
}

impl Positions {
    pub(super) fn parse(id: &str) -> Result<Self, ApiError> {
        let mut parts = id.split(',');
        let others = number_of("an event's id", parts.next().unwrap_or_default())?;
        let rooms = parts.map(|part| {
            let (room, position) = part.split_once(':').unwrap_or((part, ""));
            Ok((name_of(room)?, number_of("each position in an event's id", position)?))
        });
        Ok(Self { others, rooms: rooms.collect::<Result<_, ApiError>>()? })
    }
}

impl fmt::Display for Positions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.others)?;
        self.rooms.iter().try_for_each(|(room, position)| write!(f, ",{room}:{position}"))
    }
}

/// Turns the messages of a session into events.
#[derive(Debug)]
pub(super) struct Stream {
    user: String,
    positions: Positions,
    /// What has come before the next message.
    details: Details,
    is_chunked: bool,
    /// Why the stream must end, although its session goes on.
    fault: Option<ApiError>,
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

    fn event(&self, name: &str, data: &Value) -> String {
        format!("event: {name}\ndata: {data}\nid: {}\n\n", self.positions)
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
        self.write(&self.event(name, &data), send);
    }

    fn meaning(&mut self, msg: &Message) -> Option<(&'static str, Value)> {
        #[derive(Deserialize)]
        struct Entered {
            starts: HistoryStart,
        }
        let (id, room) = (msg.seq, &msg.room_id);
        if msg.team_type() == Some(TeamType::Update) {
            let update: Update = msg.content.parse().ok()?;
            let reaction = |by, emoji, removed| json!({ "id": id, "room": room, "by": by, "emoji": emoji, "removed": removed });
            return match &update.cause {
                Some(Cause::Edit) => {
                    Some(("edit", view::message(msg, update.text.as_ref()?, Some(&update))))
                }
                Some(Cause::React { by, emoji }) => Some(("reaction", reaction(by, emoji, false))),
                Some(Cause::Unreact { by, emoji }) => Some(("reaction", reaction(by, emoji, true))),
                None => {
                    self.details.insert(id?, update);
                    None
                }
            };
        }
        match msg.message_type {
            MessageType::Chat => {
                Some(("message", view::message(msg, msg.content.text(), self.details.get(&id?))))
            }
            MessageType::Topic => {
                let TopicChange { text } = msg.content.parse().ok()?;
                let content = ChatText::new(TextKind::Topic, &text).to_string();
                Some(("message", view::message(msg, &content, None)))
            }
            MessageType::Delete => Some(("delete", json!({ "id": id, "room": room }))),
            MessageType::Ack => {
                let Entered { starts } = msg.content.parse().ok()?;
                let room = Some(room).filter(|room| !room.is_empty());
                Some(("gap", json!({ "room": room, "until": starts.after })))
            }
            MessageType::Kick
                if msg.content.parse().is_ok_and(|it: Kick| *it.user == self.user) =>
            {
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
    let rooms = listed.split(',').filter(|_| !listed.is_empty()).map(name_of);
    let rooms: Vec<String> = rooms.collect::<Result<_, _>>()?;
    if rooms.len() > ROOMS_MAX {
        return Err(ApiError::invalid(format!("a stream has at most {ROOMS_MAX} rooms")));
    }
    // What can be refused with a status is checked in the session of a seat, before the answer begins.
    let now = bot.log_in()?;
    rooms.iter().try_for_each(|room| bot.must_know(room))?;
    let last = last.unwrap_or(Positions { others: now, rooms: BTreeMap::new() });
    if last.rooms.values().chain([&last.others]).any(|position| *position > now) {
        return Err(ApiError::new("UNKNOWN_EVENT", "this cluster has sent no event with this id"));
    }
    let position_of = |room: &String| last.rooms.get(room).copied().unwrap_or(last.others);
    let rooms = rooms.into_iter().map(|room| (position_of(&room), room));
    let positions =
        Positions { others: last.others, rooms: rooms.map(|(at, room)| (room, at)).collect() };
    bot.client.log_out();
    bot.stand_up();
    let (user, is_chunked) = (bot.name.clone(), head.is_new);
    let stream = Stream { user, positions, details: Details::new(), is_chunked, fault: None };
    if let Err(error) = send(&mut bot, stream) {
        log::debug!("the events for {} end: {error}", bot.name);
    }
    Ok(Answer::Streamed)
}

/// Sends the answer, until the client leaves or its session ends.
fn send(bot: &mut Bot, stream: Stream) -> io::Result<()> {
    let conn = bot.client.conn;
    // Otherwise nginx holds events back.
    let mut response = Response::new(200, "text/event-stream; charset=utf-8", Vec::new())
        .with_header("X-Accel-Buffering", "no");
    if stream.is_chunked {
        response = response.with_header("Transfer-Encoding", "chunked");
    }
    conn.write_raw(&response.head(None, false), REQUEST_TIMEOUT)?;
    conn.set_read_timeout(Some(LOOK_EVERY))?;
    let Positions { others, rooms } = &stream.positions;
    let (login, rooms) = (bot.login(json!({ "after": others })), rooms.clone());
    bot.client.inbox.0.lock().stream = Some(stream);
    write(bot, |stream| stream.event("ready", &json!({ "user": bot.name })));
    let outcome = bot.client.log_in(&bot.name, &login).and_then(|_| {
        for (room, after) in rooms {
            let join = Message::new(MessageType::JoinRoom, "").with_id(new_id()).in_room(room);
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
fn write(bot: &Bot, text: impl FnOnce(&Stream) -> String) {
    let (conn, mail) = (bot.client.conn, bot.client.inbox.0.lock());
    if let Some(stream) = &mail.stream {
        stream.write(&text(stream), &mut |line| conn.queue_line(line));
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
            bot.client.send(&Message::new(MessageType::Heartbeat, ""))?;
            write(bot, |_| ":\n\n".into());
        }
    }
    Ok(())
}
