//! Runs the servers of a history and the commands of its operator, as the manual describes them.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs, io};

use crossbeam_channel::Receiver;
use roundtable::client::fetch_status;
use roundtable::config::key_file::{create_key, given_key};
use roundtable::network::tls::ClientTls;
use rustix::process::Signal;
use tempfile::TempDir;

use super::{Store, pause};
use crate::model::driver::{CANNOT_RUN, Checked, Finding};
use crate::model::story::{Event, Mishap, SERVERS};
use crate::testkit::process::{self, Server};

mod backups;
mod releases;

const WAIT_LIMIT: Duration = Duration::from_secs(90);
/// Deleted files leave the bucket within seconds.
const SERVER_FLAGS: &str = "--design raft --guests no --file-cache 1 --erase-within 4s";
/// Each day of an upgrade's trial has snapshots.
const UPGRADE_FLAG: &str = "--compact-after=20";

/// Servers, and the places of their files and backups.
#[derive(Default)]
struct Cluster {
    servers: Vec<Server>,
    place: String,
    backups: String,
    /// For the servers and the operator's commands.
    program: PathBuf,
}

pub(super) struct Operator {
    /// The cluster that people use now.
    cluster: Cluster,
    /// The real one, which keeps running during a trial.
    original: Option<Cluster>,
    pub(super) tls: ClientTls,
    key_flag: String,
    store: Store,
    server_flags: Vec<String>,
    /// The program of the previous release. If it is given, each cluster begins with it, and has its backups in a folder.
    previous: Option<PathBuf>,
    /// How far the servers' clocks are ahead.
    days: u64,
    clusters: usize,
    stop: Receiver<()>,
    folder: TempDir,
}

fn spawn(server: &mut Server, flags: &[&str]) -> io::Result<()> {
    let log = server.folder.join(format!("{}.{}.log", server.id, server.starts()));
    server.spawn(server.command().args(flags), log)
}

fn cached_files(server: &Server) -> impl Iterator<Item = PathBuf> {
    let all = fs::read_dir(server.data.join("files")).into_iter().flatten().flatten();
    all.filter(|it| {
        it.file_name().to_string_lossy().starts_with(|first: char| first.is_ascii_digit())
    })
    .map(|it| it.path())
}

impl Operator {
    pub(super) fn start(
        store: Store,
        server_flags: Vec<String>,
        previous: Option<PathBuf>,
        stop: Receiver<()>,
    ) -> Checked<Self> {
        let folder = tempfile::Builder::new().prefix("roundtable-").tempdir()?;
        let file = folder.path().join("cluster.key");
        let key =
            create_key(&file).and_then(|()| given_key(Some(&file))).map_err(io::Error::other)?;
        let mut operator = Self {
            cluster: Cluster::default(),
            original: None,
            tls: ClientTls::with_key(&key.expect("the file has one"))?,
            key_flag: format!("--key-file={}", file.display()),
            store,
            server_flags,
            previous,
            days: 0,
            clusters: 0,
            stop,
            folder,
        };
        operator.cluster = operator.prepare(SERVERS, None)?;
        operator.restart().map(|()| operator)
    }

    /// A cluster that is not started yet. Its files are at `place`, or at a new one.
    fn prepare(&mut self, size: usize, place: Option<String>) -> io::Result<Cluster> {
        self.clusters += 1;
        let name = format!(
            "{}-{}",
            self.folder.path().file_name().unwrap_or_default().display(),
            self.clusters
        );
        let (folder, place) =
            (self.folder.path().join(&name), place.unwrap_or(format!("s3://chat/{name}")));
        fs::create_dir(&folder)?;
        let addresses: Vec<_> =
            (0..size).map(|_| process::free_address()).collect::<io::Result<_>>()?;
        let mut backups = place.clone();
        if self.previous.is_some() {
            backups = folder.join("backups").display().to_string();
            fs::create_dir(&backups)?;
        }
        let own = [
            self.key_flag.clone(),
            format!("--files-at={place}"),
            format!("--backup-to={backups}"),
        ];
        let mut flags =
            [&process::peers(&addresses)[..], &own, &self.store.flags, &self.server_flags].concat();
        flags.extend(SERVER_FLAGS.split(' ').map(String::from));
        flags.extend(self.previous.as_ref().map(|_| UPGRADE_FLAG.into()));
        flags.extend(self.clock_flag());
        let program = self.previous.clone().map_or_else(env::current_exe, Ok)?;
        let server = |(number, address)| {
            Server::prepare(
                program.clone(),
                folder.clone(),
                format!("n{number}"),
                address,
                flags.clone(),
            )
        };
        Ok(Cluster { servers: (1..).zip(addresses).map(server).collect(), place, backups, program })
    }

