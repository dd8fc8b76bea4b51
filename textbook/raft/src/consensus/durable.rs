//! What a server must not forget: its term, its vote and its log.
//!
//! The fields are private, and change only through a [`Record`]. So no change can miss the disk.

use serde::{Deserialize, Serialize};

use crate::message::Entry;

/// One change, and one line of the log file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    /// The present term, and the vote in it.
    Term { term: u64, voted_for: Option<String> },
    /// Replaces the entry at `index`, and removes all later ones. So the file only ever grows.
    Entry { index: usize, entry: Entry },
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Durable {
    term: u64,
    voted_for: Option<String>,
    log: Vec<Entry>,
    /// The changes that the caller has yet to write.
    pub(crate) unsaved: Vec<Record>,
}

impl Durable {
    pub(super) fn save(&mut self, record: Record) {
        self.unsaved.push(record.clone());
        self.replay(record).expect("Raft leaves no gap in its log");
    }

    /// Makes the change in memory. A restart does this with each line of the file.
    pub(crate) fn replay(&mut self, record: Record) -> Result<(), String> {
        match record {
            Record::Term { term, voted_for } => (self.term, self.voted_for) = (term, voted_for),
            Record::Entry { index, entry } if (1..=self.log.len() + 1).contains(&index) => {
                self.log.truncate(index - 1);
                self.log.push(entry);
            }
            Record::Entry { index, .. } => return Err(format!("entry {index} is out of order")),
        }
        Ok(())
    }

    pub(crate) fn term(&self) -> u64 {
        self.term
    }

    pub(super) fn voted_for(&self) -> Option<&str> {
        self.voted_for.as_deref()
    }

    pub(crate) fn last_index(&self) -> usize {
        self.log.len()
    }

    pub(super) fn last_term(&self) -> u64 {
        self.log.last().map_or(0, |entry| entry.term)
    }

    /// Index 0 stands before the first entry, and has the term 0 in every log.
    pub(super) fn term_at(&self, index: usize) -> Option<u64> {
        if index == 0 { Some(0) } else { self.log.get(index - 1).map(|entry| entry.term) }
    }

    pub(crate) fn entries_after(&self, index: usize) -> impl Iterator<Item = &Entry> {
        self.log.iter().skip(index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_replaces_the_rest_of_the_log_and_leaves_no_gap() {
        let record = |index, term| Record::Entry { index, entry: Entry { term, post: None } };
        let mut durable = Durable::default();
        for (index, term) in [(1, 1), (2, 1), (3, 1), (2, 2)] {
            durable.save(record(index, term));
        }
        assert_eq!([0, 1, 2, 3].map(|i| durable.term_at(i)), [Some(0), Some(1), Some(2), None]);
        assert!(durable.replay(record(0, 2)).is_err() && durable.replay(record(4, 2)).is_err());
    }
}
