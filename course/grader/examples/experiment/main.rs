//! Runs the code of one lab on real threads, and prints what it does. Unlike a server, it needs no later lab.

#![expect(clippy::disallowed_methods, reason = "it is the shell around the algorithms")]

mod framing;
mod servers;

use std::process::ExitCode;

const USAGE: &str = "\
usage: make experiment LAB=NAME [OPTIONS=NUMBER]

  framing           bytes that the network passes at a time, 1 to 1000 (50)
  vector-clock      delay of the link from n1 to n3, 0 to 10000 ms (1000)
  hold-back         the same
  failure-detector  how long n2 pauses, 0 to 10000 ms (4000)
  election          servers in the ring, 2 to 9 (4)

The tasks of the other labs name whole programs to run.";

fn main() -> ExitCode {
    textbook::threads::exit_on_panic();
    let args: Vec<_> = std::env::args_os().skip(1).map(|arg| arg.display().to_string()).collect();
    if run(&args).is_some() {
        return ExitCode::SUCCESS;
    }
    eprintln!("{USAGE}");
    ExitCode::FAILURE
}

/// `None` if the arguments are wrong.
fn run(args: &[String]) -> Option<()> {
    let (experiment, range, default): (fn(u64), _, _) = match args.first()?.as_str() {
        "framing" => (framing::run, 1..=1000, 50),
        "vector-clock" => (servers::vector_clock, 0..=10_000, 1000),
        "hold-back" => (servers::hold_back, 0..=10_000, 1000),
        "failure-detector" => (servers::failure_detector, 0..=10_000, 4000),
        "election" => (servers::election, 2..=9, 4),
        _ => return None,
    };
    let number = args.get(1).map_or(Some(default), |text| text.parse().ok())?;
    (range.contains(&number) && args.len() <= 2).then(|| experiment(number))
}
