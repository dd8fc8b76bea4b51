//! Finds the journal record that holds a log entry.
//!
//! ```text
//!   records   7   8   9  10  11  12  13        10 is a vote
//!   entries   1   2   3   –   4   5   6    ⇒   runs  1 ⇒ 7 (3 entries)   4 ⇒ 11 (3 entries)
//! ```
//!
//! Records hold the entries in order, with a few other records in between. So a handful of runs describes millions of
//! entries. If an entry was written again (after a conflict, or after a snapshot), its last record counts.

use std::collections::VecDeque;

use crate::domain::Index;
use crate::storage::LogIndex;

/// Consecutive entries in consecutive records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Run {
    seq: Index,
    record: LogIndex,
    entries: u64,
}

/// Maps each entry that is kept to its record.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordIndex {
    runs: VecDeque<Run>,
}

impl RecordIndex {
    /// The entry at `seq` was written as `record`. Forgets what was known about it and all later entries.
    pub(super) fn wrote(&mut self, seq: Index, record: LogIndex) {
        self.cut_after(seq.saturating_sub(1));
        match self.runs.back_mut() {
            Some(run) if run.seq + run.entries == seq && run.record + run.entries == record => {
                run.entries += 1;
            }
            _ => self.runs.push_back(Run { seq, record, entries: 1 }),
        }
    }

    /// The record that holds the entry at `seq`.
    pub(super) fn record_of(&self, seq: Index) -> Option<LogIndex> {
        let after = self.runs.partition_point(|run| run.seq <= seq);
        let run = self.runs.get(after.checked_sub(1)?)?;
        (seq < run.seq + run.entries).then(|| run.record + (seq - run.seq))
    }

    /// The last entry whose record is `record` or an earlier one; 0 if there is none.
    pub(super) fn last_in(&self, record: LogIndex) -> Index {
        let run = self.runs.iter().rev().find(|run| run.record <= record);
        run.map_or(0, |run| run.seq + run.entries.min(record - run.record + 1) - 1)
    }

    /// Forgets the entries after `seq`.
    pub(super) fn cut_after(&mut self, seq: Index) {
        while self.runs.pop_back_if(|run| run.seq > seq).is_some() {}
        if let Some(run) = self.runs.back_mut() {
            run.entries = run.entries.min(seq - run.seq + 1);
        }
    }

    /// Forgets entries up to `seq`, as far as no later one is described together with them.
    pub(super) fn forget_up_to(&mut self, seq: Index) {
        while self.runs.pop_front_if(|run| run.seq + run.entries <= seq + 1).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Entries 1 to 3 in records 7 to 9, 4 to 6 in 11 to 13.
    fn index() -> RecordIndex {
        let mut index = RecordIndex::default();
        for (seq, record) in [(1, 7), (2, 8), (3, 9), (4, 11), (5, 12), (6, 13)] {
            index.wrote(seq, record);
        }
        index
    }

    fn records(index: &RecordIndex) -> Vec<Option<LogIndex>> {
        (0..=7).map(|seq| index.record_of(seq)).collect()
    }

    #[test]
    fn each_entry_has_its_record() {
        let index = index();
        assert_eq!(index.runs.len(), 2);
        let all = [None, Some(7), Some(8), Some(9), Some(11), Some(12), Some(13), None];
        assert_eq!(records(&index), all);
    }

    #[test]
    fn an_entry_that_is_written_again_replaces_the_tail() {
        let mut index = index();
        index.wrote(3, 20);
        assert_eq!(records(&index)[1..=4], [Some(7), Some(8), Some(20), None]);
        index.wrote(4, 21);
        assert_eq!(index.record_of(4), Some(21));
    }

    #[test]
    fn what_is_forgotten_has_no_record() {
        let mut index = index();
        index.forget_up_to(4);
        assert_eq!(records(&index), [None, None, None, None, Some(11), Some(12), Some(13), None]);
        index.forget_up_to(6);
        assert!(index.runs.is_empty());
        index.wrote(7, 30);
        assert_eq!(index.record_of(7), Some(30));
    }

    #[test]
    fn a_cut_before_the_first_entry_leaves_nothing() {
        let mut index = index();
        index.forget_up_to(3);
        index.cut_after(3);
        assert_eq!(records(&index), [None; 8]);
    }
}
