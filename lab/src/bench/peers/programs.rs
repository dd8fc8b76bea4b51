//! Starts the compared programs on free ports of loopback, with their data in a temporary folder.
//!
//! The peers have the defaults of Debian's packages, except that no limit on a client's rate or buffer slows them down.

#![expect(clippy::disallowed_methods, reason = "it waits for processes")]

use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fmt, thread};

use roundtable::server::Design;
use tempfile::TempDir;

use super::Shape;
use crate::bench::dialect::Dialect;
use crate::bench::watch::{Halt, PATIENCE, Watch};
use crate::local_cluster::{ClusterSettings, LocalCluster, ServerProcess};
use crate::testkit::process::free_address;

/// How long a peer may take until it serves clients.
const READY_LIMIT: Duration = Duration::from_secs(60);
/// How long a starting peer may take for an answer.
const ANSWER_LIMIT: Duration = Duration::from_millis(500);

/// A compared program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Program {
    Roundtable(Design),
    Redis,
    Nats,
    /// A stream of NATS with three replicas on disk. It acknowledges a write without syncing it.
    JetStream,
    Etcd,
    InspIrcd,
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Roundtable(design) => return design.fmt(f),
            Self::Redis => "Redis",
            Self::Nats => "NATS",
            Self::JetStream => "JetStream",
            Self::Etcd => "etcd",
            Self::InspIrcd => "InspIRCd",
        })
    }
}

impl Program {
    /// The name of a peer's file, and its package in Debian.
    fn file_and_package(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::Roundtable(_) => None,
            Self::Redis => Some(("redis-server", "redis-server")),
            Self::Nats | Self::JetStream => Some(("nats-server", "nats-server")),
            Self::Etcd => Some(("etcd", "etcd-server")),
            Self::InspIrcd => Some(("inspircd", "inspircd")),
        }
    }

    /// Debian puts some servers into `/usr/sbin`, which is not in every user's `PATH`.
    fn path(self) -> Option<PathBuf> {
        let (file, _) = self.file_and_package()?;
        let path = env::var_os("PATH").unwrap_or_default();
        let folders = env::split_paths(&path).chain(["/usr/sbin".into()]);
        folders.map(|folder| folder.join(file)).find(|path| path.is_file())
    }

    pub(super) fn is_installed(self) -> bool {
        self.file_and_package().is_none() || self.path().is_some()
    }

    pub(super) fn how_to_install(self) -> String {
        let (_, package) = self.file_and_package().unwrap_or_default();
        format!("{self} is not installed, and was skipped: apt install {package}")
    }

    /// What its clients speak under a load of this `shape`.
    pub(super) fn dialect(self, shape: Shape) -> Dialect {
        match (self, shape) {
            (Self::InspIrcd, _) | (_, Shape::FanOut { is_irc: true, .. }) => Dialect::Irc,
            (Self::Roundtable(_), _) => Dialect::Json,
            (Self::Redis, _) => Dialect::Redis,
            (Self::Nats, _) => Dialect::Nats,
            (Self::JetStream, _) => Dialect::JetStream,
            (Self::Etcd, _) => Dialect::Etcd,
        }
    }
}

/// The servers of one program. Dropping it kills them.
pub(super) struct Running {
    /// The address of the leader, or of the only server.
    pub(super) address: SocketAddr,
    servers: Servers,
}

enum Servers {
    Ours(LocalCluster),
    Theirs(Peer),
}

impl Running {
    /// Starts `program` for a load of this `shape`, and waits until it serves clients. `ours` is another file than the present program.
    pub(super) fn start(
        program: Program,
        shape: Shape,
        ours: Option<&Path>,
        watch: &mut Watch,
    ) -> Result<Self, Halt> {
        let servers = if matches!(shape, Shape::Writes { .. }) { 3 } else { 1 };
        if let Program::Roundtable(design) = program {
            let (design, flags) = (design.to_string(), vec!["--log".into(), "warn".into()]);
            let settings = ClusterSettings { servers, design, flags, has_key: false };
            let cluster =
                LocalCluster::start_program(ours, &settings, watch.stop(), |at| at.peers());
            let cluster = watch.unless_stopped(cluster)?;
            let address = cluster.servers()[cluster.agreed_leader().unwrap_or_default()].address();
            return Ok(Self { address, servers: Servers::Ours(cluster) });
        }
        let mut peer = Peer::start(program, servers)?;
        Ok(Self { address: peer.wait_for_leader(watch)?, servers: Servers::Theirs(peer) })
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        match &self.servers {
            Servers::Ours(ours) => ours.servers().iter().filter_map(ServerProcess::pid).collect(),
            Servers::Theirs(peer) => peer.children.iter().map(Child::id).collect(),
        }
    }
}

/// The processes of another program.
struct Peer {
    program: Program,
    children: Vec<Child>,
    /// The addresses for clients, and those at which the servers meet.
    addresses: Vec<SocketAddr>,
    inner: Vec<SocketAddr>,
    folder: TempDir,
}

