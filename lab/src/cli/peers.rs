//! `roundtable-lab bench peers` and `bench team`: [other programs](crate::bench::peers), and [a team's load](crate::bench::team).

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};

use super::bench::Show;
use crate::bench::watch::{Halt, Watch};
use crate::bench::{crowd, peers, team};
use roundtable::cli::{Outcome, complain, interrupted};
use roundtable::domain::input::duration;
use roundtable::error::StartError;
use roundtable::network::tls::Trust;
use roundtable::show;

const PEERS_EXAMPLES: &str = "\
Needs Debian's redis-server, nats-server, etcd-server and inspircd; it skips those that are missing.
Use a release build and an idle machine. Exit code 1 if a message was lost, repeated or not
acknowledged; a missed goal is only marked.

Examples:
  roundtable-lab bench peers                               everything, about eight minutes
  roundtable-lab bench peers writes-64 room-10 --pairs 3";

const TEAM_EXAMPLES: &str = "\
Use a release build and an idle machine. Exit code 1 if a message was lost, repeated or not acknowledged.

Examples:
  roundtable-lab bench team                                all parts, about a quarter of an hour
  roundtable-lab bench team --crowd 8000                   only the logins and the failover of one crowd
  roundtable-lab bench team --people 200 --every 5s";

/// The commands.
#[derive(Clone, Debug, Subcommand)]
pub enum Comparison {
    /// Run Roundtable in turn with Redis, NATS, JetStream, etcd and InspIRCd, and print the ratios
    #[command(after_help = PEERS_EXAMPLES)]
    Peers(PeersArgs),
    /// Measure the delay for people with accounts, WebSocket and TLS, and how many a cluster carries
    #[command(after_help = TEAM_EXAMPLES)]
    Team(TeamArgs),
    /// Hold some sockets for `bench team`, which starts this
    #[command(hide = true)]
    Relay { trust: Trust },
}

/// The options of `roundtable-lab bench peers`.
#[derive(Args, Clone, Debug)]
pub struct PeersArgs {
    /// Loads to run [default: all]
    #[arg(value_name = "LOAD", value_parser = PossibleValuesParser::new(peers::LOADS.map(|load| load.name)))]
    loads: Vec<String>,
    /// Number of runs of each program under each load
    #[arg(long, value_name = "COUNT", default_value_t = 5, value_parser = clap::value_parser!(u8).range(1..))]
    pairs: u8,
    /// Duration of each run
    #[arg(long = "for", value_name = "TIME", default_value = "2s", value_parser = some_time)]
    lasts: Duration,
    /// Another build of roundtable to measure
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
}

/// The options of `roundtable-lab bench team`.
#[derive(Args, Clone, Debug)]
pub struct TeamArgs {
    /// Numbers of people, each a multiple of 50; the first that misses the goal ends the measurement [default: 1000 to 16000]
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', value_parser = people)]
    people: Vec<usize>,
    /// Sizes of the crowds whose leader is killed. With any of --people, --crowd and --looking, the other parts are left out [default: 800,8000]
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', value_parser = crowd_size)]
    crowd: Vec<usize>,
    /// Numbers of people of whom one in four is looking [default: 8000]
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', value_parser = crowd_size)]
    looking: Vec<usize>,
    /// What happens to those, one row each
    #[arg(long, value_delimiter = ',', default_value = "idle,steady,killed,hangs,rolling")]
    events: Vec<team::Event>,
    /// Give those no history and no conversations, and change no account. Otherwise they are a company
    #[arg(long)]
    tidy: bool,
    /// Measure each number of --people again with this many bots in Socket Mode
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    bots: u8,
    /// Mean time between two messages of a person in a crowd
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = some_time)]
    crowd_every: Duration,
    /// Mean time between two messages of a person
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = some_time)]
    every: Duration,
    /// Duration of each measurement
    #[arg(long = "for", value_name = "TIME", default_value = "20s", value_parser = some_time)]
    lasts: Duration,
    /// Number of servers
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(3..=9))]
    nodes: u8,
    /// Number of processes for the load of --crowd and --looking; more are started if the limit of open files requires it
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=16))]
    processes: u8,
    /// Another build of roundtable to measure
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
}

fn some_time(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    if time.is_zero() { Err("it must be more than 0".into()) } else { Ok(time) }
}

fn people(text: &str) -> Result<usize, String> {
    people_up_to(team::PEOPLE_MAX, text)
}

fn crowd_size(text: &str) -> Result<usize, String> {
    people_up_to(team::CROWD_MAX, text)
}

fn people_up_to(most: usize, text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count: &usize| count.is_multiple_of(team::MEMBERS));
    let count = count.filter(|count| (1..=most).contains(count));
    count.ok_or_else(|| format!("expected a multiple of {}, up to {most}", team::MEMBERS))
}

/// Measures and prints. Fails if a guarantee was violated, or if the user stopped it.
pub(super) fn run(command: Comparison) -> Result<Outcome, StartError> {
    let stopping = interrupted()?;
    let mut shown = Show::new(std::io::stderr().is_terminal(), true);
    let tell = &mut |progress: &_| shown.tell(progress);
    let table = match command {
        // The first process reports whatever ends a relay.
        Comparison::Relay { trust } => {
            return Ok(crowd::relay::run(trust).map_or(Outcome::Failed, |()| Outcome::Done));
        }
        Comparison::Peers(PeersArgs { loads, pairs, lasts, program }) => {
            let settings = peers::Settings { only: loads, pairs: pairs.into(), lasts, program };
            peers::run(&settings, &mut Watch::new("peers", &stopping, tell))
        }
        Comparison::Team(TeamArgs {
            people,
            crowd,
            crowd_every,
            looking,
            events,
            tidy,
            bots,
            every,
            lasts,
            nodes,
            processes,
            program,
        }) => {
            let (people, crowds, looking) =
                if looking.is_empty() && people.is_empty() && crowd.is_empty() {
                    (vec![1000, 2000, 4000, 8000, 12_000, 16_000], vec![800, 8000], vec![8000])
                } else {
                    (people, crowd, looking)
                };
            let settings = team::Settings {
                people,
                every,
                crowds,
                crowd_every,
                looking,
                events,
                is_company: !tidy,
                bots: bots.into(),
                lasts,
                servers: nodes.into(),
                processes: processes.into(),
                program,
            };
            team::run(&settings, &mut Watch::new("team", &stopping, tell))
        }
    };
    shown.clear();
    match table {
        Ok(table) => {
            show!("\n{table}");
            Ok(Outcome::Done)
        }
        Err(Halt::Failed(error)) => Err(error),
        Err(Halt::Stopped) => {
            complain(&"stopped; all servers have ended");
            Ok(Outcome::Failed)
        }
    }
}
