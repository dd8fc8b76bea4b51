//! The jumps of the log time that nobody has confirmed yet. `docs/internals/clocks.md` lists what waits for them.
//!
//! ```text
//!   the log time     10:00  10:05 │ next year 10:07  10:12  10:17 …
//!   the former time               │           10:05  10:10  10:15 …     what cannot be undone goes by this, until the wait is over
//!                                 └─ NOOP `clock-jump`
//! ```
//!
//! The leader marks a jump with a NOOP, so the wait survives restarts and changes of the
//! leader. Steps of the log time that are no jumps count as running time. A jump ends when its wait is over, when the clock goes back to
//! the former time, or when an entry confirms the time.
//!
//! Retention ignores the end of a wait: messages age by running time until an operator or a time server confirms the date.
//!
//! Under the [rules](super::upgrade) of version 0.8, the removal of expired things waits, and read markers from the future are set back.
//! Both change what later entries do, so they have a list that is equal on all servers. Older servers ignore the other list in a snapshot.

use serde::{Deserialize, Serialize};

use super::upgrade::RulesVersion::{V0_8, V0_9};
use super::{Now, Overview, ReplicatedStorage};
use crate::domain::Index;
use crate::domain::timestamp::{JUMP_MS, is_jump};
use crate::protocol::content::audit::Act;
use crate::protocol::{Change, Entry};

/// The id of the NOOP whose timestamp has jumped.
pub(crate) const JUMP_ID: &str = "clock-jump";
/// The id of the NOOP that confirms its timestamp.
pub(crate) const CONFIRMATION_ID: &str = "clock-confirmed";
/// The id of the NOOP that says that a time server has the log time. Only retention reads it.
pub(crate) const DATE_ID: &str = "date-confirmed";

/// How long scheduled messages and the removal of expired things wait, in milliseconds of running time.
pub(crate) const SHORT_WAIT_MS: u64 = 10 * 60 * 1000;
/// The same for the end of an upgrade's trial, and for removing deleted files and given-up backups.
pub(crate) const LONG_WAIT_MS: u64 = 24 * 60 * 60 * 1000;

/// How long ago a clock is taken to have been corrected, if only the end of a wait shows that. The servers may have been off meanwhile.
const CORRECTION_AGE_MS: u64 = 7 * LONG_WAIT_MS;
/// The most jumps in a list. A further one is merged with the last.
const JUMPS_MAX: usize = 100;
/// The most clocks that a merged jump remembers.
const MERGED_MAX: usize = 8;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Jump {
    /// The first entry whose time is in doubt.
    index: Index,
    /// The leader whose clock has jumped.
    pub(crate) server: String,
    /// What the log time would be without this jump.
    pub(crate) former_ms: u64,
    /// The running time since the jump.
    pub(crate) waited_ms: u64,
    /// The indexes and former times of the other jumps that were merged into this one. The clock may return to one of these times.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    merged: Vec<(Index, u64)>,
}

impl Jump {
    /// Makes this jump begin with the `earlier` one.
    fn merge(&mut self, earlier: Self) {
        self.merged.push((self.index, earlier.former_ms.max(self.former_ms)));
        self.merged.extend(earlier.merged);
        self.merged.truncate(MERGED_MAX);
        (self.index, self.former_ms) = (earlier.index, earlier.former_ms.min(self.former_ms));
    }

    /// The index at which this jump has left a clock that would show `now_ms`. The return to that clock says nothing about earlier times.
    fn left_at(&self, now_ms: u64) -> Option<Index> {
        let all = self.merged.iter().copied().chain([(self.index, self.former_ms)]);
        all.filter(|(_, former_ms)| !is_jump(*former_ms, now_ms)).map(|(index, _)| index).min()
    }
}

/// The oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct JumpList(Vec<Jump>);

/// What an entry says about the time.
#[derive(Clone, Copy)]
struct TimeStep<'a> {
    before_ms: u64,
    now: Now,
    /// The leader, if the entry marks a jump.
    jumped_at: Option<&'a str>,
    is_confirmation: bool,
}

impl JumpList {
    /// Returns the first index of the jumps that end with `step`.
    fn advance(&mut self, step: TimeStep) -> Option<Index> {
        self.advance_until(step, LONG_WAIT_MS)
    }

