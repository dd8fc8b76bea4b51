//! Sessions: how they start, end, and move between servers.
//!
//! ```text
//!   connection lost ──▶ away ──┬── reconnected within the grace time, to any server ──▶ members see nothing
//!                              └── not reconnected ──▶ left: members are notified
//!   CLIENT_LEAVE ───────────────────────────▶ left at once
//! ```
//!
//! Each server announces the changes of its sessions to all other servers, which keep them in
//! [`presence`](crate::server::core::presence). In designs with a log it requests an entry instead. All servers, this one
//! included, make the change when they apply the entry.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::domain::ids::Name;
use crate::domain::{NodeId, RoomId, UserId};
use crate::network::{ConnId, Frames};
use crate::protocol::content::{ClientJoin, Leave, Presence, Profile};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Event, Message, PeerMessage, Refusal, Request, Wait};
use crate::server::core::connections::Conn;
use crate::server::core::failure_detector::TimerType;
use crate::server::core::presence::GRACE;
use crate::server::core::{Core, Handled, Incoming};
use crate::server::engine::CoreEvent;
use crate::server::step::Step;

/// How long a client has to prove that it is still there when another one wants its name.
const ANSWER_MAX: Duration = Duration::from_secs(1);

/// How long a client waits for a name in use. The other client may have to be asked through another server. A
/// short-lived script that uses the same name has ended by then.
pub(crate) const NAME_WAIT_MAX: Duration = Duration::from_secs(2);

/// After this many rooms that resumed sessions have not joined again, the other sessions wait for the next tick. Each is announced.
const LEFT_AT_ONCE: usize = 200;

/// The most members notified in one step about sessions that left. Each takes about a microsecond. One session can be
/// in thousands of rooms, and hundreds can be lost at once.
const DEPARTURES_TOLD: usize = 500;

/// A session that left rooms whose members here still have to be notified.
#[derive(Debug)]
pub(crate) struct Departure {
    session: String,
    user: UserId,
    logged_in: bool,
    leave: Leave,
    rooms: std::vec::IntoIter<RoomId>,
}

impl Core {
    /// Removes sessions that were away for too long; in designs with a log the leader does this. Also removes resumed
    /// sessions from the rooms that they did not rejoin in time. A session that `is_replaying` a room has rejoined it.
    pub(crate) fn expire_presence(
        &mut self,
        is_replaying: impl Fn(&str, &str) -> bool,
        step: &Step,
    ) {
        let now = self.agenda.time_for_absence(step.now);
        if self.presence.entries.is_none() {
            for session in self.presence.expired(now) {
                self.remove_session(&session);
            }
        }
        let over = self.agenda.resumed.iter().filter(|(_, since)| now >= **since + GRACE);
        let over: Vec<String> = over.map(|(session, _)| session.clone()).collect();
        let mut count = 0;
        for session in over {
            if count >= LEFT_AT_ONCE {
                break;
            }
            self.agenda.resumed.remove(&session);
            if !self.clients.contains_key(&session) {
                continue;
            }
            let Some(info) = self.presence.get(&session) else { continue };
            let (user, mut left) = ((info.user.clone(), info.logged_in), info.rooms.clone());
            left.retain(|room_id| {
                !is_replaying(&session, room_id) && !self.is_member_here(&session, room_id)
            });
            count += left.len();
            left.retain(|room_id| {
                self.announce(Passage::LeaveRoom, &session, room_id, step)
                    && self.presence.leave(&session, room_id)
            });
            self.departs(&session, user, Leave::default(), left);
        }
    }

    /// Announces a change of one of this server's sessions to the other servers. Returns whether to make the change here,
    /// too. Otherwise it is made when its entry of the log is applied.
    pub(crate) fn announce(
        &mut self,
        passage: Passage,
        session: &str,
        room_id: &str,
        step: &Step,
    ) -> bool {
        self.announce_as(passage, session, room_id, false, step)
    }

    /// Like [`announce`](Self::announce), for a session that may return if it is `away`.
    pub(crate) fn announce_as(
        &mut self,
        passage: Passage,
        session: &str,
        room_id: &str,
        away: bool,
        step: &Step,
    ) -> bool {
        let Some(info) = self.presence.get(session) else { return true };
        let profile = info.profile.clone().filter(|_| passage == Passage::ClientJoin);
        let presence = Presence { away, profile, ..info.announced(session) };
        let msg = Message::new(info.user.as_str(), (passage, presence)).in_room(room_id);
        match &mut self.presence.entries {
            Some(entries) => entries.push(Message { session: Some(session.into()), ..msg }),
            None => step
                .cm
                .broadcast_to_all(&msg.map(|(passage, presence)| passage.for_peers(presence))),
        }
        self.presence.entries.is_none()
    }

