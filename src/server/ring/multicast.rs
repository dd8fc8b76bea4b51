//! Causal multicast among the replicas of a room: every member sees a question before its answer.
//!
//! ```text
//!   n1 ──(1) stamp {n1:1} ─┬──▶ n2   ready: deliver, log, confirm to n1
//!      client's CHAT       └──▶ n3   not ready: hold back, ask for what is missing
//!   n1 ◀──(2) held 1 ──────── n2     two servers hold it: n1 shows it to its members
//!   n1 ◀──(3) synced 1 ────── n2     on two disks: n1 acknowledges it
//! ```
//!
//! The server that a client is connected to stamps its message with the room's vector clock and sends it to the other
//! replicas. The stamp lists only the entries that changed since that server's previous message, which is delivered
//! first anyway. A replica delivers a message when it has delivered everything that the sender had seen
//! ([`VectorClock::is_causally_ready`]). Until then it holds the message back.
//!
//! **Held, shown, acknowledged.** A replica *holds* a message when it has delivered it, and so also everything that the
//! message depends on. What a client has seen must survive the crash of the server that showed it. So a message is
//! *shown* when min(2, live) servers hold it, in the order of delivery. It is *acknowledged* when it was shown and is
//! on min(2, live) disks.
//!
//! **Repair.** SYNC compares clocks and sends the messages that the other replica lacks
//! ([`sync`](crate::server::ring::sync)).
//!
//! Promise: causal order per room; no acknowledged message is lost while servers fail one at a time.
//! Price: with r replicas, r - 1 messages, and two small confirmations from each other replica, batched per step; one
//! clock entry per incarnation.
//! Leaves out: one order for concurrent messages. Two replicas may show them in different orders.
//!
//! Source: the class diagram, `CausalMulticastHandler`; Birman, Schiper and Stephenson (1991).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem;
use std::ops::Range;

use indexmap::IndexMap;

use crate::domain::{Incarnation, NodeId, RoomId, VectorClock};
use crate::network::Transport;
use crate::protocol::content::{Held, HeldCount};
use crate::protocol::stamped_chat::ChatBody;
use crate::protocol::{Chat, Frame, Message, PeerMessage, StampedChat};
use crate::server::core::room::Room;
use crate::server::planted;
use crate::server::ring::replication::{PendingAck, Replication, Settled, Texts};
use crate::server::step::Step;
use crate::storage::LogIndex;

/// The most messages that one room holds back. Further ones are dropped, and SYNC fetches them again.
pub(crate) const HOLD_BACK_MAX: usize = 10_000;

/// The most rooms in one confirmation, so that it fits a frame.
const CONFIRMED_MAX: usize = 1_000;

/// The result of handling a stamped message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// Delivered, perhaps together with held-back messages that waited for it.
    Delivered,
    /// Held back until the messages that it depends on are delivered.
    HeldBack,
    /// It was a duplicate, or has no valid stamp.
    Ignored,
}

/// Consecutive messages of one room, which are also consecutive in the log.
#[derive(Debug)]
struct Run {
    room_id: RoomId,
    /// The log index of the first message.
    first: LogIndex,
    /// Their indexes in the room's history.
    places: Range<usize>,
}

/// Stamps, orders and replicates the messages of all rooms of one server.
#[derive(Debug)]
pub struct CausalMulticastHandler {
    /// The current incarnation of this server.
    incarnation: Incarnation,
    /// The replication state of each room here.
    replication: IndexMap<RoomId, Replication>,
    /// Messages that were appended to the log and are not synced yet, in log order.
    unsynced: VecDeque<Run>,
    /// A buffer for the JSON of the message that is being delivered.
    json: Vec<u8>,
    /// The last stamp made here. It is reused for the next one, which mostly differs only in its count.
    stamp: VectorClock,
    /// About how many bytes of synced messages stay in memory. Each room has an equal share; it reads older ones from disk.
    tail_bytes: usize,
    /// Rooms that changed since they were last settled.
    touched: BTreeSet<RoomId>,
    /// Rooms with messages that were delivered or synced since the last confirmation, by their origin.
    to_confirm: RoomsOf,
}

