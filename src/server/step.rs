//! The environment of one step of the server: time, network and log.

use std::time::Instant;

use crate::network::Network;
use crate::storage::{LogEvent, Storage};
use crate::trace::Tracer;

/// The environment of one step. The shell creates one each time it locks the node, and the simulator one per event.
#[derive(Clone, Copy)]
pub struct Step<'a> {
    /// The time of the step, for timers.
    pub now: Instant,
    /// The wall clock of the step in milliseconds since 1970, for timestamps that people see; corrected by
    /// [`TimeSync`](crate::server::core::time_sync::TimeSync).
    pub wall_ms: u64,
    /// The connections. Every call only queues.
    pub cm: &'a dyn Network,
    /// The log. Every call only queues.
    pub log: &'a dyn Storage,
    /// Records the events, if tracing is enabled.
    pub trace: Option<&'a Tracer>,
}

impl Step<'_> {
    /// Records in the trace how much of the log is on disk.
    pub fn trace_log(&self, event: &LogEvent) {
        if let (Some(trace), LogEvent::Synced(index)) = (self.trace, event) {
            trace.synced(*index);
        }
    }
}

/// How to continue after a frame from a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flow {
    /// The frame was handled. Continue with the next one.
    Done,
    /// The frame cannot be handled yet. Stop reading, and hand in the same frame again after [`Network::resume`].
    Wait,
    /// The connection is closed. Drop its remaining frames.
    Close,
}
