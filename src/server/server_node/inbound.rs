//! What all requests of clients and strangers share: how they begin and end.

use std::borrow::Cow;
use std::fmt::Display;

use crate::domain::content::plan::PlanRequest;
use crate::domain::ids::partners;
use crate::domain::refusal_text::no_majority;
use crate::domain::{Kind, Message, RequestError};
use crate::network::{Batch, ConnId, Inbound};
use crate::server::ServerNode;
use crate::server::core::{Blocked, Handled, Request};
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
            Some(Inbound::Fault(error)) => {
                let may_go_on = self.core.may_go_on(conn, error.message_id(), step);
                let refused = may_go_on.and_then(|()| Err(error.clone().into()));
                (1, self.finish_request(conn, refused, step))
            }
        }
    }

    /// Handles a request of the client of `session`, or of a stranger if that is empty.
    pub(super) fn process_request(
        &mut self,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Flow {
        let user = self.core.clients.get(session).map_or_default(|client| client.user.clone());
        let request = Request { conn, session, user: &user, msg: &with_small_names(msg), step };
        let done = self.core.may_ask(request).and_then(|()| match session {
            "" => self.process_first_message(request),
            _ => self.process_client_message(request),
        });
        self.finish_request(conn, done, step)
    }

    /// Completes a request: it is done, has to wait, or is refused with an error. If there is no leader, the error
    /// explains why.
    pub(super) fn finish_request(&mut self, conn: ConnId, mut done: Handled, step: &Step) -> Flow {
        let mut why_late = None;
        if let Err(
            Blocked::Wait(RequestError::NotReady { reason, .. })
            | Blocked::WaitForAnswer(RequestError::NotReady { reason, .. }, _),
        ) = &mut done
            && self.leader_id().is_none()
        {
            let waits_for = self.waits_for().map(|text| format!(": {text}"));
            reason.push_str(&waits_for.unwrap_or_else(|| ", and no leader is elected".into()));
            why_late = Some(no_majority());
        }
        let flow = self.core.finish_request(conn, done, why_late, step);
        self.handle_events(step);
        flow
    }

    /// Handles the first message of a connection, which determines its role.
    fn process_first_message(&mut self, request: Request) -> Handled {
        let msg = request.msg;
        let trusted = request.is_trusted(&self.core);
        // Without a key nobody can prove to be an operator.
        let reader = match self.core.config.key {
            Some(_) => trusted.then_some(Reader::Operator),
            None => Some(Reader::Stranger),
        };
        match msg.kind() {
            Kind::Hello if !trusted => return Err(RequestError::KeyNeeded.into()),
            Kind::Hello => self.handle_hello(request)?,
            // A server of another chat sends this before it refuses a HELLO.
            Kind::Members if trusted && self.core.hear_introduction(msg, request.step) => {}
            Kind::ClientJoin => return self.handle_client_join(request),
            Kind::Status => match (msg.content.parse(), msg.content.parse()) {
                (Ok(order), _) => self.answer_order(request, order)?,
                (_, Ok(PlanRequest { intent })) => self.answer_plan(request, intent)?,
                _ => self.answer_status(request, reader)?,
            },
            Kind::Audit
            | Kind::Certificate
            | Kind::Enrol
            | Kind::FinishUpgrade
            | Kind::Member
            | Kind::Account
            | Kind::Login
            | Kind::Mail
            | Kind::Person
            | Kind::Resolve
            | Kind::Import
            | Kind::Settings
            | Kind::Site => {
                return self.engine.request(&mut self.core, request);
            }
            Kind::Discovery => self.answer_discovery(request, reader),
            // The other side of a dialled connection explains why it refuses it.
            Kind::Error => self.core.handle_refusal(request),
            _ => return Err(request.out_of_place()),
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
fn with_small_names(msg: &Message) -> Cow<'_, Message> {
    // Other messages also contain the user's name, but it is not used there.
    let names_user = msg.kind() == Kind::ClientJoin && has_capitals(&msg.sender_id);
    if !names_user && !has_capitals(&msg.room_id) {
        return Cow::Borrowed(msg);
    }
    let mut msg = msg.clone();
    msg.room_id.make_ascii_lowercase();
    msg.sender_id.make_ascii_lowercase();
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
