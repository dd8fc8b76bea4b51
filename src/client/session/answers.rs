//! How a [`Session`] handles incoming messages.

use std::time::{Duration, Instant};

use super::questions::given_up;
use super::room_view::{Past, RoomView};
use super::{Effects, Gone, Phase, Purpose, Resume, Session};
use crate::client::change::Change;
use crate::client::event::ClientEvent;
use crate::domain::ids::partner;
use crate::domain::input::address::TypedAddress;
use crate::protocol::content::{ClientHeartbeat, HistoryStart, Joined, Position, Welcome};
use crate::protocol::{Cause, Code, Envelope, Event, FromEvent, Message, Post, Refusal, Request};

impl Session {
    /// Handles one message of the server. Unknown messages are ignored: a server of a later version may send them.
    pub fn on_message(&mut self, envelope: Envelope, now: Instant) -> Effects {
        if let Some(silence) = &mut self.silence {
            silence.heard(now);
        }
        let Some(msg) = self.decode(envelope) else { return Effects::default() };
        self.chat_clock.heard(&msg, now);
        let settles = matches!(msg.content, Event::Ack | Event::Error(_));
        let answer = settles.then(|| self.passed.take_answer(&msg)).flatten();
        let mut step = answer.map_or_else(|| self.dispatch(msg), |answer| Effects::tell([answer]));
        step.send.extend(self.due_requests());
        step
    }

    /// The event in `envelope`. An answer that cannot be read counts as one without a content, so its request does not wait for ever.
    fn decode(&self, envelope: Envelope) -> Option<Message<Event>> {
        let id = &envelope.message_id;
        let own = self.requests.get(id).map(|(_, request)| request);
        let request = own.or_else(|| {
            self.unanswered()
                .find(|request| request.message_id == *id)
                .map(|request| &request.content)
        });
        let bare = request.map(|_| envelope.carrying(Event::Ack));
        Event::decode(envelope, request).ok().or(bare)
    }

    fn dispatch(&mut self, msg: Message<Event>) -> Effects {
        match &msg.content {
            Event::Ack | Event::Welcome(_) | Event::Joined(_) => self.on_ack(msg),
            Event::Error(error) => self.on_error(&msg.message_id, error.clone()),
            Event::Chat(post) => self.on_chat(&msg, post),
            Event::Delete => self.on_deleted(&msg),
            Event::History(_)
            | Event::Search(_)
            | Event::Stats(_)
            | Event::Status(_)
            | Event::Account(_)
            | Event::Accounts(_) => self.on_answer(msg),
            Event::Heartbeat => Effects::send([Message::new(
                &self.username,
                Request::Heartbeat(ClientHeartbeat::default()),
            )]),
            Event::JoinRoom(_) => {
                self.on_notice(&msg, |room, name| ClientEvent::MemberJoined { room, name })
            }
            Event::LeaveRoom(_) => {
                self.on_notice(&msg, |room, name| ClientEvent::MemberLeft { room, name })
            }
            event if let Some(change) = Change::of(event) => self.on_change(&msg, change),
            _ => self.pass_on(msg),
        }
    }

    fn on_notice(&self, msg: &Message<Event>, event: fn(String, String) -> ClientEvent) -> Effects {
        let is_joined = self.rooms.contains_key(&*msg.room_id);
        Effects::tell(is_joined.then(|| event(msg.room_id.to_string(), msg.sender_id.to_string())))
    }

    fn on_chat(&mut self, msg: &Message<Event>, post: &Post) -> Effects {
        let Some(view) = self.view_of(&msg.room_id) else { return Effects::default() };
        let shown = view.deliver(msg);
        self.merge_clock(msg.position.as_ref());
        Effects::tell(
            shown.map(|history| ClientEvent::Delivered(self.delivery(msg, post, history))),
        )
    }

    /// The view of a room or a conversation. `None` if the user has left the room, and a message crossed the LEAVE_ROOM.
    pub(super) fn view_of(&mut self, room: &str) -> Option<&mut RoomView> {
        match partner(room, &self.username) {
            Some(_) => Some(&mut self.private),
            None => self.rooms.get_mut(room),
        }
    }

    fn merge_clock(&mut self, position: Option<&Position>) {
        if let Some(Position::Clock(clock)) = position {
            self.vector_clock.merge(clock);
        }
    }

    fn on_ack(&mut self, msg: Message<Event>) -> Effects {
        if let Some(chat) = self.outstanding.settle(&msg.message_id) {
            self.progressed = true;
            self.full.clear();
            if let Some(view) = self.rooms.get_mut(&chat.room) {
                view.moved_to(msg.position.as_ref());
            }
            self.merge_clock(msg.position.as_ref());
            return Effects::tell([ClientEvent::Acked { message_id: chat.message_id }]);
        }
        match self.take_purpose(&msg.message_id) {
            // After an invalid welcome, the client tries the next server after a timeout.
            Some(Purpose::Hello) => {
                Welcome::from_event(msg.content).map_or_default(|welcome| self.on_welcome(&welcome))
            }
            Some(Purpose::Join(room, past)) => self.on_joined(&room, past, msg),
            Some(Purpose::Leave(room)) => Effects::tell([ClientEvent::Left { room }]),
            _ => Effects::default(),
        }
    }

