//! The upgrade on the stage `clocks`. Its trial begins with the history, and ends after seven days of true time, or by an order.
//! After that, the operator may keep the messages of one room longer.

use fastrand::Rng;
use serde_json::json;

use super::{Player, REACTION, ROOM, Step};
use crate::model::clients::ANSWER_LIMIT;
use crate::model::driver::{Checked, Finding};
use crate::model::play::Ending;
use crate::model::upgrade::TRIAL_DAYS;
use crate::sim::time::{DAY_MS, TimeStep};

const TRIAL_MS: u64 = TRIAL_DAYS * DAY_MS;
/// The longer retention of the room, unless that is for ever.
const ROOM_DAYS: u64 = 10;

/// Adds the steps of an upgrade, and the days after which the trial and the room's retention are over.
pub(super) fn add_steps(steps: &mut Vec<Step>, rng: &mut Rng) {
    let keep = Step::KeepRoom(rng.bool().then_some(ROOM_DAYS));
    let (finish_at, is_ordered) = (rng.usize(..=steps.len()), rng.bool());
    if is_ordered {
        steps.splice(finish_at..finish_at, [Step::FinishUpgrade, keep]);
    }
    for step in [keep, Step::SayInRoom, Step::SayInRoom, Step::SayInRoom] {
        steps.insert(rng.usize(..=steps.len()), step);
    }
    let pass = |days| Step::Time(TimeStep::Synchronise(days));
    steps.extend([pass(2), Step::SayInRoom, keep, Step::Say, pass(6), pass(8)]);
}

impl Player {
    pub(super) fn await_trial(&mut self) -> Checked {
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        loop {
            let operation = self.clients.order(0, "STATUS", json!({}))?["operation"].take();
            if operation["upgrade"]["until_ms"].is_u64() {
                return Ok(());
            }
            if self.clients.driver.now() > end {
                return Err(Finding::new("no trial begins", operation));
            }
            self.clients.pause(REACTION)?;
        }
    }

    pub(super) fn finish_upgrade(&mut self) -> Checked {
        self.is_finished_amid_jump |= !self.is_finished && self.time().has_wrong_clock();
        self.is_finished = true;
        self.clients.finish_upgrade(0)
    }

    /// Keeps the room for `days`, or for ever. A history never shortens that.
    pub(super) fn keep_room(&mut self, days: Option<u64>) -> Checked<Ending> {
        let age_ms = days.map(|days| days * DAY_MS);
        if age_ms.unwrap_or(u64::MAX) < self.room_age_ms.unwrap_or(u64::MAX) {
            return Ok(Ending::Avoided);
        }
        let age = days.map_or("forever".into(), |days| format!("{days}d"));
        let values = json!({"values": {"retain-room": format!("{ROOM}={age}")}});
        let answer = self.clients.ask_as_operator(0, "SETTINGS", values)?;
        match answer.error() {
            Some(_) if answer.needs_upgrade() && !self.is_finished => return Ok(Ending::Refused),
            Some(error) if !answer.is_repeat || answer.needs_upgrade() => {
                return Err(Finding::new("order refused", error));
            }
            _ => self.note_finish("a room is kept longer during the trial")?,
        }
        // The former retention may have deleted these.
        let history = self.history(0)?;
        self.compare(&history)?;
        self.written.retain(|number, message| !message.is_in_room || history.contains_key(number));
        self.room_age_ms = age_ms;
        Ok(Ending::Allowed)
    }

    /// The servers act as if the upgrade is finished. If it must not be, that is a finding of this `kind`.
    fn note_finish(&mut self, kind: &str) -> Checked {
        let time = self.time();
        if !self.is_finished && time.must_last(0, TRIAL_MS) {
            return Err(Finding::new(kind, format!("after {} ms", time.now_ms)));
        }
        self.is_finished = true;
        Ok(())
    }

    /// Fails if the trial has ended early. Returns a finding if its end is late.
    pub(super) fn compare_trial(&mut self) -> Checked<Option<Finding>> {
        let (is_finished, operation) = self.clients.has_finished_upgrade(0)?;
        if is_finished {
            return self.note_finish("the trial ends early").map(|()| None);
        }
        let is_due = self.is_finished || self.time().must_end(0, TRIAL_MS);
        Ok(is_due.then(|| Finding::new("the trial ends late", &operation["upgrade"])))
    }
}
