//! A year in fast motion: `roundtable-lab sim --design raft --days 365`, or `make year`.
//!
//! ```text
//!   chat ─ fault ─ chat ─ night │ chat ─ fault ─ chat ─ night │ …       a day takes some ten seconds of virtual time
//!                           └─ the bounds are checked, all users leave, and the wall clocks advance by a day
//! ```
//!
//! Twelve users chat on three servers. Each week has seven faults: an upgrade, a wall clock that is up to 90 days wrong, a full disk, a crash, a lost disk, a
//! pause and a partition. An operator removes and adds servers all the time. The simulator has only one version of the program, so an
//! upgrade is a rolling restart.
//!
//! # The bounds
//!
//! They follow from what the users did and from `--retain`. No figure of a server is used for them. All other settings have their
//! defaults.
//!
//! | what | at most |
//! |---|---|
//! | messages | those that `--retain` keeps, those of one more day, and an eighth of all that are stored |
//! | sessions | those of three days: a session is kept for a day after its last use, and a clock may be wrong |
//! | log entries in memory | those of a week (`--erase-within`) |
//! | bytes on disk | these entries, two snapshots, and the blocks that they name |
//!
//! The leader must also have *at least* the acknowledged messages that `--retain` keeps, except those of the oldest day. The
//! [checker](super::checker) judges what users saw, once a month and at the end.
//!
//! Proof that the check can fail: with `--retain everything` the bounds are those of [`RETAIN`], and are exceeded in the second month.
//!
//! Not covered: sessions that last over night.

use std::time::Duration;

use super::agenda::{MS, Micros};
use super::plan::{Class, Fault, FaultKind, Habits, Plan, stream};
use roundtable::domain::Key;
use roundtable::server::settings::{COMPACT_AFTER, ERASE_WITHIN, Retain, UNCOMMITTED_BYTES_MAX};

/// A day, in seconds.
pub(super) const DAY_S: u64 = 24 * 60 * 60;
/// The default of `--retain` in a year.
pub const RETAIN: Retain = Retain::Age(Duration::from_secs(30 * DAY_S));
/// The least and the greatest size that `--retain` counts for a message of the simulator's users, in bytes.
const MESSAGE_BYTES: (u64, u64) = (200, 240);
/// The greatest mean size on disk of a log entry, and of a message or a session in a snapshot, in bytes.
const RECORD_BYTES: u64 = 300;
/// The log entries per session besides its messages. It comes, enters a room, moves when its server stops, and leaves. The entries of
/// elections, members and accounts count here, too. The day of an upgrade has about ten.
const SESSION_ENTRIES: u64 = 16;

/// The settings of a run of many days.
#[derive(Clone, Copy, Debug)]
pub struct Year {
    /// How many days.
    pub days: usize,
    /// The servers' `--retain`.
    pub retain: Retain,
    /// The mean time between two messages of a user.
    pub pause: Micros,
}

impl Default for Year {
    /// The users write some 50 messages a day.
    fn default() -> Self {
        Self { days: 365, retain: RETAIN, pause: 3000 * MS }
    }
}

/// What the users did in one day.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Day {
    pub(super) sessions: u64,
    pub(super) written: u64,
    pub(super) acked: u64,
}

/// The names of the figures in [`Sizes`].
pub(super) const NAMES: [&str; 4] = ["messages", "sessions", "log entries", "bytes on disk"];

/// What a server stores, or may store; see [`NAMES`].
pub(super) type Sizes = [u64; 4];

impl Year {
    /// Changes `plan`, which was drawn for three servers, into that of a year. The network and the disks stay as they were drawn.
    pub(super) fn shape(&self, plan: &mut Plan, seed: u64) {
        (plan.class, plan.clients, plan.lasts) = (Class::OneAtATime, 12, Micros::MAX);
        (plan.retain, plan.compact_after) = (self.retain, COMPACT_AFTER);
        plan.uncommitted_bytes_max = UNCOMMITTED_BYTES_MAX;
        plan.key = Some(Key::new([7; 32]));
        plan.habits = Habits { pause: self.pause, wander: 0, quit: 0, reads: 0, ..plan.habits };
        // With these the cluster may never be calm for long enough.
        (plan.weather.resets, plan.weather.join_resets) = (0, 0);
        // With a small window the final readers may not finish in time.
        plan.weather.client_window = 1 << 20;
        plan.faults.clear();
        let mut rng = stream(seed, "year", 0);
        for day in 0..self.days {
            let host = rng.usize(0..plan.nodes);
            let wrong_ms = (90 * DAY_S * 1000).cast_signed();
            let kinds = match day % 7 {
                0 => (0..plan.nodes).map(FaultKind::Stop).collect(),
                1 => vec![FaultKind::Clock(host, rng.i64(-wrong_ms..wrong_ms))],
                2 => vec![FaultKind::Full(host)],
                3 => vec![FaultKind::Crash(host)],
                4 => vec![FaultKind::Wipe(host)],
                5 => vec![FaultKind::Sleep(host)],
                _ => vec![plan.cut(&mut rng, host)],
            };
            let fault = |kind| Fault { pause: 0, lasts: rng.u64(1100..3000) * MS, kind };
            plan.faults.extend(kinds.into_iter().map(fault));
            plan.faults.push(Fault { pause: 0, lasts: 0, kind: FaultKind::Night });
        }
    }

    /// The least and the greatest number of messages that `--retain` keeps after `days`.
    pub(super) fn kept(&self, days: &[Day]) -> (u64, u64) {
        match self.retain {
            Retain::Everything => Self { retain: RETAIN, ..*self }.kept(days),
            Retain::Age(age) => {
                let age = age.as_secs() / DAY_S;
                (
                    last(days, age.saturating_sub(1), |day| day.acked),
                    last(days, age + 1, |day| day.written),
                )
            }
            Retain::Bytes(bytes) => {
                let least = last(days, u64::MAX, |day| day.acked).min(bytes / MESSAGE_BYTES.1);
                (least, bytes / MESSAGE_BYTES.0 + last(days, 1, |day| day.written))
            }
        }
    }

    /// What a server that has caught up may store after `days`.
    pub(super) fn bounds(&self, days: &[Day]) -> Sizes {
        let messages = self.kept(days).1 * 8 / 7;
        let sessions = last(days, 3, |day| day.sessions);
        let logged = ERASE_WITHIN.as_secs() / DAY_S;
        let entries = last(days, logged, |day| day.written + SESSION_ENTRIES * day.sessions);
        [messages, sessions, entries, (entries + 2 * (messages + sessions)) * RECORD_BYTES]
    }
}

/// The sum of `what` over the last `count` of `days`.
fn last(days: &[Day], count: u64, what: impl Fn(&Day) -> u64) -> u64 {
    days.iter().rev().take(usize::try_from(count).unwrap_or(usize::MAX)).map(what).sum()
}
