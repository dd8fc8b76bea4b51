//! The commands of version 0.1 that are in the program `roundtable-lab`. It has all their options, so they are passed on as they are.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use crate::error::StartError;

const PROGRAM: &str = "roundtable-lab";
const COMMANDS: [&str; 6] = ["demo", "torture", "compare", "bench", "sim", "trace"];

/// If `words` (the program's name first) are such a command, replaces this process with the laboratory: the one beside this program, or
/// else the one in `PATH`.
pub(super) fn pass_on(words: &[OsString]) -> Result<(), StartError> {
    let is_its = |command: &&str| words.get(1).is_some_and(|word| word == command);
    let Some(command) = COMMANDS.into_iter().find(is_its) else { return Ok(()) };
    let beside = std::env::current_exe().map(|own| own.with_file_name(PROGRAM));
    let program = beside.ok().filter(|path| path.exists()).unwrap_or_else(|| PROGRAM.into());
    let error = Command::new(&program).args(&words[1..]).exec();
    Err(match error.kind() {
        ErrorKind::NotFound => StartError::Usage(format!(
            "{command} needs the program {PROGRAM}, beside this one or in PATH; install it from the source: cargo install --path lab"
        )),
        _ => StartError::Other(format!("cannot run {}: {error}", program.display())),
    })
}
