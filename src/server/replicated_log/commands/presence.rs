//! Who is online, and in which rooms: a part of the replicated state.
//!
//! ```text
//!   alice, at n1                     log                                  every server, in this order
//!   CLIENT_JOIN ─ waits ─▶  17 CLIENT_JOIN alice, from n1      ─▶  alice is online at n1; n1 welcomes her
//!   JOIN_ROOM   ─ waits ─▶  18 JOIN_ROOM lobby                 ─▶  the members here are told; n1 answers her
//!   connection lost      ─▶  21 CLIENT_LEAVE, away              ─▶  she keeps her name and rooms for 4 s
//!                            25 CLIENT_LEAVE, from the leader   ─▶  she did not return: the members are told
//! ```
//!
//! **State.** [`Presence`](crate::server::core::presence::Presence) has for each session its user, its rooms, the number of
//! its connection, and the incarnation of its server. Only entries change this. So all servers tell their clients of the
//! same changes in the same order, also relative to messages, topics and removals. A snapshot contains the state. The log
//! has no entries of other kinds than the requests of clients: CLIENT_JOIN, CLIENT_LEAVE, JOIN_ROOM and LEAVE_ROOM, with the
//! incarnation that requested them (`origin`). Entries of earlier versions have none, and change nothing here.
//!
//! **Order.** A login and a JOIN_ROOM are answered when their entry is applied. So a client that was answered is seen by
//! everyone who asks later: a HEARTBEAT with `latest`, the PING of IRC, waits until its server has applied everything that
//! was committed before, and the requests of its own session. The entry also proves that this server has all earlier ones,
//! so a JOIN_ROOM needs no read index. A session that has just moved is still in its rooms, and returns with a read index in place of an entry.
//!
//! **Lost servers.** Nothing in this state depends on a clock. Each server notes by itself since when a session is away, and
//! marks the sessions of servers that it does not reach. Only the leader acts on that: it ends sessions that were away for
//! too long, with an entry. The entry names the connection, so it does not end a session that has returned since. A
//! session of a lost server has 10 minutes (`SERVER_GRACE`), because some clients notice
//! the loss late.
//!
//! **Repeated entries.** A server forwards its changes again after a change of leader, or when the leader could take no more. So an entry
//! may be in the log twice, the second time behind later changes. Each server numbers its changes. A change counts only if its number is
//! greater than that of the session's last one.
//!
//! **Without a majority** a login or a join waits for up to 5 s. Then the client is told to try another server. If the disk
//! of its server is full, the client can still log in and read, but others do not see it.
//!
//! Price: an entry for each login and for each room that a client enters, of about 250 bytes. They are batched like
//! messages, and the next snapshot replaces them, so they do not count for `--bytes-per-day`. A copy of the state for a
//! snapshot takes a pointer for each session.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

