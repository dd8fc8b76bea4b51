//! What a server must not forget: its term, its vote and its log.
//!
//! The fields are private, and change only through a [`Record`]. So no change can miss the disk.

use serde::{Deserialize, Serialize};

use crate::message::{Entry, Snapshot};

/// One change, and one line of the log file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    /// The present term, and the vote in it.
    Term { term: u64, voted_for: Option<String> },
    /// Replaces the entry at `index`, and removes all later ones. So no line is rewritten.
    Entry { index: usize, entry: Entry },
    /// The whole state, with the entries after the snapshot. It replaces all earlier records.
    Snapshot { term: u64, voted_for: Option<String>, snapshot: Snapshot, log: Vec<Entry> },
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Durable {
    term: u64,
    voted_for: Option<String>,
    /// Stands for the entries before `log`. It ends at index 0 until the log is compacted.
    snapshot: Snapshot,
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
        let first = self.snapshot.last_index + 1;
        match record {
            Record::Term { term, voted_for } => (self.term, self.voted_for) = (term, voted_for),
            Record::Entry { index, entry } if (first..=self.last_index() + 1).contains(&index) => {
                self.log.truncate(index - first);
                self.log.push(entry);
            }
            Record::Entry { index, .. } => return Err(format!("entry {index} is out of order")),
            Record::Snapshot { snapshot, .. } if !snapshot.is_plausible() => {
                return Err("the snapshot is impossible".into());
            }
            Record::Snapshot { term, voted_for, snapshot, log } => {
                (self.term, self.voted_for) = (term, voted_for);
                (self.snapshot, self.log) = (snapshot, log);
            }
        }
        Ok(())
    }

    pub(crate) fn term(&self) -> u64 {
        self.term
    }

    pub(crate) fn voted_for(&self) -> Option<&str> {
        self.voted_for.as_deref()
    }

    pub(crate) fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    pub(crate) fn last_index(&self) -> usize {
        self.snapshot.last_index + self.log.len()
    }

    pub(super) fn last_term(&self) -> u64 {
        self.log.last().map_or(self.snapshot.last_term, |entry| entry.term)
    }

    /// Index 0 stands before the first entry, and has the term 0 in every log.
    pub(crate) fn term_at(&self, index: usize) -> Option<u64> {
        match index.checked_sub(self.snapshot.last_index)? {
            0 => Some(self.snapshot.last_term),
            offset => self.log.get(offset - 1).map(|entry| entry.term),
        }
    }

    pub(crate) fn entries_after(&self, index: usize) -> impl Iterator<Item = &Entry> {
        self.log.iter().skip(index - self.snapshot.last_index)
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
