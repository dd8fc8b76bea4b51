//! Anti-entropy: replicas compare clocks and send each other missing messages.
//!
//! ```text
//!   n1 ── clocks {lobby: held, synced, want} ──▶ n2     n2 lacks nothing that n1 has, n1 lacks some
//!   n1 ◀──── messages [..256], more ───────────── n2     in n2's order of delivery: no causal gap
//!   n1 ── clocks {lobby: …, want} ─────────────▶ n2     the receiver asks for the next batch
//! ```
//!
//! SYNC fills new replicas and repairs the effects of restarts, partitions and lost frames. When a message is held
//! back, it requests the missing ones at once. The receiver requests each batch, so it is never flooded. While all
//! clocks are known to be equal, nothing is sent.
//!
//! Source: the SYNC of the class diagram; anti-entropy after Demers and others (1987).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::domain::ids::Name;
use crate::domain::{NodeId, RoomId, VectorClock};
use crate::protocol::content::{RoomClock, SyncContent};
use crate::protocol::{Message, PeerMessage};
use crate::server::core::Core;
use crate::server::planted;
use crate::server::ring::Ring;
use crate::server::ring::log_reads::{ReadMessages, Reader};
use crate::server::ring::multicast::Delivery;
use crate::server::ring::presence::{ENTRY_BYTES, PART_BYTES};
use crate::server::ring::replication::Texts;
use crate::server::step::Step;

/// The most messages in one batch.
pub(crate) const SYNC_BATCH_MESSAGES: usize = 256;
/// The approximate limit of text bytes in one batch, which has at least one message. Election messages queue behind the
/// batches of two servers: half a second on a link of 2 Mbit/s. With batches four times as large, no leader was elected
/// until a copy was complete.
pub(crate) const SYNC_BATCH_BYTES: usize = 64 * 1024;
/// How often replicas compare clocks, unless these are known to be equal.
const ANTI_ENTROPY_INTERVAL: Duration = Duration::from_secs(1);
/// The most rooms compared in one step.
const COMPARED_MAX: usize = 1000;
/// A batch that has not arrived after this time is considered lost.
const BATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait before requesting missing messages again.
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// Missing messages, the clock of their sender when it sent them, and whether it has more.
type Batch = (Vec<Message>, VectorClock, bool);

impl Core {
    /// Whether any of the `missing` messages, which `from` has, must be requested, because it is not on its way from
    /// its origin.
    pub(crate) fn is_lost(&self, from: &NodeId, missing: &VectorClock) -> bool {
        missing.timestamps.keys().any(|origin| {
            let stamper = self.servers.get(&origin.node_id());
            let is_coming = stamper.is_some_and(|info| {
                info.conn.is_some() && info.incarnation.as_ref() == Some(origin)
            });
            // Links keep order, so an earlier message of `from` itself should already be here.
            !is_coming || origin.node_id() == *from
        })
    }
}

fn sync(core: &Core, content: SyncContent) -> Message<PeerMessage> {
    core.to_peer(PeerMessage::Sync(content))
}

impl Ring {
    /// This server's clocks for `room_id`.
    fn room_clock(&self, core: &Core, room_id: &str) -> RoomClock {
        let room = core.managed_rooms.get(room_id);
        let held = room.map(|room| room.clock.clone());
        let replication = self.causal_multicast_handler.replication_of(room_id);
        RoomClock {
            held: held.unwrap_or_default(),
            synced: replication.map_or_default(|replication| replication.synced.clone()),
            want: self.replicas_of(core, room_id).contains(&core.server_id),
            again: false,
            complete: replication.is_some_and(|replication| replication.complete),
            checksum: room.map(|room| room.message_history.checksum()),
            unconfirmed: replication.is_some_and(|known| known.texts != Texts::Confirmed),
        }
    }

    fn send_room_clocks(
        &self,
        core: &Core,
        to: &NodeId,
        rooms: BTreeSet<RoomId>,
        reply: bool,
        step: &Step,
    ) {
        let (mut part, mut bytes) = (BTreeMap::new(), 0);
        let send = |rooms: BTreeMap<RoomId, RoomClock>| {
            step.cm.send_to_node(to, &sync(core, SyncContent::Clocks { rooms, reply }));
        };
        for room_id in rooms {
            let clock = self.room_clock(core, &room_id);
            let entries = clock.held.timestamps.len() + clock.synced.timestamps.len();
            bytes += (1 + entries) * ENTRY_BYTES;
            part.insert(room_id, clock);
            if bytes >= PART_BYTES {
                bytes = 0;
                send(std::mem::take(&mut part));
            }
        }
        if !part.is_empty() {
            send(part);
        }
    }

