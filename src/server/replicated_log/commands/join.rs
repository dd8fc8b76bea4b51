//! JOIN_ROOM: a client enters a room, and is sent its history.
//!
//! ```text
//!   last 3:                 message 12   message 15   (16 is deleted: not sent)   message 21
//!   after 16:               deletion 20 of 16: sent, the client has 16   ·   message 21
//!   after 8, kept from 12:  the answer says so, then from 12 on
//! ```
//!
//! A client that resumes from a position also gets the deletions of messages that it has. A new client only gets the
//! messages that are left. The entry is a change of [`presence`].

use super::{Answer, Core, Effect, Handled, Handler, LogEngine, Step, presence};
use crate::domain::Index;
use crate::protocol::content::{Entrance, JoinRoom, Joined, Position, RULE_BYTES_MAX};
use crate::protocol::{Event, Message, Refusal, Wait};
use crate::server::chat_state::Denial;
use crate::server::chat_state::store::{MessageStore, Read, Seek};
use crate::server::core::clients::HISTORY_DEFAULT;
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::{Incoming, not_ready};
use crate::server::replicated_log::is_used;
use crate::server::replicated_log::queries::names;
use crate::server::replicated_log::queries::replay::OrderedReplay;

pub(super) const HANDLER: Handler = Handler { answer: resume, ..presence::HANDLER };

/// The answer to a request that waits for its own entry: it is handled again, and then finds the effect.
pub(super) fn resume(engine: &mut LogEngine, _: &mut Core, answer: &Answer, step: &Step) {
    let key = (answer.session().to_string(), answer.entry.room_id.clone());
    engine.own_entries.entry(key).and_modify(|own| *own = Some(answer.applied));
    step.cm.resume(answer.conn);
}

impl LogEngine {
    /// Waits until this server has applied everything that the client has seen. Then the client becomes a
    /// member, gets the answer, and is sent the history that it asked for.
    pub(crate) fn enter(&mut self, core: &mut Core, request: Incoming, join: &JoinRoom) -> Handled {
        let Incoming { conn, session, user, msg, step, .. } = request;
        let room_id = &msg.room_id;
        if self.feeds.is_replaying(session, room_id) {
            return Err(core.must_read_room(session));
        }
        let after = match join.after {
            None => None,
            Some(Position::Sequence(seq)) => Some(seq),
            Some(Position::Clock(_)) => {
                let reason = "content.after is a position from a cluster with another design";
                return Err(Refusal::invalid(reason));
            }
        };
        let returns = core.agenda.note_rejoining(session, step.now)
            && after.is_some()
            && core.presence.is_in(session, room_id)
            && core
                .presence
                .get(session)
                .is_some_and(|it| it.server.as_ref() == Some(&core.config.incarnation))
            && presence::is_settled(self, core, session)
            && self.storage.may_read(session, room_id)
            && !self.own_entries.contains_key(&(session.into(), room_id.clone()));
        if returns {
            self.must_be_current(session, msg)?;
        } else {
            self.must_enter(core, request, join)?;
        }
        let applied = self.storage.applied();
        let gap = after.filter(|after| *after > applied);
        if let Some(after) = gap.filter(|_| !join.accept_gap) {
            self.must_have_applied(after)?;
        }
        // Said if the request reaches further back than what is kept.
        let starts = self.storage.messages.history_start([room_id], after.unwrap_or(0));
        let after = after.map(|after| self.storage.stamps().in_present_copy(room_id, after));
        let after = after.transpose().map_err(|_| self.blocks.wait(request))?;
        let limit = join.history.unwrap_or(HISTORY_DEFAULT) as usize;
        let before =
            self.start_of_replay(room_id, join, after).map_err(|_| self.blocks.wait(request))?;
        let (left_out, before) = (before.is_none(), before.unwrap_or(applied));
        let history = self.storage.messages.history();
        let replay = OrderedReplay::new(before, after.unwrap_or(0), applied);
        let (past, looked_at) =
            replay.count(history, room_id).map_err(|_| self.blocks.wait(request))?;
        self.own_entries.remove(&(session.to_string(), room_id.clone()));
        core.create_room(room_id);
        core.unsubscribe(session, room_id);
        self.feeds.begin(session, room_id, replay);
        let marker = self.storage.marks.read_marker(user, room_id);
        let joined = Joined {
            left_out,
            read_up_to: marker.and_then(|marker| marker.up_to),
            topic: self.storage.rules(room_id).and_then(|rules| rules.topic.clone()),
            read_until: marker.map(|marker| marker.until),
            starts: starts.filter(|_| after.is_some() || past < limit && !left_out),
            history: u32::try_from(past).unwrap_or(u32::MAX),
            members: u32::try_from(core.presence.count_in(room_id)).unwrap_or(u32::MAX),
            gap: gap.map(Position::Sequence),
        };
        let mut ack = request.answer(core, Event::Joined(joined.into())).in_room(room_id);
        ack.position = Some(Position::Sequence(before));
        request.send(ack);
        core.charge_told(conn, looked_at, step);
        if !returns {
            core.charge_notices(conn, room_id, step);
        }
        Ok(())
    }

