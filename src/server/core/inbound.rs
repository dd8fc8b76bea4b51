//! Dispatches incoming messages by the role of their connection.
//!
//! ```text
//!   frames of one read   CHAT a │ CHAT a │ CHAT a │ JOIN_ROOM b │ CHAT b
//!                        └── one step ────────────┘ each alone
//! ```
//!
//! Under load one read contains dozens of CHATs for one room. The checks of the client and the room are done once for
//! all of them, and no [`Message`] is allocated for any.

use std::borrow::Cow;

use crate::domain::ids::partners;
use crate::domain::{Chat, Message, MessageType};
use crate::error::RequestError;
use crate::network::{Batch, ConnId, Inbound};
use crate::server::ServerNode;
use crate::server::core::Core;
use crate::server::core::connections::{Blocked, Role};
use crate::server::core::failure_detector::TimerType;
use crate::server::engine::Reader;
use crate::server::step::{Flow, Step};
use crate::trace::Tracer;

/// The most CHATs handled together: about half a millisecond of work.
const TOGETHER_MAX: usize = 512;

impl ServerNode {
    /// Handles the frame `first` of `batch`, which `conn` sent. If it is a CHAT, also handles the CHATs that follow it
    /// in the same room.
    ///
    /// Returns the number of frames that were handled. [`Flow::Wait`] changes nothing: the same frames are handed in
    /// again later.
    pub fn process_next(
        &mut self,
        conn: ConnId,
        batch: &Batch,
        first: usize,
        step: &Step,
    ) -> (usize, Flow) {
        match batch.get(first) {
            None => (0, Flow::Done),
            Some(Inbound::Chat(chat)) => {
                // Traces with texts and debug logs show each message.
                let shows_texts = step.trace.is_some_and(Tracer::shows_texts);
                if shows_texts || log::log_enabled!(log::Level::Debug) {
                    return (1, self.process_message(conn, &chat.to_message(), step));
                }
                let in_room = |other: &Chat| other.room_id == chat.room_id;
                let chats = batch.chats(first).take(TOGETHER_MAX).take_while(in_room);
                let Some(trace) = step.trace else { return self.take_chats(conn, chats, step) };
                // Strangers see only that something was said.
                trace.received(conn, &Message::new(MessageType::Chat, ""));
                let (count, flow) = self.take_chats(conn, chats, step);
                trace.taken(conn, flow == Flow::Wait, &self.standing());
                (count, flow)
            }
            Some(Inbound::Message(msg)) => (1, self.process_message(conn, msg, step)),
            Some(Inbound::Fault(error)) => {
                let may_go_on = self.core.may_go_on(conn, error.message_id(), step);
                let refused = may_go_on.and_then(|()| Err(error.clone().into()));
                (1, self.finish_request(conn, refused, step))
            }
        }
    }

    /// Handles a message from `conn`. [`Flow::Wait`] changes nothing: the same message is handed in again later.
    pub fn process_message(&mut self, conn: ConnId, msg: &Message, step: &Step) -> Flow {
        let Some(trace) = step.trace else { return self.take_message(conn, msg, step) };
        trace.received(conn, msg);
        let flow = self.take_message(conn, msg, step);
        trace.taken(conn, flow == Flow::Wait, &self.standing());
        flow
    }

    fn take_message(&mut self, conn: ConnId, msg: &Message, step: &Step) -> Flow {
        let Some(role) = self.core.hear(conn, step) else { return Flow::Close };
        log_message(conn, &role, msg);
        if let Err(hindrance) = self.core.may_ask(conn, &role, msg, step) {
            return self.finish_request(conn, Err(hindrance), step);
        }
        let named = match role {
            Role::New | Role::Client(_) => with_small_names(msg),
            Role::Peer(_) => Cow::Borrowed(msg),
        };
        let msg = &*named;
        let done = match role {
            Role::New => self.process_first_message(conn, msg, step),
            Role::Client(session) => self.process_client_message(conn, &session, msg, step),
            Role::Peer(node_id) => {
                let flow = self.process_peer_message(conn, &node_id, msg, step);
                self.handle_events(step);
                return flow;
            }
        };
        self.finish_request(conn, done, step)
    }

