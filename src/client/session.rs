//! The state machine of one client session, without sockets or a clock.
//!
//! ```text
//!            connected            Welcome              every room joined
//!   Offline ───────────▶ Greeting ──────────▶ Online ─────────────────────▶ Online, resumed
//!      ▲    CLIENT_JOIN           JOIN_ROOM (after …)   CHAT not yet acknowledged, in order
//!      └──────────────── lost, or asked to move ─────────┘
//! ```
//!
//! A session outlives its connections. It keeps the messages received so far (as *positions*), the joined rooms, and
//! the sent messages without an acknowledgement (the *outstanding* ones). So a new connection, to any server, continues
//! where the last one ended: no message is repeated or lost.
//!
//! Promise: a message is sent again, under the same id, until it is acknowledged or refused for good. On every
//! connection, the messages to a room are sent in the order in which they were written. A message is shown once.
//! Price: outstanding messages are kept in memory, and wait until their room is joined.
//!
//! Every input returns [`Effects`]: messages to send, events for the user, and whether to keep the connection. The
//! caller handles them in that order, and reports lost connections; see [`super::chat_client`].

mod answers;
mod chat_clock;
pub(crate) mod identity;
pub mod outstanding;
mod questions;
mod requests;
mod restore;
pub(crate) mod room_view;
mod search;
pub mod silence;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::addresses::Addresses;
use super::event::ClientEvent;
use crate::domain::{Secret, VectorClock};
use crate::protocol::content::{ClientHeartbeat, ClientJoin, JoinRoom, Leave, SearchRequest};
use crate::protocol::{Code, Message, Request};
use identity::Identity;
use outstanding::{Outstanding, Unacked};
pub use questions::Question;
use requests::Requests;
use room_view::{Past, RoomView};
pub(crate) use search::Found;
use silence::{Owed, Silence, Verdict};

/// The user is told about a lost connection only if it is not replaced within this time.
const UNTOLD_MAX: Duration = Duration::from_secs(1);

/// The result of an input.
#[derive(Debug, Default)]
#[cfg_attr(test, derive(PartialEq))]
pub struct Effects {
    /// The messages to send on the current connection, in order.
    pub send: Vec<Message<Request>>,
    /// The events for the user, in order.
    pub events: Vec<ClientEvent>,
    /// What to do with the connection.
    pub next: Next,
}

impl Effects {
    fn send(messages: impl IntoIterator<Item = Message<Request>>) -> Self {
        Self { send: messages.into_iter().collect(), ..Self::default() }
    }

    fn tell(events: impl IntoIterator<Item = ClientEvent>) -> Self {
        Self { events: events.into_iter().collect(), ..Self::default() }
    }
}

/// What to do with the connection after an input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Next {
    /// Keep it.
    #[default]
    Stay,
    /// Close it and connect to the next server. The session treats it as [lost](Session::on_lost) already.
    Move {
        /// The reason, as a sentence without a full stop.
        reason: String,
    },
    /// Close it; the session is over.
    End {
        /// The reason, as a sentence without a full stop.
        reason: String,
    },
}

/// The state of the current connection.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Phase {
    Offline,
    /// CLIENT_JOIN was sent to this address.
    Greeting(String),
    /// The server at this address accepted the client.
    Online(String),
    Ended,
}

/// Why the session has sent a request.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Purpose {
    Hello,
    Join(String, Past),
    Leave(String),
    /// CLIENT_LEAVE.
    Goodbye,
    Ask(Question),
    Search,
    /// Sent only to check that the server still answers.
    Probe,
}

/// A reconnect that is not complete yet: some rooms are not joined again.
#[derive(Debug, Default)]
struct Resume {
    waiting: BTreeSet<String>,
    resent: usize,
}

/// A connection that was lost and is not replaced yet.
#[derive(Debug)]
struct Gone {
    /// The reason, which names the server.
    reason: String,
    /// The time of the first tick after the loss.
    since: Option<Instant>,
    /// Whether the user was told.
    told: bool,
}

