//! Requests and notices of the [types for teams](TeamType). The session passes them on as they are, so a new type needs no code here.
//!
//! A request is sent on each connection, under the same id, until it is answered. Like a message, it waits until its room is joined.

use std::collections::VecDeque;

use serde::Serialize;

use super::{Session, Step};
use crate::client::event::News;
use crate::domain::content::{Accepts, ClientJoin, ErrorContent};
use crate::domain::{Kind, Message, TeamType};

/// The most requests that may await their answer. Further ones are refused.
const UNANSWERED_MAX: usize = 1024;

/// The requests and notices of one session.
#[derive(Debug, Default)]
pub(super) struct Team {
    /// The notices that the user has asked for. `None` if the user reads no [`News`].
    pub(super) accepts: Option<Vec<TeamType>>,
    /// The requests, oldest first, and whether each was sent on the current connection.
    unanswered: VecDeque<(Message, bool)>,
    /// What the user is told before the events of the current step.
    news: Vec<News>,
}

impl Team {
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
        Both { join, accepts: Accepts { accepts } }
    }

    /// Call when the connection is lost: every request has to be sent again.
    pub(super) fn lost(&mut self) {
        self.unanswered.iter_mut().for_each(|(_, is_sent)| *is_sent = false);
    }

    /// Refuses all requests: the servers could no longer recognise one that they have applied.
    pub(super) fn give_up(&mut self, error: &ErrorContent) {
        for (request, _) in std::mem::take(&mut self.unanswered) {
            self.answer(request, Err(error.clone()));
        }
    }

    fn answer(&mut self, request: Message, answer: Result<Box<Message>, ErrorContent>) {
        self.news.push(News::Answer { request: request.into(), answer });
    }

    /// Handles `msg` if it answers a request for good. Returns whether it does.
    fn take_answer(&mut self, msg: &Message) -> bool {
        let is_asked = |(request, _): &(Message, bool)| request.message_id == msg.message_id;
        let Some(at) = self.unanswered.iter().position(is_asked) else { return false };
        let answer = match (msg.kind(), msg.content.parse::<ErrorContent>()) {
            (Kind::Error, Ok(error)) if is_final(&error) => Err(error),
            (Kind::Ack, _) => Ok(msg.clone().into()),
            _ if msg
                .team_type()
                .is_some_and(|it| self.unanswered[at].0.team_type() == Some(it)) =>
            {
                Ok(msg.clone().into())
            }
            _ => return false,
        };
        if let Some((request, _)) = self.unanswered.remove(at) {
            self.answer(request, answer);
        }
        true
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
    pub(crate) fn accept(&mut self, notices: &[TeamType]) {
        self.team.accepts = Some(notices.into());
    }

    /// Sends `request` with a new id, now or on the next connection. Returns the id.
    pub(crate) fn send_request(&mut self, request: Message) -> (String, Step) {
        let id = self.next_request_id();
        let request = Message { sender_id: self.username.clone(), ..request.with_id(&id) };
        if request.team_type() == Some(TeamType::Typing) {
            // It has no answer, and would be wrong later. With an id, its refusal does not end the session.
            return (id, Step::send(self.is_ready(&request.room_id).then_some(request)));
        }
        if self.team.unanswered.len() < UNANSWERED_MAX {
            self.team.unanswered.push_back((request, false));
        } else {
            let reason = format!("{UNANSWERED_MAX} requests have no answer yet; try again later");
            let code = "NOT_READY".into();
            let error = ErrorContent { code, reason, retryable: true, retry_after_s: None };
            self.team.answer(request, Err(error));
        }
        (id, Step::send(self.due_requests()))
    }

    /// The requests without an answer, oldest first.
    pub(crate) fn unanswered(&self) -> impl Iterator<Item = &Message> {
        self.team.unanswered.iter().map(|(request, _)| request)
    }

    /// The notices and answers of the last step. They come before its events.
    pub(crate) fn take_news(&mut self) -> Vec<News> {
        std::mem::take(&mut self.team.news)
    }

    /// Marks as sent, and returns, the requests that were not sent on this connection and whose room is ready.
    pub(super) fn due_requests(&mut self) -> Vec<Message> {
        let mut all = std::mem::take(&mut self.team.unanswered);
        let due = all.iter_mut().filter(|(it, is_sent)| !*is_sent && self.is_ready(&it.room_id));
        let due = due.map(|(request, is_sent)| {
            *is_sent = true;
            request.clone()
        });
        let due = due.collect();
        self.team.unanswered = all;
        due
    }

    /// Handles `msg` if it is the answer to such a request, or such a notice. Returns whether it is.
    pub(super) fn on_team(&mut self, msg: &Message) -> bool {
        if self.team.take_answer(msg) {
            return true;
        }
        let Some(team_type) = msg.team_type() else { return false };
        if let Some(view) = self.view_of(&msg.room_id) {
            view.moved_to(msg.position.as_ref());
        }
        if self.team.accepts.as_ref().is_some_and(|accepts| accepts.contains(&team_type)) {
            self.team.news.push(News::Notice(msg.clone().into()));
        }
        true
    }
}
