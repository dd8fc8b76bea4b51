//! The decisions that a seed makes before the run: the size of the cluster, the quality of the network and the disks, and the faults.

use std::time::Duration;

use super::agenda::{Host, MS, Micros, SECOND};
use super::checker::{Order, order_of};
use super::world::clocks;
use super::{Faults, Options};
use roundtable::domain::Key;
use roundtable::server::settings::{TAIL_BYTES, UNCOMMITTED_BYTES_MAX};
use roundtable::server::{Design, settings::Retain};

/// Which guarantees the faults of a run leave, and so which checks apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Servers fail one at a time, and each is repaired before the next one fails: all checks apply.
    OneAtATime,
    /// The network is partitioned, and servers crash at the same time. The checks are order, convergence, and that no acknowledged message
    /// is lost for good.
    Partitions,
}

/// One fault of the schedule.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The pause before it: since the cluster was repaired ([`Class::OneAtATime`]), or since the previous fault.
    pub pause: Micros,
    /// How long it lasts.
    pub lasts: Micros,
    /// What happens.
    pub kind: FaultKind,
}

/// The shape of a cut that begins after the cluster has recovered from the other faults, and ends when it has made progress. That must
/// happen within [`Fault::lasts`].
pub(super) const LASTING_CUT: &str = "lasting cut";

impl Fault {
    /// Whether it is a [`LASTING_CUT`].
    pub(super) fn is_lasting_cut(&self) -> bool {
        matches!(self.kind, FaultKind::Cut { shape: LASTING_CUT, .. })
    }
}

/// The faults of machines and of the network.
#[derive(Clone, Debug)]
pub enum FaultKind {
    /// The server crashes, and restarts when the fault ends.
    Crash(Host),
    /// The same, and the server's disk is lost.
    Wipe(Host),
    /// The same, and the disk is replaced by a copy from the time of the previous fault.
    Restore(Host),
    /// The server is paused, and then continues as if no time had passed.
    Sleep(Host),
    /// The server hands over leadership and stops. It restarts when the fault ends.
    Stop(Host),
    /// The server's disk is full.
    Full(Host),
    /// The server's wall clock is ahead by this many milliseconds.
    Clock(Host, i64),
    /// A day of a [year](super::year) ends.
    Night,
    /// The network is cut from the first of each pair to the second.
    Cut {
        /// The name of the cut, for the counters.
        shape: &'static str,
        /// The directions that are cut.
        pairs: Vec<(Host, Host)>,
        /// The interval at which the cut is healed and made again; `None` if it is constant.
        flaps: Option<Micros>,
    },
}

/// The behaviour of the network without cuts.
#[derive(Clone, Copy, Debug)]
pub struct Weather {
    /// The shortest delay between two machines.
    pub delay: Micros,
    /// The usual additional delay.
    pub jitter: Micros,
    /// How many of a thousand messages are much later, and the greatest delay of these.
    pub late: (u32, Micros),
    /// How many of a thousand datagrams are lost.
    pub udp_lost: u32,
    /// How many of a thousand datagrams arrive twice.
    pub udp_twice: u32,
    /// The mean time between two random resets of connections; 0 for none.
    pub resets: Micros,
    /// How many of a thousand clients lose their connection while they receive the history of a room.
    pub join_resets: u32,
    /// How many bytes may be in flight to a client before the server has to wait.
    pub client_window: usize,
}

/// The [`client_window`](Weather::client_window) of a line that does not slow its client down.
pub(super) const WIDE_WINDOW: usize = 1 << 20;

/// The behaviour of the disks.
#[derive(Clone, Copy, Debug)]
pub struct Disks {
    /// The shortest and the longest time of a sync.
    pub sync: (Micros, Micros),
    /// How many of a thousand syncs take up to a second.
    pub late: u32,
}

/// The behaviour of the users.
#[derive(Clone, Copy, Debug)]
pub struct Habits {
    /// The mean time between two acts of a user.
    pub pause: Micros,
    /// How many of a thousand acts enter or leave a room.
    pub wander: u32,
    /// How many of a thousand acts end the session, normally or by a crash.
    pub quit: u32,
    /// How many of a thousand messages the client sends twice at once.
    pub repeats: u32,
    /// How many of a thousand acts read a room's history again, on the same server or another one; only if reads are linearizable.
    pub reads: u32,
}

