//! Names the command that was probably meant, when one with a similar name is certain to fail.

use std::ffi::OsString;
use std::path::Path;

use clap::Arg;

use super::args::definition;
use super::output::quoted;

/// The command line that `words` (the program's name first) probably mean, without their flags.
pub(super) fn meant_by(words: &[OsString]) -> Option<String> {
    let name = words.get(1)?.to_str().filter(|name| ["backup", "invite"].contains(name))?;
    let program = definition();
    let lenient = program.find_subcommand(name)?.clone().ignore_errors(true);
    let values = |command: clap::Command, ids: &[&str]| -> Option<Vec<String>> {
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
