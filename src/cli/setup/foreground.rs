//! The server of `roundtable run`: a child process that shares the command's output and ends with it.

use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};

use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};

use super::installation::unusable;
use super::{Installation, LOOK};
use crate::error::StartError;

#[derive(Debug)]
enum State {
    Idle,
    Started(Child),
    /// The command is ending, so no server may start.
    Closed,
}

impl State {
    fn is_idle(&self) -> bool {
        matches!(self, Self::Idle)
    }
}

#[derive(Debug)]
pub(super) struct Foreground {
    state: Mutex<State>,
    /// The variables that the server does not inherit.
    withheld: Vec<String>,
}

fn failed(error: std::io::Error) -> StartError {
    StartError::Other(format!("cannot run the server: {error}"))
}

impl Foreground {
    pub(super) fn new(withheld: Vec<String>) -> Self {
        Self { state: Mutex::new(State::Idle), withheld }
    }

    /// Starts the server of `install` unless it runs, and waits until it `answers`.
    pub(super) fn start(
        &self,
        install: &Installation,
        answers: impl Fn() -> bool,
    ) -> Result<(), StartError> {
        let is_idle = self.state.lock().is_idle();
        if is_idle || self.exit_status().is_some() {
            self.spawn(install)?;
        }
        while !answers() {
            if let Some(status) = self.exit_status() {
                return Err(StartError::Other(format!("the server has ended ({status})")));
            }
            std::thread::sleep(LOOK);
        }
        Ok(())
    }

    fn spawn(&self, install: &Installation) -> Result<(), StartError> {
        let mut command = Command::new(std::env::current_exe().map_err(failed)?);
        command.args(["server", "--config"]).arg(install.settings_file());
        for variable in &self.withheld {
            command.env_remove(variable);
        }
        let mut state = self.state.lock();
        if matches!(*state, State::Closed) {
            return Err(failed(std::io::ErrorKind::Interrupted.into()));
        }
        // In this process group, ctrl-c would reach the server twice, which ends it without a hand-over.
        let server = command.stdin(Stdio::null()).process_group(0).spawn().map_err(failed)?;
        let (path, pid) = (install.folder.join("server.pid"), server.id());
        *state = State::Started(server);
        // A full disk must not keep the server from starting.
        if let Err(error) = std::fs::write(&path, format!("{pid}\n")) {
            crate::cli::warn(&unusable(&path)(error).to_string());
        }
        Ok(())
    }

    /// How the server has ended, if it has.
    pub(super) fn exit_status(&self) -> Option<ExitStatus> {
        let mut state = self.state.lock();
        let State::Started(server) = &mut *state else { return None };
        server.try_wait().ok().flatten()
    }

    /// Stops the server, and waits for it. A later start is possible.
    pub(super) fn stop(&self) -> Result<(), StartError> {
        end(&mut self.state.lock())
    }

    /// Stops the server for good. Fails unless it has ended in order.
    pub(super) fn close(&self) -> Result<(), StartError> {
        let mut state = std::mem::replace(&mut *self.state.lock(), State::Closed);
        end(&mut state)
    }
}

fn end(state: &mut State) -> Result<(), StartError> {
    let State::Started(server) = state else { return Ok(()) };
    if server.try_wait().map_err(failed)?.is_none() {
        kill_process(Pid::from_child(server), Signal::TERM)
            .map_err(|error| failed(error.into()))?;
    }
    let status = server.wait().map_err(failed)?;
    *state = State::Idle;
    if status.success() {
        Ok(())
    } else {
        Err(StartError::Other(format!("the server has ended ({status})")))
    }
}