/// Rooms, by the origin of their messages.
type RoomsOf = BTreeMap<Incarnation, BTreeSet<RoomId>>;

impl CausalMulticastHandler {
    /// A handler that stamps messages as `incarnation` and keeps about `tail_bytes` bytes of synced messages in memory.
    pub fn new(incarnation: Incarnation, tail_bytes: usize) -> Self {
        Self {
            incarnation,
            replication: IndexMap::new(),
            unsynced: VecDeque::new(),
            json: Vec::new(),
            stamp: VectorClock::new(),
            tail_bytes,
            touched: BTreeSet::new(),
            to_confirm: BTreeMap::new(),
        }
    }

    /// The replication state of `room_id`. Created if the room is new.
    pub(crate) fn replication(&mut self, room_id: &str) -> &mut Replication {
        if !self.replication.contains_key(room_id) {
            self.replication.insert(room_id.into(), Replication::default());
        }
        // Inserted above when it was missing.
        self.replication.get_mut(room_id).expect("just made")
    }

    /// The replication state of `room_id`, if there is a copy of it here.
    pub(crate) fn replication_of(&self, room_id: &str) -> Option<&Replication> {
        self.replication.get(room_id)
    }

    /// Drops the replication state of `room_id`.
    pub(crate) fn drop_room(&mut self, room_id: &str) {
        self.replication.swap_remove(room_id);
        self.unsynced.retain(|run| run.room_id != room_id);
        self.to_confirm.retain(|_, rooms| {
            rooms.remove(room_id);
            !rooms.is_empty()
        });
    }

    /// Marks `room_id` as changed, so that it is settled.
    pub(crate) fn mark_dirty(&mut self, room_id: &str) {
        if !self.touched.contains(room_id) {
            self.touched.insert(room_id.into());
        }
    }

    /// Takes the set of rooms that changed.
    pub(crate) fn take_dirty(&mut self) -> BTreeSet<RoomId> {
        mem::take(&mut self.touched)
    }

    /// `rooms` was recovered from this server's log. All of it is already synced, so nothing is logged or sent.
    pub fn recovered(&mut self, rooms: &mut IndexMap<RoomId, Room>) {
        for (room_id, room) in rooms {
            let replication = self.replication(room_id);
            (replication.synced, replication.texts) = (room.clock.clone(), Texts::Read);
            self.mark_dirty(room_id);
        }
    }

    /// Stamps a new message of `session` as the next one of this incarnation, and delivers it in `room`. `timestamp` is
    /// in milliseconds since 1970. Returns its index in the room's history.
    pub fn publish(
        &mut self,
        msg: &Chat,
        session: &str,
        timestamp: u64,
        room: &mut Room,
        step: &Step,
    ) -> Option<usize> {
        let origin = self.incarnation.clone();
        let count = self.next_stamp(&origin, room);
        let vector_clock = mem::take(&mut self.stamp);
        let stamped = StampedChat {
            message_id: msg.message_id,
            sender_id: msg.sender_id,
            room_id: msg.room_id,
            content: ChatBody::Text(msg.text),
            origin: &origin,
            count,
            vector_clock: &vector_clock,
            session: Some(session),
            timestamp: Some(timestamp),
        };
        // A message stamped here is always ready: it depends only on messages delivered here.
        let place = self.deliver_and_multicast(&stamped, room, step);
        self.stamp = vector_clock;
        self.check_queue_recursively(room, (origin, count), step);
        place
    }

    /// Sets `self.stamp` for the next message in `room` of `origin`, which is this incarnation. Returns the count of
    /// that message.
    fn next_stamp(&mut self, origin: &Incarnation, room: &Room) -> u64 {
        let mut stamp = mem::take(&mut self.stamp);
        let replication = self.replication(&room.room_id);
        if room.clock.timestamps.iter().any(|(other, n)| *n > replication.last_stamp.get(other)) {
            stamp = room.clock.beyond(&replication.last_stamp);
            replication.last_stamp.merge(&room.clock);
        } else if stamp.timestamps.len() > 1 {
            stamp = VectorClock::new();
        }
        // `last_stamp` now covers the room's clock.
        let count = replication.last_stamp.increment(origin);
        stamp.timestamps.insert(origin.clone(), count);
        self.stamp = stamp;
        count
    }

