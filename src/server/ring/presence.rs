//! How servers of the design `ring` tell each other who is online.
//!
//! ```text
//!   alice joins at n1 ──▶ CLIENT_JOIN, JOIN_ROOM to all others      a link comes up ──▶ SYNC: all sessions of the sender
//! ```

use std::collections::BTreeMap;

use crate::domain::NodeId;
use crate::protocol::content::{Presence, SessionPresence, SyncContent};
use crate::protocol::{Message, PeerMessage, Refusal};
use crate::server::core::{Core, FromPeer};
use crate::server::step::Step;

/// The approximate limit for clocks or sessions in one message, in bytes. Their number grows with the number of rooms,
/// but a frame must not.
pub(crate) const PART_BYTES: usize = 256 * 1024;
/// The approximate upper limit for one room, session or clock entry in such a message, in bytes.
pub(crate) const ENTRY_BYTES: usize = 100;

impl Core {
    /// Handles CLIENT_JOIN, CLIENT_LEAVE, JOIN_ROOM or LEAVE_ROOM for a session of `from`.
    pub(crate) fn handle_presence(&mut self, peer: FromPeer, presence: &Presence) {
        let FromPeer { from, msg, step } = peer;
        let Presence { session, epoch, logged_in, away, doubted, reason, profile, .. } = presence;
        if matches!(msg.content, PeerMessage::ClientLeave(_) | PeerMessage::LeaveRoom(_)) {
            self.presence.set_reason(session, reason.clone());
        }
        match msg.content {
            PeerMessage::ClientJoin(_) => {
                self.joined_elsewhere(from, session, (&msg.sender_id, *logged_in), *epoch, step);
                self.note_profile(session, profile.clone(), step);
            }
            PeerMessage::ClientLeave(_) if *doubted => self.doubt_client(session, step),
            PeerMessage::ClientLeave(_) => {
                let known = self.presence.get(session);
                let stale = known.is_none_or(|info| {
                    info.epoch > *epoch || info.epoch == *epoch && info.node != *from
                });
                if stale || self.clients.contains_key(session) {
                    return;
                }
                if *away {
                    self.presence.set_away(session, step.now);
                } else {
                    self.remove_session(session);
                }
            }
            _ if self.presence.get(session).is_none_or(|info| info.node != *from) => {}
            PeerMessage::JoinRoom(_) => self.entered(session, &msg.room_id, step),
            _ => self.left_room(session, &msg.room_id, step),
        }
    }

    /// Like [`joined`](Self::joined), and resolves a clash of names.
    fn joined_elsewhere(
        &mut self,
        node: &NodeId,
        session: &str,
        (user, logged_in): (&str, bool),
        epoch: u64,
        step: &Step,
    ) {
        let here = self.presence.get(session).filter(|info| info.node == self.server_id);
        let farewell = here.map(|info| {
            let presence = Presence { away: true, ..info.announced(session) };
            Message::new(&*info.user, PeerMessage::ClientLeave(presence))
        });
        if !self.joined(node, session, (user, logged_in), epoch, step) {
            return;
        }
        if let Some(farewell) = farewell {
            // The session may have ended at `node` already. A server that heard of its connection here after that would keep it for ever.
            step.cm.broadcast_to_all(&farewell);
        }
        if self.presence.get(session).is_some_and(|info| info.user != user) {
            // One secret was used with two names at the same time.
            self.presence.rename(session, user);
        }
        // A guest with the name of an account loses its session as soon as this server knows the account.
        let holder = self.presence.holder_of_name(user, session, step.now).filter(|_| !logged_in);
        let clash = holder.filter(|(_, info)| info.node == self.server_id);
        // The session on the server with the lower id keeps the name.
        if let Some((mine, _)) = clash.filter(|_| *node < self.server_id) {
            let mine = mine.to_string();
            if let Some(client) = self.clients.get(&mine) {
                let error = Refusal::name_in_use(user, node.as_str());
                let conn = client.conn;
                self.session_left(&mine, step);
                self.refuse(conn, "", &error, step);
            }
        }
    }

    /// Sends `to` all sessions that are online here, in several messages if necessary.
    pub(crate) fn send_presence(&self, to: &NodeId, step: &Step) {
        let mut rest = self.presence.of_node(&self.server_id);
        let mut after = String::new();
        loop {
            let mut bytes = 0;
            let first_left = rest.iter().find_map(|(session, told)| {
                let is_full = bytes >= PART_BYTES;
                bytes += (1 + told.rooms.len()) * ENTRY_BYTES;
                is_full.then(|| session.clone())
            });
            let later = first_left.map_or_default(|session| rest.split_off(&session));
            let last = rest.keys().next_back().cloned().unwrap_or_default();
            let more = !later.is_empty();
            let part = SyncContent::Presence { after, sessions: rest, more };
            let msg = self.to_peer(PeerMessage::Sync(part));
            step.cm.send_to_node(to, &msg);
            if !more {
                return;
            }
            (rest, after) = (later, last);
        }
    }

    /// Replaces what is known of the sessions at `from`, starting behind the session `after`, by `sessions`.
    pub(crate) fn handle_presence_snapshot(
        &mut self,
        from: &NodeId,
        after: &str,
        sessions: BTreeMap<String, SessionPresence>,
        more: bool,
        step: &Step,
    ) {
        let last = sessions.keys().next_back().filter(|_| more);
        for session in self.presence.connected_to(from) {
            let is_told = *session > *after && last.is_none_or(|last| session <= *last);
            if is_told && !sessions.contains_key(&session) {
                self.presence.set_away(&session, step.now);
            }
        }
        for (session, told) in sessions {
            let user = (told.user.as_str(), told.logged_in);
            self.joined_elsewhere(from, &session, user, told.epoch, step);
            self.note_profile(&session, told.profile, step);
            let Some(info) = self.presence.get(&session).filter(|info| info.node == *from) else {
                continue;
            };
            self.follow_rooms(&session, &info.rooms.clone(), &told.rooms, step);
        }
    }
}
