//! Users who send messages while their servers fail, and record everything in the [`History`](crate::sim::history::History) for the
//! checker.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, select};
use parking_lot::Mutex;

use crate::sim::history::{Act, HistoryAnswer, SessionHistory};
use roundtable::client::{ChatClient, ClientEvent, ClientSettings, Question};
use roundtable::error::StartError;
use roundtable::system::threads::Threads;

/// The users' rooms.
pub(super) const ROOMS: [&str; 2] = ["lobby", "kitchen"];
/// A user sends HISTORY after one in this many messages.
const READ_EVERY: u32 = 10;
/// HISTORY asks for messages from this long before the newest received one, in milliseconds.
const READ_BACK_MS: u64 = 1000;
/// How long stopping a client waits for its threads.
const STOP_LIMIT: Duration = Duration::from_secs(5);

/// The record of a session so far.
#[derive(Debug)]
struct Record {
    history: SessionHistory,
    /// The texts of messages that are not acknowledged yet, by id.
    texts: BTreeMap<String, String>,
    /// Acknowledgements of messages whose id is not recorded yet.
    early: Vec<(Duration, String)>,
    /// The answers to HISTORY.
    history_answer: HistoryAnswer,
    /// The timestamp of the newest received message.
    newest_ms: u64,
    /// How many messages were received.
    shown: u64,
    /// How many were acknowledged.
    acked: usize,
    /// How many rooms it has joined.
    joined: usize,
}

/// How a user behaves.
#[derive(Debug)]
pub(super) struct Manner {
    /// The mean time between two messages.
    pub(super) pause: Duration,
    /// Disconnected when the user must stop sending for the rest of the run.
    pub(super) over: Receiver<()>,
    /// True while the user must not send new messages. Earlier messages are still repeated if necessary.
    pub(super) hushed: Arc<AtomicBool>,
    /// Whether the user sends HISTORY from time to time, if that is linearizable.
    pub(super) reads: bool,
    /// Where to record the name of each message in the traces, by its text.
    pub(super) keys: Arc<Mutex<BTreeMap<String, String>>>,
    /// Determines the rooms and the times.
    pub(super) seed: u64,
}

/// A user with one session.
#[derive(Debug)]
pub(super) struct Person {
    user: String,
    client: Arc<ChatClient>,
    record: Arc<Mutex<Record>>,
    threads: Threads,
    /// The start of the run.
    epoch: Instant,
}

impl Person {
    /// Connects a client with `settings` to the first of `servers` that answers, and enters all rooms; with `all`, to read their whole history.
    pub(super) fn start(
        settings: ClientSettings,
        servers: &[SocketAddr],
        all: bool,
        epoch: Instant,
    ) -> Result<Self, StartError> {
        let client = Arc::new(ChatClient::new(settings)?);
        let user = client.username();
        let history =
            SessionHistory { session: client.client_id(), user: user.into(), acts: Vec::new() };
        let record = Record {
            history,
            texts: BTreeMap::new(),
            early: Vec::new(),
            history_answer: HistoryAnswer::default(),
            newest_ms: 0,
            shown: 0,
            acked: 0,
            joined: 0,
        };
        let person = Self {
            user: user.into(),
            threads: Threads::new(user),
            client,
            record: Arc::new(Mutex::new(record)),
            epoch,
        };
        person.listen()?;
        let addresses: Vec<String> = servers.iter().map(ToString::to_string).collect();
        person.client.start_any(&addresses)?;
        for room in ROOMS {
            let history = Some(if all { u32::MAX } else { 0 });
            person.note(Act::Entered { room: room.into(), all });
            person.note(Act::Asked { room: room.into(), history });
            person.client.join_room_with_history(room, history);
        }
        Ok(person)
    }

    fn listen(&self) -> Result<(), StartError> {
        let (events, record) = (self.client.events().clone(), Arc::clone(&self.record));
        let (stopped, epoch) = (self.threads.stopped().clone(), self.epoch);
        let listen = move || loop {
            select! {
                recv(events) -> event => match event {
                    Ok(event) => record.lock().note_event(epoch.elapsed(), event),
                    Err(_) => return,
                },
                recv(stopped) -> _ => return,
            }
        };
        self.threads.spawn("listens", listen).map_err(no_thread)
    }

