//! Clocks that jump, and a judge that knows the true time. The simulator and the stage `clocks` of the model share both.
//!
//! The true time counts only what [`TimeStep`]s skip. The virtual seconds of a run lie within [`TOLERANCE_MS`].

use std::fmt;
use std::ops::Range;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

pub(crate) const MINUTE_MS: u64 = 60_000;
pub(crate) const DAY_MS: u64 = DAY_MINUTES * MINUTE_MS;
const DAY_MINUTES: u64 = 24 * 60;
/// 2024-01-01, so that timestamps are realistic.
pub(crate) const WALL_START_MS: u64 = 1_704_067_200_000;
/// How long the servers keep messages in these runs.
pub(crate) const RETENTION_MS: u64 = 3 * DAY_MS;
/// Running time is skipped in leaps of this size. Two leaps at once are still no jump.
pub(super) const LEAP_MS: u64 = 7 * MINUTE_MS;

/// The manual's promises: how long the servers doubt a jump, and how long scheduled messages wait after it.
const DOUBT_MS: u64 = DAY_MS;
const TIMER_WAIT_MS: u64 = 10 * MINUTE_MS;
/// A message may stay for a quarter of the default `--erase-within` beyond its retention.
const DELETION_DELAY_MS: u64 = 7 * DAY_MS / 4;
/// A clock that is wrong by a quarter of an hour has not jumped. The log's time may lag by a leap.
const TOLERANCE_MS: u64 = 15 * MINUTE_MS + LEAP_MS;

/// The servers whose clocks jump.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub(crate) enum Affected {
    #[strum(to_string = "the leader's clock is")]
    Leader,
    #[strum(to_string = "a follower stops, and the leader's clock is")]
    LeaderWhileOneIsDown,
    #[strum(to_string = "all clocks are")]
    All,
    #[strum(to_string = "all servers restart, and their clocks are")]
    AllAcrossRestart,
}

/// What happens to the clocks, or to the true time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::EnumDiscriminants)]
#[strum_discriminants(name(TimeStepKind), derive(strum::VariantArray, strum::IntoStaticStr))]
pub(crate) enum TimeStep {
    /// These clocks are ahead of the true time by this many minutes.
    Jump(Affected, i64),
    /// All clocks are right again, and all servers run.
    Correct {
        restarts: bool,
    },
    Restart,
    /// The servers run for this many minutes.
    Run(u64),
    /// All servers are off for this many days.
    SwitchOff(u64),
    /// This many days pass, and a time server confirms that.
    Synchronise(u64),
}

impl fmt::Display for TimeStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Jump(affected, minutes) => write!(f, "{affected} wrong by {minutes:+} minutes"),
            Self::Correct { restarts: false } => write!(f, "the clocks are corrected"),
            Self::Correct { restarts: true } => write!(f, "all servers restart with right clocks"),
            Self::Restart => write!(f, "all servers restart"),
            Self::Run(minutes) => write!(f, "the servers run for {minutes} minutes"),
            Self::SwitchOff(days) => write!(f, "all servers are off for {days} days"),
            Self::Synchronise(days) => write!(f, "{days} days pass, as a time server confirms"),
        }
    }
}

impl TimeStep {
    /// Some steps, after which the clocks are right and each message has reached its retention.
    pub(crate) fn draw(rng: &mut Rng) -> Vec<Self> {
        use Affected::{All, AllAcrossRestart, Leader, LeaderWhileOneIsDown};
        let mut steps = Vec::new();
        // A day of running time takes as long as all other steps together.
        let mut days_left = usize::from(rng.u8(..3) == 0);
        let mut run = |rng: &mut Rng| {
            let is_day = days_left > 0 && rng.u8(..3) == 0;
            days_left -= usize::from(is_day);
            Self::Run(if is_day { DAY_MINUTES + 60 } else { [7, 42][rng.usize(..2)] })
        };
        for _ in 0..rng.usize(1..=3) {
            match rng.u8(..6) {
                0 => steps.extend([Self::SwitchOff([1, 30][rng.usize(..2)]), run(rng)]),
                1 => steps.push(Self::Synchronise(rng.u64(1..4))),
                2 => steps.push(Self::Restart),
                _ => {}
            }
            for _ in 0..rng.usize(1..=2) {
                let affected =
                    [Leader, LeaderWhileOneIsDown, All, AllAcrossRestart][rng.usize(..4)];
                let day = DAY_MINUTES.cast_signed();
                let minutes = [40, 300, 5 * day, 365 * day, 3650 * day][rng.usize(..5)];
                // Leaps skip no monotonic time. So short runs must not bring a slow clock back to its old reading, which would confirm it.
                let minutes = if rng.bool() { minutes } else { -minutes.max(120) };
                steps.push(Self::Jump(affected, minutes));
                match rng.u8(..4) {
                    0 => steps.push(Self::Restart),
                    1 => steps.push(run(rng)),
                    _ => {}
                }
            }
            steps.push(Self::Correct { restarts: rng.bool() });
            steps.extend(rng.bool().then(|| run(rng)));
        }
        // The servers tolerate the smaller errors, and give all messages of those minutes one timestamp.
        let minutes = [-2, -4, -10][rng.clone().usize(..3)];
        steps.extend([Self::Jump(All, minutes), Self::Correct { restarts: false }]);
        steps.extend([Self::Synchronise(2), Self::Synchronise(4)]);
        steps
    }
}

