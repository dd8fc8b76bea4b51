//! What all requests of clients and strangers share: how they begin and end.

use std::borrow::Cow;
use std::fmt::Display;
use std::sync::Arc;

use crate::domain::ids::partners;
use crate::network::{Batch, ConnId, Inbound};
use crate::protocol::content::plan::PlanRequest;
use crate::protocol::{Chat, Code, Envelope, Message, Refusal, Request};
use crate::server::ServerNode;
use crate::server::core::connections::Role;
use crate::server::core::{ChatRequest, Handled, Incoming};
use crate::server::engine::Reader;
use crate::server::step::{Flow, Step};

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
                let chats = batch.chats(first).take(TOGETHER_MAX);
                let in_room: Vec<_> = chats.take_while(|it| it.room_id == chat.room_id).collect();
                self.process_chats(conn, &in_room, step)
            }
            Some(Inbound::Message(msg)) => (1, self.process_message(conn, msg, step)),
            Some(Inbound::Request(msg)) => (1, self.process_typed(conn, msg, step)),
            Some(Inbound::Fault(fault)) => {
                let refused =
                    self.core.may_go_on(conn, step).and_then(|()| Err(fault.content.clone()));
                (1, self.finish_request(conn, &fault.message_id, refused, step))
            }
        }
    }

    /// Decodes and handles a request of the client of `session`, or of a connection without one.
    pub(super) fn process_request(
        &mut self,
        conn: ConnId,
        session: Option<&Arc<str>>,
        envelope: &Envelope,
        step: &Step,
    ) -> Flow {
        // A CHAT has its own limits. Anything else pays for its size before it is decoded.
        let is_chat = session.is_some() && Chat::is_in(envelope);
        let paid = if is_chat {
            Ok(())
        } else {
            self.core.may_ask(conn, session.is_some(), &envelope.content, step)
        };
        let decoded = paid.and_then(|()| {
            Request::decode(envelope, session.is_some()).map_err(|fault| {
                // Correcting the content would not help if the design lacks the feature.
                let is_of_content = fault.code == Code::InvalidField;
                is_of_content
                    .then(|| self.engine.lack_for(&self.core, envelope.type_name()))
                    .flatten()
                    .unwrap_or(fault)
            })
        });
        match decoded {
            Ok(msg) => self.handle_request(conn, session, &msg, step),
            Err(refusal) => self.finish_request(conn, &envelope.message_id, Err(refusal), step),
        }
    }

    /// The same for a request that a gateway has made. It has the limits and the rights of any other one.
    pub(super) fn process_typed(
        &mut self,
        conn: ConnId,
        msg: &Message<Request>,
        step: &Step,
    ) -> Flow {
        let session = match self.core.hear(conn, step) {
            Some(Role::Client(session)) => Some(session),
            Some(Role::New) => None,
            Some(Role::Peer(_)) | None => return Flow::Close,
        };
        if let Some(trace) = step.trace {
            trace.received(conn, &msg.to_envelope());
        }
        log_message(&conn, msg.type_name(), &msg.room_id, &msg.message_id);
        let has_joined = session.is_some();
        let is_chat = has_joined && Chat::of(msg).is_some();
        let paid =
            if is_chat { Ok(()) } else { self.core.may_ask(conn, has_joined, &msg.content, step) };
        let flow = match paid.and_then(|()| Request::check_phase(msg.type_name(), has_joined)) {
            Ok(()) => self.handle_request(conn, session.as_ref(), msg, step),
            refused => self.finish_request(conn, &msg.message_id, refused, step),
        };
        if let Some(trace) = step.trace {
            trace.taken(conn, flow == Flow::Wait, &self.standing());
        }
        flow
    }

    fn handle_request(
        &mut self,
        conn: ConnId,
        session: Option<&Arc<str>>,
        msg: &Message<Request>,
        step: &Step,
    ) -> Flow {
        if let Some((session, chat)) = session.zip(Chat::of(msg)) {
            return self.handle_chats(ChatRequest { conn, session, chats: &[chat], step }).1;
        }
        let session = session.map_or("", |session| session);
        let user = self.core.clients.get(session).map_or_default(|client| client.user.clone());
        let request = Incoming { conn, session, user: &user, msg: &with_small_names(msg), step };
        let done = match session {
            "" => self.process_first_message(request),
            _ => self.process_client_message(request),
        };
        self.finish_request(conn, &msg.message_id, done, step)
    }

    /// Completes a request: it is done, has to wait, or is refused with an error. If there is no leader, the error
    /// explains why.
    pub(super) fn finish_request(
        &mut self,
        conn: ConnId,
        message_id: &str,
        done: Handled,
        step: &Step,
    ) -> Flow {
        let done = done.map_err(|refusal| {
            if refusal.wait.is_none()
                || refusal.code != Code::NotReady
                || self.leader_id().is_some()
            {
                return refusal;
            }
            let waits_for = self.waits_for().map(|text| format!(": {text}"));
            refusal.without_majority(waits_for.as_deref().unwrap_or(", and no leader is elected"))
        });
        let flow = self.core.finish_request(conn, message_id, done, step);
        self.handle_events(step);
        flow
    }

    /// Handles the first message of a connection, which determines its role.
    fn process_first_message(&mut self, request: Incoming) -> Handled {
        let msg = request.msg;
        let trusted = request.is_trusted(&self.core);
        // Without a key nobody can prove to be an operator.
        let reader = match self.core.config.key {
            Some(_) => trusted.then_some(Reader::Operator),
            None => Some(Reader::Stranger),
        };
        match &msg.content {
            Request::Hello(_) if !trusted => return Err(Refusal::key_needed()),
            Request::Hello(greeting) => self.handle_hello(request, greeting)?,
            Request::Introduction(introduced)
                if trusted && self.core.hear_introduction(introduced, request.step) => {}
            Request::Introduction(_) => return Err(request.out_of_place()),
            Request::Error(refusal) => self.core.handle_refusal(request, refusal),
            Request::ClientJoin(asked) => self.handle_client_join(request, asked)?,
            Request::Order(order) => self.answer_order(request, order.clone())?,
            Request::Plan(PlanRequest { intent }) => self.answer_plan(request, intent.clone())?,
            Request::Status(asked) => self.answer_status(request, asked, reader),
            Request::Discovery => self.answer_discovery(request, reader),
            _ => self.engine.request(&mut self.core, request)?,
        }
        Ok(())
    }
}

