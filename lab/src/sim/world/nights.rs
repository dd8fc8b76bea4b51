//! The nights of a [year](super::super::year): the check of the bounds, the table by month, and the step to the next day.

use std::fmt::Write as _;

use super::super::agenda::{Micros, SECOND};
use super::super::checker::check;
use super::super::history::Act;
use super::super::machine::Machine;
use super::super::year::{DAY_S, Day, NAMES, Sizes, Year};
use super::{Stage, World};

/// The days in one line of the table.
const MONTH: usize = 30;
/// How many old messages a user reads in the morning.
const MORNING_READ: u32 = 10;
/// A day that takes longer than this means that the cluster does not recover.
const DAY_LIMIT: Micros = 120 * SECOND;

/// The days so far.
#[derive(Debug, Default)]
pub(super) struct Calendar {
    /// The settings; `None` in a run without nights.
    year: Option<Year>,
    days: Vec<Day>,
    /// When this day began.
    morning: Micros,
    /// The greatest bounds so far. A server that lags has the state of an earlier day.
    bounds: Sizes,
    /// The greatest sizes of any server in this month.
    most: Sizes,
    /// One line for each month.
    pub(super) table: String,
}

impl Calendar {
    pub(super) fn new(year: Option<Year>) -> Self {
        Self { year, ..Self::default() }
    }

    /// Adds the line of this month to the table.
    fn close_month(&mut self) {
        let columns = |cells: [String; 4]| cells.map(|cell| format!("{cell:>24}")).concat();
        if self.table.is_empty() {
            self.table =
                format!("day  written{}\n", columns(NAMES.map(|name| format!("{name} / bound"))));
        }
        let most = std::mem::take(&mut self.most);
        let cells = std::array::from_fn(|at| format!("{} / {}", most[at], self.bounds[at]));
        let written: u64 = self.days.iter().map(|day| day.written).sum();
        let _ = writeln!(self.table, "{:>3} {written:>8}{}", self.days.len(), columns(cells));
    }
}

impl World {
    /// Checks that the day ends. Its night comes only when the cluster has recovered.
    pub(super) fn check_day_ends(&mut self) {
        let Calendar { year, morning, days, .. } = &self.calendar;
        if year.is_some() && self.stage == Stage::Faults && self.agenda.now() > morning + DAY_LIMIT
        {
            self.violate(
                "rest",
                format!("the cluster does not recover on day {}", days.len() + 1),
                &[],
            );
        }
    }

    /// Ends the day: all users leave, the checks run, and the wall clocks advance. Then the users return with new sessions.
    pub(super) fn pass_night(&mut self) {
        let Some(year) = self.calendar.year else { return };
        self.begin_new_sessions();
        self.count_day();
        self.check_sizes(year);
        let is_last = self.calendar.days.len() == year.days;
        if is_last || self.violation.is_some() || self.calendar.days.len().is_multiple_of(MONTH) {
            self.calendar.close_month();
            self.judge_month();
        }
        self.calendar.morning = self.agenda.now();
        if is_last {
            self.plan.lasts = self.agenda.now();
        }
        self.skip_confirmed_time(DAY_S * 1000);
    }

    /// All users leave, and soon return with new sessions.
    pub(super) fn begin_new_sessions(&mut self) {
        for host in self.machines.len()..self.machines.len() + self.plan.clients {
            self.end_session(host, 0);
            let room = self.plan.rooms[host % self.plan.rooms.len()].clone();
            self.enter(host, &room, MORNING_READ);
        }
    }

    /// Notes what the users did today.
    fn count_day(&mut self) {
        let earlier: u64 = self.calendar.days.iter().map(|day| day.sessions).sum();
        let mut day = Day::default();
        for session in &self.history.sessions[earlier as usize..] {
            day.sessions += 1;
            for (_, act) in &session.acts {
                day.written += u64::from(matches!(act, Act::Wrote { .. }));
                day.acked += u64::from(matches!(act, Act::Acked { .. }));
            }
        }
        self.calendar.days.push(day);
    }

    /// Checks that no server stores too much, and that the leader has not dropped too much.
    fn check_sizes(&mut self, year: Year) {
        let greater = |one: Sizes, other: Sizes| std::array::from_fn(|at| one[at].max(other[at]));
        let today = self.calendar.days.len();
        let bounds = greater(self.calendar.bounds, year.bounds(&self.calendar.days));
        self.calendar.bounds = bounds;
        let least = year.kept(&self.calendar.days).0;
        for host in 0..self.machines.len() {
            let Some(sizes) = sizes_of(&self.machines[host]) else { continue };
            self.calendar.most = greater(self.calendar.most, sizes);
            let has =
                |at: usize| format!("on day {today} n{} has {} {}", host + 1, sizes[at], NAMES[at]);
            if let Some(at) = (0..NAMES.len()).find(|at| sizes[*at] > bounds[*at]) {
                self.violate("bounded", format!("{}, more than {}", has(at), bounds[at]), &[]);
            } else if sizes[0] < least && self.present_leader() == Some(host) {
                self.violate("retained", format!("{}, fewer than {least}", has(0)), &[]);
            }
        }
    }

    /// Judges what users saw in this month, and then keeps only what the final readers are compared with. The checker's time grows with the
    /// square of a history's length.
    fn judge_month(&mut self) {
        if let Err(violation) = check(&self.history, self.promise()) {
            self.violation.get_or_insert(violation);
        }
        for session in &mut self.history.sessions {
            session.acts.retain(|(_, act)| {
                use Act::{Acked, Ended, Quit, Starts, Wrote};
                matches!(act, Wrote { .. } | Acked { .. } | Starts { .. } | Ended { .. } | Quit)
            });
        }
    }
}

/// What the server of `machine` stores, if it runs.
fn sizes_of(machine: &Machine) -> Option<Sizes> {
    let engine = machine.running.as_ref()?.node.log_engine()?;
    let (stored, log) = (engine.storage.statistics(), engine.log.log());
    Some([stored.messages, stored.sessions, log.last() - log.base(), machine.disk.bytes()])
}
