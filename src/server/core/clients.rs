//! The clients that are connected here, and the checks that their requests share.

use std::collections::BTreeMap;

use crate::network::ConnId;
use crate::protocol::content::{Screen, Wishes};
use crate::protocol::{Event, Message, OptIn, PeerMessage, Refusal, Request};
use crate::server::core::connections::{Conn, LocalClient, Role};
use crate::server::core::receiver::Receiver;
use crate::server::core::{Core, Incoming, not_ready};
use crate::server::step::Step;

/// How many messages of the history a joining client receives by default.
pub(crate) const HISTORY_DEFAULT: u32 = 50;
/// The most bytes of unacknowledged text per session. The last message may exceed it. Above this limit the server stops
/// reading from the session, because its messages would delay those of others in the log and on each link.
pub(crate) const WAITING_BYTES_MAX: usize = 160 * 1024;
/// What each message counts besides its text, in bytes. So about 190 short messages may be unacknowledged. At 30,000
/// messages a second they delay the next message of another session by 7 ms.
pub(crate) const WAITING_MESSAGE_BYTES: usize = 768;

impl Core {
    /// `session` has a new connection here. Ends its old one.
    pub(crate) fn take_session(&mut self, session: &str, step: &Step) {
        // The session stays in its former rooms only if it rejoins them soon.
        if self.presence.get(session).is_some_and(|info| !info.rooms.is_empty()) {
            self.agenda.resumed.insert(session.into(), step.now);
        } else {
            self.agenda.resumed.remove(session);
        }
        if let Some(old) = self.conn_of(session) {
            self.move_session(session, old, &self.server_id.to_string(), step);
        }
    }

    /// Makes the connection of `request` that of its session. Its user may have logged in.
    pub(crate) fn attach_client(
        &mut self,
        request: Incoming,
        wishes: &Wishes,
        logged_in: bool,
        may_return: bool,
    ) {
        let Incoming { conn, session, user, .. } = request;
        log::info!("{user} connected");
        let client = LocalClient {
            conn,
            user: user.into(),
            may_return,
            waiting_bytes: 0,
            gaps: BTreeMap::new(),
        };
        self.clients.insert(session.into(), client);
        if !(logged_in && self.presence.entries.is_some() && wishes.accepts(OptIn::Presence)) {
            self.presence.watchers.of_everybody.insert(session.into());
        }
        if self.presence.entries.is_some()
            && wishes.accepts(OptIn::People)
            && !wishes.changed_people
        {
            self.told_of_all_people.insert(conn);
        }
        if let Some(conn) = self.conns.get_mut(&conn) {
            conn.role = Role::Client(session.into());
            conn.receiver = Receiver::new(wishes, logged_in && self.presence.entries.is_some());
            conn.login = logged_in.then(|| user.into());
            conn.work = self.quotas.work.of_newcomer(conn.addr.ip());
        }
    }

    /// Notes what the HEARTBEAT `request` reports about the client's screen, if anything.
    pub(crate) fn note_screen(&mut self, request: Incoming, screen: &Screen) {
        if let Some(Conn { receiver, .. }) = self.conns.get_mut(&request.conn)
            && receiver.hear(screen)
        {
            request.step.cm.set_pace(request.conn, receiver.pace());
        }
    }

    /// Whether `conn` is open, and `holds` for its receiver.
    pub(crate) fn is_receiver(&self, conn: ConnId, holds: impl FnOnce(&Receiver) -> bool) -> bool {
        self.conns.get(&conn).is_some_and(|conn| holds(&conn.receiver))
    }

    /// All connections for whose receivers the condition `holds`, the oldest first.
    pub(crate) fn conns_where(&self, holds: impl Fn(&Receiver) -> bool) -> Vec<ConnId> {
        let found = self.conns.iter().filter(|(_, conn)| holds(&conn.receiver));
        let mut conns: Vec<ConnId> = found.map(|(id, _)| *id).collect();
        conns.sort_unstable();
        conns
    }

    /// Whether `session` is connected here by `conn`. No other connection may act for it.
    pub(crate) fn is_connection_of(&self, conn: ConnId, session: &str) -> bool {
        self.conn_of(session) == Some(conn)
    }

    pub(crate) fn is_member_here(&self, session: &str, room_id: &str) -> bool {
        let room = self.managed_rooms.get(room_id);
        room.is_some_and(|room| room.has_client(session))
    }

    /// Refuses `msg` unless `session` is a member of the room.
    pub(crate) fn must_be_member(
        &self,
        session: &str,
        msg: &Message<Request>,
    ) -> Result<(), Refusal> {
        if self.is_member_here(session, &msg.room_id) {
            return Ok(());
        }
        let room_id = msg.room_id.clone();
        Err(Refusal::not_a_member(&room_id))
    }

    /// Makes the request `message_id` wait until the client has read what it was sent, without a time limit.
    pub(crate) fn must_read_first(&mut self, session: &str, reason: &str) -> Refusal {
        let conn = self.conn_of(session);
        if let Some(conn) = conn.and_then(|conn| self.conns.get_mut(&conn)) {
            conn.waiting = None;
        }
        not_ready(reason)
    }

    /// Like [`must_read_first`](Self::must_read_first), for the history of the room in the request.
    pub(crate) fn must_read_room(&mut self, session: &str) -> Refusal {
        self.must_read_first(session, "the room's history is still being sent")
    }

    pub(crate) fn ack<C>(&self, msg: &Message<C>) -> Message<Event> {
        self.event(Event::Ack).with_id(&msg.message_id)
    }

    /// A message of this server to a client.
    pub(crate) fn event(&self, content: Event) -> Message<Event> {
        Message::new(self.server_id.as_str(), content)
    }

    /// Sends `conn` the answer to its request `message_id`.
    pub(crate) fn answer(&self, conn: ConnId, message_id: &str, content: Event, step: &Step) {
        step.cm.send_event(conn, self.event(content).with_id(message_id));
    }

    /// A message of this server to another one.
    pub(crate) fn to_peer(&self, content: PeerMessage) -> Message<PeerMessage> {
        Message::new(self.server_id.as_str(), content)
    }

    /// The error for a feature, `what`, that this design lacks.
    pub(crate) fn unsupported(&self, what: &str) -> Refusal {
        Refusal::unsupported(what, self.config.design)
    }
}
