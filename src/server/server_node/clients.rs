//! The requests of clients other than CHAT.
//!
//! A request that cannot be handled yet (no leader, or the room's history is not here) changes nothing and is retried
//! later. So each handler checks everything before it changes anything.

use crate::domain::content::{ClientHeartbeat, ClientJoin, Leave, Welcome, Wishes};
use crate::domain::message::kind::Handling;
use crate::domain::request_checks::{check_name, missing, parse};
use crate::domain::{Content, Kind, RequestError, Secret};
use crate::network::CLIENT_SETTINGS;
use crate::server::ServerNode;
use crate::server::core::failure_detector::TimerType;
use crate::server::core::limits::REQUEST_WORK;
use crate::server::core::receiver::Receiver;
use crate::server::core::{Handled, Request, not_ready};
use crate::server::engine::{CoreEvent, Reader};
use crate::server::step::Step;

/// The pages that a stopping server sends away at once, at least.
const DRAINED_LEAST: usize = 2;

/// [`Welcome`], with further fields.
#[derive(serde::Serialize)]
struct NamedWelcome<'a> {
    #[serde(flatten)]
    welcome: Welcome,
    #[serde(skip_serializing_if = "Option::is_none")]
    chat_url: Option<&'a str>,
    /// The user name, after a login with an e-mail address.
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<&'a str>,
    /// Only in a chat that has recovered or taken over. A client that has known another id must forget its positions.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_id: Option<crate::domain::ClusterId>,
    /// Whether the client gets the notice STATUS, and so need not repeat any question.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    tells_changes: bool,
}

impl ServerNode {
    /// Handles CLIENT_JOIN on a new connection.
    pub(super) fn handle_client_join(&mut self, request: Request) -> Handled {
        let Request { conn, msg, step, .. } = request;
        let join: ClientJoin = parse(msg)?;
        let wishes: Wishes = parse(msg).unwrap_or_default();
        let by_address = self.login_by_address(request, &join)?;
        if by_address.is_none() {
            check_name(msg, "user name", &msg.sender_id)?;
        }
        let (msg, user) =
            by_address.as_ref().map_or((msg, &msg.sender_id), |(msg, user)| (msg, user));
        if let Some(refusal) = self.core.refusal_for_successor(&msg.message_id) {
            return Err(refusal.into());
        }
        if self.core.lifecycle.is_draining {
            return Err(RequestError::ServerStopping.into());
        }
        if !self.core.is_ready() {
            return Err(not_ready(&msg.message_id, "the server is starting"));
        }
        // Without a secret, the session cannot be resumed. Its id is unique, because incarnations and connection ids
        // are never reused.
        let lasting = join.secret.as_ref().map(Secret::session_id);
        let may_return = lasting.is_some();
        let session = lasting.unwrap_or_else(|| {
            Secret::id_without(&format!("{} {}", self.core.config.incarnation, conn.0))
        });
        let (session, user) = (session.as_str(), user.as_str());
        let request = Request { session, user, msg, ..request };
        if let Some(reason) = step.cm.why_no_client(conn, session) {
            let message_id = msg.message_id.clone();
            let error = RequestError::TooManyConnections { message_id, reason };
            return Err(error.advising(&CLIENT_SETTINGS).into());
        }
        let logged_in = self.engine.admit(&mut self.core, request, &join)?;
        self.core.take_session(session, step);
        // Events about earlier connections of the session must not end what begins now.
        self.handle_events(step);
        self.core.attach_client(request, &wishes, logged_in, may_return);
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
        let (chat_url, user) =
            (self.core.settings.chat_url.as_deref(), by_address.as_ref().map(|_| user));
        let tells_changes = welcome.log_time.is_some() && wishes.accepts(Kind::Status);
        let cluster_id = self.core.cluster_id().filter(|_| !self.core.cluster.lineage.is_empty());
        let welcome = NamedWelcome { welcome, chat_url, user, cluster_id, tells_changes };
        request.send(&self.core.ack(msg).with_content(&welcome));
        Ok(())
    }

