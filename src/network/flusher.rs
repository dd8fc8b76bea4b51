//! Writes what was queued on all connections, one thread at a time.
//!
//! ```text
//!    reader A   step, queue ─▶ flush: two rounds ─────────▶ more waits: hand over ─▶ reads on
//!    reader B   step, queue ─▶ flush: A is at it ─▶ reads on                │
//!    flusher                                                                └──▶ rounds until nothing waits
//! ```
//!
//! When ten members of a room speak at once, and each thread writes its one message to all hundred members, that takes
//! a thousand system calls. Here only the first thread writes. What the others queue during its round leaves in
//! the next one, with one system call for each member.
//!
//! Promise: what was queued before a call of [`Flusher::flush`] is sent without a further call. No thread flushes for
//! others for long: after [`ROUNDS_MAX`] rounds it hands over to a helper thread. In a quiet server a message leaves at
//! once, from the thread that queued it.
//!
//! Price: when `flush` returns, the bytes may not have left yet.
//!
//! # Why nothing is left behind
//!
//! A thread adds to the list before it tries to set `busy`. A flushing thread clears `busy` before it checks the list
//! again. Both use the list under its lock. If the addition comes first, the flushing thread sees it in its check.
//! Otherwise `busy` was already false when the adding thread tried to set it. Then that thread flushes itself, or a
//! later flushing thread has set `busy`, for which the same holds.
//!
//! A connection that is on the list is marked, and is not added again. The mark is removed before the flush. So a
//! thread that finds the mark knows that a flush is still to come: by the thread that took the list, or by the thread
//! that set the mark and will call `flush`.

#![expect(
    clippy::disallowed_methods,
    reason = "the shell reads the clock: waiting for others has a limit"
)]

use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, bounded, select};
use log::warn;
use parking_lot::Mutex;

use super::tcp_connection::TCPConnection;
use crate::system::threads::Threads;

/// The rounds that a thread flushes before it hands over: its own client waits too. With one round, the helper is woken
/// too often in a busy room.
const ROUNDS_MAX: usize = 2;

/// How often a thread yields before a further round, so that what other threads are about to queue joins it.
const YIELDS: usize = 4;

/// Stop yielding after this time: the processors are then busy with other work.
const YIELD_LIMIT: Duration = Duration::from_micros(100);

/// The list of connections with something to send, and the flag of the thread that sends.
#[derive(Debug)]
pub(super) struct Flusher {
    /// Queues of connections may be locked under this lock, never the other way round.
    lists: Mutex<Lists>,
    /// A thread is flushing.
    busy: AtomicBool,
    /// Wakes the helper thread, which then owns `busy`. `None` until it is needed. A leaf lock.
    helper: Mutex<Option<Sender<()>>>,
    threads: Threads,
}

#[derive(Debug, Default)]
struct Lists {
    /// The connections to flush, each once.
    dirty: Vec<Arc<TCPConnection>>,
    /// An empty list to swap with `dirty`, so that no list has to grow anew in each round.
    spare: Vec<Arc<TCPConnection>>,
}

impl Flusher {
    /// Nothing to flush. The helper thread will be among `threads`.
    pub(super) fn new(threads: Threads) -> Arc<Self> {
        let (lists, busy, helper) = (Mutex::default(), AtomicBool::new(false), Mutex::default());
        Arc::new(Self { lists, busy, helper, threads })
    }

    /// Notes that something was queued on `conn`.
    pub(super) fn mark(&self, conn: &Arc<TCPConnection>) {
        if conn.mark_dirty() {
            self.lists.lock().dirty.push(Arc::clone(conn));
        }
    }

    /// [`mark`](Self::mark) for each of `conns`, under one lock.
    pub(super) fn mark_all<'a>(&self, conns: impl Iterator<Item = &'a Arc<TCPConnection>>) {
        // Under load most connections are on the list already, and the lock is not needed at all.
        let mut lists = None;
        for conn in conns.filter(|conn| conn.mark_dirty()) {
            lists.get_or_insert_with(|| self.lists.lock()).dirty.push(Arc::clone(conn));
        }
    }

    /// Sends what was queued, or leaves it to the thread that is flushing. Never blocks.
    pub(super) fn flush(self: &Arc<Self>) {
        let mut rounds = 0;
        while self.is_dirty() {
            if self.busy.swap(true, Ordering::AcqRel) {
                // During shutdown the other thread may end before it sends this.
                if self.threads.is_stopped() {
                    self.round();
                }
                return;
            }
            if rounds == ROUNDS_MAX && self.hand_over() {
                return;
            }
            if rounds > 0 {
                let_others_queue();
            }
            self.round();
            self.busy.store(false, Ordering::Release);
            rounds += 1;
        }
    }

    fn is_dirty(&self) -> bool {
        !self.lists.lock().dirty.is_empty()
    }

    /// Writes what was queued so far: one write per connection.
    fn round(&self) {
        let mut lists = self.lists.lock();
        let spare = mem::take(&mut lists.spare);
        let mut conns = mem::replace(&mut lists.dirty, spare);
        drop(lists);
        for conn in conns.drain(..) {
            conn.unmark_dirty();
            conn.flush();
        }
        self.lists.lock().spare = conns;
    }

    /// Passes `busy` and the remaining work to the helper thread. False when that cannot be started, or may have ended.
    fn hand_over(self: &Arc<Self>) -> bool {
        let mut helper = self.helper.lock();
        if helper.is_none() {
            // One is enough: only the thread that owns `busy` wakes the helper.
            let (wake, woken) = bounded(1);
            let flusher = Arc::clone(self);
            if let Err(error) = self.threads.spawn("flusher", move || flusher.help(&woken)) {
                warn!("cannot start a thread that flushes: {error}");
                return false;
            }
            *helper = Some(wake);
        }
        let is_woken = helper.as_ref().is_some_and(|wake| wake.try_send(()).is_ok());
        // After the stop signal the helper checks for work once more. That check may be over if the signal came before this line.
        is_woken && !self.threads.is_stopped()
    }

    /// The helper thread.
    fn help(&self, woken: &Receiver<()>) {
        loop {
            select! {
                recv(self.threads.stopped()) -> _ => break,
                recv(woken) -> _ => self.help_once(),
            }
        }
        if woken.try_recv().is_ok() {
            self.help_once();
        }
    }

    /// Owns `busy` at first. Flushes until nothing is left or another thread has taken over.
    fn help_once(&self) {
        loop {
            while self.is_dirty() {
                let_others_queue();
                self.round();
            }
            self.busy.store(false, Ordering::Release);
            if !self.is_dirty() || self.busy.swap(true, Ordering::AcqRel) {
                break;
            }
        }
    }
}

fn let_others_queue() {
    let began = Instant::now();
    for _ in 0..YIELDS {
        std::thread::yield_now();
        if began.elapsed() >= YIELD_LIMIT {
            break;
        }
    }
}

#[cfg(test)]
mod tests;
