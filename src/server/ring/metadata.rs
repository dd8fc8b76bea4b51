//! Which server hosts which room: a map that the leader keeps and the others copy.
//!
//! ```text
//!   n2 ── Request lobby ─▶ n3 (leader)      n3 assigns it to the server with the fewest rooms,
//!   n1 ◀─ Update 7→8 ───── n3 ─────▶ n2     and sends only the change: from version 7 to 8.
//!   n1 ── Report v6 ─────▶ n3               n1 missed 6→7: it reports what it has,
//!   n1 ◀─ Update →8 ────── n3               and receives the whole map.
//!
//!   new leader: Collect ─▶ all, Report ◀─ all. It starts (term, 1) from all reports.
//! ```
//!
//! Promise: servers with the same version have the same map. The version of the highest term wins. A room that any
//! server still knows or holds gets a live host again.
//! Price: one message to each server per new room.
//! Leaves out: agreement before use. Two sides of a partition may give a room two hosts. When they meet, the higher
//! version wins. No message is lost, because the map holds none.
//!
//! The host of a room should be the live server with the most messages of it. So a new leader first waits for the
//! Reports of all live servers. It stops waiting when the caller's timeout ends ([`rehome`](MetadataStore::rehome)), or
//! when a client wants the room now.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use indexmap::IndexMap;

use crate::domain::ids::Name;
use crate::domain::{NodeId, RoomId, Term};
use crate::network::Transport;
use crate::protocol::content::{MetadataContent, MetadataVersion};
use crate::protocol::{Message, PeerMessage};
use crate::server::core::room::Room;

/// The state of the rest of the server at the time of a call.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// The servers that may host rooms: those that are not dead, except for the ends of a cut link.
    pub live: &'a BTreeSet<NodeId>,
    /// The term of the last election.
    pub term: Option<&'a Term>,
    /// Rooms with messages on this server's disk, and the number of messages.
    pub held: &'a dyn HeldRooms,
}

/// Rooms with messages on this server's disk. Most calls need one room, so the list of all rooms is built only on
/// request.
pub trait HeldRooms: fmt::Debug {
    /// The number of messages of `room_id`.
    fn messages(&self, room_id: &str) -> u64;

    /// All rooms with messages, and how many each has.
    fn all(&self) -> BTreeMap<RoomId, u64>;
}

impl HeldRooms for IndexMap<RoomId, Room> {
    fn messages(&self, room_id: &str) -> u64 {
        self.get(room_id).map_or(0, |room| room.message_history.len() as u64)
    }

    fn all(&self) -> BTreeMap<RoomId, u64> {
        let held = self.iter().filter(|(_, room)| !room.message_history.is_empty());
        held.map(|(room_id, room)| (room_id.clone(), room.message_history.len() as u64)).collect()
    }
}

impl HeldRooms for BTreeMap<RoomId, u64> {
    fn messages(&self, room_id: &str) -> u64 {
        self.get(room_id).copied().unwrap_or_default()
    }

    fn all(&self) -> BTreeMap<RoomId, u64> {
        self.clone()
    }
}

/// The leader's state: the reports that it received, and those it is waiting for.
#[derive(Debug)]
struct Leading {
    term: Term,
    /// The version of the map that this leader started from. A Report with a higher version overrides it.
    inherited: Option<MetadataVersion>,
    /// Rooms that were assigned a host in this term. Older maps do not change them.
    decided: BTreeSet<RoomId>,
    /// The last Report of each server: its rooms and the number of messages in each.
    holders: BTreeMap<NodeId, BTreeMap<RoomId, u64>>,
    /// Servers that have not answered the last Collect yet.
    awaiting: BTreeSet<NodeId>,
}

/// The diagram's `MetadataStore`.
#[derive(Debug)]
pub struct MetadataStore {
    /// This server.
    node: NodeId,
    room_locations: BTreeMap<RoomId, NodeId>,
    /// How many rooms each server hosts.
    hosted: BTreeMap<NodeId, usize>,
    version: Option<MetadataVersion>,
    leading: Option<Leading>,
}

impl MetadataStore {
    /// An empty map for the server `node`.
    pub fn new(node: NodeId) -> Self {
        let (room_locations, hosted) = (BTreeMap::new(), BTreeMap::new());
        Self { node, room_locations, hosted, version: None, leading: None }
    }

    /// All known rooms, with their hosts.
    pub fn room_locations(&self) -> &BTreeMap<RoomId, NodeId> {
        &self.room_locations
    }