    /// Sends `to` the clocks of every room, when a link comes up.
    pub(crate) fn send_clocks(&self, core: &Core, to: &NodeId, step: &Step) {
        self.send_room_clocks(core, to, core.managed_rooms.keys().cloned().collect(), false, step);
    }

    /// Sends `to` the clocks of one room, and asks for its clocks in return.
    pub(crate) fn send_clock(&self, core: &Core, to: &NodeId, room_id: &str, step: &Step) {
        self.send_room_clocks(core, to, BTreeSet::from([room_id.into()]), true, step);
    }

    /// Asks `from` for what is missing in `room_id`, unless it was just asked.
    pub(crate) fn ask_for_missing(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        room_id: &str,
        step: &Step,
    ) {
        let key = (from.clone(), room_id.into());
        let asked = self.sync_requests.get(&key);
        if asked.is_none_or(|at| step.now >= *at + ASK_AGAIN) {
            self.sync_requests.insert(key, step.now);
            self.send_clock(core, from, room_id, step);
        }
    }

    /// Whether the disk is too full for more messages of `room_id`. They are then dropped, because they would fill the
    /// memory, and requested again when the disk has room.
    pub(crate) fn lacks_room_for(&mut self, room_id: &str, step: &Step) -> bool {
        let lacks_room = !step.log.takes_more();
        if lacks_room && !self.unstored.contains(room_id) {
            self.unstored.insert(room_id.into());
        }
        lacks_room
    }

    /// Requests missing messages from all replicas if a room has held messages back for over a second, or if the disk
    /// was full. The replicas then resend even what they have sent before.
    fn ask_about_gaps(&mut self, core: &mut Core, step: &Step) {
        let rooms = &core.managed_rooms;
        self.holding.retain(|room_id, _| {
            rooms.get(room_id).is_some_and(|room| !room.hold_back_queue.is_empty())
        });
        let holding = self
            .holding
            .iter_mut()
            .filter(|(_, since)| step.now >= **since + ANTI_ENTROPY_INTERVAL);
        let overdue: Vec<RoomId> = holding
            .map(|(room_id, since)| {
                *since = step.now;
                room_id.clone()
            })
            .collect();
        let unstored = if step.log.takes_more() && step.log.fault().is_none() {
            std::mem::take(&mut self.unstored)
        } else {
            BTreeSet::new()
        };
        for room_id in overdue.into_iter().chain(unstored) {
            let clock = RoomClock { again: true, ..self.room_clock(core, &room_id) };
            let rooms = BTreeMap::from([(room_id.clone(), clock)]);
            let msg = sync(core, SyncContent::Clocks { rooms, reply: true });
            for node_id in &self.causal_multicast_handler.replication(&room_id).replicas {
                step.cm.send_to_node(node_id, &msg);
            }
        }
    }

    /// Compares the clocks of `from` with those here. Sends it what it lacks, and asks for what is missing here.
    pub(crate) fn handle_clocks(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        rooms: BTreeMap<RoomId, RoomClock>,
        reply: bool,
        step: &Step,
    ) {
        let mut answer = BTreeSet::new();
        for (room_id, theirs) in rooms.into_iter().filter(|(room_id, _)| Name::is_valid(room_id)) {
            let mine = self.room_clock(core, &room_id);
            let replicates = mine.want || core.managed_rooms.contains_key(&room_id);
            if replicates {
                let replication = self.causal_multicast_handler.replication(&room_id);
                replication.sent.entry(from.clone()).or_default().merge(&theirs.held);
                replication.held.insert(from.clone(), theirs.held.clone());
                replication.synced_by.insert(from.clone(), theirs.synced.clone());
                self.causal_multicast_handler.mark_dirty(&room_id);
            }
            if theirs.complete && self.has_false_incarnations(core, from, &room_id)
                || self.has_false_texts(core, from, &room_id, &mine, &theirs)
            {
                return;
            }
            if replicates {
                self.set_target(core, from, &room_id, &theirs.held);
            }
            if theirs.want && !theirs.held.covers(&mine.held) {
                self.send_missing(core, from, &room_id, &theirs, step);
            }
            // In a busy room some messages are always on their way from a third server. Requesting them here too would
            // fetch them twice.
            let behind = mine.want && core.is_lost(from, &theirs.held.beyond(&mine.held));
            // The answer tells it whether its texts are right.
            let asks = theirs.unconfirmed && !mine.unconfirmed && theirs.held == mine.held;
            if reply || behind || asks {
                answer.insert(room_id);
            }
        }
        self.send_room_clocks(core, from, answer, false, step);
    }

