//! Clients and their users: what they do, and the work of the client's threads around a session.

use std::time::Duration;

use super::super::agenda::{Event, Host, MS, Micros, SECOND};
use super::super::history::{Act, History};
use super::super::links::Packet;
use super::super::person::{Line, Stay};
use super::super::plan::chance;
use super::{Stage, World, instant};
use roundtable::client::ClientEvent as Told;
use roundtable::client::keeper::{LASTED, TICK_INTERVAL, WELCOME_TIMEOUT};
use roundtable::client::session::{Effects, Next, Question, Session};
use roundtable::domain::NodeId;
use roundtable::protocol::content::JoinRoom;
use roundtable::protocol::{Envelope, Frame, Message};

pub(super) mod clubs;
pub(super) mod drafts;
mod rereading;
mod resuming;

/// How many unacknowledged messages a user may have.
const AHEAD_MAX: usize = 20;

impl World {
    /// Steps the session of `host`, and performs its requests.
    fn session(&mut self, host: Host, body: impl FnOnce(&mut Session) -> Effects) {
        let person = self.person(host);
        let was_online = person.session.is_online();
        let step = body(&mut person.session);
        let mut send: Vec<Envelope> = step.send.iter().map(Message::to_envelope).collect();
        if !was_online && person.session.is_online() {
            self.may_resume(host, &mut send);
        }
        self.send_all(host, send);
        self.told(host, step.events);
        let now = self.agenda.now();
        let person = self.person(host);
        if !was_online && person.session.is_online() {
            person.online_since = Some(now);
        }
        match step.next {
            Next::Stay => {}
            Next::Move { reason } => {
                self.tell(|| format!("h{host} moves: {reason}"));
                self.count("client moved");
                self.hang_up(host);
                self.try_later(host);
            }
            Next::End { .. } => self.hang_up(host),
        }
    }

    fn send_all(&mut self, host: Host, messages: Vec<Envelope>) {
        let Some(conn) = self.person(host).conn() else { return };
        for msg in messages {
            if self.holds_back(host, &msg) {
                continue;
            }
            match msg.type_name() {
                "JOIN_ROOM" => self.asks_to_join(host, &msg),
                "HISTORY" => self.asks_for_history(host),
                _ => {}
            }
            let msg = self.sends_for_drafts(host, msg);
            let frame = msg.to_frame();
            if msg.type_name() == "CHAT" && self.repeats(host) {
                self.count("message repeated");
                self.push(conn, 0, Packet::Frame(frame.clone()));
            }
            self.push(conn, 0, Packet::Frame(frame));
        }
    }

    /// Processes the events that the session reports to its user.
    fn told(&mut self, host: Host, events: Vec<Told>) {
        for event in events {
            if let Some(act) = self.person(host).history_answer.take(&event) {
                if let Some(act) = act {
                    self.count("history read");
                    self.record(host, act);
                }
                continue;
            }
            match event {
                _ if self.told_of_drafts(host, &event) => {}
                Told::Delivered(shown) => {
                    let (room, text, sender) =
                        (shown.room, shown.text.source().into(), shown.sender);
                    self.record(host, Act::Shown { room, text, sender });
                }
                Told::Acked { message_id } => {
                    if let Some((text, written)) = self.person(host).texts.remove(&message_id) {
                        if let Some(server) = self.server_of(host) {
                            self.check_majority(server, &text, written);
                        }
                        self.record(host, Act::Acked { text });
                    }
                }
                Told::Refused { message_id, code, .. } => {
                    if let Some((text, _)) = self.person(host).texts.remove(&message_id) {
                        self.record(host, Act::Refused { text, code });
                    }
                }
                Told::Joined { room, history, .. } => {
                    self.person(host).expects += history as usize;
                    self.reset_soon(host);
                    self.record(host, Act::Joined { room, history });
                }
                Told::HistoryStarts { room, after, .. } => {
                    self.count("history starts later");
                    self.record(host, Act::Starts { room, after });
                }
                Told::Gap { room, .. } => self.record(host, Act::Gap { room }),
                Told::Left { room } => {
                    let person = self.person(host);
                    if person.rooms.get(&room) == Some(&Stay::Leaving) {
                        person.rooms.remove(&room);
                    }
                    if let Some(history) = self.person(host).comes_back.remove(&room) {
                        self.enter(host, &room, history);
                    }
                }
                Told::Ended { reason } => self.ended(host, reason),
                Told::Moved { resent, .. } | Told::Reconnected { resent, .. } => {
                    self.count("client resumed");
                    // Messages that the last server announced may be dropped by now (`--retain`). A reader that resumed has finished
                    // when no more arrive.
                    self.person(host).expects = 0;
                    if resent > 0 {
                        self.count("message resent");
                    }
                }
                Told::Status(status) => {
                    let leader = status.leader.map(|leader| leader.to_string());
                    let ring = status.ring.iter().map(NodeId::to_string).collect();
                    self.person(host).status = Some((leader, ring));
                }
                _ => {}
            }
        }
    }

