//! Log lines with the server's id, role and term.
//!
//! ```text
//! 2026-11-21T03:46:01.123Z INFO  n1 FOLLOWER 3@n3 n3 leads
//! └ time (UTC)             └ level  │  │     └ term: the third election, won by n3; `-` before the first
//!                                   │  └ role
//!                                   └ node
//! ```
//!
//! Lines go to standard error through a separate thread ([`output`]), so that logging never blocks. State changes are
//! logged at info, messages at debug, frames at trace. Text from outside is escaped, so each log entry is one line.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fmt;
use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use env_logger::{Builder, Env, Target, WriteStyle};
use log::LevelFilter;
use parking_lot::Mutex;

use crate::domain::visible::visible;
use crate::domain::{ServerState, Term};
use crate::error::StartError;
use crate::protocol::content::Limit;
use crate::system::threads::Threads;
use output::{Output, write_to_stderr};

mod output;

/// How long the program waits for its last lines before it exits: standard error may be blocked.
const LAST_LINES_LIMIT: Duration = Duration::from_secs(1);

/// The lines that wait for standard error. Only [`init`] starts the thread that writes them.
static OUTPUT: Output = Output::new();
/// Whether the writing thread runs.
static STARTED: AtomicBool = AtomicBool::new(false);

/// The id, role and term of a server in its log lines. The server updates them at each state change. Clones share them.
#[derive(Clone, Debug)]
pub struct NodeLabel {
    node_id: Arc<str>,
    /// A leaf lock: nothing else is locked under it.
    standing: Arc<Mutex<(ServerState, Option<Term>)>>,
}

impl NodeLabel {
    /// The label of the server `node_id`. It starts as `LOOKING`, without a term.
    pub fn new(node_id: impl fmt::Display) -> Self {
        let standing = Mutex::new((ServerState::Looking, None));
        Self { node_id: node_id.to_string().into(), standing: standing.into() }
    }

    /// Sets the role and the term of the server. The term is `None` before the first election.
    pub fn set(&self, role: ServerState, term: Option<&Term>) {
        let mut standing = self.standing.lock();
        // Called at each step, and they seldom change.
        if (standing.0, standing.1.as_ref()) != (role, term) {
            *standing = (role, term.cloned());
        }
    }
}

/// `n1 FOLLOWER 3@n3`.
impl fmt::Display for NodeLabel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (role, term) = self.standing.lock().clone();
        write!(f, "{} {role} ", self.node_id)?;
        match term {
            Some(term) => write!(f, "{term}"),
            None => f.write_str("-"),
        }
    }
}

/// Starts logging to standard error. Call it once per process. The level is `level`, or else `RUST_LOG`, or else info.
/// Colours are used on a terminal without `NO_COLOR`. Fails when the system cannot start the writing thread.
pub(crate) fn init(level: Option<LevelFilter>, label: NodeLabel) -> Result<(), StartError> {
    let mut builder = Builder::new();
    let is_plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty())
        || std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let is_coloured = std::io::stderr().is_terminal() && !is_plain;
    builder.write_style(if is_coloured { WriteStyle::Always } else { WriteStyle::Never });
    match level {
        Some(level) => builder.filter_level(level),
        None => builder.parse_env(Env::default().default_filter_or("info")),
    };
    // These would log the secret addresses of devices, and each failed handshake of a stranger.
    builder.filter_module("ureq", LevelFilter::Off).filter_module("rustls", LevelFilter::Off);
    builder.target(Target::Pipe(Box::new(&OUTPUT)));
    let is_journal = is_journal();
    builder.format(move |buf, record| {
        let level = record.level();
        let style = buf.default_level_style(level);
        let said = record.args().to_string();
        let text = visible(&said);
        if is_journal {
            // The priorities of syslog: 3 is an error, 7 is for debugging.
            let priority = [3, 4, 6, 7, 7][level as usize - 1];
            return writeln!(buf, "<{priority}>{label} {text}");
        }
        let time = buf.timestamp_millis();
        writeln!(buf, "{time} {style}{level:<5}{style:#} {label} {text}")
    });
    if builder.try_init().is_err() {
        return Ok(());
    }
    let tell_lost = |lost| {
        log::warn!(
            "{lost} log lines are missing since the start: standard error was blocked or full"
        );
    };
    Threads::new("process")
        .spawn("log-output", move || OUTPUT.run(write_to_stderr, tell_lost))
        .map_err(|error| StartError::Other(format!("cannot start a thread: {error}")))?;
    STARTED.store(true, Ordering::Relaxed);
    std::panic::set_hook(Box::new(|panic| {
        let thread = std::thread::current();
        let said = panic.to_string().replace('\n', " ");
        let text = visible(&said);
        let backtrace = Backtrace::capture();
        let backtrace = match backtrace.status() {
            BacktraceStatus::Captured => format!("\n{backtrace}"),
            _ => String::new(),
        };
        finish(Some(&format!("thread {:?} {text}{backtrace}", thread.name().unwrap_or("?"))));
    }));
    Ok(())
}

/// Whether standard error is the journal of systemd. It adds the time itself, and reads the level from the start of a line: see sd-daemon(3).
fn is_journal() -> bool {
    let stream = std::env::var("JOURNAL_STREAM").unwrap_or_default();
    let stderr = rustix::fs::fstat(std::io::stderr());
    stderr.is_ok_and(|file| stream == format!("{}:{}", file.st_dev, file.st_ino))
}

/// The number of bytes that wait to be written, and of lines that were lost since the start.
pub(crate) fn limit() -> Limit {
    OUTPUT.limit()
}

/// Writes the remaining lines and then `last_words`. Gives up after a moment if standard error is blocked, so that the
/// program can exit. Returns false, and does nothing, if [`init`] was not called.
pub(crate) fn finish(last_words: Option<&dyn fmt::Display>) -> bool {
    if !STARTED.load(Ordering::Relaxed) {
        return false;
    }
    if OUTPUT.wait_written(LAST_LINES_LIMIT)
        && let Some(words) = last_words
    {
        OUTPUT.push(format!("roundtable: {words}\n").as_bytes());
        OUTPUT.wait_written(LAST_LINES_LIMIT);
    }
    true
}

/// Starts logging for an interactive program: it logs nothing unless `RUST_LOG` is set.
pub(crate) fn init_quiet() {
    let _ = Builder::from_env(Env::default().default_filter_or("off")).try_init();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_shows_node_role_and_term_and_its_clones_follow() {
        let label = NodeLabel::new("n1");
        let clone = label.clone();
        assert_eq!(clone.to_string(), "n1 LOOKING -");
        let term = Term { counter: 3, leader: "n3.1-00ff".into() };
        label.set(ServerState::Follower, Some(&term));
        assert_eq!(clone.to_string(), "n1 FOLLOWER 3@n3");
    }
}