/// All decisions that a seed makes in advance.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The class of faults, which decides on the checks.
    pub class: Class,
    /// How many servers.
    pub nodes: usize,
    /// How many clients.
    pub clients: usize,
    /// The rooms, by name.
    pub rooms: Vec<String>,
    /// How many other servers each server knows at its start; with 0 they find each other over UDP.
    pub known_peers: usize,
    /// Whether servers use discovery over UDP.
    pub discovery: bool,
    /// How long faults may happen.
    pub lasts: Micros,
    /// The faults.
    pub faults: Vec<Fault>,
    /// The network.
    pub weather: Weather,
    /// The disks.
    pub disks: Disks,
    /// The users.
    pub habits: Habits,
    /// How much each server's clock is too fast, in millionths.
    pub drift: Vec<i64>,
    /// How many applied entries a snapshot replaces.
    pub compact_after: u64,
    /// Which messages are kept (`--retain`).
    pub retain: Retain,
    /// How much of the log's end stays in memory, in bytes (design `ring`).
    pub log_tail_bytes: usize,
    /// How many bytes of uncommitted messages a leader takes.
    pub uncommitted_bytes_max: usize,
    /// The cluster's key; a quarter of the seeds have one.
    pub key: Option<Key>,
}

/// A random generator for one purpose of a seed. With separate generators one part can change without an effect on the others.
pub fn stream(seed: u64, purpose: &str, number: u64) -> fastrand::Rng {
    // FNV-1a. Any hash would do, but it must stay the same.
    let bytes = purpose.bytes().chain(seed.to_le_bytes()).chain(number.to_le_bytes());
    let mixed = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    fastrand::Rng::with_seed(mixed)
}

/// Returns true with a probability of `parts` in a thousand.
pub fn chance(rng: &mut fastrand::Rng, parts: u32) -> bool {
    rng.u32(0..1000) < parts
}

impl Plan {
    /// Draws the plan of `seed`.
    pub fn draw(seed: u64, options: &Options) -> Self {
        let mut rng = stream(seed, "plan", 0);
        let faults = options.faults;
        let class = match rng.u32(0..10) {
            0..3 if faults.cut => Class::Partitions,
            _ => Class::OneAtATime,
        };
        let drawn = [1, 2, 3, 3, 4, 5, 5, 5][rng.usize(0..8)];
        let nodes = options.year.map(|_| 3).or(options.nodes).unwrap_or(drawn);
        let clients = rng.usize(2..=3 + 2 * nodes);
        let lasts = rng.u64(15..=45) * SECOND;
        let discovery = rng.bool();
        let known_peers = if discovery { rng.usize(0..=nodes) } else { rng.usize(1..=nodes) };
        let mut plan = Self {
            class,
            nodes,
            clients,
            rooms: (1..=rng.usize(2..=3)).map(|n| format!("room{n}")).collect(),
            known_peers,
            discovery,
            lasts,
            faults: Vec::new(),
            weather: Self::weather(&mut rng, options),
            disks: Self::disks(&mut rng, options),
            habits: Self::habits(&mut rng, options),
            drift: (0..nodes).map(|_| rng.i64(-10_000..=10_000)).collect(),
            compact_after: [1, 10, 50, 20_000][stream(seed, "compaction", 0).usize(0..4)],
            retain: Self::retain(seed, options),
            log_tail_bytes: [0, 2_000, 20_000, TAIL_BYTES][stream(seed, "log tail", 0).usize(0..4)],
            uncommitted_bytes_max: [500, 3_000, UNCOMMITTED_BYTES_MAX]
                [stream(seed, "full", 0).usize(0..3)],
            key: (stream(seed, "key", 0).u8(0..4) == 0).then(|| Key::new([7; 32])),
        };
        plan.habits.repeats = Self::repeats(seed, options);
        if plan.retain == Retain::Everything {
            plan.habits.reads = Self::reads(seed, options);
        }
        let mut rng = stream(seed, "faults", 0);
        plan.faults = match class {
            Class::OneAtATime => plan.failures(&mut rng, options),
            Class::Partitions => plan.partitions(&mut rng, options),
        };
        if let Some(year) = &options.year {
            year.shape(&mut plan, seed);
        } else if seed % 8 == 6 && faults == Faults::ALL && options.design != Design::Ring {
            clocks::shape(&mut plan);
        } else if class == Class::Partitions && nodes > 1 {
            plan.faults.push(plan.lasting_cut(&mut stream(seed, LASTING_CUT, 0)));
        }
        plan.cut_down(options);
        plan
    }

