//! The stage `clocks`: ann posts and schedules messages while the servers' clocks [jump](crate::sim::time).
//!
//! The rules: a message is deleted when it has reached its retention, and a scheduled one is posted when it is due, both by the true
//! time. After a jump that may take longer. A request for the messages since a time returns each message with that timestamp.
//! A [room](longer_room) is kept longer, a message [repeats], and mails keep to [quiet] days.

mod longer_room;
mod quiet;
mod repeats;

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::json;
use strum::VariantArray;

use super::chat::{Number, Role};
use super::clients::{ANSWER_LIMIT, Clients};
use super::driver::{Checked, Driver, Finding, Ms};
use super::play::{Ending, Run};
use super::screen::read_chat;
use super::session::{Answer, each, frame};
use super::story::{Action, Stage, Story};
use crate::sim::plan::stream;
use crate::sim::time::{
    DAY_MS, MINUTE_MS, RETENTION_MS, TimeStep, TimeStepKind, TrueTime, WALL_START_MS,
};

const CONVERSATION: &str = "ann+bob";
/// The operator may give this room a longer retention.
const ROOM: &str = "legal";
/// The servers have reacted to a step after this time.
const REACTION: Ms = 2500;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Step {
    Say,
    /// For this many minutes later.
    Schedule(u64),
    Time(TimeStep),
    SayInRoom,
    /// For this many days, or for ever.
    KeepRoom(Option<u64>),
    /// Each day, at this hour in Berlin.
    Repeat(u64),
    /// The days pass until this one, as a time server confirms.
    SynchroniseUntil(u64),
    /// This weekday is wholly quiet, counted from Monday as 0.
    QuietDays(usize),
}

impl Step {
    pub(super) fn names() -> Vec<&'static str> {
        let own =
            ["Say", "Schedule", "SayInRoom", "KeepRoom", "Repeat", "SynchroniseUntil", "QuietDays"];
        TimeStepKind::VARIANTS.iter().map(Into::into).chain(own).collect()
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Say => "Say",
            Self::Schedule(_) => "Schedule",
            Self::SayInRoom => "SayInRoom",
            Self::KeepRoom(_) => "KeepRoom",
            Self::Repeat(_) => "Repeat",
            Self::SynchroniseUntil(_) => "SynchroniseUntil",
            Self::QuietDays(_) => "QuietDays",
            Self::Time(step) => TimeStepKind::from(step).into(),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Say => write!(f, "ann posts a message"),
            Self::Schedule(minutes) => {
                write!(f, "ann schedules a message for {minutes} minutes later")
            }
            Self::Time(step) => write!(f, "{step}"),
            Self::SayInRoom => write!(f, "ann posts a message in {ROOM}"),
            Self::KeepRoom(Some(days)) => write!(f, "{ROOM} is kept for {days} days"),
            Self::Repeat(hour) => write!(f, "ann lets a message repeat at {hour}:00 in Berlin"),
            Self::SynchroniseUntil(day) => write!(f, "day {day} begins, as a time server confirms"),
            Self::QuietDays(weekday) => {
                write!(f, "cleo wants quiet mornings, and a quiet day {} of the week", weekday + 1)
            }
            Self::KeepRoom(None) => write!(f, "{ROOM} is kept for ever"),
        }
    }
}

pub(super) fn draw(seed: u64) -> Story {
    let mut rng = stream(seed, "clocks", 0);
    let mut steps = Vec::new();
    for step in TimeStep::draw(&mut rng) {
        steps.extend((rng.u8(..4) > 0).then_some(Step::Say));
        let minutes = [30, 120, 3000, 30_000][rng.usize(..4)];
        steps.extend((rng.u8(..4) == 0).then_some(Step::Schedule(minutes)));
        steps.push(Step::Time(step));
    }
    longer_room::add_steps(&mut steps, &mut stream(seed, "room", 0));
    repeats::add_steps(&mut steps, &mut stream(seed, "repeats", 0));
    Story { stage: Stage::Clocks, seed, actions: steps.into_iter().map(Action::Clock).collect() }
}

