//! Protects the log from wrong clocks. The leader's clock gives each entry its time, and retention, timers and tokens go by that time.
//!
//! **One wrong clock.** Each heartbeat has the clock of its sender. A server uses the median of all clocks if its own one is far from that.
//!
//! **No majority of right clocks.** The leader then marks a [jump](crate::server::chat_state::jumps) in the log, and work that cannot be
//! undone waits. The leader ends the wait if a *confirmed* clock agrees with the new time. A clock is confirmed once it has agreed with a log
//! without jumps, with a time server, or with another confirmed clock. It stays so until it leaves the monotonic clock, or the server stops.
//!
//! Price: a NOOP every five minutes in a quiet chat. Without it, a restart could not be told from a jump.
//! Leaves out: two clocks that differ, without a third one. The leader's own one then gives the time.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::LogEngine;
use super::retention::Policy;
use crate::domain::NodeId;
use crate::domain::timestamp::{AHEAD_MS_MAX, is_jump};
use crate::protocol::content::Heartbeat;
use crate::protocol::content::operation::ClockJump;
use crate::protocol::{Event, Message, RecordType};
use crate::server::chat_state::ReplicatedStorage;
use crate::server::chat_state::jumps::{CONFIRMATION_ID, DATE_ID, SHORT_WAIT_MS};
use crate::server::core::Core;
use crate::server::core::time_sync::TimeSync;
use crate::server::step::Step;

/// How long the clock in a heartbeat counts.
const FRESH: Duration = Duration::from_secs(10);
/// The longest time without a timestamp in the log, in milliseconds.
const QUIET_MS_MAX: u64 = 5 * 60 * 1000;

/// What a wall clock showed at an instant, in milliseconds since 1970.
#[derive(Clone, Copy, Debug)]
struct Reading {
    ms: u64,
    at: Instant,
}

impl Reading {
    /// What that clock shows `now`, unless it has jumped.
    fn ms_at(self, now: Instant) -> u64 {
        self.ms.saturating_add(now.saturating_duration_since(self.at).as_millis() as u64)
    }

    fn agrees_with(self, step: &Step) -> bool {
        !is_jump(self.ms_at(step.now), step.wall_ms)
    }
}

/// The clocks of this server and of the others.
#[derive(Debug, Default)]
pub(crate) struct Clocks {
    /// The clock in the last heartbeat of each other server, and whether it was confirmed.
    heard: BTreeMap<NodeId, (Reading, bool)>,
    /// This server's clock at the last tick, and when it last jumped.
    own: Option<Reading>,
    jumped_at: Option<Instant>,
    /// The last confirmed reading of this server's clock.
    confirmed: Option<Reading>,
    /// Whether a time server has answered since the last jump.
    is_synchronised: bool,
    /// The last reading of this server's clock that a time server has confirmed.
    dated: Option<Reading>,
}

impl Clocks {
    pub(crate) fn note(&mut self, from: &NodeId, beat: &Heartbeat, now: Instant) {
        if let Some(ms) = beat.clock_ms {
            self.heard.insert(from.clone(), (Reading { ms, at: now }, !beat.clock_unconfirmed));
        }
    }

    /// Looks at this server's own clock, which `step` has.
    pub(super) fn watch(&mut self, storage: &ReplicatedStorage, time_sync: &TimeSync, step: &Step) {
        let reading = Reading { ms: step.wall_ms, at: step.now };
        if self.own.replace(reading).is_some_and(|last| !last.agrees_with(step)) {
            self.jumped_at = Some(step.now);
        }
        self.is_synchronised = time_sync.answered_at().is_some_and(|at| Some(at) >= self.jumped_at);
        if self.is_synchronised {
            self.dated = Some(reading);
        }
        let fits_log =
            storage.jumps.unconfirmed().is_empty() && !is_jump(storage.log_time_ms(), step.wall_ms);
        if self.is_synchronised || fits_log || self.confirm(step) {
            self.confirmed = Some(reading);
        }
    }

    /// Takes `ms` as the right time, as after the answer of a time server.
    #[cfg(any(test, fuzzing))]
    pub(crate) fn synchronise(&mut self, ms: u64, now: Instant) {
        self.confirmed = Some(Reading { ms, at: now });
        self.dated = self.confirmed;
    }

    fn fresh(&self, now: Instant) -> impl Iterator<Item = (Reading, bool)> {
        self.heard.values().copied().filter(move |(reading, _)| now < reading.at + FRESH)
    }

    /// Whether a confirmed clock agrees with the time of `step`.
    pub(crate) fn confirm(&self, step: &Step) -> bool {
        let others = self.fresh(step.now).filter(|(_, is_confirmed)| *is_confirmed);
        let mut confirmed = self.confirmed.into_iter().chain(others.map(|(reading, _)| reading));
        confirmed.any(|reading| reading.agrees_with(step))
    }

