//! Every command that the manual shows can be given.

use std::collections::BTreeSet;

use clap::Parser;
use roundtable::cli::args::definition;
use roundtable::server::planted::Planted;
use roundtable_lab::cli::args::Cli;

use crate::page::{files, manual, read, root};

/// The commands of a page: lines of its code blocks, and code in its text that names an option or a target of `make`.
pub(crate) fn commands(page: &str) -> Vec<String> {
    // A line may go on behind a backslash.
    let page = page.replace("\\\n", " ");
    let mut found = Vec::new();
    let mut is_code = false;
    for line in page.lines() {
        if line.starts_with("```") {
            is_code = !is_code;
        } else if is_code {
            found.push(line.strip_prefix("$ ").unwrap_or(line).to_string());
        } else {
            let spans = line.split('`').skip(1).step_by(2);
            found.extend(
                spans
                    .filter(|span| span.contains(" --") || span.starts_with("make "))
                    .map(str::to_string),
            );
        }
    }
    let begins = |line: &String| {
        ["roundtable ", "roundtable-lab ", "make ", "cargo "]
            .iter()
            .any(|word| line.starts_with(word))
    };
    found.retain(begins);
    found
}

fn words_of(line: &str) -> Vec<String> {
    shlex::split(line).unwrap_or_else(|| panic!("{line}: a quote is not closed"))
}

/// Whether `line` is a command that `roundtable` takes. A fault is planted only in builds that have any: it is looked up.
fn check_roundtable(line: &str) {
    let command = line.split(" | ").next().unwrap();
    let words = words_of(command);
    let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
    if let Some(at) = words.iter().position(|word| *word == "--plant") {
        let all = [&Planted::ALL[..], &Planted::SEQUENCER, &Planted::RAFT];
        let name = words[at + 1];
        assert!(all.concat().iter().any(|fault| format!("{fault:?}") == name), "{line}: no {name}");
        words.drain(at..at + 2);
    }
    // To ask for help is an error without a fault.
    let parsed = match words.get(1) {
        Some(name) if definition().find_subcommand(name).is_some() => {
            definition().try_get_matches_from(words).map(drop)
        }
        _ => Cli::try_parse_from(words).map(drop),
    };
    if let Err(error) = parsed
        && error.exit_code() != 0
    {
        panic!("{line}\n{error}");
    }
}

fn check_make(line: &str, makefile: &str) {
    let rules = makefile.lines().filter(|rule| !rule.starts_with(['\t', '#']));
    let targets: Vec<&str> =
        rules.filter_map(|rule| rule.split_once(':')).flat_map(|rule| rule.0.split(' ')).collect();
    for word in &words_of(line)[1..] {
        let is_defined = match word.split_once('=') {
            Some((variable, _)) => makefile.contains(&format!("$({variable})")),
            None => targets.contains(&word.as_str()),
        };
        assert!(is_defined, "{line}: the Makefile has no {word}");
    }
}

fn check_cargo(line: &str) {
    let words: Vec<&str> = line.split_whitespace().collect();
    if let Some(at) = words.iter().position(|word| *word == "--example") {
        let is_there = |folder: &str| {
            let place = root().join(folder).join(words[at + 1]);
            place.is_dir() || place.with_extension("rs").is_file()
        };
        assert!(["lab/examples", "lab/examples/storage"].into_iter().any(is_there), "{line}");
    } else if let Some((_, arguments)) = line.split_once(" -- ")
        && words[1] == "run"
        && !words
            .windows(2)
            .any(|it| ["-p", "--package"].contains(&it[0]) && !it[1].starts_with("roundtable"))
    {
        check_roundtable(&format!("roundtable {arguments}"));
    }
}

#[test]
fn every_command_can_be_given() {
    let makefile = read("Makefile") + &files("make").iter().map(read).collect::<String>();
    let mut checked = BTreeSet::new();
    for page in manual() {
        for line in commands(&page.text) {
            match line.split(' ').next().unwrap() {
                "roundtable" | "roundtable-lab" => check_roundtable(&line),
                "make" => check_make(&line, &makefile),
                _ => check_cargo(&line),
            }
            checked.insert(line);
        }
    }
    assert!(checked.len() > 25, "only {checked:?}");
}
