//! Detects failed servers and clients by heartbeats and timeouts.
//!
//! ```text
//!            neighbour                every interval; dead after one timeout
//!   n1 ◀────────────────────▶ n2      The same between the leader and every other server.
//!    ◀ · · · · · · · · · · ▶ n4       The others: every 4th interval; dead after four timeouts.
//!
//!   heard ──▶ Alive ──half the timeout──▶ Suspect ──the whole──▶ Dead ──heard──▶ Alive
//! ```
//!
//! Promise: a silent server is declared dead by its neighbours and the leader within one timeout, and by all others
//! within four. A server that is heard in time is never declared dead, not even by one that was suspended.
//! Price: less than `n * (n + 11) / 4` heartbeats an interval on average.
//! Leaves out: agreement. Two servers may disagree about a third for a while.
//!
//! Each server judges only by what it hears itself. Otherwise one server with a bad link, or one that was suspended,
//! would exclude a healthy server for all. A server that really died falls silent for all of them anyway.
//!
//! The detector only judges. [`ServerNode`](crate::server) acts on the [`DetectorEvent`]s. That is why `check_timeouts`
//! and `on_failure_detected` have no parameter `cm`, unlike in the class diagram.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use indexmap::IndexMap;

use crate::domain::fast_map::FastHash;
use crate::domain::{NodeId, Term};
use crate::network::Transport;
use crate::protocol::content::{Heartbeat, Liveness, MetadataVersion, StorageStatus};
use crate::protocol::{Message, PeerMessage};
use crate::server::planted;
use crate::server::settings::DetectorTiming;

/// Servers that are not near get only every fourth heartbeat, and four times the timeout.
const FAR: u32 = 4;

/// What a timer watches: the class diagram's `type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerType {
    /// Another server; its timer's id is the node id.
    Server,
    /// A client; its timer's id is the session.
    Client,
}

/// What this server reports about itself in its heartbeats. Other parts of the server set these fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnStatus {
    /// See [`Hello::synced`](crate::protocol::content::Hello::synced).
    pub synced: Option<u64>,
    /// See [`Heartbeat::kept`].
    pub kept: Option<(u64, u64)>,
    /// See [`Heartbeat::storage`].
    pub storage: Option<StorageStatus>,
    /// See [`Heartbeat::clock_ms`].
    pub clock_ms: Option<u64>,
    /// Whether the disk is full.
    pub is_full: bool,
}

/// What the detector found. The caller acts on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DetectorEvent {
    /// The server has been silent for half its timeout.
    Suspected(NodeId),
    /// The server has been silent for its whole timeout: remove it from the ring.
    Failed(NodeId),
    /// A suspect or dead server was heard again.
    Recovered(NodeId),
    /// The client of this session has been silent for a while: send it a HEARTBEAT.
    ClientSilent(String),
    /// The client of this session did not answer the HEARTBEAT either: close its connection. Its timer was removed.
    ClientFailed(String),
}

#[derive(Debug)]
pub(crate) struct ServerTimer {
    /// The start of the silence: when the server was last heard, or when the timer was restarted.
    since: Instant,
    heard: Option<Instant>,
    state: Liveness,
}

#[derive(Debug)]
pub(crate) struct ClientTimer {
    since: Instant,
    /// Whether `ClientSilent` was reported for this silence.
    asked: bool,
    /// An earlier deadline for the client, set because another client wants its name.
    doubted: Option<Instant>,
    /// Its place in `clients_due`.
    due: Instant,
}

impl ClientTimer {
    /// When the client has to be asked, or given up, if it stays silent.
    fn deadline(&self, timing: &DetectorTiming) -> Instant {
        let next = if self.asked { timing.client_timeout } else { timing.client_heartbeat_after };
        let deadline = self.since + next.min(timing.client_timeout);
        self.doubted.map_or(deadline, |doubted| doubted.min(deadline))
    }
}

