//! Requests of clients: CLIENT_JOIN, JOIN_ROOM, LEAVE_ROOM and CHAT.
//!
//! A request that cannot be handled yet (no leader, or the room's history is not here) changes nothing and is retried
//! later. So each handler checks everything before it changes anything.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::domain::content::{ClientHeartbeat, ClientJoin, JoinRoom, Leave, Welcome};
use crate::domain::ids::partners;
use crate::domain::message::rules::Request;
use crate::domain::request_checks::{check_name, invalid, missing, parse};
use crate::domain::{Chat, ChatText, Content, Message, MessageType, Secret, TextKind};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::ServerNode;
use crate::server::core::Core;
use crate::server::core::connections::{Blocked, LocalClient, Role};
use crate::server::core::failure_detector::TimerType;
use crate::server::core::limits::{CONTROLS_MAX, REQUEST_WORK, count_controls};
use crate::server::engine::{CoreEvent, Reader};
use crate::server::step::Step;

/// How many messages of the history a joining client receives by default.
pub(crate) const HISTORY_DEFAULT: u32 = 50;
/// The most rooms whose history one session is sent at the same time. Each step looks at all of them.
const REPLAYS_MAX: usize = 16;
/// The most bytes of unacknowledged text per session. The last message may exceed it. Above this limit the server stops
/// reading from the session, because its messages would delay those of others in the log and on each link.
pub(crate) const WAITING_BYTES_MAX: usize = 160 * 1024;
/// What each message counts besides its text, in bytes. So about 190 short messages may be unacknowledged. At 30,000
/// messages a second they delay the next message of another session by 7 ms.
pub(crate) const WAITING_MESSAGE_BYTES: usize = 768;

impl ServerNode {
    /// Handles CLIENT_JOIN on a new connection.
    pub(crate) fn handle_client_join(
        &mut self,
        conn: ConnId,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let join: ClientJoin = parse(msg)?;
        check_name(msg, "user name", &msg.sender_id)?;
        if !self.core.is_ready() {
            return Err(not_ready(&msg.message_id, "the server is starting"));
        }
        // Without a secret, the session cannot be resumed. Its id is unique, because incarnations and connection ids
        // are never reused.
        let lasting = join.secret.as_ref().map(Secret::session_id);
        let lasting = lasting.or_else(|| self.core.first_client(conn)?.session_id());
        let may_return = lasting.is_some();
        let session = lasting.unwrap_or_else(|| {
            Secret::id_without(&format!("{} {}", self.core.config.incarnation, conn.0))
        });
        let (session, user) = (session.as_str(), msg.sender_id.as_str());
        if let Some(reason) = step.cm.why_no_client(conn, session) {
            let message_id = msg.message_id.clone();
            return Err(RequestError::TooManyConnections { message_id, reason }.into());
        }
        let logged_in = self.engine.admit(&mut self.core, conn, msg, &join, session, step)?;
        // The session stays in its former rooms only if it rejoins them soon.
        if self.core.presence.get(session).is_some_and(|info| !info.rooms.is_empty()) {
            self.core.agenda.resumed.insert(session.into(), step.now);
        } else {
            self.core.agenda.resumed.remove(session);
        }
        if let Some(old) = self.core.clients.get(session).map(|client| client.conn) {
            self.core.move_session(session, old, &self.core.server_id.to_string(), step);
        }
        // Events about earlier connections of the session must not end what begins now.
        self.handle_events(step);
        log::info!("{user} connected");
        let client = LocalClient {
            conn,
            user: user.into(),
            may_return,
            waiting_bytes: 0,
            gaps: BTreeMap::new(),
        };
        self.core.clients.insert(session.into(), client);
        if let Some(conn) = self.core.conns.get_mut(&conn) {
            conn.role = Role::Client(session.into());
            conn.login = logged_in.then(|| user.into());
            conn.account = self.core.limits.accounts.of_newcomer(conn.addr.ip());
        }
        if !logged_in && !self.core.takes_guests() {
            // Guests were allowed when its login began.
            self.core.end_guests(step);
            return Ok(());
        }
        step.cm.bind_client(conn, session);
        self.core.failure_detector.reset_timer(session, TimerType::Client, step.now);
        let mut welcome = Welcome {
            cluster: self.core.config.cluster.clone(),
            design: self.core.config.design.to_string(),
            servers: self.core.live_addresses(),
            log_time: None,
            session: session.into(),
            authenticated: logged_in,
            position: None,
            starts: None,
            missed_since: None,
        };
        self.engine.welcome(&self.core, session, &join, &mut welcome);
        step.cm.send_to_conn(conn, &self.core.ack(msg).with_content(&welcome).to_frame());
        Ok(())
    }

