//! A chat client as a library: threads and sockets around a [`Session`].
//!
//! ```text
//!   your thread ── send_message ──▶ Session ──▶ TCPConnection ──▶ server
//!   reader-<server>  ◀── messages ──────────────────────────────── server
//!        └──▶ Session ──▶ events() ──▶ another thread of yours
//!   keeper: connects, notices silence, reconnects
//! ```
//!
//! Read [`events`](ChatClient::events) on another thread than the one that sends. When the queue of events is full, the
//! client stops reading from the server, and so receives no acknowledgements either.
//!
//! Source: the class diagram, `ChatClient`.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock and hands it on")]

mod requests;

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, bounded};
use parking_lot::{Condvar, Mutex, MutexGuard};

use super::discovery::discover;
use super::event::ClientEvent;
use super::keeper;
use super::outbox::{Outbox, Said};
use super::session::outstanding::Unacked;
use super::session::{Question, Session};
use super::shared::{Inner, State, flush};
use crate::domain::SecretText;
use crate::domain::checked::DEFAULT_CLUSTER;
use crate::domain::ids::Name;
use crate::domain::{Secret, VectorClock};
use crate::error::StartError;
use crate::network::framing;
use crate::network::tls::ClientTls;
use crate::network::{ConnectionManager, ConnectionSettings, TCPConnection, UDPHandler};
use crate::protocol::content::{SearchRequest, ServerAddress};
use crate::protocol::{Code, Envelope, Message, Request};
use crate::system::threads::Threads;

/// The most messages that may await their acknowledgement. [`ChatClient::send_message`] blocks at this limit.
pub(crate) const OUTSTANDING_MAX: usize = 1024;
/// The most bytes that their texts may have together.
pub(crate) const OUTSTANDING_BYTES_MAX: usize = 8 * 1024 * 1024;
/// The most events that may wait to be read. At this limit the client stops reading from the server.
pub(crate) const EVENTS_MAX: usize = 16 * 1024;
/// The longest frame that is accepted from a server, in bytes. A delivered message is longer than the one that was sent.
const RECEIVED_FRAME_BYTES_MAX: usize = 8 * framing::FRAME_BYTES_MAX;
/// How long [`ChatClient::stop`] waits for its threads.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// The user, the cluster and other settings of a client.
#[derive(Clone, Debug)]
pub struct ClientSettings {
    /// The user's name.
    pub username: String,
    /// The cluster's name.
    pub cluster: String,
    /// The longest message that is sent, in bytes on the wire. The client refuses longer ones.
    pub frame_bytes_max: usize,
    /// The password of the user's account, or one of its tokens (designs `sequencer` and `raft`).
    pub password: Option<SecretText>,
    /// The password that the user has chosen, if `password` is an invitation.
    pub new_password: Option<SecretText>,
    /// Whom the client trusts. `None` means connections without TLS.
    pub tls: Option<ClientTls>,
    /// Whether the client may connect to other machines without TLS. Everyone on the way can then read the messages and the password.
    pub insecure: bool,
}

impl ClientSettings {
    /// The defaults for the user `username`.
    pub fn new(username: &str) -> Self {
        Self {
            username: username.into(),
            cluster: DEFAULT_CLUSTER.into(),
            frame_bytes_max: framing::FRAME_BYTES_MAX,
            password: None,
            new_password: None,
            tls: None,
            insecure: false,
        }
    }
}

/// Why a message was refused. Nothing was sent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The message is too long; send a shorter one.
    #[error("the message has {bytes} bytes, the limit is {bytes_max}; send it in parts")]
    TooLong {
        /// Its length on the wire, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The session is over; start another client.
    #[error("the session is over: {reason}")]
    Ended {
        /// Why.
        reason: String,
    },
}

/// A user's session with the cluster, over one server at a time. Dropping the client stops it.
#[derive(Debug)]
pub struct ChatClient {
    pub(crate) inner: Arc<Inner>,
}

impl ChatClient {
    /// A client that knows no server yet, with a new session.
    pub fn new(settings: ClientSettings) -> Result<Self, StartError> {
        Self::open(settings, None)
    }

