//! A message that repeats each day in Berlin, on the stage `clocks`.
//!
//! The rules: it is posted at most once for each day, and at most once for each step that skips time. While the clocks are steady, its
//! next time is the first one after the true time. The model knows the summer of 2024 by its dates, and has no table of zones.

use std::collections::BTreeSet;

use fastrand::Rng;
use serde_json::json;

use super::{CONVERSATION, Player, Step};
use crate::model::driver::{Checked, Finding};
use crate::model::play::Ending;
use crate::model::session::each;
use crate::sim::time::{DAY_MS, MINUTE_MS, TimeStep, WALL_START_MS};

const TEXT: &str = "each day";
pub(super) const HOUR_MS: u64 = 60 * MINUTE_MS;
/// From 31 March to 26 October, in days after the start.
pub(super) const SUMMER: std::ops::Range<u64> = 90..300;

/// What the model knows of the repeating message. Times are true times.
#[derive(Debug, Default)]
pub(super) struct Repeating {
    /// The local hour. It is after the changes of the clocks, which happen at night.
    hour: u64,
    /// The ids of the messages that the judge has seen.
    seen: BTreeSet<String>,
    /// How many messages there may be.
    most: usize,
    /// The time that was next when the clocks were last steady.
    awaited_ms: Option<u64>,
}

impl Repeating {
    fn next_after(&self, ms: u64) -> u64 {
        let on =
            |day: u64| day * DAY_MS + (self.hour - 1 - u64::from(SUMMER.contains(&day))) * HOUR_MS;
        Some(on(ms / DAY_MS)).filter(|at| *at > ms).unwrap_or_else(|| on(ms / DAY_MS + 1))
    }

    /// Each step may cost one message, and running time one for each of its days. Running also ends the wait of an earlier jump's message.
    pub(super) fn allow(&mut self, step: TimeStep, is_waiting: bool) {
        let further = match step {
            TimeStep::Run(minutes) => minutes * MINUTE_MS / DAY_MS + u64::from(is_waiting),
            _ => 0,
        };
        self.most = self.seen.len() + 1 + usize::try_from(further).unwrap_or_default();
    }
}

/// Lets half of the histories have the message and quiet days, and go on through both changes of the clocks.
pub(super) fn add_steps(steps: &mut Vec<Step>, rng: &mut Rng) {
    if rng.bool() {
        let (at, repeat) = (rng.usize(..=steps.len() / 2), Step::Repeat(rng.u64(4..24)));
        let quiet = Step::QuietDays(rng.usize(..7));
        steps.splice(at..at, [repeat, quiet]);
        for day in [SUMMER.start, SUMMER.end] {
            let pass = Step::Time(TimeStep::Synchronise(1));
            steps.extend([Step::SynchroniseUntil(day - 2), quiet, pass, pass, pass]);
        }
    }
}

impl Player {
    /// Sets the message for its first time by the servers' clock, as the page does.
    pub(super) fn repeat_at(&mut self, hour: u64) -> Checked<Ending> {
        if self.repeating.is_some() {
            return Ok(Ending::Avoided);
        }
        let repeat = json!({"weekdays": [1, 2, 3, 4, 5, 6, 7], "minute": hour * 60, "zone": "Europe/Berlin"});
        let times = self.ask("TIMER", "", json!({"kind": "times", "repeat": repeat}))?.frame;
        let at = &times["content"]["times"][0];
        let timer = json!({"kind": "set", "id": "r", "what": "message", "at": at, "text": TEXT, "repeat": repeat});
        self.ask("TIMER", CONVERSATION, timer)?;
        self.repeating = Some(Repeating { hour, most: 1, ..Repeating::default() });
        Ok(Ending::Allowed)
    }

    /// Fails if there are too many messages. Returns a finding if a message or the next time is late.
    pub(super) fn compare_repeats(&mut self) -> Checked<Option<Finding>> {
        if self.repeating.is_none() {
            return Ok(None);
        }
        let list = self.ask("TIMER", "", json!({"kind": "list"}))?.frame;
        let history = self.ask("HISTORY", CONVERSATION, json!({"since": 0}))?.frame;
        let time = self.time();
        let Some(model) = &mut self.repeating else { return Ok(None) };
        let chats = each(&history["content"]["messages"]).filter(|chat| chat["content"] == TEXT);
        model.seen.extend(chats.filter_map(|chat| chat["message_id"].as_str().map(String::from)));
        if model.seen.len() > model.most {
            return Err(Finding::new("repeated too often", format!("{:?}", model.seen)));
        }
        let Some(window) = time.steady_timers() else {
            model.awaited_ms = None;
            return Ok(None);
        };
        let timer = each(&list["content"]["timers"]).find(|timer| timer["id"] == "r");
        let at = timer.and_then(|timer| timer["at"].as_u64()?.checked_sub(WALL_START_MS));
        let expected = [window.start, window.end].map(|ms| Some(model.next_after(ms)));
        let is_missing = model.awaited_ms.is_some_and(|ms| {
            ms < window.start
                && !model.seen.iter().any(|id| id.ends_with(&(WALL_START_MS + ms).to_string()))
        });
        if is_missing {
            return Ok(Some(Finding::new("a repetition is missing", format!("{model:?}"))));
        }
        if !expected.contains(&at) {
            return Ok(Some(Finding::new("wrong next time", format!("{at:?}, not {expected:?}"))));
        }
        model.awaited_ms = at;
        Ok(None)
    }
}