    /// Handles a message of a client that has joined.
    pub(crate) fn process_client_message(
        &mut self,
        conn: ConnId,
        session: &Arc<str>,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let has_session = self.core.is_connection_of(conn, session);
        match msg.message_type {
            MessageType::ClientLeave => {
                // It is not charged, so it must end the connection whatever its content is.
                let leave: Leave = msg.content.parse().unwrap_or_default();
                if has_session {
                    self.core.presence.set_reason(session, leave.told());
                    self.core.session_left(session, step);
                }
                if self.core.presence.get(session).is_some() {
                    return Err(not_ready(&msg.message_id, "others do not know it yet"));
                }
                step.cm.send_to_conn(conn, &self.core.ack(msg).to_frame());
                self.core.close(conn, "the client left", step);
            }
            // Its CLIENT_LEAVE got an error. Another connection may have the session by now.
            _ if !has_session => self.core.close(conn, "the client left", step),
            MessageType::Chat => {
                let field = if msg.message_id.is_empty() { "message_id" } else { "content" };
                let chat = Chat::of(msg).ok_or_else(|| missing(msg, field))?;
                self.handle_chats(session, &[chat], step)?;
            }
            MessageType::JoinRoom => self.handle_join_room(conn, session, msg, step)?,
            MessageType::LeaveRoom => self.handle_leave_room(conn, session, msg, step)?,
            MessageType::Status => {
                self.answer_status(conn, msg, Some(Reader::Session(session)), step)?;
            }
            MessageType::Discovery => {
                self.answer_discovery(conn, msg, Some(Reader::Session(session)), step);
            }
            MessageType::Heartbeat => {
                if msg.content != Content::Empty && parse::<ClientHeartbeat>(msg)?.latest {
                    self.engine.request(&mut self.core, conn, session, msg, false, step)?;
                }
                // A HEARTBEAT without an id is itself an answer.
                if !msg.message_id.is_empty() {
                    step.cm.send_to_conn(conn, &self.core.ack(msg).to_frame());
                }
                self.core.charge(conn, REQUEST_WORK, step);
            }
            message_type => match message_type.rules().request {
                Request::Question | Request::Command => {
                    self.engine.request(&mut self.core, conn, session, msg, false, step)?;
                }
                Request::Never | Request::Basic => {
                    let message_id = msg.message_id.clone();
                    return Err(RequestError::UnexpectedType { message_id, message_type }.into());
                }
            },
        }
        Ok(())
    }

    /// Checks CHATs of a client in one room and passes them to the engine. The rights of the first one apply to all.
    /// Returns how many were accepted.
    pub(crate) fn handle_chats(
        &mut self,
        session: &Arc<str>,
        chats: &[Chat],
        step: &Step,
    ) -> Result<usize, Blocked> {
        let Some(first) = chats.first() else { return Ok(0) };
        self.check_chat(session, first, step)?;
        let chats = if self.core.is_crowded(session) { &chats[..1] } else { chats };
        let mut controls = 0;
        let ends_step = |chat: &Chat| {
            let before = controls;
            controls += count_controls(chat.text);
            is_topic(chat) || before >= CONTROLS_MAX
        };
        let chats = &chats[..chats.iter().position(ends_step).unwrap_or(chats.len())];
        let count = self.engine.publish(&mut self.core, session, chats, step)?;
        let bytes = self.core.charge_texts(session, &chats[..count], step);
        self.core.note_written(session, count, bytes, step);
        Ok(count)
    }

    /// Whether `session` may send messages to the room of `chat` now.
    fn check_chat(&mut self, session: &Arc<str>, chat: &Chat, step: &Step) -> Result<(), Blocked> {
        if self.engine.count_replays(session, Some(chat.room_id)) > 0 {
            return Err(self.core.must_read_room(session, chat.message_id));
        }
        // The engine checks private messages.
        let is_private = partners(chat.room_id).is_some();
        if !is_private && !self.core.is_member_here(session, chat.room_id) {
            check_name(&chat.to_message(), "room name", chat.room_id)?;
            let (message_id, room_id) = (chat.message_id.into(), chat.room_id.into());
            return Err(RequestError::NotAMember { message_id, room_id }.into());
        }
        if let Some(reason) = step.log.fault() {
            let message_id = chat.message_id.into();
            return Err(RequestError::StorageFull { message_id, reason }.into());
        }
        if is_topic(chat) {
            return Err(invalid(&chat.to_message(), "only a TOPIC sets the topic").into());
        }
        self.core.may_store(session, chat.message_id)?;
        self.core.may_write(session, chat.message_id, step)?;
        let client = self.core.clients.get(&**session);
        if client.is_some_and(|client| client.waiting_bytes >= WAITING_BYTES_MAX) {
            let reason = "too many messages wait for their acknowledgement";
            return Err(not_ready(chat.message_id, reason));
        }
        Ok(())
    }

