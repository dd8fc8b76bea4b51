//! The replication state of a room: which servers hold which messages, what was shown, and which ACKs are pending.
//!
//! ```text
//!   message_history   m1 m2 m3 m4 │ m5 m6 │ m7             m1 to m4: shown, on two disks, acknowledged
//!                              synced    shown               m5, m6: shown; their ACKs are pending
//!                                                            m7: no other server is known to hold it
//! ```
//!
//! [`multicast`](crate::server::ring::multicast) defines *held*, *shown* and *acknowledged*.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use crate::domain::{Incarnation, NodeId, VectorClock};
use crate::network::ConnId;
use crate::server::core::room::Room;
use crate::server::planted;

/// With more new messages than this, clocks are compared before single messages.
const MANY_PLACES: usize = 64;

/// An acknowledgement that will be sent to a client.
#[derive(Clone, Debug)]
pub struct PendingAck {
    /// The index of the message in the room's history.
    pub place: usize,
    /// The incarnation that stamped it.
    pub origin: Incarnation,
    /// Its number among the messages of `origin`.
    pub count: u64,
    /// The session that sent the message.
    pub session: Arc<str>,
    /// The connection that the message arrived on. After a reconnect the session is shown the history, then sends the
    /// message again.
    pub conn: ConnId,
    /// The id of the message.
    pub message_id: String,
    /// What the message counts towards the limit on its client's unacknowledged bytes.
    pub bytes: usize,
}

impl PendingAck {
    /// The sort key: ACKs are sent in the order of their messages. Equal keys mean the same message of the same
    /// session.
    fn key(&self) -> (usize, ConnId) {
        (self.place, self.conn)
    }
}

/// The result of [`Replication::settle`]: what is due now.
#[derive(Debug, Default)]
pub struct Settled {
    /// The history indexes to show now, including repeats.
    pub shown: Range<usize>,
    /// The clock of the messages before `shown`. Left empty if `shown` is empty, which saves copying a clock in the
    /// common case.
    pub before: VectorClock,
    /// The acknowledgements to send now, after the messages in `shown`.
    pub acked: Vec<PendingAck>,
}

/// Whether the texts of a copy can be trusted. The log that they were read from may have been modified.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Texts {
    /// They came from clients and other servers, or match those of another server.
    #[default]
    Confirmed,
    /// They were read from the log and not compared yet.
    Read,
    /// Another server has the same messages with different texts.
    Disputed,
}

/// The replication state of a room: which servers hold which messages.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replication {
    /// The other servers that receive this room's messages.
    pub replicas: BTreeSet<NodeId>,
    /// What each other server is known to have delivered.
    pub held: BTreeMap<NodeId, VectorClock>,
    /// What each other server is known to have on disk.
    pub synced_by: BTreeMap<NodeId, VectorClock>,
    /// What is on this server's disk.
    pub synced: VectorClock,
    /// The number of history entries that were shown.
    pub shown: usize,
    /// The clock of the messages before `shown`: the position of every member here.
    pub shown_clock: VectorClock,
    /// What each other server has, or was sent on its current connection. A link keeps order, so a sent message either
    /// arrives or is forgotten together with the link.
    pub sent: BTreeMap<NodeId, VectorClock>,
    /// The clock of the last batch sent to each other server, and when it was sent. The next batch waits until that one
    /// has arrived.
    pub batches: BTreeMap<NodeId, (VectorClock, Instant)>,
    /// Whether this copy has caught up with the replica that it was first compared with.
    pub caught_up: bool,
    /// Whether this copy has caught up at least once since the start. See
    /// [`RoomClock::complete`](crate::protocol::content::RoomClock::complete).
    pub complete: bool,
    /// The clock that this copy has to reach to catch up.
    pub target: Option<VectorClock>,
    /// Whether the texts of this copy match those of the others.
    pub texts: Texts,
    /// The room's clock at this server's last stamp. The next stamp lists only what changed since.
    pub(crate) last_stamp: VectorClock,
    /// Pending acknowledgements, sorted and without duplicates.
    acks: VecDeque<PendingAck>,
}

impl Replication {
    /// Whether one of the servers `live` is known to hold message `count` of `origin`, or `live` is empty.
    fn held_elsewhere(&self, live: &BTreeSet<NodeId>, origin: &Incarnation, count: u64) -> bool {
        live.is_empty() || count_of(&self.held, live, origin) >= count
    }

