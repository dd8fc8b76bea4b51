//! `roundtable-lab bench growth`: [measures](crate::bench::growth) how the cost grows, prints tables, and draws them.

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::bench::Show;
use super::files::Prepared;
use crate::bench::growth::table::Growth;
use crate::bench::growth::{self, Axis, GrowthSettings, plot};
use roundtable::cli::args::Format;
use roundtable::cli::{Outcome, complain, interrupted};
use roundtable::domain::input::duration;
use roundtable::error::StartError;
use roundtable::server::Design;
use roundtable::show;

/// How long a row is measured by default.
const ROW: Duration = Duration::from_secs(3);
/// The same with `--quick`.
const QUICK_ROW: Duration = Duration::from_secs(1);

/// The examples below the help.
pub(super) const EXAMPLES: &str = "\
Starts servers for each row, in a temporary folder (under TMPDIR) that is removed at the end.
Use a release build and an idle machine. Exit code 1 if a message was lost or delivered twice.

Examples:
  roundtable-lab bench growth                                everything, about five minutes
  roundtable-lab bench growth --only servers --design raft
  roundtable-lab bench growth --only history --history-max 10000000
  roundtable-lab bench growth --quick --into /tmp
  roundtable-lab bench growth --format json | jq '.axes[0].rows'";

/// The options of `roundtable-lab bench growth`.
#[derive(Args, Clone, Debug)]
pub struct GrowthArgs {
    /// What grows: members, rooms, servers, size, history [default: each in turn]
    #[arg(long, value_name = "AXIS,…", value_enum, value_delimiter = ',')]
    #[arg(hide_possible_values = true)]
    pub only: Vec<Axis>,
    /// Design to run: ring, sequencer or raft
    #[arg(long, default_value_t = Design::Ring)]
    pub design: Design,
    /// Duration of each row [default: 3s; 1s with --quick]
    #[arg(long = "for", value_name = "TIME", value_parser = duration)]
    pub lasts: Option<Duration>,
    /// Measure only the first rows of each axis, as a quick check
    #[arg(long)]
    pub quick: bool,
    /// Maximum number of messages on disk; each row has a tenth of the one before, down to 1,000
    #[arg(long, value_name = "COUNT", default_value_t = growth::HISTORY_MAX)]
    #[arg(value_parser = clap::value_parser!(u64).range(1000..=1_000_000_000))]
    pub history_max: u64,
    /// Also write the tables to DIR/growth.txt and the chart to DIR/growth.svg
    #[arg(long, value_name = "DIR")]
    pub into: Option<PathBuf>,
    /// Output format: text or json
    #[arg(long, value_enum, default_value_t, hide_possible_values = true)]
    pub format: Format,
}

/// Measures and prints. Fails if a guarantee was violated, or if the user stopped it.
pub(super) fn run(args: &GrowthArgs) -> Result<Outcome, StartError> {
    let settings = settings_of(args)?;
    let stopping = interrupted()?;
    let files = match &args.into {
        None => None,
        Some(folder) => Some((
            Prepared::new(&folder.join("growth.txt"))?,
            Prepared::new(&folder.join("growth.svg"))?,
        )),
    };
    let terminal = std::io::stderr().is_terminal();
    let mut shown = Show::new(terminal, args.format == Format::Text);
    let measured = growth::run(&settings, &stopping, &mut |progress| shown.tell(progress));
    shown.clear();
    let Some(growth) = measured? else {
        complain(&"stopped; all servers have ended");
        return Ok(Outcome::Failed);
    };
    match args.format {
        Format::Text => show!("{}{}", if terminal { "" } else { "\n" }, growth.text()),
        Format::Json => show!("{}\n", growth.json()),
    }
    if let Some(doubt) = growth.doubt() {
        complain(&doubt);
    }
    if !growth.is_kept() {
        let Growth { lost, twice, unanswered, .. } = growth;
        complain(&format!(
            "{lost} messages were lost, {twice} delivered twice, {unanswered} not acknowledged"
        ));
        return Ok(Outcome::Failed);
    }
    if let Some((text, picture)) = files {
        text.fill(Ok(growth.text()))?;
        picture.fill(plot::svg(&growth, &title(&growth)))?;
    }
    Ok(Outcome::Done)
}

fn settings_of(args: &GrowthArgs) -> Result<GrowthSettings, StartError> {
    let mut axes = if args.only.is_empty() { Axis::ALL.to_vec() } else { args.only.clone() };
    axes.dedup();
    let lasts = args.lasts.unwrap_or(if args.quick { QUICK_ROW } else { ROW });
    if lasts.is_zero() {
        return Err(StartError::Usage("--for must be more than 0".into()));
    }
    let (design, quick, history_max) = (args.design, args.quick, args.history_max);
    Ok(GrowthSettings { design, axes, lasts, quick, history_max })
}

/// The title of the picture.
fn title(growth: &Growth) -> String {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let cores = roundtable::cli::render::counted(cores as u64, "core");
    format!("Cost per unit: design {}, servers and clients share {cores}", growth.design)
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::args::{Cli, Subcommand};
    use crate::cli::bench::BenchCommand;

    fn settings(words: &[&str]) -> Result<GrowthSettings, String> {
        let cli = Cli::try_parse_from(["roundtable", "bench", "growth"].iter().chain(words));
        match cli.map_err(|error| error.to_string())?.command {
            Subcommand::Bench(args) => match args.command {
                Some(BenchCommand::Growth(args)) => {
                    settings_of(&args).map_err(|error| error.to_string())
                }
                _ => panic!("no growth"),
            },
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn everything_grows_unless_something_is_named() {
        let all = settings(&[]).unwrap();
        assert_eq!((all.axes, all.lasts, all.quick), (Axis::ALL.to_vec(), ROW, false));
        assert_eq!(all.history_max, 1_000_000);
        let some = settings(&["--only", "size,rooms", "--quick", "--design", "raft"]).unwrap();
        assert_eq!((some.axes, some.lasts), (vec![Axis::Size, Axis::Rooms], QUICK_ROW));
        assert_eq!(some.design, Design::Raft);
        assert_eq!(settings(&["--quick", "--for", "2s"]).unwrap().lasts, Duration::from_secs(2));
    }

    #[test]
    fn what_makes_no_sense_is_said() {
        let table = [
            (&["--for", "0s"][..], "more than 0"),
            (&["--only", "hair"], "members"),
            (&["--history-max", "10"], "1000"),
            (&["fan-out"], "fan-out"),
        ];
        for (words, wanted) in table {
            let complaint = settings(words).unwrap_err();
            assert!(complaint.contains(wanted), "{words:?}: {complaint}");
        }
    }
}