/// What the model knows of a message, in true times.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_field_names, reason = "each time names its unit")]
struct Written {
    is_in_room: bool,
    written_ms: u64,
    /// For a scheduled message.
    due_ms: Option<u64>,
    /// When the judge first saw it in the history.
    seen_ms: Option<u64>,
}

struct Player {
    clients: Clients,
    written: BTreeMap<Number, Written>,
    /// The number of the last message.
    last: Number,
    /// How long the room keeps its messages. `None` is for ever.
    room_age_ms: Option<u64>,
    repeating: Option<repeats::Repeating>,
    quiet: Option<quiet::Quiet>,
}

pub(super) fn play(story: &Story, driver: Box<dyn Driver>) -> Run {
    let mut player = Player {
        clients: Clients::new(driver),
        written: BTreeMap::new(),
        last: 0,
        room_age_ms: Some(RETENTION_MS),
        repeating: None,
        quiet: None,
    };
    let mut lines = Vec::new();
    let mut play_all = || -> Checked {
        player.found()?;
        for action in &story.actions {
            let Action::Clock(step) = action else { continue };
            if !matches!(step, Step::Time(step) if !player.time().permits(*step)) {
                lines.push((action.clone(), Ending::Allowed));
                let ending = player.take_step(*step)?;
                lines.last_mut().into_iter().for_each(|line| line.1 = ending);
                player.judge()?;
            }
        }
        Ok(())
    };
    let finding = play_all().err();
    Run { tried: lines.iter().map(|(action, _)| action.clone()).collect(), lines, finding }
}

impl Player {
    fn time(&self) -> TrueTime {
        self.clients.driver.true_time()
    }

    fn found(&mut self) -> Checked {
        self.clients.await_recovery()?;
        let values = json!({"retain": format!("{}d", RETENTION_MS / DAY_MS)});
        self.clients.order(0, "SETTINGS", json!({"values": values}))?;
        self.clients.add_account("bob", Role::Member, 0)?;
        self.clients.sessions.remove("bob");
        self.clients.add_account("ann", Role::Member, 0)?;
        self.ask("ROOM", "", json!({"title": ROOM})).map(drop)
    }

    /// A request of ann that must succeed.
    fn ask(&mut self, kind: &str, place: &str, content: serde_json::Value) -> Checked<Answer> {
        let request = frame(kind, place, content);
        self.subscribe(kind, place);
        let mut answer = self.clients.insist("ann", &request)?;
        // A wrong clock may reach the log after she has logged in. That ends her session like a day of silence.
        if answer.frame["content"]["code"] == "SESSION_EXPIRED"
            && self.time().has_wrong_clock()
            && (kind == "HISTORY" || !answer.is_repeat)
        {
            self.clients.log_in("ann", 0);
            self.subscribe(kind, place);
            answer = self.clients.insist("ann", &request)?;
        }
        answer.error().map_or(Ok(answer), |error| Err(Finding::new("refused", error)))
    }

    /// ann needs a subscription to write in the room.
    fn subscribe(&mut self, kind: &str, place: &str) {
        if kind == "CHAT" {
            self.clients.screen("ann").open(place);
        }
    }

    fn take_step(&mut self, step: Step) -> Checked<Ending> {
        let (written_ms, number) = (self.time().now_ms, self.last + 1);
        let text = format!("note m{number} v0");
        let due_ms = match step {
            Step::Say => self.ask("CHAT", CONVERSATION, text.into()).map(|_| None)?,
            Step::SayInRoom => self.ask("CHAT", ROOM, text.into()).map(|_| None)?,
            Step::Schedule(minutes) => {
                let due_ms = written_ms + minutes * MINUTE_MS;
                let (id, at) = (format!("t{number}"), WALL_START_MS + due_ms);
                let timer =
                    json!({"kind": "set", "id": id, "what": "message", "at": at, "text": text});
                self.ask("TIMER", CONVERSATION, timer).map(|_| Some(due_ms))?
            }
            Step::Time(step) => return self.change_time(step).map(|()| Ending::Allowed),
            Step::KeepRoom(days) => return self.keep_room(days),
            Step::Repeat(hour) => return self.repeat_at(hour),
            Step::QuietDays(weekday) => return self.set_quiet_days(weekday),
            Step::SynchroniseUntil(day) => {
                let step = TimeStep::Synchronise(day.saturating_sub(written_ms / DAY_MS));
                if !self.time().permits(step) {
                    return Ok(Ending::Avoided);
                }
                return self.take_step(Step::Time(step));
            }
        };
        let seen_ms = due_ms.is_none().then_some(written_ms);
        let is_in_room = step == Step::SayInRoom;
        self.written.insert(number, Written { is_in_room, written_ms, due_ms, seen_ms });
        self.last = number;
        Ok(Ending::Allowed)
    }

