//! `docs/reference/commands.md` is [generated](crate::generated) from the definitions of the commands.

use std::fmt::Write as _;

use clap::{Arg, Command};
use roundtable::cli::args::definition;

use crate::generated::{assert_ends_with, table_row};
use crate::settings::default_and_meaning;

const HEAD: &str = "| argument | default | meaning |\n|---|---|---|\n";
/// An option that this many commands share is described once.
const SHARED_BY: usize = 5;

/// `command` and all its subcommands that `--help` lists.
fn with_subcommands(command: &Command) -> Vec<&Command> {
    let below =
        command.get_subcommands().filter(|sub| !sub.is_hide_set() && sub.get_name() != "help");
    std::iter::once(command).chain(below.flat_map(with_subcommands)).collect()
}

/// The arguments of `command`, each with its row. The server's have a page of their own.
fn rows(command: &Command) -> Vec<(&Arg, String)> {
    let is_listed = |arg: &&Arg| !arg.is_hide_set() && arg.get_id() != "help";
    let row = |arg| {
        let (default, meaning) = default_and_meaning(arg);
        (arg, table_row([&format!("`{arg}`"), &default, &meaning]))
    };
    let has_table = command.get_name() != "server" && !command.is_subcommand_required_set();
    command.get_arguments().filter(|_| has_table).filter(is_listed).map(row).collect()
}

fn section(command: &Command, shared: &[String]) -> String {
    let name = command.get_bin_name().unwrap();
    let level = "#".repeat(name.split(' ').count());
    let about = command.get_long_about().or(command.get_about()).unwrap().to_string();
    let about = about.replacen("\n\n", ".\n\n", 1);
    let usage = command.clone().render_usage();
    let mut text =
        format!("\n{level} {name}\n\n{}.\n\n```text\n{usage}\n```\n", about.trim_end_matches('.'));
    let (common, own): (Vec<_>, Vec<_>) =
        rows(command).into_iter().partition(|(_, row)| shared.contains(row));
    if !own.is_empty() {
        write!(text, "\n{HEAD}{}", own.into_iter().map(|(_, row)| row).collect::<String>())
            .unwrap();
    }
    if !common.is_empty() {
        let flags = common.iter().map(|(arg, _)| format!("`--{}`", arg.get_long().unwrap()));
        writeln!(
            text,
            "\n[Shared options](#shared-options): {}.",
            flags.collect::<Vec<_>>().join(", ")
        )
        .unwrap();
    }
    if command.get_name() == "server" {
        text += "\n[Settings of a server](../settings.md) lists its options.\n";
    }
    if let Some(notes) = command.get_after_help() {
        writeln!(text, "\n```text\n{notes}\n```").unwrap();
    }
    text
}

#[test]
fn the_generated_page_has_every_command() {
    let mut program = definition();
    program.build();
    let commands = &with_subcommands(&program)[1..];
    let all = commands.iter().flat_map(|command| rows(command));
    let options: Vec<String> =
        all.filter(|(arg, _)| !arg.is_positional()).map(|(_, row)| row).collect();
    let count = |row: &String| options.iter().filter(|other| *other == row).count();
    let flag = |row: &String| row.split([' ', '`']).nth(2).map(String::from);
    let mut shared: Vec<_> =
        options.iter().filter(|row| count(row) >= SHARED_BY).cloned().collect();
    // Of the options with one name, only the most common one is shared.
    shared.sort_by_key(|row| (flag(row), std::cmp::Reverse(count(row))));
    shared.dedup_by_key(|row| flag(row));
    let sections: String = commands.iter().map(|command| section(command, &shared)).collect();
    assert!(sections.contains("\n### roundtable user add\n"), "{sections}");
    let page = format!("\n## Shared options\n\n{HEAD}{}{sections}", shared.concat());
    assert_ends_with("docs/reference/commands.md", &page);
}
