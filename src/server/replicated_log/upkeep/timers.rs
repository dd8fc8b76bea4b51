//! The leader appends the messages of the timers that are due. Applying them makes sure that each is sent once.

use super::{Appender, Upkeep};
use crate::server::chat_state::Overview;
use crate::server::step::Step;

/// The most timers of one tick, because the node is locked meanwhile.
const FIRED_MAX: usize = 64;

impl Upkeep {
    pub(super) fn fire_timers(&mut self, appender: &mut Appender, step: &Step) {
        let storage = appender.storage;
        if storage.applied() < self.fired {
            return;
        }
        let due = Overview(storage).due_timers(step.wall_ms).take(FIRED_MAX);
        self.fired =
            due.map_while(|entry| appender.append_own(entry, step)).last().unwrap_or(self.fired);
    }
}
