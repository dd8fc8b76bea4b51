//! When the rules of version 0.5 begin between sites, and when a leader begins an epoch.
//!
//! The first site begins them when all sites have said that they are ready. The others follow when they meet a site that has. Two sites
//! with different rules keep no link, so version 0.4 never gets what it cannot read.

use crate::domain::{ServerState, Term};
use crate::protocol::Message;
pub(crate) use crate::protocol::sites::packets::Protocol;
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::sites::Change;
use crate::server::chat_state::sites::standing::Turn;
use crate::server::chat_state::upgrade::RulesVersion::V0_5;
use crate::server::consensus::LogReplica;
use crate::server::step::Step;

/// If the clock leaps by this much between two steps, the machine may have returned to a snapshot with its memory. In milliseconds.
const LEAP_MS: u64 = 10_000;

impl Protocol {
    pub(super) fn of(storage: &ReplicatedStorage) -> Self {
        match (storage.sites.has_rules(V0_5), storage.now.has_rules(V0_5)) {
            (true, _) => Self::New,
            (_, true) => Self::Ready,
            _ => Self::Old,
        }
    }
}

/// The term in which this server has begun the present epoch, and the time of its last step.
#[derive(Debug, Default)]
pub(crate) struct Epoch(Option<Term>, u64);

impl Epoch {
    /// The entry that begins an epoch, if this server is a new leader.
    pub(crate) fn due_entry(
        &mut self,
        storage: &ReplicatedStorage,
        log: &LogReplica,
        step: &Step,
    ) -> Option<Message> {
        if !storage.sites.has_rules(V0_5) || log.state() != ServerState::Leader {
            return None;
        }
        let last_ms = std::mem::replace(&mut self.1, step.wall_ms);
        self.0.take_if(|_| last_ms.abs_diff(step.wall_ms) > LEAP_MS);
        let is_due = self.0.as_ref() != log.term() && step.log.takes_more();
        is_due.then(|| Change::Turn(Turn::Epoch(step.wall_ms)).into_entry())
    }

    pub(crate) fn note_begun(&mut self, log: &LogReplica) {
        self.0 = log.term().cloned();
    }
}
