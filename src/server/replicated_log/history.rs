//! Sends earlier messages to clients of the designs with a replicated log: when they join a room, since a time, and as
//! statistics.
//!
//! ```text
//!   JOIN_ROOM, last 3:      message 12   message 15   (16 is deleted: not sent)   message 21
//!   JOIN_ROOM, after 16:    deletion 20 of 16: sent, the client has 16   ·   message 21
//!   HISTORY since 10:30:    pages of what is kept
//!   after 8, kept from 12:  the answer says so, then from 12 on
//! ```
//!
//! A client that resumes from a position also gets the deletions of messages that it has. A new client only gets the
//! messages that are left.

use std::collections::BTreeSet;
use std::mem;
use std::ops::Bound::{Excluded, Unbounded};

use super::LogEngine;
use super::chat::refused;
use super::private::PRIVATE;
use super::replay::{Entries, OrderedReplay};
use crate::domain::content::{
    Entrance, HistoryPage, HistoryRequest, JoinRoom, Joined, Position, RULE_BYTES_MAX,
    RoomStatistics, Statistics,
};
use crate::domain::ids::{Name, partners};
use crate::domain::request_checks::{invalid, parse};
use crate::domain::stamped_chat::as_shown;
pub(super) use crate::domain::stamped_chat::deleted;
use crate::domain::{Index, Message, MessageType};
use crate::error::RequestError;
use crate::network::ConnId;
use crate::server::chat_state::store::{End, MessageStore, Seek};
use crate::server::chat_state::{Applied, Refusal};
use crate::server::core::Core;
use crate::server::core::clients::{HISTORY_DEFAULT, not_ready};
use crate::server::core::connections::{Blocked, WAIT_MAX};
use crate::server::core::limits::{TELL_WORK, Told};
use crate::server::core::replays::StepBudget;
use crate::server::core::status::{ROOMS_TOLD, rooms_after};
use crate::server::step::Step;

/// Maximum bytes of messages in one page of history, because others wait while it is made.
const PAGE_BYTES: usize = 32 * 1024;
/// Maximum entries read for one page. Deleted messages count, too.
const PAGE_PLACES: usize = 1000;
/// The work of decompressing a block of old messages, in microseconds.
const UNPACK_WORK: u64 = 100;
/// How many conversations a step looks at without a charge.
const FEW_ROOMS: usize = 16;
/// The approximate size of a message in a page without its text, in bytes.
const PAGE_ENTRY_BYTES: usize = 200;

impl LogEngine {
    /// JOIN_ROOM: waits until this server has applied everything that the client has seen. Then the client becomes a
    /// member, gets the answer, and is sent the history that it asked for.
    pub(in crate::server) fn join_room_of_log(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        join: &JoinRoom,
        step: &Step,
    ) -> Result<(), Blocked> {
        let room_id = &msg.room_id;
        if self.is_replaying(session, room_id) {
            return Err(core.must_read_room(session, &msg.message_id));
        }
        let after = match join.after {
            None => None,
            Some(Position::Sequence(seq)) => Some(seq),
            Some(Position::Clock(_)) => {
                return Err(invalid(msg, "content.after is of another design").into());
            }
        };
        self.must_enter(core, conn, session, msg, join, step)?;
        let applied = self.storage.applied();
        let gap = after.filter(|after| *after > applied);
        if let Some(after) = gap.filter(|_| !join.accept_gap) {
            let missing = format!("{} to {after}", applied + 1);
            let message_id = msg.message_id.clone();
            return Err(Blocked::Wait(RequestError::Behind { message_id, missing }));
        }
        self.own_entries.remove(&(session.to_string(), room_id.clone()));
        let limit = join.history.unwrap_or(HISTORY_DEFAULT) as usize;
        core.create_room(room_id).remove_client(session);
        let last = Seek::Last { count: limit, before: Index::MAX };
        let first =
            self.storage.history().seek(room_id, after.map_or(last, |after| Seek::Entry { after }));
        let before = first.map_or(applied, |first| first.seq() - 1);
        let replay = OrderedReplay::new(before, after.unwrap_or(0), applied);
        let (past, looked_at) = replay.count(self.storage.history(), room_id);
        self.replays.insert((session.into(), room_id.into()), replay);
        // Said if the request reaches further back than what is kept.
        let starts = self.history_start([room_id], after.unwrap_or(0));
        let user = core.clients.get(session).map_or("", |client| &client.user);
        let joined = Joined {
            topic: self.storage.rules(room_id).and_then(|rules| rules.topic.clone()),
            read_until: self.storage.read_until(user, room_id),
            starts: starts.filter(|_| after.is_some() || past < limit),
            history: u32::try_from(past).unwrap_or(u32::MAX),
            members: u32::try_from(core.presence.count_in(room_id)).unwrap_or(u32::MAX),
            gap: gap.map(Position::Sequence),
        };
        let mut ack = core.ack(msg).in_room(room_id).with_content(&joined);
        ack.position = Some(Position::Sequence(before));
        step.cm.send_to_conn(conn, &ack.to_frame());
        core.charge_told(conn, looked_at, step);
        core.charge_notices(conn, room_id, step);
        Ok(())
    }

