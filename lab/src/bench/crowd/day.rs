//! The rows of `bench team` in which one person in four is looking. Only those write. The rows share their servers.
//!
//! ```text
//!   idle      everybody is connected, and nobody writes
//!   steady    each person stands for one message in `--every`
//!   killed    the load of a crowd; the leader is killed, and those who were looking there write at once
//!   hangs     the same, but the leader is suspended, so that only silence reveals it
//!   rolling   the steady load, while each server in turn is stopped in order and started again
//! ```
//!
//! Unless the load is tidy, the people are a [company](super::company).

use std::collections::BTreeMap;

use super::company::Operator;
use super::page::{Page, STOPPING, Stage};
use super::silence::Silence;
use super::{Crowd, Habit, LOGINS_AT_ONCE, MS, SECOND, WAIT_MAX};
use crate::bench::format::{aligned, bytes, duration, grouped};
use crate::bench::gauge::resident_kib;
use crate::bench::team::Settings;
use crate::bench::watch::{Halt, Watch};

/// What happens during a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Event {
    Idle,
    Steady,
    Killed,
    Hangs,
    Rolling,
}

/// Measures, and returns the table.
pub(in crate::bench) fn run(
    settings: &Settings,
    people: usize,
    watch: &mut Watch,
) -> Result<String, Halt> {
    let header = "ONE IN FOUR LOOKS,LOST,TWICE,P50,P99,MENTION P99,OTHER ROOM P99,HIDDEN P99,MOVE P99,BYSTANDER,CPU,LOAD CPU,MEMORY";
    let (mut rows, mut notes) = (vec![header.split(',').map(String::from).collect()], Vec::new());
    watch.about(&format!("{people} people, of whom one in four looks"));
    let mut crowd = Crowd::arrive(settings, people, watch)?;
    settings.is_company.then(|| crowd.write_history(watch)).transpose()?;
    crowd.pages.iter_mut().for_each(Page::begin_work);
    let operator = settings.is_company.then(|| crowd.start_operator()).transpose()?;
    crowd.only_lookers_act = true;
    for &event in &settings.events {
        crowd.spread_evenly(watch)?;
        let leader = crowd.leader()?;
        let (syncs, moving) = (crowd.syncs(), crowd.people_at(leader));
        let written = crowd.ledger.count_written();
        let (row, note) = crowd.measure(settings, (event, leader), watch)?;
        notes.push(note);
        match event {
            Event::Steady => {
                let each =
                    crowd.syncs_since(&syncs) / (crowd.ledger.count_written() - written) as f64;
                notes.push(format!("The servers sync {each:.1} times for one message.\n"));
            }
            Event::Killed | Event::Hangs => {
                crowd.cluster.server(leader).kill();
                crowd.hanging = None;
                let each = crowd.syncs_since(&syncs) / moving;
                notes.push(format!("The other servers sync {each:.1} times for one move.\n"));
                crowd.start_again(leader, &mut [], watch)?;
            }
            Event::Idle | Event::Rolling => {}
        }
        rows.push(row);
        if crowd.missing() + crowd.ledger.twice > 0 {
            return Err(Halt::failed(format!(
                "messages were lost or repeated\n{}",
                aligned(&rows, 0)
            )));
        }
    }
    notes.extend(operator.map(Operator::finish));
    let legend = "P50 and P99: until a message is on a screen. MENTION: until a mentioned person gets it, visible or hidden.\n\
        OTHER ROOM: until a visible page gets it in another room. MOVE: until those who look have written again. CPU is in cores.";
    Ok(format!("{}\n{legend}\n{}", aligned(&rows, 0), notes.concat()))
}

/// What the `people` do from `now` on.
fn habits_from(now: u64, people: u64, event: Event, settings: &Settings) -> Vec<Habit> {
    let every = match event {
        Event::Idle => return Vec::new(),
        Event::Killed | Event::Hangs => settings.crowd_every,
        Event::Steady | Event::Rolling => settings.every,
    };
    let mut habits: Vec<Habit> = vec![(now, every.as_nanos() as u64 / people, Page::write_to_some)];
    habits.extend::<Option<Habit>>(settings.is_company.then_some((now, SECOND, Page::set_status)));
    habits
}