/// The diagram's `FailureDetector`: one timer for each server and for each client of this server.
#[derive(Debug)]
pub struct FailureDetector {
    /// This server, which is never watched. The diagram's `Node`.
    pub(crate) node: NodeId,
    timing: DetectorTiming,
    pub(crate) server_timers: BTreeMap<NodeId, ServerTimer>,
    pub(crate) client_timers: IndexMap<String, ClientTimer, FastHash>,
    /// Each client, with a time before which its timer does not expire. A check skips the others: there may be tens of thousands.
    clients_due: BTreeSet<(Instant, String)>,
    neighbors: BTreeSet<NodeId>,
    leader: Option<NodeId>,
    /// The number of heartbeats sent so far. Every [`FAR`]th goes to all servers.
    beats: u32,
    last_check: Option<Instant>,
    /// What this server reports about itself in its heartbeats.
    pub(crate) own_status: OwnStatus,
}

impl FailureDetector {
    /// A detector for the server `node` that watches no others yet.
    pub fn new(node: NodeId, timing: DetectorTiming) -> Self {
        Self {
            node,
            timing,
            server_timers: BTreeMap::new(),
            client_timers: IndexMap::default(),
            clients_due: BTreeSet::new(),
            neighbors: BTreeSet::new(),
            leader: None,
            beats: 0,
            last_check: None,
            own_status: OwnStatus::default(),
        }
    }

    /// Restarts all timers: silence counts from `now`. The verdicts do not change.
    pub fn start_monitoring(&mut self, now: Instant) {
        self.last_check = Some(now);
        for timer in self.server_timers.values_mut() {
            timer.since = now;
        }
        for timer in self.client_timers.values_mut() {
            (timer.since, timer.doubted) = (now, None);
        }
    }

    /// Starts to watch a server that has not been heard yet. Does nothing if it is watched already.
    pub fn watch(&mut self, id: &NodeId, now: Instant) {
        if *id != self.node && !self.server_timers.contains_key(id) {
            let timer = ServerTimer { since: now, heard: None, state: Liveness::Alive };
            self.server_timers.insert(id.clone(), timer);
        }
    }

    /// Sets which servers are near. One that becomes near starts with a fresh timer, because it has been sending fewer
    /// heartbeats until now.
    pub fn set_near(&mut self, neighbors: BTreeSet<NodeId>, leader: Option<&NodeId>, now: Instant) {
        let far: Vec<NodeId> =
            self.server_timers.keys().filter(|id| !self.is_near(id)).cloned().collect();
        self.neighbors = neighbors;
        self.leader = leader.cloned();
        for id in far {
            let near = self.is_near(&id);
            if let Some(timer) = self.server_timers.get_mut(&id).filter(|_| near) {
                timer.since = now;
            }
        }
    }

    /// Whether the short timeout applies to `id`. The leader is near to every server, and every server to the leader.
    /// So both ends of a pair agree on how often they send heartbeats.
    fn is_near(&self, id: &NodeId) -> bool {
        self.neighbors.contains(id)
            || self.leader.as_ref().is_some_and(|leader| leader == id || *leader == self.node)
    }

    /// Sends one heartbeat: to near servers on every call, to the others on every fourth. Dead servers are among the
    /// others, so that both ends notice when the network has healed. `metadata` is the version of the map of rooms, in
    /// a design that has one.
    pub fn send_heartbeat(
        &mut self,
        cm: &dyn Transport,
        metadata: Option<MetadataVersion>,
        term: Option<&Term>,
    ) {
        self.send_beat(cm, self.heartbeat(metadata, term));
    }

    /// The content of the next heartbeat.
    pub(crate) fn heartbeat(
        &self,
        metadata: Option<MetadataVersion>,
        term: Option<&Term>,
    ) -> Heartbeat {
        let OwnStatus { synced, kept, storage, clock_ms, is_full } = self.own_status.clone();
        let term = term.cloned();
        Heartbeat {
            term,
            metadata,
            synced,
            kept,
            storage,
            clock_ms,
            disk_full: is_full,
            ..Heartbeat::default()
        }
    }

