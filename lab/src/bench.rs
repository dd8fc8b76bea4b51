//! `roundtable-lab bench`: how fast the servers are, what that costs, and how close it is to the limit of the machine.
//!
//! ```text
//!   simulated clients, one thread ── TCP ──▶ servers: processes of their own        what is measured
//!   the same clients ─────────────── TCP ──▶ a bare loop, or fdatasync alone        what is possible
//! ```
//!
//! **The load generator is deliberately cheap**, because it shares the machine with the servers. One thread with epoll runs all clients,
//! and frames are scanned, not parsed. The figures include its CPU time; if that is near a whole core, the load generator is the
//! bottleneck. They also include the CPU time of other programs; above a few percent the results are unreliable.
//!
//! # Workloads
//!
//! | workload | load | counted events | measured time |
//! |---|---|---|---|
//! | `fan-out` | a room of 100; 10 members send messages, each with at most 64 undelivered ones | deliveries | from sending to each delivery |
//! | `latency` | a room of 10; the members take turns and send 1,000 messages per second in total, at fixed times | deliveries of messages that were due in the measured time | from the planned sending to each delivery |
//! | `writes` | clients in rooms of their own, each with a fixed number of unacknowledged messages | acknowledgements | from sending to the acknowledgement |
//! | `idle` | 10,000 clients join rooms of 50 and stay | clients | from connecting to being in the room |
//! | `failover` | a client writes at every server; the leader is killed | rounds | from the kill to the first acknowledgement of a write that was sent after it |
//!
//! Each workload starts new servers with an empty log, warms up for at most a second, is measured, and then waits for outstanding messages.
//! By default `fan-out`, `latency` and `idle` use one server, `writes` and `failover` three.
//!
//! # Figures
//!
//! * **p50 … p99.9, max**: percentiles of the times, exact to three digits (`hdrhistogram`).
//! * **of bare**: the result as a share of the machine's limit. Fan-out and joining: the rate, divided by that of a bare loop that relays
//!   frames of the same size. Latency: the bare loop's median, divided by the servers'. Writes: syncs per second, divided by what one
//!   thread per server reaches with `fdatasync` alone in the servers' folder (which `TMPDIR` chooses); one sync covers many writes.
//! * **CPU**: of all servers, in cores; **CPU s/M**: seconds per million counted events. Read from `/proc`, so only for servers on this
//!   machine, and in steps of 10 ms.
//! * **resident**: the memory of all servers at the end. With idle connections also the memory per connection.
//! * **syncs/s**: `fdatasync` calls of all servers together, as reported in STATUS.
//! * **bytes/s**: bytes received by clients, including framing, without TCP and IP.
//! * **lost, twice**: each client knows the next number that it must receive from each sender. After failover all acknowledged messages are
//!   read at every server. Any value other than zero is a failure, and sets the exit code.
//! * **load CPU, others**: CPU of the load generator, and of everything else on the machine, in cores.
//!
//! Not covered: networks. All traffic is on loopback, unless `--connect` names servers on other machines; the bare figures are still those
//! of this machine. The rooms `bench-…` stay in the logs of such servers.
//!
//! `roundtable-lab bench growth` uses the same clients to measure how the cost per unit changes as one quantity grows: [`growth`].
//! `roundtable-lab bench history` measures servers with millions of messages, `bench peers` runs them in turn with other programs
//! ([`peers`]), and `bench team` finds how many people they carry ([`team`]) and how fast these fail over ([`crowd`]).
//!
//! Reading order: [`speech`] (frames), [`dialect`] (other protocols), [`poller`], [`links`] (connections), [`gather`] (joining), [`load`] (messages), [`chat`], [`idle`],
//! [`failover`], [`bare`], [`gauge`] (CPU and memory), [`figures`], [`growth`].

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use crossbeam_channel::Receiver;
use serde::Serialize;

use roundtable::error::StartError;
use roundtable::server::Design;

mod bare;
mod bots;
mod chat;
pub(crate) mod crowd;
mod dialect;
mod failover;
pub mod figures;
mod format;
mod gather;
mod gauge;
pub mod growth;
pub(crate) mod history;
mod idle;
pub(crate) mod links;
mod load;
pub(crate) mod peers;
mod poller;
mod speech;
mod target;
pub(crate) mod team;
pub(crate) mod watch;

use figures::Figures;
use watch::{Halt, Watch};

/// The shortest text, in bytes: it contains the sender and the number of the message.
pub const TEXT_BYTES_MIN: usize = speech::TEXT_BYTES_MIN;
/// The greatest number of clients that send messages at once.
pub const SENDERS_MAX: usize = speech::SENDERS_MAX;

