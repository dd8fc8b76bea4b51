//! The log of connections without the right key. A stranger can open a thousand a second.

use std::fmt::Display;
use std::time::{Duration, Instant};

/// The minimum interval between log lines about connections without the right key.
const TELL_EVERY: Duration = Duration::from_secs(5);

/// Connections without the right key, for the log.
#[derive(Debug, Default)]
pub(crate) struct KeyFaults {
    told_at: Option<Instant>,
    /// How many were not logged since then.
    untold: u64,
}

impl KeyFaults {
    /// Logs the `fault` of `addr`, or counts it if another one was logged recently.
    pub(crate) fn tell(&mut self, fault: &dyn Display, addr: &dyn Display, now: Instant) {
        if self.told_at.is_some_and(|at| now < at + TELL_EVERY) {
            self.untold += 1;
            return;
        }
        self.told_at = Some(now);
        let others = match std::mem::take(&mut self.untold) {
            0 => String::new(),
            count => format!(" ({count} more since the last such line)"),
        };
        log::warn!("no connection with {addr}: {fault}{others}");
    }
}
