//! The log entries of one server, committed or not.
//!
//! ```text
//!   base                released               last
//!    │  base+1  …         │                     │        a conflicting entry (same index, other term)
//!    └── e   e   e   e   e ─[ e ][ e ][ e ][ e ]┘         replaces the existing one and removes all after it
//!        packed                as messages
//! ```
//!
//! It does not write to disk: the caller that accepts an entry also appends it to the journal. Replaying the journal in
//! order rebuilds the same log, removals included. Old entries are [packed](EntryLog::pack), for followers that lag: they
//! then take much less memory.
//!
//! Source: Ongaro and Ousterhout (2014), section 5.3: a tail is cut only where it conflicts.

use std::collections::VecDeque;

use crate::domain::{Index, Term};
use crate::protocol::{Entry, Message, RecordType};
use crate::server::packed::{Packed, Reader};

/// Entries `base + 1 ..= last`, and the term of the one at `base`.
#[derive(Clone, Debug, Default)]
pub struct EntryLog {
    /// The index before the first entry kept: 0, or the last index that a snapshot replaced or that was discarded.
    base: Index,
    /// Entries up to this index are packed; `base` if none is.
    released: Index,
    /// The packed form of those entries.
    packed: Packed,
    /// The first index of each run of one term; the first run contains `base`.
    terms: VecDeque<(Index, Option<Term>)>,
    /// The entries after `released`.
    entries: VecDeque<Entry>,
    /// The approximate size of `entries`, in bytes.
    bytes: usize,
}

impl EntryLog {
    /// An empty log.
    pub fn new() -> Self {
        Self::default()
    }

    /// The index before the first entry kept.
    pub fn base(&self) -> Index {
        self.base
    }

    /// Entries up to this index are packed.
    #[cfg(test)]
    pub(crate) fn released(&self) -> Index {
        self.released
    }

    /// The last index; `base` if the log is empty.
    pub fn last(&self) -> Index {
        self.released + self.entries.len() as Index
    }

    /// The term of the entry at `last`; `None` for a log that is empty from the start.
    pub fn last_term(&self) -> Option<&Term> {
        self.term_at(self.last()).flatten()
    }

    /// The end of the log: (term, index). The greater one is more up to date.
    pub fn end(&self) -> (Option<Term>, Index) {
        (self.last_term().cloned(), self.last())
    }

    /// The entry at `seq`, if it is kept.
    pub fn read(&self, seq: Index) -> Option<Entry> {
        let unpacked =
            || self.packed.get(seq, &mut Reader::default())?.to_message().map(Entry::from);
        self.get(seq).cloned().or_else(unpacked)
    }

    /// The entry at `seq`, if it is kept and not packed.
    pub fn get(&self, seq: Index) -> Option<&Entry> {
        let at = seq.checked_sub(self.released + 1)?;
        self.entries.get(usize::try_from(at).ok()?)
    }

    /// The term of the entry at `seq`. `Some(None)` for index 0, `None` if it is not known.
    pub fn term_at(&self, seq: Index) -> Option<Option<&Term>> {
        if !(self.base..=self.last()).contains(&seq) {
            return None;
        }
        let run = self.terms.iter().rev().find(|(first, _)| *first <= seq);
        Some(run.and_then(|(_, term)| term.as_ref()))
    }

    /// The first entry that no leader has appended after the entry before it, if there is one.
    ///
    /// Each line of a journal may be genuine although some come from an older copy, with entries that were never committed. But a term
    /// begins with a NOOP that names the previous term, or with the configuration of `--recover`. And index and term identify an entry
    /// (5.3). So it is enough to check where the term changes. Not detected: such entries at the end of the log.
    pub(crate) fn first_misplaced(&self) -> Option<Index> {
        let follows = |previous: &Term, entry: Entry| match entry.record_type() {
            RecordType::Noop => entry
                .term_start()
                .is_some_and(|start| start.previous_term.is_none_or(|named| named == *previous)),
            RecordType::Members => {
                entry.configuration().is_some_and(|configuration| configuration.voters.len() == 1)
            }
            _ => false,
        };
        self.terms.iter().zip(self.terms.iter().skip(1)).find_map(|((_, previous), (first, _))| {
            (!follows(previous.as_ref()?, self.read(*first)?)).then_some(*first)
        })
    }

    /// Appends `msg` as the next entry of `term` and returns it, to be journalled and sent.
    pub fn append(&mut self, mut msg: Message, term: Term) -> Entry {
        msg.seq = Some(self.last() + 1);
        msg.term = Some(term);
        let entry = Entry::from(msg);
        self.push(entry.clone());
        entry
    }

    /// Inserts an entry from another server's log, or from the journal, at its index. Returns true if it is new: the
    /// caller then journals it. An entry that is already here changes nothing. A conflicting one removes the existing
    /// entry and all after it. An entry beyond the end, or without an index, is refused with false.
    pub fn insert(&mut self, entry: Entry) -> bool {
        let Some(seq) = entry.seq else { return false };
        if seq <= self.base || seq > self.last() + 1 {
            return false;
        }
        if self.term_at(seq) == Some(entry.term.as_ref()) {
            return false;
        }
        self.cut_after(seq - 1);
        self.push(entry);
        true
    }

