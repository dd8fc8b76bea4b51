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

mod peers;

use std::ffi::OsString;
use std::process::ExitCode;

use args::{Cli, Subcommand};
use clap::{CommandFactory as _, FromArgMatches as _};
use roundtable::cli::args::definition;

/// Parses `words` (the program's name first), runs the command, and returns the exit code.
pub fn main(words: impl IntoIterator<Item = OsString>) -> ExitCode {
    let words: Vec<OsString> = words.into_iter().collect();
    // The laboratory starts its servers as processes of its own program.
    let chat = definition();
    if words.get(1).is_some_and(|word| chat.find_subcommand(word).is_some()) {
        return roundtable::cli::main(words);
    }
    let run = |cli: Cli| match cli.command {
        Subcommand::Demo(args) => demo::run(&args),
        Subcommand::Classroom(args) => classroom::run(&args),
        Subcommand::Torture(args) => torture::run(&args),
        Subcommand::Compare(args) => compare::run(&args),
        Subcommand::Bench(args) => bench::run(&args),
        Subcommand::Sim(args) => crate::sim::command::run(&args),
        Subcommand::Model(args) => crate::model::command::run(&args),
        Subcommand::Trace(args) => crate::trace::command::run(&args),
    };
    roundtable::cli::run_parsed(words, Cli::command(), Cli::from_arg_matches, run)
}
