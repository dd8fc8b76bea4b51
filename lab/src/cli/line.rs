//! The whole command line of the laboratory.
//!
//! A program may build the public structs of options field by field, so they cannot grow. Their further options are declared with
//! `#[command(arg = …)]`, and read here. The same holds for the enums of commands.

use std::net::SocketAddr;

use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Parser};
use roundtable::cli::args::CommandLine;

use super::args::{Cli, VOTE_LISTEN};
use super::history::{self, HistoryArgs};

/// A command and all its options.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) common: CommandLine<Cli>,
    /// `classroom --vote-listen`
    pub(super) vote_listen: Option<SocketAddr>,
    /// `bench history`
    pub(super) history: Option<HistoryArgs>,
}

impl CommandFactory for Line {
    fn command() -> Command {
        CommandLine::<Cli>::command()
            .mut_subcommand("bench", |bench| bench.subcommand(history::command()))
    }

    fn command_for_update() -> Command {
        Self::command()
    }
}

impl FromArgMatches for Line {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let classroom = matches.subcommand_matches("classroom");
        let history =
            matches.subcommand_matches("bench").and_then(|it| it.subcommand_matches(history::NAME));
        Ok(Self {
            history: history.map(HistoryArgs::from_arg_matches).transpose()?,
            common: CommandLine::from_arg_matches(matches)?,
            vote_listen: classroom.and_then(|matches| matches.get_one(VOTE_LISTEN)).copied(),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl Parser for Line {}