    /// The cluster has ended the session. The user starts another one.
    fn ended(&mut self, host: Host, reason: String) {
        if reason.contains("is in use") {
            self.count("name in use");
            // Does what the error message says: chooses another name.
            let person = self.person(host);
            person.user = format!("{}x", person.user);
            self.forget_account(host);
        } else if reason.contains("password") {
            self.check_login_ended(host, &reason);
        }
        self.record(host, Act::Ended { reason });
        self.hang_up(host);
        self.next_session(host);
    }

    /// Records that the session sends JOIN_ROOM.
    fn asks_to_join(&mut self, host: Host, msg: &Envelope) {
        let Ok(join) = msg.content.parse::<JoinRoom>() else { return };
        let history = join.history.filter(|_| join.after.is_none());
        self.record(host, Act::Asked { room: msg.room_id.to_string(), history });
        self.count_deposed(host);
    }

    /// Records that the session sends HISTORY.
    fn asks_for_history(&mut self, host: Host) {
        let now = self.agenda.now();
        self.person(host).history_answer.asked(now);
        self.count_deposed(host);
    }

    /// Counts reads from a server that was replaced as leader and does not know it yet: these can reveal a violation.
    fn count_deposed(&mut self, host: Host) {
        if self.server_of(host).is_some_and(|server| self.is_deposed(server)) {
            self.count("deposed leader asked");
        }
    }

    /// The server that the client of `host` is connected to.
    pub(super) fn server_of(&mut self, host: Host) -> Option<Host> {
        let conn = self.person(host).conn()?;
        Some(self.links.get(conn)?.ends[1].host)
    }

    /// Whether the client sends a message twice at once.
    fn repeats(&mut self, host: Host) -> bool {
        let parts = self.plan.habits.repeats;
        parts > 0 && chance(&mut self.person(host).rng, parts)
    }

    /// The connection may break while the history of a room is sent.
    fn reset_soon(&mut self, host: Host) {
        let parts = self.plan.weather.join_resets;
        let person = self.person(host);
        let (breaks, pause) = (chance(&mut person.rng, parts), person.rng.u64(0..2 * SECOND));
        if let Some(conn) = person.conn().filter(|_| breaks && self.stage == Stage::Faults) {
            self.count("reset during history");
            for side in [0, 1] {
                self.agenda.after(pause, Event::Reset { conn, side, why: "reset" });
            }
        }
    }

    fn record(&mut self, host: Host, act: Act) {
        let now = self.agenda.now();
        if self.trace.is_on() && !matches!(act, Act::Got { .. }) {
            let line = format!("{} {act:?}", self.name(host));
            self.tell(|| line);
        }
        self.person(host).record.acts.push((now, act));
    }

    /// The session has ended. The user starts another one after a while.
    fn next_session(&mut self, host: Host) {
        let now = self.agenda.now();
        let person = self.person(host);
        person.began_at = now;
        let record = person.begin_session();
        person.line = Line::Down;
        person.attempt += 1;
        let attempt = person.attempt;
        let pause = person.rng.u64(500..3000) * MS;
        self.history.sessions.push(record);
        self.agenda.after(pause, Event::Attempt { host, attempt });
    }

    /// Stores the records of the sessions that are still open at the end of the run.
    pub(super) fn collect_records(&mut self) {
        for person in &mut self.people {
            let record = std::mem::take(&mut person.record);
            let History { sessions, readers, .. } = &mut self.history;
            let of = if person.reads_only { readers } else { sessions };
            if !record.acts.is_empty() {
                of.push(record);
            }
        }
    }

    /// Sends STATUS.
    pub(super) fn ask_status(&mut self, host: Host) {
        self.session(host, |session| session.put_question(Question::Status));
    }

    // ------------------------------------------------------------ the keeper

