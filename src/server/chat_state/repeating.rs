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
use super::{Effect, Now, Overview, ReplicatedStorage, Rights};
use crate::domain::ids::partners;
use crate::domain::timestamp::JUMP_MS;
use crate::protocol::Message;
use crate::protocol::content::repeat::Repeat;
use crate::protocol::content::timer::{Timer, TimerRequest};

/// The times of `repeat` after `after_ms`. An unknown zone has none. Applying an entry must not ask this.
pub(crate) fn times_after(repeat: &Repeat, after_ms: u64) -> impl Iterator<Item = u64> {
    let zone = zone_named(&repeat.zone).filter(|_| repeat.is_valid());
    std::iter::successors(Some(after_ms), move |ms| repeat.next_after(*ms, zone.as_ref()?)).skip(1)
}

/// The entry that gives `timer` of `user` its first time after `now_ms`. It cancels a timer that has none.
pub(super) fn plan_of(user: &str, timer: &Timer, now_ms: u64) -> Message {
    let id = timer.id.clone();
    let plan = match timer.repeat.as_ref().and_then(|repeat| times_after(repeat, now_ms).next()) {
        at @ Some(_) => TimerRequest::Change { id, at, text: None, repeat: None },
        None => TimerRequest::Cancel { id },
    };
    let entry = Message::entry(user, &plan);
    Message { session: Some(TIMER_SESSION.into()), ..entry }
}

impl Marks {
    /// Applies an entry of [`plan_of`], unless a change of the owner or the same entry of another leader has overtaken it.
    pub(super) fn plan_timer(&mut self, entry: &Message, plan: &TimerRequest, now: Now) -> Effect {
        let (TimerRequest::Change { id, .. } | TimerRequest::Cancel { id }) = plan else {
            return Effect::Nothing;
        };
        let is_ahead = |timer: &Timer| timer.relies_on_ms() > Some(now.ms.saturating_add(JUMP_MS));
        let mut named = self.timers(&entry.sender_id).iter().filter(|timer| timer.id == *id);
        let is_open = named.any(|timer| timer.is_spent() || is_ahead(timer));
        if is_open && self.change_timer(entry, plan.clone(), now).is_ok() {
            Effect::Noted
        } else {
            Effect::Nothing
        }
    }
}

impl Rights<'_> {
    /// Whether `user` is a member of the room `room_id`, or that is a conversation or empty.
    pub(crate) fn may_repeat_in(self, user: &str, room_id: &str) -> bool {
        room_id.is_empty()
            || partners(room_id).is_some()
            || self.marks.follows(user, room_id)
            || self.rooms.member(user, room_id).is_some()
    }
}

impl Overview<'_> {
    /// The reminder that takes the place of `timer`, whose `user` has left its room. It has the same time.
    pub(crate) fn last_reminder(self, user: &str, timer: &Timer) -> Timer {
        let mut reminder = Timer { link_preview: None, ..timer.clone() };
        reminder.give_back(
            &self.0.rights().place_for(user, &timer.room_id),
            "you are no member of this room any more",
        );
        reminder
    }

    /// The entries that give a time after `now_ms` to each timer whose time was chosen by a clock that has been corrected since.
    pub(crate) fn corrected_plans(self, now_ms: u64) -> impl Iterator<Item = Message> {
        let ReplicatedStorage { marks, sites, jumps, now, .. } = self.0;
        let latest_ms = jumps.latest_ms(now.ms);
        marks.planning_after(latest_ms).filter(|user| sites.fires_timers_of(user)).flat_map(
            move |user| {
                let ahead = marks
                    .timers(user)
                    .iter()
                    .filter(move |timer| timer.relies_on_ms() > Some(latest_ms));
                ahead.map(move |timer| plan_of(user, timer, now_ms))
            },
        )
    }
}
