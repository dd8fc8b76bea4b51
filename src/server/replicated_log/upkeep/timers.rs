//! The leader appends the messages of the timers that are due. Applying them makes sure that each is sent once.
//!
//! After a [jump of the clock](crate::server::chat_state::jumps), timers wait, except those that were set by the new time.

use std::collections::BTreeSet;

use super::{Appender, Upkeep};
use crate::domain::UserId;
use crate::domain::timestamp::AHEAD_MS_MAX;
use crate::protocol::content::timer::{Timer, TimerRequest};
use crate::protocol::{Change, Entry};
use crate::server::chat_state::jumps::{JUMP_ID, SHORT_WAIT_MS};
use crate::server::chat_state::{Overview, ReplicatedStorage};
use crate::server::step::Step;

/// The most timers of one tick, because the node is locked meanwhile.
const FIRED_MAX: usize = 64;

/// The owner and the time of each timer that was set during the present wait. After a restart these timers wait, too.
#[derive(Debug, Default)]
pub(super) struct NewTimers(BTreeSet<(UserId, u64)>);

impl NewTimers {
    /// `entry` was just applied to `storage`.
    pub(super) fn note(&mut self, storage: &ReplicatedStorage, entry: &Entry) {
        let now_ms = storage.log_time_ms();
        if Overview(storage).safe_ms(now_ms, SHORT_WAIT_MS) == now_ms || entry.message_id == JUMP_ID
        {
            self.0.clear();
        } else if let Change::Timer(
            TimerRequest::Set(Timer { at, .. }) | TimerRequest::Change { at: Some(at), .. },
        ) = entry.change()
            && at.saturating_add(AHEAD_MS_MAX) >= now_ms
        {
            self.0.insert((entry.sender_id.clone(), *at));
        }
    }
}

impl Upkeep {
    pub(super) fn fire_timers(&mut self, appender: &mut Appender, step: &Step) {
        let (storage, new, lapses) = (appender.storage, &self.new_timers.0, &self.lapses);
        if storage.applied() < self.fired {
            return;
        }
        let safe_ms = Overview(storage).safe_ms(step.wall_ms, SHORT_WAIT_MS);
        let now_ms = Overview(storage).safe_ms(step.wall_ms, 0);
        let waits = |user: &UserId, timer: &Timer| {
            timer.at > safe_ms && !new.contains(&(user.as_str().into(), timer.at))
                || lapses.holds(user, timer)
        };
        let due = Overview(storage).due_timers(now_ms, waits);
        let due = due.chain(Overview(storage).corrected_plans(now_ms)).take(FIRED_MAX);
        self.fired =
            due.map_while(|entry| appender.append_own(entry, step)).last().unwrap_or(self.fired);
    }
}
