//! One of the student's servers.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use super::ports::STARTING;
use super::{Outcome, require};

/// A `println!` in an endless loop must not fill the disk.
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// Dropping it kills it.
pub(super) struct Process {
    child: Child,
    output: PathBuf,
    pub(super) is_paused: bool,
}

impl Process {
    pub(super) fn start(command: &mut Command, output: PathBuf) -> io::Result<Process> {
        let file = File::options().create(true).append(true).open(&output)?;
        let _starting = STARTING.lock();
        let child = command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file).spawn()?;
        Ok(Process { child, output, is_paused: false })
    }

    /// As with ctrl-z and `fg`. `std` cannot send signals, but every Unix shell can.
    pub(super) fn set_paused(&mut self, is_paused: bool) -> Outcome {
        self.is_paused = is_paused;
        let kill =
            format!("kill -s {} {}", if is_paused { "STOP" } else { "CONT" }, self.child.id());
        let _starting = STARTING.lock();
        let status = Command::new("sh").args(["-c", &kill]).status();
        require(status.is_ok_and(|status| status.success()), format!("`{kill}` has failed."))
    }

    pub(super) fn check(&mut self, id: &str) -> Outcome {
        if let Ok(Some(status)) = self.child.try_wait() {
            return Err(format!("{id} has ended by itself ({status})."));
        }
        let printed = self.output.metadata().map_or(0, |metadata| metadata.len());
        require(printed <= OUTPUT_BYTES_MAX, format!("{id} has printed more than 64 MiB."))
    }

    /// The place and the text of the first panic, if the program is written in Rust.
    pub(super) fn panic(&self) -> Option<String> {
        let output = fs::read(&self.output).ok()?;
        let output = String::from_utf8_lossy(&output);
        let mut lines = output.lines().skip_while(|line| !line.contains("panicked at"));
        Some(format!("{:.200} {:.200}", lines.next()?, lines.next().unwrap_or_default()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