    /// ann is away meanwhile, and returns with a new session.
    fn change_time(&mut self, step: TimeStep) -> Checked {
        let is_waiting = self.time().steady_timers().is_none();
        self.repeating.iter_mut().for_each(|repeating| repeating.allow(step, is_waiting));
        self.clients.change_time(step)?;
        self.clients.pause(REACTION)?;
        self.clients.log_in("ann", 0);
        self.judge_quiet_days()
    }

    /// The timestamp of each message that the servers return for `since_ms`.
    fn history(&mut self, since_ms: u64) -> Checked<BTreeMap<Number, u64>> {
        let mut history = BTreeMap::new();
        for place in [CONVERSATION, ROOM] {
            let answer = self.ask("HISTORY", place, json!({"since": since_ms}))?;
            let chats = each(&answer.frame["content"]["messages"]);
            history.extend(
                chats.filter_map(|chat| Some((read_chat(chat)?.0, chat["timestamp"].as_u64()?))),
            );
        }
        Ok(history)
    }

    /// What is early fails at once. What is late may come within [`ANSWER_LIMIT`].
    fn judge(&mut self) -> Checked {
        let end = self.clients.driver.now() + ANSWER_LIMIT;
        loop {
            let history = self.history(0)?;
            match self.compare(&history)?.or(self.compare_repeats()?) {
                None => return self.check_timestamps(&history),
                Some(late) if self.clients.driver.now() > end => return Err(late),
                Some(_) => self.clients.pause(REACTION)?,
            }
        }
    }

    /// Fails if something has happened early. Returns what is late.
    fn compare(&mut self, history: &BTreeMap<Number, u64>) -> Checked<Option<Finding>> {
        let (time, mut late) = (self.time(), None);
        for (number, message) in &mut self.written {
            let Written { is_in_room, written_ms, due_ms, seen_ms } = *message;
            let age_ms = if is_in_room { self.room_age_ms } else { Some(RETENTION_MS) };
            let finding = |kind| Finding::new(kind, format!("m{number}"));
            match (history.contains_key(number), seen_ms) {
                (true, None) if due_ms.is_some_and(|ms| time.must_hold(written_ms, ms)) => {
                    return Err(finding("posted early"));
                }
                (true, None) => message.seen_ms = Some(time.now_ms),
                (true, Some(ms))
                    if age_ms.is_some_and(|age_ms| time.must_delete_after(ms, age_ms)) =>
                {
                    late = Some(finding("deleted late"));
                }
                (false, Some(_))
                    if age_ms.is_none_or(|age_ms| time.must_last(written_ms, age_ms)) =>
                {
                    return Err(finding("deleted early"));
                }
                (false, None) if due_ms.is_some_and(|ms| time.must_post(ms)) => {
                    late = Some(finding("posted late"));
                }
                _ => {}
            }
        }
        Ok(late)
    }

    fn check_timestamps(&mut self, history: &BTreeMap<Number, u64>) -> Checked {
        for (number, ms) in history {
            if !self.history(*ms)?.contains_key(number) && self.history(0)?.contains_key(number) {
                let detail = format!("m{number} is missing among the messages since its timestamp");
                return Err(Finding::new("older than its timestamp", detail));
            }
        }
        Ok(())
    }
}
