//! The student's processes, one for each server. They serve all seeds, because a start is slow.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, ChildStdout, Command};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{fs, thread};

use serde::Deserialize;
use serde_json::Value;

use crate::checks::lines::{Input, Output};
use crate::harness::{Breach, Process, Protocol, require};
use crate::raft::message::{Body, Message};
use crate::raft::steps::FIVE;

const PATIENCE: Duration = Duration::from_secs(15);
const LINE_BYTES_MAX: u64 = 1 << 20;
const SENT_MAX: usize = 1000;

pub(crate) struct Cores {
    program: Vec<String>,
    folder: PathBuf,
    running: Vec<Core>,
}

/// A thread works the pipes, because they have no timeouts.
struct Core {
    process: Process,
    has_ended: bool,
    questions: Sender<Vec<u8>>,
    answers: Receiver<Vec<u8>>,
}

impl Cores {
    pub(crate) fn start(program: &[String], folder: &Path) -> io::Result<Cores> {
        let mut cores =
            Cores { program: program.into(), folder: folder.into(), running: Vec::new() };
        cores.restart().map(|()| cores)
    }

    pub(super) fn restart(&mut self) -> io::Result<()> {
        self.running.clear();
        self.running = FIVE.iter().map(|id| self.spawn(id)).collect::<io::Result<_>>()?;
        Ok(())
    }

    /// Replaces a core that has ended, and says whether it did.
    pub(super) fn revive(&mut self) -> bool {
        let Some(server) = self.running.iter().position(|core| core.has_ended) else {
            return false;
        };
        self.spawn(FIVE[server]).map(|core| self.running[server] = core).is_ok()
    }

    fn spawn(&self, id: &str) -> io::Result<Core> {
        let log = self.folder.join(format!("{id}.log"));
        fs::write(&log, "")?;
        let mut command = Command::new(&self.program[0]);
        command.args(&self.program[1..]).arg("simulate");
        let (process, input, output) = Process::piped(&mut command, log)
            .map_err(|error| io::Error::other(format!("{command:?}: {error}")))?;
        let ((questions, asked), (answered, answers)) = (mpsc::channel(), mpsc::channel());
        thread::spawn(move || exchange(input, output, asked, answered));
        Ok(Core { process, questions, answers, has_ended: false })
    }

    pub(crate) fn ask(&mut self, server: usize, input: &Input) -> Result<Output, Breach<Message>> {
        let (core, id) = (&mut self.running[server], FIVE[server]);
        let mut line = serde_json::to_vec(input).expect("inputs have JSON");
        line.push(b'\n');
        let _ = core.questions.send(line);
        let line = core.answers.recv_timeout(PATIENCE).map_err(|error| match error {
            RecvTimeoutError::Timeout => {
                format!("{id} does not answer within {PATIENCE:?}. End each line, and flush it.")
            }
            RecvTimeoutError::Disconnected => {
                core.has_ended = true;
                format!("{id} {}", core.last_words())
            }
        })?;
        let output = parse(id, &line)?;
        if matches!(input, Input::Start { .. }) {
            core.process.check(id)?;
        }
        require(output.send.len() <= SENT_MAX, "A step sends more than 1,000 messages.")?;
        Ok(output)
    }
}

/// A core that writes a JSON object still answers in turn. So its breach has a rule, and can be shrunk.
fn parse(id: &str, line: &[u8]) -> Result<Output, Breach<Message>> {
    serde_json::from_slice(line).map_err(|error| {
        let quoted = String::from_utf8_lossy(line.trim_ascii()).replace(char::is_control, " ");
        let Ok(object @ Value::Object(_)) = serde_json::from_slice(line) else {
            return format!(
                "{id} has written a line that is no answer of at most 1 MiB: {error}, in {quoted:.300}\nPrint all else to standard error."
            ).into();
        };
        let mut messages = object["send"].as_array().into_iter().flatten().map(|pair| &pair[1]);
        let malformed = messages.find_map(|message| Some((message, Body::deserialize(message).err()?)));
        let (rule, text) = match malformed {
            Some((message, error)) => {
                (Message::FRAMING, format!("{id} sends a malformed message: {error}, in {:.300}", message.to_string()))
            }
            None => (super::LINES, format!("{id} has written a malformed answer: {error}, in {quoted:.300}")),
        };
        Breach { rule: Some(rule), ..text.into() }
    })
}

impl Core {
    fn last_words(&self) -> String {
        let end = self.process.last_output();
        match self.process.panic() {
            Some(panic) if panic.contains("not yet implemented") => {
                format!("has reached a todo!(): {panic}")
            }
            Some(panic) => format!("has panicked: {panic}"),
            None => format!(
                "was started with the argument `simulate`, and has ended. It last printed:\n{end}"
            ),
        }
    }
}

fn exchange(
    mut input: ChildStdin,
    output: ChildStdout,
    asked: Receiver<Vec<u8>>,
    answered: Sender<Vec<u8>>,
) -> Option<()> {
    let mut output = BufReader::new(output);
    loop {
        input.write_all(&asked.recv().ok()?).ok()?;
        let mut line = Vec::new();
        (&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).ok().filter(|n| *n > 0)?;
        answered.send(line).ok()?;
    }
}
