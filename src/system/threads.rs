//! Starts named threads, joins them, and reports their panics.
//!
//! All threads of this crate that outlive a call are started by [`Threads::spawn`]. A panic is caught and reported with the
//! thread's name. The owner then stops the whole program with an error, so that it never continues with a thread missing. The
//! stop signal is a channel on which nothing is ever sent. Dropping its sender gives the signal, and every blocking wait selects
//! on the channel.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::thread::{Builder, JoinHandle};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded, select};
use parking_lot::Mutex;

use crate::protocol::content::Limit;
use crate::system::limits;

/// The stack size of a connection's reader or writer, in bytes: there may be ten thousand of them.
///
/// This is address space. A thread only uses the memory that it has touched: 12 KiB in a reader that handled a client's
/// join, of which 5 KiB are for the thread itself. A smaller stack would save no memory, and a client may send JSON
/// that is 128 levels deep. Code without optimisation needs several times as much for that.
pub(crate) const SMALL_STACK_BYTES: usize =
    if cfg!(debug_assertions) { 2 << 20 } else { 256 << 10 };

/// One in 16 threads is reserved for work that is not a client's: dials and the flusher.
const SPARE: usize = 16;

/// The running threads of this process that [`Threads`] started.
static SLOTS: LazyLock<Slots> = LazyLock::new(|| Slots {
    running: AtomicUsize::new(0),
    most: limits::threads(),
    refused: AtomicU64::new(0),
});

/// Limits the number of running threads.
///
/// Just below the system's limit, starting a thread succeeds. But the new thread finds no memory for its signal stack,
/// and the whole process aborts.
#[derive(Debug)]
struct Slots {
    running: AtomicUsize,
    most: usize,
    refused: AtomicU64,
}

