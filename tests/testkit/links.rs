//! The links between simulated machines: which directions are cut, and the messages in flight.
//!
//! What a cut does is up to the test: its messages wait, as with TCP, or are lost.

use std::collections::BTreeMap;

use roundtable::domain::NodeId;
use roundtable::protocol::Envelope;

/// The directions that are cut between machines, which have ids of the type `H`.
#[derive(Debug)]
pub(crate) struct Cuts<H> {
    /// How many faults cut each direction; never 0.
    counts: BTreeMap<(H, H), u32>,
}

impl<H> Default for Cuts<H> {
    fn default() -> Self {
        Self { counts: BTreeMap::new() }
    }
}

impl<H: Clone + Ord> Cuts<H> {
    /// Whether the direction from `from` to `to` is cut.
    pub(crate) fn is_cut(&self, from: &H, to: &H) -> bool {
        !self.counts.is_empty() && self.counts.contains_key(&(from.clone(), to.clone()))
    }

    /// Adds a cut of the direction from `from` to `to`.
    pub(crate) fn cut(&mut self, from: H, to: H) {
        *self.counts.entry((from, to)).or_default() += 1;
    }

    /// Cuts both directions.
    pub(crate) fn separate(&mut self, a: H, b: H) {
        self.cut(a.clone(), b.clone());
        self.cut(b, a);
    }

    /// Removes one cut of a direction. Returns true if no other one is left.
    pub(crate) fn heal_one(&mut self, from: H, to: H) -> bool {
        let pair = (from, to);
        let left = self.counts.remove(&pair).map_or(0, |count| count - 1);
        if left > 0 {
            self.counts.insert(pair, left);
        }
        left == 0
    }

    /// Removes all cuts of a direction.
    pub(crate) fn heal(&mut self, from: H, to: H) {
        self.counts.remove(&(from, to));
    }

    /// Removes all cuts. Returns the directions that were cut, in order.
    pub(crate) fn heal_all(&mut self) -> Vec<(H, H)> {
        std::mem::take(&mut self.counts).into_keys().collect()
    }
}

/// The server that a script calls `name`.
pub(crate) fn id_of(name: &str) -> NodeId {
    name.parse().expect("the id of a server")
}

/// A message in flight.
#[derive(Clone, Debug)]
pub(crate) struct Flight {
    /// The sender.
    pub(crate) from: NodeId,
    /// The receiver.
    pub(crate) to: NodeId,
    /// The message.
    pub(crate) msg: Envelope,
}

/// All messages in flight, in the order in which they were sent.
#[derive(Debug, Default)]
pub(crate) struct Wires {
    flights: Vec<Flight>,
    held: Cuts<NodeId>,
}

impl Wires {
    /// Sends a message.
    pub(crate) fn send(&mut self, from: &NodeId, to: &NodeId, msg: Envelope) {
        self.flights.push(Flight { from: from.clone(), to: to.clone(), msg });
    }

    /// Removes and returns all messages that are in flight now, except on held links.
    pub(crate) fn take(&mut self) -> Vec<Flight> {
        self.lose(|_| true)
    }

    /// Holds messages on this link from now on.
    pub(crate) fn hold(&mut self, from: &str, to: &str) {
        self.held.cut(id_of(from), id_of(to));
    }

    /// Stops holding messages on this link.
    pub(crate) fn release(&mut self, from: &str, to: &str) {
        self.held.heal(id_of(from), id_of(to));
    }

    /// Removes and returns messages in flight that `lost` selects, except on held links.
    pub(crate) fn lose(&mut self, lost: impl Fn(&Flight) -> bool) -> Vec<Flight> {
        let held = &self.held;
        let lost = |f: &mut Flight| !held.is_cut(&f.from, &f.to) && lost(f);
        self.flights.extract_if(.., lost).collect()
    }
}
