//! Real servers: processes with their own data folders, logs and ports. All are killed when the test ends. If the test fails, their logs
//! are printed.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use roundtable::domain::NodeId;
use roundtable::protocol::content::ClusterStatus;
use tempfile::TempDir;

pub(crate) use super::testkit::process::Server;
use super::testkit::process::{self, PORT_IS_TAKEN, STARTS_MAX, agreed_leader, peers};
use super::wire::{RawClient, ask_status};
use super::{DEADLINE, PROGRAM, wait_until, wait_within};

/// A port of this machine that is free now, and was not given to another test of this process.
pub(crate) fn free_address() -> SocketAddr {
    process::free_address().unwrap()
}

/// What only tests do with a server.
impl Server {
    /// A server `id` that is not started yet, with all its files in `folder`.
    pub(crate) fn new(folder: &Path, id: &str, address: SocketAddr, args: &[&str]) -> Self {
        let args = args.iter().map(ToString::to_string).collect();
        let mut server = Self::prepare(PROGRAM.into(), folder.into(), id.into(), address, args);
        server.data = folder.join(format!("data-{id}-{}", address.port()));
        server
    }

    /// Starts it without waiting, with a new log.
    pub(crate) fn start(&mut self) {
        assert!(!self.runs(), "{} runs already", self.id);
        let log = format!("{}-{}.{}.log", self.id, self.address.port(), self.starts() + 1);
        let log = self.folder.join(log);
        // An earlier server with the same id and address may have left one.
        let _ = std::fs::remove_file(&log);
        self.spawn(self.command().env_remove("RUST_LOG"), log).unwrap();
    }

    /// Its process id.
    pub(crate) fn pid(&self) -> u32 {
        self.process_id().unwrap_or_else(|| panic!("{} does not run", self.id))
    }

    /// Sends the signal `name`, such as `INT`. After `STOP` it waits for all threads, which on a busy machine go on for a moment.
    pub(crate) fn signal(&self, name: &str) {
        let pid = self.pid().to_string();
        let sent = Command::new("kill").args(["-s", name, &pid]).status().unwrap();
        assert!(sent.success(), "kill -s {name} {pid}");
        let has_stopped = || {
            let threads = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten();
            let mut states = threads.filter_map(|thread| {
                std::fs::read_to_string(thread.ok()?.path().join("stat")).ok()
            });
            states.all(|state| state.contains(") T ")).then_some(())
        };
        if name == "STOP" {
            assert!(
                wait_within(Duration::from_secs(60), has_stopped).is_some(),
                "{pid} does not stop"
            );
        }
    }

    /// Waits for its end; `None` if it still runs after `limit`.
    pub(crate) fn wait_exit(&mut self, limit: Duration) -> Option<ExitStatus> {
        wait_within(limit, || (!self.runs() || self.has_ended()).then(|| self.wait()))?
    }

    /// Starts it with an invalid configuration. Returns its exit code and its output.
    pub(crate) fn start_in_vain(&mut self) -> (Option<i32>, String) {
        self.start();
        let status = self.wait_exit(DEADLINE);
        let log = self.log();
        let status = status.unwrap_or_else(|| panic!("{} runs:\n{log}", self.id));
        (status.code(), log)
    }

    /// Whether it ended because another program has its port.
    fn lost_its_port(&mut self) -> bool {
        self.has_ended() && self.log().contains(PORT_IS_TAKEN) && self.wait().is_some()
    }

    pub(crate) fn status(&self) -> Option<ClusterStatus> {
        ask_status(self.address)
    }

    /// The path of its log records.
    pub(crate) fn log_file(&self) -> PathBuf {
        self.data.join("log").join("00000001.jsonl")
    }
}

/// The servers of one cluster.
pub(crate) struct Cluster {
    pub(crate) name: String,
    pub(crate) servers: Vec<Server>,
    /// Dropped last, since the servers write to it.
    pub(crate) folder: TempDir,
}