    /// [`send_heartbeat`](Self::send_heartbeat) with a content that a design has extended.
    pub(crate) fn send_beat(&mut self, cm: &dyn Transport, beat: Heartbeat) {
        let msg = Message::new(self.node.as_str(), PeerMessage::Heartbeat(beat.into()));
        let everyone = self.beats.is_multiple_of(FAR);
        self.beats = self.beats.wrapping_add(1);
        for (id, timer) in &self.server_timers {
            if everyone || (self.is_near(id) && timer.state != Liveness::Dead) {
                cm.send_to_node(id, &msg);
            }
        }
    }

    /// The diagram's `resetTimer`: `id` was heard at `now`. Starts to watch it if necessary.
    pub fn reset_timer(
        &mut self,
        id: &str,
        timer_type: TimerType,
        now: Instant,
    ) -> Option<DetectorEvent> {
        match timer_type {
            TimerType::Server => self.heard_server(&id.parse().ok()?, now),
            TimerType::Client => {
                self.heard_client(id, now);
                None
            }
        }
    }

    /// [`reset_timer`](Self::reset_timer) for a server. Returns `Recovered` if it was suspect or dead.
    pub(crate) fn heard_server(&mut self, id: &NodeId, now: Instant) -> Option<DetectorEvent> {
        self.watch(id, now);
        let timer = self.server_timers.get_mut(id)?;
        timer.since = now;
        timer.heard = Some(now);
        let before = std::mem::replace(&mut timer.state, Liveness::Alive);
        (before != Liveness::Alive).then(|| DetectorEvent::Recovered(id.clone()))
    }

    /// [`reset_timer`](Self::reset_timer) for a client.
    pub(crate) fn heard_client(&mut self, session: &str, now: Instant) {
        let mut timer = ClientTimer { since: now, asked: false, doubted: None, due: now };
        let deadline = timer.deadline(&self.timing);
        match self.client_timers.get_mut(session) {
            Some(known) if known.due <= deadline => {
                *known = ClientTimer { due: known.due, ..timer }
            }
            _ => {
                timer.due = deadline;
                self.put_client(session.into(), timer);
            }
        }
    }

    /// Replaces the timer of `session`, and its place among those that are due.
    fn put_client(&mut self, session: String, timer: ClientTimer) {
        self.take_client(&session);
        self.clients_due.insert((timer.due, session.clone()));
        self.client_timers.insert(session, timer);
    }

    fn take_client(&mut self, session: &str) -> Option<ClientTimer> {
        let (session, timer) = self.client_timers.swap_remove_entry(session)?;
        self.clients_due.remove(&(timer.due, session));
        Some(timer)
    }

    /// Requires a sign of life from the client of `session` until `deadline`. False if it already has such a deadline,
    /// or is not watched.
    pub(crate) fn doubt_client(&mut self, session: &str, deadline: Instant) -> bool {
        let timer = self.client_timers.get(session).filter(|timer| timer.doubted.is_none());
        let Some(timer) = timer else { return false };
        let doubted =
            ClientTimer { doubted: Some(deadline), due: timer.due.min(deadline), ..*timer };
        self.put_client(session.into(), doubted);
        true
    }