impl Peer {
    fn start(program: Program, servers: usize) -> io::Result<Self> {
        let free = || (0..servers).map(|_| free_address()).collect::<io::Result<Vec<_>>>();
        let folder = tempfile::Builder::new().prefix("roundtable-").tempdir()?;
        let mut peer =
            Self { program, children: Vec::new(), addresses: free()?, inner: free()?, folder };
        let log = File::create(peer.folder.path().join("output"))?;
        for index in 0..servers {
            let mut command = Command::new(program.path().unwrap_or_default());
            command.args(peer.arguments(index)?).current_dir(peer.folder.path());
            command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?);
            peer.children.push(command.spawn()?);
        }
        Ok(peer)
    }

    /// The arguments of server `index`. Writes its settings file, if it needs one.
    fn arguments(&self, index: usize) -> io::Result<Vec<String>> {
        let (address, inner) = (self.addresses[index], self.inner[index]);
        let list = |each: fn((usize, &SocketAddr)) -> String| {
            self.inner.iter().enumerate().map(each).collect::<Vec<_>>().join(",")
        };
        let port = address.port().to_string();
        let (flag, settings) = match self.program {
            Program::Etcd | Program::Roundtable(_) => {
                let all = list(|(index, inner)| format!("n{index}=http://{inner}"));
                let settings = format!(
                    "name: n{index}\ninitial-cluster: {all}\nlogger: zap\nlog-level: error\n\
                     listen-client-urls: http://{address}\nadvertise-client-urls: http://{address}\n\
                     listen-peer-urls: http://{inner}\ninitial-advertise-peer-urls: http://{inner}\n"
                );
                (&["--config-file"][..], settings)
            }
            Program::Redis => {
                let unlimited = "client-output-buffer-limit pubsub 0 0 0";
                (&[][..], format!("bind 127.0.0.1\nport {port}\nsave \"\"\n{unlimited}\n"))
            }
            Program::Nats => (&["-c"][..], format!("listen: {address}\nmax_pending: 256MB\n")),
            Program::JetStream => {
                let routes = list(|(_, inner)| format!("\"nats-route://{inner}\""));
                let settings = format!(
                    "server_name: n{index}\nlisten: {address}\njetstream {{ store_dir: n{index} }}\n\
                     cluster {{ name: bench, listen: {inner}, routes: [{routes}] }}\n"
                );
                (&["-c"][..], settings)
            }
            Program::InspIrcd => {
                let settings = include_str!("inspircd.conf").replace("@PORT@", &port);
                let settings = settings.replace("@FOLDER@", &self.folder.path().to_string_lossy());
                (&["--nofork", "--nopid", "--runasroot", "--config"][..], settings)
            }
        };
        let file = self.folder.path().join(format!("n{index}.conf"));
        fs::write(&file, settings)?;
        Ok(flag.iter().map(ToString::to_string).chain([file.to_string_lossy().into()]).collect())
    }

    fn wait_for_leader(&mut self, watch: &mut Watch) -> Result<SocketAddr, Halt> {
        let end = Instant::now() + READY_LIMIT;
        loop {
            let have_ended = self.children.iter_mut().any(|it| !matches!(it.try_wait(), Ok(None)));
            if have_ended || Instant::now() > end {
                let output = fs::read_to_string(self.folder.path().join("output"))?;
                let last = output.lines().rfind(|line| !line.is_empty()).unwrap_or("no output");
                return Err(Halt::failed(format!("{} does not start: {last}", self.program)));
            }
            if let Some(leader) = self.leader() {
                return Ok(leader);
            }
            watch.go_on(0.0, String::new)?;
            thread::sleep(PATIENCE);
        }
    }

    /// The address of the server that takes writes, if there is one by now.
    fn leader(&self) -> Option<SocketAddr> {
        let first = self.addresses[0];
        match self.program {
            Program::Etcd => self.addresses.iter().copied().find(|address| {
                ask(*address, "GET /metrics HTTP/1.0\r\n\r\n", "etcd_server_is_leader 1").is_some()
            }),
            Program::JetStream => {
                // Creating the same stream again is no error. The answer names its leader.
                let stream =
                    r#"{"name":"W","subjects":["writes"],"storage":"file","num_replicas":3}"#;
                let create = format!("PUB $JS.API.STREAM.CREATE.W a {}\r\n{stream}", stream.len());
                let request = format!("CONNECT {{\"verbose\":false}}\r\nSUB a 1\r\n{create}\r\n");
                let answer: serde_json::Value = ask(first, &request, "{")?.parse().ok()?;
                let index = answer["cluster"]["leader"].as_str()?.strip_prefix('n')?;
                self.addresses.get(index.parse::<usize>().ok()?).copied()
            }
            _ => TcpStream::connect(first).ok().map(|_| first),
        }
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        for child in &mut self.children {
            let _ = child.kill().and_then(|()| child.wait());
        }
    }
}

/// Sends `request` on a new connection, and returns the first line of the answer that has this `beginning`.
fn ask(address: SocketAddr, request: &str, beginning: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    stream.set_read_timeout(Some(ANSWER_LIMIT)).ok()?;
    stream.write_all(request.as_bytes()).ok()?;
    BufReader::new(stream).lines().map_while(Result::ok).find(|line| line.starts_with(beginning))
}
