//! Names the command or flag that was probably meant, when the typed one is certain to fail.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

use super::args::definition;
use super::output::quoted;

const STARTING: &str = "for a chat in a folder, 'roundtable init --dir DIR' starts the server, and 'kill $(cat DIR/server.pid)' stops it";

/// Subcommands, each with the words that other programs use for it.
const SYNONYMS: [(&str, &[&str]); 3] =
    [("remove", &["delete", "del", "rm"]), ("add", &["create", "new"]), ("list", &["ls", "show"])];

/// The `error` that `program` has found in `words`, with a tip where clap has none or a misleading one.
pub(super) fn with_tip(
    mut error: clap::Error,
    program: &Command,
    words: &[OsString],
) -> clap::Error {
    let named = words.iter().skip(1).filter(|word| *word != "help");
    let typed = error.get(ContextKind::InvalidSubcommand).or(error.get(ContextKind::InvalidArg));
    let typed = typed.map_or_default(ToString::to_string);
    let command = named
        .take_while(|word| *word != typed.as_str())
        .fold(program, |command, word| command.find_subcommand(word).unwrap_or(command));
    let tip = match error.kind() {
        ErrorKind::InvalidSubcommand => tip_for_subcommand(command, &typed),
        ErrorKind::UnknownArgument => tip_for_flag(command, &typed),
        _ => None,
    };
    if let Some(tip) = tip {
        error.remove(ContextKind::SuggestedSubcommand);
        // The usage contains the flag that clap has suggested.
        if error.remove(ContextKind::SuggestedArg).is_some() {
            error.insert(
                ContextKind::Usage,
                ContextValue::StyledStr(command.clone().render_usage()),
            );
        }
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

fn tip_for_subcommand(command: &Command, typed: &str) -> Option<String> {
    let has = |name: &str| command.find_subcommand(name).is_some();
    if has("init") && ["start", "stop", "restart"].contains(&typed) {
        return Some(if super::compose::is_used() {
            format!("run 'docker compose {typed}'")
        } else {
            format!("with the package, run 'systemctl {typed} roundtable'; {STARTING}")
        });
    }
    let synonym = SYNONYMS.iter().find(|(name, others)| has(name) && others.contains(&typed));
    let names = command.get_subcommands().map(Command::get_name);
    let meant = synonym.map(|(name, _)| *name).or_else(|| one_slip_from(typed, names))?;
    Some(format!("a similar subcommand exists: '{meant}'"))
}

fn tip_for_flag(command: &Command, typed: &str) -> Option<String> {
    let flags = || command.get_arguments().filter_map(Arg::get_long);
    let meant = one_slip_from(typed.strip_prefix("--")?, flags())?;
    Some(format!("a similar argument exists: '--{meant}'"))
}

/// The first of `names` that differs from `typed` by one letter, or by two swapped ones.
fn one_slip_from<'a>(typed: &str, mut names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    names.find(|name| strsim::osa_distance(name, typed) == 1)
}

/// The command line that `words` (the program's name first) probably mean, without their flags.
pub(super) fn meant_by(words: &[OsString]) -> Option<String> {
    let name = words.get(1)?.to_str().filter(|name| ["backup", "invite"].contains(name))?;
    let program = definition();
    let lenient = program.find_subcommand(name)?.clone().ignore_errors(true);
    let values = |command: Command, ids: &[&str]| -> Option<Vec<String>> {
        let matches = command.try_get_matches_from(&words[1..]).ok()?;
        let raw = ids.iter().filter_map(|id| matches.get_raw(id)).flatten();
        Some(raw.map(|value| value.to_string_lossy().into()).collect())
    };
    match name {
        "backup" => {
            let typed = values(lenient, &["from", "to"])?;
            let action = typed.first().filter(|from| !Path::new(from).exists())?;
            program.find_subcommand("backups")?.find_subcommand(action)?;
            let typed: Vec<_> = typed.iter().map(|word| quoted(word)).collect();
            Some(format!("roundtable backups {}", typed.join(" ")))
        }
        "invite" => {
            let typed = values(lenient.arg(Arg::new("person").num_args(1..)), &["person"])?;
            match &*typed.join(" ") {
                "" => None,
                flag @ ("server" | "authority" | "password") => {
                    Some(format!("roundtable invite --{flag}"))
                }
                address if address.find('@') > Some(0) => {
                    Some(format!("roundtable user add NAME --mail {}", quoted(address)))
                }
                person => Some(format!("roundtable user add {} --invite", quoted(person))),
            }
        }
        _ => None,
    }
}