use self::missed::received_until;
use super::away::tell_if_away;
use super::{Committed, Handler, LogEngine, PLAIN};
use crate::domain::{Incarnation, NodeId};
use crate::network::ConnId;
use crate::protocol::content::{Connection, Presence, SessionPresence};
use crate::protocol::peer::contents::Passage;
use crate::protocol::{Change, Content, Entry, Message, RecordType};
use crate::server::ServerState;
use crate::server::chat_state::{Denial, Effect, Online, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::core::presence::SessionInfo;
use crate::server::replicated_log::login::validity::end_former_owners;
use crate::server::replicated_log::refuse_all;
use crate::server::step::Step;

/// The most sessions that one turn compares with the clients here.
const COMPARED_MAX: usize = 1000;

mod missed;

/// The most lost sessions that the leader ends in one step.
const ENDED_MAX: usize = 200;

/// No connection waits for the entry.
pub(crate) const NOBODY: ConnId = ConnId(0);

pub(super) const HANDLER: Handler = Handler {
    tell: |engine, core, done| done.applied = engine.apply_presence(core, done),
    ..PLAIN
};

/// What this server remembers of presence, besides the replicated state.
#[derive(Debug, Default)]
pub(crate) struct PresenceNotes {
    /// The place of the session with which the next comparison with the clients here begins.
    next_compared: usize,
    /// The number of the last change that this server requested.
    last_change: u64,
    /// For each server that died: the log time up to which it had certainly applied the log.
    lost: BTreeMap<NodeId, u64>,
}

impl LogEngine {
    /// Queues `entry` for the leader: a change of `session`, which `conn` waits for. Returns its id.
    pub(crate) fn change_presence(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        mut entry: Message,
        step: &Step,
    ) -> String {
        // It must not overtake earlier changes: a LEAVE_ROOM after it would hide a member.
        self.write_presence(core, step);
        self.presence.last_change += 1;
        // Never used twice, by any server.
        let id = format!("{}.{}", core.config.incarnation, self.presence.last_change);
        entry.message_id.clone_from(&id);
        entry.session = Some(session.into());
        entry.origin.get_or_insert_with(|| core.config.incarnation.clone());
        self.forward(conn, session, entry, step);
        id
    }

    /// Queues the changes that nobody waits for.
    pub(crate) fn write_presence(&mut self, core: &mut Core, step: &Step) {
        for mut msg in core.presence.entries.replace(Vec::new()).unwrap_or_default() {
            let session = msg.session.take().unwrap_or_default();
            let (passage, presence) = &mut msg.content;
            if *passage == Passage::ClientLeave
                && let Some(info) = core.presence.get(&session).filter(|info| info.wants_missed())
            {
                presence.received =
                    Some(received_until(&self.storage, core, info.away_since, step));
            }
            let entry =
                msg.map(|(passage, presence)| Content::with(passage.record_type(), &presence));
            self.change_presence(core, NOBODY, &session, entry, step);
        }
    }

    /// Applies an entry to the state of presence. Returns its whole effect.
    fn apply_presence(&mut self, core: &mut Core, done: &Committed) -> Effect {
        let Committed { entry, applied, step, .. } = *done;
        let (Some(origin), Some(session)) = (&entry.origin, &entry.session) else { return applied };
        if matches!(applied, Effect::Refused(_)) {
            return applied;
        }
        if let Change::Register(login, factor) = entry.change()
            && let Some(connection) = &login.connection
        {
            if login.verifier.is_some() || factor.as_ref().is_some_and(|proof| proof.replaces) {
                // The logins with the former password or second factor are over.
                self.managed_at = self.storage.applied();
                self.end_invalid_sessions(core, step);
            }
            return self.connected(core, origin, connection.clone(), done);
        }
        // The session may have connected to another server since.
        let known = core.presence.get(session).filter(|info| info.server.as_ref() == Some(origin));
        let Some(known) = known else { return Effect::Refused(Denial::Expired) };
        let epoch = known.epoch;
        // The end of a session has no number, since the leader may request it. It names the connection.
        if entry.record_type() != RecordType::ClientLeave
            && !core.presence.take_change(session, number_of(entry))
        {
            return Effect::Duplicate;
        }
        if entry.record_type() == RecordType::JoinRoom {
            return self.entered(core, session, entry, step);
        }
        if let Change::SessionProfile(said) = entry.change() {
            core.note_profile(session, said.profile.clone(), step);
        } else if let Change::LeaveRoom(said) = entry.change() {
            core.presence.set_reason(session, said.reason.clone());
            self.left(core, session, &entry.room_id, step);
        } else if let Change::ClientLeave(said) = entry.change() {
            if said.epoch < epoch {
                // The session has connected again since.
            } else if said.away {
                core.presence.set_away(session, step.now);
            } else {
                self.storage.note_received(session, said.received);
                core.presence.set_reason(session, said.reason.clone());
                end_session(core, session, step);
            }
        }
        applied
    }

    /// A session has left a room.
    fn left(&mut self, core: &mut Core, session: &str, room_id: &str, step: &Step) {
        core.left_room(session, room_id, step);
        if core.is_member_here(session, room_id) || self.feeds.is_replaying(session, room_id) {
            // Nobody could see this member, or remove it.
            self.remove_from_room(core, session, room_id);
            let conn = core.conn_of(session);
            let reason = "others do not see you in one of your rooms; connect again";
            refuse_all(core, conn, reason, step);
        }
    }

    /// A session came online at the server `origin`.
    fn connected(
        &mut self,
        core: &mut Core,
        origin: &Incarnation,
        connection: Connection,
        done: &Committed,
    ) -> Effect {
        let Committed { entry, is_awaited, step, .. } = *done;
        let (session, user) = (entry.session.as_deref().unwrap_or_default(), &*entry.sender_id);
        let logged_in = self.storage.is_logged_in(session, user);
        let node = origin.node_id();
        if core.presence.is_one_too_many(session, user) {
            return Effect::Refused(Denial::TooManySessions);
        }
        let stays = core.presence.get(session).is_some_and(|it| it.server.as_ref() == Some(origin));
        if !core.joined(&node, session, (user, logged_in), connection.epoch, step) {
            return Effect::Refused(Denial::Moved);
        }
        // At the same server, the changes of both connections are in one queue, in order.
        if !stays {
            self.pipeline.note_connection(entry, step.now);
        }
        end_former_owners(&self.storage, core, user, step);
        core.note_profile(session, connection.profile, step);
        core.presence.set_server(session, Some(origin.clone()), number_of(entry));
        let is_here = *origin == core.config.incarnation;
        if !is_here && core.running_at(&node).as_ref() != Some(origin) {
            core.presence.set_lost(session, step.now);
        } else if is_here
            && !is_awaited
            && !core.clients.contains_key(session)
            // The entry may be a copy that directly follows the first one, before the client has been welcomed.
            && !self.logins.awaited_sessions().any(|awaited| awaited == session)
        {
            // The client has gone since.
            core.announce_as(Passage::ClientLeave, session, "", true, step);
        }
        Effect::Registered
    }

    /// A session enters a room, if the rules of the room allow it.
    fn entered(&mut self, core: &mut Core, session: &str, entry: &Entry, step: &Step) -> Effect {
        let (user, room_id) = (&entry.sender_id, &entry.room_id);
        if !core.presence.is_member(session, room_id) {
            let key = if let Change::JoinRoom(entrance) = entry.change() {
                entrance.key.as_deref()
            } else {
                None
            };
            let members = core.presence.count_in(room_id);
            let refusal =
                self.storage.rights().denial_of_join((session, user), room_id, key, members);
            if let Some(refusal) = refusal {
                return Effect::Refused(refusal);
            }
        }
        if !core.presence.is_in(session, room_id) {
            core.entered(session, room_id, step);
            tell_if_away(&self.storage, core, session, room_id, step);
        }
        if core.clients.contains_key(session)
            && !core.is_member_here(session, room_id)
            && !self.feeds.is_replaying(session, room_id)
            && !self.own_entries.contains_key(&(session.to_string(), room_id.clone()))
        {
            // Its client does not know.
            core.announce(Passage::LeaveRoom, session, room_id, step);
        }
        Effect::Registered
    }

    /// Marks the sessions as away that are connected here according to the log, but whose clients have gone: a client can close its
    /// connection at any moment of a login.
    pub(crate) fn correct_presence(&mut self, core: &mut Core, step: &Step) {
        let turn = core.presence.next_turn(&mut self.presence.next_compared, COMPARED_MAX);
        let awaited: BTreeSet<&String> = self.logins.awaited_sessions().collect();
        let is_gone = |(session, info): &(&String, &SessionInfo)| {
            info.server.as_ref() == Some(&core.config.incarnation)
                && info.away_since.is_none()
                && !core.clients.contains_key(*session)
                && self.forwards.waiting_of(session).0 == 0
                && !awaited.contains(session)
        };
        let gone: Vec<String> = turn.filter(is_gone).map(|it| it.0.clone()).collect();
        for session in gone {
            core.announce_as(Passage::ClientLeave, &session, "", true, step);
        }
    }

    /// Leader: ends the sessions that were away for too long.
    pub(crate) fn end_lost_sessions(&mut self, core: &mut Core, step: &Step) {
        if self.log.state() != ServerState::Leader || core.agenda.holds_absence(step.now) {
            return;
        }
        // Some may be sessions that ended here a moment ago.
        self.write_presence(core, step);
        for session in core
            .presence
            .expired(core.agenda.time_for_absence(step.now))
            .into_iter()
            .take(ENDED_MAX)
        {
            let Some(info) = core.presence.get(&session) else { continue };
            // It is queued already.
            if self.forwards.waiting_of(&session).0 > 0 {
                continue;
            }
            let received =
                Some(info).filter(|it| it.wants_missed()).and_then(|it| self.presence.lost_at(it));
            let presence = Presence { received, ..info.announced(&session) };
            let mut entry = Message::of(RecordType::ClientLeave, &*info.user);
            entry.origin.clone_from(&info.server);
            self.change_presence(core, NOBODY, &session, entry.with_content(&presence), step);
        }
    }
}

/// Ends `session` for good. A client that is still connected here was taken for lost. It returns by itself.
fn end_session(core: &mut Core, session: &str, step: &Step) {
    let conn = core.conn_of(session);
    core.remove_session(session);
    refuse_all(core, conn, "the other servers have ended this session", step);
}

/// The state of presence, for a snapshot.
pub(crate) fn online(sessions: &[Arc<SessionInfo>]) -> BTreeMap<String, Online> {
    let online = |info: &Arc<SessionInfo>| {
        let away = info.away_since.is_some() && !info.has_lost_server;
        let (server, change) = (info.server.clone()?, info.change);
        Some((info.id().into(), Online { server, change, away, presence: info.told() }))
    };
    sessions.iter().filter_map(online).collect()
}

/// Follows the state of presence in a snapshot that was loaded.
pub(crate) fn follow_presence(storage: &mut ReplicatedStorage, core: &mut Core, step: &Step) {
    let online = mem::take(&mut storage.online);
    // If the snapshot has an earlier connection than this server, the session has ended, and a delayed login has started it again.
    // The known connection must end first, because `joined` refuses an earlier one.
    let gone = core.presence.all().filter(|(session, info)| {
        let saved = online.get(*session);
        saved.is_none_or(|saved| info.is_later_than(&saved.server.node_id(), saved.presence.epoch))
    });
    let gone: Vec<String> = gone.map(|(session, _)| session.clone()).collect();
    for session in gone {
        end_session(core, &session, step);
    }
    for (session, Online { server, change, away, presence }) in online {
        let SessionPresence { user, epoch, logged_in, rooms, profile } = presence;
        core.joined(&server.node_id(), &session, (&user, logged_in), epoch, step);
        core.note_profile(&session, profile, step);
        let before = core.presence.get(&session).map_or_default(|it| it.rooms.clone());
        core.follow_rooms(&session, &before, &rooms, step);
        core.presence.set_server(&session, Some(server), change);
        if away {
            core.presence.set_away(&session, step.now);
        }
    }
    let nodes: Vec<_> = core.servers.keys().cloned().chain([core.server_id.clone()]).collect();
    for node in nodes {
        let running = core.running_at(&node);
        core.presence.follow_server(&node, running.as_ref(), step.now);
    }
}

/// Whether all changes of `session` that this server has requested are applied.
pub(crate) fn is_settled(engine: &LogEngine, core: &Core, session: &str) -> bool {
    let mut unwritten = core.presence.entries.iter().flatten();
    !unwritten.any(|it| it.session.as_deref() == Some(session))
        && !engine.forwards.changes_presence_of(session)
}

/// The number of the change in `entry`, which is the last part of its id.
fn number_of(entry: &Message) -> u64 {
    let number = entry.message_id.rsplit_once('.').map(|(_, number)| number.parse());
    number.and_then(Result::ok).unwrap_or(0)
}

impl Core {
    /// The incarnation of the server `node`, if it is alive.
    fn running_at(&self, node: &NodeId) -> Option<Incarnation> {
        if *node == self.server_id {
            return Some(self.config.incarnation.clone());
        }
        self.servers
            .get(node)
            .filter(|info| info.is_live())
            .and_then(|info| info.incarnation.clone())
    }
}
