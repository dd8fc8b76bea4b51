//! The crowd of `roundtable-lab bench team`: what a login costs in a company, and how long its failover takes.
//!
//! ```text
//!   arrival    each person logs in, and follows ten rooms of 50 and the room with everybody
//!   logins     up to 400 log out and in again while the others are silent; the cost of the idle servers is subtracted
//!   work       people write, log out and log in; every 5 s one writes to everybody
//!   failover   after a quarter of that time the leader is killed; each of its people writes at once, and a bystander every 50 ms
//! ```
//!
//! [`page`] sends the requests of the chat page, and [`ledger`] checks what arrives. Each number of people gets new servers.

use std::time::Duration;

use roundtable::network::tls::{Authority, ClientTls, Trust};

use super::chat::OTHER_FILES;
use super::format::{aligned, bytes, duration, grouped};
use super::gauge::{cpu_of, raise_open_files};
use super::team::{Settings, create_accounts, start};
use super::watch::{Halt, Watch};
use crate::local_cluster::{LocalCluster, ServerProcess};
use ledger::Ledger;
use page::{Page, Stage};
use sockets::Sockets;

pub(super) mod company;
pub(super) mod day;
mod ledger;
mod page;
pub(crate) mod relay;
mod scan;
mod silence;
mod sockets;

/// Times are nanoseconds on the clock of [`Sockets`].
const MS: u64 = 1_000_000;
const SECOND: u64 = 1000 * MS;
/// How often the timers of the pages are checked.
const TICK: u64 = 10 * MS;
/// The time for the notices and the late requests that a login or a logout causes.
const SETTLE: u64 = 1500 * MS;
/// The longest wait for logins, acknowledgements or deliveries.
const WAIT_MAX: u64 = 180 * SECOND;
/// How many people log in at the same time, before the work begins.
const LOGINS_AT_ONCE: usize = 50;
/// How many first logins may take [`WAIT_MAX`].
const LOGINS_PER_WAIT: usize = 8000;
/// How many logins are measured.
const SAMPLE: usize = 400;
/// The mean time between two logouts of a person.
const STAY: u64 = 600 * SECOND;

/// The servers' processor time in seconds, and the bytes that all people receive.
type Cost = [f64; 2];

/// Measures, and returns the table.
pub(super) fn run(settings: &Settings, watch: &mut Watch) -> Result<String, Halt> {
    let header =
        "CROWD,MOVED,LOST,TWICE,P50,P99,BYSTANDER,CPU,LOAD CPU,LOGIN CPU,LOGIN BYTES".split(',');
    let mut rows = vec![header.map(String::from).collect()];
    let (mut notes, mut first) = (Vec::new(), None);
    for &people in &settings.crowds {
        watch.about(&format!("a crowd of {people}"));
        let mut crowd = Crowd::arrive(settings, people, watch)?;
        let login = crowd.measure_logins(watch)?;
        let spent = crowd.work(settings, watch)?;
        let (lost, mut ledger) = (crowd.missing(), crowd.ledger);
        ledger.moves.sort_unstable();
        let moved = ledger.moves.len();
        let share = |percent| ledger.moves.get(moved * percent / 100).copied().unwrap_or(0);
        let mut row = [people, moved, lost, ledger.twice].map(|it| grouped(it as f64)).to_vec();
        row.extend([share(50), share(99), ledger.longest_wait].map(|ns| duration(ns as f64 / 1e3)));
        row.extend([spent[0], spent[1], login[0]].map(|seconds| duration(seconds * 1e6)));
        row.push(bytes(login[1]));
        rows.push(row);
        if lost + ledger.twice > 0 {
            return Err(Halt::failed(format!(
                "messages were lost or repeated\n{}",
                aligned(&rows, 0)
            )));
        }
        let setbacks = ledger.setbacks.iter();
        notes.extend(
            setbacks.map(|(what, count)| format!("Crowd of {people}: {count} × {what}.\n")),
        );
        let (few, base) = *first.get_or_insert((people, login));
        if few != people {
            let [cpu, bytes] = [0, 1].map(|it| login[it] / base[it]);
            notes.push(format!(
                "A login among {people} takes {cpu:.2} times the CPU and {bytes:.2} times the bytes of one among {few}.\n"
            ));
        }
    }
    Ok(format!(
        "{}\nP50 and P99: from the kill until a moved person's message is acknowledged. CPU: until the last of these.\n{}",
        aligned(&rows, 0),
        notes.concat()
    ))
}

/// The people and their servers.
struct Crowd {
    cluster: LocalCluster,
    sockets: Sockets,
    pages: Vec<Page>,
    ledger: Ledger,
    rng: fastrand::Rng,
    next_tick: u64,
    /// Whether only those who look do something.
    only_lookers_act: bool,
    /// A page tries a server that has fallen silent last, so nobody connects to this one.
    hanging: Option<usize>,
}