    /// Handles a message of a client that has joined.
    pub(super) fn process_client_message(&mut self, request: Request) -> Handled {
        let Request { conn, session, msg, step, .. } = request;
        let has_session = self.core.is_connection_of(conn, session);
        match msg.kind() {
            Kind::ClientLeave => {
                // It is not charged, so it must end the connection whatever its content is.
                let leave: Leave = msg.content.parse().unwrap_or_default();
                if has_session {
                    self.core.presence.set_reason(session, leave.told());
                    self.core.session_left(session, step);
                }
                if self.core.presence.get(session).is_some() {
                    return Err(not_ready(
                        &msg.message_id,
                        "the other servers do not know yet that this session has ended",
                    ));
                }
                request.send(&self.core.ack(msg));
                self.core.close(conn, "the client left", step);
            }
            // Its CLIENT_LEAVE got an error. Another connection may have the session by now.
            _ if !has_session => self.core.close(conn, "the client left", step),
            // A complete CHAT does not get here.
            Kind::Chat => {
                let field = if msg.message_id.is_empty() { "message_id" } else { "content" };
                return Err(missing(msg, field).into());
            }
            Kind::JoinRoom => self.handle_join_room(request)?,
            Kind::LeaveRoom => self.handle_leave_room(request)?,
            Kind::Status => {
                self.answer_status(request, Some(Reader::Session(session)))?;
            }
            Kind::Discovery => {
                self.answer_discovery(request, Some(Reader::Session(session)));
            }
            Kind::Heartbeat => {
                if msg.content != Content::Empty && parse::<ClientHeartbeat>(msg)?.latest {
                    self.engine.request(&mut self.core, request)?;
                }
                if msg.content != Content::Empty {
                    self.core.note_screen(request);
                }
                // A HEARTBEAT without an id is itself an answer.
                if !msg.message_id.is_empty() {
                    request.send(&self.core.ack(msg));
                }
                self.core.charge(conn, REQUEST_WORK, step);
            }
            kind => match kind.rules().request {
                Handling::Question | Handling::Command => {
                    self.engine.request(&mut self.core, request)?;
                }
                Handling::Never | Handling::Basic => return Err(request.out_of_place()),
            },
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
            core.refuse(conn, &RequestError::ServerStopping, step);
        }
        true
    }

    /// Handles LEAVE_ROOM.
    fn handle_leave_room(&mut self, request: Request) -> Handled {
        let Request { conn, session, msg, step, .. } = request;
        check_name(msg, "room name", &msg.room_id)?;
        let leave: Leave = parse(msg)?;
        let room_id = Some(msg.room_id.clone());
        let replayed = self.engine.count_replays(session, room_id.as_deref()) > 0;
        let left = CoreEvent::Left { session: session.into(), room_id };
        self.engine.on_event(&mut self.core, left, step);
        if let Some(client) = self.core.clients.get_mut(session) {
            client.gaps.remove(&msg.room_id);
        }
        if !self.core.unsubscribe(session, &msg.room_id) && !replayed {
            let (message_id, room_id) = (msg.message_id.clone(), msg.room_id.clone());
            return Err(RequestError::NotAMember { message_id, room_id }.into());
        }
        request.send(&self.core.ack(msg).in_room(&msg.room_id));
        self.core.charge_notices(conn, &msg.room_id, step);
        // Anybody may leave, but the reason is a text in the log like any other.
        let may_write = self.core.may_write(session, &msg.message_id, step).is_ok();
        let reason = if may_write { leave.told() } else { String::new() };
        self.core.note_written(session, 0, reason.len(), step);
        self.core.presence.set_reason(session, reason);
        if self.core.announce(Kind::LeaveRoom, session, &msg.room_id, step) {
            self.core.left_room(session, &msg.room_id, step);
        }
        Ok(())
    }
}
