//! On the stage `clocks`, the operator keeps the messages of one room longer than those of the chat.

use fastrand::Rng;
use serde_json::json;

use super::{Player, ROOM, Step};
use crate::model::driver::{Checked, Finding};
use crate::model::play::Ending;
use crate::sim::time::{DAY_MS, TimeStep};

/// The longer retention of the room, unless that is for ever.
const ROOM_DAYS: u64 = 10;

/// Adds the setting, messages in the room, and the days after which its retention is over.
pub(super) fn add_steps(steps: &mut Vec<Step>, rng: &mut Rng) {
    let keep = Step::KeepRoom(rng.bool().then_some(ROOM_DAYS));
    for step in [keep, Step::SayInRoom, Step::SayInRoom, Step::SayInRoom] {
        steps.insert(rng.usize(..=steps.len()), step);
    }
    let pass = |days| Step::Time(TimeStep::Synchronise(days));
    steps.extend([pass(2), Step::SayInRoom, keep, Step::Say, pass(6), pass(8)]);
}

impl Player {
    /// Keeps the room for `days`, or for ever. A history never shortens that.
    pub(super) fn keep_room(&mut self, days: Option<u64>) -> Checked<Ending> {
        let age_ms = days.map(|days| days * DAY_MS);
        if age_ms.unwrap_or(u64::MAX) < self.room_age_ms.unwrap_or(u64::MAX) {
            return Ok(Ending::Avoided);
        }
        let age = days.map_or("forever".into(), |days| format!("{days}d"));
        let values = json!({"values": {"retain-room": format!("{ROOM}={age}")}});
        let answer = self.clients.ask_as_operator(0, "SETTINGS", values)?;
        if let Some(error) = answer.error().filter(|_| !answer.is_repeat) {
            return Err(Finding::new("order refused", error));
        }
        // The former retention may have deleted these.
        let history = self.history(0)?;
        self.compare(&history)?;
        self.written.retain(|number, message| !message.is_in_room || history.contains_key(number));
        self.room_age_ms = age_ms;
        Ok(Ending::Allowed)
    }
}
