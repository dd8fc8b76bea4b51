//! One step of the node: lock it, update it, settle, unlock, then do the queued I/O.
//!
//! ```text
//!   reader a   lock ─ CHAT ─ unlock                         b is waiting already, so a leaves settling to b
//!   reader b          waiting ‥ lock ─ CHAT ─ unlock                         and b to c
//!   reader c                    waiting ‥‥‥‥ lock ─ CHAT ─ settle ─ unlock ─▶ flush, wake, dial
//! ```
//!
//! Settling costs more than handling most messages: it sends a request to each follower and writes to each member. When
//! many clients send one message each at the same time, their readers wait for the lock, and the last of them settles
//! for all. No reader waits longer for this: if no other one is waiting, it settles at once.
//!
//! **Turns.** A reader handles frames for [`STEP_TIME`], then unlocks, however many are left. About every half
//! millisecond `parking_lot` gives a lock to the thread that has waited longest. So a thread waits for at most one step
//! of each thread before it, and no connection can block the others. `status` reports the longest step.
//!
//! **Queues.** Nor can many connections together. Of the readers with client requests, only one at a time competes for
//! the node's lock, and likewise one of those with messages of strangers. The others wait behind it. CHATs and messages
//! of servers do not wait in these queues.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use parking_lot::{Mutex, MutexGuard};

use super::Shell;
use super::tracing::Tracing;
use crate::network::ConnId;
use crate::network::tcp_connection::Party;
use crate::server::server_node::ServerNode;
use crate::server::step::Step;

/// How long a stopping leader waits for its successor. Until there is one, its clients would find no leader elsewhere.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(1);
/// How long a stopping server sends pages away at most. `deploy/compose.yaml` kills it after 70 s.
const DRAIN_LIMIT: Duration = Duration::from_mins(1);
const DRAIN_INTERVAL: Duration = Duration::from_millis(25);
/// The most unsettled messages, because the first of them has to wait for the others. This is about a millisecond of
/// work if they arrive one by one. If one read contains dozens, the next ones are read while the last are being settled
/// and sent.
const LEFT_MAX: usize = 128;

/// How long a reader handles frames in one step. The last request may exceed it, but each one takes a bounded amount of
/// work.
pub(super) const STEP_TIME: Duration = Duration::from_millis(1);

/// Whether `step` has reached [`STEP_TIME`].
#[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]
pub(super) fn is_over(step: &Step) -> bool {
    Instant::now() >= step.now + STEP_TIME
}

/// A request that takes longer than this is charged its time, besides the estimate. Code without optimisation is slower.
const SLOW_REQUEST: Duration =
    Duration::from_micros(if cfg!(debug_assertions) { 10_000 } else { 250 });

/// Runs `request` of the client `conn`, and [charges](crate::server::core::limits) its time if it is slow. The estimates cannot know
/// every way to make a request expensive.
#[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]
pub(super) fn timed<R>(
    node: &mut ServerNode,
    conn: ConnId,
    step: &Step,
    request: impl FnOnce(&mut ServerNode) -> R,
) -> R {
    let begin = Instant::now();
    let result = request(node);
    let time = begin.elapsed();
    if time > SLOW_REQUEST {
        node.core.charge(conn, time.as_micros() as u64, step);
    }
    result
}

/// The threads that wait for the node, and the messages that still have to be settled.
#[derive(Debug, Default)]
pub(super) struct StepCombiner {
    /// The number of threads that are about to lock the node. Each one settles, or leaves it to the next.
    waiting: AtomicUsize,
    /// The number of messages handled since the last settling. Protected by the node's lock.
    left: AtomicUsize,
    /// Held by the reader whose client request is next. Taken before the node's lock.
    clients: Mutex<()>,
    /// The same for messages of strangers.
    strangers: Mutex<()>,
}

impl StepCombiner {
    /// Waits until a reader of `party` may compete for the node's lock. `is_short`: it brings a CHAT, or only looks.
    pub(super) fn line_up(
        &self,
        party: Option<Party>,
        is_short: bool,
    ) -> Option<MutexGuard<'_, ()>> {
        match party {
            None => Some(self.strangers.lock()),
            Some(Party::Client) if !is_short => Some(self.clients.lock()),
            Some(Party::Client | Party::Server) => None,
        }
    }

    /// The number of threads that wait for the node.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Relaxed)
    }

    /// Whether the holder of the node's lock, which has handled `messages` messages, may leave settling to another
    /// thread.
    fn leaves(&self, messages: usize) -> bool {
        let left = self.left.load(Ordering::Relaxed) + messages;
        let leaves = left < LEFT_MAX && self.waiting() > 0;
        self.left.store(if leaves { left } else { 0 }, Ordering::Relaxed);
        leaves
    }
}

