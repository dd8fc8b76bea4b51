//! `roundtable-lab torture`: injects faults into real processes, chosen by a seed, and checks what their users saw.
//!
//! ```text
//!   people ── TCP ──▶ n1 ◀── front ──▶ n2 ◀── front ──▶ n3        a fault at a time, the next one when all is well:
//!     │                 kill, pause, damage …   cut, slow down       begin ─ some time ─ end ─ agreed again
//!     ▼
//!   History ──▶ the simulator's checker ──▶ verdict
//! ```
//!
//! The simulator tests far more cases. This test covers what the simulator leaves out: the operating system, sockets, disks, and our
//! threads. Both use the same [checker](crate::sim::checker), which only knows what users wrote, what was acknowledged, and what they
//! received.
//!
//! The cluster is set up like that of a team. The servers have a key, so all connections use TLS. Each user
//! logs in with a password, and guests are refused. The key is left out on other systems than Linux: there the proxies cannot find out
//! which server dials with TLS.
//!
//! Guarantee: the seed determines the faults, with their order, place and duration. It cannot determine when a packet arrives, so a failing
//! seed may succeed the next time. The evidence is in the folder that remains. Not covered: faults of two servers at a time, which no
//! design with three servers guarantees to survive.
//!
//! After each fault the cluster must recover, as far as it can while users send messages. The next fault may hit servers that are still
//! catching up.
//!
//! Lost disks are different. A second disk must not be lost before the first one has all its data again: that is the *time to repair
//! between* that the designs require. So after a fault that loses a disk, the users pause until all replicas are complete. Then all
//! messages are read from every server and checked. There is also a pause before such a fault, if servers were partitioned since the last
//! one, because each side may have acknowledged messages that the other has not fetched yet. A damaged store of old messages counts as a lost disk. A full disk and a torn last record lose no
//! synced data, and a killed server returns with its disk. These faults need no pause.
//!
//! Reading order: [`fault`] (the faults), [`proxies`] (the network), `access` (TLS and accounts), `people`, `convergence` (when the
//! cluster has recovered), [`artifacts`], [`report`].

#![expect(clippy::disallowed_methods, reason = "torture takes place in real time")]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crossbeam_channel::{Receiver, Sender, TryRecvError, bounded};
use parking_lot::Mutex;

use crate::local_cluster::{ClusterSettings, LocalCluster};
use crate::sim::checker::{Order, Promise, Violation, check, check_answered, order_of};
use crate::sim::history::{Act, History, SessionHistory};
use roundtable::error::StartError;
use roundtable::server::Design;

mod access;
pub mod artifacts;
pub(crate) mod convergence;
pub mod fault;
mod hello;
mod people;
pub mod proxies;
pub mod report;
pub(crate) mod team;
mod traffic;

use fault::Fault;
use people::{Manner, Person, ROOMS};
use proxies::Fronts;
use report::{Report, Suffered};

/// How long the servers may take to recover after a fault. This is much longer than the design guarantees, since the machine may be busy.
const REST_LIMIT: Duration = Duration::from_secs(40);
/// How long the last acknowledgements and deliveries may take.
const SETTLE_LIMIT: Duration = Duration::from_secs(60);
/// How long to wait for duplicate deliveries.
const AFTERMATH: Duration = Duration::from_millis(500);
/// The entries between two snapshots. Without snapshots a start would make all blocks of the history anew from the log.
const COMPACT_AFTER: u64 = 500;
/// After every third fault a user leaves and returns with a new session.
const NEWCOMER_EVERY: u64 = 3;

/// The settings of `roundtable-lab torture`.
#[derive(Clone, Debug)]
pub struct TortureSettings {
    /// The servers' design.
    pub design: Design,
    /// How many servers.
    pub servers: usize,
    /// The number of users.
    pub people: usize,
    /// The mean time between two messages of a user.
    pub pause: Duration,
    /// How long faults are injected.
    pub lasts: Duration,
    /// The kinds of faults.
    pub faults: Vec<Fault>,
    /// Determines the faults.
    pub seed: u64,
    /// Additional flags for the servers.
    pub flags: Vec<String>,
}

/// The progress, for the caller.
#[derive(Clone, Debug)]
pub enum Progress {
    /// The servers agree on a leader, and the users send messages.
    Started,
    /// A fault began: its kind, and a description.
    Begun(Fault, String),
    /// The fault is over, and the cluster has recovered.
    Over(Suffered),
    /// Time has passed: the number of acknowledged messages so far.
    Tick(usize),
    /// The faults are over; the final readers read everything.
    Reading,
}

