//! `roundtable-lab bench history`: [measures](crate::bench::history) servers with millions of messages, and prints tables.

use std::cell::RefCell;
use std::io::IsTerminal as _;
use std::path::PathBuf;

use clap::Args;

use super::bench::Show;
use crate::bench::history;
use roundtable::cli::{Outcome, complain, interrupted};
use roundtable::error::StartError;
use roundtable::show;

/// The examples below the help.
pub(super) const EXAMPLES: &str = "\
Starts servers of the design raft in a temporary folder (under TMPDIR) that is removed at the end.
It needs 3 GB for 10 million messages. Use a release build and an idle machine.
Exit code 1 if an answer was wrong; a missed goal is only marked.

Examples:
  roundtable-lab bench history                               everything, about ten minutes
  roundtable-lab bench history --messages 100000,300000";

/// The options of `roundtable-lab bench history`.
#[derive(Args, Clone, Debug)]
pub struct HistoryArgs {
    /// Numbers of stored messages at which to measure; a wiped server fetches the first
    #[arg(long, value_name = "COUNT,…", value_delimiter = ',', default_value = "1000000,10000000")]
    #[arg(value_parser = clap::value_parser!(u32).range(1000..=1_000_000_000))]
    messages: Vec<u32>,
    /// Number of requests of each kind
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    samples: u16,
    /// Only compare the index and the searches with those of another build of roundtable
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
}

/// Measures and prints. Fails if an answer was wrong, or if the user stopped it.
pub(super) fn run(args: &HistoryArgs) -> Result<Outcome, StartError> {
    if !args.messages.is_sorted_by(|a, b| a < b) {
        return Err(StartError::Usage("the numbers in --messages must ascend".into()));
    }
    let stopping = interrupted()?;
    let shown = RefCell::new(Show::new(std::io::stderr().is_terminal(), true));
    let mut print = |table: String| {
        shown.borrow().clear();
        show!("\n{table}\n");
    };
    let tell = &mut |progress: &_| shown.borrow_mut().tell(progress);
    let is_done = history::run(
        &args.messages,
        args.samples.into(),
        args.against.as_deref(),
        &stopping,
        tell,
        &mut print,
    );
    shown.borrow().clear();
    if is_done? {
        return Ok(Outcome::Done);
    }
    complain(&"stopped; all servers have ended");
    Ok(Outcome::Failed)
}