    /// Handles a stamped message: delivers it and the held-back messages that it releases, or holds it back.
    pub fn handle_chat_message(&mut self, msg: &Message, room: &mut Room, step: &Step) -> Delivery {
        let Some(chat) = StampedChat::of(msg) else { return Delivery::Ignored };
        if chat.count <= room.clock.get(chat.origin) {
            return Delivery::Ignored;
        }
        if is_ready(msg, room) {
            let stamp = (chat.origin.clone(), chat.count);
            self.deliver_and_multicast(&chat, room, step);
            self.check_queue_recursively(room, stamp, step);
            return Delivery::Delivered;
        }
        if room.hold_back_queue.len() < HOLD_BACK_MAX {
            room.hold_back_queue.push(msg.clone(), &room.clock);
        }
        Delivery::HeldBack
    }

    /// Delivers a ready message: adds it to the history and the log. If it was stamped here, it is sent to the other
    /// replicas, otherwise confirmed to its origin. Returns its index in the history.
    pub(crate) fn deliver_and_multicast(
        &mut self,
        chat: &StampedChat,
        room: &mut Room,
        step: &Step,
    ) -> Option<usize> {
        let mut json = mem::take(&mut self.json);
        let place = room.add_message(chat, &chat.write(&mut json));
        if let Some(place) = place {
            let index = step.log.append_json(&json);
            room.message_history.wrote(index);
            self.note_unsynced(&room.room_id, index, place);
            self.mark_dirty(&room.room_id);
            if *chat.origin == self.incarnation {
                self.multicast(chat, &json, step.cm);
            } else {
                owe_confirmation(&mut self.to_confirm, &room.room_id, chat.origin);
            }
        }
        self.json = json;
        place
    }

    /// Notes that the message at `place` of `room_id` was appended to the log as `index`.
    fn note_unsynced(&mut self, room_id: &str, index: LogIndex, place: usize) {
        if let Some(run) = self.unsynced.back_mut()
            && run.places.end == place
            && run.first + run.places.len() as LogIndex == index
            && run.room_id == room_id
        {
            run.places.end += 1;
            return;
        }
        let places = place..place + 1;
        self.unsynced.push_back(Run { room_id: room_id.into(), first: index, places });
    }

    /// Delivers the held-back messages that the delivery of `stamp` made ready, then those that these make ready, and
    /// so on.
    pub(crate) fn check_queue_recursively(
        &mut self,
        room: &mut Room,
        stamp: (Incarnation, u64),
        step: &Step,
    ) {
        if room.hold_back_queue.is_empty() {
            return;
        }
        let mut delivered = vec![stamp];
        while let Some((origin, count)) = delivered.pop() {
            for msg in room.hold_back_queue.release(&origin, count) {
                let Some(chat) = StampedChat::of(&msg) else { continue };
                if is_ready(&msg, room) {
                    delivered.push((chat.origin.clone(), chat.count));
                    self.deliver_and_multicast(&chat, room, step);
                } else if chat.count > room.clock.get(chat.origin) {
                    room.hold_back_queue.push(msg, &room.clock);
                }
            }
        }
    }

    /// Sends a stamped message to the other replicas of its room. `json` is its form in the log.
    pub fn multicast(&mut self, msg: &StampedChat, json: &[u8], cm: &dyn Transport) {
        let Some(replication) = self.replication.get_mut(msg.room_id) else { return };
        if replication.replicas.is_empty() {
            return;
        }
        let frame = Frame::from(json);
        let replicas = mem::take(&mut replication.replicas);
        for node_id in &replicas {
            cm.send_frame_to_node(node_id, &frame);
            replication.note_sent(node_id, msg.origin, msg.count);
        }
        replication.replicas = replicas;
    }

