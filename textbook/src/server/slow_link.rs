//! An aid for experiments: `--delay n3:10` makes each CHAT from n3 arrive ten seconds late.
//!
//! On one machine no link is slow enough to see a message held back. Heartbeats are not delayed, so
//! the two servers stay connected. The node knows nothing of this, so skip it on a first reading.

#![expect(clippy::disallowed_methods, reason = "it stands for the network, which takes real time")]

use std::collections::VecDeque;
use std::str::FromStr;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use crate::domain::{Message, MessageType};

/// Like the log's level, it is set once for the whole process.
static SLOW_LINK: OnceLock<SlowLink> = OnceLock::new();

/// The link from one server.
#[derive(Debug)]
pub(crate) struct SlowLink {
    from: String,
    delay: Duration,
}

impl SlowLink {
    /// Slows this link down in all connections that begin from now on.
    pub(crate) fn install(self) {
        SLOW_LINK.set(self).expect("a process has one slow link");
    }
}

/// Returns `handle` as it is, except that a CHAT on the slow link reaches it late.
pub(super) fn wrap(from: &str, mut handle: impl FnMut(Message)) -> impl FnMut(Message) {
    let link = SLOW_LINK.get().filter(|link| link.from == from);
    let mut in_flight = InFlight::default();
    move |msg| {
        let (now, is_chat) = (Instant::now(), msg.message_type == MessageType::Chat);
        match link {
            Some(link) if is_chat => in_flight.0.push_back((now + link.delay, msg)),
            _ => handle(msg),
        }
        // No timer is needed: a heartbeat brings us here twice a second.
        while let Some(msg) = in_flight.pop(now) {
            handle(msg);
        }
    }
}

/// Each delayed message with the time of its arrival. They are lost with their connection.
#[derive(Default)]
struct InFlight(VecDeque<(Instant, Message)>);

impl InFlight {
    /// The next message that has arrived by `now`.
    fn pop(&mut self, now: Instant) -> Option<Message> {
        self.0.pop_front_if(|(arrival, _)| *arrival <= now).map(|(_, msg)| msg)
    }
}

impl FromStr for SlowLink {
    type Err = ();

    fn from_str(text: &str) -> Result<SlowLink, ()> {
        let (from, seconds) = text.rsplit_once(':').ok_or(())?;
        let delay = Duration::from_secs(seconds.parse::<u8>().map_err(drop)?.into());
        Ok(SlowLink { from: from.to_string(), delay })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_arrives_after_the_delay() {
        let (link, start) = ("n3:10".parse::<SlowLink>().unwrap(), Instant::now());
        let chat = Message::new(MessageType::Chat, "alice");
        let mut in_flight = InFlight([(start + link.delay, chat)].into());
        let arrives = |seconds| in_flight.pop(start + Duration::from_secs(seconds)).is_some();
        assert_eq!([9, 10, 11].map(arrives), [false, true, false]);
    }
}
