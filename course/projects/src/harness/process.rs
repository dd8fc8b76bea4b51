//! One of the student's servers.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use super::ports::STARTING;
use super::{Outcome, require};

/// A `println!` in an endless loop must not fill the disk.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;
/// A report quotes this much of the end of the output.
const QUOTE_BYTES_MAX: usize = 600;

/// Dropping it kills it, with all that it has started.
///
/// It stays in the grader's process group, so that ctrl-c ends it too.
pub(crate) struct Process {
    child: Child,
    output: PathBuf,
    pub(super) is_paused: bool,
    may_have_children: bool,
}

impl Process {
    pub(super) fn start(command: &mut Command, output: PathBuf) -> io::Result<Process> {
        let file = File::options().create(true).append(true).open(&output)?;
        Self::spawn(command.stdin(Stdio::null()).stdout(file), output)
    }

    /// Starts a program with which the caller talks through pipes.
    pub(crate) fn piped(
        command: &mut Command,
        output: PathBuf,
    ) -> io::Result<(Process, ChildStdin, ChildStdout)> {
        let mut process =
            Self::spawn(command.stdin(Stdio::piped()).stdout(Stdio::piped()), output)?;
        let pipes = process.child.stdin.take().zip(process.child.stdout.take());
        let (input, output) = pipes.expect("both are piped");
        Ok((process, input, output))
    }

    fn spawn(command: &mut Command, output: PathBuf) -> io::Result<Process> {
        let file = File::options().create(true).append(true).open(&output)?;
        let _starting = STARTING.lock();
        let child = command.stderr(file).spawn().map_err(|error| {
            io::Error::other(format!(
                "{error}\nName a program with its path, as in ./server, and a script with its \
                 interpreter, as in python3 server.py."
            ))
        })?;
        Ok(Process { child, output, is_paused: false, may_have_children: cfg!(unix) })
    }

    /// For a server that is up. If no script stands before it, a kill needs no search, and is exact.
    pub(super) fn look_for_children(&mut self) {
        self.may_have_children = self.family().len() > 1;
    }

    /// The ids of the process and its descendants.
    fn family(&self) -> Vec<String> {
        let mut family = vec![self.child.id().to_string()];
        let mut next = 0;
        while let Some(parent) = family.get(next).cloned().filter(|_| self.may_have_children) {
            family.extend(children(&parent).split_whitespace().map(String::from));
            next += 1;
        }
        family
    }

    /// `std` cannot send signals, but every Unix shell can.
    fn signal(&self, name: &str) -> Outcome {
        let kill = format!("kill -s {name} {}", self.family().join(" "));
        require(shell(&kill).is_some(), format!("`{kill}` has failed."))
    }

    /// As with ctrl-z and `fg`.
    pub(super) fn set_paused(&mut self, is_paused: bool) -> Outcome {
        self.is_paused = is_paused;
        self.signal(if is_paused { "STOP" } else { "CONT" })
    }

    /// Lets none of its files grow beyond `bytes` while `meanwhile` runs, and then kills it.
    ///
    /// The system cuts a write at the limit, and answers the next one with a signal or an error.
    pub(super) fn kill_at_file_size(self, bytes: u64, meanwhile: impl FnOnce(&mut Process)) {
        // The limit holds for its output too. So that file begins anew, and is put together afterwards.
        let (output, mut process) = (self.output.clone(), self);
        let earlier = fs::read(&output).unwrap_or_default();
        let _ = File::create(&output);
        let limit = |id| shell(&format!("prlimit --pid {id} --core=0 --fsize={bytes}"));
        if process.family().into_iter().filter_map(limit).count() == 0 {
            eprintln!("Without the program prlimit of Linux, the grader cannot cut a write.");
        }
        meanwhile(&mut process);
        drop(process);
        let _ = fs::write(&output, [earlier, fs::read(&output).unwrap_or_default()].concat());
    }

    pub(crate) fn check(&mut self, id: &str) -> Outcome {
        if let Ok(Some(status)) = self.child.try_wait() {
            return Err(format!("{id} has ended by itself ({status})."));
        }
        let printed = self.output.metadata().map_or(0, |metadata| metadata.len());
        require(printed <= OUTPUT_BYTES_MAX, format!("{id} has printed more than 64 MiB."))
    }

    pub(super) fn has_ended(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(Some(_)))
    }

    /// The end of its output. In most languages that says why a program has died.
    pub(crate) fn last_output(&self) -> String {
        let output = fs::read(&self.output).unwrap_or_default();
        let end = String::from_utf8_lossy(&output[output.len().saturating_sub(QUOTE_BYTES_MAX)..]);
        end.trim().replace(|it: char| it.is_control() && it != '\n', " ")
    }

    /// The place and the text of the first panic, if the program is written in Rust.
    pub(crate) fn panic(&self) -> Option<String> {
        let output = fs::read(&self.output).ok()?;
        let output = String::from_utf8_lossy(&output);
        let mut lines = output.lines().skip_while(|line| !line.contains("panicked at"));
        Some(format!("{:.200} {:.200}", lines.next()?, lines.next().unwrap_or_default()))
    }
}

/// The ids of a process's children. Linux lists them for each thread, which spares a search.
fn children(parent: &str) -> String {
    let threads = fs::read_dir(format!("/proc/{parent}/task")).into_iter().flatten().flatten();
    let lists = threads.flat_map(|thread| fs::read_to_string(thread.path().join("children")));
    let listed = lists.reduce(|all, list| all + " " + &list);
    listed.or_else(|| shell(&format!("pgrep -P {parent}"))).unwrap_or_default()
}

/// What a command prints, if it succeeds.
fn shell(command: &str) -> Option<String> {
    let starting = STARTING.lock();
    let child = Command::new("sh")
        .args(["-c", command])
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    drop(starting);
    let output = child.ok()?.wait_with_output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into())
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.may_have_children && matches!(self.child.try_wait(), Ok(None)) {
            let _ = self.signal("KILL");
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