/// The state of one session.
#[derive(Debug)]
pub struct Session {
    id: String,
    username: String,
    phase: Phase,
    addresses: Addresses,
    identity: Identity,
    /// How long to wait before the next attempt, as the last server asked.
    pause: Option<Duration>,
    /// The session's own requests that await their answer, by id.
    requests: BTreeMap<String, (Purpose, Request)>,
    request_count: u64,
    /// The latest search, until it is answered.
    search: Option<SearchRequest>,
    /// The requests that the user has made as messages.
    passed: Requests,
    rooms: BTreeMap<String, RoomView>,
    /// The private messages of all conversations, which are one stream.
    private: RoomView,
    outstanding: Outstanding,
    /// The sum of the positions in all rooms, for display only (design `ring`).
    vector_clock: VectorClock,
    online_once: bool,
    gone: Option<Gone>,
    resume: Option<Resume>,
    /// Rooms in which a server lagged behind this session, and the addresses that cannot help. Empty when no room is affected.
    behind: BTreeSet<String>,
    tried: BTreeSet<String>,
    /// The addresses of servers whose disks are full.
    full: BTreeSet<String>,
    /// For the server of the current connection.
    silence: Option<Silence>,
    pub(crate) chat_clock: chat_clock::ChatClock,
    /// Whether a message was acknowledged on the current connection, so that the connection is useful.
    pub progressed: bool,
    /// The design of the cluster, such as `ring`. Empty before the first connection.
    pub design: String,
    /// The code of the error with which a server refused the session for good, if one did.
    pub refusal: Option<Code>,
}

impl Session {
    /// A session of the user `username` that is identified by `secret` and knows no server yet.
    pub fn new(secret: Secret, username: &str) -> Self {
        Self {
            id: secret.session_id(),
            username: username.into(),
            phase: Phase::Offline,
            addresses: Addresses::default(),
            identity: Identity::new(secret),
            pause: None,
            requests: BTreeMap::new(),
            request_count: 0,
            search: None,
            passed: Requests::default(),
            rooms: BTreeMap::new(),
            private: RoomView::default(),
            outstanding: Outstanding::default(),
            vector_clock: VectorClock::new(),
            online_once: false,
            gone: None,
            resume: None,
            behind: BTreeSet::new(),
            tried: BTreeSet::new(),
            full: BTreeSet::new(),
            silence: None,
            chat_clock: chat_clock::ChatClock::default(),
            progressed: false,
            design: String::new(),
            refusal: None,
        }
    }

    /// The session's public id.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// How long a server that refused the client for now asked it to wait. Returned once.
    pub(crate) fn take_pause(&mut self) -> Option<Duration> {
        self.pause.take()
    }

    /// The servers that the session knows.
    pub fn addresses(&mut self) -> &mut Addresses {
        &mut self.addresses
    }

    /// The sum of the positions in all rooms (design `ring`). For display.
    pub fn vector_clock(&self) -> &VectorClock {
        &self.vector_clock
    }

    /// Whether a server has accepted the session, and the connection is not lost.
    pub fn is_online(&self) -> bool {
        matches!(self.phase, Phase::Online(_))
    }

    /// Whether the session is over.
    pub fn is_ended(&self) -> bool {
        self.phase == Phase::Ended
    }

    /// The messages that were neither acknowledged nor refused.
    pub fn outstanding(&self) -> &Outstanding {
        &self.outstanding
    }

    /// Call when there is a connection to `address`. Returns the CLIENT_JOIN to send.
    pub fn on_connected(&mut self, address: &str, now: Instant) -> Effects {
        self.phase = Phase::Greeting(address.into());
        (self.silence, self.progressed) = (Some(Silence::new(now)), false);
        let join = ClientJoin { after: self.private.position(), ..self.identity.introduce() };
        let hello = Request::ClientJoin(self.passed.introduce(join).into());
        Effects::send([self.request(hello, Purpose::Hello)])
    }

    /// Call when no connection to `address` was possible.
    pub fn unreachable(&mut self, address: &str) {
        if !self.behind.is_empty() {
            self.tried.insert(address.into());
        }
    }

