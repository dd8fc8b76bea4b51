//! A server of the textbook in a child process, which prints its log as JSON.

use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::UNIX_EPOCH;
use std::{env, thread};

use serde::{Deserialize, Serialize};
use textbook::server::{ServerConfig, ServerNode};

use crate::Result;

/// One line of a server's log.
#[derive(Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) millis: u64,
    pub(super) thread: String,
    /// Tells the readers apart, which all have one name.
    pub(super) thread_id: String,
    pub(super) text: String,
}

/// Dropping it kills the process.
pub(super) struct Server {
    child: Child,
    pub(super) log: Receiver<Line>,
}

impl Server {
    pub(super) fn start(id: &str, discovery_port: u16) -> Result<Server> {
        let mut command = Command::new(env::current_exe()?);
        command.args(["serve", id, &discovery_port.to_string()]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let output = BufReader::new(child.stdout.take().ok_or("the server has no output")?);
        let (sender, log) = mpsc::channel();
        let server = Server { child, log };
        textbook::threads::spawn("log", move || {
            let lines = output.lines().map_while(|line| serde_json::from_str(&line.ok()?).ok());
            lines.for_each(|line| _ = sender.send(line));
        })?;
        Ok(server)
    }

    /// The server falls silent but keeps its sockets open, like a machine without power.
    pub(super) fn freeze(&mut self) -> Result<()> {
        Ok(writeln!(self.child.stdin.as_ref().ok_or("the server has no input")?)?)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

struct Logger {
    is_frozen: AtomicBool,
}

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata) -> bool {
        true
    }

    fn log(&self, record: &log::Record) {
        while self.is_frozen.load(Ordering::Relaxed) {
            thread::park();
        }
        let (mut output, thread) = (io::stdout().lock(), thread::current());
        let line = Line {
            millis: UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64,
            thread: thread.name().unwrap_or_default().into(),
            thread_id: format!("{:?}", thread.id()),
            text: record.args().to_string(),
        };
        let _ = writeln!(output, "{}", serde_json::json!(line));
    }

    fn flush(&self) {}
}

/// The child process. A line of input freezes it, and the end of the input ends it.
pub(crate) fn serve(id: &str, discovery_port: u16) -> Result<()> {
    static LOGGER: Logger = Logger { is_frozen: AtomicBool::new(false) };
    log::set_logger(&LOGGER).map_err(|error| error.to_string())?;
    log::set_max_level(log::LevelFilter::Trace);
    let _node = ServerNode::start(ServerConfig { discovery_port, ..ServerConfig::new(id) })?;
    for _ in io::stdin().lines().map_while(io::Result::ok) {
        LOGGER.is_frozen.store(true, Ordering::Relaxed);
    }
    Ok(())
}
