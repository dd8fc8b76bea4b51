//! The simulator: runs a whole cluster and its clients in one thread, in virtual time. One seed determines everything.
//!
//! ```text
//!   seed ──▶ Plan: machines, weather, faults          Checker ◀── History: written, shown, acknowledged
//!              │                                                       ▲
//!              ▼                                                       │
//!   Agenda ──▶ World ──▶ ServerNode (the real one) ◀── Links ──▶ Session (the real one)
//!   (at, n, event)           │
//!                            └──▶ Disk that forgets what was not synced
//! ```
//!
//! The servers' logic and the clients' sessions are the production code. The simulator replaces threads, sockets, disks, clocks and users.
//! Every message is serialised and parsed.
//!
//! A run has three parts. First the faults of the plan happen. Then everything is healed, and the cluster must recover within 30 s of
//! virtual time. Only the handover of `sequencer` to the highest id may take longer. Finally a new reader at each server reads everything, and the [`checker`] judges what users saw.
//! In a run with partitions one more fault comes before the readers: some links stay cut until the cluster has steady leaders, and all
//! users have talked in a new room. If that takes more than 60 s, the guarantee *progress* is violated.
//!
//! Guarantee: the same seed gives the same run, byte for byte. Cost: a second of virtual time with five servers takes about a millisecond.
//! Not covered: threads (tests of real processes look for races). Full logs happen only in a [`year`]. In every eighth seed of `raft` and
//! `sequencer`, [jumps of the wall clocks](time) take the place of the plan's faults.
//!
//! # Proof that the checks can fail
//!
//! `make planted` looks for each of these deliberate faults in the servers, in 500 seeds. The table has a seed that shows it, if one is known:
//! `cargo run --release --package roundtable-lab --features planted-faults -- sim --plant NAME --nodes N --faults KINDS --seed SEED --seeds 1`.
//!
//! | fault | nodes | kinds | caught by | seed |
//! |---|---|---|---|---|
//! | `NoHoldBack` | 3 | `all` | causal | 1 |
//! | `AckBeforeSync` | 1 | `crash,disk` | lost | 1 |
//! | `SameIncarnation` | 1 | `crash,disk` | twice | 3 |
//! | `StaleTerm` | 2 | `crash,sleep` | term | 1 |
//! | `NoDuplicateCheck` | 2 | `reset,client` | twice | 3 |
//! | `ForgottenTail` | 3 | `cut,crash` | equal | 5 |
//! | `GreatestStamp` | 2 | `cut,reset,client` | causal | 107 |
//! | `FirstStampOnly` | 2 | `cut,reset,client` | twice | 7 |
//! | `DuplicateAckedAtOnce` | 2 | `client` | own words | 3 |
//! | `AccusesAfterSleep` | 2 | `sleep` | accuses | 5 |
//! | `UnsharedRetired` | 2 | `all` | lost | 5 |
//! | `AckOnAnyConnection` | 1 | `all` | own words | 2 |
//!
//! Faults of the design `sequencer`, with `--design sequencer`:
//!
//! | fault | nodes | kinds | caught by | seed |
//! |---|---|---|---|---|
//! | `AckBeforeCommit` | 3 | `all` | majority | 1 |
//! | `AnyForwardTaken` | 5 | `all` | causal | 2 |
//! | `LatestForwardedFirst` | 3 | `all` | causal | 1 |
//! | `NoDuplicateCheck` | 3 | `cut,reset,client` | twice | 5 |
//! | `AckOnAnyConnection` | 1 | `all` | own words | 9 |
//! | `CutWithoutConflict` | 3 | `all` | state | – |
//!
//! `AnyForwardTaken` shows only if the leader refuses a message and accepts again while the rest of a batch is in flight. That is rare,
//! since links keep their order, and after any change the sender repeats all messages from the first one on. So in two of three seeds a
//! leader accepts only a few messages before some are committed.
//!
//! Faults of the design `raft`, with `--design raft`. Those of [`RaftNode`](roundtable::server::consensus::raft::RaftNode) alone have
//! a table [of their own](roundtable::server::consensus::raft):
//!
//! | fault | promise that it breaks | nodes | kinds | caught by | seed |
//! |---|---|---|---|---|---|
//! | `AckBeforeCommit` | acknowledged when committed | 3 | `all` | majority | 5 |
//! | `NoDuplicateCheck` | exactly once | 3 | `all` | twice | – |
//! | `VoteTwice` | election safety | 3 | `cut` | one leader | – |
//! | `VoteWithoutLogCheck` | leader completeness | 3 | `all` | state | 72 |
//! | `AppendsWithoutMatch` | log matching | 3 | `all` | state | 5 |
//! | `ReadUnconfirmed` | linearizable reads | 3 | `all` | stale | – |
//! | `ReadFromFollower` | linearizable reads | 3 | `all` | stale | – |
//!
//! Must not know: the inside of a server, except to decide whether the next fault is due.
//!
//! Reading order: [`plan`], [`agenda`], [`links`], [`heard`], [`machine`], [`person`], [`tracing`], [`world`], [`history`], [`drafts`], [`checker`],
//! [`coverage`], [`shrink`], [`year`].

