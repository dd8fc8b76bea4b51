//! The schedule of batches: frames that a client is not waiting for. A client that asks for it is written to at a fixed pace.
//!
//! ```text
//!   visible   batch ─ 0.9 s ─ batch ─ 0.9 s ─ (nothing queued) ─ 0.9 s ─ pulse ─ …
//!   hidden    batch ─────────────── 9.6 s ─────────────── pulse ─ …
//!   no pace   batch ── 1.6 s ── (nothing queued) ── …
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
use crate::protocol::Frame;

/// How often a connection gets the frames that its client is not waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pace {
    /// Within a second.
    Visible,
    /// Within ten seconds.
    Hidden,
}

impl Pace {
    /// The period, in a server's ticks of 50 ms.
    pub(super) fn ticks(self) -> u64 {
        match self {
            Self::Visible => 18,
            Self::Hidden => 192,
        }
    }
}

const PACES: [Option<Pace>; 3] = [None, Some(Pace::Visible), Some(Pace::Hidden)];
/// The period without a pace. This is 1.6 s, which leaves some of the promised two seconds for late ticks.
const UNPACED_TICKS: u64 = 32;

/// A pace, a tick of its period, and a connection that is due at that tick.
type Key = (Option<Pace>, u64, ConnId);

fn period_of(pace: Option<Pace>) -> u64 {
    pace.map_or(UNPACED_TICKS, Pace::ticks)
}

fn key_of(pace: Option<Pace>, conn: ConnId) -> Key {
    (pace, conn.0 % period_of(pace), conn)
}

/// The connections that are due at the tick with the number `ticks`, for each pace.
fn turns_at(ticks: u64) -> [std::ops::RangeInclusive<Key>; 3] {
    PACES.map(|pace| {
        let tick = ticks % period_of(pace);
        (pace, tick, ConnId(0))..=(pace, tick, ConnId(u64::MAX))
    })
}

/// The schedule. Queues of connections may be locked under its lock, never the other way round.
#[derive(Debug, Default)]
pub(super) struct Pacer(Mutex<Schedule>);

#[derive(Debug, Default)]
struct Schedule {
    ticks: u64,
    /// With each connection: whether its last turn has written nothing. One without a pace stays only until its turn.
    conns: BTreeMap<Key, (Arc<TCPConnection>, bool)>,
}

impl Pacer {
    /// Gives `conn` another pace, or none. The caller flushes what is queued.
    pub(super) fn set(&self, conn: &Arc<TCPConnection>, pace: Option<Pace>) {
        let conns = &mut self.0.lock().conns;
        for earlier in PACES {
            conns.remove(&key_of(earlier, conn.id()));
        }
        conns.extend(pace.map(|_| (key_of(pace, conn.id()), (Arc::clone(conn), false))));
        conn.set_paced(pace.is_some());
    }

    /// Gives one turn to `conns`, which have no pace. Call it after queueing their batch.
    pub(super) fn add_turns(&self, conns: Vec<Arc<TCPConnection>>) {
        let turns = conns.into_iter().map(|conn| (key_of(None, conn.id()), (conn, false)));
        self.0.lock().conns.extend(turns);
    }

    /// Returns the connections to flush now. Queues `pulse` on those that would be silent for too long.
    pub(super) fn tick(&self, pulse: &Frame) -> Vec<Arc<TCPConnection>> {
        let mut schedule = self.0.lock();
        schedule.ticks += 1;
        let [unpaced, paced @ ..] = turns_at(schedule.ticks);
        let once = schedule.conns.extract_if(unpaced, |_, _| true);
        let mut due: Vec<_> = once.map(|(_, (conn, _))| conn).collect();
        for turn in paced {
            for ((pace, ..), (conn, was_skipped)) in schedule.conns.range_mut(turn) {
                let is_idle = conn.waiting() == 0;
                *was_skipped = is_idle && *pace == Some(Pace::Visible) && !*was_skipped;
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_batch_is_written_once_in_a_round() {
        for pace in PACES {
            let all: Vec<_> = (0..period_of(pace)).map(ConnId).collect();
            let round = (0..period_of(pace)).map(|ticks| {
                let is_due = |conn: &ConnId| {
                    turns_at(ticks).iter().any(|turn| turn.contains(&key_of(pace, *conn)))
                };
                all.iter().copied().filter(is_due).collect::<Vec<_>>()
            });
            assert!(
                round.collect::<BTreeSet<_>>().into_iter().eq(all.iter().map(|conn| vec![*conn]))
            );
        }
    }
}