    /// A design without accounts that refuses guests asks for one password, with each connection. Returns whether it was checked.
    pub(crate) fn check_shared_password(
        &self,
        msg: &Message<Request>,
        join: &ClientJoin,
    ) -> Handled<bool> {
        let error = match (&self.config.key, &join.password) {
            (Some(key), Some(password)) if key.is_shared_password(password) => return Ok(true),
            _ if self.takes_guests() => return Ok(false),
            (_, Some(_)) => Refusal::wrong_password(),
            (_, None) => Refusal::password_needed(&msg.sender_id),
        };
        Err(error)
    }

    /// Gives `session` of the client that joins with `msg` its name, unless another client uses it, and makes this server the
    /// one that it is connected to.
    pub(crate) fn admit_session(&mut self, request: Incoming, join: &ClientJoin) -> Handled {
        let Incoming { session, user, step, .. } = request;
        if let Some((holder, info)) = self.presence.holder_of_name(user, session, step.now) {
            let (holder, node) = (holder.to_string(), info.node.clone());
            return Err(self.await_name(request, &holder, &node));
        }
        self.check_session(request, join.connection)?;
        let epoch = self.presence.next_epoch(session, join.connection);
        if !self.presence.join(session, user, &self.server_id.clone(), epoch) {
            // Both servers have reached the greatest epoch. Accepting the session here too would leave it on two
            // servers.
            let later = self.presence.get(session).map(|info| info.node.to_string());
            return Err(Refusal::session_moved(later.unwrap_or_default()));
        }
        let profile = join.profile.clone().filter(|profile| profile.is_valid_for(user));
        self.presence.set_profile(session, profile.map(Arc::new));
        self.announce(Passage::ClientJoin, session, "", step);
        Ok(())
    }

    /// Checks that `session` belongs to the user that joins with `msg`, and that its client has no later connection.
    /// `connection` is the client's own count.
    pub(crate) fn check_session(&self, request: Incoming, connection: Option<u64>) -> Handled {
        let Incoming { session, user, .. } = request;
        let known = self.presence.get(session);
        if known.is_some_and(|info| info.user != user) {
            return Err(Refusal::invalid("this session belongs to another user name"));
        }
        if let Some(later) = known.filter(|info| info.is_after(connection)) {
            // The client has since moved on. The network was slow, or this server was suspended.
            return Err(Refusal::session_moved(&later.node));
        }
        Ok(())
    }

    /// Removes `session`, of any server, from `room_id`, and notifies the members here.
    pub(crate) fn left_room(&mut self, session: &str, room_id: &str, step: &Step) {
        let Some(info) = self.presence.get(session) else { return };
        let leave = Leave { reason: info.reason.clone(), quits: false };
        let notice = left(&info.user, room_id, &leave);
        if self.presence.leave(session, room_id) {
            self.notify_members(&notice, session, step);
            self.presence.set_reason(session, String::new());
            self.agenda.push(CoreEvent::RoomChanged(room_id.into()));
        }
    }

    /// Ends `session`, which was connected here or is lost, and tells all servers.
    pub(crate) fn session_left(&mut self, session: &str, step: &Step) {
        let is_over = self.announce_as(Passage::ClientLeave, session, "", false, step);
        self.detach(session);
        if is_over {
            self.remove_session(session);
        }
    }

    /// The client of `session` is no longer connected here.
    fn detach(&mut self, session: &str) {
        self.clients.swap_remove(session);
        self.presence.watchers.of_everybody.remove(session);
        self.failure_detector.forget(session, TimerType::Client);
        self.end_memberships(session);
    }

    /// Removes `session`, of any server, and notifies the members of its rooms here.
    pub(crate) fn remove_session(&mut self, session: &str) {
        self.detach(session);
        self.presence.watchers.watch(session, BTreeSet::new());
        let Some(info) = self.presence.remove(session) else { return };
        let leave = Leave { reason: info.reason, quits: true };
        self.departs(session, (info.user, info.logged_in), leave, info.rooms);
    }

    fn departs(
        &mut self,
        session: &str,
        (user, logged_in): (UserId, bool),
        leave: Leave,
        rooms: Vec<RoomId>,
    ) {
        let (session, rooms) = (session.into(), rooms.into_iter());
        self.agenda.departures.push_back(Departure { session, user, logged_in, leave, rooms });
    }

