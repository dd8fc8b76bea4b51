//! An aid for experiments: `--delay n3:10` makes each CHAT from n3 arrive ten seconds late.
//!
//! On one machine no link is slow enough to see a message held back. Heartbeats are not delayed, so
//! the two servers stay connected.

use std::collections::VecDeque;
use std::str::FromStr;
use std::time::{Duration, Instant};

use crate::domain::Message;

/// The link from one server. By default it names no server, and so delays nothing.
#[derive(Debug, Default)]
pub(crate) struct SlowLink {
    pub(super) from: String,
    delay: Duration,
    /// Each message with the time of its arrival.
    in_flight: VecDeque<(Instant, Message)>,
}

impl SlowLink {
    pub(super) fn push(&mut self, msg: Message, now: Instant) {
        self.in_flight.push_back((now + self.delay, msg));
    }

    /// The next message that has arrived by `now`.
    pub(super) fn pop(&mut self, now: Instant) -> Option<Message> {
        self.in_flight.pop_front_if(|(arrival, _)| *arrival <= now).map(|(_, msg)| msg)
    }
}

impl FromStr for SlowLink {
    type Err = ();

    fn from_str(text: &str) -> Result<SlowLink, ()> {
        let (from, seconds) = text.rsplit_once(':').ok_or(())?;
        let delay = Duration::from_secs(seconds.parse::<u8>().map_err(drop)?.into());
        Ok(SlowLink { from: from.to_string(), delay, in_flight: VecDeque::new() })
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "an `Instant` can only be made from the clock")]
mod tests {
    use super::*;
    use crate::domain::MessageType;

    #[test]
    fn a_message_arrives_after_the_delay() {
        let (mut link, start) = ("n3:10".parse::<SlowLink>().unwrap(), Instant::now());
        link.push(Message::new(MessageType::Chat, "alice"), start);
        let arrives = |seconds| link.pop(start + Duration::from_secs(seconds)).is_some();
        assert_eq!([9, 10, 11].map(arrives), [false, true, false]);
    }
}
