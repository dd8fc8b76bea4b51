//! A cluster of real processes on this machine, which can be started, killed and restarted.
//!
//! ```text
//!   LocalCluster ── n1: process, data folder, log, trace      in one temporary folder,
//!               ├── n2: …                                     removed with the cluster
//!               └── n3: …
//! ```
//!
//! The servers run the present program (`roundtable server …`), listen on loopback, and know each other by `--peers`. Dropping the cluster
//! kills all running servers. The environment variable `LAB_SERVER` names another program for them, such as that of the package.

#![expect(clippy::disallowed_methods, reason = "it waits for processes")]

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use rustix::process::Signal;
use tempfile::TempDir;

use roundtable::client::{Operator, QueryError, fetch_status};
use roundtable::config::key_file::{create_key, given_key};
use roundtable::domain::Key;
use roundtable::domain::checked::NUMBER_MAX;
use roundtable::error::StartError;
use roundtable::network::tls::ClientTls;
use roundtable::protocol::content::{AccountContent, ClusterStatus};

use crate::testkit::process::{self, PORT_IS_TAKEN, STARTS_MAX, Server};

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
        process::peers(self.addresses)
    }
}

/// One server of the cluster, running or not.
#[derive(Debug)]
pub struct ServerProcess {
    process: Server,
    /// Proves the cluster's key to it, if there is one.
    tls: Option<ClientTls>,
}

impl ServerProcess {
    /// Its id, such as `n1`.
    pub fn id(&self) -> &str {
        &self.process.id
    }

    /// Its address.
    pub fn address(&self) -> SocketAddr {
        self.process.address
    }

    /// Whether it runs, unless it has ended by itself.
    pub fn is_running(&self) -> bool {
        self.process.runs()
    }

