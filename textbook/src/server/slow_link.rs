//! An aid for experiments: `--delay n3:10` makes each CHAT from n3 arrive ten seconds late.
//!
//! On one machine no link is slow enough to see a message held back. Heartbeats are not delayed, so
//! the two servers stay connected.

use std::collections::VecDeque;
use std::iter;
use std::str::FromStr;
use std::time::{Duration, Instant};

use crate::domain::{Message, MessageType};

/// The link from one server. The reader of that server's connection has its own copy.
#[derive(Clone, Debug)]
pub struct SlowLink {
    /// The id of that server.
    pub from: String,
    delay: Duration,
    /// Each delayed message with the time of its arrival. They are lost with their connection.
    in_flight: VecDeque<(Instant, Message)>,
}

impl SlowLink {
    /// Takes a message from the connection, and returns those that have arrived by `now`.
    ///
    /// No timer is needed: a heartbeat brings the reader here twice a second.
    pub fn pass(&mut self, msg: Message, now: Instant) -> Vec<Message> {
        match msg.message_type {
            MessageType::Chat => self.in_flight.push_back((now + self.delay, msg)),
            _ => self.in_flight.push_front((now, msg)),
        }
        let arrived = iter::from_fn(|| self.in_flight.pop_front_if(|(arrival, _)| *arrival <= now));
        arrived.map(|(_, msg)| msg).collect()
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
mod tests {
    use super::*;
    use crate::domain::MessageType::{Chat, Heartbeat};

    #[test]
    fn a_chat_arrives_after_the_delay_and_a_heartbeat_at_once() {
        let (mut link, start) = ("n3:10".parse::<SlowLink>().unwrap(), Instant::now());
        let mut pass = |kind, seconds| {
            let arrived = link.pass(Message::new(kind, "n3"), start + Duration::from_secs(seconds));
            arrived.iter().map(|msg| msg.message_type).collect::<Vec<_>>()
        };
        assert_eq!(pass(Chat, 0), []);
        assert_eq!(pass(Heartbeat, 9), [Heartbeat]);
        assert_eq!(pass(Heartbeat, 10), [Heartbeat, Chat]);
        assert_eq!(pass(Heartbeat, 11), [Heartbeat]);
    }
}