    /// Whether this server's own clock, which `step` has, is confirmed.
    pub(super) fn is_own_confirmed(&self, step: &Step) -> bool {
        self.confirmed.is_some_and(|reading| reading.agrees_with(step))
    }

    /// The time by the clock of `node`, or an earlier one if its last heartbeat was delayed. Without a heartbeat, this server's time.
    pub(crate) fn of(&self, node: &NodeId, step: &Step) -> u64 {
        self.heard.get(node).map_or(step.wall_ms, |(reading, _)| reading.ms_at(step.now))
    }

    /// The time by each clock, this server's included.
    fn all(&self, step: &Step) -> impl Iterator<Item = u64> {
        let now = step.now;
        self.fresh(now).map(move |(reading, _)| reading.ms_at(now)).chain([step.wall_ms])
    }

    /// The time by the clock that is furthest behind.
    pub(crate) fn earliest_ms(&self, step: &Step) -> u64 {
        self.all(step).min().unwrap_or(step.wall_ms)
    }

    /// `step`, with the time of the other servers if this server's clock differs from most, and no time server confirms it.
    pub(crate) fn corrected<'a>(&self, step: &Step<'a>) -> Step<'a> {
        let differs = |ms: &u64| ms.abs_diff(step.wall_ms) > AHEAD_MS_MAX;
        let mut wall_ms = step.wall_ms;
        let is_outvoted = 2 * self.all(step).filter(differs).count() > self.all(step).count();
        if is_outvoted && !(self.is_synchronised && self.is_own_confirmed(step)) {
            let mut all: Vec<u64> = self.all(step).collect();
            all.sort_unstable();
            wall_ms = all[all.len() / 2];
        }
        Step { wall_ms, ..*step }
    }
}

impl LogEngine {
    /// Leader: confirms the time after a jump if it can, and lets the log time pass in a quiet chat.
    pub(super) fn keep_time(&mut self, core: &Core, step: &Step) {
        let noop = || Message::of(RecordType::Noop, core.server_id.as_str());
        let has_jumped = !self.storage.jumps.unconfirmed().is_empty();
        let knows_date = || self.clocks.dated.is_some_and(|reading| reading.agrees_with(step));
        let id = if has_jumped {
            self.clocks.confirm(step).then_some(CONFIRMATION_ID)
        } else {
            (!self.storage.jumps.undated().is_empty() && knows_date()).then_some(DATE_ID)
        };
        if let Some(id) = id.filter(|_| self.storage.applied() >= self.upkeep.confirmed) {
            let appended = self.appender().append_own(noop().with_id(id), step);
            self.upkeep.confirmed = appended.unwrap_or(0);
        }
        let mut appender = self.appender();
        if appender.latest_ms().abs_diff(step.wall_ms) > QUIET_MS_MAX {
            appender.append_own(noop(), step);
        }
    }

    /// The last jump that is not confirmed, and what waits. After its wait, a jump counts only while it keeps old messages.
    pub(crate) fn clock_jump(&self, core: &Core) -> Option<ClockJump> {
        let (jumps, time_ms) = (&self.storage.jumps, self.storage.log_time_ms());
        let last = jumps.unconfirmed().last().or(jumps.undated().last())?;
        let old_messages = Policy::current(self, core).count_held_by_clock();
        if jumps.unconfirmed().is_empty() && old_messages == 0 {
            return None;
        }
        let last_ahead = jumps.unconfirmed().iter().rfind(|jump| jump.former_ms < time_ms);
        let timers_wait_ms =
            last_ahead.map_or(0, |jump| SHORT_WAIT_MS.saturating_sub(jump.waited_ms));
        let marks = &self.storage.marks;
        let timers = marks.due_accounts(time_ms).flat_map(|user| marks.timers(user));
        let due_timers = timers.filter(|timer| timers_wait_ms > 0 && timer.at <= time_ms).count();
        Some(ClockJump {
            server: last.server.clone(),
            time_ms,
            former_ms: last.former_ms,
            old_messages,
            timers_wait_ms,
            due_timers: due_timers as u64,
        })
    }

    /// Gives the clients here the log time if it has jumped from `before_ms`. They measure a time such as "in an hour" by it.
    pub(crate) fn announce_jump(&mut self, core: &mut Core, before_ms: u64, step: &Step) {
        let time_ms = self.storage.log_time_ms();
        if !is_jump(before_ms, time_ms) {
            return;
        }
        if !self.storage.jumps.unconfirmed().is_empty() {
            // The state may have forgotten their sessions, although this server's own clock has not moved.
            self.end_all_invalid_sessions(core, step);
        }
        let beat = core.event(Event::Heartbeat);
        let frame = Message { timestamp: Some(time_ms), ..beat }.to_frame();
        core.clients.values().for_each(|client| step.cm.send_to_conn(client.conn, &frame));
    }
}
