//! How a timer that [repeats](Repeat) gets its next time.
//!
//! ```text
//!   planned ── its CHAT fires ──▶ spent ── the leader's TIMER names the next time ──▶ planned
//! ```
//!
//! Only the leader reads the rules of time zones, because those of two versions may differ. It chooses the first time after the present,
//! so a downtime or a jump of the clock costs at most one message. A time that was chosen under a clock that was ahead is chosen again.

use super::firing::TIMER_SESSION;
use super::marks::Marks;
use super::people::cards::zone_named;
use super::{Effect, Now};
use crate::domain::content::repeat::Repeat;
use crate::domain::content::timer::{Timer, TimerRequest};
use crate::domain::{Kind, Message};

/// The times of `repeat` after `after_ms`. An unknown zone has none. Applying an entry must not ask this.
pub(crate) fn times_after(repeat: &Repeat, after_ms: u64) -> impl Iterator<Item = u64> {
    let zone = zone_named(&repeat.zone).filter(|_| repeat.is_valid());
    std::iter::successors(Some(after_ms), move |ms| repeat.next_after(*ms, zone.as_ref()?)).skip(1)
}

/// The entry that gives the spent `timer` of `user` its first time after `now_ms`. It cancels a timer that has none.
pub(super) fn plan_of(user: &str, timer: &Timer, now_ms: u64) -> Message {
    let id = timer.id.clone();
    let plan = match timer.repeat.as_ref().and_then(|repeat| times_after(repeat, now_ms).next()) {
        at @ Some(_) => TimerRequest::Change { id, at, text: None, repeat: None },
        None => TimerRequest::Cancel { id },
    };
    let entry = Message::of(Kind::Timer, user).with_content(&plan);
    Message { session: Some(TIMER_SESSION.into()), ..entry }
}

impl Marks {
    /// Applies an entry of [`plan_of`], unless a change of the owner or the same entry of another leader has overtaken it.
    pub(super) fn plan_timer(&mut self, entry: &Message, plan: &TimerRequest, now: Now) -> Effect {
        let (TimerRequest::Change { id, .. } | TimerRequest::Cancel { id }) = plan else {
            return Effect::Nothing;
        };
        let is_spent = |timer: &Timer| timer.id == *id && timer.is_spent();
        let is_open = self.timers(&entry.sender_id).iter().any(is_spent);
        if is_open && self.change_timer(entry, plan.clone(), now).is_ok() {
            Effect::Noted
        } else {
            Effect::Nothing
        }
    }

    /// Makes each timer spent whose time was chosen after `latest_ms`, which only a wrong clock has shown.
    pub(super) fn end_future_plans(&mut self, now_ms: u64, latest_ms: u64) {
        let is_ahead = |timer: &Timer| timer.repeat.is_some() && timer.planned_ms > latest_ms;
        let is_stuck = |timer: &Timer| is_ahead(timer) || timer.is_spent() && timer.at > latest_ms;
        let owners =
            self.due_accounts(u64::MAX).filter(|user| self.timers(user).iter().any(is_stuck));
        for user in owners.cloned().collect::<Vec<_>>() {
            let mut timers = self.timers(&user).to_vec();
            for timer in timers.iter_mut().filter(|timer| is_stuck(timer)) {
                (timer.at, timer.planned_ms) = (now_ms, 0);
            }
            self.set_timers(&user, timers);
        }
    }
}
