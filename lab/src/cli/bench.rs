//! `roundtable-lab bench`: runs the [measurements](mod@crate::bench), shows their progress, and prints the tables.

use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use clap::{Args, Subcommand};

use super::growth::GrowthArgs;
use crate::bench::figures::{Figures, table};
use crate::bench::{self, BenchSettings, Progress, Servers, Workload, Writes};
use roundtable::cli::args::Format;
use roundtable::cli::{Outcome, complain, interrupted};
use roundtable::config::{check_address, listed};
use roundtable::domain::input::duration;
use roundtable::error::StartError;
use roundtable::server::Design;

/// The width of the progress bar, in characters.
const BAR: usize = 24;
/// A server remembers this many message ids per session.
const WINDOW_MAX: u32 = 1024;

/// The examples below the help.
pub(super) const EXAMPLES: &str = "\
Starts servers for each workload, in a temporary folder (under TMPDIR) that is removed at the end.
Use a release build and an idle machine. Exit code 1 if a message was lost or delivered twice.

Examples:
  roundtable-lab bench                                         everything, for about a minute
  roundtable-lab bench fan-out --members 1000 --senders 1
  roundtable-lab bench writes --design raft --writes 1x1,16x1,64x1,256x1,1x256
  roundtable-lab bench failover --design raft --nodes 5 --rounds 20
  roundtable-lab bench latency --connect 10.0.0.1:7001,10.0.0.2:7001
  roundtable-lab bench fan-out --format json | jq '.[].cpu_s_per_million'
  roundtable-lab bench growth --help                           how cost grows, as tables and a chart";

/// What else `roundtable-lab bench` can do.
#[derive(Clone, Debug, Subcommand)]
pub enum BenchCommand {
    /// Measure how cost grows with members, rooms, servers, message size and history: tables and a chart
    #[command(after_help = super::growth::EXAMPLES)]
    Growth(GrowthArgs),
    /// Measure memory, start, disk, reading, search and catch-up with millions of messages
    #[command(after_help = super::history::EXAMPLES)]
    History(super::history::HistoryArgs),
    /// `peers` and `team`.
    #[command(flatten)]
    Comparison(super::peers::Comparison),
}

/// The options of `roundtable-lab bench`.
#[derive(Args, Clone, Debug)]
#[command(args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
pub struct BenchArgs {
    /// Something else than workloads.
    #[command(subcommand)]
    pub command: Option<BenchCommand>,
    /// Workloads to run: fan-out, latency, writes, idle, failover [default: all, in turn]
    #[arg(value_name = "WORKLOAD", value_enum, hide_possible_values = true)]
    pub workloads: Vec<Workload>,
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t = Design::Ring)]
    pub design: Design,
    /// Number of servers [default: 1; 3 for writes and failover]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..=9))]
    pub nodes: Option<u8>,
    /// Duration of each workload: 5s, 1m
    #[arg(long = "for", value_name = "TIME", default_value = "5s", value_parser = duration)]
    pub lasts: Duration,
    /// Measure running servers of any design instead of starting some; skips failover. The rooms bench-… remain on them
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', conflicts_with = "nodes")]
    pub connect: Option<Vec<String>>,
    /// Process ids of these servers, if they run on this machine: to measure CPU time and memory
    #[arg(long, value_name = "PID,…", value_delimiter = ',', requires = "connect")]
    pub pids: Vec<u32>,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
    /// Size of a message's text, in bytes
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = clap::value_parser!(u32).range(bench::TEXT_BYTES_MIN as i64..=1 << 19))]
    pub text_bytes: u32,
    /// Number of rooms
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(help_heading = "Fan-out and latency")]
    pub rooms: u16,
    /// Number of members per room [default: 100; 10 for latency]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(help_heading = "Fan-out and latency")]
    pub members: Option<u16>,
    /// Number of senders per room
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(help_heading = "Fan-out and latency")]
    pub senders: u16,
    /// Fan-out: maximum number of unacknowledged messages per sender
    #[arg(long, value_name = "COUNT", default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=i64::from(WINDOW_MAX)))]
    #[arg(help_heading = "Fan-out and latency")]
    pub window: u32,
    /// Latency: messages per second, in total
    #[arg(long, value_name = "COUNT", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    #[arg(help_heading = "Fan-out and latency")]
    pub rate: u32,
    /// Writes: number of clients x unacknowledged messages of each
    #[arg(
        long,
        value_name = "CLIENTSxWINDOW,…",
        value_delimiter = ',',
        default_value = "1x1,64x1,1x256"
    )]
    #[arg(value_parser = parse_writes, help_heading = "Other workloads")]
    pub writes: Vec<Writes>,
    /// Idle: number of connections
    #[arg(long, value_name = "COUNT", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    #[arg(help_heading = "Other workloads")]
    pub connections: u32,
    /// Failover: number of leader crashes
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=1000))]
    #[arg(help_heading = "Other workloads")]
    pub rounds: u16,
}

