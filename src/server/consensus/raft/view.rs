//! What the cluster page shows of a replicated log: the state of Figure 2, and the election timer.

use std::time::Instant;

use super::RaftNode;
use crate::domain::Index;
use crate::trace::view::{EntryView, ITEMS_MAX, LogView};

impl RaftNode {
    /// The state at `now`.
    pub(in crate::server) fn view(&self, now: Instant) -> LogView {
        let last = self.log.last();
        let before = last.saturating_sub(ITEMS_MAX as Index).max(self.log.base());
        let deadline = self.timer.deadline().filter(|_| !self.is_leader());
        let timeouts = if self.is_bully() { 1 } else { 2 };
        LogView {
            current_term: self.current_term,
            voted_for: self.voted_for.clone(),
            voters: self.configuration().voters.keys().cloned().collect(),
            commit_index: self.commit_index,
            last_index: last,
            entries: (before + 1..=last).map(|index| self.entry_view(index)).collect(),
            timer_ms: deadline.map(|at| at.saturating_duration_since(now).as_millis() as u64),
            timer_max_ms: (self.timer.timeout() * timeouts).as_millis() as u64,
        }
    }

    /// A packed entry is not unpacked for this: it shows only its term.
    fn entry_view(&self, index: Index) -> EntryView {
        let entry = self.log.get(index);
        EntryView {
            index,
            term: self.term_number(index).unwrap_or_default(),
            message_type: entry.map(|entry| entry.type_name()),
            author: entry.and_then(|entry| (self.tuning.machine.public_author)(entry)),
        }
    }
}