    /// Its process id, while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.process.process_id()
    }

    /// Its data folder.
    pub fn data(&self) -> PathBuf {
        self.process.data.clone()
    }

    /// The file with its output, from all its starts.
    pub fn log_path(&self) -> PathBuf {
        self.process.folder.join(format!("{}.log", self.id()))
    }

    /// The path of its trace, if it writes one.
    pub fn trace_path(&self) -> PathBuf {
        self.process.folder.join(format!("{}.trace", self.id()))
    }

    /// Starts it without waiting.
    pub fn start(&mut self) -> io::Result<()> {
        self.start_with(&[], None)
    }

    /// Starts it with additional `flags`. With `file_kib_max` its files cannot grow beyond that, as on a full disk.
    pub fn start_with(&mut self, flags: &[&str], file_kib_max: Option<u64>) -> io::Result<()> {
        self.process.file_kib_max = file_kib_max;
        self.process.spawn(self.process.command().args(flags), self.log_path())
    }

    /// Kills it with SIGKILL, like a crash.
    pub fn kill(&mut self) {
        self.process.kill();
    }

    /// Stops it with SIGTERM, and waits for its end.
    pub fn stop(&mut self) {
        self.process.send(Signal::TERM);
        self.process.wait();
    }

    /// Sends it SIGTERM, and does not wait.
    pub(crate) fn ask_to_stop(&self) {
        self.process.send(Signal::TERM);
    }

    /// A thread that ends when it has applied the entry `index`, or after some minutes.
    pub(crate) fn watch_catching_up(&self, index: u64) -> std::thread::JoinHandle<()> {
        let (address, tls, end) = (
            self.address().to_string(),
            self.tls.clone(),
            Instant::now() + Duration::from_secs(240),
        );
        let applied = move || Some(fetch_status(&address, "", tls.as_ref()).ok()?.storage?.applied);
        std::thread::spawn(move || {
            while applied() < Some(index) && Instant::now() < end {
                std::thread::sleep(Duration::from_millis(500));
            }
        })
    }

    /// Pauses it with SIGSTOP, until it is woken or killed.
    pub fn put_to_sleep(&self) {
        self.process.send(Signal::STOP);
    }

    /// Resumes it with SIGCONT.
    pub fn wake(&self) {
        self.process.send(Signal::CONT);
    }

    /// Its STATUS; `None` if it does not answer.
    pub fn status(&self) -> Option<ClusterStatus> {
        fetch_status(&self.address().to_string(), "", self.tls.as_ref()).ok()
    }

    /// Sends it an operator's request about accounts.
    pub fn ask_accounts(&self, request: &AccountContent) -> Result<AccountContent, QueryError> {
        Operator::default().accounts(&self.address().to_string(), request, self.tls.as_ref())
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
        Self::start_program(None, settings, stop, flags_of)
    }

    /// The same with another `program` than the present one, if there is one.
    pub(crate) fn start_program(
        program: Option<&Path>,
        settings: &ClusterSettings,
        stop: Receiver<()>,
        flags_of: impl Fn(Place) -> Vec<String>,
    ) -> Result<Self, StartError> {
        let mut failure = String::new();
        for _ in 0..STARTS_MAX {
            let mut cluster = Self::prepare(program, settings, stop.clone(), &flags_of)
                .map_err(|error| StartError::Other(format!("cannot prepare a cluster: {error}")))?;
            let started = cluster.servers.iter_mut().try_for_each(ServerProcess::start);
            started
                .map_err(|error| StartError::Other(format!("cannot start a server: {error}")))?;
            match cluster.wait_agreed() {
                Ok(()) => return Ok(cluster),
                // Another program has taken a port in the meantime. The next attempt uses new ports.
                Err(reason) if reason.contains(PORT_IS_TAKEN) => failure = reason,
                Err(reason) => return Err(StartError::Other(reason)),
            }
        }
        Err(StartError::Other(failure))
    }

    fn prepare(
        program: Option<&Path>,
        settings: &ClusterSettings,
        stop: Receiver<()>,
        flags_of: impl Fn(Place) -> Vec<String>,
    ) -> io::Result<Self> {
        let folder = folder_with_room()?;
        let named = std::env::var_os("LAB_SERVER").filter(|path| !path.is_empty());
        let program = program.map(PathBuf::from).or(named.map(PathBuf::from));
        let program = program.map_or_else(std::env::current_exe, Ok)?;
        let addresses: io::Result<Vec<_>> =
            (0..settings.servers).map(|_| process::free_address()).collect();
        let addresses = addresses
            .map_err(|error| io::Error::other(format!("no port of 127.0.0.1 is free: {error}")))?;
        let cluster = folder.path().file_name().unwrap_or_default().to_string_lossy().to_string();
        let key_file = settings.has_key.then(|| folder.path().join("cluster.key"));
        let key =
            key_file.as_deref().map(|file| create_key(file).and_then(|()| given_key(Some(file))));
        let key = key.transpose().map_err(io::Error::other)?.flatten();
        let tls = key.as_ref().map(ClientTls::with_key).transpose()?;
        let servers = addresses.iter().enumerate().map(|(place, address)| {
            let place = Place { place, addresses: &addresses, folder: folder.path() };
            // A few test users write as much as many normal ones, so the daily limit is lifted.
            let most = NUMBER_MAX.to_string();
            let limits = ["--bytes-per-day", &most, "--history-memory-max", &most];
            let common = ["--design", &settings.design, "--cluster", &cluster];
            let mut flags: Vec<String> =
                limits.into_iter().chain(common).map(String::from).collect();
            flags.extend(settings.flags.iter().cloned());
            flags.extend(key_file.iter().map(|file| format!("--key-file={}", file.display())));
            flags.extend(flags_of(place));
            let process =
                Server::prepare(program.clone(), folder.path().into(), place.id(), *address, flags);
            ServerProcess { process, tls: tls.clone() }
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
        let ended = self
            .servers
            .iter_mut()
            .find_map(|server| server.process.has_ended().then_some(&*server))?;
        let log = ended.process.log();
        Some(format!(
            "{} ended: {}",
            ended.id(),
            log.lines().last().unwrap_or("it printed nothing")
        ))
    }

    /// The server with the index `place`, to be killed or started.
    pub fn server(&mut self, place: usize) -> &mut ServerProcess {
        &mut self.servers[place]
    }

    /// Stops all servers with SIGTERM, paused ones included, and kills those that take longer than `limit`.
    pub fn stop_all(&mut self, limit: Duration) {
        for server in &self.servers {
            server.wake();
            server.process.send(Signal::TERM);
        }
        let end = Instant::now() + limit;
        for server in &mut self.servers {
            while server.is_running() && !server.process.has_ended() && Instant::now() < end {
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
        let running = self.servers.iter().filter(|server| server.is_running());
        let leader = process::agreed_leader(running.map(|server| server.status()?.leader))?;
        let place = self.servers.iter().position(|server| server.id() == leader.as_str())?;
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