    /// Adds acknowledgements that will be due for messages of `room_id`.
    pub(crate) fn add_pending_acks(
        &mut self,
        room_id: &str,
        acks: impl IntoIterator<Item = PendingAck>,
    ) {
        let replication = self.replication(room_id);
        acks.into_iter().for_each(|ack| replication.owe(ack));
        self.mark_dirty(room_id);
    }

    /// The number of acknowledgements that clients in `room_id` are still waiting for.
    pub(crate) fn count_pending_acks(&self, room_id: &str) -> usize {
        self.replication.get(room_id).map_or(0, Replication::owed)
    }

    /// Takes the next range of messages whose records are at or below `index`.
    fn take_synced(&mut self, index: LogIndex) -> Option<Run> {
        let run = self.unsynced.front_mut()?;
        let records = (index + 1).checked_sub(run.first).filter(|records| *records > 0)?;
        let count = usize::try_from(records).unwrap_or(usize::MAX);
        if count >= run.places.len() {
            return self.unsynced.pop_front();
        }
        let places = run.places.start..run.places.start + count;
        let taken = Run { room_id: run.room_id.clone(), first: run.first, places };
        (run.first, run.places.start) = (index + 1, taken.places.end);
        Some(taken)
    }

    /// The log is synced up to `index`.
    pub fn on_synced(&mut self, index: LogIndex, rooms: &mut IndexMap<RoomId, Room>) {
        let bytes_max = self.tail_bytes / rooms.len().max(1);
        while let Some(run) = self.take_synced(index) {
            let Some(room) = rooms.get_mut(&run.room_id) else { continue };
            let mut replication = self.replication.get_mut(&run.room_id);
            for (origin, count) in room.message_history.last_stamps(run.places.clone()) {
                if let Some(replication) = &mut replication {
                    replication.synced.raise(origin, count);
                }
                if *origin != self.incarnation {
                    owe_confirmation(&mut self.to_confirm, &run.room_id, origin);
                }
            }
            // Members will soon need the messages that they were not shown yet.
            let shown = replication.map_or(usize::MAX, |replication| replication.shown);
            room.message_history.release(run.places.end.min(shown), bytes_max);
            self.mark_dirty(&run.room_id);
        }
    }

    /// `node_id` has delivered the messages of `room_id` that `clock` covers.
    pub(crate) fn note_held(&mut self, node_id: &NodeId, room_id: &str, clock: &VectorClock) {
        self.replication(room_id).held.entry(node_id.clone()).or_default().merge(clock);
        self.mark_dirty(room_id);
    }

    /// `node_id` reports how many of this server's messages it has delivered and synced.
    pub(crate) fn handle_held(&mut self, node_id: &NodeId, Held { origin, rooms }: &Held) {
        for (room_id, count) in rooms {
            let Some(replication) = self.replication.get_mut(room_id) else { continue };
            replication.held.entry(node_id.clone()).or_default().raise(origin, count.held);
            replication.synced_by.entry(node_id.clone()).or_default().raise(origin, count.synced);
            self.mark_dirty(room_id);
        }
    }

    /// Forgets what `node_id` held: it may return without it.
    ///
    /// A copy that was catching up is compared again. Perhaps no other server has the messages that it waited for, and
    /// clients could never join the room.
    pub(crate) fn forget_node(&mut self, node_id: &NodeId) {
        for replication in self.replication.values_mut() {
            replication.target = None;
            replication.held.remove(node_id);
            replication.sent.remove(node_id);
            replication.batches.remove(node_id);
            replication.synced_by.remove(node_id);
        }
    }

    /// What is due in `room`. `live` are the other live servers.
    pub fn settle(&mut self, room: &Room, live: &BTreeSet<NodeId>) -> Settled {
        let replication = self.replication.get_mut(&room.room_id);
        replication
            .map_or_else(Settled::default, |known| known.settle(room, live, &self.incarnation))
    }