    /// The host of a room.
    pub fn host(&self, room_id: &str) -> Option<&NodeId> {
        self.room_locations.get(room_id)
    }

    /// The version of the map; `None` before the first.
    pub fn version(&self) -> Option<&MetadataVersion> {
        self.version.as_ref()
    }

    /// Whether the leader's heartbeat announces a newer map. If so, call [`sync_with_leader`](Self::sync_with_leader).
    pub fn is_behind(&self, leaders: Option<&MetadataVersion>) -> bool {
        self.leading.is_none() && leaders > self.version.as_ref()
    }

    /// This server was elected. It asks all servers for their Reports, and starts version (`term`, 1) from them.
    /// Returns the rooms whose host changed, like the functions below.
    pub fn become_leader(&mut self, term: &Term, view: View, cm: &dyn Transport) -> Vec<RoomId> {
        if self.leading.as_ref().is_some_and(|leading| leading.term == *term) {
            return Vec::new();
        }
        let version = MetadataVersion { term: term.clone(), counter: 1 };
        self.leading = Some(Leading {
            term: term.clone(),
            inherited: self.version.replace(version),
            decided: BTreeSet::new(),
            holders: BTreeMap::new(),
            awaiting: BTreeSet::new(),
        });
        self.collect(view, cm)
    }

    /// Another server leads. From now on this one only copies the map.
    pub fn step_down(&mut self) {
        self.leading = None;
    }

    /// Leader: asks all servers which rooms they hold, after one failed or returned. When all have answered, rooms with
    /// a dead host get a live one.
    pub fn collect(&mut self, view: View, cm: &dyn Transport) -> Vec<RoomId> {
        let Some(leading) = &mut self.leading else { return Vec::new() };
        leading.awaiting = view.live.iter().filter(|id| **id != self.node).cloned().collect();
        if !leading.awaiting.is_empty() {
            let collect = MetadataContent::Collect { term: leading.term.clone() };
            cm.broadcast_to_all(&self.message(collect));
        }
        self.settle(view, cm)
    }

    /// Leader: assigns a host to every room without a live one, without waiting for missing Reports: the live server
    /// with the most messages of the room (of equals, the lowest id), or else the one with the fewest rooms.
    pub fn rehome(&mut self, view: View, cm: &dyn Transport) -> Vec<RoomId> {
        if let Some(leading) = &mut self.leading {
            leading.awaiting.clear();
        }
        self.settle(view, cm)
    }

    /// A client wants `room_id`. The leader finds a host; other servers ask `leader`. Repeated requests are harmless.
    pub fn request(
        &mut self,
        room_id: &str,
        leader: &NodeId,
        view: View,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        if self.leading.is_some() {
            let host = self.find_host(room_id, view);
            return host.map_or_else(Vec::new, |host| self.update_metadata(room_id, &host, cm));
        }
        let request = MetadataContent::Request { room_id: room_id.into() };
        cm.send_to_node(leader, &self.message(request));
        Vec::new()
    }

    /// Leader: makes `server` the host of `room_id`, and broadcasts the change if there is one.
    pub fn update_metadata(
        &mut self,
        room_id: &str,
        server: &NodeId,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        self.publish(BTreeMap::from([(room_id.into(), server.clone())]), None, cm)
    }

    /// Reports this server's rooms and its map to `leader`. The leader answers with the whole map if its version
    /// differs.
    pub fn sync_with_leader(&self, leader: &NodeId, held: &dyn HeldRooms, cm: &dyn Transport) {
        let report = MetadataContent::Report {
            held: held.all(),
            room_locations: self.room_locations.clone(),
            version: self.version.clone(),
        };
        cm.send_to_node(leader, &self.message(report));
    }

    /// Handles a METADATA_UPDATE from another server.
    pub fn handle_message(
        &mut self,
        msg: &Message<PeerMessage>,
        view: View,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        let Ok(from) = msg.sender_id.parse::<NodeId>() else { return Vec::new() };
        let PeerMessage::MetadataUpdate(content) = &msg.content else { return Vec::new() };
        if from == self.node {
            return Vec::new();
        }
        match content.clone() {
            MetadataContent::Request { room_id } => self.handle_request(&room_id, &from, view, cm),
            MetadataContent::Collect { term } => {
                // Do not report to a replaced leader that has not noticed yet: it would reassign rooms.
                let led = self.leading.as_ref().map(|leading| &leading.term);
                if Some(&term) >= view.term && Some(&term) > led {
                    self.leading = None; // Its beliefs are wanted now, not after it heard of the election.
                    self.sync_with_leader(&from, view.held, cm);
                }
                Vec::new()
            }
            MetadataContent::Report { held, room_locations, version } => {
                self.handle_report(&from, (held, room_locations, version), view, cm)
            }
            MetadataContent::Update { version, base, room_locations } => {
                self.handle_update(&from, (version, base, room_locations), view, cm)
            }
        }
    }

