//! Component 5, the ordering manager: the leader assigns the order, and followers enforce it.

use std::collections::BTreeMap;

use crate::message::Term;
use crate::{Entry, Id};

#[derive(Debug, Default)]
pub(crate) struct OrderingManager {
    /// The delivered entries, without a gap.
    pub(crate) log: Vec<Entry>,
    /// Entries that arrived before their predecessors, by their sequence numbers.
    pub(crate) buffer: BTreeMap<u64, Entry>,
}

impl OrderingManager {
    pub(crate) fn last_seq(&self) -> u64 {
        self.log.len() as u64
    }

    /// At the leader: numbers a text and delivers it, although no other node has it yet.
    pub(crate) fn assign(&mut self, term: Term, sender_id: Id, text: &str) -> Entry {
        // LAB total-order: Rule 6. Append the next entry to the log, and return it.
        let entry = Entry::new(self.last_seq() + 1, term, sender_id, text);
        self.log.push(entry.clone());
        entry
        // END LAB
    }

    /// At a follower: delivers, buffers or ignores the entry. `term` is the oldest that counts.
    pub(crate) fn on_seq_chat(&mut self, entry: Entry, term: Term) {
        // LAB total-order: Rules 7 and 8. One entry may release many from the buffer.
        if entry.term < term || entry.seq_no <= self.last_seq() {
            return;
        }
        self.buffer.insert(entry.seq_no, entry);
        while let Some(next) = self.buffer.remove(&(self.last_seq() + 1)) {
            self.log.push(next);
        }
        // END LAB
    }

    /// For catch-up. It reads the copy in memory, because the caller holds the node's lock.
    pub(crate) fn get_messages_after(&self, seq_no: u64) -> &[Entry] {
        &self.log[seq_no.min(self.last_seq()) as usize..]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn early_entries_wait_and_duplicates_and_old_terms_are_ignored() {
        let mut ordering = OrderingManager::default();
        let delivered =
            [(5, 2), (1, 2), (3, 2), (2, 2), (2, 2), (4, 1), (4, 2)].map(|(seq_no, term)| {
                ordering.on_seq_chat(Entry::new(seq_no, term, 1, "hi"), 2);
                ordering.last_seq()
            });
        assert_eq!(delivered, [0, 1, 1, 3, 3, 3, 5]);
        assert_eq!(ordering.assign(3, 1, "next").seq_no, 6);
        assert_eq!([4, u64::MAX].map(|after| ordering.get_messages_after(after).len()), [2, 0]);
    }
}