    /// Notifies members here of sessions that left, up to the limit for one step.
    pub(crate) fn tell_departures(&mut self, step: &Step) {
        let mut told = 0;
        while told < DEPARTURES_TOLD
            && let Some(mut departure) = self.agenda.departures.pop_front()
        {
            let Some(room_id) = departure.rooms.next() else { continue };
            let Departure { session, user, logged_in, leave, .. } = &departure;
            // The session may have rejoined since.
            if !self.presence.is_in(session, &room_id) {
                told += 1 + self.notify_about(
                    &left(user, &room_id, leave),
                    (session, *logged_in),
                    step,
                );
                self.agenda.push(CoreEvent::RoomChanged(room_id));
            }
            self.agenda.departures.push_front(departure);
        }
        // Clients may wait until they know of everything.
        if told > 0 && self.agenda.departures.is_empty() {
            self.agenda.note_progress();
        }
    }

    /// Handles the end of a client's connection, which was last heard at `heard_at`. The session may resume on any server
    /// before members are notified.
    pub(crate) fn client_gone(
        &mut self,
        session: &str,
        conn: ConnId,
        heard_at: Instant,
        step: &Step,
    ) {
        if !self.is_connection_of(conn, session) {
            return;
        }
        let Some(client) = self.clients.swap_remove(session) else { return };
        log::info!("{} disconnected", client.user);
        self.presence.watchers.of_everybody.remove(session);
        self.failure_detector.forget(session, TimerType::Client);
        self.agenda.push(CoreEvent::ClientGone(session.into()));
        if !client.may_return {
            self.presence.set_away(session, heard_at);
            return self.session_left(session, step);
        }
        if self.announce_as(Passage::ClientLeave, session, "", true, step) {
            self.presence.set_away(session, step.now);
        }
        self.end_memberships(session);
    }

    /// Ends the memberships of `session` in the rooms here. It can join them again.
    pub(crate) fn end_memberships(&mut self, session: &str) {
        self.agenda.push(CoreEvent::Left { session: session.into(), room_id: None });
        if let Some(info) = self.presence.get(session) {
            for room_id in &info.rooms.clone() {
                self.unsubscribe(session, room_id);
            }
            return;
        }
        // A client that could only read: no entry will remove its session, and others did not know in which rooms it was.
        self.presence.watchers.watch(session, BTreeSet::new());
        let rooms = self.managed_rooms.iter().filter(|(_, room)| room.has_client(session));
        for room_id in rooms.map(|(room_id, _)| room_id.clone()).collect::<Vec<_>>() {
            self.unsubscribe(session, &room_id);
            self.agenda.push(CoreEvent::RoomChanged(room_id));
        }
    }

    /// Closes the connection `old`, because `session` is now connected to `node`.
    pub(crate) fn move_session(&mut self, session: &str, old: ConnId, node: &str, step: &Step) {
        self.detach(session);
        self.refuse(old, "", &Refusal::session_moved(node), step);
    }

    /// A client wants a name that the session `holder` on `node` is using. The holder is asked for a sign of life. The
    /// client waits until the holder answers, fails to answer, or leaves. If the name is still taken then, the request
    /// is refused. A holder that is away keeps the name for its grace time.
    pub(crate) fn await_name(&mut self, request: Incoming, holder: &str, node: &NodeId) -> Refusal {
        let Incoming { conn, msg, step, .. } = request;
        let name = msg.sender_id.clone();
        let is_away = self.presence.get(holder).is_some_and(|info| info.away_since.is_some());
        let waiting = self.conns.get_mut(&conn).and_then(|conn| conn.waiting.as_mut());
        let is_asked = waiting.as_ref().is_some_and(|waiting| waiting.is_for_name());
        if let Some(waiting) = waiting.filter(|_| !is_asked || is_away) {
            // It now waits for another reason.
            waiting.since = step.now;
        }
        let asks = !is_asked && !is_away;
        if asks && *node == self.server_id {
            self.doubt_client(holder, step);
        } else if asks && let Some(info) = self.presence.get(holder) {
            let question = Presence { away: true, doubted: true, ..info.announced(holder) };
            let question = Message::new(name.as_str(), PeerMessage::ClientLeave(question));
            step.cm.send_to_node(node, &question);
        }
        Refusal::name_in_use(&name, node.as_str()).after(Wait::Name(name))
    }

    /// Another client wants the name of `session`. Its client has [`ANSWER_MAX`] to give a sign of life.
    pub(crate) fn doubt_client(&mut self, session: &str, step: &Step) {
        let id = self.conn_of(session);
        let conn = id.and_then(|id| self.conns.get_mut(&id));
        // A client whose request waits is not being read. It was active a moment ago. So was an IRC client that was just
        // heard: such clients may answer late.
        let is_active = |conn: &&mut Conn| {
            let is_heard = conn.heard_at.is_some_and(|at| step.now < at + ANSWER_MAX);
            conn.waiting.is_some() || (is_heard && id.is_some_and(|id| step.cm.answers_late(id)))
        };
        if let Some(conn) = conn.filter(|conn| !is_active(conn))
            && self.failure_detector.doubt_client(session, step.now + ANSWER_MAX)
        {
            // Make sure that the answer counts, even if it arrives in the same step as the last message.
            conn.heard_at = None;
            self.probe_client(session, true, step);
        }
    }

