//! Every entry that a leader has sent, and which of them are committed.
//!
//! An index and a term name one entry and all before it. So the logs of a run form a tree.

use std::collections::{BTreeMap, BTreeSet};

use crate::message::{AppendEntries, Entry, Latest, Post, Snapshot};

/// An index and a term.
pub(crate) type Point = (usize, u64);

#[derive(Default)]
pub(crate) struct History {
    /// Each entry, with the term of the one before it.
    entries: BTreeMap<Point, (Entry, u64)>,
    /// Each committed entry, with the term of the leader that committed it.
    pub(crate) committed: Vec<(Entry, u64)>,
}

/// Where a request ends.
pub(crate) fn end_of(request: &AppendEntries) -> Point {
    let term = request.entries.last().map_or(request.prev_log_term, |entry| entry.term);
    (request.prev_log_index.saturating_add(request.entries.len()), term)
}

/// The messages of these entries, without repeats.
pub(crate) fn chat_of(entries: &[Entry]) -> Vec<Post> {
    let (posts, mut seen) =
        (entries.iter().filter_map(|entry| entry.post.as_ref()), BTreeSet::new());
    posts.filter(|post| seen.insert((&post.client, post.seq))).cloned().collect()
}

/// The only right snapshot of a log's first entries.
pub(crate) fn snapshot_of(entries: &[Entry], keep: usize) -> Snapshot {
    let mut posts = chat_of(entries);
    let latest = |(position, post): (usize, &Post)| {
        (post.client.clone(), Latest { seq: post.seq, position })
    };
    let clients = (1..).zip(&posts).map(latest).collect();
    let forgotten = posts.len().saturating_sub(keep);
    let (last_index, last_term) = (entries.len(), entries.last().map_or(0, |entry| entry.term));
    Snapshot { last_index, last_term, forgotten, posts: posts.split_off(forgotten), clients }
}

impl History {
    /// The first `count` entries, if that many are committed.
    pub(crate) fn prefix(&self, count: usize) -> Option<Vec<Entry>> {
        Some(self.committed.get(..count)?.iter().map(|(entry, _)| entry.clone()).collect())
    }

    /// Adds the entries of a request. The error is a point that is known with another content.
    pub(crate) fn learn(&mut self, request: &AppendEntries) -> Result<(), Point> {
        let mut previous = (request.prev_log_index, request.prev_log_term);
        for entry in &request.entries {
            let point = (previous.0.saturating_add(1), entry.term);
            let known = self.entries.entry(point).or_insert_with(|| (entry.clone(), previous.1));
            if (&known.0, known.1) != (entry, previous.1) {
                return Err(point);
            }
            previous = point;
        }
        Ok(())
    }

    /// The terms of the log that ends at this point, if all its entries are known.
    pub(crate) fn terms(&self, (last, mut term): Point) -> Option<Vec<u64>> {
        let mut terms = Vec::new();
        for index in (1..=last).rev() {
            terms.push(term);
            term = self.entries.get(&(index, term))?.1;
        }
        terms.reverse();
        Some(terms)
    }

    pub(crate) fn entry(&self, point: Point) -> Option<&Entry> {
        self.entries.get(&point).map(|(entry, _)| entry)
    }

    /// The leader of `term` commits the first `count` entries of the log that ends at `end`.
    pub(crate) fn commit(&mut self, end: Point, count: usize, term: u64) {
        if count > self.committed.len() {
            let points = (1..=count).zip(self.terms(end).unwrap_or_default());
            for point in points.skip(self.committed.len()) {
                self.committed.push((self.entries[&point].0.clone(), term));
            }
        }
    }
}
