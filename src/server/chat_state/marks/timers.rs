//! The waiting timers of each account. [`firing`](crate::server::chat_state::firing) makes messages of them.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Marks;
use crate::domain::UserId;
use crate::domain::ids::partner;
use crate::protocol::Message;
use crate::protocol::content::timer::{Timer, TimerRequest};
use crate::server::chat_state::upgrade::RulesVersion::V0_9;
use crate::server::chat_state::{Denial, Noted, Now};

/// The most timers of an account.
pub(crate) const TIMERS_MAX: usize = 100;
/// The most bytes of their texts, so that the list fits into one frame.
pub(crate) const TIMER_BYTES_MAX: usize = 128 << 10;

/// Those of one account, the earliest first. A message changes the marks of its sender, and must not copy these.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Timers(Arc<[Timer]>);

impl Timers {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn without_room(&self, room_id: &str) -> Self {
        Self(self.0.iter().filter(|timer| timer.room_id != room_id).cloned().collect())
    }
}

impl Timer {
    /// The timer without the parts that the rules in force lack.
    pub(crate) fn under(self, now: Now) -> Self {
        let repeat = self.repeat.filter(|rule| now.has_rules(V0_9) && rule.is_valid());
        let planned_ms = if repeat.is_some() { self.planned_ms } else { 0 };
        Self { notice: self.notice.filter(|_| now.has_rules(V0_9)), repeat, planned_ms, ..self }
    }
}

impl Marks {
    pub(crate) fn timers(&self, user: &str) -> &[Timer] {
        self.by_user.get(user).map_or(&[], |it| &it.timers.0)
    }

    /// The accounts with a timer that is due at `now_ms`.
    pub(crate) fn due_accounts(&self, now_ms: u64) -> impl Iterator<Item = &UserId> {
        self.next_timers.iter().take_while(move |it| it.0 <= now_ms).map(|it| &it.1)
    }

    /// The accounts with a repeating timer that relies on a time after `latest_ms`.
    pub(crate) fn planning_after(&self, latest_ms: u64) -> impl Iterator<Item = &UserId> {
        self.latest_plans
            .iter()
            .rev()
            .take_while(move |(ms, _)| *ms > latest_ms)
            .map(|(_, user)| user)
    }

    /// Makes a `change` that may concern the timers of `user`, and keeps their indexes.
    pub(super) fn with_timers_indexed(&mut self, user: &str, change: impl FnOnce(&mut Self)) {
        let first = |it: &Self| it.timers(user).first().map(|it| (it.at, UserId::from(user)));
        first(self).inspect(|it| _ = self.next_timers.remove(it));
        let latest = |marks: &Self| {
            marks
                .timers(user)
                .iter()
                .filter_map(Timer::relies_on_ms)
                .max()
                .map(|ms| (ms, UserId::from(user)))
        };
        latest(self).inspect(|plan| _ = self.latest_plans.remove(plan));
        change(self);
        self.latest_plans.extend(latest(self));
        self.next_timers.extend(first(self));
    }

    pub(crate) fn set_timers(&mut self, user: &str, mut timers: Vec<Timer>) {
        timers.sort_by_key(|it| it.at);
        self.with_timers_indexed(user, |it| it.change(user).timers = Timers(timers.into()));
    }

    /// Adds a timer that was accepted before, so that the limits do not apply.
    pub(crate) fn add_timer(&mut self, user: &str, timer: Timer) {
        self.set_timers(user, [self.timers(user), &[timer]].concat());
    }

    /// Applies a TIMER.
    pub(crate) fn change_timer(
        &mut self,
        entry: &Message,
        change: TimerRequest,
        now: Now,
    ) -> Noted {
        let before = self.timers(&entry.sender_id);
        let mut timers = before.to_vec();
        let find = |id: &str| before.iter().position(|it| it.id == id).ok_or(Denial::NoTimer);
        match change {
            TimerRequest::Set(timer) => {
                timers.retain(|it| it.id != timer.id);
                let room_id = entry.room_id.clone();
                let set =
                    Timer { room_id, set_ms: now.ms, notice: None, planned_ms: now.ms, ..timer };
                timers.push(set.under(now));
            }
            TimerRequest::Change { id, at, text, repeat } => {
                let timer = &mut timers[find(&id)?];
                // Without a further time, a spent timer would fire again.
                if timer.is_spent()
                    && at.is_none()
                    && repeat.as_ref().is_some_and(|rule| !rule.is_valid())
                {
                    return Err(Denial::NoTimer);
                }
                if at.is_some() || timer.repeat.is_none() {
                    (timer.at, timer.planned_ms) = (at.unwrap_or(timer.at), now.ms);
                }
                timer.repeat = repeat.or(timer.repeat.take());
                *timer = std::mem::take(timer).under(now);
                if let Some(text) = text.filter(|text| *text != timer.text) {
                    (timer.text, timer.notice) = (text, None);
                }
            }
            TimerRequest::Cancel { id } => _ = timers.remove(find(&id)?),
            TimerRequest::List | TimerRequest::Times { .. } => return Ok(false),
        }
        let bytes = |all: &[Timer]| all.iter().map(Timer::bytes).sum::<usize>();
        if timers.len() > TIMERS_MAX.max(before.len())
            || bytes(&timers) > TIMER_BYTES_MAX.max(bytes(before))
        {
            return Err(Denial::TooManyTimers);
        }
        self.set_timers(&entry.sender_id, timers);
        Ok(true)
    }

    /// The account `name` was removed. What waits for it must not reach the next owner of its name.
    pub(crate) fn give_back_timers_for(&mut self, name: &str, now: Now) {
        for user in self.due_accounts(u64::MAX).cloned().collect::<Vec<_>>() {
            let is_for_it = |it: &Timer| partner(&it.room_id, &user) == Some(name);
            if self.timers(&user).iter().any(is_for_it) {
                let mut timers = self.timers(&user).to_vec();
                for timer in timers.iter_mut().filter(|it| is_for_it(it)) {
                    timer.give_back_for_removed();
                    timer.notice.take_if(|_| !now.has_rules(V0_9));
                }
                self.set_timers(&user, timers);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RecordType;
    use crate::server::chat_state::upgrade::RulesVersion::V0_8;

    #[test]
    fn a_timer_has_a_notice_under_the_rules_of_0_9_until_its_text_changes() {
        for rules in [V0_8, V0_9] {
            let mut marks = Marks::default();
            let room_id = "ann+bob".into();
            marks.add_timer("ann", Timer { id: "t".into(), room_id, ..Timer::default() });
            marks.give_back_timers_for("bob", Now { rules, ..Now::default() });
            for (text, has_notice) in [(None, rules == V0_9), (Some("mine".into()), false)] {
                let change =
                    TimerRequest::Change { id: "t".into(), at: Some(5), text, repeat: None };
                marks
                    .change_timer(
                        &Message::of(RecordType::Timer, "ann"),
                        change,
                        Now { rules, ..Now::default() },
                    )
                    .unwrap();
                assert_eq!(marks.timers("ann")[0].notice.is_some(), has_notice);
            }
        }
    }
}
