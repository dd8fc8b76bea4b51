//! Sends histories to sessions, a part in each step, and holds back the answers that must follow them.
//!
//! Promise: a client whose message is acknowledged has received that message, and all earlier ones of its room.

use std::collections::BTreeMap;
use std::mem;

use super::private::{PRIVATE, replay_of, rooms_to_replay};
use super::replay::{Entries, OrderedReplay};
use super::{Core, LogEngine};
use crate::domain::{Index, RoomId};
use crate::protocol::{Event, Message, OptIn};
use crate::server::chat_state::store::MessageStore;
use crate::server::chat_state::{Effect, ReplicatedStorage};
use crate::server::core::connections::WAIT_MAX;
use crate::server::core::limits::{TELL_WORK, Told};
use crate::server::core::replays::{ReplayKey, RoundRobin, StepBudget, count_of};
use crate::server::replicated_log::forwarding::ForwardQueue;
use crate::server::replicated_log::notices;
use crate::server::replicated_log::pipeline::Answer;
use crate::server::replicated_log::refuse_all;
use crate::server::step::Step;

/// How many conversations a step looks at without a charge.
const FEW_ROOMS: usize = 16;

/// Why clients that would miss messages are disconnected.
const DROPPED: &str = "messages were dropped before they could be sent";

/// Why clients are disconnected that wait for a lost block. Another server may have it.
const UNREADABLE: &str = "old messages cannot be read from this server's disk now";

/// The histories that are being sent.
#[derive(Debug, Default)]
pub(crate) struct Feeds {
    replays: BTreeMap<ReplayKey, OrderedReplay>,
    /// Which one is sent next.
    turns: RoundRobin,
    /// Answers that wait until the sender has received its message, by the replay that delays them.
    answers: BTreeMap<ReplayKey, Vec<Answer>>,
    /// The replays that have ended since `answers` was checked. Clients that do not read cost nothing.
    ended: Vec<ReplayKey>,
}

impl Feeds {
    /// Begins to send `session` the history of `room_id`.
    pub(crate) fn begin(&mut self, session: &str, room_id: &str, replay: OrderedReplay) {
        self.replays.insert((session.into(), room_id.into()), replay);
    }

    /// The number of histories that `session` is being sent. With `room_id`, counts only that one.
    pub(crate) fn count(&self, session: &str, room_id: Option<&str>) -> usize {
        count_of(&self.replays, session, room_id.map(replay_of))
    }

    /// Whether `session` has not been sent all of the history of `room_id` yet.
    pub(crate) fn is_replaying(&self, session: &str, room_id: &str) -> bool {
        !self.replays.is_empty() && self.count(session, Some(room_id)) > 0
    }

    /// Whether another step could send more at once.
    pub(crate) fn is_due(&self) -> bool {
        self.turns.is_due()
    }

    /// Keeps `answer` until the replay of its room has ended. Returns the key of that.
    pub(crate) fn hold(&mut self, answer: Answer) -> ReplayKey {
        let key = (answer.session().to_string(), replay_of(&answer.entry.room_id).into());
        self.answers.entry(key.clone()).or_default().push(answer);
        key
    }

    /// The number of answers that wait until `session` has received its messages.
    pub(crate) fn count_answers(&self, session: &str) -> usize {
        if self.answers.is_empty() {
            return 0;
        }
        let from_session = self.answers.range((session.to_string(), RoomId::default())..);
        from_session.take_while(|((its, _), _)| its == session).map(|(_, held)| held.len()).sum()
    }

    /// Sends history to the sessions that wait for it, as much as their connections take and one step allows.
    fn pump_replays(&mut self, storage: &ReplicatedStorage, core: &mut Core, step: &Step) {
        let mut portion = StepBudget::of_a_step();
        for _ in 0..self.replays.len() {
            if portion.is_used() {
                break;
            }
            let taken = self.turns.take(&mut self.replays);
            let Some(((session, room_id), mut replay)) = taken else { break };
            let Some(conn) = core.conn_of(&session) else {
                self.ended.push((session, room_id));
                continue;
            };
            let may_be_told = core.may_be_told(conn, replay.is_long, step);
            let mut spare = if may_be_told { step.cm.spare_bytes(conn) } else { 0 };
            if spare == 0 {
                // A client that does not read costs nothing, however many conversations it has.
                self.replays.insert((session, room_id), replay);
                continue;
            }
            let rooms = rooms_to_replay(storage, &session, &room_id, replay.read);
            let has_updates = notices::accepts(core, conn, OptIn::Update);
            replay.has_all_changes = core.is_receiver(conn, |receiver| receiver.wants_all_changes);
            if core.is_receiver(conn, |receiver| receiver.wants_short_updates) {
                replay.described.get_or_insert_default();
            }
            let mut rest = Entries::new(storage, rooms, &replay, has_updates);
            // Each step looks at all conversations again, even if the client reads a single message at a time.
            let looked_at = rest.rooms().saturating_sub(FEW_ROOMS) as u64;
            let mut told = Told::default();
            while spare > 0
                && !portion.is_used()
                && let Some(frames) = rest.read(&mut replay)
            {
                portion.take_message();
                for frame in frames {
                    spare = spare.saturating_sub(frame.len());
                    let bytes = frame.len() + mem::take(&mut rest.unpacked_bytes);
                    portion.take_bytes(bytes);
                    told.add(bytes);
                    step.cm.send_to_conn(conn, &frame);
                }
            }
            replay.is_long |= told.long_bytes > 0 || looked_at > 0;
            replay.waits_since = rest.has_missed.then(|| replay.waits_since.unwrap_or(step.now));
            if rest.rooms() > 0 {
                if replay.waits_since.is_some_and(|since| step.now >= since + WAIT_MAX) {
                    refuse_all(core, [conn], UNREADABLE, step);
                }
                self.replays.insert((session, room_id), replay);
            } else {
                // Acknowledgements of the session's own messages may have waited for this.
                step.cm.resume(conn);
                if room_id != PRIVATE {
                    core.subscribe(&session, &room_id);
                }
                self.ended.push((session, room_id));
            }
            core.charge_history(conn, told, step);
            core.charge(conn, looked_at * TELL_WORK, step);
        }
        self.turns.end(&self.replays, &portion);
    }

