//! The tables in `docs/settings.md` are generated from the definitions of the flags. `UPDATE_GOLDENFILES=1` writes them anew.

use std::fmt::Write as _;

use clap::Arg;
use roundtable::cli::args::definition;

use crate::page::{read, root};

const PAGE: &str = "docs/settings.md";
/// The rest of the page is generated.
const MARK: &str = "<!-- generated -->\n";

fn row(arg: &Arg) -> String {
    let help = arg.get_help().unwrap().to_string();
    let defaults: Vec<_> =
        arg.get_default_values().iter().map(|text| text.to_string_lossy()).collect();
    // A default that is computed is described in the help.
    let (meaning, default) = match help.split_once(" [default: ") {
        Some((meaning, default)) => (meaning, default.trim_end_matches(']').to_string()),
        None if defaults.is_empty() || !arg.get_action().takes_values() => (&*help, String::new()),
        None => (&*help, format!("`{}`", defaults.join(","))),
    };
    let cells = [&format!("`--{}`", arg.get_long().unwrap()), &default, meaning];
    format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "))
}

/// One table for each heading of `roundtable server --help`.
fn tables() -> String {
    let program = definition();
    let flags = program.find_subcommand("server").unwrap().get_arguments();
    let mut flags: Vec<&Arg> = flags.filter(|flag| !flag.is_hide_set()).collect();
    flags.sort_by_key(|flag| flag.get_help_heading());
    let (mut text, mut last) = (String::new(), "");
    for flag in flags {
        let heading = flag.get_help_heading().unwrap_or("Options");
        if heading != last {
            write!(text, "\n## {heading}\n\n| flag | default | meaning |\n|---|---|---|\n")
                .unwrap();
            last = heading;
        }
        text += &row(flag);
    }
    text
}

#[test]
fn the_page_has_every_setting_of_a_server() {
    let page = read(PAGE);
    let wanted = [page.split_once(MARK).unwrap().0, MARK, &tables()].concat();
    assert!(wanted.contains("\n| `--server-timeout-ms` | `"), "{wanted}");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(root().join(PAGE), &wanted).unwrap();
    }
    let remedy = "UPDATE_GOLDENFILES=1 cargo test --package roundtable-lab --test guide";
    assert!(read(PAGE) == wanted, "{PAGE} is out of date; run {remedy}");
}