    /// Call when the connection is lost, with the `reason`. The next connection continues from here. If that takes
    /// long, [`on_tick`](Self::on_tick) reports the loss. Otherwise the event of the next connection does.
    pub fn on_lost(&mut self, reason: &str) -> Vec<ClientEvent> {
        self.give_up(|address| format!("lost {address} ({reason})"))
    }

    /// Resets the state of the current connection. `reason` builds the reason from the server's address.
    fn give_up(&mut self, reason: impl FnOnce(&str) -> String) -> Vec<ClientEvent> {
        let mut events = Vec::new();
        match std::mem::replace(&mut self.phase, Phase::Offline) {
            Phase::Online(address) => {
                // If the connection was lost before all rooms were joined again, keep the first reason.
                let gone = || Gone { reason: reason(&address), since: None, told: false };
                self.gone.get_or_insert_with(gone);
            }
            Phase::Greeting(address) => self.unreachable(&address),
            Phase::Offline => {}
            Phase::Ended => self.phase = Phase::Ended,
        }
        self.resume = None;
        self.silence = None;
        self.outstanding.lost();
        events.extend(self.passed.lost());
        self.rooms.values_mut().for_each(RoomView::lost);
        self.requests.retain(|id, (purpose, _)| match purpose {
            Purpose::Ask(question) if question.is_sent_once() => {
                let reason =
                    "the connection was lost before the answer; the change may have been made";
                events.push(questions::given_up(id.clone(), reason));
                false
            }
            Purpose::Ask(_) => true,
            Purpose::Leave(room) => {
                // The connection is gone, and the room membership with it.
                events.push(ClientEvent::Left { room: room.clone() });
                false
            }
            Purpose::Hello
            | Purpose::Join(..)
            | Purpose::Goodbye
            | Purpose::Search
            | Purpose::Probe => false,
        });
        events
    }

    /// Call regularly. Detects a server that has fallen silent, and reports a connection that is lost for a while.
    pub fn on_tick(&mut self, now: Instant) -> Effects {
        let owed = self.owed();
        let verdict = self.silence.as_mut().map_or(Verdict::Wait, |it| it.tick(now, owed));
        let mut step = match verdict {
            Verdict::Wait => Effects::default(),
            Verdict::Ask => Effects::send([
                self.request(Request::Heartbeat(ClientHeartbeat::default()), Purpose::Probe)
            ]),
            Verdict::Gone(silence) => {
                let silent = format!("sent nothing for {} s", silence.as_secs());
                self.move_because(&format!("the server {silent}"), |it| format!("{it} {silent}"))
            }
        };
        if let Some(gone) = self.gone.as_mut().filter(|gone| !gone.told) {
            let since = *gone.since.get_or_insert(now);
            gone.told = now.duration_since(since) >= UNTOLD_MAX;
            if gone.told {
                step.events.push(ClientEvent::Disconnected { reason: gone.reason.clone() });
            }
        }
        step
    }

    /// The answers that the server has not sent yet.
    fn owed(&self) -> Owed {
        let asked = self.requests.values().any(|(purpose, _)| *purpose != Purpose::Probe);
        if !asked && self.outstanding.is_empty() && self.unanswered().next().is_none() {
            return Owed::Nothing;
        }
        Owed::Answer { bytes: self.outstanding.bytes() }
    }

    /// Joins `room` and requests the last `history` messages, or the server's default number for `None`. In a room that
    /// is joined already, requests its history again.
    pub fn enter_room(&mut self, room: &str, history: Option<u32>) -> Effects {
        self.outstanding.awaited.remove(room);
        let joined = self.rooms.get(room).map(|view| view.joined);
        let past = if joined.is_some() { Past::Again } else { Past::First };
        if joined.is_none() {
            self.rooms.insert(room.into(), RoomView::new(history));
        }
        // While the answer to the first request is due, a second one would only repeat it.
        if !self.is_online() || joined == Some(false) {
            return Effects::default();
        }
        let content = JoinRoom { history, ..JoinRoom::default() };
        let join = self.request(Request::JoinRoom(content), Purpose::Join(room.into(), past));
        Effects::send([join.in_room(room)])
    }

