//! Lets the servers' clocks [jump](super::super::time), and checks that messages are deleted neither early nor late.
//!
//! Every eighth seed of a design with one order is such a run. Its steps take the place of the plan's faults.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::super::Options;
use super::super::agenda::{Event, Host, MS, Micros, SECOND};
use super::super::plan::{Class, Plan, stream};
use super::super::time::{Affected, DAY_MS, LEAP_MS, MINUTE_MS, RETENTION_MS, TimeStep, TrueTime};
use super::{Stage, World};
use roundtable::server::ServerNode;
use roundtable::server::core::time_sync::TimeAnswer;
use roundtable::server::replicated_log::LogEngine;
use roundtable::server::settings::Retain;

const RETAIN: Retain = Retain::Age(Duration::from_millis(RETENTION_MS));
/// The time between two leaps, in which the heartbeats spread the new time.
const LEAP_PAUSE: Micros = 200 * MS;
/// How long the next leap waits until the log has the time of the last one. Otherwise a commit that takes a second would look like half
/// an hour of downtime. So would the ten seconds in which the last heartbeat of a stopped server counts, because it takes no leap.
const LEAP_LIMIT: Micros = 15 * SECOND;
/// The time with a leader between two steps, in which users write.
const STEP_PAUSE: Micros = 4 * SECOND;
/// How long the servers may take to elect a leader, and to delete what is due.
const STEP_LIMIT: Micros = 40 * SECOND;

/// Changes `plan` into that of a run whose clocks jump.
pub(in crate::sim) fn shape(plan: &mut Plan) {
    (plan.class, plan.lasts, plan.retain) = (Class::Partitions, Micros::MAX, RETAIN);
    plan.clients = plan.clients.min(4);
    (plan.habits.pause, plan.habits.reads) = (plan.habits.pause.max(700 * MS), 0);
    plan.faults.clear();
}

#[derive(Debug, Default)]
pub(super) struct Clocks {
    pub(super) time: TrueTime,
    /// The steps that are left. `None` if the model chooses them, or if there are none.
    script: Option<VecDeque<TimeStep>>,
    /// When the last step or leap was taken.
    changed_at: Micros,
    /// The leader's log time at the last leap of this step.
    leapt_from_ms: Option<u64>,
    /// Since when a server has led without a step or leap.
    led_since: Option<Micros>,
    /// For the last index that any server had appended at a true time: that time.
    appended_ms: BTreeMap<u64, u64>,
    /// The same for applied entries.
    applied_ms: BTreeMap<u64, u64>,
}

impl Clocks {
    pub(super) fn new(seed: u64, plan: &Plan, options: &Options) -> Self {
        let jumps = plan.retain == RETAIN && options.year.is_none();
        let script = jumps.then(|| TimeStep::draw(&mut stream(seed, "clocks", 0)).into());
        Self { script, ..Self::default() }
    }

    pub(super) fn has_script(&self) -> bool {
        self.script.is_some()
    }
}

/// The last index that `engine` has dropped.
fn last_dropped(engine: &LogEngine) -> u64 {
    engine.storage.rooms().map(|room_id| engine.storage.forgotten_in(room_id)).max().unwrap_or(0)
}

impl World {
    /// Takes the next leap or step, if it is time.
    pub(super) fn look_at_clocks(&mut self) {
        let now = self.agenda.now();
        let has_script = self.clocks.has_script() && self.stage == Stage::Faults;
        if has_script {
            self.note_true_times();
            self.check_nothing_is_deleted_early();
        }
        let leader = self.present_leader();
        let (has_leader, engine) = (leader.is_some(), leader.and_then(|host| self.engine_of(host)));
        let log_ms = engine.map_or(0, |engine| engine.storage.log_time_ms());
        let clocks = &mut self.clocks;
        clocks.led_since = has_leader.then(|| clocks.led_since.unwrap_or(now));
        let led_for = clocks.led_since.map_or(0, |since| now - since);
        if clocks.time.running_ms > 0 && led_for >= LEAP_PAUSE {
            let lags = clocks.leapt_from_ms.is_some_and(|ms| log_ms.abs_diff(ms) < LEAP_MS / 2);
            if lags && led_for < LEAP_LIMIT {
                return;
            }
            clocks.leapt_from_ms = Some(log_ms);
            clocks.time.running_ms = clocks.time.running_ms.saturating_sub(LEAP_MS);
            (clocks.changed_at, clocks.led_since) = (now, Some(now));
            self.skip_time(LEAP_MS);
        } else if has_script {
            self.follow_script(led_for >= STEP_PAUSE);
        }
    }

    fn follow_script(&mut self, is_due: bool) {
        let is_overdue = self.agenda.now() > self.clocks.changed_at + STEP_LIMIT;
        if !is_due && !is_overdue {
            return;
        }
        match self.outliving_message() {
            Some(text) if is_overdue => {
                self.violate("deleted late", format!("{text} outlives its retention"), &[&text]);
            }
            Some(_) => {}
            None if !is_due => self.violate("rest", "no server leads after a jump".into(), &[]),
            None => match self.clocks.script.as_mut().and_then(VecDeque::pop_front) {
                Some(step) => {
                    // A day without a sign of life ends a session, also if the day is only that of a wrong clock.
                    self.begin_new_sessions();
                    self.take_time_step(step);
                }
                None => self.plan.lasts = self.agenda.now(),
            },
        }
    }