impl Cluster {
    /// Starts servers `n1`, `n2`, … that know each other by `--peers`, and waits until they accept clients.
    pub(crate) fn start(count: usize, args: &[&str]) -> Self {
        Self::start_by(count, args, |_, addresses| peers(addresses))
    }

    /// The same, but the servers find each other over UDP on the discovery port `port`.
    pub(crate) fn start_discovered(count: usize, port: u16) -> Self {
        Self::start_by(count, &[], |_, _| vec!["--discovery-port".into(), port.to_string()])
    }

    /// The same, with the flags that `found` returns for the server at an index, given all addresses.
    pub(crate) fn start_by(
        count: usize,
        args: &[&str],
        found: impl Fn(usize, &[SocketAddr]) -> Vec<String>,
    ) -> Self {
        for _ in 0..STARTS_MAX {
            let addresses: Vec<SocketAddr> = (0..count).map(|_| free_address()).collect();
            let mut cluster = Self::prepare(&addresses, args);
            for (index, server) in cluster.servers.iter_mut().enumerate() {
                server.args.extend(found(index, &addresses));
            }
            cluster.servers.iter_mut().for_each(Server::start);
            if cluster.become_ready() {
                return cluster;
            }
        }
        panic!("no ports that stay free");
    }

    /// Creates the servers without starting them. Each cluster has its own name, so that tests never mix.
    fn prepare(addresses: &[SocketAddr], args: &[&str]) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(1);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("test-{}-{number}", std::process::id());
        let folder = tempfile::tempdir().unwrap();
        // A single server waits for no other one. Several servers must not count as dead because the machine is busy.
        let timeout = if addresses.len() == 1 { "300" } else { "2000" };
        let mut flags = if args.contains(&"--cluster") { vec![] } else { vec!["--cluster", &name] };
        if !args.contains(&"--server-timeout-ms") {
            flags.extend(["--server-timeout-ms", timeout]);
        }
        flags.extend(args);
        let servers = (1..).zip(addresses).map(|(number, address)| {
            Server::new(folder.path(), &format!("n{number}"), *address, &flags)
        });
        Self { servers: servers.collect(), name, folder }
    }

    /// Waits until all servers agree. Returns false if one lost its port to another program.
    fn become_ready(&mut self) -> bool {
        let ready = wait_within(DEADLINE, || {
            if self.servers.iter_mut().any(Server::lost_its_port) {
                return Some(false);
            }
            self.agrees().then_some(true)
        });
        ready.unwrap_or_else(|| panic!("the servers do not agree in time"))
    }

    /// Waits until all running servers agree on a leader and on the full ring, and accept clients.
    pub(crate) fn wait_ready(&self) {
        wait_until("the servers agree", || self.agrees().then_some(()));
    }

    /// Whether all running servers agree on a leader, and on a ring with all of them. The leader is the one with the highest id, except in
    /// `raft`, where any server may lead.
    pub(crate) fn agrees(&self) -> bool {
        let Some(leader) = self.common_leader() else { return false };
        let highest = self.servers.iter().rfind(|server| server.runs());
        self.has_design("raft") || highest.is_some_and(|server| server.id == leader.as_str())
    }

    /// The running server that all running servers follow, if they agree on one, and on a ring with all of them.
    pub(crate) fn common_leader(&self) -> Option<NodeId> {
        let running: Vec<&Server> = self.servers.iter().filter(|server| server.runs()).collect();
        let ring: Vec<&str> = running.iter().map(|server| server.id.as_str()).collect();
        let leader_of = |server: &&Server| {
            let status =
                server.log().contains("ready, accepts clients").then(|| server.status())??;
            status
                .leader
                .filter(|_| status.ring.iter().map(NodeId::as_str).eq(ring.iter().copied()))
        };
        agreed_leader(running.iter().map(leader_of))
            .filter(|leader| ring.contains(&leader.as_str()))
    }

    /// The index of the leader, according to the first running server.
    pub(crate) fn leader_index(&self) -> usize {
        wait_until("a leader is known", || {
            let running = self.servers.iter().find(|server| server.runs())?;
            let leader = running.status()?.leader?;
            self.servers.iter().position(|server| server.id == leader.as_str())
        })
    }

    fn has_design(&self, design: &str) -> bool {
        self.servers[0].args.iter().any(|arg| arg == design)
    }

    /// Whether the cluster's design guarantees total order.
    pub(crate) fn has_one_order(&self) -> bool {
        self.has_design("sequencer") || self.has_design("raft")
    }

    /// The address of the server at `index`, from 0.
    pub(crate) fn address(&self, index: usize) -> SocketAddr {
        self.servers[index].address
    }

    /// The addresses of all servers for `--connect`, the one at `first` first.
    pub(crate) fn connect_list(&self, first: usize) -> String {
        let count = self.servers.len();
        let from_first = (0..count).map(|n| self.address((first + n) % count).to_string());
        from_first.collect::<Vec<_>>().join(",")
    }

    /// Sends SIGINT to all servers, like ctrl-c.
    pub(crate) fn interrupt_all(&self) {
        self.servers.iter().for_each(|server| server.signal("INT"));
    }

    /// Stops all servers with SIGINT. Panics if one takes too long or fails.
    pub(crate) fn stop_all(&mut self) {
        self.interrupt_all();
        for server in &mut self.servers {
            let status = server.wait_exit(DEADLINE);
            assert!(status.is_some_and(|status| status.success()), "{}: {status:?}", server.id);
        }
    }

    /// Restarts the server at `index` on its data folder. Waits if another program has taken its port.
    pub(crate) fn restart(&mut self, index: usize) {
        let server = &mut self.servers[index];
        server.kill();
        server.start();
        wait_until("a restarted server listens", || {
            if server.lost_its_port() {
                server.start();
            }
            server.log().contains("ready, accepts clients").then_some(())
        });
    }

    /// Starts all servers that do not run, and waits until they agree.
    pub(crate) fn restart_all(&mut self) {
        for server in self.servers.iter_mut().filter(|server| !server.runs()) {
            server.start();
        }
        wait_until("the restarted servers agree", || {
            for server in &mut self.servers {
                if server.lost_its_port() {
                    server.start();
                }
            }
            self.agrees().then_some(())
        });
    }

    /// Panics unless each server accepts a new client and acknowledges its message.
    pub(crate) fn assert_serves(&self) {
        static NUMBER: AtomicU32 = AtomicU32::new(1);
        for server in self.servers.iter().filter(|server| server.runs()) {
            let number = NUMBER.fetch_add(1, Ordering::Relaxed);
            let mut client = RawClient::join(server.address, &format!("witness-{number}"));
            client.join_room("witnesses", 0);
            client.chat_acked("witnesses", &format!("w{number}"), "still there");
        }
    }

    /// Waits until every running server reports `members` in `room`.
    pub(crate) fn wait_members(&self, room: &str, members: &[&str]) {
        let has_members = |server: &Server| {
            let status = server.status()?;
            let found = status.rooms.into_iter().find(|status| status.room_id == room)?;
            (found.members == members).then_some(())
        };
        for server in self.servers.iter().filter(|server| server.runs()) {
            wait_until(&format!("{} knows the members of {room}", server.id), || {
                has_members(server)
            });
        }
    }

    /// The lines of all logs at level WARN or above, and those of panics.
    pub(crate) fn complaints(&self) -> Vec<String> {
        let is_complaint = |line: &&str| {
            let level = line.split_whitespace().nth(1);
            matches!(level, Some("WARN" | "ERROR")) || line.contains("panicked")
        };
        let logs = self.servers.iter().map(Server::log);
        logs.flat_map(|log| {
            log.lines().filter(is_complaint).map(str::to_string).collect::<Vec<_>>()
        })
        .collect()
    }
}
