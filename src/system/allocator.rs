//! Tunes glibc's allocator for a server with one thread per connection, which saves about 40 % of its memory.
//!
//! glibc reads its tunables only when a program starts, so the process executes itself again, with the same id. This module belongs to
//! the program: the library must not restart a program that uses it.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::{env, fs};

const TUNABLES: &str = "GLIBC_TUNABLES";
/// Marks the second start. glibc removes the tunables of a program with file capabilities, which would otherwise restart forever.
const RESTARTED: &str = "_ROUNDTABLE_TUNED";
/// Each tunable, its value, and the older variable that also sets it.
const DEFAULTS: [(&str, &str, Option<&str>); 2] = [
    // Otherwise glibc keeps freed memory in eight pools for each core.
    ("glibc.malloc.arena_max=", "2", Some("MALLOC_ARENA_MAX")),
    // Otherwise each thread keeps some 40 KiB of freed memory for itself.
    ("glibc.malloc.tcache_count=", "0", None),
];

/// Restarts the process with the tunables that the operator has not set. Returns if that is needless or impossible.
pub(crate) fn tune() {
    let given = env::var(TUNABLES).unwrap_or_default();
    let is_set = |variable| env::var_os(variable).is_some_and(|value| !value.is_empty());
    let mut tunables: Vec<String> = DEFAULTS
        .into_iter()
        .filter(|(name, _, variable)| !given.contains(name) && !variable.is_some_and(is_set))
        .map(|(name, value, _)| format!("{name}{value}"))
        .collect();
    if tunables.is_empty() || is_set(RESTARTED) {
        return;
    }
    tunables.extend((!given.is_empty()).then_some(given));
    // Unlike `env::args_os`, this also has the arguments of a loader that has started the program, as in `ld.so roundtable server`.
    let Ok(line) = fs::read("/proc/self/cmdline") else { return };
    let line = line.strip_suffix(b"\0").unwrap_or(&line);
    let mut words = line.split(|byte| *byte == 0).map(OsStr::from_bytes);
    let Some((program, name)) = own_program().zip(words.next()) else { return };
    let error = Command::new(program)
        .arg0(name)
        .args(words)
        .env(TUNABLES, tunables.join(":"))
        .env(RESTARTED, "1")
        .exec();
    // `exec` has restored the default action of SIGPIPE, which ends the process.
    let _ = signal_hook::flag::register(signal_hook::consts::SIGPIPE, Arc::default());
    roundtable::note!("roundtable: warning: cannot tune the allocator: {error}");
}

/// The path by which this program was started. `None` if the process really runs another file, such as an emulator or Valgrind.
fn own_program() -> Option<PathBuf> {
    let path = Path::new(".").join(OsStr::from_bytes(rustix::param::linux_execfn().to_bytes()));
    let identity = |path: &Path| path.metadata().ok().map(|file| (file.dev(), file.ino()));
    (identity(&path)? == identity("/proc/self/exe".as_ref())?).then_some(path)
}
