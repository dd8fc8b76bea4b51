//! Socket Mode: a WebSocket with the events of a bot's rooms, its slash commands and its clicks.
//!
//! ```text
//!   EVENTS ──▶ envelopes ──▶ bot ── acknowledgements ──▶ Unsettled ── DELIVERED, in batches ──▶ log
//! ```
//!
//! The bot keeps no position, so the log has one for its account. A new connection takes the delivery over, and goes on from there. An older
//! connection of the same bot then stands by, until the newer one is lost. So events arrive at least once, and two copies of a bot do not both answer.

use std::io::ErrorKind;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Map, Value, json};

use super::arguments::{Arguments, object};
use super::failure::{Failure, Outcome};
use super::ids::{Ids, id_of};
use super::unsettled::Unsettled;
use super::{Method, responses, ticket};
use crate::domain::{Index, Token};
use crate::gateway::api::call::Call;
use crate::gateway::api::commands::Reply;
use crate::gateway::api::feed::{Command, Feed};
use crate::gateway::api::{Answer, ApiError};
use crate::gateway::web::REQUEST_TIMEOUT;
use crate::gateway::web::response::Response;
use crate::network::web_socket::{self, Unwrapper};
use crate::protocol::Request;
use crate::protocol::content::bots::{
    Delivered, Deliverer, DeliveryStatus, EventPage, EventsRequest, Invocation, OwnRooms, Trigger,
};

/// The purpose of the ticket in a socket's address: this, and the chat's address in hexadecimal digits. The SDKs leave the port out of the
/// Host of a WebSocket. The purpose in a `response_url` is the id of its command.
const SOCKET: &str = "socket-";
/// How long these tickets last, in seconds.
const SOCKET_TICKET_S: u64 = 60;
const RESPONSE_TICKET_S: u64 = 30 * 60;
/// Older events are not sent to a bot that returns, in milliseconds.
const WINDOW_MS: u64 = 24 * 60 * 60 * 1000;
/// The least time between two DELIVERED: after a personal event, and after any other one. Each is an entry in the log.
const STORE_PERSONAL_EVERY: Duration = Duration::from_secs(1);
const STORE_EVERY: Duration = Duration::from_secs(30);
const PING_EVERY: Duration = Duration::from_secs(15);
const PONG_WITHIN: Duration = Duration::from_secs(30);
/// How often an idle connection asks the server: one that stands by to take over, and one that delivers.
const STANDBY_READ_EVERY: Duration = Duration::from_secs(5);
const READ_EVERY: Duration = Duration::from_secs(15);
/// The longest frame from a bot, in bytes. One look at the socket reads no more, either.
const INPUT_BYTES_MAX: usize = 256 * 1024;
/// The most bytes that a bot may send in one second.
const INPUT_RATE_MAX: usize = 4 * INPUT_BYTES_MAX;
/// The close codes for a server that cannot go on, and for a bot that has broken a rule.
const TRY_AGAIN: u16 = 1013;
const POLICY_VIOLATION: u16 = 1008;

fn now_s() -> u64 {
    Timestamp::now().as_second().unsigned_abs()
}

fn stopping() -> Failure {
    ApiError::new("NOT_READY", "the server is stopping").into()
}

/// `apps.connections.open`.
pub(super) fn address(method: &mut Method) -> Outcome<Value> {
    // This checks the token, and that the server can serve.
    method.bot.catch_up()?;
    let purpose = format!("{SOCKET}{}", hex::encode(&method.ids.base));
    let ticket =
        ticket::issue(&method.bot.name, &method.bot.token, &purpose, now_s() + SOCKET_TICKET_S);
    Ok(
        json!({ "url": format!("{}/api/slack/socket/{ticket}", method.ids.base.replacen("http", "ws", 1)) }),
    )
}

/// The token and the purpose of `text`.
pub(super) fn redeem<'t>(call: &Call, text: &'t str) -> Outcome<(Token, &'t str)> {
    let opened = ticket::open(text, now_s(), |name| call.client.server.token_ids(name));
    opened.ok_or_else(|| {
        Failure::new("expired_url", "this address has expired, or its token is revoked")
    })
}

