//! Corrects the time of messages by NTP servers.
//!
//! ```text
//!   --ntp a,b,c       a: · · ✗           one round: the servers in turn, from the one that answered last,
//!                     b:     ✓ · · · ·   until one answers
//!                     c:
//!   the last answer ──▶ offset ──▶ wall_ms(system clock) = time of messages
//! ```
//!
//! The system clock is not changed. Timestamps of messages are the system clock plus the offset of the last answer.
//!
//! Promise: timestamps are off by at most half the delay and the server's own error, plus some milliseconds of drift.
//! Before the first answer, and an hour after the last one, the system clock is used, and the status says so.
//! Price: one datagram a minute.
//! Leaves out: comparing servers with each other. Answers have no authentication, so a wrong one is believed if it is
//! within five minutes of the system clock. Also left out: steering the clock's speed.
//!
//! This module does no I/O. The thread `time-sync` of the [shell](crate::server::threads) asks the servers.
//!
//! Source: RFC 4330.

use std::time::{Duration, Instant};

use crate::protocol::content::TimeState;

/// How long the last answer remains valid when no server answers any more.
pub(crate) const HOLDOVER: Duration = Duration::from_secs(3600);

/// The answer of a time server.
#[derive(Clone, Debug)]
pub struct TimeAnswer {
    /// The address of the server, `host:port`.
    pub server: String,
    /// What to add to the system clock, in milliseconds.
    pub offset_ms: f64,
    /// The round-trip time of the answer, in milliseconds.
    pub delay_ms: f64,
    /// When it arrived.
    pub at: Instant,
}

/// The time servers that this server uses, and their last answer.
#[derive(Debug, Default)]
pub struct TimeSync {
    /// Their addresses, `host:port`. Without any, the system clock is used.
    pub servers: Vec<String>,
    /// What a fault-injection test adds to the system clock, in milliseconds.
    pub clock_error_ms: i64,
    chosen: Option<TimeAnswer>,
    /// Why the last query failed, in words.
    failure: Option<String>,
}

impl TimeSync {
    /// The time of messages when the system clock shows `system_wall_ms`. Both are in milliseconds since 1970.
    pub(crate) fn wall_ms(&mut self, now: Instant, system_wall_ms: u64) -> u64 {
        let is_old = |last: &mut TimeAnswer| now.saturating_duration_since(last.at) >= HOLDOVER;
        if self.chosen.take_if(is_old).is_some() {
            log::warn!("no time server answers any more, using the system clock");
        }
        let offset_ms = self.chosen.as_ref().map_or(0.0, |last| last.offset_ms);
        system_wall_ms.saturating_add_signed(offset_ms.round() as i64 + self.clock_error_ms)
    }

    /// When the last valid answer arrived.
    pub(crate) fn answered_at(&self) -> Option<Instant> {
        self.chosen.as_ref().map(|answer| answer.at)
    }

    /// The source of the time. `None` if no time server is configured.
    pub fn state(&self, now: Instant) -> Option<TimeState> {
        if self.servers.is_empty() {
            return None;
        }
        Some(match self.chosen.clone() {
            None => {
                let reason = self.failure.as_deref().unwrap_or("no time server was queried yet");
                TimeState::Unsynchronised { reason: reason.into() }
            }
            Some(TimeAnswer { server, offset_ms, delay_ms, at }) => {
                let age = now.saturating_duration_since(at).as_millis();
                let age_ms = u64::try_from(age).unwrap_or(u64::MAX);
                TimeState::Synchronised { server, offset_ms, delay_ms, age_ms }
            }
        })
    }

    /// Uses an answer, or remembers why there is none.
    pub fn take(&mut self, answer: Result<TimeAnswer, String>) {
        match answer {
            Ok(answer) => {
                if self.chosen.as_ref().is_none_or(|before| before.server != answer.server) {
                    let TimeAnswer { server, offset_ms, .. } = &answer;
                    log::info!("using the time of {server}: the system clock {offset_ms:+.3} ms");
                }
                self.chosen = Some(answer);
            }
            Err(failure) => {
                log::debug!("time server {failure}");
                self.failure = Some(failure);
            }
        }
    }
}

#[cfg(test)]
mod tests;