    /// Sends `to` the next batch of what it lacks, except for messages that are already on their way.
    fn send_missing(
        &mut self,
        core: &mut Core,
        to: &NodeId,
        room_id: &str,
        theirs: &RoomClock,
        step: &Step,
    ) {
        if !core.managed_rooms.contains_key(room_id) {
            return;
        }
        let replication = self.causal_multicast_handler.replication(room_id);
        let sent = replication.sent.entry(to.clone()).or_default();
        if theirs.again {
            sent.clone_from(&theirs.held);
        } else if let Some((batch, at)) = replication.batches.get(to)
            && !theirs.held.covers(batch)
            && step.now < *at + BATCH_TIMEOUT
        {
            // The last batch is still on its way. More batches would fill a slow link and block everything else.
            return;
        }
        let reader = Reader::Server { node_id: to.clone(), room_id: room_id.into() };
        if !self.log_reads.is_reading(&reader) {
            self.send_batch(core, to, room_id, &ReadMessages::new(), step);
        }
    }

    /// Sends `to` the next batch, from memory or from `read`. If its first message is only on disk, the log is read
    /// first.
    pub(crate) fn send_batch(
        &mut self,
        core: &mut Core,
        to: &NodeId,
        room_id: &str,
        read: &ReadMessages,
        step: &Step,
    ) {
        let Some(room) = core.managed_rooms.get(room_id) else { return };
        let history = &room.message_history;
        let replication = self.causal_multicast_handler.replication(room_id);
        // The link broke while the log was being read. After it reconnects, the server sends its clocks again.
        let Some(sent) = replication.sent.get(to) else { return };
        let mut places = room.message_history.lacking(sent, SYNC_BATCH_MESSAGES + 1);
        if planted::forgotten_tail() {
            places.pop();
        }
        let mut messages = Vec::new();
        let mut batch = VectorClock::new();
        let mut bytes = 0;
        let was_read = |place: usize| {
            let at = read.binary_search_by_key(&place, |(place, _)| *place).ok()?;
            Some(read[at].1.clone())
        };
        for place in &places {
            let Some(msg) = history.get(*place).or_else(|| was_read(*place)) else { break };
            bytes += msg.content.text().len();
            if messages.len() == SYNC_BATCH_MESSAGES
                || (bytes > SYNC_BATCH_BYTES && !messages.is_empty())
            {
                break;
            }
            let (origin, count) = room.message_history.stamp_at(*place);
            replication.note_sent(to, origin, count);
            batch.raise(origin, count);
            messages.push(msg);
        }
        if messages.is_empty() {
            let released = places.into_iter().filter(|place| history.get(*place).is_none());
            let mut released = released.peekable();
            if released.peek().is_some() {
                let reader = Reader::Server { node_id: to.clone(), room_id: room_id.into() };
                self.log_reads.ask(reader, history, released, step);
            }
            return;
        }
        replication.batches.insert(to.clone(), (batch, step.now));
        let more = messages.len() < places.len();
        log::debug!("sending {to} {} messages of {room_id}, more: {more}", messages.len());
        let content = SyncContent::Messages { messages, clock: room.clock.clone(), more };
        step.cm.send_to_node(to, &sync(core, content).in_room(room_id));
    }

    /// Takes a batch of missing messages from `from`, unless the disk has no room for it.
    pub(crate) fn take_batch(
        &mut self,
        core: &mut Core,
        from: &NodeId,
        room_id: &str,
        (messages, clock, more): Batch,
        step: &Step,
    ) {
        self.copy_of(core, room_id);
        if self.lacks_room_for(room_id, step) {
            return;
        }
        let Some(room) = core.managed_rooms.get_mut(room_id) else { return };
        let handler = &mut self.causal_multicast_handler;
        for msg in messages
            .into_iter()
            .filter(|msg| Name::is_valid(&msg.sender_id) && msg.room_id == room_id)
        {
            if handler.handle_chat_message(&msg, room, step) == Delivery::HeldBack {
                self.holding.entry(room_id.into()).or_insert(step.now);
            }
        }
        handler.note_held(from, room_id, &clock);
        self.sync_requests.remove(&(from.clone(), room_id.into()));
        self.sync_sources.insert((room_id.into(), from.clone()), room.clock.clone());
        self.set_target(core, from, room_id, &clock);
        if more {
            self.ask_for_missing(core, from, room_id, step);
        }
    }

