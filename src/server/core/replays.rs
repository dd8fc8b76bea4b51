//! Sends the history of rooms to joining clients in portions. All designs share this code.
//!
//! All sessions share one [`StepBudget`] per step, and take turns. So however many clients join, other threads wait at
//! most half a millisecond for the node's lock. When the budget is used up, the shell starts another step at once, but
//! lets others take the lock in between.

use crate::domain::RoomId;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

/// The most rooms whose history one session is sent at the same time. Each step looks at all of them.
pub(crate) const REPLAYS_MAX: usize = 16;
/// The most messages of histories processed in one step.
pub(crate) const STEP_MESSAGES: usize = 256;
/// The most bytes of frames sent for histories in one step. The last frame may exceed it.
pub(crate) const STEP_BYTES: usize = 256 * 1024;

/// How much of the histories may still be sent in this step.
#[derive(Debug)]
pub(crate) struct StepBudget {
    messages: usize,
    bytes: usize,
}

impl StepBudget {
    pub(crate) fn of_a_step() -> Self {
        Self { messages: STEP_MESSAGES, bytes: STEP_BYTES }
    }

    /// Whether the rest has to wait for another step.
    pub(crate) fn is_used(&self) -> bool {
        self.messages == 0 || self.bytes == 0
    }

    /// Counts a message that was processed.
    pub(crate) fn take_message(&mut self) {
        self.messages = self.messages.saturating_sub(1);
    }

    /// Counts a frame that was sent.
    pub(crate) fn take_bytes(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}

/// A session, and the room whose history it is being sent.
pub(crate) type ReplayKey = (String, RoomId);

/// Takes turns between replays.
#[derive(Debug, Default)]
pub(crate) struct RoundRobin {
    last: ReplayKey,
    /// Whether the last budget was used up, so that there may be more to send.
    is_due: bool,
}

impl RoundRobin {
    /// Takes the replay after the last one.
    pub(crate) fn take<T>(
        &mut self,
        replays: &mut BTreeMap<ReplayKey, T>,
    ) -> Option<(ReplayKey, T)> {
        let behind = replays.range((Excluded(&self.last), Unbounded)).next();
        let (key, _) = behind.or_else(|| replays.first_key_value())?;
        self.last = key.clone();
        replays.remove_entry(&self.last)
    }

    /// Whether another step is needed to send more.
    pub(crate) fn is_due(&self) -> bool {
        self.is_due
    }

    /// Ends a step. `portion` is the rest of its budget.
    pub(crate) fn end<T>(&mut self, replays: &BTreeMap<ReplayKey, T>, portion: &StepBudget) {
        self.is_due = portion.is_used() && !replays.is_empty();
    }
}

/// The number of rooms whose history `session` is still being sent. With `room_id`, counts only that room.
pub(crate) fn count_of<T>(
    replays: &BTreeMap<ReplayKey, T>,
    session: &str,
    room_id: Option<&str>,
) -> usize {
    if replays.is_empty() {
        return 0;
    }
    let first = (session.to_string(), room_id.unwrap_or_default().into());
    if room_id.is_some() {
        return usize::from(replays.contains_key(&first));
    }
    replays.range(first..).take_while(|((its, _), _)| its == session).count()
}
