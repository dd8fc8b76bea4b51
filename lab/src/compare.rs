//! `roundtable-lab compare`: the same load and the same faults through the three designs.
//!
//! ```text
//!   quiet talk ─ full load ─┬─ the leader is cut off, and healed ─┬─┬─ the leader is killed, and returns ─┬─ counted
//!                           └───────────── some times ────────────┘ └───────────── some times ────────────┘
//! ```
//!
//! Each design runs as real processes on this machine, one design after the other, with the same clients. The servers reach each other
//! through [`Fronts`], which count the traffic. That costs some throughput, equally for all designs.
//!
//! Each phase uses new clients, spread evenly over the servers: the clients of a killed leader have moved to other servers and would stay
//! there. Repeated measurements report the median.
//!
//! Reading order: this module (the phases), [`figures`] (what is measured), `plot`.

#![expect(clippy::disallowed_methods, reason = "it measures")]

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, TryRecvError};

use crate::local_cluster::{ClusterSettings, LocalCluster, ServerProcess};
use crate::torture::convergence;
use crate::torture::proxies::{Fronts, Healing, Traffic};
use roundtable::error::StartError;
use roundtable::server::Design;

mod crowd;
pub mod figures;
pub mod plot;

use crowd::{Crowd, Load, Notes};
use figures::{Figures, Spread};

/// The time between two messages of a client under light load.
const QUIET: Duration = Duration::from_millis(50);
/// How many unacknowledged messages a client has under full load.
const WINDOW: usize = 64;
/// How long clients send messages before a fault hits the leader.
const PRELUDE: Duration = Duration::from_secs(1);
/// How long a server stays dead or cut off. A client that gets no answer changes its server after 5 s.
const AWAY: Duration = Duration::from_secs(4);
/// How long the servers may take to recover.
const REST_LIMIT: Duration = Duration::from_secs(60);
/// How long acknowledgements may take.
const ACK_LIMIT: Duration = Duration::from_secs(60);
/// How long to wait for duplicate deliveries.
const AFTERMATH: Duration = Duration::from_millis(500);

/// The settings of `roundtable-lab compare`.
#[derive(Clone, Debug)]
pub struct CompareSettings {
    /// The designs, in order.
    pub designs: Vec<Design>,
    /// How many servers.
    pub servers: usize,
    /// How many clients.
    pub clients: usize,
    /// How long light load and full load are measured, each.
    pub phase: Duration,
    /// How often the leader is killed, and how often it is cut off.
    pub rounds: usize,
}

/// Measures all designs, and reports the design and the phase to `tell`. Returns `None` if `stop` was disconnected.
pub fn run(
    settings: &CompareSettings,
    stop: &Receiver<()>,
    tell: &mut dyn FnMut(Design, &str),
) -> Result<Option<Vec<Figures>>, StartError> {
    let mut all = Vec::new();
    for design in &settings.designs {
        let mut tell_phase = |phase: &str| tell(*design, phase);
        let Some(trial) = Trial::start(settings, *design, stop.clone())? else { return Ok(None) };
        let Some(figures) = trial.run(&mut tell_phase)? else { return Ok(None) };
        all.push(figures);
    }
    Ok(Some(all))
}

struct Trial<'a> {
    settings: &'a CompareSettings,
    design: Design,
    cluster: LocalCluster,
    fronts: Fronts,
    crowd: Crowd,
    /// How many groups of clients there were.
    crowds: usize,
    /// Results of groups that have finished: lost messages, and duplicates.
    lost: usize,
    twice: usize,
}

/// The servers' counters at one moment.
struct Costs {
    traffic: Traffic,
    syncs: u64,
}

/// `None` if stopped.
type Measured<T> = Result<Option<T>, StartError>;

/// Unwraps a measurement, or returns if the user stopped it.
macro_rules! unless_stopped {
    ($measured:expr) => {
        match $measured? {
            Some(value) => value,
            None => return Ok(None),
        }
    };
}

impl<'a> Trial<'a> {
    fn start(settings: &'a CompareSettings, design: Design, stop: Receiver<()>) -> Measured<Self> {
        let no_fronts = |error| StartError::Other(format!("no port of 127.0.0.1 is free: {error}"));
        let fronts = Fronts::open(settings.servers).map_err(no_fronts)?;
        let common = ClusterSettings {
            servers: settings.servers,
            design: design.to_string(),
            flags: vec!["--log".into(), "warn".into()],
            has_key: false,
        };
        let cluster = LocalCluster::start(&common, stop.clone(), |place| {
            fronts.set_target(place.place, place.addresses[place.place]);
            fronts.flags(place.place)
        });
        if stop.try_recv() == Err(TryRecvError::Disconnected) {
            return Ok(None);
        }
        let (crowd, crowds) = (Crowd::default(), 0);
        let (cluster, lost, twice) = (cluster?, 0, 0);
        Ok(Some(Self { settings, design, cluster, fronts, crowd, crowds, lost, twice }))
    }

