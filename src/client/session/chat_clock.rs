//! The chat's time, as far as a client knows it. The clock of the client's own machine may be wrong.

use std::time::Instant;

use crate::protocol::{Event, Message};

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ChatClock {
    /// When the last message arrived.
    heard_at: Option<Instant>,
    /// The last time that a server has given, in milliseconds since 1970, and when it arrived.
    given: Option<(u64, Instant)>,
}

impl ChatClock {
    /// A HEARTBEAT has a timestamp after the chat's time has jumped.
    pub(super) fn heard(&mut self, msg: &Message<Event>, now: Instant) {
        self.heard_at = Some(now);
        if matches!(msg.content, Event::Heartbeat) {
            self.set(msg.timestamp);
        }
    }

    /// The last message has given this time, if any.
    pub(super) fn set(&mut self, time_ms: Option<u64>) {
        self.given = time_ms.zip(self.heard_at).or(self.given);
    }

    /// In milliseconds since 1970. `None` before the first login, and in the design `ring`.
    pub(crate) fn ms_at(self, now: Instant) -> Option<u64> {
        let (ms, at) = self.given?;
        Some(ms.saturating_add(now.saturating_duration_since(at).as_millis() as u64))
    }
}
