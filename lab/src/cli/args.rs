//! The command-line arguments of the laboratory.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser};
use roundtable::cli::args::Format;
use roundtable::domain::input::duration;
use roundtable::server::Design;

use crate::torture::fault::Fault;

const DEMO_EXAMPLES: &str = "\
The servers use a temporary folder, which is removed at the end. Exit code 1 if a guarantee was
violated, or if the demo was stopped.

Examples:
  roundtable-lab demo
  roundtable-lab demo --design raft";

const CLASSROOM_EXAMPLES: &str = "\
Everything runs on this machine, in a temporary folder that is removed at the end. Other machines
reach only the voting page, and only with --vote-listen.

Examples:
  roundtable-lab classroom
  roundtable-lab classroom --design raft --nodes 5
  roundtable-lab classroom --vote-listen 0.0.0.0:7101";

const TORTURE_EXAMPLES: &str = "\
Injects one fault at a time. The next fault starts when the cluster has recovered. Everything runs
on this machine, in a temporary folder that is removed at the end. After a violation, the folder is
kept and the exit code is 1.

Examples:
  roundtable-lab torture --design raft --for 5m
  roundtable-lab torture --faults kill,pause --seed 7 --nodes 5";

const COMPARE_EXAMPLES: &str = "\
Runs real servers on this machine, one design after another, about 40 s each. Use a release build.

Examples:
  roundtable-lab compare
  roundtable-lab compare --designs sequencer,raft --nodes 5 --svg figures.svg
  roundtable-lab compare --format json | jq '.[].throughput'";

/// Roundtable's laboratory: demos, fault injection, simulation and benchmarks.
#[derive(Debug, Parser)]
#[command(
    name = "roundtable-lab",
    version,
    about,
    after_help = "It also has each command of roundtable, such as server."
)]
#[command(
    disable_help_subcommand = true,
    subcommand_required = true,
    arg_required_else_help = true
)]
pub struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub command: Subcommand,
}

/// What the program can do.
#[derive(Debug, clap::Subcommand)]
pub enum Subcommand {
    /// Show a failover: three real servers, two clients, no typing
    #[command(after_help = DEMO_EXAMPLES)]
    Demo(DemoArgs),
    /// Run a cluster for a lesson: a live diagram in the browser, with buttons that break servers
    #[command(after_help = CLASSROOM_EXAMPLES)]
    Classroom(ClassroomArgs),
    /// Inject faults into real servers under load, and check the guarantees
    #[command(after_help = TORTURE_EXAMPLES)]
    Torture(TortureArgs),
    /// Measure the designs side by side, under the same load and the same faults
    #[command(after_help = COMPARE_EXAMPLES)]
    Compare(CompareArgs),
    /// Measure throughput, latency and cost, next to the limits of the machine
    #[command(after_help = super::bench::EXAMPLES)]
    Bench(super::bench::BenchArgs),
    /// Simulate clusters with faults inside this process, and check the guarantees
    Sim(crate::sim::command::SimArgs),
    /// Hold the servers to a model of the chat, with random histories
    Model(Box<crate::model::command::ModelArgs>),
    /// Merge and draw the traces that servers wrote with --trace
    Trace(crate::trace::command::TraceArgs),
}

/// The options of `roundtable-lab demo`.
#[derive(Args, Clone, Debug)]
pub struct DemoArgs {
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t = Design::Ring)]
    pub design: Design,
}

/// The options of `roundtable-lab classroom`.
#[derive(Args, Clone, Debug)]
pub struct ClassroomArgs {
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t = Design::Ring)]
    pub design: Design,
    /// Number of servers
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=5))]
    pub nodes: u8,
    /// Port of the pages on 127.0.0.1; 0 for a free one
    #[arg(long, default_value_t = 7100)]
    pub port: u16,
    /// Also serve the voting page here, for the devices of the class, such as 0.0.0.0:7101
    #[arg(long, value_name = "IP:PORT")]
    pub vote_listen: Option<SocketAddr>,
}

/// The options of `roundtable-lab torture`.
#[derive(Args, Clone, Debug)]
pub struct TortureArgs {
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t = Design::Ring)]
    pub design: Design,
    /// Duration of the faults: 90s, 5m
    #[arg(long = "for", value_name = "TIME", default_value = "60s", value_parser = duration)]
    pub lasts: Duration,
    /// Number of servers
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: u8,
    /// Number of clients
    #[arg(long, value_name = "COUNT", default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=200))]
    pub clients: u16,
    /// Average time between two messages of a client
    #[arg(long, value_name = "MS", default_value_t = 40, value_parser = clap::value_parser!(u64).range(1..))]
    pub pause_ms: u64,
    /// Faults to inject [default: all that the design tolerates]
    #[arg(long, value_name = "FAULT,…", value_enum, value_delimiter = ',')]
    pub faults: Option<Vec<Fault>>,
    /// Seed for the choice of faults [default: random; it is printed]
    #[arg(long)]
    pub seed: Option<u64>,
    /// Fault to inject into the servers' code; see the documentation of `server::planted`
    #[cfg(feature = "planted-faults")]
    #[arg(long)]
    pub plant: Option<String>,
}

/// The options of `roundtable-lab compare`.
#[derive(Args, Clone, Debug)]
pub struct CompareArgs {
    /// Designs to compare
    #[arg(long, value_name = "DESIGN,…", value_delimiter = ',', default_values_t = Design::ALL)]
    pub designs: Vec<Design>,
    /// Number of servers
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=9))]
    pub nodes: u8,
    /// Number of clients
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=200))]
    pub clients: u16,
    /// Duration of each measurement, at light load and at full load
    #[arg(long = "for", value_name = "TIME", default_value = "8s", value_parser = duration)]
    pub phase: Duration,
    /// Number of leader crashes and of partitions; the median is reported
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=99))]
    pub rounds: u8,
    /// Also draw the figures into FILE
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
}
