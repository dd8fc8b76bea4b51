//! The requests of clients other than CHAT.
//!
//! A request that cannot be handled yet (no leader, or the room's history is not here) changes nothing and is retried
//! later. So each handler checks everything before it changes anything.

use crate::domain::Secret;
use crate::network::CLIENT_SETTINGS;
use crate::protocol::checks::check_name;
use crate::protocol::content::login::SessionRequest;
use crate::protocol::content::{ClientHeartbeat, Leave, Welcome};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Event, OptIn, Refusal, Request};
use crate::server::ServerNode;
use crate::server::core::failure_detector::TimerType;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::receiver::Receiver;
use crate::server::core::{Handled, Incoming, not_ready};
use crate::server::engine::{CoreEvent, Reader};
use crate::server::step::Step;

/// The pages that a stopping server sends away at once, at least.
const DRAINED_LEAST: usize = 2;

impl ServerNode {
    /// Handles CLIENT_JOIN on a new connection.
    pub(super) fn handle_client_join(
        &mut self,
        request: Incoming,
        SessionRequest { join, wishes, .. }: &SessionRequest,
    ) -> Handled {
        let Incoming { conn, msg, step, .. } = request;

        let by_address = self.login_by_address(request, join)?;
        if by_address.is_none() {
            check_name("user name", &msg.sender_id)?;
        }
        let (msg, user) =
            by_address.as_ref().map_or((msg, &msg.sender_id), |(msg, user)| (msg, user));
        if let Some(refusal) = self.core.refusal_for_successor() {
            return Err(refusal);
        }
        if self.core.lifecycle.is_draining {
            return Err(Refusal::server_stopping());
        }
        if !self.core.is_ready() {
            return Err(not_ready("the server is starting"));
        }
        // Without a secret, the session cannot be resumed. Its id is unique, because incarnations and connection ids
        // are never reused.
        let lasting = join.secret.as_ref().map(Secret::session_id);
        let may_return = lasting.is_some();
        let session = lasting.unwrap_or_else(|| {
            Secret::id_without(&format!("{} {}", self.core.config.incarnation, conn.0))
        });
        let (session, user) = (session.as_str(), user.as_str());
        let request = Incoming { session, user, msg, ..request };
        if let Some(reason) = step.cm.why_no_client(conn, session) {
            let error = Refusal::too_many_connections(reason);
            return Err(error.advising(&CLIENT_SETTINGS));
        }
        let logged_in = self.engine.admit(&mut self.core, request, join)?;
        self.core.take_session(session, step);
        // Events about earlier connections of the session must not end what begins now.
        self.handle_events(step);
        self.core.attach_client(request, wishes, logged_in, may_return);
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
            chat_url: self.core.settings.chat_url.as_deref().map(String::from),
            user: by_address.as_ref().map(|_| user.into()),
            cluster_id: self.core.cluster_id().filter(|_| !self.core.cluster.lineage.is_empty()),
            tells_changes: false,
        };
        self.engine.welcome(&self.core, session, join, &mut welcome);
        welcome.tells_changes = welcome.log_time.is_some() && wishes.accepts(OptIn::Status);
        request.reply(&self.core, Event::Welcome(welcome.into()));
        Ok(())
    }

    /// Handles a message of a client that has joined.
    pub(super) fn process_client_message(&mut self, request: Incoming) -> Handled {
        let Incoming { conn, session, msg, step, .. } = request;
        let has_session = self.core.is_connection_of(conn, session);
        match &msg.content {
            Request::ClientLeave(leave) => {
                if has_session {
                    self.core.presence.set_reason(session, leave.told());
                    self.core.session_left(session, step);
                }
                if self.core.presence.get(session).is_some() {
                    return Err(not_ready(
                        "the other servers do not know yet that this session has ended",
                    ));
                }
                request.send(self.core.ack(msg));
                self.core.close(conn, "the client left", step);
            }
            // Its CLIENT_LEAVE got an error. Another connection may have the session by now.
            _ if !has_session => self.core.close(conn, "the client left", step),
            // A CHAT with an id does not get here.
            Request::Chat(_) => return Err(Refusal::missing("message_id")),
            Request::JoinRoom(join) => self.handle_join_room(request, join)?,
            Request::LeaveRoom(leave) => self.handle_leave_room(request, leave)?,
            Request::Status(asked) => {
                self.answer_status(request, asked, Some(Reader::Session(session)));
            }
            Request::Discovery => self.answer_discovery(request, Some(Reader::Session(session))),
            Request::Order(_) | Request::Plan(_) => return Err(request.out_of_place()),
            Request::Heartbeat(ClientHeartbeat { latest, screen }) => {
                if *latest {
                    self.engine.request(&mut self.core, request)?;
                }
                screen.iter().for_each(|screen| self.core.note_screen(request, screen));
                // A HEARTBEAT without an id is itself an answer.
                if !msg.message_id.is_empty() {
                    request.send(self.core.ack(msg));
                }
                self.core.charge(conn, REQUEST_WORK, step);
            }
            _ => self.engine.request(&mut self.core, request)?,
        }
        Ok(())
    }

    /// Before a stop: sends some pages to other servers, so that all have gone after `calls_left` calls. Returns whether any is left.
    /// Other clients leave at the stop.
    pub(crate) fn drain(&mut self, calls_left: usize, step: &Step) -> bool {
        let core = &mut self.core;
        let pages = core.conns_where(Receiver::is_page);
        let count = pages.len().div_ceil(calls_left).max(DRAINED_LEAST);
        if pages.len() <= count || core.live_others().is_empty() {
            return false;
        }
        core.lifecycle.is_draining = true;
        for conn in pages.into_iter().take(count) {
            core.refuse(conn, "", &Refusal::server_stopping(), step);
        }
        true
    }

    /// Handles LEAVE_ROOM.
    fn handle_leave_room(&mut self, request: Incoming, leave: &Leave) -> Handled {
        let Incoming { conn, session, msg, step, .. } = request;
        check_name("room name", &msg.room_id)?;

        let room_id = Some(msg.room_id.clone());
        let replayed = self.engine.count_replays(session, room_id.as_deref()) > 0;
        let left = CoreEvent::Left { session: session.into(), room_id };
        self.engine.on_event(&mut self.core, left, step);
        if let Some(client) = self.core.clients.get_mut(session) {
            client.gaps.remove(&msg.room_id);
        }
        if !self.core.unsubscribe(session, &msg.room_id) && !replayed {
            return Err(Refusal::not_a_member(&msg.room_id));
        }
        request.send(self.core.ack(msg).in_room(&msg.room_id));
        self.core.charge_notices(conn, &msg.room_id, step);
        // Anybody may leave, but the reason is a text in the log like any other.
        let may_write = self.core.may_write(session, step).is_ok();
        let reason = if may_write { leave.told() } else { String::new() };
        self.core.note_written(session, 0, reason.len(), step);
        self.core.presence.set_reason(session, reason);
        if self.core.announce(Passage::LeaveRoom, session, &msg.room_id, step) {
            self.core.left_room(session, &msg.room_id, step);
        }
        Ok(())
    }
}