    fn handle_request(
        &mut self,
        room_id: &str,
        from: &NodeId,
        view: View,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        let Some(leading) = self.leading.as_ref().filter(|_| Name::is_valid(room_id)) else {
            return Vec::new(); // The asker repeats it, to the leader that it knows by then.
        };
        if self.live_host(room_id, view).is_some() {
            // The sender missed an Update. Collect and merge its map before replacing it.
            let collect = MetadataContent::Collect { term: leading.term.clone() };
            cm.send_to_node(from, &self.message(collect));
            return Vec::new();
        }
        let host = self.find_host(room_id, view);
        host.map_or_else(Vec::new, |host| self.update_metadata(room_id, &host, cm))
    }

    fn handle_report(
        &mut self,
        from: &NodeId,
        (held, mut believed, version): Report,
        view: View,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        let Some(leading) = &mut self.leading else { return Vec::new() };
        if version > self.version {
            return Vec::new(); // A later leader's map: this one is about to learn of it.
        }
        let is_current = version == self.version;
        // A version of this term is an older state of this very map. It adds nothing.
        let is_earlier_leaders = version.as_ref().is_some_and(|v| v.term < leading.term);
        let knows_better = is_earlier_leaders && version > leading.inherited;
        if knows_better {
            leading.inherited = version;
        }
        believed.retain(|room_id, _| {
            Name::is_valid(room_id)
                && !leading.decided.contains(room_id)
                && (knows_better || !self.room_locations.contains_key(room_id))
        });
        let held = held.into_iter().filter(|(room_id, _)| Name::is_valid(room_id));
        leading.holders.insert(from.clone(), held.collect());
        leading.awaiting.remove(from);

        let taken_over: BTreeSet<RoomId> = believed.keys().cloned().collect();
        let mut changed = self.publish(believed, Some(from), cm);
        if let Some(leading) = &mut self.leading {
            // Hosts taken over from a Report are not final: a Report with a higher version may override them.
            leading.decided.retain(|room_id| !taken_over.contains(room_id));
        }
        if changed.is_empty() && !is_current {
            self.send_whole(from, cm);
        }
        changed.extend(self.settle(view, cm));
        changed
    }

    fn handle_update(
        &mut self,
        from: &NodeId,
        (version, base, mut update): Update,
        view: View,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        // Stale: older than this map, or from a replaced leader.
        if self.version.as_ref() >= Some(&version) || view.term > Some(&version.term) {
            return Vec::new();
        }
        if base.is_some() && base != self.version {
            self.sync_with_leader(from, view.held, cm);
            return Vec::new();
        }
        self.leading = None; // Only a later leader's version can be higher than a leader's own.
        update.retain(|room_id, _| Name::is_valid(room_id));
        let moved = update.iter().filter(|(room_id, host)| self.host(room_id) != Some(host));
        let mut changed: Vec<RoomId> = moved.map(|(room_id, _)| room_id.clone()).collect();
        if base.is_none() {
            changed
                .extend(self.room_locations.keys().filter(|r| !update.contains_key(*r)).cloned());
            self.room_locations.clear();
            self.hosted.clear();
        }
        self.locate(update);
        self.version = Some(version);
        changed
    }

    /// Leader: once all Reports are in, assigns hosts to all rooms without a live one.
    fn settle(&mut self, view: View, cm: &dyn Transport) -> Vec<RoomId> {
        let Some(leading) = &mut self.leading else { return Vec::new() };
        leading.awaiting.retain(|id| view.live.contains(id));
        if !leading.awaiting.is_empty() {
            return Vec::new();
        }
        let held = view.held.all();
        let reports = self.leading.iter().flat_map(|leading| leading.holders.values());
        let known = reports.flat_map(BTreeMap::keys);
        let known = known.chain(held.keys()).chain(self.room_locations.keys());
        let orphans: BTreeSet<RoomId> =
            known.filter(|room_id| self.live_host(room_id, view).is_none()).cloned().collect();
        let mut changes = BTreeMap::new();
        let mut load = self.load(view.live);
        for room_id in orphans {
            let host = self.best_holder(&room_id, view).or_else(|| least_loaded(&load));
            let Some(host) = host else { continue };
            *load.entry(host.clone()).or_default() += 1;
            changes.insert(room_id, host);
        }
        self.publish(changes, None, cm)
    }