impl Crowd {
    fn arrive(settings: &Settings, people: usize, watch: &mut Watch) -> Result<Self, Halt> {
        let fitting = roundtable::system::open_files::most().saturating_sub(OTHER_FILES).max(1);
        let per_process = people.div_ceil(settings.processes).min(fitting as usize);
        raise_open_files(per_process as u64 + OTHER_FILES)?;
        let cluster = start(settings, watch)?;
        let key = cluster.key().ok_or_else(|| Halt::failed("the cluster has no key"))?;
        let pages: Vec<_> = (0..people).map(|it| Page::new(it, settings.servers)).collect();
        watch.begin("accounts are created")?;
        let users = pages.iter().map(|page| page.user.as_str());
        create_accounts(users, cluster.servers()[0].address(), ClientTls::with_key(key)?, watch)?;
        let trust = Trust::Cluster(Authority::new(key)?.fingerprint());
        let sockets = Sockets::new(trust, people, per_process)?;
        let (ledger, rng) = (Ledger::default(), fastrand::Rng::with_seed(1));
        let mut crowd = Self {
            cluster,
            sockets,
            pages,
            ledger,
            rng,
            next_tick: 0,
            only_lookers_act: false,
            hanging: None,
        };
        watch.begin("people arrive")?;
        crowd.log_in(watch)?;
        Ok(crowd)
    }

    /// Logs in all people who are out.
    fn log_in(&mut self, watch: &mut Watch) -> Result<(), Halt> {
        let limit = WAIT_MAX * self.pages.len().div_ceil(LOGINS_PER_WAIT) as u64;
        let are_in = self.run_until(limit, watch, |crowd, now| {
            let busy = crowd.pages.iter().filter(|it| ![Stage::Out, Stage::In].contains(&it.stage));
            let free = LOGINS_AT_ONCE.saturating_sub(busy.count());
            let out = crowd.pages.iter_mut().filter(|it| it.stage == Stage::Out);
            out.take(free).for_each(|page| page.log_in(now));
            crowd.pages.iter().all(|it| it.stage == Stage::In)
        })?;
        if !are_in {
            return Err(Halt::failed(format!("not all could log in: {:?}", self.ledger.setbacks)));
        }
        self.settle(watch)
    }

    fn settle(&mut self, watch: &mut Watch) -> Result<(), Halt> {
        self.run_until(SETTLE, watch, |_, _| false).map(drop)
    }

    /// The cost of one login.
    fn measure_logins(&mut self, watch: &mut Watch) -> Result<Cost, Halt> {
        watch.begin("some log in again")?;
        let step = (self.pages.len() / SAMPLE).max(2);
        self.pages.iter_mut().step_by(step).for_each(Page::log_out);
        self.settle(watch)?;
        let read = |it: &Self| [it.cpu(), it.ledger.bytes as f64, it.sockets.now() as f64];
        let mut readings = vec![read(self)];
        for phase in [Self::settle, Self::log_in, Self::settle] {
            phase(self, watch)?;
            readings.push(read(self));
        }
        let [before, [cpu, bytes, time], after] =
            [0, 1, 2].map(|at| [0, 1, 2].map(|it| readings[at + 1][it] - readings[at][it]));
        let idle = (before[0] + after[0]) / (before[2] + after[2]) * time;
        Ok([(cpu - idle).max(0.0), bytes].map(|it| it / self.pages.len().div_ceil(step) as f64))
    }

    /// Lets the people work, and kills the leader. Returns the processor time of the servers and of the load during the failover.
    fn work(&mut self, settings: &Settings, watch: &mut Watch) -> Result<[f64; 2], Halt> {
        let (lasts, people) = (settings.lasts.as_nanos() as u64, self.pages.len() as u64);
        let began = self.sockets.now();
        self.pages.iter_mut().for_each(Page::begin_work);
        let mut habits: Vec<Habit> = vec![
            (began, settings.crowd_every.as_nanos() as u64 / people, Page::write_to_some),
            (began + lasts / 8, 5 * SECOND, Page::write_to_all),
            (began, STAY / people, |page, _, _| page.log_out()),
        ];
        watch.begin("people work")?;
        self.run_until(lasts / 4, watch, |crowd, now| {
            crowd.act(&mut habits, now);
            false
        })?;
        watch.begin("the leader is killed")?;
        let leader = self.leader()?;
        let killed = self.sockets.now();
        self.cluster.server(leader).kill();
        let moved = self.pages.iter_mut().filter(|page| page.server == leader);
        let moved = moved.map(|it| usize::from(it.lose_server(killed, &mut self.ledger))).sum();
        habits.push((killed, 50 * MS, Page::write_to_some));
        let (before, mut after) = ([self.cpu(), self.sockets.cpu()], None);
        self.run_until(lasts + WAIT_MAX, watch, |crowd, now| {
            crowd.act(&mut habits, now);
            if crowd.ledger.moves.len() >= moved {
                after.get_or_insert_with(|| [crowd.cpu(), crowd.sockets.cpu()]);
            }
            after.is_some() && now >= began + lasts
        })?;
        let after = after.ok_or_else(|| {
            Halt::failed(format!("not all could move: {:?}", self.ledger.setbacks))
        })?;
        watch.begin("the last messages arrive")?;
        self.log_in(watch)?;
        self.run_until(WAIT_MAX / 6, watch, |crowd, _| crowd.missing() == 0)?;
        Ok([0, 1].map(|it| after[it] - before[it]))
    }

