//! A cluster of real processes on this machine, which can be started, killed and restarted.
//!
//! ```text
//!   LocalCluster ── n1: process, data folder, log, trace      in one temporary folder,
//!               ├── n2: …                                     removed with the cluster
//!               └── n3: …
//! ```
//!
//! The servers run the present program (`roundtable server …`), listen on loopback, and know each other by `--peers`. Dropping the cluster
//! kills all running servers.

#![expect(clippy::disallowed_methods, reason = "it waits for processes")]

use std::fs::File;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use roundtable::client::{AskError, ask_accounts, query_status};
use roundtable::config::key_file::{create_key, given_key};
use roundtable::domain::Key;
use roundtable::domain::checked::NUMBER_MAX;
use roundtable::domain::content::{AccountContent, Status};
use roundtable::error::StartError;
use roundtable::network::tls::ClientTls;

/// How often to retry a start if another program has taken a port.
const STARTS_MAX: usize = 5;
/// How long the servers may take to find each other.
const READY_LIMIT: Duration = Duration::from_secs(20);
/// The free disk space that the folder needs, in bytes.
const ROOM_MIN: u64 = 128 << 20;
/// With less free space than this, in bytes, the disk counts as full, and explains why a server cannot write.
const ROOM_LEFT: u64 = 1 << 20;
/// How often to ask a server while waiting for it.
const ASK_EVERY: Duration = Duration::from_millis(25);

/// The common settings of the servers.
#[derive(Clone, Debug)]
pub struct ClusterSettings {
    /// How many servers.
    pub servers: usize,
    /// `ring`, `sequencer` or `raft`.
    pub design: String,
    /// Additional flags for each server.
    pub flags: Vec<String>,
    /// Whether the servers have a key, and so use TLS. It is in the file `cluster.key` of their folder.
    pub has_key: bool,
}

/// The data of a server before its start.
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    /// The index of the server, from 0.
    pub place: usize,
    /// The addresses of all servers.
    pub addresses: &'a [SocketAddr],
    /// The folder of the cluster.
    pub folder: &'a Path,
}

impl Place<'_> {
    /// Its id: `n1` is the first.
    pub fn id(&self) -> String {
        format!("n{}", self.place + 1)
    }

    /// The path of its trace, if it writes one.
    pub fn trace_path(&self) -> PathBuf {
        self.folder.join(format!("{}.trace", self.id()))
    }

    /// The flags with the addresses of the other servers.
    pub fn peers(&self) -> Vec<String> {
        let peers: Vec<String> = self.addresses.iter().map(ToString::to_string).collect();
        vec!["--no-discovery".into(), "--peers".into(), peers.join(",")]
    }
}

/// One server of the cluster, running or not.
#[derive(Debug)]
pub struct ServerProcess {
    id: String,
    address: SocketAddr,
    flags: Vec<String>,
    folder: PathBuf,
    /// Proves the cluster's key to it, if there is one.
    tls: Option<ClientTls>,
    child: Option<Child>,
}

impl ServerProcess {
    /// Its id, such as `n1`.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Its address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Whether it runs, unless it has ended by itself.
    pub fn is_running(&self) -> bool {
        self.child.is_some()
    }

    /// Its process id, while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// Its data folder.
    pub fn data(&self) -> PathBuf {
        self.folder.join(format!("data-{}", self.id))
    }

    /// The file with its output, from all its starts.
    pub fn log_path(&self) -> PathBuf {
        self.folder.join(format!("{}.log", self.id))
    }

    /// The path of its trace, if it writes one.
    pub fn trace_path(&self) -> PathBuf {
        self.folder.join(format!("{}.trace", self.id))
    }

    /// Starts it without waiting.
    pub fn start(&mut self) -> io::Result<()> {
        self.start_with(&[], None)
    }

    /// Starts it with additional `flags`. With `file_kib_max` its files cannot grow beyond that, as on a full disk.
    pub fn start_with(&mut self, flags: &[&str], file_kib_max: Option<u64>) -> io::Result<()> {
        let log = File::options().create(true).append(true).open(self.log_path())?;
        let program = std::env::current_exe()?;
        let mut command = match file_kib_max {
            None => Command::new(program),
            Some(kib) => {
                let mut shell = Command::new("bash");
                // Only bash counts this limit in KiB.
                shell.args(["-c", &format!("ulimit -f {kib}; exec \"$0\" \"$@\"")]).arg(program);
                shell
            }
        };
        // The environment variables of this process are not meant for the servers.
        let own = std::env::vars_os().map(|(name, _)| name);
        for name in own.filter(|name| name.to_string_lossy().starts_with("ROUNDTABLE_")) {
            command.env_remove(name);
        }
        command.args(["server", "--id", &self.id, "--listen", &self.address.to_string(), "--data"]);
        // A few test users write as much as many normal ones, so the daily limit is lifted.
        command.arg(self.data());
        for limit in ["--bytes-per-day", "--history-memory-max"] {
            command.args([limit, &NUMBER_MAX.to_string()]);
        }
        command.args(&self.flags).args(flags);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        self.child = Some(command.spawn()?);
        Ok(())
    }