mod agenda;

pub mod plan;

mod links;

mod heard;

mod machine;

mod person;

pub mod history;

mod drafts;

pub mod checker;

pub mod trace;

mod tracing;

mod world;

pub mod coverage;

pub mod shrink;

pub mod year;

pub(crate) mod time;

pub mod command;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub use agenda::{Host, Micros, SECOND};
use checker::Violation;
use plan::Plan;
use trace::Detail;
use world::World;
pub(crate) use world::sites::Simulation;

use roundtable::server::Design;
use roundtable::server::election::ElectionKind;
#[cfg(any(test, feature = "planted-faults"))]
use roundtable::server::planted::Planted;
use roundtable::trace::TraceEvent;

/// The kinds of faults that may happen.
#[expect(clippy::struct_excessive_bools, reason = "each is a switch of its own")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Faults {
    /// Servers crash and restart.
    pub crash: bool,
    /// Servers are paused.
    pub sleep: bool,
    /// Servers lose their disks.
    pub wipe: bool,
    /// Disks are replaced by older copies (designs with majorities).
    pub restore: bool,
    /// The network is partitioned.
    pub cut: bool,
    /// Connections are reset at random.
    pub reset: bool,
    /// Datagrams are lost and duplicated.
    pub udp: bool,
    /// Syncs are slow. Stores of old messages are slow or full, and lose blocks.
    pub disk: bool,
    /// Clients crash and leave.
    pub client: bool,
    /// An operator removes voters and adds them again (design `raft`).
    pub member: bool,
}

impl Faults {
    /// All kinds.
    pub const ALL: Self = Self::each(true);
    /// No kind.
    pub const NONE: Self = Self::each(false);

    const fn each(on: bool) -> Self {
        Self {
            crash: on,
            sleep: on,
            wipe: on,
            restore: on,
            cut: on,
            reset: on,
            udp: on,
            disk: on,
            client: on,
            member: on,
        }
    }

    /// The names of the kinds, for [`parse`](Self::parse).
    pub const NAMES: &str = "crash,sleep,wipe,restore,cut,reset,udp,disk,client,member";

    /// Parses kinds that are separated by commas; also `all` and `none`. The error is the first unknown word.
    pub fn parse(list: &str) -> Result<Self, String> {
        let mut faults = Self::NONE;
        for word in list.split(',').map(str::trim) {
            match word {
                "all" => faults = Self::ALL,
                "none" | "" => {}
                "crash" => faults.crash = true,
                "sleep" => faults.sleep = true,
                "wipe" => faults.wipe = true,
                "restore" => faults.restore = true,
                "cut" => faults.cut = true,
                "reset" => faults.reset = true,
                "udp" => faults.udp = true,
                "disk" => faults.disk = true,
                "client" => faults.client = true,
                "member" => faults.member = true,
                _ => return Err(word.into()),
            }
        }
        Ok(faults)
    }
}