    /// The server accepted the session. Joins every room again, and repeats the unanswered requests.
    fn on_welcome(&mut self, welcome: &Welcome) -> Effects {
        let Phase::Greeting(address) = self.phase.clone() else { return Effects::default() };
        if self.identity.is_unproved_by(welcome) {
            let design = &welcome.design;
            // Otherwise the user would believe that the name is protected.
            return self.end(format!(
                "the design {design} of this cluster has no accounts; connect without a password"
            ));
        }
        self.identity.welcomed(welcome);
        self.chat_clock.set(welcome.log_time);
        if self.private.position().is_none() {
            self.private.moved_to(welcome.position.as_ref());
        }
        self.design.clone_from(&welcome.design);
        self.addresses.learn(welcome.servers.iter().map(|server| server.address.as_str()));
        self.phase = Phase::Online(address.clone());
        let mut step = Effects::default();
        if let Some(HistoryStart { after, until }) = welcome.starts {
            let room = String::new();
            step.events.push(ClientEvent::HistoryStarts { room, after, until, missed: true });
        }
        if std::mem::replace(&mut self.online_once, true) {
            let waiting = self.rooms.keys().cloned().collect();
            self.resume = Some(Resume { waiting, resent: 0 });
        } else {
            step.events.push(ClientEvent::Connected { server: address });
        }
        let gaps_accepted = self.nobody_can_help();
        for room in self.rooms.keys().cloned().collect::<Vec<_>>() {
            let accept_gap = gaps_accepted && self.behind.contains(&room);
            step.send.extend(self.rejoin(&room, accept_gap));
        }
        for (purpose, _) in self.requests.values().cloned().collect::<Vec<_>>() {
            if let Purpose::Ask(question) = &purpose {
                self.requests.retain(|_, (other, _)| *other != purpose);
                step.send.push(self.query(question.clone()));
            }
        }
        step.send.extend(self.search_message());
        self.flush(&mut step);
        self.finish_resume(&mut step);
        step
    }

    fn rejoin(&mut self, room: &str, accept_gap: bool) -> Option<Message<Request>> {
        let view = self.rooms.get(room)?;
        let content = view.join_content(accept_gap);
        let past = if view.joined_once { Past::Missed } else { Past::First };
        let join = self.request(Request::JoinRoom(content), Purpose::Join(room.into(), past));
        Some(join.in_room(room))
    }

    fn on_joined(&mut self, room: &str, past: Past, msg: Message<Event>) -> Effects {
        let mut step = Effects::default();
        // The user left the room before this answer came.
        let Some(view) = self.rooms.get_mut(room) else { return step };
        let joined = Joined::from_event(msg.content).unwrap_or_default();
        view.joined(past, joined.history, msg.position.as_ref());
        let room = room.to_string();
        if let Some(HistoryStart { after, until }) = joined.starts {
            let (room, missed) = (room.clone(), past == Past::Missed);
            step.events.push(ClientEvent::HistoryStarts { room, after, until, missed });
        }
        match past {
            Past::First => {
                let Joined { members, history, topic, .. } = joined;
                step.events.push(ClientEvent::Joined { room: room.clone(), members, history });
                let room = room.clone();
                step.events.extend(topic.map(|topic| ClientEvent::Topic { room, topic }));
            }
            Past::Again => {
                step.events
                    .push(ClientEvent::History { room: room.clone(), count: joined.history });
            }
            Past::Missed => {
                if let Some(gap) = joined.gap {
                    let missing = describe(&gap);
                    step.events.push(ClientEvent::Gap { room: room.clone(), missing });
                }
            }
        }
        self.behind.remove(&room);
        if self.behind.is_empty() {
            self.tried.clear();
        }
        self.flush(&mut step);
        if let Some(resume) = &mut self.resume {
            resume.waiting.remove(&room);
        }
        self.finish_resume(&mut step);
        step
    }

    /// Reports the reconnect once the last room is joined again. If the loss was not reported, one event covers both.
    fn finish_resume(&mut self, step: &mut Effects) {
        let Some(resume) = self.resume.take_if(|resume| resume.waiting.is_empty()) else { return };
        let gone = self.gone.take();
        let Phase::Online(server) = &self.phase else { return };
        let (server, resent) = (server.clone(), resume.resent);
        let rooms = self.rooms.keys().cloned().collect();
        step.events.push(match gone.filter(|gone| !gone.told) {
            Some(Gone { reason, .. }) => ClientEvent::Moved { server, reason, rooms, resent },
            None => ClientEvent::Reconnected { server, rooms, resent },
        });
    }