/// Whether `name` has an upper-case letter.
pub(super) fn has_capitals(name: &str) -> bool {
    name.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Converts the names of the room and the user in a client's `msg` to lower case, because all later code compares
/// bytes.
fn with_small_names(msg: &Message<Request>) -> Cow<'_, Message<Request>> {
    // Other messages also contain the user's name, but it is not used there.
    let names_user = matches!(msg.content, Request::ClientJoin(_)) && has_capitals(&msg.sender_id);
    if !names_user && !has_capitals(&msg.room_id) {
        return Cow::Borrowed(msg);
    }
    let mut msg = msg.clone();
    msg.room_id = msg.room_id.to_ascii_lowercase().into();
    msg.sender_id = msg.sender_id.to_ascii_lowercase().into();
    Cow::Owned(msg)
}

/// Logs one line for a message from `sender`: at debug level, or at trace level for frequent types.
pub(super) fn log_message(
    sender: &dyn Display,
    message_type: &str,
    room_id: &str,
    message_id: &str,
) {
    let often = matches!(message_type, "HEARTBEAT" | "ACK");
    let level = if often { log::Level::Trace } else { log::Level::Debug };
    let room = || if partners(room_id).is_some() { "(private)" } else { room_id };
    log::log!(level, "{sender}: {message_type} {} {message_id}", room());
}