    /// The number of messages of `origin` that are on this server's disk and, unless `live` is empty, on one of theirs.
    fn count_synced(&self, live: &BTreeSet<NodeId>, origin: &Incarnation) -> u64 {
        let here = self.synced.get(origin);
        if live.is_empty() { here } else { here.min(count_of(&self.synced_by, live, origin)) }
    }

    /// Message `count` of `origin` was sent to `node_id` on the current connection.
    pub(crate) fn note_sent(&mut self, node_id: &NodeId, origin: &Incarnation, count: u64) {
        if let Some(sent) = self.sent.get_mut(node_id) {
            // The entry counts messages that were sent without a gap, so after a gap it stays.
            if sent.get(origin) + 1 == count {
                sent.raise(origin, count);
            }
        }
    }

    /// Adds `ack`, unless it is already pending.
    pub(crate) fn owe(&mut self, ack: PendingAck) {
        if self.acks.back().is_none_or(|last| last.key() < ack.key()) {
            self.acks.push_back(ack);
        } else if let Err(at) = self.acks.binary_search_by_key(&ack.key(), PendingAck::key) {
            self.acks.insert(at, ack);
        }
    }

    /// The number of pending acknowledgements.
    pub(crate) fn owed(&self) -> usize {
        self.acks.len()
    }

    /// Finds what is due in `room`: messages that enough servers hold, and ACKs for messages on enough disks. `live`
    /// are the other live servers, and `mine` is this server's incarnation.
    pub(crate) fn settle(
        &mut self,
        room: &Room,
        live: &BTreeSet<NodeId>,
        mine: &Incarnation,
    ) -> Settled {
        let first = self.shown;
        let mut before = VectorClock::new();
        if room.message_history.len() - first > MANY_PLACES {
            before = self.shown_clock.clone();
            self.skip_held(room, live);
        }
        while self.shown < room.message_history.len() {
            let (origin, count) = room.message_history.stamp_at(self.shown);
            if !self.held_elsewhere(live, origin, count) {
                break;
            }
            if self.shown == first {
                before = self.shown_clock.clone();
            }
            self.shown_clock.raise(origin, count);
            self.shown += 1;
        }
        if self.target.as_ref().is_some_and(|target| room.clock.covers(target)) {
            self.target = None;
            (self.caught_up, self.complete) = (true, true);
        }
        let acked = self.take_due_acks(live, mine);
        Settled { shown: first..self.shown, before, acked }
    }

    /// Marks everything as shown that one of the servers `live` is known to hold. After a start this can be the whole
    /// history.
    fn skip_held(&mut self, room: &Room, live: &BTreeSet<NodeId>) {
        let history = &room.message_history;
        let mut held = VectorClock::new();
        for (_, clock) in self.held.iter().filter(|(node_id, _)| live.contains(*node_id)) {
            held.merge(clock);
        }
        let end = if live.is_empty() { history.len() } else { history.first_beyond(&held) };
        if end > self.shown {
            self.shown = end;
            self.shown_clock = history.clock_before(end);
        }
    }

    /// Takes the acknowledgements that are due.
    fn take_due_acks(&mut self, live: &BTreeSet<NodeId>, mine: &Incarnation) -> Vec<PendingAck> {
        let mut due = Vec::new();
        let mut others = Vec::new();
        let own_synced = self.count_synced(live, mine);
        while let Some(ack) = self.acks.pop_front() {
            let is_own = ack.origin == *mine;
            let synced = if is_own { own_synced } else { self.count_synced(live, &ack.origin) };
            let is_synced = ack.count <= synced || planted::ack_before_sync();
            if is_synced && ack.place < self.shown {
                due.push(ack);
                continue;
            }
            // This server's own messages become due in order, so the rest of them have to wait too.
            others.push(ack);
            if is_own {
                break;
            }
        }
        others.into_iter().rev().for_each(|ack| self.acks.push_front(ack));
        due
    }

    /// Whether `node_id` is known to hold everything that `room` holds here.
    pub(crate) fn is_covered_by(&self, node_id: &NodeId, room: &Room) -> bool {
        self.held.get(node_id).is_some_and(|held| held.covers(&room.clock))
    }
}

/// The most messages of `origin` that any of the servers `live` has, by `clocks`.
fn count_of(
    clocks: &BTreeMap<NodeId, VectorClock>,
    live: &BTreeSet<NodeId>,
    origin: &Incarnation,
) -> u64 {
    let theirs = clocks.iter().filter(|(node_id, _)| live.contains(*node_id));
    theirs.map(|(_, clock)| clock.get(origin)).max().unwrap_or(0)
}