    /// Acknowledges messages of clients here that the snapshot contains, like any others. The remaining ones are
    /// forwarded again: those that were refused among the replaced entries are refused again.
    fn ack_replaced(&mut self, storage: &ReplicatedStorage, forwards: &mut ForwardQueue) {
        let done: Vec<Message> =
            forwards.messages().filter(|msg| storage.people.has_stored(msg)).cloned().collect();
        for msg in done {
            let Some((session, message_id)) = msg.duplicate_key() else { continue };
            let Some(outgoing) = forwards.done(session, message_id) else { continue };
            let key = self.hold(Answer {
                conn: outgoing.conn,
                entry: msg.into(),
                applied: Effect::Stored,
            });
            self.ended.push(key);
        }
        forwards.restart();
    }
}

impl LogEngine {
    /// Sends the next part of the histories, and the answers that need not wait any longer.
    pub(crate) fn pump_feeds(&mut self, core: &mut Core, step: &Step) {
        self.feeds.pump_replays(&self.storage, core, step);
        for key in mem::take(&mut self.feeds.ended) {
            for answer in self.feeds.answers.remove(&key).unwrap_or_default() {
                self.answer(core, answer, step);
            }
        }
    }

    /// Ends the replays of `session` and its waiting joins, in one room or in all.
    pub(crate) fn end_replays(&mut self, session: &str, room_id: Option<&str>) {
        let stays = |(its, room): &ReplayKey| {
            its != session || room_id.is_some_and(|room_id| room != room_id)
        };
        self.feeds.ended.extend(self.feeds.answers.keys().filter(|key| !stays(key)).cloned());
        self.feeds.replays.retain(|key, _| stays(key));
        self.reads.waiting.retain(|key, _| stays(key));
        self.own_entries.retain(|key, _| stays(key));
    }

    /// The messages up to `up_to` are about to be dropped, in the rooms that `is_dropped` chooses. Sessions that are still being sent
    /// some of them are disconnected. They learn on return where the history begins.
    pub(crate) fn end_replays_that_lose(
        &mut self,
        core: &mut Core,
        is_dropped: impl Fn(&str) -> bool,
        up_to: Index,
        step: &Step,
    ) {
        let loses = |((session, room_id), replay): &(&ReplayKey, &OrderedReplay)| {
            let mut rooms = rooms_to_replay(&self.storage, session, room_id, replay.read);
            rooms.any(|room_id| {
                is_dropped(room_id)
                    && self.storage.messages.would_discard(room_id, replay.read, up_to)
            })
        };
        let behind = self.feeds.replays.iter().filter(loses);
        let behind = core.conns_of(behind.map(|((session, _), _)| session));
        self.snapshots.forgot += 1;
        refuse_all(core, behind, DROPPED, step);
    }

    /// A snapshot replaced the entries after `shown`. The clients here are sent those as if they had returned with that position. If
    /// messages were dropped that they have not been sent, the clients would miss them, and are disconnected.
    pub(crate) fn feed_from_snapshot(&mut self, core: &mut Core, shown: Index, step: &Step) {
        // These have one position for all rooms, which must therefore arrive in the order of the log.
        let in_order = core
            .clients
            .values()
            .map(|it| it.conn)
            .filter(|it| notices::accepts(core, *it, OptIn::Presence));
        refuse_all(core, in_order.collect::<Vec<_>>(), "this server has skipped entries", step);
        // A running replay may be far behind `shown`.
        let loses = |((session, room_id), replay): &(&ReplayKey, &OrderedReplay)| {
            let rooms = rooms_to_replay(&self.storage, session, room_id, replay.read);
            self.storage.messages.history_start(rooms, replay.read).is_some()
        };
        let behind = self.feeds.replays.iter().filter(loses).map(|((session, _), _)| session);
        refuse_all(core, core.conns_of(behind), DROPPED, step);
        for room_id in &core.managed_rooms.keys().cloned().collect::<Vec<_>>() {
            if self.storage.messages.summary(room_id).is_some_and(|it| it.has_entry_after(shown)) {
                let replay = OrderedReplay::new(shown, shown, self.storage.applied());
                for session in core.unsubscribe_all(room_id) {
                    self.feeds.begin(&session, room_id, replay.clone());
                }
            }
        }
        for session in core.clients.keys() {
            // A running replay has not come as far as `shown`.
            if !self.feeds.is_replaying(session, PRIVATE) {
                self.feeds.replay_private(&self.storage, session, shown);
            }
        }
        if self.storage.messages.history_start(self.storage.rooms(), shown).is_some() {
            refuse_all(core, core.conns_of(core.clients.keys()), DROPPED, step);
        }
        self.feeds.ack_replaced(&self.storage, &mut self.forwards);
        for changed in [Event::RoomsChanged, Event::PeopleChanged(None), Event::HomeChanged] {
            notices::ask_all_again(core, changed, step);
        }
    }
}
