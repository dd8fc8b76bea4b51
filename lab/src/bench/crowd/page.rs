//! One person's chat page, without a socket: its requests when it logs in, moves, and stays open.
//!
//! ```text
//!   login   CLIENT_JOIN ─▶ ROOMS, INBOX and others ─▶ JOIN_ROOM for each room ─▶ RESUME, ROSTER ─▶ PRESENCE
//!   move    25 to 250 ms ─▶ CLIENT_JOIN ─▶ RESUME ─▶ the unacknowledged CHATs; 3 to 8 s later ROOMS, INBOX, ROSTER ─▶ PRESENCE
//! ```
//!
//! The first letter of a request's id says what to do with the answer. Frames are scanned, not parsed.

use std::net::SocketAddr;

use memchr::memmem;
use serde_json::{Value, json};

use super::ledger::{Interest, Ledger, View};
use super::scan::{number, position, text};
use super::silence::{Silence, Verdict};
use super::{MS, SECOND};
use crate::bench::dialect::web_socket::{ROOMS_OF_PERSON, put, token_of, upgrade};
use crate::bench::team::MEMBERS;

mod colleagues;
mod questions;

/// The index of the room with everybody among a person's rooms.
const EVERYBODY: usize = ROOMS_OF_PERSON;
/// One of this many people looks at the page, which then marks the open room as read.
const LOOKS: usize = 4;
/// One of this many messages mentions a member of its room.
const MENTIONS: usize = 50;
/// A page leaves a server that sends nothing for this time after CLIENT_JOIN.
const SILENCE_MAX: u64 = 1500 * MS;
pub(super) const STOPPING: &str = "SERVER_STOPPING";
const HIDDEN_SPREAD: u64 = 30 * SECOND;
const HIDDEN_SPREAD_AFTER_SILENCE: u64 = 23 * SECOND;
const SILENT: &str = "a silent server";
const NEVER: u64 = u64::MAX;

/// The state of a page's connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    Out,
    /// It connects at this time.
    Waiting(u64),
    Upgrading,
    /// CLIENT_JOIN is unanswered, and the server has been silent since this time.
    Greeting(u64),
    /// It waits for its list of rooms, or for RESUME.
    Asking,
    /// This many joins are unanswered.
    Joining(usize),
    In,
    Leaving,
}

/// What a logout ends.
#[derive(Debug, Default)]
struct Session {
    secret: u128,
    /// The log's time and position at the first welcome.
    began: Option<(u64, u64)>,
    requests: usize,
    /// The attempts to connect since the last success.
    tries: u32,
    views: [Option<View>; EVERYBODY + 1],
    /// The position that holds for all rooms, from the answer to RESUME on.
    position: Option<u64>,
    /// The timestamp of the last message in the open room, if that is unread.
    unread: Option<u64>,
}

/// When a page repeats its questions.
#[derive(Debug)]
struct Timers {
    rooms: u64,
    /// ROOMS and INBOX, after a short wait that gathers the reasons.
    lists: u64,
    after_move: u64,
    /// The earliest time of the next READ.
    read: u64,
}

/// A message without an acknowledgement.
#[derive(Debug)]
struct Unacked {
    number: usize,
    frame: String,
    written: u64,
    wait: Wait,
}

/// The figure that the wait for an acknowledgement belongs to.
#[derive(Clone, Copy, Debug)]
enum Wait {
    Bystander,
    Move,
    /// It was sent to the leader before the kill.
    Neither,
}

#[derive(Debug)]
pub(super) struct Page {
    pub(super) user: String,
    pub(super) stage: Stage,
    /// The index of its server, and that of its connection.
    pub(super) server: usize,
    pub(super) place: Option<usize>,
    /// The bytes to send.
    pub(super) out: Vec<u8>,
    /// `None` while it does not watch its server.
    pub(super) silence: Option<Silence>,
    /// Whether it answers notices. While the crowd arrives, that would slow the arrival and blur the cost of a login.
    is_at_work: bool,
    number: usize,
    servers: usize,
    rooms: Vec<String>,
    /// Whether the account follows its rooms already.
    is_member: bool,
    /// Whether the person has a history, and so knows colleagues.
    has_history: bool,
    session: Box<Session>,
    timers: Timers,
    unacked: Vec<Unacked>,
    rng: fastrand::Rng,
}

