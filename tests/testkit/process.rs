//! Real servers as processes of this machine. They listen on loopback, and each has its data folder and its output in a folder that
//! the caller provides.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use parking_lot::Mutex;
use roundtable::domain::NodeId;
use rustix::process::{Pid, Signal, kill_process};

/// How often to start a cluster, with new ports, if another program has taken one.
pub(crate) const STARTS_MAX: usize = 5;
/// What a server says if another program has its port.
pub(crate) const PORT_IS_TAKEN: &str = "cannot listen on";

/// A port of this machine that is free now, and that this process has not handed out before.
pub(crate) fn free_address() -> io::Result<SocketAddr> {
    static GIVEN: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    // Rejected ports stay bound, so that the system offers each only once.
    let mut rejected = Vec::new();
    loop {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        if GIVEN.lock().insert(address.port()) {
            // A closed connection keeps the port in TIME_WAIT. So for a minute the system offers it to no other process, but a server
            // can bind it.
            let _client = TcpStream::connect(address)?;
            drop(listener.accept()?);
            return Ok(address);
        }
        rejected.push(listener);
    }
}

/// The flags by which the servers at `addresses` know each other.
pub(crate) fn peers(addresses: &[SocketAddr]) -> Vec<String> {
    let peers: Vec<String> = addresses.iter().map(ToString::to_string).collect();
    vec!["--no-discovery".into(), "--peers".into(), peers.join(",")]
}

/// The leader, if there is at least one answer and all name the same.
pub(crate) fn agreed_leader(mut answers: impl Iterator<Item = Option<NodeId>>) -> Option<NodeId> {
    let first = answers.next()??;
    answers.all(|other| other.as_ref() == Some(&first)).then_some(first)
}

/// Keeps the environment variables that set the options of this program from `command`.
pub(crate) fn hide_options(command: &mut Command) {
    let names = std::env::vars_os().map(|(name, _)| name);
    for name in names.filter(|name| name.to_string_lossy().starts_with("ROUNDTABLE_")) {
        command.env_remove(name);
    }
}

/// A server process, running or not. It is killed when it is dropped, and a test that fails prints its output.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) id: String,
    pub(crate) address: SocketAddr,
    pub(crate) data: PathBuf,
    /// Its flags, besides the id, the address and the data folder.
    pub(crate) args: Vec<String>,
    /// The program that it runs.
    pub(crate) program: PathBuf,
    /// The limit of its files' size, in KiB, as on a full disk.
    pub(crate) file_kib_max: Option<u64>,
    /// The folder of its output.
    pub(crate) folder: PathBuf,
    /// The file with the output of each start.
    logs: Vec<PathBuf>,
    child: Option<Child>,
}

impl Server {
    /// A server that is not started yet, with the data folder `data-ID` in `folder`.
    pub(crate) fn prepare(
        program: PathBuf,
        folder: PathBuf,
        id: String,
        address: SocketAddr,
        args: Vec<String>,
    ) -> Self {
        let (data, logs) = (folder.join(format!("data-{id}")), Vec::new());
        Self { id, address, data, args, program, file_kib_max: None, folder, logs, child: None }
    }

    /// The command that starts it.
    pub(crate) fn command(&self) -> Command {
        let mut command = match self.file_kib_max {
            None => Command::new(&self.program),
            Some(kib) => {
                let mut shell = Command::new("bash");
                // Only bash counts this limit in KiB.
                shell
                    .args(["-c", &format!("ulimit -f {kib}; exec \"$0\" \"$@\"")])
                    .arg(&self.program);
                shell
            }
        };
        hide_options(&mut command);
        command.args(["server", "--id", &self.id, "--listen", &self.address.to_string(), "--data"]);
        command.arg(&self.data).args(&self.args);
        if !self.args.iter().any(|arg| arg.starts_with("--guests") || arg.starts_with("--config")) {
            command.arg("--guests=yes");
        }
        command
    }

    /// Runs its [`command`](Self::command) without waiting. The output is appended to the file `log`.
    pub(crate) fn spawn(&mut self, command: &mut Command, log: PathBuf) -> io::Result<()> {
        let file = File::options().create(true).append(true).open(&log)?;
        self.logs.push(log);
        self.child =
            Some(command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file).spawn()?);
        Ok(())
    }

    /// How often it was started.
    pub(crate) fn starts(&self) -> usize {
        self.logs.len()
    }

    /// The text of the file that has the output of its last start.
    pub(crate) fn log(&self) -> String {
        self.logs.last().map_or_default(read)
    }

    /// Whether it runs, unless it has ended by itself.
    pub(crate) fn runs(&self) -> bool {
        self.child.is_some()
    }

    /// Its process id, while it runs.
    pub(crate) fn process_id(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Sends it `signal`, if it runs.
    pub(crate) fn send(&self, signal: Signal) {
        if let Some(pid) = self.process_id().and_then(|id| Pid::from_raw(id.cast_signed())) {
            // Fails only if the process has ended.
            let _ = kill_process(pid, signal);
        }
    }

    /// Whether it has ended by itself.
    pub(crate) fn has_ended(&mut self) -> bool {
        self.child.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None)))
    }

    /// Waits for its end, however long that takes.
    pub(crate) fn wait(&mut self) -> Option<ExitStatus> {
        self.child.take()?.wait().ok()
    }

    /// Kills it with SIGKILL, like a crash.
    pub(crate) fn kill(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill();
        }
        self.wait();
    }
}

fn read(log: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&fs::read(log).unwrap_or_default()).into_owned()
}

impl Drop for Server {
    #[allow(clippy::print_stderr, reason = "only a test that fails prints")]
    fn drop(&mut self) {
        self.kill();
        if cfg!(test) && std::thread::panicking() {
            for (start, log) in (1..).zip(&self.logs) {
                eprintln!("---- log of {}, start {start}:\n{}", self.id, read(log));
            }
        }
    }
}