    /// The same, if a jump ends after `wait_ms`.
    fn advance_until(&mut self, step: TimeStep, wait_ms: u64) -> Option<Index> {
        let TimeStep { before_ms, now, jumped_at, is_confirmation } = step;
        if let Some(server) = jumped_at {
            let (server, merged) = (server.into(), Vec::new());
            let jump =
                Jump { index: now.index, server, former_ms: before_ms, waited_ms: 0, merged };
            return self.add(jump, now.ms);
        }
        let passed_ms =
            Some(now.ms.saturating_sub(before_ms)).filter(|ms| *ms <= JUMP_MS).unwrap_or(0);
        for jump in &mut self.0 {
            let merged_ms = jump.merged.iter_mut().map(|(_, former_ms)| former_ms);
            for ms in merged_ms.chain([&mut jump.former_ms, &mut jump.waited_ms]) {
                *ms = ms.saturating_add(passed_ms);
            }
        }
        let ended = self.0.iter().take_while(|jump| is_confirmation || jump.waited_ms >= wait_ms);
        let count = ended.count();
        self.0.drain(..count).next().map(|first| first.index)
    }

    /// A jump back first undoes the last jumps ahead. Returns the index of the jump whose former time the clock has again, if any.
    fn add(&mut self, mut jump: Jump, now_ms: u64) -> Option<Index> {
        while (jump.former_ms > now_ms.saturating_add(JUMP_MS) || self.0.len() >= JUMPS_MAX)
            && let is_full = self.0.len() >= JUMPS_MAX
            && let Some(last) = self.0.pop_if(|last| is_full || last.former_ms < jump.former_ms)
        {
            jump.merge(last);
        }
        if !is_jump(jump.former_ms, now_ms) {
            return Some(jump.index);
        }
        // The times in between are wrong if the clock has come back, but work still waits: the first clock may have been wrong, too.
        let first = self.0.iter().find_map(|earlier| earlier.left_at(now_ms));
        self.0.push(jump);
        first
    }

    fn latest_ms(&self, now_ms: u64) -> u64 {
        self.0.iter().map(|jump| jump.former_ms).fold(now_ms, u64::max).saturating_add(JUMP_MS)
    }

    /// How far the earliest former time lies before `now_ms`. Jumps count whose `wait_ms` is not over after a further `passed_ms`.
    fn held_ms(&self, now_ms: u64, passed_ms: u64, wait_ms: u64) -> u64 {
        let waiting =
            self.0.iter().filter(|jump| jump.waited_ms.saturating_add(passed_ms) < wait_ms);
        waiting.map(|jump| now_ms.saturating_sub(jump.former_ms)).max().unwrap_or(0)
    }
}

/// See the module.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Jumps {
    all: JumpList,
    /// Those since the rules of version 0.8 began.
    under_rules: JumpList,
    /// Those that retention doubts, once the wait of one is over. Until then they are those in `all`. No entry's effect depends on them,
    /// and version 0.9 ignores them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    undated: Option<JumpList>,
}

impl Jumps {
    pub(crate) fn is_empty(&self) -> bool {
        self.all.0.is_empty() && self.under_rules.0.is_empty() && self.undated.is_none()
    }

    /// The oldest first.
    pub(crate) fn unconfirmed(&self) -> &[Jump] {
        &self.all.0
    }

    /// The jumps after which nobody has confirmed the date, the oldest first.
    pub(crate) fn undated(&self) -> &[Jump] {
        &self.undated.as_ref().unwrap_or(&self.all).0
    }

    /// Like [`JumpList::advance`]. Only `is_dated` ends jumps whose wait is over: a clock that kept running vouches only for later ones.
    fn advance(&mut self, step: TimeStep, is_dated: bool) -> Option<Index> {
        let may_end = |first: &Jump| first.waited_ms.saturating_add(JUMP_MS) >= LONG_WAIT_MS;
        if self.undated.is_none() && self.all.0.first().is_some_and(may_end) {
            self.undated = Some(self.all.clone());
        }
        let ended = self.all.advance(step);
        if let Some(undated) = &mut self.undated {
            undated.advance_until(TimeStep { is_confirmation: is_dated, ..step }, u64::MAX);
            let confirmed = ended.filter(|_| step.is_confirmation);
            undated.0.retain(|jump| confirmed.is_none_or(|first| jump.index < first));
        }
        self.undated.take_if(|undated| undated.0.is_empty());
        ended
    }