    /// Whether a client that is probably alive uses the name `user` for itself.
    pub(crate) fn is_name_in_use(&self, user: &str, step: &Step) -> bool {
        let Some((session, info)) = self.presence.holder_of_name(user, "", step.now) else {
            return false;
        };
        let conn = self.clients.get(session).and_then(|client| self.conns.get(&client.conn));
        // A silent client is sent a HEARTBEAT after some seconds, and answers it.
        let silence = self.config.timing.detector.client_heartbeat_after + 2 * ANSWER_MAX;
        let is_silent = |conn: &Conn| conn.heard_at.is_some_and(|at| step.now >= at + silence);
        // Where guests are refused, a stranger must not learn who is online.
        self.takes_guests() && info.away_since.is_none() && !conn.is_some_and(is_silent)
    }

    /// Asks a silent client for a sign of life. Unless that `is_urgent`, a page that gets batches gets the question with its next batch.
    pub(crate) fn probe_client(&self, session: &str, is_urgent: bool, step: &Step) {
        let Some(conn) = self.conn_of(session) else { return };
        let beat = self.event(Event::Heartbeat).to_frame();
        if is_urgent || !self.is_receiver(conn, |page| page.is_hidden() || page.pace().is_some()) {
            return step.cm.send_to_conn(conn, &beat);
        }
        step.cm.send_batched(&[conn], Frames::of_one(&beat));
    }

    /// Disconnects a client that did not answer.
    pub(crate) fn client_failed(&mut self, session: &str, step: &Step) {
        if let Some(client) = self.clients.get(session) {
            self.refuse(client.conn, "", &Refusal::client_timeout(), step);
        }
    }

    /// Records that a session of `user` is now connected to `node`, and whether it has logged in. Ends its connection
    /// here if that is another server. False if a later connection of the session is known.
    pub(crate) fn joined(
        &mut self,
        node: &NodeId,
        session: &str,
        (user, logged_in): (&str, bool),
        epoch: u64,
        step: &Step,
    ) -> bool {
        if self.presence.get(session).is_none() && self.clients.contains_key(session) {
            // Its client here could only read. Presence does not know its rooms, so nothing would end these memberships later.
            self.end_memberships(session);
        }
        if !Name::is_valid(user) || !self.presence.join(session, user, node, epoch) {
            return false;
        }
        self.presence.set_logged_in(session, logged_in);
        if let Some(client) = self.clients.get(session)
            && *node != self.server_id
        {
            self.move_session(session, client.conn, node.as_str(), step);
        }
        true
    }

    /// Records how the user of `session` wants to be shown.
    pub(crate) fn note_profile(
        &mut self,
        session: &str,
        profile: Option<Arc<Profile>>,
        step: &Step,
    ) {
        let Some(known) = self.presence.get(session) else { return };
        let profile = profile.filter(|profile| profile.is_valid_for(&known.user));
        let real_name = profile.as_ref().map(|profile| &profile.real_name);
        let is_changed = known.profile.as_ref().is_some_and(|it| Some(&it.real_name) != real_name);
        self.presence.set_profile(session, profile);
        if is_changed {
            self.tell_profile(session, step);
        }
    }

    /// Records that `session` is in `room_id`, and notifies the members here.
    pub(crate) fn entered(&mut self, session: &str, room_id: &str, step: &Step) {
        if !Name::is_valid(room_id) {
            return;
        }
        if self.presence.enter(session, room_id)
            && let Some(info) = self.presence.get(session)
        {
            self.tell_entered(&info.user, session, room_id, step);
        }
        self.agenda.push(CoreEvent::RoomChanged(room_id.into()));
    }

    /// The rooms of `session` were `before`, and are `now`.
    pub(crate) fn follow_rooms(
        &mut self,
        session: &str,
        before: &[RoomId],
        now: &[RoomId],
        step: &Step,
    ) {
        for room_id in before.iter().filter(|room_id| !now.contains(room_id)) {
            self.left_room(session, room_id, step);
        }
        for room_id in now {
            self.entered(session, room_id, step);
        }
    }
}

/// The notice that `user` has left `room_id`.
fn left(user: &str, room_id: &str, leave: &Leave) -> Message<Event> {
    Message::new(user, Event::LeaveRoom((*leave != Leave::default()).then(|| leave.clone())))
        .in_room(room_id)
}