/// What is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Workload {
    /// Many messages to many members
    FanOut,
    /// A steady rate: how long does a message take?
    Latency,
    /// Writes, acknowledged when they are safe
    Writes,
    /// Connections that only are there
    Idle,
    /// Killed leaders
    Failover,
}

impl Workload {
    /// All of them, in the order of measuring.
    pub const ALL: [Self; 5] =
        [Self::FanOut, Self::Latency, Self::Writes, Self::Idle, Self::Failover];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::FanOut => "fan-out",
            Self::Latency => "latency",
            Self::Writes => "writes",
            Self::Idle => "idle",
            Self::Failover => "failover",
        }
    }

    /// The default number of servers.
    pub fn nodes(self) -> usize {
        match self {
            Self::FanOut | Self::Latency | Self::Idle => 1,
            Self::Writes | Self::Failover => 3,
        }
    }

    /// What is counted.
    pub fn unit(self) -> &'static str {
        match self {
            Self::FanOut | Self::Latency => "deliveries",
            Self::Writes => "writes",
            Self::Idle => "joins",
            Self::Failover => "rounds",
        }
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Which servers are measured.
#[derive(Clone, Debug)]
pub enum Servers {
    /// Servers that are started for each workload.
    Own {
        /// Their design.
        design: Design,
        /// How many; `None` for the workload's default.
        nodes: Option<usize>,
    },
    /// Servers that are running already.
    Given {
        /// Their addresses, `HOST:PORT`. Clients connect to them in turn.
        connect: Vec<String>,
        /// The process ids of those on this machine, to measure CPU time and memory.
        pids: Vec<u32>,
    },
}

/// The clients of a measurement of durable writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Writes {
    /// How many clients.
    pub clients: usize,
    /// How many unacknowledged messages each may have.
    pub window: u32,
}

/// The settings of `roundtable-lab bench`.
#[derive(Clone, Debug)]
pub struct BenchSettings {
    /// The workloads, in order.
    pub workloads: Vec<Workload>,
    /// Which servers.
    pub servers: Servers,
    /// How long each is measured, without warm-up and waiting.
    pub lasts: Duration,
    /// Fan-out and latency: the number of rooms.
    pub rooms: usize,
    /// The number of members per room; `None`: 100, and 10 for latency.
    pub members: Option<usize>,
    /// How many of them send messages, at most.
    pub senders: usize,
    /// Fan-out: how many undelivered messages each sender may have.
    pub window: u32,
    /// Latency: the number of messages per second, over all senders.
    pub rate: u32,
    /// The length of a text, at least [`TEXT_BYTES_MIN`].
    pub text_bytes: usize,
    /// Durable writes: one entry per row of the table.
    pub writes: Vec<Writes>,
    /// Idle connections.
    pub connections: usize,
    /// Failover: how often the leader is killed.
    pub rounds: usize,
}

/// The progress of a measurement.
#[derive(Clone, Debug)]
pub struct Progress {
    /// What is measured, in a word.
    pub what: &'static str,
    /// The current step.
    pub step: String,
    /// The completed part of the step, from 0 to 1.
    pub done: f64,
    /// Details, if there are any.
    pub text: String,
}

/// Measures all workloads, one after the other, and reports progress to `tell`. Returns `None` if `stop` was disconnected; then no process
/// is left running.
pub fn run(
    settings: &BenchSettings,
    stop: &Receiver<()>,
    tell: &mut dyn FnMut(&Progress),
) -> Result<Option<Vec<Figures>>, StartError> {
    let mut all = Vec::new();
    for workload in &settings.workloads {
        match measure(*workload, settings, &mut Watch::new(workload.name(), stop, tell)) {
            Ok(rows) => all.extend(rows),
            Err(Halt::Stopped) => return Ok(None),
            Err(Halt::Failed(StartError::Other(reason))) => {
                return Err(StartError::Other(format!("{workload}: {reason}")));
            }
            Err(Halt::Failed(error)) => return Err(error),
        }
    }
    Ok(Some(all))
}

fn measure(
    workload: Workload,
    settings: &BenchSettings,
    watch: &mut Watch,
) -> Result<Vec<Figures>, Halt> {
    Ok(match workload {
        Workload::FanOut => vec![chat::fan_out(settings, watch)?],
        Workload::Latency => vec![chat::latency(settings, watch)?],
        Workload::Writes => chat::writes(settings, watch)?,
        Workload::Idle => vec![idle::idle(settings, watch)?],
        Workload::Failover => vec![failover::failover(settings, watch)?],
    })
}