    fn push(&mut self, entry: Entry) {
        if self.last_term() != entry.term.as_ref() {
            self.terms.push_back((self.last() + 1, entry.term.clone()));
        }
        self.bytes += size_of_entry(&entry);
        self.entries.push_back(entry);
    }

    /// Removes all entries after `seq`.
    pub(crate) fn cut_after(&mut self, seq: Index) {
        let seq = seq.max(self.base);
        while self.last() > seq
            && let Some(entry) = self.entries.pop_back()
        {
            self.bytes -= size_of_entry(&entry);
        }
        if self.released > seq {
            self.released = seq;
            self.packed.cut_after(seq);
        }
        while self.terms.pop_back_if(|(first, _)| *first > seq).is_some() {}
    }

    /// Packs the oldest entries, none after `up_to`, until at most about `bytes_max` bytes are left as messages. Packed
    /// entries may still be removed.
    pub fn pack(&mut self, up_to: Index, bytes_max: usize) {
        while self.released < up_to
            && self.bytes > bytes_max
            && let Some(entry) = self.pop_front()
        {
            self.packed.push(self.released, &entry, entry.timestamp);
        }
    }

    /// Drops the first entry in memory.
    fn pop_front(&mut self) -> Option<Entry> {
        let entry = self.entries.pop_front()?;
        self.bytes -= size_of_entry(&entry);
        self.released += 1;
        Some(entry)
    }

    /// Discards entries up to `seq`, which are committed and kept elsewhere.
    pub fn forget_up_to(&mut self, seq: Index) {
        let seq = seq.min(self.last());
        if seq <= self.base {
            return;
        }
        self.base = seq;
        self.packed.forget_up_to(seq);
        while self.released < seq && self.pop_front().is_some() {}
        while self.terms.get(1).is_some_and(|(first, _)| *first <= seq) {
            self.terms.pop_front();
        }
    }

    /// Restarts the log after `seq`, whose entry has `term`. Later entries stay if the log has that entry.
    pub fn reset_to(&mut self, seq: Index, term: Option<Term>) {
        if self.term_at(seq) == Some(term.as_ref()) {
            return self.forget_up_to(seq);
        }
        let terms = VecDeque::from([(seq, term)]);
        *self = Self { base: seq, released: seq, terms, ..Self::default() };
    }

    /// The entries from `first` to `last`, up to `bytes_max` bytes, but at least one if there is any. It may return
    /// fewer, because it stops after the last packed entry. Returns none if the first is not in memory.
    pub fn between(&self, first: Index, last: Index, bytes_max: usize) -> Vec<Entry> {
        let (mut bytes, mut fitting) = (0, Vec::new());
        if first > last {
            // Called in every step: without this check, a packed entry would be decompressed for nothing.
            return fitting;
        }
        let mut take = |entry: Entry| {
            bytes += size_of_entry(&entry);
            let is_in = entry.seq.is_some_and(|seq| seq <= last);
            let fits = is_in && (fitting.is_empty() || bytes <= bytes_max);
            if fits {
                fitting.push(entry);
            }
            fits
        };
        if let Some(skip) = first.checked_sub(self.released + 1) {
            let skip = usize::try_from(skip).unwrap_or(usize::MAX);
            self.entries.iter().skip(skip).all(|entry| take(entry.clone()));
        } else if first > self.base {
            self.packed
                .visit_from(first, |row| row.to_message().is_some_and(|msg| take(msg.into())));
        }
        fitting
    }
}

