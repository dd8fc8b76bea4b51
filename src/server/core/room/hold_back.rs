//! The hold-back queue: messages that arrived before a message that they causally depend on.
//!
//! ```text
//!   m = {n1:4, n2:7}  while n1:3 and n2:5 are here   ──▶ kept under (n2, 7), what it waits for
//!   n2's 7th message is delivered                    ──▶ m is looked at again
//! ```
//!
//! The queue is indexed by the awaited message. To search the whole queue at each delivery would take quadratic time when a
//! replica is far behind.

use std::collections::{BTreeMap, BTreeSet};

use crate::domain::ids::Incarnation;
use crate::domain::vector_clock::VectorClock;
use crate::protocol::Message;

/// The held-back messages of one room.
#[derive(Clone, Debug, Default)]
pub struct HoldBackQueue {
    /// The messages, by the stamp of the one that they wait for.
    waiting: BTreeMap<(Incarnation, u64), Vec<Message>>,
    /// The stamps of the held-back messages.
    stamps: BTreeSet<(Incarnation, u64)>,
}

impl HoldBackQueue {
    /// Holds `msg` back until the message that it waits for is delivered. Returns false if `msg` is in the queue already, is not stamped,
    /// or is ready at `clock`.
    pub fn push(&mut self, msg: Message, clock: &VectorClock) -> bool {
        let Some((origin, count)) = msg.stamp() else { return false };
        let stamp = (origin.clone(), count);
        let Some(awaited) = awaited_by(&msg, clock) else { return false };
        if !self.stamps.insert(stamp) {
            return false;
        }
        self.waiting.entry(awaited).or_default().push(msg);
        true
    }

    /// Removes and returns the messages that waited for the `count`-th message of `origin`, which was just delivered.
    pub fn release(&mut self, origin: &Incarnation, count: u64) -> Vec<Message> {
        let released = self.waiting.remove(&(origin.clone(), count)).unwrap_or_default();
        for (origin, count) in released.iter().filter_map(Message::stamp) {
            self.stamps.remove(&(origin.clone(), count));
        }
        released
    }

    /// The awaited messages, each with those that wait for it.
    pub fn awaited(&self) -> impl Iterator<Item = (&Incarnation, u64, &[Message])> {
        self.waiting.iter().map(|((origin, count), waiting)| (origin, *count, waiting.as_slice()))
    }

    /// The held-back messages, in the order of the stamps that they wait for.
    pub fn iter(&self) -> impl Iterator<Item = &Message> {
        self.waiting.values().flatten()
    }

    /// How many messages are held back.
    pub fn len(&self) -> usize {
        self.stamps.len()
    }

    /// Whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.stamps.is_empty()
    }
}

/// A message that must be delivered before `msg` and is missing at `clock`: the previous one of the same origin, or one that the sender had
/// seen.
fn awaited_by(msg: &Message, clock: &VectorClock) -> Option<(Incarnation, u64)> {
    let (origin, count) = msg.stamp()?;
    if clock.get(origin) + 1 < count {
        return Some((origin.clone(), count - 1));
    }
    let seen = msg.vector_clock.as_ref()?.timestamps.iter().filter(|(other, _)| *other != origin);
    seen.filter(|(other, count)| clock.get(other) < **count)
        .map(|(other, count)| (other.clone(), *count))
        .next()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;

    /// A CHAT stamped `a3 b1`: the third message of `a`, sent after `a` had seen the first of `b`.
    fn stamped(stamp: &str) -> Message {
        let mut msg = Message::of(RecordType::Chat, "alice");
        msg.vector_clock = Some(clock(stamp));
        msg.origin = Some(stamp[..1].into());
        msg
    }

    fn clock(text: &str) -> VectorClock {
        let mut clock = VectorClock::new();
        for word in text.split_whitespace() {
            clock.raise(&word[..1].into(), word[1..].parse().unwrap());
        }
        clock
    }

    #[test]
    fn a_message_comes_out_when_what_it_waits_for_is_delivered() {
        let mut queue = HoldBackQueue::default();
        assert!(queue.push(stamped("a1 b2"), &clock("b1")));
        assert!(queue.release(&"b".into(), 1).is_empty());
        assert_eq!(queue.release(&"b".into(), 2), [stamped("a1 b2")]);
        assert!(queue.is_empty());
    }

    #[test]
    fn the_former_message_of_the_same_origin_is_waited_for_first() {
        let mut queue = HoldBackQueue::default();
        assert!(queue.push(stamped("a3 b2"), &clock("a1")));
        assert_eq!(queue.release(&"a".into(), 2).len(), 1);
    }

    #[test]
    fn a_message_is_kept_once_and_a_ready_one_not_at_all() {
        let mut queue = HoldBackQueue::default();
        assert!(queue.push(stamped("a2"), &clock("")));
        assert!(!queue.push(stamped("a2"), &clock("")));
        assert!(!queue.push(stamped("a1"), &clock("")));
        assert_eq!(queue.len(), 1);
    }
}