    /// Dials the next address.
    pub(super) fn attempt(&mut self, host: Host, attempt: u64) {
        let person = self.person(host);
        if person.attempt != attempt || person.line != Line::Down || person.session.is_ended() {
            return;
        }
        let Some(address) = person.session.addresses().take_turn() else { return };
        person.attempt += 1;
        person.line = Line::Dialling;
        let attempt = person.attempt;
        self.dial((host, attempt), &address);
        let limit = u64::try_from(WELCOME_TIMEOUT.as_micros()).unwrap_or(Micros::MAX);
        self.agenda.after(limit, Event::WelcomeOverdue { host, attempt });
    }

    fn try_later(&mut self, host: Host) {
        let now = self.agenda.now();
        let person = self.person(host);
        let since = person.online_since.take();
        let lasted = since.is_some_and(|since| Duration::from_micros(now - since) > LASTED);
        if since.is_some() && (person.session.progressed || lasted) {
            person.backoff.reset();
        }
        person.attempt += 1;
        let attempt = person.attempt;
        let pause = u64::try_from(person.backoff.next_wait().as_micros()).unwrap_or(SECOND);
        self.agenda.after(pause, Event::Attempt { host, attempt });
    }

    pub(super) fn person_connected(&mut self, host: Host, conn: u64, address: &str) {
        self.person(host).line = Line::Up(conn);
        self.members.resuming.remove(&host);
        let now = instant(self.agenda.now());
        self.session(host, |session| session.on_connected(address, now));
    }

    pub(super) fn person_unreachable(&mut self, host: Host, attempt: u64, address: &str) {
        let person = self.person(host);
        if person.attempt != attempt || person.line != Line::Dialling {
            return;
        }
        person.line = Line::Down;
        person.session.unreachable(address);
        self.try_later(host);
    }

    pub(super) fn welcome_overdue(&mut self, host: Host, attempt: u64) {
        let person = self.person(host);
        if person.attempt == attempt && !person.session.is_online() && person.conn().is_some() {
            self.session(host, |session| session.change_server("no answer to CLIENT_JOIN"));
        }
    }

    pub(super) fn client_tick(&mut self, host: Host) {
        let now = instant(self.agenda.now());
        self.session(host, |session| session.on_tick(now));
        let pause = u64::try_from(TICK_INTERVAL.as_micros()).unwrap_or(SECOND);
        self.agenda.after(pause, Event::ClientTick { host });
    }

    /// Processes a frame from a server.
    pub(super) fn person_reads(&mut self, host: Host, conn: u64, frame: &Frame) {
        if self.person(host).conn() != Some(conn) {
            return;
        }
        let Ok(msg) = Envelope::decode(frame) else {
            let detail = format!("a client cannot read {}", String::from_utf8_lossy(frame));
            self.violate("wire", detail, &[]);
            return;
        };
        if self.receives_for_resume(host, conn, &msg) {
            return;
        }
        self.receives_as_member(&msg);
        let (room, text) = (msg.room_id.clone(), msg.content.text().to_string());
        if let Some(place) = msg.seq.filter(|_| msg.type_name() == "CHAT") {
            self.history.places.insert(text.clone(), place);
        }
        if msg.type_name() == "CHAT" && self.person(host).rooms.contains_key(&*room) {
            self.record(host, Act::Got { room: room.into(), text });
            self.breaks_in_the_middle(host, conn);
        }
        self.receives_for_drafts(host, &msg);
        let now = instant(self.agenda.now());
        self.session(host, |session| session.on_message(msg, now));
    }

    /// Handles a lost connection.
    pub(super) fn person_lost(&mut self, host: Host, conn: u64, why: &str) {
        let person = self.person(host);
        if person.conn() != Some(conn) {
            return;
        }
        person.line = Line::Down;
        let events = person.session.on_lost(why);
        self.told(host, events);
        self.try_later(host);
    }

    /// Closes the connection from the client's side.
    fn hang_up(&mut self, host: Host) {
        let Some(conn) = self.person(host).conn() else { return };
        self.person(host).line = Line::Down;
        self.push(conn, 0, Packet::End);
        self.shut(conn, 0);
        self.links.tidy(conn);
    }

    // ------------------------------------------------------------ the user