impl Shell {
    /// Locks the node, runs `body`, settles, and unlocks. Only then does the queued I/O: bytes, dials and log records.
    pub(super) fn step<R>(&self, body: impl FnOnce(&mut ServerNode, &Step) -> R) -> R {
        self.step_and(|| false, body)
    }

    /// Like [`step`](Self::step), for at most `messages` messages. If another thread is already waiting for the node,
    /// settling is left to it.
    pub(super) fn step_combined<R>(
        &self,
        messages: usize,
        body: impl FnOnce(&mut ServerNode, &Step) -> R,
    ) -> R {
        // With a trace, each step shows its own effects.
        self.step_and(|| self.trace.active().is_none() && self.combiner.leaves(messages), body)
    }

    /// Like [`step`](Self::step). If `leaves` returns true, under the lock, another thread settles.
    #[expect(clippy::disallowed_methods, reason = "the shell reads the clocks for the algorithms")]
    fn step_and<R>(
        &self,
        leaves: impl FnOnce() -> bool,
        body: impl FnOnce(&mut ServerNode, &Step) -> R,
    ) -> R {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let wall_ms = u64::try_from(wall.as_millis()).unwrap_or(u64::MAX);
        self.combiner.waiting.fetch_add(1, Ordering::Relaxed);
        let mut node = self.node.lock();
        self.combiner.waiting.fetch_sub(1, Ordering::Relaxed);
        // Read under the lock, so that time never runs backwards between steps.
        let now = Instant::now();
        // Decided once: a page may begin to watch during the step.
        let trace = self.trace.active();
        let traced = trace.map(|trace| trace.begin(&*self.cm, now));
        let step = Step {
            now,
            trace: trace.map(Tracing::tracer),
            wall_ms: node.time_sync.wall_ms(now, wall_ms),
            cm: traced.as_ref().map_or(&*self.cm, |traced| traced),
            log: &self.log,
        };
        let result = body(&mut node, &step);
        if leaves() {
            node.note_step(now, Instant::now());
            return result;
        }
        // Before settling, so that its log lines show the new role.
        self.label.set(node.state(), node.term());
        node.settle(&step);
        if let Some(trace) = trace {
            trace.end(&node, now);
        }
        let fatal = node.fatal().map(str::to_string);
        let hashes = node.lifecycle.settled.has_passwords;
        let has_more = node.has_more_to_do();
        node.note_step(now, Instant::now());
        drop(node);
        if hashes {
            let _ = self.hashers.0.try_send(());
        }
        if has_more {
            let _ = self.backlog.0.try_send(());
        }
        self.stepped.notify_all();
        if let Some(reason) = fatal {
            self.fail(reason);
        }
        self.flush_queued_io();
        result
    }

    /// If this server leads and has one order, asks another one to lead, and waits until it does.
    pub(super) fn hand_over(&self) {
        self.step(ServerNode::resign);
        let mut node = self.node.lock();
        let waits = |node: &mut ServerNode| node.hands_over();
        if self.stepped.wait_while_for(&mut node, waits, HAND_OVER_LIMIT).timed_out() {
            log::warn!("no server took over leadership within {HAND_OVER_LIMIT:?}");
        }
    }

    /// Sends the pages away over some seconds, because a crowd of logins would hold up the other servers.
    #[expect(clippy::disallowed_methods, reason = "the shell paces this by the clock")]
    pub(super) fn drain(&self) {
        let end = Instant::now() + DRAIN_LIMIT;
        let calls_left = || {
            1 + (end.saturating_duration_since(Instant::now()).as_millis()
                / DRAIN_INTERVAL.as_millis()) as usize
        };
        while self.step(|node, step| node.drain(calls_left(), step)) {
            std::thread::sleep(DRAIN_INTERVAL);
        }
    }

    /// Does the I/O that a step queued, without holding a lock.
    fn flush_queued_io(&self) {
        self.cm.flush();
        // Waking a thread on an idle processor is slow. First let the clients run that were just written to and share
        // this processor.
        if self.combiner.waiting() == 0 && self.log.needs_waking() {
            std::thread::yield_now();
        }
        self.log.wake();
        for (msg, to) in self.cm.take_datagrams() {
            let Some((udp, port)) = &self.udp else { continue };
            match to {
                None => udp.broadcast(&msg, *port),
                Some(to) => {
                    if let Err(error) = udp.send_to(&msg, to) {
                        log::debug!("cannot answer {to}: {error}");
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_taken_is_left_to_who_waits_until_it_is_much() {
        let combiner = StepCombiner::default();
        assert!(!combiner.leaves(1), "nobody is there to settle it");
        combiner.waiting.store(1, Ordering::Relaxed);
        let left = (0..2 * LEFT_MAX).take_while(|_| combiner.leaves(1)).count();
        assert_eq!(left, LEFT_MAX - 1);
        assert!(combiner.leaves(1), "it begins anew");
        assert!(!combiner.leaves(LEFT_MAX), "many at once");
    }
}
