//! The connections that are written to at a fixed pace, because their clients have asked for that.
//!
//! ```text
//!   visible   batch ─ 0.9 s ─ batch ─ 0.9 s ─ (nothing queued) ─ 0.9 s ─ pulse ─ …
//!   hidden    batch ─────────────── 9.6 s ─────────────── pulse ─ …
//! ```
//!
//! A *pulse* is a frame that needs no answer. A page asks a silent server for a sign of life after 2 s, or after 12 s if it is hidden. That
//! wakes a reader and takes a step. A pulse comes a little earlier, and costs one write. A server that hangs sends none, so its pages
//! notice that as quickly as before.
//!
//! Each connection has its own tick of the period, so that the writes are spread evenly.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::tcp_connection::TCPConnection;
use super::transport::ConnId;
use crate::domain::Frame;

/// How often a connection gets the frames that its client is not waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Pace {
    /// Within a second.
    Visible,
    /// Within ten seconds.
    Hidden,
}

impl Pace {
    const ALL: [Self; 2] = [Self::Visible, Self::Hidden];

    /// The period, in a server's ticks of 50 ms.
    pub(super) fn ticks(self) -> u64 {
        match self {
            Self::Visible => 18,
            Self::Hidden => 192,
        }
    }

    /// The place of `conn` in the schedule.
    fn key(self, conn: ConnId) -> Key {
        (self, conn.0 % self.ticks(), conn)
    }
}

/// A pace, a tick of its period, and a connection that is due at that tick.
type Key = (Pace, u64, ConnId);

/// The schedule. Queues of connections may be locked under its lock, never the other way round.
#[derive(Debug, Default)]
pub(super) struct Pacer(Mutex<Schedule>);

#[derive(Debug, Default)]
struct Schedule {
    ticks: u64,
    /// With each connection: whether its last turn has written nothing.
    conns: BTreeMap<Key, (Arc<TCPConnection>, bool)>,
}

impl Pacer {
    /// Gives `conn` another pace, or none.
    pub(super) fn set(&self, conn: &Arc<TCPConnection>, pace: Option<Pace>) {
        let conns = &mut self.0.lock().conns;
        Pace::ALL.iter().for_each(|earlier| _ = conns.remove(&earlier.key(conn.id())));
        conns.extend(pace.map(|pace| (pace.key(conn.id()), (Arc::clone(conn), false))));
        conn.set_paced(pace.is_some());
    }

    /// Returns the connections to flush now. Queues `pulse` on those that would be silent for too long.
    pub(super) fn tick(&self, pulse: &Frame) -> Vec<Arc<TCPConnection>> {
        let (mut schedule, mut due) = (self.0.lock(), Vec::new());
        schedule.ticks += 1;
        for pace in Pace::ALL {
            let tick = schedule.ticks % pace.ticks();
            let turn = (pace, tick, ConnId(0))..=(pace, tick, ConnId(u64::MAX));
            for (_, (conn, was_skipped)) in schedule.conns.range_mut(turn) {
                let is_idle = conn.waiting() == 0;
                *was_skipped = is_idle && pace == Pace::Visible && !*was_skipped;
                if *was_skipped {
                    continue;
                }
                if is_idle {
                    conn.queue(pulse);
                }
                due.push(Arc::clone(conn));
            }
        }
        due
    }
}