/// The permission to run one thread. Dropping it returns the permission.
#[derive(Debug)]
struct Slot(&'static Slots);

impl Slots {
    /// Takes one slot, unless fewer than `spare` would be left.
    fn take(&'static self, spare: usize) -> io::Result<Slot> {
        let slot = Slot(self);
        if self.running.fetch_add(1, Ordering::Relaxed) < self.most - spare {
            return Ok(slot);
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        Err(io::Error::other(format!(
            "{} threads run, the limit of the system for this process; {}",
            self.most - spare,
            limits::THREADS_REMEDY
        )))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.running.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The current use of the thread limit.
pub(crate) fn limit() -> Limit {
    Limit {
        now: SLOTS.running.load(Ordering::Relaxed) as u64,
        most: SLOTS.most as u64,
        refused: SLOTS.refused.load(Ordering::Relaxed),
    }
}

/// The number of handles below which ended threads are not removed.
const PRUNE_FIRST: usize = 64;

/// The threads of one server or client.
#[derive(Clone, Debug)]
pub struct Threads {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    /// The prefix of each name: `n1` leads to `n1:tcp-accept`.
    owner: String,
    handles: Mutex<Handles>,
    /// Dropped by [`Threads::stop`].
    stop: Mutex<Option<Sender<()>>>,
    stopped: Receiver<()>,
    panics: (Sender<String>, Receiver<String>),
}

/// The threads that were started and are not joined yet.
#[derive(Debug, Default)]
struct Handles {
    all: Vec<JoinHandle<()>>,
    /// The number of handles at which ended threads are removed.
    prune_at: usize,
}

impl Handles {
    /// Adds a handle, and from time to time removes those of ended threads, since each keeps a part of its stack.
    /// Checking all handles for each new thread would take quadratic time when many clients connect.
    /// At most one in seventeen is of an ended thread.
    fn add(&mut self, handle: JoinHandle<()>) {
        if self.all.len() >= self.prune_at.max(PRUNE_FIRST) {
            self.all.retain(|handle| !handle.is_finished());
            self.prune_at = self.all.len() + self.all.len() / 16;
        }
        self.all.push(handle);
    }
}

impl Threads {
    /// An empty set of threads, whose names will begin with `owner`.
    pub fn new(owner: &str) -> Self {
        let (stop, stopped) = bounded(0);
        let inner = Inner {
            owner: owner.into(),
            handles: Mutex::default(),
            stop: Mutex::new(Some(stop)),
            stopped,
            // One is enough: the first panic stops the program.
            panics: bounded(1),
        };
        Self { inner: inner.into() }
    }

    /// Starts a thread named `owner:name` with a small stack. Fails when the system allows no more threads.
    pub fn spawn(&self, name: &str, body: impl FnOnce() + Send + 'static) -> io::Result<()> {
        self.spawn_in(SLOTS.take(0)?, name, body)
    }

    /// [`spawn`](Self::spawn) for a client. It fails earlier, so that clients cannot use up the threads that the server needs.
    pub(crate) fn spawn_spare(
        &self,
        name: &str,
        body: impl FnOnce() + Send + 'static,
    ) -> io::Result<()> {
        self.spawn_in(SLOTS.take(SLOTS.most / SPARE)?, name, body)
    }

    fn spawn_in(
        &self,
        slot: Slot,
        name: &str,
        body: impl FnOnce() + Send + 'static,
    ) -> io::Result<()> {
        // The name may contain the address of another server. The system accepts no NUL in names, and `std` panics on it.
        let name = format!("{}:{name}", self.inner.owner).replace(char::is_control, "?");
        let panics = self.inner.panics.0.clone();
        let run = move || {
            let _slot = slot;
            if let Err(panic) = catch_unwind(AssertUnwindSafe(body)) {
                let text = panic
                    .downcast_ref::<&str>()
                    .map(ToString::to_string)
                    .or_else(|| panic.downcast_ref::<String>().cloned())
                    .unwrap_or_default();
                let thread = std::thread::current();
                let name = thread.name().unwrap_or("?");
                let _ = panics.try_send(format!("thread {name} panicked: {text}"));
            }
        };
        let handle = Builder::new().name(name).stack_size(SMALL_STACK_BYTES).spawn(run)?;
        self.inner.handles.lock().add(handle);
        Ok(())
    }

    /// The stop signal: a channel that is disconnected by [`stop`](Self::stop). Nothing is ever sent on it.
    pub fn stopped(&self) -> &Receiver<()> {
        &self.inner.stopped
    }

    /// Whether [`stop`](Self::stop) was called.
    pub fn is_stopped(&self) -> bool {
        self.inner.stop.lock().is_none()
    }

    /// Waits for the next item of `queue`. `None` after the stop signal, or when nobody can send one any more.
    pub fn next<T>(&self, queue: &Receiver<T>) -> Option<T> {
        select! {
            recv(self.stopped()) -> _ => None,
            recv(queue) -> item => item.ok(),
        }
    }

    /// Waits for `pause`. False after the stop signal.
    pub fn wait(&self, pause: Duration) -> bool {
        self.stopped().recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
    }

    /// Gives the stop signal.
    pub fn stop(&self) {
        self.inner.stop.lock().take();
    }

    /// Receives the report of the first thread that panicked.
    pub(crate) fn panics(&self) -> &Receiver<String> {
        &self.inner.panics.1
    }

    /// Waits for all threads to end, including those started meanwhile. Returns false if some still run after `limit`;
    /// they continue to run.
    #[expect(clippy::disallowed_methods, reason = "joining threads is the shell's business")]
    pub fn join(&self, limit: Duration) -> bool {
        let deadline = Instant::now() + limit;
        loop {
            let handles = std::mem::take(&mut self.inner.handles.lock().all);
            let (done, running): (Vec<_>, Vec<_>) =
                handles.into_iter().partition(JoinHandle::is_finished);
            for handle in done {
                let _ = handle.join();
            }
            if running.is_empty() {
                return true;
            }
            self.inner.handles.lock().all.extend(running);
            if Instant::now() > deadline {
                return false;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// The names of the threads that still run.
    pub fn running(&self) -> Vec<String> {
        let handles = self.inner.handles.lock();
        let running = handles.all.iter().filter(|handle| !handle.is_finished());
        running.map(|handle| handle.thread().name().unwrap_or("?").to_string()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_ends_a_waiting_thread_and_join_waits_for_it() {
        let threads = Threads::new("n1");
        let stopped = threads.stopped().clone();
        threads.spawn("waiter", move || assert!(stopped.recv().is_err())).unwrap();
        assert!(!threads.join(Duration::from_millis(20)), "nobody has said stop yet");
        assert_eq!(threads.running(), ["n1:waiter"]);
        threads.stop();
        assert!(threads.join(Duration::from_secs(10)));
        assert!(threads.is_stopped());
        assert!(threads.panics().is_empty());
    }

    #[test]
    fn threads_that_ended_do_not_pile_up() {
        let threads = Threads::new("n1");
        for _ in 0..10 * PRUNE_FIRST {
            threads.spawn("short", || {}).unwrap();
            while !threads.running().is_empty() {
                std::thread::yield_now();
            }
        }
        assert!(threads.inner.handles.lock().all.len() <= PRUNE_FIRST);
        assert!(threads.join(Duration::from_secs(10)));
    }

    #[test]
    fn a_name_from_outside_is_cleaned() {
        let threads = Threads::new("n1");
        let stopped = threads.stopped().clone();
        threads.spawn("reader-a\0b\n:1", move || assert!(stopped.recv().is_err())).unwrap();
        assert_eq!(threads.running(), ["n1:reader-a?b?:1"]);
        threads.stop();
        assert!(threads.join(Duration::from_secs(10)));
    }

    #[test]
    fn a_panic_is_reported_with_the_name_of_its_thread() {
        let threads = Threads::new("n1");
        threads.spawn("fragile", || panic!("glass")).unwrap();
        let report = threads.panics().recv_timeout(Duration::from_secs(10)).unwrap();
        assert_eq!(report, "thread n1:fragile panicked: glass");
    }
}