    /// With an `outbox`, the client keeps its unacknowledged messages in that file, and continues the session of that file.
    pub fn open(settings: ClientSettings, outbox: Option<&Path>) -> Result<Self, StartError> {
        let name = settings.username.parse::<Name>();
        let name = name.map_err(|fault| StartError::Usage(format!("the user name {fault}")))?;
        let settings = ClientSettings { username: name.into(), ..settings };
        let threads = Threads::new("client");
        let mut connection_settings = ConnectionSettings::new(&settings.username);
        connection_settings.frame_bytes_max = RECEIVED_FRAME_BYTES_MAX;
        connection_settings.tls.dials.clone_from(&settings.tls);
        let udp_handler = UDPHandler::bind(0)
            .map_err(|error| StartError::Other(format!("cannot open a UDP socket: {error}")))?;
        let (mut session, outbox) = open_session(&settings, outbox)?;
        session.set_password(settings.password.clone());
        session.set_new_password(settings.new_password.clone());
        let state =
            State { session, server_connection: None, reading: false, last_reason: String::new() };
        let inner = Inner {
            settings,
            outbox: outbox.map(Mutex::new),
            state: state.into(),
            settled: Condvar::new(),
            manager: ConnectionManager::new(connection_settings, threads.clone()).into(),
            udp_handler,
            threads,
            events: bounded(EVENTS_MAX),
            telling: AtomicBool::new(false),
            wake: bounded(1),
        };
        Ok(Self { inner: inner.into() })
    }

    /// The session's public id: 32 hexadecimal digits.
    pub fn client_id(&self) -> String {
        self.inner.state.lock().session.id().into()
    }

    /// The user's name at the start. [`Change::Rename`](super::Change::Rename) reports another one.
    pub fn username(&self) -> &str {
        &self.inner.settings.username
    }

    /// Whether the user logs in to an account.
    pub(crate) fn has_password(&self) -> bool {
        self.inner.settings.password.is_some()
    }

    /// The design of the cluster, such as `ring`. Empty before the first connection.
    pub fn design(&self) -> String {
        self.inner.state.lock().session.design.clone()
    }

    /// The chat's time at `now`, in milliseconds since 1970, if a server has given it.
    pub(crate) fn chat_time_ms(&self, now: Instant) -> Option<u64> {
        self.inner.state.lock().session.chat_clock.ms_at(now)
    }

    /// Whom the client trusts, if it uses TLS.
    pub fn tls(&self) -> Option<&ClientTls> {
        self.inner.settings.tls.as_ref()
    }

    /// The connection to the current server, if there is one.
    pub fn server_connection(&self) -> Option<Arc<TCPConnection>> {
        self.inner.state.lock().server_connection.clone()
    }

    /// The known servers, as `host:port`.
    pub(crate) fn known_servers(&self) -> Vec<String> {
        self.inner.state.lock().session.addresses().iter().map(Into::into).collect()
    }

    /// The client's connections: the diagram's `ChatClient *-- ConnectionManager`.
    pub fn connection_manager(&self) -> &ConnectionManager {
        &self.inner.manager
    }

    /// The UDP socket for discovery: the diagram's `ChatClient *-- UDPHandler`.
    pub fn udp_handler(&self) -> &UDPHandler {
        &self.inner.udp_handler
    }

    /// The messages that the client has received in all rooms, counted per server incarnation. For display.
    pub fn vector_clock(&self) -> VectorClock {
        self.inner.state.lock().session.vector_clock().clone()
    }

    /// Connects to the server at `ip` and `port` and joins the cluster. See [`start_any`](Self::start_any).
    pub fn start(&self, ip: &str, port: u16) -> Result<(), StartError> {
        let address =
            if ip.contains(':') { format!("[{ip}]:{port}") } else { format!("{ip}:{port}") };
        self.start_any(&[address])
    }

    /// Connects to the first of `addresses` (`host:port`) that accepts the client. Blocks. After that the client reconnects by
    /// itself, also to servers that it learns of. Every server gets the password: with a password, name no server known only from
    /// [`discover_server`](Self::discover_server). Fails if no server can be reached, or one refuses the client for good.
    pub fn start_any(&self, addresses: &[String]) -> Result<(), StartError> {
        self.inner.state.lock().session.addresses().learn(addresses.iter().map(String::as_str));
        let (started, answer) = bounded(1);
        let inner = Arc::clone(&self.inner);
        let run = move || keeper::run(&inner, &started);
        let no_thread = |error| StartError::Other(format!("cannot start a thread: {error}"));
        self.inner.threads.spawn("keeper", run).map_err(no_thread)?;
        // The keeper thread answers, or ends without an answer when the client is stopped.
        let stopped = |_| Err(StartError::Other("the client was stopped".into()));
        let answer = answer.recv().unwrap_or_else(stopped);
        let refusal = self.inner.state.lock().session.refusal.clone();
        match (answer, refusal) {
            (Err(StartError::Other(reason)), Some(Code::PasswordNeeded)) => {
                Err(StartError::PasswordNeeded(reason))
            }
            (Err(StartError::Other(reason)), Some(Code::ChoosePassword)) => {
                Err(StartError::NewPasswordNeeded(reason))
            }
            (other, _) => other,
        }
    }