/// Injects faults and checks the result. Reports the progress to `tell`. Returns `None` if `stop` was disconnected; then nothing is left.
pub fn run(
    settings: &TortureSettings,
    stop: &Receiver<()>,
    tell: &mut dyn FnMut(Duration, Progress),
) -> Result<Option<Report>, StartError> {
    let started = Torture::start(settings, stop.clone(), tell);
    if stop.try_recv() == Err(TryRecvError::Disconnected) {
        return Ok(None);
    }
    let mut torture = started?;
    let violation = match torture.all_faults().and_then(|done| Ok(done && torture.last_words()?)) {
        Ok(true) => None,
        Ok(false) => return Ok(None),
        Err(violation) => Some(violation),
    };
    if let (Some(_), Some(problem)) = (&violation, torture.cluster.lacks_room()) {
        // This is not the design's fault.
        return Err(StartError::Other(format!(
            "{problem}; choose another folder with TMPDIR=FOLDER"
        )));
    }
    Ok(Some(torture.finish(violation)))
}

/// True if it is done, false if it was stopped, or the violation.
type Going = Result<bool, Violation>;

fn broken_rest(reason: String) -> Violation {
    Violation::new("rest", reason, &[])
}

struct Torture<'a> {
    settings: &'a TortureSettings,
    tell: &'a mut dyn FnMut(Duration, Progress),
    cluster: LocalCluster,
    fronts: Fronts,
    people: Vec<Person>,
    /// The records of users who left.
    left: Vec<SessionHistory>,
    suffered: Vec<Suffered>,
    rng: fastrand::Rng,
    newcomers: u64,
    /// How many final readers there were.
    readers: u64,
    /// Whether servers were partitioned since all replicas were last equal.
    parted: bool,
    /// Whether users must not send new messages at the moment.
    hushed: Arc<AtomicBool>,
    /// The names of the messages in the traces, by their texts.
    keys: Arc<Mutex<BTreeMap<String, String>>>,
    /// Dropped when users must stop sending for good.
    writing: Option<Sender<()>>,
    over: Receiver<()>,
    epoch: Instant,
    /// The same moment on the clock of the servers' traces: microseconds since 1970.
    epoch_us: u64,
}

impl<'a> Torture<'a> {
    fn start(
        settings: &'a TortureSettings,
        stop: Receiver<()>,
        tell: &'a mut dyn FnMut(Duration, Progress),
    ) -> Result<Self, StartError> {
        let no_fronts = |error| StartError::Other(format!("no port of 127.0.0.1 is free: {error}"));
        let fronts = Fronts::open(settings.servers).map_err(no_fronts)?;
        let has_key = cfg!(target_os = "linux");
        let mut flags = [settings.flags.clone(), access::flags(settings.design, has_key)].concat();
        if settings.design != Design::Ring
            && !flags.iter().any(|it| it.starts_with("--compact-after"))
        {
            flags.push(format!("--compact-after={COMPACT_AFTER}"));
        }
        let common = ClusterSettings {
            servers: settings.servers,
            design: settings.design.to_string(),
            flags,
            has_key,
        };
        let cluster = LocalCluster::start(&common, stop, |place| {
            fronts.set_target(place.place, place.addresses[place.place]);
            [fronts.flags(place.place), artifacts::flags(&place)].concat()
        })?;
        let (writing, over) = bounded(0);
        let rng = fastrand::Rng::with_seed(settings.seed);
        let mut torture = Self {
            settings,
            tell,
            cluster,
            fronts,
            people: Vec::new(),
            left: Vec::new(),
            suffered: Vec::new(),
            rng,
            newcomers: 0,
            readers: 0,
            parted: false,
            hushed: Arc::default(),
            keys: Arc::default(),
            writing: Some(writing),
            over,
            epoch: Instant::now(),
            epoch_us: wall_us(),
        };
        for number in 0..settings.people {
            torture.welcome(&format!("p{number}"), number, false)?;
        }
        torture.say(Progress::Started);
        Ok(torture)
    }

    fn say(&mut self, progress: Progress) {
        (self.tell)(self.epoch.elapsed(), progress);
    }

    /// The addresses of the servers, starting with the one at `first`.
    fn addresses(&self, first: usize) -> Vec<SocketAddr> {
        let servers = self.cluster.servers();
        (0..servers.len()).map(|n| servers[(first + n) % servers.len()].address()).collect()
    }

