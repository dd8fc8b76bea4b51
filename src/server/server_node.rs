//! `ServerNode`: a complete server as a state machine.
//!
//! ```text
//!   reader threads ─┐                            ┌─▶ cm (Network): frames to connections, dials
//!   election        ├─ lock ─▶ ServerNode ───────┤
//!   heartbeat-mon.  │          process_message   └─▶ log (Storage): records to sync
//!   timeout-checker │          on_…, tick_…
//!   log-writer     ─┘          settle            (all of them only queue; the thread
//!                                                 unlocks, then flushes)
//! ```
//!
//! It owns the parts of the class diagram and leaves all decisions to them. It does no I/O. A thread (or the simulator)
//! locks it, passes in a message, a tick or the end of a sync, calls [`settle`](ServerNode::settle) once for the batch,
//! and unlocks it. Only then is the queued I/O done.
//!
//! Its methods are grouped by topic: [`neighbours`](crate::server::core::neighbours) (the ring),
//! [`peers`](crate::server::core::peers) (links
//! between servers), [`founding`](crate::server::core::founding) (cluster ids),
//! [`discovery`](crate::server::core::discovery) (UDP), [`leadership`](crate::server::ring::leadership) (elections and
//! room locations), [`clients`](crate::server::core::clients) (requests), [`rooms`](crate::server::ring::rooms)
//! (replicas and delivery), [`sync`](crate::server::ring::sync) (anti-entropy), [`recovery`](crate::server::recovery)
//! (the log at startup), [`status`](crate::server::core::status) (STATUS).
//!
//! Source: the class diagram, `ServerNode`.

use std::ops::{Deref, DerefMut};
use std::time::Instant;

use crate::domain::{NodeId, Term};
use crate::network::ConnId;
use crate::server::ServerState;
use crate::server::core::Core;
use crate::server::engine::{AnyEngine, CoreEvent};
use crate::server::step::Step;
use crate::storage::{LogEvent, LogIndex};

#[doc(hidden)]
pub use crate::old_paths::server_node::*;

/// A server of the cluster, without its sockets, files and threads. It dereferences to the [`Core`] that all designs
/// share: `node.managed_rooms`.
#[derive(Debug)]
pub struct ServerNode {
    /// Connections, sessions and other servers.
    pub core: Core,
    /// The design of this server.
    pub(super) engine: AnyEngine,
}

impl Deref for ServerNode {
    type Target = Core;

    fn deref(&self) -> &Core {
        &self.core
    }
}

impl DerefMut for ServerNode {
    fn deref_mut(&mut self) -> &mut Core {
        &mut self.core
    }
}

impl ServerNode {
    /// A server that knows no others yet, started at `now`.
    pub fn new(config: NodeConfig, now: Instant) -> Self {
        let engine = AnyEngine::new(&config, now);
        Self { core: Core::new(config, now), engine }
    }

    /// The current leader, which may be this server. `None` if none is known.
    pub fn leader_id(&self) -> Option<NodeId> {
        self.engine.leadership(&self.core).leader
    }

    /// The highest known term that had a leader.
    pub fn term(&self) -> Option<&Term> {
        self.engine.leadership(&self.core).term
    }

    /// The role of this server in leader elections.
    pub fn state(&self) -> ServerState {
        self.engine.leadership(&self.core).state
    }

    /// Handles the end of a connection. `reason` is for the log.
    pub fn handle_closed(&mut self, conn: ConnId, reason: &str, step: &Step) {
        self.core.connection_ended(conn, reason, step);
        self.handle_events(step);
    }

    /// Delivers the core's events to the engine.
    pub(super) fn handle_events(&mut self, step: &Step) {
        while let Some(event) = self.core.agenda.next_event() {
            self.engine.on_event(&mut self.core, event, step);
        }
    }

    /// Handles an event of the log. Each event gets a step of its own.
    pub fn on_log_event(&mut self, event: LogEvent) {
        if let LogEvent::Synced(index) = event {
            self.core.heartbeat_stats.synced = index;
        }
        self.engine.on_log_event(&mut self.core, event);
    }

    /// The log is synced up to `index`.
    pub fn on_synced(&mut self, index: LogIndex) {
        self.on_log_event(LogEvent::Synced(index));
    }

    /// Handles a tick of the heartbeat monitor.
    pub fn tick_heartbeat(&mut self, step: &Step) {
        if let Some(trace) = step.trace {
            trace.timer("heartbeat");
        }
        let core = &mut self.core;
        core.heartbeat_stats.beat(step.now, core.config.timing.detector.heartbeat_interval);
        core.heartbeat_stats.watch_disk(step.log.appended(), step.now);
        let is_full = !step.log.takes_more()
            || step.log.fault().is_some()
            || core.heartbeat_stats.disk_hangs(step.now);
        if std::mem::replace(&mut core.failure_detector.own_status.is_full, is_full) != is_full {
            self.engine.on_event(core, CoreEvent::DisksChanged, step);
        }
        self.engine.heartbeat(core, step);
        core.broadcast_server_discovery(step);
    }

    /// Handles a tick of the timeout checker: silence, elections, dials, anti-entropy and waiting requests.
    pub fn tick_timeouts(&mut self, step: &Step) {
        if let Some(trace) = step.trace {
            trace.timer("timeouts");
        }
        self.check_silence(step);
        self.core.election_module.tick(step.now, step.cm);
        self.engine.tick(&mut self.core, step);
        self.core.dial_servers(step);
        self.core.check_connections(step);
        self.expire_presence(step);
        self.core.limits.written.expire(step.now);
        self.forget_makers(step.now);
        self.handle_events(step);
    }

    /// Call before [`stop`](Core::stop). In the designs with one order, a leader asks another server to take over.
    /// [`hands_over`](Core::hands_over) is true until that server leads.
    pub fn resign(&mut self, step: &Step) {
        self.engine.on_event(&mut self.core, CoreEvent::Resigning, step);
    }

    /// Call after each batch of steps, before unlocking. Sends confirmations to other servers, and messages and
    /// acknowledgements to clients. Also retries waiting requests.
    pub fn settle(&mut self, step: &Step) {
        self.core.tell_departures(step);
        self.core.tell_watchers(step);
        self.handle_events(step);
        self.core.lifecycle.settled = self.engine.settle(&mut self.core, step);
        self.handle_events(step);
        self.core.retry_after_news(step);
    }

    /// Whether another step could do more at once: send more history, notify members of sessions that left, or apply
    /// more committed entries.
    pub fn has_more_to_do(&self) -> bool {
        self.core.agenda.count_departures() > 0 || self.core.lifecycle.settled.has_more_to_do
    }
}

/// Splits `host:port`. The port is 0 if there is none.
pub(super) fn split_address(address: &str) -> (String, u16) {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    (host.trim_matches(['[', ']']).to_string(), port.parse().unwrap_or(0))
}
