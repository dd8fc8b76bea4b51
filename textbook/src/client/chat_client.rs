//! The client's side of the protocol.
//!
//! ```text
//!   client ── DISCOVERY (UDP) ─────────▶ all servers   the leader lists rooms and hosts
//!   client ── CLIENT_JOIN, JOIN_ROOM ──▶ the host      it confirms, and sends the history
//!   client ◀─ CHAT, HEARTBEAT ─────────▶ the host      until one of them leaves or dies
//! ```
//!
//! A client is in one room at a time, and keeps its id, its clock and the room's messages while it
//! stays there. So it can *resume* at another server, which may lack what the dead one had:
//!
//! ```text
//!   client ── JOIN_ROOM {alice: 3, bob: 1} ──▶ server   "I have seen or written these"
//!   client ◀─ SYNC      {alice: 1, bob: 1} ─── server   "I have only these"
//!   client ── SYNC      alice's second CHAT ─▶ server   it delivers each, and drops a duplicate
//!   client ── SYNC      alice's third CHAT ──▶ server
//! ```

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use crossbeam_channel::{Receiver, Sender, bounded, never};
use log::debug;

use super::ClientConfig;
use crate::domain::{Directory, Discovery, Heartbeat, Message, MessageType};
use crate::domain::{Room, VectorClock, names};
use crate::error::{Error, Result};
use crate::network::{ConnectionManager, TCPConnection, UDPHandler};
use crate::threads;

/// A server that sends nothing for this long, not even a heartbeat, counts as dead.
const SERVER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the client waits for the leader's answer, and between two attempts to join.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How often it tries to join. That is ample time for the servers to notice a death and to elect.
const ATTEMPTS_MAX: usize = 30;
/// The most messages that wait for the main thread. Then the reader thread waits too.
const INBOX_MAX: usize = 1024;

/// One user's client.
pub struct ChatClient {
    /// The username, `#` and a random suffix. It is this client's entry in the vector clocks.
    pub client_id: String,
    /// The name that others see.
    pub username: String,
    /// The connection, while the client is in a room. Rust has no null; `Option` says "maybe".
    pub server_connection: Option<Arc<TCPConnection>>,
    /// What the client has seen or written in the room. Each message that it sends carries a copy.
    pub vector_clock: VectorClock,
    /// Sends for the client.
    pub connection_manager: ConnectionManager,
    /// Finds the servers.
    pub udp_handler: UDPHandler,
    /// The room that the client is in, or last tried to join. Its history is what the user has seen.
    pub room: Room,
    /// What the reader thread has received. The channel closes when the connection ends.
    ///
    /// After a disconnect, and before the first connection, it is `never()`: a channel that stays
    /// empty and open. So `select!` waits for the keyboard alone, and sees no server's death.
    pub inbox: Receiver<Message>,
    /// The servers' first discovery port.
    pub discovery_port: u16,
    /// The user's messages that no server has sent back yet, the oldest first.
    pub unconfirmed: VecDeque<Message>,

    first_server: Option<SocketAddr>,
}

impl ChatClient {
    /// A client that is not yet connected.
    pub fn new(config: ClientConfig) -> Result<ChatClient> {
        names::check_name(&config.username)?;
        let udp_handler = UDPHandler::bind(config.ip, 0)?;
        udp_handler.socket.set_read_timeout(Some(RETRY_INTERVAL))?;
        Ok(ChatClient {
            client_id: new_id(&config.username),
            username: config.username,
            server_connection: None,
            vector_clock: VectorClock::default(),
            connection_manager: ConnectionManager::new()?,
            udp_handler,
            room: Room::new(&config.room_id),
            inbox: never(), // A channel that never delivers and never closes.
            discovery_port: config.discovery_port,
            unconfirmed: VecDeque::new(),
            first_server: config.server,
        })
    }

    /// Asks the leader for the rooms, and returns what `callback` makes of the answer.
    pub fn discover_server<T>(&self, port: u16, callback: impl Fn(Directory) -> T) -> Result<T> {
        let body = Discovery::Client;
        let request = Message::with_body(MessageType::Discovery, &self.client_id, &body);
        // Late answers to earlier requests would name the hosts of that time.
        self.udp_handler.discard_waiting()?;
        let request = Message { room_id: self.room.room_id.clone(), ..request };
        self.udp_handler.broadcast(&request, port)?;
        let answer = self.udp_handler.listen(|msg, _| match msg.body() {
            Ok(Discovery::Rooms(directory)) => ControlFlow::Break(callback(directory)),
            _ => ControlFlow::Continue(()),
        });
        answer.map_err(|_| io::Error::other("no leader answers; is a server running?").into())
    }