    /// Kills the servers, and starts them again. Their caches are emptied, as time would do.
    fn restart(&mut self) -> Checked {
        self.cluster.servers.iter_mut().for_each(Server::kill);
        for server in &mut self.cluster.servers {
            cached_files(server).try_for_each(fs::remove_file)?;
            spawn(server, &[])?;
        }
        self.wait("no leader", Self::has_leader)
    }

    fn wait(&mut self, failure: &str, is_done: impl Fn(&Self) -> bool) -> Checked {
        let end = Instant::now() + WAIT_LIMIT;
        while !is_done(self) {
            if Instant::now() > end {
                return Err(Finding::new(failure, format!("after {WAIT_LIMIT:?}")));
            }
            self.check_processes().and_then(|()| pause(&self.stop, 100))?;
        }
        Ok(())
    }

    pub(super) fn check_processes(&mut self) -> Checked {
        for server in &mut self.cluster.servers {
            if server.has_ended() {
                let log = server.log();
                if !log.contains(process::PORT_IS_TAKEN) {
                    return Err(Finding::new(
                        "a server ends",
                        log.lines().last().unwrap_or_default(),
                    ));
                }
                return Err(Finding::new(CANNOT_RUN, process::PORT_IS_TAKEN));
            }
        }
        Ok(())
    }

    pub(super) fn address(&self, turn: usize) -> SocketAddr {
        self.cluster.servers[turn % self.cluster.servers.len()].address
    }

    pub(super) fn has_leader(&self) -> bool {
        let leader = |it: &Server| fetch_status(&it.address.to_string(), "", None).ok()?.leader;
        process::agreed_leader(self.cluster.servers.iter().map(leader)).is_some()
    }

    /// Runs a command of the program, which must succeed, and returns all that it prints.
    fn run(&self, words: &[&str]) -> Checked<String> {
        let mut command = Command::new(&self.cluster.program);
        process::hide_options(&mut command);
        let done = command.args(words).arg(&self.key_flag).current_dir(&self.folder).output()?;
        let output = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
        log::debug!("{words:?}: {output}");
        if done.status.success() {
            Ok(output)
        } else {
            Err(Finding::new(
                format!("{} fails", words[0]),
                output.trim().lines().last().unwrap_or_default(),
            ))
        }
    }

    /// The same with the flags for the cluster's files.
    fn run_with_files(&self, words: &[&str]) -> Checked<String> {
        let store: Vec<_> = self.store.flags.iter().map(String::as_str).collect();
        self.run(&[words, &["--files-at", &self.cluster.place], &store].concat())
    }

    /// The same with the address of the first server.
    fn operate(&self, words: &[&str]) -> Checked {
        self.run(&[words, &["--connect", &self.address(0).to_string()]].concat()).map(drop)
    }

    pub(super) fn export(&self, words: &[&str]) -> Checked<String> {
        self.run_with_files(
            &[&["export", &self.cluster.servers[0].data.to_string_lossy()], words].concat(),
        )
    }

    pub(super) fn verify_folders(&mut self) -> Checked {
        self.cluster.servers.iter_mut().for_each(Server::kill);
        self.cluster
            .servers
            .iter()
            .try_for_each(|it| self.run(&["verify", &it.data.to_string_lossy()]).map(drop))
    }

    pub(super) fn perform(&mut self, event: &Event) -> Checked {
        match event {
            Event::Strike(_, Mishap::PowerCut, _) => self.restart()?,
            Event::Strike(_, mishap, number) => {
                let server = &mut self.cluster.servers[usize::from(*number) % SERVERS];
                server.send(if *mishap == Mishap::Stop { Signal::TERM } else { Signal::KILL });
                server.wait();
                spawn(server, &[])?;
            }
            Event::StoreFails(request) => self.store.relay.iter().for_each(|it| it.fail(*request)),
            Event::BackUp(_) => self.operate(&["backups", "now"])?,
            Event::BeginTrial => self.begin_trial(true)?,
            Event::TakeOver => self.take_over()?,
            Event::EndTrial => self.end_trial()?,
            Event::Move => self.move_out()?,
            Event::Release(step) => self.take_release_step(*step)?,
            _ => {}
        }
        Ok(())
    }

    fn move_out(&mut self) -> Checked {
        let archive = format!("{}.zip", self.clusters);
        self.export(&["--all", "--to", &archive])?;
        self.cluster = self.prepare(SERVERS, None)?;
        self.restart()?;
        self.operate(&["import", "roundtable", &archive])
    }
}