    fn run(mut self, tell: &mut dyn FnMut(&str)) -> Measured<Figures> {
        let mut figures = Figures::new(self.design);
        tell("light load");
        unless_stopped!(self.new_crowd());
        unless_stopped!(self.quiet_talk(&mut figures));
        tell("full load");
        unless_stopped!(self.full_load(&mut figures));
        unless_stopped!(self.partitions(&mut figures, tell));
        unless_stopped!(self.crashes(&mut figures, tell));
        unless_stopped!(self.farewell());
        (figures.lost, figures.twice) = (self.lost as u64, self.twice as u64);
        Ok(Some(figures))
    }

    /// Evaluates the present clients, and replaces them.
    fn new_crowd(&mut self) -> Measured<()> {
        unless_stopped!(self.farewell());
        let servers: Vec<SocketAddr> =
            self.cluster.servers().iter().map(ServerProcess::address).collect();
        self.crowd = Crowd::default();
        let first = self.crowds * self.settings.clients;
        self.crowds += 1;
        self.crowd = Crowd::gather(first, self.settings.clients, self.cluster.name(), &servers)?;
        let crowd = &self.crowd;
        let there = self.cluster.wait_until(REST_LIMIT, |_| crowd.is_complete().then_some(()));
        self.unless_late(there, "a client cannot join the room")
    }

    /// Waits until every client has received every message, and counts what is missing.
    fn farewell(&mut self) -> Measured<()> {
        unless_stopped!(self.all_acknowledged());
        if !self.cluster.pause(AFTERMATH) {
            return Ok(None);
        }
        let (lost, twice) = self.crowd.lost_and_twice();
        (self.lost, self.twice) = (self.lost + lost, self.twice + twice);
        Ok(Some(()))
    }

    fn all_acknowledged(&mut self) -> Measured<()> {
        let crowd = &self.crowd;
        let all = self
            .cluster
            .wait_until(ACK_LIMIT, |_| crowd.wait_acknowledged(Duration::ZERO).then_some(()));
        self.unless_late(all, "a message is not acknowledged")
    }

    /// Returns the result of a wait, `None` if it was stopped, or an error if it timed out.
    fn unless_late<T>(&self, done: Option<T>, problem: &str) -> Measured<T> {
        if done.is_none() && self.cluster.pause(Duration::ZERO) {
            return Err(StartError::Other(format!("{}: {problem} after a minute", self.design)));
        }
        Ok(done)
    }

    fn costs(&self) -> Costs {
        let statuses = self.cluster.servers().iter().filter_map(ServerProcess::status);
        Costs { traffic: self.fronts.traffic(), syncs: statuses.map(|status| status.syncs).sum() }
    }

    /// All clients send messages for `time`; then waits for all acknowledgements.
    fn talk(&mut self, load: Load, time: Duration) -> Measured<Notes> {
        let load = self.crowd.talk(load)?;
        if !self.cluster.pause(time) {
            return Ok(None);
        }
        load.end();
        unless_stopped!(self.all_acknowledged());
        Ok(Some(self.crowd.take_notes()))
    }

    fn quiet_talk(&mut self, figures: &mut Figures) -> Measured<()> {
        let before = self.costs();
        let notes = unless_stopped!(self.talk(Load::Every(QUIET), self.settings.phase));
        let after = self.costs();
        figures.ack = Spread::of(&notes.acks);
        figures.delivery = Spread::of(&notes.deliveries);
        let messages = notes.acks.len().max(1) as f64;
        let per_message = |before: u64, after: u64| after.saturating_sub(before) as f64 / messages;
        figures.server_messages = per_message(before.traffic.messages, after.traffic.messages);
        figures.server_bytes = per_message(before.traffic.bytes, after.traffic.bytes);
        figures.syncs = per_message(before.syncs, after.syncs);
        Ok(Some(()))
    }

    fn full_load(&mut self, figures: &mut Figures) -> Measured<()> {
        let (before, began) = (self.costs(), Instant::now());
        let notes = unless_stopped!(self.talk(Load::Window(WINDOW), self.settings.phase));
        let (seconds, after) = (began.elapsed().as_secs_f64(), self.costs());
        let messages = notes.acks.len().max(1) as f64;
        figures.throughput = messages / seconds;
        figures.loaded_ack = Spread::of(&notes.acks);
        figures.loaded_syncs = after.syncs.saturating_sub(before.syncs) as f64 / messages;
        Ok(Some(()))
    }