    fn weather(rng: &mut fastrand::Rng, options: &Options) -> Weather {
        let rough = |rng: &mut fastrand::Rng| rng.u32(0..3) > 0;
        Weather {
            delay: rng.u64(20..2 * MS),
            jitter: [10, MS, 10 * MS, 40 * MS][rng.usize(0..4)],
            late: if rough(rng) { (rng.u32(0..30), rng.u64(1..200) * MS) } else { (0, 1) },
            udp_lost: if options.faults.udp && rough(rng) { rng.u32(0..500) } else { 0 },
            udp_twice: if options.faults.udp && rough(rng) { rng.u32(0..200) } else { 0 },
            resets: if options.faults.reset && rough(rng) { rng.u64(300..5000) * MS } else { 0 },
            join_resets: if options.faults.reset && rng.bool() { rng.u32(0..800) } else { 0 },
            client_window: [500, 2_000, WIDE_WINDOW][rng.usize(0..3)],
        }
    }

    fn disks(rng: &mut fastrand::Rng, options: &Options) -> Disks {
        let fast = rng.u64(50..3 * MS);
        let late = if options.faults.disk && rng.bool() { rng.u32(0..50) } else { 0 };
        Disks { sync: (fast, fast * rng.u64(1..10)), late }
    }

    fn habits(rng: &mut fastrand::Rng, options: &Options) -> Habits {
        let quit = if options.faults.client && rng.bool() { rng.u32(0..20) } else { 0 };
        Habits {
            pause: rng.u64(100..1500) * MS,
            wander: if rng.bool() { rng.u32(0..150) } else { 0 },
            quit,
            repeats: 0,
            reads: 0,
        }
    }

    /// How often clients send a message twice; from a generator of its own.
    fn repeats(seed: u64, options: &Options) -> u32 {
        let mut rng = stream(seed, "repeats", 0);
        if options.faults.client && rng.u32(0..4) == 0 { rng.u32(50..300) } else { 0 }
    }

    /// How often users read a room's history; from a generator of its own.
    fn reads(seed: u64, options: &Options) -> u32 {
        let mut rng = stream(seed, "reads", 0);
        if options.design != Design::Ring && rng.bool() { rng.u32(50..400) } else { 0 }
    }

    /// How much of its log a server stores; from a generator of its own.
    fn retain(seed: u64, options: &Options) -> Retain {
        let mut rng = stream(seed, "retention", 0);
        match rng.u32(0..4) {
            _ if options.design == Design::Ring => Retain::Everything,
            0 => Retain::Bytes(rng.u64(1_000..40_000)),
            1 => Retain::Age(Duration::from_secs(rng.u64(1..20))),
            _ => Retain::Everything,
        }
    }

    /// Removes what `options` exclude.
    fn cut_down(&mut self, options: &Options) {
        if let Some(keep) = &options.keep {
            let faults = std::mem::take(&mut self.faults).into_iter().enumerate();
            let kept = faults.filter(|(number, _)| keep.contains(number));
            self.faults = kept.map(|(_, fault)| fault).collect();
        }
        if let Some(lasts) = options.lasts {
            self.lasts = lasts.min(self.lasts);
        }
    }

    /// Crashes, pauses and lost disks, one after the other.
    fn failures(&self, rng: &mut fastrand::Rng, options: &Options) -> Vec<Fault> {
        let count = rng.usize(0..=8);
        // With two voters, a lost disk leaves no majority for ever: the wiped voter does not count, and the other one is not a majority.
        // Nothing is guaranteed then.
        let has_majorities = order_of(options.design) == Order::Total;
        let wipe_from = if has_majorities { 3 } else { 2 };
        let mut faults = Vec::new();
        for _ in 0..count {
            let node = rng.usize(0..self.nodes);
            let pause = rng.u64(0..3 * SECOND);
            let (short, long) = (rng.u64(20..900) * MS, rng.u64(1000..8000) * MS);
            let lasts = if rng.bool() { short } else { long };
            let sleeps = if rng.bool() { short } else { rng.u64(700..10_000) * MS };
            let options = options.faults;
            let fault = match rng.u32(0..10) {
                // If a wiped server restarts before its old connections have timed out, the others take it for another server with the same
                // id.
                0 if options.wipe && self.nodes >= wipe_from => {
                    (FaultKind::Wipe(node), lasts + SECOND)
                }
                // Only in designs where a majority relies on the records that a disk has confirmed.
                9 if options.restore && self.nodes >= wipe_from && has_majorities => {
                    (FaultKind::Restore(node), lasts + SECOND)
                }
                1..5 if options.sleep => (FaultKind::Sleep(node), sleeps),
                _ if options.crash => (FaultKind::Crash(node), lasts),
                _ => continue,
            };
            faults.push(Fault { pause, kind: fault.0, lasts: fault.1 });
        }
        faults
    }

