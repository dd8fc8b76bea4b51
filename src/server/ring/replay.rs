//! Sends the history of a room to one client, no faster than the client reads it.
//!
//! ```text
//!   message_history   0 … start ══════════ next ─ ─ ─ ─ shown        next reaches shown:
//!                          └ sent already    └ to be sent            the session is a live member
//! ```
//!
//! A session that joins is sent the history before any new message. A long history is sent in portions that fit the
//! connection's queue. Otherwise the client would be disconnected as too slow before it could read. The session's own
//! messages wait until it has the whole history.
//!
//! A session that joined with a *gap* has already been shown messages that this server lacks. SYNC may bring them
//! later, and they are new to everyone here except that session. So the gap is remembered until this server can show
//! all of it. Until then the session skips each message with a stamp in the gap, and its positions never go backwards.

use std::borrow::Cow;
use std::mem;

use crate::domain::VectorClock;
use crate::protocol::Message;
use crate::server::core::Core;
use crate::server::core::limits::Told;
use crate::server::core::replays::StepBudget;
use crate::server::core::room::{History, Room};
use crate::server::ring::Ring;
use crate::server::ring::log_reads::{READ_MESSAGES, ReadMessages, Reader};
use crate::server::ring::replication::PendingAck;
use crate::server::ring::rooms::{count_shown, delivered, is_covered, is_hidden};
use crate::server::step::Step;

/// The part of a room's history that a session has not received yet.
#[derive(Clone, Debug)]
pub(crate) struct Replay {
    /// The next index in the history.
    next: usize,
    /// The clock of the messages before `next`.
    position: VectorClock,
    /// What the session was shown by other servers. It skips these messages.
    after: Option<VectorClock>,
    /// What the session had been shown when the replay began. Its position never falls behind this.
    base: VectorClock,
    /// Messages from `next` on that were read back from the log.
    pub(crate) read: ReadMessages,
    /// Acknowledgements that are sent when the replay ends, because a sender must be shown its message before the ACK.
    kept: Vec<PendingAck>,
    /// Long messages were sent. The rest is sent only as fast as the connection's rate limit allows.
    is_long: bool,
}

impl Replay {
    /// A replay of the last `limit` messages shown in `room`, or of all that `after` does not cover. Also returns their
    /// number.
    fn new(room: &Room, shown: usize, limit: usize, after: Option<&VectorClock>) -> (Self, usize) {
        let history = &room.message_history;
        let next = match after {
            Some(after) => history.first_beyond(after).min(shown),
            None => history.last_before(shown, limit),
        };
        let none = VectorClock::new();
        let count = history.count_beyond(next, shown, after.unwrap_or(&none));
        (Self::at(next, history.clock_before(next), after), count)
    }

    /// A replay from the index `next` on. `position` is the clock before it.
    fn at(next: usize, position: VectorClock, after: Option<&VectorClock>) -> Self {
        let base = after.cloned().unwrap_or_default();
        let (after, read) = (after.cloned(), ReadMessages::new());
        Self { next, position, after, base, read, kept: Vec::new(), is_long: false }
    }

    /// Whether the session skips the message at `place`.
    fn skips(&self, room: &Room, place: usize) -> bool {
        is_hidden(room, place) || is_covered(room, place, self.after.as_ref())
    }
}

/// The message at `place`, from memory or from `read`. Drops the messages before `place` from `read`.
fn message_at<'a>(
    read: &'a mut ReadMessages,
    history: &'a History,
    place: usize,
) -> Option<Cow<'a, Message>> {
    while read.front().is_some_and(|(first, _)| *first < place) {
        read.pop_front();
    }
    let text = history.place_of_text(place);
    let first = read.front().filter(|(first, _)| *first == text);
    first.map(|(_, msg)| Cow::Borrowed(msg)).or_else(|| history.get(text).map(Cow::Owned))
}

/// The indexes of the texts for the messages at `places` that are only on disk, as far as they ascend, because the log
/// reads in order. At least the first.
fn texts_at(history: &History, places: impl Iterator<Item = usize>) -> impl Iterator<Item = usize> {
    let texts = places.map(|place| history.place_of_text(place));
    let mut last = 0;
    texts
        .filter(|text| *text < history.first_in_memory())
        .take_while(move |text| *text >= mem::replace(&mut last, *text))
}

impl Ring {
    /// Starts sending the history of `room_id` to `session` and returns the number of messages. They are sent when the
    /// step is settled. The session becomes a live member once it has received them. Until then, new messages queue up
    /// behind the history.
    pub(crate) fn start_replay(
        &mut self,
        core: &mut Core,
        session: &str,
        room_id: &str,
        limit: usize,
        after: Option<&VectorClock>,
    ) -> usize {
        let replication = self.causal_multicast_handler.replication_of(room_id);
        let room = core.managed_rooms.get_mut(room_id);
        let (Some(room), Some(replication)) = (room, replication) else { return 0 };
        let shown = replication.shown;
        let (mut replay, count) = Replay::new(room, shown, limit, after);
        if room.remove_client(session) {
            // A member that requests the history again has been shown all of it.
            replay.base = replication.shown_clock.clone();
        }
        let gap = core.clients.get(session).and_then(|client| client.gaps.get(room_id));
        if let Some(gap) = gap {
            replay.base.merge(gap);
        }
        self.replays.insert((session.into(), room_id.into()), replay);
        count
    }