/// Serves the WebSocket until the bot leaves or its session ends.
pub(super) fn serve(call: &mut Call, ticket: &str) -> Outcome<Answer> {
    let (token, purpose) = redeem(call, ticket)?;
    let upgrade = Response::upgrade(&call.head.request);
    let base = purpose
        .strip_prefix(SOCKET)
        .and_then(|digits| String::from_utf8(hex::decode(digits).ok()?).ok());
    let base = base.ok_or_else(|| Failure::new("expired_url", "this is no address of a socket"))?;
    if !upgrade.is_upgrade() {
        return Ok(upgrade.into());
    }
    let mut bot = call.client.bot(token.clone())?;
    let (ids, conn, now) =
        (Ids::new(bot.client.server, &bot.name, base), bot.client.conn, Instant::now());
    let hello = json!({ "type": "hello", "num_connections": 1, "connection_info": { "app_id": id_of('A', &ids.own) } });
    let wire = Wire { output: upgrade.to_bytes(false, true), ..Wire::default() };
    let mut socket = Socket {
        feed: Feed::begin(&mut bot, STANDBY_READ_EVERY)?,
        ids,
        token,
        wire,
        events: None,
        rooms: None,
        stored_at: now,
        pinged: (now, true),
    };
    let server = socket.feed.client.server;
    let _open = server.sockets().add(&socket.feed.client.inbox).ok_or_else(stopping)?;
    socket.take_over()?;
    socket.wire.put(&hello);
    let ended = socket.run();
    // This precedes the Close frame, after which the bot reconnects. If the session has ended, the next connection repeats some events.
    let _ = socket.store(true);
    if let Err(Failure { word, reason, .. }) = ended {
        log::debug!("the socket of {} ends: {reason}", socket.ids.own);
        let code = if word == "service_unavailable" { TRY_AGAIN } else { POLICY_VIOLATION };
        // After a write that has failed, this fails at once.
        let _ = conn.write_raw(&web_socket::close_frame(code, word), Duration::from_millis(20));
    }
    Ok(Answer::Streamed)
}

/// The frames of a WebSocket.
#[derive(Default)]
struct Wire {
    frames: Unwrapper,
    /// The texts that have arrived, each with a line feed once it is complete.
    input: Vec<u8>,
    output: Vec<u8>,
    /// The present second, and the bytes that have arrived in it.
    rate: (u64, usize),
}

impl Wire {
    fn take(&mut self, bytes: &[u8]) -> Outcome<()> {
        let (second, count) = (now_s(), bytes.len());
        self.rate = (second, if second == self.rate.0 { self.rate.1 + count } else { count });
        self.input.extend(self.frames.unwrap(bytes));
        let too_much = || {
            Failure::new(
                "ratelimited",
                format!("a bot sends at most {INPUT_RATE_MAX} bytes a second"),
            )
        };
        (self.rate.1 <= INPUT_RATE_MAX).then_some(()).ok_or_else(too_much)
    }

    fn put(&mut self, value: &Value) {
        web_socket::put(value.to_string().as_bytes(), &mut self.output);
    }
}

struct Socket<'a, 'b> {
    feed: Feed<'a, 'b>,
    ids: Ids<'a>,
    token: Token,
    wire: Wire,
    /// `None` while another connection delivers the events.
    events: Option<Unsettled>,
    /// The bot's rooms, from the first page on.
    rooms: Option<OwnRooms>,
    stored_at: Instant,
    /// When the last ping was sent, and whether it was answered.
    pinged: (Instant, bool),
}

impl Socket<'_, '_> {
    fn run(&mut self) -> Outcome<()> {
        let conn = self.feed.client.conn;
        loop {
            if self.feed.must_end() {
                // The acknowledgements that have arrived count for the position.
                self.listen()?;
                return Err(stopping());
            }
            let takes_events = self.events.as_ref().is_none_or(Unsettled::has_space);
            if takes_events {
                self.read_page()?;
            }
            self.pass_commands()?;
            self.ping()?;
            if !self.flush() || !self.listen()? || !self.flush() || conn.is_closing() {
                return Ok(());
            }
            self.store(false)?;
            let is_busy = self.events.as_ref().is_some_and(Unsettled::is_busy);
            let pause = if is_busy { STORE_PERSONAL_EVERY } else { READ_EVERY };
            let (pinged_at, is_answered) = self.pinged;
            let due = pinged_at + if is_answered { PING_EVERY } else { PONG_WITHIN };
            self.feed
                .wait(pause.min(due.saturating_duration_since(Instant::now())), takes_events)?;
        }
    }

