//! Turns to compute, for the readers of connections that have not identified themselves.
//!
//! ```text
//!   read ──▶ take a turn ──▶ decrypt, parse, step ──▶ end the turn ──▶ read, write or wait
//! ```
//!
//! Anybody can open hundreds of connections, and send on all of them at once. Side by side their readers would leave no processor time
//! for heartbeats. So only [`TURNS`] of them run at a time, whatever their protocol. Their source addresses take turns.
//!
//! A login needs several turns: for TLS, for the WebSocket, and for CLIENT_JOIN. If each began at the back of a crowd, all logins would end
//! late, and their clients would give up and begin again. So those that have begun go before the others of their source, the oldest
//! connection first: a crowd begins all at once, and a client gives up on a CLIENT_JOIN that waits behind all the handshakes.
//!
//! A reader must end its turn before it waits for the other side, or for anything else that may take long.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::transport::ConnId;
use crate::network::fairness::FairQueue;

/// How many readers have a turn at once. One can compute a handshake while the other waits for the node.
const TURNS: usize = 2;
/// A connection goes first for this many turns after its first one. That is enough for a login, and too little to keep others out.
const LOGIN_TURNS: usize = 12;
/// This many readers wait only if the processor cannot keep up with the logins.
const CROWD: usize = 16;

/// The [source](crate::network::fairness::remote_source) of a connection. `None` for this machine.
pub(super) type Source = Option<IpAddr>;

/// The readers of one source that wait, and whether each has begun a login. Those come first, by the age of their connection.
type Readers = VecDeque<(ConnId, bool, SyncSender<()>)>;

/// The turns of one server. A leaf lock.
#[derive(Debug, Default)]
pub(super) struct Turns(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    taken: usize,
    waiting: FairQueue<Source, Readers>,
}

impl Turns {
    /// Waits for a turn. False if the wait was [cancelled](Self::cancel).
    fn take(&self, source: Source, conn: ConnId, has_begun: bool) -> bool {
        let mut queue = self.0.lock();
        if queue.taken < TURNS {
            queue.taken += 1;
            return true;
        }
        // A channel of `crossbeam` would spin and yield before it sleeps, and this wait is long.
        let (give, turn) = sync_channel(1);
        queue.waiting.change(source, |readers| {
            let at = readers.partition_point(|(id, other, _)| !has_begun || *other && *id < conn);
            readers.insert(at, (conn, has_begun, give));
        });
        drop(queue);
        turn.recv().is_ok()
    }

    /// Gives a turn that has ended to the next reader.
    fn pass_on(&self) {
        let mut queue = self.0.lock();
        let Some((.., give)) = queue.waiting.serve(None, VecDeque::pop_front) else {
            queue.taken -= 1;
            return;
        };
        drop(queue);
        // Its reader waits until it has received this.
        let _ = give.send(());
    }

    /// Wakes the reader of the closed `conn` without a turn, so that its thread ends at once.
    pub(super) fn cancel(&self, source: Source, conn: ConnId) {
        self.0.lock().waiting.change(source, |readers| readers.retain(|(id, ..)| *id != conn));
    }

    /// Whether many readers wait.
    pub(super) fn has_crowd(&self) -> bool {
        self.0.lock().waiting.len() >= CROWD
    }

    /// The number of readers of `source` that wait.
    pub(super) fn waiting(&self, source: Source) -> usize {
        self.0.lock().waiting.get(&source).map_or(0, VecDeque::len)
    }
}

/// The turn of one connection.
#[derive(Debug, Default)]
pub(super) struct Turn {
    /// Only accepted connections of a server take turns.
    among: OnceLock<(Arc<Turns>, Source)>,
    is_held: AtomicBool,
    /// How often it was asked for.
    count: AtomicUsize,
}

impl Turn {
    /// From now on the connection, which comes from `source`, needs one of `turns`.
    pub(super) fn require(&self, turns: &Arc<Turns>, source: Source) {
        let _ = self.among.set((Arc::clone(turns), source));
    }

    /// Waits for a turn, if `conn` needs one. False if it gets none, because it `is_closing`.
    pub(super) fn take(&self, conn: ConnId, is_closing: impl Fn() -> bool) -> bool {
        let Some((turns, source)) = self.among.get() else { return true };
        self.end();
        let has_begun = (1..=LOGIN_TURNS).contains(&self.count.fetch_add(1, Ordering::Relaxed));
        if is_closing() || !turns.take(*source, conn, has_begun) {
            return false;
        }
        self.is_held.store(true, Ordering::Relaxed);
        if is_closing() {
            self.end();
            return false;
        }
        true
    }

    /// Ends the turn, if the connection has one.
    pub(super) fn end(&self) {
        if self.is_held.load(Ordering::Relaxed)
            && self.is_held.swap(false, Ordering::Relaxed)
            && let Some((turns, _)) = self.among.get()
        {
            turns.pass_on();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sources_take_turns_begun_logins_go_first_and_a_closed_connection_leaves_the_queue() {
        let turns = &Turns::default();
        let (flood, other) = (Some([10, 0, 0, 7].into()), Some([10, 0, 0, 9].into()));
        assert!((0..TURNS).all(|_| turns.take(flood, ConnId(0), false)));
        let (report, served) = crossbeam_channel::unbounded();
        std::thread::scope(|scope| {
            for (conn, source) in
                [(1, flood), (2, flood), (3, flood), (4, other), (6, flood), (5, flood)]
            {
                let (before, report) = (turns.waiting(source), report.clone());
                scope.spawn(move || {
                    report.send((conn, turns.take(source, ConnId(conn), conn >= 5)))
                });
                while turns.waiting(source) == before {
                    std::thread::yield_now();
                }
            }
            turns.cancel(flood, ConnId(2));
            assert_eq!(served.recv(), Ok((2, false)));
            for next in [5, 4, 6, 1, 3] {
                turns.pass_on();
                assert_eq!(served.recv(), Ok((next, true)));
            }
        });
    }
}