/// The true time since the start of a run, and when the clocks were wrong. All times are in milliseconds.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrueTime {
    pub(crate) now_ms: u64,
    /// What is left of a [`TimeStep::Run`].
    pub(crate) running_ms: u64,
    /// The periods with a wrong clock that have ended.
    wrong_periods: Vec<Range<u64>>,
    wrong_since_ms: Option<u64>,
    /// The most that a clock has been ahead since then.
    ahead_ms: u64,
    /// The last date of each clock that stayed ahead for longer than the wait, and the first true time after that date.
    accepted_dates: Vec<(u64, Option<u64>)>,
    /// When the servers last saw a jump to the right time, unless a time server has confirmed the time since.
    jumped_ms: Option<u64>,
}

impl TrueTime {
    /// Whether `step` makes sense now. A clock cannot be wrong and confirmed, and no server could tell an error from the time that it was off.
    pub(crate) fn permits(&self, step: TimeStep) -> bool {
        self.wrong_since_ms.is_none()
            || !matches!(step, TimeStep::SwitchOff(_) | TimeStep::Synchronise(_))
    }

    pub(crate) fn has_wrong_clock(&self) -> bool {
        self.wrong_since_ms.is_some()
    }

    /// Notes `step`, before its time passes.
    pub(super) fn note(&mut self, step: TimeStep) {
        match step {
            TimeStep::Jump(_, minutes) => {
                self.wrong_since_ms.get_or_insert(self.now_ms);
                self.ahead_ms = self.ahead_ms.max(u64::try_from(minutes).unwrap_or(0) * MINUTE_MS);
            }
            TimeStep::Correct { .. } => {
                let date_ms = self.now_ms + std::mem::take(&mut self.ahead_ms);
                let is_accepted =
                    self.wrong_since_ms.is_some_and(|ms| self.now_ms - ms >= DOUBT_MS);
                self.accepted_dates.extend(is_accepted.then_some((date_ms, None)));
                self.wrong_periods.extend(self.wrong_since_ms.take().map(|ms| ms..self.now_ms));
                self.jumped_ms = Some(self.now_ms);
            }
            TimeStep::Restart => {}
            TimeStep::Run(minutes) => self.running_ms = minutes * MINUTE_MS,
            TimeStep::SwitchOff(days) => self.jumped_ms = Some(self.now_ms + days * DAY_MS),
            TimeStep::Synchronise(_) => self.jumped_ms = None,
        }
    }

    pub(super) fn skip(&mut self, ms: u64) {
        self.now_ms += ms;
        for (date_ms, passed_ms) in &mut self.accepted_dates {
            *passed_ms =
                passed_ms.or((self.now_ms + TOLERANCE_MS >= *date_ms).then_some(self.now_ms));
        }
    }

    /// Whether a clock has stayed wrong for `wait_ms`, at some time from `since_ms` on.
    fn was_wrong_for(&self, wait_ms: u64, since_ms: u64) -> bool {
        let present = self.wrong_since_ms.map(|ms| ms..self.now_ms);
        let mut periods = self.wrong_periods.iter().cloned().chain(present);
        periods.any(|period| period.end >= since_ms && period.end - period.start >= wait_ms)
    }

    /// Whether the servers may have come to trust a wrong clock, at some time from `since_ms` on. Only retention never does.
    pub(crate) fn was_misled_since(&self, since_ms: u64) -> bool {
        self.was_wrong_for(DOUBT_MS, since_ms)
    }