    fn pass_commands(&mut self) -> Outcome<()> {
        for Command { id, text, control, menus } in self.feed.take_commands() {
            let Some(used) = Invocation::parse(&id) else { continue };
            let ticket =
                ticket::issue(&self.ids.own, &self.token, &id, now_s() + RESPONSE_TICKET_S);
            let envelope = match (used.trigger, control) {
                (Trigger::Command(name), _) => Some(self.ids.command(used, (name, &text), &ticket)),
                (Trigger::Click(index), Some(control)) => {
                    self.ids.click(&mut self.feed, used, (index, &control, &menus), &ticket)?
                }
                _ => None,
            };
            envelope.iter().for_each(|envelope| self.wire.put(envelope));
        }
        Ok(())
    }

    /// Writes what waits. Returns false if the bot has gone, or has not read for too long.
    fn flush(&mut self) -> bool {
        let output = std::mem::take(&mut self.wire.output);
        output.is_empty() || self.feed.client.conn.write_raw(&output, REQUEST_TIMEOUT).is_ok()
    }

    fn send_delivered(&mut self, index: Option<Index>) -> Outcome<()> {
        self.feed.ask(Request::Delivered(Delivered { index }))?;
        Ok(())
    }

    /// Makes this connection the one that delivers events. The next page says from where.
    fn take_over(&mut self) -> Outcome<()> {
        self.feed.read_again();
        self.send_delivered(None)
    }

    /// Stores the position, if that is due or this `is_last` chance.
    fn store(&mut self, is_last: bool) -> Outcome<()> {
        let Some(events) = &mut self.events else { return Ok(()) };
        let pause = |is_personal| if is_personal { STORE_PERSONAL_EVERY } else { STORE_EVERY };
        if events
            .progress
            .take_if(|is_personal| is_last || self.stored_at.elapsed() >= pause(*is_personal))
            .is_none()
        {
            return Ok(());
        }
        self.stored_at = Instant::now();
        let position = events.position();
        self.send_delivered(Some(position))
    }

    fn read_page(&mut self) -> Outcome<()> {
        let asked = EventsRequest {
            after: self.events.as_ref().map(|events| events.read),
            joins: true,
            ..EventsRequest::default()
        };
        let is_standing_by = self.events.is_none();
        self.feed.read_every = if is_standing_by { STANDBY_READ_EVERY } else { READ_EVERY };
        let Some(page) = self.feed.read(asked)? else { return Ok(()) };
        match (page.delivery, &self.events) {
            (Some(DeliveryStatus { by: Deliverer::ThisSession, .. }), Some(_)) => {
                self.deliver(page);
            }
            (Some(DeliveryStatus { by: Deliverer::ThisSession, index }), None) => {
                let begin_ms = (now_s() * 1000).saturating_sub(WINDOW_MS);
                let oldest =
                    self.feed.client.server.log_since(begin_ms).map_or(0, |log| log.last_earlier);
                self.events = Some(Unsettled::after(index.max(oldest)));
                self.feed.read_again();
            }
            (Some(DeliveryStatus { by: Deliverer::OtherSession, .. }), _) => {
                self.store(true)?;
                if self.events.take().is_some() {
                    self.feed.read_again();
                }
            }
            _ => self.take_over()?,
        }
        Ok(())
    }

    fn deliver(&mut self, page: EventPage) {
        let Some(events) = &mut self.events else { return };
        let rooms = page.rooms.unwrap_or_default();
        for happened in &page.events {
            let envelopes = self.ids.envelopes(happened, &rooms, page.log_time);
            envelopes.all.iter().for_each(|envelope| self.wire.put(envelope));
            if !envelopes.all.is_empty() {
                events.push(happened.index, envelopes.is_personal, Instant::now());
            }
        }
        events.read = events.read.max(page.until);
        // With an older position, the next connection would send the earlier messages of a new room.
        if self.rooms.as_ref().is_some_and(|former| *former != rooms) {
            events.progress = Some(true);
        }
        self.rooms = Some(rooms);
    }

