//! A simulated client and its user: the real [`Session`], and the work that the client's threads do in production.

use std::collections::BTreeMap;

use super::agenda::{Host, Micros};
use super::drafts::{Screen, Unanswered};
use super::history::{HistoryAnswer, SessionHistory};
use roundtable::client::keeper::Backoff;
use roundtable::client::session::Session;
use roundtable::domain::Secret;
use roundtable::domain::SecretText;

/// The user's wish for a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stay {
    /// To be a member.
    In,
    /// To leave; the cluster has not confirmed it yet.
    Leaving,
}

/// The state of a client's connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Line {
    /// Disconnected; the client will retry.
    Down,
    /// Connecting.
    Dialling,
    /// Connected.
    Up(u64),
}

/// A client and its user.
#[derive(Debug)]
pub(super) struct Person {
    /// The machine.
    pub(super) host: Host,
    /// The user's name.
    pub(super) user: String,
    /// The addresses that it was started with.
    pub(super) addresses: Vec<String>,
    /// The current session; a new one starts when it ends.
    pub(super) session: Session,
    /// The token with which the next session logs in, if the user has an account.
    pub(super) token: Option<String>,
    /// When the current session began.
    pub(super) began_at: Micros,
    /// The record of the current session.
    pub(super) record: SessionHistory,
    /// The user's rooms.
    pub(super) rooms: BTreeMap<String, Stay>,
    /// Rooms that the user leaves in order to enter them again, with the number of messages to read then.
    pub(super) comes_back: BTreeMap<String, u32>,
    /// The answers to HISTORY.
    pub(super) history_answer: HistoryAnswer,
    /// The drafts that the user sees.
    pub(super) screen: Screen,
    /// The user's changes of drafts, the oldest first.
    pub(super) changes: Vec<Unanswered>,
    /// The connection.
    pub(super) line: Line,
    /// The number of the current attempt to connect; events for earlier ones are ignored.
    pub(super) attempt: u64,
    /// When it was welcomed.
    pub(super) online_since: Option<Micros>,
    /// How long to wait before the next attempt.
    pub(super) backoff: Backoff,
    /// The number of its sessions.
    pub(super) sessions: u64,
    /// How many messages it has written, over all sessions.
    pub(super) wrote: u64,
    /// The text of each message, by id, and when it was written.
    pub(super) texts: BTreeMap<String, (String, Micros)>,
    /// After how many more messages the connection breaks.
    pub(super) breaks_after: Option<u32>,
    /// Whether it is a final reader, which only reads.
    pub(super) reads_only: bool,
    /// The answer to a reader's STATUS: the leader and the ring.
    pub(super) status: Option<(Option<String>, Vec<String>)>,
    /// How many messages a reader must receive, according to a server.
    pub(super) expects: usize,
    /// Its random generator.
    pub(super) rng: fastrand::Rng,
}

impl Person {
    /// A client that is not started yet, and will try `addresses` in turn.
    pub(super) fn new(host: Host, user: &str, addresses: Vec<String>, rng: fastrand::Rng) -> Self {
        let mut person = Self {
            host,
            user: user.into(),
            addresses,
            session: Session::new(Secret::named(""), ""),
            token: None,
            began_at: 0,
            record: SessionHistory::default(),
            rooms: BTreeMap::new(),
            comes_back: BTreeMap::new(),
            history_answer: HistoryAnswer::default(),
            screen: Screen::default(),
            changes: Vec::new(),
            line: Line::Down,
            attempt: 0,
            online_since: None,
            backoff: Backoff::new(0),
            sessions: 0,
            wrote: 0,
            texts: BTreeMap::new(),
            breaks_after: None,
            reads_only: false,
            status: None,
            expects: 0,
            rng,
        };
        person.begin_session();
        person
    }

    /// Starts the next session, and returns the record of the last one.
    pub(super) fn begin_session(&mut self) -> SessionHistory {
        self.sessions += 1;
        let id = format!("{}s{}", self.user, self.sessions);
        self.session = Session::new(Secret::named(&id), &self.user);
        self.session.set_password(self.token.clone().map(SecretText::new));
        self.session.addresses().learn(self.addresses.iter().map(String::as_str));
        self.backoff = Backoff::new(self.rng.u64(..));
        self.rooms.clear();
        self.comes_back.clear();
        self.history_answer = HistoryAnswer::default();
        self.texts.clear();
        (self.screen, self.changes) = Default::default();
        self.online_since = None;
        let record = SessionHistory { session: id, user: self.user.clone(), acts: Vec::new() };
        std::mem::replace(&mut self.record, record)
    }

    /// A random room of the user, which must be in at least one.
    pub(super) fn some_room(&mut self) -> String {
        let rooms: Vec<&String> = self
            .rooms
            .iter()
            .filter(|(_, stay)| **stay == Stay::In)
            .map(|(room, _)| room)
            .collect();
        rooms[self.rng.usize(0..rooms.len())].clone()
    }

    /// The connection, if there is one.
    pub(super) fn conn(&self) -> Option<u64> {
        match self.line {
            Line::Up(conn) => Some(conn),
            Line::Down | Line::Dialling => None,
        }
    }
}