impl Page {
    pub(super) fn new(number: usize, servers: usize) -> Self {
        let rooms = (0..ROOMS_OF_PERSON).map(|it| format!("r{}-{it}", number / MEMBERS));
        Self {
            user: user_of(number),
            stage: Stage::Out,
            server: number % servers,
            place: None,
            out: Vec::new(),
            silence: None,
            is_at_work: false,
            number,
            servers,
            rooms: rooms.chain(["general".into()]).collect(),
            is_member: false,
            has_history: false,
            session: Box::default(),
            timers: Timers { rooms: NEVER, lists: NEVER, after_move: NEVER, read: 0 },
            unacked: Vec::new(),
            rng: fastrand::Rng::with_seed(number as u64),
        }
    }

    pub(super) fn is_connected(&self) -> bool {
        !matches!(self.stage, Stage::Out | Stage::Waiting(_))
    }

    pub(super) fn looks(&self) -> bool {
        self.number.is_multiple_of(LOOKS)
    }

    /// Whether it is hidden, and so asks less.
    fn rests(&self) -> bool {
        !self.looks()
    }

    pub(super) fn is_idle(&self) -> bool {
        self.stage == Stage::In && self.unacked.is_empty()
    }

    /// The deliveries and acknowledgements that this session lacks.
    pub(super) fn missing(&self, ledger: &Ledger) -> usize {
        let views = self.session.views.iter().flatten();
        views.map(|view| ledger.missing_in(view, u64::MAX)).sum::<usize>() + self.unacked.len()
    }

    pub(super) fn log_in(&mut self, at: u64) {
        *self.session = Session { secret: self.rng.u128(..), ..Session::default() };
        self.stage = Stage::Waiting(at);
    }

    pub(super) fn log_out(&mut self) {
        self.ask('q', "CLIENT_LEAVE", None, "");
        self.stage = Stage::Leaving;
    }

    pub(super) fn begin_work(&mut self) {
        self.is_at_work = true;
    }

    pub(super) fn write_to_some(&mut self, now: u64, ledger: &mut Ledger) {
        let room = self.rng.usize(..EVERYBODY);
        self.write(room, now, Wait::Bystander, ledger);
    }

    pub(super) fn write_to_all(&mut self, now: u64, ledger: &mut Ledger) {
        self.write(EVERYBODY, now, Wait::Bystander, ledger);
    }