    /// Sends messages to random rooms from time to time, until it is told to stop.
    pub(super) fn talk(&self, manner: Manner) -> Result<(), StartError> {
        let (client, record, user) =
            (Arc::clone(&self.client), Arc::clone(&self.record), self.user.clone());
        let (stopped, epoch) = (self.threads.stopped().clone(), self.epoch);
        let Manner { pause, over, hushed, reads, keys, seed } = manner;
        let mut rng = fastrand::Rng::with_seed(seed);
        let talk = move || {
            for number in 1_u64.. {
                let wait = pause.mul_f64(0.5 + rng.f64());
                select! {
                    recv(over) -> _ => return,
                    recv(stopped) -> _ => return,
                    default(wait) => {}
                }
                if hushed.load(Ordering::Relaxed) {
                    continue;
                }
                let room = ROOMS[rng.usize(..ROOMS.len())];
                if reads && rng.u32(..READ_EVERY) == 0 {
                    let since = {
                        let mut record = record.lock();
                        record.history_answer.asked(micros(epoch.elapsed()));
                        record.newest_ms.saturating_sub(READ_BACK_MS)
                    };
                    client.ask(Question::Since(room.into(), since, None));
                }
                let text = format!("{user}#{}-{number}", client.client_id());
                // Recorded before sending, since the delivery and the acknowledgement may come at any time after that.
                let said = Act::Wrote { room: room.into(), text: text.clone() };
                record.lock().note(epoch.elapsed(), said);
                match client.send_message(&text, room) {
                    Ok(id) => {
                        keys.lock().insert(text.clone(), format!("{user}/{id}"));
                        record.lock().name(id, text);
                    }
                    Err(_) => return,
                }
            }
        };
        self.threads.spawn("talks", talk).map_err(no_thread)
    }

    fn note(&self, act: Act) {
        self.record.lock().note(self.epoch.elapsed(), act);
    }

    /// Waits until all its messages are acknowledged. Returns false after `limit`.
    pub(super) fn wait_acknowledged(&self, limit: Duration) -> bool {
        self.client.wait_acknowledged(limit)
    }

    /// The record so far.
    pub(super) fn history(&self) -> SessionHistory {
        self.record.lock().history.clone()
    }

    /// How many messages it has received.
    pub(super) fn shown(&self) -> u64 {
        self.record.lock().shown
    }

    /// How many of its messages were acknowledged.
    pub(super) fn acked(&self) -> usize {
        self.record.lock().acked
    }

    /// Whether it has joined `count` rooms.
    pub(super) fn is_in(&self, count: usize) -> bool {
        self.record.lock().joined >= count
    }

    /// The longest wait for an acknowledgement, among messages that were sent at `since` or later. For an unacknowledged message the time
    /// so far counts.
    pub(super) fn longest_wait_since(&self, since: Duration) -> Duration {
        let record = self.record.lock();
        let mut open: BTreeMap<&str, Duration> = BTreeMap::new();
        let mut longest = Duration::ZERO;
        let acts = record.history.acts.iter().map(|(at, act)| (Duration::from_micros(*at), act));
        for (at, act) in acts.skip_while(|(at, _)| *at < since) {
            match act {
                Act::Wrote { text, .. } => drop(open.insert(text, at)),
                Act::Acked { text } => {
                    if let Some(said) = open.remove(text.as_str()) {
                        longest = longest.max(at.saturating_sub(said));
                    }
                }
                _ => {}
            }
        }
        let now = self.epoch.elapsed();
        open.values().map(|said| now.saturating_sub(*said)).fold(longest, Duration::max)
    }

    /// Ends the session; `quits` means that the user leaves before the end of the run.
    pub(super) fn finish(self, quits: bool) -> SessionHistory {
        if quits {
            self.note(Act::Quit);
        }
        self.threads.stop();
        self.client.stop();
        self.threads.join(STOP_LIMIT);
        let mut record = self.record.lock();
        std::mem::take(&mut record.history)
    }
}

impl Record {
    fn note(&mut self, at: Duration, act: Act) {
        let at = micros(at);
        // Two threads record acts; the times must not decrease for that reason.
        self.acked += usize::from(matches!(act, Act::Acked { .. }));
        self.joined += usize::from(matches!(act, Act::Joined { .. }));
        let at = at.max(self.history.acts.last().map_or(0, |(last, _)| *last));
        self.history.acts.push((at, act));
    }

    /// Records that the message `id` has this `text`.
    fn name(&mut self, id: String, text: String) {
        if let Some(place) = self.early.iter().position(|(_, early)| *early == id) {
            let (at, _) = self.early.swap_remove(place);
            self.note(at, Act::Acked { text });
        } else {
            self.texts.insert(id, text);
        }
    }

    fn note_event(&mut self, at: Duration, event: ClientEvent) {
        if let Some(act) = self.history_answer.take(&event) {
            return act.into_iter().for_each(|act| self.note(at, act));
        }
        let act = match event {
            ClientEvent::Delivered(delivery) => {
                self.shown += 1;
                self.newest_ms = self.newest_ms.max(delivery.timestamp.unwrap_or(0));
                Act::Shown {
                    room: delivery.room,
                    text: delivery.text.source().into(),
                    sender: delivery.sender,
                }
            }
            ClientEvent::Acked { message_id } => match self.texts.remove(&message_id) {
                Some(text) => Act::Acked { text },
                None => return self.early.push((at, message_id)),
            },
            ClientEvent::Refused { message_id, code, .. } => match self.texts.remove(&message_id) {
                Some(text) => Act::Refused { text, code },
                None => return,
            },
            ClientEvent::Joined { room, history, .. } => Act::Joined { room, history },
            ClientEvent::Gap { room, .. } => Act::Gap { room },
            ClientEvent::Ended { reason } => Act::Ended { reason },
            _ => return,
        };
        self.note(at, act);
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

fn no_thread(error: std::io::Error) -> StartError {
    StartError::Other(format!("cannot start a thread: {error}"))
}