    /// Connects to a server, and starts the reader thread.
    pub fn start(&mut self, ip: &str, port: u16) -> Result<()> {
        let conn = ConnectionManager::connect_to(ip, port)?;
        conn.socket.set_read_timeout(Some(SERVER_TIMEOUT))?;
        self.server_connection = Some(Arc::clone(&conn));

        let (to_inbox, inbox) = bounded(INBOX_MAX);
        self.inbox = inbox;
        // `move` hands `conn` and `to_inbox`, the channel's sending end, to the thread.
        threads::spawn("reader", move || pass_on_messages(&conn, to_inbox))?;
        self.send(&Message::new(MessageType::ClientJoin, &self.client_id))
    }

    /// Ends the present connection, and joins the room at its host. Returns the id of that server.
    ///
    /// It tries many times, because the servers need a moment to replace a dead host.
    pub fn join_room(&mut self, room_id: &str) -> Result<String> {
        names::check_name(room_id)?;
        if room_id != self.room.room_id {
            self.room = Room::new(room_id);
            self.start_anew();
        }
        let mut attempts = 1;
        loop {
            let error = match self.connect().and_then(|()| self.ask_to_join()) {
                Ok(server_id) => return Ok(server_id),
                Err(error) => error,
            };
            self.disconnect();
            if matches!(error, Error::Invalid(_)) || attempts == ATTEMPTS_MAX {
                return Err(error);
            }
            thread::sleep(RETRY_INTERVAL);
            attempts += 1;
        }
    }

    fn connect(&mut self) -> Result<()> {
        self.disconnect();
        if let Some(addr) = self.first_server.take() {
            // The user chose this server, so its failure is final: no other is tried in its place.
            let give_up = |error| Error::Invalid(format!("cannot connect to {addr}: {error}"));
            return self.start(&addr.ip().to_string(), addr.port()).map_err(give_up);
        }
        let choose = |directory: Directory| directory.server_for(&self.room.room_id).cloned();
        let host = self.discover_server(self.discovery_port, choose)?;
        let host = host.ok_or_else(|| io::Error::other("the leader names no server"))?;
        self.start(&host.ip_address, host.port)
    }

    /// Sends JOIN_ROOM, and waits for the confirmation. Returns the server's id.
    fn ask_to_join(&mut self) -> Result<String> {
        let request = Message::in_room(MessageType::JoinRoom, &self.client_id, &self.room.room_id);
        self.send(&Message { vector_clock: self.vector_clock.copy(), ..request })?;
        let mut needs_sync = !self.vector_clock.timestamps.is_empty();
        let mut refusal = None;
        while let Ok(msg) = self.inbox.recv() {
            match msg.message_type {
                MessageType::Sync => {
                    self.send_missing(&msg.vector_clock)?;
                    needs_sync = false;
                }
                // A server that cannot resume, such as an unfinished one of a student, would refuse
                // every stamp that counts a message which it lacks.
                MessageType::JoinRoom if needs_sync => {
                    self.start_anew();
                    return Err(io::Error::other("the server cannot resume").into());
                }
                MessageType::JoinRoom => return Ok(msg.sender_id),
                MessageType::Chat if msg.is_error() => refusal = Some(msg.content),
                // The connection outlives the refusal, so the refusal concerns the room.
                MessageType::Heartbeat if let Some(reason) = refusal.take() => {
                    return Err(Error::Invalid(reason));
                }
                _ => {}
            }
        }
        // The server may be dead. Or it has not yet noticed the end of this client's old connection.
        Err(io::Error::other(refusal.unwrap_or("the server did not answer".into())).into())
    }

    /// Sends the messages that a server with this clock lacks, causes first.
    fn send_missing(&self, server_clock: &VectorClock) -> Result<()> {
        let known = self.room.message_history.iter().chain(&self.unconfirmed);
        for chat in known.filter(|chat| !chat.is_counted_in(server_clock)) {
            let sync = Message::in_room(MessageType::Sync, &self.client_id, &chat.room_id);
            self.send(&Message { content: chat.serialize(), ..sync })?;
        }
        Ok(())
    }

