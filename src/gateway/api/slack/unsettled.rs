//! The events that a bot was sent and may still need, and so the position up to which they count as delivered.
//!
//! Bolt does not acknowledge an event for which the bot has no listener. So an event is also settled if the bot answers a ping that was sent
//! [`IGNORED_AFTER`] later: the bot has then read it, and has had time for it.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::domain::Index;

const IGNORED_AFTER: Duration = Duration::from_secs(5);
/// With this many unsettled events, the bot gets no more.
const EVENTS_MAX: usize = 2000;

#[derive(Debug)]
struct Sent {
    index: Index,
    at: Instant,
    is_settled: bool,
    /// Whether it is meant for the bot, so that a repeat would be answered again.
    is_personal: bool,
}

#[derive(Debug)]
pub(super) struct Unsettled {
    /// By index. The first one is not settled.
    sent: VecDeque<Sent>,
    /// All events up to this index were sent.
    pub(super) read: Index,
    /// Whether an event was settled since the position was last stored, and whether it was a personal one.
    pub(super) progress: Option<bool>,
}

impl Unsettled {
    pub(super) fn after(read: Index) -> Self {
        Self { sent: VecDeque::new(), read, progress: None }
    }

    pub(super) fn has_space(&self) -> bool {
        self.sent.len() < EVENTS_MAX
    }

    /// Whether a ping or a stored position will be due within seconds.
    pub(super) fn is_busy(&self) -> bool {
        !self.sent.is_empty() || self.progress == Some(true)
    }

    pub(super) fn push(&mut self, index: Index, is_personal: bool, now: Instant) {
        self.sent.push_back(Sent { index, at: now, is_settled: false, is_personal });
    }

    /// The index up to which no event must be sent again.
    pub(super) fn position(&self) -> Index {
        self.sent.front().map_or(self.read, |first| first.index - 1)
    }

    /// Whether a ping that is sent `now` would settle an event.
    pub(super) fn needs_ping(&self, now: Instant) -> bool {
        self.sent.front().is_some_and(|first| now >= first.at + IGNORED_AFTER)
    }

    pub(super) fn acknowledge(&mut self, index: Index) {
        // Each event of an entry needs an acknowledgement of its own.
        let first = self.sent.partition_point(|sent| sent.index < index);
        let mut of_entry = self.sent.range_mut(first..).take_while(|sent| sent.index == index);
        if let Some(sent) = of_entry.find(|sent| !sent.is_settled) {
            sent.is_settled = true;
            self.drop_while(|sent| sent.is_settled);
        }
    }

    /// The bot has answered the ping that was sent `at` this time.
    pub(super) fn ping_answered(&mut self, at: Instant) {
        self.drop_while(|sent| sent.is_settled || at >= sent.at + IGNORED_AFTER);
    }

    fn drop_while(&mut self, is_over: impl Fn(&Sent) -> bool) {
        while let Some(sent) = self.sent.pop_front_if(|sent| is_over(sent)) {
            self.progress = self.progress.max(Some(sent.is_personal));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_position_stops_before_an_event_that_may_be_lost() {
        let (start, mut events) = (Instant::now(), Unsettled::after(20));
        let later = |seconds| start + Duration::from_secs(seconds);
        for (index, seconds) in [(5, 0), (8, 0), (12, 3), (15, 3)] {
            events.push(index, index == 8, later(seconds));
        }
        events.acknowledge(8);
        events.ping_answered(later(4));
        assert_eq!(
            (events.position(), events.progress, events.needs_ping(later(5))),
            (4, None, true)
        );
        events.ping_answered(later(5));
        assert_eq!((events.position(), events.progress), (11, Some(true)));
        [15, 99, 12].into_iter().for_each(|index| events.acknowledge(index));
        assert_eq!(events.position(), 20);
    }
}