    /// Kills it with SIGKILL, like a crash.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// Stops it with SIGTERM, and waits for its end.
    pub fn stop(&mut self) {
        self.signal(Signal::TERM);
        if let Some(mut child) = self.child.take() {
            let _ = child.wait();
        }
    }

    /// Pauses it with SIGSTOP, until it is woken or killed.
    pub fn put_to_sleep(&self) {
        self.signal(Signal::STOP);
    }

    /// Resumes it with SIGCONT.
    pub fn wake(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        let pid = self.child.as_ref().and_then(|child| Pid::from_raw(child.id().cast_signed()));
        if let Some(pid) = pid {
            // Fails only if the process has ended.
            let _ = kill_process(pid, signal);
        }
    }

    /// Its STATUS; `None` if it does not answer.
    pub fn status(&self) -> Option<Status> {
        query_status(&self.address.to_string(), "", self.tls.as_ref()).ok()
    }

    /// Sends it an operator's request about accounts.
    pub fn ask_accounts(&self, request: &AccountContent) -> Result<AccountContent, AskError> {
        ask_accounts(&self.address.to_string(), request, self.tls.as_ref())
    }

    /// Whether it has ended by itself.
    fn has_ended(&mut self) -> bool {
        self.child.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None)))
    }

    /// The last line of its output, which may say why it ended.
    fn last_words(&self) -> String {
        let log = std::fs::read_to_string(self.log_path()).unwrap_or_default();
        log.lines().last().unwrap_or("it printed nothing").into()
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// A temporary folder on a disk with enough free space.
fn folder_with_room() -> io::Result<TempDir> {
    let parent = std::env::temp_dir();
    let problem = |problem: &str| {
        let parent = parent.display();
        io::Error::other(format!("{parent}: {problem}; choose another folder with TMPDIR=FOLDER"))
    };
    let folder = tempfile::Builder::new().prefix("roundtable-").tempdir();
    let folder = folder.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => problem("there is no such folder"),
        _ => problem(&error.to_string()),
    })?;
    let free = free_bytes(folder.path())?;
    if free < ROOM_MIN {
        let (free, least) = (free >> 20, ROOM_MIN >> 20);
        return Err(problem(&format!("{free} MiB are free, the servers need {least} at least")));
    }
    Ok(folder)
}