    fn welcome(&mut self, user: &str, first: usize, all: bool) -> Result<(), StartError> {
        let place = first % self.settings.servers;
        let client = access::admit(&mut self.cluster, self.settings.design, user, place)?;
        let person = Person::start(client, &self.addresses(first), all, self.epoch)?;
        let manner = Manner {
            pause: self.settings.pause,
            over: self.over.clone(),
            hushed: Arc::clone(&self.hushed),
            reads: self.settings.design != Design::Ring,
            keys: Arc::clone(&self.keys),
            seed: self.rng.u64(..),
        };
        person.talk(manner)?;
        self.people.push(person);
        Ok(())
    }

    /// Injects one fault after the other until the time is over.
    fn all_faults(&mut self) -> Going {
        let end = Instant::now() + self.settings.lasts;
        while Instant::now() < end {
            let quiet = Duration::from_millis(self.rng.u64(300..1200));
            if !self.wait(quiet) {
                return Ok(false);
            }
            let fault = self.settings.faults[self.rng.usize(..self.settings.faults.len())];
            if fault.loses_disk() && self.parted {
                let equal = self.hush()?;
                self.hushed.store(false, Ordering::Relaxed);
                if !equal {
                    return Ok(false);
                }
            }
            if !self.suffer(fault)? {
                return Ok(false);
            }
            if self.rng.u64(..NEWCOMER_EVERY) == 0 {
                self.replace_somebody()?;
            }
        }
        Ok(true)
    }

    /// Waits for `time`, and reports the progress. Returns false if stopped.
    fn wait(&mut self, time: Duration) -> bool {
        let end = Instant::now() + time;
        loop {
            let rest = end.saturating_duration_since(Instant::now());
            if !self.cluster.pause(rest.min(Duration::from_millis(200))) {
                return false;
            }
            let acked = self.acked();
            self.say(Progress::Tick(acked));
            if rest.is_zero() {
                return true;
            }
        }
    }

    fn acked(&self) -> usize {
        self.people.iter().map(Person::acked).sum()
    }

    fn suffer(&mut self, fault: Fault) -> Going {
        let since = self.epoch.elapsed();
        let Self { cluster, fronts, rng, .. } = self;
        let failed =
            |error| broken_rest(format!("cannot inject the fault {}: {error}", fault.name()));
        let underway = fault::begin(fault, cluster, fronts, rng).map_err(failed)?;
        self.say(Progress::Begun(fault, underway.what.clone()));
        if !self.wait(underway.lasts) {
            return Ok(false);
        }
        fault::end(&underway, &mut self.cluster, &self.fronts).map_err(failed)?;
        self.parted |= fault.parts_servers();
        let ended = self.epoch.elapsed();
        if !convergence::wait_for(&mut self.cluster, REST_LIMIT, convergence::find_lagging)
            .map_err(broken_rest)?
            || fault.loses_disk() && !self.hush()?
        {
            return Ok(false);
        }
        let back = self.epoch.elapsed().saturating_sub(ended);
        // Messages that were sent during the fault get their answers soon now.
        let silence = self.people.iter().map(|person| person.longest_wait_since(since)).max();
        let silence = silence.unwrap_or_default();
        let suffered = Suffered { fault, what: underway.what, silence, back };
        self.suffered.push(suffered.clone());
        self.say(Progress::Over(suffered));
        let going = !fault.loses_disk() || self.judge()?;
        self.hushed.store(false, Ordering::Relaxed);
        Ok(going)
    }

    /// Stops new messages, and waits until all replicas are complete.
    fn hush(&mut self) -> Going {
        self.hushed.store(true, Ordering::Relaxed);
        let equal = convergence::wait_for(&mut self.cluster, REST_LIMIT, convergence::unequal);
        self.parted = false;
        equal.map_err(broken_rest)
    }

    /// A user leaves, and a new one reads everything.
    fn replace_somebody(&mut self) -> Result<(), Violation> {
        let place = self.rng.usize(..self.people.len());
        self.left.push(self.people.swap_remove(place).finish(true));
        self.newcomers += 1;
        let (user, first) =
            (format!("new{}", self.newcomers), self.rng.usize(..self.settings.servers));
        self.welcome(&user, first, true)
            .map_err(|error| broken_rest(format!("{user} cannot join: {error}")))
    }

    /// After the last fault: waits for all answers and complete replicas, reads everything, and checks it.
    fn last_words(&mut self) -> Going {
        self.say(Progress::Reading);
        drop(self.writing.take());
        Ok(self.hush()? && self.judge()?)
    }