/// Parses `64x1`.
fn parse_writes(text: &str) -> Result<Writes, String> {
    let wrong = || {
        format!("{text:?} is not CLIENTSxWINDOW, such as 64x1, with at most {WINDOW_MAX} as window")
    };
    let (clients, window) = text.split_once(['x', '×']).ok_or_else(wrong)?;
    let (clients, window) = (clients.parse::<u16>(), window.parse::<u32>());
    match (clients, window) {
        (Ok(clients @ 1..), Ok(window @ 1..=WINDOW_MAX)) => {
            Ok(Writes { clients: clients.into(), window })
        }
        _ => Err(wrong()),
    }
}

/// Measures and prints. Fails if a guarantee was violated, or if the user stopped it.
pub fn run(args: &BenchArgs) -> Result<Outcome, StartError> {
    match &args.command {
        Some(BenchCommand::Growth(args)) => return super::growth::run(args),
        Some(BenchCommand::History(args)) => return super::history::run(args),
        Some(BenchCommand::Comparison(command)) => return super::peers::run(command.clone()),
        None => {}
    }
    let settings = settings_of(args)?;
    let stopping = interrupted()?;
    let terminal = std::io::stderr().is_terminal();
    let mut show = Show::new(terminal, args.format == Format::Text);
    let measured = bench::run(&settings, &stopping, &mut |progress| show.tell(progress));
    show.clear();
    let Some(all) = measured? else {
        complain(&"stopped; all servers have ended");
        return Ok(Outcome::Failed);
    };
    let text = match args.format {
        Format::Text => format!("{}{}", if terminal { "" } else { "\n" }, table(&all)),
        // Cannot fail: all keys are strings.
        Format::Json => serde_json::to_string(&all).unwrap_or_default() + "\n",
    };
    let _ = std::io::stdout().write_all(text.as_bytes());
    let broken = all.iter().find(|figures| !figures.is_kept());
    Ok(match broken {
        None => Outcome::Done,
        Some(Figures { workload, lost, twice, unanswered, .. }) => {
            complain(&format!(
                "{workload}: {lost} messages were lost, {twice} delivered twice, {unanswered} not acknowledged"
            ));
            Outcome::Failed
        }
    })
}

fn settings_of(args: &BenchArgs) -> Result<BenchSettings, StartError> {
    let connect = listed(args.connect.as_deref().unwrap_or_default());
    connect.iter().try_for_each(|address| check_address("--connect", address).map(drop))?;
    let servers = if connect.is_empty() {
        Servers::Own { design: args.design, nodes: args.nodes.map(usize::from) }
    } else {
        Servers::Given { connect, pids: args.pids.clone() }
    };
    let all = args.workloads.is_empty();
    let mut workloads = if all { Workload::ALL.to_vec() } else { args.workloads.clone() };
    workloads.dedup();
    if let Some(why) = no_failover(&servers)
        && workloads.contains(&Workload::Failover)
    {
        if !all {
            return Err(StartError::Usage(why));
        }
        workloads.retain(|workload| *workload != Workload::Failover);
        complain(&format!("without failover: {why}"));
    }
    if usize::from(args.rooms) * usize::from(args.senders) > bench::SENDERS_MAX {
        return Err(StartError::Usage(format!(
            "at most {} clients can send at once; reduce --rooms or --senders",
            bench::SENDERS_MAX
        )));
    }
    if args.lasts.is_zero() {
        return Err(StartError::Usage("--for must be more than 0".into()));
    }
    Ok(BenchSettings {
        workloads,
        servers,
        lasts: args.lasts,
        rooms: args.rooms.into(),
        members: args.members.map(usize::from),
        senders: args.senders.into(),
        window: args.window,
        rate: args.rate,
        text_bytes: args.text_bytes as usize,
        writes: args.writes.clone(),
        connections: args.connections as usize,
        rounds: args.rounds.into(),
    })
}