    /// Checks all timers. Call it a few times in each half of the server timeout. If the last call was longer ago than
    /// that half, this server itself was suspended. Messages of the others are waiting unread, so all timers are
    /// restarted.
    pub fn check_timeouts(&mut self, now: Instant) -> Vec<DetectorEvent> {
        let last = self.last_check.replace(now);
        let gap = last.map_or(Duration::MAX, |last| now.saturating_duration_since(last));
        if gap > self.timing.server_timeout / 2 && !planted::accuses_after_sleep() {
            self.start_monitoring(now);
            return Vec::new();
        }
        let mut events = Vec::new();
        let mut failed: Vec<(TimerType, String)> = Vec::new();
        for (id, timer) in &self.server_timers {
            let timeout = self.timing.server_timeout * if self.is_near(id) { 1 } else { FAR };
            let silence = now.saturating_duration_since(timer.since);
            if timer.state != Liveness::Dead && silence >= timeout {
                failed.push((TimerType::Server, id.to_string()));
            } else if timer.state == Liveness::Alive && silence > timeout / 2 {
                events.push(DetectorEvent::Suspected(id.clone()));
            }
        }
        for event in &events {
            if let DetectorEvent::Suspected(id) = event
                && let Some(timer) = self.server_timers.get_mut(id)
            {
                timer.state = Liveness::Suspect;
            }
        }
        self.check_clients(now, &mut events, &mut failed);
        events.extend(failed.iter().filter_map(|(kind, id)| self.on_failure_detected(id, *kind)));
        events
    }

    /// The part of [`check_timeouts`](Self::check_timeouts) for clients.
    fn check_clients(
        &mut self,
        now: Instant,
        events: &mut Vec<DetectorEvent>,
        failed: &mut Vec<(TimerType, String)>,
    ) {
        let due = self.clients_due.iter().take_while(|(due, _)| *due <= now).count();
        let due = std::iter::from_fn(|| self.clients_due.pop_first()).take(due);
        for session in due.map(|(_, session)| session).collect::<BTreeSet<_>>() {
            let Some(timer) = self.client_timers.get_mut(&session) else { continue };
            let silence = now.saturating_duration_since(timer.since);
            let is_over = timer.doubted.is_some_and(|deadline| now >= deadline);
            if silence >= self.timing.client_timeout || is_over {
                failed.push((TimerType::Client, session));
                continue;
            }
            if !timer.asked && silence >= self.timing.client_heartbeat_after {
                timer.asked = true;
                events.push(DetectorEvent::ClientSilent(session.clone()));
            }
            timer.due = timer.deadline(&self.timing);
            self.clients_due.insert((timer.due, session));
        }
    }

    /// Handles an expired timer. A server is dead until it is heard again; a client is no longer watched. `None` if
    /// `id` is no valid server id.
    pub fn on_failure_detected(
        &mut self,
        id: &str,
        timer_type: TimerType,
    ) -> Option<DetectorEvent> {
        match timer_type {
            TimerType::Server => {
                let id: NodeId = id.parse().ok()?;
                if let Some(timer) = self.server_timers.get_mut(&id) {
                    timer.state = Liveness::Dead;
                }
                Some(DetectorEvent::Failed(id))
            }
            TimerType::Client => {
                self.take_client(id);
                Some(DetectorEvent::ClientFailed(id.into()))
            }
        }
    }

    /// The verdict on a server. `None` if it is not watched.
    pub fn liveness(&self, id: &NodeId) -> Option<Liveness> {
        self.server_timers.get(id).map(|timer| timer.state)
    }

    /// How long ago a server was last heard. `None` if it never was.
    pub(crate) fn last_heartbeat(&self, id: &NodeId, now: Instant) -> Option<Duration> {
        let heard = self.server_timers.get(id)?.heard?;
        Some(now.saturating_duration_since(heard))
    }

    /// All watched servers that are not dead.
    #[cfg(test)]
    pub(crate) fn live(&self) -> impl Iterator<Item = &NodeId> {
        self.server_timers.iter().filter(|(_, t)| t.state != Liveness::Dead).map(|(id, _)| id)
    }

    /// Stops watching `id`: a server that left for good, or a client whose connection ended.
    pub fn forget(&mut self, id: &str, timer_type: TimerType) {
        match timer_type {
            TimerType::Server => self.server_timers.retain(|known, _| known.as_str() != id),
            TimerType::Client => _ = self.take_client(id),
        }
    }
}

#[cfg(test)]
mod tests;