    /// Makes `msg`, a JOIN_ROOM, wait until all servers know that `session` is in the room. Then this server has also applied
    /// everything that was committed when `msg` arrived.
    fn must_enter(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        join: &JoinRoom,
        step: &Step,
    ) -> Result<(), Blocked> {
        let (message_id, room_id) = (msg.message_id.clone(), &msg.room_id);
        let user = core.clients.get(session).map_or("", |client| &client.user);
        let key = (session.to_string(), room_id.clone());
        let is_in = core.presence.is_in(session, room_id);
        let is_valid = |own: &Option<Applied>| own.is_none_or(|it| it.refusal().is_some() || is_in);
        // What was allowed for an earlier request may be over: the user was removed, or the room is closed now.
        let own = self.own_entries.get(&key).copied().filter(is_valid);
        let online = core.presence.get(session);
        let is_seen = online.is_some_and(|it| it.server.as_ref() == Some(&core.config.incarnation));
        let refusal = if let Some(Some(applied)) = own {
            let may_read = self.storage.may_read(session, room_id);
            applied.refusal().or((!may_read).then_some(Refusal::NotAllowed))
        } else if own.is_some() || is_seen {
            if own.is_none() {
                let is_used = self.is_used(core, room_id);
                let unused_at = (!is_used).then_some(self.storage.applied());
                // A longer key opens no room, and would only fill the log.
                let key_given = join.key.clone().filter(|key| key.len() <= RULE_BYTES_MAX);
                let entrance = Entrance { unused_at, key: key_given };
                let entry = Message::new(MessageType::JoinRoom, user).in_room(&**room_id);
                self.change_presence(core, conn, session, entry.with_content(&entrance), step);
                self.own_entries.insert(key, None);
            }
            let reason = "the join is not committed yet".into();
            let error = RequestError::NotReady { message_id, reason };
            return Err(Blocked::WaitForAnswer(error, WAIT_MAX));
        } else {
            // Others do not see this client: it can only read. If they see it at its former server, it reads the rooms that it had there.
            if !self.is_used(core, room_id) || online.is_some() && !is_in {
                return Err(not_ready(&message_id, "a new room cannot be written to the log now"));
            }
            self.must_be_current(session, msg)?;
            let (key, members) = (join.key.as_deref(), core.presence.count_in(room_id));
            let refusal = self.storage.why_not_join((session, user), room_id, key, members);
            let may_read = self.storage.may_read(session, room_id);
            refusal.or((!may_read).then_some(Refusal::NotAllowed))
        };
        let Some(refusal) = refusal else { return Ok(()) };
        self.own_entries.remove(&key);
        Err(refused(refusal, &message_id, msg).into())
    }

    /// Waits until this server has applied everything that was committed when `msg` arrived, so that its answer is
    /// linearizable.
    pub(super) fn must_be_current(&mut self, session: &str, msg: &Message) -> Result<(), Blocked> {
        let key = (session.to_string(), msg.room_id.clone());
        if self.log.leader().is_some() || self.log.reads_alone() {
            match self.reads.get(&key) {
                Some((_, Some(index))) if self.storage.applied() >= *index => {
                    self.reads.remove(&key);
                    return Ok(());
                }
                Some(_) => {}
                None => {
                    self.last_token += 1;
                    self.log.read_index(self.last_token);
                    self.reads.insert(key, (self.last_token, None));
                }
            }
        }
        Err(not_ready(&msg.message_id, "this server does not know the latest entries yet"))
    }

