//! Private messages: both users receive them on all their connections, without joining anything.
//!
//! ```text
//!   CHAT in `alice+bob` ──▶ log ──▶ each server sends it to its clients that are alice or bob
//!   alice returns: CLIENT_JOIN after 12 ──▶ 15 of `alice+bob`, 16 of `alice+eve`, 21 of `alice+bob` …, then live messages
//! ```
//!
//! For a client, the private messages of all its conversations are one stream in log order, with one position. So it
//! misses none, even of a conversation that somebody began while it was away.
//!
//! Promise: only the two users receive a private message, and no list, status or trace has their conversation. A guest
//! receives only what was sent since the guest took the name.
//! Price: each step that sends a session earlier private messages looks at all its conversations that have more for it. The
//! client pays for that.

use std::iter;

use super::feeds::Feeds;
use super::replay::OrderedReplay;
use super::{Incoming, LogEngine};
use crate::domain::ids::{partner, partners};
use crate::domain::{Index, RoomId};
use crate::network::ConnId;
use crate::protocol::Refusal;
use crate::protocol::content::HistoryStart;
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::{Denial, ReplicatedStorage};
use crate::server::core::Core;
use crate::server::engine::{Engine, Reader};

/// The key of a session's private messages among its [feeds](super::feeds). No room has this name.
pub(super) const PRIVATE: &str = "";

/// The replay that delays the messages of `room_id`: that of the room, or that of all private messages.
pub(crate) fn replay_of(room_id: &str) -> &str {
    if partners(room_id).is_some() { PRIVATE } else { room_id }
}

impl LogEngine {
    /// The connections here that are sent what happens in `room_id`: its members, or the two users of that conversation. Those that
    /// are still sent earlier private messages get new ones with them.
    pub(crate) fn conns_in(&self, core: &Core, room_id: &str) -> Vec<ConnId> {
        let Some((first, last)) = partners(room_id) else { return core.conns_in(room_id) };
        let users = if first == last { vec![first] } else { vec![first, last] };
        let sessions = users.into_iter().flat_map(|user| {
            let sessions = core.presence.sessions_of(user).iter();
            sessions.filter(move |session| self.storage.has_name(session, user))
        });
        let ready = sessions.filter(|session| !self.feeds.is_replaying(session, PRIVATE));
        core.conns_of(ready)
    }

    /// The index after which `session` may read messages of `room_id`, and their files; [`Index::MAX`] if it may read none. The session need
    /// not be connected here.
    pub(crate) fn readable_after(&self, core: &Core, session: &str, room_id: &str) -> Index {
        let (storage, summary) = (&self.storage, self.storage.messages.summary(room_id));
        let here = core.clients.get(session).map(|client| &*client.user);
        let user = here.or_else(|| Some(&storage.session(session)?.user));
        let Some((user, room)) = user.filter(|it| storage.may_stay(session, it)).zip(summary)
        else {
            return Index::MAX;
        };
        let after = if partners(room_id).is_some() {
            let is_own = partner(room_id, user).is_some() && storage.has_name(session, user);
            storage.reads_since(session).filter(|_| is_own)
        } else if core.is_member_here(session, room_id)
            || self.feeds.is_replaying(session, room_id)
            || core.presence.is_in(session, room_id)
        {
            storage.may_read(session, room_id).then_some(0)
        } else {
            let members = core.presence.count_in(room_id);
            let could_join = self.may_know(core, Reader::Session(session), room_id)
                && storage
                    .rights()
                    .denial_of_join((session, user), room_id, None, members)
                    .is_none();
            could_join.then_some(0)
        };
        after.map_or(Index::MAX, |after| after.max(room.forgotten))
    }

    /// Refuses `request` unless its client is in the room and may read it, may visit it, or has a part in the conversation.
    pub(crate) fn must_be_in(&self, core: &Core, request: Incoming) -> Result<(), Refusal> {
        let Incoming { session, user, msg, .. } = request;
        if partner(&msg.room_id, user).is_some() && self.storage.has_name(session, user)
            || self.may_visit(core, session, &msg.room_id)
        {
            return Ok(());
        }
        core.must_be_member(session, msg)?;
        let may_read = self.storage.may_read(session, &msg.room_id);
        may_read.then_some(()).ok_or_else(|| Denial::NO_READER.of(msg))
    }
}

impl Feeds {
    /// Sends `session` the private messages after the index `after`, as far as it may read them. Returns where they begin,
    /// if some of them were dropped.
    pub(crate) fn replay_private(
        &mut self,
        storage: &ReplicatedStorage,
        session: &str,
        after: Index,
    ) -> Option<HistoryStart> {
        let (read, rooms) = storage.rights().readable_conversations(session, after);
        let rooms: Vec<&RoomId> = rooms.collect();
        let is_due = !rooms.is_empty();
        let starts = storage.messages.history_start(rooms, read);
        if is_due {
            let replay = OrderedReplay::new(read, after, storage.applied());
            self.begin(session, PRIVATE, replay);
        }
        starts
    }
}

/// The rooms with entries after the index `read` that a replay sends to `session`: `room_id`, or all its conversations.
pub(crate) fn rooms_to_replay<'a>(
    storage: &'a ReplicatedStorage,
    session: &str,
    room_id: &'a RoomId,
    read: Index,
) -> impl Iterator<Item = &'a RoomId> + use<'a> {
    let private =
        (room_id == PRIVATE).then(|| storage.rights().readable_conversations(session, read).1);
    iter::once(room_id).chain(private.into_iter().flatten())
}
