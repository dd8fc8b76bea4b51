//! The tables in `docs/settings.md` are [generated](crate::generated) from the definitions of the flags.

use std::fmt::Write as _;

use clap::Arg;
use roundtable::cli::args::definition;

use crate::generated::{assert_ends_with, table_row};

pub(crate) fn default_and_meaning(arg: &Arg) -> (String, String) {
    let help = arg.get_help().unwrap().to_string();
    let defaults: Vec<_> =
        arg.get_default_values().iter().map(|text| text.to_string_lossy()).collect();
    // A default that is computed is described in the help.
    let (meaning, default) = match help.split_once(" [default: ") {
        Some((meaning, default)) => (meaning, default.trim_end_matches(']').to_string()),
        None if defaults.is_empty() || !arg.get_action().takes_values() => (&*help, String::new()),
        None => (&*help, format!("`{}`", defaults.join(","))),
    };
    (default, meaning.into())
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
        let (default, meaning) = default_and_meaning(flag);
        text += &table_row([&format!("`--{}`", flag.get_long().unwrap()), &default, &meaning]);
    }
    text
}

#[test]
fn the_generated_page_has_every_setting_of_a_server() {
    let tables = tables();
    assert!(tables.contains("\n| `--server-timeout-ms` | `"), "{tables}");
    assert_ends_with("docs/settings.md", &tables);
}