    fn leader(&mut self) -> Result<usize, Halt> {
        let leader =
            self.cluster.wait_until(Duration::from_nanos(WAIT_MAX), |it| it.agreed_leader());
        leader.ok_or_else(|| Halt::failed("the servers have no leader"))
    }

    /// Lets random people do what is due. A person who has logged out comes back after 2 s.
    fn act(&mut self, habits: &mut [Habit], now: u64) {
        for (due, interval, act) in habits {
            while *due <= now {
                *due += (*interval).max(1);
                let first = self.rng.usize(..self.pages.len());
                if let Some(page) = self.pages[first..]
                    .iter_mut()
                    .find(|it| it.is_idle() && (it.looks() || !self.only_lookers_act))
                {
                    act(page, now, &mut self.ledger);
                }
            }
        }
        let out = self.pages.iter_mut().filter(|it| it.stage == Stage::Out);
        out.for_each(|page| page.log_in(now + 2 * SECOND));
    }

    /// The deliveries and acknowledgements that have not arrived.
    fn missing(&self) -> usize {
        self.pages.iter().map(|page| page.missing(&self.ledger)).sum::<usize>()
            + self.ledger.missing()
    }

    /// The processor time of the running servers, in seconds.
    fn cpu(&self) -> f64 {
        self.cluster.servers().iter().filter_map(ServerProcess::pid).filter_map(cpu_of).sum()
    }

    /// Runs the pages, and asks `is_done` at each tick. Returns false after `limit`.
    fn run_until(
        &mut self,
        limit: u64,
        watch: &mut Watch,
        mut is_done: impl FnMut(&mut Self, u64) -> bool,
    ) -> Result<bool, Halt> {
        let began = self.sockets.now();
        loop {
            self.read()?;
            let now = self.sockets.now();
            if now < self.next_tick {
                continue;
            }
            self.next_tick = now + TICK;
            let is_done = is_done(self, now);
            for number in 0..self.pages.len() {
                self.pages[number].tick(now, &mut self.ledger);
                self.serve(number, now);
            }
            if let Some(failure) = self.ledger.failure.take() {
                return Err(Halt::failed(failure));
            }
            if is_done || now - began >= limit {
                return Ok(is_done);
            }
            watch.go_on((now - began) as f64 / limit as f64, String::new)?;
        }
    }

    /// Passes what has arrived to the pages, and sends their requests.
    fn read(&mut self) -> Result<(), Halt> {
        let mut touched = Vec::new();
        self.sockets.wait(Duration::from_nanos(TICK), |number, now, frame| {
            let page = &mut self.pages[number];
            match frame {
                _ if !page.is_connected() => {}
                Some(body) => page.hear(body, now, &mut self.ledger),
                None => page.retry("a closed connection", now, &mut self.ledger),
            }
            touched.push(number);
        })?;
        touched.dedup();
        self.ledger.reads += touched.len();
        let now = self.sockets.now();
        touched.into_iter().for_each(|number| self.serve(number, now));
        Ok(())
    }

    /// Closes, opens and writes to the connection of a page, as that wants.
    fn serve(&mut self, number: usize, now: u64) {
        let page = &mut self.pages[number];
        if !page.is_connected()
            && let Some(place) = page.place.take()
        {
            self.sockets.close(place);
        }
        if matches!(page.stage, Stage::Waiting(until) if until <= now) {
            let address = self.cluster.servers()[page.server].address();
            let is_up = self.hanging != Some(page.server);
            let opened = is_up.then(|| self.sockets.open(number, address));
            let Some(Ok(place)) = opened else { return page.move_on(now) };
            page.connected(place, address);
        }
        if let Some(place) = page.place.filter(|_| !page.out.is_empty()) {
            self.sockets.send(place, &mut page.out);
        }
    }
}

/// Something that people do regularly: when it is due, its interval, and the act.
type Habit = (u64, u64, fn(&mut Page, u64, &mut Ledger));