    /// The user acts, from time to time.
    pub(super) fn act(&mut self, host: Host) {
        if matches!(self.stage, Stage::Reading(_)) || self.is_quiet() || self.is_probing() {
            return;
        }
        self.use_drafts(host);
        self.act_as_member(host);
        let habits = self.plan.habits;
        let person = self.person(host);
        let pause = person.rng.u64(0..2 * habits.pause);
        let (quits, wanders) =
            (chance(&mut person.rng, habits.quit), chance(&mut person.rng, habits.wander));
        let is_in = person.rooms.values().any(|stay| *stay == Stay::In);
        let reads = habits.reads > 0 && chance(&mut person.rng, habits.reads);
        if quits && self.stage == Stage::Faults {
            self.quit(host);
        } else if reads && is_in {
            self.read_again(host);
        } else if wanders || !is_in {
            self.wander(host);
        } else {
            self.write(host);
        }
        self.agenda.after(pause, Event::Act { host });
    }

    /// Enters or leaves a room.
    fn wander(&mut self, host: Host) {
        let rooms = self.plan.rooms.clone();
        let person = self.person(host);
        let room = rooms[person.rng.usize(0..rooms.len())].clone();
        match person.rooms.get(&room) {
            None => {
                let (all, few) = (person.rng.bool(), person.rng.u32(0..10));
                self.enter(host, &room, if all { u32::MAX } else { few });
            }
            Some(Stay::In) => {
                // Messages in flight are refused if their user leaves the room, which is correct. So the user waits for them.
                let waits = person.session.outstanding().iter().any(|chat| chat.room == room);
                if !waits {
                    self.leave_room(host, &room);
                }
            }
            Some(Stay::Leaving) => {}
        }
    }

    fn leave_room(&mut self, host: Host, room: &str) {
        self.person(host).rooms.insert(room.into(), Stay::Leaving);
        self.record(host, Act::Left { room: room.into() });
        self.session(host, |session| session.exit_room(room));
    }

    /// Enters `room`, and asks for `history` messages.
    pub(super) fn enter(&mut self, host: Host, room: &str, history: u32) {
        self.person(host).rooms.insert(room.into(), Stay::In);
        self.record(host, Act::Entered { room: room.into(), all: history == u32::MAX });
        self.session(host, |session| session.enter_room(room, Some(history)));
    }

    /// Reads a room again: with HISTORY, by leaving and entering it, or with a new session at another server.
    fn read_again(&mut self, host: Host) {
        let goes_wrong = self.stage == Stage::Faults;
        let person = self.person(host);
        let moves = person.rng.u32(0..4) == 0 && goes_wrong;
        let history = if person.rng.bool() { u32::MAX } else { person.rng.u32(0..10) };
        let room = person.some_room();
        if person.rng.u32(0..3) == 0 {
            self.session(host, |session| session.put_question(Question::Since(room, 0, None)));
        } else if moves {
            person.addresses.rotate_left(1);
            self.count("room read elsewhere");
            self.quit(host);
            self.enter(host, &room, history);
        } else if !person.session.outstanding().iter().any(|chat| chat.room == room) {
            person.comes_back.insert(room.clone(), history);
            self.count("room read again");
            self.leave_room(host, &room);
        }
    }

    fn write(&mut self, host: Host) {
        let person = self.person(host);
        if person.session.outstanding().len() < AHEAD_MAX {
            let room = person.some_room();
            self.write_in(host, &room);
        }
    }

    /// Writes the user's next message in `room`, and returns its text.
    pub(super) fn write_in(&mut self, host: Host, room: &str) -> String {
        let written = self.agenda.now();
        let now = instant(written);
        let person = self.person(host);
        person.wrote += 1;
        let text = format!("{}-{}", person.user, person.wrote);
        self.record(host, Act::Wrote { room: room.into(), text: text.clone() });
        self.session(host, |session| session.say(&text, room, now).1);
        // The message's id is known only now. The acknowledgement cannot come before the next event.
        let person = self.person(host);
        let id = person.session.outstanding().iter().find(|chat| chat.text.source() == text);
        if let Some(id) = id.map(|chat| chat.message_id.clone()) {
            person.texts.insert(id, (text.clone(), written));
        }
        text
    }

    /// The user ends the session, or the client crashes.
    fn quit(&mut self, host: Host) {
        let how = self.person(host).rng.u32(0..3);
        self.end_session(host, how);
    }

    /// With `how` 0 the user leaves. Otherwise the client crashes, and with 1 its server notices that.
    pub(super) fn end_session(&mut self, host: Host, how: u32) {
        if how == 0 {
            self.count("client quit");
            self.session(host, Session::quit);
            self.hang_up(host);
        } else if let Some(conn) = self.person(host).conn() {
            self.count("client crash");
            self.shut(conn, 0);
            if how == 1 {
                self.send_reset(conn, 1, "reset");
            }
        }
        self.record(host, Act::Quit);
        self.next_session(host);
    }
}