    /// After a snapshot was loaded: the members here have seen everything up to `after`, and are sent the rest as if
    /// they had returned with that position.
    pub(super) fn replay_to_members(&mut self, core: &mut Core, after: Index) {
        let known = self.storage.applied();
        for (room_id, room) in &mut core.managed_rooms {
            if self.storage.history().seek(room_id, Seek::Entry { after }).is_none() {
                continue;
            }
            for session in mem::take(&mut room.client_ids) {
                let replay = OrderedReplay::new(after, after, known);
                self.replays.insert((session, room_id.clone()), replay);
            }
        }
    }

    /// The same for the private messages of all clients here.
    pub(super) fn replay_to_users(&mut self, core: &Core, after: Index) {
        for session in core.clients.keys() {
            self.replay_private(session, after);
        }
    }

    /// Sends history to the sessions that wait for it, as much as their connections take and one step allows.
    pub(super) fn pump_replays(&mut self, core: &mut Core, step: &Step) {
        let mut portion = StepBudget::of_a_step();
        for _ in 0..self.replays.len() {
            if portion.is_used() {
                break;
            }
            let taken = self.replay_turns.take(&mut self.replays);
            let Some(((session, room_id), mut replay)) = taken else { break };
            let Some(conn) = core.clients.get(&session).map(|client| client.conn) else {
                self.ended_replays.push((session, room_id));
                continue;
            };
            let may_be_told = core.may_be_told(conn, replay.is_long, step);
            let mut spare = if may_be_told { step.cm.spare_bytes(conn) } else { 0 };
            if spare == 0 {
                // A client that does not read costs nothing, however many conversations it has.
                self.replays.insert((session, room_id), replay);
                continue;
            }
            let rooms = self.rooms_to_replay(&session, &room_id, replay.read);
            let mut rest = Entries::new(&self.storage, rooms, &mut replay);
            // Each step looks at all conversations again, even if the client reads a single message at a time.
            let looked_at = rest.rooms().saturating_sub(FEW_ROOMS) as u64;
            let mut told = Told::default();
            while spare > 0
                && !portion.is_used()
                && let Some(frame) = rest.read(&mut replay)
            {
                portion.take_message();
                let Some(frame) = frame else { continue };
                spare = spare.saturating_sub(frame.len());
                let bytes = frame.len() + mem::take(&mut rest.unpacked_bytes);
                portion.take_bytes(bytes);
                told.add(bytes);
                step.cm.send_to_conn(conn, &frame);
            }
            replay.is_long |= told.long_bytes > 0 || looked_at > 0;
            if rest.pause(&mut replay) {
                self.replays.insert((session, room_id), replay);
            } else {
                // Acknowledgements of the session's own messages may have waited for this.
                step.cm.resume(conn);
                if room_id != PRIVATE {
                    core.create_room(&room_id).add_client(&session);
                }
                self.ended_replays.push((session, room_id));
            }
            core.charge_history(conn, told, step);
            core.charge(conn, looked_at * TELL_WORK, step);
        }
        self.replay_turns.end(&self.replays, &portion);
    }

    /// Whether `conn` uses the first protocol, in which HISTORY needs no JOIN_ROOM, and its `session` could join the room.
    fn may_look_in(&self, core: &Core, conn: ConnId, session: &str, room_id: &str) -> bool {
        let client = core.clients.get(session).filter(|_| core.first_client(conn).is_some());
        client.is_some_and(|client| {
            let members = core.presence.count_in(room_id);
            self.storage.why_not_join((session, &client.user), room_id, None, members).is_none()
                && self.storage.may_read(session, room_id)
        })
    }