    /// Handles JOIN_ROOM. Once the room has a host and its history is here, the client becomes a member, and receives
    /// the ACK and the history that it asked for.
    pub(crate) fn handle_join_room(
        &mut self,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        let join: JoinRoom = parse(msg)?;
        check_name(msg, "room name", &msg.room_id)?;
        self.may_enter(session, msg)?;
        if self.engine.count_replays(session, None) >= REPLAYS_MAX {
            let reason = "the history of other rooms is still being sent";
            return Err(self.core.must_read_first(session, &msg.message_id, reason));
        }
        self.engine.join_room(&mut self.core, conn, session, msg, &join, step)
    }

    /// Handles LEAVE_ROOM.
    fn handle_leave_room(
        &mut self,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        check_name(msg, "room name", &msg.room_id)?;
        let leave: Leave = parse(msg)?;
        let room_id = Some(msg.room_id.clone());
        let replayed = self.engine.count_replays(session, room_id.as_deref()) > 0;
        let left = CoreEvent::Left { session: session.into(), room_id };
        self.engine.on_event(&mut self.core, left, step);
        if let Some(client) = self.core.clients.get_mut(session) {
            client.gaps.remove(&msg.room_id);
        }
        let room = self.core.managed_rooms.get_mut(&msg.room_id);
        if !room.is_some_and(|room| room.remove_client(session)) && !replayed {
            let (message_id, room_id) = (msg.message_id.clone(), msg.room_id.clone());
            return Err(RequestError::NotAMember { message_id, room_id }.into());
        }
        step.cm.send_to_conn(conn, &self.core.ack(msg).in_room(&msg.room_id).to_frame());
        self.core.charge_notices(conn, &msg.room_id, step);
        // Anybody may leave, but the reason is a text in the log like any other.
        let may_write = self.core.may_write(session, &msg.message_id, step).is_ok();
        let reason = if may_write { leave.told() } else { String::new() };
        self.core.note_written(session, 0, reason.len(), step);
        self.core.presence.set_reason(session, reason);
        if self.core.announce(MessageType::LeaveRoom, session, &msg.room_id, step) {
            self.core.left_room(session, &msg.room_id, step);
        }
        Ok(())
    }
}

impl Core {
    /// Announces the join to the other servers if `newly`, and to the members here if `entered`.
    pub(crate) fn tell_joined(
        &mut self,
        session: &str,
        room_id: &str,
        newly: bool,
        entered: bool,
        step: &Step,
    ) {
        if newly {
            self.announce(MessageType::JoinRoom, session, room_id, step);
        }
        if entered && let Some(client) = self.clients.get(session) {
            self.tell_entered(&client.user, session, room_id, step);
        }
    }

    /// Whether `session` is connected here by `conn`. No other connection may act for it.
    pub(crate) fn is_connection_of(&self, conn: ConnId, session: &str) -> bool {
        self.clients.get(session).is_some_and(|client| client.conn == conn)
    }

    pub(crate) fn is_member_here(&self, session: &str, room_id: &str) -> bool {
        let room = self.managed_rooms.get(room_id);
        room.is_some_and(|room| room.has_client(session))
    }

    /// Refuses `msg` unless `session` is a member of the room.
    pub(crate) fn must_be_member(&self, session: &str, msg: &Message) -> Result<(), RequestError> {
        if self.is_member_here(session, &msg.room_id) {
            return Ok(());
        }
        let (message_id, room_id) = (msg.message_id.clone(), msg.room_id.clone());
        Err(RequestError::NotAMember { message_id, room_id })
    }

    /// Makes the request `message_id` wait until the client has read what it was sent, without a time limit.
    pub(crate) fn must_read_first(
        &mut self,
        session: &str,
        message_id: &str,
        reason: &str,
    ) -> Blocked {
        let conn = self.clients.get(session).map(|client| client.conn);
        if let Some(conn) = conn.and_then(|conn| self.conns.get_mut(&conn)) {
            conn.waiting = None;
        }
        not_ready(message_id, reason)
    }

    /// Like [`must_read_first`](Self::must_read_first), for the history of the room in the request.
    pub(crate) fn must_read_room(&mut self, session: &str, message_id: &str) -> Blocked {
        self.must_read_first(session, message_id, "the room's history is still being sent")
    }

    pub(crate) fn ack(&self, msg: &Message) -> Message {
        Message::new(MessageType::Ack, self.server_id.as_str()).with_id(&msg.message_id)
    }

    /// The error for a feature, `what`, that this design lacks.
    pub(crate) fn unsupported(&self, msg: &Message, what: &'static str) -> RequestError {
        let (message_id, design) = (msg.message_id.clone(), self.config.design.to_string());
        RequestError::Unsupported { message_id, what, design }
    }
}

/// Whether `chat` has the form in which servers tell of a new topic.
fn is_topic(chat: &Chat) -> bool {
    ChatText::parse(chat.text).kind == TextKind::Topic
}

/// The error for a request that cannot be handled yet. It is retried.
pub(crate) fn not_ready(message_id: &str, reason: &str) -> Blocked {
    Blocked::Wait(RequestError::NotReady { message_id: message_id.into(), reason: reason.into() })
}