    fn engines(&self) -> impl Iterator<Item = &LogEngine> {
        (0..self.machines.len()).filter_map(|host| self.engine_of(host))
    }

    fn note_true_times(&mut self) {
        let appended = self.engines().map(|engine| engine.log.last()).max();
        let applied = self.engines().map(|engine| engine.storage.applied()).max();
        let Clocks { time, appended_ms, applied_ms, .. } = &mut self.clocks;
        for (times, index) in [(appended_ms, appended), (applied_ms, applied)] {
            let is_new = index > times.last_key_value().map(|(last, _)| *last);
            times.extend(index.filter(|_| is_new).map(|index| (index, time.now_ms)));
        }
    }

    fn check_nothing_is_deleted_early(&mut self) {
        let dropped = self.engines().map(last_dropped).max().unwrap_or(0);
        let Clocks { time, appended_ms, .. } = &self.clocks;
        let posted_ms = appended_ms.range(dropped..).next().map(|(_, ms)| *ms);
        if let Some(posted_ms) = posted_ms.filter(|ms| dropped > 0 && time.must_keep(*ms)) {
            let minutes = (time.now_ms - posted_ms) / MINUTE_MS;
            let detail = format!("entry {dropped} is deleted at an age of {minutes} minutes");
            self.violate("deleted early", detail, &[]);
        }
    }

    /// The oldest message that the leader still has, if it must be gone.
    fn outliving_message(&self) -> Option<String> {
        let dropped = last_dropped(self.engine_of(self.present_leader()?)?);
        let kept = self.history.places.iter().filter(|(_, index)| **index > dropped);
        let (text, index) = kept.min_by_key(|(_, index)| **index)?;
        let (_, posted_ms) = self.clocks.applied_ms.range(index..).next()?;
        self.clocks.time.must_delete(*posted_ms).then(|| text.clone())
    }

    pub(super) fn take_time_step(&mut self, step: TimeStep) {
        self.tell(|| step.to_string());
        (self.clocks.changed_at, self.clocks.led_since) = (self.agenda.now(), None);
        self.clocks.leapt_from_ms = None;
        self.clocks.time.note(step);
        match step {
            TimeStep::Jump(affected, minutes) => {
                self.jump(affected, minutes * MINUTE_MS.cast_signed());
            }
            TimeStep::Correct { restarts } => {
                self.machines.iter_mut().for_each(|machine| machine.wall_error = 0);
                self.start_servers(restarts);
            }
            TimeStep::Restart => self.start_servers(true),
            TimeStep::Run(_) => {}
            TimeStep::SwitchOff(days) => {
                self.start_servers(true);
                self.skip_time(days * DAY_MS);
            }
            TimeStep::Synchronise(days) => self.skip_confirmed_time(days * DAY_MS),
        }
    }

    fn jump(&mut self, affected: Affected, error_ms: i64) {
        self.count("clock jump");
        let (all, leader) = (0..self.machines.len(), self.present_leader().unwrap_or(0));
        let hosts = match affected {
            Affected::Leader | Affected::LeaderWhileOneIsDown => leader..leader + 1,
            Affected::All | Affected::AllAcrossRestart => all.clone(),
        };
        hosts.for_each(|host| self.machines[host].wall_error = error_ms);
        let can_spare_one = all.len() >= 3 && self.engines().count() == all.len();
        match affected {
            Affected::LeaderWhileOneIsDown if can_spare_one => {
                self.crash((leader + 1) % all.len(), false);
            }
            Affected::AllAcrossRestart => self.start_servers(true),
            _ => {}
        }
    }

    /// Starts the servers that are down, after a second. With `stops_all`, these are all.
    fn start_servers(&mut self, stops_all: bool) {
        for host in 0..self.machines.len() {
            if stops_all {
                self.crash(host, false);
            }
            self.agenda.after(SECOND, Event::Restart { host, life: self.machines[host].life });
        }
    }

    fn skip_time(&mut self, ms: u64) {
        self.clocks.time.skip(ms);
        self.machines.iter_mut().for_each(|machine| machine.wall_offset += ms);
    }

    /// Sets all wall clocks forward, and gives the servers that are awake the answer of a time server.
    pub(super) fn skip_confirmed_time(&mut self, ms: u64) {
        self.skip_time(ms);
        let is_awake = |host: &Host| self.machines[*host].asleep.is_none();
        for host in (0..self.machines.len()).filter(is_awake).collect::<Vec<_>>() {
            self.step(host, |node, step| {
                let server = "time:123".into();
                let answer = TimeAnswer { server, offset_ms: 0.0, delay_ms: 0.0, at: step.now };
                node.time_sync.take(Ok(answer));
                ServerNode::tick_timeouts(node, step);
            });
        }
    }
}