    /// See [`Now::removal_ms`].
    pub(super) fn removal_held_ms(&self, now_ms: u64) -> u64 {
        self.under_rules.held_ms(now_ms, 0, SHORT_WAIT_MS)
    }

    /// No message can rightly have a later timestamp, at the log time `now_ms`.
    pub(super) fn latest_ms(&self, now_ms: u64) -> u64 {
        self.all.latest_ms(now_ms)
    }
}

impl Now {
    /// What has expired before this time is removed. After a jump it lies before the log time.
    pub(crate) fn removal_ms(self) -> u64 {
        self.ms.saturating_sub(self.held_ms)
    }
}

impl ReplicatedStorage {
    /// When the clock was corrected, if the entry at `index` was appended under a wrong clock.
    pub(crate) fn corrected_time_of(&self, index: Index) -> Option<u64> {
        self.messages.corrected_time_of(index)
    }

    /// `entry` has moved the log time from `before_ms` to the present one.
    pub(super) fn follow_time(&mut self, entry: &Entry, before_ms: u64) {
        let now = self.now;
        let noop_id = matches!(entry.change(), Change::Noop(_)).then_some(&*entry.message_id);
        let is_confirmation = match entry.change() {
            Change::Audit(record) => record.is(Act::ConfirmedTime) && !is_jump(record.ms, now.ms),
            _ => noop_id == Some(CONFIRMATION_ID),
        };
        let jumped_at = (noop_id == Some(JUMP_ID)).then_some(&*entry.sender_id);
        let step = TimeStep { before_ms, now, jumped_at, is_confirmation };
        let doubted_ms = self.jumps.latest_ms(now.ms);
        let is_dated = noop_id == Some(DATE_ID) || is_confirmation && noop_id.is_none();
        let ended = self.jumps.advance(step, is_dated);
        if now.has_rules(V0_8) {
            if self.jumps.under_rules.advance(step).is_some() || now.ms < before_ms {
                let latest_ms = self.jumps.under_rules.latest_ms(now.ms);
                self.marks.end_future_times(now.ms, latest_ms);
                if now.has_rules(V0_9) {
                    let waited_ms = if now.ms < before_ms { 0 } else { CORRECTION_AGE_MS };
                    self.people.end_future_times(now.ms.saturating_sub(waited_ms), latest_ms);
                }
            }
            self.now.held_ms = self.jumps.removal_held_ms(now.ms);
        }
        let (times, latest_ms) = (self.messages.times_mut(), self.jumps.latest_ms(now.ms));
        // Older leaders mark no jump, and neither does a leader whose new time is confirmed.
        let is_unmarked =
            now.ms < before_ms || is_jump(before_ms, now.ms) && times.has_wrong_timestamps();
        if jumped_at.is_some() || is_unmarked {
            times.note_jump(before_ms, now, latest_ms);
        }
        if let Some(index) = ended {
            // A confirmation proves that the former clocks were wrong. The end of a wait does not.
            let refuted_ms = if is_confirmation { doubted_ms } else { latest_ms };
            times.end_doubt(index, now.ms, latest_ms, refuted_ms);
        }
    }
}