    /// Whether the user has joined `room`, or is joining it.
    pub fn has_room(&self, room: &str) -> bool {
        self.rooms.contains_key(room)
    }

    /// Leaves `room`.
    pub fn exit_room(&mut self, room: &str) -> Effects {
        if self.rooms.remove(room).is_none() {
            return Effects::default();
        }
        if !self.is_online() {
            return Effects::tell([ClientEvent::Left { room: room.into() }]);
        }
        let leave = self.request(Request::LeaveRoom(Leave::default()), Purpose::Leave(room.into()));
        Effects::send([leave.in_room(room)])
    }

    /// Sends `text` to `room`, now or on the next connection. Returns the message's id.
    pub fn say(&mut self, text: &str, room: &str, now: Instant) -> (String, Effects) {
        let ready = self.is_ready(room);
        let chat = self.outstanding.add(&self.id, (room, text), ready, now);
        let step = Effects::send(ready.then(|| chat_message(&self.username, chat)));
        (chat.message_id.clone(), step)
    }

    /// Ends the session and informs the server. Otherwise the servers would reserve its name and memberships for a
    /// while, in case it returns.
    pub fn quit(&mut self) -> Effects {
        let goodbye = self.request(Request::ClientLeave(Leave::default()), Purpose::Goodbye);
        let step = Effects::send(self.is_online().then_some(goodbye));
        self.phase = Phase::Ended;
        step
    }

    /// Whether a message to `room` may be sent now. That includes rooms never joined: the server then returns the error.
    fn is_ready(&self, room: &str) -> bool {
        self.is_online()
            && self.rooms.get(room).is_none_or(|view| view.joined)
            && !self.outstanding.awaited.contains(room)
    }

    /// Sends the outstanding messages of rooms that are ready.
    fn flush(&mut self, step: &mut Effects) {
        let (online, rooms) = (self.is_online(), &self.rooms);
        let ready = |room: &str| online && rooms.get(room).is_none_or(|view| view.joined);
        let (due, resent) = self.outstanding.take_unsent(ready);
        step.send.extend(due.iter().map(|chat| chat_message(&self.username, chat)));
        if let Some(resume) = &mut self.resume {
            resume.resent += resent;
        }
    }

    /// Builds the message of `request` with a new id, and stores the request under that id.
    fn request(&mut self, request: Request, purpose: Purpose) -> Message<Request> {
        let id = self.next_request_id();
        self.requests.insert(id.clone(), (purpose, request.clone()));
        Message::new(&self.username, request).with_id(id)
    }

    /// Removes the request `id`, which is answered.
    fn take_purpose(&mut self, id: &str) -> Option<Purpose> {
        self.requests.remove(id).map(|(purpose, _)| purpose)
    }

    fn next_request_id(&mut self) -> String {
        self.request_count += 1;
        // The letter distinguishes request ids from message ids.
        format!("{}-r{}", self.id, self.request_count)
    }

    /// Leaves this server for the next one.
    pub fn change_server(&mut self, reason: &str) -> Effects {
        self.move_because(reason, |address| format!("left {address} ({reason})"))
    }

    /// Moves on, and reports the reason that `told` builds from the server's address.
    fn move_because(&mut self, reason: &str, told: impl FnOnce(&str) -> String) -> Effects {
        let events = self.give_up(told);
        Effects { events, next: Next::Move { reason: reason.into() }, ..Effects::default() }
    }

    /// Ends the session.
    pub(super) fn end(&mut self, reason: String) -> Effects {
        let _ = self.on_lost("");
        self.gone = None;
        self.phase = Phase::Ended;
        let events = vec![ClientEvent::Ended { reason: reason.clone() }];
        Effects { events, next: Next::End { reason }, ..Effects::default() }
    }
}

fn chat_message(username: &str, chat: &Unacked) -> Message<Request> {
    Message::new(username, Request::Chat(chat.text.clone()))
        .with_id(&chat.message_id)
        .in_room(&chat.room)
}

#[cfg(test)]
mod tests;