/// The reason why no leader can be killed, if there is one.
fn no_failover(servers: &Servers) -> Option<String> {
    match servers {
        Servers::Given { .. } => Some("the servers in --connect are not killed".into()),
        Servers::Own { design, nodes } => {
            let least = if *design == Design::Ring { 2 } else { 3 };
            let too_few = nodes.is_some_and(|nodes| nodes < least);
            too_few.then(|| {
                format!(
                    "the design {design} needs {least} servers to survive a crash; raise --nodes"
                )
            })
        }
    }
}

/// Shows the progress: a bar on a terminal, otherwise one line per step.
pub(super) struct Show {
    bar: bool,
    lines: bool,
    last: String,
}

impl Show {
    /// With `terminal` it draws a bar. Otherwise it prints lines, but only for `people`: a program that reads the figures does not need
    /// them.
    pub(super) fn new(terminal: bool, people: bool) -> Self {
        Self { bar: terminal, lines: people, last: String::new() }
    }

    /// Shows new progress.
    pub(super) fn tell(&mut self, progress: &Progress) {
        let Progress { what, step, done, text } = progress;
        let mut out = std::io::stderr();
        if self.bar {
            let bar =
                (1..=BAR).map(|part| if part as f64 <= done * BAR as f64 { '█' } else { '·' });
            let bar: String = bar.collect();
            let _ = write!(out, "\r\x1b[K{what:<9} {bar}  {step}");
            let _ = if text.is_empty() { Ok(()) } else { write!(out, ": {text}") };
            let _ = out.flush();
        } else if self.lines {
            let line = format!("{what:<9} {step}");
            if line != self.last {
                let _ = writeln!(out, "{line}");
                self.last = line;
            }
        }
    }

    /// Removes the bar.
    pub(super) fn clear(&self) {
        if self.bar {
            let _ = write!(std::io::stderr(), "\r\x1b[K");
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::args::{Cli, Subcommand};

    fn settings(words: &[&str]) -> Result<BenchSettings, String> {
        let cli = Cli::try_parse_from(["roundtable", "bench"].iter().chain(words));
        match cli.map_err(|error| error.to_string())?.command {
            Subcommand::Bench(args) => settings_of(&args).map_err(|error| error.to_string()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn everything_is_measured_unless_something_is_named() {
        let all = settings(&[]).unwrap();
        assert_eq!(all.workloads, Workload::ALL);
        assert!(matches!(all.servers, Servers::Own { design: Design::Ring, nodes: None }));
        assert_eq!((all.lasts, all.window, all.rate), (Duration::from_secs(5), 64, 1000));
        assert_eq!(all.writes[1], Writes { clients: 64, window: 1 });
        let some = settings(&["writes", "fan-out", "--writes", "2x3"]).unwrap();
        assert_eq!(some.workloads, [Workload::Writes, Workload::FanOut]);
        assert_eq!(some.writes, [Writes { clients: 2, window: 3 }]);
    }

    #[test]
    fn servers_that_run_are_not_killed() {
        let given = settings(&["--connect", "h:1,h:2", "--pids", "7"]).unwrap();
        assert!(!given.workloads.contains(&Workload::Failover));
        assert!(matches!(given.servers, Servers::Given { pids, .. } if pids == [7]));
        let alone = settings(&["--nodes", "2", "--design", "raft"]).unwrap();
        assert!(!alone.workloads.contains(&Workload::Failover));
        assert!(settings(&["--nodes", "2"]).unwrap().workloads.contains(&Workload::Failover));
    }

    #[test]
    fn what_makes_no_sense_is_said() {
        let table = [
            (&["failover", "--connect", "h:1"][..], "are not killed"),
            (&["failover", "--nodes", "2", "--design", "raft"], "needs 3 servers"),
            (&["--pids", "1"], "--connect"),
            (&["--connect", "h:1", "--nodes", "1"], "cannot be used with"),
            (&["--connect", "nowhere"], "nowhere"),
            (&["--for", "0s"], "more than 0"),
            (&["--writes", "1"], "is not CLIENTSxWINDOW"),
            (&["--writes", "0x1"], "is not CLIENTSxWINDOW"),
            (&["--writes", "1x2000"], "at most 1024"),
            (&["--rooms", "60000", "--senders", "2"], "at most 65536"),
            (&["--text-bytes", "3"], "is not in 13"),
            (&["dance"], "dance"),
        ];
        for (words, wanted) in table {
            let complaint = settings(words).unwrap_err();
            assert!(complaint.contains(wanted), "{words:?}: {complaint}");
        }
    }
}