    fn ping(&mut self) -> Outcome<()> {
        let ((at, is_answered), now) = (self.pinged, Instant::now());
        let settles = self.events.as_ref().is_some_and(|events| events.needs_ping(now));
        if is_answered && (settles || now >= at + PING_EVERY) {
            web_socket::put_ping(&mut self.wire.output);
            self.pinged = (now, false);
        } else if !is_answered && now >= at + PONG_WITHIN {
            return Err(Failure::new("request_timeout", "the bot does not answer pings"));
        }
        Ok(())
    }

    /// Handles what the bot has sent. Returns false if it has left.
    fn listen(&mut self) -> Outcome<bool> {
        // Each read makes up for the head of one TLS record, so a short buffer keeps many small frames from counting as waste.
        let (mut space, mut is_open) = ([0; 64], true);
        for _ in (0..INPUT_BYTES_MAX / space.len()).take_while(|_| self.feed.has_input()) {
            match self.feed.client.conn.read_raw(&mut space) {
                Ok(count @ 1..) => self.wire.take(&space[..count])?,
                ended => {
                    is_open = ended.is_err_and(|error| error.kind() == ErrorKind::TimedOut);
                    break;
                }
            }
        }
        let whole =
            self.wire.input.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let rest = self.wire.input.split_off(whole);
        let texts = std::mem::replace(&mut self.wire.input, rest);
        if texts
            .split(|byte| *byte == b'\n')
            .chain([&*self.wire.input])
            .any(|text| text.len() > INPUT_BYTES_MAX)
        {
            return Err(Failure::new(
                "msg_too_long",
                format!("a frame has at most {INPUT_BYTES_MAX} bytes"),
            ));
        }
        texts.split(|byte| *byte == b'\n').for_each(|text| self.take_acknowledgement(text));
        if self.wire.frames.take_has_pong() && !std::mem::replace(&mut self.pinged.1, true) {
            self.events.iter_mut().for_each(|events| events.ping_answered(self.pinged.0));
        }
        self.wire.output.extend(self.wire.frames.take_pongs());
        if let Some(goodbye) = self.wire.frames.goodbye() {
            self.wire.output.extend(goodbye);
            self.flush();
            return Ok(false);
        }
        Ok(is_open)
    }

    /// Like Slack, ignores a text that is no acknowledgement.
    fn take_acknowledgement(&mut self, text: &[u8]) {
        let seats = self.feed.client.seats;
        let Ok(mut fields) = seats.parse(text, object) else { return };
        let Some(Value::String(id)) = fields.remove("envelope_id") else { return };
        if let Ok(index) = id.parse() {
            self.events.iter_mut().for_each(|events| events.acknowledge(index));
        } else if let Some(used) = Invocation::parse(&id) {
            let payload =
                fields.remove("payload").and_then(|payload| serde_json::from_value(payload).ok());
            // As at Slack, only the acknowledgement of a command can have a reply.
            let payload = payload.filter(|_| matches!(used.trigger, Trigger::Command(_)));
            let reply = payload.and_then(|payload| self.reply_in(payload).ok()).unwrap_or_default();
            // An acknowledgement gets no answer, so the person learns of a refusal.
            if let Err(failure) = self.reply(&id, &reply) {
                let text = format!("The reply of this bot was refused: {}", failure.reason);
                let _ = self.reply(&id, &Reply { text, ..Reply::default() });
            }
        }
    }

    /// The reply in the `payload` of an acknowledgement.
    fn reply_in(&mut self, payload: Map<String, Value>) -> Outcome<Reply> {
        let (args, seats) = (Arguments::from(payload), self.feed.client.seats);
        let public = responses::is_public(&args);
        let message = self.ids.convert(seats, &args, "text", public)?;
        Ok(Reply { text: message.text, public, replaces: false, panel: message.panel })
    }

    fn reply(&mut self, id: &str, reply: &Reply) -> Outcome<()> {
        Ok(reply
            .requests(id)?
            .into_iter()
            .try_for_each(|request| self.feed.ask(request).map(drop))?)
    }
}