fn percentile(times: &mut [u64], percent: usize) -> String {
    times.sort_unstable();
    times.get(times.len() * percent / 100).map_or("-".into(), |ns| duration(*ns as f64 / 1e3))
}

/// The `counts`, divided by `per`.
fn listed(counts: &BTreeMap<String, usize>, per: f64) -> String {
    counts
        .iter()
        .map(|(what, count)| format!("{:.1} {what}", *count as f64 / per))
        .collect::<Vec<_>>()
        .join(", ")
}

impl Crowd {
    /// Returns the row, and a note with what was counted.
    fn measure(
        &mut self,
        settings: &Settings,
        (event, leader): (Event, usize),
        watch: &mut Watch,
    ) -> Result<(Vec<String>, String), Halt> {
        let (people, lasts) = (self.pages.len() as u64, settings.lasts.as_nanos() as u64);
        let now = self.sockets.now();
        let mut habits = habits_from(now, people, event, settings);
        for (number, page) in (0..).zip(&mut self.pages) {
            page.silence = Some(Silence::since(now + number * 2 * SECOND / people));
        }
        watch.begin("people work")?;
        self.work_until(&mut habits, watch, |_, at| at >= now + lasts.min(5 * SECOND))?;
        let it = &mut self.ledger;
        (it.delays, it.moves, it.longest_wait, it.frames, it.setbacks) = Default::default();
        let read = |it: &Self| {
            [
                it.sockets.now() as f64 / 1e9,
                it.cpu(),
                it.sockets.cpu(),
                it.ledger.count_written() as f64,
                it.ledger.index as f64,
                it.ledger.reads as f64,
            ]
        };
        let (before, end, moving) =
            (read(self), self.sockets.now() + lasts, self.people_at(leader));
        match event {
            Event::Idle | Event::Steady => {
                self.work_until(&mut habits, watch, |_, now| now >= end)?;
            }
            Event::Killed | Event::Hangs => self.lose(leader, event, &mut habits, watch)?,
            Event::Rolling => {
                (0..settings.servers).try_for_each(|it| self.restart(it, &mut habits, watch))?;
            }
        }
        let after = read(self);
        let [seconds, cpu, own, messages, entries, reads] =
            [0, 1, 2, 3, 4, 5].map(|it| after[it] - before[it]);
        let kib: u64 = self.cluster.servers().iter().filter_map(|it| resident_kib(it.pid()?)).sum();
        let (unit, per) = match event {
            Event::Idle => ("second", seconds),
            Event::Killed | Event::Hangs => ("move", moving),
            Event::Steady | Event::Rolling => ("message", messages),
        };
        let note = format!(
            "{event:?} took {seconds:.0} s, with {messages} messages. Causes of moves: {:?}.\n\
             For one {unit} there are {:.1} entries, {:.1} writes to pages, and these frames: {}.\n",
            self.ledger.setbacks,
            entries / per,
            reads / per,
            listed(&self.ledger.frames, per)
        );
        self.pages.iter_mut().for_each(|it| it.silence = None);
        self.run_until(WAIT_MAX / 3, watch, |crowd, _| {
            crowd.pages.iter().all(Page::is_idle) && crowd.missing() == 0
        })?;
        let mut row = self.row_of_delays(event);
        // The processor time of a server is lost with its process.
        let cpu = if matches!(event, Event::Idle | Event::Steady) {
            format!("{:.3}", cpu / seconds)
        } else {
            "-".into()
        };
        row.extend([
            duration(self.ledger.longest_wait as f64 / 1e3),
            cpu,
            format!("{:.2}", own / seconds),
            bytes(kib as f64 * 1024.0),
        ]);

        Ok((row, note))
    }

