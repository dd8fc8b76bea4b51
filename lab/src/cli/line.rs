//! The whole command line of the laboratory.
//!
//! A program may build the public structs of options field by field, so they cannot grow. Their further options are declared with
//! `#[command(arg = …)]`, and read here. The same holds for the enums of commands.

use std::net::SocketAddr;

use clap::{ArgMatches, Command, CommandFactory, FromArgMatches, Parser, Subcommand as _};
use roundtable::cli::args::CommandLine;

use super::args::{Cli, VOTE_LISTEN};
use super::history::{self, HistoryArgs};
use super::peers::Comparison;
use crate::model::command::ModelArgs;

/// A command and all its options.
#[derive(Debug)]
pub(super) enum Line {
    Listed(Box<Listed>),
    Model(Box<ModelArgs>),
}

/// One of the commands that the public enum lists.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) common: CommandLine<Cli>,
    /// `classroom --vote-listen`
    pub(super) vote_listen: Option<SocketAddr>,
    /// `bench history`
    pub(super) history: Option<HistoryArgs>,
    /// `bench peers` and `bench team`
    pub(super) comparison: Option<Comparison>,
}

impl CommandFactory for Line {
    fn command() -> Command {
        CommandLine::<Cli>::command()
            .subcommand(ModelArgs::command().display_order(6))
            .mut_subcommand("bench", |bench| {
                let more = Comparison::augment_subcommands(Command::new("more"));
                bench.subcommand(history::command()).subcommands(more.get_subcommands().cloned())
            })
    }

    fn command_for_update() -> Command {
        Self::command()
    }
}

impl FromArgMatches for Line {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        if let Some(model) = matches.subcommand_matches("model") {
            return Box::from_arg_matches(model).map(Self::Model);
        }
        let classroom = matches.subcommand_matches("classroom");
        let bench = matches.subcommand_matches("bench");
        let history = bench.and_then(|it| it.subcommand_matches(history::NAME));
        let comparison =
            bench.filter(|it| it.subcommand_name().is_some_and(Comparison::has_subcommand));
        Ok(Self::Listed(Box::new(Listed {
            comparison: comparison.map(Comparison::from_arg_matches).transpose()?,
            history: history.map(HistoryArgs::from_arg_matches).transpose()?,
            common: CommandLine::from_arg_matches(matches)?,
            vote_listen: classroom.and_then(|matches| matches.get_one(VOTE_LISTEN)).copied(),
        })))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl Parser for Line {}