    /// Cuts of all shapes, with crashes and pauses at the same time.
    fn partitions(&self, rng: &mut fastrand::Rng, options: &Options) -> Vec<Fault> {
        let count = rng.usize(1..=10);
        let mut faults = Vec::new();
        for _ in 0..count {
            let pause = rng.u64(0..4 * SECOND);
            let node = rng.usize(0..self.nodes);
            let lasts = if rng.bool() { rng.u64(50..1500) } else { rng.u64(1500..12_000) } * MS;
            let kind = match rng.u32(0..10) {
                0 if options.faults.crash => FaultKind::Crash(node),
                1 if options.faults.sleep => FaultKind::Sleep(node),
                _ => self.cut(rng, node),
            };
            faults.push(Fault { pause, lasts, kind });
        }
        faults
    }

    /// Cuts some links between servers, a few of them in one direction only.
    fn lasting_cut(&self, rng: &mut fastrand::Rng) -> Fault {
        let mut links: Vec<(Host, Host)> =
            (0..self.nodes).flat_map(|a| (0..a).map(move |b| (a, b))).collect();
        rng.shuffle(&mut links);
        let hub = rng.usize(0..self.nodes);
        match rng.u32(0..4) {
            // One link of the highest id, which leads in `ring` and `sequencer`.
            0 => links = vec![(self.nodes - 1, rng.usize(0..self.nodes - 1))],
            1 if self.nodes > 2 => links.retain(|(a, b)| *a != hub && *b != hub),
            _ => links.truncate(rng.usize(1..=links.len().div_ceil(2))),
        }
        let directions = |(a, b)| match rng.u32(0..8) {
            0 => vec![(a, b)],
            1 => vec![(b, a)],
            _ => vec![(a, b), (b, a)],
        };
        let pairs = links.into_iter().flat_map(directions).collect();
        let kind = FaultKind::Cut { shape: LASTING_CUT, pairs, flaps: None };
        Fault { pause: 0, lasts: 60 * SECOND, kind }
    }

    /// A cut of a random shape at `node`.
    pub(super) fn cut(&self, rng: &mut fastrand::Rng, node: Host) -> FaultKind {
        let hosts = self.nodes + self.clients;
        let with_clients = rng.bool();
        let other = (node + 1 + rng.usize(0..self.nodes.max(2) - 1)) % self.nodes;
        let both = |a: Host, b: Host| [(a, b), (b, a)];
        let flaps = Some(rng.u64(50..2500) * MS);
        let (shape, pairs) = match rng.u32(0..4) {
            0 => {
                let sides: Vec<bool> = (0..hosts).map(|_| rng.bool()).collect();
                let machines = if with_clients { hosts } else { self.nodes };
                let apart = |a: &Host, b: &Host| a != b && sides[*a] != sides[*b];
                let pairs = (0..machines)
                    .flat_map(|a| (0..machines).map(move |b| (a, b)))
                    .filter(|(a, b)| apart(a, b))
                    .collect();
                ("split", pairs)
            }
            1 => ("one-way cut", vec![(node, other)]),
            2 => {
                let machines = if with_clients { hosts } else { self.nodes };
                (
                    "isolation",
                    (0..machines).filter(|b| *b != node).flat_map(|b| both(node, b)).collect(),
                )
            }
            _ => ("flapping link", both(node, other).to_vec()),
        };
        let flaps = flaps.filter(|_| shape == "flapping link");
        FaultKind::Cut { shape, pairs, flaps }
    }
}
