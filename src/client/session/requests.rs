//! Requests that the user makes as messages, and notices. The session passes them on, so a new type needs no code here.
//!
//! A request is sent on each connection, under the same id, until it is answered. Like a message, it waits until its room is joined.

use std::collections::VecDeque;

use serde::Serialize;

use super::{Effects, Session};
use crate::client::answer::{Answer, Reply};
use crate::client::event::ClientEvent;
use crate::domain::content::{Accepts, ClientJoin, ErrorContent};
use crate::domain::{Kind, Message};

/// The most requests that may await their answer. Further ones are refused.
const UNANSWERED_MAX: usize = 1024;

/// The requests and notices of one session.
#[derive(Debug, Default)]
pub(super) struct Requests {
    /// The notices that the user has asked for, if the user has asked at all.
    pub(super) accepts: Option<Vec<Kind>>,
    /// The requests, oldest first, and whether each was sent on the current connection.
    unanswered: VecDeque<(Message, bool)>,
    /// The id of the request for which a caller waits, and its reply once that has come.
    awaited: Option<(String, Option<Reply<Message>>)>,
}

impl Requests {
    /// The content of a CLIENT_JOIN: `join`, and the accepted notices.
    pub(super) fn introduce(&self, join: ClientJoin) -> impl Serialize + use<> {
        #[derive(Serialize)]
        struct Both {
            #[serde(flatten)]
            join: ClientJoin,
            #[serde(flatten)]
            accepts: Accepts,
        }
        let accepts = self.accepts.iter().flatten().map(ToString::to_string).collect();
        Both { join, accepts: Accepts { accepts, visits: false } }
    }

    /// Call when the connection is lost: every request has to be sent again. But a bot must not run a command twice, or late: that is refused.
    pub(super) fn lost(&mut self) -> Vec<ClientEvent> {
        let (commands, others) =
            self.unanswered.drain(..).partition(|(request, _)| request.kind() == Kind::Command);
        self.unanswered = others;
        self.unanswered.iter_mut().for_each(|(_, is_sent)| *is_sent = false);
        let reason =
            "the connection was lost before the answer; the bot may have run the command".into();
        let error = ErrorContent {
            code: "NOT_READY".into(),
            reason,
            retryable: false,
            retry_after_s: None,
        };
        commands
            .into_iter()
            .map(|(request, _)| ClientEvent::of_answer(request, Err(error.clone())))
            .collect()
    }

    /// Refuses all requests: the servers could no longer recognise one that they have applied.
    pub(super) fn give_up(&mut self, error: &ErrorContent) -> Vec<ClientEvent> {
        let refuse = |(request, _)| ClientEvent::of_answer(request, Err(error.clone()));
        self.unanswered.drain(..).map(refuse).collect()
    }

    /// The event for `msg`, if it answers a request for good.
    pub(super) fn take_answer(&mut self, msg: &Message) -> Option<ClientEvent> {
        let at = self.unanswered.iter().position(|(it, _)| it.message_id == msg.message_id)?;
        let reply = match msg.kind() {
            Kind::Error => Err(msg.content.parse().ok().filter(is_final)?),
            kind if [Kind::Ack, self.unanswered[at].0.kind()].contains(&kind) => Ok(msg.clone()),
            _ => return None,
        };
        let (request, _) = self.unanswered.remove(at)?;
        if let Some((_, kept)) = self.awaited.as_mut().filter(|it| it.0 == msg.message_id) {
            *kept = Some(reply.clone());
            return Some(ClientEvent::Answer(Answer::Awaited.into(), (request, reply).into()));
        }
        Some(ClientEvent::of_answer(request, reply))
    }
}

/// Whether the request is not tried on another connection after `error`.
fn is_final(error: &ErrorContent) -> bool {
    match error.code.as_str() {
        "STORAGE_FULL" => true,
        "SESSION_EXPIRED" | "SERVER_STOPPING" => false,
        _ => !error.retryable,
    }
}

impl Session {
    /// Asks for `notices` from the next connection on.
    pub(crate) fn accept(&mut self, notices: &[Kind]) {
        self.passed.accepts = Some(notices.into());
    }

    /// Whether [`accept`](Self::accept) was called.
    pub(crate) fn has_notices(&self) -> bool {
        self.passed.accepts.is_some()
    }

    /// Sends `request` with a new id, now or on the next connection. Returns the id.
    pub(crate) fn send_request(&mut self, request: Message) -> (String, Effects) {
        let id = self.next_request_id();
        let request = Message { sender_id: self.username.clone(), ..request.with_id(&id) };
        if request.kind() == Kind::Typing {
            // It has no answer, and would be wrong later. With an id, its refusal does not end the session.
            return (id, Effects::send(self.is_ready(&request.room_id).then_some(request)));
        }
        if self.passed.unanswered.len() < UNANSWERED_MAX {
            self.passed.unanswered.push_back((request, false));
        } else {
            let reason = format!("{UNANSWERED_MAX} requests have no answer yet; try again later");
            let code = "NOT_READY".into();
            let error = ErrorContent { code, reason, retryable: true, retry_after_s: None };
            return (id, Effects::tell([ClientEvent::of_answer(request, Err(error))]));
        }
        (id, Effects::send(self.due_requests()))
    }

    /// The id of the request whose reply is kept for its caller, and that reply.
    pub(crate) fn awaited(&mut self) -> &mut Option<(String, Option<Reply<Message>>)> {
        &mut self.passed.awaited
    }

    /// The requests without an answer, oldest first.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = &Message> {
        self.passed.unanswered.iter().map(|(request, _)| request)
    }

    /// Marks as sent, and returns, the requests that were not sent on this connection and whose room is ready.
    pub(super) fn due_requests(&mut self) -> Vec<Message> {
        let mut all = std::mem::take(&mut self.passed.unanswered);
        let due = all.iter_mut().filter(|(it, is_sent)| !*is_sent && self.is_ready(&it.room_id));
        let due = due.map(|(request, is_sent)| {
            *is_sent = true;
            request.clone()
        });
        let due = due.collect();
        self.passed.unanswered = all;
        due
    }

    /// Handles a message of a type for which the session has no state: an answer, or a notice.
    pub(super) fn pass_on(&mut self, msg: &Message) -> Effects {
        if let Some(answer) = self.passed.take_answer(msg) {
            return Effects::tell([answer]);
        }
        if let Some(view) = self.view_of(&msg.room_id) {
            view.moved_to(msg.position.as_ref());
        }
        let is_accepted = self.passed.accepts.iter().flatten().any(|kind| *kind == msg.kind());
        Effects::tell(is_accepted.then(|| ClientEvent::of_notice(msg.clone(), &self.username)))
    }
}