    fn write(&mut self, room: usize, written: u64, wait: Wait, ledger: &mut Ledger) {
        let (room, number) = (&self.rooms[room], ledger.write(written));
        let text = if number % MENTIONS == MENTIONS - 1 {
            let member = self.number / MEMBERS * MEMBERS + self.rng.usize(..MEMBERS);
            format!("@{} {number}", user_of(member))
        } else {
            number.to_string()
        };
        let frame = format!(
            r#"{{"message_id":"c{number}","type":"CHAT","room_id":"{room}","content":"{text:x<100}"}}"#
        );
        if self.stage == Stage::In {
            put(&format!(r#"{{"type":"TYPING","room_id":"{room}"}}"#), &mut self.out);
            put(&frame, &mut self.out);
        }
        self.unacked.push(Unacked { number, frame, written, wait });
    }

    /// Its server was killed. Returns whether the person was there, and so writes a message.
    pub(super) fn lose_server(&mut self, now: u64, ledger: &mut Ledger) -> bool {
        self.unacked.iter_mut().for_each(|it| it.wait = Wait::Neither);
        let was_in = self.stage == Stage::In;
        if was_in {
            // It sends nothing more, and notices the closed connection by itself.
            self.stage = Stage::Asking;
            self.write(self.number % EVERYBODY, now, Wait::Move, ledger);
        }
        was_in
    }

    /// The connection has ended, or is of no use.
    pub(super) fn retry(&mut self, cause: &str, now: u64, ledger: &mut Ledger) {
        let position = self.session.position.take().unwrap_or(0);
        self.session.views.iter_mut().flatten().for_each(|it| it.last = it.last.max(position));
        if self.stage == Stage::Leaving {
            ledger.ended.extend(self.session.views.iter_mut().filter_map(Option::take));
            self.stage = Stage::Out;
            return;
        }
        if self.session.tries > 0 || !self.unacked.iter().any(|it| matches!(it.wait, Wait::Move)) {
            ledger.note_setback(cause);
        }
        let gives_way = self.is_idle() && self.rests() && cause != STOPPING;
        let spread = if cause == SILENT { HIDDEN_SPREAD_AFTER_SILENCE } else { HIDDEN_SPREAD };
        let wait = if gives_way { self.rng.u64(..spread) } else { 0 };
        self.move_on(now + wait);
    }

    /// Tries another server after a random time.
    pub(super) fn move_on(&mut self, now: u64) {
        let longest = ((50 * MS) << self.session.tries.min(6)).min(2 * SECOND);
        let wait = self.rng.u64(longest / 2..longest) + self.rng.u64(..200 * MS);
        self.session.tries += 1;
        self.server = (self.server + self.rng.usize(1..self.servers)) % self.servers;
        self.stage = Stage::Waiting(now + wait);
    }

    pub(super) fn connected(&mut self, place: usize, address: SocketAddr) {
        (self.place, self.stage) = (Some(place), Stage::Upgrading);
        self.out = upgrade(address).into();
    }

    pub(super) fn tick(&mut self, now: u64, ledger: &mut Ledger) {
        if matches!(self.stage, Stage::Greeting(since) if now > since + SILENCE_MAX) {
            self.retry(SILENT, now, ledger);
        }
        let (is_online, can_wait) = (
            matches!(self.stage, Stage::In | Stage::Asking | Stage::Joining(_)),
            !self.looks() && self.is_idle(),
        );
        match self.silence.as_mut().filter(|_| is_online).map(|it| it.tick(now, can_wait)) {
            Some(Verdict::Ask) => self.ask('x', "HEARTBEAT", None, ""),
            Some(Verdict::Gone) => self.retry(SILENT, now, ledger),
            _ => {}
        }
        if self.stage != Stage::In {
            return;
        }
        if now >= self.timers.lists {
            self.ask_lists('x');
        }
        if now >= self.timers.rooms {
            self.timers.rooms = NEVER;
            self.ask('x', "ROOMS", None, "");
        }
        if now >= self.timers.after_move {
            self.timers.after_move = NEVER;
            self.ask_lists('x');
            self.ask_own_data();
            if !self.rests() {
                self.ask('x', "ROSTER", Some(self.open_room()), "{}");
                self.poll();
            }
        }
        if self.looks()
            && now >= self.timers.read
            && let Some(until) = self.session.unread.take()
        {
            self.timers.read = now + 5 * SECOND;
            self.ask('s', "READ", Some(self.open_room()), &format!(r#"{{"until":{until}}}"#));
        }
    }

    pub(super) fn hear(&mut self, body: &[u8], now: u64, ledger: &mut Ledger) {
        match &mut self.stage {
            Stage::Upgrading if body.starts_with(b"HTTP/1.1 101") => return self.greet(now),
            Stage::Upgrading => return self.retry("a refused WebSocket", now, ledger),
            Stage::Greeting(since) => *since = now,
            _ => {}
        }
        let kind = text(body, br#""type":""#);
        self.silence = self.silence.map(|_| Silence::since(now));
        ledger.note_frame(kind);
        if kind == "HEARTBEAT" {
            return put(r#"{"type":"HEARTBEAT"}"#, &mut self.out);
        }
        ledger.bytes += body.len();
        let id = body.strip_prefix(br#"{"message_id":""#).unwrap_or_default();
        match (kind, id.first()) {
            ("CHAT", Some(b'p')) => self.pass_history(body),
            ("ACK", Some(b'p')) => ledger.unanswered_history -= 1,
            ("CHAT", _) => self.show(body, number(id, b"c") as usize, now, ledger),
            _ if self.stage == Stage::Leaving && id.first() != Some(&b'q') => {}
            (_, Some(b'q')) => self.retry("", now, ledger),
            ("ERROR", _) => self.refused(body, now, ledger),
            ("ACK", Some(b'c')) => self.acked(number(id, b"c") as usize, now, ledger),
            ("ACK", Some(b'h')) => self.welcomed(body),
            ("ACK", Some(b'j')) => self.joined(body, now),
            ("ROOMS", None) if self.is_at_work => {
                self.timers.lists = self.timers.lists.min(now + 60 * MS);
            }
            ("ROOMS", Some(b'l')) => self.join(|_| true),
            ("PEOPLE", None) => self.ask_about_changes(body),
            ("RESUME", _) => self.resumed(body, now, ledger),
            ("ROSTER", _) => {
                let key = br#""name":""#;
                let names: Vec<_> =
                    memmem::find_iter(body, key).map(|at| text(&body[at..], key)).collect();
                self.ask('x', "PRESENCE", None, &format!(r#"{{"names":{names:?}}}"#));
            }
            _ => {}
        }
    }

    fn greet(&mut self, now: u64) {
        let mut content = json!({
            "secret": format!("{:032x}", self.session.secret),
            "connection": self.place.map(|it| it + 1),
            "accepts": ["UPDATE", "TYPING", "ROOMS", "PEOPLE", "PRESENCE", "STATUS"],
            "changed_people": true,
        "short_updates": true,
        });
        match self.session.began {
            Some((since, after)) => {
                (content["since"], content["after"]) = (since.into(), after.into());
            }
            None => content["password"] = token_of(&self.user).reveal().into(),
        }
        let hello = json!({"message_id": "h", "type": "CLIENT_JOIN", "sender_id": self.user, "content": content});
        put(&hello.to_string(), &mut self.out);
        self.stage = Stage::Greeting(now);
    }

    fn welcomed(&mut self, body: &[u8]) {
        self.stage = Stage::Asking;
        self.session.began.get_or_insert((number(body, br#""log_time":"#), position(body)));
        let positions = self.session.views.each_ref().map(|it| it.as_ref().map(|view| view.last));
        if let Some(after) = positions[0].filter(|_| positions.iter().all(|it| *it == positions[0]))
        {
            return self.resume(after);
        }
        self.ask('x', "PRESENCE", None, r#"{"names":[]}"#);
        self.ask_lists('l');
        self.ask_own_data();
        self.poll();
    }

    fn resume(&mut self, after: u64) {
        self.ask('x', "RESUME", None, &format!(r#"{{"after":{after}}}"#));
    }

    fn resumed(&mut self, body: &[u8], now: u64, ledger: &mut Ledger) {
        let is_missing = |room: &str| memmem::find(body, format!("{room:?}").as_bytes()).is_none();
        if self.rooms.iter().any(|room| is_missing(room)) {
            ledger.note_setback("a RESUME without all rooms");
            return self.join(is_missing);
        }
        self.session.position = Some(position(body));
        if self.stage == Stage::Asking {
            self.timers.after_move = now + self.rng.u64(3 * SECOND..8 * SECOND);
            self.enter();
        }
    }

    fn join(&mut self, is_wanted: impl Fn(&str) -> bool) {
        let wanted: Vec<_> = (0..=EVERYBODY).filter(|it| is_wanted(&self.rooms[*it])).collect();
        self.stage = Stage::Joining(wanted.len());
        for room in wanted {
            let content = match &self.session.views[room] {
                Some(view) => json!({"after": view.last}),
                None => json!({"history": if room == self.open_room() { 60 } else { 0 }}),
            };
            self.ask('j', "JOIN_ROOM", Some(room), &content.to_string());
        }
    }

    fn joined(&mut self, body: &[u8], now: u64) {
        let (Stage::Joining(left), Some(room)) = (self.stage, self.room_of(body)) else { return };
        self.session.views[room]
            .get_or_insert_with(|| View::new(&self.rooms[room], position(body)));
        self.stage = Stage::Joining(left - 1);
        if left > 1 {
            return;
        }
        if !std::mem::replace(&mut self.is_member, true) {
            (0..=EVERYBODY).for_each(|room| self.ask('x', "FOLLOW", Some(room), ""));
        }
        self.enter();
        self.resume(self.session.views.iter().flatten().map(|it| it.last).max().unwrap_or(0));
        self.ask('x', "ROSTER", Some(self.open_room()), "{}");
        self.timers.rooms = now + SECOND;
    }

    /// The person can write.
    fn enter(&mut self) {
        (self.stage, self.session.tries) = (Stage::In, 0);
        self.unacked.iter().for_each(|it| put(&it.frame, &mut self.out));
        let content =
            json!({"shows": self.rooms[self.open_room()], "hidden": !self.looks(), "awaits": []});
        self.ask('x', "HEARTBEAT", None, &content.to_string());
    }

    fn show(&mut self, body: &[u8], message: usize, now: u64, ledger: &mut Ledger) {
        let (room, index) = (self.room_of(body), position(body));
        let Some(view) = room.and_then(|it| self.session.views[it].as_mut()) else {
            ledger.failure =
                Some(format!("{} got a message of a room that it is not in", self.user));
            return;
        };
        ledger.deliver(view, message, index);
        let is_mention = message % MENTIONS == MENTIONS - 1
            && text(body, br#""content":"@"#).starts_with(&self.user);
        let interest = match (self.looks(), room == Some(self.open_room())) {
            _ if is_mention => Interest::Mention,
            (true, true) => Interest::OnScreen,
            (true, false) => Interest::OtherRoom,
            (false, _) => Interest::Hidden,
        };
        ledger.note_delay(message, interest, now);
        self.session.position = self.session.position.map(|it| it.max(index));
        if room == Some(self.open_room()) {
            self.session.unread = Some(number(body, br#""timestamp":"#));
        }
    }

    fn acked(&mut self, number: usize, now: u64, ledger: &mut Ledger) {
        for Unacked { written, wait, .. } in self.unacked.extract_if(.., |it| it.number == number) {
            match wait {
                Wait::Bystander => ledger.longest_wait = ledger.longest_wait.max(now - written),
                Wait::Move => ledger.moves.push(now - written),
                Wait::Neither => {}
            }
        }
    }

    fn refused(&mut self, body: &[u8], now: u64, ledger: &mut Ledger) {
        let error = &serde_json::from_slice::<Value>(body).unwrap_or_default()["content"];
        if error["retryable"] != true && error["code"] != "HELLO_TIMEOUT" {
            ledger.failure = Some(format!("{} was refused: {}", self.user, error["reason"]));
        }
        let pause = error["retry_after_s"].as_u64().unwrap_or(0) * self.rng.u64(SECOND..1500 * MS);
        self.retry(error["code"].as_str().unwrap_or_default(), now + pause, ledger);
    }

    fn open_room(&self) -> usize {
        self.number % self.rooms.len()
    }

    fn room_of(&self, body: &[u8]) -> Option<usize> {
        let room = text(body, br#""room_id":""#);
        self.rooms.iter().position(|it| it == room)
    }
}

pub(super) fn user_of(number: usize) -> String {
    format!("p{number:05}")
}

#[cfg(test)]
mod tests;