    /// Waits for all answers, reads everything at every server, and checks it. No user may send new messages in that time.
    fn judge(&mut self) -> Going {
        let people = &self.people;
        let answered = self.cluster.wait_until(SETTLE_LIMIT, |_| {
            let answered = |person: &Person| person.wait_acknowledged(Duration::ZERO);
            people.iter().all(answered).then_some(())
        });
        if answered.is_none() {
            let seconds = SETTLE_LIMIT.as_secs();
            let reason = format!("a message was not acknowledged {seconds} s after a fault");
            return if self.cluster.pause(Duration::ZERO) {
                Err(broken_rest(reason))
            } else {
                Ok(false)
            };
        }
        let Some(readers) = self.read_everything()? else { return Ok(false) };
        let history = History { readers, ..self.history() };
        check(&history, self.promise()).and_then(|()| check_answered(&history))?;
        access::check_logins(&history)?;
        Ok(true)
    }

    /// The records of all users so far.
    fn history(&self) -> History {
        let present = self.people.iter().map(Person::history);
        let sessions = self.left.iter().cloned().chain(present).collect();
        History { sessions, ..History::default() }
    }

    fn promise(&self) -> Promise {
        let whole = !self.settings.faults.iter().any(|fault| fault.parts_servers());
        let order = order_of(self.settings.design);
        let shown_survives = whole || order == Order::Total;
        Promise { order, shown_survives, whole, linearizable: self.settings.design != Design::Ring }
    }

    /// Starts a new reader at each server, and waits until it has received as many messages as the server reports. Returns `None` if
    /// stopped.
    fn read_everything(&mut self) -> Result<Option<Vec<SessionHistory>>, Violation> {
        let mut readers = Vec::new();
        for place in 0..self.settings.servers {
            // Only this server, since its replica is to be read.
            let here = &self.addresses(place)[..1];
            let user = format!("r{}", self.readers);
            self.readers += 1;
            let client = access::admit(&mut self.cluster, self.settings.design, &user, place);
            let reader = client.and_then(|client| Person::start(client, here, true, self.epoch));
            let reader =
                reader.map_err(|error| broken_rest(format!("{user} cannot read: {error}")))?;
            readers.push(reader);
        }
        let everybody = || self.people.iter().chain(&readers);
        let mut last = (0, Instant::now());
        let quiet = self.cluster.wait_until(SETTLE_LIMIT, |cluster| {
            // More messages may follow as long as some arrive.
            let shown = everybody().map(Person::shown).sum::<u64>();
            if shown != last.0 {
                last = (shown, Instant::now());
            }
            let is_quiet = readers.iter().all(|reader| reader.is_in(ROOMS.len()))
                && last.1.elapsed() > AFTERMATH;
            // A busy server may pause during the delivery.
            let mut servers = cluster.servers().iter();
            let knows_all = |reader: &Person| {
                let messages = servers.next().and_then(convergence::messages_of);
                messages.is_some_and(|messages| reader.shown() >= messages)
            };
            (is_quiet && readers.iter().all(knows_all)).then_some(())
        });
        if quiet.is_none() && !self.cluster.pause(Duration::ZERO) {
            return Ok(None);
        }
        // The checker reports messages that were not received in time.
        Ok(Some(readers.into_iter().map(|reader| reader.finish(false)).collect()))
    }

    /// Ends all sessions, and returns the report.
    fn finish(mut self, violation: Option<Violation>) -> Report {
        self.left.extend(self.people.drain(..).map(|person| person.finish(false)));
        let history = self.history();
        let remains = violation.as_ref().map(|violation| {
            let keys = self.keys.lock();
            let about = violation.about.iter().filter_map(|text| keys.get(text).cloned());
            let moment = violation.about.iter().filter_map(|text| wrote_at(&history, text)).min();
            let moment_us = moment.map(|moment| self.epoch_us + moment);
            artifacts::keep(&mut self.cluster, moment_us, about.collect())
        });
        Report::new(self.settings, self.suffered, &history, violation, remains)
    }
}

/// When `text` was written, in microseconds since the start.
fn wrote_at(history: &History, text: &str) -> Option<u64> {
    let wrote = |act: &Act| matches!(act, Act::Wrote { text: wrote, .. } if wrote == text);
    let mut acts = history.sessions.iter().flat_map(|session| &session.acts);
    acts.find(|(_, act)| wrote(act)).map(|(at, _)| *at)
}

/// Microseconds since 1970.
fn wall_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// How many messages of `history` were acknowledged.
fn acked_in(history: &History) -> usize {
    let acts = history.sessions.iter().flat_map(|session| &session.acts);
    acts.filter(|(_, act)| matches!(act, Act::Acked { .. })).count()
}
