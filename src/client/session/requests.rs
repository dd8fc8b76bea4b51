//! Requests that the user makes as messages, and notices. The session passes them on, so a new type needs no code here.
//!
//! A request is sent on each connection, under the same id, until it is answered. Like a message, it waits until its room is joined.

use std::collections::VecDeque;

use super::{Effects, Session};
use crate::client::answer::{Answer, Reply};
use crate::client::event::ClientEvent;
use crate::protocol::content::login::SessionRequest;
use crate::protocol::content::{ClientJoin, Wishes};
use crate::protocol::{Code, Event, Message, OptIn, Refusal, Request};

/// The most requests that may await their answer. Further ones are refused.
const UNANSWERED_MAX: usize = 1024;

/// The requests and notices of one session.
#[derive(Debug, Default)]
pub(super) struct Requests {
    /// The notices that the user has asked for, if the user has asked at all.
    pub(super) accepts: Option<Vec<OptIn>>,
    /// The requests, oldest first, and whether each was sent on the current connection.
    unanswered: VecDeque<(Message<Request>, bool)>,
    /// The id of the request for which a caller waits, and its reply once that has come.
    awaited: Option<(String, Option<Reply<Message<Event>>>)>,
}

impl Requests {
    /// The content of a CLIENT_JOIN: `join`, and the accepted notices.
    pub(super) fn introduce(&self, join: ClientJoin) -> SessionRequest {
        let wishes =
            Wishes { accepts: self.accepts.clone().unwrap_or_default(), ..Wishes::default() };
        SessionRequest { join, wishes, ..SessionRequest::default() }
    }

    /// Call when the connection is lost: every request has to be sent again. But a bot must not run a command twice, or late: that is refused.
    pub(super) fn lost(&mut self) -> Vec<ClientEvent> {
        let (commands, others) = self
            .unanswered
            .drain(..)
            .partition(|(request, _)| matches!(request.content, Request::Command(_)));
        self.unanswered = others;
        self.unanswered.iter_mut().for_each(|(_, is_sent)| *is_sent = false);
        let reason = "the connection was lost before the answer; the bot may have run the command";
        let error = Refusal::new(Code::NotReady, reason).retryable_if(false);
        commands
            .into_iter()
            .map(|(request, _)| ClientEvent::of_answer(request, Err(error.clone())))
            .collect()
    }

    /// Refuses all requests: the servers could no longer recognise one that they have applied.
    pub(super) fn give_up(&mut self, error: &Refusal) -> Vec<ClientEvent> {
        let refuse = |(request, _)| ClientEvent::of_answer(request, Err(error.clone()));
        self.unanswered.drain(..).map(refuse).collect()
    }

    /// The event for the answer `msg`, if it settles a request for good.
    pub(super) fn take_answer(&mut self, msg: &Message<Event>) -> Option<ClientEvent> {
        let at =
            self.unanswered.iter().position(|(request, _)| request.message_id == msg.message_id)?;
        let reply = match &msg.content {
            Event::Error(error) => Err(is_final(error).then(|| error.clone())?),
            _ => Ok(msg.clone()),
        };
        let (request, _) = self.unanswered.remove(at)?;
        if let Some((_, kept)) = self.awaited.as_mut().filter(|(id, _)| *id == msg.message_id) {
            *kept = Some(reply);
            return Some(ClientEvent::Answer(Answer::Awaited.into()));
        }
        Some(ClientEvent::of_answer(request, reply))
    }
}

/// Whether the request is not tried on another connection after `error`.
fn is_final(error: &Refusal) -> bool {
    match error.code {
        Code::StorageFull => true,
        Code::SessionExpired | Code::ServerStopping => false,
        _ => !error.retryable,
    }
}

impl Session {
    /// Asks for `notices` from the next connection on.
    pub(crate) fn accept(&mut self, notices: &[OptIn]) {
        self.passed.accepts = Some(notices.into());
    }

    /// Whether [`accept`](Self::accept) was called.
    pub(crate) fn has_notices(&self) -> bool {
        self.passed.accepts.is_some()
    }

    /// Sends `request` with a new id, now or on the next connection. Returns the id.
    pub(crate) fn send_request(&mut self, request: Message<Request>) -> (String, Effects) {
        let id = self.next_request_id();
        let request = Message { sender_id: self.username.as_str().into(), ..request.with_id(&id) };
        if matches!(request.content, Request::Typing(_)) {
            // It has no answer, and would be wrong later. With an id, its refusal does not end the session.
            return (id, Effects::send(self.is_ready(&request.room_id).then_some(request)));
        }
        if self.passed.unanswered.len() < UNANSWERED_MAX {
            self.passed.unanswered.push_back((request, false));
        } else {
            let reason = format!("{UNANSWERED_MAX} requests have no answer yet; try again later");
            let error = Refusal::new(Code::NotReady, reason);
            return (id, Effects::tell([ClientEvent::of_answer(request, Err(error))]));
        }
        (id, Effects::send(self.due_requests()))
    }

    /// The id of the request whose reply is kept for its caller, and that reply.
    pub(crate) fn awaited(&mut self) -> &mut Option<(String, Option<Reply<Message<Event>>>)> {
        &mut self.passed.awaited
    }

    /// The requests without an answer, oldest first.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = &Message<Request>> {
        self.passed.unanswered.iter().map(|(request, _)| request)
    }

    /// Marks as sent, and returns, the requests that were not sent on this connection and whose room is ready.
    pub(super) fn due_requests(&mut self) -> Vec<Message<Request>> {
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
    pub(super) fn pass_on(&mut self, msg: Message<Event>) -> Effects {
        let notice = msg.content.opt_in();
        if notice.is_none()
            && let Some(answer) = self.passed.take_answer(&msg)
        {
            return Effects::tell([answer]);
        }
        if let Some(view) = self.view_of(&msg.room_id) {
            view.moved_to(msg.position.as_ref());
        }
        let is_accepted =
            self.passed.accepts.iter().flatten().any(|accepted| Some(*accepted) == notice);
        Effects::tell(is_accepted.then(|| ClientEvent::of_notice(msg, &self.username)))
    }
}