    /// An empty clock needs a new id: the stamps of the old id must never be used twice.
    fn start_anew(&mut self) {
        self.client_id = new_id(&self.username);
        self.vector_clock = VectorClock::default();
    }

    /// Asks to leave the room. The server's confirmation ends the connection.
    pub fn leave_room(&self) {
        let request = Message::in_room(MessageType::LeaveRoom, &self.client_id, &self.room.room_id);
        // This fails only if the client is in no room.
        let _ = self.send(&request);
    }

    /// Stamps a text with all that the user has seen, and sends it. It is shown when it comes back.
    pub fn send_message(&mut self, content: &str, room_id: &str) -> Result<()> {
        // Checked before it is counted: a refused message would leave a gap in this client's count.
        names::check_text(content)?;
        self.vector_clock.increment(&self.client_id);
        let msg = Message {
            content: content.to_string(),
            vector_clock: self.vector_clock.copy(),
            ..Message::in_room(MessageType::Chat, &self.client_id, room_id)
        };
        self.send(&msg)?;
        self.unconfirmed.push_back(msg);
        Ok(())
    }

    /// Takes a message from the inbox. Returns the line that the user should see, if any.
    pub fn receive_message(&mut self, msg: Message) -> Option<String> {
        match msg.message_type {
            MessageType::Chat if msg.is_error() => Some(format!("! {}", msg.content)),
            MessageType::Chat => {
                self.vector_clock.merge(&msg.vector_clock);
                // The protocol has no acknowledgement. But a message that comes back has arrived.
                self.unconfirmed.pop_front_if(|own| own.message_id == msg.message_id);
                // Each new server sends the whole history again.
                if self.room.has_delivered(&msg) {
                    return None;
                }
                let (author, _) = msg.sender_id.rsplit_once('#').unwrap_or((&msg.sender_id, ""));
                let line = format!("{author}: {}", msg.content);
                self.room.add_message(msg);
                Some(line)
            }
            MessageType::LeaveRoom => {
                self.disconnect();
                None
            }
            MessageType::Heartbeat => {
                let body = Heartbeat::of_client();
                let answer = Message::with_body(MessageType::Heartbeat, &self.client_id, &body);
                self.send(&answer).err().map(|error| format!("! {error}"))
            }
            _ => None,
        }
    }

    fn send(&self, msg: &Message) -> Result<()> {
        let Some(conn) = &self.server_connection else {
            return Err(Error::Invalid("join a room first".into()));
        };
        self.connection_manager.send(conn, msg);
        Ok(())
    }

    fn disconnect(&mut self) {
        // `take` moves the connection out of the field, and leaves `None` there.
        if let Some(conn) = self.server_connection.take() {
            conn.close();
        }
        // The old channel is about to close, which would look like the server's death.
        self.inbox = never();
    }
}

fn new_id(username: &str) -> String {
    format!("{username}#{}", names::random_id())
}

/// The client's `reader` thread. Each connection has its own.
///
/// * Waits for: a message from the server.
/// * Locks: nothing. It passes each message to the main thread through the inbox.
/// * Ends: when either side closes the connection, or after [`SERVER_TIMEOUT`] of silence. That
///   drops `to_inbox`, and the closed channel tells the main thread that the server is gone.
fn pass_on_messages(conn: &TCPConnection, to_inbox: Sender<Message>) {
    let end = ConnectionManager::listen_to_connection(conn, |msg| {
        // This fails only if the client has moved on, and wants no more from this server.
        let _ = to_inbox.send(msg);
    });
    debug!("the connection has ended: {end:?}");
}

#[cfg(test)]
pub(super) mod tests {
    use std::net::TcpListener;

    use super::*;
    use crate::domain::NodeType;