    /// Handles CHATs in one room. If the first one is refused, only that one counts as handled, because the reason may
    /// not apply to the others.
    fn take_chats<'a>(
        &mut self,
        conn: ConnId,
        chats: impl Iterator<Item = Chat<'a>> + Clone,
        step: &Step,
    ) -> (usize, Flow) {
        let role = self.core.hear(conn, step);
        let (Some(role), Some(first)) = (role, chats.clone().next()) else {
            return (0, Flow::Close);
        };
        let session = match role {
            Role::Client(session)
                if !has_capitals(first.room_id) && self.core.is_connection_of(conn, &session) =>
            {
                session
            }
            _ => return (1, self.take_message(conn, &first.to_message(), step)),
        };
        let may_go_on = self.core.may_go_on(conn, first.message_id, step);
        let taken = may_go_on
            .and_then(|()| self.handle_chats(&session, &chats.collect::<Vec<Chat>>(), step));
        let count = *taken.as_ref().unwrap_or(&1);
        (count, self.finish_request(conn, taken.map(drop), step))
    }

    /// Completes a request: it is done, has to wait, or is refused with an error. If there is no leader, the error
    /// explains why.
    fn finish_request(&mut self, conn: ConnId, mut done: Result<(), Blocked>, step: &Step) -> Flow {
        if let Err(
            Blocked::Wait(RequestError::NotReady { reason, .. })
            | Blocked::WaitForAnswer(RequestError::NotReady { reason, .. }, _),
        ) = &mut done
            && self.leader_id().is_none()
        {
            let waits_for = self.engine.waits_for().map(|text| format!(": {text}"));
            reason.push_str(&waits_for.unwrap_or_else(|| ", and no leader is elected".into()));
        }
        let flow = self.core.finish_request(conn, done, step);
        self.handle_events(step);
        flow
    }

    /// Handles the first message of a connection, which determines its role.
    fn process_first_message(
        &mut self,
        conn: ConnId,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        // Only servers and operators have the key.
        let trusted = self.core.config.key.is_none() || step.cm.has_key(conn);
        // Without a key nobody can prove to be an operator.
        let reader = match self.core.config.key {
            Some(_) => trusted.then_some(Reader::Operator),
            None => Some(Reader::Stranger),
        };
        match msg.message_type {
            MessageType::Hello if !trusted => return Err(RequestError::KeyNeeded.into()),
            MessageType::Hello => self.handle_hello(conn, msg, step)?,
            MessageType::ClientJoin => return self.handle_client_join(conn, msg, step),
            MessageType::Status => self.answer_status(conn, msg, reader, step)?,
            MessageType::Member | MessageType::Account => {
                let core = &mut self.core;
                return self.engine.request(core, conn, "", msg, trusted, step);
            }
            MessageType::Discovery => self.answer_discovery(conn, msg, reader, step),
            // The other side of a dialled connection explains why it refuses it.
            MessageType::Error => self.core.handle_refusal(conn, msg, trusted, step),
            message_type => {
                let message_id = msg.message_id.clone();
                return Err(RequestError::JoinFirst { message_id, message_type }.into());
            }
        }
        Ok(())
    }
}

impl Core {
    /// Records a sign of life from `conn`, and returns its role.
    fn hear(&mut self, conn: ConnId, step: &Step) -> Option<Role> {
        let known = self.conns.get_mut(&conn)?;
        let role = known.role.clone();
        if known.heard_at.replace(step.now) != Some(step.now)
            && let Role::Client(session) = &role
        {
            self.failure_detector.reset_timer(session, TimerType::Client, step.now);
        }
        Some(role)
    }
}

fn has_capitals(name: &str) -> bool {
    name.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Converts the names of the room and the user in a client's `msg` to lower case, because all later code compares
/// bytes.
fn with_small_names(msg: &Message) -> Cow<'_, Message> {
    // Other messages also contain the user's name, but it is not used there.
    let names_user = msg.message_type == MessageType::ClientJoin && has_capitals(&msg.sender_id);
    if !names_user && !has_capitals(&msg.room_id) {
        return Cow::Borrowed(msg);
    }
    let mut msg = msg.clone();
    msg.room_id.make_ascii_lowercase();
    msg.sender_id.make_ascii_lowercase();
    Cow::Owned(msg)
}

/// Logs one line per message at debug level, or at trace level for frequent messages.
fn log_message(conn: ConnId, role: &Role, msg: &Message) {
    let often = matches!(msg.message_type, MessageType::Heartbeat | MessageType::Ack);
    let level = if often { log::Level::Trace } else { log::Level::Debug };
    if !log::log_enabled!(level) {
        return;
    }
    let who = match role {
        Role::Peer(node_id) => node_id.to_string(),
        Role::New | Role::Client(_) => conn.to_string(),
    };
    let room = if partners(&msg.room_id).is_some() { "(private)" } else { &msg.room_id };
    log::log!(level, "{who}: {} {room} {}", msg.message_type, msg.message_id);
}