    /// Whether the servers have refused the name and the password of its start.
    pub(crate) fn had_wrong_password(&self) -> bool {
        self.inner.state.lock().session.refusal == Some(Code::WrongPassword)
    }

    /// Asks for servers by broadcast on the UDP port `port`; any host can reply. `callback` gets the live servers of
    /// each reply, until it returns `Break` or two seconds have passed.
    pub fn discover_server(
        &self,
        port: u16,
        callback: impl FnMut(&[ServerAddress]) -> ControlFlow<()>,
    ) {
        let Inner { udp_handler, settings, .. } = &*self.inner;
        discover(udp_handler, &settings.cluster, None, port, callback);
    }

    /// Joins a room, which is created if it does not exist. The answer is [`ClientEvent::Joined`].
    pub fn join_room(&self, room_id: &str) {
        self.join_room_with_history(room_id, None);
    }

    /// [`join_room`](Self::join_room), with the last `history` messages first. In a room that is joined already, it shows them again.
    pub fn join_room_with_history(&self, room_id: &str, history: Option<u32>) {
        self.inner.step(|session| session.enter_room(&small(room_id), history));
    }

    /// Whether the client has joined the room, or is joining it. False once that was refused.
    pub fn is_in_room(&self, room_id: &str) -> bool {
        self.inner.state.lock().session.has_room(&small(room_id))
    }

    /// Leaves a room. The answer is [`ClientEvent::Left`].
    pub fn leave_room(&self, room_id: &str) {
        self.inner.step(|session| session.exit_room(&small(room_id)));
    }

    /// Sends `content` to a room and returns the id of the message. [`ClientEvent::Acked`] acknowledges it. Blocks while too
    /// many messages are unacknowledged.
    pub fn send_message(&self, content: &str, room_id: &str) -> Result<String, SendError> {
        self.check_length(content, room_id)?;
        let is_full = |state: &State| {
            state.session.outstanding().is_full(OUTSTANDING_MAX, OUTSTANDING_BYTES_MAX)
        };
        // The holder of the outbox gets the next id. It must not wait for an acknowledgement, which needs the outbox, too.
        let (mut outbox, mut state) = loop {
            let outbox = self.inner.outbox.as_ref().map(Mutex::lock);
            let mut state = self.inner.state.lock();
            if self.inner.is_over(&state) {
                return Err(SendError::Ended { reason: state.last_reason.clone() });
            }
            if !is_full(&state) {
                break (outbox, state);
            }
            drop(outbox);
            self.inner.settled.wait(&mut state);
        };
        if let Some(file) = &mut outbox {
            let id = state.session.next_message_id();
            let said = Said { id, room: small(room_id), text: content.into() };
            if let Err(error) = MutexGuard::unlocked(&mut state, || file.said(said)) {
                let reason = format!("the outbox cannot be written: {error}; free space for it");
                drop((outbox, state));
                self.inner.step(|session| session.end(reason.clone()));
                return Err(SendError::Ended { reason });
            }
        }
        let now = Instant::now();
        let (message_id, step) = state.session.say(content, &small(room_id), now);
        let conn = Inner::queue(&mut state, &step);
        drop((outbox, state));
        flush(conn);
        Ok(message_id)
    }

    fn check_length(&self, content: &str, room_id: &str) -> Result<(), SendError> {
        let bytes_max = self.inner.settings.frame_bytes_max;
        // An escaped byte takes at most six bytes. The rest of the frame is short.
        if content.len() * 6 + 1024 <= bytes_max {
            return Ok(());
        }
        let chat = Message::new(self.username(), Request::Chat(content.into()));
        let chat = chat.in_room(room_id).with_id("0".repeat(53));
        match chat.serialize().len() {
            bytes if bytes > bytes_max => Err(SendError::TooLong { bytes, bytes_max }),
            _ => Ok(()),
        }
    }