    /// The host of `room_id`, if it is live.
    fn live_host(&self, room_id: &str, view: View) -> Option<&NodeId> {
        self.host(room_id).filter(|host| view.live.contains(*host))
    }

    /// Leader: the live host of `room_id`, or the best new host.
    fn find_host(&self, room_id: &str, view: View) -> Option<NodeId> {
        let host = self.live_host(room_id, view).cloned();
        host.or_else(|| self.best_holder(room_id, view))
            .or_else(|| least_loaded(&self.load(view.live)))
    }

    /// The live server with the most messages of a room. Of equals, the lowest id.
    fn best_holder(&self, room_id: &str, view: View) -> Option<NodeId> {
        let reported = self.leading.iter().flat_map(|leading| &leading.holders);
        let reported = reported.filter(|(id, _)| **id != self.node && view.live.contains(*id));
        let reported = reported.filter_map(|(id, held)| Some((id, *held.get(room_id)?)));
        let here = Some((&self.node, view.held.messages(room_id))).filter(|(_, held)| *held > 0);
        let best = reported.chain(here).min_by_key(|&(id, messages)| (Reverse(messages), id));
        best.map(|(id, _)| id.clone())
    }

    /// The number of rooms that each live server hosts.
    fn load(&self, live: &BTreeSet<NodeId>) -> BTreeMap<NodeId, usize> {
        let rooms_of = |id: &NodeId| self.hosted.get(id).copied().unwrap_or_default();
        live.iter().map(|id| (id.clone(), rooms_of(id))).collect()
    }

    /// Records the hosts of these rooms.
    fn locate(&mut self, rooms: BTreeMap<RoomId, NodeId>) {
        for (room_id, host) in rooms {
            *self.hosted.entry(host.clone()).or_default() += 1;
            let former = self.room_locations.insert(room_id, host);
            if let Some(hosted) = former.and_then(|former| self.hosted.get_mut(&former)) {
                *hosted -= 1;
            }
        }
    }

    /// Leader: applies `update` as the next version and broadcasts it. `reporter` is not at the base version, so it is
    /// sent the whole map first, and then ignores the broadcast.
    fn publish(
        &mut self,
        mut update: BTreeMap<RoomId, NodeId>,
        reporter: Option<&NodeId>,
        cm: &dyn Transport,
    ) -> Vec<RoomId> {
        update.retain(|room_id, host| self.host(room_id) != Some(host));
        let (Some(leading), Some(version)) = (&mut self.leading, &mut self.version) else {
            return Vec::new();
        };
        if update.is_empty() {
            return Vec::new();
        }
        let base = version.clone();
        version.counter = version.counter.saturating_add(1);
        let changed: Vec<RoomId> = update.keys().cloned().collect();
        leading.decided.extend(changed.iter().cloned());
        let version = version.clone();
        self.locate(update.clone());
        let update = MetadataContent::Update { version, base: Some(base), room_locations: update };
        if let Some(reporter) = reporter {
            self.send_whole(reporter, cm);
        }
        cm.broadcast_to_all(&self.message(update));
        changed
    }

    fn send_whole(&self, to: &NodeId, cm: &dyn Transport) {
        let Some(version) = self.version.clone() else { return };
        let room_locations = self.room_locations.clone();
        let update = MetadataContent::Update { version, base: None, room_locations };
        cm.send_to_node(to, &self.message(update));
    }

    fn message(&self, content: MetadataContent) -> Message<PeerMessage> {
        Message::new(self.node.as_str(), PeerMessage::MetadataUpdate(content))
    }
}

/// The rooms held, the sender's map, and the version of that map.
type Report = (BTreeMap<RoomId, u64>, BTreeMap<RoomId, NodeId>, Option<MetadataVersion>);
/// The version, its base, and the locations.
type Update = (MetadataVersion, Option<MetadataVersion>, BTreeMap<RoomId, NodeId>);

/// The live server with the fewest rooms. Of equals, the lowest id.
fn least_loaded(load: &BTreeMap<NodeId, usize>) -> Option<NodeId> {
    load.iter().min_by_key(|(_, rooms)| **rooms).map(|(id, _)| id.clone())
}

#[cfg(test)]
mod tests;
