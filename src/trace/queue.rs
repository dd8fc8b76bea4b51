//! The bounded queue between the steps of a server and a thread that writes or streams their events.
//!
//! A step never waits for the other end. When the queue is full, events are lost. The next ones that fit begin with their number.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded};
use parking_lot::Mutex;

use super::entry::{Entry, What};
use super::tracer::Sink;

/// About this many bytes of entries are taken at once.
const TAKEN_BYTES: usize = 128 * 1024;

/// Creates a queue for at most `steps_max` steps, which use at most `bytes_max` bytes: the end for the steps, and the end for the thread.
pub(crate) fn queue(steps_max: usize, bytes_max: usize) -> (QueueSink, QueueEnd) {
    let (give, take) = bounded(steps_max);
    let shared = Arc::new(Shared::default());
    let sink =
        QueueSink { give: Arc::new(Mutex::new(Some(give))), shared: shared.clone(), bytes_max };
    (sink, QueueEnd { take, shared })
}

#[derive(Debug, Default)]
pub(super) struct Shared {
    /// The number of events that were lost since the last one that was queued.
    pub(super) lost: AtomicU64,
    /// The size of the entries in the channel, in bytes.
    pub(super) waiting: AtomicUsize,
}

/// Passes steps to the [`QueueEnd`]. Never blocks.
#[derive(Clone, Debug)]
pub struct QueueSink {
    /// A leaf lock. `None` once the queue has ended.
    give: Arc<Mutex<Option<Sender<Vec<Entry>>>>>,
    pub(super) shared: Arc<Shared>,
    bytes_max: usize,
}

impl QueueSink {
    /// Ends the queue. The other end still gets the remaining entries.
    pub fn close(&self) {
        self.give.lock().take();
    }
}

impl Sink for QueueSink {
    fn put(&self, mut entries: Vec<Entry>) {
        let mut count = entries.len() as u64;
        let lost = self.shared.lost.swap(0, Ordering::Relaxed);
        if let Some(first) = entries.first().filter(|_| lost > 0) {
            entries.insert(0, Entry { what: What::Lost(lost), ..first.clone() });
            count += lost;
        }
        let weight = weight(&entries);
        let before = self.shared.waiting.fetch_add(weight, Ordering::Relaxed);
        let has_room = before + weight <= self.bytes_max;
        let give = self.give.lock();
        let given = has_room && give.as_ref().is_some_and(|give| give.try_send(entries).is_ok());
        if !given {
            self.shared.waiting.fetch_sub(weight, Ordering::Relaxed);
            self.shared.lost.fetch_add(count, Ordering::Relaxed);
        }
    }
}

fn weight(entries: &[Entry]) -> usize {
    entries.iter().map(Entry::weight).sum()
}

/// Receives the events of steps.
#[derive(Debug)]
pub(crate) struct QueueEnd {
    take: Receiver<Vec<Entry>>,
    shared: Arc<Shared>,
}

impl QueueEnd {
    /// Waits for the next events. Takes all that are queued, up to a limit. Empty if none comes within `limit`, `None` when the queue
    /// has ended.
    pub(crate) fn next(&self, limit: Duration) -> Option<Vec<Entry>> {
        let mut entries = match self.take.recv_timeout(limit) {
            Ok(first) => first,
            Err(RecvTimeoutError::Timeout) => return Some(Vec::new()),
            Err(RecvTimeoutError::Disconnected) => return None,
        };
        let mut taken = weight(&entries);
        while taken < TAKEN_BYTES
            && let Ok(more) = self.take.try_recv()
        {
            taken += weight(&more);
            entries.extend(more);
        }
        self.shared.waiting.fetch_sub(taken, Ordering::Relaxed);
        Some(entries)
    }

    /// Returns the number of events that were lost since the last one that was queued, and counts from 0 again.
    pub(crate) fn take_lost(&self) -> u64 {
        self.shared.lost.swap(0, Ordering::Relaxed)
    }
}
