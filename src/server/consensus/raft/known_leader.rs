//! What a server knows about the leader, which may be itself.

use std::time::{Duration, Instant};

use crate::domain::{Incarnation, NodeId, Term};

/// See the module.
#[derive(Debug, Default)]
pub(super) struct KnownLeader {
    id: Option<NodeId>,
    term: Option<Term>,
    /// When this server last heard from another one that led.
    heard: Option<Instant>,
}

impl KnownLeader {
    /// The leader of the current term, if it is known.
    pub(super) fn id(&self) -> Option<&NodeId> {
        self.id.as_ref()
    }

    /// The last term whose leader was known.
    pub(super) fn term(&self) -> Option<&Term> {
        self.term.as_ref()
    }

    /// This `incarnation` of the server `id` leads in the term `counter`.
    pub(super) fn set(&mut self, id: &NodeId, counter: u64, incarnation: &Incarnation) {
        self.id = Some(id.clone());
        self.term = Some(Term { counter, leader: incarnation.clone() });
    }

    pub(super) fn hear(&mut self, now: Instant) {
        self.heard = Some(now);
    }

    /// Whether a leader, also one of an earlier term, was heard within `timeout`.
    pub(super) fn is_heard(&self, timeout: Duration, now: Instant) -> bool {
        self.heard.is_some_and(|heard| now.duration_since(heard) < timeout)
    }

    /// No leader is known any more. Returns the one that was.
    pub(super) fn forget(&mut self) -> Option<NodeId> {
        self.id.take()
    }

    /// The leader is gone, so that it no longer matters when it was heard. Returns that time.
    pub(super) fn lose(&mut self) -> Option<Instant> {
        self.id = None;
        self.heard.take()
    }
}