/// The settings of a run besides its seed.
#[derive(Clone, Debug)]
pub struct Options {
    /// The servers' design.
    pub design: Design,
    /// The number of servers; chosen by the seed if absent.
    pub nodes: Option<usize>,
    /// The kinds of faults.
    pub faults: Faults,
    /// Faults stop after this many events; 0 means that the plan decides.
    pub steps: u64,
    /// The election algorithm.
    pub election: ElectionKind,
    /// The faults of the plan that happen, by number from 0; all if absent.
    pub keep: Option<Vec<usize>>,
    /// The longest time with faults; the plan decides if absent.
    pub lasts: Option<Micros>,
    /// Makes the run one of many days, with a plan of its own.
    pub year: Option<year::Year>,
    /// How much of the run is recorded.
    pub detail: Detail,
    /// Whether the servers write traces.
    pub traced: bool,
    /// The deliberate fault in the servers.
    #[cfg(any(test, feature = "planted-faults"))]
    pub planted: Option<Planted>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            design: Design::Ring,
            nodes: None,
            faults: Faults::ALL,
            steps: 0,
            election: ElectionKind::default(),
            keep: None,
            lasts: None,
            year: None,
            detail: Detail::Off,
            traced: false,
            #[cfg(any(test, feature = "planted-faults"))]
            planted: None,
        }
    }
}

/// Events that must have happened in a batch of seeds with [`Faults::ALL`]; otherwise it [did not test enough](coverage).
pub const EXPECTED: [&str; 20] = [
    "crash",
    "lost tail",
    "wipe",
    "sleep",
    "split",
    "isolation",
    "one-way cut",
    "flapping link",
    "reset",
    "reset during history",
    "connection timed out",
    "datagram lost",
    "datagram doubled",
    "slow sync",
    "client crash",
    "client quit",
    "client resumed",
    "message resent",
    "message repeated",
    "history read again",
];

/// Further required events in a design that makes snapshots.
pub const EXPECTED_SNAPSHOTS: [&str; 4] =
    ["snapshot", "snapshot recovered", "snapshot installed", "snapshot damaged"];

/// Further required events in a design with a store of old messages.
const EXPECTED_BLOCKS: [&str; 10] = [
    "block saved",
    "block not saved",
    "block read",
    "block removed",
    "block lost",
    "block damaged",
    "block healed",
    "blocks installed",
    "blocks forgotten",
    "old message deleted",
];

/// Further required events in a design in which messages can be changed.
const EXPECTED_CHANGES: [&str; 6] =
    ["edit", "reaction", "reaction removed", "reply", "reply deleted", "change resent"];

/// The result of a run.
#[derive(Debug, Default)]
pub struct Report {
    /// Its seed.
    pub seed: u64,
    /// Whether its design makes snapshots.
    pub makes_snapshots: bool,
    /// The first violated guarantee.
    pub violation: Option<Violation>,
    /// How often each fault and each other required event happened.
    pub counters: BTreeMap<&'static str, u64>,
    /// How many messages were acknowledged.
    pub acked: u64,
    /// How many events there were.
    pub events: u64,
    /// The virtual time at the end.
    pub lasted: Micros,
    /// What the servers stored, by month; empty unless the run is a [`year`].
    pub months: String,
    /// The recorded lines.
    pub trace: Vec<String>,
    /// The servers' traces, in the order of virtual time.
    pub traced: Vec<TraceEvent>,
}

/// Runs the plan of `seed`, as modified by `options`.
pub fn run_seed(seed: u64, options: &Options) -> Report {
    run_plan(seed, Plan::draw(seed, options), options)
}

/// Runs `plan` with the random numbers of `seed`.
pub fn run_plan(seed: u64, plan: Plan, options: &Options) -> Report {
    #[cfg(any(test, feature = "planted-faults"))]
    roundtable::server::planted::plant(options.planted);
    World::new(seed, plan, options).run()
}
