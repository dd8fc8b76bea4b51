//! Printing to a standard output that may be closed, for example by `head`. `println!` would panic then. These macros
//! ignore the error: the command continues, and its result still determines the exit code.

use std::cell::RefCell;
use std::fmt::Arguments;
use std::io::Write;

use serde::Serialize;

use crate::domain::visible::visible_json;

/// [`println!`] for a standard output that may be closed.
#[macro_export]
macro_rules! say {
    ($($words:tt)*) => { $crate::cli::output::print(format_args!("{}\n", format_args!($($words)*))) };
}

/// [`print!`] for a standard output that may be closed.
#[macro_export]
macro_rules! show {
    ($($words:tt)*) => { $crate::cli::output::print(format_args!($($words)*)) };
}

/// [`eprintln!`] for a standard error that may be closed.
#[macro_export]
macro_rules! note {
    ($($words:tt)*) => { $crate::cli::output::note_down(format_args!("{}\n", format_args!($($words)*))) };
}

pub use crate::{note, say, show};

/// `value` as a line of JSON, without invisible characters.
pub(crate) fn json_line(value: &impl Serialize) -> String {
    // Cannot fail: all keys are strings.
    visible_json(&serde_json::to_string(value).unwrap_or_default()).into_owned() + "\n"
}

/// `word` as a shell needs it.
pub(super) fn quoted(word: &str) -> String {
    if word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.,:@/".contains(c)) {
        return word.into();
    }
    format!("'{}'", word.replace('\'', "'\\''"))
}

thread_local! {
    /// What this thread has printed within `in_one_piece`.
    static COLLECTED: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Prints the standard output of `work` at its end, so that no line of another process interrupts it.
pub(super) fn in_one_piece<T>(work: impl FnOnce() -> T) -> T {
    COLLECTED.set(Some(String::new()));
    let result = work();
    print(format_args!("{}", COLLECTED.take().unwrap_or_default()));
    result
}

/// Writes `words` to standard output and flushes it.
pub fn print(words: Arguments) {
    match COLLECTED.take() {
        Some(collected) => COLLECTED.set(Some(format!("{collected}{words}"))),
        None => write(&mut std::io::stdout().lock(), words),
    }
}

/// Writes `words` to standard error.
pub fn note_down(words: Arguments) {
    write(&mut std::io::stderr().lock(), words);
}

/// Ignores errors: if the output is closed, no one reads it.
fn write(out: &mut impl Write, words: Arguments) {
    let _ = out.write_fmt(words).and_then(|()| out.flush());
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind};

    use super::*;

    struct Closed;

    impl Write for Closed {
        fn write(&mut self, _bytes: &[u8]) -> io::Result<usize> {
            Err(ErrorKind::BrokenPipe.into())
        }

        fn flush(&mut self) -> io::Result<()> {
            Err(ErrorKind::BrokenPipe.into())
        }
    }

    #[test]
    fn a_closed_pipe_is_no_reason_to_panic() {
        write(&mut Closed, format_args!("nobody reads {}", "this"));
    }

    #[test]
    fn what_is_read_arrives() {
        let mut out = Vec::new();
        write(&mut out, format_args!("{} of {}\n", 1, 2));
        assert_eq!(out, b"1 of 2\n");
    }
}
