//! Runs the servers of a history and the commands of its operator, as the manual describes them.

use std::net::SocketAddr;
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs, io};

use crossbeam_channel::Receiver;
use roundtable::client::query_status;
use roundtable::config::key_file::{create_key, given_key};
use roundtable::network::tls::ClientTls;
use rustix::process::Signal;
use tempfile::TempDir;

use super::relay::Relay;
use super::{Bucket, pause};
use crate::model::driver::{CANNOT_RUN, Checked, Finding};
use crate::model::story::{Event, Mishap, SERVERS};
use crate::testkit::process::{self, Server};

const WAIT_LIMIT: Duration = Duration::from_secs(90);
/// Deleted files leave the bucket within seconds.
const SERVER_FLAGS: &str = "--design raft --guests no --file-cache 1 --erase-within 4s";
/// How long a trial is left running, in milliseconds: twice the time within which it erases.
const TRIAL_MS: u64 = 8000;

/// Servers, and the place of their files.
#[derive(Default)]
struct Cluster {
    servers: Vec<Server>,
    place: String,
}

pub(super) struct Operator {
    /// The cluster that people use now.
    cluster: Cluster,
    /// The real one, which keeps running during a trial.
    original: Option<Cluster>,
    pub(super) tls: ClientTls,
    key_flag: String,
    store_flags: [String; 2],
    server_flags: Vec<String>,
    clusters: usize,
    stop: Receiver<()>,
    relay: Relay,
    folder: TempDir,
}

fn spawn(server: &mut Server, flags: &[&str]) -> io::Result<()> {
    let log = server.folder.join(format!("{}.{}.log", server.id, server.starts()));
    server.spawn(server.command().args(flags), log)
}

impl Operator {
    pub(super) fn start(
        bucket: &Bucket,
        server_flags: Vec<String>,
        stop: Receiver<()>,
    ) -> Checked<Self> {
        let (folder, relay) = (
            tempfile::Builder::new().prefix("roundtable-").tempdir()?,
            Relay::start(bucket.address)?,
        );
        let file = folder.path().join("cluster.key");
        let key =
            create_key(&file).and_then(|()| given_key(Some(&file))).map_err(io::Error::other)?;
        let mut operator = Self {
            cluster: Cluster::default(),
            original: None,
            tls: ClientTls::with_key(&key.expect("the file has one"))?,
            key_flag: format!("--key-file={}", file.display()),
            store_flags: [
                format!("--s3-endpoint=http://{}", relay.address),
                format!("--s3-credentials={}", bucket.credentials().display()),
            ],
            server_flags,
            clusters: 0,
            stop,
            relay,
            folder,
        };
        operator.cluster = operator.prepare(SERVERS, None)?;
        operator.restart(&[]).map(|()| operator)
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
        let own = [self.key_flag.clone(), format!("--files-at={place}")];
        let mut flags =
            [&process::peers(&addresses)[..], &own, &self.store_flags, &self.server_flags].concat();
        flags.extend(SERVER_FLAGS.split(' ').map(String::from));
        let program = env::current_exe()?;
        let server = |(number, address)| {
            Server::prepare(
                program.clone(),
                folder.clone(),
                format!("n{number}"),
                address,
                flags.clone(),
            )
        };
        Ok(Cluster { servers: (1..).zip(addresses).map(server).collect(), place })
    }

    /// Kills the servers, and starts them with these further `flags`. Their caches are emptied, as time would do.
    fn restart(&mut self, flags: &[&str]) -> Checked {
        self.cluster.servers.iter_mut().for_each(Server::kill);
        for server in &mut self.cluster.servers {
            let cached = fs::read_dir(server.data.join("files")).into_iter().flatten().flatten();
            for file in cached.filter(|it| {
                it.file_name().to_string_lossy().starts_with(|first: char| first.is_ascii_digit())
            }) {
                fs::remove_file(file.path())?;
            }
            spawn(server, flags)?;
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
        let leader = |it: &Server| query_status(&it.address.to_string(), "", None).ok()?.leader;
        process::agreed_leader(self.cluster.servers.iter().map(leader)).is_some()
    }

    /// Runs a command of the program, which must succeed, and returns all that it prints.
    fn run(&self, words: &[&str]) -> Checked<String> {
        let mut command = Command::new(env::current_exe()?);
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
        let [endpoint, credentials] = &self.store_flags;
        self.run(&[words, &["--files-at", &self.cluster.place, endpoint, credentials]].concat())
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
            Event::Strike(_, Mishap::PowerCut, _) => self.restart(&[])?,
            Event::Strike(_, mishap, number) => {
                let server = &mut self.cluster.servers[usize::from(*number) % SERVERS];
                server.send(if *mishap == Mishap::Stop { Signal::TERM } else { Signal::KILL });
                server.wait();
                spawn(server, &[])?;
            }
            Event::StoreFails(request) => self.relay.refusals.lock().extend([*request; SERVERS]),
            Event::BackUp(_) => self.back_up()?,
            Event::BeginTrial => self.restore(true)?,
            Event::EndTrial => self.end_trial()?,
            Event::Move => self.move_out()?,
            _ => {}
        }
        Ok(())
    }

    /// Turns automatic backups on until one is reported as complete. Nobody acts meanwhile, so the model knows its content.
    fn back_up(&mut self) -> Checked {
        self.restart(&["--backup-every=4s", &format!("--backup-to={}", self.cluster.place)])?;
        self.wait("no backup", |it| {
            it.cluster.servers.iter().any(|server| server.log().contains(" is complete in "))
        })?;
        // What is judged next is the backup, and not the restore.
        self.relay.refusals.lock().clear();
        self.restart(&[])
    }

    /// Restores the last backup as one server beside the real chat.
    pub(super) fn restore(&mut self, shares_files: bool) -> Checked {
        let backups = self.cluster.place.clone();
        let trial = self.prepare(1, shares_files.then(|| backups.clone()))?;
        self.original = Some(std::mem::replace(&mut self.cluster, trial));
        let advice = self.run_with_files(&[
            "restore",
            &backups,
            &self.cluster.servers[0].data.to_string_lossy(),
        ])?;
        let value_of = |flag: &str| {
            let value = advice
                .lines()
                .filter(|it| it.contains("--recover"))
                .flat_map(str::split_whitespace)
                .skip_while(|it| *it != flag)
                .nth(1);
            let value = value.ok_or_else(|| {
                Finding::new(CANNOT_RUN, format!("restore names no {flag}: {advice}"))
            });
            value.map(|it| it.trim_matches(|end: char| end.is_ascii_punctuation()))
        };
        self.cluster.servers[0].id = value_of("start")?.into();
        spawn(&mut self.cluster.servers[0], &["--recover", value_of("--recover")?])?;
        self.wait("no leader", Self::has_leader)
    }

    fn end_trial(&mut self) -> Checked {
        let original = self.original.take().expect("a trial has begun");
        let shares_files = original.place == self.cluster.place;
        pause(&self.stop, if shares_files { TRIAL_MS } else { 0 })?;
        self.cluster = original;
        if shares_files { self.restart(&[]) } else { Ok(()) }
    }

    fn move_out(&mut self) -> Checked {
        let archive = format!("{}.zip", self.clusters);
        self.export(&["--all", "--to", &archive])?;
        self.cluster = self.prepare(SERVERS, None)?;
        self.restart(&[])?;
        self.run(&["import", "roundtable", &archive, "--connect", &self.address(0).to_string()])
            .map(drop)
    }
}