    /// Confirms the messages that were delivered and synced since the last call to the servers that stamped them.
    pub(crate) fn send_confirmations(
        &mut self,
        rooms: &IndexMap<RoomId, Room>,
        me: &NodeId,
        step: &Step,
    ) {
        for (origin, confirmed) in mem::take(&mut self.to_confirm) {
            let count_in = |room_id: &RoomId| {
                let (room, known) = (rooms.get(room_id)?, self.replication.get(room_id)?);
                let (held, synced) = (room.clock.get(&origin), known.synced.get(&origin));
                Some(HeldCount { held, synced })
            };
            let mut counts = confirmed.into_iter().filter_map(|room_id| {
                let count = count_in(&room_id)?;
                Some((room_id, count))
            });
            loop {
                let rooms: BTreeMap<_, _> = counts.by_ref().take(CONFIRMED_MAX).collect();
                if rooms.is_empty() {
                    break;
                }
                let held = Held { origin: origin.clone(), rooms };
                let msg = Message::new(me.as_str(), PeerMessage::Held(held));
                step.cm.send_to_node(&origin.node_id(), &msg);
            }
        }
    }
}

/// Notes that messages of `origin` in `room_id` have to be confirmed.
fn owe_confirmation(to_confirm: &mut RoomsOf, room_id: &str, origin: &Incarnation) {
    let rooms = match to_confirm.get_mut(origin) {
        Some(rooms) => rooms,
        None => to_confirm.entry(origin.clone()).or_default(),
    };
    if !rooms.contains(room_id) {
        rooms.insert(room_id.into());
    }
}

fn is_ready(msg: &Message, room: &Room) -> bool {
    match (&msg.origin, &msg.vector_clock) {
        (Some(origin), Some(stamp)) if planted::no_hold_back() => {
            stamp.get(origin) == room.clock.get(origin) + 1
        }
        (Some(origin), Some(stamp)) => room.clock.is_causally_ready(stamp, origin),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::transport::Outbox;
    use crate::protocol::RecordType;
    use crate::storage::MemoryLog;
    use crate::testing::start;

    /// The first message of `n2` in `room_id`.
    fn chat(room_id: &str) -> Message {
        let mut msg = Message::of(RecordType::Chat, "alice").with_id("a-1").in_room(room_id);
        msg.content = "hello".into();
        msg.session = Some("s".into());
        msg.origin = Some("n2.1-0000".into());
        let mut clock = VectorClock::new();
        clock.raise(&"n2.1-0000".into(), 1);
        msg.vector_clock = Some(clock);
        msg
    }

    #[test]
    fn rooms_are_confirmed_together_as_many_as_fit_a_frame() {
        let (cm, log) = (Outbox::new(), MemoryLog::default());
        let step = Step { now: start(), wall_ms: 0, cm: &cm, log: &log, trace: None };
        let mut handler = CausalMulticastHandler::new("n1.1-0000".into(), 1 << 20);
        let mut rooms = IndexMap::new();
        for at in 0..CONFIRMED_MAX + 2 {
            let room_id = RoomId::from(format!("room{at:04}"));
            let mut room = Room::new(&*room_id);
            let delivery = handler.handle_chat_message(&chat(&room_id), &mut room, &step);
            assert_eq!(delivery, Delivery::Delivered);
            handler.replication(&room_id);
            rooms.insert(room_id, room);
        }
        handler.send_confirmations(&rooms, &"n1".into(), &step);
        handler.send_confirmations(&rooms, &"n1".into(), &step);
        let sent = cm.take_to_nodes();
        let held = sent.iter().map(|(to, msg)| {
            assert_eq!(to.as_ref(), Some(&"n2".into()));
            msg.content.parse::<Held>().unwrap()
        });
        let held: Vec<Held> = held.collect();
        let lens: Vec<usize> = held.iter().map(|held| held.rooms.len()).collect();
        assert_eq!(lens, [CONFIRMED_MAX, 2]);
        assert_eq!(held[1].origin, "n2.1-0000".into());
        assert_eq!(held[1].rooms["room1001"], HeldCount { held: 1, synced: 0 });
    }
}
