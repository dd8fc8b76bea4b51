//! Vector clocks (Fidge and Mattern, 1988): which message could have caused which.
//!
//! A clock counts, for each client, how many of its messages the clock's owner has seen. So a
//! `node_id` in this file, as the diagram calls it, is always the id of a client.
//!
//! ```text
//!   alice  "Lunch?"   {alice: 1}
//!   bob    "Yes!"     {alice: 1, bob: 1}     after "Lunch?": bob had seen it
//!   carol  "Hello"    {carol: 1}             concurrent with both: she had seen neither
//! ```

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// A vector clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct VectorClock {
    /// The count for each client. A missing entry means 0, so a new client needs no introduction.
    pub timestamps: BTreeMap<String, u64>,
}

impl VectorClock {
    /// The count for `node_id`.
    pub fn get(&self, node_id: &str) -> u64 {
        self.timestamps.get(node_id).copied().unwrap_or(0)
    }

    /// A second clock with the same counts. An assignment would *move* the clock instead.
    #[must_use]
    pub fn copy(&self) -> VectorClock {
        self.clone()
    }

    /// Counts one more message of `node_id`.
    ///
    /// `&mut self` is the right to change the clock. While it lasts, nothing else can even read it.
    pub fn increment(&mut self, node_id: &str) {
        // LAB vector-clock: Add one to the count of `node_id`.
        self.timestamps.insert(node_id.to_string(), self.get(node_id).saturating_add(1));
        // END LAB
    }

    /// Adds what `other` has seen to what this clock has seen.
    pub fn merge(&mut self, other: &VectorClock) {
        // LAB vector-clock: Make this clock the earliest one that is behind neither of the two.
        for (node_id, &count) in &other.timestamps {
            self.timestamps.insert(node_id.clone(), self.get(node_id).max(count));
        }
        // END LAB
    }

    /// `Less` if this clock is before `other`, `Greater` if after, `None` if they are concurrent.
    ///
    /// The diagram returns an `int`. With this type a caller cannot forget the concurrent case.
    pub fn compare(&self, other: &VectorClock) -> Option<Ordering> {
        // LAB vector-clock: Compare the counts of every client that either clock knows.
        let is_ahead = self.timestamps.iter().any(|(id, &count)| count > other.get(id));
        let is_behind = other.timestamps.iter().any(|(id, &count)| count > self.get(id));
        match (is_ahead, is_behind) {
            (false, false) => Some(Ordering::Equal),
            (false, true) => Some(Ordering::Less),
            (true, false) => Some(Ordering::Greater),
            (true, true) => None,
        }
        // END LAB
    }

    /// Whether a room with this clock may deliver a message of `sender_id` stamped `other`.
    pub fn is_causally_ready(&self, other: &VectorClock, sender_id: &str) -> bool {
        // LAB vector-clock: It must be the sender's next message, and all its causes must be here.
        let is_next = other.get(sender_id) == self.get(sender_id) + 1;
        let mut causes = other.timestamps.iter().filter(|(id, _)| *id != sender_id);
        is_next && causes.all(|(id, &count)| count <= self.get(id))
        // END LAB
    }
}

impl fmt::Display for VectorClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entries: Vec<_> = self.timestamps.iter().map(|(id, n)| format!("{id}: {n}")).collect();
        write!(f, "{{{}}}", entries.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `clock("aab")` has seen two messages of `a` and one of `b`.
    fn clock(senders: &str) -> VectorClock {
        let mut clock = VectorClock::default();
        senders.chars().for_each(|sender| clock.increment(&sender.to_string()));
        clock
    }

    #[test]
    fn a_copy_is_independent() {
        let mut original = clock("a");
        let copy = original.copy();
        original.increment("a");
        assert_eq!([original.to_string(), copy.to_string()], ["{a: 2}", "{a: 1}"]);
    }

    #[test]
    fn merging_takes_the_greater_count_of_each_client() {
        let mut merged = clock("aab");
        merged.merge(&clock("abbc"));
        assert_eq!(merged, clock("aabbc"));
    }

    #[test]
    fn clocks_are_only_partially_ordered() {
        assert_eq!(clock("a").compare(&clock("a")), Some(Ordering::Equal));
        assert_eq!(clock("a").compare(&clock("ab")), Some(Ordering::Less));
        assert_eq!(clock("aa").compare(&clock("a")), Some(Ordering::Greater));
        assert_eq!(clock("aa").compare(&clock("ab")), None);
    }

    #[test]
    fn a_message_is_ready_when_it_is_next_and_its_causes_are_there() {
        let room = clock("a");
        assert!(room.is_causally_ready(&clock("ab"), "b"));
        assert!(room.is_causally_ready(&clock("b"), "b"), "concurrent with the message of a");
        assert!(!room.is_causally_ready(&clock("aab"), "b"), "a cause is missing");
        assert!(!room.is_causally_ready(&clock("bb"), "b"), "the first message of b is missing");
        assert!(!room.is_causally_ready(&clock("a"), "a"), "delivered already");
    }
}