    /// Whether the clocks are right, and `wait_ms` has passed since their last jump.
    fn is_steady_for(&self, wait_ms: u64) -> bool {
        self.wrong_since_ms.is_none()
            && self.jumped_ms.is_none_or(|ms| self.now_ms >= ms + wait_ms + TOLERANCE_MS)
    }

    /// Whether a message that was posted at `posted_ms` or later must still be there.
    pub(crate) fn must_keep(&self, posted_ms: u64) -> bool {
        self.must_last(posted_ms, RETENTION_MS)
    }

    /// The same for anything that began at `since_ms` or later, and that lasts for `age_ms`.
    pub(crate) fn must_last(&self, since_ms: u64, age_ms: u64) -> bool {
        self.now_ms + TOLERANCE_MS < since_ms + age_ms
    }

    /// Whether a message that was posted at `posted_ms` or earlier must be gone. Under a wrong clock, its age counts from the correction.
    ///
    /// If a clock stayed ahead for longer than the wait, its correction looks like a clock that falls behind, and passing its date like the
    /// correction of that one. The logs of both histories are equal, so the servers must keep the messages in between as if they were new.
    pub(crate) fn must_delete(&self, posted_ms: u64) -> bool {
        self.must_delete_after(posted_ms, RETENTION_MS)
    }

    /// The same in a room that keeps its messages for `age_ms`.
    pub(crate) fn must_delete_after(&self, posted_ms: u64, age_ms: u64) -> bool {
        let (since_ms, age_ms) = (posted_ms, age_ms + DELETION_DELAY_MS);
        let periods = self.wrong_periods.iter().filter(|period| period.start <= since_ms);
        let passed = self.accepted_dates.iter().filter_map(|(_, passed_ms)| *passed_ms);
        let counted_ms = periods.map(|period| period.end).chain(passed).fold(since_ms, u64::max);
        // After a jump that no time server has confirmed, only running time counts.
        self.is_steady_for(age_ms) && self.now_ms > counted_ms + age_ms + TOLERANCE_MS
    }

    /// Whether a message that was scheduled at `set_ms` for `due_ms` must still wait.
    pub(crate) fn must_hold(&self, set_ms: u64, due_ms: u64) -> bool {
        self.now_ms + TOLERANCE_MS < due_ms && !self.was_wrong_for(TIMER_WAIT_MS, set_ms)
    }

    /// The span in which the servers' time lies, once they must have noticed each wrong clock. That can take the longer wait.
    pub(crate) fn steady_timers(&self) -> Option<Range<u64>> {
        let wait_ms = if self.accepted_dates.is_empty() { TIMER_WAIT_MS } else { DOUBT_MS };
        self.is_steady_for(wait_ms)
            .then(|| self.now_ms.saturating_sub(TOLERANCE_MS)..self.now_ms + TOLERANCE_MS)
    }

    /// Whether a message that was scheduled for `due_ms` must be posted.
    pub(crate) fn must_post(&self, due_ms: u64) -> bool {
        self.is_steady_for(TIMER_WAIT_MS) && self.now_ms > due_ms + TOLERANCE_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_stays_wrong_excuses_an_early_timer_but_no_early_deletion() {
        let mut time = TrueTime::default();
        time.note(TimeStep::Jump(Affected::All, 100_000));
        let demands = |time: &TrueTime| (time.must_hold(0, 2 * DAY_MS), time.must_keep(0));
        assert_eq!(demands(&time), (true, true));
        time.now_ms = TIMER_WAIT_MS;
        assert_eq!(demands(&time), (false, true));
        time.now_ms = DOUBT_MS;
        assert_eq!(demands(&time), (false, true));
    }

    #[test]
    fn old_messages_and_due_timers_are_demanded_only_after_the_wait() {
        let mut time = TrueTime::default();
        time.note(TimeStep::SwitchOff(30));
        time.now_ms = 30 * DAY_MS;
        let demands = |time: &TrueTime| (time.must_post(DAY_MS), time.must_delete(0));
        assert_eq!(demands(&time), (false, false));
        time.now_ms += 60 * MINUTE_MS;
        assert_eq!(demands(&time), (true, false));
        time.now_ms += DAY_MS;
        assert_eq!(demands(&time), (true, false));
        time.note(TimeStep::Synchronise(0));
        assert_eq!(demands(&time), (true, true));
    }
}