fn free_bytes(folder: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// The servers `n1`, `n2`, … in a folder of their own.
#[derive(Debug)]
pub struct LocalCluster {
    name: String,
    key: Option<Key>,
    servers: Vec<ServerProcess>,
    stop: Receiver<()>,
    /// Dropped last, since the servers write to it.
    folder: TempDir,
}

impl LocalCluster {
    /// Starts the servers and waits until they agree on a leader. All waits end early if `stop` is disconnected. `flags_of` returns the
    /// flags for each server: at least [`Place::peers`], or other flags by which the servers find each other.
    pub fn start(
        settings: &ClusterSettings,
        stop: Receiver<()>,
        flags_of: impl Fn(Place) -> Vec<String>,
    ) -> Result<Self, StartError> {
        let mut failure = String::new();
        for _ in 0..STARTS_MAX {
            let mut cluster = Self::prepare(settings, stop.clone(), &flags_of)
                .map_err(|error| StartError::Other(format!("cannot prepare a cluster: {error}")))?;
            let started = cluster.servers.iter_mut().try_for_each(ServerProcess::start);
            started
                .map_err(|error| StartError::Other(format!("cannot start a server: {error}")))?;
            match cluster.wait_agreed() {
                Ok(()) => return Ok(cluster),
                // Another program has taken a port in the meantime. The next attempt uses new ports.
                Err(reason) if reason.contains("cannot listen on") => failure = reason,
                Err(reason) => return Err(StartError::Other(reason)),
            }
        }
        Err(StartError::Other(failure))
    }

    fn prepare(
        settings: &ClusterSettings,
        stop: Receiver<()>,
        flags_of: impl Fn(Place) -> Vec<String>,
    ) -> io::Result<Self> {
        let folder = folder_with_room()?;
        // Binds all ports before it releases the first one, so that they differ.
        let listeners = (0..settings.servers).map(|_| TcpListener::bind("127.0.0.1:0"));
        let listeners = listeners.collect::<io::Result<Vec<_>>>();
        let listeners = listeners
            .map_err(|error| io::Error::other(format!("no port of 127.0.0.1 is free: {error}")))?;
        let addresses: Vec<SocketAddr> =
            listeners.iter().map(TcpListener::local_addr).collect::<io::Result<_>>()?;
        let cluster = folder.path().file_name().unwrap_or_default().to_string_lossy().to_string();
        let key_file = settings.has_key.then(|| folder.path().join("cluster.key"));
        let key =
            key_file.as_deref().map(|file| create_key(file).and_then(|()| given_key(Some(file))));
        let key = key.transpose().map_err(io::Error::other)?.flatten();
        let tls = key.as_ref().map(ClientTls::with_key).transpose()?;
        let servers = addresses.iter().enumerate().map(|(place, address)| {
            let place = Place { place, addresses: &addresses, folder: folder.path() };
            let common = ["--design", &settings.design, "--cluster", &cluster];
            let mut flags: Vec<String> = common.map(String::from).into();
            flags.extend(settings.flags.iter().cloned());
            flags.extend(key_file.iter().map(|file| format!("--key-file={}", file.display())));
            flags.extend(flags_of(place));
            let (folder, tls) = (folder.path().into(), tls.clone());
            ServerProcess { id: place.id(), address: *address, flags, folder, tls, child: None }
        });
        let servers = servers.collect();
        Ok(Self { name: cluster, key, servers, stop, folder })
    }

    /// The servers, `n1` first.
    pub fn servers(&self) -> &[ServerProcess] {
        &self.servers
    }

    /// The name of the cluster.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The key of the cluster, if it has one.
    pub fn key(&self) -> Option<&Key> {
        self.key.as_ref()
    }

    /// A server that has ended by itself, with the last line of its output.
    pub fn ended(&mut self) -> Option<String> {
        let ended =
            self.servers.iter_mut().find_map(|server| server.has_ended().then_some(&*server))?;
        Some(format!("{} ended: {}", ended.id, ended.last_words()))
    }

    /// The server with the index `place`, to be killed or started.
    pub fn server(&mut self, place: usize) -> &mut ServerProcess {
        &mut self.servers[place]
    }

    /// Stops all servers with SIGTERM, paused ones included, and kills those that take longer than `limit`.
    pub fn stop_all(&mut self, limit: Duration) {
        for server in &self.servers {
            server.wake();
            server.signal(Signal::TERM);
        }
        let end = Instant::now() + limit;
        for server in &mut self.servers {
            while server.is_running() && !server.has_ended() && Instant::now() < end {
                std::thread::sleep(ASK_EVERY);
            }
            server.kill();
        }
    }

    /// Returns a message if the disk of the folder is full.
    pub fn lacks_room(&self) -> Option<String> {
        let full = free_bytes(self.folder.path()).is_ok_and(|free| free < ROOM_LEFT);
        full.then(|| format!("{}: the disk is full", self.folder.path().display()))
    }

    /// The folder of the cluster.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Keeps the folder after the cluster is dropped.
    pub fn keep_folder(&mut self) -> &Path {
        self.folder.disable_cleanup(true);
        self.folder.path()
    }

    /// Waits until all running servers agree on a leader that is one of them. The error has the reason.
    pub fn wait_agreed(&mut self) -> Result<(), String> {
        let mut why = "the servers do not agree on a leader in time".to_string();
        let agreed = self.wait_until(READY_LIMIT, |cluster| {
            if let Some(ended) = cluster.ended() {
                why = ended;
                return Some(false);
            }
            cluster.agreed_leader().map(|_| true)
        });
        if agreed == Some(true) { Ok(()) } else { Err(why) }
    }

    /// The index of the leader that all running servers agree on, if they do.
    pub fn agreed_leader(&self) -> Option<usize> {
        let mut leader = None;
        for server in self.servers.iter().filter(|server| server.is_running()) {
            let named = server.status()?.leader?;
            if leader.get_or_insert(named.clone()) != &named {
                return None;
            }
        }
        let leader = leader?;
        let place = self.servers.iter().position(|server| server.id == leader.as_str())?;
        self.servers[place].is_running().then_some(place)
    }

    /// Calls `done` until it returns a value. Returns `None` after `limit`, or if stopped.
    pub fn wait_until<T>(
        &mut self,
        limit: Duration,
        mut done: impl FnMut(&mut Self) -> Option<T>,
    ) -> Option<T> {
        let end = Instant::now() + limit;
        loop {
            if let Some(answer) = done(self) {
                return Some(answer);
            }
            if Instant::now() >= end || !self.pause(ASK_EVERY) {
                return None;
            }
        }
    }

    /// Waits for `time`. Returns false if stopped.
    pub fn pause(&self, time: Duration) -> bool {
        use crossbeam_channel::RecvTimeoutError::Timeout;
        matches!(self.stop.recv_timeout(time), Err(Timeout))
    }
}