    /// The index after which the replay for `join` begins. `None` if it is left out, because it has many replies.
    fn start_of_replay(
        &self,
        room_id: &str,
        join: &JoinRoom,
        after: Option<Index>,
    ) -> Read<Option<Index>> {
        let (history, count) =
            (self.storage.messages.history(), join.history.unwrap_or(HISTORY_DEFAULT));
        let last = Seek::Last { count: count as usize, before: Index::MAX };
        let first = history.seek(room_id, after.map_or(last, |after| Seek::Entry { after }))?;
        let before = first.map_or(self.storage.applied(), |first| first.seq() - 1);
        if !join.unless_replies || after.is_some() {
            return Ok(Some(before));
        }
        // Imported messages count as replies here, which only costs the client another request.
        let rest = history.following(room_id, before)?;
        Ok((rest.messages - rest.unread <= u64::from(count) / 4).then_some(before))
    }

    /// Makes `request` wait until all servers know that its session is in the room. Then this server has also applied
    /// everything that was committed when the request arrived.
    fn must_enter(&mut self, core: &mut Core, request: Incoming, join: &JoinRoom) -> Handled {
        let Incoming { conn, session, user, msg, step, .. } = request;
        let room_id = &msg.room_id;
        let key = (session.to_string(), room_id.clone());
        let is_in = core.presence.is_in(session, room_id);
        let is_valid = |own: &Option<Effect>| own.is_none_or(|it| it.refusal().is_some() || is_in);
        // What was allowed for an earlier request may be over: the user was removed, or the room is closed now.
        let own = self.own_entries.get(&key).copied().filter(is_valid);
        let online = core.presence.get(session);
        let is_seen = online.is_some_and(|it| it.server.as_ref() == Some(&core.config.incarnation));
        let refusal = if let Some(Some(applied)) = own {
            let may_read = self.storage.may_read(session, room_id);
            applied.refusal().or((!may_read).then_some(Denial::NO_READER))
        } else if own.is_some() || is_seen {
            if own.is_none() {
                names::must_be_no_title(self, core, request, room_id)?;
                let is_used = is_used(&self.storage, core, room_id);
                let unused_at = (!is_used).then_some(self.storage.applied());
                // A longer key opens no room, and would only fill the log.
                let key_given = join.key.clone().filter(|key| key.len() <= RULE_BYTES_MAX);
                let entrance = Entrance { unused_at, key: key_given };
                let entry = Message::entry(user, &entrance).in_room(&**room_id);
                self.change_presence(core, conn, session, entry, step);
                self.own_entries.insert(key, None);
            }
            let reason = "the join is not committed yet";
            let error = Refusal::not_ready(reason);
            return Err(error.after(Wait::Answer(WAIT_MAX)));
        } else {
            // Others do not see this client: it can only read. If they see it at its former server, it reads the rooms that it had there.
            if !is_used(&self.storage, core, room_id) || online.is_some() && !is_in {
                return Err(not_ready("a new room cannot be written to the log now"));
            }
            self.must_be_current(session, msg)?;
            let (key, members) = (join.key.as_deref(), core.presence.count_in(room_id));
            let refusal =
                self.storage.rights().denial_of_join((session, user), room_id, key, members);
            let may_read = self.storage.may_read(session, room_id);
            refusal.or((!may_read).then_some(Denial::NO_READER))
        };
        let Some(refusal) = refusal else { return Ok(()) };
        self.own_entries.remove(&key);
        Err(refusal.of(msg))
    }
}