    /// The first columns of a row.
    fn row_of_delays(&mut self, event: Event) -> Vec<String> {
        let mut row = vec![format!("{}, {event:?}", self.pages.len()).to_lowercase()];
        row.extend([self.missing(), self.ledger.twice].map(|count| grouped(count as f64)));
        let [shown, mentioned, elsewhere, hidden] = &mut self.ledger.delays;
        row.extend([
            percentile(shown, 50),
            percentile(shown, 99),
            percentile(mentioned, 99),
            percentile(elsewhere, 99),
            percentile(hidden, 99),
            percentile(&mut self.ledger.moves, 99),
        ]);
        row
    }

    fn people_at(&self, server: usize) -> f64 {
        self.pages.iter().filter(|it| it.server == server).count() as f64
    }

    fn syncs(&self) -> Vec<u64> {
        self.cluster.servers().iter().map(|it| it.status().map_or(0, |it| it.syncs)).collect()
    }

    /// Those of the servers that still run.
    fn syncs_since(&self, before: &[u64]) -> f64 {
        self.syncs().iter().zip(before).map(|(now, then)| now.saturating_sub(*then) as f64).sum()
    }

    fn work_until(
        &mut self,
        habits: &mut [Habit],
        watch: &mut Watch,
        mut is_done: impl FnMut(&mut Self, u64) -> bool,
    ) -> Result<(), Halt> {
        let is_done = self.run_until(WAIT_MAX, watch, |crowd, now| {
            crowd.act(habits, now);
            is_done(crowd, now)
        })?;
        is_done.then_some(()).ok_or_else(|| {
            Halt::failed(format!("a phase does not end: {:?}", self.ledger.setbacks))
        })
    }

    /// Ends when everybody has moved.
    fn lose(
        &mut self,
        leader: usize,
        event: Event,
        habits: &mut Vec<Habit>,
        watch: &mut Watch,
    ) -> Result<(), Halt> {
        watch.begin("the leader fails")?;
        let now = self.sockets.now();
        if event == Event::Hangs {
            self.cluster.server(leader).put_to_sleep();
            self.hanging = Some(leader);
        } else {
            self.cluster.server(leader).kill();
        }
        let looking = self.pages.iter_mut().filter(|it| it.server == leader && it.looks());
        let moved = looking.map(|it| usize::from(it.lose_server(now, &mut self.ledger))).sum();
        habits.extend::<[Habit; 2]>([
            (now, 50 * MS, Page::write_to_some),
            (now + 2500 * MS, 5 * SECOND, Page::write_to_all),
        ]);
        self.work_until(habits, watch, |crowd, _| {
            crowd.ledger.moves.len() >= moved
                && crowd.pages.iter().all(|it| it.stage == Stage::In && it.server != leader)
        })
    }

    fn restart(
        &mut self,
        server: usize,
        habits: &mut [Habit],
        watch: &mut Watch,
    ) -> Result<(), Halt> {
        watch.begin("a server restarts")?;
        self.cluster.server(server).ask_to_stop();
        self.work_until(habits, watch, |crowd, _| crowd.cluster.ended().is_some())?;
        self.start_again(server, habits, watch)
    }

    /// Goes on when the server has caught up, as an operator would. Asking for that takes a while, so another thread does it.
    fn start_again(
        &mut self,
        server: usize,
        habits: &mut [Habit],
        watch: &mut Watch,
    ) -> Result<(), Halt> {
        self.cluster.server(server).start()?;
        let is_back = self.cluster.server(server).watch_catching_up(self.ledger.index);
        self.work_until(habits, watch, |crowd, _| {
            is_back.is_finished() && crowd.pages.iter().all(|it| it.stage == Stage::In)
        })
    }

    /// Brings each page back to its first server, so that each row begins alike.
    fn spread_evenly(&mut self, watch: &mut Watch) -> Result<(), Halt> {
        let servers = self.cluster.servers().len();
        self.work_until(&mut [], watch, |crowd, now| {
            let mut busy = crowd.pages.iter().filter(|it| it.stage != Stage::In).count();
            for (number, page) in crowd.pages.iter_mut().enumerate() {
                if page.server != number % servers && page.is_idle() && busy < 2 * LOGINS_AT_ONCE {
                    page.retry(STOPPING, now, &mut crowd.ledger);
                    (page.server, busy) = (number % servers, busy + 1);
                }
            }
            busy == 0
        })
    }
}