    /// Asks the cluster a question, or to delete a message or change an account. Each [`Question`] names the event of its answer.
    pub fn ask(&self, question: Question) {
        self.inner.step(|session| session.put_question(question));
    }

    /// Searches the messages that the user may read. The answer is [`ClientEvent::Found`].
    pub(crate) fn search(&self, asked: SearchRequest) {
        self.inner.step(|session| session.search(asked));
    }

    /// Handles one message of the server. The reader thread calls this. It is public for tests and because of the class diagram.
    pub fn receive_message(&self, msg: Envelope) {
        if let Some(conn) = self.server_connection() {
            let _ = self.inner.receive_message(&conn, msg);
            conn.flush();
        }
    }

    /// The events, in order. Each event goes to one receiver only, so use a single one.
    pub fn events(&self) -> &Receiver<ClientEvent> {
        &self.inner.events.1
    }

    /// The messages that were neither acknowledged nor refused, in order.
    pub fn unacknowledged(&self) -> Vec<Unacked> {
        self.inner.state.lock().session.outstanding().iter().cloned().collect()
    }

    /// The rooms that messages of the outbox wait for. Join them.
    pub(crate) fn restored_rooms(&self) -> Vec<String> {
        self.inner.state.lock().session.restored_rooms()
    }

    /// Whether `message_id` belongs to a message, not to another request.
    pub(crate) fn is_message_id(message_id: &str) -> bool {
        let number = message_id.rsplit_once('-').map(|(_, number)| number.parse::<u64>());
        number.is_some_and(|number| number.is_ok())
    }

    /// Waits until every message and [request](Self::request) is answered, at most for `limit`, which may be `None`. False if some messages
    /// are still unanswered.
    pub fn wait_acknowledged(&self, limit: impl Into<Option<Duration>>) -> bool {
        let is_open = |state: &mut State| {
            let has_requests = state.session.unanswered().next().is_some();
            (has_requests || !state.session.outstanding().is_empty()) && !self.inner.is_over(state)
        };
        let mut state = self.inner.state.lock();
        self.inner.settled.wait_while_for(
            &mut state,
            is_open,
            limit.into().unwrap_or(Duration::MAX),
        );
        state.session.outstanding().is_empty()
    }

    /// Receives the report of a thread that panicked. That is a bug, and the client ends.
    pub(crate) fn panics(&self) -> &Receiver<String> {
        self.inner.threads.panics()
    }

    /// Sends what is queued, leaves the cluster, closes the connection and ends the threads. Unread events are lost.
    pub fn stop(&self) {
        self.inner.threads.stop();
        let mut state = self.inner.state.lock();
        if state.last_reason.is_empty() {
            state.last_reason = "the client was stopped".into();
        }
        let goodbye = state.session.quit();
        let conn = Inner::queue(&mut state, &goodbye);
        let conn = state.server_connection.take().or(conn);
        drop(state);
        if let Some(conn) = conn {
            conn.close_after_flush();
        }
        self.inner.settled.notify_all();
        self.inner.threads.join(STOP_LIMIT);
        self.inner.manager.close_all();
    }
}

/// A new session, or that of the file `outbox`.
fn open_session(
    settings: &ClientSettings,
    outbox: Option<&Path>,
) -> Result<(Session, Option<Outbox>), StartError> {
    let mut bits = [0; 16];
    getrandom::fill(&mut bits)?;
    let (secret, user) = (Secret::new(bits), &settings.username);
    let Some(path) = outbox else { return Ok((Session::new(secret, user), None)) };
    let (mut outbox, _) = Outbox::open(path, &secret.session_id(), user, &settings.cluster)?;
    let (secret, restored) = outbox.session(secret).map_err(|error| {
        StartError::Other(format!("cannot write the outbox {}: {error}", path.display()))
    })?;
    let mut session = Session::new(secret, user);
    session.restore(restored.life, restored.last);
    for said in &restored.said {
        session.restore_message(&said.id, &said.room, &said.text, Instant::now());
    }
    Ok((session, Some(outbox)))
}

/// The name of a room in lower case, as servers use it.
fn small(room_id: &str) -> String {
    room_id.to_ascii_lowercase()
}

impl Drop for ChatClient {
    fn drop(&mut self) {
        self.stop();
    }
}

#[cfg(test)]
mod tests;
