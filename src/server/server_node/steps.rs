//! The inputs of a node other than messages, and the end of a step.

use crate::domain::Address;
use crate::network::ConnId;
use crate::protocol::PeerMessage;
use crate::server::ServerNode;
use crate::server::engine::CoreEvent;
use crate::server::step::Step;
use crate::storage::{LogEvent, LogIndex};

impl ServerNode {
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
        let is_replaying =
            |session: &str, room_id: &str| self.engine.count_replays(session, Some(room_id)) > 0;
        self.core.expire_presence(is_replaying, step);
        self.core.expire_limits(|core, room_id| self.engine.has_room(core, room_id), step);
        self.handle_events(step);
    }

    /// Other servers now reach this one at `address`. Announces the new address.
    pub fn moved(&mut self, address: &Address, step: &Step) {
        self.core.change_address(address);
        self.engine.on_event(&mut self.core, CoreEvent::Moved(address.clone()), step);
        step.cm.broadcast_to_all(&self.core.news_of_itself().map(PeerMessage::Discovery));
    }

    /// Call before [`stop`](crate::server::core::Core::stop). In the designs with one order, a leader asks another server to take over.
    /// [`hands_over`](crate::server::core::Core::hands_over) is true until that server leads.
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
