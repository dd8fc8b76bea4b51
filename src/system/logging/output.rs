//! The way of log lines to standard error, which may be blocked.
//!
//! ```text
//!    any thread ── push ──▶ [line][line][line] ──▶ log-output ── write ──▶ standard error: a terminal, a pipe, a file
//!      (never waits)          at most QUEUE_BYTES                            (may wait for ever)
//! ```
//!
//! Ctrl-S in a terminal, a pager or a stuck log collector blocks each write to standard error. Lines are logged under
//! the node's lock, so only the thread `log-output` writes them. What finds no room is counted, not kept; when lines are
//! written again, the log says how many are missing.

use std::io::{self, ErrorKind, Write};
use std::mem;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use rustix::event::{PollFd, PollFlags, poll};

use crate::protocol::content::Limit;

/// Log lines that may wait to be written, in bytes: a few seconds of a busy server at the level debug.
const QUEUE_BYTES: usize = 1024 * 1024;

/// Lines that wait to be written.
#[derive(Debug)]
pub(super) struct Output {
    /// A leaf: nothing else is locked, and nothing blocks, under it.
    state: Mutex<State>,
    /// Signalled when there is a line to write, and when all are written.
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    lines: Vec<u8>,
    /// The writer holds lines.
    writing: bool,
    /// A line found no room; those after it are lost too, until the writer takes what waits. So one gap is one gap.
    full: bool,
    /// Lines lost since the start.
    lost: u64,
}

impl Output {
    pub(super) const fn new() -> Self {
        let state = State { lines: Vec::new(), writing: false, full: false, lost: 0 };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Lets `line` wait to be written, or counts it as lost. Never blocks.
    pub(super) fn push(&self, line: &[u8]) {
        let mut state = self.state.lock();
        state.full |= state.lines.len() + line.len() > QUEUE_BYTES;
        if state.full {
            state.lost += 1;
            return;
        }
        state.lines.extend_from_slice(line);
        drop(state);
        self.changed.notify_all();
    }

    /// What waits, in bytes, and how many lines were lost since the start.
    pub(super) fn limit(&self) -> Limit {
        let state = self.state.lock();
        Limit { now: state.lines.len() as u64, most: QUEUE_BYTES as u64, refused: state.lost }
    }

    /// Waits until everything is written, at most for `limit`. False when something is not.
    pub(super) fn wait_written(&self, limit: Duration) -> bool {
        let mut state = self.state.lock();
        let is_busy = |state: &mut State| state.writing || !state.lines.is_empty();
        !self.changed.wait_while_for(&mut state, is_busy, limit).timed_out()
    }

    /// The body of `log-output`: hands what waits to `write`, for ever. `tell_lost` is told how many lines are missing since
    /// the start, each time after lines could be written again.
    pub(super) fn run(
        &self,
        mut write: impl FnMut(&[u8]) -> io::Result<()>,
        tell_lost: impl Fn(u64),
    ) {
        let (mut lines, mut told) = (Vec::new(), 0);
        loop {
            let mut state = self.state.lock();
            state.writing = false;
            self.changed.notify_all();
            self.changed.wait_while(&mut state, |state| state.lines.is_empty());
            mem::swap(&mut state.lines, &mut lines);
            (state.writing, state.full) = (true, false);
            let lost = state.lost;
            drop(state);
            if write(&lines).is_err() {
                // A closed pipe, a full disk: some of them may have arrived.
                self.state.lock().lost +=
                    lines.split(|byte| *byte == b'\n').count().saturating_sub(1) as u64;
            } else if lost > told {
                told = lost;
                tell_lost(lost);
            }
            lines.clear();
        }
    }
}

/// Writes `bytes` to standard error. Does not take the lock of [`io::stderr`]: while this call is blocked, others must not be.
pub(super) fn write_to_stderr(mut bytes: &[u8]) -> io::Result<()> {
    let stderr = io::stderr();
    while !bytes.is_empty() {
        match rustix::io::write(&stderr, bytes) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(count) => bytes = &bytes[count..],
            Err(rustix::io::Errno::INTR) => {}
            // Another program made the shared terminal or pipe non-blocking.
            Err(rustix::io::Errno::AGAIN) => {
                poll(&mut [PollFd::new(&stderr, PollFlags::OUT)], None)?;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// A logger writes one line a call.
impl Write for &Output {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crossbeam_channel::{bounded, unbounded};

    use super::*;
    use crate::system::threads::Threads;

    const LONG: Duration = Duration::from_secs(30);

    #[test]
    fn a_blocked_reader_blocks_nobody_and_is_told_what_it_missed() {
        let output: &'static Output = Box::leak(Box::new(Output::new()));
        let (allow, allowed) = unbounded::<()>();
        let (began, begins) = bounded(0);
        let (wrote, written) = unbounded::<Vec<u8>>();
        let (tell, told) = unbounded();
        let threads = Threads::new("test");
        let write = move |lines: &[u8]| {
            let _ = began.send(());
            allowed.recv().map_err(io::Error::other)?;
            wrote.send(lines.to_vec()).map_err(io::Error::other)
        };
        let body = move || output.run(write, |lost| tell.send(lost).unwrap());
        threads.spawn("log-output", body).unwrap();

        output.push(b"first\n");
        begins.recv_timeout(LONG).unwrap();
        // From here on nobody reads: a hundred times what may wait.
        let line = [b"x".repeat(1023), b"\n".to_vec()].concat();
        let pushed = 100 * QUEUE_BYTES / line.len();
        (0..pushed).for_each(|_| output.push(&line));
        assert!(!output.wait_written(Duration::ZERO));
        let lost = output.limit().refused;
        assert_eq!(lost, (pushed - QUEUE_BYTES / line.len()) as u64);
        assert!(output.state.lock().lines.capacity() <= 2 * QUEUE_BYTES);

        // Somebody reads again.
        allow.send(()).unwrap();
        begins.recv_timeout(LONG).unwrap();
        allow.send(()).unwrap();
        assert_eq!(written.recv_timeout(LONG).unwrap(), b"first\n");
        assert_eq!(written.recv_timeout(LONG).unwrap().len(), QUEUE_BYTES);
        assert_eq!(told.recv_timeout(LONG).unwrap(), lost);
        assert!(output.wait_written(LONG));
        // What cannot be written counts as lost.
        drop(allow);
        output.push(b"a\nb\n");
        begins.recv_timeout(LONG).unwrap();
        assert!(output.wait_written(LONG));
        assert_eq!(output.limit().refused, lost + 2);
    }
}