    fn on_error(&mut self, id: &str, error: Refusal) -> Effects {
        self.pause = error.retry_after_s.map(Duration::from_secs);
        if let Some(address) = successor_in(&error) {
            self.addresses.learn([address.as_str()]);
        }
        match (&error.code, self.take_purpose(id)) {
            (Code::Behind, Some(Purpose::Join(room, _))) => self.on_behind(&room, &error),
            (Code::StorageFull, purpose) => self.on_full(purpose, id, error),
            (Code::ServerStopping, _) => {
                self.move_because(&error.reason, |address| format!("{address} is stopping"))
            }
            (Code::SessionExpired, _) => self.expired(&error),
            (Code::PasswordNeeded, Some(Purpose::Hello)) if self.identity.says_password_again() => {
                self.change_server(&error.reason)
            }
            (Code::HelloTimeout, _) => self.change_server(&error.reason),
            (_, Some(Purpose::Probe)) => Effects::default(),
            (_, Some(Purpose::Ask(question))) if error.retryable && question.is_sent_once() => {
                let mut step = self.change_server(&error.reason);
                step.events.push(given_up(id.into(), &error.reason));
                step
            }
            _ if error.retryable => self.change_server(&error.reason),
            (code, Some(Purpose::Hello)) => {
                self.refusal = Some(code.clone());
                self.end(error.reason)
            }
            (_, Some(purpose)) => self.on_request_refused(purpose, id, error),
            _ if self.outstanding.settle(id).is_some() => Effects::tell([refused(id, error)]),
            (Code::FrameTooLong, None) => self.on_frame_too_long(error),
            // The error answers no request of this connection.
            (_, None) if !id.is_empty() => Effects::default(),
            _ => self.end(error.reason),
        }
    }

    /// This server lacks messages that the session has received. Tries the other servers; if none has them, continues without.
    fn on_behind(&mut self, room: &str, error: &Refusal) -> Effects {
        let Phase::Online(address) = self.phase.clone() else { return Effects::default() };
        self.behind.insert(room.into());
        self.tried.insert(address);
        if !self.nobody_can_help() {
            return self.change_server(&error.reason);
        }
        Effects::send(self.rejoin(room, true))
    }

    /// Whether every server was tried or unreachable since one lagged behind.
    fn nobody_can_help(&self) -> bool {
        !self.behind.is_empty() && self.addresses.iter().all(|address| self.tried.contains(address))
    }

    /// The server's disk is full. Tries the other servers; if all are full, the request is refused.
    fn on_full(&mut self, purpose: Option<Purpose>, id: &str, error: Refusal) -> Effects {
        if let Phase::Online(address) = &self.phase {
            self.full.insert(address.clone());
        }
        if self.addresses.iter().any(|address| !self.full.contains(address)) {
            return self.change_server(&error.reason);
        }
        if let Some(purpose) = purpose {
            return self.on_request_refused(purpose, id, error);
        }
        let _ = self.outstanding.settle(id);
        Effects::tell([refused(id, error)])
    }

    fn on_request_refused(&mut self, purpose: Purpose, id: &str, error: Refusal) -> Effects {
        let mut step = Effects::default();
        match purpose {
            Purpose::Leave(room) => step.events.push(ClientEvent::Left { room }),
            Purpose::Search => step.events.extend(self.on_found(Err(error))),
            Purpose::Join(room, past) if past != Past::Again => {
                self.rooms.remove(&room);
                step.events.push(refused(id, error.clone()));
                // These messages waited for the room, and would wait for ever.
                let waiting = self.outstanding.iter().filter(|chat| chat.room == room);
                for chat in waiting.cloned().collect::<Vec<_>>() {
                    let _ = self.outstanding.settle(&chat.message_id);
                    step.events.push(refused(&chat.message_id, error.clone()));
                }
                if let Some(resume) = &mut self.resume {
                    resume.waiting.remove(&room);
                }
                self.finish_resume(&mut step);
            }
            _ => step.events.push(refused(id, error)),
        }
        step
    }

    /// The server does not name the frame that was too long, and closes the connection. Drops the longest message, so
    /// that the others can be sent.
    fn on_frame_too_long(&mut self, error: Refusal) -> Effects {
        let Some(id) = self.outstanding.longest_sent().map(|chat| chat.message_id.clone()) else {
            return self.end(error.reason);
        };
        let _ = self.outstanding.settle(&id);
        let mut step = self.change_server(&error.reason);
        step.events.insert(0, refused(&id, error));
        step
    }
}

/// The address of the chat that has taken over from the refusing server's, if that is the cause.
fn successor_in(reply: &Refusal) -> Option<String> {
    let url = reply.site_url.as_deref().filter(|_| reply.cause == Cause::Superseded)?;
    TypedAddress::parse(url).ok()?.with_port(Some(443)).ok()
}

fn refused(message_id: &str, error: Refusal) -> ClientEvent {
    let Refusal { code, reason, retryable, .. } = error;
    ClientEvent::Refused {
        message_id: message_id.into(),
        code: code.to_string(),
        reason,
        retryable,
    }
}

fn describe(position: &Position) -> String {
    match position {
        Position::Clock(clock) => clock.to_string(),
        Position::Sequence(seq) => format!("up to {seq}"),
    }
}
