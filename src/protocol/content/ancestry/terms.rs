//! Where each term of a log ends, also for the entries that a snapshot has replaced.
//!
//! ```text
//!   one copy      3@n1.4-9f2c ends at 40    4@n1.5-07aa ends at 52
//!   another copy  3@n1.4-9f2c ends at 31    4@n1.5-c3d1 ends at 60     its disk was rolled back to entry 31
//! ```
//!
//! Two logs that have an entry with the same index and term are equal up to that entry (Raft, section 5.3). A disk that is rolled back
//! uses its counters again. But a term also names the incarnation of its leader, which is drawn anew at each start.

use serde::{Deserialize, Serialize};

use crate::domain::{Incarnation, Index, Term};

/// The most terms in a list. The oldest ones are dropped.
const TERMS_MAX: usize = 1000;

/// The counter, the leader and the last index of each term, the oldest first. Versions before 0.9 recorded none, so a list may begin late.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TermEnds(Vec<(u64, Incarnation, Index)>);

impl TermEnds {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Notes that the entry at `index` has `term`. An entry that was noted before changes nothing.
    pub(crate) fn note(&mut self, index: Index, term: &Term) {
        match self.0.last_mut() {
            Some((_, _, end)) if index <= *end => {}
            Some((counter, leader, end)) if *counter == term.counter && *leader == term.leader => {
                *end = index;
            }
            _ => {
                self.0.drain(..(self.0.len() + 1).saturating_sub(TERMS_MAX));
                self.0.push((term.counter, term.leader.clone(), index));
            }
        }
    }

    /// The last index of the term with this `counter`.
    pub(crate) fn end_of(&self, counter: u64) -> Option<Index> {
        self.find(counter).map(|(_, end)| end)
    }

    /// The leader and the last index of the term with this `counter`.
    fn find(&self, counter: u64) -> Option<(&Incarnation, Index)> {
        let (_, leader, end) = self.0.iter().rfind(|(own, ..)| *own == counter)?;
        Some((leader, *end))
    }

    /// Whether this log has the entry of `other` with this term `counter` and this `index`. `None` if the two lists do not tell.
    pub(super) fn has_entry_of(
        &self,
        other: &Self,
        (counter, index): (u64, Index),
    ) -> Option<bool> {
        let Some((leader, end)) = self.find(counter) else {
            let (first_counter, _, first_end) = self.0.first()?;
            return (counter > *first_counter || index >= *first_end).then_some(false);
        };
        if index > end {
            return Some(false);
        }
        other.find(counter).map(|(other_leader, _)| other_leader == leader)
    }
}