    fn partitions(&mut self, figures: &mut Figures, tell: &mut dyn FnMut(&str)) -> Measured<()> {
        let (mut inside, mut outside, mut heal) = (Vec::new(), Vec::new(), Vec::new());
        for round in 1..=self.settings.rounds {
            tell(&format!("isolating the leader, {round} of {}", self.settings.rounds));
            unless_stopped!(self.new_crowd());
            let (acks, healed) = unless_stopped!(self.cut_off_leader());
            inside.push(acks.0);
            outside.push(acks.1);
            heal.push(healed);
        }
        figures.cut_off_acks = median(inside);
        figures.majority_acks = median(outside);
        figures.heal_ms = median(heal);
        Ok(Some(()))
    }

    fn crashes(&mut self, figures: &mut Figures, tell: &mut dyn FnMut(&str)) -> Measured<()> {
        let (mut silence, mut back) = (Vec::new(), Vec::new());
        for round in 1..=self.settings.rounds {
            tell(&format!("killing the leader, {round} of {}", self.settings.rounds));
            unless_stopped!(self.new_crowd());
            let (longest, equal) = unless_stopped!(self.killed_leader());
            silence.push(longest);
            back.push(equal);
        }
        (figures.silence_ms, figures.return_ms) = (median(silence), median(back));
        Ok(Some(()))
    }

    /// Cuts the leader off. Returns how many messages it acknowledged in that time, how many the others did, and how long the servers took to
    /// be equal again after the network was healed, in milliseconds. No client sends messages during that last time.
    fn cut_off_leader(&mut self) -> Measured<((u64, u64), u64)> {
        let load = self.crowd.talk(Load::Every(QUIET))?;
        if !self.cluster.pause(PRELUDE) {
            return Ok(None);
        }
        let leader = unless_stopped!(self.leader());
        let others = (0..self.settings.servers).filter(|place| *place != leader).collect();
        self.fronts.split(&[vec![leader], others]);
        self.crowd.take_notes();
        if !self.cluster.pause(AWAY) {
            return Ok(None);
        }
        let notes = self.crowd.take_notes();
        let port = self.cluster.servers()[leader].address().port();
        let inside = notes.acked_by.iter().filter(|by| **by == port).count();
        let outside = notes.acked_by.len() - inside;
        load.end();
        self.fronts.heal(Healing::Reset);
        let equal = unless_stopped!(self.rest());
        Ok(Some(((inside as u64, outside as u64), equal)))
    }

    /// Kills the leader. Returns the longest wait for an acknowledgement, and how long the servers took to be equal again after the
    /// restart, in milliseconds. No client sends messages during that last time.
    fn killed_leader(&mut self) -> Measured<(u64, u64)> {
        let load = self.crowd.talk(Load::Every(QUIET))?;
        if !self.cluster.pause(PRELUDE) {
            return Ok(None);
        }
        self.crowd.take_notes();
        let leader = unless_stopped!(self.leader());
        let failed = |error| StartError::Other(format!("cannot restart a server: {error}"));
        self.cluster.server(leader).kill();
        self.fronts.set_up(leader, false).map_err(failed)?;
        if !self.cluster.pause(AWAY) {
            return Ok(None);
        }
        load.end();
        self.fronts.set_up(leader, true).map_err(failed)?;
        self.cluster.server(leader).start().map_err(failed)?;
        let equal = unless_stopped!(self.rest());
        unless_stopped!(self.all_acknowledged());
        let longest = self.crowd.take_notes().acks.into_iter().max().unwrap_or_default();
        Ok(Some((longest.as_millis() as u64, equal)))
    }

    fn leader(&mut self) -> Measured<usize> {
        let leader = self.cluster.wait_until(REST_LIMIT, |cluster| cluster.agreed_leader());
        self.unless_late(leader, "no leader is agreed on")
    }

    /// Waits until all replicas are complete, and returns how long that took, in milliseconds. No client may send messages in that time.
    fn rest(&mut self) -> Measured<u64> {
        let since = Instant::now();
        let rested = convergence::wait_for(&mut self.cluster, REST_LIMIT, convergence::unequal);
        let failed = |reason| StartError::Other(format!("{}: {reason}", self.design));
        Ok(rested.map_err(failed)?.then(|| since.elapsed().as_millis() as u64))
    }
}

/// The median of `figures`; of two middle values the greater one.
fn median(mut figures: Vec<u64>) -> u64 {
    figures.sort_unstable();
    figures.get(figures.len() / 2).copied().unwrap_or_default()
}