    /// Sets `clock`, which `with` holds, as the target of a copy that is catching up. The first target stays, because a
    /// moving one would never be reached in a busy room.
    fn set_target(&mut self, core: &mut Core, with: &NodeId, room_id: &str, clock: &VectorClock) {
        let host = self.metadata_store.host(room_id);
        // The host's copy counts. The host itself compares with any other replica.
        if host != Some(with) && host != Some(&core.server_id) {
            return;
        }
        // A copy that receives no new messages would be long out of date when it reaches the target.
        if !self.replicas_of(core, room_id).contains(&core.server_id) {
            return;
        }
        let replication = self.causal_multicast_handler.replication(room_id);
        if !replication.caught_up && replication.target.is_none() {
            replication.target = Some(clock.clone());
            self.causal_multicast_handler.mark_dirty(room_id);
        }
    }

    /// A link to `with` came up, so messages sent while it was down may be missing here. Copies that are compared with
    /// that server have to catch up again before a joining client is shown their history.
    pub(crate) fn mark_replicas_stale(&mut self, core: &mut Core, with: &NodeId) {
        for room_id in core.managed_rooms.keys() {
            let host = self.metadata_store.host(room_id);
            if host == Some(with) || host == Some(&core.server_id) {
                let replication = self.causal_multicast_handler.replication(room_id);
                (replication.caught_up, replication.target) = (false, None);
            }
        }
    }

    /// A copy without other replicas counts as caught up, because no server can add to it.
    pub(crate) fn check_caught_up(&mut self, core: &mut Core, room_id: &str, step: &Step) {
        let started = core.has_waited(step);
        let replication = self.causal_multicast_handler.replication(room_id);
        if replication.replicas.is_empty() && started && !replication.caught_up {
            replication.caught_up = true;
            core.agenda.note_progress();
        }
    }

    /// Tells the sender of a batch when all of it is on this server's disk. A pending ACK may wait for that, and the
    /// server that stamped the messages may be gone.
    pub(crate) fn confirm_batches(&mut self, core: &mut Core, step: &Step) {
        for ((room_id, from), taken) in std::mem::take(&mut self.sync_sources) {
            let replication = self.causal_multicast_handler.replication_of(&room_id);
            if replication.is_none_or(|replication| replication.synced.covers(&taken)) {
                // Ask for nothing in return: messages would need another confirmation, and so on.
                let clock = RoomClock { want: false, ..self.room_clock(core, &room_id) };
                let rooms = BTreeMap::from([(room_id, clock)]);
                let content = SyncContent::Clocks { rooms, reply: false };
                step.cm.send_to_node(&from, &sync(core, content));
            } else {
                self.sync_sources.insert((room_id, from), taken);
            }
        }
    }

    /// Compares clocks with all replicas that are not known to be equal: once a second, and soon after a server joined
    /// or left.
    pub(crate) fn anti_entropy(&mut self, core: &mut Core, step: &Step) {
        self.ask_about_gaps(core, step);
        if step.now < self.anti_entropy_at {
            return;
        }
        let first = std::mem::take(&mut self.compared);
        let rooms = first..core.managed_rooms.len().min(first + COMPARED_MAX);
        if rooms.end < core.managed_rooms.len() {
            // The next tick continues with the other rooms.
            self.compared = rooms.end;
        } else {
            self.anti_entropy_at = step.now + ANTI_ENTROPY_INTERVAL;
        }
        let mut questions: BTreeMap<NodeId, BTreeSet<RoomId>> = BTreeMap::new();
        for (room_id, room) in core.managed_rooms.get_range(rooms.clone()).into_iter().flatten() {
            let Some(replication) = self.causal_multicast_handler.replication_of(room_id) else {
                continue;
            };
            let replicates = self.replicas_of(core, room_id).contains(&core.server_id);
            for node_id in &replication.replicas {
                let equal = replication.held.get(node_id) == Some(&room.clock)
                    && replication.synced_by.get(node_id) == Some(&room.clock)
                    && replication.texts == Texts::Confirmed;
                // A client waits until this copy was compared with the host's, even if both are equal.
                let waits = !replication.caught_up && self.wanted_rooms.contains_key(room_id);
                // A copy that is no longer a replica only has to pass on what others lack.
                if (waits || !equal) && (replicates || !replication.is_covered_by(node_id, room)) {
                    questions.entry(node_id.clone()).or_default().insert(room_id.clone());
                }
            }
        }
        for (node_id, rooms) in questions {
            self.send_room_clocks(core, &node_id, rooms, true, step);
        }
        let compared = core.managed_rooms.get_range(rooms).into_iter().flatten();
        for room_id in compared.map(|(room_id, _)| room_id.clone()).collect::<Vec<_>>() {
            self.check_caught_up(core, &room_id, step);
        }
        let now = step.now;
        self.sync_requests.retain(|_, at| now < *at + ASK_AGAIN);
        self.room_requests.retain(|_, at| now < *at + ASK_AGAIN);
    }
}