impl Overview<'_> {
    /// The log time, less the unconfirmed jumps ahead in the last `age_ms` of running time. A message that is `age_ms` older has that age.
    pub(crate) fn running_ms(self, age_ms: u64) -> u64 {
        let (Jumps { all, undated, .. }, now_ms) = (&self.0.jumps, self.0.now.ms);
        now_ms - undated.as_ref().unwrap_or(all).held_ms(now_ms, 0, age_ms)
    }

    /// The time for work that cannot be undone, if a clock shows `clock_ms`. For `wait_ms` after a jump ahead, that is the former time.
    pub(crate) fn safe_ms(self, clock_ms: u64, wait_ms: u64) -> u64 {
        let now_ms = self.0.now.ms;
        // The log does not have this jump yet.
        let passed_ms =
            Some(clock_ms.saturating_sub(now_ms)).filter(|ms| *ms <= JUMP_MS).unwrap_or(0);
        let held_ms = self.0.jumps.all.held_ms(now_ms, passed_ms, wait_ms);
        clock_ms.min(now_ms.saturating_add(passed_ms).saturating_sub(held_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60_000;
    const HOUR_MS: u64 = 60 * MINUTE_MS;
    const YEAR_MS: u64 = 365 * LONG_WAIT_MS;

    /// A list, and its log time.
    struct Log(JumpList, Now);

    impl Log {
        fn new() -> Self {
            Self(JumpList::default(), Now { ms: 50 * YEAR_MS, ..Now::default() })
        }

        fn append(&mut self, ms: u64, jumped_at: Option<&str>) -> Option<Index> {
            let before_ms = std::mem::replace(&mut self.1.ms, ms);
            self.1.index += 1;
            let step = TimeStep { before_ms, now: self.1, jumped_at, is_confirmation: false };
            self.0.advance(step)
        }

        fn jump(&mut self, by_ms: i64) -> Option<Index> {
            self.append(self.1.ms.saturating_add_signed(by_ms), Some("n1"))
        }

        fn run(&mut self, ms: u64) {
            (0..ms / (5 * MINUTE_MS))
                .for_each(|_| _ = self.append(self.1.ms + 5 * MINUTE_MS, None));
        }

        /// For timers, and for deleting by age.
        fn held_ms(&self) -> [u64; 2] {
            [SHORT_WAIT_MS, LONG_WAIT_MS].map(|wait_ms| self.0.held_ms(self.1.ms, 0, wait_ms))
        }
    }

    #[test]
    fn each_wait_ends_after_its_running_time() {
        let mut log = Log::new();
        log.jump(YEAR_MS.cast_signed());
        log.run(5 * MINUTE_MS);
        assert_eq!(log.held_ms(), [YEAR_MS, YEAR_MS]);
        log.run(23 * HOUR_MS);
        assert_eq!(log.held_ms(), [0, YEAR_MS]);
        log.run(HOUR_MS);
        assert_eq!((log.held_ms(), log.0.0.len()), ([0, 0], 0));
    }

    #[test]
    fn a_chat_that_is_off_each_night_lags_by_three_nights_at_most() {
        let mut log = Log::new();
        for _ in 0..10 {
            log.jump((16 * HOUR_MS).cast_signed());
            assert!(log.held_ms()[1] <= 3 * 16 * HOUR_MS);
            log.run(8 * HOUR_MS);
        }
    }

    #[test]
    fn a_correction_undoes_only_the_wrong_jump() {
        let mut log = Log::new();
        log.jump((9 * HOUR_MS).cast_signed());
        log.jump(YEAR_MS.cast_signed());
        log.run(HOUR_MS);
        assert_eq!(log.jump(-YEAR_MS.cast_signed()), Some(2));
        assert_eq!(log.held_ms(), [0, 9 * HOUR_MS]);
    }

    #[test]
    fn a_jump_back_holds_nothing_but_the_jump_that_follows_does() {
        let mut log = Log::new();
        log.jump(-YEAR_MS.cast_signed());
        assert_eq!(log.held_ms(), [0, 0]);
        log.jump(YEAR_MS.cast_signed());
        assert_eq!(log.held_ms(), [YEAR_MS, YEAR_MS]);
    }

    #[test]
    fn the_clock_returns_to_the_time_between_two_merged_jumps() {
        let mut log = Log::new();
        log.jump(LONG_WAIT_MS.cast_signed());
        log.jump(-YEAR_MS.cast_signed());
        assert_eq!(log.jump((YEAR_MS + HOUR_MS).cast_signed()), None);
        log.run(HOUR_MS);
        assert_eq!(log.jump(-HOUR_MS.cast_signed()), Some(2));
    }

    #[test]
    fn the_return_to_a_clock_refutes_no_time_before_that_clock() {
        let mut log = Log::new();
        log.jump((30 * LONG_WAIT_MS).cast_signed());
        log.jump(-(5 * LONG_WAIT_MS).cast_signed());
        log.jump(-YEAR_MS.cast_signed());
        assert_eq!(log.jump(YEAR_MS.cast_signed()), Some(3));
    }

    #[test]
    fn a_full_list_keeps_the_earliest_time() {
        let mut log = Log::new();
        (0..3 * JUMPS_MAX).for_each(|_| _ = log.jump(HOUR_MS.cast_signed()));
        assert_eq!((log.0.0.len(), log.held_ms()[1]), (JUMPS_MAX, 3 * JUMPS_MAX as u64 * HOUR_MS));
    }
}