    /// HISTORY: a page of a room's messages since a time. Waits like JOIN_ROOM, for the same reason.
    pub(in crate::server) fn answer_history(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), Blocked> {
        // A member that is still sent the room's history is not in the list yet. This says nothing about conversations.
        let is_known = || {
            self.is_replaying(session, &msg.room_id)
                || self.may_look_in(core, conn, session, &msg.room_id)
        };
        if !(Name::is_valid(&msg.room_id) && is_known()) {
            self.must_be_in(core, session, msg)?;
        }
        let asked: HistoryRequest = parse(msg)?;
        self.must_be_current(session, msg)?;
        let history = self.storage.history();
        let (mut page, mut bytes, mut places, mut last) = (HistoryPage::default(), 0, 0, 0);
        let (before, mut read) = (asked.before.unwrap_or(Index::MAX), 0);
        // Not what an earlier owner of the name has said.
        let since = match partners(&msg.room_id) {
            Some(_) => self.storage.reads_since(session).unwrap_or(Index::MAX),
            None => 0,
        };
        let after = self.history_after(&msg.room_id, &asked).max(since);
        history.page(&msg.room_id, after, |seq, said| {
            read += said.as_ref().map_or(0, |said| said.content.text().len());
            if seq >= before {
                return false;
            }
            if bytes >= PAGE_BYTES || places >= PAGE_PLACES {
                // There is at least one more.
                page.next = Some(last);
                return false;
            }
            (places, last) = (places + 1, seq);
            let Some(said) = said else { return true };
            bytes += said.content.text().len() + PAGE_ENTRY_BYTES;
            page.messages.push(as_shown(&said));
            true
        });
        let start = self.history_start([&msg.room_id], since);
        page.starts = start.filter(|start| asked.after.is_none() && start.until >= asked.since);
        let answer = Message::new(MessageType::History, core.server_id.as_str())
            .with_id(&msg.message_id)
            .in_room(&msg.room_id)
            .with_content(&page);
        step.cm.send_to_conn(conn, &answer.to_frame());
        core.charge_bytes(conn, bytes.max(read).saturating_sub(PAGE_BYTES), step);
        // Reading deleted messages costs work as well, and so does decompressing old ones.
        core.charge_told(conn, places, step);
        core.charge(conn, UNPACK_WORK, step);
        Ok(())
    }

    /// The index after which the answer to `asked` begins.
    fn history_after(&self, room_id: &str, asked: &HistoryRequest) -> Index {
        let (history, before) = (self.storage.history(), asked.before.unwrap_or(Index::MAX));
        let last = asked.last.map(|count| Seek::Last { count: count as usize, before });
        let first = last.and_then(|last| history.seek(room_id, last));
        let earlier = history.oldest(End::BeforeMs(asked.since)).up_to;
        asked.after.unwrap_or(0).max(first.map_or(0, |first| first.seq() - 1)).max(earlier)
    }

    /// STATS: how much is stored here, in total and for the next rooms and conversations of `session`.
    pub(in crate::server) fn answer_stats(
        &mut self,
        core: &mut Core,
        conn: ConnId,
        session: &str,
        msg: &Message,
        step: &Step,
    ) -> Result<(), RequestError> {
        let after = rooms_after(msg)?;
        let entered =
            core.presence.get(session).map_or(&[] as &[String], |info| info.rooms.as_slice());
        let user = core.clients.get(session).map_or("", |client| &client.user);
        let history = self.storage.history();
        let in_numbers = |room_id: &String| {
            let read_until = self.storage.read_until(user, room_id);
            RoomStatistics {
                members: core.presence.count_in(room_id) as u64,
                read_until,
                unread: read_until.map_or(0, |until| self.storage.count_after(room_id, until)),
                ..history.summary(room_id).unwrap_or_default().statistics(room_id)
            }
        };
        let entered = entered.iter().filter(|room_id| self.storage.may_read(session, room_id));
        let (since, conversations) = self.storage.readable_conversations(session, 0);
        let is_kept =
            |room_id: &&String| history.seek(room_id, Seek::Entry { after: since }).is_some();
        let names: BTreeSet<&String> = entered.chain(conversations.filter(is_kept)).collect();
        let behind = names.range::<String, _>((Excluded(&after), Unbounded));
        let mut rooms: Vec<RoomStatistics> =
            behind.take(ROOMS_TOLD + 1).map(|room_id| in_numbers(room_id)).collect();
        let has_more = rooms.len() > ROOMS_TOLD;
        rooms.truncate(ROOMS_TOLD);
        let next = rooms.last().filter(|_| has_more).map(|room| room.room_id.clone());
        let statistics = Statistics { rooms, next, ..self.storage.statistics() };
        let answer = Message::new(MessageType::Stats, core.server_id.as_str())
            .with_id(&msg.message_id)
            .with_content(&statistics);
        step.cm.send_to_conn(conn, &answer.to_frame());
        core.charge_told(conn, statistics.rooms.len(), step);
        Ok(())
    }
}
