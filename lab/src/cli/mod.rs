//! The command line of `roundtable-lab`: `demo | classroom | torture | compare | bench | sim | model | trace`, and all commands of `roundtable`.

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
use line::{Line, Listed};

/// Parses `words` (the program's name first), runs the command, and returns the exit code.
pub fn main(words: impl IntoIterator<Item = OsString>) -> ExitCode {
    let words: Vec<OsString> = words.into_iter().collect();
    // The released enum of commands has only the export of an account, and lacks the other three.
    let later = ["backups", "confirm-time", "export", "import"];
    if words.get(1).is_some_and(|word| later.iter().any(|name| word == name)) {
        return roundtable::cli::main(words);
    }
    roundtable::cli::run(words, |line| {
        let Listed { common, vote_listen, history, comparison } = match line {
            Line::Listed(listed) => *listed,
            Line::Model(args) => return crate::model::command::run(&args),
        };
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
