//! The command line of `roundtable-lab`: `demo | classroom | torture | compare | bench | sim | trace`, and all commands of `roundtable`.

pub mod args;

pub mod demo;

pub mod classroom;

pub mod torture;

pub mod compare;

pub mod bench;

pub mod growth;

mod files;

mod history;

mod line;

mod peers;

use std::ffi::OsString;
use std::process::ExitCode;

use args::Subcommand;
use line::Line;

/// Parses `words` (the program's name first), runs the command, and returns the exit code.
pub fn main(words: impl IntoIterator<Item = OsString>) -> ExitCode {
    roundtable::cli::run(words, |Line { common, vote_listen, history, comparison }| {
        match common.cli.command {
            Subcommand::Demo(args) => demo::run(&args),
            Subcommand::Classroom(args) => classroom::run_with_class(&args, vote_listen),
            Subcommand::Torture(args) => torture::run(&args),
            Subcommand::Compare(args) => compare::run(&args),
            Subcommand::Bench(args) => match (history, comparison) {
                (Some(args), _) => history::run(&args),
                (_, Some(command)) => peers::run(command),
                _ => bench::run(&args),
            },
            Subcommand::Sim(args) => crate::sim::command::run(&args),
            Subcommand::Trace(args) => crate::trace::command::run(&args),
            Subcommand::Chat(command) => roundtable::cli::dispatch_with(command, common.more),
        }
    })
}