/// The approximate size of an entry on the wire, in bytes.
pub(crate) fn size_of_entry(entry: &Message) -> usize {
    let texts = [entry.message_id.as_str(), &entry.sender_id, &entry.room_id];
    150 + texts.map(str::len).iter().sum::<usize>() + entry.content.text_or_json().len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::TermStart;

    fn term(counter: u64) -> Term {
        Term { counter, leader: "n1.1-0000".into() }
    }

    fn log(terms: &[u64]) -> EntryLog {
        let mut log = EntryLog::new();
        for counter in terms {
            log.append(Message::of(RecordType::Chat, "a"), term(*counter));
        }
        log
    }

    fn terms(log: &EntryLog) -> Vec<u64> {
        (log.base() + 1..=log.last())
            .map(|seq| log.get(seq).unwrap().term.as_ref().unwrap().counter)
            .collect()
    }

    #[test]
    fn entries_get_the_next_place() {
        let log = log(&[1, 1, 2]);
        assert_eq!((log.last(), log.last_term()), (3, Some(&term(2))));
        assert_eq!(log.get(3).unwrap().seq, Some(3));
        assert_eq!([0, 2, 4].map(|seq| log.term_at(seq)), [Some(None), Some(Some(&term(1))), None]);
    }

    #[test]
    fn a_tail_is_cut_only_where_it_conflicts() {
        let mut mine = log(&[1, 1, 1, 1]);
        let theirs = log(&[1, 1, 2]);
        for seq in 1..=2 {
            assert!(!mine.insert(theirs.get(seq).unwrap().clone()), "here already");
        }
        assert_eq!(terms(&mine), [1, 1, 1, 1]);
        assert!(mine.insert(theirs.get(3).unwrap().clone()));
        assert_eq!(terms(&mine), [1, 1, 2]);
    }

    #[test]
    fn an_entry_beyond_the_end_is_refused() {
        let mut mine = log(&[1]);
        assert!(!mine.insert(log(&[1, 1, 1]).get(3).unwrap().clone()));
        assert_eq!(mine.last(), 1);
    }

    #[test]
    fn what_was_forgotten_still_counts() {
        let mut log = log(&[1, 1, 2, 2]);
        log.forget_up_to(3);
        assert_eq!((log.base(), log.last(), terms(&log)), (3, 4, vec![2]));
        assert_eq!([1, 3].map(|seq| log.term_at(seq)), [None, Some(Some(&term(2)))]);
        assert_eq!(log.append(Message::of(RecordType::Chat, "a"), term(3)).seq, Some(5));
    }

    fn known() -> Message {
        Message::of(RecordType::Chat, "a")
    }

    #[test]
    fn what_is_packed_is_there_like_the_rest() {
        let mut plain = log(&[1, 1, 2, 2, 2, 3, 3]);
        let mut packed = plain.clone();
        packed.pack(5, 0);
        assert_eq!((packed.released(), packed.last()), (5, 7));
        let all =
            |log: &EntryLog| -> Vec<Option<Entry>> { (0..=9).map(|seq| log.read(seq)).collect() };
        assert_eq!(all(&packed), all(&plain));
        assert!(packed.get(5).is_none() && packed.term_at(5) == Some(Some(&term(2))));
        assert_eq!(
            packed.between(3, 99, usize::MAX),
            plain.between(3, 99, usize::MAX)[..3],
            "as far as it is packed"
        );
        assert_eq!(packed.between(4, 99, 1), plain.between(4, 99, 1));
        assert_eq!(packed.between(2, 4, usize::MAX), plain.between(2, 4, usize::MAX));
        assert_eq!(packed.between(6, 99, usize::MAX), plain.between(6, 99, usize::MAX));
        for log in [&mut packed, &mut plain] {
            log.forget_up_to(2);
        }
        assert_eq!(all(&packed), all(&plain));
        assert!(packed.between(2, 99, usize::MAX).is_empty());
        let conflict = Entry::from(Message { seq: Some(4), term: Some(term(4)), ..known() });
        for log in [&mut packed, &mut plain] {
            assert!(log.insert(conflict.clone()));
            log.append(Message::of(RecordType::Chat, "b"), term(4));
        }
        packed.pack(5, 0);
        assert_eq!((all(&packed), packed.end()), (all(&plain), plain.end()));
        packed.reset_to(9, Some(term(5)));
        assert_eq!(all(&packed), vec![None; 10]);
    }

    #[test]
    fn a_snapshot_keeps_what_follows_it() {
        let mut fits = log(&[1, 1, 2]);
        fits.reset_to(2, Some(term(1)));
        assert_eq!((fits.base(), terms(&fits)), (2, vec![2]));
        let mut other = log(&[1, 1, 1]);
        other.reset_to(2, Some(term(2)));
        assert_eq!((other.base(), other.last()), (2, 2));
    }

    #[test]
    fn a_batch_is_bounded_and_never_empty_while_there_is_more() {
        let log = log(&[1; 10]);
        assert_eq!(log.between(4, 99, 1).len(), 1);
        assert_eq!(log.between(4, 99, usize::MAX).len(), 7);
        assert_eq!(log.between(4, 6, usize::MAX).len(), 3);
        assert!(log.between(11, 99, 1000).is_empty() && log.between(4, 3, 1000).is_empty());
    }

    #[test]
    fn entries_of_an_abandoned_term_before_later_ones_are_found() {
        let term = |counter| Term { counter, leader: "n1.1-00ff".into() };
        let noop = |previous| {
            let start = TermStart { previous_term: Some(term(previous)), ..TermStart::default() };
            Message::entry("n1", &start)
        };
        let chat = || Message::of(RecordType::Chat, "alice");
        let misplaced = |entries: [(Message, u64); 2]| {
            let mut log = EntryLog::new();
            log.append(noop(0), term(1));
            entries.into_iter().for_each(|(msg, counter)| _ = log.append(msg, term(counter)));
            log.first_misplaced()
        };
        assert_eq!(misplaced([(noop(1), 2), (chat(), 2)]), None);
        assert_eq!(misplaced([(noop(1), 2), (noop(2), 3)]), None);
        assert_eq!(misplaced([(chat(), 1), (chat(), 2)]), Some(3));
        assert_eq!(misplaced([(chat(), 1), (noop(2), 3)]), Some(3));
    }
}
