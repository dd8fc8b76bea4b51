//! Shared code for tests with real processes. `lab/tests` uses it, too, and has more.
//!
//! * [`cluster`] starts, stops, kills and pauses real servers,
//! * [`wire`] is a client that sends raw bytes,
//! * [`disks`] fills and damages logs.

#![allow(dead_code, reason = "each test file uses its own part")]
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
#![allow(clippy::disallowed_methods, reason = "real processes live in real time")]

use std::io::Write;
use std::process::{Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

pub(crate) mod cluster;
pub(crate) mod disks;
#[path = "../testkit/mod.rs"]
mod testkit;
pub(crate) mod wire;

/// How long a test waits for a condition. It only catches a hang, so it is long enough for a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(60);

/// How often a condition is checked.
const POLL: Duration = Duration::from_millis(20);

/// The room that the tests use.
pub(crate) const ROOM: &str = "lobby";

/// The time between two faults.
pub(crate) const QUIET: Duration = Duration::from_millis(1500);

/// The program under test. That of the laboratory has all commands of the other one.
pub(crate) const PROGRAM: &str =
    match (option_env!("CARGO_BIN_EXE_roundtable"), option_env!("CARGO_BIN_EXE_roundtable-lab")) {
        (Some(program), _) | (None, Some(program)) => program,
        (None, None) => panic!("cargo tells integration tests where the program is"),
    };

/// Waits until `probe` returns a value. Panics after [`DEADLINE`], with `what` the test was waiting for.
pub(crate) fn wait_until<T>(what: &str, probe: impl FnMut() -> Option<T>) -> T {
    wait_within(DEADLINE, probe).unwrap_or_else(|| panic!("waited in vain until {what}"))
}

/// Waits until `probe` returns a value, for at most `limit`.
pub(crate) fn wait_within<T>(limit: Duration, mut probe: impl FnMut() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + limit;
    loop {
        if let Some(found) = probe() {
            return Some(found);
        }
        if Instant::now() >= deadline {
            return None;
        }
        sleep(POLL);
    }
}

/// The program under test, without environment variables that would affect it.
pub(crate) fn program() -> std::process::Command {
    clean(std::process::Command::new(PROGRAM))
}

/// Runs the program with `words` and `input`, until it ends.
pub(crate) fn run(words: &[&str], input: &str) -> Output {
    let mut command = program();
    command.args(words).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    // The program may end without reading its input.
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    child.wait_with_output().unwrap()
}

/// Runs the program with `words` and no input. Panics unless it succeeds. Returns its standard output.
pub(crate) fn output_of(words: &[&str]) -> String {
    let output = run(words, "");
    assert!(output.status.success(), "{words:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// `command` without the variables that set the program's options.
pub(crate) fn clean(mut command: std::process::Command) -> std::process::Command {
    testkit::process::hide_options(&mut command);
    command.env_remove("RUST_LOG");
    command
}