    /// A connected client, and the server's end of its connection.
    pub(in crate::client) fn connected(name: &str) -> (ChatClient, TCPConnection) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = ChatClient::new(ClientConfig::new(name)).unwrap();
        client.start("127.0.0.1", listener.local_addr().unwrap().port()).unwrap();
        let server = TCPConnection { socket: listener.accept().unwrap().0 };
        assert_eq!(server.receive().unwrap().message_type, MessageType::ClientJoin);
        (client, server)
    }

    #[test]
    fn an_answer_is_stamped_after_its_question_and_a_repeat_is_not_shown() {
        let ((mut alice, from_alice), (mut bob, from_bob)) = (connected("alice"), connected("bob"));
        alice.send_message("Lunch?", "lobby").unwrap();
        let question = from_alice.receive().unwrap();
        assert_eq!(bob.receive_message(question.clone()).unwrap(), "alice: Lunch?");
        assert_eq!(bob.receive_message(question.clone()), None);
        bob.send_message("Yes!", "lobby").unwrap();
        let order = question.vector_clock.compare(&from_bob.receive().unwrap().vector_clock);
        assert_eq!(order, Some(std::cmp::Ordering::Less));
    }

    /// Joins at a server that answers with `answers`, and then closes the connection.
    fn join(
        client: &mut ChatClient,
        server: &TCPConnection,
        answers: &[Message],
    ) -> Result<String> {
        answers.iter().for_each(|msg| server.send(msg).unwrap());
        server.socket.shutdown(std::net::Shutdown::Write).unwrap();
        client.ask_to_join()
    }

    #[test]
    fn a_resuming_client_sends_only_what_the_server_lacks_and_causes_first() {
        let ((mut alice, server), (mut bob, from_bob)) = (connected("alice"), connected("bob"));
        for text in ["one", "two"] {
            bob.send_message(text, "lobby").unwrap();
            alice.receive_message(from_bob.receive().unwrap());
        }
        alice.send_message("three", "lobby").unwrap();
        let (three, id) = (server.receive().unwrap(), alice.client_id.clone());

        let mut sync = Message::in_room(MessageType::Sync, "n2", "lobby");
        sync.vector_clock.increment(&bob.client_id);
        let confirmation = Message::in_room(MessageType::JoinRoom, "n2", "lobby");
        assert_eq!(join(&mut alice, &server, &[sync, confirmation]).unwrap(), "n2");
        assert_eq!(server.receive().unwrap().vector_clock, three.vector_clock);
        let resent = || server.receive().unwrap().body::<Message>().unwrap();
        assert_eq!((resent().content.as_str(), resent()), ("two", three));
        assert_eq!(alice.client_id, id);
    }

    #[test]
    fn at_a_server_that_cannot_resume_the_client_starts_anew() {
        let (mut alice, server) = connected("alice");
        alice.send_message("Lunch?", "lobby").unwrap();
        let (id, confirmation) =
            (alice.client_id.clone(), Message::new(MessageType::JoinRoom, "n2"));
        assert!(matches!(join(&mut alice, &server, &[confirmation]), Err(Error::Io(_))));
        assert!(alice.client_id != id && alice.vector_clock.timestamps.is_empty());
    }

    #[test]
    fn a_refusal_is_final_only_if_the_connection_stays_open() {
        let refusal = Message::error("n2", &Error::Invalid("no".into()));
        let answers = [refusal, Message::new(MessageType::Heartbeat, "n2")];
        for (count, is_final) in [(1, false), (2, true)] {
            let (mut alice, server) = connected("alice");
            let error = join(&mut alice, &server, &answers[..count]).unwrap_err();
            assert_eq!(matches!(error, Error::Invalid(_)), is_final);
            assert_eq!(error.to_string(), "no");
        }
    }

    #[test]
    fn a_refused_text_leaves_no_gap_in_the_count() {
        let (mut alice, server) = connected("alice");
        alice.send_message("\x07", "lobby").unwrap_err();
        alice.send_message("hello", "lobby").unwrap();
        assert_eq!(server.receive().unwrap().vector_clock.get(&alice.client_id), 1);
    }

    #[test]
    fn a_heartbeat_is_answered_and_the_end_closes_the_inbox() {
        let (mut alice, server) = connected("alice");
        assert_eq!(alice.receive_message(Message::new(MessageType::Heartbeat, "n1")), None);
        assert_eq!(
            server.receive().unwrap().body::<Heartbeat>().unwrap().node_type,
            NodeType::Client
        );
        server.close();
        assert!(alice.inbox.recv().is_err());
    }
}
