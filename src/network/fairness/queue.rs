//! A queue that serves its keys in turn.
//!
//! ```text
//!   10.0.0.7   c1 │ c2 │ … │ c900        each key has a line of its own
//!   10.0.0.9   c901                      waits for one turn of 10.0.0.7, not for 900
//! ```
//!
//! A key that is new, or was just served, goes to the end. A line may itself be a fair queue, with other keys.

use std::collections::VecDeque;

/// What waits under one key.
pub(crate) trait Line: Default {
    /// The number of items.
    fn count(&self) -> usize;
}

impl<T> Line for VecDeque<T> {
    fn count(&self) -> usize {
        self.len()
    }
}

impl<K, L> Line for FairQueue<K, L> {
    fn count(&self) -> usize {
        self.len
    }
}

/// Lines that take turns.
#[derive(Debug)]
pub(crate) struct FairQueue<K, L> {
    /// The first line is next. None is empty.
    lines: VecDeque<(K, L)>,
    len: usize,
}

impl<K, L> Default for FairQueue<K, L> {
    fn default() -> Self {
        Self { lines: VecDeque::new(), len: 0 }
    }
}

impl<K: PartialEq, L: Line> FairQueue<K, L> {
    /// The number of items in all lines.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The lines, in the order of their turns.
    pub(crate) fn lines(&self) -> impl Iterator<Item = &(K, L)> {
        self.lines.iter()
    }

    /// The line of `key`, unless it is empty.
    pub(crate) fn get(&self, key: &K) -> Option<&L> {
        self.lines().find(|(known, _)| known == key).map(|(_, line)| line)
    }

    /// Adds to the line of `key`, or removes from it. It keeps its turn.
    pub(crate) fn change(&mut self, key: K, change: impl FnOnce(&mut L)) {
        let at = self.lines().position(|(known, _)| *known == key).unwrap_or(self.lines.len());
        let (key, mut line) = self.lines.remove(at).unwrap_or_else(|| (key, L::default()));
        self.len -= line.count();
        change(&mut line);
        self.insert(at, key, line);
    }

    /// Lets `take` choose an item from the line of `key`, or else from the next line. That line then goes to the end.
    pub(crate) fn serve<T>(
        &mut self,
        key: Option<&K>,
        take: impl FnOnce(&mut L) -> Option<T>,
    ) -> Option<T> {
        let at = self.lines().position(|(known, _)| key.is_none_or(|key| known == key))?;
        let (key, mut line) = self.lines.remove(at)?;
        self.len -= line.count();
        let item = take(&mut line);
        self.insert(self.lines.len(), key, line);
        item
    }

    fn insert(&mut self, at: usize, key: K, line: L) {
        if line.count() > 0 {
            self.len += line.count();
            self.lines.insert(at, (key, line));
        }
    }
}
