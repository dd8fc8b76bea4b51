//! A limit on the memory that all clients together use: for messages they have not read, and for frames they have not finished.
//!
//! Each connection has its own limits, but a hundred connections just below them would hold a gigabyte. So their memory
//! is added up. Above the limit, [`ConnectionManager::free_buffers`](super::ConnectionManager::free_buffers) closes the
//! clients that hold the most.
//!
//! Bytes that the socket takes at once are not counted: a connection counts only while its writer thread waits for it.
//! A message that waits for many members of a room is in memory once, and is counted once.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The default limit, in bytes.
pub(crate) const BUFFER_BYTES_MAX: usize = 256 * 1024 * 1024;

/// The most writer threads for strangers. Without a limit they could use up the threads before the connections.
pub(super) const STRANGER_WRITERS_MAX: usize = 32;

/// A memory limit and its current use.
#[derive(Debug)]
pub struct Budget {
    bytes_max: usize,
    used: AtomicUsize,
    /// Each writer thread of a stranger has a copy.
    stranger_writers: Arc<()>,
}

impl Budget {
    /// An unused budget of `bytes_max` bytes.
    pub fn new(bytes_max: usize) -> Arc<Self> {
        Self { bytes_max, used: AtomicUsize::new(0), stranger_writers: Arc::default() }.into()
    }

    /// Allows a writer thread for a connection that has not identified itself, until the result is dropped. `None` if there are too many.
    pub(super) fn stranger_writer(&self) -> Option<Arc<()>> {
        let permit = Arc::clone(&self.stranger_writers);
        (Arc::strong_count(&permit) <= STRANGER_WRITERS_MAX + 1).then_some(permit)
    }

    /// How much is used, in bytes.
    pub(crate) fn used(&self) -> usize {
        self.used.load(Ordering::Relaxed)
    }

    /// The limit, in bytes.
    pub(crate) fn bytes_max(&self) -> usize {
        self.bytes_max
    }
}

/// One owner's part of a [`Budget`]. Dropping it frees that part.
#[derive(Debug)]
pub struct Share {
    budget: Arc<Budget>,
    bytes: AtomicUsize,
}

impl Share {
    /// Takes `bytes` bytes of `budget`.
    pub fn new(budget: &Arc<Budget>, bytes: usize) -> Self {
        let share = Self { budget: Arc::clone(budget), bytes: AtomicUsize::new(0) };
        share.set(bytes);
        share
    }

    /// Changes the share to `bytes` bytes.
    pub fn set(&self, bytes: usize) {
        if self.get() != bytes {
            let before = self.bytes.swap(bytes, Ordering::Relaxed);
            // The difference wraps when the share shrinks, and so does the sum.
            self.budget.used.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }

    /// The budget of which it is a part.
    pub fn budget(&self) -> &Arc<Budget> {
        &self.budget
    }

    /// The size of the share, in bytes.
    pub fn get(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_used_is_the_sum_of_the_shares_that_are_there() {
        let budget = Budget::new(100);
        let (a, b) = (Share::new(&budget, 70), Share::new(&budget, 50));
        assert_eq!(budget.used(), 120);
        a.set(10);
        assert_eq!((budget.used(), a.get()), (60, 10));
        drop(b);
        assert_eq!(budget.used(), 10);
        drop(a);
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn strangers_get_few_writer_threads() {
        let budget = Budget::new(1);
        let mut permits: Vec<_> = (0..1000).map_while(|_| budget.stranger_writer()).collect();
        assert_eq!(permits.len(), STRANGER_WRITERS_MAX);
        permits.pop();
        assert!(budget.stranger_writer().is_some());
    }
}