    /// The position of `session`, which has just joined `room_id`, before it is sent the history.
    pub(crate) fn position_of(&self, session: &str, room_id: &str) -> Option<VectorClock> {
        let replay = self.replays.get(&(session.to_string(), room_id.into()))?;
        let mut position = replay.position.clone();
        position.merge(&replay.base);
        Some(position)
    }

    /// Ends the replays of `session` in `room_id`, or in all rooms.
    pub(crate) fn end_replays(&mut self, session: &str, room_id: Option<&str>) {
        self.replays.retain(|(its, room), replay| {
            let stays = its != session || room_id.is_some_and(|room_id| room != room_id);
            if !stays {
                // A client that leaves a room still receives its ACKs.
                self.causal_multicast_handler.add_pending_acks(room, mem::take(&mut replay.kept));
            }
            stays
        });
    }

    /// Defers the `acks` of sessions that are still being sent the history of `room_id`. Returns the others.
    pub(crate) fn keep_acks(&mut self, room_id: &str, acks: Vec<PendingAck>) -> Vec<PendingAck> {
        let (mut due, mut key) = (Vec::new(), (String::new(), room_id.into()));
        for ack in acks {
            if key.0 != *ack.session {
                key.0 = ack.session.to_string();
            }
            match self.replays.get_mut(&key) {
                Some(replay) => replay.kept.push(ack),
                None => due.push(ack),
            }
        }
        due
    }

    /// Sends the messages of `room_id` from the index `first` on as a replay: to the members here that have a gap, or `to_all` of
    /// them. `before` is what the members have been shown. Removes the gaps that this server can now fill.
    pub(crate) fn show_as_past(
        &mut self,
        core: &mut Core,
        room_id: &str,
        (first, before): (usize, &VectorClock),
        to_all: bool,
    ) {
        let Some(room) = core.managed_rooms.get_mut(room_id) else { return };
        let Some(replication) = self.causal_multicast_handler.replication_of(room_id) else {
            return;
        };
        room.client_ids.retain(|session| {
            let Some(client) = core.clients.get_mut(session) else { return true };
            let gap = client.gaps.get(room_id);
            if gap.is_none() && !to_all {
                return true;
            }
            let replay = Replay::at(first, before.clone(), gap);
            self.replays.insert((session.clone(), room_id.into()), replay);
            if gap.is_some_and(|gap| replication.shown_clock.covers(gap)) {
                client.gaps.remove(room_id);
            }
            false
        });
    }

    /// Sends what fits into one step, taking the replays in turn.
    pub(crate) fn pump_replays(&mut self, core: &mut Core, step: &Step) {
        let mut portion = StepBudget::of_a_step();
        for _ in 0..self.replays.len() {
            if portion.is_used() {
                break;
            }
            let Some((key, mut replay)) = self.replay_turns.take(&mut self.replays) else { break };
            if self.pump(core, &key.0, &key.1, &mut replay, &mut portion, step) {
                self.send_acks(core, &replay.kept, &key.1, step);
            } else {
                self.replays.insert(key, replay);
            }
        }
        self.replay_turns.end(&self.replays, &portion);
    }

    /// Sends what fits of one replay. Returns true when the replay is complete.
    fn pump(
        &mut self,
        core: &mut Core,
        session: &str,
        room_id: &str,
        replay: &mut Replay,
        portion: &mut StepBudget,
        step: &Step,
    ) -> bool {
        let shown =
            self.causal_multicast_handler.replication_of(room_id).map_or(0, |known| known.shown);
        let Some(conn) = core.conn_of(session) else { return true };
        let may_be_told = core.may_be_told(conn, replay.is_long, step);
        let Some(room) = core.managed_rooms.get_mut(room_id) else { return true };
        let mut spare = if may_be_told { step.cm.spare_bytes(conn) } else { 0 };
        let mut told = Told::default();
        let mut read = mem::take(&mut replay.read);
        while replay.next < shown && spare > 0 && !portion.is_used() {
            let place = replay.next;
            let skips = replay.skips(room, place);
            let msg = message_at(&mut read, &room.message_history, place);
            if msg.is_none() && !skips {
                let reader = Reader::Session { session: session.into(), room_id: room_id.into() };
                if !self.log_reads.is_reading(&reader) {
                    let history = &room.message_history;
                    let released = place..shown.min(history.first_in_memory());
                    let wanted = released.filter(|place| !replay.skips(room, *place));
                    let wanted = texts_at(history, wanted).take(READ_MESSAGES);
                    self.log_reads.ask(reader, history, wanted, step);
                }
                break;
            }
            replay.next += 1;
            portion.take_message();
            count_shown(room, place, &mut replay.position);
            let Some(msg) = msg.filter(|_| !skips) else { continue };
            let mut position = replay.position.clone();
            position.merge(&replay.base);
            let frame = delivered(&msg, &position);
            spare = spare.saturating_sub(frame.len());
            portion.take_bytes(frame.len());
            told.add(frame.len());
            step.cm.send_to_conn(conn, &frame);
        }
        replay.read = read;
        let is_over = replay.next >= shown;
        if is_over {
            room.add_client(session);
            // The session's own messages may have waited for the replay to end.
            step.cm.resume(conn);
        }
        replay.is_long |= told.long_bytes > 0;
        core.charge_history(conn, told, step);
        is_over
    }
}

#[cfg(test)]
mod tests;
